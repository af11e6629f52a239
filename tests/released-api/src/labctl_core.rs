// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_core::{accepts, backends, choice, collections, config, data, input, model, output, pack_fields, platform, programs, ranged_integer, settings, suggestion}; };
const _: () = { use labctl_core::collections::{CollectBTree}; };
const _: () = { use labctl_core::config::{AfterLeaderDeath, Arrivals, Author, BackendChoice, CheckName, Clients, Coherence, Concurrency, Config, ConfigError, ConfigurableKind, Cover, CoverLine, CutFrom, Elapsed, Expect, Experiment, ExperimentName, Fault, FaultAction, FaultEvent, FaultKind, Fields, FollowerNetwork, FollowersByQuorum, Guarantee, KeyCount, KeyOrder, Kill, LeaderChecks, MAX_SEED, Marking, Network, Overrides, Pacing, Partition, Pause, ProbeInterval, Probing, Problem, Problems, Rate, ReadShare, ReadTarget, Reads, SCHEMA, Secrets, Section, Setting, Slow, Stop, Successor, Survive, SwarmSettings, SystemConfig, SystemKinds, SystemSettings, Timeout, Trigger, UnsupportedSetting, UnsupportedSettings, VariableError, Warning, Workload, WriteCount, ZipfExponent, backends, choice, default_experiment, default_settings, delays_file, is_default, labnode_environment, parse, refuse_pointer, refuse_values, saved_text, sections, settings, variable_name}; };
const _: () = { use labctl_core::config::delays_file::{Unit, unit_of}; };
const _: () = { use labctl_core::config::saved_text::{decode, is_invisible, refuse_pointer}; };
const _: () = { use labctl_core::data::{Archive, ArchiveRequest, ArrivalRow, BackendFacts, BuildProfile, ClientHistory, Conditions, Contradiction, DataError, DataFolder, DocumentedGuarantees, Earlier, FailoverRecord, FaultEvent, FaultRow, GapFacts, GapKind, GitFacts, HistoryRow, HostFacts, IntegrationTest, IntegrationTests, LEADER, LeaderChangeFacts, LoadCost, Lock, Manifest, Placement, ReadOutcome, ReadPurpose, ReadRow, ReadingCost, ReplicationOutcome, ReplicationRow, RunData, RunFile, SCHEMA, SetAside, Snapshot, StagedRun, StoreDump, SurvivorRow, TestOutcome, TestResult, Unreadable, WriteOutcome, WriteRow, at_once, command_line, config_sha256, save_integration_tests, seed_of_round, sync_folder}; };
const _: () = { use labctl_core::input::{Header, HistoryFileError, MAX_HISTORY_BYTES, MIB, NumberError, NumberFormat, Row, Rows, Table, TableError, decode_text, excerpt, is_secret_name, read_file, read_history, read_limited, without_passwords}; };
const _: () = { use labctl_core::model::{Accepted, Act, ArrivalRow, AskedQuorum, BackendFacts, Capabilities, CatchUp, ClockExchange, ClockFacts, ContainerSpec, Delays, Dialer, Distribution, Endpoints, ExperimentName, FAMILIES, FailoverFacts, FailoverKind, Family, Followers, Hosting, ImageSource, ImageSpec, Key, Keys, Lifecycle, LinkDelays, LinkOrder, Micros, Millis, NodeAction, NodeClock, NodeId, NodeProgram, NodeSpec, NodeUser, Number, OrderedDirection, OrderedLink, Pack, Packed, Parameters, Part, Place, ProjectSpec, ProxyOrder, Quorum, QuorumControl, ReadOutcome, ReadQuorum, Readiness, ReplicationOrder, ReplicationOutcome, ReplicationRow, RestartState, Role, RowIndex, RunAs, RunsAs, STORES, Settling, SetupStep, Shard, StopRequest, StopSignal, Storage, Store, StoreDump, StoreWords, SystemFacts, SystemName, TIME_LIMIT, Text, TimeSpan, Uniform, VIRTUAL_TIME, Version, WriteId, WriteOutcome, Zones, accepts, as_uniform_ms, either, ignore_poison, named_stream, one_of, pack_fields, quantiles_of, ranged_integer, refusal, sha256, store, uniform_ms, yes}; };
const _: () = { use labctl_core::model::store::{AskedQuorum, Instructions, Rules, STORES, SettingRequest, Step, Store, StoreModel, StoreWords, Target, check_standby_name, quote_standby_name}; };
const _: () = { use labctl_core::output::{OutputError, StagedFile, check, is_standard_output, is_stream, sync_folder, write, write_all}; };
const _: () = { use labctl_core::platform::{ADOPTS_ORPHANS, MAX_OPEN_FILES, ProcessEntry, ProcessState, RUNS_IN_CONTAINERS, adopt_orphans, exchange, memory_dir, own_executable, preallocate, proc_dir, process_table, read_proc, second_loopback, shared_memory_table, suspended_time}; };
const _: () = { use labctl_core::programs::{NoProgram, find_program, is_path, shell_word}; };
const _: () = { use labctl_core::suggestion::{Suggestion}; };

/// [`labctl_core::collections::CollectBTree::collect_btree`]
pub fn collections_CollectBTree() {
}

pub fn config_AfterLeaderDeath() {
    match crate::any::<labctl_core::config::AfterLeaderDeath>() { labctl_core::config::AfterLeaderDeath::Nothing => (), labctl_core::config::AfterLeaderDeath::Promote => (), }
}

pub fn config_Arrivals() {
    match crate::any::<labctl_core::config::Arrivals>() { labctl_core::config::Arrivals::Poisson => (), labctl_core::config::Arrivals::Constant => (), }
}

