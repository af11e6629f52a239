//! `labctl compare A B`, `labctl compare A B C ...` and `labctl compare A --sim`.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use labctl_core::data::{DataError, DataFolder, Manifest, RunData, SavedExperiment};
use labctl_core::model::SystemName;
use labctl_metrics::{
    Bounds, Comparison, Depth, ExperimentFigures, Origin, PairAgreement, RunAnalysis, RunComparison, Shift, SideBySide,
    compare,
};
use labctl_report::number::bounds;
use labctl_report::side_by_side::{NamedSystems, Noted};
use labctl_report::{group_quorums, labels};
use labctl_run::sim::simulate;
use serde::Serialize;
use tokio_util::sync::CancellationToken;

use super::saved;
use crate::cli::{Compare, CompareFormat, Exit};
use crate::terminal::output::{Layout, check_output, note, paths_as_text, say, write_figure};

/// Compares two sets of runs in detail, or several systems in an overview.
pub(super) fn run(args: &Compare) -> anyhow::Result<Exit> {
    match args.others.as_slice() {
        [] => compare_pair(args, None),
        [right] if !args.side_by_side && args.figure.is_none() => compare_pair(args, Some(right)),
        _ => {
            let paths: Vec<&Path> = std::iter::once(&args.left).chain(&args.others).map(PathBuf::as_path).collect();
            if let Some(figure) = &args.figure {
                check_output(figure, run_directories(&paths)?).context("--figure")?;
            }
            systems(args, &paths)
        }
    }
}

/// The runs of every round in these data directories.
fn run_directories(paths: &[&Path]) -> Result<Vec<PathBuf>, DataError> {
    let mut directories = Vec::new();
    for folder in paths.iter().map(DataFolder::at) {
        for round in folder.rounds()?.into_iter().chain([folder]) {
            directories.extend(round.runs()?.into_iter().map(|(_, path)| path));
        }
    }
    Ok(directories)
}

/// Repeats the saved runs in virtual time, with the same delays.
fn simulated(args: &Compare, runs: &[RunData]) -> anyhow::Result<Vec<RunData>> {
    if let Some(run) = runs.iter().find(|run| run.manifest.system_name() != SystemName::LABNODE) {
        bail!(
            "{}: these runs measured `{}`, and only `{}` can be simulated; to compare with other runs, pass their \
             folder as the second argument",
            args.left.display(),
            run.manifest.system_name(),
            SystemName::LABNODE
        );
    }
    let rerun = |run: &RunData| {
        let Manifest { experiment, config, quorum, .. } = &run.manifest;
        simulate(experiment, config, *quorum, &CancellationToken::new())
    };
    Ok(runs.iter().map(rerun).collect::<Result<_, _>>()?)
}

/// Compares the runs of A with those of `other` at each W, or else with their simulation.
fn compare_pair(args: &Compare, other: Option<&Path>) -> anyhow::Result<Exit> {
    let (saved, left) = first_round(&args.left)?;
    let mut all = vec![saved];
    let (right_name, right) = match other {
        None => ("the simulation of the same seed".to_owned(), simulated(args, &left)?),
        Some(folder) => {
            let (saved, runs) = first_round(folder)?;
            all.push(saved);
            (folder.display().to_string(), runs)
        }
    };
    let comparison = compare(&left, &right).context("there is nothing to compare")?;
    if comparison.runs.is_empty() {
        bail!("the two folders have no write quorum in common. {}", one_sided(&comparison).join(" "));
    }
    let names = [&args.left.display().to_string(), right_name.as_str()];
    Layout::say(args.format, &comparison, |layout| render(layout, names, &comparison))?;
    all.iter().for_each(|saved| say_notice(args, saved::first_round_notice(saved)));
    all.iter().try_for_each(SavedExperiment::check_sound)?;
    Ok(Exit::Success)
}

