//! A running cluster as the checks see it, and the steps that they share.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use labctl_core::config::{Experiment, Network};
use labctl_core::model::{NodeAction, NodeId, Quorum, WriteId, WriteOutcome, named_stream};
use labctl_run::machine::CpuTicks;
use labctl_run::systems::{Clock, LOSS_BOUND, PlannedWrite, ProbeStep, Session};
use labctl_run::visibility::{Goal, Patience, Shown, Sought, shows, until_shown};
use labctl_text::list;
use rand::RngExt as _;

use crate::finding::{Checked, Finding};
use crate::mapping::is_append_log;
use crate::step_status::StepStatus;

pub(crate) const MUST_SUCCEED: &str = "a write must succeed while all nodes are running";
/// Time allowed for a write to reach the followers, in addition to the longest network delay.
const ARRIVAL_MARGIN: Duration = Duration::from_secs(5);
/// A leader that completes no write for this long has stopped working. The bound exceeds the common pause of one minute.
pub(crate) const RECOVERY_BOUND: Duration = Duration::from_secs(65);
/// Allows for the scheduling of the nodes, beyond their delay and their usual latency.
pub(crate) const SCHEDULING_MARGIN: Duration = Duration::from_millis(400);
pub(crate) const POLL: Duration = Duration::from_millis(50);
/// Limits reads whose result only selects a hint.
const DIAGNOSIS_TIMEOUT: Duration = Duration::from_secs(2);
/// The number of times that a write that must succeed may be sent.
const MAX_TRIES: usize = 6;
/// A node may ignore the configured timeouts, and have one as short as this.
const SHORTEST_OWN_TIMEOUT: Duration = Duration::from_secs(1);
/// Failures are isolated until they outnumber the successes by this many.
pub(crate) const DECISIVE_LEAD: usize = 3;

/// An end of the list of followers. A leader that treats one follower specially picks the first or the last.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum End {
    First,
    Last,
}

/// Injects faults into nodes and undoes them.
#[async_trait]
pub trait NodeControl: Sync {
    /// Applies `act` to a node. A resumed or restarted node responds by the time this returns.
    async fn apply(&self, node: NodeId, act: NodeAction) -> Result<(), String>;

    /// Pauses or resumes several nodes.
    async fn apply_all(&self, nodes: &[NodeId], act: NodeAction) -> Result<(), String> {
        for node in nodes {
            self.apply(*node, act).await?;
        }
        Ok(())
    }

    /// Whether the leader has exited by itself. Noticing an exit can take a second, for which `may_wait` allows.
    async fn has_leader_exited(&self, _may_wait: bool) -> bool {
        false
    }
}

/// A running cluster at one W, real or simulated.
pub struct TestCluster<'a> {
    pub(crate) session: &'a dyn Session,
    pub(crate) experiment: &'a Experiment,
    pub(crate) quorum: Quorum,
    pub(crate) power: &'a dyn NodeControl,
    /// All waiting uses this clock, so that the checks also run in virtual time.
    pub(crate) clock: Clock,
    /// Whether a follower may acknowledge a write before the write is visible to reads.
    pub(crate) acks_unseen: bool,
    /// Determines the keys and values, so that a node can neither hard-code them nor find them in its files.
    pub(crate) nonce: u64,
    /// Whether a failure can decide the verdict. Otherwise it only leads to another attempt, so long waits end early.
    pub(crate) is_decisive: bool,
    /// `None` in virtual time.
    pub(crate) status: Option<&'a StepStatus>,
    /// The machine's CPU time at the start of the step. `None` in virtual time.
    pub(crate) cpu_at_start: Option<CpuTicks>,
    /// The number of writes generated so far.
    pub(crate) written: AtomicU64,
    /// Whether any follower has returned a written value.
    pub(crate) has_shown: AtomicBool,
    /// When a write last succeeded, or a follower last gained an awaited write.
    pub(crate) last_progress_us: AtomicU64,
}

