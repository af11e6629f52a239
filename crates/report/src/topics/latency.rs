//! Write latency by quorum, and paired comparisons between quorums.

use labctl_core::model::store::StoreModel;
use labctl_metrics::metric::MEAN;
use labctl_metrics::{CostPerAck, ExperimentAnalysis, Need, NotPredicted, Paired, PooledLatency, RunAnalysis};
use labctl_text::{capitalized, count, grouped, listed};

use super::statistics::{
    BASIS, BESIDE_PREDICTION, Statistics, beside_prediction, intervals, method, method_sentence, omitted_writes,
    summary_chart,
};
use crate::ReportError;
use crate::charts::against_quorum::PHONE;
use crate::layout::document::{Block, Table};
use crate::layout::figures::with_phone_version;
use crate::layout::number::{interval, maybe, ms};
use crate::prose::several_runs::{first_and_last, quorums_where};
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

const CAPTION: &str = "Write latency by quorum";

pub(super) const TOPIC: Topic = Topic {
    file: Some("quorum_vs_latency_full.png"),
    finding: Finding::Always(|analysis| finding(&analysis.runs)),
    main_results,
    ..Topic::new("latency", "Latency by quorum", Chapter::Latency, blocks)
};

fn blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let runs = &analysis.runs;
    let statistics: Vec<Statistics> = runs.iter().map(Statistics::from_latency).collect();
    let mut blocks = vec![figure(analysis, &statistics, page)?];
    blocks.push(Block::Table(table(runs, &statistics)));
    if analysis.latencies.iter().any(PooledLatency::is_distorted_by_load) {
        blocks.push(Block::paragraph("Confidence intervals are omitted, because the machine's CPUs were saturated."));
        return Ok(blocks);
    }
    blocks.push(Block::Table(intervals(&statistics, "Write latency")));
    blocks.extend(Block::details("Paired comparison of quorums", pairs(analysis)));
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
    if let Some(omitted) = omitted_writes(page.inputs.summary) {
        subtitle = format!("{omitted} {legend}");
        reading = format!("{omitted} {reading}");
    }
    page.set_caption(if analysis.latencies.is_empty() { page.finding().to_owned() } else { CAPTION.to_owned() });
    let figure =
        page.figure(reading + &unpredicted(&analysis.runs), &subtitle, Table::default(), |title| chart.scene(title))?;
    with_phone_version(figure, &chart.scene_of_width(PHONE, None))
}

fn finding(runs: &[RunAnalysis]) -> String {
    match first_and_last(runs, |run| Some(ms(MEAN.measure(run).value?))).as_slice() {
        [] if runs.iter().any(|run| run.latency.cut_off > 0) => {
            "A fault interrupted writes in flight, so latency over the whole run is unknown".to_owned()
        }
        [] => "No write was acknowledged, so there is no latency to show".to_owned(),
        [(quorum, mean)] => format!("At W = {quorum} a write took {mean} ms on average"),
        [(first, low), .., (last, high)] => {
            format!("Mean write latency was {low} ms at W = {first} and {high} ms at W = {last}")
        }
    }
}

fn main_results(analysis: &ExperimentAnalysis) -> Option<String> {
    let runs = &analysis.runs;
    let has_slope = analysis.latency_trend.as_ref().is_some_and(|trend| trend.slope_ms().is_some());
    let is_quotable = has_slope && !analysis.latencies.iter().any(PooledLatency::is_distorted_by_load);
    let cost = if is_quotable { analysis.cost_per_ack.as_ref().map(per_acknowledgement) } else { None };
    let parts = [means(runs), predicted_range(runs), cost, cut_off(runs), biased_quorums(runs), failures(runs)];
    let sentences: Vec<String> = parts.into_iter().flatten().collect();
    if sentences.is_empty() {
        return None;
    }
    Some(sentences.join(" "))
}

fn biased_quorums(runs: &[RunAnalysis]) -> Option<String> {
    let quorums = quorums_where(runs, is_biased);
    if quorums.is_empty() {
        return None;
    }
    Some(format!("At {quorums} the latency covers only the writes that succeeded despite the faults."))
}

