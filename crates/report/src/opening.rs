//! The first screen: the answer to what was measured, and latency against W beside it.

use super::ReportError;
use super::answer::{Answer, AnswerCell, AnswerColumn, NONE, UNKNOWN, limit_lines, limits_sentence, numbers};
use super::charts::Hue;
use super::charts::against_quorum::{Chart, Line, Measured, NARROW};
use super::document::{Opening, Table};
use super::figures::{Figures, Legend, whiskers};
use super::metrics::{ABOUT, LOST, LOST_RANDOM, MEDIAN, Metric, MetricValue, NONE_LOST, P99, WRONG, lost_in_words};
use super::model::{Report, RunReport};
use super::number::{count, fixed, grouped, interval, listed, maybe, ms};
use labctl_core::model::StoreWords;
use labctl_metrics::{FailoverFigures, in_three_digits, quantile_ranks};

/// Follows a time that too few writes bound from below alone.
const OR_MORE: &str = " or more";

/// The lines of the picture.
const LINES: [(&str, Hue, Metric); 2] = [("99 of 100", Hue::Vermillion, P99), ("median", Hue::Blue, MEDIAN)];

impl Answer {
    /// Of a report.
    pub(super) fn from_report(report: &Report) -> Self {
        let cells = |cell: fn(&RunReport) -> AnswerCell| report.runs.iter().map(cell).collect();
        let [medians, p99s, lost, down, random]: [Vec<AnswerCell>; 5] =
            [median, p99, lost, may_be_down, lost_at_random].map(cells);
        let is_least: Vec<bool> = p99s.iter().map(|cell| cell.text.ends_with(OR_MORE)).collect();
        let csv = [
            numbers("median_ms", &medians),
            numbers("p99_ms", &p99s),
            ("p99_is_least", is_least.iter().map(ToString::to_string).collect()),
            numbers("lost_if_leader_dies", &lost),
            numbers("followers_that_may_be_down", &down),
            numbers("lost_if_a_random_follower_takes_over", &random),
        ];
        let or_more = is_least.contains(&true).then_some("Or more: too few writes for an upper limit.");
        let remarks = or_more.into_iter().chain(who_takes_over(report, &lost)).map(str::to_owned).collect();
        let column = |heading, note, cells| AnswerColumn { heading, note: Some(note), cells };
        // Where nothing is lost with the best successor, others are the question.
        let lost = if report.runs.iter().all(|run| run.loses_nothing) {
            let (heading, note) = match has_leader(report) {
                true => (
                    "writes lost if a random\nfollower takes over",
                    "acknowledged writes lost if a random follower takes over",
                ),
                false => (
                    "writes that one node\nlacks if the first dies",
                    "acknowledged writes that a random node lacks if the one that took them dies",
                ),
            };
            column(heading, note, random)
        } else {
            let note = "acknowledged writes lost if the leader dies";
            column("acknowledged writes lost\nif the leader dies", note, lost)
        };
        let columns = vec![
            column("a write takes\n(median)", "half of the writes take less than", medians),
            column("99 of 100\ntake less than", "99 of 100 writes take less than", p99s),
            lost,
            column("writes go on while\nso many are down", "writes go on while so many are down", down),
        ];
        let quorums: Vec<u32> = report.runs.iter().map(|run| run.quorum).collect();
        Self::new(sentence(report), &quorums, columns, &csv, remarks, &report.limits)
    }
}

fn median(run: &RunReport) -> AnswerCell {
    let MetricValue { value, why_not, .. } = MEDIAN.measure(run);
    value.map_or_else(|| AnswerCell::unknown(why_not), |ms| AnswerCell::known(in_three_digits(ms), fixed(ms, 5)))
}

fn p99(run: &RunReport) -> AnswerCell {
    let MetricValue { value, why_not, .. } = P99.measure(run);
    // Too few writes bound it from below alone.
    let is_least = quantile_ranks(run.latency.n as usize, 0.99).1.is_none();
    let or_more = if is_least { OR_MORE } else { "" };
    let known = |ms| AnswerCell::known(in_three_digits(ms) + or_more, fixed(ms, 5));
    value.map_or_else(|| AnswerCell::unknown(why_not), known)
}