impl<'a> TestCluster<'a> {
    /// A cluster whose nodes have no data from an earlier start.
    pub fn new(
        session: &'a dyn Session,
        experiment: &'a Experiment,
        quorum: Quorum,
        power: &'a dyn NodeControl,
        clock: Clock,
    ) -> Self {
        Self {
            session,
            experiment,
            quorum,
            power,
            clock,
            acks_unseen: false,
            nonce: experiment.seed,
            is_decisive: true,
            status: None,
            cpu_at_start: None,
            written: AtomicU64::new(0),
            has_shown: AtomicBool::new(false),
            last_progress_us: AtomicU64::new(clock.now_us()),
        }
    }

    pub(crate) fn record_progress(&self) {
        self.last_progress_us.store(self.clock.now_us(), Ordering::Relaxed);
    }

    /// The result of a step that has reached its time limit.
    pub(crate) fn out_of_time(&self, limit: Duration) -> Finding {
        let got = format!("the check did not finish in {} s", limit.as_secs());
        if self.now() < Duration::from_micros(self.last_progress_us.load(Ordering::Relaxed)) + RECOVERY_BOUND {
            return Finding::NotJudged(format!("{got}, although the nodes were making progress"));
        }
        Finding::suspected(format!("requests at W = {}", self.quorum), got, "nodes must respond to requests")
    }

    /// Whether the machine has had no idle CPU since the start of the step.
    pub(crate) fn is_saturated(&self) -> bool {
        self.cpu_at_start.is_some_and(CpuTicks::is_saturated_since)
    }

    /// The hint for writes that were too slow, which a lack of CPU time can cause as well.
    pub(crate) fn cause_of_slowness(&self, cause: &str) -> String {
        if self.is_saturated() {
            format!("every CPU was busy, so repeat the check on an idle machine; if it fails there too, {cause}")
        } else {
            cause.to_owned()
        }
    }

    pub(crate) fn now(&self) -> Duration {
        Duration::from_micros(self.clock.now_us())
    }

    pub(crate) fn followers(&self) -> Vec<NodeId> {
        NodeId::followers(self.experiment.followers).collect()
    }

    pub(crate) fn followers_at(&self, end: End, count: usize) -> Vec<NodeId> {
        let followers = self.followers();
        let skipped = if end == End::First { 0 } else { followers.len().saturating_sub(count) };
        followers.into_iter().skip(skipped).take(count).collect()
    }

    /// The number of followers that a write can do without.
    pub(crate) fn spare_followers(&self) -> usize {
        self.followers().len().saturating_sub(self.required_acks())
    }

    pub(crate) fn needs_all_followers(&self) -> bool {
        self.spare_followers() == 0
    }

    pub(crate) fn is_append_log(&self) -> bool {
        is_append_log(&self.experiment.system)
    }

    /// Ends a check that is about keys if the system has none.
    pub(crate) fn require_keys(&self) -> Checked {
        if self.is_append_log() { Err(Finding::DoesNotApply("a log has no keys".into())) } else { Ok(()) }
    }

    pub(crate) fn required_acks(&self) -> usize {
        self.quorum.get() as usize
    }

    pub(crate) fn longest_delay(&self) -> Duration {
        self.experiment.network.longest_delay(self.experiment.followers.get())
    }

    /// Generates a write with a new key and a random value.
    pub(crate) fn new_write(&self) -> PlannedWrite {
        let number = self.written.fetch_add(1, Ordering::Relaxed);
        let mut rng = named_stream(self.nonce, &format!("conformance: write {number}"));
        let (key, value): (u64, u64) = (rng.random(), rng.random());
        PlannedWrite { id: WriteId::new(number), key: format!("c{key:x}").into(), value: format!("v{value:x}") }
    }

    /// Sends a write that must succeed, and returns its latency. A failed write is repeated, because only `not-late` is
    /// about writes that sometimes fail.
    pub(crate) async fn write(&self, write: &PlannedWrite) -> Checked<Duration> {
        let mut hangs = 0;
        let mut tries = 0;
        let mut quickest_failure = Duration::MAX;
        loop {
            let start = self.now();
            let finding = match self.write_once(write).await {
                Ok(latency) => return Ok(latency),
                Err(finding) => finding,
            };
            let latency = self.now() - start;
            quickest_failure = quickest_failure.min(latency);
            tries += 1;
            // Further tries would only add to the backlog of a leader that is not replicating.
            hangs += usize::from(self.may_have_timed_out(latency) && !self.is_on_a_follower(write).await);
            if hangs == 2 || tries == MAX_TRIES {
                return Err(self.excuse_timeout(finding, write, quickest_failure).await);
            }
        }
    }

