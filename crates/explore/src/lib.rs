//! Simulates an experiment over a grid of settings, averaging each point over many seeds.
//!
//! A [`Grid`] expands to [`Point`]s. Start reading at [`explore`], which simulates their runs on a thread pool.
//! [`PointRow`] aggregates the runs of one point, and [`ResultsFile`] saves the rows so that an interrupted exploration
//! can resume. [`merged`] combines shards from several machines, and [`write_report`] writes the report.
//!
//! This crate is internal to labctl, and its interface may change in any release.

mod figures;
mod grid;
mod parts;
mod report;
mod results;
#[cfg(test)]
mod tests;
mod traces;

use std::collections::BTreeMap;
use std::sync::{Mutex, mpsc};
use std::thread;

pub use figures::{PointMetrics, RunOutcome};
pub use grid::{Grid, Point};
pub use parts::{MergeError, ShardMetadata, merged, part_file};
pub use report::{ExplorationFiles, Invocation, warnings, write_report};
pub use results::{NAME, PointConditions, PointRow, ResultsFile};

use tokio_util::sync::CancellationToken;
use tracing::subscriber::{NoSubscriber, with_default};

use labctl_core::model::ignore_poison;
use labctl_run::sim::SimError;

/// The points to simulate, and how.
pub struct Work<'a> {
    /// The points, in the order in which their results are delivered.
    pub points: &'a [Point],
    /// The number of worker threads.
    pub threads: usize,
    pub cancel: &'a CancellationToken,
    /// Called after every run with its point, from any thread.
    pub run_done: &'a (dyn Fn(&Point) + Sync),
}

/// The index of a run's point, the run's number, and its outcome.
type Done = (usize, u64, Result<RunOutcome, SimError>);

/// Simulates every run of every point, and passes each point's runs to `finished` in order. The result does not depend
/// on the number of threads.
///
/// # Errors
/// The first failure of a run or of `finished`; [`SimError::Interrupted`] once cancelled.
/// Points delivered before the error are complete.
pub fn explore<E: From<SimError>>(
    work: &Work<'_>,
    mut finished: impl FnMut(&Point, Vec<RunOutcome>) -> Result<(), E>,
) -> Result<(), E> {
    let stop = work.cancel.child_token();
    let runs = work.points.iter().enumerate().flat_map(|(index, point)| (0..point.seeds).map(move |run| (index, run)));
    let runs = Mutex::new(runs);
    let (sender, done) = mpsc::sync_channel::<Done>(work.threads.max(1) * 4);
    thread::scope(|scope| {
        // Stop the workers on any return: dropping the guard cancels their runs, and dropping the receiver unblocks
        // their sends.
        let _stop_threads = stop.clone().drop_guard();
        let done = done;
        for _ in 0..work.threads.max(1) {
            let (sender, stop, runs) = (sender.clone(), &stop, &runs);
            scope.spawn(move || with_default(NoSubscriber::new(), || simulate_runs(work, runs, stop, &sender)));
        }
        drop(sender);
        collect(work, done, &mut finished)
    })
}

/// The worker loop. Takes (point index, run number) pairs from `runs` until none remain, a run fails, or the receiver
/// is dropped.
fn simulate_runs(
    work: &Work<'_>,
    runs: &Mutex<impl Iterator<Item = (usize, u64)>>,
    stop: &CancellationToken,
    sender: &mpsc::SyncSender<Done>,
) {
    let next = || ignore_poison(runs.lock()).next();
    while let Some((index, number)) = next() {
        let point = &work.points[index];
        let outcome = RunOutcome::simulate(point, number, stop);
        (work.run_done)(point);
        let failed = outcome.is_err();
        if sender.send((index, number, outcome)).is_err() || failed {
            return;
        }
    }
}

/// Buffers the outcomes, and delivers each point in order as soon as all its runs are complete.
fn collect<E: From<SimError>>(
    work: &Work<'_>,
    done: mpsc::Receiver<Done>,
    finished: &mut impl FnMut(&Point, Vec<RunOutcome>) -> Result<(), E>,
) -> Result<(), E> {
    let mut waiting = vec![BTreeMap::new(); work.points.len()];
    let mut next = 0;
    for (index, number, outcome) in done {
        waiting[index].insert(number, outcome?);
        while let Some(point) = work.points.get(next)
            && waiting[next].len() as u64 == point.seeds
        {
            finished(point, std::mem::take(&mut waiting[next]).into_values().collect())?;
            next += 1;
        }
    }
    Ok(())
}
