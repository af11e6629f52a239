//! A report's files: rendered from runs, held against the limits that their experiment has today, then written into a folder.

use std::path::{Path, PathBuf};

use super::answer::Answer;
use super::figures::Figures;
use super::headline::Headline;
use super::metric_files::{metrics_csv, summary_csv};
use super::metrics::{LOST, MEDIAN, Metric, P99};
use super::model::{Report, ReportedRuns, RunReport};
use super::topics::TOPICS;
use super::{ReportError, files, page, summary};
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::data::RunData;
use labctl_metrics::{JudgedQuorums, LimitFacts, LimitVerdict, Need, Quantile, RoundTime, judge};

/// A report whose text is there and whose PNG files are yet to be drawn.
#[derive(Debug)]
pub struct Rendered {
    /// `report.html`.
    pub html: String,
    /// `report.md`.
    pub markdown: String,
    /// `summary.csv`.
    pub csv: String,
    /// `summary.json`.
    pub json: String,
    /// `metrics.csv`.
    pub metrics: String,
    /// What the report says first, and the terminal last.
    pub answer: Answer,
    figures: Figures,
}

/// The paths of a report's files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReportFiles {
    /// `report.html`.
    pub html: PathBuf,
    /// The other texts.
    pub texts: [PathBuf; 5],
    /// The figures, in the order of the report; the first is `answer.png`.
    pub figures: Vec<PathBuf>,
    /// Where the earlier report is now that lay in the folder; `None` if there was none, or one on the same experiment under
    /// the same conditions.
    pub set_aside: Option<PathBuf>,
}

impl ReportFiles {
    /// Every file, the report first.
    pub fn paths(&self) -> impl Iterator<Item = &Path> {
        std::iter::once(&self.html).chain(&self.texts).chain(&self.figures).map(PathBuf::as_path)
    }
}

/// What a report tells beside the runs.
#[derive(Debug, Clone, Copy, Default)]
pub struct Extras<'a> {
    /// What a reader must know first: sentences without a full stop, such as on runs that were left out.
    pub notes: &'a [String],
    /// From which W on a system other than the lab's promises that the leader's death loses nothing acknowledged, if the most
    /// advanced follower takes its place.
    pub none_lost_from: Option<u32>,
    /// The experiment as it stands in experiments.toml today, whose limits count. `None` if it does not stand there.
    pub today: Option<&'a Experiment>,
}

/// Reports on the runs of one experiment. `others` are the runs of other experiments, to
/// compare with.
///
/// # Errors
/// [`ReportError::NoRuns`] without runs; the others only if a template or a figure is broken.
pub fn render(runs: &[RunData], others: &[(ExperimentName, Vec<RunData>)]) -> Result<Rendered, ReportError> {
    render_analysed(ReportedRuns::new(runs, others), Extras::default())
}

/// The same of runs that are analysed already, with what they do not tell.
///
/// # Errors
/// As [`render`].
pub fn render_analysed(runs: ReportedRuns, extras: Extras<'_>) -> Result<Rendered, ReportError> {
    let report = Report::of(runs).ok_or(ReportError::NoRuns)?;
    let mut report = report.promising(extras.none_lost_from);
    if let Some(today) = extras.today {
        report.limits = judged(&report, today);
    }
    let (headline, answer) = (Headline::from_report(&report, extras.notes), Answer::from_report(&report));
    let mut figures = Figures::default();
    let document = headline.document(&report, &answer, &mut figures)?;
    Ok(Rendered {
        html: page::html(&document)?,
        markdown: page::markdown(&document)?,
        csv: summary_csv(&report),
        json: summary::json(&headline, &report)?,
        metrics: metrics_csv(&report),
        answer,
        figures,
    })
}

