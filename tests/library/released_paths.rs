//! The public Rust items of release 3f7e86c0. This file stops compiling if one of them loses its path.
#![expect(unused_imports, deprecated, reason = "the imports are the check")]

mod clusters {
    use labctl::clusters::{
        BACKENDS, Backend, BackendKind, BackendRequest, BuiltImage, Cleared, Cluster, ClusterError, ClusterSpec,
        ComposeCluster, Deployment, Docker, DockerFacts, DoctorLine, FIRST_PLAY_PORT, Fate, Inside, Orphans, OwnImage,
        Owner, PlayCluster, ProcessCluster, Programs, ProjectLeft, REPLACE_ADVICE, Refusal, RemoteDriver, Supervision,
        Tell, Unavailable, built_images, choose, end_orphans, predict_backend, probe, projects_left, remove_images,
        supervise, supervise_session,
    };
}

mod clusters_network {
    use labctl::clusters::network::{
        CONTROL, ENDS_WITH_LABCTL, LISTENING, PROXY_COMMAND, PROXY_START_LIMIT, ProxiedLink, Proxies, ProxyError,
        link_between, proxied_links,
    };
}

mod commands {
    use labctl::commands::{run, usage};
}

mod commands_cli {
    use labctl::commands::cli::{
        Advise, Aside, CheckConsistency, Cli, Command, Compare, CompareFormat, Conformance, DelayUnit, DelayedBy, Exit,
        ExperimentSelection, Explore, Format, Init, Interface, Jobs, Paths, Probe, QuorumSelection, QuorumTold,
        ReportArgs, Run, Selection, StalenessArgs, Up,
    };
}

mod commands_exit {
    use labctl::commands::exit::{code, message};
}

mod config {
    use labctl::config::{
        AfterLeaderDeath, Arrivals, BackendChoice, CheckName, Coherence, Concurrency, Config, ConfigError, CutFrom,
        Elapsed, Expect, Experiment, ExperimentName, Fault, FaultAction, FaultEvent, FaultKind, Fields,
        FollowerNetwork, FollowersByQuorum, KeyCount, KeyOrder, Kill, LeaderChecks, MAX_SEED, Marking, MeasuredHost,
        Network, Pacing, Partition, Pause, ProbeInterval, Probing, Problem, Problems, Rate, Reads, RoundTimes,
        RoundTrips, RoundTripsProblem, SCHEMA, Slow, Stop, Successor, Survive, SwarmSettings, SystemConfig,
        SystemKinds, SystemSettings, Timeout, Trigger, UnsupportedSetting, UnsupportedSettings, Warning, Workload,
        WriteCount, ZipfExponent, default_experiment, default_settings, parse, read_round_trips, refuse_pointer,
        refuse_values, region_round_trips,
    };
}

mod conformance {
    use labctl::conformance::{
        Bench, BrokenRule, CHECKS, Check, CheckReport, CheckVerdict, CheckedQuorum, MarkedNodes, NodePower, NodeReport,
        NodeVerdict, OUTPUTS, OutputFormat, not_judged,
    };
}

mod data {
    use labctl::data::{
        ArrivalRow, BackendFacts, Conditions, Contradiction, DataError, DataFolder, Earlier, FailoverRecord,
        FaultEvent, FaultRow, GapFacts, GapKind, GitFacts, HostFacts, LEADER, LeaderChangeFacts, LoadCost, Lock,
        Manifest, Placement, ReadOutcome, ReadPurpose, ReadRow, ReadingCost, ReplicationOutcome, ReplicationRow,
        RunData, RunFile, SCHEMA, SetAside, Snapshot, StagedRun, StoreDump, SurvivorRow, Unreadable, WriteOutcome,
        WriteRow, command_line, config_sha256,
    };
}

mod explore {
    use labctl::explore::{
        Grid, MergeError, NAME, PartFacts, Point, PointConditions, PointFigures, PointRow, Predicted, ResultsFile,
        RunOutcome, Work, explore, merged, part_file, write_exploration,
    };
}

mod load {
    use labctl::load::{
        Injector, NoFaults, Progress, RecordError, RunRecord, await_ready, observe, record, record_across_machines,
    };
}

