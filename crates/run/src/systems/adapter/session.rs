//! Sessions with a store through adapters.

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;

use super::adapters::{Adapters, Purpose};
use super::process::Failure;
use super::protocol::{AdapterAnswer, AdapterRequest, Question, shortened};
use super::settings::AdapterSettings;
use crate::systems::Clock;
use crate::systems::delays::Quiet;
use crate::systems::explained::Explained;
use crate::systems::session::{
    Found, PendingCopies, PlannedWrite, ProbeStep, Session, SessionError, SessionFuture, SettleLimits, WriteAnswer,
    store_dump,
};
use labctl_core::config::Experiment;
use labctl_core::model::{Endpoints, Micros, NodeId, QuorumControl, Settling, StoreDump, TimeSpan};

/// How much longer than the store itself labctl waits for the answer to a write.
const ANSWER_MARGIN: Duration = Duration::from_secs(2);
/// How long the answer to anything else may take.
const QUESTION_LIMIT: Duration = Duration::from_secs(10);

/// A session with the store behind an adapter.
#[derive(Debug)]
pub(super) struct AdapterSession {
    adapters: Adapters,
    settings: AdapterSettings,
    /// W as the store counts it.
    quorum: u32,
    /// How long a write may take.
    timeout: Duration,
    /// How long dumps must stay equal until the run counts as settled.
    quiet: Quiet,
    clock: Clock,
    /// What has ended the session.
    failure: OnceLock<SessionError>,
}

/// Where nodes listen, if labctl knows it.
pub(super) fn addresses(endpoints: &Endpoints) -> BTreeMap<NodeId, String> {
    let known = endpoints.addresses().filter(|(_, address)| !address.is_empty());
    known.map(|(node, address)| (node, address.to_owned())).collect()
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
            quiet: Quiet::new(settings.settle_quiet_s, experiment),
            clock,
            failure: OnceLock::new(),
        }
    }

    fn now(&self) -> Micros {
        self.clock.now_us().into()
    }

    /// The answer to a question as it came.
    async fn answer_to(&self, purpose: Purpose, question: &Question<'_>) -> Result<AdapterAnswer, SessionError> {
        if let Some(failure) = self.failure.get() {
            return Err(failure.clone());
        }
        let limit = if purpose == Purpose::Writes { self.timeout + ANSWER_MARGIN } else { QUESTION_LIMIT };
        let answer = self.adapters.ask(purpose, question, limit).await;
        answer.map_err(|failure| self.refuse(question, &failure))
    }

    /// Asks a question that the adapter may refuse, and makes of the answer what `read` makes of it.
    async fn ask<T>(
        &self,
        purpose: Purpose,
        question: Question<'_>,
        read: impl FnOnce(&AdapterAnswer) -> Result<T, String>,
    ) -> Result<T, SessionError> {
        let answer = self.answer_to(purpose, &question).await?;
        match answer.error() {
            Some(error) => Err(self.refuse(&question, &Failure::Refused(error))),
            None => read(&answer).map_err(|why| self.refuse(&question, &Failure::Broken(why))),
        }
    }

    /// Why a question was not answered. What is broken ends the session.
    fn refuse(&self, question: &Question<'_>, failure: &Failure) -> SessionError {
        let command = self.settings.session.words().join(" ");
        let error = SessionError::new(question.node(), question.name(), format!("the adapter `{command}`: {failure}"));
        if matches!(failure, Failure::Broken(_)) {
            return self.failure.get_or_init(|| error.lasting()).clone();
        }
        error
    }

    fn question_of<'a>(&self, write: &'a PlannedWrite) -> Question<'a> {
        Question::Write { key: &write.key, value: &write.value, quorum: self.quorum }
    }

    async fn send(&self, write: &PlannedWrite) -> WriteAnswer {
        let question = self.question_of(write);
        let AdapterSettings { versions, counts_leader, .. } = self.settings;
        let began = self.now();
        let answered = self.answer_to(Purpose::Writes, &question).await.and_then(|answer| {
            let written = answer.written(versions, counts_leader);
            written.map_err(|why| self.refuse(&question, &Failure::Broken(why)))
        });
        answered.unwrap_or_else(|error| WriteAnswer {
            // Not when the process that takes the place of this one was there.
            answered_us: Some(self.now().min(began + TimeSpan::from(self.timeout + ANSWER_MARGIN))),
            ..WriteAnswer::none(error.reason)
        })
    }

    async fn held_by(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let versions = self.settings.versions;
        let entries = self.ask(Purpose::Questions, Question::Dump { node }, |answer| answer.entries(versions)).await?;
        let version = |(key, found): (&String, &Found)| Some((key.clone(), found.version?.get()));
        let versions = entries.iter().filter_map(version).collect();
        Ok(store_dump(node, entries.into_iter().map(|(key, found)| (key, found.value)).collect(), versions))
    }

    /// Asks something and tells the request, the answer and what follows from it.
    async fn explained(&self, step: ProbeStep<'_>) -> Explained {
        let (purpose, question) = match step {
            ProbeStep::Ready(node) => (Purpose::Questions, Question::Ready { node }),
            ProbeStep::Write(write) => (Purpose::Writes, self.question_of(write)),
            ProbeStep::Read(node, key) => (Purpose::Reads, Question::Read { node, key }),
            ProbeStep::Dump(node) => (Purpose::Questions, Question::Dump { node }),
        };
        let began = self.now();
        let answered = self.answer_to(purpose, &question).await;
        let latency_us = self.now().since(began);
        let (answer, result) = match answered {
            Ok(answer) => (answer.to_string(), self.meaning(&question, &answer)),
            Err(error) => (String::new(), Err(error.reason)),
        };
        Explained {
            node: question.node(),
            // What cannot be written as JSON cannot be asked either.
            request: serde_json::to_string(&AdapterRequest { id: 0, question: &question }).unwrap_or_default(),
            headers: Vec::new(),
            body: None,
            status: None,
            answer_bytes: answer.len(),
            answer: shortened(&answer),
            latency_us,
            rules: Vec::new(),
            result,
        }
    }

    /// What an answer means, in words.
    fn meaning(&self, question: &Question<'_>, answer: &AdapterAnswer) -> Result<String, String> {
        let AdapterSettings { versions, counts_leader, .. } = self.settings;
        if matches!(question, Question::Write { .. }) {
            let written = answer.written(versions, counts_leader)?;
            return Ok(format!("{:?}", written.outcome).to_lowercase());
        }
        if let Some(error) = answer.error() {
            return Err(error);
        }
        match question {
            Question::Read { .. } => match answer.found(versions)? {
                Some(found) => Ok(format!("{:?}", found.value)),
                None => Ok("the node does not have the key".to_owned()),
            },
            Question::Dump { .. } => Ok(format!("{} keys", answer.entries(versions)?.len())),
            _ => Ok("ready".to_owned()),
        }
    }
}

