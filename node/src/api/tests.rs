//! Tests the router in virtual time, without sockets and with scripted followers.
#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod cluster;
mod corpus;
mod forms;
mod in_process;
mod quorums;
mod support;
