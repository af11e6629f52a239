//! Sends the requests that are configured for an `http` system, and applies the configured rules to the responses.

use std::collections::BTreeSet;
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use futures_util::future::join_all;

use super::client::{ExchangeResult, HttpClient, HttpResponse, Limits, NoResponse};
use super::filter::{Filter, Outputs, Take, shortened};
use super::filter_process::FilterPool;
use super::judge::{self, Entries, Judged};
use super::listings::Listings;
use super::request::{Exchange, FilledRequest, RequestValues};
use super::settings::{DumpRules, HttpSettings, Preparation, ReadRules, Receivers, State};
use crate::Clock;
use crate::delays::Quiet;
use crate::explained::{Explained, Rule};
use crate::session::{Found, PlannedWrite, SessionError, WriteAnswer};
use labctl_core::config::{Experiment, RESPONSE_MARGIN, SystemSettings};
use labctl_core::data::RequestKind;
use labctl_core::input::is_secret_name;
use labctl_core::model::{Endpoints, Followers, NodeId, Quorum, WriteOutcome, ignore_poison};

/// The limits for reads and preparation requests.
pub const SMALL: Limits = Limits { time: Duration::from_secs(5), bytes: MAX_RESPONSE_BYTES };
const READY: Limits = Limits { time: Duration::from_secs(2), bytes: MAX_RESPONSE_BYTES };
pub(super) const DUMP: Limits = Limits { time: Duration::from_secs(60), bytes: 32 << 20 };
/// The maximum size of any response other than a dump.
const MAX_RESPONSE_BYTES: usize = 1 << 20;
/// The idle connections that are kept to a follower. Each may occupy one of its threads, which replication needs.
const FOLLOWER_CONNECTIONS: usize = 2;

/// A session with the nodes of an `http` system.
#[derive(Debug)]
pub(super) struct HttpSession {
    pub(super) client: HttpClient,
    pub(super) settings: HttpSettings,
    /// Provides the file location of each rule.
    table: SystemSettings,
    filters: FilterPool,
    lenient_entries: Option<Filter>,
    pub(super) followers: Followers,
    /// The quorum that the system is configured with: W, or W + 1 if the system counts the leader.
    quorum: u32,
    /// The leader's write timeout.
    write_limit: Duration,
    pub(super) quiet: Quiet,
    pub(super) listings: Listings,
    /// The keys written so far, for dumping a node with individual reads.
    pub(super) keys: Mutex<BTreeSet<String>>,
    /// Whether the followers serve the read request. Unknown until one of them has a key that is read.
    pub(super) followers_serve_reads: OnceLock<bool>,
    /// Set when a filter exceeds its time or memory limit, which ends the session.
    pub(super) broken: OnceLock<SessionError>,
}

/// A completed request with its rule results and interpretation.
pub(super) struct Done<T> {
    pub(super) explained: Explained,
    sent: ExchangeResult,
    pub(super) result: Result<T, String>,
}

