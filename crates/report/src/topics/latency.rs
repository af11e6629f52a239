//! Write latency by quorum, and paired comparisons between quorums.

use labctl_metrics::metric::details::{INTERRUPTED, MEAN_AT_LEAST};
use labctl_metrics::metric::{ACKNOWLEDGED, FAILED, MEAN, MEDIAN, Metric, P95, P99, UNANSWERED};
use labctl_metrics::{ExperimentAnalysis, Need, NotPredicted, Paired, PooledLatency, RunAnalysis};
use labctl_text::grouped;

use super::metric_table::{Intervals, metric_table};
use super::statistics::{BASIS, Statistics, method, method_sentence, omitted_writes, summary_chart, table_notes};
use crate::ReportError;
use crate::charts::against_quorum::PHONE;
use crate::layout::document::{Block, Table};
use crate::layout::figures::with_phone_version;
use crate::layout::number::{interval, maybe, ms};
use crate::prose::several_runs::{listed_if_any, quorums_where};
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

const CAPTION: &str = "Write latency by quorum";

const OUTCOMES: [Metric; 5] = [ACKNOWLEDGED, FAILED, UNANSWERED, INTERRUPTED, MEAN_AT_LEAST];
const STATISTICS: [Metric; 4] = [MEAN, MEDIAN, P95, P99];

pub(super) const TOPIC: Topic = Topic {
    file: Some("quorum_vs_latency_full.png"),
    finding: Finding::Always(|scope| finding(scope.analysis)),
    ..Topic::new("latency", "Latency by quorum", Chapter::Latency, blocks)
};

fn blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let runs = &analysis.runs;
    let statistics: Vec<Statistics> = runs.iter().map(Statistics::from_latency).collect();
    let mut blocks = vec![figure(analysis, &statistics, page)?];
    let caption = format!("The outcomes of the writes.{}", bias_note(runs));
    blocks.push(Block::Table(metric_table(&caption, runs, &OUTCOMES, Intervals::Shown)));
    let caption = "Latency of the n acknowledged writes, over the whole run.";
    if analysis.latencies.iter().any(PooledLatency::is_distorted_by_load) {
        let caption = format!("{caption}{}", method_sentence(&statistics));
        blocks.push(Block::Table(metric_table(&caption, runs, &STATISTICS, Intervals::Omitted)));
        blocks.push(Block::paragraph("Confidence intervals are omitted, because the machine's CPUs were saturated."));
        return Ok(blocks);
    }
    let caption = format!("{caption}{}", table_notes(&statistics));
    blocks.push(Block::Table(metric_table(&caption, runs, &STATISTICS, Intervals::Shown)));
    blocks.push(Block::Table(pairs(analysis)));
    let withheld = runs.iter().find_map(|run| run.withheld(&[Need::Delays, Need::IndependentWrites]));
    if let Some(reason) = withheld {
        blocks.push(Block::paragraph(format!("Individual writes cannot be compared across quorums: {reason}.")));
    }
    Ok(blocks)
}

fn figure(analysis: &ExperimentAnalysis, statistics: &[Statistics], page: &mut Page<'_>) -> Result<Block, ReportError> {
    let chart = summary_chart(analysis);
    let solid = analysis.origin().solid();
    let mut subtitle = format!("Solid lines are {solid}.");
    // This shorter legend leaves room for a note on failed writes.
    let mut legend = format!("Solid: {solid}.");
    if analysis.latencies.iter().any(|latency| latency.mean.interval_ms.lower.is_some()) {
        subtitle += " Bars are 95% confidence intervals of the mean.";
        legend += " Bars: 95% confidence intervals of the mean.";
    }
    let mut reading = subtitle.clone();
    if let Some(method) = method(statistics) {
        subtitle += " The dashed line is the predicted mean.";
        legend += " Dashed: predicted mean.";
        reading += &format!(" The dashed line is the mean predicted from {BASIS}, {method}.");
    }
    if let Some(omitted) = omitted_writes(&analysis.rows) {
        subtitle = format!("{omitted} {legend}");
        reading = format!("{omitted} {reading}");
    }
    page.set_caption(if analysis.latencies.is_empty() { page.finding().to_owned() } else { CAPTION.to_owned() });
    let figure = page.figure(reading + &unpredicted(&analysis.runs), &subtitle, |title| chart.scene(title))?;
    with_phone_version(figure, &chart.scene_of_width(PHONE, None))
}

