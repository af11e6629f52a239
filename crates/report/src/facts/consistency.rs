//! Template variables that describe the followers' final values.

use std::cmp::Reverse;

use labctl_core::data::OneKey;
use labctl_metrics::{CauseCounts, ConvergenceState, LeaderDefect, Mechanism, Overtaking, SteadyLoad};
use serde::Serialize;

use super::lists::{extremes, per_quorum, quorums};
use super::matches::{Match, matches};
use crate::layout::number::{compact_ms, fixed, grouped, listed, maybe, percent};
use crate::model::{FollowerOrder, Report, RunReport};
use crate::summary::{Divergence, SummaryRow};

#[derive(Serialize)]
pub(super) struct Consistency {
    /// For example, `18 of 50 at W = 1 and 11 of 50 at W = 2`.
    divergent: String,
    /// For example, `18 at W = 1 to 0 at W = 5`. Present only if divergence fell and never rose as W increased.
    decline: Option<String>,
    matched_at: String,
    /// Why the followers matched, with one entry per reason.
    matches: Vec<Match>,
    /// Whether some follower could not be compared at a W at which the others matched.
    has_absent_followers: bool,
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
    /// Whether the values without a recorded cause are explained by a failed `one-key` test.
    probably_reordered: bool,
    /// Whether a user's node passed the `one-key` test.
    keeps_newest: bool,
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
        let by_cause: CauseCounts = rows.iter().map(|row| row.causes).sum();
        let only_reordering = by_cause.reordered > 0 && by_cause.reordered == by_cause.total();
        let cancels = report.diagnoses.iter().any(|found| found.fault == LeaderDefect::CancelsAtQuorum);
        let has_faults = report.all_rounds().any(|run| run.faults.is_some());
        let probably_reordered =
            by_cause.unknown > 0 && report.one_key == Some(OneKey::Diverged) && !cancels && !has_faults;
        let unrecorded = if probably_reordered { PROBABLY_REORDERED } else { UNKNOWN };
        let mechanism = rows.first().and_then(|row| row.convergence);
        Self {
            divergent: listed(per_quorum(rows, divergent_share)),
            decline: decline(rows),
            matched_at: quorums(rows, |row| row.consistency.has_matched()),
            matches: matches(rows),
            has_absent_followers: report
                .convergence
                .iter()
                .any(|found| found.has_matched() && !found.absent.is_empty()),
            unknown_at: quorums(rows, |row| row.consistency.state == ConvergenceState::Unknown),
            mechanism: if rows.iter().all(|row| row.convergence == mechanism) { mechanism } else { None },
            lucky: rows.last().and_then(LuckyRun::new),
            race: report.all_rounds().find_map(Race::new),
            causes: describe_causes(by_cause, unrecorded),
            main_cause: ranked_causes(by_cause, unrecorded).first().map_or("", |(_, (name, _))| name),
            by_cause,
            only_reordering,
            probably_cancelled: cancels && by_cause.unknown > 0 && by_cause.unknown == by_cause.total(),
            probably_reordered,
            keeps_newest: report.one_key == Some(OneKey::Converged),
            ordering: report.ordering(),
            ordering_source: match report.ordering() {
                FollowerOrder::Unknown => "unknown",
                FollowerOrder::Arrival if report.has_observed_reordering() => "measured",
                _ => "declared",
            },
            table: rows.iter().filter_map(|row| ConsistencyRow::new(row, unrecorded)).collect(),
            constant_rate: if only_reordering { report.steady.map(ConstantRate::new) } else { None },
            has_dumps: report.runs.iter().any(|run| run.has_stores),
        }
    }
}

fn divergent_share(row: &SummaryRow) -> Option<String> {
    let values = row.divergence.value().filter(|values| values.divergent > 0)?;
    Some(format!("{} of {}", grouped(values.divergent), grouped(values.compared)))
}

fn decline(rows: &[SummaryRow]) -> Option<String> {
    let counts: Vec<&Divergence> = rows.iter().filter_map(|row| row.divergence.value()).collect();
    let never_rises = counts.is_sorted_by(|a, b| a.compared == b.compared && a.divergent >= b.divergent);
    if !never_rises || counts.first() == counts.last() {
        return None;
    }
    Some(extremes(&per_quorum(rows, |row| Some(grouped(row.divergence.value()?.divergent))), "to"))
}

/// A cause's name in the templates, and its description.
type CauseName = (&'static str, &'static str);

const UNKNOWN: CauseName = ("unknown", "unknown");
const PROBABLY_REORDERED: CauseName = ("reordering", "probably out-of-order arrival");

/// Returns each cause that occurred with its count, most frequent first. `unrecorded` names the values whose cause
/// the runs do not show.
fn ranked_causes(counts: CauseCounts, unrecorded: CauseName) -> Vec<(u64, CauseName)> {
    let mut causes = vec![
        (counts.reordered, ("reordering", "out-of-order arrival")),
        (counts.timed_out, ("timeouts", "replication timeouts")),
        (counts.failed, ("failures", "failed replication requests")),
        (counts.erased, ("restarts", "follower restarts")),
        (counts.unknown, unrecorded),
    ];
    causes.retain(|(count, _)| *count > 0);
    causes.sort_by_key(|(count, _)| Reverse(*count));
    causes
}

fn describe_causes(counts: CauseCounts, unrecorded: CauseName) -> String {
    let causes = ranked_causes(counts, unrecorded);
    listed(causes.into_iter().map(|(count, (_, text))| format!("{text} ({})", grouped(count))))
}

impl ConsistencyRow {
    fn new(row: &SummaryRow, unrecorded: CauseName) -> Option<Self> {
        let values = row.divergence.value()?;
        Some(Self {
            quorum: row.quorum,
            compared: grouped(values.compared),
            behind: maybe(row.behind_at_last_ack, grouped),
            divergent: grouped(values.divergent),
            causes: describe_causes(row.causes, unrecorded),
        })
    }
}

impl ConstantRate {
    fn new(steady: SteadyLoad) -> Self {
        Self { rate: grouped(steady.rate_per_s.into()), divergent: fixed(steady.wrong, 0) }
    }
}

impl LuckyRun {
    fn new(row: &SummaryRow) -> Option<Self> {
        let finding = &row.consistency;
        if !finding.has_matched() || !finding.diverges_in_simulation() {
            return None;
        }
        Some(Self {
            quorum: row.quorum,
            probability: percent(finding.simulated_probability?),
            trials: grouped(finding.simulated_runs?.into()),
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
