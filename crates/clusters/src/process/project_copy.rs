//! Copies a user's project for one node, in place of the file system of a container.
//!
//! A node may keep its data in `./store.db`. In one shared directory, all nodes would open the same file, every cluster would
//! inherit the data of the previous one, and labctl could not distinguish the nodes' output from the user's edits.
//!
//! The copy of `/home/me/lab` is `ROOT/home/me/lab`. The other entries of each parent directory are links to their originals,
//! so that `../common` works. So are installed dependencies, which are large. Files keep their times, because build tools
//! would otherwise compile every copy.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use crate::ClusterError;
use crate::folder::{MAX_COPIED_FILES, MAX_COPIED_MIB, OwnedFolder};
use labctl_core::collections::CollectBTree as _;
use labctl_core::input::MIB;
use labctl_core::paths::resolve;
use labctl_core::project_folders::{has_dependencies, has_runs, is_build_file, is_named};
use labctl_text::shown_path;

/// Git would update the index in a linked `.git`, and Python would write to a linked `__pycache__`.
const OMITTED: &[&str] = &[".git", ".labctl", "__pycache__"];
/// A directory with all of these files is a report.
const REPORT_FILES: [&str; 3] = ["answer.csv", "details.html", "summary.json"];

/// The size of all copies of one cluster.
#[derive(Debug, Default)]
pub(super) struct CopiedSize {
    bytes: u64,
    files: usize,
}

/// One node's copy. All paths are absolute.
#[derive(Debug)]
pub(super) struct ProjectCopy {
    project: PathBuf,
    /// The original of the node's working directory, which is copied whatever its name is, and even outside the project.
    start_in: PathBuf,
    root: PathBuf,
    /// The variables with which build tools treat the copy like the original.
    pub(super) variables: BTreeMap<OsString, OsString>,
}

impl ProjectCopy {
    /// Copies the project into the new directory `root`, and adds the copy to `size`.
    pub(super) fn make(
        project: &Path,
        start_in: &Path,
        root: &Path,
        size: &mut CopiedSize,
    ) -> Result<Self, ClusterError> {
        let [project, start_in, root] = [project, start_in, root].map(|path| resolve(path).unwrap_or_default());
        // Go's build cache is otherwise specific to the directory.
        let variables = [("GOFLAGS".into(), "-trimpath".into())].into();
        let mut copy = Self { project, start_in, root, variables };
        let mut pending = VecDeque::from([PathBuf::from("/")]);
        let mut folders = Vec::new();
        while let Some(folder) = pending.pop_front() {
            pending.extend(copy.copy_folder(&folder, size)?);
            folders.push(folder);
        }
        // Creating an entry changes the time of its directory.
        for folder in folders {
            skip_inaccessible(copy.copy_time(&folder))?;
        }
        Ok(copy)
    }

    pub(super) fn working_directory(&self) -> PathBuf {
        self.counterpart(&self.start_in)
    }

    /// Returns the subdirectories that remain to be copied.
    fn copy_folder(&mut self, folder: &Path, size: &mut CopiedSize) -> Result<Vec<PathBuf>, ClusterError> {
        fs::create_dir(self.counterpart(folder)).map_err(ClusterError::temporary)?;
        let entries = self.entries_of(folder);
        let is_top = folder == self.project || entries.iter().any(|entry| has_build_name(entry));
        // Maven compiles again at every new path, and would replace the classes of running nodes in a linked `target`.
        let links_builds = is_top && !entries.contains(&folder.join("pom.xml"));
        let mut subfolders = Vec::new();
        for path in entries {
            if self.is_needed(&path) {
                subfolders.push(path);
            } else if !self.contains(&path) {
                skip_inaccessible(self.link_neighbour(&path))?;
            } else if is_omitted(&path) {
                continue;
            } else if path.is_symlink() || !path.is_dir() || has_dependencies(&path, links_builds) {
                skip_inaccessible(self.copy_entry(&path, size))?;
            } else {
                subfolders.push(path);
            }
            self.check_limit(size)?;
        }
        size.files += subfolders.len();
        skip_inaccessible(self.share_builds(folder))?;
        Ok(subfolders)
    }

    /// Includes the entries that lead to the project, because a parent directory may forbid listing.
    fn entries_of(&self, folder: &Path) -> BTreeSet<PathBuf> {
        let listed = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
        let needed = self.project.ancestors().chain(self.start_in.ancestors());
        listed.chain(needed.filter(|path| path.parent() == Some(folder)).map(Path::to_owned)).collect_btree()
    }

    fn link_neighbour(&self, path: &Path) -> io::Result<()> {
        if is_named(path, OMITTED) { Ok(()) } else { symlink(path, self.counterpart(path)) }
    }

