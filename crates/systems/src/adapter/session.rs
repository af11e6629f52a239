//! The [`Session`] implementation for adapters.

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::try_join_all;

use super::adapters::{Adapters, Purpose};
use super::process::Failure;
use super::protocol::{AdapterRequest, AdapterResponse, Operation, shortened};
use super::settings::AdapterSettings;
use crate::Clock;
use crate::delays::Quiet;
use crate::explained::Explained;
use crate::session::{
    Found, PendingCopies, PlannedWrite, ProbeStep, Session, SessionError, SettleLimits, WriteAnswer, store_dump,
};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Experiment;
use labctl_core::model::{Endpoints, Micros, NodeId, QuorumControl, Settling, StoreDump, TimeSpan};

/// How long labctl keeps waiting after the store's write timeout has expired.
const RESPONSE_MARGIN: Duration = Duration::from_secs(2);
/// The timeout for requests other than writes.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// A session with the store behind an adapter.
#[derive(Debug)]
pub(super) struct AdapterSession {
    adapters: Adapters,
    settings: AdapterSettings,
    /// The quorum that the store is configured with: W, or W + 1 if the store counts the leader.
    quorum: u32,
    /// The store's write timeout.
    timeout: Duration,
    requests_per_client: usize,
    quiet: Quiet,
    clock: Clock,
    /// The fatal error that ended the session, if any.
    failure: OnceLock<SessionError>,
}

/// The node addresses that labctl knows.
pub(super) fn addresses(endpoints: &Endpoints) -> BTreeMap<NodeId, String> {
    let known = endpoints.addresses().filter(|(_, address)| !address.is_empty());
    known.map(|(node, address)| (node, address.to_owned())).collect_btree()
}

/// The number of requests that one client can have in flight. A quorum read sends R of them at once.
pub(super) fn requests_per_client(experiment: &Experiment) -> u32 {
    experiment.clients.read_quorums.iter().map(|quorum| quorum.get()).max().unwrap_or(1)
}

impl AdapterSession {
    pub(super) fn new(
        adapters: Adapters,
        settings: &AdapterSettings,
        experiment: &Experiment,
        quorum: u32,
        clock: Clock,
    ) -> Self {
        Self {
            adapters,
            settings: settings.clone(),
            quorum,
            timeout: experiment.network.global_request_timeout_s.duration(),
            requests_per_client: requests_per_client(experiment) as usize,
            quiet: Quiet::new(settings.settle_quiet_s, experiment),
            clock,
            failure: OnceLock::new(),
        }
    }

    fn now(&self) -> Micros {
        self.clock.now_us().into()
    }

    /// Sends a request and returns the unvalidated response, for which it waits at least `patience`.
    async fn exchange(
        &self,
        purpose: Purpose,
        operation: &Operation<'_>,
        patience: Duration,
    ) -> Result<AdapterResponse, SessionError> {
        if let Some(failure) = self.failure.get() {
            return Err(failure.clone());
        }
        let has_write_timeout = purpose == Purpose::Workload && !matches!(operation, Operation::Read { .. });
        let limit = if has_write_timeout { self.timeout + RESPONSE_MARGIN } else { REQUEST_TIMEOUT };
        let response = self.adapters.request(purpose, operation, limit.max(patience)).await;
        response.map_err(|failure| self.session_error(operation, &failure))
    }

    /// Sends a request and parses a successful response with `read`.
    async fn request<T>(
        &self,
        purpose: Purpose,
        operation: Operation<'_>,
        read: impl FnOnce(&AdapterResponse) -> Result<T, String>,
    ) -> Result<T, SessionError> {
        let response = self.exchange(purpose, &operation, Duration::ZERO).await?;
        match response.error() {
            Some(error) => Err(self.session_error(&operation, &Failure::Refused(error))),
            None => read(&response).map_err(|why| self.session_error(&operation, &Failure::Broken(why))),
        }
    }

    /// Converts a failure to a session error. A broken adapter also ends the session.
    fn session_error(&self, operation: &Operation<'_>, failure: &Failure) -> SessionError {
        let command = self.settings.session.words().join(" ");
        let error =
            SessionError::new(operation.node(), operation.name(), format!("the adapter `{command}`: {failure}"));
        if matches!(failure, Failure::Broken(_)) {
            return self.failure.get_or_init(|| error.lasting()).clone();
        }
        error
    }

