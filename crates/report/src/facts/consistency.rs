//! Template variables that describe the followers' final values.

use std::cmp::Reverse;

use labctl_core::data::{Manifest, OneKey};
use labctl_core::model::{ReplicationOrder, SystemName, TimeSpan};
use labctl_metrics::{
    Attribution, CauseCounts, ConsistencyVerdict, Convergence, ConvergenceState, DivergenceFit, ExperimentAnalysis,
    FollowerOrder, LatencyTrend, Mechanism, Outlook, SteadyLoad, SummaryRow, decline,
};
use labctl_text::{grouped, listed};
use serde::Serialize;

use super::lists::{at_each_quorum, extremes, per_quorum, quorums};
use super::matches::{Match, matches, outlook};
use super::race::RaceFacts;
use crate::layout::number::{beside_total, compact_ms, fixed, maybe, per_second, percent, seconds};

#[derive(Serialize)]
pub(super) struct Consistency {
    /// For example, `18 of 50 at W = 1 and 11 of 50 at W = 2`.
    divergent: String,
    /// For example, `18 of 50 at W = 1 to 0 of 50 at W = 5`. Present only if the lowest W had the most divergence, and
    /// the highest W had less.
    decline: Option<String>,
    /// How closely writes followed each other. `None` unless keys were rewritten at two quorums.
    pace: Option<Pace>,
    /// Whether divergence fell, was mostly due to reordering, and a rise in latency slowed the writes at the highest W.
    /// Always false with faults, which can also reorder writes, and with `has_improbable_match`.
    fell_with_rate: bool,
    /// Whether the followers matched at some W although the race, which appeared at another, predicts many divergent values.
    has_improbable_match: bool,
    diverged_at: String,
    matched_at: String,
    /// The quorums at which the followers matched without a guarantee.
    unguaranteed_at: String,
    /// Why the followers matched, with one entry per reason.
    matches: Vec<Match>,
    /// The same, with a separate entry for the quorums at which version checks had no message to ignore.
    match_causes: Vec<Match>,
    /// Whether some follower could not be compared at a W at which the others matched.
    has_absent_followers: bool,
    unknown_at: String,
    /// Why followers had to converge. Present only if it applies to every run and no run diverged.
    mechanism: Option<Mechanism>,
    /// The highest W up to N, if it ended consistent without a guarantee and some simulated runs at that W diverge.
    /// `None` if the overhead was too large for the simulation to describe the runs.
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
    /// Whether the race explains some of the divergent values.
    has_race: bool,
    /// Whether the counts at every W show that only W followers store each write.
    is_quorum_only: bool,
    /// The other values of such a node that the race explains.
    also_reordered: u64,
    /// Whether the latency shows that the followers that store a write are the W fastest.
    probably_cancelled: bool,
    /// Whether the race predicts the number of values that have no recorded cause.
    probably_reordered: bool,
    /// For example, `38.5`: the divergent values that the race predicts in all runs. `None` with a trace or faults, for a
    /// log, or if the delays are not known.
    predicted: Option<String>,
    /// The divergent values that have neither a recorded cause nor one that predicts them.
    unexplained: u64,
    /// Without a trace: the divergent values whose write was sent before the leader's, those whose write was sent after
    /// it, and those for which the follower lacks the key.
    older: u64,
    newer: u64,
    missing: u64,
    /// For how many seconds the data were unchanged before replication counted as finished. `None` unless followers lack
    /// values for an unknown cause, and the system does not report its progress.
    quiet_s: Option<String>,
    /// Whether a user's node passed the `one-key` test.
    keeps_newest: bool,
    /// `converged`, `diverged` or `inconclusive`. `None` if that test was not run.
    one_key: Option<OneKey>,
    /// `arrival`, `version`, `log` or `unknown`.
    ordering: FollowerOrder,
    /// `measured`, `declared` or `unknown`.
    ordering_source: &'static str,
    /// Whether the race was observed on a user's node for which `order = "version"` is declared.
    contradicts_declared_order: bool,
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
    /// The writes per second until the last response, including the failed ones.
    rate: String,
    compared: String,
    /// The values that differed when the last write completed.
    behind: String,
    divergent: String,
    /// The divergent values that the race predicts.
    predicted: String,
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
    /// The mean time between the last two writes to a key.
    gaps: String,
    /// Whether that time was at least a fifth longer at the highest W.
    slows: bool,
    /// Whether a smaller share of the values diverged at the highest W.
    falls: bool,
}

/// The simulated divergence if the write rate did not depend on W.
#[derive(Serialize)]
struct ConstantRate {
    rate: String,
    divergent: String,
}