fn has_leader(report: &Report) -> bool {
    let kind = report.runs.first().map(|run| run.manifest.config.system.kind.as_str());
    kind.and_then(StoreWords::named).is_none_or(|store| store.has_leader)
}

/// What losses rest on.
fn who_takes_over(report: &Report, lost: &[AnswerCell]) -> Option<&'static str> {
    if !has_leader(report) {
        let none =
            "From W = 1 on nothing acknowledged is lost for who reads more than N - W of the N nodes that are left.";
        return report.runs.iter().any(|run| run.loses_nothing).then_some(none);
    }
    if lost.iter().any(|cell| cell.number.contains('.')) {
        return Some("Lost: on average, if the follower with the newest write takes over.");
    }
    let none = "Nothing acknowledged is lost if the follower with the newest write takes over.";
    lost.iter().any(|cell| cell.text == NONE).then_some(none)
}

/// A death that came about comes before one that might have.
fn lost(run: &RunReport) -> AnswerCell {
    if run.failover.as_ref().is_some_and(FailoverFigures::promises_none_lost) {
        return AnswerCell::known(NONE, 0);
    }
    if let Some(lost) = run.failover.as_ref().and_then(|of| of.lost?.exact()) {
        return AnswerCell::known(grouped(lost), lost);
    }
    lost_writes(run, &LOST)
}

fn lost_at_random(run: &RunReport) -> AnswerCell {
    lost_writes(run, &LOST_RANDOM)
}

fn lost_writes(run: &RunReport, metric: &Metric) -> AnswerCell {
    match lost_in_words(run, metric) {
        Some(writes) if writes == NONE_LOST => AnswerCell::known(NONE, 0),
        Some(writes) => AnswerCell::known(writes.as_str(), writes.trim_start_matches(ABOUT)),
        None => AnswerCell::unknown(metric.measure(run).why_not),
    }
}

fn may_be_down(run: &RunReport) -> AnswerCell {
    let needed = if run.manifest.capabilities().ignores_quorum { 0 } else { run.quorum };
    match run.followers().checked_sub(needed) {
        // None went on with all nodes there.
        Some(_) if run.latency.n == 0 => AnswerCell::unknown(None),
        Some(0) => AnswerCell::known(NONE, 0),
        Some(spare) => AnswerCell::known(count(u64::from(spare), "follower"), spare),
        None => AnswerCell::known("never", ""),
    }
}

/// What was found.
fn sentence(report: &Report) -> String {
    let (Some(first), Some(last)) = (report.runs.first(), report.runs.last()) else { return String::new() };
    let nothing = listed(report.runs.iter().filter(|run| run.latency.n == 0).map(|run| run.quorum));
    if !nothing.is_empty() {
        return format!("No write succeeded at W = {nothing}.");
    }
    if let Some(choice) = limits_sentence(&report.limits) {
        return choice;
    }
    let wrong = report.runs.iter().filter_map(|run| WRONG.measure(run).value).fold(0.0, f64::max);
    if first.quorum == last.quorum {
        let median = MEDIAN.measure(first).value.map(in_three_digits);
        let takes = median.map_or_else(|| format!("latency is {UNKNOWN}"), |ms| format!("a write takes {ms} (median)"));
        let copies =
            if wrong > 0.0 { format!(" {} copies ended wrong.", grouped(wrong as u64)) } else { String::new() };
        return format!("At W = {} {takes}.{copies}", first.quorum);
    }
    let loses = |run: &RunReport| lost(run).number.parse::<f64>().ok();
    let is_safer = matches!((loses(first), loses(last)), (Some(first), Some(last)) if first > last);
    let cost = match (is_slower(first, last), is_safer) {
        (Some(true), true) => "Waiting for more followers makes writes slower and safer.",
        (Some(true), false) if first.quorum > 0 && first.loses_nothing && has_leader(report) => {
            "One follower is enough to lose nothing if the newest takes over; waiting for more makes writes slower."
        }
        (Some(true), false) => "Waiting for more followers makes writes slower.",
        (Some(false), _) if report.runs.iter().any(RunReport::was_machine_busy) => {
            "This machine was too busy to tell what waiting costs."
        }
        (Some(false), true) => "Waiting for more followers makes writes safer, and here no slower.",
        (Some(false), false) => "Waiting for more followers made no difference to latency here.",
        (None, true) => "Waiting for more followers makes writes safer.",
        (None, false) if report.runs.iter().all(|run| run.failover.is_some() && loses(run) == Some(0.0)) => {
            "The leader died, and no acknowledged write was lost."
        }
        (None, false) => "What waiting for more followers costs is not known here.",
    };
    let is_overtaken = report.runs.iter().any(|run| run.overtaking.is_some());
    let equal = match wrong > 0.0 {
        true if is_overtaken => " It does not keep followers equal: ordering does.",
        true => " Some followers ended with other values than their leader.",
        false => "",
    };
    format!("{cost}{equal}")
}

