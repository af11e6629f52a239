//! Sends the requests of a mapping, and judges the answers by its rules.

use std::collections::BTreeSet;
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use super::client::{ExchangeResult, HttpAnswer, HttpClient, Limits};
use super::filter::{Filter, Outputs, Take, shortened};
use super::filter_process::FilterPool;
use super::judge::{self, Entries, Judged};
use super::request::{Exchange, FilledRequest, RequestValues};
use super::settings::{DumpRules, HttpSettings, Preparation, ReadRules, Receivers, State};
use crate::systems::Clock;
use crate::systems::delays::Quiet;
use crate::systems::explained::{Explained, Rule};
use crate::systems::session::{Found, PlannedWrite, SessionError, WriteAnswer};
use labctl_core::config::{Experiment, SystemSettings};
use labctl_core::model::{Endpoints, Followers, NodeId, Quorum, WriteOutcome, ignore_poison};

/// How long and how large answers may be that are no writes' and no dumps'.
const SMALL: Limits = Limits { time: Duration::from_secs(5), bytes: MAX_ANSWER_BYTES };
pub(super) const READY: Limits = Limits { time: Duration::from_secs(2), bytes: MAX_ANSWER_BYTES };
/// How long and how large a dump may be.
const DUMP: Limits = Limits { time: Duration::from_secs(60), bytes: 32 << 20 };
/// The longest answer that is no dump.
const MAX_ANSWER_BYTES: usize = 1 << 20;
/// Past a write's own time limit by this much, the leader is taken not to answer any more.
const ANSWER_MARGIN: Duration = Duration::from_secs(2);

/// A session with nodes that speak HTTP.
#[derive(Debug)]
pub(super) struct HttpSession {
    pub(super) client: HttpClient,
    pub(super) settings: HttpSettings,
    /// Where the rules stand in their file.
    table: SystemSettings,
    filters: FilterPool,
    pub(super) followers: Followers,
    /// The number that the system is told for W.
    quorum: u32,
    /// How long the leader may take for a write.
    write_limit: Duration,
    /// How long dumps must stay equal.
    pub(super) quiet: Quiet,
    /// The keys that were written: those of a node that is dumped by reads.
    pub(super) keys: Mutex<BTreeSet<String>>,
    /// Why the mapping is of no use: a filter that never ends, or eats memory.
    pub(super) broken: OnceLock<SessionError>,
}

/// One exchange, what each rule made of the answer, and what followed from it.
pub(super) struct Done<T> {
    pub(super) explained: Explained,
    pub(super) sent: ExchangeResult,
    result: Result<T, String>,
}

impl<T> Done<T> {
    /// The result, or the error of the node that was asked.
    pub(super) fn into_result(self) -> Result<T, SessionError> {
        self.result.map_err(|reason| SessionError::new(self.explained.node, self.explained.request, reason))
    }
}

impl HttpSession {
    pub(super) fn new(
        endpoints: &Endpoints,
        experiment: &Experiment,
        settings: &HttpSettings,
        quorum: Quorum,
        clock: Clock,
    ) -> Result<Self, SessionError> {
        let refuse = |reason: String| SessionError::new(NodeId::Leader, "/", reason);
        let labctl = std::env::current_exe();
        let labctl = labctl.map_err(|error| refuse(format!("cannot tell where labctl itself is: {error}")))?;
        Ok(Self {
            client: HttpClient::new(endpoints, clock).map_err(refuse)?,
            settings: settings.clone(),
            table: experiment.system.settings.clone(),
            filters: FilterPool::new(labctl),
            followers: experiment.followers,
            quorum: quorum.as_counted(settings.counts_leader),
            write_limit: experiment.network.global_request_timeout_s.duration(),
            quiet: Quiet::new(settings.settle_quiet_s, experiment),
            keys: Mutex::default(),
            broken: OnceLock::new(),
        })
    }

