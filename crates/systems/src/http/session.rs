//! The [`Session`] implementation for `http` systems.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::stream::{self, StreamExt, TryStreamExt};

use super::client::Limits;
use super::judge::Entries;
use super::request::Exchange;
use super::send::{DUMP, Done, HttpSession, SMALL};
use super::settings::{DumpOf, DumpRules, ReadRules, State};
use crate::delays::Quiet;
use crate::explained::Explained;
use crate::session::{
    Found, PendingCopies, PlannedWrite, ProbeStep, Session, SessionError, SettleLimits, WriteAnswer, store_dump,
};
use labctl_core::data::RequestKind;
use labctl_core::model::{Endpoints, NodeId, StoreDump, Version, WriteOutcome, ignore_poison};

const CONCURRENT_READS: usize = 8;
const DUMP_AS_READ: Limits = Limits { time: SMALL.time, ..DUMP };

impl HttpSession {
    /// Dumps a node by reading every key that was written.
    async fn read_all(&self, rules: &ReadRules, node: NodeId) -> Result<Entries, SessionError> {
        let keys: Vec<String> = ignore_poison(self.keys.lock()).iter().cloned().collect();
        let read = |key: String| async move {
            let found = self.send_read(rules, node, &key).await.into_result()?;
            Ok::<_, SessionError>((key, found))
        };
        let found: Vec<(String, Option<Found>)> =
            stream::iter(keys).map(read).buffer_unordered(CONCURRENT_READS).try_collect().await?;
        let mut entries = Entries::default();
        for (key, found) in found {
            let Some(found) = found else { continue };
            if let Some(version) = found.version {
                entries.versions.insert(key.clone(), version.get());
            }
            entries.store.insert(key, found.value);
        }
        let refuse = |reason| SessionError::new(node, rules.exchange.request.to_string(), reason);
        self.with_versions(entries).map_err(refuse)
    }

    /// The dump rules, and the dump request if this node supports it.
    fn dump_rules(&self, node: NodeId) -> Option<(&DumpRules, Option<&Exchange>)> {
        let rules = self.settings.dump.as_ref()?;
        let supports_request = rules.of == DumpOf::All || !node.is_leader();
        Some((rules, rules.exchange.as_ref().filter(|_| supports_request)))
    }

    async fn entries(&self, node: NodeId) -> Result<Entries, SessionError> {
        match (self.dump_rules(node), &self.settings.read) {
            (Some((rules, Some(exchange))), _) => self.send_dump(rules, exchange, node, DUMP).await.into_result(),
            (Some((_, None)), Some(read)) => self.read_all(read, node).await,
            _ => Err(SessionError::new(node, "dump", "the system's settings define no dump request for this node")),
        }
    }

    /// Reads a key. The assignment gives the read request only to the leader, so followers may need their dumps instead.
    async fn read_key(&self, rules: &ReadRules, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        let may_need_dump =
            !node.is_leader() && self.settings.state == State::Keys && self.followers_serve_reads.get() != Some(&true);
        let (true, Some((dump, Some(exchange)))) = (may_need_dump, self.dump_rules(node)) else {
            return self.send_read(rules, node, key).await.into_result();
        };
        // The dump comes first, because a write could arrive between a read and a later dump.
        let dumped = self.send_dump(dump, exchange, node, DUMP_AS_READ).await.into_result().map(|mut entries| {
            let version = entries.versions.remove(key).map(Version::new);
            entries.store.remove(key).map(|value| Found { value, version })
        });
        if self.reads_from_dumps() {
            return dumped;
        }
        let read = self.send_read(rules, node, key).await;
        // A server error is a failure of the read request, not its absence.
        if read.explained.status.is_some_and(|status| status >= 500) {
            return read.into_result();
        }
        let serves_reads = serves_reads(&dumped, &read);
        if let Some(serves_reads) = serves_reads {
            self.followers_serve_reads.get_or_init(|| serves_reads);
        }
        match dumped {
            Ok(Some(_)) if serves_reads != Some(true) => dumped,
            Ok(None) => read.into_result().or(dumped),
            _ => read.into_result(),
        }
    }

    /// Sends W to the nodes, if the system sets it by request.
    async fn send_quorum(&self, nodes: impl Iterator<Item = NodeId>) -> Result<(), SessionError> {
        match &self.settings.set_quorum {
            Some(set) => self.send_preparation(set, RequestKind::SetQuorum, "set_quorum.status", nodes).await,
            None => Ok(()),
        }
    }