    /// Blames the machine if it is saturated, and a write that failed after `latency` was replicated, but not in time.
    pub(crate) async fn excuse_timeout(&self, finding: Finding, write: &PlannedWrite, latency: Duration) -> Finding {
        let has_timed_out = self.may_have_timed_out(latency) && latency > self.longest_delay() * 3 / 2;
        if has_timed_out && self.is_saturated() && self.is_on_a_follower(write).await {
            finding.under_overload()
        } else {
            finding
        }
    }

    /// Whether a write that failed after `latency` can have met a timeout, which load may cause.
    pub(crate) fn may_have_timed_out(&self, latency: Duration) -> bool {
        let Network { replication_timeout_s, global_request_timeout_s, .. } = &self.experiment.network;
        let timeout = replication_timeout_s.duration().min(global_request_timeout_s.duration());
        latency >= timeout.min(SHORTEST_OWN_TIMEOUT) * 9 / 10
    }

    pub(crate) async fn write_once(&self, write: &PlannedWrite) -> Checked<Duration> {
        let start = self.now();
        let response = self.session.write(write).await;
        if response.outcome == WriteOutcome::Ok {
            self.record_progress();
            return Ok(self.now() - start);
        }
        let got = response.error.unwrap_or_else(|| "an error".to_owned());
        // Feedback groups failures by their rule, so the rule must not mention W.
        Err(Finding::suspected(self.describe(write), got, MUST_SUCCEED))
    }

    /// Generates and sends a write that must succeed.
    pub(crate) async fn write_new_key(&self) -> Checked<PlannedWrite> {
        let write = self.new_write();
        self.write(&write).await.map(|_| write)
    }

    /// Shows that writes succeed at this W before a check does anything else. Returns the write and its latency.
    pub(crate) async fn control_write(&self) -> Checked<(PlannedWrite, Duration)> {
        let (write, followers) = (self.new_write(), self.followers());
        let finding = match self.write(&write).await {
            Ok(latency) => return Ok((write, latency)),
            Err(finding) => finding.in_preparation(),
        };
        Err(match self.missing_for_hint(&followers, &write).await {
            None => finding,
            Some(missing) if missing.is_empty() => finding.hint(
                "every follower stored the write, so the leader requires more than W acknowledgements, does not count \
                 every response, or gives up too soon",
            ),
            Some(missing) if missing == followers => {
                finding.hint("the leader rejects this W, or requires more than W acknowledgements")
            }
            Some(missing) => finding.hint(&format!(
                "the write was not stored on {}: the leader skips followers, has a wrong address, or gives up too soon",
                list(&missing)
            )),
        })
    }

    /// Whether the mapping defines a read request.
    pub(crate) async fn has_read_request(&self, key: &str) -> bool {
        self.session.explain(ProbeStep::Read(NodeId::Leader, key)).await.is_some()
    }

    pub(crate) async fn shows(&self, node: NodeId, write: &PlannedWrite) -> Shown {
        match shows(self.session, node, Sought::value_of(write)).await {
            // Only the checks of the leader's read request fail if it is broken.
            Shown::No if node.is_leader() => {
                self.session.dump(node).await.is_ok_and(|dump| dump.has(&write.key, &write.value)).into()
            }
            answer => {
                self.has_shown.fetch_or(answer.is_yes() && !node.is_leader(), Ordering::Relaxed);
                answer
            }
        }
    }

    /// Whether a node returns the written value at once. A failed read counts against the node.
    pub(crate) async fn holds(&self, node: NodeId, write: &PlannedWrite) -> Checked<bool> {
        self.judge_answer(node, write, self.shows(node, write).await)
    }

