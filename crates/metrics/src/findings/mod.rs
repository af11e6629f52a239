//! An experiment's findings over all rounds. Every verdict in the terminal, the report and the hypotheses is rendered
//! from them.
//!
//! There is one [`LatencyTrend`] per experiment, and one [`Convergence`] and one [`WriteFailures`] per quorum.
//! [`Spacing`] has the measurements that explain why followers matched without a guarantee.

mod convergence;
mod failures;
mod spacing;
#[cfg(test)]
mod tests;
mod trend;

pub use convergence::{Convergence, ConvergenceState, MissingEvidence};
pub use failures::{FailureCause, WriteFailures};
pub use spacing::Spacing;
pub use trend::LatencyTrend;
