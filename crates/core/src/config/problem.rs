//! Configuration errors and warnings, with their source locations.

use std::fmt;
use std::io;
use std::ops::Range;
use std::path::PathBuf;

use labctl_text::truncated;

use super::saved_text::is_invisible;
use crate::input::without_passwords;
use crate::model::ExperimentName;

/// The maximum number of characters quoted from a source line.
const MAX_LINE_CHARS: usize = 200;
/// The maximum length of a message, which may quote an arbitrarily long key.
const MAX_MESSAGE_CHARS: usize = 1_000;

/// Why a configuration cannot be used.
#[derive(Debug)]
pub enum ConfigError {
    /// The file cannot be read.
    Read { path: PathBuf, source: io::Error },
    /// The file's content is invalid.
    Invalid {
        path: PathBuf,
        /// At least one problem, in file order.
        problems: Vec<Problem>,
    },
}

impl std::error::Error for ConfigError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            // `Display` already explains this case.
            Self::Read { source, .. } if source.kind() == io::ErrorKind::NotFound => None,
            Self::Read { source, .. } => Some(source),
            Self::Invalid { .. } => None,
        }
    }
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read { path, source } if source.kind() == io::ErrorKind::NotFound => {
                write!(
                    f,
                    "{}: no such file; run labctl in a folder with an experiments.toml, or pass the file's path to \
                     --config",
                    path.display()
                )
            }
            Self::Read { path, source } => write!(f, "{}: {source}", path.display()),
            Self::Invalid { path, problems } => {
                for (index, problem) in problems.iter().enumerate() {
                    let newline = if index == 0 { "" } else { "\n" };
                    write!(f, "{newline}{}:{problem}", path.display())?;
                }
                Ok(())
            }
        }
    }
}

/// A setting that is valid but probably unintended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Warning {
    /// The experiment that contains the setting.
    pub experiment: ExperimentName,
    pub problem: Problem,
}

/// One problem in a file, displayed as `line:column: message` followed by the source line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// Counted from 1.
    pub line: usize,
    /// Counted from 1, in characters.
    pub column: usize,
    /// Describes the problem and the accepted values.
    pub message: String,
    /// The source line.
    pub text: String,
    /// The number of characters to underline, starting at `column`.
    pub width: usize,
}

impl Problem {
    /// Locates a byte span of `input`.
    pub fn at(input: &str, span: Range<usize>, message: impl Into<String>) -> Self {
        let start = input.floor_char_boundary(span.start);
        let before = &input[..start];
        let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
        let text = input[line_start..].lines().next().unwrap_or_default();
        let end = input.floor_char_boundary(span.end.clamp(start, line_start + text.len()).max(start));
        Self {
            line: before.matches('\n').count() + 1,
            column: input[line_start..start].chars().count() + 1,
            message: message.into(),
            text: without_continued_password(&input[..line_start], text),
            width: input[start..end].chars().count().max(1),
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // In `environment.TOKEN: unknown placeholder`, the text after the key is not the key's value.
        let key_length = self.message.find(": ").filter(|end| !self.message[..*end].contains(' ')).unwrap_or(0);
        let (key, rest) = self.message.split_at(key_length);
        let message = truncated(&format!("{key}{}", without_passwords(rest)), MAX_MESSAGE_CHARS);
        writeln!(f, "{}:{}: {message}", self.line, self.column)?;
        let skipped = if self.column > MAX_LINE_CHARS { self.column - MAX_LINE_CHARS / 2 } else { 0 };
        let line: String = without_passwords(&self.text).chars().skip(skipped).collect();
        let line = truncated(&line, MAX_LINE_CHARS);
        // Replace characters that would misalign the carets or be interpreted by the terminal.
        let line = line.replace('\t', " ").replace(|c: char| c.is_control() || is_invisible(c), "\u{fffd}");
        let number = self.line.to_string();
        writeln!(f, "  {number} | {line}")?;
        let indent = self.column - 1 - skipped;
        let carets = "^".repeat(self.width.min(MAX_LINE_CHARS - indent));
        write!(f, "  {:gutter$} | {:indent$}{carets}", "", "", gutter = number.len())
    }
}

/// Masks `line` if it starts with a credential whose name ends the preceding text, as in a list with one word per line.
fn without_continued_password(before: &str, line: &str) -> String {
    let previous = before.trim_end().rsplit([' ', '\n']).next().unwrap_or_default();
    let value = line.trim_start();
    if without_passwords(&format!("{previous} {value}")) == format!("{previous} ***") {
        return format!("{}***", &line[..line.len() - value.len()]);
    }
    line.to_owned()
}
