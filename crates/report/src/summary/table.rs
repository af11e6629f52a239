//! Formats the summary as the table that the terminal and both reports share.

use labctl_core::model::NodeId;
use labctl_metrics::{Exclusion, ExperimentAnalysis, LossScope, RunAnalysis, SummaryRow};
use labctl_text::{grouped, listed};

use super::loss;
use crate::layout::number::{bounds, compact_ms, maybe, range, share};
use crate::prose::several_runs::{group_quorums, listed_if_any};
use crate::prose::verdicts::{limits_notes, verdict_at};

/// The formatted summary.
#[derive(Debug, Clone)]
pub(crate) struct SummaryTable {
    /// W, the four latency statistics, then the other results. A newline marks where the terminal breaks a heading.
    pub(crate) headings: Vec<&'static str>,
    pub(crate) rows: Vec<Vec<String>>,
    pub(crate) notes: Vec<String>,
}

impl SummaryTable {
    pub(crate) const LATENCY_HEADING: &str = "Write latency (ms)";
    pub(crate) const STATISTICS: [&str; 4] = ["mean", "median", "p95", "p99"];

    pub(crate) fn new(analysis: &ExperimentAnalysis) -> Self {
        let summary = &analysis.rows;
        let mut table = Self {
            headings: Vec::new(),
            rows: vec![Vec::new(); summary.len()],
            notes: latency_notes(analysis, summary),
        };
        table.column("W", summary, |row| row.quorum.to_string());
        for (index, name) in Self::STATISTICS.into_iter().enumerate() {
            table.column(name, summary, |row| {
                maybe(row.latency.value(), |latency| compact_ms(latency.statistics()[index]))
            });
        }
        table.explain_gaps("Latency", summary, |row| row.latency.reason());
        table.column("Failed\nwrites", summary, |row| grouped(row.failed_writes));
        table.add_divergence(analysis, summary);
        table.column("Follower failures\ntolerated", summary, |row| {
            maybe(row.failures_tolerated.value(), u32::to_string)
        });
        table.notes.push("Follower failures tolerated: derived from the quorum size, not measured.".to_owned());
        table.explain_gaps("Failure tolerance", summary, |row| row.failures_tolerated.reason());
        if summary.iter().any(|row| row.leader_failed || row.lost_writes.measured().is_some()) {
            table.add_loss(summary);
        }
        if analysis.studies_staleness() {
            table.add_stale_reads(summary);
        }
        if analysis.limits.choice().is_some() {
            table.column("Your\nlimits", summary, |row| maybe(verdict_at(&analysis.limits, row.quorum), str::to_owned));
            table.notes.extend(limits_notes(&analysis.limits));
        }
        table
    }

    fn column(&mut self, heading: &'static str, summary: &[SummaryRow], cell: impl Fn(&SummaryRow) -> String) {
        self.headings.push(heading);
        self.rows.iter_mut().zip(summary).for_each(|(cells, row)| cells.push(cell(row)));
    }

    fn explain_gaps(&mut self, subject: &str, summary: &[SummaryRow], reason: fn(&SummaryRow) -> Option<&str>) {
        for (reason, quorums) in group_quorums(summary.iter().filter_map(|row| Some((row.quorum, reason(row)?)))) {
            self.notes.push(format!("{subject} is unknown at W = {}: {reason}.", listed(quorums)));
        }
    }

    fn add_divergence(&mut self, analysis: &ExperimentAnalysis, summary: &[SummaryRow]) {
        self.column("Divergent\nvalues", summary, |row| {
            maybe(row.divergence.value(), |values| {
                format!("{}/{}", grouped(values.divergent), grouped(values.compared))
            })
        });
        if summary.iter().any(|row| row.divergence.value().is_some()) {
            let note =
                "Divergent values: follower values that differ from the leader's after replication has finished.";
            self.notes.push(note.to_owned());
        }
        let counted = summary.iter().filter(|row| row.divergence.value().is_some());
        for (absence, quorums) in group_quorums(counted.filter_map(|row| Some((row.quorum, absence(analysis, row)?)))) {
            self.notes.push(format!("At W = {}, {absence}, so only the other followers are counted.", listed(quorums)));
        }
        self.explain_gaps("Divergence", summary, |row| row.divergence.reason());
    }

