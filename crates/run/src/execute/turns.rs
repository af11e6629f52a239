//! Decides which phases of an experiment's runs may overlap.
//!
//! A run of a user's node spends most of its time outside its load. It starts the nodes, and afterwards waits for seconds
//! to see that no write arrives late, or for 45 s if one is missing. Those waits need almost no CPU time, so the next run
//! does not wait for them if the clusters are isolated:
//!
//! ```text
//! W = 1   start  LOAD  wait ......        ..........  stop
//! W = 2                start      LOAD  wait  stop
//! W = 3                                 start       LOAD ...
//! ```
//!
//! Nothing overlaps a load, or the arrival of its last messages. Earlier runs do not even poll their nodes during that time.
//! Each run publishes its [`Stage`], and each rule is a condition on the stages of the other runs.

use std::num::NonZeroU32;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::load::FollowerWait;
use labctl_clusters::ClusterError;

/// A run with a longer load finishes before the next one starts, because an interruption would lose both.
const LONG_LOAD: Duration = Duration::from_mins(1);
/// Replication is idle once the nodes have not changed for the longest delay plus this margin.
const IDLE_MARGIN: Duration = Duration::from_secs(1);

/// How runs may overlap in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Overlap {
    /// Runs do not overlap, for example because they share nodes.
    OneByOne,
    /// A run's nodes start while the previous run's nodes stop.
    StartWhilePreviousStops,
    /// In addition, isolated clusters wait for late writes while later runs proceed. The value limits the clusters.
    ProceedWhileEarlierWait(usize),
    /// Up to this many runs are measured in parallel.
    Runs(NonZeroU32),
    /// All runs are measured in parallel, after all nodes have started and before any stop.
    Together,
}

/// The stages of a run, in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Starting,
    Ready,
    Loading,
    /// The messages of the load are overdue, but the nodes have changed recently.
    Draining,
    /// The run is only waiting. It returns to the previous stage if a node changes.
    Idle,
    /// The nodes are about to stop.
    Measured,
    Stopped,
    Saved,
}

/// Admits runs in numerical order. Clones share the state.
#[derive(Debug, Clone)]
pub(super) struct Turns {
    overlap: Overlap,
    stages: Arc<watch::Sender<Vec<Stage>>>,
}

impl Turns {
    pub(super) fn new(overlap: Overlap, runs: usize) -> Self {
        Self { overlap, stages: Arc::new(watch::Sender::new(vec![Stage::Starting; runs])) }
    }

    /// The number of runs that are measured in parallel, or `None` if runs are sequential.
    pub(super) fn jobs(&self) -> Option<NonZeroU32> {
        match self.overlap {
            Overlap::Runs(jobs) => Some(jobs),
            Overlap::Together => NonZeroU32::new(self.stages.borrow().len() as u32),
            _ => None,
        }
    }

    /// The maximum number of runs that have begun but are not saved, including one that is shutting down.
    pub(super) fn width(&self) -> usize {
        match self.overlap {
            Overlap::OneByOne => 1,
            Overlap::ProceedWhileEarlierWait(clusters) => clusters,
            _ => self.jobs().map_or(1, |jobs| jobs.get() as usize) + 1,
        }
    }

    /// The turn of run `number`. Runs are numbered from 0 in the order in which they are saved.
    pub(super) fn turn(&self, number: usize) -> Turn {
        Turn { number, turns: self.clone(), load_start: OnceLock::new(), is_released: OnceLock::new() }
    }

    /// Records that the next run has been saved.
    pub(super) fn mark_saved(&self) {
        self.stages.send_modify(|stages| {
            if let Some(stage) = stages.iter_mut().find(|stage| **stage != Stage::Saved) {
                *stage = Stage::Saved;
            }
        });
    }
}

/// One run's place in the schedule. Dropping it marks the run's nodes as stopped.
#[derive(Debug)]
pub(super) struct Turn {
    number: usize,
    turns: Turns,
    load_start: OnceLock<Instant>,
    /// Whether later runs may proceed while this one waits. It is decided once.
    is_released: OnceLock<bool>,
}

impl Turn {
    pub(super) fn jobs(&self) -> Option<NonZeroU32> {
        self.turns.jobs()
    }