    fn values(&self) -> RequestValues<'_> {
        RequestValues { quorum: self.quorum, ..RequestValues::default() }
    }

    /// Sends a request, runs filters on the answer, and judges it. `judge` makes a result of the answer and of what the
    /// filters gave; `tell` says in words what it is.
    async fn exchange<T>(
        &self,
        node: NodeId,
        request: FilledRequest,
        limits: Limits,
        (filters, take): (Vec<(&'static str, &Filter)>, Take),
        judge: impl FnOnce(&HttpAnswer, Vec<Outputs>) -> Judged<Result<T, String>>,
        tell: impl FnOnce(&T) -> String,
    ) -> Done<T> {
        let sent = match self.broken.get() {
            Some(broken) => {
                let now = self.client.now();
                ExchangeResult { status: None, answer: Err(broken.reason.clone()), sent_us: now, ended_us: now }
            }
            None => self.client.send(node, &request, limits).await,
        };
        let (rules, result) = match &sent.answer {
            Err(reason) => (Vec::new(), Err(reason.clone())),
            Ok(answer) => match self.filters.run(filters.iter().map(|(_, filter)| *filter), take, &answer.body).await {
                Ok(outputs) => {
                    let Judged { mut rules, result } = judge(answer, outputs);
                    for rule in &mut rules {
                        rule.place = self.table.place(rule.key).map(str::to_owned);
                    }
                    let result = result.map_err(|reason| self.at_place(failed(&rules), reason));
                    (rules, result)
                }
                Err(failure) => (Vec::new(), Err(self.broken_by(node, &request, &filters, &failure, answer))),
            },
        };
        let told = result.as_ref().map(tell).map_err(Clone::clone);
        Done { explained: explained(node, request, &sent, rules, told), sent, result }
    }

    /// Sends a request of which the status says everything; `key` is that of its statuses of success.
    async fn exchange_status(
        &self,
        node: NodeId,
        exchange: &Exchange,
        limits: Limits,
        key: &'static str,
        success: &str,
    ) -> Done<()> {
        let judge = |answer: &HttpAnswer, _| judge::plain(key, exchange, answer);
        let no_filters = (Vec::new(), Take::First);
        self.exchange(node, exchange.fill(&self.values()), limits, no_filters, judge, |()| success.to_owned()).await
    }

    /// A problem with a rule, after the place where the rule stands, if it is the file's own.
    fn at_place(&self, rule: Option<&str>, problem: String) -> String {
        match rule.and_then(|rule| self.table.place(rule)) {
            Some(place) => format!("{place}: {problem}"),
            None => problem,
        }
    }

    /// Remembers that the filters cannot be run: nothing can be measured with this mapping.
    fn broken_by(
        &self,
        node: NodeId,
        request: &FilledRequest,
        filters: &[(&'static str, &Filter)],
        failure: &str,
        answer: &HttpAnswer,
    ) -> String {
        let all = filters.iter().map(|(_, filter)| format!("`{filter}`")).collect::<Vec<_>>().join(" and ");
        let body = shortened(&String::from_utf8_lossy(&answer.body));
        let own = filters.iter().map(|(key, _)| *key).find(|key| self.table.place(key).is_some());
        let reason = self.at_place(own, format!("{failure}: {all}; the answer was: {body}"));
        self.broken.get_or_init(|| SessionError::new(node, request.to_string(), reason)).reason.clone()
    }

    pub(super) async fn send_write(&self, node: NodeId, write: &PlannedWrite) -> (WriteAnswer, Explained) {
        let rules = &self.settings.write;
        ignore_poison(self.keys.lock()).insert(write.key.to_string());
        let values = RequestValues { key: &write.key, value: &write.value, write: write.id.get(), ..self.values() };
        let limits = Limits { time: self.write_limit + ANSWER_MARGIN, bytes: MAX_ANSWER_BYTES };
        let judge = |answer: &HttpAnswer, outputs: Vec<Outputs>| {
            let Judged { rules, mut result } = rules.judge(answer, outputs);
            if result.outcome == WriteOutcome::Unknown {
                result.error = result.error.map(|error| self.at_place(failed(&rules), error));
            }
            Judged { rules, result: Ok(result) }
        };
        let tell = |answer: &WriteAnswer| {
            let outcome = format!("{:?}", answer.outcome).to_lowercase();
            let version = answer.version.map(|version| format!(", version {version}")).unwrap_or_default();
            let error = answer.error.as_ref().map(|error| format!(": {error}")).unwrap_or_default();
            format!("{outcome}{version}{error}")
        };
        let filters = (rules.filters(), Take::First);
        let done = self.exchange(node, rules.exchange.fill(&values), limits, filters, judge, tell).await;
        let answer = done.result.unwrap_or_else(WriteAnswer::none);
        let answer = WriteAnswer { http_status: done.sent.status, answered_us: Some(done.sent.ended_us), ..answer };
        (answer, done.explained)
    }

    pub(super) async fn send_read(&self, rules: &ReadRules, node: NodeId, key: &str) -> Done<Option<Found>> {
        let request = rules.exchange.fill(&RequestValues { key, ..self.values() });
        let filters = (rules.filters(), Take::First);
        let tell = |found: &Option<Found>| match found {
            Some(Found { value, version: Some(version) }) => format!("{}, version {version}", shortened(value)),
            Some(Found { value, version: None }) => shortened(value),
            None => "the node does not have the key".to_owned(),
        };
        self.exchange(node, request, SMALL, filters, |answer, outputs| rules.judge(answer, outputs), tell).await
    }

    pub(super) async fn send_dump(&self, rules: &DumpRules, exchange: &Exchange, node: NodeId) -> Done<Entries> {
        let is_log = self.settings.state == State::Log;
        let judge = |answer: &HttpAnswer, outputs: Vec<Outputs>| {
            let mut judged = judge::dump(exchange, &rules.entries, is_log, answer, outputs);
            judged.result = judged.result.and_then(|entries| self.with_versions(entries));
            judged
        };
        let filters = (vec![("dump.entries", &rules.entries)], Take::All);
        let tell = |entries: &Entries| format!("{} entries", entries.store.len());
        self.exchange(node, exchange.fill(&self.values()), DUMP, filters, judge, tell).await
    }

    /// Entries of a system whose versions are known all have one; of any other, none.
    pub(super) fn with_versions(&self, entries: Entries) -> Result<Entries, String> {
        if self.settings.write.version.is_none() {
            return Ok(Entries { versions: Default::default(), ..entries });
        }
        match entries.store.keys().find(|key| !entries.versions.contains_key(*key)) {
            Some(key) => {
                Err(format!("`write` has a version, and entry {key} of the dump has none: give both or neither"))
            }
            None => Ok(entries),
        }
    }

    pub(super) async fn send_ready(&self, node: NodeId) -> Done<()> {
        let any = Exchange { status: Vec::new(), ..Exchange::constant("GET /", None) };
        let exchange = self.settings.ready.as_ref().unwrap_or(&any);
        self.exchange_status(node, exchange, READY, "ready.status", "it takes requests").await
    }

    /// Sends a request before the load to those of these nodes that get it.
    pub(super) async fn send_preparation(
        &self,
        preparation: &Preparation,
        key: &'static str,
        nodes: impl Iterator<Item = NodeId>,
    ) -> Result<(), SessionError> {
        for node in nodes.filter(|node| node.is_leader() || preparation.to == Receivers::All) {
            self.exchange_status(node, &preparation.exchange, SMALL, key, "").await.into_result()?;
        }
        Ok(())
    }
}

/// The first rule that failed.
fn failed(rules: &[Rule]) -> Option<&'static str> {
    rules.iter().find(|rule| rule.gave.is_err()).map(|rule| rule.key)
}

/// An exchange with the rules that read it.
fn explained(
    node: NodeId,
    request: FilledRequest,
    sent: &ExchangeResult,
    rules: Vec<Rule>,
    result: Result<String, String>,
) -> Explained {
    let body = sent.answer.as_ref().map(|answer| answer.body.as_slice()).unwrap_or_default();
    // A character has at most four bytes: enough for what is shown.
    let start = String::from_utf8_lossy(body.get(..4_096).unwrap_or(body));
    Explained {
        node,
        request: request.to_string(),
        headers: request.headers,
        body: request.body,
        status: sent.status,
        answer: shortened(&start),
        answer_bytes: body.len(),
        latency_us: sent.ended_us.since(sent.sent_us),
        rules,
        result,
    }
}
