//! The [`Session`] implementation for labnode.

use async_trait::async_trait;
use labctl_network::clock::Clock;
use labnode::leader::{CATCH_UP_ATTEMPTS, CATCH_UP_POLL_INTERVAL};
use labnode::wire::{Health, Replicate};

use super::client::Client;
use super::traces::{TakenTraces, Timeline};
use crate::session::{
    Found, PendingCopies, PlannedWrite, ReadRepair, Session, SessionError, SettleLimits, Trace, WriteAnswer,
};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Experiment;
use labctl_core::model::{CatchUp, Endpoints, Followers, LinkOrder, Micros, NodeId, StoreDump, Version};

/// The version of labnode, which all crates in the workspace share.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// A labnode session over an HTTP or in-process [`Client`].
#[derive(Debug)]
pub struct LabSession<C> {
    client: C,
    clock: Clock,
    followers: Followers,
    settle_limits: SettleLimits,
    taken: TakenTraces,
}

impl<C: Client> LabSession<C> {
    /// Creates a session. `clock` must be the load generator's clock.
    pub fn new(client: C, experiment: &Experiment, clock: Clock) -> Self {
        Self {
            client,
            clock,
            followers: experiment.followers,
            settle_limits: settle_limits(experiment),
            taken: TakenTraces::default(),
        }
    }
}

/// Derives the timeouts from the leader's retry policy. Each replication attempt ends within the replication timeout,
/// and the leader gives up on a follower after [`CATCH_UP_ATTEMPTS`] retries. It polls for recovered followers every
/// [`CATCH_UP_POLL_INTERVAL`], but an earlier poll may block for one replication timeout.
fn settle_limits(experiment: &Experiment) -> SettleLimits {
    let network = &experiment.network;
    let timeout = match experiment.link_order() {
        LinkOrder::Independent => network.replication_timeout_s.duration(),
        // A message already sent cannot be cancelled, and its response may take another timeout.
        LinkOrder::Ordered => 2 * network.replication_timeout_s.duration(),
    };
    match network.catch_up {
        CatchUp::Off => SettleLimits { step: timeout, notice: None },
        CatchUp::Snapshot => SettleLimits {
            step: (CATCH_UP_ATTEMPTS + 1) * (timeout + 2 * CATCH_UP_POLL_INTERVAL),
            notice: Some(timeout + 3 * CATCH_UP_POLL_INTERVAL),
        },
    }
}

/// Extracts pending replication from the leader's health report, mapping follower URLs to node names.
fn in_flight(health: &Health) -> PendingCopies {
    let name = |url: &String| match (0..).zip(&health.followers).find(|(_, follower)| *follower == url) {
        Some((index, _)) => NodeId::Follower(index).to_string(),
        None => url.clone(),
    };
    PendingCopies { copies: health.in_flight, unreachable: health.unreachable.iter().map(name).collect_btree() }
}

#[async_trait]
impl<C: Client> Session for LabSession<C> {
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer {
        self.client.put(write).await
    }

    async fn write_at(&self, node: NodeId, write: &PlannedWrite) -> Option<WriteAnswer> {
        self.client.put_at(node, write).await
    }

    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        let value = self.client.value(node, key).await?;
        Ok(value.map(|found| Found { value: found.value, version: Some(Version::new(found.version)) }))
    }

    fn read_repair(&self) -> Option<&dyn ReadRepair> {
        Some(self)
    }

    async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        self.client.store(node).await
    }

    async fn ready(&self, node: NodeId) -> Result<(), SessionError> {
        self.client.health(node).await.map(drop)
    }

    async fn warm_up(&self, connections: usize) -> Result<(), SessionError> {
        self.client.open_for_writes(connections).await
    }

    async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
        Ok(in_flight(&self.client.health(NodeId::Leader).await?))
    }

    fn settle_limits(&self) -> SettleLimits {
        self.settle_limits
    }

    async fn compare_clock(&self, node: NodeId) -> Result<(), SessionError> {
        self.taken.compare_clock(&self.client, node, &self.clock).await
    }

    async fn take_trace(&self, node: NodeId) -> Result<(), SessionError> {
        self.taken.take(&self.client, node).await
    }

    async fn trace(&self, node: NodeId, start_us: Micros) -> Result<Option<Trace>, SessionError> {
        let timeline = Timeline { clock: &self.clock, start_us, followers: self.followers };
        timeline.trace(&self.client, node, &self.taken).await.map(Some)
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.client.redirect(endpoints);
    }

    async fn version(&self) -> Result<String, SessionError> {
        Ok(VERSION.to_owned())
    }
}

#[async_trait]
impl<C: Client> ReadRepair for LabSession<C> {
    async fn repair(&self, node: NodeId, key: &str, newest: &Found) -> Result<(), SessionError> {
        let body = Replicate { value: newest.value.clone(), version: newest.version.map(Version::get), catch_up: true };
        self.client.replicate(node, key, &body).await
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use labctl_core::config::Network;

    #[test]
    fn settle_timeouts_cover_all_catch_up_attempts() {
        let limits = |catch_up| {
            let network = Network { catch_up, ..Network::default() };
            settle_limits(&Experiment { network, ..Experiment::default() })
        };
        // Replications time out after 2 s.
        assert_eq!(limits(CatchUp::Off), SettleLimits { step: Duration::from_secs(2), notice: None });
        let snapshot = limits(CatchUp::Snapshot);
        assert!((Duration::from_secs(9)..Duration::from_secs(10)).contains(&snapshot.step), "{snapshot:?}");
        assert!(snapshot.notice.is_some_and(|notice| notice > Duration::from_secs(2)));
    }
}
