//! Records one run on a running cluster: warm up, run the workload, wait for replication and collect each node's trace
//! (its log of replication messages).

use std::future::pending;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::join_all;

use super::faults::{FaultRun, Injector};
use super::plan::{Plan, run_token};
use super::steps::RunSteps;
use super::{Progress, RecordError, RunRecord, traces};
use labctl_core::config::Experiment;
use labctl_core::model::{Followers, Micros, NodeId, TimeSpan};
use labctl_systems::{Clock, Session, SessionError};

/// The interval between readiness checks.
const READY_POLL: Duration = Duration::from_millis(20);

/// The interval between clock comparisons with other machines. Drift adds up to 125 µs of error per interval.
const CLOCK_POLL: Duration = Duration::from_millis(500);

/// Waits until every node responds and has joined replication, then prepares the system for a run. Returns the first
/// permanent error, or the last error of a node that did not become ready in time.
pub async fn await_ready(session: &dyn Session, followers: Followers, clock: &Clock) -> Result<(), SessionError> {
    let now = || Micros::from(clock.now_us());
    let deadline_us = now() + TimeSpan::from(session.ready_limit());
    for node in NodeId::all(followers) {
        while let Err(error) = check_joined(session, node).await {
            if error.is_lasting || now() > deadline_us {
                return Err(error);
            }
            clock.sleep(READY_POLL).await;
        }
    }
    session.prepare().await
}

async fn check_joined(session: &dyn Session, node: NodeId) -> Result<(), SessionError> {
    session.ready(node).await?;
    session.joined(node).await
}

/// Runs the workload on a ready cluster, injects the configured faults and collects the results. Fails if a fault
/// cannot be injected or a node stops responding unexpectedly.
pub async fn record(
    session: &dyn Session,
    experiment: &Experiment,
    injector: &dyn Injector,
    clock: &Clock,
    progress: &dyn Progress,
) -> Result<RunRecord, RecordError> {
    let mut recorded = observe(session, experiment, injector, clock, progress).await?;
    traces::collect(session, &mut recorded).await?;
    Ok(recorded)
}

/// Like [`record`], for nodes on other machines. Measures their clock offsets before, during and after the workload.
pub(crate) async fn record_across_machines(
    session: &dyn Session,
    experiment: &Experiment,
    injector: &dyn Injector,
    clock: &Clock,
    progress: &dyn Progress,
) -> Result<RunRecord, RecordError> {
    let nodes = NodeId::all(experiment.followers);
    for node in nodes.clone() {
        session.compare_clock(node).await?;
    }
    // Each node is polled independently, so that an unresponsive node does not delay the others.
    let compare = async |(node, turn): (NodeId, u32)| {
        clock.sleep(CLOCK_POLL * turn / (experiment.followers.get() + 1)).await;
        loop {
            let _ = session.compare_clock(node).await;
            clock.sleep(CLOCK_POLL).await;
        }
    };
    let mut recorded = tokio::select! {
        observed = observe(session, experiment, injector, clock, progress) => observed?,
        never = join_all(nodes.zip(1..).map(compare)).then(|_| pending::<!>()) => match never {},
    };
    for node in recorded.settled.keys() {
        session.compare_clock(*node).await?;
    }
    traces::collect(session, &mut recorded).await?;
    Ok(recorded)
}

/// Like [`record`], but does not collect traces.
pub async fn observe(
    session: &dyn Session,
    experiment: &Experiment,
    injector: &dyn Injector,
    clock: &Clock,
    progress: &dyn Progress,
) -> Result<RunRecord, RecordError> {
    let token = session.may_hold_earlier_data().then(run_token);
    let plan = Plan::new(&experiment.workload, experiment.seed, token);
    let mut faults = FaultRun::new(&experiment.faults, injector, clock);
    let steps = RunSteps::new(session, experiment, clock, progress, &plan).await;
    let start_us = steps.warm_up(&mut faults).await?;
    let loaded_and_settled = async {
        let loaded = steps.load(&mut faults, start_us).await?;
        steps.settle(&faults, start_us, loaded).await
    };
    steps.with_polling(start_us, loaded_and_settled).await
}

#[cfg(test)]
pub(super) mod tests {
    use std::collections::{BTreeMap, BTreeSet};
    use std::sync::Mutex;

    use async_trait::async_trait;

    use super::*;
    use crate::load::NoFaults;
    use crate::load::Unwatched;
    use labctl_clusters::ClusterError;
    use labctl_core::config::FaultAction;
    use labctl_core::model::{Endpoints, Role, StoreDump};
    use labctl_systems::{Found, PendingCopies, PlannedWrite, SettleLimits, Trace, WriteAnswer};

