//! Tests the router in virtual time, without sockets and with scripted followers.

mod cluster;
mod corpus;
mod forms;
mod in_process;
mod quorums;
mod support;
