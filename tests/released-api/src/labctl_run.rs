// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_run::{catalog, discovery, load, machine, mapping, measure, nodes, probe, sim, systems}; };
const _: () = { use labctl_run::catalog::{LAB, ORIGIN, config, entries, find, text}; };
const _: () = { use labctl_run::discovery::{Discovered, DiscoveryError, Hints, Incomplete, NAME, compose_file_in, discover, find_lab, lab_in, labs_below, nodes_in}; };
const _: () = { use labctl_run::load::{Injector, NoFaults, Progress, RecordError, RunRecord, await_ready, observe, record, record_across_machines}; };
const _: () = { use labctl_run::machine::{LimitError, MemoryError, available_memory_mib, build_profile, check_file_memory, check_memory, check_open_files, check_workload, facts, free_disk_mib, git, raise_open_files}; };
const _: () = { use labctl_run::mapping::{Api, Compose, DelayUnit, Delays, Description, Dump, FollowerServices, NODE_VARIABLES, NodeEnvironment, QuorumSetting, Read, RequestText, Start, render}; };
const _: () = { use labctl_run::measure::{ClusterRun, MeasuredRun, Measurement, Overlap, RunObserver, Turn, Turns, remote, run_experiment}; };
const _: () = { use labctl_run::measure::remote::{drive, measure}; };
const _: () = { use labctl_run::nodes::{FaultInjector, SharedCluster, check_nodes, choose_backend, end_of_a_node, end_processes, explain}; };
const _: () = { use labctl_run::probe::{Effect, Effects, Probed, Subject, Trial, Verdict, probe_session, test_effects}; };
const _: () = { use labctl_run::sim::{Follower, SimError, SimulatedNodes, can_simulate, simulate, simulate_altered, simulate_and, simulate_watched}; };
const _: () = { use labctl_run::systems::{ClientSession, Clock, Explained, Found, KINDS, LeaderChange, LogPosition, PendingCopies, PlannedWrite, Presence, ProbeStep, Quiet, ReadLevels, ReadPath, ReadRepair, Rule, Session, SessionError, SettleLimits, System, SystemError, SystemKind, Trace, WriteAnswer, labnode, limits, presence_of, program, run_filters, system_of}; };
const _: () = { use labctl_run::systems::labnode::{ANSWER_MARGIN, Client, Clock, DirectClient, LabNode, LabNodeClient, LabNodeKind, LabSession, READ_LIMIT, VERSION, environment, limits, program}; };
const _: () = { use labctl_run::systems::labnode::limits::{MARK, met, note}; };
const _: () = { use labctl_run::systems::labnode::program::{AlterLeader, main, run, run_altered, run_proxy}; };
const _: () = { use labctl_run::systems::limits::{MARK, met, note}; };
const _: () = { use labctl_run::systems::program::{AlterLeader, main, run, run_altered, run_proxy}; };

pub fn catalog_LAB() {
    let _: &'static str = labctl_run::catalog::LAB;
}

pub fn catalog_ORIGIN() {
    let _: &'static str = labctl_run::catalog::ORIGIN;
}

pub fn catalog_config() {
    let _: fn() -> Result<labctl_core::config::Config, labctl_core::config::ConfigError> = labctl_run::catalog::config;
}

pub fn catalog_entries() {
    let _: fn() -> _ = labctl_run::catalog::entries;
}

