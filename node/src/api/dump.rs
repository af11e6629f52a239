//! The debug endpoints that dump the store and the trace.
//!
//! Dumps are streamed in chunks, because a trace of 100,000 records is 20 MB of JSON, which is more memory than the
//! rest of the node uses.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::stream;
use serde::Serialize;

use super::error::ApiError;
use super::request::App;
use crate::node::Node;
use crate::store::Entry;
use crate::wire::{Role, TraceQuery};

const RECORDS_PER_CHUNK: usize = 256;

/// A chunk of the store dump is sent once it reaches this size.
const CHUNK_BYTES: usize = 32 * 1_024;

/// `GET /debug/store`: returns a consistent snapshot as a [`StoreDump`](crate::wire::StoreDump).
pub(super) async fn store(State(app): State<App>) -> Response {
    let config = app.node.config();
    let head = head(&config.name, config.role);
    let entries: Arc<[Entry]> = app.node.store().snapshot().into();
    let values = members(Arc::clone(&entries), |entry| json(&*entry.value));
    let versions = members(entries, |entry| json(&entry.version));
    let chunks = std::iter::once(format!("{head},\"store\":{{"))
        .chain(values)
        .chain(std::iter::once("},\"versions\":{".to_owned()))
        .chain(versions)
        .chain(std::iter::once("}}".to_owned()));
    streamed(chunks)
}

/// `GET /debug/trace`: returns the records that exist when the request arrives, as a
/// [`TraceDump`](crate::wire::TraceDump). Records evicted before they are streamed count as dropped.
pub(super) async fn trace(
    State(app): State<App>,
    query: Result<Query<TraceQuery>, QueryRejection>,
) -> Result<Response, ApiError> {
    let Query(query) = query.map_err(|rejection| ApiError::bad_request("bad_query", rejection.body_text()))?;
    let config = app.node.config();
    let head = head(&config.name, config.role);
    let now_us = app.node.clock().now_us();
    let first = format!("{head},\"now_us\":{now_us},\"records\":[");
    Ok(streamed(std::iter::once(first).chain(records(app.node, query))))
}

/// Yields the members of a JSON object in chunks, with one member per entry.
fn members(entries: Arc<[Entry]>, value: fn(&Entry) -> String) -> impl Iterator<Item = String> {
    let mut next = 0;
    std::iter::from_fn(move || {
        let mut chunk = String::new();
        while let Some(entry) = entries.get(next).filter(|_| chunk.len() < CHUNK_BYTES) {
            let separator = if next > 0 { "," } else { "" };
            chunk.push_str(&format!("{separator}{}:{}", json(&*entry.key), value(entry)));
            next += 1;
        }
        (!chunk.is_empty()).then_some(chunk)
    })
}

/// Yields the trace records in chunks, followed by the closing fields of the dump.
fn records(node: Arc<Node>, query: TraceQuery) -> impl Iterator<Item = String> {
    let end = match node.as_ref() {
        Node::Leader(leader) if query.ended => leader.trace().first_pending(query.from),
        Node::Leader(leader) => leader.trace().bounds().1,
        Node::Follower(follower) => follower.trace().bounds().1,
    };
    let (mut next, mut dropped, mut separator, mut finished) = (query.from.min(end), 0, "", false);
    std::iter::from_fn(move || {
        if finished {
            return None;
        }
        let (first, records) = match node.as_ref() {
            Node::Leader(leader) => each_as_json(leader.records(next, end, RECORDS_PER_CHUNK)),
            Node::Follower(follower) => each_as_json(follower.records(next, end, RECORDS_PER_CHUNK)),
        };
        let first = first.min(end);
        dropped += first - next;
        next = first + records.len() as u64;
        if records.is_empty() {
            finished = true;
            return Some(format!("],\"dropped\":{dropped},\"next\":{end}}}"));
        }
        let chunk = format!("{separator}{}", records.join(","));
        separator = ",";
        Some(chunk)
    })
}

fn each_as_json<R: Serialize>((first, records): (u64, Vec<R>)) -> (u64, Vec<String>) {
    (first, records.iter().map(json).collect())
}

fn head(name: &str, role: Role) -> String {
    format!("{{\"node\":{},\"role\":{}", json(name), json(&role))
}

/// Serialization cannot fail for the numbers, strings and plain structs used here.
fn json<T: Serialize + ?Sized>(value: &T) -> String {
    serde_json::to_string(value).unwrap_or_default()
}

fn streamed(chunks: impl Iterator<Item = String> + Send + 'static) -> Response {
    let chunks = chunks.map(|chunk| Ok::<_, !>(Bytes::from(chunk)));
    let body = Body::from_stream(stream::iter(chunks));
    ([(header::CONTENT_TYPE, "application/json")], body).into_response()
}