fn means(runs: &[RunAnalysis]) -> Option<String> {
    match first_and_last(runs, |run| Some((waiting(run), ms(MEAN.measure(run).value?), predicted_mean(run)))).as_slice()
    {
        [] if runs.iter().any(|run| run.latency.n > 0) => None,
        [] => Some("No write was acknowledged.".to_owned()),
        [(_, (waiting, mean, predicted))] => {
            let predicted = predicted.as_ref().map(|p| format!(", where {BASIS} predict {p} ms")).unwrap_or_default();
            let n = writes_per_quorum(runs);
            Some(format!("{}, a write took {mean} ms on average ({n}){predicted}.", capitalized(waiting)))
        }
        [(_, (first, low, low_predicted)), .., (_, (last, high, high_predicted))] => {
            let [low_predicted, high_predicted] = [low_predicted, high_predicted]
                .map(|predicted| predicted.as_ref().map(|p| format!(" (predicted: {p} ms)")).unwrap_or_default());
            Some(format!(
                "{}, a write took {low} ms on average{low_predicted}; {last}, it took {high} ms{high_predicted}, \
                 based on {} per quorum.",
                capitalized(first),
                writes_per_quorum(runs),
            ))
        }
    }
}

fn predicted_mean(run: &RunAnalysis) -> Option<String> {
    // Without injected delays there is nothing to predict.
    if run.has_delays() { MEAN.measure(run).predicted.map(ms) } else { None }
}

/// `waiting for 1 of 5 followers (W = 1)`.
fn waiting(run: &RunAnalysis) -> String {
    let followers = run.followers();
    match run.quorum {
        w if w == 0 || run.manifest.capabilities().ignores_quorum => format!("waiting for no follower (W = {w})"),
        1 if followers == 1 => "waiting for the only follower (W = 1)".to_owned(),
        w if w == followers => format!("waiting for all {followers} (W = {w})"),
        w => format!("waiting for {w} of {} (W = {w})", count(u64::from(followers), "follower")),
    }
}

/// Returns `100 acknowledged writes`, or a range if the count differs between quorums.
fn writes_per_quorum(runs: &[RunAnalysis]) -> String {
    let counts = runs.iter().map(|run| run.latency.n).filter(|n| *n > 0);
    let low = counts.clone().min().unwrap_or(0);
    let high = counts.max().unwrap_or(0);
    let from = if low == high { String::new() } else { format!("{} to ", grouped(low)) };
    format!("{from}{}", count(high, "acknowledged write"))
}

/// Gives the latency added per acknowledgement, and its range over the steps.
fn per_acknowledgement(cost: &CostPerAck) -> String {
    let steps = if cost.to - cost.from > 1 && ms(cost.least_ms) != ms(cost.most_ms) {
        format!(", with individual steps of {} to {} ms", ms(cost.least_ms), ms(cost.most_ms))
    } else {
        String::new()
    };
    let predicted = cost.predicted_ms.map(|p| format!("; {BASIS} predict {} ms", ms(p))).unwrap_or_default();
    format!(
        "Each additional acknowledgement delayed the same writes by {} ms on average (95% confidence interval: \
         {}){steps}{predicted}.",
        ms(cost.mean_ms),
        interval(cost.interval_ms, ms)
    )
}

/// Names the runs in which a fault interrupted writes, with a lower bound on their mean latency.
fn cut_off(runs: &[RunAnalysis]) -> Option<String> {
    let cut = listed(runs.iter().filter(|run| run.latency.cut_off > 0).map(interrupted_writes));
    if cut.is_empty() {
        return None;
    }
    Some(format!("Latency over the whole run is unknown where a fault interrupted writes in flight: {cut}."))
}

fn interrupted_writes(run: &RunAnalysis) -> String {
    let mut text = format!("{} at W = {}", count(run.latency.cut_off, "write"), run.quorum);
    if let Some(mean_ms) = run.latency.mean_at_least_ms {
        text += &format!(" (including them, the mean would be at least {} ms)", ms(mean_ms));
    }
    text
}