    async fn explain_write(&self, write: &PlannedWrite, patience: Duration) -> Explained {
        let (response, explained) = self.send_write(NodeId::Leader, write, patience).await;
        let is_ok = response.outcome == WriteOutcome::Ok;
        let result = explained.result.and_then(|description| if is_ok { Ok(description) } else { Err(description) });
        Explained { result, ..explained }
    }
}

/// Whether followers serve the read request, if a follower's dump and its read of the same key show that.
fn serves_reads(dumped: &Result<Option<Found>, SessionError>, read: &Done<Option<Found>>) -> Option<bool> {
    let Ok(Some(found)) = &read.result else {
        let has_responded = read.explained.status.is_some();
        return if has_responded && matches!(dumped, Ok(Some(_))) { Some(false) } else { None };
    };
    let is_confirmed = match dumped {
        Ok(dumped) => dumped.as_ref().is_some_and(|dumped| dumped.value == found.value),
        Err(_) => true,
    };
    if is_confirmed { Some(true) } else { None }
}

#[async_trait]
impl Session for HttpSession {
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer {
        let (response, explained) = self.send_write(NodeId::Leader, write, Duration::ZERO).await;
        if response.outcome == WriteOutcome::Ok {
            self.listings.record_write(&explained);
        }
        response
    }

    async fn notes(&self) -> BTreeMap<String, String> {
        self.try_health_check().await;
        self.listings.logs()
    }

    async fn write_at(&self, node: NodeId, write: &PlannedWrite) -> Option<WriteAnswer> {
        Some(self.send_write(node, write, Duration::ZERO).await.0)
    }

    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        match &self.settings.read {
            Some(rules) => self.read_key(rules, node, key).await,
            None => Err(SessionError::new(node, "read", "the system's settings have no `read` table")),
        }
    }

    async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let Entries { store, versions } = self.entries(node).await?;
        Ok(store_dump(node, store, versions))
    }

    fn can_read(&self) -> bool {
        self.settings.read.is_some()
    }

    fn can_dump(&self, node: NodeId) -> bool {
        self.dump_rules(node).is_some_and(|(_, exchange)| exchange.is_some() || self.settings.read.is_some())
    }

    fn dumps_by_reads(&self) -> bool {
        self.settings.dump.as_ref().is_some_and(|rules| rules.exchange.is_none() || rules.of == DumpOf::Followers)
    }

    fn reads_from_dumps(&self) -> bool {
        self.followers_serve_reads.get() == Some(&false)
    }

    async fn ready(&self, node: NodeId) -> Result<(), SessionError> {
        self.send_ready(node).await.into_result()
    }

    async fn prepare(&self) -> Result<(), SessionError> {
        let nodes = || NodeId::followers(self.followers).chain([NodeId::Leader]);

        if let Some(reset) = &self.settings.reset {
            self.send_preparation(reset, RequestKind::Reset, "reset.status", nodes()).await?;
        }
        self.send_quorum(nodes()).await
    }

    async fn restarted(&self, node: NodeId) -> Result<(), SessionError> {
        self.send_quorum(std::iter::once(node)).await
    }

    fn failure(&self) -> Option<SessionError> {
        self.broken.get().cloned()
    }

    fn failing_node(&self) -> Option<NodeId> {
        self.client.failing_node()
    }

    async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
        // The system does not report replication progress; see `quiet`.
        Ok(PendingCopies::default())
    }

    fn ready_limit(&self) -> Duration {
        self.settings.start.start_limit()
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: self.quiet.differing, notice: None }
    }

    async fn warm_up(&self, connections: usize) -> Result<(), SessionError> {
        self.open_connections(connections).await
    }

    fn may_hold_earlier_data(&self) -> bool {
        true
    }

    fn quiet(&self) -> Option<Quiet> {
        Some(self.quiet)
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.client.redirect(endpoints);
    }

    async fn explain(&self, step: ProbeStep<'_>) -> Option<Explained> {
        match step {
            ProbeStep::Ready(node) => Some(self.send_ready(node).await.explained),
            ProbeStep::Write(write) => Some(self.explain_write(write, Duration::ZERO).await),
            ProbeStep::PatientWrite(write, patience) => Some(self.explain_write(write, patience).await),
            ProbeStep::Read(node, key) if node.is_leader() || !self.reads_from_dumps() => {
                Some(self.send_read(self.settings.read.as_ref()?, node, key).await.explained)
            }
            ProbeStep::Read(node, _) | ProbeStep::Dump(node) => {
                let (rules, exchange) = self.dump_rules(node)?;
                Some(self.send_dump(rules, exchange?, node, DUMP).await.explained)
            }
        }
    }
}
