//! Turns a node's one-time setup steps into a shell command, for both local processes and containers.

use std::path::Path;

use labctl_core::model::{SetupStep, Text};
use labctl_core::programs::shell_word;

/// A file in the data directory that marks the setup as complete.
const MARK: &str = "labctl-prepared";
/// The pause before a step is tried again, in seconds.
const PAUSE_S: &str = "0.1";

/// The backend-specific parts of a setup command.
pub(super) struct StepWriter<'a> {
    /// Returns the path or name with which to invoke a program.
    pub(super) program: &'a dyn Fn(&Path) -> String,
    /// Expands placeholders.
    pub(super) fill: &'a dyn Fn(&Text) -> String,
    /// The node's private directory.
    pub(super) folder: &'a str,
    /// The node's data directory.
    pub(super) storage: &'a str,
}

/// Shell arguments that run `steps` unless they have already completed, and then exec `program`. The steps' stdout is
/// discarded.
pub(super) fn shell_arguments(steps: &[SetupStep], writer: &StepWriter<'_>, program: Vec<String>) -> Vec<String> {
    let mark = shell_word(&format!("{}/{MARK}", writer.storage));
    let lines: Vec<String> = steps.iter().map(|step| line(step, writer)).collect();
    let script = format!("set -e\nif [ ! -e {mark} ]; then\n{}\n: >{mark}\nfi\nexec \"$@\"", lines.join("\n"));
    ["-c".to_owned(), script, "labctl".to_owned()].into_iter().chain(program).collect()
}

/// The shell command for one step.
fn line(step: &SetupStep, writer: &StepWriter<'_>) -> String {
    let arguments = step.arguments.iter().map(|argument| (writer.fill)(argument));
    let words: Vec<String> = std::iter::once((writer.program)(&step.program)).chain(arguments).collect();
    let words: Vec<String> = words.iter().map(|word| shell_word(word)).collect();
    let input = step.input.as_ref().map_or("/dev/null".to_owned(), |file| format!("{}/{file}", writer.folder));
    let command = format!("{} <{} >/dev/null", words.join(" "), shell_word(&input));
    if step.is_retried { format!("until {command}; do sleep {PAUSE_S}; done") } else { command }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::Command;

    use super::*;
    use labctl_core::model::Place;

    /// Runs the steps in `folder`, followed by a node that prints its argument.
    fn run(folder: &str, steps: &[SetupStep]) -> (bool, String) {
        let writer = StepWriter {
            program: &|path| path.display().to_string(),
            fill: &|text| text.fill(|_| folder.to_owned()),
            folder,
            storage: folder,
        };
        let program = ["echo", "it's $HOME"].map(str::to_owned).to_vec();
        let output = Command::new("sh").args(shell_arguments(steps, &writer, program)).output().unwrap();
        (output.status.success(), String::from_utf8(output.stdout).unwrap())
    }

    fn step(program: &str, arguments: Vec<Text>) -> SetupStep {
        SetupStep { program: program.into(), arguments, input: None, is_retried: false }
    }

    #[test]
    fn a_node_is_prepared_once_and_started_each_time() {
        let folder = tempfile::Builder::new().prefix("it's $a ").tempdir().unwrap();
        let path = folder.path().to_str().unwrap();
        fs::write(folder.path().join("input"), "12").unwrap();
        let tee = Text::new().place(Place::Storage).text("/out");
        let read = SetupStep { input: Some("input".to_owned()), ..step("tee", vec![Text::from("-a"), tee]) };
        // This step fails on the first attempt and succeeds on the second.
        let made = Text::new().place(Place::Storage).text("/made");
        let script = Text::from("mkdir \"$0\" 2>/dev/null && exit 1; exit 0");
        let tried = SetupStep { is_retried: true, ..step("sh", vec![Text::from("-c"), script, made]) };
        for _ in 0..2 {
            assert_eq!(run(path, &[read.clone(), tried.clone()]), (true, "it's $HOME\n".to_owned()));
            assert_eq!(fs::read_to_string(folder.path().join("out")).unwrap(), "12");
        }
    }

    #[test]
    fn failed_setup_prevents_the_start_and_is_retried() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().to_str().unwrap();
        assert_eq!(run(path, &[step("false", Vec::new())]), (false, String::new()));
        assert_eq!(run(path, &[step("true", Vec::new())]), (true, "it's $HOME\n".to_owned()));
    }
}
