//! `labctl up W` and `labctl down`: start and stop a cluster for manual testing.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use labctl_clusters::{BACKENDS, CleanupReport, ClusterError, ClusterSpec, REPLACE_ADVICE, UpCluster};
use labctl_core::config::Experiment;
use labctl_core::data::{DataFolder, Lock};
use labctl_core::model::{Endpoints, Quorum};
use labctl_core::suggestion::Suggestion;
use labctl_run::copies::explain_start;
use labctl_run::nodes::SharedCluster;
use labctl_run::start::Starting;
use labctl_run::systems::{Clock, System, system_of};
use rustix::process::{Pid, Signal, kill_process};
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::nodes;
use super::signals::{self, Activity};
use crate::cli::{Exit, Paths, Up};
use crate::lab::experiments;
use crate::terminal::heartbeat;
use crate::terminal::output::{note, say, verbatim};

/// The lock file that `labctl up` holds in the data directory while it runs nodes as child processes.
const UP_LOCK: &str = ".up";
/// How long `labctl down` waits for a `labctl up` to end.
const DOWN_LIMIT: Duration = Duration::from_secs(10);

/// Starts a cluster. Containers keep running after labctl exits; local processes do not.
pub(super) async fn up(paths: &Paths, args: &Up) -> anyhow::Result<Exit> {
    let config = experiments::read(paths)?;
    let (name, experiment) = &experiments::find(&config, args.experiment.as_ref())?;
    let backend = args.backend.unwrap_or(experiment.backend);
    // Validate the system against the requested quorum instead of the experiment's quorums.
    let experiment = &Experiment { backend, quorums: vec![args.quorum], ..experiment.at(args.quorum) };
    let cancel = signals::cancel_on_signal(Activity::new("stopping the nodes"))?;
    let system = system_of(experiment).with_context(|| format!("experiment {name}"))?;
    // A cluster for manual testing has no injected faults.
    let without_faults = Experiment { faults: Vec::new(), ..experiment.clone() };
    let (nodes, own_delays) = (system.nodes(experiment, args.quorum), system.capabilities().own_delays);
    let spec = ClusterSpec::new(name, &without_faults, args.quorum, nodes, system.dialer(), own_delays);
    replace_processes(paths, args.replace).await?;
    let heartbeat = heartbeat::start();
    let backend = nodes::choose_backend(system.as_ref(), experiment, &spec.nodes, None, &cancel).await?;
    drop(heartbeat);
    note!("backend {}", backend.describe());
    let UpCluster { cluster, outlives_labctl } = backend.play(spec).map_err(anyhow::Error::msg)?;
    let _lock = if outlives_labctl { None } else { Some(Lock::take(&paths.data, UP_LOCK)?) };
    let (replace, stop, shared) = (args.replace, cancel.clone(), Arc::clone(&backend));
    spawn_blocking(move || shared.make_room(replace, &|text| note!("{text}"), &stop)).await??;
    let cluster = SharedCluster::new(cluster);
    let started = start(&cluster, system.as_ref(), experiment, args.quorum, &cancel).await;
    let endpoints = started.map_err(|error| explain_start(error, experiment, backend.as_ref()))?;
    let on_host = cluster.with(|cluster| cluster.host_endpoints()).await;
    announce(system.as_ref(), &on_host.unwrap_or(endpoints));
    if outlives_labctl {
        say!("to stop the cluster, run `{}`", paths.suggest(Suggestion::new("down")));
        cluster.with(|cluster| cluster.detach()).await;
    } else {
        let down = paths.suggest(Suggestion::new("down"));
        say!("to stop the cluster, press Ctrl-C here or run `{down}` in another terminal");
        cancel.cancelled().await;
        cluster.stop().await?;
    }
    Ok(Exit::Success)
}

/// Stops another `labctl up` that holds this data directory, or fails unless `replace` is set.
async fn replace_processes(paths: &Paths, replace: bool) -> anyhow::Result<()> {
    match Lock::holder(&paths.data, UP_LOCK) {
        Some(pid) if !replace => {
            let message = format!("`labctl up` is already running here as process {pid}: {REPLACE_ADVICE}");
            Err(ClusterError::Setup(message).into())
        }
        _ => stop_processes(&paths.data).await.map(drop),
    }
}