/// Whether writes took longer at the higher W than chance explains. `None` if latency is not known.
fn is_slower(first: &RunReport, last: &RunReport) -> Option<bool> {
    let ends = |run: &RunReport| {
        let (ms, ends) = MEDIAN.measure(run).estimate()?;
        Some((ends.lower.unwrap_or(ms), ends.upper.unwrap_or(ms)))
    };
    let ((_, most), (least, _)) = (ends(first)?, ends(last)?);
    Some(least > most)
}

/// `findings` are the sentences of all topics.
pub(super) fn opening(
    report: &Report,
    answer: &Answer,
    findings: Vec<String>,
    figures: &mut Figures,
) -> Result<Opening, ReportError> {
    // Without injected delays there is nothing to predict.
    let has_delays = report.runs.iter().any(RunReport::has_delays);
    let line = |(name, hue, metric): &(&str, Hue, Metric)| {
        let values = || report.runs.iter().map(|run| (run.quorum, metric.measure(run)));
        let point = |(quorum, of): (u32, MetricValue)| {
            of.estimate().map(|(value, ends)| Measured { quorum, value, interval: whiskers(ends) })
        };
        Line {
            name: (*name).to_owned(),
            hue: Some(*hue),
            measured: values().filter_map(point).collect(),
            predicted: values().filter(|_| has_delays).filter_map(|(w, of)| Some((w, of.predicted?))).collect(),
        }
    };
    let series = LINES.iter().map(line).collect();
    let chart =
        Chart { width: NARROW, limits: limit_lines(&report.limits), ..Chart::new("Write latency, ms", "ms", series) };
    let cells = |run: &RunReport| {
        let cells = LINES.iter().flat_map(|(_, _, metric)| {
            let of = metric.measure(run);
            [maybe(of.value, ms), maybe(of.estimate(), |(_, ends)| interval(ends, ms)), maybe(of.predicted, ms)]
        });
        std::iter::once(run.quorum.to_string()).chain(cells).collect()
    };
    let table = Table::new("Write latency in ms, with 95 % intervals.")
        .numbers(&["W", "99 of 100", "interval", "predicted", "median", "interval", "predicted"])
        .rows(report.runs.iter().map(cells));
    let mut intervals = chart.series.iter().flat_map(|line| &line.measured).filter_map(|point| point.interval);
    let intervals = match (intervals.clone().next(), intervals.any(|ends| ends.upper.is_none())) {
        (None, _) => "",
        (Some(_), false) => ", with 95 % intervals",
        (Some(_), true) => ", with 95 % intervals (an arrow: perhaps more)",
    };
    let predicted = if chart.series.iter().any(|line| !line.predicted.is_empty()) { " Dashed: predicted." } else { "" };
    let reading = format!("Solid: measured{intervals}.{predicted}");
    // The page has room for fewer words.
    let bars = if intervals.is_empty() { "" } else { "Bars: 95 % intervals." };
    let legend = Legend {
        id: "answer-figure".to_owned(),
        file: "answer.png",
        caption: "Latency of writes against the number of followers they wait for.".to_owned(),
        reading: format!("{bars}{predicted}").trim_start().to_owned(),
    };
    let picture = chart.scene(Some((&answer.sentence, &reading)));
    let has_points = chart.series.iter().any(|line| !line.measured.is_empty() || !line.predicted.is_empty());
    let figure = has_points.then(|| figures.figure(legend, &chart.scene(None), picture, table)).transpose()?;
    let headings: Vec<String> = answer.columns.iter().map(|name| name.replace('\n', " ")).collect();
    let table = Table::new("").text(&headings).rows(answer.rows.iter().cloned());
    Ok(Opening { table, notes: answer.notes.clone(), figure, findings })
}