impl<T> Done<T> {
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
        let setup_error = |reason: String| SessionError::new(NodeId::Leader, "/", reason);
        let labctl = std::env::current_exe();
        let labctl = labctl.map_err(|error| setup_error(format!("cannot locate the labctl executable: {error}")))?;
        Ok(Self {
            client: HttpClient::new(endpoints, clock).map_err(|error| setup_error(error.to_string()))?,
            settings: settings.clone(),
            table: experiment.system.settings.clone(),
            filters: FilterPool::new(labctl),
            lenient_entries: settings.lenient_entries(),
            followers: experiment.followers,
            quorum: quorum.as_counted(settings.counts_leader),
            write_limit: experiment.network.global_request_timeout_s.duration(),
            quiet: Quiet::new(settings.settle_quiet_s, experiment),
            listings: Listings::new(settings.start.hosting(experiment)),
            keys: Mutex::default(),
            followers_serve_reads: OnceLock::new(),
            broken: OnceLock::new(),
        })
    }

    fn values(&self) -> RequestValues<'_> {
        RequestValues { quorum: self.quorum, ..RequestValues::default() }
    }

    /// Sends a request and runs the filters on the response. `judge` interprets their outputs, and `describe` formats
    /// the result for `labctl probe`.
    async fn exchange<T>(
        &self,
        node: NodeId,
        request: FilledRequest,
        limits: Limits,
        (filters, take): (Vec<(&'static str, &Filter)>, Take),
        judge: impl FnOnce(&HttpResponse, Vec<Outputs>) -> Judged<Result<T, String>>,
        describe: impl FnOnce(&T) -> String,
    ) -> Done<T> {
        let sent = match self.broken.get() {
            Some(broken) => {
                let now = self.client.now();
                let response = Err(NoResponse::NotSent(broken.reason.clone()));
                ExchangeResult { head: None, response, sent_us: now, ended_us: now }
            }
            None => self.client.send(node, &request, limits).await,
        };
        let (rules, result) = match &sent.response {
            Err(reason) => (Vec::new(), Err(reason.to_string())),
            Ok(response) => {
                match self.filters.run(filters.iter().map(|(_, filter)| *filter), take, &response.body).await {
                    Ok(outputs) => {
                        let Judged { mut rules, result } = judge(response, outputs);
                        for rule in &mut rules {
                            rule.place = self.table.place(rule.key).map(str::to_owned);
                        }
                        let result = result.map_err(|reason| self.with_location(failed(&rules), reason));
                        (rules, result)
                    }
                    Err(failure) => (Vec::new(), Err(self.broken_by(node, &request, &filters, &failure, response))),
                }
            }
        };
        let description = result.as_ref().map(describe).map_err(Clone::clone);
        Done { explained: explained(node, request, &sent, rules, description), sent, result }
    }

    /// Sends a request and checks only its status. `key` is the configuration key of the successful statuses.
    async fn exchange_status(
        &self,
        node: NodeId,
        exchange: &Exchange,
        limits: Limits,
        key: &'static str,
        success: &str,
    ) -> Done<()> {
        let judge = |response: &HttpResponse, _| judge::plain(key, exchange, response);
        let no_filters = (Vec::new(), Take::First);
        self.exchange(node, exchange.fill(&self.values()), limits, no_filters, judge, |()| success.to_owned()).await
    }

    /// Prefixes a problem with the rule's file location, unless the rule comes from a preset.
    fn with_location(&self, rule: Option<&str>, problem: String) -> String {
        match rule.and_then(|rule| self.table.place(rule)) {
            Some(place) => format!("{place}: {problem}"),
            None => problem,
        }
    }

    /// Records a fatal filter failure and returns its message.
    fn broken_by(
        &self,
        node: NodeId,
        request: &FilledRequest,
        filters: &[(&'static str, &Filter)],
        failure: &str,
        response: &HttpResponse,
    ) -> String {
        let all = filters.iter().map(|(_, filter)| format!("`{filter}`")).collect::<Vec<_>>().join(" and ");
        let body = shortened(&String::from_utf8_lossy(&response.body));
        let configured_rule = filters.iter().map(|(key, _)| *key).find(|key| self.table.place(key).is_some());
        let reason = self.with_location(configured_rule, format!("{failure}: {all}; the response was: {body}"));
        self.broken.get_or_init(|| SessionError::new(node, request.to_string(), reason)).reason.clone()
    }

    /// Waits at least `patience` for the response.
    pub(super) async fn send_write(
        &self,
        node: NodeId,
        write: &PlannedWrite,
        patience: Duration,
    ) -> (WriteAnswer, Explained) {
        let rules = &self.settings.write;
        ignore_poison(self.keys.lock()).insert(write.key.to_string());
        let values = RequestValues::of(write, self.quorum);
        let limits = Limits { time: patience.max(self.write_limit + RESPONSE_MARGIN), bytes: MAX_RESPONSE_BYTES };
        let judge = |response: &HttpResponse, outputs: Vec<Outputs>| {
            let Judged { rules, mut result } = rules.judge(response, outputs);
            if result.outcome == WriteOutcome::Unknown {
                result.error = result.error.map(|error| self.with_location(failed(&rules), error));
            }
            Judged { rules, result: Ok(result) }
        };
        let describe = |response: &WriteAnswer| {
            let outcome = format!("{:?}", response.outcome).to_lowercase();
            let version = response.version.map(|version| format!(", version {version}")).unwrap_or_default();
            let error = response.error.as_ref().map(|error| format!(": {error}")).unwrap_or_default();
            format!("{outcome}{version}{error}")
        };
        let filters = (rules.filters(), Take::First);
        let done = self.exchange(node, rules.exchange.fill(&values), limits, filters, judge, describe).await;
        let response = done.result.unwrap_or_else(WriteAnswer::none);
        let response =
            WriteAnswer { http_status: done.sent.status(), answered_us: Some(done.sent.ended_us), ..response };
        if response.outcome == WriteOutcome::Ok {
            self.listings.record_served(RequestKind::Write, node);
        }
        (response, done.explained)
    }

    pub(super) async fn send_read(&self, rules: &ReadRules, node: NodeId, key: &str) -> Done<Option<Found>> {
        let request = rules.exchange.fill(&RequestValues { key, ..self.values() });
        let filters = (rules.filters(), Take::First);
        let describe = |found: &Option<Found>| match found {
            Some(Found { value, version: Some(version) }) => format!("{}, version {version}", shortened(value)),
            Some(Found { value, version: None }) => shortened(value),
            None => "the node does not have the key".to_owned(),
        };
        let judge = |response: &HttpResponse, outputs| rules.judge(response, outputs);
        let done = self.exchange(node, request, SMALL, filters, judge, describe).await;
        // A node without this request also returns 404, so only a value is evidence.
        if matches!(done.result, Ok(Some(_))) {
            self.listings.record_served(RequestKind::Read, node);
        }
        done
    }

    pub(super) async fn send_dump(
        &self,
        rules: &DumpRules,
        exchange: &Exchange,
        node: NodeId,
        limits: Limits,
    ) -> Done<Entries> {
        let is_log = self.settings.state == State::Log;
        let request = match &rules.leader_request {
            Some(own) if node.is_leader() => Exchange { request: own.clone(), ..exchange.clone() }.fill(&self.values()),
            _ => exchange.fill(&self.values()),
        };
        let judge = |response: &HttpResponse, outputs: Vec<Outputs>| {
            let mut judged = judge::dump(exchange, &rules.entries, is_log, response, outputs);
            if self.lenient_entries.is_some() && exchange.accepts(response.status) {
                judged.result = self.check_lenient_dump(node, judged.result, response);
            }
            judged.result = judged.result.and_then(|entries| self.with_versions(entries));
            judged
        };
        let filters = (vec![("dump.entries", self.lenient_entries.as_ref().unwrap_or(&rules.entries))], Take::All);
        let describe = |entries: &Entries| format!("{} entries", entries.store.len());
        let done = self.exchange(node, request, limits, filters, judge, describe).await;
        if done.result.is_ok() {
            self.listings.record_served(RequestKind::Dump, node);
        }
        done
    }

    /// Adds a remedy to an error, and refuses a message such as `{"status": "ok"}`, which is also a plain dictionary.
    fn check_lenient_dump(
        &self,
        node: NodeId,
        dump: Result<Entries, String>,
        response: &HttpResponse,
    ) -> Result<Entries, String> {
        const REMEDY: &str = r#"return {"k0": "v0"} or {"store": {"k0": "v0"}}, or set `dump.entries`"#;
        let entries = dump.map_err(|problem| format!("{problem}; {REMEDY}"))?;
        let written = ignore_poison(self.keys.lock());
        let is_unrelated = !written.is_empty() && !entries.store.keys().any(|key| written.contains(key));
        if node.is_leader() && is_unrelated && !entries.store.is_empty() {
            let body = String::from_utf8_lossy(&response.body);
            if !body.contains(r#""store""#) {
                return Err(format!("the response contains no written key: {}; {REMEDY}", shortened(&body)));
            }
        }
        Ok(entries)
    }

    /// Requires a version on every entry if writes have versions, and otherwise discards all versions.
    pub(super) fn with_versions(&self, entries: Entries) -> Result<Entries, String> {
        if self.settings.write.version.is_none() {
            return Ok(Entries { versions: Default::default(), ..entries });
        }
        match entries.store.keys().find(|key| !entries.versions.contains_key(*key)) {
            Some(key) => Err(format!(
                "`write.version` is set, but the dump has no version for key {}; make `dump.entries` return a \
                 `version` for each key, or remove `write.version`",
                shortened(key)
            )),
            None => Ok(entries),
        }
    }

    fn ready_exchange(&self) -> Exchange {
        let ready = self.settings.ready.clone();
        ready.unwrap_or_else(|| any_status(RequestKind::DEFAULT_READY))
    }

    pub(super) async fn send_ready(&self, node: NodeId) -> Done<()> {
        let done = self.exchange_status(node, &self.ready_exchange(), READY, "ready.status", "the node is ready").await;
        // The default check accepts any status, even if the node has no such request.
        if done.result.is_ok() && (self.settings.ready.is_some() || is_success(&done.sent)) {
            self.listings.record_served(RequestKind::Ready, node);
        }
        done
    }

    /// Records which nodes have the conventional health check, unless the mapping has its own or would read a key with it.
    pub(super) async fn try_health_check(&self) {
        let request = any_status(RequestKind::HEALTH).fill(&self.values());
        let values = RequestValues { key: "health", ..self.values() };
        let is_read = self.settings.read.as_ref().is_some_and(|read| read.exchange.fill(&values).path == request.path);
        if self.settings.ready.is_some() || is_read {
            return;
        }
        let responses = join_all(NodeId::all(self.followers).map(|node| self.client.send(node, &request, READY))).await;
        for (node, sent) in NodeId::all(self.followers).zip(responses) {
            if is_success(&sent) {
                self.listings.record_served(RequestKind::Health, node);
            }
        }
    }

    /// Opens connections in advance to each node that keeps them open. The leader is last, because a follower that
    /// blocks takes longer to test than the leader's connections may stay idle.
    pub(super) async fn open_connections(&self, connections: usize) -> Result<(), SessionError> {
        let request = self.ready_exchange().fill(&self.values());
        let followers = NodeId::followers(self.followers);
        join_all(followers.map(|node| self.client.keep_connections(node, FOLLOWER_CONNECTIONS, &request, READY))).await;
        self.client.keep_connections(NodeId::Leader, connections, &request, READY).await;
        self.send_ready(NodeId::Leader).await.into_result()
    }

    /// Sends a preparation request to each of `nodes` that is configured to receive it.
    pub(super) async fn send_preparation(
        &self,
        preparation: &Preparation,
        kind: RequestKind,
        key: &'static str,
        nodes: impl Iterator<Item = NodeId>,
    ) -> Result<(), SessionError> {
        for node in nodes.filter(|node| node.is_leader() || preparation.to == Receivers::All) {
            self.exchange_status(node, &preparation.exchange, SMALL, key, "").await.into_result()?;
            self.listings.record_served(kind, node);
        }
        Ok(())
    }
}

fn any_status(request: &'static str) -> Exchange {
    Exchange { status: Vec::new(), ..Exchange::constant(request, None) }
}

fn is_success(sent: &ExchangeResult) -> bool {
    sent.status().is_some_and(|status| (200..300).contains(&status))
}

/// The first rule that failed.
fn failed(rules: &[Rule]) -> Option<&'static str> {
    rules.iter().find(|rule| rule.gave.is_err()).map(|rule| rule.key)
}

fn explained(
    node: NodeId,
    mut request: FilledRequest,
    sent: &ExchangeResult,
    rules: Vec<Rule>,
    result: Result<String, String>,
) -> Explained {
    let body = sent.response.as_ref().map(|response| response.body.as_slice()).unwrap_or_default();
    // This prefix is longer than anything that `shortened` keeps.
    let start = String::from_utf8_lossy(body.get(..4_096).unwrap_or(body));
    // Output is searched only for distinctive values, and a header's value may be short.
    for (_, value) in request.headers.iter_mut().filter(|(name, _)| is_secret_name(name)) {
        "***".clone_into(value);
    }
    Explained {
        node,
        request: request.to_string(),
        headers: request.headers,
        body: request.body,
        status: sent.status(),
        answer: shortened(&start),
        answer_bytes: body.len(),
        latency_us: sent.ended_us.since(sent.sent_us),
        rules,
        result,
    }
}