/// Returns the addresses of the nodes once they respond. On failure, dropping the cluster stops any nodes that have started.
async fn start(
    cluster: &SharedCluster,
    system: &dyn System,
    experiment: &Experiment,
    quorum: Quorum,
    cancel: &CancellationToken,
) -> anyhow::Result<Endpoints> {
    let endpoints = cluster.up(cancel).await.map_err(|error| {
        if is_port_taken(&error) { anyhow::Error::new(error).context(PORT_TAKEN) } else { error.into() }
    })?;
    let clock = Clock::monotonic();
    let session = system.connect(&endpoints, experiment, quorum, clock)?;
    Starting { system, experiment, session: session.as_ref(), clock: &clock, cluster, cancel }.ready().await?;
    cluster.with(|cluster| cluster.start_epoch()).await?;
    // A restart may have changed them.
    Ok(cluster.up(cancel).await?)
}

const PORT_TAKEN: &str =
    "a port is in use; stop an earlier cluster with `labctl down`, or find the listener with `ss -ltnp`";

/// Whether a node or Docker reported a port conflict.
fn is_port_taken(error: &ClusterError) -> bool {
    if matches!(error, ClusterError::PortTaken { .. }) {
        return true;
    }
    let message = error.to_string().to_lowercase();
    ["address already in use", "address in use", "port is already allocated"]
        .iter()
        .any(|fragment| message.contains(fragment))
}

fn announce(system: &dyn System, endpoints: &Endpoints) {
    let followers: Vec<String> = endpoints.followers.iter().map(|address| system.url(address)).collect();
    say!("leader     {}", system.url(&endpoints.leader));
    say!("followers  {}", followers.join(" "));
    for (index, example) in system.examples(endpoints).iter().enumerate() {
        verbatim(format_args!("{:<10} {example}", if index == 0 { "try" } else { "" }));
    }
}

/// Stops the cluster started by `labctl up`, and cleans up after killed runs.
pub(super) async fn down(paths: &Paths) -> anyhow::Result<Exit> {
    let mut found = stop_processes(&paths.data).await?;
    let removed = remove_containers().await;
    // This also removes the images of a killed class, which requires that their containers are gone.
    let ended = spawn_blocking(nodes::end_processes).await.context("ending processes")?;
    ended.iter().for_each(|done| say!("{done}"));
    let (projects, has_looked) = removed?;
    found += ended.len() + projects;
    if let Some(pid) = DataFolder::holder(&paths.data) {
        say!(
            "a run is in progress as process {pid}, and `labctl down` leaves it alone; to stop it, press Ctrl-C in its \
             terminal, after `fg` if you suspended it with Ctrl-Z"
        );
    } else if found == 0 && has_looked {
        say!("no cluster is running");
    }
    Ok(Exit::Success)
}

/// Returns the number of clusters found, and whether every backend could be searched.
async fn remove_containers() -> anyhow::Result<(usize, bool)> {
    let mut found = 0;
    let mut has_looked = true;
    for (_, kind) in BACKENDS {
        let remove = move || kind.remove_all(&|text| note!("{text}"), &CancellationToken::new());
        let CleanupReport { removed, left_alone, not_looked } =
            spawn_blocking(remove).await.context("removing leftover resources")??;
        removed.iter().for_each(|name| say!("removed {name}"));
        left_alone.iter().for_each(|project| note!("did not remove {project}"));
        not_looked.iter().for_each(|why| note!("{why}"));
        found += removed.len() + left_alone.len();
        has_looked &= not_looked.is_none();
    }
    Ok((found, has_looked))
}

/// Sends SIGTERM to the `labctl up` that holds this directory, and waits for it to exit.
async fn stop_processes(data: &Path) -> anyhow::Result<usize> {
    let Some(pid) = Lock::holder(data, UP_LOCK) else {
        return Ok(0);
    };
    let process =
        i32::try_from(pid).ok().and_then(Pid::from_raw).context("the lock file contains no valid process ID")?;
    kill_process(process, Signal::TERM).with_context(|| format!("cannot stop labctl up, process {pid}"))?;
    let deadline = Instant::now() + DOWN_LIMIT;
    while Lock::holder(data, UP_LOCK).is_some() {
        if Instant::now() > deadline {
            bail!("labctl up, process {pid}, did not end within {} s", DOWN_LIMIT.as_secs());
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    say!("stopped labctl up, process {pid}");
    Ok(1)
}
