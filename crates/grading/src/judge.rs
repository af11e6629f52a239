//! Starts the nodes of one system as often as the checks need it, and makes these.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::{Bench, Check, CheckReport, CheckVerdict, CheckedQuorum, NodePower};
use labctl_clusters::{ClusterError, ClusterSpec};
use labctl_core::config::{Experiment, ExperimentName, FaultAction, FaultEvent, MAX_SEED};
use labctl_core::model::{Act, NodeId, Quorum, QuorumControl, StopRequest};
use labctl_core::programs::shell_word;
use labctl_run::load::{Injector as _, await_ready};
use labctl_run::nodes::{FaultInjector, SharedCluster, choose_backend, end_of_a_node, explain};
use labctl_run::systems::{Clock, SessionError, System, system_of};

/// How often a check that fails is made in all, each time with new nodes and another seed.
const TRIES: usize = 3;
/// How long a check may take.
const CHECK_LIMIT: Duration = Duration::from_mins(2);

/// Another one each time.
pub fn drawn_seed() -> u64 {
    let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::from(since_1970.subsec_micros())
}

/// The command that judges a node again.
pub fn command(name: &str, folder: Option<&Path>) -> String {
    let folder = folder.map(|folder| format!(" --in {}", shell_word(&folder.to_string_lossy()))).unwrap_or_default();
    format!("labctl conformance {}{folder}", shell_word(name))
}

/// Starts the nodes of one experiment as often as the checks need it.
pub struct Judge<'a> {
    pub name: ExperimentName,
    pub experiment: Experiment,
    /// When to judge no further.
    pub deadline: Option<Instant>,
    pub notify: fn(&str),
    pub cancel: &'a CancellationToken,
}