pub fn config_Author() {
    let _: fn(&'static labctl_core::config::Author) -> String = labctl_core::config::Author::text;
}

pub fn config_BackendChoice() {
    match crate::any::<labctl_core::config::BackendChoice>() { labctl_core::config::BackendChoice::Auto => (), labctl_core::config::BackendChoice::Compose => (), labctl_core::config::BackendChoice::Process => (), labctl_core::config::BackendChoice::Sim => (), labctl_core::config::BackendChoice::Swarm => (), }
    let _: fn(labctl_core::config::BackendChoice) -> Option<labctl_core::model::RunsAs> = labctl_core::config::BackendChoice::runs_as;
    let _: fn(labctl_core::config::BackendChoice) -> bool = labctl_core::config::BackendChoice::starts_nodes;
    let _: fn(labctl_core::config::BackendChoice) -> bool = labctl_core::config::BackendChoice::spans_machines;
    let _: fn(labctl_core::config::BackendChoice) -> bool = labctl_core::config::BackendChoice::is_automatic;
}

pub fn config_CheckName() {
    match crate::any::<labctl_core::config::CheckName>() { labctl_core::config::CheckName::ReadAfterWrite => (), labctl_core::config::CheckName::UnknownKey => (), labctl_core::config::CheckName::Replication => (), labctl_core::config::CheckName::NotLate => (), labctl_core::config::CheckName::AtOnce => (), labctl_core::config::CheckName::HangUp => (), labctl_core::config::CheckName::OneLeader => (), labctl_core::config::CheckName::Values => (), labctl_core::config::CheckName::Keys => (), labctl_core::config::CheckName::OneKey => (), labctl_core::config::CheckName::SideBySide => (), labctl_core::config::CheckName::SlowFollower => (), labctl_core::config::CheckName::SpareFollower => (), labctl_core::config::CheckName::NotEarly => (), labctl_core::config::CheckName::NoQuorum => (), labctl_core::config::CheckName::OwnCopies => (), labctl_core::config::CheckName::ImpossibleQuorum => (), labctl_core::config::CheckName::QuickRefusal => (), }
}

pub fn config_Clients() {
    match crate::any::<labctl_core::config::Clients>() { labctl_core::config::Clients { read_share: _0, read_back: _1, read_again: _2, read_from: _3, read_quorums: _4, read_repair: _5, read_level: _6, read_delay: _7 } => { let _: &labctl_core::config::ReadShare = _0; let _: &bool = _1; let _: &bool = _2; let _: &labctl_core::config::ReadTarget = _3; let _: &Vec<labctl_core::model::ReadQuorum> = _4; let _: &bool = _5; let _: &Option<String> = _6; let _: &Option<labctl_network::delay::Distribution> = _7; } }
    let _: fn(&'static labctl_core::config::Clients) -> Vec<String> = labctl_core::config::Clients::in_words;
    let _: fn(&'static labctl_core::config::Clients) -> bool = labctl_core::config::Clients::has_reads;
    let _: fn(&'static labctl_core::config::Clients) -> f64 = labctl_core::config::Clients::reads_per_write;
    let _: fn(&'static labctl_core::config::Clients, &'static str) -> labctl_core::model::ReadQuorum = labctl_core::config::Clients::read_quorum;
}

pub fn config_Coherence() {
    let _ = labctl_core::config::Coherence::MIN;
    let _ = labctl_core::config::Coherence::MAX;
    let _: fn(labctl_core::config::Coherence) -> std::time::Duration = labctl_core::config::Coherence::duration;
}

pub fn config_Concurrency() {
    let _ = labctl_core::config::Concurrency::MIN;
    let _ = labctl_core::config::Concurrency::MAX;
    let _: fn(u32) -> labctl_core::config::Concurrency = labctl_core::config::Concurrency::constant;
    let _: fn(labctl_core::config::Concurrency) -> u32 = labctl_core::config::Concurrency::get;
}

pub fn config_Config() {
    match crate::any::<labctl_core::config::Config>() { labctl_core::config::Config { default: _0, experiments: _1, systems: _2, marking: _3, swarm: _4, cover: _5, warnings: _6, measured: _7 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &std::collections::BTreeMap<labctl_core::config::ExperimentName, labctl_core::config::Experiment> = _1; let _: &std::collections::BTreeMap<labctl_core::model::SystemName, labctl_core::config::SystemConfig> = _2; let _: &labctl_core::config::Marking = _3; let _: &labctl_core::config::SwarmSettings = _4; let _: &labctl_core::config::Cover = _5; let _: &Vec<labctl_core::config::Warning> = _6; let _: &std::collections::BTreeMap<String, String> = _7; } }
    let _: fn(&'static std::path::Path, &'static _) -> Result<labctl_core::config::Config, labctl_core::config::ConfigError> = labctl_core::config::Config::read;
    let _: fn(Vec<u8>, &'static std::path::Path, &'static _) -> Result<labctl_core::config::Config, labctl_core::config::ConfigError> = labctl_core::config::Config::from_bytes;
    let _: fn(&'static mut labctl_core::config::Config, &'static str, &'static std::path::Path, &'static _) -> Result<(), labctl_core::config::ConfigError> = labctl_core::config::Config::import;
}

pub fn config_ConfigError() {
    match crate::any::<labctl_core::config::ConfigError>() { labctl_core::config::ConfigError::Read { path: _0, source: _1 } => { let _: &std::path::PathBuf = _0; let _: &_ = _1; } labctl_core::config::ConfigError::Invalid { path: _0, problems: _1 } => { let _: &std::path::PathBuf = _0; let _: &Vec<labctl_core::config::Problem> = _1; } }
}

/// [`labctl_core::config::ConfigurableKind::kind_name`]
/// [`labctl_core::config::ConfigurableKind::read_table`]
/// [`labctl_core::config::ConfigurableKind::derives_followers`]
/// [`labctl_core::config::ConfigurableKind::validate`]
pub fn config_ConfigurableKind() {
}

pub fn config_Cover() {
    match crate::any::<labctl_core::config::Cover>() { labctl_core::config::Cover { title: _0, author: _1 } => { let _: &Option<labctl_core::config::CoverLine> = _0; let _: &Option<labctl_core::config::Author> = _1; } }
    let _: fn(&'static labctl_core::config::Cover) -> Vec<String> = labctl_core::config::Cover::in_words;
}

pub fn config_CoverLine() {
    let _: fn(&'static labctl_core::config::CoverLine) -> &'static str = labctl_core::config::CoverLine::as_str;
}

pub fn config_CutFrom() {
    match crate::any::<labctl_core::config::CutFrom>() { labctl_core::config::CutFrom::Leader => (), labctl_core::config::CutFrom::All => (), }
}

pub fn config_Elapsed() {
    let _ = labctl_core::config::Elapsed::LIMIT_MS;
    let _: fn(labctl_core::config::Elapsed) -> std::time::Duration = labctl_core::config::Elapsed::duration;
}

pub fn config_Expect() {
    match crate::any::<labctl_core::config::Expect>() { labctl_core::config::Expect { consistent_at: _0, guarantees: _1, median_ms: _2, p99_ms: _3, survive: _4, writes_may_pause: _5, successor: _6, leader_checks: _7 } => { let _: &Vec<labctl_core::model::Quorum> = _0; let _: &Vec<labctl_history::Guarantee> = _1; let _: &Option<labctl_network::delay::Millis> = _2; let _: &Option<labctl_network::delay::Millis> = _3; let _: &Option<labctl_core::config::Survive> = _4; let _: &bool = _5; let _: &labctl_core::config::Successor = _6; let _: &Option<labctl_core::config::LeaderChecks> = _7; } }
    let _: fn(&'static labctl_core::config::Expect) -> Vec<String> = labctl_core::config::Expect::in_words;
    let _: fn(&'static labctl_core::config::Expect) -> bool = labctl_core::config::Expect::has_limits;
}

pub fn config_Experiment() {
    match crate::any::<labctl_core::config::Experiment>() { labctl_core::config::Experiment { system: _0, quorums: _1, followers: _2, followers_by_quorum: _3, seed: _4, backend: _5, network: _6, workload: _7, expect: _8, faults: _9, after_leader_death: _10, reads: _11, clients: _12 } => { let _: &labctl_core::config::SystemConfig = _0; let _: &Vec<labctl_core::model::Quorum> = _1; let _: &labctl_core::model::Followers = _2; let _: &labctl_core::config::FollowersByQuorum = _3; let _: &u64 = _4; let _: &labctl_core::config::BackendChoice = _5; let _: &labctl_core::config::Network = _6; let _: &labctl_core::config::Workload = _7; let _: &labctl_core::config::Expect = _8; let _: &Vec<labctl_core::config::Fault> = _9; let _: &labctl_core::config::AfterLeaderDeath = _10; let _: &labctl_core::config::Reads = _11; let _: &labctl_core::config::Clients = _12; } }
    let _: fn(&'static labctl_core::config::Experiment) -> Vec<String> = labctl_core::config::Experiment::in_words;
    let _: fn(&'static labctl_core::config::Experiment, labctl_core::model::Quorum) -> labctl_core::config::Experiment = labctl_core::config::Experiment::at;
    let _: fn(&'static labctl_core::config::Experiment) -> labctl_core::config::Experiment = labctl_core::config::Experiment::masked;
    let _: fn(&'static labctl_core::config::Experiment) -> Result<labctl_core::config::Experiment, labctl_core::config::VariableError> = labctl_core::config::Experiment::resolved;
    let _: fn(&'static labctl_core::config::Experiment) -> labctl_core::config::Experiment = labctl_core::config::Experiment::common_config;
    let _: fn(&'static labctl_core::config::Experiment) -> labctl_network::replication::LinkOrder = labctl_core::config::Experiment::link_order;
    let _: fn(&'static labctl_core::config::Experiment) -> labctl_core::config::ProbeInterval = labctl_core::config::Experiment::probe_interval;
    let _: fn(&'static labctl_core::config::Experiment) -> _ = labctl_core::config::Experiment::killed;
}

pub fn config_ExperimentName() {
    let _: fn(&'static labctl_core::config::ExperimentName) -> &'static str = labctl_core::config::ExperimentName::as_str;
}

pub fn config_Fault() {
    match crate::any::<labctl_core::config::Fault>() { labctl_core::config::Fault { at: _0, node: _1, kind: _2, until: _3 } => { let _: &labctl_core::config::Trigger = _0; let _: &labctl_core::model::NodeId = _1; let _: &labctl_core::config::FaultKind = _2; let _: &Option<labctl_core::config::Trigger> = _3; } }
    let _: fn(&'static labctl_core::config::Fault) -> labctl_core::config::FaultAction = labctl_core::config::Fault::beginning;
    let _: fn(&'static labctl_core::config::Fault) -> labctl_core::config::FaultAction = labctl_core::config::Fault::ending;
}

pub fn config_FaultAction() {
    match crate::any::<labctl_core::config::FaultAction>() { labctl_core::config::FaultAction { node: _0, event: _1, detail: _2, acts: _3 } => { let _: &labctl_core::model::NodeId = _0; let _: &labctl_core::config::FaultEvent = _1; let _: &Option<String> = _2; let _: &Vec<labctl_core::model::NodeAction> = _3; } }
}

pub fn config_FaultEvent() {
    match crate::any::<labctl_core::config::FaultEvent>() { labctl_core::config::FaultEvent::Kill => (), labctl_core::config::FaultEvent::Stop => (), labctl_core::config::FaultEvent::Pause => (), labctl_core::config::FaultEvent::Partition => (), labctl_core::config::FaultEvent::Slow => (), labctl_core::config::FaultEvent::Mute => (), labctl_core::config::FaultEvent::Restart => (), labctl_core::config::FaultEvent::Resume => (), labctl_core::config::FaultEvent::Heal => (), }
    let _: fn(labctl_core::config::FaultEvent) -> &'static str = labctl_core::config::FaultEvent::name;
    let _: fn(labctl_core::config::FaultEvent) -> Option<labctl_core::config::FaultEvent> = labctl_core::config::FaultEvent::ended_by;
    let _: fn(labctl_core::config::FaultEvent) -> bool = labctl_core::config::FaultEvent::ends_the_node;
    let _: fn(labctl_core::config::FaultEvent, Option<&'static str>) -> bool = labctl_core::config::FaultEvent::hides_the_node;
}

pub fn config_FaultKind() {
    match crate::any::<labctl_core::config::FaultKind>() { labctl_core::config::FaultKind::Kill { 0: _0 } => { let _: &labctl_core::config::Kill = _0; } labctl_core::config::FaultKind::Stop { 0: _0 } => { let _: &labctl_core::config::Stop = _0; } labctl_core::config::FaultKind::Pause { 0: _0 } => { let _: &labctl_core::config::Pause = _0; } labctl_core::config::FaultKind::Partition { 0: _0 } => { let _: &labctl_core::config::Partition = _0; } labctl_core::config::FaultKind::Slow { 0: _0 } => { let _: &labctl_core::config::Slow = _0; } labctl_core::config::FaultKind::Mute { 0: _0 } => { let _: &_ = _0; } }
    let _: fn(&'static labctl_core::config::FaultKind) -> labctl_core::config::FaultEvent = labctl_core::config::FaultKind::event;
    let _: fn(&'static labctl_core::config::FaultKind) -> Vec<labctl_core::model::NodeAction> = labctl_core::config::FaultKind::acts;
    let _: fn(&'static labctl_core::config::FaultKind) -> bool = labctl_core::config::FaultKind::ends_the_node;
    let _: fn(&'static labctl_core::config::FaultKind) -> bool = labctl_core::config::FaultKind::hides_the_node;
    let _: fn(&'static labctl_core::config::FaultKind) -> bool = labctl_core::config::FaultKind::works_on_links;
    let _: fn(&'static labctl_core::config::FaultKind) -> Option<u32> = labctl_core::config::FaultKind::added_delay_ms;
}

/// [`labctl_core::config::Fields::located`]
/// [`labctl_core::config::Fields::optional`]
/// [`labctl_core::config::Fields::required`]
pub fn config_Fields() {
    match crate::any::<labctl_core::config::Fields<'static>>() { labctl_core::config::Fields { table: _0, span: _1, path: _2, .. } => { let _: &_ = _0; let _: &_ = _1; let _: &String = _2; } }
    let _: fn(&'static mut labctl_core::config::Fields<'static>, &'static str) -> Option<_> = labctl_core::config::Fields::take;
    let _: fn(&'static labctl_core::config::Fields<'static>, &'static str, &'static str, &'static mut labctl_core::config::Problems<'static>) -> () = labctl_core::config::Fields::require;
    let _: fn(&'static mut labctl_core::config::Fields<'static>, &'static str, &'static mut labctl_core::config::Problems<'static>) -> labctl_core::config::Fields<'static> = labctl_core::config::Fields::table;
    let _: fn(&'static labctl_core::config::Fields<'static>, _, String, &'static mut labctl_core::config::Problems<'static>) -> labctl_core::config::Fields<'static> = labctl_core::config::Fields::nested;
    let _: fn(labctl_core::config::Fields<'static>, &'static mut labctl_core::config::Problems<'static>) -> () = labctl_core::config::Fields::finish;
}

pub fn config_FollowerNetwork() {
    match crate::any::<labctl_core::config::FollowerNetwork>() { labctl_core::config::FollowerNetwork { delay: _0, ack_delay: _1, extra_ms: _2 } => { let _: &Option<labctl_network::delay::Distribution> = _0; let _: &Option<labctl_network::delay::Distribution> = _1; let _: &labctl_network::delay::Millis = _2; } }
    let _: fn(&'static labctl_core::config::FollowerNetwork) -> Vec<String> = labctl_core::config::FollowerNetwork::in_words;
}

pub fn config_FollowersByQuorum() {
    match crate::any::<labctl_core::config::FollowersByQuorum>() { labctl_core::config::FollowersByQuorum { 0: _0 } => { let _: &bool = _0; } }
    let _: fn(labctl_core::model::Quorum) -> Option<labctl_core::model::Followers> = labctl_core::config::FollowersByQuorum::of;
}

pub fn config_KeyCount() {
    let _ = labctl_core::config::KeyCount::MIN;
    let _ = labctl_core::config::KeyCount::MAX;
    let _: fn(u32) -> labctl_core::config::KeyCount = labctl_core::config::KeyCount::constant;
    let _: fn(labctl_core::config::KeyCount) -> u32 = labctl_core::config::KeyCount::get;
}

pub fn config_KeyOrder() {
    match crate::any::<labctl_core::config::KeyOrder>() { labctl_core::config::KeyOrder::Rotation => (), labctl_core::config::KeyOrder::Random => (), labctl_core::config::KeyOrder::Zipf => (), }
}

pub fn config_Kill() {
    match crate::any::<labctl_core::config::Kill>() { labctl_core::config::Kill {  } => {  } }
}

pub fn config_LeaderChecks() {
    match crate::any::<labctl_core::config::LeaderChecks>() { labctl_core::config::LeaderChecks::Pass => (), }
}

pub fn config_MAX_SEED() {
    let _: u64 = labctl_core::config::MAX_SEED;
}

pub fn config_Marking() {
    match crate::any::<labctl_core::config::Marking>() { labctl_core::config::Marking { points: _0, hide_reasons: _1 } => { let _: &std::collections::BTreeMap<labctl_core::config::CheckName, _> = _0; let _: &Vec<labctl_core::config::CheckName> = _1; } }
    let _: fn(&'static labctl_core::config::Marking) -> Vec<String> = labctl_core::config::Marking::in_words;
    let _: fn(&'static labctl_core::config::Marking, labctl_core::config::CheckName, bool) -> u32 = labctl_core::config::Marking::points;
}

pub fn config_Network() {
    match crate::any::<labctl_core::config::Network>() { labctl_core::config::Network { delay: _0, ack_delay: _1, follower: _2, link: _3, coherence_ms: _4, replication_timeout_s: _5, global_request_timeout_s: _6, order: _7, catch_up: _8, zones: _9 } => { let _: &labctl_network::delay::Distribution = _0; let _: &Option<labctl_network::delay::Distribution> = _1; let _: &std::collections::BTreeMap<labctl_core::model::NodeId, labctl_core::config::FollowerNetwork> = _2; let _: &Option<labctl_network::replication::LinkOrder> = _3; let _: &Option<labctl_core::config::Coherence> = _4; let _: &labctl_core::config::Timeout = _5; let _: &labctl_core::config::Timeout = _6; let _: &labctl_network::replication::ReplicationOrder = _7; let _: &labctl_network::replication::CatchUp = _8; let _: &labctl_core::model::Zones = _9; } }
    let _: fn(&'static labctl_core::config::Network) -> Vec<String> = labctl_core::config::Network::in_words;
    let _: fn(&'static labctl_core::config::Network, u32) -> std::time::Duration = labctl_core::config::Network::longest_delay;
    let _: fn(&'static labctl_core::config::Network, u32) -> Vec<labctl_network::delay::LinkDelays> = labctl_core::config::Network::links;
    let _: fn(&'static labctl_core::config::Network) -> labctl_network::delay::LinkDelays = labctl_core::config::Network::common_link;
    let _: fn(&'static labctl_core::config::Network, u32) -> Option<labctl_network::delay::Distribution> = labctl_core::config::Network::common_delay;
    let _: fn(&'static labctl_core::config::Network, u32) -> bool = labctl_core::config::Network::has_instant_acks;
    let _: fn(&'static labctl_core::config::Network, u32) -> bool = labctl_core::config::Network::has_constant_delays;
    let _: fn(&'static labctl_core::config::Network, u32) -> bool = labctl_core::config::Network::has_delays;
    let _: fn(&'static labctl_core::config::Network, labctl_core::model::Followers) -> String = labctl_core::config::Network::delays_in_words;
    let _: fn(&'static labctl_core::config::Network, labctl_core::model::Followers) -> bool = labctl_core::config::Network::has_common_delays;
    let _: fn(&'static labctl_core::config::Network) -> String = labctl_core::config::Network::common_delays_in_words;
    let _: fn(&'static labctl_core::config::Network) -> Vec<String> = labctl_core::config::Network::overrides_in_words;
}

pub fn config_Overrides() {
    match crate::any::<labctl_core::config::Overrides>() { labctl_core::config::Overrides { followers: _0, writes: _1, concurrency: _2, keys: _3, min_delay_ms: _4, max_delay_ms: _5, min_delay: _6, max_delay: _7, replication_timeout: _8, request_timeout: _9, order: _10, link: _11 } => { let _: &Option<labctl_core::model::Followers> = _0; let _: &Option<labctl_core::config::WriteCount> = _1; let _: &Option<labctl_core::config::Concurrency> = _2; let _: &Option<labctl_core::config::KeyCount> = _3; let _: &Option<u32> = _4; let _: &Option<u32> = _5; let _: &Option<std::time::Duration> = _6; let _: &Option<std::time::Duration> = _7; let _: &Option<std::time::Duration> = _8; let _: &Option<std::time::Duration> = _9; let _: &Option<labctl_network::replication::ReplicationOrder> = _10; let _: &Option<labctl_network::replication::LinkOrder> = _11; } }
    let _: fn(&'static labctl_core::config::Overrides, &'static labctl_core::config::ExperimentName, labctl_core::config::Experiment, &'static _) -> Result<(labctl_core::config::Experiment,Vec<String>,), String> = labctl_core::config::Overrides::apply;
}

pub fn config_Pacing() {
    match crate::any::<labctl_core::config::Pacing>() { labctl_core::config::Pacing::Window => (), labctl_core::config::Pacing::Batch => (), labctl_core::config::Pacing::Open => (), }
}

pub fn config_Partition() {
    match crate::any::<labctl_core::config::Partition>() { labctl_core::config::Partition { from: _0 } => { let _: &labctl_core::config::CutFrom = _0; } }
}

pub fn config_Pause() {
    match crate::any::<labctl_core::config::Pause>() { labctl_core::config::Pause {  } => {  } }
}

pub fn config_ProbeInterval() {
    let _ = labctl_core::config::ProbeInterval::MIN;
    let _ = labctl_core::config::ProbeInterval::MAX;
    let _: fn(labctl_core::config::ProbeInterval) -> std::time::Duration = labctl_core::config::ProbeInterval::duration;
}

pub fn config_Probing() {
    match crate::any::<labctl_core::config::Probing>() { labctl_core::config::Probing::Auto => (), labctl_core::config::Probing::On => (), labctl_core::config::Probing::Off => (), }
    let _: fn(labctl_core::config::Probing, bool) -> bool = labctl_core::config::Probing::applies;
}

/// [`labctl_core::config::Problem::at`]
pub fn config_Problem() {
    match crate::any::<labctl_core::config::Problem>() { labctl_core::config::Problem { line: _0, column: _1, message: _2, text: _3, width: _4 } => { let _: &usize = _0; let _: &usize = _1; let _: &String = _2; let _: &String = _3; let _: &usize = _4; } }
}

/// [`labctl_core::config::Problems::add`]
/// [`labctl_core::config::Problems::add_at`]
pub fn config_Problems() {
    let _: fn(&'static mut labctl_core::config::Problems<'static>, String, _) -> () = labctl_core::config::Problems::record;
    let _: fn(&'static labctl_core::config::Problems<'static>, &'static _) -> &'static str = labctl_core::config::Problems::text_at;
    let _: fn(&'static labctl_core::config::Problems<'static>, &'static _) -> String = labctl_core::config::Problems::shown;
}

pub fn config_Rate() {
    let _ = labctl_core::config::Rate::MIN;
    let _ = labctl_core::config::Rate::MAX;
    let _: fn(u32) -> labctl_core::config::Rate = labctl_core::config::Rate::constant;
    let _: fn(labctl_core::config::Rate) -> u32 = labctl_core::config::Rate::get;
}

pub fn config_ReadShare() {
    let _ = labctl_core::config::ReadShare::MIN;
    let _ = labctl_core::config::ReadShare::MAX;
}

pub fn config_ReadTarget() {
    match crate::any::<labctl_core::config::ReadTarget>() { labctl_core::config::ReadTarget::Leader => (), labctl_core::config::ReadTarget::Sticky => (), labctl_core::config::ReadTarget::Single => (), labctl_core::config::ReadTarget::Random => (), }
}

pub fn config_Reads() {
    match crate::any::<labctl_core::config::Reads>() { labctl_core::config::Reads { request_delay: _0, response_delay: _1, replicas: _2, at_ms: _3, probe: _4, probe_ms: _5 } => { let _: &Option<labctl_network::delay::Distribution> = _0; let _: &Option<labctl_network::delay::Distribution> = _1; let _: &Vec<labctl_core::model::ReadQuorum> = _2; let _: &Vec<labctl_network::delay::Millis> = _3; let _: &labctl_core::config::Probing = _4; let _: &Option<labctl_core::config::ProbeInterval> = _5; } }
    let _: fn(&'static labctl_core::config::Reads) -> Vec<String> = labctl_core::config::Reads::in_words;
}

pub fn config_SCHEMA() {
    let _: i64 = labctl_core::config::SCHEMA;
}

pub fn config_Secrets() {
    let _: fn(&'static mut labctl_core::config::Secrets, labctl_core::config::Secrets) -> () = labctl_core::config::Secrets::merge;
    let _: fn(&'static labctl_core::config::Secrets) -> bool = labctl_core::config::Secrets::is_empty;
    let _: fn(&'static labctl_core::config::Secrets, &'static str) -> String = labctl_core::config::Secrets::redact;
    let _: fn(&'static labctl_core::config::Secrets, &'static [u8]) -> Vec<u8> = labctl_core::config::Secrets::redact_bytes;
}

pub fn config_Section() {
    match crate::any::<labctl_core::config::Section<'static>>() { labctl_core::config::Section { name: _0, text: _1 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &&'static str = _1; } }
    let _: fn(&'static labctl_core::config::Section<'static>) -> Option<&'static str> = labctl_core::config::Section::purpose;
}

/// [`labctl_core::config::Setting::read`]
pub fn config_Setting() {
}

pub fn config_Slow() {
    match crate::any::<labctl_core::config::Slow>() { labctl_core::config::Slow { delay_ms: _0 } => { let _: &u32 = _0; } }
}

pub fn config_Stop() {
    match crate::any::<labctl_core::config::Stop>() { labctl_core::config::Stop {  } => {  } }
}

pub fn config_Successor() {
    match crate::any::<labctl_core::config::Successor>() { labctl_core::config::Successor::Best => (), labctl_core::config::Successor::Any => (), }
}

pub fn config_Survive() {
    match crate::any::<labctl_core::config::Survive>() { labctl_core::config::Survive::Nodes { 0: _0 } => { let _: &u32 = _0; } labctl_core::config::Survive::Zone => (), }
}

pub fn config_SwarmSettings() {
    match crate::any::<labctl_core::config::SwarmSettings>() { labctl_core::config::SwarmSettings { registry: _0, engines: _1, machines: _2, zone_label: _3 } => { let _: &Option<String> = _0; let _: &Vec<String> = _1; let _: &Vec<String> = _2; let _: &String = _3; } }
    let _: fn(&'static labctl_core::config::SwarmSettings) -> Vec<String> = labctl_core::config::SwarmSettings::in_words;
}

pub fn config_SystemConfig() {
    match crate::any::<labctl_core::config::SystemConfig>() { labctl_core::config::SystemConfig { name: _0, kind: _1, settings: _2 } => { let _: &labctl_core::model::SystemName = _0; let _: &labctl_core::model::SystemName = _1; let _: &labctl_core::config::SystemSettings = _2; } }
    let _: fn(&'static labctl_core::config::SystemConfig) -> String = labctl_core::config::SystemConfig::in_words;
}

/// [`labctl_core::config::SystemKinds::names`]
/// [`labctl_core::config::SystemKinds::read_settings`]
/// [`labctl_core::config::SystemKinds::has_followers_by_quorum`]
/// [`labctl_core::config::SystemKinds::check`]
pub fn config_SystemKinds() {
}

/// [`labctl_core::config::SystemSettings::of`]
/// [`labctl_core::config::SystemSettings::parse`]
pub fn config_SystemSettings() {
    let _: fn(&'static labctl_core::config::SystemSettings) -> &'static std::path::Path = labctl_core::config::SystemSettings::folder;
    let _: fn(&'static labctl_core::config::SystemSettings) -> bool = labctl_core::config::SystemSettings::has_paths;
    let _: fn(&'static mut labctl_core::config::SystemSettings, std::path::PathBuf) -> () = labctl_core::config::SystemSettings::set_folder;
    let _: fn(&'static labctl_core::config::SystemSettings, &'static str) -> Option<&'static str> = labctl_core::config::SystemSettings::place;
    let _: fn(&'static labctl_core::config::SystemSettings) -> labctl_core::config::SystemSettings = labctl_core::config::SystemSettings::masked;
    let _: fn(&'static labctl_core::config::SystemSettings) -> Result<labctl_core::config::SystemSettings, labctl_core::config::VariableError> = labctl_core::config::SystemSettings::resolved;
    let _: fn(&'static labctl_core::config::SystemSettings) -> std::collections::BTreeSet<String> = labctl_core::config::SystemSettings::variables;
    let _: fn(&'static labctl_core::config::SystemSettings) -> labctl_core::config::Secrets = labctl_core::config::SystemSettings::secrets;
    let _: fn(&'static labctl_core::config::SystemSettings) -> bool = labctl_core::config::SystemSettings::is_empty;
}

pub fn config_Timeout() {
    let _ = labctl_core::config::Timeout::MIN;
    let _ = labctl_core::config::Timeout::MAX;
    let _: fn(f64) -> labctl_core::config::Timeout = labctl_core::config::Timeout::constant;
    let _: fn(labctl_core::config::Timeout) -> std::time::Duration = labctl_core::config::Timeout::duration;
    let _: fn(labctl_core::config::Timeout) -> labctl_core::model::TimeSpan = labctl_core::config::Timeout::span;
    let _: fn(labctl_core::config::Timeout) -> f64 = labctl_core::config::Timeout::secs;
}

pub fn config_Trigger() {
    match crate::any::<labctl_core::config::Trigger>() { labctl_core::config::Trigger::Write { 0: _0 } => { let _: &u64 = _0; } labctl_core::config::Trigger::After { 0: _0 } => { let _: &labctl_core::config::Elapsed = _0; } }
    let _: fn(labctl_core::config::Trigger) -> bool = labctl_core::config::Trigger::is_before_load;
}

pub fn config_UnsupportedSetting() {
    match crate::any::<labctl_core::config::UnsupportedSetting>() { labctl_core::config::UnsupportedSetting { key: _0, message: _1 } => { let _: &String = _0; let _: &String = _1; } }
}

/// [`labctl_core::config::UnsupportedSettings::add`]
/// [`labctl_core::config::UnsupportedSettings::settings_of`]
pub fn config_UnsupportedSettings() {
    let _: fn(labctl_core::config::UnsupportedSettings) -> Vec<labctl_core::config::UnsupportedSetting> = labctl_core::config::UnsupportedSettings::into_vec;
}

pub fn config_VariableError() {
    match crate::any::<labctl_core::config::VariableError>() { labctl_core::config::VariableError::NotSet { 0: _0 } => { let _: &String = _0; } labctl_core::config::VariableError::NotAllowed { 0: _0 } => { let _: &String = _0; } }
}

pub fn config_Warning() {
    match crate::any::<labctl_core::config::Warning>() { labctl_core::config::Warning { experiment: _0, problem: _1 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &labctl_core::config::Problem = _1; } }
}

pub fn config_Workload() {
    match crate::any::<labctl_core::config::Workload>() { labctl_core::config::Workload { writes: _0, concurrency: _1, keys: _2, pacing: _3, value_bytes: _4, key_order: _5, zipf_exponent: _6, rate_per_s: _7, arrivals: _8 } => { let _: &labctl_core::config::WriteCount = _0; let _: &labctl_core::config::Concurrency = _1; let _: &labctl_core::config::KeyCount = _2; let _: &labctl_core::config::Pacing = _3; let _: &_ = _4; let _: &labctl_core::config::KeyOrder = _5; let _: &Option<labctl_core::config::ZipfExponent> = _6; let _: &Option<labctl_core::config::Rate> = _7; let _: &Option<labctl_core::config::Arrivals> = _8; } }
    let _: fn(&'static labctl_core::config::Workload) -> Vec<String> = labctl_core::config::Workload::in_words;
    let _: fn(&'static labctl_core::config::Workload, u64) -> Option<Vec<labctl_core::model::Micros>> = labctl_core::config::Workload::intended_starts;
    let _: fn(&'static labctl_core::config::Workload, u64) -> Vec<u32> = labctl_core::config::Workload::key_numbers;
}

pub fn config_WriteCount() {
    let _ = labctl_core::config::WriteCount::MIN;
    let _ = labctl_core::config::WriteCount::MAX;
    let _: fn(u32) -> labctl_core::config::WriteCount = labctl_core::config::WriteCount::constant;
    let _: fn(labctl_core::config::WriteCount) -> u32 = labctl_core::config::WriteCount::get;
}

pub fn config_ZipfExponent() {
    let _ = labctl_core::config::ZipfExponent::MIN;
    let _ = labctl_core::config::ZipfExponent::MAX;
}

pub fn config_default_experiment() {
    let _: fn(labctl_core::config::SystemConfig, &'static _) -> labctl_core::config::Experiment = labctl_core::config::default_experiment;
}

pub fn config_default_settings() {
    let _: fn(&'static str, &'static _) -> Option<labctl_core::config::SystemSettings> = labctl_core::config::default_settings;
}

pub fn config_delays_file_Unit() {
    match crate::any::<labctl_core::config::delays_file::Unit>() { labctl_core::config::delays_file::Unit::Nanoseconds => (), labctl_core::config::delays_file::Unit::Microseconds => (), labctl_core::config::delays_file::Unit::Milliseconds => (), labctl_core::config::delays_file::Unit::Seconds => (), }
    let _: fn(&'static str) -> Option<labctl_core::config::delays_file::Unit> = labctl_core::config::delays_file::Unit::named;
    let _: fn(labctl_core::config::delays_file::Unit, f64) -> f64 = labctl_core::config::delays_file::Unit::to_ms;
}

pub fn config_delays_file_unit_of() {
    let _: fn(&'static str) -> Result<Option<labctl_core::config::delays_file::Unit>, String> = labctl_core::config::delays_file::unit_of;
}

/// [`labctl_core::config::is_default`]
pub fn config_is_default() {
}

pub fn config_labnode_environment() {
    let _: fn(&'static labctl_core::config::Experiment, labctl_core::model::Quorum) -> std::collections::BTreeMap<String, String> = labctl_core::config::labnode_environment;
}

pub fn config_parse() {
    let _: fn(&'static str, &'static _, &'static _) -> Result<labctl_core::config::Config, Vec<labctl_core::config::Problem>> = labctl_core::config::parse;
}

pub fn config_refuse_values() {
    let _: fn(&'static labctl_core::config::Workload) -> Option<String> = labctl_core::config::refuse_values;
}

pub fn config_saved_text_decode() {
    let _: fn(&'static [u8]) -> Result<String, (usize,&'static str,)> = labctl_core::config::saved_text::decode;
}

pub fn config_saved_text_is_invisible() {
    let _: fn(char) -> bool = labctl_core::config::saved_text::is_invisible;
}

pub fn config_saved_text_refuse_pointer() {
    let _: fn(&'static [u8]) -> Option<&'static str> = labctl_core::config::saved_text::refuse_pointer;
}

pub fn config_sections() {
    let _: fn(&'static str) -> Vec<labctl_core::config::Section<'static>> = labctl_core::config::sections;
}

pub fn config_variable_name() {
    let _: fn(&'static str) -> Option<&'static str> = labctl_core::config::variable_name;
}

pub fn data_Archive() {
    match crate::any::<labctl_core::data::Archive>() { labctl_core::data::Archive { path: _0, bytes: _1, set_aside: _2, what: _3, foreign_files: _4 } => { let _: &std::path::PathBuf = _0; let _: &u64 = _1; let _: &String = _2; let _: &String = _3; let _: &Vec<String> = _4; } }
    let _: fn(&'static std::path::Path) -> Result<Vec<labctl_core::data::Archive>, labctl_core::data::DataError> = labctl_core::data::Archive::list;
    let _: fn(&'static labctl_core::data::Archive) -> Result<(), labctl_core::data::DataError> = labctl_core::data::Archive::remove;
}

pub fn data_ArchiveRequest() {
    match crate::any::<labctl_core::data::ArchiveRequest<'static>>() { labctl_core::data::ArchiveRequest { folder: _0, names: _1, is_own: _2, what: _3 } => { let _: &&'static std::path::Path = _0; let _: &&'static [std::path::PathBuf] = _1; let _: &bool = _2; let _: &&'static str = _3; } }
    let _: fn(labctl_core::data::ArchiveRequest<'static>) -> Result<std::path::PathBuf, labctl_core::data::DataError> = labctl_core::data::ArchiveRequest::set_aside;
    let _: fn(labctl_core::data::ArchiveRequest<'static>, &'static [std::path::PathBuf]) -> Result<std::path::PathBuf, labctl_core::data::DataError> = labctl_core::data::ArchiveRequest::set_aside_except;
}

pub fn data_ArrivalRow() {
    match crate::any::<labctl_core::data::ArrivalRow>() { labctl_core::data::ArrivalRow { follower: _0, version: _1, key: _2, applied: _3, at_us: _4, catch_up: _5 } => { let _: &labctl_core::model::NodeId = _0; let _: &labctl_core::model::Version = _1; let _: &labctl_core::model::Key = _2; let _: &bool = _3; let _: &labctl_core::model::Micros = _4; let _: &bool = _5; } }
}

pub fn data_BackendFacts() {
    match crate::any::<labctl_core::data::BackendFacts>() { labctl_core::data::BackendFacts { name: _0, reason: _1, engine: _2, compose: _3, image: _4, machines: _5 } => { let _: &String = _0; let _: &Option<String> = _1; let _: &Option<String> = _2; let _: &Option<String> = _3; let _: &Option<String> = _4; let _: &std::collections::BTreeMap<labctl_core::model::NodeId, String> = _5; } }
    let _: fn(&'static str) -> labctl_core::data::BackendFacts = labctl_core::data::BackendFacts::named;
    let _: fn(&'static labctl_core::data::BackendFacts) -> bool = labctl_core::data::BackendFacts::is_virtual_time;
}

pub fn data_BuildProfile() {
    match crate::any::<labctl_core::data::BuildProfile>() { labctl_core::data::BuildProfile::Quick => (), labctl_core::data::BuildProfile::Release => (), }
}

/// [`labctl_core::data::ClientHistory::select`]
pub fn data_ClientHistory() {
    match crate::any::<labctl_core::data::ClientHistory>() { labctl_core::data::ClientHistory { rows: _0, documented: _1 } => { let _: &Vec<labctl_core::data::HistoryRow> = _0; let _: &Vec<labctl_core::data::DocumentedGuarantees> = _1; } }
}

pub fn data_Conditions() {
    let _: fn(&'static labctl_core::config::Experiment, &'static str, Option<String>) -> labctl_core::data::Conditions = labctl_core::data::Conditions::new;
    let _: fn(&'static labctl_core::data::Manifest) -> labctl_core::data::Conditions = labctl_core::data::Conditions::of;
    let _: fn(&'static labctl_core::data::Conditions, &'static labctl_core::data::Conditions) -> bool = labctl_core::data::Conditions::are_of_one_experiment;
    let _: fn(&'static labctl_core::data::Conditions, &'static labctl_core::data::Conditions) -> String = labctl_core::data::Conditions::difference;
}

pub fn data_Contradiction() {
    match crate::any::<labctl_core::data::Contradiction>() { labctl_core::data::Contradiction { file: _0, line: _1, node: _2, key: _3, message: _4 } => { let _: &labctl_core::data::RunFile = _0; let _: &Option<u64> = _1; let _: &Option<labctl_core::model::NodeId> = _2; let _: &Option<String> = _3; let _: &String = _4; } }
}

pub fn data_DataError() {
    match crate::any::<labctl_core::data::DataError>() { labctl_core::data::DataError::Missing { path: _0, what: _1 } => { let _: &std::path::PathBuf = _0; let _: &String = _1; } labctl_core::data::DataError::NoRuns { path: _0, what: _1, command: _2 } => { let _: &std::path::PathBuf = _0; let _: &String = _1; let _: &String = _2; } labctl_core::data::DataError::Invalid { path: _0, line: _1, message: _2 } => { let _: &std::path::PathBuf = _0; let _: &u64 = _1; let _: &String = _2; } labctl_core::data::DataError::Io { path: _0, action: _1, source: _2 } => { let _: &std::path::PathBuf = _0; let _: &&'static str = _1; let _: &_ = _2; } labctl_core::data::DataError::Contradicted { path: _0, first: _1, more: _2 } => { let _: &std::path::PathBuf = _0; let _: &Box<labctl_core::data::Contradiction> = _1; let _: &usize = _2; } labctl_core::data::DataError::Occupied { path: _0, what: _1 } => { let _: &std::path::PathBuf = _0; let _: &&'static str = _1; } labctl_core::data::DataError::ForeignLock { path: _0 } => { let _: &std::path::PathBuf = _0; } labctl_core::data::DataError::Locked { path: _0, holder: _1 } => { let _: &std::path::PathBuf = _0; let _: &String = _1; } }
}

/// [`labctl_core::data::DataFolder::at`]
pub fn data_DataFolder() {
    let _: fn(&'static std::path::Path, &'static labctl_core::config::ExperimentName, &'static labctl_core::config::ExperimentName) -> labctl_core::data::DataFolder = labctl_core::data::DataFolder::for_experiment;
    let _: fn(&'static labctl_core::data::DataFolder) -> &'static std::path::Path = labctl_core::data::DataFolder::path;
    let _: fn(&'static labctl_core::data::DataFolder, labctl_core::model::Quorum) -> std::path::PathBuf = labctl_core::data::DataFolder::run;
    let _: fn(&'static labctl_core::data::DataFolder, u32) -> labctl_core::data::DataFolder = labctl_core::data::DataFolder::round;
    let _: fn(&'static labctl_core::data::DataFolder) -> u32 = labctl_core::data::DataFolder::round_number;
    let _: fn(&'static labctl_core::data::DataFolder) -> Result<Vec<labctl_core::data::DataFolder>, labctl_core::data::DataError> = labctl_core::data::DataFolder::rounds;
    let _: fn(&'static labctl_core::data::DataFolder) -> Result<Vec<(labctl_core::model::Quorum,std::path::PathBuf,)>, labctl_core::data::DataError> = labctl_core::data::DataFolder::runs;
    let _: fn(&'static std::path::Path) -> Result<Vec<(labctl_core::config::ExperimentName,labctl_core::data::DataFolder,)>, labctl_core::data::DataError> = labctl_core::data::DataFolder::experiments;
    let _: fn(&'static labctl_core::data::DataFolder) -> Result<Vec<std::path::PathBuf>, labctl_core::data::DataError> = labctl_core::data::DataFolder::clear_unfinished;
    let _: fn(&'static std::path::Path) -> Result<labctl_core::data::Lock, labctl_core::data::DataError> = labctl_core::data::DataFolder::lock;
    let _: fn(&'static labctl_core::data::DataFolder) -> Vec<String> = labctl_core::data::DataFolder::misnamed;
    let _: fn(&'static labctl_core::data::DataFolder) -> Option<String> = labctl_core::data::DataFolder::elsewhere;
    let _: fn(&'static labctl_core::data::DataFolder) -> Option<String> = labctl_core::data::DataFolder::other_files;
}

pub fn data_DocumentedGuarantees() {
    match crate::any::<labctl_core::data::DocumentedGuarantees>() { labctl_core::data::DocumentedGuarantees { read_quorum: _0, guarantees: _1 } => { let _: &labctl_core::model::ReadQuorum = _0; let _: &Vec<labctl_history::Guarantee> = _1; } }
}

pub fn data_FailoverRecord() {
    match crate::any::<labctl_core::data::FailoverRecord>() { labctl_core::data::FailoverRecord { died_us: _0, facts: _1, survivors: _2, chosen: _3, promoted_us: _4, first_ack_us: _5, held: _6, error: _7 } => { let _: &labctl_core::model::Micros = _0; let _: &labctl_core::model::FailoverFacts = _1; let _: &Vec<labctl_core::data::SurvivorRow> = _2; let _: &Option<labctl_core::model::NodeId> = _3; let _: &Option<labctl_core::model::Micros> = _4; let _: &Option<labctl_core::model::Micros> = _5; let _: &Option<labctl_network::replication::StoreDump> = _6; let _: &Option<String> = _7; } }
}

pub fn data_FaultRow() {
    match crate::any::<labctl_core::data::FaultRow>() { labctl_core::data::FaultRow { begun_us: _0, ended_us: _1, node: _2, kind: _3, detail: _4 } => { let _: &labctl_core::model::Micros = _0; let _: &labctl_core::model::Micros = _1; let _: &labctl_core::model::NodeId = _2; let _: &labctl_core::config::FaultEvent = _3; let _: &Option<String> = _4; } }
}

pub fn data_GapFacts() {
    match crate::any::<labctl_core::data::GapFacts>() { labctl_core::data::GapFacts { start_us: _0, length_us: _1, kind: _2 } => { let _: &labctl_core::model::Micros = _0; let _: &labctl_core::model::TimeSpan = _1; let _: &labctl_core::data::GapKind = _2; } }
    let _: fn(&'static labctl_core::data::GapFacts, labctl_core::model::Micros, labctl_core::model::Micros) -> bool = labctl_core::data::GapFacts::overlaps;
}

pub fn data_GapKind() {
    match crate::any::<labctl_core::data::GapKind>() { labctl_core::data::GapKind::Stalled => (), labctl_core::data::GapKind::Suspended => (), }
}

pub fn data_GitFacts() {
    match crate::any::<labctl_core::data::GitFacts>() { labctl_core::data::GitFacts { commit: _0, dirty: _1 } => { let _: &String = _0; let _: &bool = _1; } }
}

pub fn data_HistoryRow() {
    match crate::any::<labctl_core::data::HistoryRow>() { labctl_core::data::HistoryRow { session: _0, op: _1, key: _2, value: _3, start_us: _4, end_us: _5, outcome: _6, version: _7, nodes: _8, error: _9 } => { let _: &u32 = _0; let _: &labctl_history::Kind = _1; let _: &labctl_core::model::Key = _2; let _: &Option<String> = _3; let _: &labctl_core::model::Micros = _4; let _: &labctl_core::model::Micros = _5; let _: &labctl_history::Outcome = _6; let _: &Option<labctl_core::model::Version> = _7; let _: &String = _8; let _: &Option<String> = _9; } }
}

pub fn data_HostFacts() {
    match crate::any::<labctl_core::data::HostFacts>() { labctl_core::data::HostFacts { os: _0, kernel: _1, cpus: _2, memory_mib: _3 } => { let _: &String = _0; let _: &Option<String> = _1; let _: &u32 = _2; let _: &Option<u64> = _3; } }
}

pub fn data_IntegrationTest() {
    match crate::any::<labctl_core::data::IntegrationTest>() { labctl_core::data::IntegrationTest::Healthy => (), labctl_core::data::IntegrationTest::AcceptsWrite => (), labctl_core::data::IntegrationTest::FollowersApply => (), labctl_core::data::IntegrationTest::ImpossibleQuorum => (), labctl_core::data::IntegrationTest::FollowersMatch => (), labctl_core::data::IntegrationTest::NotLate => (), }
    let _: fn(labctl_core::data::IntegrationTest) -> &'static str = labctl_core::data::IntegrationTest::requirement;
}

pub fn data_IntegrationTests() {
    match crate::any::<labctl_core::data::IntegrationTests>() { labctl_core::data::IntegrationTests { 0: _0 } => { let _: &Vec<labctl_core::data::TestResult> = _0; } }
    let _: fn(&'static labctl_core::data::IntegrationTests, labctl_core::data::IntegrationTest) -> Option<&'static labctl_core::data::TestResult> = labctl_core::data::IntegrationTests::result;
    let _: fn(&'static labctl_core::data::IntegrationTests, labctl_core::data::IntegrationTest) -> bool = labctl_core::data::IntegrationTests::has_failed;
    let _: fn(&'static labctl_core::data::IntegrationTests) -> _ = labctl_core::data::IntegrationTests::failed;
    let _: fn(&'static labctl_core::data::IntegrationTests, labctl_core::data::TestOutcome) -> _ = labctl_core::data::IntegrationTests::with_outcome;
}

pub fn data_LEADER() {
    let _: &'static str = labctl_core::data::LEADER;
}

pub fn data_LeaderChangeFacts() {
    match crate::any::<labctl_core::data::LeaderChangeFacts>() { labctl_core::data::LeaderChangeFacts { at_us: _0, leader: _1 } => { let _: &labctl_core::model::Micros = _0; let _: &labctl_core::model::NodeId = _1; } }
}

pub fn data_LoadCost() {
    match crate::any::<labctl_core::data::LoadCost>() { labctl_core::data::LoadCost { cpu_us: _0, machine_busy: _1 } => { let _: &labctl_core::model::TimeSpan = _0; let _: &Option<f64> = _1; } }
}

pub fn data_Lock() {
    let _: fn(&'static std::path::Path, &'static str) -> Result<labctl_core::data::Lock, labctl_core::data::DataError> = labctl_core::data::Lock::take;
    let _: fn(&'static std::path::Path, &'static str) -> Option<u32> = labctl_core::data::Lock::holder;
}

/// [`labctl_core::data::Manifest::newest_tests`]
pub fn data_Manifest() {
    match crate::any::<labctl_core::data::Manifest>() { labctl_core::data::Manifest { schema: _0, experiment: _1, quorum: _2, config: _3, config_sha256: _4, seed: _5, system: _6, backend: _7, node_sha256: _8, git: _9, labctl_version: _10, build_profile: _11, argv: _12, host: _13, started: _14, finished: _15, load_us: _16, settle_us: _17, quiet_us: _18, settled: _19, wall_us: _20, trace_dropped: _21, absent_nodes: _22, unreadable: _23, run_token: _24, held_before: _25, reading: _26, jobs: _27, load_cost: _28, gaps: _29, leader_changes: _30, clocks: _31, sources: _32, integration_tests: _33 } => { let _: &u32 = _0; let _: &labctl_core::config::ExperimentName = _1; let _: &labctl_core::model::Quorum = _2; let _: &labctl_core::config::Experiment = _3; let _: &String = _4; let _: &u64 = _5; let _: &Option<labctl_core::model::SystemFacts> = _6; let _: &labctl_core::data::BackendFacts = _7; let _: &Option<String> = _8; let _: &Option<labctl_core::data::GitFacts> = _9; let _: &String = _10; let _: &Option<labctl_core::data::BuildProfile> = _11; let _: &Vec<String> = _12; let _: &Option<labctl_core::data::HostFacts> = _13; let _: &Option<String> = _14; let _: &Option<String> = _15; let _: &labctl_core::model::TimeSpan = _16; let _: &labctl_core::model::TimeSpan = _17; let _: &Option<labctl_core::model::TimeSpan> = _18; let _: &bool = _19; let _: &labctl_core::model::TimeSpan = _20; let _: &u64 = _21; let _: &Vec<labctl_core::model::NodeId> = _22; let _: &std::collections::BTreeMap<labctl_core::model::NodeId, labctl_core::data::Unreadable> = _23; let _: &Option<String> = _24; let _: &std::collections::BTreeMap<labctl_core::model::NodeId, u64> = _25; let _: &Option<labctl_core::data::ReadingCost> = _26; let _: &Option<_> = _27; let _: &Option<labctl_core::data::LoadCost> = _28; let _: &Vec<labctl_core::data::GapFacts> = _29; let _: &Vec<labctl_core::data::LeaderChangeFacts> = _30; let _: &std::collections::BTreeMap<labctl_core::model::NodeId, labctl_core::model::ClockFacts> = _31; let _: &Vec<String> = _32; let _: &Option<labctl_core::data::IntegrationTests> = _33; } }
    let _: fn(&'static labctl_core::data::Manifest) -> labctl_core::model::Capabilities = labctl_core::data::Manifest::capabilities;
    let _: fn(&'static labctl_core::data::Manifest) -> String = labctl_core::data::Manifest::shared_config_sha256;
    let _: fn(&'static labctl_core::data::Manifest) -> bool = labctl_core::data::Manifest::is_nothing_in_flight;
    let _: fn(&'static labctl_core::data::Manifest, labctl_core::model::NodeId) -> labctl_core::model::TimeSpan = labctl_core::data::Manifest::clock_error;
    let _: fn(&'static labctl_core::data::Manifest) -> Option<labctl_core::model::TimeSpan> = labctl_core::data::Manifest::greatest_clock_error;
    let _: fn(&'static labctl_core::data::Manifest) -> labctl_core::model::Micros = labctl_core::data::Manifest::last_ack_us;
    let _: fn(&'static labctl_core::data::Manifest) -> labctl_core::model::Micros = labctl_core::data::Manifest::settled_us;
    let _: fn(&'static labctl_core::data::Manifest) -> &'static str = labctl_core::data::Manifest::system_name;
    let _: fn(&'static std::path::Path) -> Result<labctl_core::data::Manifest, labctl_core::data::DataError> = labctl_core::data::Manifest::load;
}

pub fn data_Placement() {
    let _: fn(&'static labctl_core::data::DataFolder, &'static labctl_core::config::ExperimentName, &'static [labctl_core::model::Quorum], &'static labctl_core::data::Conditions, bool) -> Result<labctl_core::data::Placement, labctl_core::data::DataError> = labctl_core::data::Placement::survey;
    let _: fn(&'static labctl_core::data::Placement) -> Vec<String> = labctl_core::data::Placement::notes;
    let _: fn(&'static mut labctl_core::data::Placement) -> Result<Option<(String,std::path::PathBuf,)>, labctl_core::data::DataError> = labctl_core::data::Placement::set_unlike_aside;
}

pub fn data_ReadOutcome() {
    match crate::any::<labctl_core::data::ReadOutcome>() { labctl_core::data::ReadOutcome::Found => (), labctl_core::data::ReadOutcome::Absent => (), labctl_core::data::ReadOutcome::Failed => (), }
}

pub fn data_ReadPurpose() {
    match crate::any::<labctl_core::data::ReadPurpose>() { labctl_core::data::ReadPurpose::Probe => (), labctl_core::data::ReadPurpose::Load => (), }
}

pub fn data_ReadRow() {
    match crate::any::<labctl_core::data::ReadRow>() { labctl_core::data::ReadRow { read: _0, purpose: _1, session: _2, node: _3, key: _4, start_us: _5, latency_us: _6, outcome: _7, write: _8, version: _9, error: _10 } => { let _: &u64 = _0; let _: &labctl_core::data::ReadPurpose = _1; let _: &u32 = _2; let _: &labctl_core::model::NodeId = _3; let _: &labctl_core::model::Key = _4; let _: &labctl_core::model::Micros = _5; let _: &labctl_core::model::TimeSpan = _6; let _: &labctl_core::data::ReadOutcome = _7; let _: &Option<labctl_core::model::WriteId> = _8; let _: &Option<labctl_core::model::Version> = _9; let _: &Option<String> = _10; } }
    let _: fn(&'static labctl_core::data::ReadRow) -> labctl_core::model::Micros = labctl_core::data::ReadRow::end;
}

pub fn data_ReadingCost() {
    match crate::any::<labctl_core::data::ReadingCost>() { labctl_core::data::ReadingCost { requests: _0, answering_us: _1 } => { let _: &u64 = _0; let _: &labctl_core::model::TimeSpan = _1; } }
}

pub fn data_ReplicationRow() {
    match crate::any::<labctl_core::data::ReplicationRow>() { labctl_core::data::ReplicationRow { write: _0, version: _1, key: _2, follower: _3, delay_us: _4, ack_delay_us: _5, sent_us: _6, acked_us: _7, outcome: _8 } => { let _: &labctl_core::model::WriteId = _0; let _: &labctl_core::model::Version = _1; let _: &labctl_core::model::Key = _2; let _: &labctl_core::model::NodeId = _3; let _: &labctl_core::model::TimeSpan = _4; let _: &Option<labctl_core::model::TimeSpan> = _5; let _: &Option<labctl_core::model::Micros> = _6; let _: &Option<labctl_core::model::Micros> = _7; let _: &labctl_network::replication::Outcome = _8; } }
}

/// [`labctl_core::data::RunData::for_each_traced_write`]
pub fn data_RunData() {
    match crate::any::<labctl_core::data::RunData>() { labctl_core::data::RunData { round: _0, manifest: _1, writes: _2, replication: _3, arrivals: _4, reads: _5, history: _6, faults: _7, failover: _8, at_last_ack: _9, settled: _10, logs: _11, contradictions: _12 } => { let _: &u32 = _0; let _: &labctl_core::data::Manifest = _1; let _: &Vec<labctl_core::data::WriteRow> = _2; let _: &labctl_core::model::Packed<labctl_core::data::ReplicationRow> = _3; let _: &labctl_core::model::Packed<labctl_core::data::ArrivalRow> = _4; let _: &Vec<labctl_core::data::ReadRow> = _5; let _: &labctl_core::data::ClientHistory = _6; let _: &Vec<labctl_core::data::FaultRow> = _7; let _: &Option<labctl_core::data::FailoverRecord> = _8; let _: &labctl_core::data::Snapshot = _9; let _: &labctl_core::data::Snapshot = _10; let _: &std::collections::BTreeMap<String, Vec<u8>> = _11; let _: &Vec<labctl_core::data::Contradiction> = _12; } }
    let _: fn(&'static labctl_core::data::RunData) -> Vec<labctl_core::data::Contradiction> = labctl_core::data::RunData::cross_check;
    let _: fn(labctl_core::data::RunData) -> labctl_core::data::RunData = labctl_core::data::RunData::without_contradicted;
    let _: fn(&'static labctl_core::data::RunData) -> bool = labctl_core::data::RunData::has_sound_writes;
    let _: fn(&'static std::path::Path) -> Result<labctl_core::data::RunData, labctl_core::data::DataError> = labctl_core::data::RunData::load;
    let _: fn(&'static labctl_core::data::RunData, &'static std::path::Path) -> Result<Option<std::path::PathBuf>, labctl_core::data::DataError> = labctl_core::data::RunData::save;
    let _: fn(&'static labctl_core::data::RunData, &'static std::path::Path) -> Result<labctl_core::data::StagedRun, labctl_core::data::DataError> = labctl_core::data::RunData::stage;
    let _: fn(&'static labctl_core::data::RunData) -> labctl_core::model::RowIndex = labctl_core::data::RunData::writes_by_number;
    let _: fn(&'static labctl_core::data::RunData, &'static str, &'static str) -> &'static str = labctl_core::data::RunData::name_of;
}

pub fn data_RunFile() {
    match crate::any::<labctl_core::data::RunFile>() { labctl_core::data::RunFile::Manifest => (), labctl_core::data::RunFile::Writes => (), labctl_core::data::RunFile::Reads => (), labctl_core::data::RunFile::Replication => (), labctl_core::data::RunFile::Arrivals => (), labctl_core::data::RunFile::Failover => (), labctl_core::data::RunFile::AtLastAck { 0: _0 } => { let _: &labctl_core::model::NodeId = _0; } labctl_core::data::RunFile::Settled { 0: _0 } => { let _: &labctl_core::model::NodeId = _0; } }
}

pub fn data_SCHEMA() {
    let _: u32 = labctl_core::data::SCHEMA;
}

pub fn data_StagedRun() {
    let _: fn(labctl_core::data::StagedRun) -> Result<Option<std::path::PathBuf>, labctl_core::data::DataError> = labctl_core::data::StagedRun::put_in_place;
}

pub fn data_SurvivorRow() {
    match crate::any::<labctl_core::data::SurvivorRow>() { labctl_core::data::SurvivorRow { node: _0, log: _1, position: _2 } => { let _: &labctl_core::model::NodeId = _0; let _: &u32 = _1; let _: &u64 = _2; } }
}

pub fn data_TestOutcome() {
    match crate::any::<labctl_core::data::TestOutcome>() { labctl_core::data::TestOutcome::Passed => (), labctl_core::data::TestOutcome::Failed => (), labctl_core::data::TestOutcome::Inconclusive => (), labctl_core::data::TestOutcome::NotApplicable => (), }
}

pub fn data_TestResult() {
    match crate::any::<labctl_core::data::TestResult>() { labctl_core::data::TestResult { test: _0, quorum: _1, outcome: _2, detail: _3, likely_cause: _4 } => { let _: &labctl_core::data::IntegrationTest = _0; let _: &labctl_core::model::Quorum = _1; let _: &labctl_core::data::TestOutcome = _2; let _: &Option<String> = _3; let _: &Option<String> = _4; } }
}

pub fn data_Unreadable() {
    match crate::any::<labctl_core::data::Unreadable>() { labctl_core::data::Unreadable::NoRequest => (), labctl_core::data::Unreadable::NothingShown => (), }
}

pub fn data_WriteOutcome() {
    match crate::any::<labctl_core::data::WriteOutcome>() { labctl_core::data::WriteOutcome::Ok => (), labctl_core::data::WriteOutcome::Failed => (), labctl_core::data::WriteOutcome::Unknown => (), }
}

pub fn data_WriteRow() {
    match crate::any::<labctl_core::data::WriteRow>() { labctl_core::data::WriteRow { write: _0, key: _1, value: _2, start_us: _3, latency_us: _4, outcome: _5, http_status: _6, version: _7, acks: _8, error: _9, sent_us: _10 } => { let _: &labctl_core::model::WriteId = _0; let _: &labctl_core::model::Key = _1; let _: &String = _2; let _: &labctl_core::model::Micros = _3; let _: &labctl_core::model::TimeSpan = _4; let _: &labctl_core::data::WriteOutcome = _5; let _: &Option<u16> = _6; let _: &Option<labctl_core::model::Version> = _7; let _: &Option<u32> = _8; let _: &Option<String> = _9; let _: &Option<labctl_core::model::Micros> = _10; } }
    let _: fn(labctl_core::model::WriteId, labctl_core::model::Key, String, labctl_core::model::Micros) -> labctl_core::data::WriteRow = labctl_core::data::WriteRow::unanswered;
    let _: fn(&'static labctl_core::data::WriteRow) -> labctl_core::model::TimeSpan = labctl_core::data::WriteRow::late_by;
    let _: fn(&'static labctl_core::data::WriteRow) -> labctl_core::model::Micros = labctl_core::data::WriteRow::end;
}

/// [`labctl_core::data::at_once`]
pub fn data_at_once() {
}

pub fn data_command_line() {
    let _: fn() -> Vec<String> = labctl_core::data::command_line;
}

pub fn data_config_sha256() {
    let _: fn(&'static labctl_core::config::Experiment) -> _ = labctl_core::data::config_sha256;
}

pub fn data_save_integration_tests() {
    let _: fn(&'static std::path::Path, &'static labctl_core::data::IntegrationTests) -> Result<(), labctl_core::data::DataError> = labctl_core::data::save_integration_tests;
}

pub fn data_seed_of_round() {
    let _: fn(u64, u32) -> u64 = labctl_core::data::seed_of_round;
}

pub fn data_sync_folder() {
    let _: fn(&'static std::path::Path) -> _ = labctl_core::data::sync_folder;
}

pub fn input_Header() {
    match crate::any::<labctl_core::input::Header<String>>() { labctl_core::input::Header { columns: _0, names: _1, line: _2 } => { let _: &_ = _0; let _: &Vec<String> = _1; let _: &usize = _2; } }
}

pub fn input_HistoryFileError() {
    match crate::any::<labctl_core::input::HistoryFileError>() { labctl_core::input::HistoryFileError::Io { 0: _0 } => { let _: &_ = _0; } labctl_core::input::HistoryFileError::Table { 0: _0 } => { let _: &labctl_core::input::TableError = _0; } labctl_core::input::HistoryFileError::Invalid { 0: _0 } => { let _: &labctl_history::InputError = _0; } labctl_core::input::HistoryFileError::UnknownFormat => (), labctl_core::input::HistoryFileError::Empty => (), }
}

pub fn input_MAX_HISTORY_BYTES() {
    let _: u64 = labctl_core::input::MAX_HISTORY_BYTES;
}

pub fn input_MIB() {
    let _: u64 = labctl_core::input::MIB;
}

pub fn input_NumberError() {
    match crate::any::<labctl_core::input::NumberError>() { labctl_core::input::NumberError::Invalid => (), labctl_core::input::NumberError::Ambiguous => (), }
}

pub fn input_NumberFormat() {
    let _: fn(&'static mut labctl_core::input::NumberFormat, &'static str) -> () = labctl_core::input::NumberFormat::observe;
    let _: fn(labctl_core::input::NumberFormat, &'static str) -> Result<f64, labctl_core::input::NumberError> = labctl_core::input::NumberFormat::parse;
}

pub fn input_Row() {
    match crate::any::<labctl_core::input::Row>() { labctl_core::input::Row { line: _0, .. } => { let _: &usize = _0; } }
    let _: fn(&'static labctl_core::input::Row, usize) -> &'static str = labctl_core::input::Row::cell;
    let _: fn(&'static labctl_core::input::Row, usize) -> &'static str = labctl_core::input::Row::untrimmed_cell;
    let _: fn(&'static labctl_core::input::Row) -> _ = labctl_core::input::Row::cells;
    let _: fn(&'static labctl_core::input::Row) -> Vec<&'static str> = labctl_core::input::Row::filled_cells;
    let _: fn(&'static labctl_core::input::Row) -> usize = labctl_core::input::Row::width;
}

pub fn input_Rows() {
    let _: fn(&'static mut labctl_core::input::Rows<'static>) -> Result<Option<&'static labctl_core::input::Row>, labctl_core::input::TableError> = labctl_core::input::Rows::next_row;
}

/// [`labctl_core::input::Table::from_reader`]
/// [`labctl_core::input::Table::find_header`]
pub fn input_Table() {
    let _: fn(&'static std::path::Path, u64) -> Result<labctl_core::input::Table<'static>, labctl_core::input::TableError> = labctl_core::input::Table::open;
    let _: fn(labctl_core::input::Table<'static>) -> labctl_core::input::Rows<'static> = labctl_core::input::Table::rows;
}

pub fn input_TableError() {
    match crate::any::<labctl_core::input::TableError>() { labctl_core::input::TableError::Io { 0: _0 } => { let _: &_ = _0; } labctl_core::input::TableError::Malformed { line: _0, message: _1 } => { let _: &usize = _0; let _: &&'static str = _1; } }
}

pub fn input_decode_text() {
    let _: fn(&'static [u8]) -> String = labctl_core::input::decode_text;
}

pub fn input_excerpt() {
    let _: fn(&'static str) -> String = labctl_core::input::excerpt;
}

pub fn input_is_secret_name() {
    let _: fn(&'static str) -> bool = labctl_core::input::is_secret_name;
}

pub fn input_read_file() {
    let _: fn(&'static std::path::Path, u64) -> _ = labctl_core::input::read_file;
}

pub fn input_read_history() {
    let _: fn(&'static std::path::Path) -> Result<labctl_history::History, labctl_core::input::HistoryFileError> = labctl_core::input::read_history;
}

/// [`labctl_core::input::read_limited`]
pub fn input_read_limited() {
}

pub fn input_without_passwords() {
    let _: fn(&'static str) -> String = labctl_core::input::without_passwords;
}

/// [`labctl_core::model::Accepted::accepted`]
pub fn model_Accepted() {
}

pub fn model_Capabilities() {
    match crate::any::<labctl_core::model::Capabilities>() { labctl_core::model::Capabilities { trace: _0, versions: _1, reads: _2, own_delays: _3, quorum: _4, counts_leader: _5, settles: _6, restart: _7, ordered_log: _8, append_log: _9, acks_unseen: _10, ignores_quorum: _11 } => { let _: &bool = _0; let _: &bool = _1; let _: &bool = _2; let _: &bool = _3; let _: &labctl_core::model::QuorumControl = _4; let _: &bool = _5; let _: &labctl_core::model::Settling = _6; let _: &labctl_core::model::RestartState = _7; let _: &bool = _8; let _: &bool = _9; let _: &bool = _10; let _: &bool = _11; } }
    let _ = labctl_core::model::Capabilities::LABNODE;
}

pub fn model_ClockExchange() {
    match crate::any::<labctl_core::model::ClockExchange>() { labctl_core::model::ClockExchange { asked_us: _0, theirs_us: _1, answered_us: _2 } => { let _: &labctl_core::model::Micros = _0; let _: &labctl_core::model::Micros = _1; let _: &labctl_core::model::Micros = _2; } }
}

pub fn model_ClockFacts() {
    match crate::any::<labctl_core::model::ClockFacts>() { labctl_core::model::ClockFacts { offset_us: _0, error_us: _1 } => { let _: &labctl_core::model::Micros = _0; let _: &labctl_core::model::TimeSpan = _1; } }
}

pub fn model_ContainerSpec() {
    match crate::any::<labctl_core::model::ContainerSpec>() { labctl_core::model::ContainerSpec::Image { 0: _0 } => { let _: &labctl_core::model::ImageSpec = _0; } labctl_core::model::ContainerSpec::Project { 0: _0 } => { let _: &labctl_core::model::ProjectSpec = _0; } }
    let _: fn(&'static labctl_core::model::ContainerSpec, &'static str) -> String = labctl_core::model::ContainerSpec::service_of;
    let _: fn(&'static labctl_core::model::ContainerSpec, labctl_core::model::NodeId) -> u16 = labctl_core::model::ContainerSpec::port_of;
}

pub fn model_Dialer() {
    match crate::any::<labctl_core::model::Dialer>() { labctl_core::model::Dialer::Leader => (), labctl_core::model::Dialer::Follower => (), labctl_core::model::Dialer::Both => (), labctl_core::model::Dialer::All => (), labctl_core::model::Dialer::Mesh => (), }
}

pub fn model_Endpoints() {
    match crate::any::<labctl_core::model::Endpoints>() { labctl_core::model::Endpoints { leader: _0, followers: _1 } => { let _: &String = _0; let _: &Vec<String> = _1; } }
    let _: fn(&'static labctl_core::model::Endpoints) -> _ = labctl_core::model::Endpoints::addresses;
    let _: fn(&'static labctl_core::model::Endpoints) -> std::collections::BTreeMap<labctl_core::model::NodeId, String> = labctl_core::model::Endpoints::by_node;
    let _: fn(&'static labctl_core::model::Endpoints) -> _ = labctl_core::model::Endpoints::urls;
}

pub fn model_FailoverFacts() {
    match crate::any::<labctl_core::model::FailoverFacts>() { labctl_core::model::FailoverFacts { kind: _0, none_lost_from: _1, documented: _2 } => { let _: &labctl_core::model::FailoverKind = _0; let _: &Option<u32> = _1; let _: &String = _2; } }
}

pub fn model_FailoverKind() {
    match crate::any::<labctl_core::model::FailoverKind>() { labctl_core::model::FailoverKind::ReadBack => (), labctl_core::model::FailoverKind::Promotion => (), labctl_core::model::FailoverKind::Election => (), labctl_core::model::FailoverKind::AnyNode => (), }
}

pub fn model_Followers() {
    let _ = labctl_core::model::Followers::MIN;
    let _ = labctl_core::model::Followers::MAX;
    let _: fn(u32) -> labctl_core::model::Followers = labctl_core::model::Followers::constant;
    let _: fn(labctl_core::model::Followers) -> u32 = labctl_core::model::Followers::get;
}

pub fn model_Hosting() {
    match crate::any::<labctl_core::model::Hosting>() { labctl_core::model::Hosting::Started { processes: _0, containers: _1 } => { let _: &bool = _0; let _: &Option<labctl_core::model::ContainerSpec> = _1; } labctl_core::model::Hosting::Running { 0: _0 } => { let _: &labctl_core::model::Endpoints = _0; } }
}

pub fn model_ImageSource() {
    match crate::any::<labctl_core::model::ImageSource>() { labctl_core::model::ImageSource::Labctl => (), labctl_core::model::ImageSource::Engine => (), labctl_core::model::ImageSource::PulledAs { 0: _0 } => { let _: &&'static str = _0; } }
}

pub fn model_ImageSpec() {
    match crate::any::<labctl_core::model::ImageSpec>() { labctl_core::model::ImageSpec { image: _0, source: _1, command: _2, port: _3, storage: _4, setting: _5 } => { let _: &String = _0; let _: &labctl_core::model::ImageSource = _1; let _: &Vec<String> = _2; let _: &u16 = _3; let _: &&'static str = _4; let _: &String = _5; } }
    let _: fn(&'static labctl_core::model::ImageSpec) -> &'static str = labctl_core::model::ImageSpec::pulled_as;
}

pub fn model_Key() {
    let _: fn(labctl_core::model::Key) -> &'static str = labctl_core::model::Key::as_str;
}

pub fn model_Keys() {
    let _: fn(&'static mut labctl_core::model::Keys, &'static str) -> labctl_core::model::Key = labctl_core::model::Keys::share;
}

pub fn model_Lifecycle() {
    match crate::any::<labctl_core::model::Lifecycle>() { labctl_core::model::Lifecycle { setup: _0, storage: _1, user: _2, stop: _3, memory_mib: _4, starts_beside_others: _5 } => { let _: &Vec<labctl_core::model::SetupStep> = _0; let _: &Option<labctl_core::model::Storage> = _1; let _: &Option<labctl_core::model::NodeUser> = _2; let _: &labctl_core::model::StopRequest = _3; let _: &u64 = _4; let _: &bool = _5; } }
}

pub fn model_Micros() {
    let _ = labctl_core::model::Micros::MIN;
    let _: fn(i64) -> labctl_core::model::Micros = labctl_core::model::Micros::new;
    let _: fn(labctl_core::model::Micros) -> i64 = labctl_core::model::Micros::get;
    let _: fn(labctl_core::model::Micros, labctl_core::model::Micros) -> labctl_core::model::TimeSpan = labctl_core::model::Micros::since;
    let _: fn(labctl_core::model::Micros) -> labctl_core::model::TimeSpan = labctl_core::model::Micros::abs;
    let _ = labctl_core::model::Micros::ZERO;
    let _ = labctl_core::model::Micros::MAX;
    let _: fn(labctl_core::model::Micros) -> f64 = labctl_core::model::Micros::as_ms;
    let _: fn(labctl_core::model::Micros) -> f64 = labctl_core::model::Micros::as_secs;
}

pub fn model_NodeAction() {
    match crate::any::<labctl_core::model::NodeAction>() { labctl_core::model::NodeAction::Kill => (), labctl_core::model::NodeAction::Stop => (), labctl_core::model::NodeAction::Start => (), labctl_core::model::NodeAction::Freeze => (), labctl_core::model::NodeAction::Thaw => (), labctl_core::model::NodeAction::Cut => (), labctl_core::model::NodeAction::Mute => (), labctl_core::model::NodeAction::Slow { added_ms: _0 } => { let _: &u32 = _0; } labctl_core::model::NodeAction::Pass => (), labctl_core::model::NodeAction::Hide => (), labctl_core::model::NodeAction::Show => (), }
    let _: fn(labctl_core::model::NodeAction) -> Option<labctl_core::model::NodeAction> = labctl_core::model::NodeAction::undone_by;
    let _: fn(labctl_core::model::NodeAction) -> Option<bool> = labctl_core::model::NodeAction::leaves_reachable;
    let _: fn(&'static [labctl_core::model::NodeAction]) -> Option<bool> = labctl_core::model::NodeAction::leave_reachable;
}

pub fn model_NodeClock() {
    let _: fn(&'static [labctl_core::model::ClockExchange]) -> Option<labctl_core::model::NodeClock> = labctl_core::model::NodeClock::estimate;
    let _: fn(&'static labctl_core::model::NodeClock, labctl_core::model::Micros) -> labctl_core::model::ClockFacts = labctl_core::model::NodeClock::at;
}

pub fn model_NodeId() {
    match crate::any::<labctl_core::model::NodeId>() { labctl_core::model::NodeId::Leader => (), labctl_core::model::NodeId::Follower { 0: _0 } => { let _: &u32 = _0; } }
    let _: fn(labctl_core::model::Followers) -> _ = labctl_core::model::NodeId::followers;
    let _: fn(labctl_core::model::Followers) -> _ = labctl_core::model::NodeId::all;
    let _: fn(labctl_core::model::NodeId) -> Option<usize> = labctl_core::model::NodeId::follower_index;
    let _: fn(labctl_core::model::NodeId) -> bool = labctl_core::model::NodeId::is_leader;
    let _: fn(labctl_core::model::NodeId, labctl_core::model::Followers) -> bool = labctl_core::model::NodeId::is_in;
}

pub fn model_NodeProgram() {
    match crate::any::<labctl_core::model::NodeProgram>() { labctl_core::model::NodeProgram::Labctl => (), labctl_core::model::NodeProgram::Executable { 0: _0 } => { let _: &std::path::PathBuf = _0; } }
}

pub fn model_NodeSpec() {
    match crate::any::<labctl_core::model::NodeSpec>() { labctl_core::model::NodeSpec { node: _0, program: _1, arguments: _2, environment: _3, files: _4, start_in: _5, readiness: _6, start_limit: _7, lifecycle: _8 } => { let _: &labctl_core::model::NodeId = _0; let _: &labctl_core::model::NodeProgram = _1; let _: &Vec<labctl_core::model::Text> = _2; let _: &std::collections::BTreeMap<String, labctl_core::model::Text> = _3; let _: &std::collections::BTreeMap<String, labctl_core::model::Text> = _4; let _: &Option<std::path::PathBuf> = _5; let _: &labctl_core::model::Readiness = _6; let _: &std::time::Duration = _7; let _: &labctl_core::model::Lifecycle = _8; } }
    let _: fn(&'static labctl_core::model::NodeSpec) -> bool = labctl_core::model::NodeSpec::has_peer_port;
}

pub fn model_NodeUser() {
    match crate::any::<labctl_core::model::NodeUser>() { labctl_core::model::NodeUser { name: _0, is_required: _1 } => { let _: &String = _0; let _: &bool = _1; } }
}

/// [`labctl_core::model::Pack::pack`]
/// [`labctl_core::model::Pack::unpack`]
pub fn model_Pack() {
}

/// [`labctl_core::model::Packed::len`]
/// [`labctl_core::model::Packed::is_empty`]
/// [`labctl_core::model::Packed::push`]
/// [`labctl_core::model::Packed::at`]
/// [`labctl_core::model::Packed::iter`]
/// [`labctl_core::model::Packed::matching`]
/// [`labctl_core::model::Packed::sorted_by_key`]
/// [`labctl_core::model::Packed::is_sorted_by_key`]
/// [`labctl_core::model::Packed::clear`]
/// [`labctl_core::model::Packed::edit`]
pub fn model_Packed() {
}

pub fn model_Place() {
    match crate::any::<labctl_core::model::Place>() { labctl_core::model::Place::Host => (), labctl_core::model::Place::Port => (), labctl_core::model::Place::PeerPort => (), labctl_core::model::Place::Folder => (), labctl_core::model::Place::Storage => (), labctl_core::model::Place::HostOf { 0: _0 } => { let _: &labctl_core::model::NodeId = _0; } labctl_core::model::Place::PortOf { 0: _0 } => { let _: &labctl_core::model::NodeId = _0; } labctl_core::model::Place::DirectHostOf { 0: _0 } => { let _: &labctl_core::model::NodeId = _0; } labctl_core::model::Place::DirectPortOf { 0: _0 } => { let _: &labctl_core::model::NodeId = _0; } }
}

pub fn model_ProjectSpec() {
    match crate::any::<labctl_core::model::ProjectSpec>() { labctl_core::model::ProjectSpec { file: _0, services: _1, ports: _2, keep_volumes: _3, keep_networks: _4, setting: _5 } => { let _: &std::path::PathBuf = _0; let _: &std::collections::BTreeMap<labctl_core::model::NodeId, String> = _1; let _: &std::collections::BTreeMap<labctl_core::model::NodeId, u16> = _2; let _: &std::collections::BTreeSet<String> = _3; let _: &std::collections::BTreeSet<String> = _4; let _: &String = _5; } }
    let _: fn(&'static labctl_core::model::ProjectSpec, labctl_core::model::NodeId) -> u16 = labctl_core::model::ProjectSpec::port;
    let _: fn(&'static labctl_core::model::ProjectSpec, labctl_core::model::NodeId) -> String = labctl_core::model::ProjectSpec::service;
}

pub fn model_Quorum() {
    let _ = labctl_core::model::Quorum::MIN;
    let _ = labctl_core::model::Quorum::MAX;
    let _: fn(u32) -> labctl_core::model::Quorum = labctl_core::model::Quorum::constant;
    let _: fn(labctl_core::model::Quorum) -> u32 = labctl_core::model::Quorum::get;
    let _ = labctl_core::model::Quorum::ZERO;
    let _: fn(labctl_core::model::Quorum, bool) -> u32 = labctl_core::model::Quorum::as_counted;
}

pub fn model_QuorumControl() {
    match crate::any::<labctl_core::model::QuorumControl>() { labctl_core::model::QuorumControl::PerStart => (), labctl_core::model::QuorumControl::ByRequest => (), labctl_core::model::QuorumControl::PerWrite => (), labctl_core::model::QuorumControl::Majority => (), }
}

pub fn model_ReadQuorum() {
    let _ = labctl_core::model::ReadQuorum::MIN;
    let _ = labctl_core::model::ReadQuorum::MAX;
    let _: fn(u32) -> labctl_core::model::ReadQuorum = labctl_core::model::ReadQuorum::constant;
    let _: fn(labctl_core::model::ReadQuorum) -> u32 = labctl_core::model::ReadQuorum::get;
    let _ = labctl_core::model::ReadQuorum::ONE;
}

pub fn model_Readiness() {
    match crate::any::<labctl_core::model::Readiness>() { labctl_core::model::Readiness::Announces { 0: _0 } => { let _: &String = _0; } labctl_core::model::Readiness::Accepts => (), }
}

pub fn model_RestartState() {
    match crate::any::<labctl_core::model::RestartState>() { labctl_core::model::RestartState::Empty => (), labctl_core::model::RestartState::Durable => (), labctl_core::model::RestartState::Resync => (), }
}

/// [`labctl_core::model::RowIndex::new`]
pub fn model_RowIndex() {
    let _: fn(usize) -> labctl_core::model::RowIndex = labctl_core::model::RowIndex::up_to;
    let _: fn(&'static mut labctl_core::model::RowIndex, u64, usize) -> Option<usize> = labctl_core::model::RowIndex::insert;
    let _: fn(&'static labctl_core::model::RowIndex, u64) -> Option<usize> = labctl_core::model::RowIndex::get;
    let _: fn(&'static labctl_core::model::RowIndex) -> _ = labctl_core::model::RowIndex::iter;
}

pub fn model_RunAs() {
    match crate::any::<labctl_core::model::RunAs>() { labctl_core::model::RunAs { uid: _0, gid: _1 } => { let _: &u32 = _0; let _: &u32 = _1; } }
}

pub fn model_RunsAs() {
    match crate::any::<labctl_core::model::RunsAs>() { labctl_core::model::RunsAs::Containers => (), labctl_core::model::RunsAs::Processes => (), labctl_core::model::RunsAs::VirtualTime => (), }
}

pub fn model_Settling() {
    match crate::any::<labctl_core::model::Settling>() { labctl_core::model::Settling::Reported => (), labctl_core::model::Settling::Quiet => (), }
}

pub fn model_SetupStep() {
    match crate::any::<labctl_core::model::SetupStep>() { labctl_core::model::SetupStep { program: _0, arguments: _1, input: _2, is_retried: _3 } => { let _: &std::path::PathBuf = _0; let _: &Vec<labctl_core::model::Text> = _1; let _: &Option<String> = _2; let _: &bool = _3; } }
}

pub fn model_Shard() {
    match crate::any::<labctl_core::model::Shard>() { labctl_core::model::Shard { number: _0, of: _1 } => { let _: &u32 = _0; let _: &u32 = _1; } }
    let _: fn(labctl_core::model::Shard, usize) -> bool = labctl_core::model::Shard::has;
}

pub fn model_StopRequest() {
    match crate::any::<labctl_core::model::StopRequest>() { labctl_core::model::StopRequest { signal: _0, limit: _1 } => { let _: &labctl_core::model::StopSignal = _0; let _: &std::time::Duration = _1; } }
}

pub fn model_StopSignal() {
    match crate::any::<labctl_core::model::StopSignal>() { labctl_core::model::StopSignal::Terminate => (), labctl_core::model::StopSignal::Interrupt => (), }
    let _: fn(labctl_core::model::StopSignal) -> &'static str = labctl_core::model::StopSignal::name;
}

pub fn model_Storage() {
    match crate::any::<labctl_core::model::Storage>() { labctl_core::model::Storage::Disk => (), labctl_core::model::Storage::Memory => (), }
}

pub fn model_SystemFacts() {
    match crate::any::<labctl_core::model::SystemFacts>() { labctl_core::model::SystemFacts { name: _0, version: _1, capabilities: _2, remarks: _3 } => { let _: &String = _0; let _: &String = _1; let _: &labctl_core::model::Capabilities = _2; let _: &Vec<String> = _3; } }
}

pub fn model_SystemName() {
    let _ = labctl_core::model::SystemName::LABNODE;
    let _: fn(&'static labctl_core::model::SystemName) -> &'static str = labctl_core::model::SystemName::as_str;
}

pub fn model_TIME_LIMIT() {
    let _: labctl_core::model::TimeSpan = labctl_core::model::TIME_LIMIT;
}

/// [`labctl_core::model::Text::text`]
/// [`labctl_core::model::Text::joined`]
/// [`labctl_core::model::Text::fill`]
pub fn model_Text() {
    let _: fn() -> labctl_core::model::Text = labctl_core::model::Text::new;
    let _: fn(labctl_core::model::Text, labctl_core::model::Place) -> labctl_core::model::Text = labctl_core::model::Text::place;
    let _: fn(labctl_core::model::Text, labctl_core::model::NodeId) -> labctl_core::model::Text = labctl_core::model::Text::address_of;
    let _: fn(labctl_core::model::Text, labctl_core::model::NodeId) -> labctl_core::model::Text = labctl_core::model::Text::url_of;
    let _: fn(&'static labctl_core::model::Text, labctl_core::model::Place) -> bool = labctl_core::model::Text::has;
}

pub fn model_TimeSpan() {
    let _: fn(u64) -> labctl_core::model::TimeSpan = labctl_core::model::TimeSpan::new;
    let _: fn(labctl_core::model::TimeSpan) -> u64 = labctl_core::model::TimeSpan::get;
    let _: fn(labctl_core::model::TimeSpan) -> std::time::Duration = labctl_core::model::TimeSpan::to_duration;
    let _: fn(labctl_core::model::TimeSpan, labctl_core::model::TimeSpan) -> labctl_core::model::TimeSpan = labctl_core::model::TimeSpan::saturating_sub;
    let _ = labctl_core::model::TimeSpan::ZERO;
    let _ = labctl_core::model::TimeSpan::MAX;
    let _: fn(labctl_core::model::TimeSpan) -> f64 = labctl_core::model::TimeSpan::as_ms;
    let _: fn(labctl_core::model::TimeSpan) -> f64 = labctl_core::model::TimeSpan::as_secs;
}

pub fn model_VIRTUAL_TIME() {
    let _: &'static str = labctl_core::model::VIRTUAL_TIME;
}

pub fn model_Version() {
    let _: fn(u64) -> labctl_core::model::Version = labctl_core::model::Version::new;
    let _: fn(labctl_core::model::Version) -> u64 = labctl_core::model::Version::get;
}

pub fn model_WriteId() {
    let _: fn(u64) -> labctl_core::model::WriteId = labctl_core::model::WriteId::new;
    let _: fn(labctl_core::model::WriteId) -> u64 = labctl_core::model::WriteId::get;
}

pub fn model_Zones() {
    let _: fn(std::collections::BTreeMap<String, Vec<labctl_core::model::NodeId>>, labctl_core::model::Followers) -> Result<labctl_core::model::Zones, String> = labctl_core::model::Zones::new;
    let _: fn(&'static labctl_core::model::Zones) -> Vec<&'static str> = labctl_core::model::Zones::names;
    let _: fn(&'static labctl_core::model::Zones, &'static str) -> Option<&'static [labctl_core::model::NodeId]> = labctl_core::model::Zones::nodes;
    let _: fn(&'static labctl_core::model::Zones, labctl_core::model::NodeId) -> Option<&'static str> = labctl_core::model::Zones::zone_of;
    let _: fn(&'static labctl_core::model::Zones) -> Option<u32> = labctl_core::model::Zones::followers_beside_leader;
}

pub fn model_as_uniform_ms() {
    let _: fn(&'static labctl_network::delay::Distribution) -> Option<(u32,u32,)> = labctl_core::model::as_uniform_ms;
}

/// [`labctl_core::model::either`]
pub fn model_either() {
}

/// [`labctl_core::model::one_of`]
pub fn model_one_of() {
}

/// [`labctl_core::model::refusal`]
pub fn model_refusal() {
}

pub fn model_sha256() {
    let _: fn(&'static [u8]) -> String = labctl_core::model::sha256;
}

pub fn model_store_AskedQuorum() {
    match crate::any::<labctl_core::model::store::AskedQuorum<'static>>() { labctl_core::model::store::AskedQuorum { quorum: _0, followers: _1 } => { let _: &u32 = _0; let _: &&'static [String] = _1; } }
}

pub fn model_store_Instructions() {
    match crate::any::<labctl_core::model::store::Instructions>() { labctl_core::model::store::Instructions { setting: _0, conditions: _1, prepare: _2, apply: _3, verify: _4, undo: _5 } => { let _: &Option<String> = _0; let _: &Vec<String> = _1; let _: &Vec<labctl_core::model::store::Step> = _2; let _: &Vec<labctl_core::model::store::Step> = _3; let _: &Vec<labctl_core::model::store::Step> = _4; let _: &Vec<labctl_core::model::store::Step> = _5; } }
}

pub fn model_store_Rules() {
    match crate::any::<labctl_core::model::store::Rules>() { labctl_core::model::store::Rules::Promotion => (), labctl_core::model::store::Rules::Election => (), labctl_core::model::store::Rules::InSyncSet => (), labctl_core::model::store::Rules::Leaderless => (), }
    let _: fn(u32) -> u32 = labctl_core::model::store::Rules::majority_quorum;
    let _: fn(labctl_core::model::store::Rules) -> bool = labctl_core::model::store::Rules::leader_moves;
    let _: fn(labctl_core::model::store::Rules, u32, u32, bool) -> u32 = labctl_core::model::store::Rules::failures_without_loss;
    let _: fn(labctl_core::model::store::Rules, u32, u32) -> u32 = labctl_core::model::store::Rules::follower_failures_tolerated;
    let _: fn(labctl_core::model::store::Rules, u32, u32) -> u32 = labctl_core::model::store::Rules::nodes_per_read;
    let _: fn(&'static str) -> labctl_core::model::store::Rules = labctl_core::model::store::Rules::of;
}

pub fn model_store_STORES() {
    let _: &'static [labctl_core::model::store::StoreModel] = labctl_core::model::store::STORES;
}

pub fn model_store_SettingRequest() {
    match crate::any::<labctl_core::model::store::SettingRequest<'static>>() { labctl_core::model::store::SettingRequest { quorum: _0, followers: _1, names: _2, slowest_ms: _3, typical_ms: _4 } => { let _: &u32 = _0; let _: &u32 = _1; let _: &Option<&'static [String]> = _2; let _: &f64 = _3; let _: &f64 = _4; } }
    let _: fn(&'static labctl_core::model::store::SettingRequest<'static>) -> u64 = labctl_core::model::store::SettingRequest::timeout_ms;
}

pub fn model_store_Step() {
    match crate::any::<labctl_core::model::store::Step>() { labctl_core::model::store::Step { text: _0, on: _1, commands: _2 } => { let _: &String = _0; let _: &labctl_core::model::store::Target = _1; let _: &Vec<String> = _2; } }
}

pub fn model_store_Store() {
    match crate::any::<labctl_core::model::store::Store>() { labctl_core::model::store::Store { 0: _0 } => { let _: &&'static labctl_core::model::store::StoreModel = _0; } }
}

pub fn model_store_StoreModel() {
    match crate::any::<labctl_core::model::store::StoreModel>() { labctl_core::model::store::StoreModel { name: _0, title: _1, words: _2, remark: _3, successor: _4, rules: _5, has_leader: _6, waits_for_all: _7, selects_followers: _8, needs_names: _9, best_effort: _10, tested: _11, system: _12, majority_option: _13, max_voting_followers: _14, supports: _15, max_round_trips: _16, .. } => { let _: &&'static str = _0; let _: &&'static str = _1; let _: &&'static str = _2; let _: &&'static str = _3; let _: &&'static str = _4; let _: &labctl_core::model::store::Rules = _5; let _: &bool = _6; let _: &bool = _7; let _: &bool = _8; let _: &bool = _9; let _: &bool = _10; let _: &bool = _11; let _: &Option<&'static str> = _12; let _: &Option<&'static str> = _13; let _: &Option<usize> = _14; let _: &_ = _15; let _: &u32 = _16; } }
    let _: fn(&'static labctl_core::model::store::StoreModel, &'static labctl_core::model::store::SettingRequest<'static>) -> Option<labctl_core::model::store::Instructions> = labctl_core::model::store::StoreModel::instructions;
    let _: fn(&'static labctl_core::model::store::StoreModel, &'static labctl_core::model::store::AskedQuorum<'static>) -> Option<String> = labctl_core::model::store::StoreModel::setting;
    let _: fn(&'static str) -> Option<&'static labctl_core::model::store::StoreModel> = labctl_core::model::store::StoreModel::named;
}

pub fn model_store_Target() {
    match crate::any::<labctl_core::model::store::Target>() { labctl_core::model::store::Target::Leader => (), labctl_core::model::store::Target::Followers => (), labctl_core::model::store::Target::AllNodes => (), }
}

pub fn model_store_check_standby_name() {
    let _: fn(&'static str) -> Result<(), &'static str> = labctl_core::model::store::check_standby_name;
}

pub fn model_store_quote_standby_name() {
    let _: fn(&'static str) -> String = labctl_core::model::store::quote_standby_name;
}

pub fn model_uniform_ms() {
    let _: fn(u32, u32) -> Result<labctl_network::delay::Distribution, String> = labctl_core::model::uniform_ms;
}

pub fn model_yes() {
    let _: fn() -> bool = labctl_core::model::yes;
}

pub fn output_OutputError() {
    match crate::any::<labctl_core::output::OutputError>() { labctl_core::output::OutputError::Input { path: _0, input: _1 } => { let _: &std::path::PathBuf = _0; let _: &std::path::PathBuf = _1; } labctl_core::output::OutputError::Io { path: _0, source: _1 } => { let _: &std::path::PathBuf = _0; let _: &_ = _1; } }
}

pub fn output_StagedFile() {
    let _: fn(&'static std::path::Path, &'static [u8]) -> Result<labctl_core::output::StagedFile<'static>, labctl_core::output::OutputError> = labctl_core::output::StagedFile::new;
    let _: fn(&'static std::path::Path, &'static [u8]) -> Result<labctl_core::output::StagedFile<'static>, labctl_core::output::OutputError> = labctl_core::output::StagedFile::after_move;
    let _: fn(labctl_core::output::StagedFile<'static>) -> Result<(), labctl_core::output::OutputError> = labctl_core::output::StagedFile::commit;
}

/// [`labctl_core::output::check`]
pub fn output_check() {
}

pub fn output_is_standard_output() {
    let _: fn(&'static std::path::Path) -> bool = labctl_core::output::is_standard_output;
}

pub fn output_is_stream() {
    let _: fn(&'static std::path::Path) -> bool = labctl_core::output::is_stream;
}

pub fn output_write() {
    let _: fn(&'static std::path::Path, &'static [u8]) -> Result<(), labctl_core::output::OutputError> = labctl_core::output::write;
}

/// [`labctl_core::output::write_all`]
pub fn output_write_all() {
}

pub fn platform_ADOPTS_ORPHANS() {
    let _: bool = labctl_core::platform::ADOPTS_ORPHANS;
}

pub fn platform_MAX_OPEN_FILES() {
    let _: u64 = labctl_core::platform::MAX_OPEN_FILES;
}

pub fn platform_ProcessEntry() {
    match crate::any::<labctl_core::platform::ProcessEntry>() { labctl_core::platform::ProcessEntry { pid: _0, state: _1, parent: _2 } => { let _: &_ = _0; let _: &labctl_core::platform::ProcessState = _1; let _: &_ = _2; } }
}

pub fn platform_ProcessState() {
    match crate::any::<labctl_core::platform::ProcessState>() { labctl_core::platform::ProcessState::Running => (), labctl_core::platform::ProcessState::Stopped => (), labctl_core::platform::ProcessState::Zombie => (), }
}

pub fn platform_RUNS_IN_CONTAINERS() {
    let _: bool = labctl_core::platform::RUNS_IN_CONTAINERS;
}

pub fn platform_adopt_orphans() {
    let _: fn() -> _ = labctl_core::platform::adopt_orphans;
}

pub fn platform_exchange() {
    let _: fn(&'static std::path::Path, &'static std::path::Path) -> _ = labctl_core::platform::exchange;
}

pub fn platform_memory_dir() {
    let _: fn() -> _ = labctl_core::platform::memory_dir;
}

pub fn platform_own_executable() {
    let _: fn() -> std::path::PathBuf = labctl_core::platform::own_executable;
}

pub fn platform_preallocate() {
    let _: fn(&'static _, u64) -> _ = labctl_core::platform::preallocate;
}

pub fn platform_proc_dir() {
    let _: fn() -> _ = labctl_core::platform::proc_dir;
}

pub fn platform_process_table() {
    let _: fn() -> Vec<labctl_core::platform::ProcessEntry> = labctl_core::platform::process_table;
}

pub fn platform_read_proc() {
    let _: fn(&'static str) -> _ = labctl_core::platform::read_proc;
}

pub fn platform_second_loopback() {
    let _: fn() -> _ = labctl_core::platform::second_loopback;
}

pub fn platform_shared_memory_table() {
    let _: fn() -> _ = labctl_core::platform::shared_memory_table;
}

pub fn platform_suspended_time() {
    let _: fn() -> std::time::Duration = labctl_core::platform::suspended_time;
}

pub fn programs_NoProgram() {
    match crate::any::<labctl_core::programs::NoProgram>() { labctl_core::programs::NoProgram::NotExecutable { 0: _0 } => { let _: &std::path::PathBuf = _0; } labctl_core::programs::NoProgram::WindowsLineEnds { 0: _0 } => { let _: &std::path::PathBuf = _0; } labctl_core::programs::NoProgram::Missing { 0: _0 } => { let _: &String = _0; } }
}

pub fn programs_find_program() {
    let _: fn(&'static std::path::Path, Option<&'static std::path::Path>) -> Result<std::path::PathBuf, labctl_core::programs::NoProgram> = labctl_core::programs::find_program;
}

pub fn programs_is_path() {
    let _: fn(&'static std::path::Path) -> bool = labctl_core::programs::is_path;
}

pub fn programs_shell_word() {
    let _: fn(&'static str) -> String = labctl_core::programs::shell_word;
}

/// [`labctl_core::suggestion::Suggestion::arg`]
/// [`labctl_core::suggestion::Suggestion::option`]
/// [`labctl_core::suggestion::Suggestion::optional`]
pub fn suggestion_Suggestion() {
    let _: fn(&'static str) -> labctl_core::suggestion::Suggestion = labctl_core::suggestion::Suggestion::new;
    let _: fn(labctl_core::suggestion::Suggestion, &'static str) -> labctl_core::suggestion::Suggestion = labctl_core::suggestion::Suggestion::flag;
    let _: fn(labctl_core::suggestion::Suggestion, &'static str, &'static std::path::Path) -> labctl_core::suggestion::Suggestion = labctl_core::suggestion::Suggestion::path;
    let _: fn(labctl_core::suggestion::Suggestion, &'static str, &'static std::path::Path, &'static str) -> labctl_core::suggestion::Suggestion = labctl_core::suggestion::Suggestion::path_unless;
    let _: fn(&'static labctl_core::suggestion::Suggestion) -> &'static [String] = labctl_core::suggestion::Suggestion::arguments;
}