impl Drop for AdapterSession {
    /// A broken adapter has no time to end by itself.
    fn drop(&mut self) {
        if self.failure.get().is_some() {
            self.adapters.kill();
        }
    }
}

impl Session for AdapterSession {
    fn write<'a>(&'a self, write: &'a PlannedWrite) -> BoxFuture<'a, WriteAnswer> {
        self.send(write).boxed()
    }

    fn read<'a>(&'a self, node: NodeId, key: &'a str) -> SessionFuture<'a, Option<Found>> {
        if !self.settings.reads {
            let error = SessionError::new(node, "read", "its table says reads = false");
            return std::future::ready(Err(error)).boxed();
        }
        let versions = self.settings.versions;
        let question = Question::Read { node, key };
        self.ask(Purpose::Reads, question, move |answer| answer.found(versions)).boxed()
    }

    fn dump(&self, node: NodeId) -> SessionFuture<'_, StoreDump> {
        self.held_by(node).boxed()
    }

    fn ready(&self, node: NodeId) -> SessionFuture<'_, ()> {
        // The load asks the leader as often at once as it writes, so that no write has to wait for a process.
        let purpose = if node.is_leader() { Purpose::Writes } else { Purpose::Questions };
        self.ask(purpose, Question::Ready { node }, |_| Ok(())).boxed()
    }

    fn prepare(&self) -> SessionFuture<'_, ()> {
        let prepared = async move {
            let question = Question::Prepare { quorum: self.quorum };
            self.ask(Purpose::Questions, question, |_| Ok(())).await?;
            let started = self.adapters.start_asked().await;
            started.map_err(|failure| self.refuse(&Question::Ready { node: NodeId::Leader }, &failure))
        };
        prepared.boxed()
    }

    fn restarted(&self, node: NodeId) -> SessionFuture<'_, ()> {
        let told = async move {
            if self.settings.quorum != QuorumControl::ByRequest {
                return Ok(());
            }
            let question = Question::SetQuorum { node, quorum: self.quorum };
            self.ask(Purpose::Questions, question, |_| Ok(())).await
        };
        told.boxed()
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

    fn in_flight(&self) -> SessionFuture<'_, PendingCopies> {
        self.ask(Purpose::Questions, Question::InFlight, AdapterAnswer::pending).boxed()
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: self.timeout, notice: None }
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.adapters.redirect(addresses(endpoints));
    }

    fn explain<'a>(&'a self, step: ProbeStep<'a>) -> BoxFuture<'a, Option<Explained>> {
        if matches!(step, ProbeStep::Read(..)) && !self.settings.reads {
            return std::future::ready(None).boxed();
        }
        self.explained(step).map(Some).boxed()
    }

    fn version(&self) -> SessionFuture<'_, String> {
        std::future::ready(Ok(self.adapters.version())).boxed()
    }

    fn notes(&self) -> BoxFuture<'_, BTreeMap<String, String>> {
        let said = self.adapters.said();
        let notes = if said.is_empty() { BTreeMap::new() } else { BTreeMap::from([("adapter".to_owned(), said)]) };
        std::future::ready(notes).boxed()
    }
}
