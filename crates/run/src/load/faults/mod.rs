//! Injects the experiment's faults on schedule and records their timeline.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use tokio::sync::{oneshot, watch};

use super::failover::LeaderDeath;
use super::gate::WriteGate;
use super::settle::ExpectedAfterFaults;
use labctl_clusters::ClusterError;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Fault, FaultAction, Trigger};
use labctl_core::data::FaultRow;
use labctl_core::model::{Micros, NodeAction, NodeId, TimeSpan, WriteId};
use labctl_systems::Clock;

/// Applies fault actions to a cluster.
#[async_trait]
pub trait Injector: Sync {
    /// Applies one action. If the action restores a node, the node is ready when this returns.
    async fn inject(&self, action: &FaultAction) -> Result<(), ClusterError>;

    /// The text of the `detail` column in faults.csv.
    fn detail(&self, action: &FaultAction) -> Option<String> {
        action.detail.clone()
    }

    /// Makes the cluster's proxies, if it has any, start their sequence of injected delays.
    async fn start_epoch(&self) -> Result<(), ClusterError> {
        Ok(())
    }
}

/// The injector for experiments without faults.
#[derive(Debug, Clone, Copy)]
pub struct NoFaults;

#[async_trait]
impl Injector for NoFaults {
    async fn inject(&self, action: &FaultAction) -> Result<(), ClusterError> {
        Err(ClusterError::Setup(format!("{action}: this cluster does not support fault injection")))
    }
}

/// The progress of the workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct LoadState {
    /// The number of writes started. Writes start in ascending order.
    pub(super) started: u64,
    /// Whether every write has completed.
    pub(super) over: bool,
    /// Whether the client sessions have also completed their reads.
    pub(super) sessions_ended: bool,
    /// The write that was acknowledged first.
    pub(super) acknowledged: Option<WriteId>,
    /// The number of consecutive unanswered writes, set when the watchdog fires.
    pub(super) unanswered: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Step {
    at: Trigger,
    action: FaultAction,
    /// The index of the step that must complete first.
    after: Option<usize>,
    done: bool,
}

impl Step {
    fn is_due(&self, load: LoadState, elapsed_us: TimeSpan) -> bool {
        let is_recovery = self.after.is_some();
        if load.over && !is_recovery {
            return false;
        }
        match self.at {
            Trigger::Write(write) => load.started > write,
            Trigger::After(elapsed) => elapsed.duration() <= elapsed_us.to_duration(),
        }
    }
}

/// The pending and completed fault actions of a run.
pub(super) struct FaultRun<'a> {
    steps: Vec<Step>,
    pub(super) injector: &'a dyn Injector,
    clock: &'a Clock,
    /// The completed actions, with absolute times on `clock`.
    timeline: Vec<FaultRow>,
    unreachable: BTreeSet<NodeId>,
    /// Signals a permanent leader failure.
    on_death: Option<oneshot::Sender<LeaderDeath>>,
    death: Option<oneshot::Receiver<LeaderDeath>>,
}

impl<'a> FaultRun<'a> {
    pub(super) fn new(faults: &[Fault], injector: &'a dyn Injector, clock: &'a Clock) -> Self {
        let mut steps = Vec::new();
        for fault in faults {
            let begin = Step { at: fault.at, action: fault.beginning(), after: None, done: false };
            let after = Some(steps.len());
            steps.push(begin);
            steps.extend(fault.until.map(|at| Step { at, action: fault.ending(), after, done: false }));
        }
        let (sender, death) = oneshot::channel();
        let (timeline, unreachable) = (Vec::new(), BTreeSet::new());
        Self { steps, injector, clock, timeline, unreachable, on_death: Some(sender), death: Some(death) }
    }

    /// Takes the receiver that signals a permanent leader failure. The channel closes if the workload ends first.
    pub(super) fn leader_death(&mut self) -> Option<oneshot::Receiver<LeaderDeath>> {
        self.death.take()
    }

    /// Injects the faults that must be active before the first write.
    pub(super) async fn before_load(&mut self) -> Result<(), ClusterError> {
        while let Some(index) = self.next(|step| step.at.is_before_load()) {
            self.apply(index).await?;
        }
        Ok(())
    }