    /// Copies a file or a link, or links to a directory. Sockets and devices are omitted.
    fn copy_entry(&self, path: &Path, size: &mut CopiedSize) -> io::Result<()> {
        let original = path.symlink_metadata()?;
        let copy = self.counterpart(path);
        size.files += 1;
        if original.is_symlink() {
            symlink(self.target_of(path)?, copy)?;
        } else if original.is_dir() {
            symlink(path, copy)?;
        } else if original.is_file() {
            size.bytes += original.len();
            if size.bytes <= MAX_COPIED_MIB * MIB {
                fs::copy(path, copy)?;
                self.copy_time(path)?;
            }
        }
        Ok(())
    }

    fn copy_time(&self, path: &Path) -> io::Result<()> {
        File::open(self.counterpart(path))?.set_modified(path.metadata()?.modified()?)
    }

    /// Keeps uv from pointing the user's environment at the copy, and Cargo from building a new project in every copy.
    fn share_builds(&mut self, folder: &Path) -> io::Result<()> {
        if folder.join("pyproject.toml").exists() && folder.join(".venv").exists() {
            self.variables.insert("UV_NO_SYNC".into(), "1".into());
        }
        if self.contains(folder) && is_unbuilt_crate(folder) {
            let target = folder.join("target");
            // Cargo does not create the directory behind a link. The first crate is the outermost one.
            let shared = self.variables.entry("CARGO_TARGET_DIR".into()).or_insert_with(|| target.clone().into());
            if *shared == target && !target.is_symlink() {
                symlink(&target, self.counterpart(&target))?;
            }
        }
        Ok(())
    }

    fn check_limit(&self, size: &CopiedSize) -> Result<(), ClusterError> {
        if size.bytes <= MAX_COPIED_MIB * MIB && size.files <= MAX_COPIED_FILES {
            return Ok(());
        }
        Err(ClusterError::Unusable {
            found: format!(
                "the nodes' copies of {} exceed {MAX_COPIED_MIB} MiB or {MAX_COPIED_FILES} files together",
                shown_path(&self.project)
            ),
            advice: "move large files out of it, or set start.in_place = true to run the nodes without copies"
                .to_owned(),
        })
    }

    /// The target of a link's copy. A link that leaves the project keeps its target.
    fn target_of(&self, link: &Path) -> io::Result<PathBuf> {
        let target = link.parent().unwrap_or(&self.project).join(fs::read_link(link)?);
        let target = resolve(&target).unwrap_or(target);
        Ok(if self.contains(&target) { self.counterpart(&target) } else { target })
    }

    fn contains(&self, path: &Path) -> bool {
        path.starts_with(&self.project) || path.starts_with(&self.start_in)
    }

    /// Whether the path is the project, the working directory, or one of their parents.
    fn is_needed(&self, path: &Path) -> bool {
        self.project.starts_with(path) || self.start_in.starts_with(path)
    }

    fn counterpart(&self, path: &Path) -> PathBuf {
        self.root.join(path.strip_prefix("/").unwrap_or(path))
    }
}

/// labctl may be replacing its results, and the node could not read a forbidden file either.
fn skip_inaccessible(result: io::Result<()>) -> Result<(), ClusterError> {
    match result {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => Ok(()),
        result => result.map_err(ClusterError::temporary),
    }
}

fn has_build_name(path: &Path) -> bool {
    path.file_name().is_some_and(|name| is_build_file(&name.to_string_lossy()))
}

/// Whether the directory is a Rust crate that has no `target`, either of its own or in a workspace around it.
fn is_unbuilt_crate(folder: &Path) -> bool {
    folder.join("Cargo.toml").exists()
        && !folder.ancestors().any(|parent| parent.join("Cargo.toml").exists() && parent.join("target").exists())
}

/// The temporary directory, and thus the copy itself, may be inside the project.
fn is_omitted(path: &Path) -> bool {
    is_named(path, OMITTED) || OwnedFolder::is_one(path) || path.is_dir() && (has_runs(path) || is_report(path))
}

