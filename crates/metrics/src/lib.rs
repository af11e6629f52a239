//! What the raw facts of a run say. Every function here is pure: the same data give the
//! same figures, in the same order, on any machine.
//!
//! Times come in as integer microseconds and go out as milliseconds. A figure that the data
//! cannot give is `None`, never NaN and never a guess.

mod bounds;
mod chance;
mod claims;
mod compare;
mod conditions;
mod consistency;
mod copies;
mod diagnosis;
mod durability;
mod early;
mod expected;
mod failover;
mod faults;
mod figures;
mod lag;
mod latency;
mod limits;
mod load;
mod need;
mod open_loop;
mod outside;
mod paired;
mod run_figures;
mod side_by_side;
mod staleness;
mod stats;
mod survival;
mod theory;
mod timeline;

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod fixture;
#[cfg(test)]
mod tests;

pub use bounds::Bounds;
pub use chance::{Chance, chance};
pub use claims::{Claim, ClaimFinding, Counterexample, Divergence, Evidence, Step, TailShape, claims};
pub use compare::{Comparison, PairAgreement, PairDisagreement, RunComparison, Shift, compare};
pub use conditions::{Concern, ConditionDifference, DifferingCondition};
pub use consistency::{
    Cause, Cell, CellState, Consistency, Counts, FollowerConsistency, Mechanism, Moment, Overtaking, RacingCopy,
    RunConsistency, Verdict, can_be_replaced,
};
pub use copies::{Account, is_gone};
pub use diagnosis::{Diagnosis, LeaderDefect, LeaderEvidence, Sign, diagnose};
pub use durability::{
    BreachedWrite, Durability, ExpectedLoss, Exposure, GuaranteeBreach, Loss, LossAtDeath, LossExpectation,
};
pub use early::EarlyFollower;
pub use expected::{Expectation, Expected, SteadyLoad};
pub use failover::{FailoverFigures, FailoverLoss, LeaderLoss, LostWrite, MissedByReaders, keeps_order};
pub use faults::{FaultFigures, LostCopies, Met, Returned, Spell, Spread, faults_left_out};
pub use figures::{CostPerAck, ExperimentFigures};
pub use lag::{Lag, LagFigures, PredictedLagFigures};
pub use latency::{Latency, ok_latencies};
pub use limits::{
    AskedNetwork, JudgedLimit, JudgedQuorums, LEAST_ROUNDS, LEAST_SAMPLES_FOR_P99, LimitFacts, LimitVerdict,
    PredictedQuorum, QuorumChoice, RoundTime, decisive, in_three_digits, judge,
};
pub use load::{CLIENT_BOUND, DriverCost, Load, MACHINE_SATURATED, Overhead, WarmUp, WriteOverhead, write_overheads};
pub use need::{Need, NothingWritten, Withheld};
pub use open_loop::{LATE_MS, OpenLoop};
pub use outside::{LagEstimate, LagPoint, Outside};
pub use paired::{Pairable, Paired, paired};
pub use run_figures::{ArrivalFigures, RunFigures, Summary};
pub use side_by_side::{
    ComparedSystem, Known, LossAtLeaderDeath, MIN_WRITES, OwnCost, OwnCostBasis, SideBySide, SystemLatency, SystemRun,
    Throughput,
};
pub use staleness::{
    Basis, Curve, CurvePoint, ModelLatency, ReadStaleness, Reader, SeenAt, StaleAtAck, Staleness, Visibility,
    VisibleAfter, is_enough, predicted_visible_ms,
};
pub use stats::{Dependence, Difference, Interval, Mean, Quantile, Sample, Series, quantile_ranks};
pub use survival::{GoneWrite, NodeSurvival, Survival};
pub use theory::{
    MonteCarlo, NotPredicted, OrderStatistic, PredictedFigures, PredictedLag, Prediction, PredictionMethod, RunSpread,
    Simulated,
};
pub use timeline::{Exemplar, FollowerLeg, WriteLife, write_lives};