    /// A system whose nodes share one map. It has no traces or versions.
    #[derive(Default)]
    pub(in crate::load) struct OneStore {
        pub(in crate::load) held: Mutex<BTreeMap<String, String>>,
        pub(in crate::load) is_down: bool,
        /// Whether reads find nothing.
        pub(in crate::load) is_blind: bool,
        /// Whether the readiness error is permanent.
        pub(in crate::load) fails_permanently: bool,
        /// Whether the store may contain data before the run.
        pub(in crate::load) is_reused: bool,
        pub(in crate::load) write_time: Duration,
    }

    #[async_trait]
    impl Session for OneStore {
        async fn write(&self, write: &PlannedWrite) -> WriteAnswer {
            self.held.lock().unwrap().insert(write.key.to_string(), write.value.clone());
            tokio::time::sleep(self.write_time).await;
            WriteAnswer::ok()
        }

        async fn read(&self, _: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
            let value = self.held.lock().unwrap().get(key).filter(|_| !self.is_blind).cloned();
            Ok(value.map(|value| Found { value, version: None }))
        }

        async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
            let store = self.held.lock().unwrap().iter().map(|(key, value)| (key.into(), value.into())).collect();
            let role = if node.is_leader() { Role::Leader } else { Role::Follower };
            Ok(StoreDump { node: node.to_string(), role, store, versions: BTreeMap::new() })
        }

        async fn ready(&self, node: NodeId) -> Result<(), SessionError> {
            let refusal = SessionError::new(node, "ping", "connection refused");
            let refusal = if self.fails_permanently { refusal.lasting() } else { refusal };
            if self.is_down { Err(refusal) } else { Ok(()) }
        }

        async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
            Ok(PendingCopies { copies: 0, unreachable: BTreeSet::new() })
        }

        fn settle_limits(&self) -> SettleLimits {
            SettleLimits { step: Duration::from_secs(1), notice: None }
        }

        async fn trace(&self, _: NodeId, _: Micros) -> Result<Option<Trace>, SessionError> {
            Ok(None)
        }

        fn redirect(&self, _: &Endpoints) {}

        fn may_hold_earlier_data(&self) -> bool {
            self.is_reused
        }
    }

    #[tokio::test(start_paused = true)]
    async fn readiness_check_times_out() {
        let clock = Clock::at_zero();
        let session = OneStore { is_down: true, ..OneStore::default() };
        let error = await_ready(&session, Followers::constant(3), &clock).await.unwrap_err();
        assert_eq!(error.node, NodeId::Leader);
        let (waited, limit) = (Duration::from_micros(clock.now_us()), session.ready_limit());
        assert!((limit..2 * limit).contains(&waited), "{waited:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn permanent_error_is_returned_immediately() {
        let clock = Clock::at_zero();
        let session = OneStore { is_down: true, fails_permanently: true, ..OneStore::default() };
        await_ready(&session, Followers::constant(3), &clock).await.unwrap_err();
        assert_eq!(clock.now_us(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn records_a_system_without_traces() {
        let (session, clock, experiment) = (OneStore::default(), Clock::at_zero(), Experiment::default());
        let recorded = record(&session, &experiment, &NoFaults, &clock, &Unwatched).await.unwrap();
        assert_eq!((recorded.writes.len(), recorded.settled.len(), recorded.is_settled), (100, 6, true));
        assert_eq!((recorded.replication.len(), recorded.arrivals.len(), recorded.trace_dropped), (0, 0, 0));
        let read = session.read(NodeId::Follower(4), "k9").await.unwrap().unwrap();
        assert_eq!((read.value.as_str(), recorded.settled[&NodeId::Follower(4)].store["k9"].as_str()), ("v99", "v99"));
    }

    /// Records when the proxies' delay schedule starts, and how many keys had been written by then.
    struct Epochs<'a> {
        session: &'a OneStore,
        clock: Clock,
        begun: Mutex<Vec<(Micros, usize)>>,
    }

    #[async_trait::async_trait]
    impl Injector for Epochs<'_> {
        async fn inject(&self, _: &FaultAction) -> Result<(), ClusterError> {
            Ok(())
        }

        async fn start_epoch(&self) -> Result<(), ClusterError> {
            self.clock.sleep(Duration::from_millis(3)).await;
            self.begun.lock().unwrap().push((self.clock.now_us().into(), self.session.held.lock().unwrap().len()));
            Ok(())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn proxy_delays_start_once_before_the_first_write() {
        let (session, clock) = (OneStore::default(), Clock::at_zero());
        let epochs = Epochs { session: &session, clock, begun: Mutex::default() };
        let recorded = record(&session, &Experiment::default(), &epochs, &clock, &Unwatched).await.unwrap();
        assert_eq!(epochs.begun.into_inner().unwrap(), [(recorded.start_us, 0)]);
    }
}
