//! Finds the write, read and dump requests by trying the conventional ones. A write counts only if its value can be
//! read back.

use std::time::Duration;

use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::conventions::{DUMP_PATHS, PREFIXES, READ_FORMS, READ_NAMES, WRITE_FORMS, WRITE_METHODS, WRITE_NAMES};
use super::error::Incomplete;
use super::filters::{contains, dump_entries, read_value};
use super::hints::Hints;
use super::http::{Http, Response};
use crate::mapping::{Dump, Read, RequestText};
use crate::probe::writes::Writes;
use crate::visibility::Sought;
use labctl_core::model::NodeId;
use labctl_systems::PlannedWrite;
use labctl_systems::http::NoResponse;

/// The time after which the search gives up, so that nodes that accept every request slowly cannot stall it.
const SEARCH_LIMIT: Duration = Duration::from_secs(90);
/// The time for a write to reach the followers if the leader responds early.
const REPLICATION_WAIT: Duration = Duration::from_secs(2);
pub(super) const LAB_WRITE: &str = "PUT /kv/{key}";
const LAB_READ: &str = "GET /kv/{key}";
pub(super) const FLAGS: &str = "--write 'METHOD /PATH JSON' --read 'GET /PATH/{key}' --value FILTER";

/// The requests of an API.
#[derive(Debug, Clone)]
pub(super) struct Requests {
    pub(super) write: RequestText,
    pub(super) read: Option<Read>,
    pub(super) dump: Dump,
    /// The responses to writes while all nodes were running.
    pub(super) responses: Vec<Response>,
    /// The earliest write that the leader returned.
    pub(super) sample: PlannedWrite,
    /// Whether both writes succeeded, and a follower returned the first.
    pub(super) are_confirmed: bool,
}

impl Requests {
    /// The request that shows which values a node has stored.
    pub(super) fn retrieval(&self, node: NodeId) -> Option<&RequestText> {
        self.dump.of(node).map(|(request, _)| request).or(self.read.as_ref().map(|read| &read.request))
    }

    /// The hints with which a search tries only these requests.
    pub(super) fn into_hints(self, hints: Hints) -> Hints {
        Hints {
            write: Some(self.write),
            read: Some(self.read.map(|read| read.request)),
            dump: Some(self.dump),
            ..hints
        }
    }
}

/// The paths of one form, with each of `names` in place of `NAME`.
fn paths(form: &str, names: &[&str], prefix: &str) -> Vec<String> {
    let mut paths: Vec<String> = names.iter().map(|name| format!("{prefix}{}", form.replace("NAME", name))).collect();
    paths.dedup();
    paths
}

pub(super) fn prefixed(paths: &[&str]) -> Vec<String> {
    PREFIXES.iter().flat_map(|prefix| paths.iter().map(move |path| format!("{prefix}{path}"))).collect()
}

/// The path of a form with a literal in place of `/NAME`.
fn at_literal(form: &str, literal: &str) -> Option<String> {
    Some(format!("{literal}{}", form.strip_prefix("/NAME")?).replace("//", "/"))
}

/// The conventional writes, and then those at the `literals`.
pub(super) fn write_candidates(literals: &[String]) -> Vec<RequestText> {
    let mut forms = Vec::new();
    for prefix in PREFIXES {
        for (form, fields) in WRITE_FORMS {
            forms.extend(paths(form, WRITE_NAMES, prefix).into_iter().map(|path| (path, fields)));
        }
    }
    for literal in literals {
        forms.extend(WRITE_FORMS.iter().filter_map(|(form, fields)| Some((at_literal(form, literal)?, fields))));
    }
    let mut candidates = Vec::new();
    for (path, fields) in forms {
        let json: Value = fields.iter().map(|field| (*field, format!("{{{field}}}"))).collect();
        let json = if fields.is_empty() { None } else { Some(json) };
        let lines = WRITE_METHODS.iter().map(|method| format!("{method} {path}"));
        candidates.extend(lines.map(|line| RequestText { line, json: json.clone() }));
    }
    candidates
}

