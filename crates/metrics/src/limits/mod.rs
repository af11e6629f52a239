//! Checks each write quorum against the limits of an experiment. A measurement always overrides a guarantee or a model.

mod check;
mod facts;
mod latency;
mod survival;
#[cfg(test)]
mod tests;
mod verdict;

pub use check::{LimitKind, judge};
pub use facts::{FailureContext, LimitFacts, RoundTime};
pub use latency::{LEAST_ROUNDS, LEAST_SAMPLES_FOR_P99, in_three_digits};
pub use verdict::{JudgedLimit, JudgedQuorums, LimitVerdict, QuorumChoice, decisive};