/// Prints a sentence below the comparison, or beside its JSON on standard error.
fn say_notice(args: &Compare, notice: Option<String>) {
    match (notice, args.format) {
        (Some(notice), CompareFormat::Json) => note!("{notice}."),
        (Some(notice), _) => say!("\n{notice}."),
        (None, _) => {}
    }
}

fn first_round(folder: &Path) -> Result<(SavedExperiment<'static>, Vec<RunData>), DataError> {
    let mut saved = saved::in_folder(folder)?;
    let runs = saved.read_first_round(|run| run)?;
    check_usable(&saved, runs.len())?;
    Ok((saved, runs))
}

/// Prints the warnings about the runs, and fails if every run has changed.
fn check_usable(saved: &SavedExperiment<'_>, usable_runs: usize) -> Result<(), DataError> {
    saved::warn(saved);
    if usable_runs == 0 { saved.check_sound() } else { Ok(()) }
}

fn render(layout: &Layout, [left, right]: [&str; 2], comparison: &Comparison) -> String {
    let heading = layout.heading;
    let mut text = format!(
        "{heading}A = {left} ({}), B = {right} ({})\n\n{heading}Conditions\n\n",
        comparison.left, comparison.right
    );
    if comparison.conditions.is_empty() {
        text += "The conditions of A and B are the same.\n";
    } else {
        text += &layout.table(
            ["", "A", "B"],
            comparison.conditions.iter().map(|condition| {
                vec![
                    condition.path.clone(),
                    labels::condition(condition.left.as_deref()),
                    labels::condition(condition.right.as_deref()),
                ]
            }),
        );
    }
    for line in one_sided(comparison) {
        text += &format!("\n{line}\n");
    }
    text += &format!("\n{heading}Write latency (ms)\n\n");
    let columns = ["W", "writes A", "writes B", "metric", "A", "B", "B - A", "95% CI of B - A"];
    text += &layout.table(columns, comparison.runs.iter().flat_map(latency));
    text += &missing_value_notes(comparison);
    text += &format!("\n{heading}Divergent values (follower-key pairs)\n\n");
    let columns = ["W", "compared", "in both", "only in A", "only in B", "A ended", "B ended"];
    text += &layout.table(columns, comparison.runs.iter().map(|run| pairs(run.quorum, &run.pairs)));
    let is_lost = |run: &RunComparison| [run.left_lost, run.right_lost].iter().flatten().any(|lost| lost.upper > 0);
    if comparison.runs.iter().any(is_lost) {
        text += &format!("\n{heading}Acknowledged writes lost on every readable node\n\n");
        text += &layout.table(["W", "A", "B"], comparison.runs.iter().map(lost));
        text += "\nThe successor of a failed leader can lack more writes; the report counts those.\n";
    }
    text
}

fn lost(run: &RunComparison) -> Vec<String> {
    let cell = |lost: Option<Bounds<u64>>| lost.map_or_else(|| "-".to_owned(), |lost| bounds(lost, |n| n.to_string()));
    vec![run.quorum.to_string(), cell(run.left_lost), cell(run.right_lost)]
}

/// Explains any missing latencies and confidence intervals.
fn missing_value_notes(comparison: &Comparison) -> String {
    let notes = comparison.runs.iter().filter_map(|run| Some((run.quorum, missing_values(run)?)));
    let mut text = String::new();
    for ((missing, reason), quorums) in group_quorums(notes) {
        let quorums: Vec<String> = quorums.iter().map(ToString::to_string).collect();
        text += &format!("\n{missing} at W = {}: {reason}.\n", quorums.join(", "));
    }
    text
}

/// What is missing at one W, and why.
fn missing_values(run: &RunComparison) -> Option<(&'static str, &'static str)> {
    let ends = run.p99.interval_ms;
    if run.is_cut_off {
        Some(("Latencies are not compared", "a fault interrupted the slowest writes, so the results would be biased"))
    } else if let Some(reason) = run.usability.obstacle() {
        Some(("No confidence intervals", reason))
    } else if ends.lower.is_none() || ends.upper.is_none() {
        Some(("The p99 confidence interval is unbounded (shown as - or ?)", "there are too few writes"))
    } else {
        None
    }
}

