//! Generates the workload from a container in the nodes' network.
//!
//! `labctl run` (the caller) starts `labctl drive` (the driver) in that container, and the two processes exchange lines
//! of JSON. The driver reads the configuration of its run and then sends messages to the caller. The caller confirms
//! each request with an empty line, or aborts the run if the request fails. The driver exits when its input closes, so
//! it cannot outlive the caller.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};
use std::{mem, process, thread};

use anyhow::Context as _;
use futures_util::future::LocalBoxFuture;
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::local::{MeasuredRun, Measurement, RunNodes};
use crate::load::Progress;
use crate::machine;
use crate::nodes::{SharedCluster, check_nodes};
use crate::start::formation::Formation;
use labctl_clusters::network::{Proxies, ProxyError};
use labctl_clusters::{Cluster, ClusterError, RemoteDriver};
use labctl_core::config::Experiment;
use labctl_core::data::{ArrivalRow, ReplicationRow, WriteOutcome, WriteRow};
use labctl_core::model::{BackendFacts, Endpoints, NodeAction, NodeId, Packed, ProxyOrder, TimeSpan, ignore_poison};
use labctl_systems::{limits, system_of};

/// labctl's exit code for output that cannot be written.
const EXIT_OUTPUT_FAILED: i32 = 5;
/// How often the driver reports progress.
const HEARTBEAT: Duration = Duration::from_secs(1);
/// The driver is considered dead after this long without a message.
const SILENCE_LIMIT: Duration = Duration::from_mins(2);
/// The timeout for resolving the name of a container on another machine.
const NAME_LIMIT: Duration = Duration::from_secs(30);

/// A message from the driver. `MayMeasure`, `Check` and `Inject` are requests that the caller must confirm.
#[derive(Serialize, Deserialize)]
enum Message {
    MayMeasure,
    Check,
    Inject(NodeId, NodeAction),
    /// The writes completed since the previous progress message.
    Progress(Vec<(WriteOutcome, TimeSpan)>),
    Copy(ReplicationRow),
    Arrival(ArrivalRow),
    Done(Box<Measurement>),
    Failed {
        node: Option<String>,
        reason: String,
    },
}

/// Measures a run through a remote driver, and serves the driver's requests that need the Docker engine.
/// `on_write` receives the outcome and latency of each write.
pub(super) async fn measure(
    run: &MeasuredRun,
    driver: RemoteDriver,
    cluster: &SharedCluster,
    mut may_measure: LocalBoxFuture<'_, ()>,
    cancel: &CancellationToken,
    on_write: &dyn Fn(WriteOutcome, TimeSpan),
) -> anyhow::Result<Measurement> {
    let RemoteDriver { mut input, output, controls } = driver;
    let (sender, mut messages) = tokio::sync::mpsc::channel(1_024);
    thread::Builder::new().spawn(move || {
        BufReader::new(output).lines().map_while(Result::ok).try_for_each(|line| sender.blocking_send(line))
    })?;
    // The driver does not inherit labctl's environment.
    let experiment = run.experiment.resolved()?;
    let run = MeasuredRun { name: run.name.clone(), experiment, quorum: run.quorum, endpoints: run.endpoints.clone() };
    // If the driver has exited, the loop below reports the end of its output.
    let _ = writeln!(input, "{}", serde_json::to_string(&(&run, controls))?);
    let mut replication = Packed::default();
    let mut arrivals = Packed::default();
    let serve = async {
        loop {
            let line = tokio::time::timeout(SILENCE_LIMIT, messages.recv())
                .await
                .map_err(|_| driver_error("does not respond"))?;
            let line = line.ok_or_else(|| driver_error("exited before the run finished"))?;
            let message = serde_json::from_str(&line)
                .map_err(|error| driver_error(&format!("sent an invalid message: {error}")))?;
            let is_request = matches!(message, Message::MayMeasure | Message::Check | Message::Inject(..));
            match message {
                Message::MayMeasure => may_measure.as_mut().await,
                Message::Check => check_nodes(cluster, cancel).await.map_or(Ok(()), Err)?,
                Message::Inject(node, act) => {
                    let cancel = cancel.clone();
                    cluster.with(move |cluster| cluster.inject(node, &[act], &cancel)).await?;
                }
                Message::Progress(writes) => writes.into_iter().for_each(|(outcome, took)| on_write(outcome, took)),
                Message::Copy(row) => replication.push(row),
                Message::Arrival(row) => arrivals.push(row),
                Message::Done(mut done) => {
                    (done.recorded.replication, done.recorded.arrivals) = (replication, arrivals);
                    return Ok(*done);
                }
                Message::Failed { node: None, reason } => return Err(ClusterError::Setup(reason)),
                Message::Failed { node: Some(node), reason } => {
                    let log = cluster.with(|cluster| cluster.logs()).await.remove(&node).unwrap_or_default();
                    return Err(ClusterError::of_node(&node, reason, &log));
                }
            }
            if is_request {
                let _ = writeln!(input);
            }
        }
    };
    Ok(cancel.run_until_cancelled(serve).await.unwrap_or(Err(ClusterError::Interrupted))?)
}

