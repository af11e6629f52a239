//! Describes the Git checkout for each run's `manifest.json`.

use std::path::Path;
use std::process::Command;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use labctl_core::data::GitFacts;

/// The timeout for git, which can hang on a network file system.
const GIT_LIMIT: Duration = Duration::from_secs(10);

/// The commit checked out here. `None` outside a repository, without git, or if git hangs.
pub fn git() -> Option<GitFacts> {
    git_in(Path::new("."))
}

/// Like [`git`], for the repository that contains `folder`.
pub fn git_in(folder: &Path) -> Option<GitFacts> {
    let folder = folder.to_owned();
    let (sender, found) = mpsc::channel();
    // If git hangs, the thread is abandoned.
    thread::spawn(move || sender.send(query_git(&folder)));
    found.recv_timeout(GIT_LIMIT).ok().flatten()
}

fn query_git(folder: &Path) -> Option<GitFacts> {
    let commit = run_git(folder, &["rev-parse", "HEAD"])?;
    // Students commit their reports, and a run overwrites them. That is no change to the source.
    let status =
        run_git(folder, &["status", "--porcelain", "--untracked-files=no", "--", ":/", ":(top,exclude)report"])?;
    Some(GitFacts { commit, dirty: !status.is_empty() })
}

fn run_git(folder: &Path, args: &[&str]) -> Option<String> {
    let mut command = Command::new("git");
    // `GIT_*` variables, such as those set in a hook, may refer to a different repository.
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("GIT_")) {
        command.env_remove(name);
    }
    // A checkout made by Git for Windows has CRLF line endings, and the setting for them is not visible in a container.
    command.args(["--no-optional-locks", "-c", "core.autocrlf=input"]);
    // A submitted repository could name any program as its file system monitor.
    command.args(["-c", "core.fsmonitor=false"]);
    let output = command.current_dir(folder).args(args).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
