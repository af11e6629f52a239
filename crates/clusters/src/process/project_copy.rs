//! Copies a user's project for one node, in place of the file system of a container.
//!
//! A node that was written for a container may keep its data in `./store.db`. In one shared directory, all nodes would open
//! the same file, and every cluster would inherit the data of the previous one. Dependencies are large, and nodes do not
//! write to them, so the copy only links to them.

use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use crate::ClusterError;
use crate::folder::{MAX_COPIED_FILES, MAX_COPIED_MIB, OwnedFolder};
use labctl_core::input::MIB;
use labctl_core::paths::resolve;
use labctl_core::project_folders::{has_dependencies, has_runs, is_named};
use labctl_text::shown_path;

/// Python would write to a linked `__pycache__`.
const OMITTED: &[&str] = &[".git", ".labctl", "__pycache__"];
/// A directory with all of these files is a report.
const REPORT_FILES: [&str; 3] = ["answer.csv", "details.html", "summary.json"];

/// The size of all copies of one cluster.
#[derive(Debug, Default)]
pub(super) struct CopiedSize {
    bytes: u64,
    files: usize,
}

/// All paths are absolute.
#[derive(Debug)]
pub(super) struct ProjectCopy {
    project: PathBuf,
    /// The original of the node's working directory, which is copied whatever its name is.
    start_in: PathBuf,
    copy: PathBuf,
}

impl ProjectCopy {
    pub(super) fn new(project: &Path, start_in: &Path, copy: &Path) -> Self {
        let [project, start_in, copy] = [project, start_in, copy].map(|path| resolve(path).unwrap_or_default());
        Self { project, start_in, copy }
    }

    /// Creates the copy unless it exists, and returns the node's working directory in it.
    pub(super) fn make(&self, size: &mut CopiedSize) -> Result<PathBuf, ClusterError> {
        let mut pending = if self.copy.exists() { Vec::new() } else { vec![self.project.clone()] };
        while let Some(path) = pending.pop() {
            match self.copy_entry(&path, size) {
                Ok(children) => pending.extend(children),
                // labctl may be replacing its results, and the node could not read a forbidden file either.
                Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => {}
                Err(error) => return Err(ClusterError::temporary(error)),
            }
            if size.bytes > MAX_COPIED_MIB * MIB || size.files > MAX_COPIED_FILES {
                return Err(ClusterError::Unusable {
                    found: format!(
                        "the nodes' copies of {} exceed {MAX_COPIED_MIB} MiB or {MAX_COPIED_FILES} files",
                        shown_path(&self.project)
                    ),
                    advice: "move large files out of the Dockerfile's directory, or use start.command".to_owned(),
                });
            }
        }
        Ok(self.counterpart(&self.start_in))
    }

    /// Returns the entries of a directory, which remain to be copied. Sockets and devices are omitted.
    fn copy_entry(&self, path: &Path, size: &mut CopiedSize) -> io::Result<Vec<PathBuf>> {
        let is_needed = self.start_in.starts_with(path) || path == self.project;
        if !is_needed && is_omitted(path) {
            return Ok(Vec::new());
        }
        let original = path.symlink_metadata()?;
        let copy = self.counterpart(path);
        size.files += 1;
        if original.is_symlink() {
            symlink(self.counterpart(&self.target_of(path)?), copy)?;
        } else if original.is_file() {
            size.bytes += original.len();
            if size.bytes <= MAX_COPIED_MIB * MIB {
                fs::copy(path, copy)?;
            }
        } else if !is_needed && has_dependencies(path, path.parent() == Some(&self.project)) {
            symlink(path, copy)?;
        } else if original.is_dir() {
            fs::create_dir(copy)?;
            return fs::read_dir(path)?.map(|entry| Ok(entry?.path())).collect();
        }
        Ok(Vec::new())
    }

    fn target_of(&self, link: &Path) -> io::Result<PathBuf> {
        let target = link.parent().unwrap_or(&self.project).join(fs::read_link(link)?);
        Ok(resolve(&target).unwrap_or(target))
    }

    /// The place of a path in the copy. A path outside the project stays as it is.
    fn counterpart(&self, path: &Path) -> PathBuf {
        path.strip_prefix(&self.project).map_or_else(|_| path.to_owned(), |inner| self.copy.join(inner))
    }
}

/// The temporary directory, and thus the copy itself, may be inside the project.
fn is_omitted(path: &Path) -> bool {
    let is_report = REPORT_FILES.iter().all(|name| path.join(name).exists());
    is_named(path, OMITTED) || has_runs(path) || is_report || OwnedFolder::is_one(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn project(files: &[&str]) -> tempfile::TempDir {
        let project = tempfile::tempdir().unwrap();
        for file in files.iter().map(|name| project.path().join(name)) {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "original").unwrap();
        }
        project
    }

    #[test]
    fn a_copy_omits_results_and_links_to_dependencies() {
        let omitted =
            [".git/HEAD", "data/W1/at-last-ack/f1.json", "out/answer.csv", "out/details.html", "out/summary.json"];
        let own = [".env", "data/store.db", "vendor/node.py", "app/target/node.py"];
        let project = project(&[&omitted[..], &own, &["app/node_modules/a.js", ".venv/pyvenv.cfg"]].concat());
        let root = project.path();
        symlink(root.join("data/store.db"), root.join("link")).unwrap();
        let temporary = OwnedFolder::new_in(root).unwrap();
        let copy = temporary.path().join("copy");

        let start_in = ProjectCopy::new(root, &root.join("vendor"), &copy).make(&mut CopiedSize::default()).unwrap();
        assert_eq!(start_in, copy.join("vendor").canonicalize().unwrap());
        assert!(omitted.iter().all(|name| !copy.join(name).exists()));
        assert!(!copy.join(temporary.path().file_name().unwrap()).exists());
        assert!(copy.join("app/node_modules").is_symlink() && copy.join(".venv").is_symlink());
        assert!(copy.join("app/node_modules/a.js").exists());
        for name in own.into_iter().rev() {
            assert_eq!(fs::read_to_string(copy.join(name)).unwrap(), "original");
        }
        for name in own.into_iter().chain(["link"]) {
            fs::write(copy.join(name), "changed").unwrap();
            assert_eq!(fs::read_to_string(root.join(name)).unwrap(), "original");
        }
    }

    #[test]
    fn the_limit_applies_to_all_copies_together() {
        let (project, copies) = (project(&["node.py"]), tempfile::tempdir().unwrap());
        let mut size = CopiedSize { bytes: MAX_COPIED_MIB * MIB - 10, files: 0 };
        for (node, fits) in [("f1", true), ("f1", true), ("f2", false)] {
            let copy = ProjectCopy::new(project.path(), project.path(), &copies.path().join(node));
            assert_eq!(copy.make(&mut size).is_ok(), fits, "{node}");
        }
    }
}
