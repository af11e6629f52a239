//! The configurations that Patroni could be given, and the steps that lead to one of them.

use labctl_advice::Question;
use labctl_core::model::store::{Instructions, Step, Target};
use labctl_core::programs::shell_word;
use labctl_metrics::LimitVerdict;
use labctl_text::{count, list_of_choices, listed};

use super::audit::is_overridden;
use super::{MODE, Mode, NODE_COUNT, Patroni};
use crate::advisor::step;
use crate::latency::replicated_row;
use crate::postgres::description::{Description, Setting, Source};
use crate::postgres::names::any_of;
use crate::postgres::steps::{self, COMMIT, NAMES};

/// The cluster under each configuration, starting with the smallest change.
pub(in crate::postgres) fn candidates(
    description: &Description,
    patroni: &Patroni,
    question: &Question,
) -> Vec<Description> {
    let resumed = Patroni { is_paused: false, ..patroni.clone() };
    let mut unchanged = description.clone();
    unchanged.settings.patroni = Some(resumed.clone());
    let mut candidates = vec![unchanged];
    let modes: &[Mode] = match patroni.mode {
        Mode::Quorum => &[Mode::Quorum],
        _ if patroni.has_quorum_mode => &[Mode::Synchronous, Mode::Quorum],
        _ => &[Mode::Synchronous],
    };
    for mode in modes {
        for node_count in [patroni.node_count].into_iter().chain(1..=question.replicas.len() as u32) {
            let changed = Patroni { mode: *mode, node_count, ..resumed.clone() };
            candidates.extend(under(description, changed, question));
        }
    }
    candidates
}

/// The sentence that names the standbys that Patroni may choose although they fail a latency limit, if there are any.
pub(in crate::postgres) fn slow_choices(patroni: &Patroni, question: &Question) -> Option<String> {
    let mut names = Vec::new();
    let mut options = String::new();
    for (replica, _) in patroni.choices(question, question.voters()) {
        let limits = replicated_row(question, &[replica], 1).limits;
        if limits.iter().any(|limit| matches!(limit.verdict, LimitVerdict::Fails(_))) {
            names.push(&replica.label);
            options += &format!(" --exclude {}", shell_word(&replica.label));
        }
    }
    names.first()?;
    Some(format!(
        "Commits are too slow if Patroni chooses {}. For the steps that prevent this choice, pass{options}.",
        list_of_choices(names)
    ))
}

/// The cluster after Patroni has made its worst choice of standbys.
fn under(description: &Description, mut patroni: Patroni, question: &Question) -> Option<Description> {
    if description.settings.standby_names.source == Source::CommandLine {
        return None;
    }
    let choices = patroni.choices(question, question.voters());
    let count = patroni.node_count as usize;
    let size = match patroni.mode {
        Mode::Off => 0,
        Mode::Synchronous => count,
        // A member with the tag nofailover is chosen only to reach the count.
        Mode::Quorum => count.max(choices.iter().filter(|(_, member)| !member.nofailover).count()),
    };
    let names: Vec<String> = choices.iter().map(|(_, member)| member.name.clone()).collect();
    let chosen = &names[..size.min(names.len())];
    for member in &mut patroni.members {
        let sender = description.senders.iter().find(|sender| sender.name == member.name && sender.can_confirm);
        let is_working = sender.is_some_and(|sender| !question.stalled.contains(&sender.label));
        member.nosync |= is_working && !names.contains(&member.name);
        member.is_synchronous = chosen.contains(&member.name);
    }
    let value = match count.min(chosen.len()) {
        0 => String::new(),
        quorum if patroni.mode == Mode::Quorum => any_of(quorum as u32, chosen),
        quorum => any_of(quorum as u32, chosen).replacen("ANY", "FIRST", 1),
    };
    let mut wanted = description.clone();
    wanted.settings.standby_names = Setting { value, source: Source::File };
    wanted.settings.patroni = Some(patroni);
    Some(wanted)
}