    fn add_loss(&mut self, summary: &[SummaryRow]) {
        self.column("Lost\nwrites", summary, |row| maybe(row.lost_writes.measured(), loss::fraction));
        let scopes =
            group_quorums(summary.iter().filter_map(|row| Some((row.quorum, row.lost_writes.measured()?.scope))));
        for (scope, quorums) in &scopes {
            let nodes = match scope {
                LossScope::Successor => "the follower that replaces the leader",
                LossScope::AllNodes => "every surviving node",
            };
            let at = if scopes.len() > 1 { format!(" at W = {}", listed(quorums)) } else { String::new() };
            self.notes.push(format!("Lost writes{at} (measured): acknowledged writes missing from {nodes}."));
        }
        self.explain_gaps("Loss", summary, |row| match row.lost_writes.measured() {
            None if !row.leader_failed => Some("the leader did not crash during the workload"),
            _ => row.lost_writes.reason(),
        });
    }

    fn add_stale_reads(&mut self, summary: &[SummaryRow]) {
        self.column("Stale\nreads", summary, |row| maybe(row.stale_reads.value(), |stale| bounds(*stale, share)));
        let mut note =
            "Stale reads (estimated): for a random follower's local state at the moment of acknowledgement.".to_owned();
        if summary.iter().any(|row| row.stale_ignores_overwrites) {
            note.push_str(" The estimate ignores that an older write can overwrite the new one.");
        }
        self.notes.push(note);
        self.explain_gaps("Staleness", summary, |row| row.stale_reads.reason());
    }
}

/// Names the followers that a row's comparison lacks, as in `f3 was down`.
fn absence(analysis: &ExperimentAnalysis, row: &SummaryRow) -> Option<String> {
    let absent = &row.consistency.absent;
    let faults = analysis.rounds_at(row.quorum).flat_map(RunAnalysis::fault_periods);
    let ended: Vec<NodeId> = faults.filter(|fault| fault.kind.ends_the_node()).map(|fault| fault.node).collect();
    let state = match absent.len() {
        0 => return None,
        _ if absent.iter().any(|node| !ended.contains(node)) => "could not be read",
        1 => "was down",
        _ => "were down",
    };
    Some(format!("{} {state}", listed(absent)))
}

fn latency_notes(analysis: &ExperimentAnalysis, summary: &[SummaryRow]) -> Vec<String> {
    let mut notes = Vec::new();
    if summary.iter().any(|row| row.rounds > 1)
        && let Some(rounds) = range(summary.iter().map(|row| row.rounds as f64), integer)
    {
        notes.push(format!("Each row combines all writes of {rounds} rounds."));
    }
    let latencies = summary.iter().filter_map(|row| Some((row.quorum, row.latency.value()?)));
    let interrupted = latencies.clone().filter(|(_, latency)| latency.is_before_fault);
    if let Some(interrupted) = listed_if_any(interrupted.map(|(quorum, _)| quorum)) {
        let mut note =
            format!("Latency at W = {interrupted} covers only the writes acknowledged before the first fault.");
        let whole = latencies.clone().filter(|(_, latency)| !latency.is_before_fault);
        if let Some(others) = listed_if_any(whole.map(|(quorum, _)| quorum)) {
            note += &format!(" Latency at W = {others} covers the whole run.");
        }
        notes.push(note);
    }
    let mostly_failed = analysis.latencies.iter().filter(|latency| latency.exclusion == Some(Exclusion::MostFailed));
    if let Some(mostly_failed) = listed_if_any(mostly_failed.map(|latency| latency.quorum)) {
        notes.push(format!(
            "Most writes failed at W = {mostly_failed}. Latency there covers only the others and is not used for trends."
        ));
    }
    let small_samples = latencies.filter(|(_, latency)| latency.is_p99_approximate());
    if let Some(samples) = range(small_samples.map(|(_, latency)| latency.samples as f64), integer) {
        notes.push(format!("p99 is approximate with a sample size of {samples}."));
    }
    notes
}

fn integer(value: f64) -> String {
    grouped(value as u64)
}
