//! Applies the instructions that determine how a container of the image starts.

use std::path::{Path, PathBuf};

use super::instructions::Instruction;
use super::variables::{declare, expand};
use crate::input::references::Variables;

/// The settings of an image, as far as its Dockerfile shows them.
#[derive(Debug, Default)]
pub struct ImageSettings {
    pub workdir: PathBuf,
    /// The variables of `ENV`.
    pub variables: Variables,
    /// The exposed ports, without their protocols.
    pub ports: Vec<String>,
    /// The absolute paths of `VOLUME`.
    pub volumes: Vec<PathBuf>,
    /// The source in the build context and the destination of each `COPY` or `ADD` that has one source.
    pub copied: Vec<(PathBuf, PathBuf)>,
    /// The program and the arguments that run a command in shell form.
    pub shell: Vec<String>,
    entrypoint: Vec<String>,
    command: Vec<String>,
    /// The variables and build arguments that instructions can refer to.
    visible: Variables,
}

impl ImageSettings {
    /// Stands for the `PATH` of the base image. It is Docker's value for an image that sets none.
    pub const BASE_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    /// `lineage` has the instructions of each stage, starting with the earliest. `globals` are the arguments before all stages.
    pub(super) fn of(lineage: &[&[Instruction]], globals: &Variables) -> Self {
        let visible = [("PATH".to_owned(), Self::BASE_PATH.to_owned())].into();
        let shell = ["sh", "-c"].map(str::to_owned).to_vec();
        let mut settings = Self { workdir: PathBuf::from("/"), shell, visible, ..Self::default() };
        for stage in lineage {
            if stage.iter().any(|instruction| instruction.keyword == "ENTRYPOINT") {
                settings.command.clear();
            }
            for instruction in *stage {
                settings.apply(instruction, globals);
            }
        }
        settings
    }

    /// The program of a container and its arguments.
    pub fn program(&self) -> Vec<String> {
        [self.entrypoint.as_slice(), &self.command].concat()
    }

    fn apply(&mut self, instruction: &Instruction, globals: &Variables) {
        let words: Vec<&str> = instruction.operands.iter().map(|word| word.text.trim_end()).collect();
        match instruction.keyword.as_str() {
            "WORKDIR" => self.workdir.push(self.expanded(&words.join(" "))),
            "ARG" => self.declare_arguments(&words, globals),
            "ENV" => self.set_variables(&words),
            "EXPOSE" => {
                let ports = self.expanded(&words.join(" "));
                let ports = ports.split_whitespace().filter_map(|port| port.split('/').next());
                self.ports.extend(ports.map(str::to_owned));
            }
            "VOLUME" => {
                let listed = serde_json::from_str(&words.join(" "));
                for path in listed.unwrap_or_else(|_| Vec::from_iter(words.into_iter().map(str::to_owned))) {
                    self.volumes.push(Path::new("/").join(self.expanded(&path)));
                }
            }
            "COPY" | "ADD" if !words.iter().any(|word| word.starts_with("--from")) => {
                let paths: Vec<&str> = words.into_iter().skip_while(|word| word.starts_with("--")).collect();
                if let [from, to] = paths[..] {
                    self.copied.push((self.expanded(from).into(), self.workdir.join(self.expanded(to))));
                }
            }
            "SHELL" => self.shell = self.command_of(&words.join(" ")),
            "CMD" => self.command = self.command_of(&words.join(" ")),
            "ENTRYPOINT" => self.entrypoint = self.command_of(&words.join(" ")),
            _ => {}
        }
    }

    /// An argument without a default has its global value. A variable of the same name hides it.
    fn declare_arguments(&mut self, words: &[&str], globals: &Variables) {
        for word in words {
            let given = if word.contains('=') { &Variables::new() } else { globals };
            declare(word, given, &mut self.visible);
        }
        self.visible.extend(self.variables.clone());
    }

    /// Reads `A=b C="d e"`, or the legacy form `A b`. The values refer to the variables as they were before the instruction.
    fn set_variables(&mut self, words: &[&str]) {
        let assigned: Vec<(String, String)> = match words {
            [name, value @ ..] if !name.contains('=') => vec![((*name).to_owned(), self.expanded(&value.join(" ")))],
            _ => {
                let pairs = words.iter().filter_map(|word| word.split_once('='));
                pairs.map(|(name, value)| (name.to_owned(), self.expanded(value))).collect()
            }
        };
        self.visible.extend(assigned.clone());
        self.variables.extend(assigned);
    }

    /// A word with an unsupported substitution stays as it is written.
    fn expanded(&self, word: &str) -> String {
        expand(word, &self.visible).unwrap_or_else(|| word.to_owned())
    }

    /// Parses a command in exec form (`["python", "node.py"]`) or shell form (`python node.py`).
    fn command_of(&self, text: &str) -> Vec<String> {
        serde_json::from_str(text).unwrap_or_else(|_| [self.shell.as_slice(), &[text.to_owned()]].concat())
    }
}