pub(super) fn get(forms: &[&str], names: &[&str]) -> Vec<RequestText> {
    let paths = PREFIXES.iter().flat_map(|prefix| forms.iter().flat_map(|form| paths(form, names, prefix)));
    paths.map(|path| RequestText { line: format!("GET {path}"), json: None }).collect()
}

/// The requests with which one node returned a written value.
#[derive(Debug, Default)]
struct Retrieved {
    reads: Vec<Read>,
    dumps: Vec<(RequestText, String)>,
    /// A request and a response that contains the value in a form that no filter was found for.
    unparsed: Option<String>,
}

impl Retrieved {
    fn is_empty(&self) -> bool {
        self.reads.is_empty() && self.dumps.is_empty()
    }

    fn has_read(&self, request: &RequestText) -> bool {
        self.reads.iter().any(|read| read.request == *request)
    }
}

/// A write that the leader has stored.
struct Stored {
    request: RequestText,
    write: PlannedWrite,
    response: Option<Response>,
    leader: Retrieved,
}

/// The search for one cluster's API.
#[derive(Clone, Copy)]
pub(super) struct Search<'a> {
    pub(super) http: &'a Http,
    pub(super) hints: &'a Hints,
    pub(super) writes: &'a Writes,
    /// The paths from the project's code, which follow the conventional ones. Any of them may do harm, so a search with
    /// such paths stops at the first request of each kind that works.
    pub(super) literals: &'a [String],
    pub(super) is_log: bool,
    pub(super) is_grading: bool,
}

