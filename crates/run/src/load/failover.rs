//! Performs a failover after the leader fails, and records the new leader's contents.

use std::collections::BTreeSet;
use std::future::Future;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::sync::oneshot;

use super::snapshot::{PROOF_KEY, dump};
use labctl_core::data::{FailoverRecord, SurvivorRow};
use labctl_core::model::{FailoverFacts, FailoverKind, Followers, Micros, NodeId, TimeSpan};
use labctl_systems::{Clock, LogPosition, Session, SessionError};

/// The timeout for one request. A surviving node may hang.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout for each phase: draining replication, the election, and the first write.
const PHASE_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Notification that a fault has stopped the leader permanently.
#[derive(Debug)]
pub(super) struct LeaderDeath {
    /// The time at which the fault began, in microseconds on the load generator's clock.
    pub(super) begun_us: Micros,
    /// The nodes that clients cannot reach, including the leader.
    pub(super) unreachable: BTreeSet<NodeId>,
}

/// The followers that are candidates for failover.
pub(super) struct Survivors<'a> {
    pub(super) session: &'a dyn Session,
    pub(super) clock: &'a Clock,
    pub(super) followers: Followers,
    pub(super) facts: FailoverFacts,
}

impl Survivors<'_> {
    /// Waits for the leader to fail, then performs the failover. Returns `None` if the workload ends before the leader
    /// fails. If the failover fails, the error is stored in the returned record instead of aborting the run, because a
    /// real client would have experienced the same failure. Times are relative to `start_us`.
    pub(super) async fn take_over(
        self,
        death: oneshot::Receiver<LeaderDeath>,
        start_us: Micros,
    ) -> Option<FailoverRecord> {
        let LeaderDeath { begun_us, unreachable } = death.await.ok()?;
        let mut record = FailoverRecord {
            died_us: begun_us - start_us,
            facts: self.facts.clone(),
            survivors: Vec::new(),
            chosen: None,
            promoted_us: None,
            first_ack_us: None,
            held: None,
            error: None,
        };
        let candidates: Vec<NodeId> =
            NodeId::followers(self.followers).filter(|node| !unreachable.contains(node)).collect();
        record.error = self.run_phases(&mut record, &candidates, start_us).await.err().map(|error| error.to_string());
        Some(record)
    }

    /// Runs the phases of the failover and stores each result in `record`.
    async fn run_phases(
        &self,
        record: &mut FailoverRecord,
        candidates: &[NodeId],
        start_us: Micros,
    ) -> Result<(), SessionError> {
        record.survivors = self.stable_positions(candidates).await;
        let position = |row: &SurvivorRow| (row.log, row.position);
        let highest = record.survivors.iter().map(position).max();
        let most_advanced = record.survivors.iter().find(|row| Some(position(row)) == highest).map(|row| row.node);
        let no_candidate = || SessionError::new(NodeId::Leader, "failover", "no follower is reachable");
        let chosen = match self.facts.kind {
            FailoverKind::ReadBack | FailoverKind::Promotion | FailoverKind::AnyNode => {
                most_advanced.ok_or_else(no_candidate)?
            }
            FailoverKind::Election => self.elected(candidates).await?,
        };
        record.chosen = Some(chosen);
        if matches!(self.facts.kind, FailoverKind::Promotion | FailoverKind::AnyNode) {
            self.with_timeout(PHASE_TIMEOUT, chosen, "promote", self.session.promote(chosen)).await?;
        }
        if self.facts.kind != FailoverKind::ReadBack {
            record.promoted_us = Some(self.now_us() - start_us);
            let first_write = self.verify_writable(chosen).await;
            record.first_ack_us = first_write.is_ok().then(|| self.now_us() - start_us);
            record.held = Some(dump(self.session, chosen).await?);
            return first_write;
        }
        record.held = Some(dump(self.session, chosen).await?);
        Ok(())
    }

    /// Polls the followers' log positions until they stop changing, because a follower may still be applying data from
    /// its socket buffer. Unresponsive followers are omitted.
    async fn stable_positions(&self, candidates: &[NodeId]) -> Vec<SurvivorRow> {
        let deadline_us = self.now_us() + TimeSpan::from(PHASE_TIMEOUT);
        let mut previous = None;
        loop {
            let positions = join_all(candidates.iter().map(|node| async move {
                let request = self.with_timeout(REQUEST_TIMEOUT, *node, "position", self.session.position(*node));
                let LogPosition { log, position } = request.await.ok()?;
                Some(SurvivorRow { node: *node, log, position })
            }));
            let current: Vec<SurvivorRow> = positions.await.into_iter().flatten().collect();
            if previous.as_ref() == Some(&current) || self.now_us() > deadline_us {
                return current;
            }
            previous = Some(current);
            self.clock.sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until a follower reports that it is the leader.
    async fn elected(&self, candidates: &[NodeId]) -> Result<NodeId, SessionError> {
        let deadline_us = self.now_us() + TimeSpan::from(PHASE_TIMEOUT);
        loop {
            let responses =
                join_all(candidates.iter().map(|node| {
                    self.with_timeout(REQUEST_TIMEOUT, *node, "leader election", self.session.leads(*node))
                }));
            let leading = candidates.iter().zip(responses.await).find(|(_, leads)| matches!(leads, Ok(true)));
            if let Some((node, _)) = leading {
                return Ok(*node);
            }
            if self.now_us() > deadline_us {
                let reason = format!("no leader was elected within {} s", PHASE_TIMEOUT.as_secs());
                return Err(SessionError::new(NodeId::Leader, "leader election", reason));
            }
            self.clock.sleep(POLL_INTERVAL).await;
        }
    }

    /// Retries a write until the new leader acknowledges it.
    async fn verify_writable(&self, node: NodeId) -> Result<(), SessionError> {
        let deadline_us = self.now_us() + TimeSpan::from(PHASE_TIMEOUT);
        loop {
            let write = self.session.write_to(node, PROOF_KEY, "is there a leader");
            match self.with_timeout(REQUEST_TIMEOUT, node, "write", write).await {
                Err(error) if self.now_us() > deadline_us || error.is_lasting => return Err(error),
                Err(_) => self.clock.sleep(POLL_INTERVAL).await,
                Ok(()) => return Ok(()),
            }
        }
    }

    async fn with_timeout<T>(
        &self,
        limit: Duration,
        node: NodeId,
        request: &str,
        response: impl Future<Output = Result<T, SessionError>>,
    ) -> Result<T, SessionError> {
        let timed_out = || Err(SessionError::new(node, request, format!("no response within {} s", limit.as_secs())));
        self.clock.timeout(limit, response).await.unwrap_or_else(|_elapsed| timed_out())
    }

    fn now_us(&self) -> Micros {
        self.clock.now_us().into()
    }
}
