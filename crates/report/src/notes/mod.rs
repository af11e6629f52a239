//! The author's own text, from `report-notes.md`.
//!
//! `delimiters` protects formulas from the Markdown parser, and `placeholders` inserts the report's values.
//! `convert` cuts the events from `parse` at the headings, and turns each passage into HTML and Markdown, in `output`.
//! It asks `project` for images and link targets, `mathml` for formulas, and `tags` for the few HTML tags that have a meaning.
//! `placement` assigns the passages to sections.

mod convert;
mod delimiters;
mod error;
mod file_names;
mod mathml;
mod output;
mod parse;
mod placeholders;
mod placement;
mod project;
mod tags;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use labctl_core::input::{MIB, decode, with_line_feeds};
use labctl_core::model::sha256;
use labctl_text::without_colours;

use self::convert::{Converter, Passage};
pub use self::error::NotesError;
use self::error::warning_at;
pub(crate) use self::placement::PlacedNotes;
use self::project::Project;
use crate::ReportError;
use crate::layout::document::Document;
use crate::layout::figures::Figures;
use crate::summary::Quotable;

const MAX_BYTES: u64 = MIB;
const MAX_WARNINGS: usize = 20;

/// The contents of a project's `report-notes.md`, with its images.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notes {
    path: PathBuf,
    source: String,
    /// The warnings about the placeholders that `source` had.
    source_warnings: Vec<String>,
    project: Project,
    passages: Vec<Passage>,
    /// A word that cannot occur in the text or, by accident, in a report.
    marker: String,
    /// Each warning starts with the file and the line.
    pub warnings: Vec<String>,
}

impl Notes {
    pub const FILE: &str = "report-notes.md";

    /// Reads the notes in `directory`, if there are any. `from_report` is the path from the report to that directory.
    pub(crate) fn read(directory: &Path, from_report: &Path) -> Result<Option<Self>, NotesError> {
        let path = directory.join(Self::FILE);
        if path.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound) {
            return Ok(None);
        }
        let (project, source) =
            read_text(directory, from_report).map_err(|source| NotesError::Read { path: path.clone(), source })?;
        Self::convert(path, source, Vec::new(), project).map(Some)
    }

    fn convert(
        path: PathBuf,
        source: String,
        source_warnings: Vec<String>,
        mut project: Project,
    ) -> Result<Self, NotesError> {
        let (passages, mut warnings) = Converter::new(&path, &source, &mut project).run()?;
        warnings.splice(..0, source_warnings.clone());
        if warnings.len() > MAX_WARNINGS {
            let others = warnings.split_off(MAX_WARNINGS - 1).len();
            warnings.push(format!("{}: {others} more warnings", path.display()));
        }
        let marker = sha256(source.as_bytes());
        Ok(Self { passages, marker, warnings, path, source, source_warnings, project })
    }

    /// Replaces the placeholders with their `values`.
    pub(crate) fn with_values(&self, values: &[Quotable]) -> Result<Self, ReportError> {
        let (source, problems) = placeholders::fill(&self.source, values);
        if source == self.source && problems.is_empty() {
            return Ok(self.clone());
        }
        let warnings = problems.iter().map(|problem| warning_at(&self.path, problem.line, &problem.message)).collect();
        self.convert_again(source, warnings, self.project.with_figures(BTreeMap::new()))
    }

    /// Shows the report's own `figures` in place of their files, which are missing or from an earlier run. `optional` are the
    /// names of the figures that some reports have. A figure's path is in `report/`, or in the report's actual directory.
    pub(crate) fn with_figures(
        &self,
        figures: &Figures,
        optional: &[&str],
        is_report_directory: impl Fn(&Path) -> bool,
    ) -> Result<Self, ReportError> {
        let mut paths = Vec::new();
        for path in &self.project.images {
            let directory = path.parent().unwrap_or(path);
            if Path::new(".").join(directory) == Path::new("./report")
                || is_report_directory(&self.project.root.join(directory))
            {
                paths.push(path);
            }
        }
        if paths.is_empty() {
            return Ok(self.clone());
        }
        let drawn = figures.draw()?;
        let mut shown = BTreeMap::new();
        for path in paths {
            let png = drawn.iter().find(|(name, _)| path.ends_with(name)).map(|(_, png)| png.clone());
            if png.is_some() || optional.iter().any(|name| path.ends_with(name)) {
                shown.insert(path.clone(), png);
            }
        }
        self.convert_again(self.source.clone(), self.source_warnings.clone(), self.project.with_figures(shown))
    }

    fn convert_again(&self, source: String, warnings: Vec<String>, project: Project) -> Result<Self, ReportError> {
        Self::convert(self.path.clone(), source, warnings, project).map_err(|error| ReportError::Io {
            path: self.path.clone(),
            action: "include the notes",
            source: io::Error::other(error),
        })
    }

    /// The notes' own file and their images. A path that is not that of an image is omitted.
    pub fn files(&self) -> Vec<PathBuf> {
        let mut project = self.project.with_figures(BTreeMap::new());
        let images = self.project.images.iter().filter(|path| project.image(path).is_ok());
        images.map(|path| self.path.with_file_name("").join(path)).chain([self.path.clone()]).collect()
    }

    /// Adds the author's sections to `document`, and reserves a place for each text.
    pub(crate) fn place(&self, document: &mut Document) -> PlacedNotes {
        PlacedNotes::new(&self.passages, &self.marker, document)
    }
}

fn read_text(directory: &Path, from_report: &Path) -> io::Result<(Project, String)> {
    let project = Project::new(directory, from_report)?;
    let (_, bytes) = project.read(Path::new(Notes::FILE), MAX_BYTES)?;
    let mut text = with_line_feeds(&decode(&bytes)?);
    if !text.ends_with('\n') {
        text.push('\n');
    }
    // Listings are often pasted from a terminal.
    let source = file_names::enclose(&delimiters::protect(&without_front_matter(without_colours(&text))));
    Ok((project, source))
}

/// Blanks the YAML header that some editors add, which would otherwise be read as a heading.
fn without_front_matter(text: String) -> String {
    let Some((header, body)) = text.strip_prefix("---\n").and_then(|rest| rest.split_once("\n---\n")) else {
        return text;
    };
    let starts_with_key = header.split([' ', '\n']).next().is_some_and(|word| word.ends_with(':'));
    // A header may start with a comment, which looks like a heading.
    if starts_with_key || header.contains("\ntitle: ") {
        "\n".repeat(header.matches('\n').count() + 3) + body
    } else {
        text
    }
}
