//! The image of labctl itself, and nothing else: what the lab's nodes and all proxies run.

use std::collections::{BTreeMap, BTreeSet};
use std::env::{self, consts::OS};
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::docker::{Call, Docker};
use crate::folder::OwnedFolder;
use crate::{ClusterError, Tell};
use labctl_core::model::sha256;
use labctl_core::platform;

/// The image's name.
const NAME: &str = "labctl-node";

/// How long it may take to put the program into an image.
const BUILD_LIMIT: Duration = Duration::from_mins(2);

/// How long it may take to fetch a Rust image and compile the node in it.
const SOURCE_LIMIT: Duration = Duration::from_mins(30);

/// The file in which the client leaves the id of the image that it has built.
const IMAGE_ID: &str = "image-id";

/// What tells a checkout: the recipe of the lab's node.
const RECIPE: &str = "node/Dockerfile";

/// Libraries that glibc loads only once a program looks up a host's name. Newer versions have them built in.
const FOR_NAMES: [&str; 3] = ["libnss_files.so.2", "libnss_dns.so.2", "libresolv.so.2"];

/// The image that all nodes of the lab and all proxies share. It is built when it is first needed.
#[derive(Debug, Clone)]
pub struct OwnImage {
    program: PathBuf,
    built: Arc<OnceLock<BuiltImage>>,
}

/// An image that is there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BuiltImage {
    /// Its content digest, `sha256:...`.
    pub id: String,
    /// SHA-256 of the program in it, hexadecimal. `None` if that was compiled in a container.
    pub program_sha256: Option<String>,
}

impl Default for OwnImage {
    fn default() -> Self {
        Self::of(platform::own_executable())
    }
}

impl OwnImage {
    /// An image of another labctl than the one that runs.
    pub fn of(program: PathBuf) -> Self {
        Self { program, built: Arc::default() }
    }

    /// Has it built, if it is not there yet.
    pub fn get(&self, docker: &Docker, tell: Tell, cancel: &CancellationToken) -> Result<BuiltImage, ClusterError> {
        if let Some(built) = self.built.get() {
            return Ok(built.clone());
        }
        let built = if platform::RUNS_IN_CONTAINERS {
            around(&self.program, docker, cancel)?
        } else {
            from_source(docker, tell, cancel)?
        };
        Ok(self.built.get_or_init(|| built).clone())
    }

    /// SHA-256 of the program in it, if it is built and that is known.
    pub(super) fn program_sha256(&self) -> Option<String> {
        self.built.get()?.program_sha256.clone()
    }
}

/// An image of a labctl, with the libraries that it needs if it is linked to some.
fn around(program: &Path, docker: &Docker, cancel: &CancellationToken) -> Result<BuiltImage, ClusterError> {
    let about = |path: &Path, error: io::Error| ClusterError::Setup(format!("{}: {error}", path.display()));
    let content = fs::read(program).map_err(|error| about(program, error))?;
    let mut files = BTreeMap::from([(PathBuf::from("/labctl"), program.to_owned())]);
    let mut search_path = String::new();
    if let Some(loader) = loader(&content) {
        let libraries = loaded_libraries().map_err(|error| about(Path::new("/proc/self/maps"), error))?;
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
            .map_err(|error| about(file, error))?;
    }
    // Owned by the user who runs it: a host with a strict umask leaves it unreadable to others.
    let recipe = format!(
        "FROM scratch\nCOPY --chown=65532:65532 root /\n{search_path}USER 65532:65532\nENTRYPOINT [\"/labctl\"]\n"
    );
    fs::write(context.path().join("Dockerfile"), recipe).map_err(ClusterError::temporary)?;
    let call = build_call(docker, BUILD_LIMIT, &[], context.path());
    // Any builder can do it. The classic one needs no plug-in, but may not be there any more.
    match call.clone().env("DOCKER_BUILDKIT", "0").read(cancel) {
        Err(ClusterError::Failed { stderr, .. }) if needs_buildkit(&stderr) => drop(call.read(cancel)?),
        built => drop(built?),
    }
    Ok(BuiltImage { id: built_id(docker)?, program_sha256: Some(sha256(&content)) })
}

