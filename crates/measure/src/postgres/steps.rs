//! Turns the difference between two descriptions into steps. Every command is built together with its reverse.

use labctl_core::input::excerpt;
use labctl_core::model::store::Instructions;
use labctl_core::programs::shell_word;
use labctl_text::listed;

use super::description::{Description, Override, ServerSettings, Setting, Source, literal};
use super::manager::Manager;
use crate::advisor::step;

pub(super) const NAMES: &str = "synchronous_standby_names";
pub(super) const COMMIT: &str = "synchronous_commit";
const RELOAD: &str = "SELECT pg_reload_conf();";
const DISCONNECT_CLIENTS: &str = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity \
                                  WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
const LIST_STANDBYS: &str = "SELECT application_name, sync_state FROM pg_stat_replication;";

/// A parameter, its old setting, and its new value or `None` to remove it from `postgresql.auto.conf`.
pub(super) type Change<'a> = (&'a str, &'a Setting, Option<&'a str>);

/// The steps for a cluster without Patroni.
pub(super) fn for_server(before: &Description, after: &Description) -> Instructions {
    let (old, new) = (&before.settings, &after.settings);
    let mut changes = Vec::new();
    for (name, old, new) in [(NAMES, &old.standby_names, &new.standby_names), (COMMIT, &old.commit, &new.commit)] {
        if old.value != new.value {
            changes.push((name, old, Some(new.value.as_str())));
        }
    }
    let mut instructions = Instructions {
        setting: Some(new.names_setting()),
        conditions: describe_names(before, after),
        ..Instructions::default()
    };
    instructions.conditions.extend(describe_levels(old, new));

    let obstacle = match &old.manager {
        _ if changes.is_empty() => None,
        Some(Manager::Other(name)) => {
            Some(format!("{name} manages this cluster. Make the change there, not with ALTER SYSTEM."))
        }
        _ if !old.allows_alter_system => {
            Some("ALTER SYSTEM is disabled. Make the change where this server is configured.".to_owned())
        }
        _ if changes.iter().any(|(_, old, _)| old.source == Source::CommandLine) => Some(
            "The server's command line sets the value and overrides ALTER SYSTEM. Make the change there.".to_owned(),
        ),
        _ => None,
    };
    if let Some(obstacle) = obstacle {
        instructions.conditions.insert(0, obstacle);
        return instructions;
    }
    if !changes.is_empty() {
        alter_system(&mut instructions, old, &changes);
        let caveat =
            "ALTER SYSTEM is not replicated. Before promoting a standby, configure it too, with the other names.";
        instructions.conditions.push(caveat.to_owned());
    }
    if old.standby_names != new.standby_names && new.list().quorum > 0 {
        instructions
            .verify
            .push(step("Each named standby that is connected must have the sync_state quorum:", [LIST_STANDBYS]));
    }
    change_levels(&mut instructions, old, new);
    instructions
}

pub(super) fn alter_system(instructions: &mut Instructions, old: &ServerSettings, changes: &[Change<'_>]) {
    if changes.is_empty() {
        return;
    }
    let apply = changes.iter().map(|(name, _, new)| statement(name, *new));
    instructions.apply.push(step("On the primary, as a superuser:", apply.chain([RELOAD.to_owned()])));

    let undo = changes.iter().rev().map(|(name, old, _)| match old.source {
        Source::Default | Source::File => statement(name, None),
        _ => statement(name, Some(&old.value)),
    });
    let text = "On the primary, as a superuser (this works while commits block):";
    instructions.undo.insert(0, step(text, undo.chain([RELOAD.to_owned()])));

    if changes.iter().any(|(_, old, _)| old.source == Source::UnknownFile) {
        instructions.conditions.push(format!(
            "Undo restores the value, but in postgresql.auto.conf. To restore its file too, wait until commits work and {}",
            old.role_advice()
        ));
    }
}

fn statement(name: &str, value: Option<&str>) -> String {
    match value {
        Some(value) => format!("ALTER SYSTEM SET {name} = {};", literal(value)),
        None => format!("ALTER SYSTEM RESET {name};"),
    }
}

/// Each override that changes, with its new level, or `None` if it is removed.
fn changed_overrides<'a>(old: &'a ServerSettings, new: &'a ServerSettings) -> Vec<(&'a Override, Option<&'a str>)> {
    let mut changes = Vec::new();
    for entry in old.overrides.iter().filter(|entry| !new.overrides.contains(entry)) {
        let successor =
            new.overrides.iter().find(|other| (&other.role, &other.database) == (&entry.role, &entry.database));
        changes.push((entry, successor.map(|other| other.level.as_str())));
    }
    changes
}

