// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl::{catalog, clusters, commands, config, conformance, data, explore, load, metrics, model, programs, report, run_experiment, run_if_helper, sim, systems}; };
const _: () = { use labctl::catalog::{LAB, ORIGIN, config, entries, find, text}; };
const _: () = { use labctl::clusters::{BACKENDS, Backend, BackendKind, BackendRequest, BuiltImage, CleanupReport, Cleared, Cluster, ClusterError, ClusterSpec, ComposeCluster, Deployment, Docker, DockerFacts, DoctorLine, ExistingProject, FIRST_PLAY_PORT, Fate, Inside, InvalidUpPort, Notify, Orphans, OwnContainer, OwnImage, Owner, OwnerStatus, PlayCluster, ProcessCluster, Programs, ProjectLeft, REPLACE_ADVICE, Refusal, RemoteDriver, Service, Supervision, Tell, Unavailable, UpCluster, built_images, choose, end_orphans, images_built_from, network, predict_backend, probe, projects_left, remove_images, supervise, supervise_session, up_port}; };
const _: () = { use labctl::clusters::network::{CONTROL, ENDS_WITH_LABCTL, LISTENING, PROXY_COMMAND, PROXY_START_LIMIT, ProxiedLink, Proxies, ProxyError, link_between, proxied_links}; };
const _: () = { use labctl::commands::{cli, exit, run, usage}; };
const _: () = { use labctl::commands::cli::{Advise, Aside, CheckConsistency, CheckHistory, Cli, Command, Compare, CompareFormat, Conformance, DatabaseUrl, DelayUnit, DelayedBy, Exit, ExperimentSelection, Explore, Format, Init, Interface, Jobs, Measure, OverrideArgs, Paths, Probe, QuorumSelection, QuorumTold, ReportArgs, ReportOptions, Run, Selection, StalenessArgs, Up}; };
const _: () = { use labctl::commands::exit::{code, message}; };
const _: () = { use labctl::config::{AfterLeaderDeath, Arrivals, Author, BackendChoice, CheckName, Clients, Coherence, Concurrency, Config, ConfigError, ConfigurableKind, Cover, CoverLine, CutFrom, Elapsed, Expect, Experiment, ExperimentName, Fault, FaultAction, FaultEvent, FaultKind, Fields, FollowerNetwork, FollowersByQuorum, Guarantee, KeyCount, KeyOrder, Kill, LeaderChecks, MAX_SEED, Marking, MeasuredHost, Network, Overrides, Pacing, Partition, Pause, ProbeInterval, Probing, Problem, Problems, Rate, ReadShare, ReadTarget, Reads, RoundTimes, RoundTrips, RoundTripsProblem, SCHEMA, Secrets, Section, Setting, Slow, Stop, Successor, Survive, SwarmSettings, SystemConfig, SystemKinds, SystemSettings, Timeout, Trigger, UnsupportedSetting, UnsupportedSettings, VariableError, Warning, Workload, WriteCount, ZipfExponent, backends, choice, default_experiment, default_settings, delays_file, is_default, labnode_environment, parse, read_round_trips, refuse_pointer, refuse_values, region_round_trips, saved_text, sections, settings, variable_name}; };
const _: () = { use labctl::config::delays_file::{Unit, unit_of}; };
const _: () = { use labctl::config::saved_text::{decode, is_invisible, refuse_pointer}; };
const _: () = { use labctl::conformance::{Assignment, Bench, BrokenRule, CHECKS, Candidate, Check, CheckReport, CheckVerdict, CheckedQuorum, Class, ClassOptions, Grade, GradeFiles, Grader, IntegrationRun, Issue, MarkedNodes, NodeControl, NodePower, NodeReport, NodeVerdict, OUTPUTS, OutputFile, OutputFormat, Roster, TestCluster, not_judged, read_reports}; };
const _: () = { use labctl::data::{Archive, ArchiveRequest, ArrivalRow, BackendFacts, BuildProfile, ClientHistory, Conditions, Contradiction, DataError, DataFolder, DocumentedGuarantees, Earlier, FailoverRecord, FaultEvent, FaultRow, GapFacts, GapKind, GitFacts, HistoryRow, HostFacts, IntegrationTest, IntegrationTests, LEADER, LeaderChangeFacts, LoadCost, Lock, Manifest, Placement, ReadOutcome, ReadPurpose, ReadRow, ReadingCost, ReplicationOutcome, ReplicationRow, RunData, RunFile, SCHEMA, SetAside, Snapshot, StagedRun, StoreDump, SurvivorRow, TestOutcome, TestResult, Unreadable, WriteOutcome, WriteRow, at_once, command_line, config_sha256, save_integration_tests, seed_of_round, sync_folder}; };
const _: () = { use labctl::explore::{ExplorationFiles, Grid, MergeError, NAME, PartFacts, Point, PointConditions, PointFigures, PointMetrics, PointRow, Predicted, ResultsFile, RunOutcome, ShardMetadata, Work, explore, merged, part_file, write_exploration, write_report}; };
const _: () = { use labctl::load::{Injector, NoFaults, Progress, RecordError, RunRecord, await_ready, observe, record, record_across_machines}; };
const _: () = { use labctl::metrics::{Account, AffectedWrites, AllRounds, ArrivalFigures, AskedNetwork, Basis, Bounds, BreachedWrite, CLIENT_BOUND, Cause, CauseCounts, Cell, CellState, Chance, Claim, ClaimFinding, ClientReads, ComparedSystem, Comparison, Concern, ConditionDifference, Consistency, CostPerAck, Counterexample, Counts, Curve, CurvePoint, Dependence, Diagnosis, Difference, DifferingCondition, Direction, Divergence, DriverCost, Durability, EarlyFollower, Evidence, Exclusion, Exemplar, Expectation, Expected, ExpectedLoss, ExperimentFigures, Exposure, FailoverFigures, FailoverLoss, FailureContext, FaultFigures, FaultPeriod, FollowerConsistency, FollowerLeg, GoneWrite, GuaranteeBreach, Interval, JudgedLimit, JudgedQuorums, Known, LATE_MS, LEAST_ROUNDS, LEAST_SAMPLES_FOR_P99, Lag, LagEstimate, LagFigures, LagPoint, Latency, LatencyChange, LatencySamples, LeaderDefect, LeaderEvidence, LeaderLoss, LimitFacts, LimitVerdict, Load, Loss, LossAtDeath, LossAtLeaderDeath, LossExpectation, LostCopies, LostWrite, MACHINE_SATURATED, MIN_WRITES, MIN_WRITES_FOR_TREND, Mean, Mechanism, Met, MissedByReaders, ModelLatency, Moment, MonteCarlo, Need, NodeSurvival, NotPredicted, NothingWritten, OpenLoop, OrderStatistic, Outside, Overhead, OverheadBasis, Overtaking, OwnCost, OwnCostBasis, PairAgreement, PairDisagreement, Pairable, Paired, PollingResults, PooledLatency, PredictedFigures, PredictedLag, PredictedLagFigures, PredictedQuorum, Prediction, PredictionMethod, Probability, Quantile, QuorumChoice, RacingCopy, ReadStaleness, Reader, RecoveredFollower, ReplicationHistory, Returned, RoundTime, RunComparison, RunConsistency, RunFigures, RunSpread, Sample, SeenAt, Series, Shift, SideBySide, Sign, Simulated, Spell, Spread, StaleAtAck, Staleness, SteadyLoad, Step, Summary, Survival, Symptom, SystemLatency, SystemOverhead, SystemRun, TailShape, Throughput, UnmetGuarantee, Verdict, Visibility, VisibleAfter, WarmUp, Withheld, WriteLife, WriteOverhead, WriteTimeline, can_be_replaced, chance, claims, compare, decisive, diagnose, faults_left_out, in_three_digits, is_enough, is_gone, judge, judge_for, keeps_order, latency_mismatch, ok_latencies, paired, predicted_visible_ms, quantile_ranks, write_lives, write_overheads}; };
const _: () = { use labctl::model::{Accepted, Act, ArrivalRow, AskedQuorum, BackendFacts, Capabilities, CatchUp, ClockExchange, ClockFacts, ContainerSpec, Delays, Dialer, Distribution, Endpoints, ExperimentName, FAMILIES, FailoverFacts, FailoverKind, Family, Followers, Hosting, ImageSource, ImageSpec, Key, Keys, Lifecycle, LinkDelays, LinkOrder, Micros, Millis, NodeAction, NodeClock, NodeId, NodeProgram, NodeSpec, NodeUser, Number, OrderedDirection, OrderedLink, Pack, Packed, Parameters, Part, Place, ProjectSpec, ProxyOrder, Quorum, QuorumControl, ReadOutcome, ReadQuorum, Readiness, ReplicationOrder, ReplicationOutcome, ReplicationRow, RestartState, Role, RowIndex, RunAs, RunsAs, STORES, Settling, SetupStep, Shard, StopRequest, StopSignal, Storage, Store, StoreDump, StoreWords, SystemFacts, SystemName, TIME_LIMIT, Text, TimeSpan, Uniform, VIRTUAL_TIME, Version, WriteId, WriteOutcome, Zones, accepts, as_uniform_ms, either, ignore_poison, named_stream, one_of, pack_fields, quantiles_of, ranged_integer, refusal, sha256, store, uniform_ms, yes}; };
const _: () = { use labctl::model::store::{AskedQuorum, Instructions, Rules, STORES, SettingRequest, Step, Store, StoreModel, StoreWords, Target, check_standby_name, quote_standby_name}; };
const _: () = { use labctl::programs::{NoProgram, find_program, is_path, shell_word}; };
const _: () = { use labctl::report::{AnalysedRun, Answer, ComparedExperiment, ComparedRun, ConsistencyReport, Course, DistributionCurves, DistributionPoint, Divergence, Extras, FaultReport, LatencySummary, LossScope, LostWrites, MomentReport, OverheadReport, PlottedWrite, Presentation, Rendered, Report, ReportError, ReportFiles, ReportedRuns, RunReport, SCHEMA, Sourced, SummaryRow, Templates, WriteSeries, charts, document, figures, files, labels, number, page, render, render_analysed, render_with, side_by_side, visible_after, warnings, write}; };
const _: () = { use labctl::report::charts::{Hue, Scene, Shape, against_quorum, small_multiples, variables}; };
const _: () = { use labctl::report::charts::against_quorum::{Chart, Line, Measured, Whiskers}; };
const _: () = { use labctl::report::charts::small_multiples::{Multiples, Panel}; };
const _: () = { use labctl::report::document::{Block, Column, ColumnGroup, Document, Figure, Link, Maps, Noted, Section, Table, ValueCell, ValueRow, ValueTable}; };
const _: () = { use labctl::report::figures::{Figures, Legend, whiskers}; };
const _: () = { use labctl::report::files::{write_all, write_pages}; };
const _: () = { use labctl::report::labels::{condition, verdict}; };
const _: () = { use labctl::report::number::{NONE, bounds, capitalized, compact_ms, count, fixed, grouped, interval, list, list_of_choices, listed, maybe, ms, percent, range, share, short_ms}; };
const _: () = { use labctl::report::page::{html, markdown}; };
const _: () = { use labctl::report::side_by_side::{NamedSystems, Noted}; };
const _: () = { use labctl::sim::{Follower, SimError, SimulatedNodes, can_simulate, simulate, simulate_altered, simulate_and, simulate_watched}; };
const _: () = { use labctl::systems::{ClientSession, Clock, Explained, Found, KINDS, LeaderChange, LogPosition, PendingCopies, PlannedWrite, Presence, ProbeStep, Quiet, ReadLevels, ReadPath, ReadRepair, Rule, Session, SessionError, SettleLimits, System, SystemError, SystemKind, Trace, WriteAnswer, labnode, limits, presence_of, program, run_filters, system_of}; };
const _: () = { use labctl::systems::labnode::{ANSWER_MARGIN, Client, Clock, DirectClient, LabNode, LabNodeClient, LabNodeKind, LabSession, READ_LIMIT, VERSION, environment, limits, program}; };
const _: () = { use labctl::systems::labnode::limits::{MARK, met, note}; };
const _: () = { use labctl::systems::labnode::program::{AlterLeader, main, run, run_altered, run_proxy}; };
const _: () = { use labctl::systems::limits::{MARK, met, note}; };
const _: () = { use labctl::systems::program::{AlterLeader, main, run, run_altered, run_proxy}; };

