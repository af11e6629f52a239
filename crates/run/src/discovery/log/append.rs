//! Finds the request that appends a message. Nodes ignore the fields that they do not know, so one request per path carries
//! all conventional ones, and the listed text shows which of them was read.

use serde_json::{Map, Value};

use crate::discovery::conventions::{APPEND_PATHS, CONCERN_FIELDS, LIST_PATHS, TEXT_FIELDS};
use crate::discovery::error::Incomplete;
use crate::discovery::hints::STORE_ENTRIES;
use crate::discovery::http::Response;
use crate::discovery::requests::{Notes, Requests, Search, get, prefixed};
use crate::mapping::{Dump, RequestText};
use labctl_core::model::NodeId;
use labctl_systems::PlannedWrite;

pub(in crate::discovery) const WRITE_FLAG: &str =
    r#"--write 'POST /PATH {"message": "{value}", "w": "{quorum_number}"}' --dump 'GET /PATH'"#;

/// A place for a value in a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Field {
    Json(&'static str),
    Query(&'static str),
}

impl Field {
    pub(super) fn all(names: &'static [&'static str]) -> impl Iterator<Item = Self> {
        names.iter().copied().map(Self::Json).chain(names.iter().copied().map(Self::Query))
    }

    /// Adds the field to a request. A text may contain placeholders.
    pub(super) fn add_to(self, request: &mut RequestText, value: Value) {
        match self {
            Self::Json(name) => {
                if let Value::Object(fields) = request.json.get_or_insert_with(|| Map::new().into()) {
                    fields.insert(name.to_owned(), value);
                }
            }
            Self::Query(name) => {
                let separator = if request.line.contains('?') { '&' } else { '?' };
                let text = value.as_str().map_or_else(|| value.to_string(), |text| text.replace("_number}", "}"));
                request.line += &format!("{separator}{name}={text}");
            }
        }
    }
}

/// The request with W in each conventional field. With `only`, the other fields have that fixed number instead.
pub(super) fn with_concerns(request: &RequestText, only: Option<(Field, u32)>) -> RequestText {
    let mut request = request.clone();
    for field in Field::all(CONCERN_FIELDS) {
        match only {
            Some((tested, number)) if tested != field => field.add_to(&mut request, number.into()),
            _ => field.add_to(&mut request, "{quorum_number}".into()),
        }
    }
    request
}

/// The request, which can be sent even if its field for W is still unknown.
pub(in crate::discovery) fn sendable(append: &RequestText) -> RequestText {
    if append.carries_quorum() { append.clone() } else { with_concerns(append, None) }
}

impl Search<'_> {
    /// Finds a write that the leader lists. Unless it was given, it has no field for W yet.
    pub(in crate::discovery) async fn find_log(&self, given: Option<&RequestText>) -> Result<Requests, Incomplete> {
        let append = match given {
            Some(given) => given.clone(),
            None => self.find_append().await?,
        };
        let write = self.writes.next();
        let response = self.http.write(&sendable(&append), &write).await;
        let outcome = response.as_ref().map_or_else(ToString::to_string, ToString::to_string);
        let tried = [format!("tried     {} -> {outcome}", append.line)];
        let Some(response) = response.ok().filter(Response::is_success) else {
            let remedy = format!("fix the leader, or name another request with `labctl init {WRITE_FLAG}`");
            return Err(Incomplete::new("the leader does not acknowledge a message", remedy).after(&tried));
        };
        let Some((list, _)) = self.lists_with(NodeId::Leader, &write).await.into_iter().next() else {
            return Err(Incomplete::needs("cannot find the request that lists the messages", WRITE_FLAG).after(&tried));
        };
        let dump = self.hints.dump.clone().unwrap_or(Dump::Request(list, STORE_ENTRIES.to_owned()));
        Ok(Requests { write: append, read: None, dump, responses: vec![response], sample: write, are_confirmed: true })
    }

    async fn find_append(&self) -> Result<RequestText, Incomplete> {
        let mut notes = Notes::default();
        for path in prefixed(APPEND_PATHS).iter().chain(self.literals) {
            let mut append = RequestText { line: format!("POST {path}"), json: None };
            let mut request = append.clone();
            for (number, field) in Field::all(TEXT_FIELDS).enumerate() {
                field.add_to(&mut request, format!("{{value}}-{number}-").into());
            }
            let write = self.writes.next();
            let response = self.http.write(&with_concerns(&request, None), &write).await;
            if !notes.add_write(&append, &response, self.http.client.failing_node().is_some()) {
                continue;
            }
            let lists = self.lists_with(NodeId::Leader, &write).await;
            for (number, field) in Field::all(TEXT_FIELDS).enumerate() {
                if lists.iter().any(|(_, list)| list.to_string().contains(&format!("{}-{number}-", write.value))) {
                    field.add_to(&mut append, "{value}".into());
                    return Ok(append);
                }
            }
        }
        let missing = "cannot find a request that appends a message, and one that lists it";
        Err(Incomplete::needs(missing, WRITE_FLAG).after(&notes.closest_write()))
    }

    pub(super) fn list_candidates(&self) -> Vec<RequestText> {
        [get(LIST_PATHS, &[""]), self.get_literals(&["/NAME"])].concat()
    }

    /// The requests whose response from `node` contains the message, with the bodies.
    pub(super) async fn lists_with(&self, node: NodeId, write: &PlannedWrite) -> Vec<(RequestText, Value)> {
        let given = self.hints.dump.as_ref().and_then(|dump| dump.of(node));
        let mut lists = Vec::new();
        for request in given.map_or_else(|| self.list_candidates(), |(request, _)| vec![request.clone()]) {
            let Some(response) = self.response_with_value(node, &request, write).await else { continue };
            lists.push((request, response.body));
            if !self.literals.is_empty() {
                break;
            }
        }
        lists
    }
}