/// These statements commit, so they come last in Apply and first in Undo, while the new quorum is available.
pub(super) fn change_levels(instructions: &mut Instructions, old: &ServerSettings, new: &ServerSettings) {
    let changes = changed_overrides(old, new);
    if !changes.is_empty() {
        let text =
            "On the primary, as a superuser. Open and pooled sessions keep their level, so this disconnects them:";
        let statements = changes.iter().map(|(entry, level)| entry.statement(*level));
        let sessions: Vec<String> = changes.iter().map(|(entry, _)| entry.sessions()).collect();
        let disconnection = format!("{DISCONNECT_CLIENTS} AND ({});", sessions.join(" OR "));
        instructions.apply.push(step(text, statements.chain([disconnection])));
        let undo = changes.iter().rev().map(|(entry, _)| entry.statement(Some(&entry.level)));
        instructions.undo.insert(0, step("On the primary, as a superuser. This affects new sessions:", undo));
    }
    if !changes.is_empty() || old.commit != new.commit {
        let text = "In a session of your application, the level must not be off or local:";
        instructions.verify.push(step(text, ["SHOW synchronous_commit;"]));
    }
}

pub(super) fn describe_levels(old: &ServerSettings, new: &ServerSettings) -> Vec<String> {
    let mut changes = Vec::new();
    let mut options = Vec::new();
    if old.commit != new.commit {
        changes.push("the server".to_owned());
    }
    for (entry, _) in changed_overrides(old, new) {
        changes.push(entry.to_string());
        options.extend(entry.selector().map(|selector| format!("--exclude {}", shell_word(&selector))));
    }
    if changes.is_empty() {
        return Vec::new();
    }
    let mut line = format!("Make synchronous_commit wait for standbys for {}.", listed(changes));
    if !options.is_empty() {
        options.dedup();
        line += &format!(" If those writes may be lost, pass {} instead.", options.join(" "));
    }
    vec![line]
}

fn describe_names(before: &Description, after: &Description) -> Vec<String> {
    let (old, new) = (before.settings.list(), after.settings.list());
    if old == new || new.quorum == 0 {
        return Vec::new();
    }
    let mut first = String::new();
    for (verb, names, others) in [("Adds", &new.names, &old.names), ("Removes", &old.names, &new.names)] {
        let difference = listed(names.iter().filter(|name| !others.contains(name)).map(|name| excerpt(name)));
        if !difference.is_empty() {
            first += &format!("{verb} {difference}. ");
        }
    }
    let mut lines = vec![format!(
        "{first}Commits block, with no timeout, unless at least {} of the names can respond.",
        new.quorum
    )];
    for name in after.absent().iter().map(|name| excerpt(name)) {
        lines.push(format!(
            "Keeps {name}, which is absent. If it will not return, pass --exclude {}.",
            shell_word(&name)
        ));
    }
    for sender in after.eligible().into_iter().filter(|sender| !sender.is_standby) {
        lines.push(format!(
            "Keeps {}, which cannot be promoted, and waits for one more confirmation in return. To remove it, pass \
             --exclude {}.",
            sender.label,
            shell_word(&sender.label)
        ));
    }
    lines
}
