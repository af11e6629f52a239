//! Interprets `synchronous_standby_names` and `synchronous_commit`.
//!
//! See <https://www.postgresql.org/docs/current/runtime-config-replication.html#GUC-SYNCHRONOUS-STANDBY-NAMES>.

use crate::measurement::Policy;

/// A replication client, which need not be a standby.
pub(super) struct Sender {
    pub(super) label: String,
    pub(super) name: String,
    pub(super) is_standby: bool,
    /// The server's `sync_priority`, or `None` if this client cannot confirm a commit.
    pub(super) priority: Option<u32>,
    /// Whether `FIRST` keeps this client in reserve.
    pub(super) is_potential: bool,
}

pub(super) fn policy(standby_names: &str, commit_level: &str, senders: &[Sender]) -> Policy {
    let quoted = standby_names.replace('\'', "''");
    let mut policy = Policy {
        setting: format!("synchronous_standby_names = '{quoted}', synchronous_commit = {commit_level}"),
        ..Policy::default()
    };
    apply_commit_level(&mut policy, commit_level);
    let list = StandbyNames::parse(standby_names);
    if policy.prerequisite.is_some() || list.quorum == 0 {
        return Policy { unmeasured: None, ..policy };
    }

    (policy.quorum, policy.by_priority) = (list.quorum, list.by_priority);
    let mut eligible: Vec<&Sender> = senders.iter().filter(|sender| sender.priority.is_some()).collect();
    eligible.sort_by_key(|sender| (sender.priority, sender.is_potential));
    for Sender { label, is_standby, .. } in &eligible {
        if *is_standby {
            policy.candidates.push(label.clone());
        } else {
            policy.quorum = policy.quorum.saturating_sub(1);
            policy
                .warnings
                .push(format!("{label} can confirm a commit in place of a standby, but cannot be promoted."));
            policy.unmeasured = Some(format!("commits may wait for {label}, which was not measured"));
        }
    }
    for name in list.names.iter().filter(|name| *name != "*") {
        if !eligible.iter().any(|sender| sender.name.eq_ignore_ascii_case(name)) {
            policy.warnings.push(format!("The setting names {name}, but no standby with that name is streaming."));
        }
    }
    policy
}

fn apply_commit_level(policy: &mut Policy, level: &str) {
    match level {
        "off" | "local" => {
            policy
                .warnings
                .push(format!("With synchronous_commit = {level}, commits ignore synchronous_standby_names."));
            policy.prerequisite =
                Some(["on", level].map(|level| format!("ALTER SYSTEM SET synchronous_commit = {level};")));
        }
        "remote_write" => policy.warnings.push(
            "With remote_write, a standby confirms a commit before flushing it to disk, so a power failure on all \
             nodes can lose the standby's copy. The estimates include the flush."
                .to_owned(),
        ),
        "remote_apply" => {
            policy.unmeasured = Some("remote_apply also waits for WAL replay, which was not measured".to_owned());
            policy.latency_caveat =
                Some("The estimates assume synchronous_commit = on; remote_apply can be much slower.".to_owned());
        }
        _ => {}
    }
}

#[derive(Debug, PartialEq)]
struct StandbyNames {
    quorum: u32,
    by_priority: bool,
    names: Vec<String>,
}

impl StandbyNames {
    /// Parses `ANY k (...)`, `[FIRST] k (...)` or a bare list. The server has already checked the syntax.
    fn parse(text: &str) -> Self {
        let Some((method, list)) = text.split_once('(').filter(|(method, _)| !method.contains('"')) else {
            let names = split_names(text);
            return Self { quorum: u32::from(!names.is_empty()), by_priority: true, names };
        };
        Self {
            quorum: method.trim_matches(|c: char| !c.is_ascii_digit()).parse().unwrap_or(0),
            by_priority: !method.to_ascii_lowercase().contains("any"),
            names: split_names(list),
        }
    }
}

fn split_names(list: &str) -> Vec<String> {
    let mut is_quoted = false;
    let words = list.split(|c: char| {
        is_quoted ^= c == '"';
        !is_quoted && (c.is_whitespace() || matches!(c, ',' | ')'))
    });
    let unquote = |word: &str| {
        word.strip_prefix('"').and_then(|word| word.strip_suffix('"')).unwrap_or(word).replace("\"\"", "\"")
    };
    words.filter(|word| !word.is_empty()).map(unquote).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remote_apply_qualifies_the_estimates_even_without_a_current_quorum() {
        assert!(policy("", "remote_apply", &[]).latency_caveat.is_some());
        assert_eq!(policy("", "on", &[]).latency_caveat, None);
    }

    #[test]
    fn every_form_of_the_setting_is_parsed() {
        for (text, quorum, by_priority, names) in [
            ("", 0, true, &[][..]),
            ("*", 1, true, &["*"]),
            ("2", 1, true, &["2"]),
            ("germany, b", 1, true, &["germany", "b"]),
            ("2(a,b)", 2, true, &["a", "b"]),
            ("First 1 ( germany )", 1, true, &["germany"]),
            ("any\t12 (*)", 12, false, &["*"]),
            (r#""any 2 (a)", "b, ""c""""#, 1, true, &["any 2 (a)", "b, \"c\""]),
        ] {
            let names = names.iter().map(ToString::to_string).collect();
            assert_eq!(StandbyNames::parse(text), StandbyNames { quorum, by_priority, names }, "{text}");
        }
    }
}