impl Consistency {
    pub(super) fn new(analysis: &ExperimentAnalysis, rows: &[SummaryRow]) -> Self {
        let by_cause = analysis.cause_counts();
        let verdict = analysis.verdicts().consistency;
        let probably_reordered = by_cause.unknown > 0 && analysis.causes.divergence == Some(DivergenceFit::Race);
        let is_quorum_only = analysis.causes.divergence == Some(DivergenceFit::QuorumOnly);
        let last = analysis.causes.last_writes(|_| true);
        let causes = ranked_causes(analysis, analysis.attribution(|_| true));
        let example = analysis.race.as_ref().map(RaceFacts::new);
        let decline = decline(&analysis.convergence).map(|ends| ends.map(describe_share).join(" to "));
        let pace = Pace::new(analysis, rows);
        let main_cause = causes.first().map_or("", |(_, (name, _))| name);
        let mechanism = rows.first().and_then(|row| row.convergence);
        let has_improbable_match = rows.iter().any(|row| outlook(analysis, row) == Some(Outlook::Improbable));
        Self {
            divergent: at_each_quorum(rows, divergent_share),
            fell_with_rate: decline.is_some()
                && main_cause == "reordering"
                && !is_quorum_only
                && !analysis.has_faults()
                && !has_improbable_match
                && analysis.latency_trend.as_ref().is_some_and(LatencyTrend::rises)
                && pace.as_ref().is_some_and(|pace| pace.slows),
            has_improbable_match,
            decline,
            pace,
            diverged_at: quorums(rows, |row| row.consistency.state == ConvergenceState::Diverged),
            matched_at: quorums(rows, |row| row.consistency.has_matched()),
            unguaranteed_at: quorums(rows, |row| row.consistency.state == ConvergenceState::Matched),
            matches: matches(analysis, rows, false),
            match_causes: matches(analysis, rows, true),
            has_absent_followers: analysis
                .convergence
                .iter()
                .any(|found| found.has_matched() && !found.absent.is_empty()),
            unknown_at: quorums(rows, |row| row.consistency.state == ConvergenceState::Unknown),
            mechanism: if rows.iter().all(|row| row.convergence == mechanism) { mechanism } else { None },
            lucky: rows
                .iter()
                .zip(&analysis.runs)
                .rfind(|(row, run)| row.quorum <= run.followers())
                .and_then(|(row, _)| LuckyRun::new(analysis, row)),
            race: example.clone().filter(RaceFacts::has_arrivals),
            example,
            causes: describe_causes(&causes),
            main_cause,
            by_cause,
            only_reordering: verdict == ConsistencyVerdict::Reordering,
            has_race: analysis.has_race(),
            is_quorum_only,
            also_reordered: analysis.raced_within_quorum(),
            probably_cancelled: verdict == ConsistencyVerdict::Cancellation,
            probably_reordered,
            predicted: last.predicted.filter(|_| last.compared > 0).map(|values| fixed(values, 1)),
            unexplained: analysis.unexplained_values(|_| true),
            older: last.older,
            newer: last.newer,
            missing: last.missing,
            quiet_s: quiet_period_before_missing_values(analysis, rows).map(seconds),
            keeps_newest: analysis.one_key == Some(OneKey::Converged),
            one_key: analysis.one_key,
            ordering: analysis.ordering(),
            ordering_source: match analysis.ordering() {
                FollowerOrder::Unknown => "unknown",
                FollowerOrder::Arrival if analysis.has_observed_reordering() => "measured",
                _ => "declared",
            },
            contradicts_declared_order: analysis.ordering() == FollowerOrder::Arrival
                && analysis.runs.iter().any(|run| declares_versions(&run.manifest)),
            table: rows.iter().filter_map(|row| ConsistencyRow::new(analysis, row)).collect(),
            constant_rate: analysis.steady.map(ConstantRate::new),
            has_token: analysis.runs.iter().any(|run| run.manifest.run_token.is_some()),
            has_dumps: analysis.runs.iter().any(|run| run.has_stores),
        }
    }
}

/// For labnode, `order` is a setting and not a declaration.
fn declares_versions(manifest: &Manifest) -> bool {
    manifest.config.network.order == ReplicationOrder::Version && manifest.system_name() != SystemName::LABNODE
}

fn divergent_share(row: &SummaryRow) -> Option<String> {
    let values = row.divergence.value().filter(|values| values.divergent > 0)?;
    Some(format!("{} of {}", grouped(values.divergent), grouped(values.compared)))
}

fn describe_share(finding: &Convergence) -> String {
    format!("{} of {} at W = {}", grouped(finding.divergent), grouped(finding.compared), finding.quorum)
}

