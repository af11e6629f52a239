//! One run on a running cluster: warm up, load, settle, collect.

use std::convert::Infallible;
use std::future::pending;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::join_all;

use super::faults::{FaultRun, Injector};
use super::plan::{Plan, run_token};
use super::steps::RunSteps;
use super::{Progress, RecordError, RunRecord, traces};
use crate::systems::{Clock, Session, SessionError};
use labctl_core::config::Experiment;
use labctl_core::model::{Followers, Micros, NodeId, TimeSpan};

/// How often a node that does not answer yet is asked again.
const READY_POLL: Duration = Duration::from_millis(20);

/// How often clocks of other machines are compared during a run. Drift adds up to 125 µs to their error in between.
const CLOCK_POLL: Duration = Duration::from_millis(500);

/// Waits until every node answers and takes part in replication, and prepares the system for a run; all waiting is on `clock`.
/// An error is the last answer of a node that never became healthy, or the first that waiting cannot mend.
pub async fn await_ready(session: &dyn Session, followers: Followers, clock: &Clock) -> Result<(), SessionError> {
    let now = || Micros::from(clock.now_us());
    let deadline_us = now() + TimeSpan::from(session.ready_limit());
    for node in NodeId::all(followers) {
        while let Err(error) = takes_part(session, node).await {
            if error.is_lasting || now() > deadline_us {
                return Err(error);
            }
            clock.sleep(READY_POLL).await;
        }
    }
    session.prepare().await
}

async fn takes_part(session: &dyn Session, node: NodeId) -> Result<(), SessionError> {
    session.ready(node).await?;
    session.joined(node).await
}

/// Runs the experiment's plan on a ready cluster, breaks what is to be broken meanwhile, and collects everything there is to
/// know of it. An error when a node that nothing was done to does not answer any more, or a fault cannot be brought about.
pub async fn record<I: Injector>(
    session: &dyn Session,
    experiment: &Experiment,
    injector: &I,
    clock: &Clock,
    progress: &dyn Progress,
) -> Result<RunRecord, RecordError> {
    let (mut recorded, start_us) = observe(session, experiment, injector, clock, progress).await?;
    traces::collect(session, start_us, &mut recorded).await?;
    Ok(recorded)
}

/// As [`record`], of nodes on several machines: compares their clocks with ours before, during and after the load.
pub async fn record_across_machines<I: Injector>(
    session: &dyn Session,
    experiment: &Experiment,
    injector: &I,
    clock: &Clock,
    progress: &dyn Progress,
) -> Result<RunRecord, RecordError> {
    let nodes = NodeId::all(experiment.followers);
    for node in nodes.clone() {
        session.compare_clock(node).await?;
    }
    // Each node has its own turns, so that one which a fault has silenced holds up no other.
    let compare = async |(node, turn): (NodeId, u32)| {
        clock.sleep(CLOCK_POLL * turn / (experiment.followers.get() + 1)).await;
        loop {
            let _ = session.compare_clock(node).await;
            clock.sleep(CLOCK_POLL).await;
        }
    };
    let (mut recorded, start_us) = tokio::select! {
        observed = observe(session, experiment, injector, clock, progress) => observed?,
        never = join_all(nodes.zip(1..).map(compare)).then(|_| pending::<Infallible>()) => match never {},
    };
    for node in recorded.settled.keys() {
        session.compare_clock(*node).await?;
    }
    traces::collect(session, start_us, &mut recorded).await?;
    Ok(recorded)
}

