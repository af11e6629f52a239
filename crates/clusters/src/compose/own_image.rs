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

use crate::checksum::executable_sha256;
use crate::docker::{Call, Docker};
use crate::folder::OwnedFolder;
use crate::{ClusterError, Notify};
use labctl_core::platform;

const NAME: &str = "labctl-node";

const BUILD_LIMIT: Duration = Duration::from_mins(2);

/// The timeout for pulling a Rust image and compiling the node in it.
const SOURCE_LIMIT: Duration = Duration::from_mins(30);

/// The file to which the client writes the ID of the built image.
const IMAGE_ID: &str = "image-id";

/// A directory that contains this file is a source checkout.
const RECIPE: &str = "node/Dockerfile";

/// Libraries that glibc loads on the first host name lookup. Newer versions have them built in.
const RESOLVER_LIBRARIES: [&str; 3] = ["libnss_files.so.2", "libnss_dns.so.2", "libresolv.so.2"];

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
        let built = if platform::RUNS_IN_CONTAINERS {
            from_executable(&self.program, docker, cancel)?
        } else {
            from_source(docker, notify, cancel)?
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
    if let Some(loader) = loader(&content) {
        let libraries = loaded_libraries().map_err(|error| file_error(Path::new("/proc/self/maps"), error))?;
        let folders: BTreeSet<_> = libraries.iter().filter_map(|file| file.parent()?.to_str()).collect();
        let folders: Vec<_> = folders.into_iter().collect();
        search_path = format!("ENV LD_LIBRARY_PATH={}\n", folders.join(":"));
        files.extend(libraries.into_iter().chain([loader]).map(|file| (file.clone(), file)));
    }
    let context = OwnedFolder::new().map_err(ClusterError::temporary)?;
    for (inside, file) in &files {
        let copy = context.path().join("root").join(inside.strip_prefix("/").unwrap_or(inside));
        let folder = copy.parent().unwrap_or(context.path());
        fs::create_dir_all(folder)
            .and_then(|()| fs::copy(file, &copy))
            .and_then(|_| fs::set_permissions(&copy, Permissions::from_mode(0o755)))
            .map_err(|error| file_error(file, error))?;
    }
    // The container's user must own the files, because a strict umask makes them unreadable to other users.
    let recipe = format!(
        "FROM scratch\nCOPY --chown=65532:65532 root /\n{search_path}USER 65532:65532\nENTRYPOINT [\"/labctl\"]\n"
    );
    fs::write(context.path().join("Dockerfile"), recipe).map_err(ClusterError::temporary)?;
    let call = build_call(docker, BUILD_LIMIT, &[], context.path());
    // Prefer the legacy builder, which needs no plugin. Newer clients may have removed it.
    match call.clone().env("DOCKER_BUILDKIT", "0").read(cancel) {
        Err(ClusterError::Failed { stderr, .. }) if needs_buildkit(&stderr) => drop(call.read(cancel)?),
        built => drop(built?),
    }
    Ok(BuiltImage { id: built_id(docker)?, program_sha256: Some(executable_sha256(&content)) })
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
    start.ancestors().find(|folder| folder.join(RECIPE).is_file()).map(Path::to_owned)
}

/// The dynamic loader (`PT_INTERP`) of a 64-bit ELF file, or `None` if the file is statically linked.
fn loader(elf: &[u8]) -> Option<PathBuf> {
    /// Positions of `e_phoff`, `e_phentsize` and `e_phnum` in the ELF header.
    const OFFSET: usize = 32;
    const SIZE: usize = 54;
    const NUMBER: usize = 56;
    const PT_INTERP: u32 = 3;
    let short = |at: usize| Some(usize::from(u16::from_le_bytes(elf.get(at..at + 2)?.try_into().ok()?)));
    let long = |at: usize| usize::try_from(u64::from_le_bytes(elf.get(at..at + 8)?.try_into().ok()?)).ok();
    let (first, size, number) = (long(OFFSET)?, short(SIZE)?, short(NUMBER)?);
    let mut headers = (0..number).filter_map(|index| first.checked_add(index * size));
    let header = headers.find(|at| elf.get(*at..at + 4).is_some_and(|kind| kind == PT_INTERP.to_le_bytes()))?;
    let (from, length) = (long(header + 8)?, long(header + 32)?);
    let name = elf.get(from..from.checked_add(length)?)?.split(|byte| *byte == 0).next()?;
    Some(PathBuf::from(String::from_utf8_lossy(name).into_owned()))
}

/// The libraries that this process has loaded, and those that it may load later.
fn loaded_libraries() -> io::Result<BTreeSet<PathBuf>> {
    let loaded = libraries(&platform::read_proc("self/maps")?);
    let folders: BTreeSet<_> = loaded.iter().filter_map(|file| file.parent()).collect();
    let later = folders.into_iter().flat_map(|folder| RESOLVER_LIBRARIES.map(|name| folder.join(name)));
    let later: Vec<PathBuf> = later.filter(|file| file.is_file()).collect();
    Ok(loaded.into_iter().chain(later).collect())
}

/// Extracts the shared libraries from the contents of `/proc/self/maps`.
fn libraries(maps: &str) -> BTreeSet<PathBuf> {
    let files = maps.lines().filter_map(|line| Some(Path::new(&line[line.find('/')?..])));
    let is_library = |file: &&Path| file.file_name().is_some_and(|name| name.to_string_lossy().contains(".so"));
    files.filter(is_library).map(Path::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An ELF file with program headers of the given types, all pointing to the string at the end of the file.
    fn elf(types: &[u8], named: &[u8]) -> Vec<u8> {
        let mut file = vec![0; 64];
        (file[32], file[54], file[56]) = (64, 56, u8::try_from(types.len()).unwrap_or(0));
        let end = u8::try_from(64 + 56 * types.len()).unwrap_or(0);
        for kind in types {
            let mut header = [0; 56];
            (header[0], header[8], header[32]) = (*kind, end, u8::try_from(named.len()).unwrap_or(0));
            file.extend(header);
        }
        file.extend(named);
        file
    }

    #[test]
    fn a_program_names_its_loader_if_it_has_one() {
        assert_eq!(loader(&elf(&[6, 3], b"/lib64/ld.so.2\0")), Some("/lib64/ld.so.2".into()));
        assert_eq!(loader(&elf(&[1, 1], b"/lib64/ld.so.2\0")), None);
        assert_eq!(loader(b"#!/bin/sh\n"), None);
    }

    #[test]
    fn only_shared_libraries_are_extracted_from_the_memory_map() {
        let maps = "55d0 r-xp 00000000 08:01 11 /home/a b/labctl\n\
                    7f01 r--p 00000000 08:01 12                     /usr/lib/x86_64-linux-gnu/libc.so.6\n\
                    7f02 r-xp 00026000 08:01 12                     /usr/lib/x86_64-linux-gnu/libc.so.6\n\
                    7ffe rw-p 00000000 00:00 0                      [stack]\n";
        assert_eq!(libraries(maps), ["/usr/lib/x86_64-linux-gnu/libc.so.6".into()].into());
    }
}
