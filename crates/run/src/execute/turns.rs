//! Schedules the runs of an experiment, controlling which of their phases may overlap.

use std::cell::Cell;
use std::num::NonZeroU32;
use std::sync::Arc;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::start::formation::Formation;
use labctl_clusters::ClusterError;

/// How runs may overlap in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Overlap {
    /// Runs do not overlap, for example because they share nodes.
    OneByOne,
    /// A run's nodes start while the previous run's nodes stop. Nothing overlaps a measurement.
    StartWhilePreviousStops,
    /// Up to this many runs are measured in parallel.
    Runs(NonZeroU32),
    /// All runs are measured in parallel, after all nodes have started and before any stop. The value is the run count.
    Together(NonZeroU32),
}

/// Admits runs in numerical order. Clones share the state.
#[derive(Debug, Clone)]
pub struct Turns {
    overlap: Overlap,
    /// The number of runs that have been measured or skipped.
    measured: Arc<watch::Sender<usize>>,
    /// The number of runs that have been saved and have released their nodes.
    saved: Arc<watch::Sender<usize>>,
    /// The number of runs that have started their nodes or will never start them.
    started: Arc<watch::Sender<usize>>,
    pub(super) formation: Formation,
}

impl Turns {
    pub fn new(overlap: Overlap) -> Self {
        Self {
            overlap,
            measured: Arc::default(),
            saved: Arc::default(),
            started: Arc::default(),
            formation: Formation::default(),
        }
    }

    /// The maximum number of runs that have started but have not finished measuring.
    pub(super) fn jobs(&self) -> usize {
        match self.overlap {
            Overlap::OneByOne | Overlap::StartWhilePreviousStops => 1,
            Overlap::Runs(jobs) | Overlap::Together(jobs) => jobs.get() as usize,
        }
    }

    /// The maximum number of active runs, including one that is shutting down.
    pub fn width(&self) -> usize {
        match self.overlap {
            Overlap::OneByOne => 1,
            Overlap::StartWhilePreviousStops | Overlap::Runs(_) | Overlap::Together(_) => self.jobs() + 1,
        }
    }

    /// The turn of run `number`. Runs are numbered from 0 in the order in which they are saved.
    pub fn turn(&self, number: usize) -> Turn {
        Turn { number, turns: self.clone(), has_started: Cell::new(false) }
    }

    /// Waits until nodes may stop without disturbing a measurement.
    pub(crate) async fn may_stop(&self) {
        if let Overlap::Together(runs) = self.overlap {
            wait_for(&self.measured, runs.get() as usize).await;
        }
    }

    /// Whether all runs are measured at the same time, so that no measurement follows [`Self::may_stop`].
    pub(super) const fn are_together(&self) -> bool {
        matches!(self.overlap, Overlap::Together(_))
    }

    pub(super) fn has_measured(&self) -> bool {
        *self.measured.borrow() > 0
    }

    /// Records that the next run has been saved.
    pub(crate) fn mark_saved(&self) {
        self.saved.send_modify(|saved| *saved += 1);
    }
}

/// One run's place in the schedule. Dropping it marks the run as measured.
#[derive(Debug)]
pub struct Turn {
    number: usize,
    turns: Turns,
    has_started: Cell<bool>,
}

/// Waits until the counter reaches `number`.
async fn wait_for(runs: &watch::Sender<usize>, number: usize) {
    // Waiting cannot fail while the sender is borrowed.
    let _ = runs.subscribe().wait_for(|runs| *runs >= number).await;
}

impl Turn {
    /// The shared schedule.
    pub fn turns(&self) -> Turns {
        self.turns.clone()
    }

    /// The number of parallel runs, or `None` if runs are sequential.
    pub fn jobs(&self) -> Option<NonZeroU32> {
        match self.turns.overlap {
            Overlap::Runs(jobs) | Overlap::Together(jobs) => Some(jobs),
            Overlap::OneByOne | Overlap::StartWhilePreviousStops => None,
        }
    }

