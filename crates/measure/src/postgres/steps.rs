//! Turns the difference between two descriptions into steps. Every command is built together with its reverse.

use labctl_core::input::excerpt;
use labctl_core::model::store::{Instructions, Step, Target};
use labctl_report::number::{count, listed};

use super::description::{Description, Override, ServerSettings, Setting, Source, literal};
use super::manager::Manager;
use super::patroni::PatroniMode;
use crate::advisor::step;

const NAMES: &str = "synchronous_standby_names";
const COMMIT: &str = "synchronous_commit";
const RELOAD: &str = "SELECT pg_reload_conf();";
const LIST_STANDBYS: &str = "SELECT application_name, sync_state FROM pg_stat_replication;";
const PATRONI_BACKUP: &str = "patroni-before.yaml";

/// The steps for a cluster without Patroni.
pub(super) fn for_server(before: &Description, after: &Description) -> Instructions {
    let (old, new) = (&before.settings, &after.settings);
    let mut changes = vec![(NAMES, &old.standby_names, &new.standby_names), (COMMIT, &old.commit, &new.commit)];
    changes.retain(|(_, old, new)| old.value != new.value);
    let mut instructions = Instructions {
        setting: Some(new.names_setting()),
        conditions: describe_names(before, after),
        ..Instructions::default()
    };
    instructions.conditions.extend(describe_levels(old, new));

    let obstacle = match &old.manager {
        Some(Manager::Other(name)) => {
            Some(format!("{name} manages this cluster. Make the change there, not with ALTER SYSTEM."))
        }
        _ if changes.is_empty() => None,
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
        alter_system(&mut instructions, &changes);
        let caveat =
            "ALTER SYSTEM is not replicated. Before promoting a standby, configure it too, with the other names.";
        instructions.conditions.push(caveat.to_owned());
    }
    if old.standby_names != new.standby_names {
        instructions
            .verify
            .push(step("Each named standby that is connected must have the sync_state quorum:", [LIST_STANDBYS]));
    }
    change_levels(&mut instructions, old, new);
    instructions
}

fn alter_system(instructions: &mut Instructions, changes: &[(&str, &Setting, &Setting)]) {
    let apply = changes.iter().map(|(name, _, new)| set(name, &new.value));
    instructions.apply.push(step("On the primary, as a superuser:", apply.chain([RELOAD.to_owned()])));

    let undo = changes.iter().rev().map(|(name, old, _)| match old.source {
        Source::Default | Source::File => format!("ALTER SYSTEM RESET {name};"),
        _ => set(name, &old.value),
    });
    let text = "On the primary, as a superuser (this works while commits block):";
    instructions.undo.push(step(text, undo.chain([RELOAD.to_owned()])));

    let uncertain = changes.iter().filter(|(_, old, _)| old.source == Source::UnknownFile);
    let uncertain: Vec<String> = uncertain.map(|(name, ..)| literal(name)).collect();
    if !uncertain.is_empty() {
        let query = format!("SELECT name, sourcefile FROM pg_settings WHERE name IN ({});", uncertain.join(", "));
        instructions.prepare.push(step("As a superuser, note the file, which labctl's role cannot see:", [query]));
        let text = "If the file that you noted is not postgresql.auto.conf, use ALTER SYSTEM RESET instead of SET.";
        instructions.undo.push(note(Target::Leader, text.to_owned()));
    }
}

fn set(name: &str, value: &str) -> String {
    format!("ALTER SYSTEM SET {name} = {};", literal(value))
}

