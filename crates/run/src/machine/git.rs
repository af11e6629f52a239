//! Describes the Git checkout for each run's `manifest.json`, and reads the commit and the files of a project.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use labctl_core::data::GitFacts;

/// The timeout for git, which can hang on a network file system.
const GIT_LIMIT: Duration = Duration::from_secs(10);

/// The commit checked out here. `None` outside a repository, without git, if git hangs, or if the repository names programs
/// that looking for local changes would run.
pub fn git() -> Option<GitFacts> {
    within_limit(Path::new("."), query_git)
}

/// The commit of the repository at the top of `folder`. Unlike `git status`, reading it runs no program that the repository
/// names.
pub fn commit_of(folder: &Path) -> Option<String> {
    within_limit(folder, query_commit)
}

/// The absolute paths of the files below `folder` that Git tracks. Empty if Git does not answer.
pub(crate) fn tracked_files(folder: &Path) -> BTreeSet<PathBuf> {
    let names = within_limit(folder, |folder| run_git(folder, &["ls-files", "-z"])).unwrap_or_default();
    names.split_terminator('\0').map(|name| folder.join(name)).collect()
}

fn within_limit<T: Send + 'static>(
    folder: &Path,
    query: impl FnOnce(&Path) -> Option<T> + Send + 'static,
) -> Option<T> {
    let folder = folder.canonicalize().ok()?;
    let (sender, found) = mpsc::channel();
    // If git hangs, the thread is abandoned.
    thread::spawn(move || sender.send(query(&folder)));
    found.recv_timeout(GIT_LIMIT).ok().flatten()
}

fn query_commit(folder: &Path) -> Option<String> {
    let output = run_git(folder, &["--git-dir=.git", "rev-parse", "--absolute-git-dir", "--verify", "HEAD"])?;
    let (repository, commit) = output.rsplit_once('\n')?;
    // `.git` may be a link to an enclosing repository.
    let is_enclosing = folder.ancestors().skip(1).any(|parent| parent.join(".git") == Path::new(repository));
    if is_enclosing { None } else { Some(commit.to_owned()) }
}

fn query_git(folder: &Path) -> Option<GitFacts> {
    let commit = run_git(folder, &["rev-parse", "HEAD"])?;
    if defines_filters(&run_git(folder, &["config", "--list", "--show-scope", "--name-only"])?) {
        return None;
    }
    // Students commit their reports and data, and a run overwrites them. That is no change to the source.
    let paths = [":/", ":(top,exclude)report", ":(top,exclude)data"];
    // A submodule has its own configuration.
    let options = ["status", "--porcelain", "--untracked-files=no", "--ignore-submodules=dirty", "--"];
    let status = run_git(folder, &[&options[..], &paths].concat())?;
    Some(GitFacts { commit, dirty: !status.is_empty() })
}

/// Whether the repository's own settings, which may be a student's, name a program that converts files.
fn defines_filters(settings: &str) -> bool {
    let mut settings = settings.lines().filter_map(|line| line.split_once('\t'));
    settings.any(|(scope, name)| matches!(scope, "local" | "worktree") && name.starts_with("filter."))
}

fn run_git(folder: &Path, args: &[&str]) -> Option<String> {
    let mut command = Command::new("git");
    // `GIT_*` variables, such as those set in a hook, may refer to a different repository.
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("GIT_")) {
        command.env_remove(name);
    }
    // Fetching a missing object would run the repository's command for SSH.
    command.env("GIT_ALLOW_PROTOCOL", "none");
    // A checkout made by Git for Windows has CRLF line endings, and the setting for them is not visible in a container.
    command.args(["--no-optional-locks", "-c", "core.autocrlf=input"]);
    // A repository could name any program as its file system monitor.
    command.args(["-c", "core.fsmonitor=false"]);
    let output = command.current_dir(folder).args(args).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
