//! Removes the containers and networks of labctl processes that no longer exist.

use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::inside::OwnContainer;
use super::own_image::checkout_around;
use super::project::{DOWN_LIMIT, ExistingProject, Removal, projects_left, remove_project};
use crate::backend::{CleanupReport, REPLACE_ADVICE};
use crate::docker::Docker;
use crate::{ClusterError, Notify, OwnerStatus};

/// The project name that `labctl up` uses.
pub(super) const UP_PROJECT: &str = "labctl-play";

/// How long a run waits for the removal of another run's leftovers, which cannot conflict with it.
const LEFTOVER_LIMIT: Duration = Duration::from_secs(10);

const NETWORK_KEPT: &str = "the project's network could not be removed, because Docker reports it as in use although \
    it has no containers; restart the Docker engine, then run `labctl down` again";

/// labctl's working directory, which determines who owns the `labctl up` cluster.
pub(super) struct WorkingDir {
    path: PathBuf,
    /// The directory's path on the host, if labctl runs in a container that mounts it.
    on_host: Option<PathBuf>,
}

impl WorkingDir {
    pub(super) fn new(path: &Path, container: Option<&OwnContainer>) -> Self {
        Self {
            path: path.to_owned(),
            on_host: container.and_then(|container| container.host_path(path)).map(PathBuf::from),
        }
    }

    /// The path to record in a project's label.
    pub(super) fn label(&self) -> &Path {
        self.on_host.as_ref().unwrap_or(&self.path)
    }
}

/// The projects that a cleanup does not remove.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Keep {
    /// Keep the cluster of `labctl up`.
    UpCluster,
    /// Remove the cluster of `labctl up` as well.
    Nothing,
}

#[derive(Debug, PartialEq, Eq)]
enum Cleanup {
    Remove,
    /// The project is in use.
    Keep,
    /// The project may belong to someone else, for the given reason.
    LeaveAlone(String),
}

/// Removes every project whose owner is known to have exited, and skips those whose owner may still be alive.
pub(super) fn remove(
    docker: &Docker,
    here: &WorkingDir,
    keep: Keep,
    cancel: &CancellationToken,
) -> Result<CleanupReport, ClusterError> {
    let is_before_run = keep == Keep::UpCluster;
    let limit = if is_before_run { LEFTOVER_LIMIT } else { DOWN_LIMIT };
    let mut cleared = CleanupReport::default();
    for project in projects_left(docker, cancel)? {
        match decide(&project, here, keep) {
            Cleanup::Remove => match remove_project(docker, &project.name, limit) {
                Ok(Removal::Complete) => cleared.removed.push(project.name),
                // A leftover network does not affect a run. `labctl down` reports it.
                Ok(Removal::NetworkKept(_)) if is_before_run => {}
                Ok(Removal::NetworkKept(_)) => cleared.left_alone.push(format!("{}: {NETWORK_KEPT}", project.name)),
                Err(error) if is_before_run => cleared.left_alone.push(format!(
                    "{} (run `labctl down` later, and restart Docker if that fails): {error}",
                    project.name
                )),
                Err(error) => return Err(error),
            },
            Cleanup::Keep => {}
            Cleanup::LeaveAlone(why) => cleared.left_alone.push(format!("{}: {why}", project.name)),
        }
    }
    Ok(cleared)
}

/// Removes an existing `labctl up` cluster if `replace` is set, and otherwise fails if there is one.
pub(super) fn replace(
    docker: &Docker,
    here: &WorkingDir,
    replace: bool,
    notify: Notify,
    cancel: &CancellationToken,
) -> Result<(), ClusterError> {
    let there = projects_left(docker, cancel)?.into_iter().find(|project| project.name == UP_PROJECT);
    let Some(there) = there else { return Ok(()) };
    match decide(&there, here, Keep::Nothing) {
        Cleanup::LeaveAlone(why) => {
            Err(ClusterError::Setup(format!("another `labctl up` owns the cluster {UP_PROJECT}: {why}")))
        }
        _ if !replace => Err(ClusterError::Setup(format!(
            "`labctl up` has already started the cluster {UP_PROJECT}: {REPLACE_ADVICE}"
        ))),
        _ => {
            remove_project(docker, UP_PROJECT, DOWN_LIMIT)?;
            notify(&format!("removed {UP_PROJECT}, the cluster of an earlier `labctl up`"));
            Ok(())
        }
    }
}

