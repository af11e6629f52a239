//! Fetches a submission from a Git repository.

use std::process::Stdio;
use std::time::Duration;

use anyhow::bail;
use labctl_clusters::OwnedFolder;
use labctl_text::without_controls;
use tokio::process::Command;
use tokio::time::timeout;

const CLONE_TIMEOUT: Duration = Duration::from_mins(1);

/// Removes an access token from an HTTP URL, because the URL appears in students' feedback.
pub(super) fn without_credentials(url: &str) -> String {
    let Some((scheme @ ("http" | "https"), rest)) = url.split_once("://") else { return url.to_owned() };
    let host_start = rest.split('/').next().and_then(|authority| authority.rfind('@')).map_or(0, |at| at + 1);
    format!("{scheme}://{}", &rest[host_start..])
}

/// Clones the latest commit into a temporary directory.
pub(super) async fn clone(url: &str, time_left: Duration) -> anyhow::Result<OwnedFolder> {
    let folder = OwnedFolder::new()?;
    let mut git = Command::new("git");
    git.args(["clone", "--quiet", "--depth", "1", "--", url]).arg(folder.path());
    git.env("GIT_TERMINAL_PROMPT", "0").stdin(Stdio::null()).kill_on_drop(true);
    let limit = CLONE_TIMEOUT.min(time_left);
    let reason = match timeout(limit, git.output()).await {
        Ok(Ok(output)) if output.status.success() => return Ok(folder),
        // The first line gives the cause, and the rest is general advice.
        Ok(Ok(output)) => without_controls(String::from_utf8_lossy(&output.stderr).lines().next().unwrap_or("failed")),
        Ok(Err(error)) => error.to_string(),
        Err(_elapsed) => format!("timed out after {} s", limit.as_secs()),
    };
    let reason: Vec<String> = reason.split('\'').map(without_credentials).collect();
    bail!("git clone {}: {}", without_credentials(url), reason.join("'"))
}
