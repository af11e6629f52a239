//! The configurations that Patroni could be given, and the steps that lead to one of them.

use labctl_advice::Question;
use labctl_core::model::store::{Instructions, Step, Target};
use labctl_core::programs::shell_word;
use labctl_report::number::{count, listed};

use super::audit::is_overridden;
use super::{MODE, Mode, NODE_COUNT, Patroni, STRICT};
use crate::advisor::step;
use crate::latency::median_ms;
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
            candidates.extend(under(description, Patroni { mode: *mode, node_count, ..resumed.clone() }, question));
        }
    }
    candidates
}

/// The cluster once Patroni waits only for the standbys that still work.
pub(in crate::postgres) fn unblocked(
    description: &Description,
    patroni: &Patroni,
    question: &Question,
) -> Option<Description> {
    let mode = if patroni.mode == Mode::Off { Mode::Synchronous } else { patroni.mode };
    let is_strict = patroni.is_strict && !question.replicas.is_empty();
    under(description, Patroni { mode, is_strict, ..patroni.clone() }, question)
}

/// The cluster after Patroni has chosen its standbys. If it has a choice, it is assumed to take the slowest.
fn under(description: &Description, mut patroni: Patroni, question: &Question) -> Option<Description> {
    if description.settings.standby_names.source == Source::CommandLine {
        return None;
    }
    let mut voters = question.voters();
    voters.sort_by(|a, b| median_ms(question, b).total_cmp(&median_ms(question, a)));
    let mut names: Vec<String> = voters.iter().filter_map(|voter| voter.server_name.clone()).collect();
    for member in &mut patroni.members {
        let sender = description.senders.iter().find(|sender| sender.name == member.name && sender.can_confirm);
        let is_unsuitable = sender.is_some_and(|sender| !question.stalled.contains(&sender.label));
        member.nosync |= is_unsuitable && !names.contains(&member.name);
    }
    names.retain(|name| patroni.may_choose(name));

    // A member with the tag nofailover is chosen only to reach the count.
    let (mut chosen, reserves): (Vec<String>, Vec<String>) =
        names.into_iter().partition(|name| patroni.member(name).is_some_and(|member| !member.nofailover));
    let count = patroni.node_count as usize;
    let size = if patroni.mode == Mode::Quorum { count.max(chosen.len()) } else { count };
    chosen.extend(reserves);
    chosen.truncate(size);
    for member in &mut patroni.members {
        member.is_synchronous = chosen.contains(&member.name);
    }
    let value = match count.min(chosen.len()) {
        0 => String::new(),
        quorum if patroni.mode == Mode::Quorum => any_of(quorum as u32, &chosen),
        quorum => any_of(quorum as u32, &chosen).replacen("ANY", "FIRST", 1),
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
        (STRICT, new.is_strict.to_string(), old.is_strict != new.is_strict),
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
        instructions.conditions.push("Your limits need quorum mode, which needs Patroni 4 on every node.".to_owned());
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
