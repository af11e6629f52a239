//! Fits text to the width of a terminal, which would otherwise break lines within words.

use std::os::fd::AsFd;

use labctl_text::wrap;
use terminal_size::{Width, terminal_size_of};

use crate::cli::definition;

/// A narrower terminal is left to break the lines itself.
const MIN_COLUMNS: u16 = 40;
const HANGING_INDENT: usize = 2;
/// Precedes each command in the steps that `advise` and `measure` print.
const COMMAND_INDENT: &str = "    ";
/// Stands for a space at which a line must not be broken.
pub(crate) const GLUE: &str = "\0";

/// The width of a terminal, or `None` for a file or a pipe.
pub(crate) fn columns(stream: impl AsFd) -> Option<u16> {
    terminal_size_of(stream).map(|(Width(columns), _)| columns).filter(|columns| *columns >= MIN_COLUMNS)
}

/// Wraps `text` if `stream` is a terminal.
pub(crate) fn fit(text: String, stream: impl AsFd) -> String {
    let Some(columns) = columns(stream) else { return text };
    text.split('\n').map(|line| fit_line(line, columns.into())).collect::<Vec<_>>().join("\n")
}

/// Like [`fit`], but only for sentences and list items. Tables, settings and indented commands stay as they are.
pub(crate) fn fit_prose(text: String, stream: impl AsFd) -> String {
    let Some(columns) = columns(stream) else { return text };
    text.split('\n').map(|line| fit_prose_line(line, columns.into())).collect::<Vec<_>>().join("\n")
}

fn fit_prose_line(line: &str, columns: usize) -> String {
    let is_prose = line.starts_with("- ") || (line.ends_with(['.', ':']) && !line.starts_with(COMMAND_INDENT));
    if is_prose { fit_line(&glue_arguments(line), columns) } else { line.to_owned() }
}

/// Keeps each option with its value. Options or an SQL statement that follow the last colon stay on one line.
fn glue_arguments(line: &str) -> String {
    if let Some((prose, rest)) = line.rsplit_once(": ")
        && (rest.starts_with("--") || rest.trim_end_matches('.').ends_with(';'))
    {
        return format!("{prose}: {}", rest.replace(' ', GLUE));
    }
    let words = line.split_inclusive(' ');
    words.map(|word| if word.starts_with("--") { word.replace(' ', GLUE) } else { word.to_owned() }).collect()
}

pub(crate) fn fit_line(line: &str, columns: usize) -> String {
    if line.chars().count() <= columns {
        return line.replace(GLUE, " ");
    }
    let (indent, text) = line.split_at(line.len() - line.trim_start().len());
    let text = glue_commands(text);
    let width = columns.saturating_sub(indent.len());
    let first = wrap(&text, width).first().copied().unwrap_or_default();
    let mut fitted = format!("{indent}{}", first.trim_end());
    let hanging = second_column(&text).filter(|column| *column < width / 3).unwrap_or(HANGING_INDENT);
    for next in wrap(text[first.len()..].trim_start(), width.saturating_sub(hanging)) {
        fitted += &format!("\n{indent}{:hanging$}{}", "", next.trim());
    }
    fitted.replace(GLUE, " ")
}

/// The position of the text after an aligned label, as in `hint:   text`.
fn second_column(text: &str) -> Option<usize> {
    let (_, rest) = text.split_once("  ")?;
    Some(text.chars().count() - rest.trim_start().chars().count())
}

/// Keeps commands on one line, so that they can be copied. A command is in backticks, or it starts with a subcommand of
/// labctl and ends the line.
fn glue_commands(text: &str) -> String {
    let mut glued = String::new();
    let mut rest = text;
    while let Some((before, opened)) = rest.split_once('`')
        && let Some((code, after)) = opened.split_once('`')
    {
        glued.extend([before, "`", &code.replace(' ', GLUE), "`"]);
        rest = after;
    }
    let command = rest.match_indices("labctl ").find(|(start, _)| is_command(&rest[*start..]));
    let (prose, command) = rest.split_at(command.map_or(rest.len(), |(start, _)| start));
    glued + prose + &command.replace(' ', GLUE)
}

fn is_command(text: &str) -> bool {
    text.split(' ').nth(1).is_some_and(|name| definition().find_subcommand(name).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn continuation_lines_are_indented() {
        assert_eq!(fit_line("  one two  three four five six", 15), "  one two\n    three four\n    five six");
        assert_eq!(fit_line("got:  one two three four five", 21), "got:  one two three\n      four five");
        assert_eq!(fit_line("a  b ", 5), "a  b ");
        assert_eq!(fit_line("  /a/very/long/path", 8), "  /a/very/long/path");
    }

    #[test]
    fn advice_keeps_its_settings_options_and_statements() {
        for line in [
            "Kafka: acks=all, min.insync.replicas=2",
            "    cp /etc/redis/redis.conf .",
            " 1     69.6   >=74.6   passes",
        ] {
            assert_eq!(fit_prose_line(line, 20), line);
        }
        assert_eq!(fit_prose_line("Give a limit: use --p99 60ms.", 24), "Give a limit: use\n  --p99 60ms.");
        assert_eq!(fit_prose_line("- Add: --zone a=1 --zone b=2", 20), "- Add:\n  --zone a=1 --zone b=2");
        assert_eq!(fit_prose_line("- Run: CREATE ROLE probe LOGIN;", 20), "- Run:\n  CREATE ROLE probe LOGIN;");
    }

    #[test]
    fn commands_stay_on_one_line() {
        assert_eq!(fit_line("then run `docker ps -a` again", 20), "then run\n  `docker ps -a`\n  again");
        assert_eq!(fit_line("repeat: labctl conformance --seed 1", 20), "repeat:\n  labctl conformance --seed 1");
        assert_eq!(fit_line("labctl cannot set the delay", 20), "labctl cannot set\n  the delay");
    }

    #[test]
    fn arbitrary_unicode_never_panics() {
        labctl_test_support::unicode::for_each_variant(
            &["- hint:  run `labctl run all`, or pass --seed 1 at W = 1: labctl report --data a."],
            |line| fit_prose_line(line, 20),
        );
    }
}
