//! Distributes steps over lanes, so that clusters run at the same time wherever load cannot change a verdict.
//!
//! Most steps share the machine, with one [`Lane`] for each W and delay range. A step that such a lane cannot decide is
//! repeated alone afterwards. A step about lost writes may have to run alone from the start, but only until its writes are
//! overdue. It then spends up to 45 s just watching, and the next steps use that time.

use std::cmp::Reverse;
use std::num::NonZeroU32;

use super::lane::Lane;
use super::state::GradingRun;
use super::step::Step;
use crate::checks::Delays;
use crate::schedule::{Demand, Scheduler};

/// The work of a lane that may overlap with others.
enum Task {
    /// The steps of one check.
    Alone(Vec<Step>),
    Pooled(Vec<Step>),
    /// Starts the nodes for a step that will run after all lanes.
    Prepare(Step),
}

impl Task {
    /// Returns the steps that must be repeated alone, and the lane with the nodes that are still running.
    async fn run(self, mut lane: Lane<'_>) -> anyhow::Result<(Vec<Step>, Option<Lane<'_>>)> {
        let (undecided, keeps_nodes) = match self {
            Self::Prepare(step) => (lane.prepare(&step).await.map(|()| Vec::new()), true),
            Self::Pooled(steps) => (lane.run(steps).await, false),
            // Unless the lane has waited, the next lane starts only now, and can use these nodes.
            Self::Alone(steps) => (lane.run(steps).await, !lane.has_waited()),
        };
        if keeps_nodes && undecided.is_ok() {
            return Ok((undecided?, Some(lane)));
        }
        let stopped = lane.stop_cluster().await;
        undecided.and_then(|undecided| stopped.map(|()| (undecided, None)))
    }
}

impl GradingRun<'_> {
    /// Records a result for each step. The steps that measure the leader's timing must come last.
    pub(super) async fn run_steps(
        &self,
        mut steps: Vec<Step>,
        main: &mut Lane<'_>,
        jobs: Option<NonZeroU32>,
    ) -> anyhow::Result<()> {
        let measured = steps.split_off(steps.partition_point(|step| step.delays != Delays::Measured));
        if self.allows_overlap(jobs) {
            let (alone, pooled) = steps.into_iter().partition(|step| self.must_run_alone(step));
            let undecided = self.run_lanes(alone, pooled, measured.first(), main, jobs).await?;
            if !undecided.is_empty() && !self.stop.is_cancelled() {
                self.notify("repeating, one cluster at a time, the checks that load may have affected");
            }
            let (alone, others): (_, Vec<_>) = undecided.into_iter().partition(|step| self.must_run_alone(step));
            steps = self.run_lanes(alone, Vec::new(), None, main, jobs).await?;
            steps.extend(others);
        }
        steps.extend(measured);
        main.run(steps).await.map(drop)
    }

    fn allows_overlap(&self, jobs: Option<NonZeroU32>) -> bool {
        let Some(backend) = self.backend.get() else { return false };
        match jobs {
            Some(jobs) => jobs.get() > 1 && backend.only_one_at_a_time().is_none(),
            None => self.prior_starts().are_isolated(&self.candidate.experiment, backend.as_ref()),
        }
    }

    /// The first lane takes over the nodes of `main`, which gets new ones for the step `next`. Returns the steps that must
    /// be repeated alone.
    async fn run_lanes(
        &self,
        alone: Vec<Step>,
        pooled: Vec<Step>,
        next: Option<&Step>,
        main: &mut Lane<'_>,
        jobs: Option<NonZeroU32>,
    ) -> anyhow::Result<Vec<Step>> {
        let checks = alone.chunk_by(|a, b| a.check.title == b.check.title);
        let mut tasks: Vec<Task> = checks.map(|steps| Task::Alone(steps.to_vec())).collect();
        let leading = tasks.len();
        let mut lanes: Vec<&[Step]> = pooled.chunk_by(|a, b| (a.quorum, a.delays) == (b.quorum, b.delays)).collect();
        // The nodes of `main` have long delays if any step needs them. A lane with many steps that started last would run
        // on alone.
        lanes.sort_by_key(|steps| (steps[0].delays, Reverse(steps.len())));
        tasks.extend(lanes.into_iter().map(|steps| Task::Pooled(steps.to_vec())));
        tasks.extend(next.cloned().map(Task::Prepare));
        let mut scheduler = Scheduler::new(tasks, jobs, Demand::CLUSTER).with_leading_tasks_alone(leading);
        let mut undecided = Vec::new();
        loop {
            scheduler.start_due(|task, overlap| {
                let lane = main.branch(overlap, !matches!(task, Task::Alone(_)));
                task.run(lane)
            });
            if scheduler.is_idle() {
                undecided.sort_by_key(|step: &Step| step.quorum);
                return Ok(undecided);
            }
            match scheduler.next().await {
                None => {}
                Some(Ok((steps, lane))) => {
                    undecided.extend(steps);
                    if let Some(lane) = lane {
                        main.take_over(lane);
                    }
                }
                Some(Err(error)) => {
                    self.stop.cancel();
                    scheduler.drain().await;
                    return Err(error);
                }
            }
        }
    }
}