    /// Waits until the run's nodes may start. Runs must start in order, because each measurement waits for earlier
    /// runs.
    pub(super) async fn may_start(&self, cancel: &CancellationToken) -> Result<(), ClusterError> {
        let jobs = self.jobs().map_or(1, |jobs| jobs.get() as usize);
        tokio::select! {
            biased;
            () = cancel.cancelled() => Err(ClusterError::Interrupted),
            () = self.wait_until(|stages| self.number < loads_done(stages) + jobs) => Ok(()),
        }
    }

    /// Whether the nodes of an earlier run have started, which excuses a timeout.
    pub(super) fn follows_a_run(&self) -> bool {
        loads_done(&self.turns.stages.borrow()) > 0
    }

    /// Whether an earlier run is still waiting for its followers.
    pub(super) fn has_company(&self) -> bool {
        self.turns.stages.borrow()[..self.number].iter().any(|stage| matches!(stage, Stage::Draining | Stage::Idle))
    }

    pub(super) async fn await_earlier_runs(&self) {
        self.wait_until(|stages| stages[..self.number].iter().all(|stage| *stage == Stage::Saved)).await;
    }

    /// Waits until no other run can disturb this measurement.
    pub(super) async fn may_measure(&self) {
        self.enter(Stage::Ready);
        let mut changes = self.turns.stages.subscribe();
        while !self.turns.stages.send_if_modified(|stages| self.begin_load(stages)) {
            // Waiting cannot fail, because `self` owns the sender.
            let _ = changes.changed().await;
        }
        self.load_start.get_or_init(Instant::now);
    }

    fn begin_load(&self, stages: &mut [Stage]) -> bool {
        let may_begin = match self.turns.overlap {
            Overlap::Runs(_) => true,
            Overlap::Together => !stages.contains(&Stage::Starting),
            _ => {
                // Runs are saved in order, so a stopped run is quiet only behind one that is still waiting.
                let mut unsaved = stages[..self.number].iter().skip_while(|stage| **stage == Stage::Saved);
                unsaved.next().is_none_or(|first| *first == Stage::Idle)
                    && unsaved.all(|stage| matches!(stage, Stage::Idle | Stage::Stopped))
            }
        };
        if may_begin {
            stages[self.number] = Stage::Loading;
        }
        may_begin
    }

    pub(super) fn has_begun_load(&self) -> bool {
        self.load_start.get().is_some()
    }

    /// Lets later runs proceed once the last messages of the load are overdue, provided that the clusters are isolated.
    pub(super) fn awaits_followers(
        &self,
        wait: &FollowerWait,
        longest_delay: Duration,
        are_isolated: impl Fn() -> bool,
    ) {
        if !matches!(self.turns.overlap, Overlap::ProceedWhileEarlierWait(_)) || wait.waited < longest_delay {
            return;
        }
        let is_short = self.load_start.get().is_some_and(|start| start.elapsed() < LONG_LOAD);
        if *self.is_released.get_or_init(|| is_short && are_isolated()) {
            self.enter(if wait.unchanged >= longest_delay + IDLE_MARGIN { Stage::Idle } else { Stage::Draining });
        }
    }

    /// Whether later runs were allowed to proceed before this one had finished.
    pub(super) fn was_released(&self) -> bool {
        self.is_released.get() == Some(&true) && !self.is_last()
    }

    /// Whether a later run is being measured.
    pub(super) fn must_yield(&self) -> bool {
        self.was_released() && self.turns.stages.borrow()[self.number + 1..].contains(&Stage::Loading)
    }

    /// Ends the measurement, and waits until the nodes can stop without disturbing another one.
    pub(super) async fn may_stop(&self) {
        self.enter(Stage::Measured);
        match self.turns.overlap {
            Overlap::Runs(_) => {}
            Overlap::Together => self.wait_until(|stages| stages.iter().all(|stage| *stage >= Stage::Measured)).await,
            _ => self.wait_until(|stages| !stages.contains(&Stage::Loading)).await,
        }
    }

