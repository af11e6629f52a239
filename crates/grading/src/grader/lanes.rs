//! Distributes steps over lanes, so that clusters run at the same time wherever load cannot change a verdict.
//!
//! Most steps share the machine, with one [`Lane`] for each W and delay range. A step that such a lane cannot decide is
//! repeated alone afterwards. A step about lost writes may have to run alone from the start, but only until its writes are
//! overdue. It then spends up to 45 s just watching, and the next steps use that time. They may belong to another
//! [`Work`], because a lane records its results in its own run.

use std::cmp::Reverse;
use std::mem;
use std::num::NonZeroU32;

use futures_util::TryFutureExt as _;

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
    async fn run(self, mut lane: Lane<'_>, may_keep_nodes: bool) -> anyhow::Result<(Vec<Step>, Option<Lane<'_>>)> {
        let (undecided, keeps_nodes) = match self {
            Self::Prepare(step) => (lane.prepare(&step).await.map(|()| Vec::new()), true),
            Self::Pooled(steps) => (lane.run(steps).await, false),
            // Unless the lane has waited, the next lane starts only now, and can use these nodes.
            Self::Alone(steps) => (lane.run(steps).await, !lane.has_waited()),
        };
        if keeps_nodes && may_keep_nodes && undecided.is_ok() {
            return Ok((undecided?, Some(lane)));
        }
        let stopped = lane.stop_cluster().await;
        undecided.and_then(|undecided| stopped.map(|()| (undecided, None)))
    }
}

/// The remaining steps of a grade, or of the integration tests.
pub(super) struct Work<'a> {
    run: &'a GradingRun<'a>,
    /// Runs the steps that no other lane has decided.
    pub(super) main: Lane<'a>,
    /// The steps that measure the leader's timing must come last.
    pub(super) steps: Vec<Step>,
    /// Whether the nodes of `main` may wait while other lanes run.
    keeps_nodes: bool,
}

impl<'a> Work<'a> {
    pub(super) fn new(run: &'a GradingRun<'a>) -> Self {
        Self { run, main: Lane::new(run), steps: Vec::new(), keeps_nodes: true }
    }

    /// Local nodes may share a store outside their directory. The clusters of another work could then change it unnoticed,
    /// because nodes that wait count as overlapping nothing.
    pub(super) async fn make_way(&mut self) -> anyhow::Result<()> {
        self.keeps_nodes = self.run.are_independent();
        if self.keeps_nodes { Ok(()) } else { self.main.stop_cluster().await }
    }

    fn allows_overlap(&self, jobs: Option<NonZeroU32>) -> bool {
        let Some(backend) = self.run.backend.get() else { return false };
        match jobs {
            Some(jobs) => jobs.get() > 1 && backend.only_one_at_a_time().is_none(),
            None => self.run.prior_starts().are_isolated(&self.run.candidate.experiment, backend.as_ref()),
        }
    }

    fn has_untimed_steps(&self) -> bool {
        self.steps.iter().any(|step| step.delays != Delays::Measured)
    }

    fn take_alone_tasks(&mut self) -> Vec<Task> {
        let alone = self.steps.extract_if(.., |step| step.delays != Delays::Measured && self.run.must_run_alone(step));
        let alone: Vec<Step> = alone.collect();
        alone.chunk_by(|a, b| a.check.title == b.check.title).map(|steps| Task::Alone(steps.to_vec())).collect()
    }

    /// The last task gives `main` new nodes for the first timed step.
    fn take_pooled_tasks(&mut self) -> Vec<Task> {
        let pooled: Vec<Step> = self.steps.extract_if(.., |step| step.delays != Delays::Measured).collect();
        let mut lanes: Vec<&[Step]> = pooled.chunk_by(|a, b| (a.quorum, a.delays) == (b.quorum, b.delays)).collect();
        // The nodes of `main` have long delays if any step needs them. A lane with many steps that started last would run
        // on alone.
        lanes.sort_by_key(|steps| (steps[0].delays, Reverse(steps.len())));
        let lanes = lanes.into_iter().map(|steps| Task::Pooled(steps.to_vec()));
        let next = if self.keeps_nodes { self.steps.first().cloned() } else { None };
        lanes.chain(next.map(Task::Prepare)).collect()
    }

    /// Takes back steps that must be repeated alone.
    fn postpone(&mut self, mut undecided: Vec<Step>) {
        undecided.sort_by_key(|step| step.quorum);
        self.steps.splice(..0, undecided);
    }
}

/// Records a result for each step.
pub(super) async fn run_steps(works: &mut [Work<'_>], jobs: Option<NonZeroU32>) -> anyhow::Result<()> {
    if works.iter().all(|work| work.allows_overlap(jobs)) {
        let mut tasks = take_tasks(works, Work::take_alone_tasks);
        tasks.extend(take_tasks(works, Work::take_pooled_tasks));
        run_lanes(works, tasks, jobs).await?;
        for work in works.iter().filter(|work| work.has_untimed_steps() && !work.run.stop.is_cancelled()) {
            work.run.notify("repeating, one cluster at a time, the checks that load may have affected");
        }
        let tasks = take_tasks(works, Work::take_alone_tasks);
        run_lanes(works, tasks, jobs).await?;
    }
    for work in works {
        work.main.run(mem::take(&mut work.steps)).await?;
        work.main.stop_cluster().await?;
    }
    Ok(())
}

/// Removes the nodes that an error has left running.
pub(super) async fn stop_clusters(works: &mut [Work<'_>]) -> anyhow::Result<()> {
    let mut result = Ok(());
    for work in works {
        result = result.and(work.main.stop_cluster().await);
    }
    result
}

/// Pairs each task with the position of its work.
fn take_tasks<'a>(works: &mut [Work<'a>], take: fn(&mut Work<'a>) -> Vec<Task>) -> Vec<(usize, Task)> {
    let mut tasks = Vec::new();
    for (owner, work) in works.iter_mut().enumerate() {
        tasks.extend(take(work).into_iter().map(|task| (owner, task)));
    }
    tasks
}

/// The tasks that run alone must come first. The first lane of each work takes over the nodes of its main lane.
async fn run_lanes(works: &mut [Work<'_>], tasks: Vec<(usize, Task)>, jobs: Option<NonZeroU32>) -> anyhow::Result<()> {
    let leading = tasks.partition_point(|(_, task)| matches!(task, Task::Alone(_)));
    let mut scheduler = Scheduler::new(tasks, jobs, Demand::CLUSTER).with_leading_tasks_alone(leading);
    let mut undecided = vec![Vec::new(); works.len()];
    loop {
        scheduler.start_due(|(owner, task), overlap| {
            let lane = works[owner].main.branch(overlap, !matches!(task, Task::Alone(_)));
            task.run(lane, works[owner].keeps_nodes).map_ok(move |(steps, lane)| (owner, steps, lane))
        });
        if scheduler.is_idle() {
            break;
        }
        match scheduler.next().await {
            None => {}
            Some(Ok((owner, steps, lane))) => {
                undecided[owner].extend(steps);
                if let Some(lane) = lane {
                    works[owner].main.take_over(lane);
                }
            }
            Some(Err(error)) => {
                works.iter().for_each(|work| work.run.stop.cancel());
                scheduler.drain().await;
                return Err(error);
            }
        }
    }
    for (work, steps) in works.iter_mut().zip(undecided) {
        work.postpone(steps);
    }
    Ok(())
}