/// Decides how a labctl process with the working directory `here` treats a project.
fn decide(project: &ExistingProject, here: &WorkingDir, keep: Keep) -> Cleanup {
    let is_up_cluster = project.name == UP_PROJECT;
    if is_up_cluster && keep == Keep::UpCluster {
        return Cleanup::Keep;
    }
    let folder = project.folder.display();
    let started_elsewhere =
        Cleanup::LeaveAlone(format!("it was started in {folder}; to remove it, run `labctl down` in that folder"));
    // Each `docker run` has a new PID namespace and the same mount point, so only the host path identifies the owner.
    if is_up_cluster && let Some(on_host) = &here.on_host {
        return if project.folder == *on_host { Cleanup::Remove } else { started_elsewhere };
    }
    match project.owner.fate() {
        OwnerStatus::Unknown => Cleanup::LeaveAlone(format!(
            "it was started in {folder} on another machine or in another container, by process {}; to remove it, run \
             `docker compose -p {} down`",
            project.owner, project.name
        )),
        // This cluster outlives the process that started it, so it belongs to a directory.
        _ if is_up_cluster && !is_same_place(&project.folder, &here.path) => started_elsewhere,
        OwnerStatus::Running if !is_up_cluster => Cleanup::Keep,
        OwnerStatus::Running | OwnerStatus::Gone => Cleanup::Remove,
    }
}

/// Whether the directories are equal or in the same checkout, or `there` no longer exists.
fn is_same_place(there: &Path, here: &Path) -> bool {
    let checkout = checkout_around(here);
    there == here || !there.exists() || (checkout.is_some() && checkout_around(there) == checkout)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::Owner;

    fn project(name: &str, owner: Owner, folder: &Path) -> ExistingProject {
        ExistingProject { name: name.to_owned(), owner, folder: folder.to_owned() }
    }

    #[test]
    fn a_run_is_removed_only_if_its_labctl_is_known_to_be_gone() {
        let here = Path::new("/");
        let decision = |owner: &str| {
            decide(&project("labctl-a", Owner::from(owner), here), &WorkingDir::new(here, None), Keep::Nothing)
        };
        let this = Owner::this().to_string();
        assert_eq!(decision(&this), Cleanup::Keep);
        let (_, place) = this.split_once('/').unwrap();
        assert_eq!(decision(&format!("4194304@1/{place}")), Cleanup::Remove);
        let elsewhere = decision("4194304@1/1/elsewhere/other");
        let is_explained = |why: &str| why.contains("4194304@1/1/elsewhere/other") && why.contains("-p labctl-a down");
        assert_matches!(&elsewhere, Cleanup::LeaveAlone(why) if is_explained(why));
    }

    #[test]
    fn the_up_cluster_belongs_to_its_directory() {
        let (first, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let decision = |owner: Owner, folder: &Path, keep| {
            decide(&project(UP_PROJECT, owner, folder), &WorkingDir::new(first.path(), None), keep)
        };
        let this = Owner::this;
        assert_eq!(decision(this(), first.path(), Keep::Nothing), Cleanup::Remove);
        assert_eq!(decision(this(), first.path(), Keep::UpCluster), Cleanup::Keep);
        assert_matches!(decision(this(), other.path(), Keep::Nothing), Cleanup::LeaveAlone(_));
        assert_eq!(decision(this(), &other.path().join("gone"), Keep::Nothing), Cleanup::Remove);
        assert_matches!(decision(Owner::from("1@1/1/2/3"), first.path(), Keep::Nothing), Cleanup::LeaveAlone(_));
    }

    #[test]
    fn in_a_container_the_up_cluster_belongs_to_the_host_directory() {
        let here = WorkingDir { path: "/lab".into(), on_host: Some("/host/lab".into()) };
        let decision = |name, owner, folder| decide(&project(name, owner, folder), &here, Keep::Nothing);
        let other_container = || Owner::from("1@1/1/2/3");
        assert_eq!(decision(UP_PROJECT, other_container(), here.label()), Cleanup::Remove);
        assert_matches!(decision(UP_PROJECT, Owner::this(), Path::new("/host/other")), Cleanup::LeaveAlone(_));
        assert_matches!(decision("labctl-run", other_container(), here.label()), Cleanup::LeaveAlone(_));
    }
}
