//! Cassandra: the leader coordinates, and every node holds a copy; writes wait for W + 1 of all replicas.

mod connection;
mod connections;
mod frame;
mod level;
mod node;
mod session;
mod settings;

pub(super) use self::node::CassandraKind;
