//! Groups the commands in `labctl --help` by task.

use std::fmt::Write as _;

use clap::Command;

/// Each heading and its commands. A command that is not listed here appears under the last heading.
const GROUPS: [(&str, &[&str]); 5] = [
    ("Do the lab", &["run", "check-consistency", "report", "up", "down"]),
    ("Test or grade your own node", &["init", "probe", "conformance"]),
    ("Choose a write quorum", &["measure", "advise", "explore"]),
    ("Analyze results", &["compare", "staleness", "check-history"]),
    ("Maintenance", &["validate", "doctor", "aside", "completions"]),
];

/// Replaces clap's flat list of subcommands.
pub(super) fn with_groups(labctl: Command) -> Command {
    let heading = *labctl.get_styles().get_header();
    let mut visible: Vec<&Command> = labctl.get_subcommands().filter(|command| !command.is_hide_set()).collect();
    visible.sort_by_key(|command| position(command));
    let mut entries = entries(&visible).into_iter();
    let mut list = String::new();
    for (index, (title, _)) in GROUPS.iter().enumerate() {
        let _ = writeln!(list, "{heading}{title}:{heading:#}");
        let members = visible.iter().filter(|command| position(command).0 == index).count();
        list.extend(entries.by_ref().take(members));
        list.push('\n');
    }
    labctl.help_template(format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{list}{heading}Options:{heading:#}\n{{options}}{{after-help}}"
    ))
}

/// The name and description of each command. clap aligns and wraps them, which it does not do for the text of a template.
fn entries(commands: &[&Command]) -> Vec<String> {
    let mut list = Command::new("labctl").help_template("{subcommands}").disable_help_subcommand(true);
    for (order, command) in commands.iter().enumerate() {
        list = list.subcommand(Command::clone(command).display_order(order));
    }
    let mut entries: Vec<String> = Vec::new();
    for line in list.render_help().ansi().to_string().split_inclusive('\n') {
        // A name is indented by two spaces, and a continued description by more.
        match entries.last_mut() {
            Some(entry) if line.starts_with("   ") || line.trim().is_empty() => entry.push_str(line),
            _ => entries.push(line.to_owned()),
        }
    }
    entries
}

/// The index of a command's group, and of the command within it.
fn position(command: &Command) -> (usize, usize) {
    let mut groups = GROUPS.iter().enumerate();
    let listed = groups
        .find_map(|(group, (_, names))| Some((group, names.iter().position(|name| *name == command.get_name())?)));
    listed.unwrap_or((GROUPS.len() - 1, usize::MAX))
}