pub fn commands_cli_Advise() {
    match crate::any::<labctl::commands::cli::Advise>() { labctl::commands::cli::Advise { experiment: _0, named_experiment: _1, ping: _2, delay: _3, regions: _4, followers: _5, work: _6, median: _7, p99: _8, survive: _9, writes_may_pause: _10, successor: _11, zone: _12, store: _13, standby_name: _14, exclude: _15, write_experiment: _16, figure: _17, format: _18 } => { let _: &Option<std::path::PathBuf> = _0; let _: &Option<labctl_core::config::ExperimentName> = _1; let _: &Vec<std::path::PathBuf> = _2; let _: &Vec<labctl_network::delay::Distribution> = _3; let _: &Vec<String> = _4; let _: &Option<labctl_core::model::Followers> = _5; let _: &Option<labctl_network::delay::Millis> = _6; let _: &Option<labctl_network::delay::Millis> = _7; let _: &Option<labctl_network::delay::Millis> = _8; let _: &Option<labctl_core::config::Survive> = _9; let _: &bool = _10; let _: &labctl_core::config::Successor = _11; let _: &Vec<String> = _12; let _: &Option<labctl_core::model::store::Store> = _13; let _: &Vec<String> = _14; let _: &Vec<String> = _15; let _: &Option<std::path::PathBuf> = _16; let _: &Option<std::path::PathBuf> = _17; let _: &labctl::commands::cli::Format = _18; } }
}

