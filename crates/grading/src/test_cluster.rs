//! A running cluster as the checks see it, and the steps that they share.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::{BoxFuture, try_join_all};
use labctl_core::config::{Experiment, Network};
use labctl_core::model::{NodeAction, NodeId, Quorum, WriteId, WriteOutcome, named_stream};
use labctl_run::systems::{Clock, PlannedWrite, ProbeStep, Session};
use labctl_text::{list, truncated};
use rand::RngExt as _;

use crate::finding::{Checked, Finding};
use crate::mapping::is_append_log;

pub(crate) const MUST_SUCCEED: &str = "a write must succeed while all nodes are running";
/// Time allowed for a write to reach the followers, in addition to the longest network delay.
const ARRIVAL_MARGIN: Duration = Duration::from_secs(5);
pub(crate) const ARRIVAL_POLL: Duration = Duration::from_millis(50);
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
pub trait NodeControl: Sync {
    /// Applies `act` to a node. A resumed or restarted node responds by the time this returns.
    fn apply(&self, node: NodeId, act: NodeAction) -> BoxFuture<'_, Result<(), String>>;

    /// Pauses or resumes several nodes.
    #[doc(hidden)]
    fn apply_all<'a>(&'a self, nodes: &'a [NodeId], act: NodeAction) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            for node in nodes {
                self.apply(*node, act).await?;
            }
            Ok(())
        })
    }
}

/// A running cluster at one W, real or simulated.
pub struct TestCluster<'a> {
    pub session: &'a dyn Session,
    pub experiment: &'a Experiment,
    pub quorum: Quorum,
    pub power: &'a dyn NodeControl,
    /// All waiting uses this clock, so that the checks also run in virtual time.
    pub clock: Clock,
    /// Whether a follower may acknowledge a write before the write is visible to reads.
    pub acks_unseen: bool,
    /// Keys and values are derived from the seed, so that a node cannot hard-code them.
    pub seed: u64,
    /// The number of writes generated so far.
    pub written: AtomicU64,
    /// Whether any follower has returned a written value.
    pub has_shown: AtomicBool,
}

impl TestCluster<'_> {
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
        let mut rng = named_stream(self.seed, &format!("conformance: write {number}"));
        let (key, value): (u64, u64) = (rng.random(), rng.random());
        PlannedWrite { id: WriteId::new(number), key: format!("c{key:x}").into(), value: format!("v{value:x}") }
    }

    /// Sends a write that must succeed, and returns its latency. A failed write is repeated, because only `not-late` is
    /// about writes that sometimes fail.
    pub(crate) async fn write(&self, write: &PlannedWrite) -> Checked<Duration> {
        let mut has_hung = false;
        for _ in 1..MAX_TRIES {
            let start = self.now();
            let result = self.write_once(write).await;
            if result.is_ok() {
                return result;
            }
            // Further tries would only add to the backlog of a leader that is not replicating.
            let hangs = self.may_have_timed_out(self.now() - start) && !self.is_on_a_follower(write).await;
            if hangs && has_hung {
                return result;
            }
            has_hung |= hangs;
        }
        self.write_once(write).await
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

    /// Sends a write that should fail. If it succeeds, returns the write and a description that quotes the response.
    /// The outcome of any other write is unknown only if there was no response.
    pub(crate) async fn try_write(&self) -> Result<(PlannedWrite, String), WriteOutcome> {
        let write = self.new_write();
        let Some(explained) = self.session.explain(ProbeStep::Write(&write)).await else {
            let outcome = self.session.write(&write).await.outcome;
            return if outcome == WriteOutcome::Ok { Ok((write, "success".to_owned())) } else { Err(outcome) };
        };
        if explained.status.is_none() && explained.answer.is_empty() {
            return Err(WriteOutcome::Unknown);
        }
        // An adapter's rejection is a valid response too, so the result must name the outcome `ok`.
        explained.result.ok().filter(|outcome| outcome.starts_with("ok")).ok_or(WriteOutcome::Failed)?;
        let status = explained.status.map(|status| format!("status {status}"));
        let response: Vec<String> =
            status.into_iter().chain([explained.answer]).filter(|part| !part.is_empty()).collect();
        Ok((write, format!("success ({})", response.join(": "))))
    }

    /// For example, `a write of c1 = v2 at W = 3`.
    pub(crate) fn describe(&self, write: &PlannedWrite) -> String {
        format!("a write of {} = {} at W = {}", write.key, abbreviate(&write.value), self.quorum)
    }

    /// Whether the mapping defines a read request.
    pub(crate) async fn has_read_request(&self, key: &str) -> bool {
        self.session.explain(ProbeStep::Read(NodeId::Leader, key)).await.is_some()
    }

    /// Whether a node returns the written value. A failed read counts against the node, unless the mapping defines no read.
    pub(crate) async fn holds(&self, node: NodeId, write: &PlannedWrite) -> Checked<bool> {
        match self.session.holds(node, write).await {
            // Only the checks of the leader's read request fail if it is broken.
            Ok(false) if node.is_leader() => Ok(self
                .session
                .dump(node)
                .await
                .is_ok_and(|dump| dump.store.get(write.key.as_str()) == Some(&write.value))),
            Ok(holds) => Ok(holds),
            Err(error) if self.session.can_dump(node) || self.has_read_request(&write.key).await => {
                let sent = format!("a read of {} from {node}", write.key);
                Err(Finding::suspected(sent, error.to_string(), "every node must return its data, by a read or a dump"))
            }
            Err(_) => Err(Finding::NotJudged(format!("the mapping defines neither a read nor a dump for {node}"))),
        }
    }

    /// Reads `nodes` concurrently, and returns those that lack the write.
    pub(crate) async fn missing_from(&self, nodes: &[NodeId], write: &PlannedWrite) -> Checked<Vec<NodeId>> {
        let holds = try_join_all(nodes.iter().map(|node| self.holds(*node, write))).await?;
        let is_on_a_follower = nodes.iter().zip(&holds).any(|(node, holds)| *holds && !node.is_leader());
        self.has_shown.fetch_or(is_on_a_follower, Ordering::Relaxed);
        Ok(nodes.iter().zip(holds).filter_map(|(node, holds)| (!holds).then_some(*node)).collect())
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

    /// Polls `nodes` until they have the write. Returns those that lack it in a read sent after `deadline`.
    pub(crate) async fn await_arrival(
        &self,
        nodes: &[NodeId],
        write: &PlannedWrite,
        deadline: Duration,
    ) -> Checked<Vec<NodeId>> {
        let mut missing = nodes.to_vec();
        loop {
            let is_last_poll = self.now() > deadline;
            missing = self.missing_from(&missing, write).await?;
            if missing.is_empty() || is_last_poll {
                return Ok(missing);
            }
            self.clock.sleep(ARRIVAL_POLL).await;
        }
    }

    pub(crate) async fn apply(&self, nodes: &[NodeId], act: NodeAction) -> Checked {
        for node in nodes {
            self.power.apply(*node, act).await.map_err(Finding::NotJudged)?;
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

/// Escapes and truncates a value for use in a message.
pub(crate) fn abbreviate(value: &str) -> String {
    const MAX_CHARS: usize = 40;
    let escaped = value.escape_debug().to_string();
    let shown = truncated(&escaped, MAX_CHARS);
    if shown == escaped { shown } else { format!("{shown} ({} bytes)", value.len()) }
}
