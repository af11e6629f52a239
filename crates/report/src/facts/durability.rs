//! Template variables that describe lost writes and stale reads.

use labctl_metrics::{Bounds, ExperimentAnalysis, LossScope, LostWrites, Sourced, SummaryRow, can_be_replaced};
use labctl_text::grouped;
use serde::Serialize;

use super::lists::{at_each_quorum, extremes, per_quorum, quorums};
use crate::layout::number::{NONE, bounds, compact_ms, fixed, maybe, per_second, range, share};
use crate::prose::several_runs::group_quorums;
use crate::summary::loss;

/// An estimate of the share of stale reads is omitted if its bounds are further apart than this.
const MAX_STALE_RANGE: f64 = 0.25;

const TOO_WIDE: &str = "the range of possible values is too wide";

#[derive(Serialize)]
pub(super) struct Durability {
    leader_failed: bool,
    /// Measured losses whose lower bound is above zero, such as `41 of 41 at W = 1`.
    lost: String,
    /// Measured losses whose lower bound is zero.
    possibly_lost: String,
    /// The quorums at which, in some round, the leader failed only after it had acknowledged every write.
    ended_first_at: String,
    /// The distinct scopes of the measured losses: `successor`, `all_nodes` or both.
    scopes: Vec<LossScope>,
    /// The quorums at which writes were lost because the followers copied the state of a leader that restarted empty.
    emptied_at: String,
    /// Whether the nodes elected a new leader at every W with a measured loss.
    was_rolled_back: bool,
    /// The quorums at which the nodes elected a new leader.
    elected_at: String,
    /// The time from the leader's failure to the first acknowledged write, as a range over all runs.
    resumed_after_ms: Option<String>,
    /// The quorums at which a node took over, but failed labctl's first write.
    not_resumed_at: String,
    none_lost_at: String,
    /// Quorums at which the leader failed but the loss could not be measured.
    unknown_at: String,
    /// Quorums at which writes were lost despite a documented guarantee.
    contradicted_at: String,
    /// The quorum N, if a write was lost there because an older write overwrote it on the successor.
    overwritten_at: String,
    /// Whether the measured loss was zero at exactly the quorums above 0, and no guarantee starts above W = 1.
    one_was_enough: bool,
    /// The estimated loss at the lowest and the highest W at which at least half of the writes succeeded.
    estimated: String,
    /// Whether the estimated loss is clearly lower at the highest W than at the lowest.
    estimate_falls: bool,
    /// Whether the estimated loss is above zero even at W = N.
    is_at_risk_at_n: bool,
    documented_at: String,
    /// The estimated stale reads at the lowest and the highest W.
    stale: String,
    /// Whether that estimate ignores that an older write can overwrite the new one, as it does with a read delay.
    stale_ignores_overwrites: bool,
    /// Why some results are unavailable.
    reasons: Vec<String>,
    /// Whether `table` has any loss or share of stale reads.
    has_results: bool,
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
    pub(super) fn new(analysis: &ExperimentAnalysis, rows: &[SummaryRow]) -> Self {
        let estimates: Vec<Bounds<f64>> = rows.iter().filter_map(comparable_estimate).collect();
        let table: Vec<DurabilityRow> = rows.iter().map(DurabilityRow::new).collect();
        let losses: Vec<&SummaryRow> = rows.iter().filter(|row| row.has_measured_loss()).collect();
        let outages_ms: Vec<f64> =
            analysis.all_rounds().filter_map(|run| run.failover.as_ref()?.leaderless_ms).collect();
        let scopes = group_quorums(rows.iter().filter_map(|row| Some((row.quorum, row.lost_writes.measured()?.scope))));
        Self {
            leader_failed: rows.iter().any(|row| row.leader_failed),
            lost: measured_losses(rows, |lost| lost.writes.lower > 0.0),
            possibly_lost: measured_losses(rows, |lost| lost.writes.lower == 0.0 && lost.writes.upper > 0.0),
            ended_first_at: quorums(rows, |row| row.ended_before_failure),
            scopes: scopes.into_iter().map(|(scope, _)| scope).collect(),
            emptied_at: quorums(rows, |row| was_emptied(analysis, row)),
            was_rolled_back: !losses.is_empty() && losses.iter().all(|row| had_election(analysis, row)),
            elected_at: quorums(rows, |row| had_election(analysis, row)),
            resumed_after_ms: range(outages_ms.into_iter(), compact_ms),
            not_resumed_at: quorums(rows, |row| stayed_unwritable(analysis, row)),
            none_lost_at: quorums(rows, lost_nothing),
            unknown_at: quorums(rows, |row| row.leader_failed && row.lost_writes.measured().is_none()),
            contradicted_at: quorums(rows, |row| row.has_durability_guarantee && row.has_measured_loss()),
            overwritten_at: quorums(rows, |row| was_overwritten_at_n(analysis, row)),
            one_was_enough: rows.iter().any(|row| row.quorum == 1 && row.failed_writes < row.writes)
                && rows.iter().all(|row| lost_nothing(row) == (row.quorum > 0))
                && !guarantee_needs_several_acks(analysis),
            estimated: extremes(&per_quorum(rows, estimated_loss), "and"),
            estimate_falls: matches!(estimates.as_slice(), [first, .., last] if first.lower > last.upper + 0.1),
            is_at_risk_at_n: rows.iter().any(is_at_risk_at_n),
            documented_at: quorums(rows, |row| matches!(row.lost_writes, Sourced::Documented(_))),
            stale: extremes(&per_quorum(rows, stale_reads), "and"),
            stale_ignores_overwrites: rows.iter().any(|row| row.stale_ignores_overwrites),
            reasons: rows.iter().flat_map(reasons).flatten().map(str::to_owned).collect(),
            has_results: table.iter().any(|row| [&row.lost, &row.lost_at_random, &row.stale] != [NONE; 3]),
            table,
        }
    }
}