pub fn commands_cli_Aside() {
    match crate::any::<labctl::commands::cli::Aside>() { labctl::commands::cli::Aside { remove: _0, format: _1 } => { let _: &Option<std::path::PathBuf> = _0; let _: &labctl::commands::cli::Format = _1; } }
}

pub fn commands_cli_CheckConsistency() {
    match crate::any::<labctl::commands::cli::CheckConsistency>() { labctl::commands::cli::CheckConsistency { experiment: _0, format: _1 } => { let _: &Option<labctl::commands::cli::ExperimentSelection> = _0; let _: &labctl::commands::cli::Format = _1; } }
}

pub fn commands_cli_CheckHistory() {
    match crate::any::<labctl::commands::cli::CheckHistory>() { labctl::commands::cli::CheckHistory { file: _0, more_files: _1, require: _2, initial: _3, key: _4, time_limit: _5, memory_limit: _6, timing: _7, timelines: _8, export_jepsen: _9, format: _10 } => { let _: &std::path::PathBuf = _0; let _: &Vec<std::path::PathBuf> = _1; let _: &Vec<labctl_history::Guarantee> = _2; let _: &Option<String> = _3; let _: &Option<String> = _4; let _: &u32 = _5; let _: &u32 = _6; let _: &bool = _7; let _: &Option<std::path::PathBuf> = _8; let _: &Option<std::path::PathBuf> = _9; let _: &labctl::commands::cli::Format = _10; } }
}

