//! Runs several tasks at a time, and notes which of them overlapped. A task is a submission of a class, or a cluster of one
//! submission.
//!
//! Load can cause a timeout, but it cannot make a correct node break a rule in any other way. The callers therefore accept
//! a failure that depends on timing only after they have repeated the check alone.

mod room;

use std::collections::VecDeque;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::time::timeout;

pub(crate) use self::room::{Demand, has_room};
use self::room::{RoomMeter, TICK};

/// Whether another task has run at any time during this one.
#[derive(Debug, Clone, Default)]
pub(crate) struct Overlap(Arc<AtomicBool>);

impl Overlap {
    pub(crate) fn has_occurred(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    fn mark(&self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

pub(crate) struct Scheduler<Task, Running> {
    waiting: VecDeque<Task>,
    running: FuturesUnordered<Running>,
    /// The number of tasks at a time. `None` means as many as the machine has room for.
    jobs: Option<NonZeroU32>,
    room: RoomMeter,
    demand: Demand,
    window_start: Instant,
    last_overlap: Overlap,
}

impl<Task, Running: Future> Scheduler<Task, Running> {
    pub(crate) fn new(tasks: Vec<Task>, jobs: Option<NonZeroU32>, demand: Demand) -> Self {
        Self {
            waiting: tasks.into(),
            running: FuturesUnordered::new(),
            jobs,
            room: RoomMeter::new(),
            demand,
            window_start: Instant::now(),
            last_overlap: Overlap::default(),
        }
    }

    /// Starts the waiting tasks in order, as long as there is room.
    pub(crate) fn start_due(&mut self, mut start: impl FnMut(Task, Overlap) -> Running) {
        while self.fits_another()
            && let Some(task) = self.waiting.pop_front()
        {
            let overlap = Overlap::default();
            if !self.running.is_empty() {
                // Any other running task has already overlapped with the one that started last.
                self.last_overlap.mark();
                overlap.mark();
            }
            self.room = RoomMeter::new();
            self.window_start = Instant::now();
            self.last_overlap = overlap.clone();
            self.running.push(start(task, overlap));
        }
    }

    fn fits_another(&mut self) -> bool {
        let running = self.running.len();
        if let Some(jobs) = self.jobs {
            return running < jobs.get() as usize;
        }
        if running == 0 || self.window_start.elapsed() < self.demand.window {
            return running == 0;
        }
        self.window_start = Instant::now();
        self.room.fits_another(running, self.demand)
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.running.is_empty()
    }

    pub(crate) fn unfinished(&self) -> usize {
        self.waiting.len() + self.running.len()
    }

    /// The result of a task, or `None` if it is time to look for room again.
    pub(crate) async fn next(&mut self) -> Option<Running::Output> {
        timeout(TICK, self.running.next()).await.ok().flatten()
    }

    /// Waits for the running tasks, and discards their results.
    pub(crate) async fn drain(self) {
        self.running.count().await;
    }
}
