//! An experiment's findings over all rounds. Every verdict in the terminal, the report and the hypotheses is rendered
//! from them.
//!
//! There is one [`LatencyTrend`] per experiment, and one [`Convergence`] and one [`WriteFailures`] per quorum.
//! [`Spacing`] has the measurements that explain why followers matched without a guarantee.
//!
//! A cause is named only if it predicts the data. [`LatencyFit`] and [`DivergenceFit`] are the results of these tests.
//! [`Verdicts`] combines the findings into the answers to the lab's questions.

mod convergence;
mod divergence_fit;
mod failures;
#[cfg(test)]
mod fit_tests;
mod latency_fit;
mod spacing;
#[cfg(test)]
mod tests;
mod trend;
mod verdicts;

pub use convergence::{Convergence, ConvergenceState, DivergentValues, MissingEvidence};
pub use divergence_fit::{DivergenceFit, LastWrites};
pub use failures::{FailureCause, WriteFailures};
pub use latency_fit::{FitVerdict, LatencyCause, LatencyFit, ThroughputLimit};
pub use spacing::Spacing;
pub use trend::LatencyTrend;
pub use verdicts::{ConsistencyVerdict, FullQuorumVerdict, LatencyVerdict, Verdicts};