pub fn commands_cli_Cli() {
    match crate::any::<labctl::commands::cli::Cli>() { labctl::commands::cli::Cli { paths: _0, command: _1 } => { let _: &labctl::commands::cli::Paths = _0; let _: &labctl::commands::cli::Command = _1; } }
    let _: fn() -> Result<labctl::commands::cli::Cli, _> = labctl::commands::cli::Cli::from_env;
}

pub fn commands_cli_Command() {
    match crate::any::<labctl::commands::cli::Command>() { labctl::commands::cli::Command::Run { 0: _0 } => { let _: &labctl::commands::cli::Run = _0; } labctl::commands::cli::Command::CheckConsistency { 0: _0 } => { let _: &labctl::commands::cli::CheckConsistency = _0; } labctl::commands::cli::Command::Report { 0: _0 } => { let _: &labctl::commands::cli::ReportArgs = _0; } labctl::commands::cli::Command::CheckHistory { 0: _0 } => { let _: &labctl::commands::cli::CheckHistory = _0; } labctl::commands::cli::Command::Init { 0: _0 } => { let _: &Box<labctl::commands::cli::Init> = _0; } labctl::commands::cli::Command::Compare { 0: _0 } => { let _: &labctl::commands::cli::Compare = _0; } labctl::commands::cli::Command::Explore { 0: _0 } => { let _: &Box<labctl::commands::cli::Explore> = _0; } labctl::commands::cli::Command::Staleness { 0: _0 } => { let _: &labctl::commands::cli::StalenessArgs = _0; } labctl::commands::cli::Command::Probe { 0: _0 } => { let _: &labctl::commands::cli::Probe = _0; } labctl::commands::cli::Command::Conformance { 0: _0 } => { let _: &labctl::commands::cli::Conformance = _0; } labctl::commands::cli::Command::Measure { 0: _0 } => { let _: &Box<labctl::commands::cli::Measure> = _0; } labctl::commands::cli::Command::Advise { 0: _0 } => { let _: &Box<labctl::commands::cli::Advise> = _0; } labctl::commands::cli::Command::Aside { 0: _0 } => { let _: &labctl::commands::cli::Aside = _0; } labctl::commands::cli::Command::Up { 0: _0 } => { let _: &labctl::commands::cli::Up = _0; } labctl::commands::cli::Command::Down => (), labctl::commands::cli::Command::Validate => (), labctl::commands::cli::Command::Doctor => (), labctl::commands::cli::Command::Completions { shell: _0 } => { let _: &_ = _0; } labctl::commands::cli::Command::Man { folder: _0 } => { let _: &std::path::PathBuf = _0; } labctl::commands::cli::Command::Node => (), labctl::commands::cli::Command::Proxy => (), labctl::commands::cli::Command::Health => (), labctl::commands::cli::Command::Drive => (), labctl::commands::cli::Command::Filter => (), labctl::commands::cli::Command::Supervise { session: _0, user: _1, stop_signal: _2, program: _3, arguments: _4 } => { let _: &bool = _0; let _: &Option<labctl_core::model::RunAs> = _1; let _: &labctl_core::model::StopSignal = _2; let _: &_ = _3; let _: &Vec<_> = _4; } }
}

