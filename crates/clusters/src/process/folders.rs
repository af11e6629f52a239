//! Creates the nodes' directories, and selects the user that runs the nodes if labctl runs as root.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::env;
use std::ffi::OsString;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};

use rustix::process::geteuid;

use super::project_copy::{CopiedSize, ProjectCopy};
use crate::ClusterError;
use crate::folder::OwnedFolder;
use labctl_core::model::{LocalImage, NodeId, NodeProgram, NodeSpec, NodeUser, RunAs, Storage};
use labctl_core::paths::resolve;
use labctl_core::platform;

/// See passwd(5).
const USERS: &str = "/etc/passwd";
/// The subdirectory for a node's persistent data.
const STORAGE: &str = "storage";
/// The subdirectory for a node's copy of the user's project.
const PROJECT: &str = "labctl-project";

/// The directories of a cluster's nodes. They survive node restarts, and are removed on drop.
#[derive(Debug, Default)]
pub(super) struct NodeFolders {
    /// The parent of each node's private directory.
    disk: Option<OwnedFolder>,
    /// The parent of data directories on a memory file system.
    memory: Option<OwnedFolder>,
    copies: BTreeMap<NodeId, ProjectCopy>,
    copied: CopiedSize,
}

#[derive(Debug, Default)]
pub(super) struct NodeFolder {
    /// The private directory. The path is empty for labnode, which needs none.
    pub(super) own: PathBuf,
    /// The data directory. The path is empty if the node has none.
    pub(super) storage: PathBuf,
    /// The working directory, if the node has one besides its private directory.
    pub(super) start_in: Option<PathBuf>,
    /// The variables that tools need in the node's copy of the project.
    pub(super) variables: BTreeMap<OsString, OsString>,
}

impl NodeFolders {
    /// Creates a node's directories unless they exist. They are owned by `user`, if given.
    pub(super) fn make(&mut self, spec: &NodeSpec, user: Option<RunAs>) -> Result<NodeFolder, ClusterError> {
        if spec.program == NodeProgram::Labctl {
            return Ok(NodeFolder::default());
        }
        let name = spec.node.to_string();
        let own = subdirectory(&mut self.disk, &env::temp_dir(), &name, user)?;
        let storage = match spec.lifecycle.storage {
            None => PathBuf::new(),
            Some(Storage::Disk) => create_owned(own.join(STORAGE), user)?,
            Some(Storage::Memory) => {
                subdirectory(&mut self.memory, platform::memory_dir().map_err(ClusterError::temporary)?, &name, user)?
            }
        };
        let start_in = self.working_directory(spec, &own)?;
        if let Some(start_in) = &start_in {
            create_image_folders(&spec.lifecycle.image, start_in, &own).map_err(ClusterError::temporary)?;
        }
        let variables = self.copies.get(&spec.node).map(|copy| copy.variables.clone()).unwrap_or_default();
        Ok(NodeFolder { own, storage, start_in, variables })
    }

    fn working_directory(&mut self, spec: &NodeSpec, own: &Path) -> Result<Option<PathBuf>, ClusterError> {
        let Some(start_in) = &spec.start_in else { return Ok(None) };
        if !start_in.is_dir() {
            let start_in = std::path::absolute(start_in).unwrap_or_else(|_| start_in.clone());
            let reason = format!("the working directory {} does not exist", start_in.display());
            return Err(ClusterError::of_node(&spec.node.to_string(), reason, b""));
        }
        let Some(project) = &spec.lifecycle.copied_folder else { return Ok(Some(start_in.clone())) };
        let copy = match self.copies.entry(spec.node) {
            Entry::Occupied(made) => made.into_mut(),
            Entry::Vacant(new) => {
                new.insert(ProjectCopy::make(project, start_in, &own.join(PROJECT), &mut self.copied)?)
            }
        };
        Ok(Some(copy.working_directory()))
    }
}

/// Creates the directories to which the image's paths lead, in the node's private directory `own`.
fn create_image_folders(image: &LocalImage, start_in: &Path, own: &Path) -> io::Result<()> {
    let own = own.canonicalize()?;
    let root = own.join(LocalImage::ROOT);
    if root.exists() {
        return Ok(());
    }
    if let Some(workdir) = &image.workdir {
        let link = root.join(workdir);
        fs::create_dir_all(link.parent().unwrap_or(&root))?;
        symlink(start_in.canonicalize()?, link)?;
    }
    for volume in &image.volumes {
        // Below the working directory, a link may lead to the user's files.
        if let Some(folder) =
            resolve(&root.join(volume)).filter(|path| path.starts_with(&own) && path.symlink_metadata().is_err())
        {
            fs::create_dir_all(folder)?;
        }
    }
    Ok(())
}

