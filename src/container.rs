//! Keeps the files that labctl writes in a container, and gives them to the user.

use std::ffi::OsString;
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::{CommandExt, parent_id};
use std::path::{Component, Path, PathBuf};
use std::{env, fs, process};

use anyhow::ensure;
use labctl_clusters::{ClusterError, ImageLimit, OwnContainer};
use labctl_core::platform::read_proc;
use labctl_core::programs::NoProgram;
use rustix::process::geteuid;

/// A file that Docker puts into each container.
const IN_CONTAINER: &str = "/.dockerenv";
/// The default location of the Docker socket.
const SOCKET: &str = "/var/run/docker.sock";

/// When running as root in a container, re-executes labctl as the owner of the current directory, so that the user owns
/// the output files. The process takes the Docker socket's group to keep access to the engine.
pub(crate) fn become_folder_owner() {
    let owner = fs::metadata(".").map_or(0, |folder| folder.uid());
    if owner == 0 || !geteuid().is_root() || !Path::new(IN_CONTAINER).exists() {
        return;
    }
    let host = env::var("DOCKER_HOST").unwrap_or_default();
    let socket = fs::metadata(host.strip_prefix("unix://").unwrap_or(SOCKET));
    let mut args = env::args_os();
    let mut labctl = process::Command::new("/proc/self/exe");
    labctl.arg0(args.next().unwrap_or_default()).args(args);
    // Other users cannot access root's home directory.
    labctl.env("HOME", env::temp_dir()).gid(socket.map_or(owner, |socket| socket.gid())).uid(owner);
    let error = labctl.exec();
    tracing::warn!("output files will be owned by root: cannot switch to user {owner}: {error}");
}

/// Fails if labctl runs in its image, and `path` would be removed with the container.
pub(crate) fn check_mounted(path: &Path) -> anyhow::Result<()> {
    // The processes that labctl starts to grade a class use temporary directories on purpose.
    let Some(command) = OwnContainer::image_command().filter(|_| parent_id() <= 1) else { return Ok(()) };
    let mounts = read_proc("self/mountinfo")?;
    let current = env::current_dir()?;
    ensure!(
        is_mounted(&current, &mounts),
        "labctl's container cannot see your directory, so start it with `{command} ...`"
    );
    ensure!(
        is_mounted(&current.join(path), &mounts),
        "{} would be removed with labctl's container; choose a path inside the current directory",
        path.display()
    );
    Ok(())
}

/// In labctl's image, adds the limit that an error has met. A limit that is known already is not repeated.
pub(crate) fn explain(error: anyhow::Error) -> anyhow::Error {
    let limit = if matches!(error.downcast_ref(), Some(ClusterError::Program(NoProgram::Missing(_)))) {
        ImageLimit::Program.if_in_image()
    } else if names_outside_path(&format!("{error:#}"), env::args_os()) {
        ImageLimit::Path.if_in_image()
    } else {
        None
    };
    match limit {
        Some(limit) if !error.is::<ImageLimit>() => error.context(limit),
        _ => error,
    }
}

/// Whether a message quotes an argument that is a missing path outside the current directory.
fn names_outside_path(message: &str, arguments: impl Iterator<Item = OsString>) -> bool {
    arguments.skip(1).any(|argument| {
        let argument = argument.to_string_lossy();
        let path = argument.rsplit('=').next().unwrap_or_default();
        let has_drive = matches!(path.as_bytes(), [_, b':', b'/' | b'\\', ..]);
        let is_outside = has_drive || path.starts_with("..") || path.starts_with('/');
        is_outside && !Path::new(path).exists() && message.contains(path)
    })
}

/// The name of a directory, as the user knows it. In labctl's image, that is the name of the mount's source.
pub(crate) fn directory_name(directory: &Path) -> Option<String> {
    let mut directory = Path::new(".").join(directory).canonicalize().ok()?;
    if OwnContainer::image_command().is_some() {
        directory = mount_source(&directory, &read_proc("self/mountinfo").ok()?).unwrap_or(directory);
    }
    Some(directory.file_name()?.to_string_lossy().into_owned())
}

/// The directory that is mounted at `point`, as a path within its own file system.
fn mount_source(point: &Path, mounts: &str) -> Option<PathBuf> {
    let mut fields = mounts.lines().map(|line| line.split(' ').collect::<Vec<_>>());
    let mount = fields.find(|fields| fields.get(4).map(Path::new) == Some(point))?;
    Some(mount[3].replace(r"\040", " ").into())
}

/// Whether an absolute path is on a mount that the image does not provide itself. `mounts` is the text of mountinfo.
fn is_mounted(path: &Path, mounts: &str) -> bool {
    let mut resolved = PathBuf::new();
    for component in path.components() {
        if component == Component::ParentDir {
            resolved.pop();
        } else {
            resolved.push(component);
        }
    }
    let mount_points = mounts.lines().filter_map(|line| line.split(' ').nth(4));
    let mut given = mount_points.filter(|point| !["/", "/tmp"].contains(point));
    given.any(|point| resolved.starts_with(point.replace(r"\040", " ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mount_has_the_name_of_its_source() {
        let mounts = "9 8 0:1 / / rw\n9 8 0:2 /Users/ana/my\\040lab /lab rw\n";
        assert_eq!(mount_source(Path::new("/lab"), mounts), Some("/Users/ana/my lab".into()));
        assert_eq!(mount_source(Path::new("/lab/part"), mounts), None);
    }

    #[test]
    fn only_a_missing_path_outside_the_directory_is_explained() {
        for (argument, expected) in [
            ("../no-class", true),
            ("--class=/no/class", true),
            ("C:/Users/ana/class", true),
            ("no-class", false),
            ("/", false),
            ("postgres://db/app", false),
        ] {
            let arguments = || ["labctl", argument].into_iter().map(OsString::from);
            assert_eq!(names_outside_path(&format!("{argument}: not found"), arguments()), expected, "{argument}");
            assert!(!names_outside_path("another error", arguments()));
        }
    }

    #[test]
    fn only_paths_on_the_users_mounts_outlive_the_container() {
        let mounts = ["/", "/dev", "/tmp", "/lab", r"/tmp/my\040out"].map(|point| format!("9 8 0:1 /x {point} rw\n"));
        for path in ["/lab/.", "/lab/a/../data", "/lab/../lab/data", "/tmp/my out/a", "/dev/stdout"] {
            assert!(is_mounted(Path::new(path), &mounts.concat()), "{path}");
        }
        for path in ["/lab/../report", "/labs", "/tmp/report", "/Users/me/report"] {
            assert!(!is_mounted(Path::new(path), &mounts.concat()), "{path}");
        }
    }
}