/// The steps from one description to another. Both must include Patroni's configuration.
pub(in crate::postgres) fn instructions(before: &Description, after: &Description) -> Option<Instructions> {
    let old = before.settings.patroni.as_ref()?;
    let new = after.settings.patroni.as_ref()?;
    let mode = match new.mode {
        Mode::Off => "false",
        Mode::Synchronous => "true",
        Mode::Quorum => "quorum",
    };
    let mut instructions = Instructions {
        setting: Some(format!("{MODE}: {mode}, {NODE_COUNT}: {}", new.node_count)),
        conditions: steps::describe_levels(&before.settings, &after.settings),
        ..Instructions::default()
    };
    add_tags(&mut instructions, old, new);

    let mut edits = Vec::new();
    for (key, value, differs) in [
        (MODE, mode.to_owned(), old.mode != new.mode),
        (NODE_COUNT, new.node_count.to_string(), old.node_count != new.node_count),
    ] {
        if differs {
            edits.push(("--set", key, value));
        }
    }
    let mut system_changes = Vec::new();
    let commit = &before.settings.commit;
    if *commit != after.settings.commit && commit.source == Source::AlterSystem {
        system_changes.push((COMMIT, commit, Some(after.settings.commit.value.as_str())));
    } else if *commit != after.settings.commit {
        edits.push(("--pg", COMMIT, after.settings.commit.value.clone()));
        if !old.configured.contains_key(COMMIT) {
            let caveat = "If a member's own configuration or ALTER SYSTEM sets synchronous_commit, change it there.";
            instructions.conditions.push(caveat.to_owned());
        }
    }
    if is_overridden(&before.settings) && !is_overridden(&after.settings) {
        system_changes.push((NAMES, &before.settings.standby_names, None));
    }
    edit_configuration(&mut instructions, old, new, &edits);
    steps::alter_system(&mut instructions, &before.settings, &system_changes);

    if new.mode == Mode::Quorum && old.mode != Mode::Quorum {
        instructions.conditions.push("Quorum mode needs Patroni 4 on every node.".to_owned());
    }
    if new.mode != Mode::Off && !new.is_strict && old.mode == Mode::Off {
        let caveat = "Without synchronous_mode_strict, Patroni lowers W if too few standbys remain.";
        instructions.conditions.push(caveat.to_owned());
    }
    let members = new.members.iter().filter(|member| member.is_synchronous).count();
    if members > 0 && !instructions.apply.is_empty() {
        let role = if new.mode == Mode::Quorum { "Quorum Standby" } else { "Sync Standby" };
        let text =
            format!("Within {} s, {} must have the role {role}:", new.reaction_s, count(members as u64, "member"));
        instructions.verify.push(step(text, [format!("patronictl list {}", shell_word(&new.scope))]));
    }
    steps::change_levels(&mut instructions, &before.settings, &after.settings);
    Some(instructions)
}

/// `edits` has an option of `patronictl edit-config`, a key and its new value.
fn edit_configuration(instructions: &mut Instructions, old: &Patroni, new: &Patroni, edits: &[(&str, &str, String)]) {
    let scope = shell_word(&old.scope);
    let mut apply = Vec::new();
    let mut undo = Vec::new();
    if !edits.is_empty() {
        let mut forward = format!("patronictl edit-config {scope} --force");
        let mut backward = forward.clone();
        for (option, key, value) in edits {
            // The value null removes a key.
            let original = old.configured.get(*key).map_or("null", String::as_str);
            forward += &format!(" {option} {key}={value}");
            backward += &format!(" {option} {}", shell_word(&format!("{key}={original}")));
        }
        apply.push(forward);
        undo.push(backward);
    }
    if old.is_paused && !new.is_paused {
        instructions.conditions.push("Resume Patroni only after any maintenance has ended.".to_owned());
        apply.push(format!("patronictl resume {scope}"));
        undo.insert(0, format!("patronictl pause {scope}"));
    }
    if !apply.is_empty() {
        let text = "In a shell where patronictl is configured:";
        instructions.apply.push(step(text, apply));
        instructions.undo.insert(0, step(text, undo));
        let caveat =
            "If an operator manages Patroni, its manifest overrides patronictl. Make the change there instead.";
        instructions.conditions.push(caveat.to_owned());
    }
}

fn add_tags(instructions: &mut Instructions, old: &Patroni, new: &Patroni) {
    let tagged = new.members.iter().filter(|member| member.nosync && old.may_choose(&member.name));
    let names = listed(tagged.map(|member| &member.name));
    if !names.is_empty() {
        let text = format!("Add the tag nosync: true to the Patroni configuration of {names}, and reload it.");
        instructions.apply.push(Step { text, on: Target::Followers, commands: Vec::new() });
        let text = format!("Remove the tags that you added to {names}.");
        instructions.undo.push(Step { text, on: Target::Followers, commands: Vec::new() });
    }
}