    /// Waits until the run's nodes may start. Runs must start in order, because each measurement waits for earlier
    /// runs.
    pub async fn may_start(&self, cancel: &CancellationToken) -> Result<(), ClusterError> {
        let mut measured = self.turns.measured.subscribe();
        let jobs = self.turns.jobs();
        tokio::select! {
            biased;
            () = cancel.cancelled() => Err(ClusterError::Interrupted),
            // Waiting cannot fail, because `self` owns the sender.
            _ = measured.wait_for(|measured| self.number < *measured + jobs) => Ok(()),
        }
    }

    /// Waits until no other run can disturb this measurement.
    pub(crate) async fn may_measure(&self) {
        match self.turns.overlap {
            Overlap::Runs(_) => {}
            Overlap::Together(runs) => {
                self.has_started();
                wait_for(&self.turns.started, runs.get() as usize).await;
            }
            Overlap::OneByOne | Overlap::StartWhilePreviousStops => wait_for(&self.turns.saved, self.number).await,
        }
    }

    fn has_started(&self) {
        if !self.has_started.replace(true) {
            self.turns.started.send_modify(|started| *started += 1);
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.has_started();
        self.turns.measured.send_modify(|measured| *measured += 1);
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use futures_util::FutureExt as _;

    use super::*;

    fn may_start(turn: &Turn) -> bool {
        turn.may_start(&CancellationToken::new()).now_or_never().map(Result::unwrap).is_some()
    }

    fn may_measure(turn: &Turn) -> bool {
        turn.may_measure().now_or_never().is_some()
    }

    #[test]
    fn only_startup_overlaps_the_previous_run() {
        let turns = Turns::new(Overlap::StartWhilePreviousStops);
        let [first, second] = [0, 1].map(|number| turns.turn(number));
        // The second run waits for the first, even if the second run requests its turn earlier.
        assert!(!may_start(&second));
        assert!(may_start(&first) && may_measure(&first));
        assert!(!may_start(&second));
        drop(first);
        assert!(may_start(&second) && !may_measure(&second));
        turns.mark_saved();
        assert!(may_measure(&second));
    }

    #[test]
    fn the_job_count_limits_parallel_runs() {
        let turns = Turns::new(Overlap::Runs(2.try_into().unwrap()));
        let [first, second, third, fourth] = [0, 1, 2, 3].map(|number| turns.turn(number));
        assert!(!may_start(&third));
        assert!([&first, &second].into_iter().all(|turn| may_start(turn) && may_measure(turn)));
        drop(second);
        assert!(may_start(&third) && !may_start(&fourth));
        drop(first);
        assert!(may_start(&fourth));
    }

    #[test]
    fn runs_are_measured_together_once_all_have_started_and_before_any_stops() {
        let turns = Turns::new(Overlap::Together(3.try_into().unwrap()));
        let [first, second, failed] = [0, 1, 2].map(|number| turns.turn(number));
        assert!([&first, &second, &failed].into_iter().all(may_start));
        assert!(!may_measure(&first) && !may_measure(&second));
        drop(failed);
        assert!(may_measure(&first) && may_measure(&second));
        drop(first);
        assert!(turns.may_stop().now_or_never().is_none());
        drop(second);
        assert!(turns.may_stop().now_or_never().is_some());
    }

    #[test]
    fn a_skipped_run_does_not_block_the_next() {
        let turns = Turns::new(Overlap::StartWhilePreviousStops);
        drop(turns.turn(0));
        assert!(may_start(&turns.turn(1)));
    }

    #[test]
    fn waiting_for_a_turn_can_be_interrupted() {
        let turns = Turns::new(Overlap::OneByOne);
        let cancel = CancellationToken::new();
        cancel.cancel();
        let waited = turns.turn(1).may_start(&cancel).now_or_never();
        assert_matches!(waited, Some(Err(ClusterError::Interrupted)));
    }
}
