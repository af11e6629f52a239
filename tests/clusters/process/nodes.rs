//! Shell scripts that act as third-party nodes, and helpers that find their processes.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use labctl_clusters::{ClusterSpec, ProcessCluster};
use labctl_core::config::Experiment;
use labctl_core::model::{Dialer, Lifecycle, NodeId, NodeProgram, NodeSpec, Place, Readiness, Text};
use labctl_test_support::program;
use labctl_test_support::wait::wait_until;
use tempfile::TempDir;

/// Longer than any step of a test.
pub(crate) const LONG: Duration = Duration::from_secs(60);

pub(crate) const LEADER: NodeId = NodeId::Leader;
pub(crate) const F1: NodeId = NodeId::Follower(0);

/// Starts labnode on the address in the first argument.
const LISTEN: &str = r#"ROLE=follower LISTEN_ADDR="$1" exec "$LABCTL" node"#;

/// Starts three descendants: a child, a process in a new session, and a double-forked daemon. Each ignores SIGTERM and
/// has the marker among its arguments.
pub(crate) const SPAWN_DESCENDANTS: &str = r#"
    trap '' TERM
    lives='trap "" TERM HUP INT; echo "$0 lives"; while :; do sleep 0.05; done'
    sh -c "$lives" child "$MARKER" &
    setsid sh -c "$lives" session "$MARKER" &
    (LIVES="$lives" setsid sh -c '(setsid sh -c "$LIVES" daemon "$MARKER" &) &' &)
"#;

/// A directory for scripts. A path in it serves as a unique marker for their processes.
pub(crate) struct Scripts {
    folder: PathBuf,
    /// `None` if another process owns the directory.
    _owned: Option<TempDir>,
}

impl Scripts {
    pub(crate) fn new() -> Self {
        let owned = tempfile::tempdir().unwrap();
        Self { folder: owned.path().to_owned(), _owned: Some(owned) }
    }

    /// The scripts of another process.
    pub(crate) fn at(folder: PathBuf) -> Self {
        Self { folder, _owned: None }
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    fn marker(&self) -> String {
        self.path("marker").to_str().unwrap().to_owned()
    }

    /// An executable script.
    pub(crate) fn script(&self, name: &str, text: &str) -> PathBuf {
        let path = self.path(name);
        fs::write(&path, format!("#!/bin/sh\n{text}\n")).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
        path
    }

    /// A node that runs this script with its address as first argument.
    pub(crate) fn node(&self, node: NodeId, text: &str) -> NodeSpec {
        // Executing a new script directly can fail with ETXTBSY while another test forks, so run it through the shell.
        let script = self.script(&node.to_string(), text);
        let variables = [("LABCTL", program::labctl()), ("MARKER", &self.marker())];
        NodeSpec {
            node,
            program: NodeProgram::Executable("sh".into()),
            arguments: vec![
                Text::from(script.to_str().unwrap()),
                Text::new().place(Place::Host).text(":").place(Place::Port),
            ],
            environment: variables.map(|(name, value)| (name.to_owned(), Text::from(value))).into(),
            files: BTreeMap::new(),
            start_in: None,
            readiness: Readiness::Accepts,
            start_limit: LONG,
            lifecycle: Lifecycle::default(),
        }
    }

    /// A node that runs `before` and then listens.
    pub(crate) fn listening(&self, node: NodeId, before: &str) -> NodeSpec {
        self.node(node, &format!("{before}\n{LISTEN}"))
    }

    /// Processes that have the marker among their arguments. A shell's child has the shell's arguments until it calls
    /// `exec`, and is not listed.
    pub(crate) fn marked(&self) -> Vec<PathBuf> {
        let marker = self.marker();
        let has_marker = |process: &PathBuf| {
            let own = arguments(process);
            own.split('\0').any(|argument| argument == marker)
                && parent(process).is_some_and(|parent| arguments(&parent) != own)
        };
        let processes = fs::read_dir("/proc").unwrap().flatten().map(|process| process.path());
        processes.filter(has_marker).collect()
    }

    /// Waits until this number of processes have the marker among their arguments.
    pub(crate) fn await_marked(&self, count: usize) {
        wait_until(&format!("{count} marked processes"), || self.marked().len() == count);
    }
}

/// A cluster of these nodes whose followers connect to the leader.
pub(crate) fn cluster(nodes: Vec<NodeSpec>, own_delays: bool) -> ProcessCluster {
    let experiment = Experiment { followers: 1.try_into().unwrap(), ..Experiment::default() };
    let (name, quorum) = ("foreign".parse().unwrap(), 1.try_into().unwrap());
    let spec = ClusterSpec::new(&name, &experiment, quorum, nodes, Dialer::Follower, own_delays);
    ProcessCluster::new(spec, Path::new(program::labctl()), None)
}

fn arguments(process: &Path) -> String {
    String::from_utf8_lossy_owned(fs::read(process.join("cmdline")).unwrap_or_default())
}

fn parent(process: &Path) -> Option<PathBuf> {
    let status = fs::read_to_string(process.join("status")).ok()?;
    let pid = status.lines().find_map(|line| line.strip_prefix("PPid:"))?;
    Some(Path::new("/proc").join(pid.trim()))
}

/// The state of a process: `S`, `T`, ... (proc_pid_stat(5)).
pub(crate) fn state(process: &Path) -> Option<char> {
    let stat = fs::read_to_string(process.join("stat")).ok()?;
    stat.rsplit_once(')')?.1.trim_start().chars().next()
}
