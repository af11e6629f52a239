//! `labctl staleness`.

use anyhow::bail;
use comfy_table::Table;
use serde::Serialize;

use super::output::{say, say_json, table_of_figures};
use super::saved::{self, SavedRuns};
use crate::commands::cli::{Exit, Format, Paths, StalenessArgs};
use crate::config::{ExperimentName, Reads};
use crate::data::RunData;
use crate::metrics::{Bounds, Need, ReadStaleness, Reader, SeenAt, StaleAtAck, Staleness, Withheld};
use crate::report::number::{bounds, share};
use crate::report::visible_after;

/// One run as `--format json` prints it.
#[derive(Serialize)]
struct PrintedStaleness {
    experiment: ExperimentName,
    #[serde(flatten)]
    staleness: RunStaleness,
}

/// What one run tells, or why the measured system does not let it be known.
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

/// Says how stale reads would have been. The arguments, or else the experiment, say how many
/// followers a read asks, and how late.
pub(super) fn staleness(paths: &Paths, args: &StalenessArgs) -> anyhow::Result<Exit> {
    let mut all = saved::load(&paths.data, args.experiment.as_ref(), |run| figures(run, args))?;
    let figures = all.iter_mut().map(|saved| saved.runs.drain(..).collect());
    let figures = figures.collect::<anyhow::Result<Vec<Vec<_>>>>()?;
    let (mut told, mut has_table) = (Vec::new(), false);
    // Before the runs are told: every run of an experiment is of one system.
    let is_outside = all.iter().flat_map(|saved| &saved.checked).any(|run| !run.manifest.capabilities().trace);
    for (saved, figures) in all.iter().zip(figures) {
        if args.format == Format::Text {
            say!("experiment {} ({})", saved.name, saved.folder.path().display());
            match figures.iter().find_map(|of| match of {
                RunStaleness::Withheld { withheld, .. } => Some(withheld),
                RunStaleness::Figures(_) => None,
            }) {
                // All runs of an experiment are of one system.
                Some(why) => say!("not known here: {why}"),
                None => {
                    say!("{}", table(&figures.iter().filter_map(RunStaleness::figures).collect::<Vec<_>>()));
                    has_table = true;
                }
            }
        }
        told.extend(
            figures.into_iter().map(|staleness| PrintedStaleness { experiment: saved.name.clone(), staleness }),
        );
    }
    match args.format {
        Format::Text if !has_table => {}
        Format::Text => say!(
            "What reads would have seen, computed from {}. In brackets: predicted from the injected \
             delays alone. R: followers that a read asks. misses it at ack: when a write is acknowledged, none of them has got \
             it. older at ack: what they hold then is older than the write, or nothing, since an older write may have replaced it.",
            if is_outside {
                "the traces, or where a system keeps none from what its followers answered during the run (seen from outside)"
            } else {
                "the traces: no read was made"
            }
        ),
        Format::Json => say_json(&told)?,
    }
    all.iter().for_each(SavedRuns::tell_left_out);
    all.iter().try_for_each(SavedRuns::check_sound)?;
    all.iter().try_for_each(SavedRuns::check_complete)?;
    Ok(Exit::Success)
}

/// The staleness of the reads that the arguments ask for. An error if one asks more followers than the run has.
fn figures(mut run: RunData, args: &StalenessArgs) -> anyhow::Result<RunStaleness> {
    let followers = run.manifest.config.followers;
    if let Some(asked) = args.replicas.iter().find(|asked| asked.get() > followers.get()) {
        bail!("--replicas {asked}: a read can ask at most the {followers} followers of {}", run.manifest.experiment);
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

/// A line for each quorum and kind of read.
fn table(all: &[&Staleness]) -> Table {
    let times = all.first().and_then(|figures| figures.reads.first()).map_or_else(Vec::new, |read| read.at.clone());
    let times = times.iter().map(|at| format!("seen after\n{} ms", at.at_ms));
    let header = [
        "W",
        "R",
        "asked",
        "writes",
        "misses it\nat ack",
        "older\nat ack",
        "99 % see it\nafter ms",
        "99.9 %\nafter ms",
    ];
    let rows = all.iter().flat_map(|figures| figures.reads.iter().map(|read| row(figures, read)));
    table_of_figures(header.into_iter().map(str::to_owned).chain(times), rows)
}

fn row(figures: &Staleness, read: &ReadStaleness) -> Vec<String> {
    let asked = match read.reader {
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
        asked.to_owned(),
        figures.n.to_string(),
        beside(missed, predicted.map(|of| of.stale_at_ack.value)),
        older.map_or_else(|| "-".to_owned(), |older| bounds(older, share)),
        format!("{} ({})", visible_after(traced, latest, |of| of.p99), visible_after(predicted, None, |of| of.p99)),
        format!("{} ({})", visible_after(traced, latest, |of| of.p999), visible_after(predicted, None, |of| of.p999)),
    ];
    row.extend(read.at.iter().map(|SeenAt { from_trace, at_latest, predicted, .. }| {
        let latest = at_latest.or(*from_trace);
        let seen = from_trace.zip(latest).map(|(from, latest)| Bounds { lower: latest.value, upper: from.value });
        beside(seen, predicted.map(|chance| chance.value))
    }));
    row
}

fn beside(from_trace: Option<Bounds<f64>>, predicted: Option<f64>) -> String {
    let from_trace = from_trace.map_or_else(|| "-".to_owned(), |chance| bounds(chance, share));
    format!("{from_trace} ({})", predicted.map_or_else(|| "-".to_owned(), share))
}
