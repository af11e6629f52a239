//! The timeline of one write, from the client's request to its arrival at the last follower.

use std::cmp::Reverse;

use serde::Serialize;

use crate::copies::{Arrival, Copies, ReplicationHistory};
use labctl_core::data::{ArrivalRow, ReplicationOutcome, ReplicationRow, RunData, WriteOutcome, WriteRow};
use labctl_core::model::{Micros, NodeId, Version, WriteId};

/// The criterion for choosing an example write.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Exemplar {
    /// The acknowledged write with the median latency. With an even count, the lower median is used.
    Median,
    /// The slowest acknowledged write.
    Worst,
}

/// The timeline of one write. Times are milliseconds since the client's request.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "WriteLife"))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct WriteTimeline {
    /// W.
    pub quorum: u32,
    /// The reason that this write was chosen.
    pub exemplar: Exemplar,
    /// The write's index in the workload.
    pub write: WriteId,
    /// The key written.
    pub key: String,
    /// The version assigned by the leader, if known.
    pub version: Option<Version>,
    /// When the client received the response.
    pub latency_ms: f64,
    /// When the leader received the W-th acknowledgement, according to its trace. `None` at W = 0.
    pub quorum_ms: Option<f64>,
    /// The replication to each follower, in index order.
    pub followers: Vec<FollowerLeg>,
}

/// The replication of a write to one follower. Times are milliseconds since the client's request.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FollowerLeg {
    pub follower: NodeId,
    /// The injected delay that was drawn, in milliseconds.
    pub delay_ms: Option<f64>,
    /// When the leader sent it, after the delay.
    pub sent_ms: Option<f64>,
    /// When the write arrived, if the exact time is known.
    pub arrived_ms: Option<f64>,
    /// Whether the follower applied the write rather than keeping a newer one.
    pub applied: Option<bool>,
    /// When the leader received the acknowledgement.
    pub acked_ms: Option<f64>,
    /// The outcome of the replication, if it was traced.
    #[cfg_attr(feature = "schema", schemars(schema_with = "labctl_core::model::schema::maybe_outcome"))]
    pub outcome: Option<ReplicationOutcome>,
    /// 1 for the first follower to acknowledge, 2 for the second, and so on.
    pub ack_rank: Option<u32>,
    /// Whether its acknowledgement was one of the W that the client waited for.
    pub in_quorum: bool,
}

/// The timelines of a run's median and slowest acknowledged writes. A tie for slowest goes to the earliest write. Empty
/// if no write was acknowledged.
pub(crate) fn write_timelines(history: &ReplicationHistory<'_>) -> Vec<WriteTimeline> {
    let (run, copies) = (history.run, history.copies());
    let mut ok: Vec<&WriteRow> = run.writes.iter().filter(|row| row.outcome == WriteOutcome::Ok).collect();
    let worst = ok.iter().copied().min_by_key(|row| (Reverse(row.latency_us), row.write));
    let middle = ok.len().checked_sub(1).map(|last| last / 2);
    let median = middle.map(|middle| *ok.select_nth_unstable_by_key(middle, |row| (row.latency_us, row.write)).1);
    let exemplars = [(Exemplar::Median, median), (Exemplar::Worst, worst)];
    exemplars.into_iter().filter_map(|(exemplar, row)| Some(timeline(run, copies, exemplar, row?))).collect()
}

