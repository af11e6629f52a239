//! Builds the minimal image of labctl that labnode and the proxies run.

use std::collections::{BTreeMap, BTreeSet};
use std::env::{self, consts::OS};
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::libraries;
use crate::checksum::executable_sha256;
use crate::docker::{Call, Docker};
use crate::folder::OwnedFolder;
use crate::host::Host;
use crate::{ClusterError, Notify};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::sha256;
use labctl_core::platform;

const NAME: &str = "labctl-node";

/// The label that has the SHA-256 of the image's recipe and files.
const INPUTS_LABEL: &str = "labctl.inputs";

const BUILD_LIMIT: Duration = Duration::from_mins(2);

/// The timeout for pulling a Rust image and compiling the node in it.
const SOURCE_LIMIT: Duration = Duration::from_mins(30);

/// The file to which the client writes the ID of the built image.
const IMAGE_ID: &str = "image-id";

/// A directory that contains these files is a source checkout. A student's repository may well have the first.
const CHECKOUT_FILES: [&str; 2] = ["node/Dockerfile", "crates/clusters/Cargo.toml"];

/// The image for labnode and the proxies. It is built on first use.
#[derive(Debug, Clone)]
pub struct OwnImage {
    program: PathBuf,
    built: Arc<OnceLock<BuiltImage>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BuiltImage {
    /// The content digest, `sha256:...`.
    pub id: String,
    /// The executable's SHA-256 in hexadecimal. `None` if it was compiled in a container.
    pub program_sha256: Option<String>,
}

impl Default for OwnImage {
    fn default() -> Self {
        Self::of(platform::own_executable())
    }
}

impl OwnImage {
    /// Uses `program` instead of the running labctl executable.
    pub fn of(program: PathBuf) -> Self {
        Self { program, built: Arc::default() }
    }

    /// Returns the image, building it on the first call.
    pub fn get(&self, docker: &Docker, notify: Notify, cancel: &CancellationToken) -> Result<BuiltImage, ClusterError> {
        if let Some(built) = self.built.get() {
            return Ok(built.clone());
        }
        let built = match Host::this() {
            Host::Linux | Host::Wsl | Host::Image => from_executable(&self.program, docker, cancel)?,
            Host::MacOs => from_source(docker, notify, cancel)?,
        };
        Ok(self.built.get_or_init(|| built).clone())
    }

