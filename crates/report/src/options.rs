//! Settings that affect how a report is presented, but not its results.

use std::path::{Path, PathBuf};

use labctl_core::paths::{normalize, relative_path, resolve};

use crate::layout::templates::Templates;
use crate::notes::{Notes, NotesError};

/// Presentation settings. By default, the report has the built-in title and templates, and no links.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Presentation {
    /// Replaces the default title. Markup in it is escaped.
    pub title: Option<String>,
    pub author: Option<String>,
    /// Replaces the name of a user's system in the subtitle.
    pub project: Option<String>,
    pub templates: Templates,
    /// The directory from which `templates` were loaded.
    pub templates_dir: Option<PathBuf>,
    pub notes: Option<Notes>,
    /// The directory that contains `W1`, `W2` and so on, relative to the report. Enables links to the node dumps.
    pub data_dir: Option<PathBuf>,
    /// The report's directory, relative to the working directory. If this is `None`, the command that reproduces the
    /// experiment must be run in the report's directory.
    pub report_dir: Option<PathBuf>,
    /// The report's directory as it was given.
    location: Option<PathBuf>,
}

impl Presentation {
    /// Sets both directories from the locations of the report and its data. The report never contains an absolute path.
    pub fn locate(&mut self, report: &Path, data: &Path) {
        self.report_dir = if report.is_relative() { Some(report.to_owned()) } else { None };
        self.data_dir = normalize(report).zip(normalize(data)).map(|(report, data)| relative_path(&report, &data));
        self.location = Some(report.to_owned());
    }

    /// Reads the notes in a project's directory, if it has any. Their links are relative to the report's location.
    pub fn read_notes(&self, project: &Path) -> Result<Option<Notes>, NotesError> {
        Notes::read(project, &self.relative_to_report(project).unwrap_or_default())
    }

    /// The path from the report's directory to `folder`, as the operating system resolves it.
    pub(crate) fn relative_to_report(&self, folder: &Path) -> Option<PathBuf> {
        Some(relative_path(&resolve(self.location.as_ref()?)?, &resolve(folder)?))
    }
}