impl Judge<'_> {
    /// Makes all checks, and those that fail again with new nodes and other seeds.
    pub async fn tried(&self, checks: &[&'static Check], seed: u64) -> anyhow::Result<Vec<CheckReport>> {
        let unmade = |check: &&'static Check| check.report(CheckVerdict::not_judged("time ran out"));
        let mut reports: Vec<CheckReport> = checks.iter().map(unmade).collect();
        for seed in (seed..).take(TRIES) {
            let again = |report: &CheckReport| {
                report.seeds.is_empty() || (report.is_required && !report.failed_seeds.is_empty())
            };
            let left: Vec<&'static Check> =
                checks.iter().zip(&reports).filter(|(_, report)| again(report)).map(|(check, _)| *check).collect();
            let levels: BTreeSet<CheckedQuorum> = left.iter().map(|check| check.at).collect();
            for at in levels {
                if self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                    break;
                }
                let group: Vec<&'static Check> = left.iter().copied().filter(|check| check.at == at).collect();
                for (check, (verdict, taken)) in group.iter().zip(self.judged(&group, at, seed % MAX_SEED).await?) {
                    let report = reports.iter_mut().find(|report| report.check == check.name);
                    report.into_iter().for_each(|report| report.add(seed % MAX_SEED, verdict.clone(), taken));
                }
            }
        }
        reports.iter_mut().for_each(CheckReport::settle);
        Ok(reports)
    }

    /// Starts nodes at one W, and makes these checks one after the other.
    async fn judged(
        &self,
        checks: &[&'static Check],
        at: CheckedQuorum,
        seed: u64,
    ) -> anyhow::Result<Vec<(CheckVerdict, Duration)>> {
        let all = |verdict: CheckVerdict| checks.iter().map(|_| (verdict.clone(), Duration::ZERO)).collect();
        let mut at = at;
        if system_of(&self.experiment).is_ok_and(|system| system.capabilities().quorum == QuorumControl::Majority) {
            if at >= CheckedQuorum::All {
                return Ok(all(CheckVerdict::does_not_apply("it always waits for a majority")));
            }
            // Of two followers: one may be dead.
            at = CheckedQuorum::One;
        }
        let Some(quorum) = at.of(self.experiment.followers.get()) else {
            return Ok(all(CheckVerdict::not_judged("the experiment has too few followers")));
        };
        let experiment = Experiment { quorums: vec![quorum], seed, ..self.experiment.at(quorum) };
        let system = match system_of(&experiment) {
            Ok(system) => system,
            Err(error) => return Ok(all(CheckVerdict::not_judged(error.to_string()))),
        };
        let nodes = system.nodes(&experiment, quorum);
        let own_delays = system.capabilities().own_delays;
        let spec = ClusterSpec::new(&self.name, &experiment, quorum, nodes, system.dialer(), own_delays);
        let backend = choose_backend(system.as_ref(), &experiment, &spec.nodes, None, self.notify, self.cancel).await?;
        (self.notify)(&format!("{} at W = {quorum}, backend {}", self.name, backend.name()));
        let cluster = SharedCluster::new(backend.cluster(spec)?);
        let judged = match self.on_cluster(checks, system.as_ref(), &experiment, quorum, &cluster).await {
            Err(error) => Err(explain(error, &cluster, self.cancel).await),
            judged => judged,
        };
        let down = cluster.with(|cluster| cluster.down()).await;
        let judged = match judged {
            Err(error) => all(of_start(error)?),
            Ok(judged) => judged,
        };
        down?;
        Ok(judged)
    }

    async fn on_cluster(
        &self,
        checks: &[&'static Check],
        system: &dyn System,
        experiment: &Experiment,
        quorum: Quorum,
        cluster: &SharedCluster,
    ) -> anyhow::Result<Vec<(CheckVerdict, Duration)>> {
        let endpoints = cluster.up(self.cancel).await?;
        let clock = Clock::monotonic();
        let session = system.connect(&endpoints, experiment, quorum, clock)?;
        tokio::select! {
            biased;
            () = self.cancel.cancelled() => return Err(ClusterError::Interrupted.into()),
            ready = await_ready(session.as_ref(), experiment.followers, &clock) => ready?,
            ended = end_of_a_node(cluster, self.cancel) => return Err(ended.into()),
        }
        cluster.with(|cluster| cluster.start_epoch()).await?;
        let nodes = system.nodes(experiment, quorum);
        let power = Power(FaultInjector {
            cluster: cluster.clone(),
            session: Arc::clone(&session),
            cancel: self.cancel.clone(),
            stop_signal: nodes.first().map_or_else(StopRequest::default, |node| node.lifecycle.stop).signal,
            restart: system.capabilities().restart,
        });
        let (written, has_shown) = (AtomicU64::new(0), AtomicBool::new(false));
        let bench = Bench {
            session: session.as_ref(),
            experiment,
            quorum,
            power: &power,
            clock,
            acks_unseen: system.capabilities().acks_unseen,
            seed: experiment.seed,
            written,
            has_shown,
        };
        let mut judged = Vec::new();
        for check in checks {
            let begun = Instant::now();
            let verdict = tokio::select! {
                biased;
                () = self.cancel.cancelled() => return Err(ClusterError::Interrupted.into()),
                verdict = timeout(CHECK_LIMIT, check.judge(&bench)) => verdict,
            };
            let late = |_| CheckVerdict::not_judged(format!("it did not end within {} s", CHECK_LIMIT.as_secs()));
            judged.push((verdict.unwrap_or_else(late), begun.elapsed()));
        }
        Ok(judged)
    }
}

/// What runtimes print where this machine lacks a package, and what labctl says of a node whose port is fixed.
const OF_THE_MACHINE: [&str; 6] = [
    "ModuleNotFoundError",
    "Cannot find module",
    "Cannot find package",
    "no required module provides package",
    "ddress already in use",
    ", but on ",
];

/// What is sent to nodes that do not even start.
pub const START: &str = "the start of all nodes";
/// Most characters of a line that a node has printed.
const MOST_OF_A_LINE: usize = 300;

/// What an error says of nodes that were to be judged. One of this machine or of labctl says nothing.
fn of_start(error: anyhow::Error) -> anyhow::Result<CheckVerdict> {
    if matches!(error.downcast_ref(), Some(ClusterError::Interrupted)) {
        return Err(error);
    }
    let text = format!("{error:#}");
    let lines: Vec<String> = text.lines().map(|line| line.chars().take(MOST_OF_A_LINE).collect()).collect();
    let is_of_the_machine = |line: &&String| OF_THE_MACHINE.iter().any(|sign| line.contains(sign));
    if let Some(line) = lines.iter().find(is_of_the_machine) {
        return Ok(CheckVerdict::not_judged(line.trim()));
    }
    let is_theirs = matches!(error.downcast_ref(), Some(ClusterError::Node { .. }))
        || error.downcast_ref::<SessionError>().is_some();
    let text = lines.join("\n");
    Ok(match is_theirs {
        true => CheckVerdict::fails(START, text, "nodes start, and then answer", None),
        false => CheckVerdict::not_judged(text),
    })
}

/// Breaks nodes as faults do.
struct Power(FaultInjector);

impl NodePower for Power {
    fn apply(&self, node: NodeId, act: Act) -> BoxFuture<'_, Result<(), String>> {
        let event = match act {
            Act::Kill => FaultEvent::Kill,
            Act::Freeze => FaultEvent::Pause,
            Act::Thaw => FaultEvent::Resume,
            _ => FaultEvent::Restart,
        };
        let action = FaultAction { node, event, detail: None, acts: vec![act] };
        async move { self.0.inject(&action).await.map_err(|error| error.to_string()) }.boxed()
    }
}