fn note(on: Target, text: String) -> Step {
    Step { text, on, commands: Vec::new() }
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
fn change_levels(instructions: &mut Instructions, old: &ServerSettings, new: &ServerSettings) {
    let changes = changed_overrides(old, new);
    if !changes.is_empty() {
        let text = "On the primary, as a superuser. Sessions keep their old level until they reconnect:";
        instructions.apply.push(step(text, changes.iter().map(|(entry, level)| entry.statement(*level))));
        let undo = changes.iter().rev().map(|(entry, _)| entry.statement(Some(&entry.level)));
        instructions.undo.insert(0, step(text, undo));
    }
    if !changes.is_empty() || old.commit != new.commit {
        let text = "In a new session of your application, the level must not be off or local:";
        instructions.verify.push(step(text, ["SHOW synchronous_commit;"]));
    }
}

fn describe_levels(old: &ServerSettings, new: &ServerSettings) -> Vec<String> {
    let mut lines = Vec::new();
    if old.commit != new.commit {
        lines
            .push(format!("Change the server's synchronous_commit from {} to {}.", old.commit.value, new.commit.value));
    }
    for (entry, level) in changed_overrides(old, new) {
        lines.push(match level {
            Some(level) => format!("Change synchronous_commit for {entry} from {} to {level}.", entry.level),
            None => format!(
                "Remove synchronous_commit = {} for {entry}. If those writes may be lost, pass --exclude {}=NAME instead.",
                entry.level,
                if entry.role.is_some() { "role" } else { "database" }
            ),
        });
    }
    lines
}

fn describe_names(before: &Description, after: &Description) -> Vec<String> {
    let (old, new) = (before.settings.list(), after.settings.list());
    if old == new {
        return vec!["synchronous_standby_names stays as it is.".to_owned()];
    }
    let mut lines = Vec::new();
    for (verb, names, others) in [("Adds", &new.names, &old.names), ("Removes", &old.names, &new.names)] {
        let difference = listed(names.iter().filter(|name| !others.contains(name)).map(|name| excerpt(name)));
        lines.extend((!difference.is_empty()).then(|| format!("{verb} {difference}.")));
    }
    if lines.is_empty() {
        lines.push("No name is added or removed.".to_owned());
    }
    for name in after.absent() {
        lines.push(format!("Keeps {}, which is absent. If it will not return, pass it to --exclude.", excerpt(&name)));
    }
    for sender in after.eligible().into_iter().filter(|sender| !sender.is_standby) {
        lines.push(format!(
            "Keeps {}, which cannot be promoted, and waits for one more confirmation in return. A commit need not \
             wait for it. To remove it, pass it to --exclude.",
            sender.label
        ));
    }
    lines.push(format!("Commits block, with no timeout, unless at least {} of the names can respond.", new.quorum));
    lines
}

/// The synchronous mode that Patroni should have.
pub(super) struct PatroniChange {
    pub(super) from: PatroniMode,
    pub(super) uses_quorum_mode: bool,
    pub(super) quorum: u32,
    /// The standbys that Patroni must not choose.
    pub(super) unsuitable: Vec<String>,
}

/// The steps for a cluster under Patroni. `change` is `None` if only commit levels change.
pub(super) fn for_patroni(old: &ServerSettings, new: &ServerSettings, change: Option<PatroniChange>) -> Instructions {
    let mut instructions = Instructions {
        setting: Some(old.names_setting()),
        conditions: describe_levels(old, new),
        ..Instructions::default()
    };
    let mut options = Vec::new();
    if let Some(change) = &change {
        let mode = if change.uses_quorum_mode { "quorum" } else { "true" };
        instructions.setting = Some(format!("synchronous_mode: {mode}, synchronous_node_count: {}", change.quorum));
        options.push(format!("--set synchronous_mode={mode} --set synchronous_node_count={}", change.quorum));
    }
    if old.commit != new.commit {
        options.push(format!("--pg {COMMIT}={}", new.commit.value));
    }
    if !options.is_empty() {
        let text = "In a shell where patronictl is configured, save Patroni's configuration:";
        instructions.prepare.push(step(text, [format!("patronictl show-config > {PATRONI_BACKUP}")]));
        instructions
            .apply
            .push(step("In that shell:", [format!("patronictl edit-config --force {}", options.join(" "))]));
        let restore = format!("patronictl edit-config --force --replace {PATRONI_BACKUP}");
        instructions.undo.push(step("In that shell. This also reverts any later edits:", [restore]));
    }
    if let Some(change) = &change {
        add_patroni_details(&mut instructions, old, change);
    }
    change_levels(&mut instructions, old, new);
    instructions
}

fn add_patroni_details(instructions: &mut Instructions, old: &ServerSettings, change: &PatroniChange) {
    let Instructions { conditions, prepare, apply, verify, undo, .. } = instructions;
    conditions.push(
        "Patroni manages this cluster and chooses the names. Setting them with ALTER SYSTEM can disable its failover."
            .to_owned(),
    );
    conditions.push("Without synchronous_mode_strict, Patroni lowers W if too few standbys remain.".to_owned());
    if change.uses_quorum_mode && change.from != PatroniMode::Quorum {
        conditions.push("Your latency limit needs quorum mode, which needs Patroni 4 on every node.".to_owned());
    }
    if !change.unsuitable.is_empty() {
        let names = listed(&change.unsuitable);
        let text = format!("Add the tag nosync: true to the Patroni configuration of {names}, and reload it.");
        apply.insert(0, note(Target::Followers, text));
        undo.push(note(Target::Followers, format!("Remove the tags that you added to {names}.")));
    }
    if change.from == PatroniMode::Bypassed {
        let query = format!("SELECT sourcefile FROM pg_settings WHERE name = '{NAMES}';");
        prepare.push(step("On the primary, as a superuser, note the file:", [query]));
        let reset = [format!("ALTER SYSTEM RESET {NAMES};"), RELOAD.to_owned()];
        apply.push(step("After Patroni's loop_wait, on the primary, so that Patroni's value takes effect:", reset));
        let restore = [set(NAMES, &old.standby_names.value), RELOAD.to_owned()];
        undo.insert(0, step("Only if the file that you noted is postgresql.auto.conf:", restore));
    }
    let role = if change.uses_quorum_mode { "Quorum Standby" } else { "Sync Standby" };
    verify.push(step(
        format!("Within a minute, at least {} must have the role {role}:", count(change.quorum.into(), "member")),
        ["patronictl list"],
    ));
}
