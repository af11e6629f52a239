//! The delays with which the integration tests run, and which the report states.

use crate::config::Experiment;
use crate::data::IntegrationTest;
use crate::model::SystemName;

/// The longest delay in the tests of labnode, which responds in well under a millisecond.
const LABNODE_DELAY_MS: u32 = 50;
/// A leader that waits for a paused follower can be recognized only if delays are far below its own timeout.
const SHORT_DELAY_MS: u32 = 200;
/// Cancelled replication shows only if delays exceed the time that a follower takes to respond, so the tests of
/// replication use the experiment's longest delay, up to this limit.
const LONG_DELAY_MS: u32 = 2_000;

impl IntegrationTest {
    /// The test's delays are uniform between 0 and this value.
    #[doc(hidden)]
    pub fn max_delay_ms(self, experiment: &Experiment) -> u32 {
        let longest_ms = experiment.network.delay.upper_bound_ms().unwrap_or_default() as u32;
        match self {
            _ if experiment.system.kind.as_str() == SystemName::LABNODE => LABNODE_DELAY_MS,
            Self::NotLate | Self::ImpossibleQuorum => SHORT_DELAY_MS,
            _ => longest_ms.clamp(SHORT_DELAY_MS, LONG_DELAY_MS),
        }
    }
}