/// Lists the quorums that only one side has.
fn one_sided(comparison: &Comparison) -> Vec<String> {
    let sides = [("A", &comparison.only_left), ("B", &comparison.only_right)];
    let named = sides.into_iter().filter(|(_, quorums)| !quorums.is_empty());
    named
        .map(|(side, quorums)| {
            let list: Vec<String> = quorums.iter().map(ToString::to_string).collect();
            format!("Only {side} has a run at W = {}.", list.join(", "))
        })
        .collect()
}

/// One row per metric.
fn latency(run: &RunComparison) -> [Vec<String>; 4] {
    [("mean", &run.mean), ("median", &run.median), ("p95", &run.p95), ("p99", &run.p99)].map(|(metric, shift)| {
        let labels = [run.quorum.to_string(), run.left_n.to_string(), run.right_n.to_string(), metric.to_owned()];
        [labels, shift_cells(shift)].concat()
    })
}

/// Both values, their difference, and its confidence interval. `?` marks a bound that the data cannot establish.
fn shift_cells(shift: &Shift) -> [String; 4] {
    let value = |ms: Option<f64>| ms.map_or_else(|| "-".to_owned(), |ms| format!("{ms:.1}"));
    let signed = |ms: Option<f64>, missing: &str| ms.map_or_else(|| missing.to_owned(), |ms| format!("{ms:+.1}"));
    let interval = match (shift.interval_ms.lower, shift.interval_ms.upper) {
        (None, None) => "-".to_owned(),
        (lower, upper) => format!("{} to {}", signed(lower, "?"), signed(upper, "?")),
    };
    [value(shift.left_ms), value(shift.right_ms), signed(shift.difference_ms, "-"), interval]
}

fn pairs(quorum: u32, pairs: &PairAgreement) -> Vec<String> {
    let counts = [pairs.judged, pairs.diverged_both, pairs.diverged_left, pairs.diverged_right];
    let mut row = vec![quorum.to_string()];
    row.extend(counts.map(|count| count.to_string()));
    row.extend([pairs.left_verdict, pairs.right_verdict].map(|verdict| labels::verdict(verdict).to_owned()));
    row
}

/// The overview of several systems, as printed by `--format json`.
#[derive(Serialize)]
struct PrintedSystems<'a> {
    /// The folders of `systems`, in their order.
    #[serde(serialize_with = "paths_as_text")]
    folders: &'a [PathBuf],
    #[serde(flatten)]
    side_by_side: &'a SideBySide,
}

