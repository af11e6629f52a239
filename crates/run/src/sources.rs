//! Finds the source and Compose files of a user's own node, which the report lists.

use std::collections::VecDeque;
use std::fs;
use std::path::{Path, PathBuf};

use labctl_core::config::Experiment;
use labctl_core::model::{ContainerSpec, Hosting, Quorum};
use labctl_systems::System;

const EXTENSIONS: [&str; 24] = [
    "c", "cc", "clj", "cpp", "cs", "csproj", "erl", "ex", "exs", "go", "h", "hs", "java", "js", "kt", "mjs", "php",
    "py", "rb", "rs", "scala", "sh", "swift", "ts",
];
const BUILD_FILES: [&str; 8] = [
    "Cargo.toml",
    "Gemfile",
    "build.gradle",
    "go.mod",
    "package.json",
    "pom.xml",
    "pyproject.toml",
    "requirements.txt",
];
/// Directories of dependencies and build output.
const GENERATED: [&str; 9] = ["__pycache__", "build", "dist", "env", "node_modules", "obj", "target", "vendor", "venv"];

const MAX_FILES: usize = 100;
/// Ends the search early if the project's directory is something as large as a home directory.
const MAX_DIRECTORIES: usize = 200;

/// The files relative to the project's directory, sorted. Empty unless labctl starts a user's own HTTP node.
pub(crate) fn find(system: &dyn System, experiment: &Experiment) -> Vec<String> {
    if experiment.system.kind.as_str() != "http" {
        return Vec::new();
    }
    let project = match system.hosting(experiment) {
        Hosting::Started { containers: Some(ContainerSpec::Project(project)), .. } => {
            project.file.parent().map(Path::to_owned)
        }
        Hosting::Started { .. } => system.nodes(experiment, Quorum::ZERO).pop().and_then(|node| node.start_in),
        Hosting::Running(_) => None,
    };
    project.map_or_else(Vec::new, |project| list(&project))
}

/// Searches breadth-first, so that the limits drop the deepest files. Symbolic links are not followed.
fn list(project: &Path) -> Vec<String> {
    let (mut files, mut folders) = (Vec::new(), VecDeque::from([PathBuf::new()]));
    for _ in 0..MAX_DIRECTORIES {
        let Some(folder) = folders.pop_front() else { break };
        let mut entries: Vec<_> = fs::read_dir(project.join(&folder)).into_iter().flatten().flatten().collect();
        entries.sort_by_key(fs::DirEntry::file_name);
        for entry in entries {
            let (name, Ok(kind)) = (entry.file_name().to_string_lossy().into_owned(), entry.file_type()) else {
                continue;
            };
            if name.starts_with('.') {
                continue;
            }
            if kind.is_dir() && !GENERATED.contains(&name.as_str()) && !entry.path().join("pyvenv.cfg").exists() {
                folders.push_back(folder.join(entry.file_name()));
            } else if kind.is_file() && is_source(&name) {
                files.push(folder.join(name).display().to_string());
            }
        }
    }
    files.truncate(MAX_FILES);
    files.sort();
    files
}

fn is_source(name: &str) -> bool {
    let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
    let is_compose = name.contains("compose") && matches!(extension, "yml" | "yaml");
    is_compose || name.contains("Dockerfile") || BUILD_FILES.contains(&name) || EXTENSIONS.contains(&extension)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_the_users_files_without_dependencies_or_secrets() {
        let project = tempfile::tempdir().unwrap();
        let own = ["Dockerfile.leader", "app/main.py", "compose.yaml", "requirements.txt"];
        let other = [".env", ".git/hook.sh", "data/W1/f1.json", "node_modules/a.js", "py3/pyvenv.cfg", "py3/lib/a.py"];
        for file in own.iter().chain(&other).map(|name| project.path().join(name)) {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        std::os::unix::fs::symlink(project.path(), project.path().join("loop")).unwrap();
        assert_eq!(list(project.path()), own);
    }
}