pub fn commands_cli_Compare() {
    match crate::any::<labctl::commands::cli::Compare>() { labctl::commands::cli::Compare { left: _0, others: _1, sim: _2, side_by_side: _3, figure: _4, format: _5 } => { let _: &std::path::PathBuf = _0; let _: &Vec<std::path::PathBuf> = _1; let _: &bool = _2; let _: &bool = _3; let _: &Option<std::path::PathBuf> = _4; let _: &labctl::commands::cli::CompareFormat = _5; } }
}

pub fn commands_cli_CompareFormat() {
    match crate::any::<labctl::commands::cli::CompareFormat>() { labctl::commands::cli::CompareFormat::Text => (), labctl::commands::cli::CompareFormat::Json => (), labctl::commands::cli::CompareFormat::Markdown => (), }
}

pub fn commands_cli_Conformance() {
    match crate::any::<labctl::commands::cli::Conformance>() { labctl::commands::cli::Conformance { names: _0, experiment: _1, class: _2, resume: _3, jobs: _4, folder: _5, mapping: _6, only: _7, backend: _8, seed: _9, deadline: _10, write: _11, exit_zero: _12, format: _13 } => { let _: &Vec<String> = _0; let _: &Vec<String> = _1; let _: &Option<std::path::PathBuf> = _2; let _: &bool = _3; let _: &labctl::commands::cli::Jobs = _4; let _: &Option<std::path::PathBuf> = _5; let _: &Option<String> = _6; let _: &Vec<labctl_core::config::CheckName> = _7; let _: &Option<labctl_core::config::BackendChoice> = _8; let _: &Option<u64> = _9; let _: &Option<std::time::Duration> = _10; let _: &Vec<String> = _11; let _: &bool = _12; let _: &labctl::commands::cli::Format = _13; } }
}

