//! The effects of injected faults on writes, replication messages and the final state.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::consistency::{Cause, CellState, Counts, FollowerConsistency, RunConsistency};
use crate::evidence::Need;
use crate::loss::failover::LeaderLoss;
use crate::statistics::descriptive::Sample;
use labctl_core::collections::CollectBTree as _;
use labctl_core::data::{FaultEvent, FaultRow, ReplicationOutcome, ReplicationRow, RunData, WriteOutcome, WriteRow};
use labctl_core::model::{Micros, NodeId, WriteId};

#[cfg(test)]
mod tests;

/// The effects of one run's faults.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FaultFigures {
    /// W.
    pub quorum: u32,
    /// The faults, in order of start time.
    #[serde(rename = "spells")]
    pub periods: Vec<FaultPeriod>,
    /// The number of writes in flight during at least one fault.
    pub met: u64,
    /// The number of affected writes that were not acknowledged.
    pub missed: u64,
    /// The final state of each follower that recovered from a fault.
    pub returned: Vec<RecoveredFollower>,
    /// The writes lost with the leader. `None` if the leader did not fail or the system has no trace.
    pub leader_loss: Option<LeaderLoss>,
}

/// One fault, from its beginning to its end.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Spell"))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FaultPeriod {
    /// The affected node.
    pub node: NodeId,
    /// Its kind: `kill`, `stop`, `pause`, `partition`, `slow` or another.
    pub kind: FaultEvent,
    /// The signal sent, the peers that the node was partitioned from, or the delay added.
    pub detail: Option<String>,
    /// When the injection began, in milliseconds since the start of the run.
    pub begun_ms: f64,
    /// When the node recovered. Absent for a permanent fault.
    pub ended_ms: Option<f64>,
    /// The writes in flight during the fault.
    pub writes: AffectedWrites,
    /// Replication messages to the node that were lost during the fault, including those never sent. Absent if the
    /// leader's trace is missing.
    pub lost_copies: Option<LostCopies>,
}

/// The outcomes of the writes in flight during a fault.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Met"))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct AffectedWrites {
    /// Writes that reached their quorum.
    pub ok: u64,
    /// Writes that did not reach their quorum.
    pub failed: u64,
    /// Writes without a response.
    pub unknown: u64,
    /// The time to failure, measured from the start of the fault or of the write, whichever was later.
    pub failed_after: Option<Spread>,
    /// The time to failure, measured from sending the message whose loss made the quorum unreachable. A refused message
    /// fails immediately, while a dropped one fails at the replication timeout.
    pub failed_after_sent: Option<Spread>,
    /// Like `failed_after`, for writes without a response.
    pub unknown_after: Option<Spread>,
}

/// The minimum, median and maximum of a set of times, in milliseconds.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Spread {
    pub min_ms: f64,
    pub median_ms: f64,
    pub max_ms: f64,
}

/// Lost replication messages, by the outcome that the leader recorded.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
pub struct LostCopies {
    /// Messages that failed immediately.
    pub failed: u64,
    /// Messages that got no response before the replication timeout.
    pub timeout: u64,
}

/// A follower that recovered from a fault.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Returned"))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RecoveredFollower {
    pub follower: NodeId,
    /// The follower's final values compared with the leader's. Absent if either node was unreachable or replication had
    /// not finished.
    pub pairs: Option<Counts>,
    /// Keys that were never repaired: they are missing, or their newest write was lost or erased.
    pub missed: u64,
    /// Keys that differ because writes arrived out of order, which can also happen without faults.
    pub overtaken: u64,
    /// Whether the follower recovered all missed writes. Absent if its final state or the cause of a mismatch is
    /// unknown.
    pub caught_up: Option<bool>,
}

