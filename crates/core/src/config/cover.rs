//! The `[report]` table: the title and author that head every report.

use serde::{Deserialize, Serialize};

use super::setting::settings;
use crate::model::{Accepted as _, accepts};

const MAX_CHARACTERS: usize = 300;
const MAX_LINES: usize = 10;

settings! {
    /// The top of a report's first page. These settings are not part of an experiment.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Cover {
        /// Replaces the report's default title.
        title: Option<CoverLine> = None;
        /// The lines below the title, such as your name, group and course.
        author: Option<Author> = None;
    }
}

/// One line of a cover, without surrounding spaces.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct CoverLine(String);

accepts!(CoverLine: format!("one line of 1 to {MAX_CHARACTERS} characters"));

impl CoverLine {
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for CoverLine {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let text = text.trim();
        if text.is_empty() || text.chars().count() > MAX_CHARACTERS || text.contains(char::is_control) {
            return Err(format!("expected {}", Self::accepted()));
        }
        Ok(Self(text.to_owned()))
    }
}

/// The lines that identify a report's author.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "AuthorText")]
pub struct Author(Vec<CoverLine>);

accepts!(Author: format!("a string or a list of strings, with 1 to {MAX_LINES} lines of up to {MAX_CHARACTERS} characters"));

impl Author {
    /// The lines, separated by line breaks.
    pub fn text(&self) -> String {
        self.0.iter().map(CoverLine::as_str).collect::<Vec<_>>().join("\n")
    }
}

#[derive(Deserialize)]
#[serde(untagged)]
enum AuthorText {
    Text(String),
    Lines(Vec<String>),
}

impl TryFrom<AuthorText> for Author {
    type Error = String;

    fn try_from(text: AuthorText) -> Result<Self, String> {
        let text = match text {
            AuthorText::Text(text) => text,
            AuthorText::Lines(lines) => lines.join("\n"),
        };
        let lines = text.lines().filter(|line| !line.trim().is_empty());
        let lines = lines.map(|line| CoverLine::try_from(line.to_owned())).collect::<Result<Vec<_>, _>>()?;
        if lines.is_empty() || lines.len() > MAX_LINES {
            return Err(format!("expected {}", Self::accepted()));
        }
        Ok(Self(lines))
    }
}