fn driver_error(problem: &str) -> ClusterError {
    ClusterError::Setup(format!("the container that generates the workload {problem}"))
}

/// The driver's main function. It blocks until standard input closes, and then exits the process. `describe` formats an
/// error for the caller.
pub fn drive(describe: fn(&anyhow::Error) -> String, warn: fn(&str)) -> anyhow::Result<!> {
    let line = io::stdin()
        .lines()
        .next()
        .context("`labctl drive` is an internal command and received no input; use `labctl run` instead")??;
    let (run, controls): (MeasuredRun, BTreeMap<NodeId, String>) = serde_json::from_str(&line)?;
    let caller = Caller::listen();
    machine::raise_open_files();
    match measure_here(&run, &controls, &caller, warn) {
        Ok(mut done) => {
            let recorded = &mut done.recorded;
            recorded.exhausted =
                limits::met().map(|what| ("labctl".to_owned(), what.to_owned())).or(recorded.exhausted.take());
            send(recorded.replication.iter().map(Message::Copy).chain(recorded.arrivals.iter().map(Message::Arrival)));
            send([Message::Done(Box::new(done))]);
        }
        Err(error) => send([match error.downcast_ref() {
            Some(ClusterError::Node { node, reason, .. }) => {
                Message::Failed { node: Some(node.clone()), reason: reason.clone() }
            }
            _ => Message::Failed { node: None, reason: describe(&error) },
        }]),
    }
    loop {
        thread::park();
    }
}

fn measure_here(
    run: &MeasuredRun,
    controls: &BTreeMap<NodeId, String>,
    caller: &Arc<Caller>,
    warn: fn(&str),
) -> anyhow::Result<Measurement> {
    let mut proxies = Proxies::default();
    for (node, control) in controls {
        proxies.insert(*node, resolve(control)?);
    }
    let cluster = DrivenCluster { caller: Arc::clone(caller), proxies, endpoints: run.endpoints.clone() };
    let system = system_of(&Experiment { quorums: vec![run.quorum], ..run.experiment.clone() })?;
    let requester = Arc::clone(caller);
    let may_measure = async { drop(spawn_blocking(move || requester.request(Message::MayMeasure)).await) };
    let cluster = &SharedCluster::new(Box::new(cluster));
    let formation = &Formation::default();
    let nodes = RunNodes { system: system.as_ref(), cluster, formation, uses_own_files: false, schedule: None };
    run.measure(nodes, Box::pin(may_measure), &CancellationToken::new(), caller.as_ref(), warn)
}

fn resolve(address: &str) -> anyhow::Result<SocketAddr> {
    let begun = Instant::now();
    while begun.elapsed() < NAME_LIMIT {
        if let Some(found) = address.to_socket_addrs().into_iter().flatten().next() {
            return Ok(found);
        }
        thread::sleep(Duration::from_millis(100));
    }
    anyhow::bail!(
        "{address} does not resolve on the swarm's network; are ports 7946 and 4789 open between the machines?"
    )
}

fn send(messages: impl IntoIterator<Item = Message>) {
    let mut output = io::BufWriter::new(io::stdout().lock());
    let sent = messages.into_iter().try_for_each(|message| writeln!(output, "{}", serde_json::to_string(&message)?));
    if sent.and_then(|()| output.flush()).is_err() {
        process::exit(EXIT_OUTPUT_FAILED);
    }
}