    /// The executable's SHA-256, if the image has been built from a local executable.
    pub(super) fn program_sha256(&self) -> Option<String> {
        self.built.get()?.program_sha256.clone()
    }
}

/// Builds an image from an executable and any shared libraries that it needs.
fn from_executable(program: &Path, docker: &Docker, cancel: &CancellationToken) -> Result<BuiltImage, ClusterError> {
    let file_error = |path: &Path, error: io::Error| ClusterError::Setup(format!("{}: {error}", path.display()));
    let content = fs::read(program).map_err(|error| file_error(program, error))?;
    let mut files = BTreeMap::from([(PathBuf::from("/labctl"), program.to_owned())]);
    let mut search_path = String::new();
    if let Some(loader) = libraries::loader(&content) {
        let libraries = libraries::needed(&loader, program).map_err(|error| file_error(&loader, error))?;
        let folders: BTreeSet<_> = libraries.iter().filter_map(|file| file.parent()?.to_str()).collect_btree();
        let folders: Vec<_> = folders.into_iter().collect();
        search_path = format!("ENV LD_LIBRARY_PATH={}\n", quoted(&folders.join(":")));
        files.extend(libraries.into_iter().chain([loader]).map(|file| (file.clone(), file)));
    }
    // The container's user must own the files, because a strict umask makes them unreadable to other users.
    let recipe = format!(
        "FROM scratch\nCOPY --chown=65532:65532 root /\n{search_path}ENV LISTEN_ADDR=0.0.0.0:8000\n\
         USER 65532:65532\nENTRYPOINT [\"/labctl\"]\n"
    );
    let program_sha256 = executable_sha256(program).map_err(|error| file_error(program, error))?;
    let mut inputs = format!("{recipe}{program_sha256}");
    for library in files.values().filter(|file| *file != program) {
        let sum = executable_sha256(library).map_err(|error| file_error(library, error))?;
        inputs += &format!("{}{sum}", library.display());
    }
    let label = format!("{INPUTS_LABEL}={}", sha256(inputs.as_bytes()));
    if let Some(id) = existing_image(docker, &label, cancel) {
        return Ok(BuiltImage { id, program_sha256: Some(program_sha256) });
    }
    let context = OwnedFolder::new().map_err(ClusterError::temporary)?;
    for (inside, file) in &files {
        let copy = context.path().join("root").join(inside.strip_prefix("/").unwrap_or(inside));
        let folder = copy.parent().unwrap_or(context.path());
        fs::create_dir_all(folder)
            .and_then(|()| fs::copy(file, &copy))
            .and_then(|_| fs::set_permissions(&copy, Permissions::from_mode(0o755)))
            .map_err(ClusterError::temporary)?;
    }
    fs::write(context.path().join("Dockerfile"), format!("{recipe}LABEL {label}\n"))
        .map_err(ClusterError::temporary)?;
    let call = build_call(docker, BUILD_LIMIT, &[], context.path());
    // Prefer the legacy builder, which needs no plugin. Newer clients may have removed it.
    match call.clone().env("DOCKER_BUILDKIT", "0").read(cancel) {
        Err(ClusterError::Failed { stderr, .. }) if needs_buildkit(&stderr) => drop(call.read(cancel)?),
        built => drop(built?),
    }
    Ok(BuiltImage { id: built_id(docker)?, program_sha256: Some(program_sha256) })
}

/// The ID of the image, if it was built from the same inputs. Even a cached build sends the executable to the engine.
fn existing_image(docker: &Docker, label: &str, cancel: &CancellationToken) -> Option<String> {
    let arguments = ["images", "--quiet", "--no-trunc", "--filter", &format!("label={label}"), NAME];
    let ids = docker.query().args(arguments).read(cancel).ok()?;
    ids.lines().next().map(str::to_owned)
}

/// Quotes a value for a Dockerfile's `ENV` instruction.
fn quoted(value: &str) -> String {
    format!("\"{}\"", value.replace('\\', "\\\\").replace('"', "\\\"").replace('$', "\\$"))
}

/// Compiles the node from the checkout inside a container. This is needed where labctl is not a Linux executable.
fn from_source(docker: &Docker, notify: Notify, cancel: &CancellationToken) -> Result<BuiltImage, ClusterError> {
    let root = checkout().ok_or_else(|| {
        ClusterError::Setup(format!(
            "this labctl was built for {OS}, so it cannot run as a node in a Linux container; run labctl in a \
             checkout of its repository, so that the node can be compiled in a container, or use the `process` \
             backend"
        ))
    })?;
    notify("the node is compiled in a container, which takes several minutes the first time");
    let options = ["--target", "source", "--file", "node/Dockerfile"];
    let call = build_call(docker, SOURCE_LIMIT, &options, &root);
    let progress =
        |elapsed: Duration| notify(&format!("compiling the node in a container ({} s so far)", elapsed.as_secs()));
    call.read_with_progress(&progress, cancel)?;
    Ok(BuiltImage { id: built_id(docker)?, program_sha256: None })
}

/// A command that builds the image from `context` and writes its ID to a file.
fn build_call(docker: &Docker, limit: Duration, options: &[&str], context: &Path) -> Call {
    let call = docker.client(limit).args(["build", "--tag", NAME]).args(options.iter().copied());
    call.args(["--iidfile".into(), docker.file(IMAGE_ID), ".".into()]).dir(context).merged()
}

/// The ID from the last build. The tag is unreliable, because a concurrent build may have moved it.
fn built_id(docker: &Docker) -> Result<String, ClusterError> {
    let file = docker.file(IMAGE_ID);
    let id = fs::read_to_string(&file).map_err(|error| ClusterError::Setup(format!("{}: {error}", file.display())))?;
    Ok(id.trim().to_owned())
}

/// Whether the client's error message means that it requires BuildKit.
fn needs_buildkit(output: &str) -> bool {
    let output = output.to_lowercase();
    output.contains("buildkit") || output.contains("legacy builder") && output.contains("removed")
}

/// The checkout in which labctl was started or built, if it exists.
fn checkout() -> Option<PathBuf> {
    let starts = [env::current_dir().ok(), env::current_exe().ok(), Some(env!("CARGO_MANIFEST_DIR").into())];
    starts.iter().flatten().find_map(|start| checkout_around(start))
}

/// The nearest ancestor of `start` that is a checkout, including `start` itself.
pub(super) fn checkout_around(start: &Path) -> Option<PathBuf> {
    start.ancestors().find(|folder| CHECKOUT_FILES.iter().all(|file| folder.join(file).is_file())).map(Path::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_library_path_is_one_literal_value() {
        assert_eq!(quoted(r#"/opt/my libs:/a"$b\"#), r#""/opt/my libs:/a\"\$b\\""#);
    }

    #[test]
    fn a_students_node_directory_is_not_a_checkout() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("node")).unwrap();
        fs::write(folder.path().join("node/Dockerfile"), "").unwrap();
        assert_eq!(checkout_around(folder.path()), None);
        assert!(checkout_around(Path::new(env!("CARGO_MANIFEST_DIR"))).is_some());
    }
}
