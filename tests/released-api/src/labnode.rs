// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labnode::{api, clock, config, delay, follower, http_connection, leader, limits, node, poison, program, proxy, server, store, trace, transport, wire}; };
const _: () = { use labnode::api::{quorum_refusal, router}; };
const _: () = { use labnode::clock::{Clock, MAX_DURATION, elapsed_us}; };
const _: () = { use labnode::config::{BaseUrl, CatchUp, LinkOrder, NodeConfig, ReplicationOrder, Role, VariableError, control_addr, listen_addr, switch}; };
const _: () = { use labnode::delay::{Delays, Distribution, FAMILIES, Family, LinkDelays, LinkPath, MAX_FOLLOWERS, Millis, Number, OrderedDirection, OrderedLink, Parameters, Part, Uniform, named_stream, quantiles_of, seeded_delay_us}; };
const _: () = { use labnode::follower::{Follower}; };
const _: () = { use labnode::http_connection::{HttpAnswer, HttpConnection, IdleConnections, MAX_ANSWER_BYTES, NoHttpAnswer}; };
const _: () = { use labnode::leader::{CATCH_UP_ATTEMPTS, CATCH_UP_POLL_INTERVAL, Leader, QuorumError, QuorumFailure, Write}; };
const _: () = { use labnode::limits::{MARK, met, note}; };
const _: () = { use labnode::node::{Node}; };
const _: () = { use labnode::poison::{ignore_poison}; };
const _: () = { use labnode::program::{AlterLeader, main, run, run_altered, run_proxy}; };
const _: () = { use labnode::proxy::{Order, ProxyConfig, WriteSource, mesh, run}; };
const _: () = { use labnode::proxy::mesh::{MeshConfig, run}; };
const _: () = { use labnode::server::{HEADER_DEADLINE, run}; };
const _: () = { use labnode::store::{Entry, KeyId, Received, Store}; };
const _: () = { use labnode::trace::{Arrived, Sending, Seq, Trace}; };
const _: () = { use labnode::transport::{Answer, Closed, Connection, DirectTransport, HttpTransport, MAX_IN_FLIGHT, SerialConnection, Transport, TransportError}; };
const _: () = { use labnode::wire::{BatchReplicated, CopyAnswer, ErrorBody, FollowerRecord, Health, LEADER_ID_HEADER, LeaderRecord, Outcome, Put, PutDone, Replicate, ReplicateBatch, ReplicateCopy, Replicated, Role, StoreDump, TraceDump, TraceQuery, Value, WRITE_ID_HEADER}; };

pub fn api_quorum_refusal() {
    let _: fn(labnode::leader::QuorumError) -> (_,labnode::wire::ErrorBody,) = labnode::api::quorum_refusal;
}

pub fn api_router() {
    let _: fn(std::sync::Arc<labnode::node::Node>) -> _ = labnode::api::router;
}

