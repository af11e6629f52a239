//! What was tested: the original lab's statements, the leader, and what an acknowledgement meant.

use crate::document::{Block, Table};
use crate::model::{ComparedExperiment, ComparedRun, Report, RunReport};
use crate::number::{bounds, count, fixed, grouped, listed, maybe, ms};
use crate::topic::{Blocks, Chapter, Finding, Page, Topic};
use labctl_metrics::{Bounds, Claim, ClaimFinding, Diagnosis, Durability, Evidence, LeaderDefect, Need};

pub(super) const CLAIMS: Topic = Topic::new("claims", "The lab's hypotheses", Chapter::Overview, claims);

pub(super) const MECHANISMS: Topic =
    Topic::new("mechanisms", "Convergence mechanisms", Chapter::Comparison, |report, _| {
        Ok(guards(&report.experiments).map(Block::Table).into_iter().collect())
    });

pub(super) const DIAGNOSIS: Topic = Topic {
    needs: &[Need::IndependentWrites],
    ..Topic::new("diagnosis", "Leader behaviour", Chapter::Checks, diagnosis)
};

pub(super) const GUARANTEE: Topic = Topic {
    needs: &[Need::Arrivals, Need::Received],
    finding: Finding::Always(|report| guarantee(&report.runs)),
    ..Topic::new("guarantee", "Quorum guarantee", Chapter::Checks, |_, page| Ok(vec![Block::paragraph(page.finding())]))
};

/// What each rule on the leader looks for.
const RULES: [(LeaderDefect, &str); 4] = [
    (LeaderDefect::WaitsForAll, "a leader that waits for all followers at every W"),
    (LeaderDefect::WaitsForNone, "a leader that responds without waiting for any follower"),
    (LeaderDefect::FewerThanW, "a leader that responds with fewer than W acknowledgements"),
    (LeaderDefect::CancelsAtQuorum, "replication that is cancelled once W followers have acknowledged"),
];

fn claims(report: &Report, _: &mut Page<'_>) -> Blocks {
    let row = |claim: &Claim| {
        let verdict = match claim.finding {
            ClaimFinding::Confirmed => "confirmed",
            ClaimFinding::Refuted if was_observed(&claim.evidence) => "observed but not guaranteed",
            ClaimFinding::NotTestable if was_observed(&claim.evidence) => "observed but inconclusive",
            ClaimFinding::Refuted => "refuted",
            ClaimFinding::NotTestable => "inconclusive",
        };
        vec![claim.statement.to_owned(), verdict.to_owned(), claim.sentence.clone()]
    };
    Ok(vec![Block::Table(
        Table::new("").text(&["Hypothesis", "Verdict", "Evidence"]).rows(report.claims.iter().map(row)),
    )])
}

/// What keeps followers from diverging in each experiment that has data, and what it costs; `None` if
/// there are no others, or none of them has anything that does.
fn guards(experiments: &[ComparedExperiment]) -> Option<Table> {
    if experiments.iter().flat_map(|experiment| &experiment.runs).all(|run| run.mechanism.is_none()) {
        return None;
    }
    let row = |experiment: &ComparedExperiment| {
        let runs = &experiment.runs;
        let kept: Vec<&ComparedRun> = runs.iter().filter(|run| run.mechanism.is_some()).collect();
        let guard = match kept.first().and_then(|run| run.mechanism) {
            None if runs.iter().any(|run| run.diverged.is_some_and(|copies| copies > 0)) => "none".to_owned(),
            None => "unknown".to_owned(),
            Some(mechanism) if kept.len() == runs.len() => mechanism.reason().to_owned(),
            Some(mechanism) => {
                format!("at W = {}: {}", listed(kept.iter().map(|run| run.quorum)), mechanism.reason())
            }
        };
        let cells = |cell: fn(&ComparedRun) -> String| {
            let ends = runs.first().into_iter().chain(runs.last().filter(|_| runs.len() > 1));
            ends.map(|run| format!("{} at W = {}", cell(run), run.quorum)).collect::<Vec<_>>().join(", ")
        };
        vec![
            experiment.name.to_string(),
            guard,
            cells(|run| format!("{} of {}", maybe(run.diverged, grouped), grouped(run.pairs))),
            cells(|run| maybe(run.mean_ms, |mean| format!("{} ms", ms(mean)))),
        ]
    };
    let table = Table::new(
        "The mechanism that makes followers converge in each experiment, with the results of one run. Without a \
         mechanism, followers may still match by chance.",
    )
    .text(&["experiment", "mechanism", "divergent values", "mean latency"]);
    Some(table.rows(experiments.iter().map(row)))
}

/// Returns whether the hypothesis held in all of these runs. A guarantee cannot be observed.
fn was_observed(evidence: &Evidence) -> bool {
    match evidence {
        Evidence::Steps { steps } => !steps.is_empty() && steps.iter().all(|step| step.rise.value_ms > 0.0),
        Evidence::Tails { shapes } => {
            matches!(shapes.as_slice(), [low, high] if high.median_to_p95 > low.median_to_p95)
        }
        Evidence::Divergence { runs } => !runs.is_empty() && runs.iter().all(|run| run.held == Some(true)),
        Evidence::Counterexamples { .. } => false,
    }
}

fn diagnosis(report: &Report, _: &mut Page<'_>) -> Blocks {
    if report.diagnoses.is_empty() {
        let rules = listed(RULES.iter().map(|(_, what)| what));
        let text = format!("{}{} {rules}.{}", busy(report), no_sign(report), judged(report));
        return Ok(vec![Block::paragraph(text)]);
    }
    let blocks = report
        .diagnoses
        .iter()
        .flat_map(|diagnosis| [Block::paragraph(diagnosis.sentence.clone()), Block::Table(readings(diagnosis))]);
    Ok(blocks.collect())
}

