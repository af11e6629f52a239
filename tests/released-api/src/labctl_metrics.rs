// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_metrics::{Account, AffectedWrites, AllRounds, ArrivalFigures, AskedNetwork, Basis, Bounds, BreachedWrite, CLIENT_BOUND, Cause, CauseCounts, Cell, CellState, Chance, Claim, ClaimFinding, ClientReads, ComparedSystem, Comparison, Concern, ConditionDifference, Consistency, CostPerAck, Counterexample, Counts, Curve, CurvePoint, Dependence, Diagnosis, Difference, DifferingCondition, Direction, Divergence, DriverCost, Durability, EarlyFollower, Evidence, Exclusion, Exemplar, Expectation, Expected, ExpectedLoss, ExperimentFigures, Exposure, FailoverFigures, FailoverLoss, FailureContext, FaultFigures, FaultPeriod, FollowerConsistency, FollowerLeg, GoneWrite, GuaranteeBreach, Interval, JudgedLimit, JudgedQuorums, Known, LATE_MS, LEAST_ROUNDS, LEAST_SAMPLES_FOR_P99, Lag, LagEstimate, LagFigures, LagPoint, Latency, LatencyChange, LatencySamples, LeaderDefect, LeaderEvidence, LeaderLoss, LimitFacts, LimitVerdict, Load, Loss, LossAtDeath, LossAtLeaderDeath, LossExpectation, LostCopies, LostWrite, MACHINE_SATURATED, MIN_WRITES, MIN_WRITES_FOR_TREND, Mean, Mechanism, Met, MissedByReaders, ModelLatency, Moment, MonteCarlo, Need, NodeSurvival, NotPredicted, NothingWritten, OpenLoop, OrderStatistic, Outside, Overhead, OverheadBasis, Overtaking, OwnCost, OwnCostBasis, PairAgreement, PairDisagreement, Pairable, Paired, PollingResults, PooledLatency, PredictedFigures, PredictedLag, PredictedLagFigures, PredictedQuorum, Prediction, PredictionMethod, Probability, Quantile, QuorumChoice, RacingCopy, ReadStaleness, Reader, RecoveredFollower, ReplicationHistory, Returned, RoundTime, RunComparison, RunConsistency, RunFigures, RunSpread, Sample, SeenAt, Series, Shift, SideBySide, Sign, Simulated, Spell, Spread, StaleAtAck, Staleness, SteadyLoad, Step, Summary, Survival, Symptom, SystemLatency, SystemOverhead, SystemRun, TailShape, Throughput, UnmetGuarantee, Verdict, Visibility, VisibleAfter, WarmUp, Withheld, WriteLife, WriteOverhead, WriteTimeline, can_be_replaced, chance, claims, compare, decisive, diagnose, faults_left_out, in_three_digits, is_enough, is_gone, judge, judge_for, keeps_order, latency_mismatch, ok_latencies, paired, predicted_visible_ms, quantile_ranks, write_lives, write_overheads}; };

pub fn AffectedWrites() {
    match crate::any::<labctl_metrics::AffectedWrites>() { labctl_metrics::AffectedWrites { ok: _0, failed: _1, unknown: _2, failed_after: _3, failed_after_sent: _4, unknown_after: _5 } => { let _: &u64 = _0; let _: &u64 = _1; let _: &u64 = _2; let _: &Option<labctl_metrics::Spread> = _3; let _: &Option<labctl_metrics::Spread> = _4; let _: &Option<labctl_metrics::Spread> = _5; } }
}

pub fn AllRounds() {
    let _: fn(&'static labctl_metrics::AllRounds<'static>, &'static [labctl_metrics::AllRounds<'static>]) -> Vec<labctl_metrics::Claim> = labctl_metrics::AllRounds::claims;
    let _: fn(&'static labctl_metrics::ExperimentFigures, &'static [labctl_metrics::RunFigures], &'static [labctl_metrics::LatencySamples]) -> labctl_metrics::AllRounds<'static> = labctl_metrics::AllRounds::new;
    let _: fn(&'static labctl_metrics::ExperimentFigures, &'static [labctl_metrics::RunFigures]) -> labctl_metrics::AllRounds<'static> = labctl_metrics::AllRounds::without_samples;
    let _: fn(&'static labctl_metrics::AllRounds<'static>) -> &'static [labctl_metrics::PooledLatency] = labctl_metrics::AllRounds::latencies;
    let _: fn(&'static labctl_metrics::AllRounds<'static>) -> Option<labctl_metrics::LatencyChange> = labctl_metrics::AllRounds::latency_change;
}