/// Prints an overview of several systems. It compares the experiments that have delays and no faults, or all
/// experiments if none qualifies. The remaining experiments supply each system's baseline and failover results.
fn systems(args: &Compare, paths: &[&Path]) -> anyhow::Result<Exit> {
    let (mut all, mut figures, mut rounds) = (Vec::new(), Vec::new(), Vec::new());
    for path in paths {
        let mut saved = saved::in_folder(path)?;
        let runs = saved
            .read(|run| RunAnalysis::of(&run, if run.round == 1 { Depth::Arrivals } else { Depth::Totals }, None))?;
        let (first, later): (Vec<_>, Vec<_>) = runs.into_iter().partition(|run| run.round == 1);
        check_usable(&saved, first.len())?;
        all.push(saved);
        figures.push(ExperimentFigures::from_runs(first));
        rounds.extend(later);
    }
    let mut compared: Vec<_> =
        (paths.iter().zip(&figures)).filter_map(|(path, figures)| Some((*path, figures.as_ref()?))).collect();
    let is_system = |figures: &ExperimentFigures| {
        let config = &figures.config;
        config.network.has_delays(config.followers.get()) && config.faults.is_empty()
    };
    if compared.iter().any(|(_, figures)| is_system(figures)) {
        compared.retain(|(_, figures)| is_system(figures));
    }
    if compared.len() > MAX_SYSTEMS {
        bail!("cannot compare {} systems; the maximum is {MAX_SYSTEMS}", compared.len());
    }
    let measured: Vec<&ExperimentFigures> = compared.iter().map(|(_, figures)| *figures).collect();
    let runs: Vec<&RunAnalysis> = figures.iter().flatten().flat_map(|figures| &figures.runs).chain(&rounds).collect();
    let side_by_side = SideBySide::of(&measured, &runs);
    let letters = ('A'..).zip(&compared).map(|(letter, (_, figures))| format!("{letter} {}", figures.system_name()));
    let named = NamedSystems::new(&side_by_side, letters.collect());
    let folders: Vec<PathBuf> = compared.iter().map(|(path, ..)| path.to_path_buf()).collect();
    let others: Vec<&Path> =
        paths.iter().copied().filter(|path| !folders.iter().any(|folder| folder == *path)).collect();
    let printed = PrintedSystems { folders: &folders, side_by_side: &side_by_side };
    Layout::say(args.format, &printed, |layout| render_systems(layout, &named, &printed, &others))?;
    for ((path, saved), figures) in paths.iter().zip(&all).zip(&figures) {
        // A baseline supplies only the throughput, which covers all rounds.
        if !others.contains(path) || figures.iter().flat_map(|figures| &figures.runs).any(|run| run.failover.is_some())
        {
            let exception = if side_by_side.throughput.is_empty() { "" } else { ", except for throughput" };
            say_notice(args, saved::first_round_notice(saved).map(|notice| notice + exception));
        }
    }
    if let Some(file) = &args.figure {
        let title = "Write latency of the systems against the write quorum";
        let plotted = measured.iter().flat_map(|figures| &figures.runs);
        let origin = Origin::of(plotted.map(|run| run.manifest.backend.is_virtual_time()));
        let subtitle = format!("Solid: {}. Dashed: predicted from the network delays", origin.solid());
        write_figure(file, &named.figure(Some((title, &subtitle))))?;
    }
    all.iter().try_for_each(SavedExperiment::check_sound)?;
    Ok(Exit::Success)
}

/// Each system is labelled with a letter.
const MAX_SYSTEMS: usize = 26;

fn render_systems(layout: &Layout, named: &NamedSystems<'_>, printed: &PrintedSystems<'_>, others: &[&Path]) -> String {
    let (heading, item) = (layout.heading, layout.item);
    let mut text = format!("{heading}Comparison of systems\n\n");
    for ((system, name), folder) in printed.side_by_side.systems.iter().zip(named.names()).zip(printed.folders) {
        let version = system.version.as_deref().unwrap_or("unknown version");
        text += &format!("{item}{name} = {} ({version}, experiment {})\n", folder.display(), system.experiment);
    }
    let others: Vec<String> = others.iter().map(|path| path.display().to_string()).collect();
    if !others.is_empty() {
        text += &format!("\nBaseline and failover data: {}\n", others.join(", "));
    }
    text += &format!("\n{heading}Conditions that differ\n\n");
    match named.conditions() {
        None => text += "None.\n",
        Some(table) => text += &layout.rendered(&table),
    }
    text += &layout.list(&named.differences());
    text += &section(layout, "Overview", &named.overview());
    text += &section(layout, "Latency", &named.latency());
    if let Some(throughput) = named.throughput() {
        text += &section(layout, "Throughput without injected delays", &throughput);
    }
    text
}

fn section(layout: &Layout, name: &str, Noted { table, notes }: &Noted) -> String {
    let heading = layout.heading;
    format!("\n{heading}{name}\n\n{}\n\n{}{}", table.caption, layout.rendered(table), layout.list(notes))
}
