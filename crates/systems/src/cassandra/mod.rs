//! Cassandra. Every node is a replica, the node named `leader` coordinates, and writes wait for W + 1 replicas.

mod client;
mod frame;
mod level;
mod node;
mod reads;
mod session;
mod settings;

pub(super) use self::node::CassandraKind;