/// Runs the plan and takes both snapshots, but leaves the traces where they are. Returns the
/// run's start on `clock` as well.
pub async fn observe<I: Injector>(
    session: &dyn Session,
    experiment: &Experiment,
    injector: &I,
    clock: &Clock,
    progress: &dyn Progress,
) -> Result<(RunRecord, Micros), RecordError> {
    let token = session.may_hold_earlier_data().then(run_token);
    let plan = Plan::with_token(&experiment.workload, experiment.seed, token);
    let mut faults = FaultRun::new(&experiment.faults, injector, clock);
    let steps = RunSteps::new(session, experiment, clock, progress, &plan).await;
    let start_us = steps.warm_up(&mut faults).await?;
    let loaded_and_settled = async {
        let loaded = steps.load(&mut faults, start_us).await?;
        steps.settle(&faults, start_us, loaded).await
    };
    Ok((steps.observed(start_us, loaded_and_settled).await?, start_us))
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
pub(super) mod tests {
    use std::collections::{BTreeMap, BTreeSet};
    use std::sync::Mutex;

    use futures_util::FutureExt;
    use futures_util::future::BoxFuture;

    use super::*;
    use crate::load::NoFaults;
    use crate::systems::{Found, PendingCopies, PlannedWrite, SettleLimits, Trace, WriteAnswer};
    use labctl_clusters::ClusterError;
    use labctl_core::config::FaultAction;
    use labctl_core::data::WriteRow;
    use labctl_core::model::{Endpoints, Role, StoreDump};

    /// A system of one store, which all nodes show; it keeps no trace and numbers no write.
    #[derive(Default)]
    pub(in crate::load) struct OneStore {
        pub(in crate::load) held: Mutex<BTreeMap<String, String>>,
        pub(in crate::load) is_down: bool,
        /// Whether reads find nothing.
        pub(in crate::load) is_blind: bool,
        /// Whether a node that is down stays so.
        pub(in crate::load) is_barred: bool,
    }

    impl Session for OneStore {
        fn write<'a>(&'a self, write: &'a PlannedWrite) -> BoxFuture<'a, WriteAnswer> {
            self.held.lock().unwrap().insert(write.key.to_string(), write.value.clone());
            async { WriteAnswer::ok() }.boxed()
        }

        fn read<'a>(&'a self, _: NodeId, key: &'a str) -> BoxFuture<'a, Result<Option<Found>, SessionError>> {
            let value = self.held.lock().unwrap().get(key).filter(|_| !self.is_blind).cloned();
            async move { Ok(value.map(|value| Found { value, version: None })) }.boxed()
        }

        fn dump(&self, node: NodeId) -> BoxFuture<'_, Result<StoreDump, SessionError>> {
            let store = self.held.lock().unwrap().clone();
            let role = if node.is_leader() { Role::Leader } else { Role::Follower };
            async move { Ok(StoreDump { node: node.to_string(), role, store, versions: BTreeMap::new() }) }.boxed()
        }

        fn ready(&self, node: NodeId) -> BoxFuture<'_, Result<(), SessionError>> {
            let refusal = SessionError::new(node, "ping", "connection refused");
            let refusal = if self.is_barred { refusal.lasting() } else { refusal };
            let answer = if self.is_down { Err(refusal) } else { Ok(()) };
            async move { answer }.boxed()
        }

        fn in_flight(&self) -> BoxFuture<'_, Result<PendingCopies, SessionError>> {
            async { Ok(PendingCopies { copies: 0, unreachable: BTreeSet::new() }) }.boxed()
        }

        fn settle_limits(&self) -> SettleLimits {
            SettleLimits { step: Duration::from_secs(1), notice: None }
        }

        fn trace(&self, _: NodeId, _: Micros) -> BoxFuture<'_, Result<Option<Trace>, SessionError>> {
            async { Ok(None) }.boxed()
        }

        fn redirect(&self, _: &Endpoints) {}
    }

    /// Ignores all progress.
    pub(in crate::load) struct Unwatched;

    impl Progress for Unwatched {
        fn write_done(&self, _: &WriteRow) {}
        fn settling(&self, _: u64) {}
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_never_answers_is_given_up() {
        let clock = Clock::at_zero();
        let session = OneStore { is_down: true, ..OneStore::default() };
        let error = await_ready(&session, Followers::constant(3), &clock).await.unwrap_err();
        assert_eq!(error.node, NodeId::Leader);
        let (waited, limit) = (Duration::from_micros(clock.now_us()), session.ready_limit());
        assert!((limit..2 * limit).contains(&waited), "{waited:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn what_waiting_cannot_mend_is_told_at_once() {
        let clock = Clock::at_zero();
        let session = OneStore { is_down: true, is_barred: true, ..OneStore::default() };
        await_ready(&session, Followers::constant(3), &clock).await.unwrap_err();
        assert_eq!(clock.now_us(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_system_without_a_trace_is_loaded_and_recorded_all_the_same() {
        let (session, clock, experiment) = (OneStore::default(), Clock::at_zero(), Experiment::default());
        let recorded = record(&session, &experiment, &NoFaults, &clock, &Unwatched).await.unwrap();
        assert_eq!((recorded.writes.len(), recorded.settled.len(), recorded.is_settled), (100, 6, true));
        assert_eq!((recorded.replication.len(), recorded.arrivals.len(), recorded.trace_dropped), (0, 0, 0));
        let read = session.read(NodeId::Follower(4), "k9").await.unwrap().unwrap();
        assert_eq!((read.value.as_str(), &recorded.settled[&NodeId::Follower(4)].store["k9"]), ("v99", &read.value));
    }

    /// Notes when the delays of the proxies begin, and how many writes the leader had got by then.
    struct Epochs<'a> {
        session: &'a OneStore,
        clock: Clock,
        begun: Mutex<Vec<(Micros, usize)>>,
    }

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
    async fn the_delays_of_proxies_begin_once_right_before_the_first_write() {
        let (session, clock) = (OneStore::default(), Clock::at_zero());
        let epochs = Epochs { session: &session, clock, begun: Mutex::default() };
        let recorded = record(&session, &Experiment::default(), &epochs, &clock, &Unwatched).await.unwrap();
        assert_eq!(epochs.begun.into_inner().unwrap(), [(recorded.start_us, 0)]);
    }
}
