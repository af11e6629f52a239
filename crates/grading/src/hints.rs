//! Hints that need the results of several checks.

use labctl_core::config::{CheckName, SystemConfig};

use crate::mapping::setting;
use crate::rules::quorum::{NOT_EARLY, NOT_LATE};
use crate::rules::replication::{self, NEWEST_WRITE_RULE, NOTHING_ARRIVED};
use crate::verdict::{BrokenRule, CheckReport, CheckVerdict};

/// Replaces the hints that the other results contradict.
pub(crate) fn refine(checks: &mut [CheckReport], system: &SystemConfig) {
    let breaks = |rule| checks.iter().filter_map(CheckReport::failure).any(|broken| broken.rule == rule);
    let ignores_quorum = breaks(NOT_LATE) && breaks(NOT_EARLY);
    let loses_writes = breaks(replication::RULE);
    let replicates_at_higher_quorum = checks.iter().any(|check| check.check == CheckName::OwnCopies && check.passes());
    for check in checks {
        let CheckVerdict::Fails(BrokenRule { rule, usually: Some(hint), .. }) = &mut check.verdict else { continue };
        if ignores_quorum && [NOT_LATE, NOT_EARLY].contains(&rule.as_str()) {
            let source = quorum_variable(system).map(|name| format!(", which labctl passes in {name}"));
            *hint = format!(
                "the leader responds both too late and too early, so it may ignore W{}; otherwise, {hint}",
                source.unwrap_or_default()
            );
        } else if replicates_at_higher_quorum && hint == NOTHING_ARRIVED {
            "the leader replicates at a higher W but not at W = 1, so it probably counts itself in the quorum"
                .clone_into(hint);
        } else if loses_writes && rule == NEWEST_WRITE_RULE {
            *hint = format!("lost writes alone can cause this; if it remains once they are fixed, {hint}");
        }
    }
}

fn quorum_variable(system: &SystemConfig) -> Option<String> {
    let environment = setting(system, "/environment");
    environment.as_object()?.iter().find(|(_, value)| *value == "{quorum}").map(|(name, _)| name.clone())
}

#[cfg(test)]
mod tests {
    use labctl_core::config::SystemSettings;
    use serde_json::json;

    use super::*;
    use crate::CHECKS;
    use crate::finding::Finding;

    /// The refined hint of the first failure. Each failure is a check, its rule and its hint; all other checks pass.
    fn hint(failures: &[(CheckName, &str, &str)]) -> String {
        let mut checks: Vec<_> = CHECKS.iter().map(|check| check.report(CheckVerdict::Passes)).collect();
        for (name, rule, hint) in failures {
            checks[*name as usize].verdict = CheckVerdict::from(Finding::proven("sent", "got", *rule).hint(hint));
        }
        let settings = SystemSettings::of(&json!({ "environment": { "ROLE": "{role}", "ACKS": "{quorum}" } }));
        refine(&mut checks, &SystemConfig { settings, ..SystemConfig::default() });
        checks[failures[0].0 as usize].failure().unwrap().usually.clone().unwrap()
    }

    #[test]
    fn a_leader_that_is_both_late_and_early_is_pointed_to_the_quorum_variable() {
        let late = (CheckName::NotLate, NOT_LATE, "threads");
        assert_eq!(hint(&[late]), "threads");
        assert!(hint(&[late, (CheckName::NotEarly, NOT_EARLY, "")]).contains("ignore W, which labctl passes in ACKS"));
    }

    #[test]
    fn versions_are_not_blamed_while_writes_are_lost() {
        let divergent = (CheckName::OneKey, NEWEST_WRITE_RULE, "versions");
        assert_eq!(hint(&[divergent]), "versions");
        assert!(hint(&[divergent, (CheckName::Replication, replication::RULE, "")]).starts_with("lost writes alone"));
    }

    #[test]
    fn the_addresses_are_not_blamed_if_replication_works_at_a_higher_quorum() {
        let nothing = (CheckName::Replication, "rule", NOTHING_ARRIVED);
        assert!(hint(&[nothing]).contains("counts itself"));
        assert_eq!(hint(&[nothing, (CheckName::OwnCopies, "rule", "")]), NOTHING_ARRIVED);
    }
}