fn is_report(folder: &Path) -> bool {
    REPORT_FILES.iter().all(|name| folder.join(name).exists())
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::time::SystemTime;

    use super::*;

    fn project(files: &[&str]) -> tempfile::TempDir {
        let project = tempfile::tempdir().unwrap();
        for file in files.iter().map(|name| project.path().join(name)) {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "original").unwrap();
        }
        project
    }

    /// The copy of `project`, in which the node starts in `start_in`.
    fn copy_of(project: &Path, start_in: &str, place: &Path) -> ProjectCopy {
        ProjectCopy::make(project, &project.join(start_in), &place.join("copy"), &mut CopiedSize::default()).unwrap()
    }

    fn time_of(path: &Path) -> SystemTime {
        path.metadata().unwrap().modified().unwrap()
    }

    #[test]
    fn a_copy_omits_results_and_links_to_dependencies() {
        let omitted =
            [".git/HEAD", "data/W1/at-last-ack/f1.json", "out/answer.csv", "out/details.html", "out/summary.json"];
        let own = [
            ".env",
            "data/store.db",
            "vendor/node.py",
            "app/target/node.py",
            "go/go.mod",
            "java/pom.xml",
            "java/target/Node.class",
        ];
        let linked = ["app/node_modules/a.js", ".venv/pyvenv.cfg", "go/vendor/a.go"];
        let project = project(&[&omitted[..], &own, &linked].concat());
        let root = project.path();
        symlink(root.join("data/store.db"), root.join("link")).unwrap();
        let temporary = OwnedFolder::new_in(root).unwrap();

        let start_in = copy_of(root, "vendor", temporary.path()).working_directory();
        let copy = start_in.parent().unwrap();
        assert!(start_in.ends_with("vendor") && omitted.iter().all(|name| !copy.join(name).exists()));
        assert!(!copy.join(temporary.path().file_name().unwrap()).exists());
        for file in linked.map(|name| copy.join(name)) {
            assert!(file.exists() && file.parent().unwrap().is_symlink(), "{file:?}");
        }
        for name in own.into_iter().chain(["link"]) {
            assert!(copy.join(name).exists());
            fs::write(copy.join(name), "changed").unwrap();
            assert_eq!(fs::read_to_string(root.join(name)).unwrap(), "original");
        }
    }

    #[test]
    fn a_copy_has_the_times_and_the_neighbours_of_the_project_and_changes_neither() {
        let names = ["labs/lab/src/node.py", "labs/lab/node_modules/a.js", "labs/common/a.py", "top.py", ".git/HEAD"];
        let (home, temporary) = (project(&names), OwnedFolder::new().unwrap());
        let lab = home.path().join("labs/lab");
        symlink("../common", lab.join("shared")).unwrap();
        let dated = ["src/node.py", "src", ".", "../common", "../common/a.py", "node_modules"];
        for name in dated {
            File::open(lab.join(name)).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
        }

        let copy = copy_of(&lab, ".", temporary.path()).working_directory();
        assert!(["../common/a.py", "shared/a.py", "../../top.py"].iter().all(|name| copy.join(name).exists()));
        assert!(!copy.join("../../.git").exists());
        assert!(dated.iter().all(|name| time_of(&copy.join(name)) == SystemTime::UNIX_EPOCH));
        drop(temporary);
        assert!(!copy.exists() && names.iter().all(|name| home.path().join(name).exists()));
        assert!(dated.iter().all(|name| time_of(&lab.join(name)) == SystemTime::UNIX_EPOCH));
    }

    #[test]
    fn a_working_directory_outside_the_project_is_copied_too() {
        for start_in in ["../app", ".."] {
            let (home, temporary) = (project(&["lab/config.json", "app/store", "store"]), OwnedFolder::new().unwrap());
            let lab = home.path().join("lab");
            fs::write(copy_of(&lab, start_in, temporary.path()).working_directory().join("store"), "changed").unwrap();
            assert_eq!(fs::read_to_string(lab.join(start_in).join("store")).unwrap(), "original");
        }
    }

    #[test]
    fn build_tools_share_their_results_and_leave_a_linked_environment_alone() {
        for (files, has_environment, target) in [
            (&["lab/pyproject.toml", "lab/.venv/pyvenv.cfg"][..], true, None),
            (&["pyproject.toml", ".venv/pyvenv.cfg", "lab/pyproject.toml"], true, None),
            (&[".venv/pyvenv.cfg", "lab/pyproject.toml"], false, None),
            (&["lab/Cargo.toml", "lab/node/Cargo.toml"], false, Some("target")),
            (&["lab/node/Cargo.toml"], false, Some("node/target")),
            (&["Cargo.toml", "target/a", "lab/Cargo.toml"], false, None),
        ] {
            let (home, temporary) = (project(files), OwnedFolder::new().unwrap());
            let lab = home.path().join("lab").canonicalize().unwrap();
            let copy = copy_of(&lab, ".", temporary.path());
            assert_eq!(copy.variables.contains_key(OsStr::new("UV_NO_SYNC")), has_environment, "{files:?}");
            let shared = copy.variables.get(OsStr::new("CARGO_TARGET_DIR")).map(PathBuf::from);
            assert_eq!(shared, target.map(|name| lab.join(name)), "{files:?}");
            assert_eq!(shared, target.map(|name| copy.working_directory().join(name).read_link().unwrap()));
            assert!(!lab.join("target").exists());
        }
    }

    #[test]
    fn the_limit_applies_to_all_copies_together_and_names_the_remedy() {
        let (project, copies) = (project(&["node.py"]), tempfile::tempdir().unwrap());
        let mut size = CopiedSize { bytes: MAX_COPIED_MIB * MIB - 10, files: 0 };
        let [first, second] = ["f1", "f2"]
            .map(|node| ProjectCopy::make(project.path(), project.path(), &copies.path().join(node), &mut size));
        assert!(first.is_ok() && second.unwrap_err().to_string().contains("start.in_place = true"));
    }
}