    /// Whether no measurement of this round can follow [`Self::may_stop`], and the clusters can exist side by side.
    pub(super) fn may_stop_in_background(&self) -> bool {
        // Only a second cluster shows that the nodes need no fixed port.
        let is_isolated = self.number > 0 && self.is_released.get() == Some(&true);
        self.turns.overlap == Overlap::Together || self.is_last() && is_isolated
    }

    fn is_last(&self) -> bool {
        self.number + 1 == self.turns.stages.borrow().len()
    }

    fn enter(&self, stage: Stage) {
        self.turns.stages.send_modify(|stages| stages[self.number] = stage);
    }

    async fn wait_until(&self, condition: impl Fn(&[Stage]) -> bool) {
        // Waiting cannot fail, because `self` owns the sender.
        let _ = self.turns.stages.subscribe().wait_for(|stages| condition(stages)).await;
    }
}

fn loads_done(stages: &[Stage]) -> usize {
    stages.iter().filter(|stage| **stage > Stage::Loading).count()
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.enter(Stage::Stopped);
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

    fn may_stop(turn: &Turn) -> bool {
        turn.may_stop().now_or_never().is_some()
    }

    #[test]
    fn only_startup_overlaps_the_previous_run() {
        let turns = Turns::new(Overlap::StartWhilePreviousStops, 2);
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
        let turns = Turns::new(Overlap::Runs(2.try_into().unwrap()), 4);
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
        let turns = Turns::new(Overlap::Together, 3);
        let [first, second, failed] = [0, 1, 2].map(|number| turns.turn(number));
        assert!([&first, &second, &failed].into_iter().all(may_start));
        assert!(!may_measure(&first) && !may_measure(&second));
        drop(failed);
        assert!(may_measure(&first) && may_measure(&second));
        assert!(!may_stop(&first));
        assert!(may_stop(&second) && may_stop(&first));
    }

    /// Reports a wait that has lasted `waited_s`, with a longest delay of 1 s.
    fn wait(turn: &Turn, waited_s: u64, unchanged_s: u64, are_isolated: bool) {
        let [waited, unchanged, needed] = [waited_s, unchanged_s, 45].map(Duration::from_secs);
        let wait = FollowerWait { lacking: Vec::new(), unchanged, needed, waited };
        turn.awaits_followers(&wait, Duration::from_secs(1), || are_isolated);
    }

    #[test]
    fn a_load_overlaps_only_idle_runs_and_they_neither_poll_nor_stop() {
        let turns = Turns::new(Overlap::ProceedWhileEarlierWait(3), 3);
        let [first, second, third] = [0, 1, 2].map(|number| turns.turn(number));
        assert!(may_measure(&first));
        wait(&first, 0, 0, true);
        assert!(!may_start(&second), "the last messages are still in transit");
        wait(&first, 1, 0, true);
        assert!(may_start(&second) && !may_start(&third) && !may_measure(&second) && !first.must_yield());
        wait(&first, 3, 2, true);
        assert!(may_measure(&second) && first.must_yield());
        assert!(may_stop(&second) && may_start(&third) && !may_measure(&third), "the second is stopping");
        drop(second);
        assert!(may_measure(&third) && !may_stop(&first));
        assert!(may_stop(&third) && may_stop(&first));
    }

    #[test]
    fn clusters_that_share_a_directory_finish_their_waits_in_turn() {
        let turns = Turns::new(Overlap::ProceedWhileEarlierWait(3), 2);
        let [first, second] = [0, 1].map(|number| turns.turn(number));
        assert!(may_measure(&first));
        wait(&first, 30, 30, false);
        assert!(!may_start(&second));
    }

    #[test]
    fn a_skipped_run_does_not_block_the_next() {
        let turns = Turns::new(Overlap::StartWhilePreviousStops, 2);
        drop(turns.turn(0));
        assert!(may_start(&turns.turn(1)));
    }

    #[test]
    fn waiting_for_a_turn_can_be_interrupted() {
        let turns = Turns::new(Overlap::OneByOne, 2);
        let cancel = CancellationToken::new();
        cancel.cancel();
        let waited = turns.turn(1).may_start(&cancel).now_or_never();
        assert_matches!(waited, Some(Err(ClusterError::Interrupted)));
    }
}