/// The driver's connection to the labctl process that started it.
struct Caller {
    confirmations: Mutex<mpsc::Receiver<()>>,
    unreported: Mutex<Vec<(WriteOutcome, TimeSpan)>>,
}

impl Caller {
    fn listen() -> Arc<Self> {
        let (sender, confirmations) = mpsc::channel();
        thread::spawn(move || {
            let _ = io::stdin().lines().map_while(Result::ok).try_for_each(|_| sender.send(()));
            process::exit(0);
        });
        let caller = Arc::new(Self { confirmations: Mutex::new(confirmations), unreported: Mutex::default() });
        let reporter = Arc::clone(&caller);
        thread::spawn(move || {
            loop {
                thread::sleep(HEARTBEAT);
                let writes = mem::take(&mut *ignore_poison(reporter.unreported.lock()));
                send([Message::Progress(writes)]);
            }
        });
        caller
    }

    /// Blocks until the request is done.
    fn request(&self, request: Message) {
        let confirmations = ignore_poison(self.confirmations.lock());
        send([request]);
        let _ = confirmations.recv();
    }
}

impl Progress for Caller {
    fn write_done(&self, row: &WriteRow) {
        ignore_poison(self.unreported.lock()).push((row.outcome, row.latency_us));
    }

    fn settling(&self, _: u64) {}
}

/// The driver's view of the cluster. It controls the proxies directly and delegates everything else to the caller.
struct DrivenCluster {
    caller: Arc<Caller>,
    proxies: Proxies,
    endpoints: Endpoints,
}

impl DrivenCluster {
    fn perform(&mut self, node: NodeId, act: NodeAction) -> Result<(), ProxyError> {
        // A swarm takes seconds to kill a container. Hold the node's messages so that no message is delivered during
        // that time.
        if act == NodeAction::Kill {
            self.proxies.hold(node)?;
        }
        if matches!(
            act,
            NodeAction::Kill | NodeAction::Stop | NodeAction::Start | NodeAction::Freeze | NodeAction::Thaw
        ) {
            self.caller.request(Message::Inject(node, act));
        }
        match act {
            NodeAction::Kill | NodeAction::Stop => self.proxies.drop_held(node),
            NodeAction::Cut => self.proxies.order(node, ProxyOrder::Cut),
            NodeAction::Mute => self.proxies.order(node, ProxyOrder::Mute),
            NodeAction::Slow { added_ms } => self.proxies.order(node, ProxyOrder::Slow { added_ms }),
            NodeAction::Pass => self.proxies.order(node, ProxyOrder::Pass),
            // As with local processes, the load generator makes a node unreachable for clients by not contacting the
            // node.
            NodeAction::Start | NodeAction::Freeze | NodeAction::Thaw | NodeAction::Hide | NodeAction::Show => Ok(()),
        }
    }
}

fn proxy_error(error: ProxyError) -> ClusterError {
    ClusterError::of_node(&error.proxy, error.to_string(), b"")
}

impl Cluster for DrivenCluster {
    fn up(&mut self, _: &CancellationToken) -> Result<Endpoints, ClusterError> {
        Ok(self.endpoints.clone())
    }

    fn inject(&mut self, node: NodeId, acts: &[NodeAction], _: &CancellationToken) -> Result<Endpoints, ClusterError> {
        acts.iter().try_for_each(|act| self.perform(node, *act)).map_err(proxy_error)?;
        Ok(self.endpoints.clone())
    }

    fn start_epoch(&mut self) -> Result<(), ClusterError> {
        self.proxies.order_all(ProxyOrder::Epoch).map_err(proxy_error)
    }

    fn check(&mut self, _: &CancellationToken) -> Result<(), ClusterError> {
        self.caller.request(Message::Check);
        Ok(())
    }

    fn logs(&mut self) -> BTreeMap<String, Vec<u8>> {
        BTreeMap::new()
    }

    fn down(&mut self) -> Result<(), ClusterError> {
        Ok(())
    }

    fn facts(&self) -> BackendFacts {
        BackendFacts::named("drive")
    }
}
