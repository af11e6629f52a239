//! Generates the command reference in docs/reference.md from the clap definitions.

use clap::builder::StyledStr;
use clap::{Arg, Command};
use labctl::commands::{Exit, definition};

use crate::generated::{assert_current, header, row};

fn plain(text: Option<&StyledStr>) -> String {
    text.map(ToString::to_string).unwrap_or_default()
}

fn argument_row(argument: &Arg) -> String {
    let short = argument.get_short().map(|short| format!("-{short}, ")).unwrap_or_default();
    let help = plain(argument.get_help());
    // A default that depends on other input is described at the end of the help text.
    let (help, described) = help.split_once(" [default: ").unwrap_or((&help, ""));
    let (mut help, mut default) = (help.to_owned(), described.strip_suffix(']').unwrap_or(described).to_owned());
    if argument.get_action().takes_values() {
        let choices = argument.get_possible_values().into_iter().filter(|value| !value.is_hide_set());
        let choices: Vec<String> = choices.map(|value| format!("`{}`", value.get_name())).collect();
        if !choices.is_empty() {
            help += &format!(". Values: {}", choices.join(", "));
        }
        let defaults = argument.get_default_values().iter().filter(|value| !value.is_empty());
        default.extend(defaults.map(|value| format!("`{}`", value.display())));
    }
    if !default.is_empty() {
        help += &format!(". Default: {default}");
    }
    row([&format!("`{short}{argument}`"), &help])
}

fn argument_table<'a>(arguments: impl Iterator<Item = &'a Arg>) -> String {
    let is_listed =
        |argument: &&Arg| !argument.is_hide_set() && !["help", "version"].contains(&argument.get_id().as_str());
    let rows: String = arguments.filter(is_listed).map(argument_row).collect();
    if rows.is_empty() { rows } else { header(["Argument", "Description"]) + &rows }
}

fn command_section(command: &Command) -> String {
    let usage = command.clone().render_usage().to_string().replace("Usage: ", "");
    // The table of commands already gives the purpose.
    let about = plain(command.get_long_about());
    let details = about.split_once("\n\n").map(|(_, details)| format!("{}.\n\n", details.trim_end_matches('.')));
    let arguments = argument_table(command.get_arguments().filter(|argument| !argument.is_global_set()));
    format!("\n### {}\n\n{}```text\n{usage}\n```\n{arguments}", command.get_name(), details.unwrap_or_default())
}

#[test]
fn the_command_reference_is_current() {
    let mut cli = definition();
    cli.build();
    let commands = || cli.get_subcommands().filter(|command| !command.is_hide_set() && command.get_name() != "help");
    let mut page = "\n## Commands\n".to_owned() + &header(["Command", "Purpose"]);
    page.extend(
        commands().map(|command| row([&format!("[`{0}`](#{0})", command.get_name()), &plain(command.get_about())])),
    );
    page += "\nEvery command accepts these options:\n";
    page += &argument_table(cli.get_arguments());
    page.extend(commands().map(command_section));
    page += "\n## Exit codes\n";
    page += &header(["Code", "Meaning"]);
    page.extend(Exit::ALL.map(|(exit, meaning)| row([&(exit as u8).to_string(), meaning])));
    assert_current("docs/reference.md", "UPDATE_REFERENCE", &page);
}
