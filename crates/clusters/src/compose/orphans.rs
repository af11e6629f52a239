//! Removes the containers and networks of labctl processes that no longer exist.

use std::path::Path;

use tokio_util::sync::CancellationToken;

use super::UP_PROJECT;
use super::own_image::checkout_around;
use super::project::{ExistingProject, Removal, projects_left, remove_project};
use crate::backend::{CleanupReport, REPLACE_ADVICE};
use crate::docker::Docker;
use crate::{ClusterError, Notify, OwnerStatus};

const NETWORK_KEPT: &str = "the engine reports its empty network as in use; restart the engine to remove the network";

/// The projects that a cleanup spares.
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

/// Removes every project whose owner is known to have exited.
pub(super) fn remove(
    docker: &Docker,
    here: &Path,
    keep: Keep,
    cancel: &CancellationToken,
) -> Result<CleanupReport, ClusterError> {
    let mut cleared = CleanupReport::default();
    for project in projects_left(docker, cancel)? {
        match decide(&project, here, keep) {
            Cleanup::Remove => match remove_project(docker, &project.name)? {
                Removal::Complete => cleared.removed.push(project.name),
                // A leftover network does not affect a run. `labctl down` reports it.
                Removal::NetworkKept(_) if keep == Keep::UpCluster => {}
                Removal::NetworkKept(_) => cleared.left_alone.push(format!("{}: {NETWORK_KEPT}", project.name)),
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
    here: &Path,
    replace: bool,
    tell: Notify,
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
            remove_project(docker, UP_PROJECT)?;
            tell(&format!("removed {UP_PROJECT}, the cluster of an earlier `labctl up`"));
            Ok(())
        }
    }
}

/// Decides how a labctl process with the working directory `here` treats a project.
fn decide(project: &ExistingProject, here: &Path, keep: Keep) -> Cleanup {
    let is_play = project.name == UP_PROJECT;
    if is_play && keep == Keep::UpCluster {
        return Cleanup::Keep;
    }
    let folder = project.folder.display();
    match project.owner.fate() {
        OwnerStatus::Unknown => Cleanup::LeaveAlone(format!(
            "it was started in {folder} on another machine or in another container, by process {}; `docker compose -p {} down` \
             removes it",
            project.owner, project.name
        )),
        // This cluster outlives the process that started it, so it belongs to a directory.
        _ if is_play && !is_same_place(&project.folder, here) => {
            Cleanup::LeaveAlone(format!("it was started in {folder}; `labctl down` there removes it"))
        }
        OwnerStatus::Running if !is_play => Cleanup::Keep,
        OwnerStatus::Running | OwnerStatus::Gone => Cleanup::Remove,
    }
}

/// Whether the directories are equal or in the same checkout, or `there` no longer exists.
fn is_same_place(there: &Path, here: &Path) -> bool {
    let checkout = checkout_around(here);
    there == here || !there.exists() || (checkout.is_some() && checkout_around(there) == checkout)
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "tests may panic")]
mod tests {
    use super::*;
    use crate::Owner;

    fn project(name: &str, owner: Owner, folder: &Path) -> ExistingProject {
        ExistingProject { name: name.to_owned(), owner, folder: folder.to_owned() }
    }

    #[test]
    fn a_run_is_removed_only_if_its_labctl_is_known_to_be_gone() {
        let here = Path::new("/");
        let decision = |owner: &str| decide(&project("labctl-a", Owner::from(owner), here), here, Keep::Nothing);
        let this = Owner::this().to_string();
        assert_eq!(decision(&this), Cleanup::Keep);
        let (_, place) = this.split_once('/').unwrap();
        assert_eq!(decision(&format!("4194304@1/{place}")), Cleanup::Remove);
        let elsewhere = decision("4194304@1/1/elsewhere/other");
        let is_explained = |why: &str| why.contains("4194304@1/1/elsewhere/other") && why.contains("-p labctl-a down");
        assert!(matches!(&elsewhere, Cleanup::LeaveAlone(why) if is_explained(why)), "{elsewhere:?}");
    }

    #[test]
    fn the_up_cluster_belongs_to_its_directory() {
        let (first, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let decision =
            |owner: Owner, folder: &Path, keep| decide(&project(UP_PROJECT, owner, folder), first.path(), keep);
        let this = Owner::this;
        assert_eq!(decision(this(), first.path(), Keep::Nothing), Cleanup::Remove);
        assert_eq!(decision(this(), first.path(), Keep::UpCluster), Cleanup::Keep);
        assert!(matches!(decision(this(), other.path(), Keep::Nothing), Cleanup::LeaveAlone(_)));
        assert_eq!(decision(this(), &other.path().join("gone"), Keep::Nothing), Cleanup::Remove);
        assert!(matches!(decision(Owner::from("1@1/1/2/3"), first.path(), Keep::Nothing), Cleanup::LeaveAlone(_)));
    }
}