    /// Applies the steps sequentially as they become due. No fault begins after the workload has ended. A recovery that
    /// is due is still applied, so that the final state of the cluster does not depend on how long an injection took.
    pub(super) async fn run(
        &mut self,
        start_us: Micros,
        mut load: watch::Receiver<LoadState>,
        gate: &WriteGate,
    ) -> Result<(), ClusterError> {
        while self.steps.iter().any(|step| !step.done) {
            let state = *load.borrow_and_update();
            let now_us = self.now();
            if let Some(index) = self.next(|step| step.is_due(state, now_us.since(start_us))) {
                let _closed = gate.close_for(&self.steps[index].action).await;
                self.apply(index).await?;
                continue;
            }
            if state.over {
                break;
            }
            let next = self.steps.iter().filter(|step| self.is_pending(step)).filter_map(|step| time_of(step.at)).min();
            let wait = next.map(|at| (start_us + TimeSpan::from(at)).since(now_us).to_duration());
            tokio::select! {
                biased;
                // The sender is not dropped until the workload has ended.
                _ = load.changed() => {}
                () = sleep(self.clock, wait) => {}
            }
        }
        self.on_death = None;
        Ok(())
    }

    /// The first pending step that satisfies `predicate`, in configuration order.
    fn next(&self, predicate: impl Fn(&Step) -> bool) -> Option<usize> {
        self.steps.iter().position(|step| self.is_pending(step) && predicate(step))
    }

    fn is_pending(&self, step: &Step) -> bool {
        !step.done && step.after.and_then(|before| self.steps.get(before)).is_none_or(|before| before.done)
    }

    async fn apply(&mut self, index: usize) -> Result<(), ClusterError> {
        let is_permanent = !self.steps.iter().any(|step| step.after == Some(index));
        let Some(step) = self.steps.get_mut(index) else { return Ok(()) };
        step.done = true;
        let action = step.action.clone();
        let begun_us = self.now();
        self.injector.inject(&action).await?;
        let ended_us = self.now();
        match NodeAction::leave_reachable(&action.acts) {
            Some(true) => drop(self.unreachable.remove(&action.node)),
            Some(false) => drop(self.unreachable.insert(action.node)),
            None => {}
        }
        if action.node.is_leader()
            && action.event.ends_the_node()
            && is_permanent
            && let Some(sender) = self.on_death.take()
        {
            // There is no receiver unless the experiment requests a failover.
            let _ = sender.send(LeaderDeath { begun_us, unreachable: self.unreachable.clone() });
        }
        self.timeline.push(FaultRow {
            begun_us,
            ended_us,
            kind: action.event,
            detail: self.injector.detail(&action),
            node: action.node,
        });
        Ok(())
    }

    fn now(&self) -> Micros {
        self.clock.now_us().into()
    }

    /// Whether a fault currently prevents clients from reaching `node`.
    pub(super) fn is_unreachable(&self, node: NodeId) -> bool {
        self.unreachable.contains(&node)
    }

    pub(super) fn after_faults(&self) -> ExpectedAfterFaults {
        let has_ended = |begin| self.steps.iter().any(|step| step.after == Some(begin) && step.done);
        let begun = self.steps.iter().enumerate().filter(|(_, step)| step.after.is_none() && step.done);
        let broken = begun.filter(|(begin, _)| !has_ended(*begin)).map(|(_, step)| step.action.node.to_string());
        let ends = |row: &&FaultRow| row.kind.ended_by().is_none();
        let recovered = self.timeline.iter().filter(ends).map(|row| row.ended_us).max();
        ExpectedAfterFaults { broken: broken.collect_btree(), recovered_us: recovered }
    }

    /// The completed actions, with times relative to the start of the workload.
    pub(super) fn rows(&self, start_us: Micros) -> Vec<FaultRow> {
        let row = |row: &FaultRow| FaultRow {
            begun_us: row.begun_us - start_us,
            ended_us: row.ended_us - start_us,
            ..row.clone()
        };
        self.timeline.iter().map(row).collect()
    }
}

fn time_of(at: Trigger) -> Option<Duration> {
    match at {
        Trigger::Write(_) => None,
        Trigger::After(elapsed) => Some(elapsed.duration()),
    }
}

/// Sleeps for `wait`, or forever if it is `None`.
async fn sleep(clock: &Clock, wait: Option<Duration>) {
    match wait {
        Some(wait) => clock.sleep(wait).await,
        None => std::future::pending().await,
    }
}