/// Creates the subdirectory `name` of `root`. On first use, `root` is created in `place`.
fn subdirectory(
    root: &mut Option<OwnedFolder>,
    place: &Path,
    name: &str,
    user: Option<RunAs>,
) -> Result<PathBuf, ClusterError> {
    let folder = root.take().map_or_else(|| OwnedFolder::new_in(place), Ok).map_err(ClusterError::temporary)?;
    let folder = root.insert(folder);
    if user.is_some() {
        // Let the node's user traverse the directory without listing it.
        fs::set_permissions(folder.path(), Permissions::from_mode(0o711)).map_err(ClusterError::temporary)?;
    }
    create_owned(folder.path().join(name), user)
}

/// Creates a directory owned by `user`, if given.
fn create_owned(folder: PathBuf, user: Option<RunAs>) -> Result<PathBuf, ClusterError> {
    fs::create_dir_all(&folder).map_err(ClusterError::temporary)?;
    user.map_or(Ok(()), |user| change_owner(&folder, user))?;
    Ok(folder)
}

/// The user that must run a node, or `None` for the current user.
pub(super) fn find_user(wanted: &NodeUser) -> Result<Option<RunAs>, ClusterError> {
    let (own, name) = (geteuid(), &wanted.name);
    if !own.is_root() && !wanted.is_required {
        return Ok(None);
    }
    let users = fs::read_to_string(USERS).unwrap_or_default();
    let found = users.lines().find_map(|line| user(line, name));
    match found {
        Some(user) if user.uid == own.as_raw() => Ok(None),
        Some(user) if own.is_root() => Ok(Some(user)),
        Some(_) => Err(ClusterError::Setup(format!(
            "labctl lacks permission to start nodes as the user {name} (run_as): run labctl as root or as {name}, or \
             remove run_as"
        ))),
        None => Err(ClusterError::Setup(format!(
            "the nodes cannot run as root, and {USERS} lists no user {name}: set run_as to an existing user, or run labctl as \
             a non-root user"
        ))),
    }
}

/// Changes a directory's owner, after checking that the user can reach it.
fn change_owner(folder: &Path, user: RunAs) -> Result<(), ClusterError> {
    if let Some(closed) = folder.ancestors().skip(1).find(|above| !may_enter(user, above)) {
        return Err(ClusterError::Setup(format!(
            "the user {user} (UID:GID) runs the nodes but cannot access {}: set TMPDIR to a folder that all users \
             can access",
            closed.display()
        )));
    }
    chown(folder, Some(user.uid), Some(user.gid)).map_err(ClusterError::temporary)
}

fn may_enter(user: RunAs, folder: &Path) -> bool {
    folder.metadata().is_ok_and(|meta| {
        let right = match (meta.uid() == user.uid, meta.gid() == user.gid) {
            (true, _) => 0o100,
            (false, true) => 0o010,
            (false, false) => 0o001,
        };
        meta.mode() & right != 0
    })
}

/// Parses a passwd entry, `name:x:101:104:...`, if it is for `name`.
fn user(line: &str, name: &str) -> Option<RunAs> {
    let mut fields = line.split(':');
    let is_of_name = fields.next() == Some(name);
    let (uid, gid) = (fields.nth(1)?.parse().ok()?, fields.next()?.parse().ok()?);
    is_of_name.then_some(RunAs { uid, gid })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_is_found_by_name() {
        let line = "postgres:x:101:104:PostgreSQL administrator,,,:/var/lib/postgresql:/bin/bash";
        let postgres = user(line, "postgres").unwrap();
        assert_eq!(postgres, RunAs { uid: 101, gid: 104 });
        assert_eq!(postgres.to_string().parse(), Ok(postgres));
        assert_eq!(user(line, "post"), None);
        assert!("postgres".parse::<RunAs>().is_err());
    }

    #[test]
    fn an_images_volumes_are_created_only_in_the_nodes_own_directory() {
        let (own, users) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let copy = own.path().join("copy");
        fs::create_dir(&copy).unwrap();
        symlink(users.path(), copy.join("linked")).unwrap();
        let volumes = ["data", "srv", "srv/app/state", "srv/app/linked/cache"].map(PathBuf::from).to_vec();
        let image = LocalImage { workdir: Some("srv/app".into()), volumes, ..LocalImage::default() };
        for _ in 0..2 {
            create_image_folders(&image, &copy, own.path()).unwrap();
        }
        assert!(own.path().join(LocalImage::ROOT).join("data").is_dir() && copy.join("state").is_dir());
        assert!(!users.path().join("cache").exists());
    }

    #[test]
    fn directory_access_follows_the_permission_bits() {
        let folder = tempfile::tempdir().unwrap();
        let meta = folder.path().metadata().unwrap();
        let (owner, group) = (RunAs { uid: meta.uid(), gid: meta.gid() }, RunAs { uid: 65_533, gid: meta.gid() });
        let other = RunAs { uid: 65_533, gid: 65_533 };
        for (mode, expected) in [(0o700, [true, false, false]), (0o611, [false, true, true]), (0o751, [true; 3])] {
            fs::set_permissions(folder.path(), Permissions::from_mode(mode)).unwrap();
            assert_eq!([owner, group, other].map(|user| may_enter(user, folder.path())), expected, "{mode:o}");
        }
    }
}