fn timeline(run: &RunData, copies: &Copies<'_>, exemplar: Exemplar, row: &WriteRow) -> WriteTimeline {
    let replications: Vec<ReplicationRow> =
        run.replication.matching(|leg| leg.write == row.write).map(|(_, leg)| leg).collect();
    let replicated = copies.writes.iter().find(|write| write.row.write == row.write);
    let version = replicated.and_then(|write| write.version);
    let arrivals: Vec<ArrivalRow> =
        run.arrivals.matching(|row| Some(row.version) == version).map(|(_, row)| row).collect();
    let quorum = run.manifest.quorum.get();
    let start_us = row.start_us;
    let mut acks_us: Vec<(Micros, NodeId)> =
        replications.iter().filter_map(|leg| Some((leg.acked_us?, leg.follower))).collect();
    acks_us.sort_unstable();
    let rank = |follower: NodeId| {
        let place = acks_us.iter().position(|(_, node)| *node == follower)?;
        u32::try_from(place + 1).ok()
    };
    let leg = |(index, follower): (usize, NodeId)| {
        let sent = replications.iter().find(|leg| leg.follower == follower);
        let arrival = replicated.and_then(|write| write.arrivals().nth(index)).unwrap_or(Arrival::NEVER);
        let exact_us = arrival.earliest_us.filter(|_| arrival.is_exact());
        let is_estimated = run.manifest.clocks.contains_key(&follower);
        let is_arrival = |row: &ArrivalRow| row.follower == follower && (is_estimated || Some(row.at_us) == exact_us);
        let traced = arrivals.iter().copied().find(is_arrival);
        let (arrived_us, applied) = (exact_us.or(traced.map(|row| row.at_us)), traced.map(|row| row.applied));
        let since_start = |at_us: Micros| (at_us - start_us).as_ms();
        let ack_rank = rank(follower);
        FollowerLeg {
            delay_ms: sent.map(|leg| leg.delay_us.as_ms()),
            sent_ms: sent.and_then(|leg| leg.sent_us).map(since_start),
            arrived_ms: arrived_us.map(since_start),
            applied,
            acked_ms: sent.and_then(|leg| leg.acked_us).map(since_start),
            outcome: sent.map(|leg| leg.outcome),
            ack_rank,
            in_quorum: ack_rank.is_some_and(|rank| rank <= quorum),
            follower,
        }
    };
    let quorum_us = quorum.checked_sub(1).and_then(|index| acks_us.get(index as usize)).map(|(at_us, _)| *at_us);
    WriteTimeline {
        quorum,
        exemplar,
        write: row.write,
        key: row.key.to_string(),
        version,
        latency_ms: row.latency_us.as_ms(),
        quorum_ms: quorum_us.map(|at_us| (at_us - start_us).as_ms()),
        followers: NodeId::followers(run.manifest.config.followers).enumerate().map(leg).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::RunBuilder;

    /// Three writes of 35, 25 and 45 ms that draw the same delays.
    fn run(quorum: u32) -> RunData {
        let delays = [50_000, 10_000, 40_000, 20_000, 30_000];
        let latencies = [35_000, 25_000, 45_000];
        (0..).zip(latencies).fold(RunBuilder::new(quorum), |run, (i, us)| run.write_with_delays(i, us, &delays)).build()
    }

    #[test]
    fn selects_the_median_and_the_slowest_write() {
        let timelines = write_timelines(&ReplicationHistory::of(&run(3)));
        let selected: Vec<_> =
            timelines.iter().map(|timeline| (timeline.exemplar, timeline.write.get(), timeline.latency_ms)).collect();
        assert_eq!(selected, [(Exemplar::Median, 0, 35.0), (Exemplar::Worst, 2, 45.0)]);
        assert_eq!(
            (timelines[1].key.as_str(), timelines[1].version, timelines[1].quorum),
            ("k2", Some(Version::new(3)), 3)
        );
    }

    #[test]
    fn acknowledgements_are_ranked_and_the_first_w_make_the_quorum() {
        let timeline = &write_timelines(&ReplicationHistory::of(&run(3)))[1];
        assert_eq!(timeline.quorum_ms, Some(30.0));
        let legs: Vec<_> = timeline.followers.iter().map(|leg| (leg.follower, leg.ack_rank, leg.in_quorum)).collect();
        let expected = [
            (NodeId::Follower(0), Some(5), false),
            (NodeId::Follower(1), Some(1), true),
            (NodeId::Follower(2), Some(4), false),
            (NodeId::Follower(3), Some(2), true),
            (NodeId::Follower(4), Some(3), true),
        ];
        assert_eq!(legs, expected);
        let f1 = &timeline.followers[0];
        assert_eq!(
            (f1.delay_ms, f1.sent_ms, f1.arrived_ms, f1.acked_ms),
            (Some(50.0), Some(50.0), Some(50.0), Some(50.0))
        );
        assert_eq!((f1.applied, f1.outcome), (Some(true), Some(ReplicationOutcome::Acked)));
    }

    #[test]
    fn quorum_zero_waits_for_no_follower() {
        let timeline = &write_timelines(&ReplicationHistory::of(&run(0)))[0];
        assert_eq!((timeline.quorum_ms, timeline.followers.iter().any(|leg| leg.in_quorum)), (None, false));
    }

    #[test]
    fn a_lost_copy_has_no_arrival_and_no_rank() {
        let mut run = run(1);
        run.arrivals.edit().retain(|row| row.follower != NodeId::Follower(3));
        for row in run.replication.edit().iter_mut().filter(|row| row.follower == NodeId::Follower(3)) {
            (row.acked_us, row.outcome) = (None, ReplicationOutcome::Timeout);
        }
        let leg = &write_timelines(&ReplicationHistory::of(&run))[0].followers[3];
        assert_eq!((leg.arrived_ms, leg.acked_ms, leg.ack_rank), (None, None, None));
        assert_eq!((leg.sent_ms, leg.outcome), (Some(20.0), Some(ReplicationOutcome::Timeout)));
    }

    #[test]
    fn without_a_trace_only_client_times_are_known() {
        let mut run = run(2);
        run.arrivals.clear();
        run.replication.clear();
        let timeline = &write_timelines(&ReplicationHistory::of(&run))[0];
        assert_eq!((timeline.latency_ms, timeline.quorum_ms, timeline.followers.len()), (35.0, None, 5));
        assert!(timeline.followers.iter().all(|leg| leg.outcome.is_none() && leg.delay_ms.is_none()));
    }

    #[test]
    fn handles_ties_single_writes_and_empty_runs() {
        let same = (0..4).fold(RunBuilder::new(1), |run, i| run.write_with_delays(i, 9_000, &[1_000; 5])).build();
        assert_eq!(
            write_timelines(&ReplicationHistory::of(&same))
                .iter()
                .map(|timeline| timeline.write.get())
                .collect::<Vec<_>>(),
            [1, 0]
        );
        let single = RunBuilder::new(1).write_with_delays(7, 9_000, &[1_000; 5]).build();
        assert_eq!(
            write_timelines(&ReplicationHistory::of(&single))
                .iter()
                .map(|timeline| timeline.write.get())
                .collect::<Vec<_>>(),
            [7, 7]
        );
        assert_eq!(write_timelines(&ReplicationHistory::of(&RunBuilder::new(1).build())), []);
    }
}
