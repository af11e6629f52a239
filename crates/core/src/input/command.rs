//! Finds the arguments of a command that are not known to be harmless.

use std::ops::Range;

use super::credentials::is_secret_name;
use super::harmless::{is_path, is_prose};

/// Programs and subcommands that start a node.
const LAUNCHERS: [&str; 18] = [
    "run", "start", "serve", "exec", "env", "cd", "sleep", "python", "python3", "uvicorn", "gunicorn", "flask", "npm",
    "java", "go", "dotnet", "cargo", "echo",
];

/// The options after which a shell expects a script.
const SCRIPT_OPTIONS: [&str; 3] = ["-c", "-lc", "-ec"];

/// A value in a command.
pub(crate) struct Argument {
    /// The index of its word.
    pub(crate) word: usize,
    /// Its position in that word.
    pub(crate) range: Range<usize>,
    /// The option or variable that it belongs to, or else empty.
    pub(crate) name: String,
}

/// The values in `words` that must be masked, in order. The program, options and file names are shown, and so is each value
/// that `is_shown` accepts for its name.
pub(crate) fn hidden_arguments(words: &[&str], is_shown: &dyn Fn(&str, &str) -> bool) -> Vec<Argument> {
    let mut hidden = Vec::new();
    let mut option = "";
    for (word, text) in words.iter().enumerate().skip(1) {
        let parts =
            if SCRIPT_OPTIONS.contains(&option) { text.split(char::is_whitespace).collect() } else { vec![*text] };
        for part in parts.into_iter().map(|part| part.trim_matches(['"', '\'', ';'])).filter(|part| !part.is_empty()) {
            let assignment = part.split_once('=').filter(|(name, value)| is_name(name) && !value.starts_with('='));
            let is_option =
                assignment.is_none() && part.starts_with('-') && is_name(part) && !has_attached_password(part);
            let (name, value) = assignment.unwrap_or((option, part));
            option = if is_option { part } else { "" };
            if !is_option && !is_shown(name, value) && !is_part_of_launch(name, value) {
                let start = value.as_ptr().addr() - text.as_ptr().addr();
                hidden.push(Argument { word, range: start..start + value.len(), name: name.to_owned() });
            }
        }
    }
    hidden
}

/// The name of an option or variable, such as `--peer2` or `-Dserver.port`.
fn is_name(text: &str) -> bool {
    is_prose(text.trim_end_matches(|c: char| c.is_ascii_digit()))
}

/// Whether a word may be `-p` followed by a password, instead of an option in Go's style.
fn has_attached_password(word: &str) -> bool {
    let is_known = ["-port", "-peer", "-primary"].iter().any(|option| word.starts_with(option));
    word.starts_with("-p") && word != "-p" && !is_known
}

fn is_part_of_launch(name: &str, value: &str) -> bool {
    let is_module = name == "-m" || [":app", ":application"].iter().any(|ending| value.ends_with(ending));
    let is_operator = !value.contains(char::is_alphanumeric);
    let is_known = is_operator || is_path(value) || LAUNCHERS.contains(&value) || is_module && is_prose(value);
    is_known && !is_secret_name(name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::is_harmless;

    fn hidden<'a>(words: &[&'a str]) -> Vec<&'a str> {
        let found = hidden_arguments(words, &|name, value| is_harmless(name, value, &[]));
        found.into_iter().map(|argument| &words[argument.word][argument.range]).collect()
    }

    #[test]
    fn the_usual_commands_are_shown() {
        for command in [
            "python3 -u -m uvicorn app.main:app --host 0.0.0.0 --port=8000 --log-level warning",
            "java -Dserver.port=80 -jar target/lab4-0.0.1-SNAPSHOT.jar --role leader",
            "go run . -peers f1:80,f2:80",
        ] {
            assert_eq!(hidden(&Vec::from_iter(command.split(' '))), [""; 0], "{command}");
        }
    }

    #[test]
    fn a_path_may_contain_apostrophes_and_parentheses() {
        assert!(hidden(&["sh", "/home/ann/student's labs/node", "./lab (copy)/node"]).is_empty());
    }

    #[test]
    fn unknown_values_are_hidden_in_every_position() {
        let words =
            ["./node", "one", "--signer", "two words", "--pin=1234", "-pswordfish", "c2VjcmV0Cg==", "--key", "a.pem"];
        assert_eq!(hidden(&words), ["one", "two words", "1234", "-pswordfish", "c2VjcmV0Cg==", "a.pem"]);
        let script = "cd /app && SIGNER=één exec python3 node.py --mode 'fast' --port 80";
        assert_eq!(hidden(&["sh", "-c", script]), ["één", "fast"]);
    }
}
