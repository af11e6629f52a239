//! Collects the nodes' traces, which log every replication message. Traces are collected after a run, and also during a
//! run that would otherwise overflow the trace buffers.

use std::future::pending;

use tokio::sync::watch;

use super::RunRecord;
use super::faults::LoadState;
use labctl_core::config::Experiment;
use labctl_core::model::NodeId;
use labctl_systems::{Session, SessionError};

/// Up to this many replication messages, traces are collected only after the workload, to avoid affecting latency. This
/// is half of labnode's default trace capacity.
const UNDISTURBED_COPIES: u64 = 500_000;
/// The number of replication messages between collections.
const STEP_COPIES: u64 = 25_000;

/// The number of writes between collections, or `None` if traces are collected only after the workload.
fn step(experiment: &Experiment) -> Option<u64> {
    let followers = u64::from(experiment.followers.get());
    let copies = u64::from(experiment.workload.writes.get()) * followers;
    // A restarted node reuses its trace sequence numbers, so incremental collection is unsafe with faults.
    let is_incremental = experiment.faults.is_empty() && copies > UNDISTURBED_COPIES;
    is_incremental.then_some((STEP_COPIES / followers.max(1)).max(1))
}

/// Collects traces periodically during the workload. Never returns.
pub(super) async fn take(session: &dyn Session, experiment: &Experiment, mut load: watch::Receiver<LoadState>) -> ! {
    let Some(step) = step(experiment) else { pending().await };
    let mut next = step;
    loop {
        let Ok(started) = load.wait_for(|state| state.started >= next).await.map(|state| state.started) else {
            pending().await
        };
        next = started + step;
        for node in NodeId::all(experiment.followers) {
            // After a failure, the records are either collected next time or counted as dropped.
            let _ = session.take_trace(node).await;
        }
    }
}

/// Adds the nodes' traces to the record of a run.
pub(super) async fn collect(session: &dyn Session, recorded: &mut RunRecord) -> Result<(), SessionError> {
    let nodes: Vec<NodeId> = recorded.settled.keys().copied().collect();
    for node in nodes {
        let Some(trace) = session.trace(node, recorded.start_us).await? else { continue };
        recorded.trace_dropped += trace.dropped;
        recorded.clocks.extend(trace.clock.map(|clock| (node, clock)));
        if node.is_leader() {
            recorded.replication = trace.copies;
        }
        recorded.arrivals.extend(trace.arrivals.iter());
        let exhausted = trace.exhausted.map(|limit| (node.to_string(), limit));
        recorded.exhausted = recorded.exhausted.take().or(exhausted);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_core::config::Workload;

    #[test]
    fn only_large_workloads_collect_traces_incrementally() {
        let step_of = |writes: i64| {
            let workload = Workload { writes: writes.try_into().unwrap(), ..Workload::default() };
            step(&Experiment { workload, ..Experiment::default() })
        };
        assert_eq!([100, 100_000, 100_001].map(step_of), [None, None, Some(5_000)]);
    }
}