pub fn commands_cli_DatabaseUrl() {
    match crate::any::<labctl::commands::cli::DatabaseUrl>() { labctl::commands::cli::DatabaseUrl { 0: _0 } => { let _: &String = _0; } }
}

pub fn commands_cli_DelayUnit() {
    match crate::any::<labctl::commands::cli::DelayUnit>() { labctl::commands::cli::DelayUnit::Ms => (), labctl::commands::cli::DelayUnit::S => (), }
}

pub fn commands_cli_DelayedBy() {
    match crate::any::<labctl::commands::cli::DelayedBy>() { labctl::commands::cli::DelayedBy::Own => (), labctl::commands::cli::DelayedBy::Proxies => (), }
}

pub fn commands_cli_Exit() {
    match crate::any::<labctl::commands::cli::Exit>() { labctl::commands::cli::Exit::Success => (), labctl::commands::cli::Exit::Expectation => (), labctl::commands::cli::Exit::Usage => (), labctl::commands::cli::Exit::Cluster => (), labctl::commands::cli::Exit::Incomplete => (), labctl::commands::cli::Exit::Machine => (), labctl::commands::cli::Exit::Interrupted => (), }
    let _ = labctl::commands::cli::Exit::ALL;
}

pub fn commands_cli_Explore() {
    match crate::any::<labctl::commands::cli::Explore>() { labctl::commands::cli::Explore { experiment: _0, quorums: _1, followers: _2, min_delay_ms: _3, max_delay_ms: _4, delay: _5, ack_delay: _6, concurrency: _7, keys: _8, writes: _9, order: _10, link: _11, pacing: _12, seeds: _13, seed: _14, threads: _15, shard: _16, merge: _17, out: _18, format: _19 } => { let _: &Option<labctl_core::config::ExperimentName> = _0; let _: &Vec<labctl_core::model::Quorum> = _1; let _: &Vec<labctl_core::model::Followers> = _2; let _: &Vec<u32> = _3; let _: &Vec<u32> = _4; let _: &Vec<labctl_network::delay::Distribution> = _5; let _: &Vec<labctl_network::delay::Distribution> = _6; let _: &Vec<labctl_core::config::Concurrency> = _7; let _: &Vec<labctl_core::config::KeyCount> = _8; let _: &Vec<labctl_core::config::WriteCount> = _9; let _: &Vec<labctl_network::replication::ReplicationOrder> = _10; let _: &Vec<labctl_network::replication::LinkOrder> = _11; let _: &Vec<labctl_core::config::Pacing> = _12; let _: &u64 = _13; let _: &Option<u64> = _14; let _: &Option<u16> = _15; let _: &Option<labctl_core::model::Shard> = _16; let _: &bool = _17; let _: &std::path::PathBuf = _18; let _: &labctl::commands::cli::Format = _19; } }
}

pub fn commands_cli_Format() {
    match crate::any::<labctl::commands::cli::Format>() { labctl::commands::cli::Format::Text => (), labctl::commands::cli::Format::Json => (), }
}

pub fn commands_cli_Init() {
    match crate::any::<labctl::commands::cli::Init>() { labctl::commands::cli::Init { name: _0, followers: _1, command: _2, compose: _3, leader_service: _4, follower_services: _5, container_port: _6, urls: _7, follower_form: _8, node_variables: _9, roles: _10, interface: _11, write: _12, status: _13, ok: _14, read: _15, value: _16, dump: _17, entries: _18, quorum: _19, quorum_variable: _20, set_quorum: _21, counts_leader: _22, delays: _23, min_delay_ms: _24, max_delay_ms: _25, delay_variables: _26, delay_unit: _27, lab: _28, experiment: _29, force: _30 } => { let _: &Option<labctl_core::config::ExperimentName> = _0; let _: &Option<labctl_core::model::Followers> = _1; let _: &Option<String> = _2; let _: &Option<String> = _3; let _: &Option<String> = _4; let _: &Option<String> = _5; let _: &Option<u16> = _6; let _: &Vec<String> = _7; let _: &Option<String> = _8; let _: &Option<String> = _9; let _: &Option<String> = _10; let _: &Option<labctl::commands::cli::Interface> = _11; let _: &Option<String> = _12; let _: &Vec<u16> = _13; let _: &Option<String> = _14; let _: &Option<String> = _15; let _: &Option<String> = _16; let _: &Option<String> = _17; let _: &Option<String> = _18; let _: &Option<labctl::commands::cli::QuorumTold> = _19; let _: &Option<String> = _20; let _: &Option<String> = _21; let _: &bool = _22; let _: &Option<labctl::commands::cli::DelayedBy> = _23; let _: &Option<labctl_network::delay::Millis> = _24; let _: &Option<labctl_network::delay::Millis> = _25; let _: &Option<String> = _26; let _: &Option<labctl::commands::cli::DelayUnit> = _27; let _: &bool = _28; let _: &Option<labctl::commands::cli::ExperimentSelection> = _29; let _: &bool = _30; } }
}