fn failures(runs: &[RunAnalysis]) -> Option<String> {
    let (failed, unknown) = runs.iter().fold((0, 0), |(f, u), run| (f + run.latency.failed, u + run.latency.unknown));
    let all = failed + unknown + runs.iter().map(|run| run.latency.n).sum::<u64>();
    let rejected = if failed == 1 { "was rejected" } else { "were rejected" };
    let parts = [(failed, rejected), (unknown, "had an unknown outcome")].into_iter().filter(|(number, _)| *number > 0);
    let parts = listed(parts.map(|(number, outcome)| format!("{} {outcome}", grouped(number))));
    if parts.is_empty() {
        return None;
    }
    let impossible = quorums_where(runs, |run| run.quorum > run.followers());
    let reason = if impossible.is_empty() {
        String::new()
    } else {
        format!(" {impossible} exceeds the number of followers, so every write fails.")
    };
    Some(format!("Of {}, {parts}; they are excluded from the latency statistics.{reason}", count(all, "write")))
}

/// States the prediction as a range if the store can need several round trips per write.
fn predicted_range(runs: &[RunAnalysis]) -> Option<String> {
    let store = StoreModel::named(runs.first()?.manifest.config.system.kind.as_str())?;
    let trips = Some(store.max_round_trips).filter(|trips| *trips > 1)?;
    let mut ranges = Vec::new();
    for run in runs {
        if let Some(low) = MEAN.measure(run).predicted.filter(|low| *low > 0.0) {
            ranges.push(format!("{} to {} ms at W = {}", ms(low), ms(low * f64::from(trips)), run.quorum));
        }
    }
    if ranges.is_empty() {
        return None;
    }
    Some(format!(
        "This database needs up to {trips} round trips per write, so the network accounts for about {}.",
        listed(ranges)
    ))
}

/// Explains why some runs have no prediction.
fn unpredicted(runs: &[RunAnalysis]) -> String {
    let mut text = String::new();
    for reason in [NotPredicted::Faults, NotPredicted::AnotherLeader, NotPredicted::HeldUp, NotPredicted::HangsTogether]
    {
        let quorums = quorums_where(runs, |run| run.latency.not_predicted == Some(reason));
        if quorums.is_empty() {
            continue;
        }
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
    let bias_note = runs.iter().filter(|run| is_biased(run));
    let missed = listed(bias_note.map(|run| format!("{} at W = {}", grouped(run.latency.missed_in_fault), run.quorum)));
    if missed.is_empty() {
        return String::new();
    }
    format!(" Some writes failed during a fault: {missed}. The remaining writes are not a random sample.")
}

/// Tabulates the measured and predicted statistics.
fn table(runs: &[RunAnalysis], statistics: &[Statistics]) -> Table {
    Table::new(format!(
        "Write latency in ms over the whole run; n is the number of acknowledged writes. Latency is omitted if a \
         fault interrupted writes in flight.{}{}",
        method_sentence(statistics),
        bias_note(runs)
    ))
    .numbers(&["W", "n", "rejected", "unknown outcome", "interrupted"])
    .numbers(&BESIDE_PREDICTION)
    .rows(runs.iter().zip(statistics).map(|(run, statistics)| latency_row(run, statistics)))
}

fn latency_row(run: &RunAnalysis, statistics: &Statistics) -> Vec<String> {
    let l = &run.latency;
    let counts = [l.n, l.failed, l.unknown, l.cut_off].map(grouped);
    std::iter::once(l.quorum.to_string()).chain(counts).chain(beside_prediction(statistics)).collect()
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
    Table::new(format!(
        "Increase in each write's latency from one quorum to the next, in ms with 95% confidence intervals. {reason}"
    ))
    .text(&["W"])
    .numbers(&["n", "same delays", "mean difference", "predicted", "median", "faster at the higher W"])
    .rows(paired.iter().map(pair_row))
}

fn pair_row(pair: &Paired) -> Vec<String> {
    vec![
        format!("{} to {}", pair.from, pair.to),
        grouped(pair.n),
        grouped(pair.same_delays),
        maybe(pair.mean, |m| format!("{} ({})", ms(m.value_ms), interval(m.interval_ms, ms))),
        maybe(pair.predicted_mean_ms, ms),
        maybe(pair.median, |q| ms(q.value_ms)),
        maybe(pair.mean, |_| grouped(pair.sooner)),
    ]
}
