//! Template variables that describe the followers' final values.

use std::cmp::Reverse;

use labctl_metrics::{CauseCounts, LeaderDefect, Mechanism, Overtaking};
use serde::Serialize;

use super::lists::{extremes, per_quorum, quorums};
use crate::model::{FollowerOrder, Report, RunReport};
use crate::number::{compact_ms, fixed, grouped, listed, maybe, percent};
use crate::summary::SummaryRow;

#[derive(Serialize)]
pub(super) struct Consistency {
    /// For example, `18 of 50 at W = 1 and 11 of 50 at W = 2`.
    divergent: String,
    /// For example, `18 at W = 1 to 0 at W = 5`. Present only if divergence fell and never rose as W increased.
    decline: Option<String>,
    matched_at: String,
    unknown_at: String,
    /// Why followers had to converge. Present only if it applies to every run and no run diverged.
    mechanism: Option<Mechanism>,
    /// The highest W, if it ended consistent without a guarantee and some simulated runs at that W diverge.
    lucky: Option<LuckyRun>,
    /// One example of reordering. It does not imply that reordering is the main cause; see `main_cause`.
    race: Option<Race>,
    /// For example, `replication timeouts (90) and out-of-order arrival (4)`, most frequent first.
    causes: String,
    /// `reordering`, `timeouts`, `failures`, `restarts` or `unknown`. Empty if no value diverged.
    main_cause: &'static str,
    /// The number of divergent values with each cause.
    by_cause: CauseCounts,
    /// Whether some values diverged, and all of them because of reordering.
    only_reordering: bool,
    /// Whether no divergent value has a recorded cause, but the leader was found to cancel replication.
    probably_cancelled: bool,
    /// `arrival`, `version`, `log` or `unknown`.
    ordering: FollowerOrder,
    /// `measured`, `declared` or `unknown`.
    ordering_source: &'static str,
    /// Present only if reordering caused all divergence.
    constant_rate: Option<ConstantRate>,
    has_dumps: bool,
    /// The results at every W that has a verdict.
    table: Vec<ConsistencyRow>,
}

#[derive(Serialize)]
struct ConsistencyRow {
    quorum: u32,
    compared: String,
    /// The values that differed when the last write completed.
    behind: String,
    divergent: String,
    causes: String,
}

#[derive(Serialize)]
struct LuckyRun {
    quorum: u32,
    probability: String,
    trials: String,
}

/// Two writes that reached a follower out of order. Times are milliseconds since the first of them was sent.
#[derive(Serialize)]
struct Race {
    quorum: u32,
    key: String,
    follower: String,
    older: String,
    newer: String,
    older_arrived: String,
    newer_arrived: String,
}

/// The simulated divergence if the write rate did not depend on W.
#[derive(Serialize)]
struct ConstantRate {
    rate: String,
    divergent: String,
}

impl Consistency {
    pub(super) fn new(report: &Report, rows: &[SummaryRow]) -> Self {
        let count = |row: &SummaryRow| row.divergence.value().map(|values| values.divergent);
        let counts: Vec<u64> = rows.iter().filter_map(count).collect();
        let mut compared: Vec<u64> = rows.iter().filter_map(|row| Some(row.divergence.value()?.compared)).collect();
        compared.dedup();
        let declines = compared.len() == 1 && counts.first() > counts.last() && counts.is_sorted_by(|a, b| a >= b);
        let by_cause: CauseCounts = rows.iter().map(|row| row.causes).sum();
        let only_reordering = by_cause.reordered > 0 && by_cause.reordered == by_cause.total();
        let cancels = report.diagnoses.iter().any(|found| found.fault == LeaderDefect::CancelsAtQuorum);
        let divergent = |row: &SummaryRow| {
            let values = row.divergence.value().filter(|values| values.divergent > 0)?;
            Some(format!("{} of {}", grouped(values.divergent), grouped(values.compared)))
        };
        let mechanism = rows.first().and_then(|row| row.convergence);
        let last_matched = rows.last().is_some_and(|row| count(row) == Some(0) && row.convergence.is_none());
        Self {
            divergent: listed(per_quorum(rows, divergent)),
            decline: declines.then(|| extremes(&per_quorum(rows, |row| count(row).map(grouped)), "to")),
            matched_at: quorums(rows, |row| count(row) == Some(0)),
            unknown_at: quorums(rows, |row| count(row).is_none()),
            mechanism: mechanism.filter(|_| rows.iter().all(|row| row.convergence == mechanism)),
            lucky: report.runs.last().filter(|_| last_matched).and_then(LuckyRun::new),
            race: report.runs.iter().find_map(Race::new),
            causes: describe_causes(by_cause),
            main_cause: ranked_causes(by_cause).first().map_or("", |(_, name, _)| name),
            by_cause,
            only_reordering,
            probably_cancelled: cancels && by_cause.unknown > 0 && by_cause.unknown == by_cause.total(),
            ordering: report.ordering(),
            ordering_source: match report.ordering() {
                FollowerOrder::Unknown => "unknown",
                FollowerOrder::Arrival if report.has_observed_reordering() => "measured",
                _ => "declared",
            },
            table: rows.iter().filter_map(ConsistencyRow::new).collect(),
            constant_rate: report.steady.filter(|_| only_reordering).map(|steady| ConstantRate {
                rate: grouped(steady.rate_per_s.into()),
                divergent: fixed(steady.wrong, 0),
            }),
            has_dumps: report.runs.iter().any(|run| run.has_stores),
        }
    }
}

/// Returns the count, name and description of each cause that occurred, most frequent first.
fn ranked_causes(counts: CauseCounts) -> Vec<(u64, &'static str, &'static str)> {
    let mut causes = vec![
        (counts.reordered, "reordering", "out-of-order arrival"),
        (counts.timed_out, "timeouts", "replication timeouts"),
        (counts.failed, "failures", "failed replication requests"),
        (counts.erased, "restarts", "follower restarts"),
        (counts.unknown, "unknown", "unknown"),
    ];
    causes.retain(|(count, ..)| *count > 0);
    causes.sort_by_key(|(count, ..)| Reverse(*count));
    causes
}

fn describe_causes(counts: CauseCounts) -> String {
    listed(ranked_causes(counts).into_iter().map(|(count, _, text)| format!("{text} ({})", grouped(count))))
}

impl ConsistencyRow {
    fn new(row: &SummaryRow) -> Option<Self> {
        let values = row.divergence.value()?;
        Some(Self {
            quorum: row.quorum,
            compared: grouped(values.compared),
            behind: maybe(row.behind_at_last_ack, grouped),
            divergent: grouped(values.divergent),
            causes: describe_causes(row.causes),
        })
    }
}

impl LuckyRun {
    fn new(run: &RunReport) -> Option<Self> {
        let model = run.expected.as_ref().filter(|model| model.chance_of_any > 0.0)?;
        Some(Self {
            quorum: run.quorum,
            probability: percent(model.chance_of_any),
            trials: grouped(model.trials.into()),
        })
    }
}

impl Race {
    fn new(run: &RunReport) -> Option<Self> {
        let Overtaking { follower, key, older, newer } = run.overtaking.as_ref()?;
        let start_ms = older.written_ms.min(newer.written_ms);
        Some(Self {
            quorum: run.quorum,
            key: key.clone(),
            follower: follower.to_string(),
            older: older.write.to_string(),
            newer: newer.write.to_string(),
            older_arrived: compact_ms(older.arrived_ms - start_ms),
            newer_arrived: compact_ms(newer.arrived_ms - start_ms),
        })
    }
}
