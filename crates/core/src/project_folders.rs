//! Recognizes the directories of a user's project that its author did not write.
//!
//! The fingerprint of a project skips them, and a node's copy of the project links to them or omits them.

use std::path::Path;

/// Directories of dependencies and archive metadata.
const DEPENDENCIES: &[&str] = &["__MACOSX", "__pycache__", "node_modules", "venv"];
/// Directories of dependencies if they are beside a build file. Elsewhere, they may be packages of the project.
const TOP_DEPENDENCIES: &[&str] = &["target", "vendor"];

/// The directories to which .NET builds.
pub const DOTNET_OUTPUT: &[&str] = &["bin/Debug", "bin/Release"];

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
pub const DOCUMENTS: &[&str] = &["bak", "gif", "jpeg", "jpg", "log", "md", "orig", "pdf", "png", "svg", "txt", "webp"];

pub fn is_build_file(name: &str) -> bool {
    BUILD_FILES.contains(&name) || is_dockerfile(name) || matches!(extension(name).as_str(), "csproj" | "kts")
}

pub fn is_dockerfile(name: &str) -> bool {
    name.to_lowercase().contains("dockerfile") && !DOCUMENTS.contains(&extension(name).as_str()) && !name.ends_with('~')
}

/// The extension in lower case. That of `.env` is `env`.
pub fn extension(name: &str) -> String {
    name.rsplit_once('.').map_or("", |(_, extension)| extension).to_lowercase()
}

/// `is_top` is whether the directory is directly in a build context or beside a build file.
pub fn has_dependencies(folder: &Path, is_top: bool) -> bool {
    let is_python_environment = folder.join("pyvenv.cfg").exists() || folder.join("conda-meta").exists();
    is_named(folder, DEPENDENCIES) || is_top && is_named(folder, TOP_DEPENDENCIES) || is_python_environment
}

/// Whether the directory is a saved run or an archive of runs.
pub fn has_runs(folder: &Path) -> bool {
    folder.join("aside.json").exists() || folder.join("at-last-ack").exists()
}

pub fn is_named(path: &Path, names: &[&str]) -> bool {
    names.iter().any(|name| path.ends_with(name))
}
