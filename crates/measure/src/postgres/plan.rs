//! Finds the smallest change after which a PostgreSQL cluster meets the limits.
//!
//! Each candidate is a changed copy of the description, and must pass the same audit as the current setting.

use labctl_advice::{Advice, Question, conditions, row_lock_limit};
use labctl_core::model::store::Instructions;

use super::audit::Scope;
use super::description::{Description, Sender, ServerSettings, is_asynchronous};
use super::names::{WILDCARD, any_of};
use super::policy::untimed_replay;
use super::{patroni, steps};
use crate::advisor::{Advisor, Plan};
use crate::current::{Audit, Current, working_replicas};
use crate::fallback::Fallback;
use crate::measurement::Measurement;

impl Advisor for Scope {
    fn narrow(&self, measurement: &Measurement, question: &mut Question) {
        self.remove_unusable_replicas(measurement, question);
    }

    fn audit(&self, measurement: &Measurement, question: &Question) -> Audit {
        self.check(measurement, question)
    }

    fn untimed_wait(&self, _measurement: &Measurement) -> Option<String> {
        untimed_replay(&self.description.settings)
    }

    fn plan(&self, measurement: &Measurement, question: &Question, advice: &Advice) -> Option<Plan> {
        plan(self, measurement, question, advice)
    }

    fn objection(&self, question: &Question) -> Option<String> {
        let settings = &self.description.settings;
        if let Some(provider) = settings.provider() {
            return Some(format!(
                "{} chooses the standby to promote, so other names would protect nothing.",
                provider.name
            ));
        }
        patroni::slow_choices(settings.patroni.as_ref()?, question)
    }

    fn fallback(&self, question: &Question) -> Fallback {
        self.managed_fallback(question)
    }

    fn current_setting(&self, _measurement: &Measurement) -> String {
        self.description.settings.names_setting()
    }
}

fn plan(scope: &Scope, measurement: &Measurement, question: &Question, advice: &Advice) -> Option<Plan> {
    let before = &scope.description;
    let mut base = before.clone();
    if question.failures() > 0 {
        make_commits_synchronous(&mut base.settings);
    }
    for after in candidates(scope, base, measurement, question) {
        let audit = scope.with_description(after.clone()).audit(measurement, question);
        let result = Current::new(measurement, question, &audit);
        let keeps_names = after.settings.standby_names == before.settings.standby_names;
        if !result.passes() || (!keeps_names && result.row.quorum == 0) {
            continue;
        }
        if after == *before {
            return None;
        }
        let mut instructions = instructions(before, &after)?;
        instructions.conditions.extend(row_lock_limit(question.store, &result.row));
        if result.row.quorum > 0 && audit.fallback == Fallback::None {
            let voters = working_replicas(question, &audit.policy.candidates);
            instructions.conditions.extend(conditions(question, &voters, &result.row));
        }
        instructions
            .conditions
            .extend(audit.policy.unmeasured.map(|reason| format!("Real writes can be slower: {reason}.")));
        if question.failures() > 0 {
            let doubts = audit.doubts.iter().map(|doubt| format!("The result will still be inconclusive: {doubt}."));
            instructions.conditions.extend(doubts);
        }
        return Some(Plan { quorum: result.row.quorum, instructions });
    }
    if before.settings.patroni.is_some() || before.settings.provider().is_some() {
        return None;
    }
    without_names(question, advice)
}

/// The changed clusters to try, starting with the smallest change.
fn candidates(scope: &Scope, base: Description, measurement: &Measurement, question: &Question) -> Vec<Description> {
    if let Some(patroni) = &base.settings.patroni {
        return patroni::candidates(&base, patroni, question);
    }
    let mut candidates = vec![base.clone()];
    // A provider chooses its own failover target, so a quorum of other replicas would protect nothing.
    if base.settings.provider().is_none() {
        for names in name_lists(scope, measurement, question) {
            candidates.extend((1..=base.senders.len() as u32).map(|quorum| with_names(&base, any_of(quorum, &names))));
        }
    }
    candidates
}

fn with_names(description: &Description, value: String) -> Description {
    let mut changed = description.clone();
    changed.settings.standby_names.value = value;
    changed
}

/// `None` if Patroni needs no change, because it is about to choose other standbys by itself.
fn instructions(before: &Description, after: &Description) -> Option<Instructions> {
    if before.settings.patroni.is_none() {
        return Some(steps::for_server(before, after));
    }
    patroni::instructions(before, after).filter(|instructions| !instructions.apply.is_empty())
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

/// The lists to try: first the present names, and then those with every other suitable standby added.
fn name_lists(scope: &Scope, measurement: &Measurement, question: &Question) -> Vec<Vec<String>> {
    let voters = question.voters();
    let mut kept = scope.description.settings.list().names;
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
    lists
}

/// Absent standbys and named archivers stay, because someone put them there on purpose.
fn keeps_name(scope: &Scope, measurement: &Measurement, question: &Question, name: &str) -> bool {
    let mut senders = scope.description.senders.iter().filter(|sender| sender.can_confirm);
    if scope.description.slot_behind(name).is_some() {
        return false;
    }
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

/// The advice if some W would meet the limits, but the standbys cannot be told apart by name.
fn without_names(question: &Question, advice: &Advice) -> Option<Plan> {
    let (quorum, general) = advice.quorum.zip(advice.instructions.clone())?;
    if question.voters().iter().any(|voter| voter.server_name.is_none()) {
        return Some(Plan { quorum, instructions: general });
    }
    let caveat =
        "The present names do not allow this W. Check the clients that they match, and measure again for the steps.";
    Some(Plan { quorum, instructions: advice.setting_without_steps(caveat) })
}
