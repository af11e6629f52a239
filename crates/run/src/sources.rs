//! Finds the source, build and Compose files of a user's own node. The report lists them, and runs and grades record their
//! fingerprint.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::{env, fs};

use labctl_core::config::Experiment;
use labctl_core::data::sha256_of_text;
use labctl_core::model::{ContainerSpec, Fingerprint, Hosting, Quorum};
use labctl_systems::System;

const EXTENSIONS: &[&str] = &[
    "c", "cc", "cjs", "clj", "cpp", "cs", "csproj", "dart", "erl", "ex", "exs", "fs", "go", "h", "hpp", "hs", "java",
    "js", "kt", "kts", "lua", "mjs", "ml", "mts", "php", "pl", "proto", "py", "rb", "rs", "scala", "sh", "swift", "ts",
    "zig",
];
const BUILD_FILES: &[&str] = &[
    "CMakeLists.txt",
    "Cargo.toml",
    "Gemfile",
    "Makefile",
    "Pipfile",
    "build.gradle",
    "build.sbt",
    "go.mod",
    "package.json",
    "pom.xml",
    "pyproject.toml",
    "requirements.txt",
];
/// The extensions of notes, images, logs and backups. Such a file may be named after a Dockerfile.
const DOCUMENTS: &[&str] = &["bak", "gif", "jpeg", "jpg", "log", "md", "orig", "pdf", "png", "svg", "txt", "webp"];
/// Directories of dependencies, build output and archive metadata.
const GENERATED: &[&str] =
    &["__MACOSX", "__pycache__", "build", "dist", "env", "node_modules", "obj", "target", "vendor", "venv"];

const MAX_FILES: usize = 1_000;
/// Ends the search early if the project's directory is something as large as a home directory. Saved runs count towards this
/// limit, so it must be far above their number.
const MAX_DIRECTORIES: usize = 20_000;

/// The files of a project before its nodes start.
#[derive(Debug)]
pub struct Sources {
    project: PathBuf,
    /// Directories outside the project that its Compose file uses, relative to the project.
    outside: Vec<PathBuf>,
    pub fingerprint: Fingerprint,
}

impl Sources {
    /// Reads the files in and below `project`.
    pub fn read(project: &Path) -> Self {
        Self::read_with(project, Vec::new())
    }

    fn read_with(project: &Path, outside: Vec<PathBuf>) -> Self {
        let project = Path::new(".").join(project);
        Self { fingerprint: fingerprint(&project, &outside), project, outside }
    }

    /// Returns `None` unless labctl starts a user's own HTTP node.
    pub fn of_system(system: &dyn System, experiment: &Experiment) -> Option<Self> {
        if experiment.system.kind.as_str() != "http" {
            return None;
        }
        match system.hosting(experiment) {
            Hosting::Started { containers: Some(ContainerSpec::Project(project)), .. } => {
                let text = fs::read_to_string(&project.file).unwrap_or_default();
                Some(Self::read_with(project.file.parent()?, parent_paths(&text)))
            }
            Hosting::Started { .. } => Some(Self::read(&system.nodes(experiment, Quorum::ZERO).pop()?.start_in?)),
            Hosting::Running(_) => None,
        }
    }

    /// The fingerprint to save once the nodes have run. Isolated nodes cannot write to the project, and run the image that
    /// was built at the start, so later changes are disregarded for them.
    pub fn after_running(&self, is_isolated: bool) -> Fingerprint {
        if is_isolated {
            return self.fingerprint.clone();
        }
        fingerprint(&self.project, &self.outside).since(&self.fingerprint)
    }
}

/// The paths in a Compose file that start with `..`, such as the build context of a file in `deploy/`.
fn parent_paths(compose: &str) -> Vec<PathBuf> {
    let lines = compose.lines().filter(|line| !line.trim_start().starts_with('#'));
    let words = lines.flat_map(|line| line.split([' ', '\t', '"', '\'', ':', ',', '[', ']', '{', '}']));
    let paths = words.map(|word| Path::new(word.trim_start_matches("./")));
    paths.filter(|path| path.starts_with("..")).map(Path::to_owned).collect()
}

