//! Computes latency, consistency, staleness and durability metrics from recorded runs.
//!
//! Start with [`ExperimentAnalysis`], which holds every result of a report. Each run is first reduced to a [`RunAnalysis`],
//! so that only one is in memory at a time. Those are combined into findings, and into one
//! [`SummaryRow`] per write quorum. Each result of a row is [`Sourced`]: measured, estimated, documented or unavailable.
//!
//! [`Latency`] and [`Overhead`] describe write latency, and [`Prediction`] gives its theoretical value.
//! [`RunConsistency`] compares the followers with the leader. [`Lag`] and [`Staleness`] describe how far behind the
//! followers are. [`Durability`] estimates the writes that a leader failure would lose, while [`FailoverFigures`] and
//! [`Survival`] count actual losses. [`diagnose`] and [`compare`] draw conclusions across runs.
//!
//! A *copy* is one write as replicated to one follower. Its arrival time is exact if the system has a trace, and is
//! otherwise bounded by polling the follower. Metrics based on arrivals are therefore [`Bounds`], which coincide when
//! the value is exact.
//!
//! All functions are pure and deterministic. Inputs are in integer microseconds and results are in milliseconds, unless
//! a name says otherwise. A metric that cannot be computed is `None`, never NaN.
//!
//! This crate is internal to labctl, and its interface may change in any release.

mod analysis;
mod arrivals;
mod claims;
mod client_reads;
mod comparison;
mod consistency;
mod copies;
mod diagnosis;
mod early;
mod evidence;
mod faults;
mod figures;
mod findings;
mod forgetful;
mod latency;
mod limits;
mod loss;
pub mod metric;
mod prediction;
mod rounds;
mod run;
mod staleness;
mod statistics;

#[cfg(test)]
mod fixture;
#[cfg(test)]
mod tests;

pub use analysis::{
    AnalyzedRuns, Attribution, Causes, ComparedExperiment, ComparedRun, ExperimentAnalysis, FollowerOrder,
    LatencySummary, MatchCause, MeasuredFacts, Origin, Outlook, Sourced, SummaryRow, decline,
};
pub use arrivals::ArrivalFigures;
pub use claims::{
    Claim, ClaimEvidence, ClaimFinding, ClaimKind, Counterexample, Grounds, LatencyStep, MatchDoubt, OrderingCost,
    QuorumDivergence, QuorumOutcome, TailObstacle, TailShape, tail_narrows,
};
pub use client_reads::{ClientReads, UnmetGuarantee};
pub use comparison::before::{BeforeAfter, DivergenceChange, QuorumChange, Significance, lab_sample, sample_of};
pub use comparison::conditions::{Concern, ConditionDifference, DifferingCondition};
pub use comparison::data_sets::{Comparison, PairAgreement, PairDisagreement, RunComparison, Shift, compare};
pub use comparison::paired::{Pairable, Paired, paired};
pub use comparison::systems::{
    ComparedSystem, Known, LossAtLeaderDeath, OverheadBasis, SideBySide, SystemLatency, SystemOverhead, SystemRun,
    Throughput,
};
pub use consistency::{
    Cause, CauseCounts, Cell, CellState, Consistency, Counts, FollowerConsistency, Mechanism, Moment, RunConsistency,
    Verdict, can_be_replaced,
};
pub use copies::{ReplicationHistory, is_gone};
pub use diagnosis::{Diagnosis, LeaderDefect, LeaderEvidence, Symptom, diagnose};
pub use early::EarlyFollower;
pub use evidence::{Need, NothingWritten, Withheld};
pub use faults::{AffectedWrites, FaultFigures, FaultPeriod, LostCopies, RecoveredFollower, Spread, faults_left_out};
pub use figures::{CostPerAck, ExperimentFigures};
pub use findings::{
    ConsistencyVerdict, Convergence, ConvergenceState, DivergenceFit, DivergentValues, FailureCause, FitVerdict,
    FullQuorumVerdict, LastWrites, LatencyCause, LatencyFit, LatencyTrend, LatencyVerdict, MissingEvidence, Spacing,
    ThroughputLimit, Verdicts, WriteFailures,
};
pub use labctl_core::data::{Correlation, Exclusion, Usability};
pub use latency::change::{Direction, LatencyChange};
pub use latency::distortion::Distortion;
pub use latency::distribution::{Latency, ok_latencies};
pub use latency::open_loop::{LATE_MS, OpenLoop};
pub use latency::overhead::{
    CLIENT_BOUND, DriverCost, Load, MACHINE_SATURATED, Overhead, WarmUp, WriteOverhead, write_overheads,
};
pub use latency::pooled::PooledLatency;
pub(crate) use latency::samples::LatencySamples;
pub(crate) use latency::timeline::write_timelines;
pub use latency::timeline::{Exemplar, FollowerLeg, WriteTimeline};
pub use limits::{
    FailureContext, JudgedLimit, JudgedQuorums, LEAST_ROUNDS, LEAST_SAMPLES_FOR_P99, LatencyBounds, LatencyEvidence,
    LimitFacts, LimitKind, LimitVerdict, MeasuredWrites, QuorumChoice, decisive, in_three_digits, judge,
};
pub use loss::durability::{
    BreachedWrite, Durability, ExpectedLoss, Exposure, GuaranteeBreach, Loss, LossAtDeath, LossExpectation,
};
pub(crate) use loss::failover::keeps_order;
pub use loss::failover::{FailoverFigures, FailoverLoss, LeaderLoss, LostWrite, MissedByReaders, delivers_within};
pub use loss::survival::{GoneWrite, NodeSurvival, Survival};
pub use prediction::expected::{Expectation, Expected, SteadyLoad};
pub use prediction::theory::{
    MonteCarlo, NotPredicted, OrderStatistic, PredictedFigures, PredictedLag, Prediction, PredictionMethod, RunSpread,
    Simulated,
};
pub(crate) use rounds::AllRounds;
pub use run::excerpts::{
    ConsistencyReport, DistributionCurves, DistributionPoint, MomentReport, PlottedWrite, WriteSeries,
};
pub use run::{
    Depth, FaultReport, FinalValue, FinalValues, Listings, LossScope, LostWrites, Messages, OverheadReport, Race,
    RacingWrite, RunAnalysis, Summary, TracedWrite, guaranteed_from,
};
pub use staleness::lag::{Lag, LagFigures, PredictedLagFigures};
pub use staleness::polling::{LagEstimate, LagPoint, PollingResults};
pub use staleness::{
    Basis, Curve, CurvePoint, ModelLatency, ReadStaleness, Reader, SeenAt, StaleAtAck, Staleness, Visibility,
    VisibleAfter, is_enough, predicted_visible_ms,
};
pub use statistics::bounds::Bounds;
pub use statistics::descriptive::{
    Dependence, Difference, Interval, Mean, Quantile, Sample, Series, one_sided_ranks, quantile_ranks,
};
pub use statistics::proportion::{Probability, chance};
