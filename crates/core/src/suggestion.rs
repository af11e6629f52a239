//! Builds the `labctl` commands that messages and reports suggest.

use std::ffi::{OsStr, OsString};
use std::fmt::{self, Display};
use std::path::Path;

use crate::programs::shell_word;

/// A `labctl` command line. `Display` quotes it for a POSIX shell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Suggestion {
    arguments: Vec<OsString>,
}

impl Suggestion {
    pub fn new(subcommand: &str) -> Self {
        Self { arguments: vec![subcommand.into()] }
    }

    pub fn from_arguments(arguments: impl IntoIterator<Item = OsString>) -> Self {
        Self { arguments: arguments.into_iter().collect() }
    }

    /// Adds a positional argument. A leading hyphen can only belong to a path, which gets the prefix `./`.
    pub fn arg(mut self, value: impl Display) -> Self {
        let value = value.to_string();
        self.arguments.push(if value.starts_with('-') && value != "-" { format!("./{value}") } else { value }.into());
        self
    }

    pub fn flag(mut self, flag: &str) -> Self {
        self.arguments.push(flag.into());
        self
    }

    pub fn option(self, flag: &str, value: impl Display) -> Self {
        self.path(flag, Path::new(&value.to_string()))
    }

    pub fn optional(self, flag: &str, value: Option<impl Display>) -> Self {
        match value {
            Some(value) => self.option(flag, value),
            None => self,
        }
    }

    pub fn path(mut self, flag: &str, path: &Path) -> Self {
        if path.as_os_str().as_encoded_bytes().starts_with(b"-") {
            // As a separate word, the value would be taken for an option.
            self.arguments.push([flag.as_ref(), path.as_os_str()].join(OsStr::new("=")));
        } else {
            self.arguments.extend([flag.into(), path.into()]);
        }
        self
    }

    /// Adds a path option unless it has its default value.
    pub fn path_unless(self, flag: &str, path: &Path, default: &str) -> Self {
        if path == Path::new(default) { self } else { self.path(flag, path) }
    }

    /// The unquoted arguments, starting with the subcommand.
    pub fn arguments(&self) -> &[OsString] {
        &self.arguments
    }
}

impl Display for Suggestion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("labctl")?;
        self.arguments.iter().try_for_each(|argument| write!(f, " {}", printable_word(argument)))
    }
}

/// Has `printf` produce a word whose bytes a terminal cannot show, or would interpret.
fn printable_word(word: &OsStr) -> String {
    if let Some(text) = word.to_str().filter(|text| !text.contains(char::is_control)) {
        return shell_word(text);
    }
    let mut format = String::new();
    for byte in word.as_encoded_bytes() {
        if byte.is_ascii_alphanumeric() || b"/._".contains(byte) {
            format.push(char::from(*byte));
        } else {
            format += &format!("\\{byte:03o}");
        }
    }
    // A shell removes a final newline from the output. Only a directory is likely to have one in its name.
    let end = if word.as_encoded_bytes().ends_with(b"\n") { "/" } else { "" };
    format!("\"$(printf '{format}{end}')\"")
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStrExt as _;
    use std::process::Command;

    use super::*;

    #[test]
    fn a_shell_passes_every_value_unchanged() {
        let mut command = Suggestion::new("run");
        for value in ["my data", "it's", "$HOME", "`id`", "a;b", "*", "~", "", "#", "a\\b", "\"", "é", "-x y"] {
            command = command.option("--data", value);
        }
        command = command.path("--in", Path::new(OsStr::from_bytes(b"-caf\xe9 %s\x1b'\n1")));
        assert!(!command.to_string().contains(char::is_control));
        let script = format!("labctl() {{ printf '%s\\n' \"$@\"; }}; {command}");
        let printed = Command::new("sh").args(["-c", &script]).output().unwrap().stdout;
        assert_eq!(printed.trim_ascii_end(), command.arguments().join(OsStr::new("\n")).as_bytes());
    }

    #[test]
    fn defaults_are_omitted_and_values_are_never_options() {
        let command = Suggestion::new("advise").arg("-x").optional("--seed", None::<u64>);
        let command = command.path_unless("--data", Path::new("data"), "data").path("--config", Path::new("-c"));
        assert_eq!(command.to_string(), "labctl advise ./-x --config=-c");
    }
}
