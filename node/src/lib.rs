//! An in-memory key-value store with single-leader, semi-synchronous replication.
//!
//! This is the reference implementation that labctl measures. The leader gives each write a version, applies it and
//! sends it to every follower after a random delay. It responds to the client once W followers have acknowledged the
//! write, where W is the write quorum. In the wire format, the message that carries one write to one follower is called
//! a *copy*.
//!
//! # Where to start
//!
//! [`leader::Leader::put`] is the write path, and [`follower::Follower::replicate`] is its receiving end. Both roles
//! keep their data in a [`store::Store`] and record replication events in a [`trace::Trace`].
//!
//! [`program`] is the entry point of the executable. It reads a [`config::NodeConfig`] from the environment and serves
//! the HTTP [`api`], whose JSON bodies are defined in [`wire`].
//!
//! # Simulation and fault injection
//!
//! The leader reaches followers through a [`transport::Transport`] and reads time from a [`Clock`](labctl_network::clock::Clock). The same
//! code can therefore run as separate processes over HTTP, or on one thread in virtual time.
//!
//! The injected delays and the fault proxy are lab equipment, which [`labctl_network`] provides.
#![warn(missing_docs)]

pub mod api;
pub mod config;
pub mod follower;
pub mod http_connection;
pub mod leader;
pub mod node;
pub mod program;
pub mod server;
pub mod store;
pub mod trace;
pub mod transport;
pub mod wire;