pub fn ArrivalFigures() {
    match crate::any::<labctl_metrics::ArrivalFigures>() { labctl_metrics::ArrivalFigures { lag: _0, staleness: _1, durability: _2 } => { let _: &labctl_metrics::Lag = _0; let _: &labctl_metrics::Staleness = _1; let _: &Option<labctl_metrics::Durability> = _2; } }
    let _: fn(&'static labctl_core::data::RunData) -> labctl_metrics::ArrivalFigures = labctl_metrics::ArrivalFigures::of;
    let _: fn(&'static labctl_metrics::ReplicationHistory<'static>) -> labctl_metrics::ArrivalFigures = labctl_metrics::ArrivalFigures::by_account;
    let _: fn(labctl_metrics::ArrivalFigures, &'static labctl_core::data::RunData) -> labctl_metrics::ArrivalFigures = labctl_metrics::ArrivalFigures::with_model;
}

pub fn AskedNetwork() {
    match crate::any::<labctl_metrics::AskedNetwork>() { labctl_metrics::AskedNetwork { experiment: _0, no_median: _1, no_p99: _2, longest_ms: _3, waits_for_all: _4, keeps_order: _5 } => { let _: &labctl_core::config::Experiment = _0; let _: &Option<String> = _1; let _: &Option<String> = _2; let _: &f64 = _3; let _: &bool = _4; let _: &bool = _5; } }
    let _: fn(&'static labctl_metrics::AskedNetwork, &'static [u32]) -> (Vec<labctl_metrics::PredictedQuorum>,labctl_metrics::JudgedQuorums,) = labctl_metrics::AskedNetwork::advise;
}

pub fn Basis() {
    match crate::any::<labctl_metrics::Basis>() { labctl_metrics::Basis::ClosedForm => (), labctl_metrics::Basis::MonteCarlo { trials: _0 } => { let _: &u32 = _0; } }
}

/// [`labctl_metrics::Bounds::exactly`]
/// [`labctl_metrics::Bounds::exact`]
/// [`labctl_metrics::Bounds::map`]
pub fn Bounds() {
    match crate::any::<labctl_metrics::Bounds<String>>() { labctl_metrics::Bounds { lower: _0, upper: _1 } => { let _: &_ = _0; let _: &_ = _1; } }
}

pub fn BreachedWrite() {
    match crate::any::<labctl_metrics::BreachedWrite>() { labctl_metrics::BreachedWrite { write: _0, acknowledged_ms: _1, copies: _2 } => { let _: &labctl_core::model::WriteId = _0; let _: &f64 = _1; let _: &u32 = _2; } }
}

pub fn CLIENT_BOUND() {
    let _: f64 = labctl_metrics::CLIENT_BOUND;
}

pub fn Cause() {
    match crate::any::<labctl_metrics::Cause>() { labctl_metrics::Cause::Overtaken { older_version: _0, newer_version: _1, older_at_us: _2, newer_at_us: _3, gap_us: _4, seen_from_outside: _5 } => { let _: &Option<labctl_core::model::Version> = _0; let _: &Option<labctl_core::model::Version> = _1; let _: &labctl_core::model::Micros = _2; let _: &labctl_core::model::Micros = _3; let _: &labctl_core::model::Micros = _4; let _: &bool = _5; } labctl_metrics::Cause::Lost { version: _0, outcome: _1 } => { let _: &labctl_core::model::Version = _0; let _: &labctl_network::replication::Outcome = _1; } labctl_metrics::Cause::Erased { version: _0, acked_us: _1, restarted_us: _2, seen_from_outside: _3 } => { let _: &Option<labctl_core::model::Version> = _0; let _: &labctl_core::model::Micros = _1; let _: &labctl_core::model::Micros = _2; let _: &bool = _3; } labctl_metrics::Cause::Lagging { version: _0, arrived_us: _1 } => { let _: &Option<labctl_core::model::Version> = _0; let _: &Option<labctl_core::model::Micros> = _1; } labctl_metrics::Cause::Unknown => (), }
    let _: fn(labctl_metrics::Cause) -> bool = labctl_metrics::Cause::is_seen_from_outside;
}

/// [`labctl_metrics::CauseCounts::of`]
pub fn CauseCounts() {
    match crate::any::<labctl_metrics::CauseCounts>() { labctl_metrics::CauseCounts { reordered: _0, timed_out: _1, failed: _2, erased: _3, unknown: _4, .. } => { let _: &u64 = _0; let _: &u64 = _1; let _: &u64 = _2; let _: &u64 = _3; let _: &u64 = _4; } }
    let _: fn(labctl_metrics::CauseCounts) -> u64 = labctl_metrics::CauseCounts::total;
}

pub fn Cell() {
    match crate::any::<labctl_metrics::Cell>() { labctl_metrics::Cell { follower: _0, key: _1, state: _2, follower_version: _3, leader_version: _4, follower_write: _5, leader_write: _6, cause: _7 } => { let _: &labctl_core::model::NodeId = _0; let _: &String = _1; let _: &labctl_metrics::CellState = _2; let _: &Option<labctl_core::model::Version> = _3; let _: &Option<labctl_core::model::Version> = _4; let _: &Option<labctl_core::model::WriteId> = _5; let _: &Option<labctl_core::model::WriteId> = _6; let _: &Option<labctl_metrics::Cause> = _7; } }
}

pub fn CellState() {
    match crate::any::<labctl_metrics::CellState>() { labctl_metrics::CellState::Match => (), labctl_metrics::CellState::Stale => (), labctl_metrics::CellState::Missing => (), labctl_metrics::CellState::Foreign => (), }
}

pub fn Claim() {
    match crate::any::<labctl_metrics::Claim>() { labctl_metrics::Claim { statement: _0, finding: _1, sentence: _2, evidence: _3 } => { let _: &&'static str = _0; let _: &labctl_metrics::ClaimFinding = _1; let _: &String = _2; let _: &labctl_metrics::Evidence = _3; } }
    let _: fn(&'static labctl_metrics::Claim) -> bool = labctl_metrics::Claim::refutes_model;
}

pub fn ClaimFinding() {
    match crate::any::<labctl_metrics::ClaimFinding>() { labctl_metrics::ClaimFinding::Confirmed => (), labctl_metrics::ClaimFinding::Refuted => (), labctl_metrics::ClaimFinding::NotTestable => (), }
}

pub fn ClientReads() {
    match crate::any::<labctl_metrics::ClientReads>() { labctl_metrics::ClientReads { round: _0, quorum: _1, read_quorum: _2, reads: _3, failed: _4, mean_ms: _5, median_ms: _6, p99_ms: _7, behind_by_version: _8, documented: _9, observed: _10 } => { let _: &u32 = _0; let _: &u32 = _1; let _: &u32 = _2; let _: &usize = _3; let _: &usize = _4; let _: &Option<f64> = _5; let _: &Option<f64> = _6; let _: &Option<f64> = _7; let _: &Option<usize> = _8; let _: &Option<Vec<labctl_history::Guarantee>> = _9; let _: &[labctl_history::GuaranteeResult; 4] = _10; } }
    let _: fn(&'static labctl_core::data::RunData) -> Vec<labctl_metrics::ClientReads> = labctl_metrics::ClientReads::from_run;
    let _: fn(&'static labctl_metrics::ClientReads, labctl_history::Guarantee) -> &'static labctl_history::GuaranteeResult = labctl_metrics::ClientReads::result;
    let _: fn(&'static labctl_metrics::ClientReads, labctl_history::Guarantee) -> bool = labctl_metrics::ClientReads::is_documented;
}

pub fn ComparedSystem() {
    match crate::any::<labctl_metrics::ComparedSystem>() { labctl_metrics::ComparedSystem { experiment: _0, system: _1, version: _2, differs_in: _3, runs: _4 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &String = _1; let _: &Option<String> = _2; let _: &std::collections::BTreeSet<labctl_metrics::Concern> = _3; let _: &Vec<labctl_metrics::SystemRun> = _4; } }
    let _: fn(&'static labctl_metrics::ComparedSystem, u32) -> Option<&'static labctl_metrics::SystemRun> = labctl_metrics::ComparedSystem::at;
}

pub fn Comparison() {
    match crate::any::<labctl_metrics::Comparison>() { labctl_metrics::Comparison { left: _0, right: _1, conditions: _2, only_left: _3, only_right: _4, runs: _5 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &labctl_core::config::ExperimentName = _1; let _: &Vec<labctl_metrics::ConditionDifference> = _2; let _: &Vec<u32> = _3; let _: &Vec<u32> = _4; let _: &Vec<labctl_metrics::RunComparison> = _5; } }
}

pub fn Concern() {
    match crate::any::<labctl_metrics::Concern>() { labctl_metrics::Concern::System => (), labctl_metrics::Concern::Network => (), labctl_metrics::Concern::Load => (), labctl_metrics::Concern::Seed => (), labctl_metrics::Concern::Machine => (), labctl_metrics::Concern::Labctl => (), }
}

pub fn ConditionDifference() {
    match crate::any::<labctl_metrics::ConditionDifference>() { labctl_metrics::ConditionDifference { path: _0, left: _1, right: _2 } => { let _: &String = _0; let _: &Option<String> = _1; let _: &Option<String> = _2; } }
}

pub fn Consistency() {
    match crate::any::<labctl_metrics::Consistency>() { labctl_metrics::Consistency { moment: _0, absent: _1, total: _2, followers: _3, cells: _4 } => { let _: &labctl_metrics::Moment = _0; let _: &Vec<labctl_core::model::NodeId> = _1; let _: &labctl_metrics::Counts = _2; let _: &Vec<labctl_metrics::FollowerConsistency> = _3; let _: &Vec<labctl_metrics::Cell> = _4; } }
    let _: fn(&'static labctl_metrics::Consistency) -> bool = labctl_metrics::Consistency::has_leader;
    let _: fn(&'static labctl_metrics::Consistency) -> _ = labctl_metrics::Consistency::differing;
}

pub fn CostPerAck() {
    match crate::any::<labctl_metrics::CostPerAck>() { labctl_metrics::CostPerAck { from: _0, to: _1, n: _2, mean_ms: _3, interval_ms: _4, least_ms: _5, most_ms: _6, predicted_ms: _7 } => { let _: &u32 = _0; let _: &u32 = _1; let _: &u64 = _2; let _: &f64 = _3; let _: &labctl_metrics::Interval = _4; let _: &f64 = _5; let _: &f64 = _6; let _: &Option<f64> = _7; } }
}

pub fn Counterexample() {
    match crate::any::<labctl_metrics::Counterexample>() { labctl_metrics::Counterexample::DivergedAtN { experiment: _0, pacing: _1, order: _2, run: _3 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &labctl_core::config::Pacing = _1; let _: &labctl_network::replication::ReplicationOrder = _2; let _: &labctl_metrics::Divergence = _3; } labctl_metrics::Counterexample::ConsistentBelowN { experiment: _0, order: _1, mechanism: _2, quorums: _3 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &labctl_network::replication::ReplicationOrder = _1; let _: &labctl_metrics::Mechanism = _2; let _: &Vec<u32> = _3; } }
}

pub fn Counts() {
    match crate::any::<labctl_metrics::Counts>() { labctl_metrics::Counts { matching: _0, stale: _1, missing: _2, foreign: _3 } => { let _: &u64 = _0; let _: &u64 = _1; let _: &u64 = _2; let _: &u64 = _3; } }
    let _: fn(labctl_metrics::Counts) -> u64 = labctl_metrics::Counts::pairs;
    let _: fn(labctl_metrics::Counts) -> u64 = labctl_metrics::Counts::differing;
}

pub fn Curve() {
    match crate::any::<labctl_metrics::Curve>() { labctl_metrics::Curve { from_trace: _0, at_latest: _1, predicted: _2 } => { let _: &Vec<labctl_metrics::CurvePoint> = _0; let _: &Vec<labctl_metrics::CurvePoint> = _1; let _: &Vec<labctl_metrics::CurvePoint> = _2; } }
}

pub fn CurvePoint() {
    match crate::any::<labctl_metrics::CurvePoint>() { labctl_metrics::CurvePoint { ms: _0, seen: _1 } => { let _: &f64 = _0; let _: &f64 = _1; } }
}

pub fn Dependence() {
    match crate::any::<labctl_metrics::Dependence>() { labctl_metrics::Dependence { lag1: _0, is_dependent: _1 } => { let _: &Option<f64> = _0; let _: &bool = _1; } }
}

pub fn Diagnosis() {
    match crate::any::<labctl_metrics::Diagnosis>() { labctl_metrics::Diagnosis { fault: _0, sentence: _1, readings: _2 } => { let _: &labctl_metrics::LeaderDefect = _0; let _: &String = _1; let _: &Vec<labctl_metrics::Symptom> = _2; } }
}

pub fn Difference() {
    match crate::any::<labctl_metrics::Difference>() { labctl_metrics::Difference { value_ms: _0, interval_ms: _1 } => { let _: &f64 = _0; let _: &labctl_metrics::Interval = _1; } }
}

pub fn DifferingCondition() {
    match crate::any::<labctl_metrics::DifferingCondition>() { labctl_metrics::DifferingCondition { path: _0, concern: _1, values: _2 } => { let _: &String = _0; let _: &labctl_metrics::Concern = _1; let _: &Vec<Option<String>> = _2; } }
}

pub fn Direction() {
    match crate::any::<labctl_metrics::Direction>() { labctl_metrics::Direction::Unknown => (), labctl_metrics::Direction::Equal => (), labctl_metrics::Direction::NoRise => (), labctl_metrics::Direction::Unclear => (), labctl_metrics::Direction::Rise => (), }
}

pub fn Divergence() {
    match crate::any::<labctl_metrics::Divergence>() { labctl_metrics::Divergence { quorum: _0, verdict: _1, held: _2, pairs: _3, diverged: _4, overtaken: _5, lost: _6, behind_at_last_ack: _7, replaced: _8, mechanism: _9, chance_of_any: _10, trials: _11, refutes_model: _12 } => { let _: &u32 = _0; let _: &labctl_metrics::Verdict = _1; let _: &Option<bool> = _2; let _: &u64 = _3; let _: &u64 = _4; let _: &u64 = _5; let _: &u64 = _6; let _: &u64 = _7; let _: &Option<u64> = _8; let _: &Option<labctl_metrics::Mechanism> = _9; let _: &Option<f64> = _10; let _: &Option<u32> = _11; let _: &Option<(f64,f64,)> = _12; } }
}

pub fn DriverCost() {
    match crate::any::<labctl_metrics::DriverCost>() { labctl_metrics::DriverCost { cpu_us_per_write: _0, of_a_processor: _1, is_bound: _2, machine_busy: _3, is_machine_saturated: _4 } => { let _: &f64 = _0; let _: &f64 = _1; let _: &bool = _2; let _: &Option<f64> = _3; let _: &Option<bool> = _4; } }
}

pub fn Durability() {
    match crate::any::<labctl_metrics::Durability>() { labctl_metrics::Durability { quorum: _0, acknowledged: _1, without_version: _2, exposure: _3, loss: _4, expected_loss: _5, overwritten_writes: _6, overwritten_copies: _7, held_by_fewer: _8, checked: _9, unchecked: _10, breach: _11 } => { let _: &u32 = _0; let _: &u64 = _1; let _: &u64 = _2; let _: &Vec<labctl_metrics::Exposure> = _3; let _: &labctl_metrics::LossAtDeath = _4; let _: &Option<labctl_metrics::ExpectedLoss> = _5; let _: &u64 = _6; let _: &u64 = _7; let _: &labctl_metrics::Bounds<u64> = _8; let _: &u64 = _9; let _: &u64 = _10; let _: &Option<labctl_metrics::GuaranteeBreach> = _11; } }
    let _: fn(&'static labctl_core::data::RunData) -> labctl_metrics::Durability = labctl_metrics::Durability::of;
    let _: fn(labctl_metrics::Durability, &'static labctl_core::data::RunData) -> labctl_metrics::Durability = labctl_metrics::Durability::with_model;
    let _: fn(&'static labctl_metrics::Durability) -> Result<(), labctl_metrics::GuaranteeBreach> = labctl_metrics::Durability::guarantee;
}

pub fn EarlyFollower() {
    match crate::any::<labctl_metrics::EarlyFollower>() { labctl_metrics::EarlyFollower { follower: _0, writes: _1, shown_after_ms: _2, link_ms: _3, chance: _4 } => { let _: &labctl_core::model::NodeId = _0; let _: &u64 = _1; let _: &f64 = _2; let _: &f64 = _3; let _: &f64 = _4; } }
}

pub fn Evidence() {
    match crate::any::<labctl_metrics::Evidence>() { labctl_metrics::Evidence::Steps { steps: _0 } => { let _: &Vec<labctl_metrics::Step> = _0; } labctl_metrics::Evidence::Tails { shapes: _0 } => { let _: &Vec<labctl_metrics::TailShape> = _0; } labctl_metrics::Evidence::Divergence { runs: _0 } => { let _: &Vec<labctl_metrics::Divergence> = _0; } labctl_metrics::Evidence::Counterexamples { examples: _0 } => { let _: &Vec<labctl_metrics::Counterexample> = _0; } }
}

pub fn Exclusion() {
    match crate::any::<labctl_metrics::Exclusion>() { labctl_metrics::Exclusion::Interrupted => (), labctl_metrics::Exclusion::MostFailed => (), labctl_metrics::Exclusion::TooFewWrites => (), }
    let _: fn(labctl_metrics::Exclusion) -> &'static str = labctl_metrics::Exclusion::reason;
}

pub fn Exemplar() {
    match crate::any::<labctl_metrics::Exemplar>() { labctl_metrics::Exemplar::Median => (), labctl_metrics::Exemplar::Worst => (), }
}

pub fn Expectation() {
    match crate::any::<labctl_metrics::Expectation>() { labctl_metrics::Expectation { mean: _0, standard_error: _1, low: _2, high: _3 } => { let _: &f64 = _0; let _: &f64 = _1; let _: &f64 = _2; let _: &f64 = _3; } }
}

pub fn Expected() {
    match crate::any::<labctl_metrics::Expected>() { labctl_metrics::Expected { quorum: _0, trials: _1, pairs: _2, diverged: _3, chance_of_any: _4, chance_standard_error: _5, behind_at_last_ack: _6, mean_latency_ms: _7, load_ms: _8 } => { let _: &u32 = _0; let _: &u32 = _1; let _: &u64 = _2; let _: &labctl_metrics::Expectation = _3; let _: &f64 = _4; let _: &f64 = _5; let _: &labctl_metrics::Expectation = _6; let _: &Option<labctl_metrics::Expectation> = _7; let _: &labctl_metrics::Expectation = _8; } }
    let _: fn(&'static labctl_core::config::Experiment, labctl_core::model::Quorum, u32) -> labctl_metrics::Expected = labctl_metrics::Expected::simulate;
    let _: fn(&'static labctl_core::config::Experiment) -> Option<u32> = labctl_metrics::Expected::affordable_trials;
}

pub fn ExpectedLoss() {
    match crate::any::<labctl_metrics::ExpectedLoss>() { labctl_metrics::ExpectedLoss { trials: _0, most_advanced: _1, random: _2, union: _3 } => { let _: &u32 = _0; let _: &labctl_metrics::LossExpectation = _1; let _: &labctl_metrics::LossExpectation = _2; let _: &labctl_metrics::LossExpectation = _3; } }
}

/// [`labctl_metrics::ExperimentFigures::of`]
/// [`labctl_metrics::ExperimentFigures::with_trials`]
pub fn ExperimentFigures() {
    match crate::any::<labctl_metrics::ExperimentFigures>() { labctl_metrics::ExperimentFigures { name: _0, config: _1, system: _2, runs: _3, paired: _4, cost_per_ack: _5 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &labctl_core::config::Experiment = _1; let _: &Option<labctl_core::model::SystemFacts> = _2; let _: &Vec<labctl_metrics::RunFigures> = _3; let _: &Vec<labctl_metrics::Paired> = _4; let _: &Option<labctl_metrics::CostPerAck> = _5; } }
    let _: fn(&'static labctl_metrics::ExperimentFigures, &'static labctl_metrics::ExperimentFigures) -> bool = labctl_metrics::ExperimentFigures::is_comparable;
    let _: fn(Vec<labctl_metrics::RunFigures>) -> Option<labctl_metrics::ExperimentFigures> = labctl_metrics::ExperimentFigures::from_runs;
    let _: fn(&'static labctl_metrics::ExperimentFigures, u32, u32) -> Option<&'static labctl_metrics::Paired> = labctl_metrics::ExperimentFigures::pair;
    let _: fn(&'static labctl_metrics::ExperimentFigures) -> _ = labctl_metrics::ExperimentFigures::steps;
    let _: fn(&'static labctl_metrics::ExperimentFigures, u32) -> Option<&'static labctl_metrics::RunFigures> = labctl_metrics::ExperimentFigures::at;
    let _: fn(&'static labctl_metrics::ExperimentFigures) -> &'static str = labctl_metrics::ExperimentFigures::system_name;
    let _: fn(&'static labctl_metrics::ExperimentFigures) -> u32 = labctl_metrics::ExperimentFigures::followers;
}

pub fn Exposure() {
    match crate::any::<labctl_metrics::Exposure>() { labctl_metrics::Exposure { copies: _0, mean_writes: _1, max_writes: _2, max_at_ms: _3, settled_writes: _4 } => { let _: &u32 = _0; let _: &labctl_metrics::Bounds<f64> = _1; let _: &labctl_metrics::Bounds<u64> = _2; let _: &f64 = _3; let _: &labctl_metrics::Bounds<u64> = _4; } }
}

pub fn FailoverFigures() {
    match crate::any::<labctl_metrics::FailoverFigures>() { labctl_metrics::FailoverFigures { quorum: _0, facts: _1, survivors: _2, chosen: _3, acknowledged: _4, waiting: _5, lost: _6, lost_writes: _7, turned_up: _8, promoted_after_ms: _9, leaderless_ms: _10, missed: _11, error: _12 } => { let _: &u32 = _0; let _: &labctl_core::model::FailoverFacts = _1; let _: &Vec<labctl_core::model::NodeId> = _2; let _: &Option<labctl_core::model::NodeId> = _3; let _: &u64 = _4; let _: &u64 = _5; let _: &Option<labctl_metrics::Bounds<u64>> = _6; let _: &Vec<labctl_metrics::FailoverLoss> = _7; let _: &Option<u64> = _8; let _: &Option<f64> = _9; let _: &Option<f64> = _10; let _: &Option<labctl_metrics::MissedByReaders> = _11; let _: &Option<String> = _12; } }
    let _: fn(&'static labctl_core::data::RunData) -> Option<labctl_metrics::FailoverFigures> = labctl_metrics::FailoverFigures::of;
    let _: fn(&'static labctl_metrics::FailoverFigures) -> bool = labctl_metrics::FailoverFigures::promises_none_lost;
    let _: fn(&'static labctl_metrics::FailoverFigures) -> bool = labctl_metrics::FailoverFigures::has_new_leader;
}

pub fn FailoverLoss() {
    match crate::any::<labctl_metrics::FailoverLoss>() { labctl_metrics::FailoverLoss { write: _0, key: _1, acknowledged_ms: _2, is_certain: _3 } => { let _: &labctl_core::model::WriteId = _0; let _: &String = _1; let _: &f64 = _2; let _: &bool = _3; } }
}

pub fn FailureContext() {
    match crate::any::<labctl_metrics::FailureContext<'static>>() { labctl_metrics::FailureContext { rules: _0, zones: _1, measured_loss: _2 } => { let _: &labctl_core::model::store::Rules = _0; let _: &&'static labctl_core::model::Zones = _1; let _: &Option<u64> = _2; } }
    let _: fn(&'static labctl_metrics::FailureContext<'static>, labctl_core::config::Survive, &'static labctl_metrics::LimitFacts) -> Option<u32> = labctl_metrics::FailureContext::failed_nodes;
}

pub fn FaultFigures() {
    match crate::any::<labctl_metrics::FaultFigures>() { labctl_metrics::FaultFigures { quorum: _0, spells: _1, met: _2, missed: _3, returned: _4, leader_loss: _5 } => { let _: &u32 = _0; let _: &Vec<labctl_metrics::FaultPeriod> = _1; let _: &u64 = _2; let _: &u64 = _3; let _: &Vec<labctl_metrics::RecoveredFollower> = _4; let _: &Option<labctl_metrics::LeaderLoss> = _5; } }
    let _: fn(&'static labctl_core::data::RunData, &'static labctl_metrics::RunConsistency) -> Option<labctl_metrics::FaultFigures> = labctl_metrics::FaultFigures::of;
}

pub fn FaultPeriod() {
    match crate::any::<labctl_metrics::FaultPeriod>() { labctl_metrics::FaultPeriod { node: _0, kind: _1, detail: _2, begun_ms: _3, ended_ms: _4, writes: _5, lost_copies: _6 } => { let _: &labctl_core::model::NodeId = _0; let _: &labctl_core::config::FaultEvent = _1; let _: &Option<String> = _2; let _: &f64 = _3; let _: &Option<f64> = _4; let _: &labctl_metrics::AffectedWrites = _5; let _: &Option<labctl_metrics::LostCopies> = _6; } }
}

pub fn FollowerConsistency() {
    match crate::any::<labctl_metrics::FollowerConsistency>() { labctl_metrics::FollowerConsistency { follower: _0, counts: _1 } => { let _: &labctl_core::model::NodeId = _0; let _: &Option<labctl_metrics::Counts> = _1; } }
}

pub fn FollowerLeg() {
    match crate::any::<labctl_metrics::FollowerLeg>() { labctl_metrics::FollowerLeg { follower: _0, delay_ms: _1, sent_ms: _2, arrived_ms: _3, applied: _4, acked_ms: _5, outcome: _6, ack_rank: _7, in_quorum: _8 } => { let _: &labctl_core::model::NodeId = _0; let _: &Option<f64> = _1; let _: &Option<f64> = _2; let _: &Option<f64> = _3; let _: &Option<bool> = _4; let _: &Option<f64> = _5; let _: &Option<labctl_network::replication::Outcome> = _6; let _: &Option<u32> = _7; let _: &bool = _8; } }
}

pub fn GoneWrite() {
    match crate::any::<labctl_metrics::GoneWrite>() { labctl_metrics::GoneWrite { write: _0, key: _1, acknowledged_ms: _2, is_certain: _3 } => { let _: &labctl_core::model::WriteId = _0; let _: &String = _1; let _: &f64 = _2; let _: &bool = _3; } }
}

pub fn GuaranteeBreach() {
    match crate::any::<labctl_metrics::GuaranteeBreach>() { labctl_metrics::GuaranteeBreach { quorum: _0, writes: _1, checked: _2, first: _3 } => { let _: &u32 = _0; let _: &u64 = _1; let _: &u64 = _2; let _: &labctl_metrics::BreachedWrite = _3; } }
}

pub fn Interval() {
    match crate::any::<labctl_metrics::Interval>() { labctl_metrics::Interval { lower: _0, upper: _1 } => { let _: &Option<f64> = _0; let _: &Option<f64> = _1; } }
}

pub fn JudgedLimit() {
    match crate::any::<labctl_metrics::JudgedLimit>() { labctl_metrics::JudgedLimit { limit: _0, verdict: _1 } => { let _: &String = _0; let _: &labctl_metrics::LimitVerdict = _1; } }
}

pub fn JudgedQuorums() {
    match crate::any::<labctl_metrics::JudgedQuorums>() { labctl_metrics::JudgedQuorums { rows: _0, median_ms: _1, p99_ms: _2 } => { let _: &Vec<(u32,Vec<labctl_metrics::JudgedLimit>,)> = _0; let _: &Option<f64> = _1; let _: &Option<f64> = _2; } }
    let _: fn(&'static labctl_metrics::JudgedQuorums) -> Option<labctl_metrics::QuorumChoice> = labctl_metrics::JudgedQuorums::choice;
}

/// [`labctl_metrics::Known::value`]
/// [`labctl_metrics::Known::withheld`]
pub fn Known() {
    match crate::any::<labctl_metrics::Known<String>>() { labctl_metrics::Known::Value { 0: _0 } => { let _: &_ = _0; } labctl_metrics::Known::Withheld { withheld: _0 } => { let _: &String = _0; } }
}

pub fn LATE_MS() {
    let _: u32 = labctl_metrics::LATE_MS;
}

pub fn LEAST_ROUNDS() {
    let _: usize = labctl_metrics::LEAST_ROUNDS;
}

pub fn LEAST_SAMPLES_FOR_P99() {
    let _: u64 = labctl_metrics::LEAST_SAMPLES_FOR_P99;
}

/// [`labctl_metrics::Lag::ends`]
pub fn Lag() {
    match crate::any::<labctl_metrics::Lag>() { labctl_metrics::Lag { quorum: _0, n: _1, never_everywhere: _2, not_exact: _3, dependence: _4, figures: _5, at_latest: _6, predicted: _7, not_predicted: _8, behind_at_ack: _9, behind_at_last_ack: _10, predicted_behind: _11 } => { let _: &u32 = _0; let _: &u64 = _1; let _: &labctl_metrics::Bounds<u64> = _2; let _: &u64 = _3; let _: &labctl_metrics::Dependence = _4; let _: &labctl_metrics::LagFigures = _5; let _: &Option<labctl_metrics::LagFigures> = _6; let _: &Option<labctl_metrics::PredictedLagFigures> = _7; let _: &Option<labctl_metrics::NotPredicted> = _8; let _: &Option<labctl_metrics::Bounds<f64>> = _9; let _: &Option<labctl_metrics::Bounds<f64>> = _10; let _: &Option<f64> = _11; } }
    let _: fn(&'static labctl_core::data::RunData) -> labctl_metrics::Lag = labctl_metrics::Lag::of;
}

pub fn LagEstimate() {
    match crate::any::<labctl_metrics::LagEstimate>() { labctl_metrics::LagEstimate { p: _0, estimate_ms: _1, bounds_ms: _2 } => { let _: &f64 = _0; let _: &labctl_metrics::Interval = _1; let _: &labctl_metrics::Interval = _2; } }
}

pub fn LagFigures() {
    match crate::any::<labctl_metrics::LagFigures>() { labctl_metrics::LagFigures { mean: _0, median: _1, p95: _2, p99: _3, max_ms: _4 } => { let _: &Option<labctl_metrics::Mean> = _0; let _: &Option<labctl_metrics::Quantile> = _1; let _: &Option<labctl_metrics::Quantile> = _2; let _: &Option<labctl_metrics::Quantile> = _3; let _: &Option<f64> = _4; } }
}

pub fn LagPoint() {
    match crate::any::<labctl_metrics::LagPoint>() { labctl_metrics::LagPoint { ms: _0, bounds: _1, estimate: _2, traced: _3 } => { let _: &f64 = _0; let _: &labctl_metrics::Bounds<f64> = _1; let _: &labctl_metrics::Bounds<f64> = _2; let _: &Option<labctl_metrics::Bounds<f64>> = _3; } }
}

pub fn Latency() {
    match crate::any::<labctl_metrics::Latency>() { labctl_metrics::Latency { quorum: _0, n: _1, failed: _2, unknown: _3, cut_off: _4, mean_at_least_ms: _5, missed_in_fault: _6, dependence: _7, mean: _8, median: _9, p95: _10, p99: _11, min_ms: _12, max_ms: _13, predicted: _14, not_predicted: _15, prediction: _16 } => { let _: &u32 = _0; let _: &u64 = _1; let _: &u64 = _2; let _: &u64 = _3; let _: &u64 = _4; let _: &Option<f64> = _5; let _: &u64 = _6; let _: &labctl_metrics::Dependence = _7; let _: &Option<labctl_metrics::Mean> = _8; let _: &Option<labctl_metrics::Quantile> = _9; let _: &Option<labctl_metrics::Quantile> = _10; let _: &Option<labctl_metrics::Quantile> = _11; let _: &Option<f64> = _12; let _: &Option<f64> = _13; let _: &Option<labctl_metrics::PredictedFigures> = _14; let _: &Option<labctl_metrics::NotPredicted> = _15; let _: &Result<labctl_metrics::Prediction, labctl_metrics::NotPredicted> = _16; } }
    let _: fn(&'static labctl_core::data::RunData) -> labctl_metrics::Latency = labctl_metrics::Latency::of;
}

pub fn LatencyChange() {
    match crate::any::<labctl_metrics::LatencyChange>() { labctl_metrics::LatencyChange { from: _0, to: _1, rise: _2, predicted_rise_ms: _3, direction: _4, .. } => { let _: &u32 = _0; let _: &u32 = _1; let _: &labctl_metrics::Difference = _2; let _: &Option<f64> = _3; let _: &labctl_metrics::Direction = _4; } }
}

pub fn LatencySamples() {
    let _: fn(&'static labctl_core::data::RunData) -> labctl_metrics::LatencySamples = labctl_metrics::LatencySamples::of;
}

pub fn LeaderDefect() {
    match crate::any::<labctl_metrics::LeaderDefect>() { labctl_metrics::LeaderDefect::WaitsForAll => (), labctl_metrics::LeaderDefect::WaitsForNone => (), labctl_metrics::LeaderDefect::FewerThanW => (), labctl_metrics::LeaderDefect::CancelsAtQuorum => (), }
}

pub fn LeaderEvidence() {
    match crate::any::<labctl_metrics::LeaderEvidence>() { labctl_metrics::LeaderEvidence { quorum: _0, mean: _1, is_machine_saturated: _2, is_shown_later: _3, follows_last: _4, undelivered: _5, missing: _6, predicted: _7, failed_not_late: _8, failed_replication: _9 } => { let _: &u32 = _0; let _: &Option<labctl_metrics::Mean> = _1; let _: &bool = _2; let _: &bool = _3; let _: &bool = _4; let _: &Option<labctl_metrics::Bounds<f64>> = _5; let _: &Option<f64> = _6; let _: &Option<labctl_metrics::PredictedFigures> = _7; let _: &bool = _8; let _: &bool = _9; } }
    let _: fn(&'static labctl_core::data::RunData, &'static labctl_metrics::Latency, &'static labctl_metrics::RunConsistency) -> labctl_metrics::LeaderEvidence = labctl_metrics::LeaderEvidence::of;
    let _: fn(&'static labctl_metrics::ReplicationHistory<'static>, &'static labctl_metrics::Latency, &'static labctl_metrics::RunConsistency) -> labctl_metrics::LeaderEvidence = labctl_metrics::LeaderEvidence::by;
}

pub fn LeaderLoss() {
    match crate::any::<labctl_metrics::LeaderLoss>() { labctl_metrics::LeaderLoss { acknowledged: _0, survivors: _1, most_advanced: _2, random: _3, union: _4, lost: _5, turned_up: _6 } => { let _: &u64 = _0; let _: &Vec<labctl_core::model::NodeId> = _1; let _: &labctl_metrics::Bounds<f64> = _2; let _: &labctl_metrics::Bounds<f64> = _3; let _: &labctl_metrics::Bounds<u64> = _4; let _: &Vec<labctl_metrics::LostWrite> = _5; let _: &u64 = _6; } }
}

pub fn LimitFacts() {
    match crate::any::<labctl_metrics::LimitFacts>() { labctl_metrics::LimitFacts { quorum: _0, followers: _1, median: _2, p99: _3, unanswered: _4, none_lost_from: _5, lost: _6, beside_leader: _7, leader: _8 } => { let _: &u32 = _0; let _: &u32 = _1; let _: &Result<Vec<labctl_metrics::RoundTime>, String> = _2; let _: &Result<Vec<labctl_metrics::RoundTime>, String> = _3; let _: &f64 = _4; let _: &Option<u32> = _5; let _: &Option<f64> = _6; let _: &Option<u32> = _7; let _: &labctl_metrics::LimitVerdict = _8; } }
    let _: fn(u32, u32) -> labctl_metrics::LimitFacts = labctl_metrics::LimitFacts::unknown;
}

pub fn LimitVerdict() {
    match crate::any::<labctl_metrics::LimitVerdict>() { labctl_metrics::LimitVerdict::Passes => (), labctl_metrics::LimitVerdict::Fails { 0: _0 } => { let _: &String = _0; } labctl_metrics::LimitVerdict::NotJudged { 0: _0 } => { let _: &String = _0; } }
}

pub fn Load() {
    match crate::any::<labctl_metrics::Load>() { labctl_metrics::Load { concurrency: _0, in_flight: _1, rate_per_s: _2, is_saturated: _3, open_loop: _4, driver: _5 } => { let _: &u32 = _0; let _: &f64 = _1; let _: &f64 = _2; let _: &Option<bool> = _3; let _: &Option<labctl_metrics::OpenLoop> = _4; let _: &Option<labctl_metrics::DriverCost> = _5; } }
    let _: fn(&'static labctl_core::data::RunData, &'static labctl_metrics::Overhead) -> Option<labctl_metrics::Load> = labctl_metrics::Load::of;
}

pub fn Loss() {
    match crate::any::<labctl_metrics::Loss>() { labctl_metrics::Loss { mean_writes: _0, max_writes: _1 } => { let _: &labctl_metrics::Bounds<f64> = _0; let _: &labctl_metrics::Bounds<f64> = _1; } }
}

pub fn LossAtDeath() {
    match crate::any::<labctl_metrics::LossAtDeath>() { labctl_metrics::LossAtDeath { most_advanced: _0, random: _1, union: _2 } => { let _: &labctl_metrics::Loss = _0; let _: &labctl_metrics::Loss = _1; let _: &labctl_metrics::Loss = _2; } }
}

pub fn LossAtLeaderDeath() {
    match crate::any::<labctl_metrics::LossAtLeaderDeath>() { labctl_metrics::LossAtLeaderDeath { experiment: _0, lost: _1, acknowledged: _2 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &labctl_metrics::Bounds<u64> = _1; let _: &u64 = _2; } }
}

pub fn LossExpectation() {
    match crate::any::<labctl_metrics::LossExpectation>() { labctl_metrics::LossExpectation { mean_writes: _0, max_writes: _1 } => { let _: &labctl_metrics::Expectation = _0; let _: &labctl_metrics::Expectation = _1; } }
}

pub fn LostCopies() {
    match crate::any::<labctl_metrics::LostCopies>() { labctl_metrics::LostCopies { failed: _0, timeout: _1 } => { let _: &u64 = _0; let _: &u64 = _1; } }
}

pub fn LostWrite() {
    match crate::any::<labctl_metrics::LostWrite>() { labctl_metrics::LostWrite { write: _0, key: _1, version: _2, acknowledged_ms: _3, arrived: _4, is_certain: _5 } => { let _: &labctl_core::model::WriteId = _0; let _: &String = _1; let _: &labctl_core::model::Version = _2; let _: &f64 = _3; let _: &u64 = _4; let _: &bool = _5; } }
}

pub fn MACHINE_SATURATED() {
    let _: f64 = labctl_metrics::MACHINE_SATURATED;
}

pub fn MIN_WRITES() {
    let _: u32 = labctl_metrics::MIN_WRITES;
}

pub fn MIN_WRITES_FOR_TREND() {
    let _: u64 = labctl_metrics::MIN_WRITES_FOR_TREND;
}

pub fn Mean() {
    match crate::any::<labctl_metrics::Mean>() { labctl_metrics::Mean { value_ms: _0, standard_error_ms: _1, interval_ms: _2, n: _3 } => { let _: &f64 = _0; let _: &Option<f64> = _1; let _: &labctl_metrics::Interval = _2; let _: &u64 = _3; } }
    let _: fn(&'static labctl_metrics::Mean, &'static labctl_metrics::Mean) -> labctl_metrics::Difference = labctl_metrics::Mean::above;
}

pub fn Mechanism() {
    match crate::any::<labctl_metrics::Mechanism>() { labctl_metrics::Mechanism::Versions => (), labctl_metrics::Mechanism::OrderedLinks => (), labctl_metrics::Mechanism::WrittenOnce => (), labctl_metrics::Mechanism::NoOverlap => (), labctl_metrics::Mechanism::CaughtUp => (), }
    let _: fn(&'static labctl_core::data::RunData) -> Option<labctl_metrics::Mechanism> = labctl_metrics::Mechanism::of;
    let _: fn(labctl_metrics::Mechanism) -> &'static str = labctl_metrics::Mechanism::reason;
}

pub fn MissedByReaders() {
    match crate::any::<labctl_metrics::MissedByReaders>() { labctl_metrics::MissedByReaders { one: _0, worst: _1, quorum: _2 } => { let _: &f64 = _0; let _: &u64 = _1; let _: &Option<u64> = _2; } }
}

pub fn ModelLatency() {
    match crate::any::<labctl_metrics::ModelLatency>() { labctl_metrics::ModelLatency { median_ms: _0, p99_ms: _1, p999_ms: _2 } => { let _: &Option<f64> = _0; let _: &Option<f64> = _1; let _: &Option<f64> = _2; } }
}

pub fn Moment() {
    match crate::any::<labctl_metrics::Moment>() { labctl_metrics::Moment::AtLastAck => (), labctl_metrics::Moment::Settled => (), }
}

pub fn MonteCarlo() {
    match crate::any::<labctl_metrics::MonteCarlo>() { labctl_metrics::MonteCarlo { draws: _0, mean_standard_error_ms: _1 } => { let _: &u32 = _0; let _: &f64 = _1; } }
}

pub fn Need() {
    match crate::any::<labctl_metrics::Need>() { labctl_metrics::Need::Stores => (), labctl_metrics::Need::Trace => (), labctl_metrics::Need::Arrivals => (), labctl_metrics::Need::Received => (), labctl_metrics::Need::Delays => (), labctl_metrics::Need::IndependentWrites => (), labctl_metrics::Need::OwnDelays => (), }
}

pub fn NodeSurvival() {
    match crate::any::<labctl_metrics::NodeSurvival>() { labctl_metrics::NodeSurvival { node: _0, lacking: _1 } => { let _: &labctl_core::model::NodeId = _0; let _: &labctl_metrics::Bounds<u64> = _1; } }
}

pub fn NotPredicted() {
    match crate::any::<labctl_metrics::NotPredicted>() { labctl_metrics::NotPredicted::QuorumBeyondFollowers => (), labctl_metrics::NotPredicted::Truncated => (), labctl_metrics::NotPredicted::Faults => (), labctl_metrics::NotPredicted::AnotherLeader => (), labctl_metrics::NotPredicted::VisibilityDelay => (), labctl_metrics::NotPredicted::HeldUp => (), labctl_metrics::NotPredicted::HangsTogether => (), }
    let _ = labctl_metrics::NotPredicted::ShownLater;
}

pub fn NothingWritten() {
    match crate::any::<labctl_metrics::NothingWritten>() { labctl_metrics::NothingWritten { writes: _0, reason: _1 } => { let _: &u64 = _0; let _: &String = _1; } }
    let _: fn(&'static labctl_core::data::RunData) -> Option<labctl_metrics::NothingWritten> = labctl_metrics::NothingWritten::of;
}

pub fn OpenLoop() {
    match crate::any::<labctl_metrics::OpenLoop>() { labctl_metrics::OpenLoop { rate_per_s: _0, late_p50_ms: _1, late_p99_ms: _2, late_max_ms: _3, late: _4, held_up: _5, is_late: _6 } => { let _: &u32 = _0; let _: &f64 = _1; let _: &f64 = _2; let _: &f64 = _3; let _: &u64 = _4; let _: &u64 = _5; let _: &bool = _6; } }
}

pub fn Overhead() {
    match crate::any::<labctl_metrics::Overhead>() { labctl_metrics::Overhead { quorum: _0, n: _1, without_trace: _2, dependence: _3, share_of_latency: _4, warm_up: _5, p50: _6, p95: _7, p99: _8, min_ms: _9, max_ms: _10 } => { let _: &u32 = _0; let _: &u64 = _1; let _: &u64 = _2; let _: &labctl_metrics::Dependence = _3; let _: &Option<f64> = _4; let _: &Option<labctl_metrics::WarmUp> = _5; let _: &Option<labctl_metrics::Quantile> = _6; let _: &Option<labctl_metrics::Quantile> = _7; let _: &Option<labctl_metrics::Quantile> = _8; let _: &Option<f64> = _9; let _: &Option<f64> = _10; } }
    let _: fn(&'static labctl_core::data::RunData) -> labctl_metrics::Overhead = labctl_metrics::Overhead::of;
}

pub fn OverheadBasis() {
    match crate::any::<labctl_metrics::OverheadBasis>() { labctl_metrics::OverheadBasis::ConstantDelay => (), labctl_metrics::OverheadBasis::WriteByWrite => (), labctl_metrics::OverheadBasis::SimulatedRuns => (), }
}

/// [`labctl_metrics::Overtaking::of`]
pub fn Overtaking() {
    match crate::any::<labctl_metrics::Overtaking>() { labctl_metrics::Overtaking { follower: _0, key: _1, older: _2, newer: _3 } => { let _: &labctl_core::model::NodeId = _0; let _: &String = _1; let _: &labctl_metrics::RacingCopy = _2; let _: &labctl_metrics::RacingCopy = _3; } }
}

pub fn PairAgreement() {
    match crate::any::<labctl_metrics::PairAgreement>() { labctl_metrics::PairAgreement { left_verdict: _0, right_verdict: _1, judged: _2, agreeing: _3, diverged_both: _4, diverged_left: _5, diverged_right: _6, disagreeing: _7 } => { let _: &labctl_metrics::Verdict = _0; let _: &labctl_metrics::Verdict = _1; let _: &u64 = _2; let _: &u64 = _3; let _: &u64 = _4; let _: &u64 = _5; let _: &u64 = _6; let _: &Vec<labctl_metrics::PairDisagreement> = _7; } }
}

pub fn PairDisagreement() {
    match crate::any::<labctl_metrics::PairDisagreement>() { labctl_metrics::PairDisagreement { follower: _0, key: _1, left: _2, right: _3 } => { let _: &labctl_core::model::NodeId = _0; let _: &String = _1; let _: &labctl_metrics::CellState = _2; let _: &labctl_metrics::CellState = _3; } }
}

pub fn Pairable() {
    let _: fn(&'static labctl_core::data::RunData) -> Option<labctl_metrics::Pairable> = labctl_metrics::Pairable::of;
}

pub fn Paired() {
    match crate::any::<labctl_metrics::Paired>() { labctl_metrics::Paired { from: _0, to: _1, n: _2, same_delays: _3, other_delays: _4, from_mean_ms: _5, to_mean_ms: _6, dependence: _7, mean: _8, median: _9, sooner: _10, predicted_mean_ms: _11 } => { let _: &u32 = _0; let _: &u32 = _1; let _: &u64 = _2; let _: &u64 = _3; let _: &u64 = _4; let _: &Option<f64> = _5; let _: &Option<f64> = _6; let _: &labctl_metrics::Dependence = _7; let _: &Option<labctl_metrics::Mean> = _8; let _: &Option<labctl_metrics::Quantile> = _9; let _: &u64 = _10; let _: &Option<f64> = _11; } }
    let _: fn(&'static labctl_metrics::Pairable, &'static labctl_metrics::Pairable) -> labctl_metrics::Paired = labctl_metrics::Paired::between;
    let _: fn(&'static labctl_metrics::Paired) -> bool = labctl_metrics::Paired::is_paired;
}

pub fn PollingResults() {
    match crate::any::<labctl_metrics::PollingResults>() { labctl_metrics::PollingResults { quorum: _0, probe_ms: _1, asked_every_ms: _2, reads: _3, failed_reads: _4, share_of_requests: _5, copies: _6, resolved: _7, hidden: _8, median_width_ms: _9, lag_estimates: _10, lag_curve: _11, early: _12, figures: _13 } => { let _: &u32 = _0; let _: &f64 = _1; let _: &Option<f64> = _2; let _: &u64 = _3; let _: &u64 = _4; let _: &f64 = _5; let _: &u64 = _6; let _: &u64 = _7; let _: &u64 = _8; let _: &Option<f64> = _9; let _: &Vec<labctl_metrics::LagEstimate> = _10; let _: &Vec<labctl_metrics::LagPoint> = _11; let _: &Vec<labctl_metrics::EarlyFollower> = _12; let _: &Option<labctl_metrics::ArrivalFigures> = _13; } }
    let _: fn(&'static labctl_core::data::RunData) -> Option<labctl_metrics::PollingResults> = labctl_metrics::PollingResults::of;
}

pub fn PooledLatency() {
    match crate::any::<labctl_metrics::PooledLatency>() { labctl_metrics::PooledLatency { quorum: _0, rounds: _1, mean: _2, median: _3, p95: _4, p99: _5, predicted: _6, exclusion: _7, .. } => { let _: &u32 = _0; let _: &usize = _1; let _: &labctl_metrics::Mean = _2; let _: &labctl_metrics::Quantile = _3; let _: &labctl_metrics::Quantile = _4; let _: &labctl_metrics::Quantile = _5; let _: &Option<labctl_metrics::PredictedFigures> = _6; let _: &Option<labctl_metrics::Exclusion> = _7; } }
    let _: fn(&'static [(&'static labctl_metrics::RunFigures,&'static labctl_metrics::LatencySamples,)]) -> Option<labctl_metrics::PooledLatency> = labctl_metrics::PooledLatency::new;
}

pub fn PredictedFigures() {
    match crate::any::<labctl_metrics::PredictedFigures>() { labctl_metrics::PredictedFigures { method: _0, mean_ms: _1, median_ms: _2, p95_ms: _3, p99_ms: _4, simulated: _5, run_spread: _6 } => { let _: &labctl_metrics::PredictionMethod = _0; let _: &f64 = _1; let _: &f64 = _2; let _: &f64 = _3; let _: &f64 = _4; let _: &Option<labctl_metrics::MonteCarlo> = _5; let _: &Option<labctl_metrics::RunSpread> = _6; } }
}

pub fn PredictedLag() {
    match crate::any::<labctl_metrics::PredictedLag>() { labctl_metrics::PredictedLag { lag: _0, everywhere: _1, behind: _2 } => { let _: &Result<labctl_metrics::Prediction, labctl_metrics::NotPredicted> = _0; let _: &f64 = _1; let _: &Option<f64> = _2; } }
    let _: fn(&'static labctl_core::config::Experiment, labctl_core::model::Quorum) -> labctl_metrics::PredictedLag = labctl_metrics::PredictedLag::new;
}

pub fn PredictedLagFigures() {
    match crate::any::<labctl_metrics::PredictedLagFigures>() { labctl_metrics::PredictedLagFigures { method: _0, mean_ms: _1, median_ms: _2, p95_ms: _3, p99_ms: _4, simulated: _5, run_spread: _6 } => { let _: &labctl_metrics::PredictionMethod = _0; let _: &Option<f64> = _1; let _: &Option<f64> = _2; let _: &Option<f64> = _3; let _: &Option<f64> = _4; let _: &Option<labctl_metrics::MonteCarlo> = _5; let _: &Option<labctl_metrics::RunSpread> = _6; } }
    let _: fn(labctl_metrics::PredictedLagFigures) -> Option<labctl_metrics::PredictedFigures> = labctl_metrics::PredictedLagFigures::whole;
}

pub fn PredictedQuorum() {
    match crate::any::<labctl_metrics::PredictedQuorum>() { labctl_metrics::PredictedQuorum { quorum: _0, median_ms: _1, p99_ms: _2 } => { let _: &u32 = _0; let _: &Result<f64, String> = _1; let _: &Result<f64, String> = _2; } }
}

pub fn Prediction() {
    match crate::any::<labctl_metrics::Prediction>() { labctl_metrics::Prediction::Constant { 0: _0 } => { let _: &f64 = _0; } labctl_metrics::Prediction::OrderStatistic { 0: _0 } => { let _: &labctl_metrics::OrderStatistic = _0; } labctl_metrics::Prediction::Simulated { 0: _0 } => { let _: &labctl_metrics::Simulated = _0; } }
    let _: fn(&'static labctl_core::config::Experiment, labctl_core::model::Quorum) -> Result<labctl_metrics::Prediction, labctl_metrics::NotPredicted> = labctl_metrics::Prediction::new;
    let _: fn(&'static labctl_metrics::Prediction) -> f64 = labctl_metrics::Prediction::mean_ms;
    let _: fn(&'static labctl_metrics::Prediction, f64) -> f64 = labctl_metrics::Prediction::quantile_ms;
    let _: fn(&'static labctl_metrics::Prediction) -> bool = labctl_metrics::Prediction::is_bounded;
    let _: fn(&'static labctl_metrics::Prediction) -> labctl_metrics::PredictedFigures = labctl_metrics::Prediction::figures;
}

pub fn PredictionMethod() {
    match crate::any::<labctl_metrics::PredictionMethod>() { labctl_metrics::PredictionMethod::Exact => (), labctl_metrics::PredictionMethod::OrderStatistic => (), labctl_metrics::PredictionMethod::Simulated => (), }
}

pub fn Probability() {
    match crate::any::<labctl_metrics::Probability>() { labctl_metrics::Probability { value: _0, standard_error: _1, interval: _2 } => { let _: &f64 = _0; let _: &Option<f64> = _1; let _: &labctl_metrics::Interval = _2; } }
    let _: fn(f64) -> labctl_metrics::Probability = labctl_metrics::Probability::exact;
    let _: fn(u64, u64) -> Option<labctl_metrics::Probability> = labctl_metrics::Probability::of_trials;
    let _: fn(u64, f64, f64) -> Option<labctl_metrics::Probability> = labctl_metrics::Probability::of_mean;
    let _: fn(labctl_metrics::Probability) -> labctl_metrics::Probability = labctl_metrics::Probability::complement;
}

pub fn Quantile() {
    match crate::any::<labctl_metrics::Quantile>() { labctl_metrics::Quantile { p: _0, value_ms: _1, interval_ms: _2 } => { let _: &f64 = _0; let _: &f64 = _1; let _: &labctl_metrics::Interval = _2; } }
}

pub fn QuorumChoice() {
    match crate::any::<labctl_metrics::QuorumChoice>() { labctl_metrics::QuorumChoice::Passing { least: _0, most: _1 } => { let _: &u32 = _0; let _: &u32 = _1; } labctl_metrics::QuorumChoice::NotJudged => (), labctl_metrics::QuorumChoice::AllFail => (), }
}

pub fn RacingCopy() {
    match crate::any::<labctl_metrics::RacingCopy>() { labctl_metrics::RacingCopy { write: _0, written_ms: _1, arrived_ms: _2 } => { let _: &labctl_core::model::WriteId = _0; let _: &f64 = _1; let _: &f64 = _2; } }
}

pub fn ReadStaleness() {
    match crate::any::<labctl_metrics::ReadStaleness>() { labctl_metrics::ReadStaleness { replicas: _0, reader: _1, dependence: _2, from_trace: _3, at_latest: _4, predicted: _5, at: _6, latency: _7 } => { let _: &u32 = _0; let _: &labctl_metrics::Reader = _1; let _: &Option<labctl_metrics::Dependence> = _2; let _: &Option<labctl_metrics::Visibility> = _3; let _: &Option<labctl_metrics::Visibility> = _4; let _: &Option<labctl_metrics::Visibility> = _5; let _: &Vec<labctl_metrics::SeenAt> = _6; let _: &Option<labctl_metrics::ModelLatency> = _7; } }
}

pub fn Reader() {
    match crate::any::<labctl_metrics::Reader>() { labctl_metrics::Reader::Random => (), labctl_metrics::Reader::First => (), }
}

pub fn RecoveredFollower() {
    match crate::any::<labctl_metrics::RecoveredFollower>() { labctl_metrics::RecoveredFollower { follower: _0, pairs: _1, missed: _2, overtaken: _3, caught_up: _4 } => { let _: &labctl_core::model::NodeId = _0; let _: &Option<labctl_metrics::Counts> = _1; let _: &u64 = _2; let _: &u64 = _3; let _: &Option<bool> = _4; } }
}

pub fn ReplicationHistory() {
    let _: fn(&'static labctl_core::data::RunData) -> labctl_metrics::ReplicationHistory<'static> = labctl_metrics::ReplicationHistory::of;
}

pub fn RoundTime() {
    match crate::any::<labctl_metrics::RoundTime>() { labctl_metrics::RoundTime { quantile: _0, writes: _1 } => { let _: &labctl_metrics::Quantile = _0; let _: &Option<u64> = _1; } }
    let _: fn(f64, f64) -> labctl_metrics::RoundTime = labctl_metrics::RoundTime::exact;
}

pub fn RunComparison() {
    match crate::any::<labctl_metrics::RunComparison>() { labctl_metrics::RunComparison { quorum: _0, left_n: _1, right_n: _2, paired: _3, is_dependent: _4, is_cut_off: _5, mean: _6, median: _7, p95: _8, p99: _9, pairs: _10, left_lost: _11, right_lost: _12 } => { let _: &u32 = _0; let _: &u64 = _1; let _: &u64 = _2; let _: &bool = _3; let _: &bool = _4; let _: &bool = _5; let _: &labctl_metrics::Shift = _6; let _: &labctl_metrics::Shift = _7; let _: &labctl_metrics::Shift = _8; let _: &labctl_metrics::Shift = _9; let _: &labctl_metrics::PairAgreement = _10; let _: &Option<labctl_metrics::Bounds<u64>> = _11; let _: &Option<labctl_metrics::Bounds<u64>> = _12; } }
}

pub fn RunConsistency() {
    match crate::any::<labctl_metrics::RunConsistency>() { labctl_metrics::RunConsistency { quorum: _0, at_last_ack: _1, settled: _2, verdict: _3 } => { let _: &u32 = _0; let _: &labctl_metrics::Consistency = _1; let _: &labctl_metrics::Consistency = _2; let _: &labctl_metrics::Verdict = _3; } }
    let _: fn(&'static labctl_core::data::RunData) -> labctl_metrics::RunConsistency = labctl_metrics::RunConsistency::of;
}

pub fn RunFigures() {
    match crate::any::<labctl_metrics::RunFigures>() { labctl_metrics::RunFigures { summary: _0, latency: _1, overhead: _2, load: _3, consistency: _4, mechanism: _5, replaced: _6, survival: _7, expected: _8, faults: _9, failover: _10, faults_left_out: _11, manifest: _12, withheld: _13, arrivals: _14, pairable: _15 } => { let _: &labctl_metrics::Summary = _0; let _: &labctl_metrics::Latency = _1; let _: &labctl_metrics::Overhead = _2; let _: &Option<labctl_metrics::Load> = _3; let _: &labctl_metrics::RunConsistency = _4; let _: &Option<labctl_metrics::Mechanism> = _5; let _: &Option<u64> = _6; let _: &labctl_metrics::Survival = _7; let _: &Option<labctl_metrics::Expected> = _8; let _: &Option<labctl_metrics::FaultFigures> = _9; let _: &Option<labctl_metrics::FailoverFigures> = _10; let _: &Vec<String> = _11; let _: &labctl_core::data::Manifest = _12; let _: &Vec<labctl_metrics::Withheld> = _13; let _: &Option<labctl_metrics::ArrivalFigures> = _14; let _: &Option<labctl_metrics::Pairable> = _15; } }
    let _: fn(&'static labctl_core::data::RunData, Option<u32>) -> labctl_metrics::RunFigures = labctl_metrics::RunFigures::of;
    let _: fn(&'static labctl_metrics::ReplicationHistory<'static>, Option<u32>) -> labctl_metrics::RunFigures = labctl_metrics::RunFigures::by;
    let _: fn(&'static labctl_core::data::RunData, Option<u32>) -> labctl_metrics::RunFigures = labctl_metrics::RunFigures::with_arrivals;
    let _: fn(&'static labctl_metrics::RunFigures) -> u32 = labctl_metrics::RunFigures::quorum;
}

pub fn RunSpread() {
    match crate::any::<labctl_metrics::RunSpread>() { labctl_metrics::RunSpread { runs: _0, mean_ms: _1, median_ms: _2, p95_ms: _3, p99_ms: _4 } => { let _: &u32 = _0; let _: &labctl_metrics::Interval = _1; let _: &labctl_metrics::Interval = _2; let _: &labctl_metrics::Interval = _3; let _: &labctl_metrics::Interval = _4; } }
}

pub fn Sample() {
    let _: fn(&'static labctl_metrics::Sample) -> usize = labctl_metrics::Sample::len;
    let _: fn(&'static labctl_metrics::Sample) -> bool = labctl_metrics::Sample::is_empty;
    let _: fn(&'static labctl_metrics::Sample) -> _ = labctl_metrics::Sample::iter_ms;
    let _: fn(&'static labctl_metrics::Sample) -> Option<f64> = labctl_metrics::Sample::min_ms;
    let _: fn(&'static labctl_metrics::Sample) -> Option<f64> = labctl_metrics::Sample::max_ms;
    let _: fn(&'static labctl_metrics::Sample) -> Option<f64> = labctl_metrics::Sample::mean_ms;
    let _: fn(&'static labctl_metrics::Sample, f64) -> Option<f64> = labctl_metrics::Sample::quantile_ms;
    let _: fn(&'static labctl_metrics::Sample, f64) -> Option<labctl_metrics::Quantile> = labctl_metrics::Sample::quantile;
    let _: fn(&'static labctl_metrics::Sample) -> Option<labctl_metrics::Mean> = labctl_metrics::Sample::mean;
}

pub fn SeenAt() {
    match crate::any::<labctl_metrics::SeenAt>() { labctl_metrics::SeenAt { at_ms: _0, from_trace: _1, at_latest: _2, predicted: _3 } => { let _: &f64 = _0; let _: &Option<labctl_metrics::Probability> = _1; let _: &Option<labctl_metrics::Probability> = _2; let _: &Option<labctl_metrics::Probability> = _3; } }
}

pub fn Series() {
    let _: fn(&'static [labctl_core::model::Micros], bool) -> labctl_metrics::Series = labctl_metrics::Series::new;
    let _: fn(&'static labctl_metrics::Series) -> &'static labctl_metrics::Sample = labctl_metrics::Series::sample;
    let _: fn(&'static labctl_metrics::Series) -> labctl_metrics::Dependence = labctl_metrics::Series::dependence;
    let _: fn(&'static labctl_metrics::Series) -> Option<labctl_metrics::Mean> = labctl_metrics::Series::mean;
    let _: fn(&'static labctl_metrics::Series, f64) -> Option<labctl_metrics::Quantile> = labctl_metrics::Series::quantile;
}

pub fn Shift() {
    match crate::any::<labctl_metrics::Shift>() { labctl_metrics::Shift { left_ms: _0, right_ms: _1, difference_ms: _2, interval_ms: _3 } => { let _: &Option<f64> = _0; let _: &Option<f64> = _1; let _: &Option<f64> = _2; let _: &labctl_metrics::Interval = _3; } }
}

pub fn SideBySide() {
    match crate::any::<labctl_metrics::SideBySide>() { labctl_metrics::SideBySide { conditions: _0, systems: _1, throughput: _2 } => { let _: &Vec<labctl_metrics::DifferingCondition> = _0; let _: &Vec<labctl_metrics::ComparedSystem> = _1; let _: &Vec<labctl_metrics::Throughput> = _2; } }
    let _: fn(&'static [&'static labctl_metrics::ExperimentFigures], &'static [&'static labctl_metrics::RunFigures]) -> labctl_metrics::SideBySide = labctl_metrics::SideBySide::of;
}

pub fn Spread() {
    match crate::any::<labctl_metrics::Spread>() { labctl_metrics::Spread { min_ms: _0, median_ms: _1, max_ms: _2 } => { let _: &f64 = _0; let _: &f64 = _1; let _: &f64 = _2; } }
}

pub fn StaleAtAck() {
    match crate::any::<labctl_metrics::StaleAtAck>() { labctl_metrics::StaleAtAck { replicas: _0, misses_write: _1, returns_older: _2, predicted: _3 } => { let _: &u32 = _0; let _: &Option<labctl_metrics::Bounds<f64>> = _1; let _: &Option<labctl_metrics::Bounds<f64>> = _2; let _: &Option<labctl_metrics::Probability> = _3; } }
}

pub fn Staleness() {
    match crate::any::<labctl_metrics::Staleness>() { labctl_metrics::Staleness { quorum: _0, n: _1, not_exact: _2, basis: _3, write_latency: _4, reads: _5, at_ack: _6, curve: _7 } => { let _: &u32 = _0; let _: &u64 = _1; let _: &u64 = _2; let _: &Option<labctl_metrics::Basis> = _3; let _: &Option<labctl_metrics::ModelLatency> = _4; let _: &Vec<labctl_metrics::ReadStaleness> = _5; let _: &Vec<labctl_metrics::StaleAtAck> = _6; let _: &labctl_metrics::Curve = _7; } }
    let _: fn(&'static labctl_core::data::RunData) -> labctl_metrics::Staleness = labctl_metrics::Staleness::of;
}

pub fn SteadyLoad() {
    match crate::any::<labctl_metrics::SteadyLoad>() { labctl_metrics::SteadyLoad { rate_per_s: _0, wrong: _1 } => { let _: &u32 = _0; let _: &f64 = _1; } }
    let _: fn(&'static labctl_core::config::Experiment, f64) -> Option<labctl_metrics::SteadyLoad> = labctl_metrics::SteadyLoad::of;
}

pub fn Step() {
    match crate::any::<labctl_metrics::Step>() { labctl_metrics::Step { from: _0, to: _1, is_paired: _2, is_dependent: _3, from_mean_ms: _4, to_mean_ms: _5, rise: _6, predicted_rise_ms: _7 } => { let _: &u32 = _0; let _: &u32 = _1; let _: &bool = _2; let _: &bool = _3; let _: &f64 = _4; let _: &f64 = _5; let _: &labctl_metrics::Difference = _6; let _: &Option<f64> = _7; } }
}

pub fn Summary() {
    match crate::any::<labctl_metrics::Summary>() { labctl_metrics::Summary { quorum: _0, n: _1, failed: _2, unknown: _3, mean_ms: _4, median_ms: _5, p95_ms: _6, p99_ms: _7, predicted_mean_ms: _8, predicted_median_ms: _9, predicted_p95_ms: _10, predicted_p99_ms: _11, overhead_p50_ms: _12, overhead_p99_ms: _13, behind_at_last_ack: _14, diverged: _15, wall_s: _16, writes_in_gaps: _17 } => { let _: &u32 = _0; let _: &u64 = _1; let _: &u64 = _2; let _: &u64 = _3; let _: &Option<f64> = _4; let _: &Option<f64> = _5; let _: &Option<f64> = _6; let _: &Option<f64> = _7; let _: &Option<f64> = _8; let _: &Option<f64> = _9; let _: &Option<f64> = _10; let _: &Option<f64> = _11; let _: &Option<f64> = _12; let _: &Option<f64> = _13; let _: &Option<u64> = _14; let _: &Option<u64> = _15; let _: &f64 = _16; let _: &u64 = _17; } }
    let _: fn(&'static labctl_core::data::RunData) -> labctl_metrics::Summary = labctl_metrics::Summary::of;
}

pub fn Survival() {
    match crate::any::<labctl_metrics::Survival>() { labctl_metrics::Survival { quorum: _0, acknowledged: _1, nodes: _2, lost: _3, lost_writes: _4, was_leader_emptied: _5 } => { let _: &u32 = _0; let _: &u64 = _1; let _: &Vec<labctl_metrics::NodeSurvival> = _2; let _: &Option<labctl_metrics::Bounds<u64>> = _3; let _: &Vec<labctl_metrics::GoneWrite> = _4; let _: &bool = _5; } }
    let _: fn(&'static labctl_core::data::RunData) -> labctl_metrics::Survival = labctl_metrics::Survival::of;
}

pub fn Symptom() {
    match crate::any::<labctl_metrics::Symptom>() { labctl_metrics::Symptom { quorum: _0, measured: _1, expected: _2 } => { let _: &u32 = _0; let _: &f64 = _1; let _: &f64 = _2; } }
}

pub fn SystemLatency() {
    match crate::any::<labctl_metrics::SystemLatency>() { labctl_metrics::SystemLatency { mean: _0, median: _1, p95: _2, p99: _3 } => { let _: &labctl_metrics::Mean = _0; let _: &labctl_metrics::Quantile = _1; let _: &labctl_metrics::Quantile = _2; let _: &labctl_metrics::Quantile = _3; } }
}

pub fn SystemOverhead() {
    match crate::any::<labctl_metrics::SystemOverhead>() { labctl_metrics::SystemOverhead { basis: _0, ms: _1 } => { let _: &labctl_metrics::OverheadBasis = _0; let _: &labctl_metrics::Bounds<f64> = _1; } }
}

pub fn SystemRun() {
    match crate::any::<labctl_metrics::SystemRun>() { labctl_metrics::SystemRun { quorum: _0, followers: _1, n: _2, mean_ms: _3, predicted_mean_ms: _4, latency: _5, no_interval: _6, predicted: _7, own_cost: _8, throughput_per_s: _9, stale_at_ack: _10, behind_at_last_ack: _11, verdict: _12, pairs: _13, diverged: _14, lost: _15, would_be_lost: _16, lost_with_leader: _17 } => { let _: &u32 = _0; let _: &u32 = _1; let _: &u64 = _2; let _: &Option<f64> = _3; let _: &Option<f64> = _4; let _: &labctl_metrics::Known<labctl_metrics::SystemLatency> = _5; let _: &Option<String> = _6; let _: &Option<labctl_metrics::PredictedFigures> = _7; let _: &labctl_metrics::Known<labctl_metrics::SystemOverhead> = _8; let _: &labctl_metrics::Known<f64> = _9; let _: &labctl_metrics::Known<labctl_metrics::Bounds<f64>> = _10; let _: &labctl_metrics::Known<u64> = _11; let _: &labctl_metrics::Verdict = _12; let _: &u64 = _13; let _: &Option<u64> = _14; let _: &Option<labctl_metrics::Bounds<u64>> = _15; let _: &labctl_metrics::Known<labctl_metrics::Bounds<f64>> = _16; let _: &labctl_metrics::Known<labctl_metrics::LossAtLeaderDeath> = _17; } }
}

pub fn TailShape() {
    match crate::any::<labctl_metrics::TailShape>() { labctl_metrics::TailShape { quorum: _0, median_ms: _1, p95_ms: _2, p99_ms: _3, median_to_p95: _4, median_to_p95_low: _5, median_to_p95_high: _6, n: _7, is_dependent: _8, p99_to_median: _9 } => { let _: &u32 = _0; let _: &f64 = _1; let _: &f64 = _2; let _: &f64 = _3; let _: &f64 = _4; let _: &Option<f64> = _5; let _: &Option<f64> = _6; let _: &u64 = _7; let _: &bool = _8; let _: &f64 = _9; } }
}

pub fn Throughput() {
    match crate::any::<labctl_metrics::Throughput>() { labctl_metrics::Throughput { experiment: _0, system: _1, version: _2, quorum: _3, followers: _4, concurrency: _5, keys: _6, writes: _7, rounds_per_s: _8, median_per_s: _9, latency_ms: _10, not_acknowledged: _11, rounds_with_gaps: _12, in_turn: _13, .. } => { let _: &labctl_core::config::ExperimentName = _0; let _: &String = _1; let _: &Option<String> = _2; let _: &u32 = _3; let _: &u32 = _4; let _: &u32 = _5; let _: &u32 = _6; let _: &u32 = _7; let _: &Vec<f64> = _8; let _: &f64 = _9; let _: &f64 = _10; let _: &u64 = _11; let _: &u32 = _12; let _: &Option<bool> = _13; } }
    let _: fn(&'static labctl_metrics::Throughput) -> (u32,u32,u32,) = labctl_metrics::Throughput::load;
}

pub fn UnmetGuarantee() {
    match crate::any::<labctl_metrics::UnmetGuarantee>() { labctl_metrics::UnmetGuarantee { quorum: _0, read_quorum: _1, result: _2 } => { let _: &u32 = _0; let _: &u32 = _1; let _: &labctl_history::GuaranteeResult = _2; } }
    let _: fn(&'static labctl_core::data::RunData) -> Vec<labctl_metrics::UnmetGuarantee> = labctl_metrics::UnmetGuarantee::find;
}

pub fn Verdict() {
    match crate::any::<labctl_metrics::Verdict>() { labctl_metrics::Verdict::Consistent => (), labctl_metrics::Verdict::Inconsistent => (), labctl_metrics::Verdict::Unknown => (), }
}

pub fn Visibility() {
    match crate::any::<labctl_metrics::Visibility>() { labctl_metrics::Visibility { stale_at_ack: _0, p50: _1, p90: _2, p99: _3, p999: _4 } => { let _: &labctl_metrics::Probability = _0; let _: &Option<labctl_metrics::VisibleAfter> = _1; let _: &Option<labctl_metrics::VisibleAfter> = _2; let _: &Option<labctl_metrics::VisibleAfter> = _3; let _: &Option<labctl_metrics::VisibleAfter> = _4; } }
}

pub fn VisibleAfter() {
    match crate::any::<labctl_metrics::VisibleAfter>() { labctl_metrics::VisibleAfter { ms: _0, interval_ms: _1 } => { let _: &Option<f64> = _0; let _: &labctl_metrics::Interval = _1; } }
}

pub fn WarmUp() {
    match crate::any::<labctl_metrics::WarmUp>() { labctl_metrics::WarmUp { n: _0, p50_ms: _1, rest_p50_ms: _2 } => { let _: &u64 = _0; let _: &f64 = _1; let _: &f64 = _2; } }
}

pub fn Withheld() {
    let _: fn(&'static labctl_core::data::RunData) -> Vec<labctl_metrics::Withheld> = labctl_metrics::Withheld::all;
    let _: fn(&'static labctl_metrics::Withheld) -> labctl_metrics::Need = labctl_metrics::Withheld::need;
    let _: fn(&'static labctl_core::data::RunData, &'static [labctl_metrics::Need]) -> Option<labctl_metrics::Withheld> = labctl_metrics::Withheld::of;
}

pub fn WriteOverhead() {
    match crate::any::<labctl_metrics::WriteOverhead>() { labctl_metrics::WriteOverhead { write: _0, start_us: _1, injected_us: _2, overhead_us: _3 } => { let _: &labctl_core::model::WriteId = _0; let _: &labctl_core::model::Micros = _1; let _: &labctl_core::model::TimeSpan = _2; let _: &labctl_core::model::Micros = _3; } }
}

pub fn WriteTimeline() {
    match crate::any::<labctl_metrics::WriteTimeline>() { labctl_metrics::WriteTimeline { quorum: _0, exemplar: _1, write: _2, key: _3, version: _4, latency_ms: _5, quorum_ms: _6, followers: _7 } => { let _: &u32 = _0; let _: &labctl_metrics::Exemplar = _1; let _: &labctl_core::model::WriteId = _2; let _: &String = _3; let _: &Option<labctl_core::model::Version> = _4; let _: &f64 = _5; let _: &Option<f64> = _6; let _: &Vec<labctl_metrics::FollowerLeg> = _7; } }
}

pub fn can_be_replaced() {
    let _: fn(&'static labctl_core::data::Manifest) -> bool = labctl_metrics::can_be_replaced;
}

pub fn chance() {
    let _: fn(u64, u64) -> Option<(f64,labctl_metrics::Interval,)> = labctl_metrics::chance;
}

pub fn claims() {
    let _: fn(&'static labctl_metrics::ExperimentFigures, &'static [labctl_metrics::ExperimentFigures]) -> Vec<labctl_metrics::Claim> = labctl_metrics::claims;
}

pub fn compare() {
    let _: fn(&'static [labctl_core::data::RunData], &'static [labctl_core::data::RunData]) -> Option<labctl_metrics::Comparison> = labctl_metrics::compare;
}

pub fn decisive() {
    let _: fn(&'static [labctl_metrics::JudgedLimit]) -> Option<&'static labctl_metrics::JudgedLimit> = labctl_metrics::decisive;
}

pub fn diagnose() {
    let _: fn(&'static labctl_core::config::Experiment, &'static [labctl_metrics::LeaderEvidence]) -> Vec<labctl_metrics::Diagnosis> = labctl_metrics::diagnose;
}

pub fn faults_left_out() {
    let _: fn(&'static labctl_core::data::RunData) -> Vec<String> = labctl_metrics::faults_left_out;
}

pub fn in_three_digits() {
    let _: fn(f64) -> String = labctl_metrics::in_three_digits;
}

pub fn is_enough() {
    let _: fn(u64, f64) -> bool = labctl_metrics::is_enough;
}

pub fn is_gone() {
    let _: fn(&'static labctl_core::data::RunData, labctl_core::model::NodeId) -> bool = labctl_metrics::is_gone;
}

pub fn judge() {
    let _: fn(&'static labctl_core::config::Expect, &'static labctl_metrics::LimitFacts) -> Vec<labctl_metrics::JudgedLimit> = labctl_metrics::judge;
}

pub fn judge_for() {
    let _: fn(&'static labctl_core::config::Expect, &'static labctl_metrics::LimitFacts, &'static labctl_metrics::FailureContext<'static>) -> Vec<labctl_metrics::JudgedLimit> = labctl_metrics::judge_for;
}

pub fn keeps_order() {
    let _: fn(&'static labctl_core::config::Experiment) -> bool = labctl_metrics::keeps_order;
}

pub fn latency_mismatch() {
    let _: fn(&'static [labctl_metrics::LeaderEvidence]) -> Option<labctl_metrics::Symptom> = labctl_metrics::latency_mismatch;
}

pub fn ok_latencies() {
    let _: fn(&'static labctl_core::data::RunData) -> labctl_metrics::Sample = labctl_metrics::ok_latencies;
}

pub fn paired() {
    let _: fn(&'static [labctl_metrics::Pairable], &'static _) -> Vec<labctl_metrics::Paired> = labctl_metrics::paired;
}

pub fn predicted_visible_ms() {
    let _: fn(&'static labctl_core::config::Experiment, labctl_core::model::Quorum, f64) -> Option<f64> = labctl_metrics::predicted_visible_ms;
}

pub fn quantile_ranks() {
    let _: fn(usize, f64) -> (Option<usize>,Option<usize>,) = labctl_metrics::quantile_ranks;
}

pub fn write_lives() {
    let _: fn(&'static labctl_metrics::ReplicationHistory<'static>) -> Vec<labctl_metrics::WriteTimeline> = labctl_metrics::write_lives;
}

pub fn write_overheads() {
    let _: fn(&'static labctl_core::data::RunData) -> Vec<labctl_metrics::WriteOverhead> = labctl_metrics::write_overheads;
}