    fn write_operation<'a>(&self, write: &'a PlannedWrite) -> Operation<'a> {
        Operation::Write { key: &write.key, value: &write.value, quorum: self.quorum }
    }

    async fn read_node(&self, purpose: Purpose, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        if !self.settings.reads {
            return Err(SessionError::new(node, "read", "the system is configured with reads = false"));
        }
        self.request(purpose, Operation::Read { node, key }, |response| response.found(self.settings.versions)).await
    }

    /// Sends a request and returns its details for `labctl probe`.
    async fn explained(&self, step: ProbeStep<'_>) -> Explained {
        let (purpose, operation) = match step {
            ProbeStep::Ready(node) => (Purpose::Control, Operation::Ready { node }),
            ProbeStep::Write(write) | ProbeStep::PatientWrite(write, _) => {
                (Purpose::Workload, self.write_operation(write))
            }
            ProbeStep::Read(node, key) => (Purpose::Reads, Operation::Read { node, key }),
            ProbeStep::Dump(node) => (Purpose::Control, Operation::Dump { node }),
        };
        let patience = if let ProbeStep::PatientWrite(_, patience) = step { patience } else { Duration::ZERO };
        let began = self.now();
        let answered = self.exchange(purpose, &operation, patience).await;
        let latency_us = self.now().since(began);
        let (response, result) = match answered {
            Ok(response) => (response.to_string(), self.meaning(&operation, &response)),
            Err(error) => (String::new(), Err(error.reason)),
        };
        // A serialization failure is already reported in `result`.
        let request = serde_json::to_string(&AdapterRequest { id: 0, operation: &operation }).unwrap_or_default();
        let explained = Explained::new(operation.node(), request, result);
        Explained { answer_bytes: response.len(), answer: shortened(&response), latency_us, ..explained }
    }

    /// Summarizes a response.
    fn meaning(&self, operation: &Operation<'_>, response: &AdapterResponse) -> Result<String, String> {
        let AdapterSettings { versions, counts_leader, .. } = self.settings;
        if matches!(operation, Operation::Write { .. }) {
            let written = response.written(versions, counts_leader)?;
            return Ok(format!("{:?}", written.outcome).to_lowercase());
        }
        if let Some(error) = response.error() {
            return Err(error);
        }
        match operation {
            Operation::Read { .. } => match response.found(versions)? {
                Some(found) => Ok(format!("{:?}", found.value)),
                None => Ok("the node does not have the key".to_owned()),
            },
            Operation::Dump { .. } => Ok(format!("{} keys", response.entries(versions)?.len())),
            _ => Ok("ready".to_owned()),
        }
    }
}

impl Drop for AdapterSession {
    /// Kills a broken adapter without waiting for it to exit.
    fn drop(&mut self) {
        if self.failure.get().is_some() {
            self.adapters.kill();
        }
    }
}

#[async_trait]
impl Session for AdapterSession {
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer {
        let operation = self.write_operation(write);
        let AdapterSettings { versions, counts_leader, .. } = self.settings;
        let began = self.now();
        let answered = self.exchange(Purpose::Workload, &operation, Duration::ZERO).await.and_then(|response| {
            let written = response.written(versions, counts_leader);
            written.map_err(|why| self.session_error(&operation, &Failure::Broken(why)))
        });
        answered.unwrap_or_else(|error| WriteAnswer {
            // Exclude the time spent starting a replacement process.
            answered_us: Some(self.now().min(began + TimeSpan::from(self.timeout + RESPONSE_MARGIN))),
            ..WriteAnswer::none(error.reason)
        })
    }

    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        self.read_node(Purpose::Reads, node, key).await
    }

    fn can_read(&self) -> bool {
        self.settings.reads
    }

    /// Sends reads to the processes that warm-up has started, so that read latency excludes process startup.
    async fn client_read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        self.read_node(Purpose::Workload, node, key).await
    }

    async fn warm_up(&self, connections: usize) -> Result<(), SessionError> {
        let processes = connections * self.requests_per_client;
        try_join_all((0..processes).map(|_| self.ready(NodeId::Leader))).await.map(drop)
    }

    async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let versions = self.settings.versions;
        let entries =
            self.request(Purpose::Control, Operation::Dump { node }, |response| response.entries(versions)).await?;
        let version = |(key, found): (&String, &Found)| Some((key.clone(), found.version?.get()));
        let versions = entries.iter().filter_map(version).collect_btree();
        Ok(store_dump(node, entries.into_iter().map(|(key, found)| (key, found.value)).collect_btree(), versions))
    }

    async fn ready(&self, node: NodeId) -> Result<(), SessionError> {
        // Warm-up sends one readiness check per concurrent request, which starts the workload's processes in advance.
        let purpose = if node.is_leader() { Purpose::Workload } else { Purpose::Control };
        self.request(purpose, Operation::Ready { node }, |_| Ok(())).await
    }

    async fn prepare(&self) -> Result<(), SessionError> {
        let operation = Operation::Prepare { quorum: self.quorum };
        self.request(Purpose::Control, operation, |_| Ok(())).await?;
        let started = self.adapters.start_control_processes().await;
        started.map_err(|failure| self.session_error(&Operation::Ready { node: NodeId::Leader }, &failure))
    }

    fn ready_limit(&self) -> Duration {
        self.settings.start.start_limit()
    }

    async fn restarted(&self, node: NodeId) -> Result<(), SessionError> {
        if self.settings.quorum != QuorumControl::ByRequest {
            return Ok(());
        }
        let operation = Operation::SetQuorum { node, quorum: self.quorum };
        self.request(Purpose::Control, operation, |_| Ok(())).await
    }

    fn failure(&self) -> Option<SessionError> {
        self.failure.get().cloned()
    }

    fn may_hold_earlier_data(&self) -> bool {
        true
    }

    fn quiet(&self) -> Option<Quiet> {
        (self.settings.settles == Settling::Quiet).then_some(self.quiet)
    }

    async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
        self.request(Purpose::Control, Operation::InFlight, AdapterResponse::pending).await
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: self.timeout, notice: None }
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.adapters.redirect(addresses(endpoints));
    }

    async fn explain(&self, step: ProbeStep<'_>) -> Option<Explained> {
        if matches!(step, ProbeStep::Read(..)) && !self.settings.reads {
            return None;
        }
        Some(self.explained(step).await)
    }

    async fn version(&self) -> Result<String, SessionError> {
        Ok(self.adapters.version())
    }

    async fn notes(&self) -> BTreeMap<String, String> {
        let stderr = self.adapters.stderr();
        if stderr.is_empty() { BTreeMap::new() } else { BTreeMap::from([("adapter".to_owned(), stderr)]) }
    }
}
