//! Template variables that describe latency, availability, consistency and durability.

use labctl_metrics::{Mechanism, Overtaking};
use serde::Serialize;

use crate::metrics::MEAN;
use crate::model::{Report, RunReport};
use crate::number::{bounds, compact_ms, fixed, grouped, listed, maybe, percent, share};
use crate::summary::{LatencySummary, LostWrites, Sourced, SummaryRow};

/// The relative uncertainty assumed for a mean that has no confidence interval, so that a small difference between two
/// runs is not described as a trend.
const ASSUMED_NOISE: f64 = 0.1;

/// Lists the quorums that satisfy a condition: `1, 2 and 4`.
fn quorums(rows: &[SummaryRow], condition: impl Fn(&SummaryRow) -> bool) -> String {
    listed(rows.iter().filter(|row| condition(row)).map(|row| row.quorum))
}

/// Formats each available value with its quorum: `3 of 50 at W = 1`.
fn per_quorum(rows: &[SummaryRow], value: impl Fn(&SummaryRow) -> Option<String>) -> Vec<String> {
    rows.iter().filter_map(|row| Some(format!("{} at W = {}", value(row)?, row.quorum))).collect()
}

/// Joins the first and the last item.
fn extremes(items: &[String], separator: &str) -> String {
    match items {
        [first, .., last] => format!("{first} {separator} {last}"),
        _ => items.concat(),
    }
}

#[derive(Serialize)]
pub(super) struct Latency {
    /// The results at the lowest and the highest W that have a latency.
    first: LatencyAt,
    last: LatencyAt,
    /// Whether the mean is higher at the highest W by more than the uncertainty of both means.
    rises: bool,
    /// The change in the mean per additional acknowledgement.
    step_ms: String,
    /// Whether the ratio of p99 to the median is clearly smaller at the highest W.
    tail_narrows: bool,
    is_before_fault: bool,
    machine_was_busy: bool,
}

#[derive(Serialize)]
struct LatencyAt {
    quorum: u32,
    mean: String,
    median: String,
    p95: String,
    p99: String,
}

impl Latency {
    pub(super) fn new(report: &Report, rows: &[SummaryRow]) -> Option<Self> {
        let known: Vec<_> =
            report.runs.iter().zip(rows).filter_map(|(run, row)| Some((run, row.latency.value()?))).collect();
        let (&(low_run, low), &(high_run, high)) = (known.first()?, known.last()?);
        let interval = |run| MEAN.measure(run).estimate().map(|(_, interval)| interval);
        let low_end =
            interval(low_run).and_then(|interval| interval.upper).unwrap_or(low.mean_ms * (1.0 + ASSUMED_NOISE));
        let high_start =
            interval(high_run).and_then(|interval| interval.lower).unwrap_or(high.mean_ms * (1.0 - ASSUMED_NOISE));
        let at = |run: &RunReport, latency: &LatencySummary| {
            let [mean, median, p95, p99] = latency.statistics().map(compact_ms);
            LatencyAt { quorum: run.quorum, mean, median, p95, p99 }
        };
        Some(Self {
            first: at(low_run, low),
            last: at(high_run, high),
            rises: high.mean_ms > low.mean_ms && high_start > low_end,
            step_ms: compact_ms((high.mean_ms - low.mean_ms) / f64::from((high_run.quorum - low_run.quorum).max(1))),
            tail_narrows: low_run.quorum > 0 && low.p99_ms / low.median_ms > 1.5 * high.p99_ms / high.median_ms,
            is_before_fault: known.iter().any(|(_, latency)| latency.is_before_fault),
            machine_was_busy: report.all_rounds().any(RunReport::was_machine_busy),
        })
    }
}

#[derive(Serialize)]
pub(super) struct Availability {
    /// For example, `37 of 100 at W = 5`. Quorums at which every write failed are not included.
    failed: String,
    all_failed_at: String,
    none_failed_at: String,
    /// The follower failures tolerated at the lowest and the highest W.
    tolerated: String,
}