mod metrics {
    use labctl::metrics::{
        Account, ArrivalFigures, AskedNetwork, Basis, Bounds, BreachedWrite, CLIENT_BOUND, Cause, Cell, CellState,
        Chance, Claim, ClaimFinding, ComparedSystem, Comparison, Concern, ConditionDifference, Consistency, CostPerAck,
        Counterexample, Counts, Curve, CurvePoint, Dependence, Diagnosis, Difference, DifferingCondition, Divergence,
        DriverCost, Durability, EarlyFollower, Evidence, Exemplar, Expectation, Expected, ExpectedLoss,
        ExperimentFigures, Exposure, FailoverFigures, FailoverLoss, FaultFigures, FollowerConsistency, FollowerLeg,
        GoneWrite, GuaranteeBreach, Interval, JudgedLimit, JudgedQuorums, Known, LATE_MS, LEAST_ROUNDS,
        LEAST_SAMPLES_FOR_P99, Lag, LagEstimate, LagFigures, LagPoint, Latency, LeaderDefect, LeaderEvidence,
        LeaderLoss, LimitFacts, LimitVerdict, Load, Loss, LossAtDeath, LossAtLeaderDeath, LossExpectation, LostCopies,
        LostWrite, MACHINE_SATURATED, MIN_WRITES, Mean, Mechanism, Met, MissedByReaders, ModelLatency, Moment,
        MonteCarlo, Need, NodeSurvival, NotPredicted, NothingWritten, OpenLoop, OrderStatistic, Outside, Overhead,
        Overtaking, OwnCost, OwnCostBasis, PairAgreement, PairDisagreement, Pairable, Paired, PredictedFigures,
        PredictedLag, PredictedLagFigures, PredictedQuorum, Prediction, PredictionMethod, Quantile, QuorumChoice,
        RacingCopy, ReadStaleness, Reader, Returned, RoundTime, RunComparison, RunConsistency, RunFigures, RunSpread,
        Sample, SeenAt, Series, Shift, SideBySide, Sign, Simulated, Spell, Spread, StaleAtAck, Staleness, SteadyLoad,
        Step, Summary, Survival, SystemLatency, SystemRun, TailShape, Throughput, Verdict, Visibility, VisibleAfter,
        WarmUp, Withheld, WriteLife, WriteOverhead, can_be_replaced, chance, claims, compare, decisive, diagnose,
        faults_left_out, in_three_digits, is_enough, is_gone, judge, keeps_order, ok_latencies, paired,
        predicted_visible_ms, quantile_ranks, write_lives, write_overheads,
    };
}

mod model {
    use labctl::model::{
        Accepted, Act, ArrivalRow, AskedQuorum, BackendFacts, Capabilities, CatchUp, ClockExchange, ClockFacts,
        ContainerSpec, Delays, Dialer, Distribution, Endpoints, ExperimentName, FAMILIES, FailoverFacts, FailoverKind,
        Family, Followers, Hosting, ImageSource, ImageSpec, Key, Keys, Lifecycle, LinkDelays, LinkOrder, Micros,
        Millis, NodeClock, NodeId, NodeProgram, NodeSpec, NodeUser, Number, OrderedDirection, OrderedLink, Pack,
        Packed, Parameters, Part, Place, ProjectSpec, ProxyOrder, Quorum, QuorumControl, ReadOutcome, ReadQuorum,
        Readiness, ReplicationOrder, ReplicationOutcome, ReplicationRow, RestartState, Role, RowIndex, RunAs, RunsAs,
        STORES, Settling, SetupStep, Shard, StopRequest, StopSignal, Storage, Store, StoreDump, StoreWords,
        SystemFacts, SystemName, TIME_LIMIT, Text, TimeSpan, Uniform, VIRTUAL_TIME, Version, WriteId, WriteOutcome,
        Zones, as_uniform_ms, either, ignore_poison, named_stream, one_of, quantiles_of, sha256, uniform_ms,
    };
}

mod programs {
    use labctl::programs::{NoProgram, find_program, is_path, shell_word};
}

mod report {
    use labctl::report::{
        AnalysedRun, Answer, ComparedExperiment, ComparedRun, ConsistencyReport, Course, DistributionCurves,
        DistributionPoint, Extras, FaultReport, MomentReport, OverheadReport, PlottedWrite, Rendered, Report,
        ReportError, ReportFiles, ReportedRuns, RunReport, SCHEMA, render, render_analysed, warnings, write,
    };
}

mod sim {
    use labctl::sim::{
        Follower, SimError, SimulatedNodes, can_simulate, simulate, simulate_altered, simulate_and, simulate_watched,
    };
}

mod systems {
    use labctl::systems::{
        Clock, Explained, Found, KINDS, LeaderChange, LogPosition, PendingCopies, PlannedWrite, Presence, ProbeStep,
        Quiet, Rule, Session, SessionError, SettleLimits, System, SystemError, SystemKind, Trace, WriteAnswer, limits,
        presence_of, program, run_filters, system_of,
    };
}

mod systems_labnode {
    use labctl::systems::labnode::{
        ANSWER_MARGIN, Client, Clock, DirectClient, LabNode, LabNodeClient, LabNodeKind, LabSession, READ_LIMIT,
        VERSION, environment, limits, program,
    };
}

#[test]
#[expect(deprecated, reason = "the former name is the check")]
fn a_renamed_variant_keeps_its_former_name() {
    use labctl::metrics::NotPredicted;
    assert!(matches!(NotPredicted::VisibilityDelay, NotPredicted::ShownLater));
}
