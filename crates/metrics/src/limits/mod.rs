//! Checks each write quorum against the limits of an experiment. A measurement always overrides a guarantee or a model.

mod check;
mod facts;
mod latency;
mod survival;
#[cfg(test)]
mod tests;
mod verdict;
mod writes;

pub use check::{LimitKind, judge};
pub use facts::{FailureContext, LatencyBounds, LatencyEvidence, LimitFacts};
pub use latency::{LEAST_SAMPLES_FOR_P99, in_three_digits};
pub use verdict::{JudgedLimit, JudgedQuorums, LimitVerdict, QuorumChoice, decisive};
pub(crate) use writes::RoundWrites;
pub use writes::{LEAST_ROUNDS, MeasuredWrites};