impl Availability {
    pub(super) fn new(rows: &[SummaryRow]) -> Self {
        let failed = |row: &SummaryRow| {
            let is_partial = (1..row.writes).contains(&row.failed_writes);
            is_partial.then(|| format!("{} of {}", grouped(row.failed_writes), grouped(row.writes)))
        };
        Self {
            failed: listed(per_quorum(rows, failed)),
            all_failed_at: quorums(rows, |row| row.failed_writes == row.writes),
            none_failed_at: quorums(rows, |row| row.failed_writes == 0),
            tolerated: extremes(&per_quorum(rows, |row| row.failures_tolerated.value().map(u32::to_string)), "and"),
        }
    }
}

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
    /// The run at the highest W, if it ended consistent although some simulated runs at that W diverge.
    lucky: Option<LuckyRun>,
    race: Option<Race>,
    constant_rate: Option<ConstantRate>,
    has_dumps: bool,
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
        let declines = counts.first() > counts.last() && counts.is_sorted_by(|a, b| a >= b);
        let divergent = |row: &SummaryRow| {
            let values = row.divergence.value().filter(|values| values.divergent > 0)?;
            Some(format!("{} of {}", grouped(values.divergent), grouped(values.compared)))
        };
        let mechanism = rows.first().and_then(|row| row.convergence);
        let last_matched = rows.last().and_then(count) == Some(0);
        Self {
            divergent: listed(per_quorum(rows, divergent)),
            decline: declines.then(|| extremes(&per_quorum(rows, |row| count(row).map(grouped)), "to")),
            matched_at: quorums(rows, |row| count(row) == Some(0)),
            unknown_at: quorums(rows, |row| count(row).is_none()),
            mechanism: mechanism.filter(|_| rows.iter().all(|row| row.convergence == mechanism)),
            lucky: report.runs.last().filter(|_| last_matched).and_then(LuckyRun::new),
            race: report.runs.iter().find_map(Race::new),
            constant_rate: report.steady.map(|steady| ConstantRate {
                rate: grouped(steady.rate_per_s.into()),
                divergent: fixed(steady.wrong, 0),
            }),
            has_dumps: report.runs.iter().any(|run| run.has_stores),
        }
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

#[derive(Serialize)]
pub(super) struct Durability {
    leader_failed: bool,
    /// Measured losses whose lower bound is above zero, such as `41 of 41 at W = 1`.
    lost: String,
    /// Measured losses whose lower bound is zero.
    possibly_lost: String,
    none_lost_at: String,
    /// Quorums at which the leader failed but the loss could not be measured.
    unknown_at: String,
    /// Quorums at which writes were lost despite a documented guarantee.
    contradicted_at: String,
    /// Whether W = 1 and every higher W were measured to lose nothing.
    one_was_enough: bool,
    /// The estimated loss at the lowest and the highest W.
    estimated: String,
    documented_at: String,
    /// The estimated stale reads at the lowest and the highest W.
    stale: String,
    /// Why some results are unavailable.
    reasons: Vec<String>,
    table: Vec<DurabilityRow>,
}

#[derive(Serialize)]
struct DurabilityRow {
    quorum: u32,
    rate: String,
    lost: String,
    lost_at_random: String,
    stale: String,
}

impl Durability {
    pub(super) fn new(rows: &[SummaryRow]) -> Self {
        let measured = |is_selected: fn(&LostWrites) -> bool| {
            listed(per_quorum(rows, |row| {
                let lost = row.lost_writes.measured().filter(|lost| is_selected(lost))?;
                Some(format!("{} of {}", lost.count(), grouped(lost.acknowledged)))
            }))
        };
        let lost_none = |row: &SummaryRow| row.lost_writes.measured().is_some_and(|lost| lost.writes.upper == 0.0);
        let estimate = |row: &SummaryRow| match &row.lost_writes {
            Sourced::Estimated(lost) => Some(bounds(lost.writes, |mean| fixed(mean, 1))),
            _ => None,
        };
        let reasons = rows.iter().flat_map(|row| {
            [row.lost_writes.reason(), row.lost_with_random_successor.reason(), row.stale_reads.reason()]
        });
        Self {
            leader_failed: rows.iter().any(|row| row.leader_failed),
            lost: measured(|lost| lost.writes.lower > 0.0),
            possibly_lost: measured(|lost| lost.writes.lower == 0.0 && lost.writes.upper > 0.0),
            none_lost_at: quorums(rows, lost_none),
            unknown_at: quorums(rows, |row| row.leader_failed && row.lost_writes.measured().is_none()),
            contradicted_at: quorums(rows, |row| row.has_durability_guarantee && row.has_measured_loss()),
            one_was_enough: rows.iter().any(|row| row.quorum == 1 && row.failed_writes < row.writes)
                && rows.iter().filter(|row| row.quorum > 0).all(lost_none),
            estimated: extremes(&per_quorum(rows, estimate), "and"),
            documented_at: quorums(rows, |row| matches!(row.lost_writes, Sourced::Documented(_))),
            stale: extremes(&per_quorum(rows, stale_reads), "and"),
            reasons: reasons.flatten().map(str::to_owned).collect(),
            table: rows.iter().map(DurabilityRow::new).collect(),
        }
    }
}

impl DurabilityRow {
    fn new(row: &SummaryRow) -> Self {
        Self {
            quorum: row.quorum,
            rate: maybe(row.writes_per_s, |rate| fixed(rate, usize::from(rate < 10.0))),
            lost: row.lost_writes.labelled(),
            lost_at_random: row.lost_with_random_successor.labelled(),
            stale: maybe(stale_reads(row), |stale| stale),
        }
    }
}

fn stale_reads(row: &SummaryRow) -> Option<String> {
    row.stale_reads.value().map(|stale| bounds(*stale, share))
}
