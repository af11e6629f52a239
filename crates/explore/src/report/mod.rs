//! Writes an exploration's `report.html`, `report.md` and plots from its result rows.

mod conditions;
mod measures;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};

use labctl_metrics::chance;
use labctl_report::charts::Hue;
use labctl_report::charts::against_quorum::{Line, Measured};
use labctl_report::charts::small_multiples::{Multiples, Panel};
use labctl_report::document::{Block, Document, Legend, Section, Table};
use labctl_report::figures::{Figures, whiskers};
use labctl_report::number::{fixed, interval, maybe, ms, percent};
use labctl_report::{ReportError, files, page};
use labctl_text::{count, grouped};

use self::conditions::condition_groups;
use self::measures::{CRASH, DIVERGENCE, FAILOVER, LATENCY, Measure, STALENESS, Trend, VISIBLE};
use super::PointRow;

pub use self::conditions::Invocation;

/// One color per follower count. Colors repeat after six, but each line also has a label.
const HUES: [Hue; 6] = [Hue::Blue, Hue::Vermillion, Hue::Green, Hue::Purple, Hue::Orange, Hue::Sky];

/// The metrics in the summary.
const MAIN: [&Measure; 4] = [&LATENCY, &DIVERGENCE, &STALENESS, &CRASH];

const MAX_PANELS: usize = 24;

const METHOD: &str = "Intervals are 95% confidence intervals over runs with different seeds. Times are virtual and exact to \
     the microsecond.";

/// The files of an exploration's report.
#[derive(Debug)]
pub struct ExplorationFiles {
    /// The new files, the report first.
    pub written: Vec<PathBuf>,
    /// Where the previous files were archived, if labctl could not prove that it wrote them.
    pub archive: Option<PathBuf>,
}

/// Writes the report on these points into `folder`.
///
/// # Errors
/// If rendering or writing fails. Each file is then either complete or unchanged.
pub fn write_report(
    points: &[PointRow],
    folder: &Path,
    invocation: &Invocation,
) -> Result<ExplorationFiles, ReportError> {
    let mut figures = Figures::default();
    let document = document(points, reproduction(points, invocation), &mut figures)?;
    let (html, markdown) = (page::html(&document)?, page::markdown(&document)?);
    let pictures = figures.draw()?;
    let texts = [("report.html", html.as_bytes()), ("report.md", markdown.as_bytes())];
    let pictures = pictures.iter().map(|(name, png)| (*name, png.as_slice()));
    let all: Vec<_> = texts.into_iter().chain(pictures).collect();
    let archive = files::write_pages(folder, &all)?;
    Ok(ExplorationFiles { written: all.iter().map(|(name, _)| folder.join(name)).collect(), archive })
}

/// Builds the document, and adds its plots to `figures`.
fn document(points: &[PointRow], reproduction: Vec<Block>, figures: &mut Figures) -> Result<Document, ReportError> {
    let mut draw = |measure: &Measure| figure(measure, points, figures);
    let sections = vec![
        section("latency", "Write latency", vec![draw(&LATENCY)?]),
        section("divergence", "Divergence between replicas", vec![draw(&DIVERGENCE)?]),
        section("staleness", "Stale reads", vec![draw(&STALENESS)?, draw(&VISIBLE)?]),
        section("crash", "Writes lost in a leader crash", vec![draw(&CRASH)?, draw(&FAILOVER)?]),
        all_points(points),
        section("reproduce", "How to reproduce it", reproduction),
    ];
    let runs: u64 = points.iter().map(|point| point.conditions.seeds).sum();
    let conditions = format!("{} of {}.", count(runs, "simulated run"), count(points.len() as u64, "point"));
    let findings = MAIN.iter().map(|measure| Trend::new(measure, points).to_string());
    Ok(Document {
        title: "Simulated effects of the write quorum".to_owned(),
        subtitle: conditions::subtitle(points),
        answer: std::iter::once(conditions).chain(findings).chain([METHOD.to_owned()]).collect(),
        warnings: warnings(points),
        sections,
        ..Document::default()
    })
}

/// The command that repeats the exploration.
fn reproduction(points: &[PointRow], invocation: &Invocation) -> Vec<Block> {
    let mut blocks = Vec::new();
    if invocation.is_shortened {
        blocks.push(Block::paragraph("Run this command in the directory of the configuration file."));
    }
    blocks.push(Block::Code { language: "sh", text: conditions::command(points, invocation) });
    blocks
}

fn section(id: &'static str, heading: &'static str, blocks: Vec<Block>) -> Section {
    Section { id: id.to_owned(), heading: heading.to_owned(), blocks }
}

