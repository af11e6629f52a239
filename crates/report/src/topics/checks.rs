//! The lab's hypotheses, the convergence mechanisms, and the check of the quorum guarantee.

use labctl_metrics::{Bounds, ComparedExperiment, ComparedRun, Durability, ExperimentAnalysis, Need, RunAnalysis};
use labctl_text::{count, grouped, listed};

use super::scope::{Scope, at_quorums};
use crate::layout::document::{Block, Table};
use crate::layout::number::{bounds, maybe, ms};
use crate::prose::several_runs::listed_if_any;
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

pub(super) const CLAIMS: Topic = Topic::new("claims", "The lab's hypotheses", Chapter::Overview, claims);

pub(super) const MECHANISMS: Topic =
    Topic::new("mechanisms", "Convergence mechanisms", Chapter::Comparison, |analysis, _| {
        Ok(mechanism_table(&analysis.experiments).map(Block::Table).into_iter().collect())
    });

pub(super) const GUARANTEE: Topic = Topic {
    needs: &[Need::Arrivals, Need::Received],
    finding: Finding::Always(guarantee),
    ..Topic::new("guarantee", "Quorum guarantee", Chapter::Checks, |_, page| Ok(vec![Block::paragraph(page.finding())]))
};

fn claims(_: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let table = Table::of("", page.inputs.hypotheses)
        .text("Hypothesis", |row| &row.hypothesis)
        .text("Verdict", |row| &row.verdict)
        .text("Evidence", |row| &row.sentence);
    Ok(vec![Block::Table(table.build())])
}

/// Tabulates each experiment's convergence mechanism and latency. Returns `None` if no compared experiment has one.
fn mechanism_table(experiments: &[ComparedExperiment]) -> Option<Table> {
    if experiments.iter().flat_map(|experiment| &experiment.runs).all(|run| run.mechanism.is_none()) {
        return None;
    }
    let caption = "The mechanism that makes followers converge in each experiment, with the results of all rounds. Without \
                   a mechanism, followers may still match by chance.";
    let table = Table::of(caption, experiments)
        .text("experiment", |experiment| &experiment.name)
        .text("mechanism", |experiment| describe_mechanism(&experiment.runs))
        .text("divergent values", |experiment| at_first_and_last(&experiment.runs, divergent_values))
        .text("mean latency", |experiment| at_first_and_last(&experiment.runs, mean_latency));
    Some(table.build())
}

fn describe_mechanism(runs: &[ComparedRun]) -> String {
    let protected: Vec<&ComparedRun> = runs.iter().filter(|run| run.mechanism.is_some()).collect();
    match protected.first().and_then(|run| run.mechanism) {
        None if runs.iter().any(|run| run.diverged.is_some_and(|copies| copies > 0)) => "none".to_owned(),
        None => "unknown".to_owned(),
        Some(mechanism) if protected.len() == runs.len() => mechanism.reason().to_owned(),
        Some(mechanism) => {
            format!("at W = {}: {}", listed(protected.iter().map(|run| run.quorum)), mechanism.reason())
        }
    }
}

fn divergent_values(run: &ComparedRun) -> String {
    format!("{} of {}", maybe(run.diverged, grouped), grouped(run.pairs))
}

fn mean_latency(run: &ComparedRun) -> String {
    maybe(run.mean_ms, |mean| format!("{} ms", ms(mean)))
}

fn at_first_and_last(runs: &[ComparedRun], cell: fn(&ComparedRun) -> String) -> String {
    match runs {
        [] => String::new(),
        [only] => format!("{} at W = {}", cell(only), only.quorum),
        [first, .., last] => format!("{} at W = {}, {} at W = {}", cell(first), first.quorum, cell(last), last.quorum),
    }
}

/// Lists the quorum violations.
fn breaches<'a>(all: impl Iterator<Item = &'a Durability>) -> String {
    all.filter_map(|durability| Some(durability.breach?.to_string())).collect::<Vec<_>>().join("; ")
}

/// Reports whether acknowledged writes had reached W followers, and how many were later overwritten.
fn guarantee(scope: &Scope<'_>) -> String {
    let runs = &scope.runs;
    // W = 0 guarantees nothing, so its writes would only inflate the number of writes checked.
    let is_only_zero = runs.iter().all(|run| run.quorum == 0);
    let all: Vec<&Durability> =
        runs.iter().filter(|run| run.quorum > 0 || is_only_zero).filter_map(|run| run.durability()).collect();
    let is_polled = runs.iter().any(|run| run.is_polled);
    let checked: u64 = all.iter().map(|durability| durability.checked).sum();
    let unchecked: u64 = all.iter().map(|durability| durability.unchecked).sum();
    let breaches = breaches(all.iter().copied());
    let mut text = if breaches.is_empty() {
        verified(checked, unchecked, is_polled)
    } else {
        let unknown =
            if unchecked > 0 { format!(" {} could not be checked.", grouped(unchecked)) } else { String::new() };
        let cause = if is_polled {
            "Either the leader responds too early, or followers acknowledge writes that they do not store"
        } else {
            "Either the leader responds too early, or writes.csv and the replication trace come from different runs"
        };
        format!("Some writes were acknowledged before W followers had stored them: {breaches}.{unknown} {cause}.")
    };
    let fewer: Bounds<u64> = all.iter().map(|durability| durability.held_by_fewer).sum();
    // Polling cannot detect a write that a follower had but did not return.
    if !is_polled && fewer.upper > 0 {
        let failures = if runs.iter().any(|run| run.faults.is_some()) { " or a follower had failed" } else { "" };
        text += &format!(
            " A follower can lose a write after receiving it. At the moment of acknowledgement, {} of these writes \
             remained on fewer than W followers, because an older write had overwritten them{failures}.",
            bounds(fewer, grouped)
        );
    }
    let mut overwritten = scope.by_quorum(overwritten_writes);
    overwritten.retain(|(quorum, _)| *quorum > 0 || is_only_zero);
    if let Some(overwritten) = listed_if_any(at_quorums(overwritten)) {
        text += &format!(
            " Over the whole run, the number of acknowledged writes that an older write overwrote on some follower \
             was {overwritten}."
        );
    }
    text
}

fn overwritten_writes(rounds: &[&RunAnalysis]) -> Option<String> {
    let writes = rounds.iter().filter_map(|run| run.durability()).map(|durability| durability.overwritten_writes).sum();
    if writes > 0 { Some(grouped(writes)) } else { None }
}

/// Reports how many writes were verified, given that no violation was found.
pub(crate) fn verified(checked: u64, unchecked: u64, is_polled: bool) -> String {
    let evidence = if is_polled { "the polls" } else { "the trace" };
    let all = count(checked + unchecked, "acknowledged write");
    match (checked, unchecked) {
        (0, _) => format!(
            "It is not possible to determine from {evidence} whether acknowledged writes had reached W followers."
        ),
        (_, 1..) if is_polled => format!(
            "No write is known to have been acknowledged before it reached W followers. Polling often sees an \
             arrival only after the response, even for a correct node, so it could verify only {} of {all}.",
            grouped(checked)
        ),
        (1, 0) => format!(
            "According to {evidence}, the only acknowledged write had reached at least W followers when the client \
             received the response."
        ),
        (_, 0) => format!(
            "According to {evidence}, all {all} had reached at least W followers when the client received the \
             response."
        ),
        _ => format!(
            "According to {evidence}, {} of {all} had reached at least W followers when the client received the \
             response. The other {} could not be checked.",
            grouped(checked),
            grouped(unchecked)
        ),
    }
}
