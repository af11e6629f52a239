//! `labctl explore`.

mod table;

use std::num::NonZero;
use std::path::PathBuf;
use std::thread::available_parallelism;
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use indicatif::ProgressBar;
use labctl_core::config::{Experiment, ExperimentName, Network, Pacing, SystemConfig, refuse_values};
use labctl_core::data::Lock;
use labctl_core::model::{Distribution, LinkOrder, QuorumControl, Shard, SystemName, as_uniform_ms, uniform_ms};
use labctl_core::suggestion::Suggestion;
use labctl_explore::{
    ExplorationFiles, Grid, Invocation, MergeError, NAME, Point, PointConditions, PointRow, ResultsFile, ShardMetadata,
    Work, explore, merged, part_file, warnings, write_report,
};
use labctl_run::machine::{self, Task};
use labctl_run::sim::{SimError, can_simulate};
use labctl_run::systems::system_of;
use labctl_run::waits::Wait;
use serde::Serialize;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::signals::{self, Activity};
use crate::cli::{Exit, Explore, Format, Paths};
use crate::lab::experiments;
use crate::terminal::heartbeat;
use crate::terminal::output::{bar_style, bars, note, paths_as_text, say, say_json};

/// The largest grid. Every shard keeps all points in memory, at a few kilobytes each.
const MAX_POINTS: usize = 100_000;

/// The output of `--format json`.
#[derive(Serialize)]
struct Finished<'a> {
    points: &'a [PointRow],
    #[serde(serialize_with = "paths_as_text")]
    written: Vec<PathBuf>,
}

/// Simulates the points of the grid that have no results yet, and reports on all of them.
pub(super) async fn run(paths: &Paths, args: &Explore) -> anyhow::Result<Exit> {
    crate::container::check_mounted(&args.out)?;
    if args.merge {
        return merge(paths, args).await;
    }
    let config = experiments::read(paths)?;
    let (name, experiment) = &experiments::find(&config, args.experiment.as_ref())?;
    if !experiment.faults.is_empty() {
        let run =
            Suggestion::new("run").arg("all").option("-e", name).option("--backend", "sim").option("--rounds", 10);
        bail!(
            "experiment {name}: explore does not simulate faults; choose an experiment without faults, or simulate \
             several seeds with `{}`",
            paths.suggest(run)
        );
    }
    let experiment = in_virtual_time(name, experiment)?;
    check_size(args, &experiment)?;
    let points = grid(name, &experiment, args)?.points();
    if points.is_empty() {
        bail!("the grid is empty: every quorum is larger than the number of followers");
    }
    // Validation of the file did not cover `--writes`.
    if let Some(limit) = points.iter().find_map(|point| refuse_values(&point.experiment.workload)) {
        bail!("experiment {name}: {limit}; reduce --writes, or reduce value_bytes in {}", paths.config.display());
    }
    check_memory(&points, threads(args))?;
    if let Some(shard) = args.shard {
        return explore_part(paths, args, shard, points).await;
    }
    let _lock = Lock::take(&args.out, ".lock")?;
    let activity = Activity::new("stopping the simulations");
    let cancel = signals::cancel_on_signal(activity.clone())?;
    let results = ResultsFile::open(&args.out, NAME)?;
    let (stop, threads) = (cancel.clone(), threads(args));
    let rows =
        spawn_blocking(move || simulate_missing(results, points, threads, &stop)).await.context("exploring")??;
    activity.set("finishing the report");
    report(args, rows, invocation(paths, args)).await?;
    if cancel.is_cancelled() {
        return Err(SimError::Interrupted.into());
    }
    Ok(Exit::Success)
}

/// Refuses a grid before it is built, because the points alone could exhaust the memory.
fn check_size(args: &Explore, experiment: &Experiment) -> anyhow::Result<()> {
    let most_followers = args.followers.iter().max().unwrap_or(&experiment.followers).get() as usize;
    let lengths = [
        if args.quorums.is_empty() { most_followers } else { args.quorums.len() },
        args.followers.len(),
        args.min_delay_ms.len(),
        args.max_delay_ms.len(),
        args.delay.len(),
        args.ack_delay.len(),
        args.concurrency.len(),
        args.keys.len(),
        args.writes.len(),
        args.order.len(),
        args.link.len(),
        args.pacing.len(),
    ];
    let points = lengths.into_iter().fold(1, |points: usize, length| points.saturating_mul(length.max(1)));
    ensure!(
        points <= MAX_POINTS,
        "the grid has up to {points} points, and the limit is {MAX_POINTS}; shorten the lists"
    );
    Ok(())
}

fn check_memory(points: &[Point], threads: usize) -> Result<(), machine::MemoryError> {
    let runs = points.iter().fold(0, |runs: u64, point| runs.saturating_add(point.seeds));
    let threads = runs.min(threads as u64) as usize;
    let tasks = points.iter().map(|point| (point, Task::Explore { quorum: point.quorum, seeds: point.seeds, threads }));
    match tasks.max_by_key(|(point, task)| task.peak_bytes(&point.experiment)) {
        Some((largest, task)) => machine::check_workload(&largest.experiment, task),
        None => Ok(()),
    }
}

