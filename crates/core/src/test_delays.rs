//! The delays with which the integration tests run, and which the report states.

use serde_json::Value;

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
    /// The test's delays are uniform between 0 and this value, as far as labctl can set them.
    pub fn max_delay_ms(self, experiment: &Experiment) -> u32 {
        let longest_ms = experiment.network.delay.upper_bound_ms().unwrap_or_default() as u32;
        match self {
            _ if experiment.system.kind.as_str() == SystemName::LABNODE => LABNODE_DELAY_MS,
            Self::NotLate | Self::ImpossibleQuorum => SHORT_DELAY_MS,
            _ => longest_ms.clamp(SHORT_DELAY_MS, LONG_DELAY_MS),
        }
    }

    /// The delay that labctl sets in this test, in ms, such as `0 to 200` or `up to 200`. `None` if the nodes add their
    /// own delays and the mapping does not pass the maximum.
    pub fn delay_in_words(self, experiment: &Experiment) -> Option<String> {
        let max_ms = self.max_delay_ms(experiment);
        if !sets_bound(experiment, "max") {
            None
        } else if Self::sets_min_delay(experiment) {
            Some(format!("0 to {max_ms}"))
        } else {
            Some(format!("up to {max_ms}"))
        }
    }

    /// Whether labctl sets the minimum of the tests' delays.
    pub fn sets_min_delay(experiment: &Experiment) -> bool {
        sets_bound(experiment, "min")
    }
}

/// Whether labctl sets the `min` or `max` delay. A user's nodes that add their own delays need a placeholder for it.
fn sets_bound(experiment: &Experiment, bound: &str) -> bool {
    let mapping: Value = experiment.system.settings.parse().unwrap_or_default();
    // `{{` is a literal brace.
    let templates = format!("{} {}", mapping["environment"], mapping["start"]["command"]).replace("{{", "");
    mapping["delays"] != "own"
        || ["ms", "s"].iter().any(|unit| templates.contains(&format!("{{{bound}_delay_{unit}}}")))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::config::SystemSettings;

    #[test]
    fn only_the_bounds_that_labctl_sets_are_stated() {
        let mut experiment = Experiment::default();
        assert_eq!(IntegrationTest::NotLate.delay_in_words(&experiment).as_deref(), Some("0 to 50"));
        experiment.system.kind = "http".to_owned().try_into().unwrap();
        for (delays, variable, argument, expected) in [
            ("proxies", "", "", Some("0 to 200")),
            ("own", "{min_delay_ms}..{max_delay_ms}", "", Some("0 to 200")),
            ("own", "{max_delay_s}", "--min={min_delay_s}", Some("0 to 200")),
            ("own", "", "{max_delay_ms}", Some("up to 200")),
            ("own", "{{{max_delay_s}}}", "", Some("up to 200")),
            ("own", "{min_delay_ms}", "", None),
            ("own", "{{max_delay_ms}}", "", None),
            ("own", "1000", "", None),
        ] {
            let start = json!({ "command": ["node", argument] });
            let mapping = json!({ "delays": delays, "environment": { "DELAY": variable }, "start": start });
            experiment.system.settings = SystemSettings::of(&mapping);
            assert_eq!(IntegrationTest::NotLate.delay_in_words(&experiment).as_deref(), expected, "{mapping}");
        }
    }
}