/// An image of the node of the checkout, compiled in a container: no container runs a labctl of another system than Linux.
fn from_source(docker: &Docker, tell: Tell, cancel: &CancellationToken) -> Result<BuiltImage, ClusterError> {
    let root = checkout().ok_or_else(|| {
        ClusterError::Setup(format!(
            "a labctl for {OS} cannot run in containers itself: run it in a checkout of its repository, where a container \
             compiles the node, or use the process backend"
        ))
    })?;
    tell("the node is compiled in a container, which takes some minutes the first time");
    let options = ["--target", "source", "--file", "node/Dockerfile"];
    let call = build_call(docker, SOURCE_LIMIT, &options, &root);
    let still =
        |elapsed: Duration| tell(&format!("compiling the node in a container ({} s so far)", elapsed.as_secs()));
    call.read_telling(&still, cancel)?;
    Ok(BuiltImage { id: built_id(docker)?, program_sha256: None })
}

/// A call that builds the image from a folder, and leaves its id in a file.
fn build_call(docker: &Docker, limit: Duration, options: &[&str], context: &Path) -> Call {
    let call = docker.client(limit).args(["build", "--tag", NAME]).args(options.iter().copied());
    call.args(["--iidfile".into(), docker.file(IMAGE_ID), ".".into()]).dir(context).merged()
}

/// The id that the last build has left: the image's name may be another build's by now.
fn built_id(docker: &Docker) -> Result<String, ClusterError> {
    let file = docker.file(IMAGE_ID);
    let id = fs::read_to_string(&file).map_err(|error| ClusterError::Setup(format!("{}: {error}", file.display())))?;
    Ok(id.trim().to_owned())
}

/// Whether this client can only build with its plug-in, by what it printed.
fn needs_buildkit(said: &str) -> bool {
    let said = said.to_lowercase();
    said.contains("buildkit") || said.contains("legacy builder") && said.contains("removed")
}

/// The checkout that labctl was started in, or else the one that it was built in. `None` if it was installed.
fn checkout() -> Option<PathBuf> {
    let starts = [env::current_dir().ok(), env::current_exe().ok(), Some(env!("CARGO_MANIFEST_DIR").into())];
    starts.iter().flatten().find_map(|start| checkout_around(start))
}

/// The nearest folder from `start` upwards that is a checkout.
pub(super) fn checkout_around(start: &Path) -> Option<PathBuf> {
    start.ancestors().find(|folder| folder.join(RECIPE).is_file()).map(Path::to_owned)
}

/// The loader that an ELF file of 64 bits names, by its program header `PT_INTERP`. `None` if it is linked statically.
fn loader(elf: &[u8]) -> Option<PathBuf> {
    /// Where the file header has the offset, the size and the number of program headers.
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
    let later = folders.into_iter().flat_map(|folder| FOR_NAMES.map(|name| folder.join(name)));
    let later: Vec<PathBuf> = later.filter(|file| file.is_file()).collect();
    Ok(loaded.into_iter().chain(later).collect())
}

/// The libraries in a list of what is mapped into a process.
fn libraries(maps: &str) -> BTreeSet<PathBuf> {
    let files = maps.lines().filter_map(|line| Some(Path::new(&line[line.find('/')?..])));
    let is_library = |file: &&Path| file.file_name().is_some_and(|name| name.to_string_lossy().contains(".so"));
    files.filter(is_library).map(Path::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An ELF file with program headers of these types, each naming the text at the end of the file.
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
    fn libraries_are_told_from_what_else_is_mapped() {
        let maps = "55d0 r-xp 00000000 08:01 11 /home/a b/labctl\n\
                    7f01 r--p 00000000 08:01 12                     /usr/lib/x86_64-linux-gnu/libc.so.6\n\
                    7f02 r-xp 00026000 08:01 12                     /usr/lib/x86_64-linux-gnu/libc.so.6\n\
                    7ffe rw-p 00000000 00:00 0                      [stack]\n";
        assert_eq!(libraries(maps), ["/usr/lib/x86_64-linux-gnu/libc.so.6".into()].into());
    }
}
