//! The phases of a run: warm-up, workload, and waiting for replication to drain.

use std::sync::Mutex;

use futures_util::future::{OptionFuture, try_join3, try_join4};
use tokio::sync::watch;

use super::clients::Sessions;
use super::driver::{Client, LeaderWatchdog, Listeners, drive};
use super::failover::Survivors;
use super::faults::{FaultRun, LoadState};
use super::gate::WriteGate;
use super::owed::Owed;
use super::plan::{Plan, connections};
use super::readers::{Readers, SentWrites};
use super::settle::{settle, settle_quietly};
use super::snapshot::{Leftovers, dump_all, snapshot};
use super::{Progress, RecordError, RunRecord, log_order, read_back, traces};
use labctl_clusters::network::kill_holds_links;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{AfterLeaderDeath, Experiment};
use labctl_core::data::{FailoverRecord, HistoryRow, Unreadable, WriteOutcome, WriteRow};
use labctl_core::model::{
    Capabilities, FailoverFacts, FailoverKind, Key, Micros, NodeId, TimeSpan, WriteId, ignore_poison,
};
use labctl_systems::{Clock, LOSS_BOUND, Session, system_of};

/// State shared by the phases of a run.
pub(super) struct RunSteps<'a> {
    session: &'a dyn Session,
    experiment: &'a Experiment,
    clock: &'a Clock,
    progress: &'a dyn Progress,
    plan: &'a Plan,
    leftovers: Leftovers<'a>,
    capabilities: Capabilities,
    failover: Option<FailoverFacts>,
    state: watch::Sender<LoadState>,
    sent: SentWrites,
    watchdog: LeaderWatchdog,
    gate: WriteGate,
    /// The error of the most recent unanswered write.
    last_error: Mutex<String>,
    /// The writes that client sessions have completed.
    session_writes: watch::Sender<Vec<WriteRow>>,
    /// Set once replication has drained.
    is_over: watch::Sender<bool>,
}

pub(super) struct Loaded {
    writes: Vec<WriteRow>,
    last_ack_us: Micros,
    failover: Option<FailoverRecord>,
}

impl<'a> RunSteps<'a> {
    /// Determines the system's capabilities and records any data that the nodes already contain.
    pub(super) async fn new(
        session: &'a dyn Session,
        experiment: &'a Experiment,
        clock: &'a Clock,
        progress: &'a dyn Progress,
        plan: &'a Plan,
    ) -> Self {
        let system = system_of(experiment).ok();
        let capabilities = system.as_ref().map_or(Capabilities::LABNODE, |system| system.capabilities());
        let leftovers = Leftovers::find(session, plan, experiment.followers, capabilities.append_log).await;
        let failover = system.and_then(|system| system.failover());
        let watchdog = LeaderWatchdog::new(experiment);
        let (state, sent, last_error, session_writes, is_over) = Default::default();
        Self {
            session,
            experiment,
            clock,
            progress,
            plan,
            leftovers,
            capabilities,
            failover,
            state,
            sent,
            watchdog,
            gate: WriteGate::new(kill_holds_links(experiment, capabilities.own_delays)),
            last_error,
            session_writes,
            is_over,
        }
    }

    /// Injects the faults that precede the first write and opens connections. Returns the start time of the workload.
    pub(super) async fn warm_up(&self, faults: &mut FaultRun<'_>) -> Result<Micros, RecordError> {
        faults.before_load().await?;
        if !faults.is_unreachable(NodeId::Leader) {
            self.session.warm_up(connections(&self.experiment.workload)).await?;
        }
        faults.injector.start_epoch().await?;
        self.progress.load_begins();
        Ok(self.now())
    }

    /// Runs the workload while injecting faults, and performs a failover if one is configured.
    pub(super) async fn load(&self, faults: &mut FaultRun<'_>, start_us: Micros) -> Result<Loaded, RecordError> {
        let is_promoted = self.experiment.after_leader_death == AfterLeaderDeath::Promote;
        let survivors = self.failover.as_ref().filter(|_| is_promoted).map(|facts| Survivors {
            session: self.session,
            clock: self.clock,
            followers: self.experiment.followers,
            facts: facts.clone(),
        });
        let failing_over = survivors.zip(faults.leader_death());
        let failing_over = failing_over.map(|(survivors, death)| survivors.take_over(death, start_us));
        let failing_over = async { Ok(OptionFuture::from(failing_over).await.flatten()) };
        let injecting = async { Ok(faults.run(start_us, self.state.subscribe(), &self.gate).await?) };
        let ((writes, last_ack_us), (), failover) = try_join3(self.drive(start_us), injecting, failing_over).await?;
        Ok(Loaded { writes, last_ack_us, failover })
    }