fn threads(args: &Explore) -> usize {
    args.threads.map_or_else(|| available_parallelism().map_or(1, NonZero::get), usize::from)
}

/// Simulates one shard. The report is written later, by `--merge`.
async fn explore_part(paths: &Paths, args: &Explore, shard: Shard, points: Vec<Point>) -> anyhow::Result<Exit> {
    // Lock only this shard, because other processes may be writing other shards to the same directory.
    let _lock = Lock::take(&args.out, &format!(".{}", part_file(shard, ".lock")))?;
    let conditions = points.iter().map(PointConditions::of).collect::<Result<Vec<_>, _>>()?;
    // Shards can be merged only if the same commit produced them, and only this crate knows the commit.
    let mut facts = ShardMetadata::of(&conditions)?;
    env!("LABCTL_VERSION").clone_into(&mut facts.labctl_version);
    facts.write(&args.out, shard, invocation(paths, args))?;
    let merge = paths.suggest(Suggestion::new("explore").flag("--merge").path("--out", &args.out));
    let own: Vec<Point> =
        points.into_iter().enumerate().filter_map(|(index, point)| shard.has(index).then_some(point)).collect();
    let cancel = signals::cancel_on_signal(Activity::new("stopping the simulations"))?;
    let results = ResultsFile::open(&args.out, &part_file(shard, ".csv"))?;
    let path = results.path().display().to_string();
    let (stop, threads) = (cancel.clone(), threads(args));
    spawn_blocking(move || simulate_missing(results, own, threads, &stop)).await.context("exploring")??;
    say!("{path}");
    note!("when all shards are in one directory, run `{merge}`");
    Ok(Exit::Success)
}

fn invocation(paths: &Paths, args: &Explore) -> Invocation {
    let mut options = Vec::new();
    options.extend(args.min_delay_ms.iter().map(|ms| ("--min-delay-ms", ms.to_string())));
    options.extend(args.max_delay_ms.iter().map(|ms| ("--max-delay-ms", ms.to_string())));
    options.extend(args.delay.iter().map(|delay| ("--delay", delay.to_string())));
    options.extend(args.ack_delay.iter().map(|delay| ("--ack-delay", delay.to_string())));
    let config = Some(paths.config.as_path()).filter(|config| config.as_os_str() != experiments::FILE);
    Invocation::new(config, options.into_iter().map(|(flag, value)| (flag.to_owned(), value)).collect())
}

/// Merges the shards, with the same result as an unsharded run.
async fn merge(paths: &Paths, args: &Explore) -> anyhow::Result<Exit> {
    let _lock = Lock::take(&args.out, ".lock")?;
    let (rows, saved) = match merged(&args.out) {
        Err(MergeError::Missing(what)) => {
            note!("{what}; to finish, run `labctl explore --shard K/N` with the original arguments");
            return Ok(Exit::Incomplete);
        }
        merged => merged?,
    };
    let mut results = ResultsFile::open(&args.out, NAME)?;
    for row in &rows {
        if results.find(&row.conditions).is_none() {
            results.append(row.clone())?;
        }
    }
    report(args, rows, saved.unwrap_or_else(|| invocation(paths, args))).await?;
    Ok(Exit::Success)
}

/// Writes the report on these points, and prints them.
async fn report(args: &Explore, rows: Vec<PointRow>, invocation: Invocation) -> anyhow::Result<()> {
    let out = args.out.clone();
    let report = spawn_blocking(move || write_report(&rows, &out, &invocation).map(|files| (rows, files)));
    let (rows, ExplorationFiles { written, archive }) = report.await.context("rendering the report")??;
    if let Some(archive) = archive {
        note!("moved an edited or unrelated report to {}", archive.display());
    }
    let written: Vec<PathBuf> = [args.out.join("points.csv")].into_iter().chain(written).collect();
    match args.format {
        Format::Json => say_json(&Finished { points: &rows, written })?,
        Format::Text => {
            table::print(&rows);
            written.iter().for_each(|path| say!("  {}", path.display()));
        }
    }
    for warning in warnings(&rows) {
        note!("warning: {warning}");
    }
    Ok(())
}

/// Adapts an experiment for simulation. A database with a replicated log is modeled as labnode over ordered links.
fn in_virtual_time(name: &ExperimentName, experiment: &Experiment) -> anyhow::Result<Experiment> {
    if can_simulate(experiment) {
        return Ok(experiment.clone());
    }
    let capabilities = system_of(experiment).with_context(|| format!("experiment {name}"))?.capabilities();
    if !capabilities.ordered_log || capabilities.quorum == QuorumControl::Majority {
        bail!(
            "experiment {name}: explore cannot simulate system {}; choose an experiment that uses {}, or a \
             database with a replicated log and a configurable quorum",
            experiment.system,
            SystemName::LABNODE
        );
    }
    note!(
        "{} is simulated as labnode (the reference implementation) over ordered links; the simulation models network \
         delays but not processing overhead",
        experiment.system
    );
    let network = Network { link: Some(LinkOrder::Ordered), ..experiment.network.clone() };
    Ok(Experiment { system: SystemConfig::default(), network, ..experiment.clone() })
}

