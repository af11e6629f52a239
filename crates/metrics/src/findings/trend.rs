//! How mean latency depends on W.

use crate::latency::change::{Direction, LatencyChange};

/// Steps are similar if each is within this fraction of their average.
const STEP_TOLERANCE: f64 = 0.5;

/// The finding on latency. The whole range decides whether latency rises, so one flat or noisy step does not.
#[derive(Debug, Clone, PartialEq)]
pub struct LatencyTrend {
    /// The change from the lowest to the highest W that can be compared.
    pub whole: LatencyChange,
    /// The change from each such W to the next.
    pub steps: Vec<LatencyChange>,
}

impl LatencyTrend {
    pub fn rises(&self) -> bool {
        self.whole.direction == Direction::Rise
    }

    /// The latency added per acknowledgement. `None` unless latency rises and the steps are known to be similar.
    pub fn slope_ms(&self) -> Option<f64> {
        let slope_ms = self.whole.per_acknowledgement_ms();
        let hides_steps = self.steps.len() == 1 && self.whole.to - self.whole.from > 1;
        let is_even =
            self.steps.iter().all(|step| (step.per_acknowledgement_ms() - slope_ms).abs() <= slope_ms * STEP_TOLERANCE);
        if self.rises() && is_even && !hides_steps { Some(slope_ms) } else { None }
    }
}

impl LatencyChange {
    fn per_acknowledgement_ms(&self) -> f64 {
        self.rise.value_ms / f64::from(self.to - self.from)
    }
}
