//! A scripted replacement for the `docker` command. The header of `tests/fake-docker/docker` describes its files.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use labctl_clusters::{Docker, Programs, Unavailable};
use tempfile::TempDir;
use tokio_util::sync::CancellationToken;

/// A line of shell with which a `docker` script at the start of `PATH` passes its call on to the real client.
pub const REAL_CLIENT: &str = r#"PATH=${PATH#*:} exec docker "$@""#;

/// A temporary directory that contains the scripted `docker` and records its calls.
pub struct Fake(TempDir);

impl Fake {
    pub fn new(answers: &[&str]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../fake-docker/docker");
        // Executing a fresh copy can fail with ETXTBSY while another thread forks, so use links.
        symlink(&script, dir.path().join("docker")).unwrap();
        symlink(&script, dir.path().join("docker-compose")).unwrap();
        fs::write(dir.path().join("answers"), answers.concat()).unwrap();
        Self(dir)
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn programs(&self) -> Programs {
        Programs { docker: self.path("docker").into(), standalone: self.path("docker-compose").into() }
    }

    pub fn docker(&self) -> Docker {
        Docker::new(self.programs(), &CancellationToken::new()).unwrap()
    }

    pub fn probe(&self) -> Unavailable {
        Docker::new(self.programs(), &CancellationToken::new()).unwrap_err()
    }

    /// All calls so far. The project name is replaced by `P`, this directory by `R`, and labctl's temporary
    /// directories, which have random names, by `T`.
    pub fn calls(&self, project: &str) -> Vec<String> {
        let root = self.0.path().to_string_lossy().into_owned();
        let temporary = std::env::temp_dir().join("labctl-").to_string_lossy().into_owned();
        let text = fs::read_to_string(self.path("calls")).unwrap();
        let line = |line: &str| {
            let words = line.replace(project, "P").replace(&root, "R");
            let word = |word: &str| match word.strip_prefix(&temporary) {
                Some(rest) => format!("T{}", rest.find('/').map_or("", |at| &rest[at..])),
                None => word.to_owned(),
            };
            words.split(' ').map(word).collect::<Vec<_>>().join(" ")
        };
        text.lines().map(line).collect()
    }

    /// The value of an environment variable during the last `up` or `build`.
    pub fn env(&self, verb: &str, name: &str) -> Option<String> {
        let text = fs::read_to_string(self.path(&format!("env.{verb}"))).unwrap();
        text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('=')).map(str::to_owned)
    }
}
