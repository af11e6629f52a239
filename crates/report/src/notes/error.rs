//! The reasons to refuse a project's notes. Any other problem is a warning.

use std::io;
use std::path::{Path, PathBuf};

#[derive(Debug, thiserror::Error)]
pub enum NotesError {
    #[error("{}: cannot read the notes: {source}", path.display())]
    Read { path: PathBuf, source: io::Error },
    #[error("{}:{line}: cannot include the image {image}: {source}", path.display())]
    ImageTooLarge { path: PathBuf, line: usize, image: String, source: io::Error },
}

pub(super) fn warning_at(path: &Path, line: usize, problem: &str) -> String {
    format!("{}:{line}: {problem}", path.display())
}