impl Search<'_> {
    /// With `known_write`, no other write request is tried.
    pub(super) async fn run(&self, known_write: Option<&RequestText>) -> Result<Requests, Incomplete> {
        let given = known_write.or(self.hints.write.as_ref());
        if self.is_log {
            let found = tokio::time::timeout(SEARCH_LIMIT, self.find_log(given)).await;
            return found
                .unwrap_or_else(|_| Err(Incomplete::new("the leader does not respond in time", "fix the leader")));
        }
        let mut notes = Notes::default();
        let candidates = given.map_or_else(|| write_candidates(self.literals), |given| vec![given.clone()]);
        let found =
            tokio::time::timeout_at(Instant::now() + SEARCH_LIMIT, self.find_write(candidates, &mut notes)).await;
        let Ok(Some(Stored { request, write, response: first, leader })) = found else {
            if let Some((request, _)) = &notes.failed {
                // Another write puts the cause of the failure at the end of the leader's log.
                let _ = self.http.write(request, &self.writes.next()).await;
            }
            return Err(notes.into_error());
        };
        let follower = self.retrieve_from_follower(&write, &leader).await;
        // Some APIs return 201 for a new key and 200 for an update.
        let update = self.http.write(&request, &PlannedWrite { key: write.key, ..self.writes.next() }).await;
        let responses: Vec<Response> = first.into_iter().chain(update).filter(Response::is_success).collect();
        let are_confirmed = responses.len() == 2 && !follower.is_empty();
        // A leader with the assignment's write must have its read too, so the checks test that read even if it is broken.
        let must_have_read = self.is_grading && request.line == LAB_WRITE && leader.unparsed.is_none();
        let (mut read, dump) = choose(leader, follower);
        if must_have_read && read.is_none() {
            let request = RequestText { line: LAB_READ.to_owned(), json: None };
            read = Some(Read { request, value: ".value".to_owned(), absent: None });
        }
        let dump = self.hints.dump.clone().unwrap_or(dump);
        Ok(Requests { write: request, read, dump, responses, sample: write, are_confirmed })
    }

    async fn find_write(&self, candidates: Vec<RequestText>, notes: &mut Notes) -> Option<Stored> {
        for request in candidates {
            let write = self.writes.next();
            let response = self.http.write(&request, &write).await;
            if !notes.add_write(&request, &response, self.http.client.failing_node().is_some()) {
                continue;
            }
            let leader = self.retrieve(NodeId::Leader, &write, &Retrieved::default()).await;
            // A path from the code may be the one at which a node receives copies, and stores them without replication.
            if !leader.is_empty()
                && (self.literals.is_empty() || !self.retrieve_from_follower(&write, &leader).await.is_empty())
            {
                return Some(Stored { request, write, response: response.ok(), leader });
            }
            if let (Some(read), None) = (leader.unparsed, &notes.unparsed) {
                notes.unparsed = Some((request.line, read));
            }
        }
        None
    }

    async fn retrieve_from_follower(&self, write: &PlannedWrite, leader: &Retrieved) -> Retrieved {
        for wait in [Duration::ZERO, REPLICATION_WAIT] {
            sleep(wait).await;
            for node in NodeId::followers(self.http.followers) {
                let retrieved = self.retrieve(node, write, leader).await;
                if !retrieved.is_empty() {
                    return retrieved;
                }
            }
        }
        Retrieved::default()
    }

    async fn retrieve(&self, node: NodeId, write: &PlannedWrite, leader: &Retrieved) -> Retrieved {
        let mut found = Retrieved::default();
        let (mut dumps, given) = match &self.hints.dump {
            Some(dump) => dump.of(node).map_or_default(|(request, entries)| (vec![request.clone()], Some(entries))),
            None => ([get(DUMP_PATHS, &[""]), self.get_literals(&["/NAME"])].concat(), None),
        };
        let all_reads = || [get(READ_FORMS, READ_NAMES), self.get_literals(READ_FORMS)].concat();
        let mut reads = self.hints.read.clone().map_or_else(all_reads, Vec::from_iter);
        let is_cautious = !self.literals.is_empty();
        if is_cautious {
            reads.sort_by_key(|request| !leader.has_read(request));
            dumps.sort_by_key(|request| !leader.dumps.iter().any(|(own, _)| own == request));
        }
        for request in reads {
            if is_cautious && !found.reads.is_empty() {
                break;
            }
            let Some(response) = self.response_with_value(node, &request, write).await else { continue };
            let missing = self.http.read(node, &request, &self.writes.next()).await.ok();
            if missing.as_ref().is_some_and(|missing| contains(&missing.body, &write.value)) {
                // The request ignores the key, so it may be a dump.
                if self.hints.dump.is_none() {
                    let line = request.line.replace("?key={key}", "").replace("{key}", "all");
                    dumps.push(RequestText { line, json: None });
                }
                continue;
            }
            match self.as_read(&request, write, &response, missing) {
                Some(read) => found.reads.push(read),
                None => drop(found.unparsed.get_or_insert(format!("{} -> {response}", request.line))),
            }
        }
        for request in dumps {
            if is_cautious && !found.dumps.is_empty() {
                break;
            }
            let Some(response) = self.response_with_value(node, &request, write).await else { continue };
            match given.cloned().or_else(|| dump_entries(&response.body, write.key.as_str(), &write.value)) {
                Some(entries) => found.dumps.push((request, entries)),
                None => drop(found.unparsed.get_or_insert(format!("{} -> {response}", request.line))),
            }
        }
        found
    }

    pub(super) fn get_literals(&self, forms: &[&str]) -> Vec<RequestText> {
        let paths = self.literals.iter().flat_map(|literal| forms.iter().filter_map(|form| at_literal(form, literal)));
        paths.map(|path| RequestText { line: format!("GET {path}"), json: None }).collect()
    }

    pub(super) async fn response_with_value(
        &self,
        node: NodeId,
        request: &RequestText,
        write: &PlannedWrite,
    ) -> Option<Response> {
        self.http.find(node, request, Sought::value_of(write)).await.ok()?.filter(|response| response.status == 200)
    }

    /// Derives the rules of a read from its responses for a present and a missing key.
    fn as_read(
        &self,
        request: &RequestText,
        write: &PlannedWrite,
        found: &Response,
        missing: Option<Response>,
    ) -> Option<Read> {
        let body = missing.as_ref().filter(|missing| missing.status == 200).map(|missing| &missing.body);
        let value =
            self.hints.value.clone().or_else(|| read_value(&found.body, write.key.as_str(), &write.value, body));
        let absent = missing.map(|missing| missing.status).filter(|status| !matches!(status, 200 | 404 | 500..));
        Some(Read { request: request.clone(), value: value?, absent })
    }
}