/// Like the figure, this always covers all rounds.
fn finding(analysis: &ExperimentAnalysis) -> String {
    let latencies = analysis.rows.iter().filter_map(|row| Some((row.quorum, row.latency.value()?)));
    let whole = latencies.filter(|(_, latency)| !latency.is_before_fault);
    let means: Vec<(u32, String)> = whole.map(|(quorum, latency)| (quorum, ms(latency.mean_ms))).collect();
    match means.as_slice() {
        [] if analysis.all_rounds().any(|run| run.latency.cut_off > 0) => {
            "A fault interrupted writes in flight, so latency over the whole run is unknown".to_owned()
        }
        [] => "No write was acknowledged, so there is no latency to show".to_owned(),
        [(quorum, mean)] => format!("At W = {quorum} a write took {mean} ms on average"),
        [(first, low), .., (last, high)] => {
            format!("Mean write latency was {low} ms at W = {first} and {high} ms at W = {last}")
        }
    }
}

/// Explains why some runs have no prediction.
fn unpredicted(runs: &[RunAnalysis]) -> String {
    let mut text = String::new();
    for reason in [NotPredicted::Faults, NotPredicted::AnotherLeader, NotPredicted::HeldUp, NotPredicted::HangsTogether]
    {
        let Some(quorums) = quorums_where(runs, |run| run.latency.not_predicted == Some(reason)) else { continue };
        let applies_to_all = runs.iter().all(|run| run.latency.not_predicted == Some(reason));
        let at = if applies_to_all { String::new() } else { format!(" at {quorums}") };
        text += &format!(" There is no prediction{at}: {reason}.");
    }
    text
}

/// Returns whether the run's latency excludes writes that failed during a fault.
const fn is_biased(run: &RunAnalysis) -> bool {
    run.latency.missed_in_fault > 0 && run.latency.mean.is_some()
}

/// Warns that the writes which succeeded during a fault are a biased sample.
fn bias_note(runs: &[RunAnalysis]) -> String {
    let biased = runs.iter().filter(|run| is_biased(run));
    listed_if_any(biased.map(|run| format!("{} at W = {}", grouped(run.latency.missed_in_fault), run.quorum)))
        .map_or_default(|missed| {
            format!(" Some writes failed during a fault: {missed}. The remaining writes are not a random sample.")
        })
}

/// Tabulates the latency that one more acknowledgement added to the same writes.
fn pairs(analysis: &ExperimentAnalysis) -> Table {
    let paired = &analysis.paired;
    let is_simulated = analysis.runs.iter().all(|run| run.manifest.backend.is_virtual_time());
    let is_paired = paired.iter().all(Paired::is_paired);
    let reason = if is_paired && analysis.has_faults() {
        "Each write had the same injected delays at every W, not counting the faults."
    } else if is_paired && is_simulated {
        "Each write had the same injected delays at every W, so the difference is due to the quorum alone."
    } else if is_paired {
        "Each write had the same injected delays at every W, but not the same overhead."
    } else {
        "The statistics cover only writes whose recorded delays were the same in both runs; n counts all writes that \
         were acknowledged in both runs."
    };
    let caption = format!(
        "Increase in each write's latency from one quorum to the next, in ms with 95% confidence intervals. {reason}"
    );
    Table::of(caption, paired)
        .text("W", |pair| format!("{} to {}", pair.from, pair.to))
        .number("n", |pair| grouped(pair.n))
        .number("same delays", |pair| grouped(pair.same_delays))
        .number("mean difference", |pair| {
            maybe(pair.mean, |m| format!("{} ({})", ms(m.value_ms), interval(m.interval_ms, ms)))
        })
        .number("predicted", |pair| maybe(pair.predicted_mean_ms, ms))
        .number("median", |pair| maybe(pair.median, |median| ms(median.value_ms)))
        .number("faster at the higher W", |pair| maybe(pair.mean, |_| grouped(pair.sooner)))
        .build()
}