    /// Sends every write. Returns the rows and the time of the last response.
    async fn drive(&self, start_us: Micros) -> Result<(Vec<WriteRow>, Micros), RecordError> {
        let writes = tokio::select! {
            biased;
            writes = self.completed_writes(start_us) => writes,
            Some(writes) = unanswered(self.state.subscribe()) => {
                let last = ignore_poison(self.last_error.lock()).clone();
                return Err(self.session.failure().map_or(RecordError::Silent { writes, last }, RecordError::Session));
            }
        };
        let last_ack_us = self.now();
        self.progress.load_ended();
        self.state.send_modify(|state| state.over = true);
        Ok((writes, last_ack_us))
    }

    /// Sends the writes, or waits for them if the client sessions send them.
    async fn completed_writes(&self, start_us: Micros) -> Vec<WriteRow> {
        if !self.experiment.clients.has_reads() {
            let listeners =
                Listeners { started: &|write| self.write_started(write), done: &|row| self.write_done(row) };
            let client = Client { session: self.session, clock: self.clock, start_us, gate: &self.gate, listeners };
            return drive(client, self.plan).await;
        }
        // The channel cannot close, because `self` owns the sender.
        let _ = self.session_writes.subscribe().wait_for(|rows| rows.len() == self.plan.writes.len()).await;
        let mut rows = self.session_writes.send_replace(Vec::new());
        rows.sort_by_key(|row| row.write);
        rows
    }

    /// Runs the client sessions of a workload with reads. The sessions run concurrently with the phases of the run,
    /// because their final reads must not delay the snapshot that is taken at the last acknowledgement.
    async fn run_sessions(&self, start_us: Micros) -> Vec<HistoryRow> {
        let Self { session, experiment, clock, plan, .. } = *self;
        if !experiment.clients.has_reads() {
            return Vec::new();
        }
        let done = |row: &WriteRow| {
            self.write_done(row);
            self.session_writes.send_modify(|rows| rows.push(row.clone()));
        };
        let listeners = Listeners { started: &|write| self.write_started(write), done: &done };
        let client = Client { session, clock, start_us, gate: &self.gate, listeners };
        let history = Sessions { client, experiment, plan, leftovers: &self.leftovers }.run().await;
        self.state.send_modify(|state| state.sessions_ended = true);
        history
    }

    fn write_started(&self, write: WriteId) {
        self.sent.push(write);
        self.state.send_modify(|state| state.started = write.get() + 1);
    }

    fn write_done(&self, row: &WriteRow) {
        self.progress.write_done(row);
        if row.outcome == WriteOutcome::Ok {
            self.state.send_if_modified(|state| {
                let is_first = state.acknowledged.is_none();
                state.acknowledged.get_or_insert(row.write);
                is_first
            });
        }
        if row.outcome == WriteOutcome::Unknown {
            *ignore_poison(self.last_error.lock()) = self.watchdog.describe(row, self.experiment);
        }
        // After a permanent session failure, no further write can succeed.
        let ended = || (row.outcome == WriteOutcome::Unknown && self.session.failure().is_some()).then_some(1);
        if let Some(writes) = self.watchdog.after(row).or_else(ended) {
            // Writes that are still in flight may fail before the run ends. The first count is the one to report.
            self.state.send_modify(|state| state.unanswered = state.unanswered.or(Some(writes)));
        }
    }

    /// Takes one snapshot immediately and another after replication has drained.
    pub(super) async fn settle(
        &self,
        faults: &FaultRun<'_>,
        start_us: Micros,
        loaded: Loaded,
    ) -> Result<RunRecord, RecordError> {
        let session = self.session;
        let can_dump = |node: &NodeId| !faults.is_unreachable(*node) && session.can_dump(*node);
        let nodes = NodeId::all(self.experiment.followers);
        let (dumpable, absent_nodes): (Vec<NodeId>, Vec<NodeId>) = nodes.partition(can_dump);
        let at_last_ack = snapshot(session, &dumpable, &self.leftovers).await?;
        if self.experiment.clients.has_reads() {
            // A read that is still in flight may repair a follower.
            let _ = self.state.subscribe().wait_for(|state| state.sessions_ended).await;
        }
        let mut quiet = session.quiet().map(|quiet| quiet.differing);
        let survives_leader =
            |facts: &FailoverFacts| matches!(facts.kind, FailoverKind::Election | FailoverKind::AnyNode);
        let survives_leader = self.failover.as_ref().is_some_and(survives_leader);
        let owed = Owed::new(&loaded.writes, self.experiment, self.capabilities.append_log);
        let is_settled = match session.quiet() {
            _ if faults.is_unreachable(NodeId::Leader) && !survives_leader => false,
            Some(limits) => {
                let stable_for =
                    settle_quietly(session, &dumpable, limits, &self.leftovers, &owed, self.clock, self.progress)
                        .await?;
                quiet = stable_for.or(quiet);
                stable_for.is_some()
            }
            None => settle(session, &faults.after_faults(), self.clock, self.progress).await?,
        };
        let settled_us = self.now();
        self.is_over.send_replace(true);
        let settled = dump_all(session, &dumpable).await?;
        let has_met_another_run = self.leftovers.has_grown(&settled);
        let settled = self.leftovers.removed_from_all(settled);
        let is_unreadable = |node: &&NodeId| !faults.is_unreachable(**node);
        Ok(RunRecord {
            unreadable: absent_nodes
                .iter()
                .filter(is_unreadable)
                .map(|node| (*node, Unreadable::NoRequest))
                .collect_btree(),
            has_lost_writes: is_settled && quiet >= Some(LOSS_BOUND) && !owed.lacking(&settled).is_empty(),
            writes: loaded.writes,
            faults: faults.rows(start_us),
            failover: loaded.failover,
            absent_nodes,
            run_token: self.plan.token().map(str::to_owned),
            held_before: self.leftovers.counts(),
            at_last_ack,
            has_met_another_run,
            settled,
            start_us,
            load_us: loaded.last_ack_us.since(start_us),
            settle_us: settled_us.since(loaded.last_ack_us),
            quiet_us: quiet.map(TimeSpan::from),
            is_settled,
            ..RunRecord::default()
        })
    }