impl DurabilityRow {
    fn new(row: &SummaryRow) -> Self {
        Self {
            quorum: row.quorum,
            rate: maybe(row.writes_per_s, per_second),
            lost: loss_cell(&row.lost_writes),
            lost_at_random: loss_cell(&row.lost_with_random_successor),
            stale: maybe(stale_reads(row), |stale| stale),
        }
    }
}

fn measured_losses(rows: &[SummaryRow], is_selected: fn(&LostWrites) -> bool) -> String {
    at_each_quorum(rows, |row| {
        let lost = row.lost_writes.measured().filter(|lost| is_selected(lost))?;
        Some(format!("{} of {}", loss::amount(lost), grouped(lost.acknowledged)))
    })
}

fn had_election(analysis: &ExperimentAnalysis, row: &SummaryRow) -> bool {
    analysis.rounds_at(row.quorum).any(|run| !run.manifest.leader_changes.is_empty())
}

fn was_emptied(analysis: &ExperimentAnalysis, row: &SummaryRow) -> bool {
    analysis.rounds_at(row.quorum).any(|run| run.survival.was_leader_emptied && run.lost_acknowledged_writes())
}

/// At W = N, every follower has received each acknowledged write. Without a follower fault, only an overwrite removes it.
fn was_overwritten_at_n(analysis: &ExperimentAnalysis, row: &SummaryRow) -> bool {
    let is_successors = row.lost_writes.measured().is_some_and(|lost| lost.scope == LossScope::Successor);
    row.has_measured_loss()
        && is_successors
        && analysis.rounds_at(row.quorum).all(|run| {
            run.quorum == run.followers()
                && run.fault_periods().all(|fault| fault.node.is_leader())
                && run.durability().is_some_and(|found| found.breach.is_none())
                && can_be_replaced(&run.manifest)
        })
}

fn stayed_unwritable(analysis: &ExperimentAnalysis, row: &SummaryRow) -> bool {
    let mut failovers = analysis.rounds_at(row.quorum).filter_map(|run| run.failover.as_ref());
    failovers.any(|failover| failover.promoted_after_ms.is_some() && failover.leaderless_ms.is_none())
}

fn guarantee_needs_several_acks(analysis: &ExperimentAnalysis) -> bool {
    let of_failovers = analysis.all_rounds().filter_map(|run| run.failover.as_ref()?.facts.none_lost_from);
    of_failovers.chain(analysis.none_lost_from).any(|minimum| minimum > 1)
}

fn lost_nothing(row: &SummaryRow) -> bool {
    row.lost_writes.measured().is_some_and(|lost| lost.writes.upper == 0.0)
}

fn estimated_loss(row: &SummaryRow) -> Option<String> {
    Some(bounds(comparable_estimate(row)?, |mean| fixed(mean, 1)))
}

fn reasons(row: &SummaryRow) -> [Option<&str>; 4] {
    let too_wide = if has_wide_estimate(row) { Some(TOO_WIDE) } else { None };
    [row.lost_writes.reason(), row.lost_with_random_successor.reason(), row.stale_reads.reason(), too_wide]
}

/// Returns whether the upper bound of an estimate is more than twice the lower bound, and more than half a write above it.
fn is_too_wide(lost: &Sourced<LostWrites>) -> bool {
    matches!(lost, Sourced::Estimated(LostWrites { writes, .. }) if writes.upper - writes.lower > writes.lower.max(0.5))
}

fn is_at_risk_at_n(row: &SummaryRow) -> bool {
    row.failures_tolerated.value() == Some(&0) && comparable_estimate(row).is_some_and(|lost| lost.lower > 0.0)
}

fn has_wide_estimate(row: &SummaryRow) -> bool {
    is_too_wide(&row.lost_writes)
        || is_too_wide(&row.lost_with_random_successor)
        || (row.stale_reads.value().is_some() && stale_reads(row).is_none())
}

/// Returns the estimated loss, unless it is small only because most writes were never acknowledged.
fn comparable_estimate(row: &SummaryRow) -> Option<Bounds<f64>> {
    match &row.lost_writes {
        lost if is_too_wide(lost) || 2 * row.failed_writes > row.writes => None,
        Sourced::Estimated(lost) => Some(lost.writes),
        _ => None,
    }
}

fn loss_cell(lost: &Sourced<LostWrites>) -> String {
    if is_too_wide(lost) { NONE.to_owned() } else { loss::with_source(lost) }
}

fn stale_reads(row: &SummaryRow) -> Option<String> {
    let stale = row.stale_reads.value().filter(|stale| stale.upper - stale.lower <= MAX_STALE_RANGE)?;
    Some(bounds(*stale, share))
}