/// That no rule applies. Writes that were answered before W followers had them are a sign all the
/// same, of the leader or of a `writes.csv` that is not of the same run as the trace.
fn no_sign(report: &Report) -> String {
    let breaches = breaches(report.runs.iter().filter_map(|run| run.durability()));
    if breaches.is_empty() {
        return "No leader defect was detected. The checks look for".to_owned();
    }
    let why = if report.runs.iter().any(|run| run.is_outside) {
        "The leader responds too early"
    } else {
        "Either the leader responds too early, or writes.csv and the trace come from different runs"
    };
    format!("The quorum was violated: {breaches}. {why}. The other checks detected no defect. They look for")
}

/// Broken promises, each with its W.
fn breaches<'a>(all: impl Iterator<Item = &'a Durability>) -> String {
    all.filter_map(|of| Some(of.breach?.to_string())).collect::<Vec<_>>().join("; ")
}

/// That the rules did not go by latencies at all, said first.
fn busy(report: &Report) -> &'static str {
    let is_busy = report.runs.iter().any(RunReport::was_machine_busy);
    if is_busy { "This machine was too busy to attribute high latency to the leader. " } else { "" }
}

/// Which writes the rules had to go by, where some met a fault.
fn judged(report: &Report) -> &'static str {
    let met = || report.runs.iter().filter(|run| run.faults.is_some());
    if met().count() == 0 {
        ""
    } else if met().all(|run| run.overhead.figures.n == 0) {
        " Every write overlapped a fault, so latency could not be checked."
    } else {
        " The latency checks used only writes that did not overlap a fault."
    }
}

fn readings(diagnosis: &Diagnosis) -> Table {
    let what = RULES.iter().find(|(fault, _)| *fault == diagnosis.fault).map_or("", |(_, what)| what);
    let (quantity, decimals) = match diagnosis.fault {
        LeaderDefect::CancelsAtQuorum => ("fraction of replication messages that never arrived", 2),
        LeaderDefect::WaitsForAll | LeaderDefect::WaitsForNone | LeaderDefect::FewerThanW => {
            ("mean latencies in ms", 1)
        }
    };
    let readings = diagnosis.readings.iter().map(|reading| {
        vec![reading.quorum.to_string(), fixed(reading.measured, decimals), fixed(reading.expected, decimals)]
    });
    Table::new(format!("Evidence of {what}: {quantity}.")).numbers(&["W", "measured", "expected"]).rows(readings)
}

/// Whether an acknowledgement meant W copies, and what older writes undid.
fn guarantee(runs: &[RunReport]) -> String {
    // At W = 0 an acknowledgement promises no copy.
    let is_promise = |run: &&RunReport| run.quorum > 0 || runs.iter().all(|run| run.quorum == 0);
    let all = || runs.iter().filter(is_promise).filter_map(|run| run.durability());
    let sum = |of: fn(&Durability) -> u64| all().map(of).sum::<u64>();
    let is_outside = runs.iter().any(|run| run.is_outside);
    let (checked, unchecked) = (sum(|of| of.checked), sum(|of| of.unchecked));
    let breaches = breaches(all());
    let mut text = if breaches.is_empty() {
        kept(checked, unchecked, is_outside)
    } else {
        let unknown =
            if unchecked > 0 { format!(" {} could not be checked.", grouped(unchecked)) } else { String::new() };
        format!("Some writes were acknowledged before they had reached W followers: {breaches}.{unknown}")
    };
    let fewer = Bounds { lower: sum(|of| of.held_by_fewer.lower), upper: sum(|of| of.held_by_fewer.upper) };
    // Readers do not tell when a follower held a write that it did not show.
    if !is_outside && fewer.upper > 0 {
        let deaths = if runs.iter().any(|run| run.faults.is_some()) { " or a follower had failed" } else { "" };
        text += &format!(
            " Receiving a write does not mean keeping it: when acknowledged, {} of these writes remained on fewer \
             than W followers, because an older write had overwritten them{deaths}.",
            bounds(fewer, grouped)
        );
    }
    let overwritten = all().filter(|of| of.overwritten_writes > 0);
    let overwritten = listed(overwritten.map(|of| format!("{} at W = {}", grouped(of.overwritten_writes), of.quorum)));
    if !overwritten.is_empty() {
        text += &format!(
            " Over the whole run, the number of acknowledged writes that an older write overwrote on some follower \
             was {overwritten}."
        );
    }
    text
}

/// Of how many acknowledged writes it is known that they had reached W followers, if no other is known not to have.
fn kept(checked: u64, unchecked: u64, is_outside: bool) -> String {
    let against = if is_outside { "the polls" } else { "the trace" };
    let all = count(checked + unchecked, "acknowledged write");
    match (checked, unchecked) {
        (0, _) => format!(
            "It is not possible to determine from {against} whether acknowledged writes had reached W followers."
        ),
        (_, 1..) if is_outside => format!(
            "No write is known to have been acknowledged before it reached W followers. Polling is too coarse to \
             verify every write, but it confirmed {} of {all}.",
            grouped(checked)
        ),
        (1, 0) => format!(
            "According to {against}, the only acknowledged write had reached at least W followers when the client \
             received the response."
        ),
        (_, 0) => format!(
            "According to {against}, all {all} had reached at least W followers when the client received the \
             response."
        ),
        _ => format!(
            "According to {against}, {} of {all} had reached at least W followers when the client received the \
             response. The other {} could not be checked.",
            grouped(checked),
            grouped(unchecked)
        ),
    }
}