    /// Runs `work` alongside the pollers and the client sessions, and adds their results to its record.
    pub(super) async fn with_polling(
        &self,
        start_us: Micros,
        work: impl Future<Output = Result<RunRecord, RecordError>>,
    ) -> Result<RunRecord, RecordError> {
        let is_probed = self.capabilities.reads && self.experiment.reads.probe.applies(self.capabilities.trace);
        let readers = Readers {
            session: self.session,
            plan: self.plan,
            experiment: self.experiment,
            clock: self.clock,
            start_us,
            sent: &self.sent,
            is_log: self.capabilities.append_log,
            leftovers: &self.leftovers,
            progress: self.progress,
        };
        let probe = async { Ok(if is_probed { Some(readers.run(self.is_over.subscribe()).await) } else { None }) };
        let sessions = async { Ok(self.run_sessions(start_us).await) };
        let (mut recorded, history, probed, lacks_endpoint) = tokio::select! {
            done = try_join4(work, sessions, probe, self.followers_lack_read_endpoint(is_probed)) => done?,
            never = traces::take(self.session, self.experiment, self.state.subscribe()) => match never {},
        };
        if read_back::applies(&self.capabilities, self.experiment) {
            read_back::check_dumps(self.session, self.plan, &recorded).await?;
        }
        if self.capabilities.append_log {
            log_order::check(&recorded)?;
        }
        recorded.history = history;
        if let Some((reads, cost)) = probed {
            (recorded.reads, recorded.reading) = (reads, Some(cost));
        }
        if lacks_endpoint {
            recorded.forget_followers(self.session.dumps_by_reads());
        }
        Ok(recorded)
    }

    /// Checks that the first acknowledged write can be read back. Returns true if the followers appear to have no read
    /// endpoint.
    async fn followers_lack_read_endpoint(&self, is_probed: bool) -> Result<bool, RecordError> {
        let makes_reads = is_probed || self.session.dumps_by_reads();
        if !makes_reads || !read_back::applies(&self.capabilities, self.experiment) {
            return Ok(false);
        }
        let visible: Option<Key> =
            read_back::read_back(self.session, self.plan, self.experiment, self.clock, self.state.subscribe()).await?;
        let Some(key) = visible.filter(|_| self.experiment.faults.is_empty()) else { return Ok(false) };
        let limit = read_back::limit(self.experiment);
        let lacks_endpoint =
            read_back::may_lack_endpoint(self.session, self.experiment.followers, &key, limit, self.clock).await;
        if lacks_endpoint {
            self.progress.followers_show_nothing();
        }
        Ok(lacks_endpoint)
    }

    fn now(&self) -> Micros {
        self.clock.now_us().into()
    }
}

impl RunRecord {
    /// Discards the observations of followers that appear to have no read endpoint.
    fn forget_followers(&mut self, dumps_use_reads: bool) {
        let dumps = [&mut self.at_last_ack, &mut self.settled];
        let followers = read_back::discard_follower_results(&mut self.reads, dumps, dumps_use_reads);
        read_back::discard_client_reads(&mut self.history, &followers);
        self.absent_nodes.extend(followers.iter().filter(|_| dumps_use_reads));
        self.absent_nodes.sort_unstable();
        self.unreadable.extend(followers.into_iter().map(|node| (node, Unreadable::NothingShown)));
    }
}

/// Waits until the watchdog fires, and returns the number of consecutive unanswered writes.
async fn unanswered(mut load: watch::Receiver<LoadState>) -> Option<u64> {
    load.wait_for(|state| state.unanswered.is_some()).await.ok()?.unanswered
}