/// Searches breadth-first, so that the limits drop the deepest files. Symbolic links are not followed.
fn fingerprint(project: &Path, outside: &[PathBuf]) -> Fingerprint {
    let mut files = BTreeMap::new();
    let mut folders = VecDeque::from([PathBuf::new()]);
    folders.extend(outside.iter().cloned());
    let mut visited = BTreeSet::new();
    // labctl copies mounted directories to the temporary directory, which may be inside the project.
    let temporary = env::temp_dir().canonicalize().ok();
    while let Some(folder) = folders.pop_front()
        && visited.len() < MAX_DIRECTORIES
    {
        let Ok(path) = project.join(&folder).canonicalize() else { continue };
        if (!visited.is_empty() && temporary.as_ref() == Some(&path)) || !visited.insert(path.clone()) {
            continue;
        }
        let mut entries: Vec<_> = fs::read_dir(path).into_iter().flatten().flatten().collect();
        entries.sort_by_key(fs::DirEntry::file_name);
        for entry in entries {
            let name = entry.file_name().to_string_lossy().into_owned();
            let Ok(kind) = entry.file_type() else { continue };
            if name.starts_with('.') {
                continue;
            }
            if kind.is_dir() && !GENERATED.contains(&name.as_str()) && !entry.path().join("pyvenv.cfg").exists() {
                folders.push_back(folder.join(entry.file_name()));
            } else if kind.is_file()
                && is_source(&name)
                && files.len() < MAX_FILES
                && let Some(sum) = sha256_of_text(&entry.path())
            {
                files.insert(folder.join(name).display().to_string(), sum);
            }
        }
    }
    Fingerprint::new(files)
}

fn is_source(name: &str) -> bool {
    let lowercase = name.to_lowercase();
    let extension = lowercase.rsplit_once('.').map_or("", |(_, extension)| extension);
    let is_compose = lowercase.contains("compose") && matches!(extension, "yml" | "yaml");
    let is_dockerfile = lowercase.contains("dockerfile") && !DOCUMENTS.contains(&extension) && !name.ends_with('~');
    is_compose || is_dockerfile || BUILD_FILES.contains(&name) || EXTENSIONS.contains(&extension)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(project: &Path, name: &str, text: &str) {
        let file = project.join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, text).unwrap();
    }

    #[test]
    fn lists_the_users_files_without_dependencies_or_secrets() {
        let project = tempfile::tempdir().unwrap();
        let own = ["Dockerfile.leader", "app/main.py", "compose.yaml", "requirements.txt"];
        let other = [".env", ".git/hook.sh", "data/W1/f1.json", "node_modules/a.js", "py3/pyvenv.cfg", "py3/lib/a.py"];
        let notes = ["report-notes.md", "images/Dockerfile.PNG", "Dockerfile.log", "Dockerfile~", "compose.png"];
        for name in own.iter().chain(&other).chain(&notes) {
            write(project.path(), name, "");
        }
        std::os::unix::fs::symlink(project.path(), project.path().join("loop")).unwrap();
        assert_eq!(Sources::read(project.path()).fingerprint.files(), own);
    }

    #[test]
    fn the_fingerprint_depends_only_on_the_names_and_text_of_the_files() {
        let folder = tempfile::tempdir().unwrap();
        for (project, text) in [("original", "a\nb\n"), ("clone", "a\r\nb\r\n"), ("edited", "a\nc\n")] {
            write(&folder.path().join(project), "src/main/java/lab/Node.java", text);
        }
        for run in 0..300 {
            write(&folder.path().join("clone"), &format!("data/W{run}/writes.csv"), "");
        }
        let [original, clone, edited] =
            ["original", "clone", "edited"].map(|name| Sources::read(&folder.path().join(name)).fingerprint);
        assert_eq!(original, clone);
        assert_ne!(original.sha256(), edited.sha256());
    }

    #[test]
    fn a_build_context_outside_the_directory_of_the_compose_file_is_included() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["app/node.py", "other/lab.py", "deploy/compose.yml"] {
            write(folder.path(), name, "");
        }
        for (compose, expected) in [
            ("build: { context: '../app' }\n  # context: ..", &["../app/node.py", "compose.yml"][..]),
            ("context: ..\r\nvolumes: [../app:/app]", &["../app/node.py", "../other/lab.py", "compose.yml"]),
            ("env_file: ../.env\ncommand: echo wait...", &["compose.yml"]),
        ] {
            let sources = Sources::read_with(&folder.path().join("deploy"), parent_paths(compose));
            assert_eq!(sources.fingerprint.files(), expected, "{compose}");
        }
    }
}
