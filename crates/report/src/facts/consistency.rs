//! Template variables that describe the followers' final values.

use std::cmp::Reverse;

use labctl_core::data::OneKey;
use labctl_metrics::{CauseCounts, Convergence, ConvergenceState, LeaderDefect, Mechanism, SteadyLoad};
use serde::Serialize;

use super::lists::{at_each_quorum, extremes, per_quorum, quorums};
use super::matches::{Match, matches};
use super::race::RaceFacts;
use crate::layout::number::{compact_ms, fixed, grouped, listed, maybe, per_second, percent};
use crate::model::{FollowerOrder, Report, decline};
use crate::summary::SummaryRow;

#[derive(Serialize)]
pub(super) struct Consistency {
    /// For example, `18 of 50 at W = 1 and 11 of 50 at W = 2`.
    divergent: String,
    /// For example, `18 of 50 at W = 1 to 0 of 50 at W = 5`. Present only if the lowest W had the most divergence, and
    /// the highest W had less.
    decline: Option<String>,
    /// How closely writes followed each other. `None` unless keys were rewritten at two quorums.
    pace: Option<Pace>,
    /// Whether divergence fell, was mostly due to reordering, and writes were slower at the highest W.
    fell_with_rate: bool,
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
    /// One divergent value with its two writes. It does not imply that reordering is the main cause; see `main_cause`.
    example: Option<RaceFacts>,
    /// The same example, if a trace recorded its arrivals.
    race: Option<RaceFacts>,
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
    /// Whether the values without a recorded cause are explained by the `one-key` test or by other values.
    probably_reordered: bool,
    /// Whether a user's node passed the `one-key` test.
    keeps_newest: bool,
    /// `converged`, `diverged` or `inconclusive`. `None` if that test was not run.
    one_key: Option<OneKey>,
    /// `arrival`, `version`, `log` or `unknown`.
    ordering: FollowerOrder,
    /// `measured`, `declared` or `unknown`.
    ordering_source: &'static str,
    /// Present only if reordering caused all divergence, and divergence fell.
    constant_rate: Option<ConstantRate>,
    has_dumps: bool,
    /// Whether the values end with a token of their run, which the tables omit.
    has_token: bool,
    /// The results at every W that has a verdict.
    table: Vec<ConsistencyRow>,
}

#[derive(Serialize)]
struct ConsistencyRow {
    quorum: u32,
    /// Acknowledged writes per second.
    rate: String,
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

/// The results at the lowest and the highest W, such as `47 writes/s at W = 1 and 11 writes/s at W = 5`.
#[derive(Serialize)]
struct Pace {
    rates: String,
    /// The mean time between writes to one key.
    gaps: String,
    /// Whether that time was at least a fifth longer at the highest W.
    slows: bool,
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
        let probably_reordered = by_cause.unknown > 0 && report.has_observed_reordering() && !cancels && !has_faults;
        let probably_cancelled = cancels && by_cause.unknown > 0 && by_cause.unknown == by_cause.total();
        let unrecorded = match (probably_reordered, probably_cancelled) {
            (true, _) => PROBABLY_REORDERED,
            (_, true) => PROBABLY_CANCELLED,
            _ => UNKNOWN,
        };
        let example = report.race.as_ref().map(RaceFacts::new);
        let decline = decline(&report.convergence).map(|ends| ends.map(describe_share).join(" to "));
        let pace = Pace::new(rows);
        let main_cause = ranked_causes(by_cause, unrecorded).first().map_or("", |(_, (name, _))| name);
        let mechanism = rows.first().and_then(|row| row.convergence);
        Self {
            divergent: at_each_quorum(rows, divergent_share),
            fell_with_rate: decline.is_some()
                && main_cause == "reordering"
                && pace.as_ref().is_some_and(|pace| pace.slows),
            decline,
            pace,
            matched_at: quorums(rows, |row| row.consistency.has_matched()),
            matches: matches(rows),
            has_absent_followers: report
                .convergence
                .iter()
                .any(|found| found.has_matched() && !found.absent.is_empty()),
            unknown_at: quorums(rows, |row| row.consistency.state == ConvergenceState::Unknown),
            mechanism: if rows.iter().all(|row| row.convergence == mechanism) { mechanism } else { None },
            lucky: rows.last().and_then(LuckyRun::new),
            race: example.clone().filter(RaceFacts::has_arrivals),
            example,
            causes: describe_causes(by_cause, unrecorded),
            main_cause,
            by_cause,
            only_reordering,
            probably_cancelled,
            probably_reordered,
            keeps_newest: report.one_key == Some(OneKey::Converged),
            one_key: report.one_key,
            ordering: report.ordering(),
            ordering_source: match report.ordering() {
                FollowerOrder::Unknown => "unknown",
                FollowerOrder::Arrival if report.has_observed_reordering() => "measured",
                _ => "declared",
            },
            table: rows.iter().filter_map(|row| ConsistencyRow::new(row, unrecorded)).collect(),
            constant_rate: report.steady.map(ConstantRate::new),
            has_token: report.runs.iter().any(|run| run.manifest.run_token.is_some()),
            has_dumps: report.runs.iter().any(|run| run.has_stores),
        }
    }
}

fn divergent_share(row: &SummaryRow) -> Option<String> {
    let values = row.divergence.value().filter(|values| values.divergent > 0)?;
    Some(format!("{} of {}", grouped(values.divergent), grouped(values.compared)))
}

fn describe_share(finding: &Convergence) -> String {
    format!("{} of {} at W = {}", grouped(finding.divergent), grouped(finding.compared), finding.quorum)
}

impl Pace {
    fn new(rows: &[SummaryRow]) -> Option<Self> {
        let gaps_ms: Vec<f64> = rows.iter().filter_map(|row| row.spacing.mean_gap_ms()).collect();
        let [first_ms, .., last_ms] = gaps_ms[..] else { return None };
        let gaps = per_quorum(rows, |row| Some(format!("{} ms", compact_ms(row.spacing.mean_gap_ms()?))));
        let rates = per_quorum(rows, |row| Some(format!("{} writes/s", per_second(row.writes_per_s?))));
        Some(Self { rates: extremes(&rates, "and"), gaps: extremes(&gaps, "and"), slows: last_ms > 1.2 * first_ms })
    }
}

/// A cause's name in the templates, and its description.
type CauseName = (&'static str, &'static str);

const UNKNOWN: CauseName = ("unknown", "unknown");
const PROBABLY_CANCELLED: CauseName = ("unknown", "probably cancelled replication");
const PROBABLY_REORDERED: CauseName = ("reordering", "probably out-of-order arrival");

/// Returns each cause that occurred with its count, most frequent first. `unrecorded` names the values whose cause
/// the runs do not show.
fn ranked_causes(mut counts: CauseCounts, unrecorded: CauseName) -> Vec<(u64, CauseName)> {
    if unrecorded == PROBABLY_REORDERED {
        counts.unknown += std::mem::take(&mut counts.reordered);
    }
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
            rate: maybe(row.writes_per_s, per_second),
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
