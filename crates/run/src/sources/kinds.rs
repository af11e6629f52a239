//! Distinguishes a project's source files and settings from its dependencies, notes and results.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::Path;

use labctl_core::collections::CollectBTree as _;
use labctl_core::input::text_of;
use labctl_core::project_folders::{
    DOCUMENTS, DOTNET_OUTPUT, extension, has_dependencies, has_runs, is_build_file, is_dockerfile, is_named,
};

const EXTENSIONS: &[&str] = &[
    "c", "cc", "cjs", "clj", "cpp", "cs", "csproj", "dart", "erl", "ex", "exs", "fs", "go", "h", "hpp", "hs", "java",
    "js", "kt", "kts", "lua", "mjs", "ml", "mts", "php", "pl", "proto", "py", "rb", "rs", "scala", "sh", "swift", "ts",
    "zig",
];
/// The extensions of other files that programs write.
const OUTPUTS: &[&str] = &["csv", "db", "html", "jsonl", "pid", "sqlite", "zip"];
/// Directories of build output if they are beside a build file. Elsewhere, they may be packages of the project.
const BUILT: &[&str] = &["build", "dist", "obj"];

/// The extensions of settings and lock files, other than JSON.
const SETTINGS: &[&str] =
    &["cfg", "conf", "dockerignore", "env", "ini", "lock", "properties", "sum", "toml", "yaml", "yml"];
/// Parts of the path of a JSON file with settings. Tools read such files even if no code names them.
const SETTINGS_WORDS: &[&str] = &["config", "package", "setting"];
/// Directories, and JSON and text files, with these names contain results, even if the code names them.
const RESULT_WORDS: &[&str] =
    &["data", "dump", "latency", "log", "metric", "output", "report", "result", "stat", "summary"];

const LABCTL_FILES: &[&str] = &[
    ".lock",
    ".report.lock",
    "before.json",
    "experiments.toml",
    "grade.json",
    "integration-tests.json",
    "recipe.toml",
];

/// Whether the search skips a directory. `is_top` is whether it is directly in a build context or beside a build file.
pub(super) fn is_skipped(folder: &Path, is_top: bool) -> bool {
    let name = name_of(folder);
    name.starts_with('.')
        || has_dependencies(folder, is_top)
        || is_top && BUILT.contains(&name)
        || has_runs(folder)
        || is_named(folder, DOTNET_OUTPUT)
}

pub(super) fn name_of(path: &Path) -> &str {
    path.file_name().and_then(OsStr::to_str).unwrap_or_default()
}

pub(super) fn is_source(name: &str) -> bool {
    let is_code = is_build_file(name) || EXTENSIONS.contains(&extension(name).as_str());
    !name.starts_with('.') && (is_compose_file(name) || is_code)
}

pub(super) fn is_compose_file(name: &str) -> bool {
    name.to_lowercase().contains("compose") && matches!(extension(name).as_str(), "yml" | "yaml")
}

/// The possible file names in a source: every word of a Dockerfile, and elsewhere the words that look like an input file.
pub(super) fn named_files(source: &Path) -> BTreeSet<String> {
    let names_any_file = is_dockerfile(name_of(source));
    let text = text_of(source);
    let words = text.split(|c: char| !c.is_alphanumeric() && !"._-".contains(c));
    words.filter(|word| names_any_file || may_be_input(word)).map(str::to_owned).collect_btree()
}

fn may_be_input(name: &str) -> bool {
    let extension = extension(name);
    extension == "txt" || name.contains('.') && !DOCUMENTS.iter().chain(OUTPUTS).any(|other| *other == extension)
}

/// Whether the nodes or their build may read the file at this path within the project. `is_mentioned` is whether its name is
/// among the [`named_files`] of a source.
pub(super) fn is_setting(path: &Path, is_mentioned: bool) -> bool {
    let name = name_of(path);
    let lowercase = name.to_lowercase();
    let folders = path.parent().unwrap_or(path).to_string_lossy().to_lowercase();
    let is_json = extension(name) == "json";
    if is_json
        && SETTINGS_WORDS.iter().any(|word| lowercase.contains(word) || name_of(Path::new(&folders)).starts_with(word))
    {
        return true;
    }
    let is_result = folders.split('/').any(is_result_word)
        || (is_json || extension(name) == "txt") && lowercase.split(|c: char| !c.is_alphabetic()).any(is_result_word);
    let has_format = SETTINGS.contains(&extension(name).as_str()) || name.starts_with(".env.");
    has_format || !is_result && is_mentioned
}

/// Whether the file is one of labctl's own, such as a configuration under any name.
pub(super) fn is_labctls(path: &Path) -> bool {
    let name = name_of(path);
    LABCTL_FILES.contains(&name) || extension(name) == "toml" && text_of(path).contains("[experiment.")
}

fn is_result_word(word: &str) -> bool {
    RESULT_WORDS.contains(&word.trim_end_matches('s'))
}
