//! `labctl staleness`.

use anyhow::bail;
use comfy_table::Table;
use labctl_core::config::{ExperimentName, Reads};
use labctl_core::data::{RunData, SavedExperiment};
use labctl_metrics::{Bounds, Need, ReadStaleness, Reader, SeenAt, StaleAtAck, Staleness, Withheld};
use labctl_report::number::{bounds, share};
use labctl_report::visible_after;
use serde::Serialize;

use super::saved;
use crate::cli::{Exit, Format, StalenessArgs};
use crate::lab::{self, Lab};
use crate::terminal::output::{note, say, say_json, table_of_figures};

/// One run as `--format json` prints it.
#[derive(Serialize)]
struct PrintedStaleness {
    experiment: ExperimentName,
    #[serde(flatten)]
    staleness: RunStaleness,
}

/// A run's staleness metrics, or the reason why they are unavailable.
#[derive(Serialize)]
#[serde(untagged)]
enum RunStaleness {
    Figures(Box<Staleness>),
    Withheld { quorum: u32, withheld: String },
}

impl RunStaleness {
    fn from_run(run: &RunData) -> Self {
        match Withheld::of(run, &[Need::Arrivals]) {
            Some(why) => Self::Withheld { quorum: run.manifest.quorum.get(), withheld: why.to_string() },
            None => Self::Figures(Box::new(Staleness::of(run))),
        }
    }

    fn figures(&self) -> Option<&Staleness> {
        match self {
            Self::Figures(figures) => Some(figures),
            Self::Withheld { .. } => None,
        }
    }
}

/// Prints the estimated probability of stale reads for each saved run.
pub(super) fn staleness(lab: &Lab, args: &StalenessArgs) -> anyhow::Result<Exit> {
    let mut all = saved::select(lab, args.experiment.as_ref())?;
    let figures = all.iter_mut().map(|saved| saved.read_first_round(|run| figures(run, args))?.into_iter().collect());
    let figures = figures.collect::<anyhow::Result<Vec<Vec<_>>>>()?;
    let (mut printed, mut has_table) = (Vec::new(), false);
    let is_polled = all.iter().flat_map(|saved| &saved.first_round).any(|run| !run.manifest.capabilities().trace);
    // The follower of a log can hide a message that it has received.
    let has_log = all.iter().flat_map(|saved| &saved.first_round).any(|run| run.manifest.capabilities().append_log);
    let (missed, meaning) = if has_log {
        ("not readable", "the write is readable on none of the R followers")
    } else {
        ("not received", "none of the R followers has received the write")
    };
    let has_keys = all.iter().flat_map(|saved| &saved.first_round).any(|run| !run.manifest.capabilities().append_log);
    let stale = if has_keys {
        "the read returns an older value or none, even if the write arrived and was then overwritten"
    } else {
        "not listed for a log, because a read is stale only if the write is not readable"
    };
    for (saved, figures) in all.iter().zip(figures) {
        if args.format == Format::Text {
            say!("experiment {} ({})", saved.name, saved.folder.path().display());
            match figures.iter().find_map(|run| match run {
                RunStaleness::Withheld { withheld, .. } => Some(withheld),
                RunStaleness::Figures(_) => None,
            }) {
                // All runs of an experiment use the same system, so one reason covers them all.
                Some(why) => say!("unavailable: {why}"),
                None => {
                    say!("{}", table(&figures.iter().filter_map(RunStaleness::figures).collect::<Vec<_>>(), missed));
                    has_table = true;
                }
            }
        }
        match (saved::first_round_notice(saved), args.format) {
            (Some(notice), Format::Text) => say!("{notice}."),
            (Some(notice), Format::Json) => note!("{notice}."),
            (None, _) => {}
        }
        printed.extend(
            figures.into_iter().map(|staleness| PrintedStaleness { experiment: saved.name.clone(), staleness }),
        );
    }
    match args.format {
        Format::Text if !has_table => {}
        Format::Text => say!(
            "Estimated from {}.\nValues in parentheses are predicted from the injected delays. R is the \
             number of followers that a read uses.\n{missed}: {meaning} when it is acknowledged.\nstale: {stale}.",
            if is_polled {
                "replication traces, or from polling the followers of systems that have no trace"
            } else {
                "replication traces; no reads were sent"
            }
        ),
        Format::Json => say_json(&printed)?,
    }
    all.iter().for_each(saved::warn);
    all.iter().try_for_each(SavedExperiment::check_sound)?;
    Ok(if lab::compare(lab, &all).iter().any(|state| state.gaps.lacks_planned_run) {
        Exit::Incomplete
    } else {
        Exit::Success
    })
}

