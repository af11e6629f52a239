//! Builds the `labctl` commands that messages and reports suggest.

use std::fmt::{self, Display};
use std::path::Path;

use crate::programs::shell_word;

/// A `labctl` command line. `Display` quotes it for a POSIX shell.
#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use]
pub struct Suggestion {
    arguments: Vec<String>,
}

impl Suggestion {
    pub fn new(subcommand: &str) -> Self {
        Self { arguments: vec![subcommand.to_owned()] }
    }

    /// Adds a positional argument. A leading hyphen can only belong to a path, which gets the prefix `./`.
    pub fn arg(mut self, value: impl Display) -> Self {
        let value = value.to_string();
        self.arguments.push(if value.starts_with('-') && value != "-" { format!("./{value}") } else { value });
        self
    }

    pub fn flag(mut self, flag: &str) -> Self {
        self.arguments.push(flag.to_owned());
        self
    }

    pub fn option(mut self, flag: &str, value: impl Display) -> Self {
        let value = value.to_string();
        if value.starts_with('-') {
            // As a separate word, the value would be taken for an option.
            self.arguments.push(format!("{flag}={value}"));
        } else {
            self.arguments.extend([flag.to_owned(), value]);
        }
        self
    }

    pub fn optional(self, flag: &str, value: Option<impl Display>) -> Self {
        match value {
            Some(value) => self.option(flag, value),
            None => self,
        }
    }

    pub fn path(self, flag: &str, path: &Path) -> Self {
        self.option(flag, path.display())
    }

    /// Adds a path option unless it has its default value.
    pub fn path_unless(self, flag: &str, path: &Path, default: &str) -> Self {
        if path == Path::new(default) { self } else { self.path(flag, path) }
    }

    /// The unquoted arguments, starting with the subcommand.
    pub fn arguments(&self) -> &[String] {
        &self.arguments
    }
}

impl Display for Suggestion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("labctl")?;
        self.arguments.iter().try_for_each(|argument| write!(f, " {}", shell_word(argument)))
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_shell_passes_every_value_unchanged() {
        let mut command = Suggestion::new("run");
        for value in ["my data", "it's", "$HOME", "`id`", "a;b", "*", "~", "", "#", "a\\b", "\"", "é", "-x y"] {
            command = command.option("--data", value);
        }
        let script = format!("labctl() {{ printf '%s\\n' \"$@\"; }}; {command}");
        let printed = Command::new("sh").args(["-c", &script]).output().unwrap().stdout;
        assert_eq!(String::from_utf8(printed).unwrap().lines().collect::<Vec<_>>(), command.arguments());
    }

    #[test]
    fn defaults_are_omitted_and_values_are_never_options() {
        let command = Suggestion::new("advise").arg("-x").optional("--seed", None::<u64>);
        let command = command.path_unless("--data", Path::new("data"), "data").path("--config", Path::new("-c"));
        assert_eq!(command.to_string(), "labctl advise ./-x --config=-c");
    }
}
