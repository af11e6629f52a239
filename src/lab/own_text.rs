//! Finds the author's `report-notes.md`, and points it out to users who might not know it.

use std::path::{Path, PathBuf};

use labctl_core::data::Checksums;
use labctl_report::{Notes, NotesError, Presentation};

use crate::cli::Paths;
use crate::lab::experiments::similar_file;

/// The project's directory is that of the configuration file, which need not exist.
fn project(paths: &Paths) -> &Path {
    paths.config.parent().unwrap_or(Path::new(""))
}

fn file(paths: &Paths) -> PathBuf {
    project(paths).join(Notes::FILE)
}

/// A recipe is part of a generated report, so the next report would archive any edit in its directory.
pub(crate) fn is_recipe(paths: &Paths) -> bool {
    paths.config.ends_with("recipe.toml")
}

pub(crate) fn read(paths: &Paths, presentation: &Presentation) -> Result<Option<Notes>, NotesError> {
    presentation.read_notes(project(paths))
}

/// The line that follows the report's location while there are no notes.
pub(crate) fn hint(paths: &Paths) -> Option<String> {
    if file(paths).exists() {
        return None;
    }
    let place = if project(paths).is_empty() { Path::new("the current directory") } else { project(paths) }.display();
    Some(match similar_file(&Path::new(".").join(project(paths)), Notes::FILE) {
        Some(similar) => format!("To include {similar} in the report, rename it to {}.", Notes::FILE),
        None => format!("To add your own text, listings and images, write {} in {place}.", Notes::FILE),
    })
}

/// The page of the report in `folder` that the user has edited, if any.
pub(crate) fn edited_page(folder: &Path) -> Option<&'static str> {
    let recorded = Checksums::read(folder);
    let is_edited = |page: &&str| folder.join(page).is_file() && !recorded.matches(folder, Path::new(page));
    if recorded.is_empty() { None } else { ["report.md", "report.html"].into_iter().find(is_edited) }
}

/// Says where the user's edits went, and how to keep them in the report.
pub(crate) fn explain_archived_edits(paths: &Paths, archived_page: &Path) -> String {
    let (page, notes) = (archived_page.display(), file(paths));
    format!("your edits are in {page}; to keep your own text in the report, write it in {}", notes.display())
}