pub fn commands_cli_Interface() {
    match crate::any::<labctl::commands::cli::Interface>() { labctl::commands::cli::Interface::Lab => (), labctl::commands::cli::Interface::Paths => (), }
}

pub fn commands_cli_Jobs() {
    match crate::any::<labctl::commands::cli::Jobs>() { labctl::commands::cli::Jobs::Auto => (), labctl::commands::cli::Jobs::Number { 0: _0 } => { let _: &_ = _0; } }
}

pub fn commands_cli_Measure() {
    match crate::any::<labctl::commands::cli::Measure>() { labctl::commands::cli::Measure { url: _0, median: _1, p99: _2, survive: _3, writes_may_pause: _4, successor: _5, zone: _6, exclude: _7, check: _8, wait: _9, duration: _10, rate: _11, cacert: _12, dry_run: _13, no_save: _14, format: _15 } => { let _: &labctl::commands::cli::DatabaseUrl = _0; let _: &Option<labctl_network::delay::Millis> = _1; let _: &Option<labctl_network::delay::Millis> = _2; let _: &Option<labctl_core::config::Survive> = _3; let _: &bool = _4; let _: &labctl_core::config::Successor = _5; let _: &Vec<String> = _6; let _: &Vec<String> = _7; let _: &bool = _8; let _: &Option<u32> = _9; let _: &std::time::Duration = _10; let _: &u32 = _11; let _: &Option<String> = _12; let _: &bool = _13; let _: &bool = _14; let _: &labctl::commands::cli::Format = _15; } }
}

pub fn commands_cli_OverrideArgs() {
    match crate::any::<labctl::commands::cli::OverrideArgs>() { labctl::commands::cli::OverrideArgs { followers: _0, writes: _1, concurrency: _2, keys: _3, min_delay: _4, max_delay: _5, replication_timeout_s: _6, request_timeout_s: _7, order: _8, link: _9, min_delay_ms: _10, max_delay_ms: _11 } => { let _: &Option<labctl_core::model::Followers> = _0; let _: &Option<labctl_core::config::WriteCount> = _1; let _: &Option<labctl_core::config::Concurrency> = _2; let _: &Option<labctl_core::config::KeyCount> = _3; let _: &Option<std::time::Duration> = _4; let _: &Option<std::time::Duration> = _5; let _: &Option<std::time::Duration> = _6; let _: &Option<std::time::Duration> = _7; let _: &Option<labctl_network::replication::ReplicationOrder> = _8; let _: &Option<labctl_network::replication::LinkOrder> = _9; let _: &Option<u32> = _10; let _: &Option<u32> = _11; } }
}

pub fn commands_cli_Paths() {
    match crate::any::<labctl::commands::cli::Paths>() { labctl::commands::cli::Paths { config: _0, data: _1, report: _2 } => { let _: &std::path::PathBuf = _0; let _: &std::path::PathBuf = _1; let _: &std::path::PathBuf = _2; } }
}

pub fn commands_cli_Probe() {
    match crate::any::<labctl::commands::cli::Probe>() { labctl::commands::cli::Probe { name: _0, experiment: _1, quorum: _2, backend: _3, format: _4 } => { let _: &String = _0; let _: &Option<String> = _1; let _: &Option<labctl_core::model::Quorum> = _2; let _: &Option<labctl_core::config::BackendChoice> = _3; let _: &labctl::commands::cli::Format = _4; } }
}