pub fn catalog_find() {
    let _: fn(&'static labctl_core::config::ExperimentName) -> Option<labctl_core::config::Section<'static>> = labctl_run::catalog::find;
}

pub fn catalog_text() {
    let _: fn() -> String = labctl_run::catalog::text;
}

pub fn discovery_Discovered() {
    match crate::any::<labctl_run::discovery::Discovered>() { labctl_run::discovery::Discovered { config: _0, text: _1, description: _2, summary: _3, warnings: _4, effects: _5, .. } => { let _: &labctl_core::config::Config = _0; let _: &String = _1; let _: &labctl_run::mapping::Description = _2; let _: &Vec<String> = _3; let _: &Vec<String> = _4; let _: &labctl_run::probe::Effects = _5; } }
    let _: fn(&'static labctl_run::discovery::Discovered) -> &'static labctl_core::config::Experiment = labctl_run::discovery::Discovered::experiment;
    let _: fn(&'static labctl_run::discovery::Discovered) -> bool = labctl_run::discovery::Discovered::ignores_delays;
}

pub fn discovery_DiscoveryError() {
    match crate::any::<labctl_run::discovery::DiscoveryError>() { labctl_run::discovery::DiscoveryError::Incomplete { 0: _0 } => { let _: &labctl_run::discovery::Incomplete = _0; } labctl_run::discovery::DiscoveryError::Start { source: _0, experiment: _1 } => { let _: &_ = _0; let _: &Box<labctl_core::config::Experiment> = _1; } }
}

pub fn discovery_Hints() {
    match crate::any::<labctl_run::discovery::Hints>() { labctl_run::discovery::Hints { leader: _0, followers: _1, port: _2, quorum_variable: _3, set_quorum: _4, delay_variables: _5, delay_unit: _6, write: _7, status: _8, ok: _9, read: _10, value: _11, dump: _12 } => { let _: &Option<String> = _0; let _: &Option<String> = _1; let _: &Option<u16> = _2; let _: &Option<String> = _3; let _: &Option<labctl_run::mapping::RequestText> = _4; let _: &Option<(String,String,)> = _5; let _: &Option<labctl_run::mapping::DelayUnit> = _6; let _: &Option<labctl_run::mapping::RequestText> = _7; let _: &Vec<u16> = _8; let _: &Option<String> = _9; let _: &Option<Option<labctl_run::mapping::RequestText>> = _10; let _: &Option<String> = _11; let _: &Option<labctl_run::mapping::Dump> = _12; } }
}

pub fn discovery_Incomplete() {
    match crate::any::<labctl_run::discovery::Incomplete>() { labctl_run::discovery::Incomplete { found: _0, missing: _1, remedy: _2 } => { let _: &Vec<String> = _0; let _: &String = _1; let _: &String = _2; } }
}

pub fn discovery_NAME() {
    let _: &'static str = labctl_run::discovery::NAME;
}

pub fn discovery_compose_file_in() {
    let _: fn(&'static std::path::Path) -> Option<std::path::PathBuf> = labctl_run::discovery::compose_file_in;
}

pub fn discovery_discover() {
    let _: fn(&'static std::path::Path, &'static labctl_run::discovery::Hints, _, &'static _) -> _ = labctl_run::discovery::discover;
}

pub fn discovery_find_lab() {
    let _: fn(&'static std::path::Path) -> Result<std::path::PathBuf, labctl_run::discovery::DiscoveryError> = labctl_run::discovery::find_lab;
}

pub fn discovery_lab_in() {
    let _: fn(&'static std::path::Path) -> Option<std::path::PathBuf> = labctl_run::discovery::lab_in;
}

pub fn discovery_labs_below() {
    let _: fn(&'static std::path::Path, usize) -> Vec<std::path::PathBuf> = labctl_run::discovery::labs_below;
}

pub fn discovery_nodes_in() {
    let _: fn(&'static std::path::Path) -> Option<labctl_run::mapping::Compose> = labctl_run::discovery::nodes_in;
}

/// [`labctl_run::load::Injector::inject`]
/// [`labctl_run::load::Injector::detail`]
/// [`labctl_run::load::Injector::start_epoch`]
pub fn load_Injector() {
}

pub fn load_NoFaults() {
    match crate::any::<labctl_run::load::NoFaults>() { labctl_run::load::NoFaults => (), }
}

/// [`labctl_run::load::Progress::load_begins`]
/// [`labctl_run::load::Progress::write_done`]
/// [`labctl_run::load::Progress::followers_show_nothing`]
/// [`labctl_run::load::Progress::load_ended`]
/// [`labctl_run::load::Progress::settling`]
pub fn load_Progress() {
}

pub fn load_RecordError() {
    match crate::any::<labctl_run::load::RecordError>() { labctl_run::load::RecordError::Session { 0: _0 } => { let _: &labctl_run::systems::SessionError = _0; } labctl_run::load::RecordError::Cluster { 0: _0 } => { let _: &labctl_clusters::ClusterError = _0; } labctl_run::load::RecordError::Silent { writes: _0, last: _1 } => { let _: &u64 = _0; let _: &String = _1; } }
}

pub fn load_RunRecord() {
    match crate::any::<labctl_run::load::RunRecord>() { labctl_run::load::RunRecord { writes: _0, replication: _1, arrivals: _2, reads: _3, history: _4, faults: _5, failover: _6, absent_nodes: _7, unreadable: _8, run_token: _9, held_before: _10, reading: _11, at_last_ack: _12, settled: _13, start_us: _14, load_us: _15, settle_us: _16, quiet_us: _17, is_settled: _18, trace_dropped: _19, clocks: _20, exhausted: _21 } => { let _: &Vec<labctl_core::data::WriteRow> = _0; let _: &labctl_core::model::Packed<labctl_core::data::ReplicationRow> = _1; let _: &labctl_core::model::Packed<labctl_core::data::ArrivalRow> = _2; let _: &Vec<labctl_core::data::ReadRow> = _3; let _: &Vec<labctl_core::data::HistoryRow> = _4; let _: &Vec<labctl_core::data::FaultRow> = _5; let _: &Option<labctl_core::data::FailoverRecord> = _6; let _: &Vec<labctl_core::model::NodeId> = _7; let _: &std::collections::BTreeMap<labctl_core::model::NodeId, labctl_core::data::Unreadable> = _8; let _: &Option<String> = _9; let _: &std::collections::BTreeMap<labctl_core::model::NodeId, u64> = _10; let _: &Option<labctl_core::data::ReadingCost> = _11; let _: &labctl_core::data::Snapshot = _12; let _: &labctl_core::data::Snapshot = _13; let _: &labctl_core::model::Micros = _14; let _: &labctl_core::model::TimeSpan = _15; let _: &labctl_core::model::TimeSpan = _16; let _: &Option<labctl_core::model::TimeSpan> = _17; let _: &bool = _18; let _: &u64 = _19; let _: &std::collections::BTreeMap<labctl_core::model::NodeId, labctl_core::model::ClockFacts> = _20; let _: &Option<(String,String,)> = _21; } }
    let _: fn(labctl_run::load::RunRecord, labctl_core::data::Manifest, std::collections::BTreeMap<String, Vec<u8>>) -> labctl_core::data::RunData = labctl_run::load::RunRecord::into_run;
}

pub fn load_await_ready() {
    let _: fn(&'static _, labctl_core::model::Followers, &'static labctl_network::clock::Clock) -> _ = labctl_run::load::await_ready;
}

/// [`labctl_run::load::observe`]
pub fn load_observe() {
}

/// [`labctl_run::load::record`]
pub fn load_record() {
}

/// [`labctl_run::load::record_across_machines`]
pub fn load_record_across_machines() {
}

pub fn machine_LimitError() {
    match crate::any::<labctl_run::machine::LimitError>() { labctl_run::machine::LimitError::TooFew { who: _0, needed: _1, allowed: _2 } => { let _: &&'static str = _0; let _: &u64 = _1; let _: &u64 = _2; } labctl_run::machine::LimitError::TooLittleMemory { nodes: _0, needed_mib: _1, free_mib: _2 } => { let _: &usize = _0; let _: &u64 = _1; let _: &u64 = _2; } labctl_run::machine::LimitError::Met { who: _0, what: _1 } => { let _: &String = _0; let _: &String = _1; } }
}

pub fn machine_MemoryError() {
    match crate::any::<labctl_run::machine::MemoryError>() { labctl_run::machine::MemoryError::TooManyWrites { writes: _0, needed_mib: _1, free_mib: _2 } => { let _: &u32 = _0; let _: &u64 = _1; let _: &u64 = _2; } labctl_run::machine::MemoryError::FileTooLarge { needed_mib: _0, free_mib: _1 } => { let _: &u64 = _0; let _: &u64 = _1; } _ => (), }
}

pub fn machine_available_memory_mib() {
    let _: fn() -> Option<u64> = labctl_run::machine::available_memory_mib;
}

pub fn machine_build_profile() {
    let _: fn() -> labctl_core::data::BuildProfile = labctl_run::machine::build_profile;
}

pub fn machine_check_file_memory() {
    let _: fn(u64) -> Result<(), labctl_run::machine::MemoryError> = labctl_run::machine::check_file_memory;
}

pub fn machine_check_memory() {
    let _: fn(&'static [labctl_core::model::NodeSpec]) -> Result<(), labctl_run::machine::LimitError> = labctl_run::machine::check_memory;
}

pub fn machine_check_open_files() {
    let _: fn(&'static _, &'static labctl_core::config::Experiment, bool) -> Result<(), labctl_run::machine::LimitError> = labctl_run::machine::check_open_files;
}

pub fn machine_check_workload() {
    let _: fn(&'static labctl_core::config::Experiment) -> Result<(), labctl_run::machine::MemoryError> = labctl_run::machine::check_workload;
}

pub fn machine_facts() {
    let _: fn() -> labctl_core::data::HostFacts = labctl_run::machine::facts;
}

pub fn machine_free_disk_mib() {
    let _: fn(&'static std::path::Path) -> Option<u64> = labctl_run::machine::free_disk_mib;
}

pub fn machine_git() {
    let _: fn() -> Option<labctl_core::data::GitFacts> = labctl_run::machine::git;
}

pub fn machine_raise_open_files() {
    let _: fn() -> () = labctl_run::machine::raise_open_files;
}

pub fn mapping_Api() {
    match crate::any::<labctl_run::mapping::Api>() { labctl_run::mapping::Api { write: _0, status: _1, ok: _2, read: _3, dump: _4 } => { let _: &labctl_run::mapping::RequestText = _0; let _: &Vec<u16> = _1; let _: &Option<String> = _2; let _: &Option<labctl_run::mapping::Read> = _3; let _: &labctl_run::mapping::Dump = _4; } }
}

pub fn mapping_Compose() {
    match crate::any::<labctl_run::mapping::Compose>() { labctl_run::mapping::Compose { file: _0, leader: _1, followers: _2, port: _3, follower_ports: _4 } => { let _: &String = _0; let _: &String = _1; let _: &labctl_run::mapping::FollowerServices = _2; let _: &u16 = _3; let _: &Vec<u16> = _4; } }
}

pub fn mapping_DelayUnit() {
    match crate::any::<labctl_run::mapping::DelayUnit>() { labctl_run::mapping::DelayUnit::Ms => (), labctl_run::mapping::DelayUnit::S => (), }
}

pub fn mapping_Delays() {
    match crate::any::<labctl_run::mapping::Delays>() { labctl_run::mapping::Delays::Own { variables: _0, unit: _1 } => { let _: &(String,String,) = _0; let _: &labctl_run::mapping::DelayUnit = _1; } labctl_run::mapping::Delays::Fixed => (), labctl_run::mapping::Delays::Proxies => (), }
}

pub fn mapping_Description() {
    match crate::any::<labctl_run::mapping::Description>() { labctl_run::mapping::Description { name: _0, followers: _1, start: _2, node_environment: _3, paths: _4, quorum: _5, counts_leader: _6, delays: _7, bounds_ms: _8 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &labctl_core::model::Followers = _1; let _: &labctl_run::mapping::Start = _2; let _: &Option<labctl_run::mapping::NodeEnvironment> = _3; let _: &Option<labctl_run::mapping::Api> = _4; let _: &labctl_run::mapping::QuorumSetting = _5; let _: &bool = _6; let _: &labctl_run::mapping::Delays = _7; let _: &(labctl_network::delay::Millis,labctl_network::delay::Millis,) = _8; } }
}

pub fn mapping_Dump() {
    match crate::any::<labctl_run::mapping::Dump>() { labctl_run::mapping::Dump::Request { 0: _0, 1: _1 } => { let _: &labctl_run::mapping::RequestText = _0; let _: &String = _1; } labctl_run::mapping::Dump::OfFollowers { 0: _0, 1: _1 } => { let _: &labctl_run::mapping::RequestText = _0; let _: &String = _1; } labctl_run::mapping::Dump::Reads => (), labctl_run::mapping::Dump::Nothing => (), }
}

pub fn mapping_FollowerServices() {
    match crate::any::<labctl_run::mapping::FollowerServices>() { labctl_run::mapping::FollowerServices::Pattern { 0: _0 } => { let _: &String = _0; } labctl_run::mapping::FollowerServices::Names { 0: _0 } => { let _: &Vec<String> = _0; } }
}

pub fn mapping_NODE_VARIABLES() {
    let _: [&'static str; 3] = labctl_run::mapping::NODE_VARIABLES;
}

pub fn mapping_NodeEnvironment() {
    match crate::any::<labctl_run::mapping::NodeEnvironment>() { labctl_run::mapping::NodeEnvironment { variables: _0, follower: _1, roles: _2 } => { let _: &[String; 3] = _0; let _: &Option<String> = _1; let _: &Option<[String; 2]> = _2; } }
}

pub fn mapping_QuorumSetting() {
    match crate::any::<labctl_run::mapping::QuorumSetting>() { labctl_run::mapping::QuorumSetting::PerStart { 0: _0 } => { let _: &String = _0; } labctl_run::mapping::QuorumSetting::ByRequest { 0: _0 } => { let _: &labctl_run::mapping::RequestText = _0; } labctl_run::mapping::QuorumSetting::PerWrite => (), }
}

pub fn mapping_Read() {
    match crate::any::<labctl_run::mapping::Read>() { labctl_run::mapping::Read { request: _0, value: _1, absent: _2 } => { let _: &labctl_run::mapping::RequestText = _0; let _: &String = _1; let _: &Option<u16> = _2; } }
}

pub fn mapping_RequestText() {
    match crate::any::<labctl_run::mapping::RequestText>() { labctl_run::mapping::RequestText { line: _0, json: _1 } => { let _: &String = _0; let _: &Option<_> = _1; } }
}

pub fn mapping_Start() {
    match crate::any::<labctl_run::mapping::Start>() { labctl_run::mapping::Start::Started { command: _0, compose: _1 } => { let _: &Option<Vec<String>> = _0; let _: &Option<labctl_run::mapping::Compose> = _1; } labctl_run::mapping::Start::Running { 0: _0 } => { let _: &Vec<String> = _0; } }
}

pub fn mapping_render() {
    let _: fn(&'static labctl_run::mapping::Description) -> String = labctl_run::mapping::render;
}

pub fn measure_ClusterRun() {
    match crate::any::<labctl_run::measure::ClusterRun<'static>>() { labctl_run::measure::ClusterRun { name: _0, experiment: _1, quorum: _2, system: _3, backend: _4, sources: _5, running: _6, keeps_nodes: _7, warn: _8 } => { let _: &&'static labctl_core::config::ExperimentName = _0; let _: &&'static labctl_core::config::Experiment = _1; let _: &labctl_core::model::Quorum = _2; let _: &&'static _ = _3; let _: &&'static _ = _4; let _: &&'static [String] = _5; let _: &&'static _ = _6; let _: &bool = _7; let _: &_ = _8; } }
    let _: fn(&'static labctl_run::measure::ClusterRun<'static>, labctl_run::measure::Turn, &'static _, &'static _) -> _ = labctl_run::measure::ClusterRun::run;
}

pub fn measure_MeasuredRun() {
    match crate::any::<labctl_run::measure::MeasuredRun>() { labctl_run::measure::MeasuredRun { name: _0, experiment: _1, quorum: _2, endpoints: _3 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &labctl_core::config::Experiment = _1; let _: &labctl_core::model::Quorum = _2; let _: &labctl_core::model::Endpoints = _3; } }
    let _: fn(&'static labctl_run::measure::MeasuredRun, &'static _, &'static labctl_run::nodes::SharedCluster, _, &'static _, &'static _, _) -> _ = labctl_run::measure::MeasuredRun::measure;
}

pub fn measure_Measurement() {
    match crate::any::<labctl_run::measure::Measurement>() { labctl_run::measure::Measurement { host: _0, recorded: _1, cost: _2, gaps: _3, leader_changes: _4, version: _5, notes: _6 } => { let _: &labctl_core::data::HostFacts = _0; let _: &labctl_run::load::RunRecord = _1; let _: &Option<labctl_core::data::LoadCost> = _2; let _: &Vec<labctl_core::data::GapFacts> = _3; let _: &Vec<labctl_core::data::LeaderChangeFacts> = _4; let _: &String = _5; let _: &std::collections::BTreeMap<String, String> = _6; } }
}

pub fn measure_Overlap() {
    match crate::any::<labctl_run::measure::Overlap>() { labctl_run::measure::Overlap::OneByOne => (), labctl_run::measure::Overlap::StartWhilePreviousStops => (), labctl_run::measure::Overlap::Runs { 0: _0 } => { let _: &_ = _0; } labctl_run::measure::Overlap::Together { 0: _0 } => { let _: &_ = _0; } }
}

/// [`labctl_run::measure::RunObserver::stage`]
/// [`labctl_run::measure::RunObserver::remote_write_done`]
pub fn measure_RunObserver() {
}

pub fn measure_Turn() {
    let _: fn(&'static labctl_run::measure::Turn) -> labctl_run::measure::Turns = labctl_run::measure::Turn::turns;
    let _: fn(&'static labctl_run::measure::Turn) -> Option<_> = labctl_run::measure::Turn::jobs;
    let _: fn(&'static labctl_run::measure::Turn, &'static _) -> _ = labctl_run::measure::Turn::may_start;
    let _: fn(&'static labctl_run::measure::Turn) -> _ = labctl_run::measure::Turn::may_measure;
}

pub fn measure_Turns() {
    let _: fn(labctl_run::measure::Overlap) -> labctl_run::measure::Turns = labctl_run::measure::Turns::new;
    let _: fn(&'static labctl_run::measure::Turns) -> usize = labctl_run::measure::Turns::width;
    let _: fn(&'static labctl_run::measure::Turns, usize) -> labctl_run::measure::Turn = labctl_run::measure::Turns::turn;
    let _: fn(&'static labctl_run::measure::Turns) -> _ = labctl_run::measure::Turns::may_stop;
    let _: fn(&'static labctl_run::measure::Turns) -> bool = labctl_run::measure::Turns::should_warn_about_load;
    let _: fn(&'static labctl_run::measure::Turns) -> () = labctl_run::measure::Turns::mark_saved;
}

pub fn measure_remote_drive() {
    let _: fn(_, _) -> _ = labctl_run::measure::remote::drive;
}

pub fn measure_remote_measure() {
    let _: fn(&'static labctl_run::measure::MeasuredRun, labctl_clusters::RemoteDriver, &'static labctl_run::nodes::SharedCluster, _, &'static _, &'static _) -> _ = labctl_run::measure::remote::measure;
}

pub fn measure_run_experiment() {
    let _: fn(&'static labctl_core::config::ExperimentName, &'static labctl_core::config::Experiment, &'static _) -> _ = labctl_run::measure::run_experiment;
}

pub fn nodes_FaultInjector() {
    match crate::any::<labctl_run::nodes::FaultInjector>() { labctl_run::nodes::FaultInjector { cluster: _0, session: _1, cancel: _2, stop_signal: _3, restart: _4 } => { let _: &labctl_run::nodes::SharedCluster = _0; let _: &std::sync::Arc<_> = _1; let _: &_ = _2; let _: &labctl_core::model::StopSignal = _3; let _: &labctl_core::model::RestartState = _4; } }
}

/// [`labctl_run::nodes::SharedCluster::with`]
pub fn nodes_SharedCluster() {
    let _: fn(Box<_>) -> labctl_run::nodes::SharedCluster = labctl_run::nodes::SharedCluster::new;
    let _: fn(&'static labctl_run::nodes::SharedCluster, &'static _) -> _ = labctl_run::nodes::SharedCluster::up;
    let _: fn(&'static labctl_run::nodes::SharedCluster, Vec<labctl_core::config::FaultAction>, &'static _) -> _ = labctl_run::nodes::SharedCluster::recover;
}

pub fn nodes_check_nodes() {
    let _: fn(&'static labctl_run::nodes::SharedCluster, &'static _) -> _ = labctl_run::nodes::check_nodes;
}

pub fn nodes_choose_backend() {
    let _: fn(&'static _, &'static labctl_core::config::Experiment, &'static [labctl_core::model::NodeSpec], Option<labctl_core::config::SwarmSettings>, _, &'static _) -> _ = labctl_run::nodes::choose_backend;
}

pub fn nodes_end_of_a_node() {
    let _: fn(&'static labctl_run::nodes::SharedCluster, &'static _) -> _ = labctl_run::nodes::end_of_a_node;
}

pub fn nodes_end_processes() {
    let _: fn() -> Vec<String> = labctl_run::nodes::end_processes;
}

pub fn nodes_explain() {
    let _: fn(_, &'static labctl_run::nodes::SharedCluster, &'static _) -> _ = labctl_run::nodes::explain;
}

pub fn probe_Effect() {
    match crate::any::<labctl_run::probe::Effect>() { labctl_run::probe::Effect { subject: _0, verdict: _1, evidence: _2 } => { let _: &labctl_run::probe::Subject = _0; let _: &labctl_run::probe::Verdict = _1; let _: &String = _2; } }
}

pub fn probe_Effects() {
    match crate::any::<labctl_run::probe::Effects>() { labctl_run::probe::Effects { tested: _0, replicates_at: _1 } => { let _: &Vec<labctl_run::probe::Effect> = _0; let _: &Option<u32> = _1; } }
}

pub fn probe_Probed() {
    match crate::any::<labctl_run::probe::Probed>() { labctl_run::probe::Probed { steps: _0, problems: _1, .. } => { let _: &Vec<(&'static str,labctl_run::systems::Explained,)> = _0; let _: &Vec<String> = _1; } }
    let _: fn(&'static labctl_run::probe::Probed) -> bool = labctl_run::probe::Probed::is_leader_usable;
    let _: fn(&'static mut labctl_run::probe::Probed, &'static labctl_run::probe::Effects, u32) -> () = labctl_run::probe::Probed::add_effects;
}

pub fn probe_Subject() {
    match crate::any::<labctl_run::probe::Subject>() { labctl_run::probe::Subject::Quorum => (), labctl_run::probe::Subject::MissedQuorum => (), labctl_run::probe::Subject::Delay => (), }
    let _: fn(labctl_run::probe::Subject) -> &'static str = labctl_run::probe::Subject::name;
}

/// [`labctl_run::probe::Trial::finish`]
pub fn probe_Trial() {
    match crate::any::<labctl_run::probe::Trial>() { labctl_run::probe::Trial { session: _0, clock: _1, .. } => { let _: &std::sync::Arc<_> = _0; let _: &labctl_network::clock::Clock = _1; } }
    let _: fn(&'static _, &'static labctl_core::config::ExperimentName, &'static labctl_core::config::Experiment, &'static _) -> _ = labctl_run::probe::Trial::start;
}

pub fn probe_Verdict() {
    match crate::any::<labctl_run::probe::Verdict>() { labctl_run::probe::Verdict::Confirmed => (), labctl_run::probe::Verdict::Refuted => (), labctl_run::probe::Verdict::Inconclusive => (), }
}

pub fn probe_probe_session() {
    let _: fn(&'static _, &'static labctl_core::config::Experiment, &'static labctl_network::clock::Clock) -> _ = labctl_run::probe::probe_session;
}

pub fn probe_test_effects() {
    let _: fn(&'static _, &'static labctl_core::config::ExperimentName, &'static labctl_core::config::Experiment, &'static _) -> _ = labctl_run::probe::test_effects;
}

pub fn sim_SimError() {
    match crate::any::<labctl_run::sim::SimError>() { labctl_run::sim::SimError::Node { node: _0, reason: _1 } => { let _: &labctl_core::model::NodeId = _0; let _: &String = _1; } labctl_run::sim::SimError::System { 0: _0 } => { let _: &labctl_core::model::SystemName = _0; } labctl_run::sim::SimError::UnknownNode { 0: _0 } => { let _: &labctl_core::model::NodeId = _0; } labctl_run::sim::SimError::Fault { 0: _0 } => { let _: &labctl_clusters::ClusterError = _0; } labctl_run::sim::SimError::Runtime { 0: _0 } => { let _: &_ = _0; } labctl_run::sim::SimError::Configuration { 0: _0 } => { let _: &_ = _0; } labctl_run::sim::SimError::Interrupted => (), }
}

/// [`labctl_run::sim::SimulatedNodes::ask`]
pub fn sim_SimulatedNodes() {
    let _: fn(&'static labctl_run::sim::SimulatedNodes) -> &'static _ = labctl_run::sim::SimulatedNodes::session;
    let _: fn(&'static labctl_run::sim::SimulatedNodes) -> labctl_network::clock::Clock = labctl_run::sim::SimulatedNodes::clock;
    let _: fn(&'static labctl_run::sim::SimulatedNodes, labctl_core::model::NodeId, labctl_core::model::NodeAction) -> Result<(), labctl_run::sim::SimError> = labctl_run::sim::SimulatedNodes::apply;
}

pub fn sim_can_simulate() {
    let _: fn(&'static labctl_core::config::Experiment) -> bool = labctl_run::sim::can_simulate;
}

pub fn sim_simulate() {
    let _: fn(&'static labctl_core::config::ExperimentName, &'static labctl_core::config::Experiment, labctl_core::model::Quorum, &'static _) -> Result<labctl_core::data::RunData, labctl_run::sim::SimError> = labctl_run::sim::simulate;
}

pub fn sim_simulate_altered() {
    let _: fn(&'static labctl_core::config::ExperimentName, &'static labctl_core::config::Experiment, labctl_core::model::Quorum, &'static _, labnode::program::AlterLeader) -> Result<labctl_core::data::RunData, labctl_run::sim::SimError> = labctl_run::sim::simulate_altered;
}

/// [`labctl_run::sim::simulate_and`]
pub fn sim_simulate_and() {
}

pub fn sim_simulate_watched() {
    let _: fn(&'static labctl_core::config::ExperimentName, &'static labctl_core::config::Experiment, labctl_core::model::Quorum, &'static _, &'static _) -> Result<labctl_core::data::RunData, labctl_run::sim::SimError> = labctl_run::sim::simulate_watched;
}

/// [`labctl_run::systems::ClientSession::write`]
/// [`labctl_run::systems::ClientSession::read`]
pub fn systems_ClientSession() {
}

pub fn systems_Explained() {
    match crate::any::<labctl_run::systems::Explained>() { labctl_run::systems::Explained { node: _0, request: _1, headers: _2, body: _3, status: _4, answer: _5, answer_bytes: _6, latency_us: _7, rules: _8, result: _9 } => { let _: &labctl_core::model::NodeId = _0; let _: &String = _1; let _: &Vec<(String,String,)> = _2; let _: &Option<String> = _3; let _: &Option<u16> = _4; let _: &String = _5; let _: &usize = _6; let _: &labctl_core::model::TimeSpan = _7; let _: &Vec<labctl_run::systems::Rule> = _8; let _: &Result<String, String> = _9; } }
    let _: fn(&'static labctl_run::systems::Explained) -> bool = labctl_run::systems::Explained::is_absent_by_status;
}

pub fn systems_Found() {
    match crate::any::<labctl_run::systems::Found>() { labctl_run::systems::Found { value: _0, version: _1 } => { let _: &String = _0; let _: &Option<labctl_core::model::Version> = _1; } }
}

pub fn systems_LeaderChange() {
    match crate::any::<labctl_run::systems::LeaderChange>() { labctl_run::systems::LeaderChange { at_us: _0, leader: _1 } => { let _: &labctl_core::model::Micros = _0; let _: &labctl_core::model::NodeId = _1; } }
}

pub fn systems_LogPosition() {
    match crate::any::<labctl_run::systems::LogPosition>() { labctl_run::systems::LogPosition { log: _0, position: _1 } => { let _: &u32 = _0; let _: &u64 = _1; } }
}

pub fn systems_PendingCopies() {
    match crate::any::<labctl_run::systems::PendingCopies>() { labctl_run::systems::PendingCopies { copies: _0, unreachable: _1 } => { let _: &u64 = _0; let _: &std::collections::BTreeSet<String> = _1; } }
}

pub fn systems_PlannedWrite() {
    match crate::any::<labctl_run::systems::PlannedWrite>() { labctl_run::systems::PlannedWrite { id: _0, key: _1, value: _2 } => { let _: &labctl_core::model::WriteId = _0; let _: &labctl_core::model::Key = _1; let _: &String = _2; } }
}

pub fn systems_Presence() {
    match crate::any::<labctl_run::systems::Presence>() { labctl_run::systems::Presence::Found { 0: _0 } => { let _: &String = _0; } labctl_run::systems::Presence::Missing { what: _0, advice: _1 } => { let _: &String = _0; let _: &String = _1; } }
}

pub fn systems_ProbeStep() {
    match crate::any::<labctl_run::systems::ProbeStep<'static>>() { labctl_run::systems::ProbeStep::Ready { 0: _0 } => { let _: &labctl_core::model::NodeId = _0; } labctl_run::systems::ProbeStep::Write { 0: _0 } => { let _: &&'static labctl_run::systems::PlannedWrite = _0; } labctl_run::systems::ProbeStep::Read { 0: _0, 1: _1 } => { let _: &labctl_core::model::NodeId = _0; let _: &&'static str = _1; } labctl_run::systems::ProbeStep::Dump { 0: _0 } => { let _: &labctl_core::model::NodeId = _0; } }
}

pub fn systems_Quiet() {
    match crate::any::<labctl_run::systems::Quiet>() { labctl_run::systems::Quiet { alike: _0, differing: _1 } => { let _: &std::time::Duration = _0; let _: &std::time::Duration = _1; } }
}

/// [`labctl_run::systems::ReadLevels::names`]
/// [`labctl_run::systems::ReadLevels::guarantees`]
/// [`labctl_run::systems::ReadLevels::has_client_repair`]
pub fn systems_ReadLevels() {
}

pub fn systems_ReadPath() {
    match crate::any::<labctl_run::systems::ReadPath<'static>>() { labctl_run::systems::ReadPath { experiment: _0, write_quorum: _1, read_quorum: _2 } => { let _: &&'static labctl_core::config::Experiment = _0; let _: &labctl_core::model::Quorum = _1; let _: &labctl_core::model::ReadQuorum = _2; } }
    let _: fn(&'static labctl_run::systems::ReadPath<'static>) -> Option<&'static str> = labctl_run::systems::ReadPath::level;
    let _: fn(&'static labctl_run::systems::ReadPath<'static>, bool) -> Vec<labctl_history::Guarantee> = labctl_run::systems::ReadPath::local_guarantees;
}

/// [`labctl_run::systems::ReadRepair::repair`]
pub fn systems_ReadRepair() {
}

pub fn systems_Rule() {
    match crate::any::<labctl_run::systems::Rule>() { labctl_run::systems::Rule { key: _0, written: _1, place: _2, gave: _3 } => { let _: &&'static str = _0; let _: &String = _1; let _: &Option<String> = _2; let _: &Result<String, String> = _3; } }
}

/// [`labctl_run::systems::Session::write`]
/// [`labctl_run::systems::Session::write_at`]
/// [`labctl_run::systems::Session::read`]
/// [`labctl_run::systems::Session::open_client`]
/// [`labctl_run::systems::Session::read_repair`]
/// [`labctl_run::systems::Session::reads_many`]
/// [`labctl_run::systems::Session::read_many`]
/// [`labctl_run::systems::Session::holds`]
/// [`labctl_run::systems::Session::dump`]
/// [`labctl_run::systems::Session::ready`]
/// [`labctl_run::systems::Session::joined`]
/// [`labctl_run::systems::Session::prepare`]
/// [`labctl_run::systems::Session::warm_up`]
/// [`labctl_run::systems::Session::take_trace`]
/// [`labctl_run::systems::Session::compare_clock`]
/// [`labctl_run::systems::Session::restarted`]
/// [`labctl_run::systems::Session::can_dump`]
/// [`labctl_run::systems::Session::dumps_by_reads`]
/// [`labctl_run::systems::Session::may_hold_earlier_data`]
/// [`labctl_run::systems::Session::quiet`]
/// [`labctl_run::systems::Session::explain`]
/// [`labctl_run::systems::Session::failure`]
/// [`labctl_run::systems::Session::in_flight`]
/// [`labctl_run::systems::Session::ready_limit`]
/// [`labctl_run::systems::Session::settle_limits`]
/// [`labctl_run::systems::Session::trace`]
/// [`labctl_run::systems::Session::position`]
/// [`labctl_run::systems::Session::promote`]
/// [`labctl_run::systems::Session::leads`]
/// [`labctl_run::systems::Session::write_to`]
/// [`labctl_run::systems::Session::redirect`]
/// [`labctl_run::systems::Session::version`]
/// [`labctl_run::systems::Session::leader_changes`]
/// [`labctl_run::systems::Session::notes`]
pub fn systems_Session() {
}

/// [`labctl_run::systems::SessionError::new`]
pub fn systems_SessionError() {
    match crate::any::<labctl_run::systems::SessionError>() { labctl_run::systems::SessionError { node: _0, question: _1, reason: _2, is_lasting: _3 } => { let _: &labctl_core::model::NodeId = _0; let _: &String = _1; let _: &String = _2; let _: &bool = _3; } }
    let _: fn(labctl_run::systems::SessionError) -> labctl_run::systems::SessionError = labctl_run::systems::SessionError::lasting;
}

pub fn systems_SettleLimits() {
    match crate::any::<labctl_run::systems::SettleLimits>() { labctl_run::systems::SettleLimits { step: _0, notice: _1 } => { let _: &std::time::Duration = _0; let _: &Option<std::time::Duration> = _1; } }
}

/// [`labctl_run::systems::System::name`]
/// [`labctl_run::systems::System::capabilities`]
/// [`labctl_run::systems::System::dialer`]
/// [`labctl_run::systems::System::nodes`]
/// [`labctl_run::systems::System::hosting`]
/// [`labctl_run::systems::System::connect`]
/// [`labctl_run::systems::System::url`]
/// [`labctl_run::systems::System::examples`]
/// [`labctl_run::systems::System::platform_warning`]
/// [`labctl_run::systems::System::shares_nodes`]
/// [`labctl_run::systems::System::connections_to_a_follower`]
/// [`labctl_run::systems::System::limit_met`]
/// [`labctl_run::systems::System::can_simulate`]
/// [`labctl_run::systems::System::failover`]
/// [`labctl_run::systems::System::read_levels`]
/// [`labctl_run::systems::System::remarks`]
/// [`labctl_run::systems::System::facts`]
pub fn systems_System() {
}

pub fn systems_SystemError() {
    match crate::any::<labctl_run::systems::SystemError>() { labctl_run::systems::SystemError::Unknown { 0: _0, 1: _1 } => { let _: &String = _0; let _: &String = _1; } labctl_run::systems::SystemError::UnsupportedSettings { 0: _0 } => { let _: &Vec<labctl_core::config::UnsupportedSetting> = _0; } }
}

/// [`labctl_run::systems::SystemKind::name`]
/// [`labctl_run::systems::SystemKind::read_settings`]
/// [`labctl_run::systems::SystemKind::configure`]
/// [`labctl_run::systems::SystemKind::has_followers_by_quorum`]
/// [`labctl_run::systems::SystemKind::presence`]
pub fn systems_SystemKind() {
}

pub fn systems_Trace() {
    match crate::any::<labctl_run::systems::Trace>() { labctl_run::systems::Trace { copies: _0, arrivals: _1, clock: _2, dropped: _3, exhausted: _4 } => { let _: &labctl_core::model::Packed<labctl_core::data::ReplicationRow> = _0; let _: &labctl_core::model::Packed<labctl_core::data::ArrivalRow> = _1; let _: &Option<labctl_core::model::ClockFacts> = _2; let _: &u64 = _3; let _: &Option<String> = _4; } }
}

/// [`labctl_run::systems::WriteAnswer::failed`]
/// [`labctl_run::systems::WriteAnswer::none`]
pub fn systems_WriteAnswer() {
    match crate::any::<labctl_run::systems::WriteAnswer>() { labctl_run::systems::WriteAnswer { outcome: _0, http_status: _1, version: _2, acks: _3, error: _4, answered_us: _5 } => { let _: &labctl_core::data::WriteOutcome = _0; let _: &Option<u16> = _1; let _: &Option<labctl_core::model::Version> = _2; let _: &Option<u32> = _3; let _: &Option<String> = _4; let _: &Option<labctl_core::model::Micros> = _5; } }
    let _: fn() -> labctl_run::systems::WriteAnswer = labctl_run::systems::WriteAnswer::ok;
}

pub fn systems_labnode_ANSWER_MARGIN() {
    let _: std::time::Duration = labctl_run::systems::labnode::ANSWER_MARGIN;
}

/// [`labctl_run::systems::labnode::Client::put`]
/// [`labctl_run::systems::labnode::Client::put_at`]
/// [`labctl_run::systems::labnode::Client::value`]
/// [`labctl_run::systems::labnode::Client::replicate`]
/// [`labctl_run::systems::labnode::Client::health`]
/// [`labctl_run::systems::labnode::Client::store`]
/// [`labctl_run::systems::labnode::Client::leader_trace`]
/// [`labctl_run::systems::labnode::Client::follower_trace`]
/// [`labctl_run::systems::labnode::Client::open_for_writes`]
/// [`labctl_run::systems::labnode::Client::redirect`]
pub fn systems_labnode_Client() {
}

pub fn systems_labnode_DirectClient() {
    let _: fn(std::collections::BTreeMap<labctl_core::model::NodeId, labnode::node::Node>, labctl_network::clock::Clock, std::time::Duration) -> labctl_run::systems::labnode::DirectClient = labctl_run::systems::labnode::DirectClient::new;
}

pub fn systems_labnode_LabNode() {
    match crate::any::<labctl_run::systems::labnode::LabNode>() { labctl_run::systems::labnode::LabNode => (), }
    let _: fn(labctl_run::systems::labnode::LabNode) -> labctl_core::model::ContainerSpec = labctl_run::systems::labnode::LabNode::containers;
}

pub fn systems_labnode_LabNodeClient() {
    let _: fn(&'static labctl_core::model::Endpoints, std::time::Duration) -> Result<labctl_run::systems::labnode::LabNodeClient, labctl_run::systems::SessionError> = labctl_run::systems::labnode::LabNodeClient::new;
}

pub fn systems_labnode_LabNodeKind() {
    match crate::any::<labctl_run::systems::labnode::LabNodeKind>() { labctl_run::systems::labnode::LabNodeKind => (), }
}

/// [`labctl_run::systems::labnode::LabSession::new`]
pub fn systems_labnode_LabSession() {
}

pub fn systems_labnode_READ_LIMIT() {
    let _: std::time::Duration = labctl_run::systems::labnode::READ_LIMIT;
}

pub fn systems_labnode_VERSION() {
    let _: &'static str = labctl_run::systems::labnode::VERSION;
}

pub fn systems_presence_of() {
    let _: fn(&'static labctl_core::config::Experiment) -> labctl_run::systems::Presence = labctl_run::systems::presence_of;
}

pub fn systems_run_filters() {
    let _: fn() -> _ = labctl_run::systems::run_filters;
}

pub fn systems_system_of() {
    let _: fn(&'static labctl_core::config::Experiment) -> Result<std::sync::Arc<_>, labctl_run::systems::SystemError> = labctl_run::systems::system_of;
}