    /// Whether the node has the write. Call this only with the last answer of a wait.
    pub(crate) fn judge_answer(&self, node: NodeId, write: &PlannedWrite, answer: Shown) -> Checked<bool> {
        match answer {
            Shown::Yes => Ok(true),
            Shown::No => Ok(false),
            Shown::Failed(error) => {
                let rule = "every node must return its data, by a read or a dump";
                Err(Finding::suspected(self.describe_read(node, write), error.to_string(), rule))
            }
            Shown::NoRequest => {
                Err(Finding::NotJudged(format!("the mapping defines neither a read nor a dump for {node}")))
            }
        }
    }

    /// Reads `nodes` concurrently, and returns those that lack the write.
    pub(crate) async fn missing_from(&self, nodes: &[NodeId], write: &PlannedWrite) -> Checked<Vec<NodeId>> {
        self.await_arrival(nodes, write, Duration::ZERO).await
    }

    /// Like [`Self::missing_from`], but `None` if the followers do not respond promptly.
    pub(crate) async fn missing_for_hint(&self, followers: &[NodeId], write: &PlannedWrite) -> Option<Vec<NodeId>> {
        self.clock.timeout(DIAGNOSIS_TIMEOUT, self.missing_from(followers, write)).await.ok()?.ok()
    }

    pub(crate) async fn is_on_a_follower(&self, write: &PlannedWrite) -> bool {
        let followers = self.followers();
        self.missing_for_hint(&followers, write).await.is_some_and(|missing| missing != followers)
    }

    /// The time by which every write sent so far should have reached all followers.
    pub(crate) fn arrival_deadline(&self) -> Duration {
        self.now() + self.longest_delay() + ARRIVAL_MARGIN
    }

    /// The time after which a follower that lacks a write sent so far has lost it.
    pub(crate) fn loss_deadline(&self) -> Duration {
        if self.is_decisive { self.arrival_deadline().max(self.now() + LOSS_BOUND) } else { self.arrival_deadline() }
    }

    /// Repeats a question until every node says yes, or until `deadline`.
    pub(crate) async fn until_shown<F: Future<Output = Shown>>(
        &self,
        nodes: &[NodeId],
        deadline: Duration,
        ask: impl Fn(NodeId) -> F,
    ) -> BTreeMap<NodeId, Shown> {
        let patience = Patience { goal: Goal::All, limit: deadline.saturating_sub(self.now()), poll: POLL };
        until_shown(&self.clock, nodes.iter().copied(), patience, ask).await
    }

    /// Polls `nodes` until they have the write. Returns those that lack it in a read sent after `deadline`.
    pub(crate) async fn await_arrival(
        &self,
        nodes: &[NodeId],
        write: &PlannedWrite,
        deadline: Duration,
    ) -> Checked<Vec<NodeId>> {
        let mut missing = Vec::new();
        for (node, answer) in self.until_shown(nodes, deadline, |node| self.shows(node, write)).await {
            if !self.judge_answer(node, write, answer)? {
                missing.push(node);
            }
        }
        Ok(missing)
    }

    pub(crate) async fn apply(&self, nodes: &[NodeId], act: NodeAction) -> Checked {
        for node in nodes {
            self.power.apply(*node, act).await.map_err(Finding::NotJudged)?;
        }
        Ok(())
    }

    /// Killing has no effect if the start command only launches a server that runs elsewhere.
    pub(crate) async fn kill(&self, nodes: &[NodeId]) -> Checked {
        self.apply(nodes, NodeAction::Kill).await?;
        for node in nodes {
            if self.session.ready(*node).await.is_ok() {
                let why = format!("labctl cannot stop these nodes: {node} responds after being killed");
                return Err(Finding::NotJudged(why));
            }
        }
        Ok(())
    }

    /// Runs `step` with `nodes` paused, and resumes them whatever its result.
    pub(crate) async fn while_paused<T>(&self, nodes: &[NodeId], step: impl Future<Output = Checked<T>>) -> Checked<T> {
        self.power.apply_all(nodes, NodeAction::Freeze).await.map_err(Finding::NotJudged)?;
        let result = step.await.map_err(|finding| finding.in_state(&format!("with {} paused", list(nodes))));
        let resumed = self.power.apply_all(nodes, NodeAction::Thaw).await.map_err(Finding::NotJudged);
        result.and_then(|value| resumed.map(|()| value))
    }
}