pub fn commands_cli_QuorumTold() {
    match crate::any::<labctl::commands::cli::QuorumTold>() { labctl::commands::cli::QuorumTold::PerStart => (), labctl::commands::cli::QuorumTold::ByRequest => (), labctl::commands::cli::QuorumTold::PerWrite => (), }
}

pub fn commands_cli_ReportArgs() {
    match crate::any::<labctl::commands::cli::ReportArgs>() { labctl::commands::cli::ReportArgs { experiment: _0, presentation: _1, format: _2 } => { let _: &Option<labctl::commands::cli::ExperimentSelection> = _0; let _: &labctl::commands::cli::ReportOptions = _1; let _: &labctl::commands::cli::Format = _2; } }
}

pub fn commands_cli_ReportOptions() {
    match crate::any::<labctl::commands::cli::ReportOptions>() { labctl::commands::cli::ReportOptions { title: _0, author_lines: _1, author: _2, templates: _3 } => { let _: &Option<String> = _0; let _: &Vec<String> = _1; let _: &Option<String> = _2; let _: &Option<std::path::PathBuf> = _3; } }
}

pub fn commands_cli_Run() {
    match crate::any::<labctl::commands::cli::Run>() { labctl::commands::cli::Run { quorums: _0, list: _1, experiment: _2, backend: _3, seed: _4, rounds: _5, resume: _6, jobs: _7, dry_run: _8, no_report: _9, presentation: _10, overrides: _11, format: _12 } => { let _: &Option<labctl::commands::cli::QuorumSelection> = _0; let _: &bool = _1; let _: &Option<labctl::commands::cli::ExperimentSelection> = _2; let _: &Option<labctl_core::config::BackendChoice> = _3; let _: &Option<u64> = _4; let _: &u32 = _5; let _: &bool = _6; let _: &labctl::commands::cli::Jobs = _7; let _: &bool = _8; let _: &bool = _9; let _: &labctl::commands::cli::ReportOptions = _10; let _: &labctl::commands::cli::OverrideArgs = _11; let _: &labctl::commands::cli::Format = _12; } }
}

pub fn commands_cli_Selection() {
    match crate::any::<labctl::commands::cli::Selection<String>>() { labctl::commands::cli::Selection::All => (), labctl::commands::cli::Selection::Some { 0: _0 } => { let _: &Vec<_> = _0; } }
}

pub fn commands_cli_StalenessArgs() {
    match crate::any::<labctl::commands::cli::StalenessArgs>() { labctl::commands::cli::StalenessArgs { experiment: _0, replicas: _1, at_ms: _2, format: _3 } => { let _: &Option<labctl::commands::cli::ExperimentSelection> = _0; let _: &Vec<labctl_core::model::ReadQuorum> = _1; let _: &Vec<labctl_network::delay::Millis> = _2; let _: &labctl::commands::cli::Format = _3; } }
}

pub fn commands_cli_Up() {
    match crate::any::<labctl::commands::cli::Up>() { labctl::commands::cli::Up { quorum: _0, experiment: _1, backend: _2, replace: _3 } => { let _: &labctl_core::model::Quorum = _0; let _: &Option<labctl_core::config::ExperimentName> = _1; let _: &Option<labctl_core::config::BackendChoice> = _2; let _: &bool = _3; } }
}

pub fn commands_exit_code() {
    let _: fn(&'static _) -> labctl::commands::cli::Exit = labctl::commands::exit::code;
}

pub fn commands_exit_message() {
    let _: fn(&'static _) -> String = labctl::commands::exit::message;
}

pub fn commands_run() {
    let _: fn(labctl::commands::cli::Cli) -> _ = labctl::commands::run;
}

pub fn commands_usage() {
    let _: fn(&'static _) -> labctl::commands::cli::Exit = labctl::commands::usage;
}

pub fn run_if_helper() {
    let _: fn() -> Option<_> = labctl::run_if_helper;
}