impl Rendered {
    /// Draws the figures and writes every file into `folder`, which is made if need be.
    ///
    /// # Errors
    /// [`ReportError`]; every file is either whole or as it was before.
    pub fn write(&self, folder: &Path) -> Result<ReportFiles, ReportError> {
        let pictures = self.figures.draw()?;
        let texts = [
            ("answer.csv", &self.answer.csv),
            ("metrics.csv", &self.metrics),
            ("summary.csv", &self.csv),
            ("summary.json", &self.json),
            ("report.md", &self.markdown),
            ("report.html", &self.html),
        ];
        let pngs = pictures.iter().map(|(name, png)| (*name, png.as_slice()));
        let all: Vec<_> = pngs.chain(texts.map(|(name, text)| (name, text.as_bytes()))).collect();
        let is_drawn = |name: &&str| pictures.iter().any(|(drawn, _)| drawn == name);
        let absent: Vec<&str> = TOPICS.iter().filter_map(|topic| topic.file).filter(|name| !is_drawn(name)).collect();
        let set_aside = files::write_report(folder, &all, &absent, &self.json)?;
        let [answer, metrics, csv, json, markdown, html] = texts.map(|(name, _)| folder.join(name));
        let figures = pictures.iter().map(|(name, _)| folder.join(name)).collect();
        Ok(ReportFiles { html, texts: [markdown, answer, metrics, csv, json], figures, set_aside })
    }
}

/// Reports on the runs of one experiment into `folder`, which is made if need be. `others`
/// are the runs of other experiments, to compare with.
///
/// # Errors
/// [`ReportError`]; every file is either whole or as it was before.
pub fn write(
    runs: &[RunData],
    others: &[(ExperimentName, Vec<RunData>)],
    folder: &Path,
) -> Result<ReportFiles, ReportError> {
    render(runs, others)?.write(folder)
}

/// Holds each W against the limits of `today`, the experiment as experiments.toml has it now.
fn judged(report: &Report, today: &Experiment) -> JudgedQuorums {
    let leader = leader(report);
    let row = |run: &RunReport| (run.quorum, judge(&today.expect, &facts(report, run, today, leader.clone())));
    JudgedQuorums {
        rows: if today.expect.has_limits() { report.runs.iter().map(row).collect() } else { Vec::new() },
        median_ms: today.expect.median_ms.map(|limit| limit.get()),
        p99_ms: today.expect.p99_ms.map(|limit| limit.get()),
    }
}

fn facts(report: &Report, run: &RunReport, today: &Experiment, leader: LimitVerdict) -> LimitFacts {
    let latency = &run.latency;
    let times = |metric: Metric, p: f64| {
        let time = |run: &RunReport| {
            let row = metric.measure(run);
            let (value_ms, interval_ms) = row.estimate().ok_or(row.why_not.unwrap_or_default())?;
            Ok::<_, String>(RoundTime { quantile: Quantile { p, value_ms, interval_ms }, writes: row.samples })
        };
        // With the same seed a round repeats the delays of the first, and says nothing of others.
        let is_another = |round: &RunReport| {
            let followers = run.followers();
            round.manifest.seed != run.manifest.seed || run.manifest.config.network.has_constant_delays(followers)
        };
        let further = report.rounds.iter().filter(|round| round.quorum == run.quorum && is_another(round));
        Ok(std::iter::once(time(run)?).chain(further.flat_map(time)).collect())
    };
    let not_acknowledged = latency.failed + latency.unknown;
    let all = latency.n + not_acknowledged;
    LimitFacts {
        quorum: run.quorum,
        followers: run.followers(),
        median: times(MEDIAN, 0.5),
        p99: times(P99, 0.99),
        unanswered: if run.faults.is_some() || all == 0 { 0.0 } else { not_acknowledged as f64 / all as f64 },
        none_lost_from: report.none_lost_from(run),
        lost: LOST.measure(run).value,
        beside_leader: today.network.zones.followers_beside_leader(),
        leader,
    }
}

/// What the checks on the leader found, all W together.
fn leader(report: &Report) -> LimitVerdict {
    let breach = report.runs.iter().find_map(|run| run.durability()?.breach.as_ref().map(ToString::to_string));
    if let Some(found) = report.diagnoses.first().map(|diagnosis| diagnosis.sentence.clone()).or(breach) {
        return LimitVerdict::Fails(found.trim_end_matches('.').to_owned());
    }
    if let Some(why) = report.runs.iter().find_map(|run| run.withheld(&[Need::IndependentWrites])) {
        return LimitVerdict::NotJudged(why.to_string());
    }
    if report.runs.iter().any(RunReport::was_machine_busy) {
        return LimitVerdict::NotJudged("this machine was too busy to judge a leader by long latencies".to_owned());
    }
    LimitVerdict::Passes
}