impl FaultFigures {
    /// Returns `None` if no faults were injected.
    pub fn of(run: &RunData, consistency: &RunConsistency) -> Option<Self> {
        let periods = fault_spans(run);
        let met: Vec<&WriteRow> =
            run.writes.iter().filter(|row| periods.iter().any(|span| span.affects(row))).collect();
        let death = periods.iter().find(|span| span.row.node.is_leader() && span.row.kind.ends_the_node());
        let death = death.filter(|_| Need::Trace.is_met(run));
        let has_recovered = |node: NodeId| periods.iter().any(|span| span.row.node == node && span.ended_us.is_some());
        let returned = consistency.settled.followers.iter().filter(|follower| has_recovered(follower.follower));
        (!periods.is_empty()).then(|| Self {
            quorum: run.manifest.quorum.get(),
            met: met.len() as u64,
            missed: met.iter().filter(|row| row.outcome != WriteOutcome::Ok).count() as u64,
            returned: returned.map(|follower| RecoveredFollower::new(run, follower, consistency)).collect(),
            leader_loss: death.map(|death| LeaderLoss::new(run, death.row.begun_us)),
            periods: periods.iter().map(|span| FaultPeriod::new(run, span)).collect(),
        })
    }
}

/// Returns a predicate that selects the writes not affected by any fault.
pub(crate) fn undisturbed(run: &RunData) -> impl Fn(&WriteRow) -> bool {
    let periods = fault_spans(run);
    move |row| !periods.iter().any(|span| span.affects(row))
}

/// A fault's injection event and the time of its recovery.
pub(crate) struct Span<'a> {
    pub(crate) row: &'a FaultRow,
    ended_us: Option<Micros>,
}

impl Span<'_> {
    /// Whether the closed interval overlaps the fault.
    fn overlaps(&self, from_us: Micros, to_us: Micros) -> bool {
        to_us >= self.row.begun_us && self.ended_us.is_none_or(|ended_us| from_us <= ended_us)
    }

    /// Whether a write was in flight during the fault. An acknowledged write that only touches the fault's boundary
    /// does not count: in virtual time, a response can trigger a fault in the same microsecond.
    pub(crate) fn affects(&self, row: &WriteRow) -> bool {
        let only_touches = row.end() == self.row.begun_us || Some(row.start_us) == self.ended_us;
        self.overlaps(row.start_us, row.end()) && !(row.outcome == WriteOutcome::Ok && only_touches)
    }
}

/// Pairs each fault with the next matching recovery event on the same node.
pub(crate) fn fault_spans(run: &RunData) -> Vec<Span<'_>> {
    let rows = &run.faults;
    let end = |after: usize, node: NodeId, kind| {
        rows.iter().skip(after + 1).find(|row| row.node == node && row.kind == kind).map(|row| row.ended_us)
    };
    let begun = rows.iter().enumerate().filter_map(|(index, row)| Some((index, row, row.kind.ended_by()?)));
    begun.map(|(index, row, kind)| Span { row, ended_us: end(index, row.node, kind) }).collect()
}

impl RecoveredFollower {
    fn new(run: &RunData, follower: &FollowerConsistency, consistency: &RunConsistency) -> Self {
        let is_known = run.manifest.settled && consistency.settled.has_leader();
        let pairs = follower.counts.filter(|_| is_known);
        let own = consistency.settled.differing().filter(|cell| pairs.is_some() && cell.follower == follower.follower);
        let (mut missed, mut overtaken, mut unexplained) = (0, 0, 0);
        for cell in own {
            match (cell.state, cell.cause) {
                // Reordering cannot cause a missing key.
                (CellState::Missing, _) | (_, Some(Cause::Lost { .. } | Cause::Erased { .. })) => missed += 1,
                (_, Some(Cause::Overtaken { .. })) => overtaken += 1,
                (_, Some(Cause::Lagging { .. } | Cause::Unknown) | None) => unexplained += 1,
            }
        }
        let caught_up = match (pairs, missed, unexplained) {
            (None, ..) | (_, 0, 1..) => None,
            (_, missed, _) => Some(missed == 0),
        };
        Self { follower: follower.follower, pairs, missed, overtaken, caught_up }
    }
}

impl FaultPeriod {
    fn new(run: &RunData, span: &Span<'_>) -> Self {
        Self {
            node: span.row.node,
            kind: span.row.kind,
            detail: span.row.detail.clone(),
            begun_ms: span.row.begun_us.as_ms(),
            ended_ms: span.ended_us.map(Micros::as_ms),
            writes: AffectedWrites::new(run, span),
            lost_copies: (!run.replication.is_empty()).then(|| LostCopies::new(run, span)),
        }
    }
}