/// Caveats that affect the interpretation of the results.
pub fn warnings(points: &[PointRow]) -> Vec<String> {
    let unsettled: u64 = points.iter().map(|point| point.figures.unsettled_runs).sum();
    let lost: u64 = points.iter().map(|point| point.figures.failed + point.figures.unknown).sum();
    let mut warnings = Vec::new();
    if unsettled > 0 {
        warnings.push(format!(
            "{} ended with messages in flight, so their divergence is not final.",
            count(unsettled, "run")
        ));
    }
    if lost > 0 {
        let verb = if lost == 1 { "was" } else { "were" };
        let writes = count(lost, "write");
        warnings
            .push(format!("{writes} {verb} not acknowledged. The latency statistics cover only acknowledged writes."));
    }
    warnings
}

fn figure(measure: &Measure, points: &[PointRow], figures: &mut Figures) -> Result<Block, ReportError> {
    let panels = condition_groups(points);
    let omitted = panels.len().saturating_sub(MAX_PANELS);
    let drawn = panels.iter().take(MAX_PANELS).map(|panel| Panel {
        title: panel.title.clone(),
        series: panel.by_followers.iter().enumerate().map(|(i, (n, points))| series(measure, i, *n, points)).collect(),
    });
    let multiples = Multiples { axis: measure.axis, one_scale: measure.one_scale, panels: drawn.collect() };
    let mut reading = measure.reading.to_owned();
    if omitted > 0 {
        reading += &format!(" {} not drawn; their numbers are in the table.", count(omitted as u64, "more panel"));
    }
    let trend = Trend::new(measure, points);
    let (page, file) = (multiples.scene(None), multiples.scene(Some((&trend.sentence, &trend.place))));
    let id = measure.file.replace(".png", "-figure");
    let legend = Legend { id, file: measure.file, caption: trend.to_string(), reading };
    figures.add(legend, &page, file, numbers(measure, points))
}

fn series(measure: &Measure, index: usize, followers: u32, points: &[&PointRow]) -> Line {
    let measured = |point: &&PointRow| {
        let (value, interval) = (measure.value)(point)?;
        Some(Measured { quorum: point.conditions.quorum, value, interval: interval.and_then(whiskers) })
    };
    Line {
        name: format!("N = {followers}"),
        hue: Some(HUES[index % HUES.len()]),
        measured: points.iter().filter_map(measured).collect(),
        predicted: points
            .iter()
            .filter_map(|point| Some((point.conditions.quorum, (measure.predicted)(point)?)))
            .collect(),
    }
}

/// Tabulates the values that a figure plots.
fn numbers(measure: &Measure, points: &[PointRow]) -> Table {
    let mut table = conditions::table(measure.axis, points)
        .number("value", |point| maybe((measure.value)(point), |(value, _)| fixed(value, 3)))
        .number("95% CI", |point| {
            maybe((measure.value)(point).and_then(|(_, ends)| ends), |ends| interval(ends, |end| fixed(end, 3)))
        });
    if points.iter().any(|point| (measure.predicted)(point).is_some()) {
        table = table.number("predicted", |point| maybe((measure.predicted)(point), |value| fixed(value, 3)));
    }
    table.build()
}

fn all_points(points: &[PointRow]) -> Section {
    let caption = "Times are in ms. \"behind\" and \"divergent\" count follower values that differed from the leader's at the \
         last acknowledgement and at the end, and \"runs\" is the share of runs that diverged. \"stale\" is the share \
         of reads that miss a write at its acknowledgement, and \"t99\" is the time until 99% of reads return the \
         write. \"crash\" is the probability that a leader crash loses an acknowledged write, \"lost\" is the mean \
         number lost, and \"failover\" is the mean number lost if a random follower is promoted. points.csv has all \
         columns.";
    let table = conditions::table(caption, points)
        .number("ok", |point| grouped(point.figures.ok))
        .number("not ok", |point| grouped(point.figures.failed + point.figures.unknown))
        .number("mean", |point| maybe(point.figures.mean_ms, ms))
        .number("predicted", |point| maybe(point.figures.predicted_mean_ms, ms))
        .number("median", |point| maybe(point.figures.median_ms, ms))
        .number("p95", |point| maybe(point.figures.p95_ms, ms))
        .number("p99", |point| maybe(point.figures.p99_ms, ms))
        .number("behind", |point| fixed(point.figures.behind, 2))
        .number("divergent", |point| fixed(point.figures.diverged, 2))
        .number("runs", |point| {
            maybe(chance(point.figures.diverged_runs, point.conditions.seeds), |(share, _)| percent(share))
        })
        .number("stale", |point| maybe(point.figures.stale_at_ack, percent))
        .number("t99", |point| maybe(point.figures.t99_ms, ms))
        .number("lag", |point| maybe(point.figures.lag_mean_ms, ms))
        .number("lag p99", |point| maybe(point.figures.lag_p99_ms, ms))
        .number("crash", |point| percent(point.figures.crash_loses_chance))
        .number("lost", |point| fixed(point.figures.crash_loses, 3))
        .number("failover", |point| fixed(point.figures.failover_loses, 3))
        .build();
    section("points", "Every point", vec![Block::Details { summary: "All metrics".into(), table }])
}
