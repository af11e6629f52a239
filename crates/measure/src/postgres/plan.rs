//! Finds the smallest change after which a PostgreSQL cluster meets the limits.
//!
//! Each candidate is a changed copy of the description, and must pass the same audit as the current setting.

use labctl_advice::{Advice, Question, conditions};
use labctl_core::model::store::Instructions;
use labctl_metrics::LimitVerdict;

use super::audit::Scope;
use super::description::{Sender, ServerSettings, is_asynchronous};
use super::names::{WILDCARD, any_of};
use super::patroni::{PatroniMode, patroni_mode};
use super::steps::{self, PatroniChange};
use crate::advisor::{Advisor, Plan};
use crate::current::{Audit, Current, failures, working_replicas};
use crate::measurement::Measurement;

impl Advisor for Scope {
    fn narrow(&self, measurement: &Measurement, question: &mut Question) {
        self.remove_unusable_replicas(measurement, question);
    }

    fn audit(&self, measurement: &Measurement, question: &Question) -> Audit {
        self.check(measurement, question)
    }

    fn plan(&self, measurement: &Measurement, question: &Question, advice: &Advice) -> Option<Plan> {
        plan(self, measurement, question, advice)
    }

    fn current_setting(&self, _measurement: &Measurement) -> String {
        self.description.settings.names_setting()
    }
}

fn plan(scope: &Scope, measurement: &Measurement, question: &Question, advice: &Advice) -> Option<Plan> {
    let before = &scope.description.settings;
    let mode = patroni_mode(before);
    let mut wanted = scope.clone();
    if failures(question) > 0 {
        make_commits_synchronous(&mut wanted.description.settings);
    }

    let same_names = (mode != Some(PatroniMode::Bypassed)).then(|| before.standby_names.value.clone());
    for (value, is_same) in
        same_names.map(|value| (value, true)).into_iter().chain(new_values(scope, measurement, question))
    {
        wanted.description.settings.standby_names.value = value;
        let audit = wanted.audit(measurement, question);
        let result = Current::new(measurement, question, &audit);
        if !result.passes() || (!is_same && result.row.quorum == 0) {
            continue;
        }
        let after = &wanted.description.settings;
        let mut instructions = match mode {
            _ if is_same && after == before => return None,
            Some(mode) => {
                let change = (!is_same).then(|| patroni_change(scope, question, advice, mode, result.row.quorum));
                steps::for_patroni(before, after, change)
            }
            None => steps::for_server(&scope.description, &wanted.description),
        };
        if result.row.quorum > 0 {
            let voters = working_replicas(question, &audit.policy.candidates);
            instructions.conditions.extend(conditions(question, &voters, &result.row));
        }
        instructions
            .conditions
            .extend(audit.policy.unmeasured.map(|reason| format!("Real writes can be slower: {reason}.")));
        if before.default_level().is_none() {
            let caveat = "This assumes that the server's synchronous_commit is on. Measure again without the override that hides it.";
            instructions.conditions.push(caveat.to_owned());
        }
        return Some(Plan { quorum: result.row.quorum, instructions });
    }
    without_names(question, advice)
}

fn make_commits_synchronous(settings: &mut ServerSettings) {
    let weak: Vec<_> = settings.weak_overrides().cloned().collect();
    // `ALTER ROLE ALL` hides the server's value, so removing it could expose another weak one.
    settings.overrides.retain(|entry| entry.is_global() || !weak.contains(entry));
    if settings.default_level().is_some_and(is_asynchronous) {
        match settings.overrides.iter_mut().find(|entry| entry.is_global()) {
            Some(global) => global.level = "on".to_owned(),
            None => settings.commit.value = "on".to_owned(),
        }
    }
}

/// The values to try: first with the present names, and then with every other suitable standby added.
fn new_values(scope: &Scope, measurement: &Measurement, question: &Question) -> Vec<(String, bool)> {
    let (description, voters) = (&scope.description, question.voters());
    let is_managed = patroni_mode(&description.settings).is_some();
    let mut kept = if is_managed { Vec::new() } else { description.settings.list().names };
    kept.retain(|name| keeps_name(scope, measurement, question, name));

    let mut extended = kept.clone();
    for name in voters.iter().filter_map(|voter| voter.server_name.as_ref()) {
        if !kept.iter().any(|kept| kept == WILDCARD || kept.eq_ignore_ascii_case(name)) {
            extended.push(name.clone());
        }
    }
    let mut lists = vec![kept, extended];
    lists.dedup();
    lists.retain(|names| !names.is_empty());
    let quorums = 1..=description.senders.len() as u32;
    lists.iter().flat_map(|names| quorums.clone().map(|quorum| (any_of(quorum, names), false))).collect()
}

/// Absent standbys and named archivers stay, because someone put them there on purpose.
fn keeps_name(scope: &Scope, measurement: &Measurement, question: &Question, name: &str) -> bool {
    let mut senders = scope.description.senders.iter().filter(|sender| sender.can_confirm);
    if name == WILDCARD {
        return senders.all(|sender| is_voter(question, sender) || measurement.is_down(&sender.id));
    }
    let is_in_leader_zone = senders.any(|sender| {
        sender.name.eq_ignore_ascii_case(name)
            && question.replicas.iter().any(|replica| replica.label == sender.label)
            && !is_voter(question, sender)
    });
    !is_in_leader_zone && !scope.excludes_name(name)
}

fn is_voter(question: &Question, sender: &Sender) -> bool {
    question.voters().iter().any(|voter| voter.label == sender.label)
}

fn patroni_change(
    scope: &Scope,
    question: &Question,
    advice: &Advice,
    mode: PatroniMode,
    quorum: u32,
) -> PatroniChange {
    // Outside quorum mode, Patroni may choose the slowest standby, whose latency is that of the highest W.
    let mut slowest = advice.rows.last().into_iter().flat_map(|row| &row.limits);
    let any_choice_passes =
        slowest.all(|limit| limit.limit.starts_with("survive") || limit.verdict == LimitVerdict::Passes);
    let unsuitable = scope.description.senders.iter().filter(|sender| {
        let is_member = sender.is_standby || scope.excludes_name(&sender.name);
        is_member && !is_voter(question, sender)
    });
    PatroniChange {
        from: mode,
        uses_quorum_mode: mode == PatroniMode::Quorum || !any_choice_passes,
        quorum,
        unsuitable: unsuitable.map(|sender| sender.label.clone()).collect(),
    }
}

/// The advice if some W would meet the limits, but the standbys cannot be told apart by name.
fn without_names(question: &Question, advice: &Advice) -> Option<Plan> {
    let (quorum, general) = advice.quorum.zip(advice.instructions.clone())?;
    if question.voters().iter().any(|voter| voter.server_name.is_none()) {
        return Some(Plan { quorum, instructions: general });
    }
    let caveat =
        "The present names do not allow this W. Check the clients that they match, and measure again for the steps.";
    let instructions =
        Instructions { setting: general.setting, conditions: vec![caveat.to_owned()], ..Instructions::default() };
    Some(Plan { quorum, instructions })
}
