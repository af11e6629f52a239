//! Settings that affect how a report is presented, but not its results.

use std::path::{Path, PathBuf};

use labctl_core::paths::{common_folder, normalize, relative_path, resolve};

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
    /// The report's directory, relative to the nearest one that also contains the data. If this is `None`, the command that
    /// reproduces the experiment must be run in the report's directory.
    pub report_dir: Option<PathBuf>,
    /// The report's directory as it was given.
    location: Option<PathBuf>,
}

impl Presentation {
    /// Sets both directories from the locations of the report and its data, however those are spelled. The report never
    /// contains an absolute path.
    pub fn locate(&mut self, report: &Path, data: &Path) {
        // A link to the report must be kept, as a browser does, but a link in only one of the two spellings must not.
        let spellings = [normalize(report).zip(normalize(data)), resolve(report).zip(resolve(data))];
        let nearest =
            spellings.into_iter().flatten().min_by_key(|(report, data)| relative_path(report, data).iter().count());
        if let Some((report, data)) = nearest {
            let common = common_folder(&report, [&data]);
            let is_in_project = common != report && common.parent().is_some();
            self.report_dir = if is_in_project { Some(relative_path(common, &report)) } else { None };
            self.data_dir = Some(relative_path(&report, &data));
        }
        self.location = Some(report.to_owned());
    }

    /// The directory in which the report's commands must be run, as in ``the directory that contains `report/` ``.
    pub(crate) fn place_of_commands(&self) -> String {
        match &self.report_dir {
            Some(folder) => {
                format!("the directory that contains `{}/`", folder.display().to_string().replace('`', "'"))
            }
            None => "the directory that contains this report".to_owned(),
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_spelling_of_the_paths_does_not_reach_the_report() {
        let top = tempfile::tempdir().unwrap();
        let top = top.path();
        std::fs::create_dir(top.join("lab")).unwrap();
        std::os::unix::fs::symlink("lab", top.join("link")).unwrap();
        let mut presentation = Presentation::default();
        for (report, data) in [
            ("report".into(), "./data/".into()),
            ("ann/report".into(), "ann/../ann/data".into()),
            (top.join("link/report"), top.join("lab/data")),
        ] {
            presentation.locate(&report, &data);
            assert_eq!(presentation.report_dir, Some("report".into()), "{report:?}");
            assert_eq!(presentation.data_dir, Some("../data".into()), "{report:?}");
        }
        presentation.locate(Path::new("/no-such/lab/report"), Path::new("/elsewhere/data"));
        assert_eq!(presentation.report_dir, None);
    }
}