pub fn config_BaseUrl() {
    let _: fn(&'static str) -> Option<labnode::config::BaseUrl> = labnode::config::BaseUrl::parse;
    let _: fn(&'static labnode::config::BaseUrl) -> String = labnode::config::BaseUrl::address;
    let _: fn(&'static labnode::config::BaseUrl) -> &'static str = labnode::config::BaseUrl::host;
}

/// [`labnode::config::NodeConfig::from_vars`]
pub fn config_NodeConfig() {
    match crate::any::<labnode::config::NodeConfig>() { labnode::config::NodeConfig { role: _0, name: _1, listen: _2, followers: _3, write_quorum: _4, links: _5, link_order: _6, coherence: _7, delay_seed: _8, replication_timeout: _9, request_timeout: _10, order: _11, catch_up: _12, trace_capacity: _13 } => { let _: &labctl_network::replication::Role = _0; let _: &String = _1; let _: &_ = _2; let _: &Vec<labnode::config::BaseUrl> = _3; let _: &u32 = _4; let _: &Vec<labctl_network::delay::LinkDelays> = _5; let _: &labctl_network::replication::LinkOrder = _6; let _: &Option<std::time::Duration> = _7; let _: &Option<u64> = _8; let _: &std::time::Duration = _9; let _: &std::time::Duration = _10; let _: &labctl_network::replication::ReplicationOrder = _11; let _: &labctl_network::replication::CatchUp = _12; let _: &usize = _13; } }
    let _: fn(&'static labnode::config::NodeConfig) -> Option<String> = labnode::config::NodeConfig::warning;
}

/// [`labnode::config::control_addr`]
pub fn config_control_addr() {
}

/// [`labnode::config::listen_addr`]
pub fn config_listen_addr() {
}

/// [`labnode::config::switch`]
pub fn config_switch() {
}

pub fn follower_Follower() {
    match crate::any::<labnode::follower::Follower>() { labnode::follower::Follower { config: _0, clock: _1, started_us: _2, store: _3, .. } => { let _: &labnode::config::NodeConfig = _0; let _: &labctl_network::clock::Clock = _1; let _: &u64 = _2; let _: &labnode::store::Store = _3; } }
    let _: fn(labnode::config::NodeConfig, labctl_network::clock::Clock) -> labnode::follower::Follower = labnode::follower::Follower::new;
    let _: fn(&'static labnode::follower::Follower, &'static str, &'static labnode::wire::Replicate) -> labnode::wire::Replicated = labnode::follower::Follower::replicate;
    let _: fn(&'static labnode::follower::Follower, u64, u64, usize) -> (u64,Vec<labnode::wire::FollowerRecord>,) = labnode::follower::Follower::records;
    let _: fn(&'static labnode::follower::Follower) -> &'static labnode::trace::Trace<labnode::trace::Arrived> = labnode::follower::Follower::trace;
}

pub fn http_connection_HttpAnswer() {
    match crate::any::<labnode::http_connection::HttpAnswer>() { labnode::http_connection::HttpAnswer { status: _0, body: _1 } => { let _: &u16 = _0; let _: &_ = _1; } }
}

pub fn http_connection_HttpConnection() {
    let _: fn(&'static str, &'static str) -> _ = labnode::http_connection::HttpConnection::open;
    let _: fn(&'static mut labnode::http_connection::HttpConnection, _) -> _ = labnode::http_connection::HttpConnection::exchange;
}

pub fn http_connection_IdleConnections() {
    let _: fn(std::time::Duration) -> labnode::http_connection::IdleConnections = labnode::http_connection::IdleConnections::new;
    let _: fn(&'static labnode::http_connection::IdleConnections) -> Option<labnode::http_connection::HttpConnection> = labnode::http_connection::IdleConnections::take;
    let _: fn(&'static labnode::http_connection::IdleConnections, labnode::http_connection::HttpConnection) -> () = labnode::http_connection::IdleConnections::put;
    let _: fn(&'static labnode::http_connection::IdleConnections) -> () = labnode::http_connection::IdleConnections::clear;
}

pub fn http_connection_MAX_ANSWER_BYTES() {
    let _: usize = labnode::http_connection::MAX_ANSWER_BYTES;
}

pub fn http_connection_NoHttpAnswer() {
    match crate::any::<labnode::http_connection::NoHttpAnswer>() { labnode::http_connection::NoHttpAnswer { status: _0, reason: _1 } => { let _: &Option<u16> = _0; let _: &String = _1; } }
}

pub fn leader_CATCH_UP_ATTEMPTS() {
    let _: u32 = labnode::leader::CATCH_UP_ATTEMPTS;
}

pub fn leader_CATCH_UP_POLL_INTERVAL() {
    let _: std::time::Duration = labnode::leader::CATCH_UP_POLL_INTERVAL;
}

pub fn leader_Leader() {
    match crate::any::<labnode::leader::Leader>() { labnode::leader::Leader { config: _0, clock: _1, started_us: _2, store: _3, .. } => { let _: &std::sync::Arc<labnode::config::NodeConfig> = _0; let _: &labctl_network::clock::Clock = _1; let _: &u64 = _2; let _: &std::sync::Arc<labnode::store::Store> = _3; } }
    let _: fn(&'static labnode::leader::Leader) -> u64 = labnode::leader::Leader::in_flight;
    let _: fn(&'static labnode::leader::Leader) -> Vec<String> = labnode::leader::Leader::unreachable;
    let _: fn(&'static labnode::leader::Leader, u64, u64, usize) -> (u64,Vec<labnode::wire::LeaderRecord>,) = labnode::leader::Leader::records;
    let _: fn(&'static labnode::leader::Leader) -> &'static labnode::trace::Trace<labnode::trace::Sending> = labnode::leader::Leader::trace;
    let _: fn(labnode::config::NodeConfig, labctl_network::clock::Clock, std::sync::Arc<_>) -> labnode::leader::Leader = labnode::leader::Leader::new;
    let _: fn(&'static labnode::leader::Leader, labnode::leader::Write, u64) -> _ = labnode::leader::Leader::put;
}

pub fn leader_QuorumError() {
    match crate::any::<labnode::leader::QuorumError>() { labnode::leader::QuorumError { failure: _0, acks: _1, required: _2, version: _3 } => { let _: &labnode::leader::QuorumFailure = _0; let _: &u32 = _1; let _: &u32 = _2; let _: &u64 = _3; } }
}

pub fn leader_QuorumFailure() {
    match crate::any::<labnode::leader::QuorumFailure>() { labnode::leader::QuorumFailure::Unreachable => (), labnode::leader::QuorumFailure::Timeout => (), }
}

pub fn leader_Write() {
    match crate::any::<labnode::leader::Write>() { labnode::leader::Write { key: _0, value: _1, id: _2 } => { let _: &String = _0; let _: &String = _1; let _: &Option<u64> = _2; } }
}

pub fn node_Node() {
    match crate::any::<labnode::node::Node>() { labnode::node::Node::Leader { 0: _0 } => { let _: &std::sync::Arc<labnode::leader::Leader> = _0; } labnode::node::Node::Follower { 0: _0 } => { let _: &std::sync::Arc<labnode::follower::Follower> = _0; } }
    let _: fn(labnode::config::NodeConfig, labctl_network::clock::Clock, std::sync::Arc<_>) -> labnode::node::Node = labnode::node::Node::new;
    let _: fn(&'static labnode::node::Node) -> &'static labnode::config::NodeConfig = labnode::node::Node::config;
    let _: fn(&'static labnode::node::Node) -> &'static labctl_network::clock::Clock = labnode::node::Node::clock;
    let _: fn(&'static labnode::node::Node) -> &'static labnode::store::Store = labnode::node::Node::store;
    let _: fn(&'static labnode::node::Node) -> labnode::wire::Health = labnode::node::Node::health;
}

/// [`labnode::program::main`]
pub fn program_main() {
}

pub fn program_run() {
    let _: fn() -> _ = labnode::program::run;
}

pub fn program_run_altered() {
    let _: fn(labnode::program::AlterLeader) -> _ = labnode::program::run_altered;
}

pub fn program_run_proxy() {
    let _: fn() -> _ = labnode::program::run_proxy;
}

pub fn server_HEADER_DEADLINE() {
    let _: std::time::Duration = labnode::server::HEADER_DEADLINE;
}

/// [`labnode::server::run`]
pub fn server_run() {
}

pub fn store_Entry() {
    match crate::any::<labnode::store::Entry>() { labnode::store::Entry { key: _0, value: _1, version: _2 } => { let _: &std::sync::Arc<str> = _0; let _: &std::sync::Arc<str> = _1; let _: &u64 = _2; } }
}

pub fn store_Received() {
    match crate::any::<labnode::store::Received>() { labnode::store::Received { key: _0, version: _1, applied: _2, held: _3 } => { let _: &labnode::store::KeyId = _0; let _: &u64 = _1; let _: &bool = _2; let _: &u64 = _3; } }
}

/// [`labnode::store::Store::write`]
/// [`labnode::store::Store::replicate`]
/// [`labnode::store::Store::keys`]
pub fn store_Store() {
    let _: fn(&'static labnode::store::Store, &'static str) -> Option<labnode::store::Entry> = labnode::store::Store::get;
    let _: fn(&'static labnode::store::Store) -> Vec<labnode::store::Entry> = labnode::store::Store::snapshot;
    let _: fn(&'static labnode::store::Store, u64) -> Vec<labnode::store::Entry> = labnode::store::Store::since;
}

pub fn trace_Arrived() {
    match crate::any::<labnode::trace::Arrived>() { labnode::trace::Arrived { version: _0, key: _1, applied: _2, catch_up: _3, at_us: _4 } => { let _: &u64 = _0; let _: &labnode::store::KeyId = _1; let _: &bool = _2; let _: &bool = _3; let _: &u64 = _4; } }
}

pub fn trace_Sending() {
    match crate::any::<labnode::trace::Sending>() { labnode::trace::Sending { write: _0, version: _1, key: _2, delay_us: _3, ack_delay_us: _4, follower: _5, outcome: _6, .. } => { let _: &u64 = _0; let _: &u64 = _1; let _: &labnode::store::KeyId = _2; let _: &u32 = _3; let _: &u32 = _4; let _: &u16 = _5; let _: &labctl_network::replication::Outcome = _6; } }
    let _: fn(u64, u64, labnode::store::KeyId, u16, labctl_network::delay::Delays) -> labnode::trace::Sending = labnode::trace::Sending::new;
    let _: fn(&'static labnode::trace::Sending) -> Option<u64> = labnode::trace::Sending::sent_us;
    let _: fn(&'static labnode::trace::Sending) -> Option<u64> = labnode::trace::Sending::acked_us;
}

/// [`labnode::trace::Trace::new`]
/// [`labnode::trace::Trace::push`]
/// [`labnode::trace::Trace::bounds`]
/// [`labnode::trace::Trace::read`]
/// [`labnode::trace::Trace::sent`]
/// [`labnode::trace::Trace::ack_delayed`]
/// [`labnode::trace::Trace::ended`]
/// [`labnode::trace::Trace::first_pending`]
pub fn trace_Trace() {
}

pub fn transport_Closed() {
    match crate::any::<labnode::transport::Closed>() { labnode::transport::Closed => (), }
}

/// [`labnode::transport::Connection::send`]
/// [`labnode::transport::Connection::close`]
pub fn transport_Connection() {
}

pub fn transport_DirectTransport() {
    let _: fn(Vec<std::sync::Arc<labnode::follower::Follower>>) -> labnode::transport::DirectTransport = labnode::transport::DirectTransport::new;
}

pub fn transport_HttpTransport() {
    let _: fn(Vec<labnode::config::BaseUrl>) -> labnode::transport::HttpTransport = labnode::transport::HttpTransport::new;
}

pub fn transport_MAX_IN_FLIGHT() {
    let _: usize = labnode::transport::MAX_IN_FLIGHT;
}

/// [`labnode::transport::SerialConnection::open`]
pub fn transport_SerialConnection() {
}

/// [`labnode::transport::Transport::replicate`]
/// [`labnode::transport::Transport::started_us`]
/// [`labnode::transport::Transport::connect`]
pub fn transport_Transport() {
}

pub fn transport_TransportError() {
    match crate::any::<labnode::transport::TransportError>() { labnode::transport::TransportError::UnknownFollower { 0: _0 } => { let _: &usize = _0; } labnode::transport::TransportError::NoAnswer { 0: _0 } => { let _: &String = _0; } labnode::transport::TransportError::Refused { status: _0, body: _1 } => { let _: &u16 = _0; let _: &String = _1; } labnode::transport::TransportError::BadAnswer { 0: _0 } => { let _: &String = _0; } }
}

pub fn wire_BatchReplicated() {
    match crate::any::<labnode::wire::BatchReplicated>() { labnode::wire::BatchReplicated { answers: _0, started_us: _1 } => { let _: &Vec<labnode::wire::CopyAnswer> = _0; let _: &Option<u64> = _1; } }
}

pub fn wire_CopyAnswer() {
    match crate::any::<labnode::wire::CopyAnswer>() { labnode::wire::CopyAnswer { applied: _0, version: _1, error: _2, message: _3 } => { let _: &Option<bool> = _0; let _: &Option<u64> = _1; let _: &Option<String> = _2; let _: &Option<String> = _3; } }
}

pub fn wire_ErrorBody() {
    match crate::any::<labnode::wire::ErrorBody>() { labnode::wire::ErrorBody { error: _0, message: _1, acks: _2, required: _3, version: _4 } => { let _: &String = _0; let _: &String = _1; let _: &Option<u32> = _2; let _: &Option<u32> = _3; let _: &Option<u64> = _4; } }
}

pub fn wire_FollowerRecord() {
    match crate::any::<labnode::wire::FollowerRecord>() { labnode::wire::FollowerRecord { version: _0, key: _1, applied: _2, catch_up: _3, at_us: _4 } => { let _: &u64 = _0; let _: &String = _1; let _: &bool = _2; let _: &bool = _3; let _: &u64 = _4; } }
}

pub fn wire_Health() {
    match crate::any::<labnode::wire::Health>() { labnode::wire::Health { ok: _0, role: _1, node: _2, write_quorum: _3, followers: _4, in_flight: _5, unreachable: _6, exhausted: _7, started_us: _8, now_us: _9 } => { let _: &bool = _0; let _: &labctl_network::replication::Role = _1; let _: &String = _2; let _: &u32 = _3; let _: &Vec<String> = _4; let _: &u64 = _5; let _: &Vec<String> = _6; let _: &Option<String> = _7; let _: &u64 = _8; let _: &u64 = _9; } }
}

pub fn wire_LEADER_ID_HEADER() {
    let _: &'static str = labnode::wire::LEADER_ID_HEADER;
}

pub fn wire_LeaderRecord() {
    match crate::any::<labnode::wire::LeaderRecord>() { labnode::wire::LeaderRecord { write: _0, version: _1, key: _2, follower: _3, delay_us: _4, ack_delay_us: _5, sent_us: _6, acked_us: _7, outcome: _8 } => { let _: &u64 = _0; let _: &u64 = _1; let _: &String = _2; let _: &u32 = _3; let _: &u64 = _4; let _: &u64 = _5; let _: &Option<u64> = _6; let _: &Option<u64> = _7; let _: &labctl_network::replication::Outcome = _8; } }
}

pub fn wire_Put() {
    match crate::any::<labnode::wire::Put>() { labnode::wire::Put { value: _0 } => { let _: &String = _0; } }
}

pub fn wire_PutDone() {
    match crate::any::<labnode::wire::PutDone>() { labnode::wire::PutDone { status: _0, key: _1, value: _2, version: _3, acks: _4, required: _5 } => { let _: &String = _0; let _: &String = _1; let _: &String = _2; let _: &u64 = _3; let _: &u32 = _4; let _: &u32 = _5; } }
}

pub fn wire_Replicate() {
    match crate::any::<labnode::wire::Replicate>() { labnode::wire::Replicate { value: _0, version: _1, catch_up: _2 } => { let _: &String = _0; let _: &Option<u64> = _1; let _: &bool = _2; } }
}

pub fn wire_ReplicateBatch() {
    match crate::any::<labnode::wire::ReplicateBatch<'static>>() { labnode::wire::ReplicateBatch { copies: _0 } => { let _: &Vec<labnode::wire::ReplicateCopy<'static>> = _0; } }
}

pub fn wire_ReplicateCopy() {
    match crate::any::<labnode::wire::ReplicateCopy<'static>>() { labnode::wire::ReplicateCopy { key: _0, value: _1, version: _2, catch_up: _3 } => { let _: &_ = _0; let _: &_ = _1; let _: &Option<u64> = _2; let _: &bool = _3; } }
}

pub fn wire_Replicated() {
    match crate::any::<labnode::wire::Replicated>() { labnode::wire::Replicated { applied: _0, version: _1, started_us: _2 } => { let _: &bool = _0; let _: &u64 = _1; let _: &Option<u64> = _2; } }
}

pub fn wire_TraceDump() {
    match crate::any::<labnode::wire::TraceDump<String>>() { labnode::wire::TraceDump { node: _0, role: _1, now_us: _2, dropped: _3, next: _4, records: _5 } => { let _: &String = _0; let _: &labctl_network::replication::Role = _1; let _: &u64 = _2; let _: &u64 = _3; let _: &u64 = _4; let _: &Vec<_> = _5; } }
}

pub fn wire_TraceQuery() {
    match crate::any::<labnode::wire::TraceQuery>() { labnode::wire::TraceQuery { from: _0, ended: _1 } => { let _: &u64 = _0; let _: &bool = _1; } }
    let _ = labnode::wire::TraceQuery::ALL;
    let _: fn(labnode::wire::TraceQuery) -> String = labnode::wire::TraceQuery::path;
}

pub fn wire_Value() {
    match crate::any::<labnode::wire::Value>() { labnode::wire::Value { key: _0, value: _1, version: _2, role: _3 } => { let _: &String = _0; let _: &String = _1; let _: &u64 = _2; let _: &labctl_network::replication::Role = _3; } }
}

pub fn wire_WRITE_ID_HEADER() {
    let _: &'static str = labnode::wire::WRITE_ID_HEADER;
}