/// Computes staleness, with the arguments overriding the experiment's read settings.
fn figures(mut run: RunData, args: &StalenessArgs) -> anyhow::Result<RunStaleness> {
    let followers = run.manifest.config.followers;
    if let Some(queried) = args.replicas.iter().find(|queried| queried.get() > followers.get()) {
        bail!(
            "--replicas must be at most {followers}, the follower count of experiment `{}`, not {queried}",
            run.manifest.experiment
        );
    }
    let reads: &mut Reads = &mut run.manifest.config.reads;
    if !args.replicas.is_empty() {
        reads.replicas.clone_from(&args.replicas);
    }
    if !args.at_ms.is_empty() {
        reads.at_ms.clone_from(&args.at_ms);
    }
    Ok(RunStaleness::from_run(&run))
}

/// One row per quorum and kind of read. `missed` names the column of the reads that miss the write.
fn table(all: &[&Staleness], missed: &str) -> Table {
    let times = all.first().and_then(|figures| figures.reads.first()).map_or_else(Vec::new, |read| read.at.clone());
    let times = times.iter().map(|at| format!("visible after\n{} ms", at.at_ms));
    let header = [
        "W",
        "R",
        "queried",
        "writes",
        &format!("{missed}\nat ack"),
        "stale\nat ack",
        "99% visible\nafter (ms)",
        "99.9% visible\nafter (ms)",
    ];
    let rows = all.iter().flat_map(|figures| figures.reads.iter().map(|read| row(figures, read)));
    table_of_figures(header.into_iter().map(str::to_owned).chain(times), rows)
}

fn row(figures: &Staleness, read: &ReadStaleness) -> Vec<String> {
    let queried = match read.reader {
        Reader::Random => "R random",
        Reader::First => "all, first R",
    };
    let at_ack = figures.at_ack.iter().find(|at| at.replicas == read.replicas && read.reader == Reader::Random);
    let older = at_ack.and_then(|at: &StaleAtAck| at.returns_older);
    let (traced, latest) = (read.from_trace.as_ref(), read.at_latest.as_ref());
    let missed = traced
        .map(|traced| Bounds { lower: traced.stale_at_ack.value, upper: latest.unwrap_or(traced).stale_at_ack.value });
    let predicted = read.predicted.as_ref();
    let mut row = vec![
        figures.quorum.to_string(),
        read.replicas.to_string(),
        queried.to_owned(),
        figures.n.to_string(),
        with_prediction(missed, predicted.map(|stats| stats.stale_at_ack.value)),
        older.map_or_else(|| "-".to_owned(), |older| bounds(older, share)),
        format!(
            "{} ({})",
            visible_after(traced, latest, |stats| stats.p99),
            visible_after(predicted, None, |stats| stats.p99)
        ),
        format!(
            "{} ({})",
            visible_after(traced, latest, |stats| stats.p999),
            visible_after(predicted, None, |stats| stats.p999)
        ),
    ];
    row.extend(read.at.iter().map(|SeenAt { from_trace, at_latest, predicted, .. }| {
        let latest = at_latest.or(*from_trace);
        let seen = from_trace.zip(latest).map(|(from, latest)| Bounds { lower: latest.value, upper: from.value });
        with_prediction(seen, predicted.map(|chance| chance.value))
    }));
    row
}

fn with_prediction(from_trace: Option<Bounds<f64>>, predicted: Option<f64>) -> String {
    let from_trace = from_trace.map_or_else(|| "-".to_owned(), |chance| bounds(chance, share));
    format!("{from_trace} ({})", predicted.map_or_else(|| "-".to_owned(), share))
}