/// Builds the grid from the command-line lists, using the experiment's value for each omitted setting.
fn grid(name: &ExperimentName, experiment: &Experiment, args: &Explore) -> anyhow::Result<Grid> {
    let (network, workload) = (&experiment.network, &experiment.workload);
    if args.pacing.contains(&Pacing::Open) && workload.rate_per_s.is_none() {
        bail!(
            "--pacing open needs an experiment with pacing = \"open\" and rate_per_s, but {name} does not set \
             rate_per_s"
        );
    }
    Ok(Grid {
        name: name.clone(),
        base: Experiment { seed: args.seed.unwrap_or(experiment.seed), ..experiment.clone() },
        quorums: distinct(args.quorums.clone()),
        followers: axis(args.followers.clone(), experiment.followers),
        delays: delays(network, args)?,
        ack_delays: axis(args.ack_delay.iter().cloned().map(Some).collect(), network.ack_delay.clone()),
        concurrencies: axis(args.concurrency.clone(), workload.concurrency),
        keys: axis(args.keys.clone(), workload.keys),
        writes: axis(args.writes.clone(), workload.writes),
        orders: axis(args.order.clone(), network.order),
        links: axis(args.link.clone(), experiment.link_order()),
        pacings: axis(args.pacing.clone(), workload.pacing),
        seeds: args.seeds,
    })
}

/// The distributions of `--delay`, or a uniform one for each pair of bounds.
fn delays(network: &Network, args: &Explore) -> anyhow::Result<Vec<Distribution>> {
    if args.min_delay_ms.is_empty() && args.max_delay_ms.is_empty() {
        return Ok(axis(args.delay.clone(), network.delay.clone()));
    }
    // An omitted bound comes from the experiment, or from the defaults if the experiment's delay is not uniform.
    let own = as_uniform_ms(&network.delay).or_else(|| as_uniform_ms(&Network::default().delay));
    let (own_min, own_max) = own.unwrap_or_default();
    let minimums = axis(args.min_delay_ms.clone(), own_min);
    let maximums = axis(args.max_delay_ms.clone(), own_max);
    let pairs = minimums.iter().flat_map(|min| maximums.iter().map(|max| uniform_ms(*min, *max)));
    pairs.map(|range| range.map_err(|error| anyhow!(error))).collect()
}

/// The given values, or the experiment's if none is given.
fn axis<T: PartialEq>(given: Vec<T>, own: T) -> Vec<T> {
    if given.is_empty() { vec![own] } else { distinct(given) }
}

/// Removes duplicates, preserving order.
fn distinct<T: PartialEq>(values: Vec<T>) -> Vec<T> {
    let mut kept = Vec::with_capacity(values.len());
    for value in values {
        if !kept.contains(&value) {
            kept.push(value);
        }
    }
    kept
}

/// Simulates the missing points and returns the rows of all points, in the grid's order.
fn simulate_missing(
    mut results: ResultsFile,
    points: Vec<Point>,
    threads: usize,
    cancel: &CancellationToken,
) -> anyhow::Result<Vec<PointRow>> {
    let conditions = points.iter().map(PointConditions::of).collect::<Result<Vec<_>, _>>()?;
    let missing: Vec<Point> = (points.into_iter().zip(&conditions))
        .filter_map(|(point, conditions)| results.find(conditions).is_none().then_some(point))
        .collect();
    let kept = conditions.len() - missing.len();
    if kept > 0 {
        note!("{kept} of {} points are already in {}", conditions.len(), results.path().display());
    }
    // Progress counts replication messages, which dominate the run time.
    let style = bar_style("{bar:30.cyan/dim} {percent}%  {msg}, {eta} left");
    let bar = bars().add(ProgressBar::new(missing.iter().map(Point::replications).sum()).with_style(style));
    let _heartbeat = heartbeat::start_if_bar_is_hidden();
    bar.enable_steady_tick(Duration::from_millis(200));
    let wait = Wait::new("simulation".to_owned());
    let show_progress = |done: usize| {
        bar.set_message(format!("{done} of {} points", missing.len()));
        wait.describe(&bar.message());
    };
    show_progress(0);
    let run_done = |point: &Point| bar.inc(point.replications() / point.seeds);
    let work = Work { points: &missing, threads, cancel, run_done: &run_done };
    let mut done = 0;
    let result = explore(&work, |point, runs| {
        results.append(PointRow::of(point, &runs)?)?;
        done += 1;
        show_progress(done);
        Ok::<_, anyhow::Error>(())
    });
    bar.finish_and_clear();
    let rows: Vec<PointRow> = conditions.iter().filter_map(|conditions| results.find(conditions)).cloned().collect();
    if let Err(error) = &result
        && matches!(error.downcast_ref(), Some(SimError::Interrupted))
    {
        let (kept, all) = (rows.len(), conditions.len());
        note!("{kept} of {all} points are in {}; run the same command to resume", results.path().display());
    }
    result?;
    Ok(rows)
}
