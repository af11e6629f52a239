//! Groups the commands in `labctl --help` by task.

use std::fmt::Write as _;

use clap::Command;
use labctl_text::wrap;
use terminal_size::{Width, terminal_size};

/// The width of the list without a terminal, or on one that has fewer than [`MIN_COLUMNS`].
const DEFAULT_COLUMNS: usize = 80;
const MIN_COLUMNS: u16 = 50;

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
    let literal = *labctl.get_styles().get_literal();
    let visible: Vec<&Command> = labctl.get_subcommands().filter(|command| !command.is_hide_set()).collect();
    let width = visible.iter().map(|command| command.get_name().len()).max().unwrap_or(0);
    // clap does not wrap the text of a template.
    let columns = match terminal_size() {
        Some((Width(columns @ MIN_COLUMNS..), _)) => columns.into(),
        _ => DEFAULT_COLUMNS,
    };
    let indent = " ".repeat(width + 4);
    let mut list = String::new();
    for (index, (title, _)) in GROUPS.iter().enumerate() {
        let _ = writeln!(list, "{heading}{title}:{heading:#}");
        let mut members: Vec<_> = visible.iter().filter(|command| position(command).0 == index).collect();
        members.sort_by_key(|command| position(command));
        for command in members {
            let name = command.get_name();
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            let about = wrap(&about, columns.saturating_sub(indent.len())).join(&format!("\n{indent}"));
            let _ = writeln!(list, "  {literal}{name:<width$}{literal:#}  {about}");
        }
        list.push('\n');
    }
    labctl.help_template(format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{list}{heading}Options:{heading:#}\n{{options}}{{after-help}}"
    ))
}

/// The index of a command's group, and of the command within it.
fn position(command: &Command) -> (usize, usize) {
    let mut groups = GROUPS.iter().enumerate();
    let listed = groups
        .find_map(|(group, (_, names))| Some((group, names.iter().position(|name| *name == command.get_name())?)));
    listed.unwrap_or((GROUPS.len() - 1, usize::MAX))
}