/// Prefers requests that the leader and the followers both serve, but keeps a read that only the leader serves. If no
/// follower returned the value, the conformance checks find out why.
fn choose(leader: Retrieved, follower: Retrieved) -> (Option<Read>, Dump) {
    let read = leader.reads.iter().find(|read| follower.has_read(&read.request)).or(leader.reads.first()).cloned();
    let dump = leader.dumps.iter().find(|dump| follower.is_empty() || follower.dumps.contains(dump)).cloned();
    if let Some((request, entries)) = dump {
        return (read, Dump::Request(request, entries));
    }
    match (read, follower.dumps.into_iter().next(), leader.dumps.into_iter().next()) {
        (Some(read), Some((request, entries)), _) => (Some(read), Dump::OfFollowers(request, entries)),
        (Some(read), None, _) => (Some(read), Dump::Reads),
        (None, _, Some((request, entries))) => (None, Dump::Request(request, entries)),
        (None, _, None) => (None, Dump::Nothing),
    }
}

/// The observations that explain an unsuccessful search.
#[derive(Debug, Default)]
pub(super) struct Notes {
    tried: usize,
    /// The first write that was accepted, and the first that reached an endpoint but was rejected.
    accepted: Option<String>,
    rejected: Option<String>,
    /// The first write that ended in a server error or a broken connection, and its description.
    failed: Option<(RequestText, String)>,
    /// A write whose value was returned in an unknown form, and that response.
    unparsed: Option<(String, String)>,
}

impl Notes {
    /// Returns whether the leader may have stored the value.
    pub(super) fn add_write(
        &mut self,
        request: &RequestText,
        response: &Result<Response, NoResponse>,
        is_server_failure: bool,
    ) -> bool {
        self.tried += 1;
        let text = match response {
            Ok(response) if response.is_unserved() => return false,
            Ok(response) => format!("{} -> {response}", request.line),
            Err(error) => format!("{} -> {error}", request.line),
        };
        if is_server_failure {
            self.failed.get_or_insert((request.clone(), text));
        } else if response.as_ref().is_ok_and(Response::is_success) {
            self.accepted.get_or_insert(text);
        } else {
            self.rejected.get_or_insert(text);
        }
        // A leader that misses its quorum has usually stored the value, so a server error is still a candidate.
        match response {
            Ok(response) => response.is_success() || is_server_failure,
            Err(error) => matches!(error, NoResponse::Timeout(_) | NoResponse::Incomplete(_)),
        }
    }

    /// The line that describes the most promising write, if any reached an endpoint.
    pub(super) fn closest_write(&self) -> Vec<String> {
        let seen = self.accepted.as_ref().or(self.failed.as_ref().map(|(_, text)| text)).or(self.rejected.as_ref());
        Vec::from_iter(seen.map(|seen| format!("tried     {seen}")))
    }

    fn into_error(self) -> Incomplete {
        if let Some((write, read)) = &self.unparsed {
            let missing = "cannot extract the value from the response to a read";
            let flags = r#"--value FILTER`, where FILTER is a jq filter such as `.[rindex(" ") + 1:]"#;
            return Incomplete::needs(missing, flags)
                .after(&[format!("write     {write}"), format!("read      {read}")]);
        }
        let no_write = format!("cannot find the write request; the leader accepted none of {}", self.tried);
        let error = match (&self.accepted, &self.failed) {
            (Some(_), _) => Incomplete::needs("cannot find a write whose value the nodes return", FLAGS),
            (None, Some(_)) => {
                let remedy = format!("fix the leader's error, or name the requests with `labctl init {FLAGS}`");
                Incomplete::new(no_write, remedy)
            }
            (None, None) => Incomplete::needs(no_write, FLAGS),
        };
        error.after(&self.closest_write())
    }
}