impl AffectedWrites {
    fn new(run: &RunData, span: &Span<'_>) -> Self {
        let met: Vec<&WriteRow> = run.writes.iter().filter(|row| span.affects(row)).collect();
        let with = |outcome| met.iter().filter(move |row| row.outcome == outcome);
        let after = |outcome| {
            let times = with(outcome).map(|row| row.end() - row.start_us.max(span.row.begun_us));
            Spread::new(&times.collect::<Sample>())
        };
        Self {
            ok: with(WriteOutcome::Ok).count() as u64,
            failed: with(WriteOutcome::Failed).count() as u64,
            unknown: with(WriteOutcome::Unknown).count() as u64,
            failed_after: after(WriteOutcome::Failed),
            failed_after_sent: Spread::new(&failed_after_sent(run, with(WriteOutcome::Failed))),
            unknown_after: after(WriteOutcome::Unknown),
        }
    }
}

/// For each failed write, the time from sending the (N - W + 1)-th lost message to the failure. That message made the
/// quorum unreachable.
fn failed_after_sent<'a>(run: &RunData, failed: impl Iterator<Item = &'a &'a WriteRow>) -> Sample {
    let mut sent: BTreeMap<WriteId, Vec<Option<Micros>>> = BTreeMap::new();
    let is_lost =
        |row: &ReplicationRow| matches!(row.outcome, ReplicationOutcome::Failed | ReplicationOutcome::Timeout);
    for row in run.replication.iter().filter(is_lost) {
        sent.entry(row.write).or_default().push(row.sent_us);
    }
    let (followers, quorum) = (run.manifest.config.followers.get(), run.manifest.quorum.get());
    let spare = followers.checked_sub(quorum);
    let after = |row: &WriteRow| {
        // A message whose delay exceeded the timeout was never sent and has no send time.
        let mut send_times: Vec<Micros> = sent.get(&row.write)?.iter().copied().collect::<Option<_>>()?;
        send_times.sort_unstable();
        Some(row.end() - *send_times.get(spare? as usize)?)
    };
    failed.filter_map(|row| after(row)).collect()
}

impl Spread {
    fn new(sample: &Sample) -> Option<Self> {
        Some(Self { min_ms: sample.min_ms()?, median_ms: sample.quantile_ms(0.5)?, max_ms: sample.max_ms()? })
    }
}

impl LostCopies {
    /// Counts the lost messages in transit to the node during the fault. A leader fault affects the messages to all
    /// followers.
    fn new(run: &RunData, span: &Span<'_>) -> Self {
        let started: BTreeMap<WriteId, Micros> = run.writes.iter().map(|row| (row.write, row.start_us)).collect_btree();
        let limit_us = run.manifest.config.network.replication_timeout_s.span();
        let affects = |row: &ReplicationRow| {
            let begun_us = started.get(&row.write).copied().unwrap_or_default();
            (span.row.node.is_leader() || span.row.node == row.follower)
                && span.overlaps(row.sent_us.unwrap_or(begun_us), begun_us + limit_us)
        };
        let count =
            |outcome| run.replication.iter().filter(affects).filter(|row| row.outcome == outcome).count() as u64;
        Self { failed: count(ReplicationOutcome::Failed), timeout: count(ReplicationOutcome::Timeout) }
    }
}

/// Describes the fault events that were skipped because the workload ended first, e.g. "kill f1 at 60s". They are in
/// configuration order.
pub fn faults_left_out(run: &RunData) -> Vec<String> {
    let mut rows: Vec<(NodeId, FaultEvent)> = run.faults.iter().map(|row| (row.node, row.kind)).collect();
    let mut was_done = |node: NodeId, kind: FaultEvent| {
        let index = rows.iter().position(|row| *row == (node, kind));
        index.map(|index| rows.remove(index)).is_some()
    };
    let mut skipped = Vec::new();
    for fault in &run.manifest.config.faults {
        let (begin, end) = (fault.beginning().event, fault.ending().event);
        let has_begun = was_done(fault.node, begin);
        if !has_begun {
            skipped.push(format!("{begin} {} at {}", fault.node, fault.at));
        }
        if let Some(until) = fault.until
            && !(has_begun && was_done(fault.node, end))
        {
            skipped.push(format!("{end} {} at {until}", fault.node));
        }
    }
    skipped
}