/// The longest quiet period at the quorums where a missing value may only have been late.
fn quiet_period_before_missing_values(analysis: &ExperimentAnalysis, rows: &[SummaryRow]) -> Option<TimeSpan> {
    let mut longest = None;
    for row in rows {
        let missing = analysis.causes.last_writes(|quorum| quorum == row.quorum).missing;
        if missing > row.causes.erased && analysis.unexplained_values(|quorum| quorum == row.quorum) > 0 {
            longest = longest.max(analysis.rounds_at(row.quorum).filter_map(|run| run.manifest.quiet_us).max());
        }
    }
    longest
}

fn last_gap_ms(analysis: &ExperimentAnalysis, row: &SummaryRow) -> Option<f64> {
    analysis.causes.last_writes(|quorum| quorum == row.quorum).mean_gap_ms()
}

impl Pace {
    fn new(analysis: &ExperimentAnalysis, rows: &[SummaryRow]) -> Option<Self> {
        // A simulated W = 0 has no write rate to compare.
        let rows = match rows {
            [first, rest @ ..] if rest.len() > 1 && first.writes_per_s.is_none() => rest,
            _ => rows,
        };
        let gaps_ms: Vec<f64> = rows.iter().filter_map(|row| last_gap_ms(analysis, row)).collect();
        let [first_ms, .., last_ms] = gaps_ms[..] else { return None };
        let gaps = per_quorum(rows, |row| Some(format!("{} ms", compact_ms(last_gap_ms(analysis, row)?))));
        let rates =
            per_quorum(rows, |row| Some(format!("{} writes/s", per_second(analysis.completion_rate(row.quorum)?))));
        let counts: Vec<_> = rows.iter().filter_map(|row| row.divergence.value()).collect();
        Some(Self {
            rates: extremes(&rates, "and"),
            gaps: extremes(&gaps, "and"),
            slows: last_ms > 1.2 * first_ms,
            falls: matches!(counts[..], [low, .., high] if high.divergent * low.compared < low.divergent * high.compared),
        })
    }
}

/// A cause's name in the templates, and its description.
type CauseName = (&'static str, &'static str);

/// Returns each cause that occurred with its count, most frequent first.
fn ranked_causes(analysis: &ExperimentAnalysis, found: Attribution) -> Vec<(u64, CauseName)> {
    let Attribution { recorded: mut counts, mut probably_reordered, probably_unsent } = found;
    // Polling sees only some overwrites, so they are not listed as a cause of their own.
    if analysis.causes.divergence.is_some() && analysis.cause_counts().unknown > 0 {
        probably_reordered += std::mem::take(&mut counts.reordered);
    }
    let mut causes = vec![
        (counts.reordered, ("reordering", "out-of-order arrival")),
        (counts.timed_out, ("timeouts", "replication timeouts")),
        (counts.failed, ("failures", "failed replication requests")),
        (counts.erased, ("restarts", "follower restarts")),
        (probably_unsent, ("unknown", "probably stored by only W followers")),
        (probably_reordered, ("reordering", "probably out-of-order arrival")),
        (counts.unknown, ("unknown", "unknown")),
    ];
    causes.retain(|(count, _)| *count > 0);
    causes.sort_by_key(|(count, _)| Reverse(*count));
    causes
}

fn describe_causes(causes: &[(u64, CauseName)]) -> String {
    listed(causes.iter().map(|(count, (_, text))| format!("{text} ({})", grouped(*count))))
}

impl ConsistencyRow {
    fn new(analysis: &ExperimentAnalysis, row: &SummaryRow) -> Option<Self> {
        let values = row.divergence.value()?;
        let predicted = analysis.causes.last_writes(|quorum| quorum == row.quorum).predicted;
        let earlier_total = row.consistency.compared_at_last_ack;
        Some(Self {
            quorum: row.quorum,
            rate: maybe(analysis.completion_rate(row.quorum), per_second),
            compared: grouped(values.compared),
            behind: maybe(row.behind_at_last_ack, |behind| {
                beside_total(behind, earlier_total, values.compared, grouped)
            }),
            divergent: grouped(values.divergent),
            predicted: maybe(predicted, |values| fixed(values, 1)),
            causes: describe_causes(&ranked_causes(analysis, analysis.attribution(|quorum| quorum == row.quorum))),
        })
    }
}

impl ConstantRate {
    fn new(steady: SteadyLoad) -> Self {
        Self { rate: grouped(steady.rate_per_s.into()), divergent: fixed(steady.wrong, 0) }
    }
}

impl LuckyRun {
    fn new(analysis: &ExperimentAnalysis, row: &SummaryRow) -> Option<Self> {
        let finding = &row.consistency;
        if !finding.has_matched() || !analysis.has_simulated_counterexample(finding) {
            return None;
        }
        Some(Self {
            quorum: row.quorum,
            probability: percent(finding.simulated_probability?),
            trials: grouped(finding.simulated_runs?.into()),
        })
    }
}
