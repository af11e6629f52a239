//! The node's HTTP interface: thin handlers around [`Node`].

mod dump;
mod error;
mod request;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};

use crate::follower::Follower;
use crate::leader::{QuorumError, Write};
use crate::node::Node;
use crate::wire::{
    BatchReplicated, CopyAnswer, ErrorBody, LEADER_ID_HEADER, Put, PutDone, Replicate, ReplicateBatch, ReplicateCopy,
    Replicated, Value, WRITE_ID_HEADER,
};
use error::ApiError;
use request::{App, KeyInPath, MAX_PUT_BYTES, MAX_REPLICATE_BYTES};

/// Builds the router for `node`. Every response, including errors, has a JSON body.
pub fn router(node: Arc<Node>) -> Router {
    Router::new()
        .route("/health", get(health))
        .route("/kv/{key}", get(read).put(write))
        .route("/kv/", get(empty_key).put(empty_key))
        .route("/replicate", post(replicate_batch))
        .route("/replicate/{key}", post(replicate))
        .route("/replicate/", post(empty_key))
        .route("/debug/store", get(dump::store))
        .route("/debug/trace", get(dump::trace))
        .fallback(unknown_route)
        .method_not_allowed_fallback(wrong_method)
        .with_state(App::new(node))
}

/// Returns the error response for a write that missed its quorum.
pub fn quorum_refusal(error: QuorumError) -> (StatusCode, ErrorBody) {
    let ApiError { status, body } = error.into();
    (status, body)
}

async fn health(State(app): State<App>) -> Response {
    Json(app.node.health()).into_response()
}

async fn read(State(app): State<App>, KeyInPath(key): KeyInPath) -> Result<Json<Value>, ApiError> {
    let unknown = || ApiError::new(StatusCode::NOT_FOUND, "unknown_key", format!("key not found: {}", truncate(&key)));
    let entry = app.node.store().get(&key).ok_or_else(unknown)?;
    Ok(Json(Value {
        key,
        value: entry.value.as_ref().to_owned(),
        version: entry.version,
        role: app.node.config().role,
    }))
}

async fn write(State(app): State<App>, KeyInPath(key): KeyInPath, request: Request) -> Result<Json<PutDone>, ApiError> {
    let Node::Leader(leader) = app.node.as_ref() else {
        return Err(ApiError::wrong_role("this node is a follower; send writes to the leader"));
    };
    let started_us = leader.clock.now_us();
    let id = write_id(request.headers())?;
    let put: Put = request::parse(&app.body(request, MAX_PUT_BYTES).await?)?;
    let write = Write { key, value: put.value, id };
    Ok(Json(leader.put(write, started_us).await?))
}

async fn replicate(
    State(app): State<App>,
    KeyInPath(key): KeyInPath,
    request: Request,
) -> Result<Json<Replicated>, ApiError> {
    let follower = follower(&app)?;
    let leader = leader_id(request.headers());
    let body: Replicate = request::parse(&app.body(request, MAX_REPLICATE_BYTES).await?)?;
    Ok(Json(follower.replicate(leader, &key, &body)))
}

/// Applies a batch in order. Each message is accepted or rejected independently.
async fn replicate_batch(State(app): State<App>, request: Request) -> Result<Json<BatchReplicated>, ApiError> {
    let follower = follower(&app)?;
    let leader = leader_id(request.headers());
    let bytes = app.body(request, MAX_REPLICATE_BYTES).await?;
    let ReplicateBatch { copies } = request::parse(&bytes)?;
    let answers = copies.into_iter().map(|copy| apply_copy(follower, leader, copy)).collect();
    Ok(Json(BatchReplicated { answers, started_us: Some(follower.started_us) }))
}

fn apply_copy(follower: &Follower, leader: Option<u64>, copy: ReplicateCopy<'_>) -> CopyAnswer {
    let ReplicateCopy { key, value, version, catch_up } = copy;
    if let Err(ApiError { body: ErrorBody { error, message, .. }, .. }) = request::check_key(&key) {
        return CopyAnswer { error: Some(error), message: Some(message), ..CopyAnswer::default() };
    }
    let done = follower.replicate(leader, &key, &Replicate { value: value.into_owned(), version, catch_up });
    CopyAnswer { applied: Some(done.applied), version: Some(done.version), ..CopyAnswer::default() }
}

/// The sender's ID. Other implementations of the leader do not send one.
fn leader_id(headers: &HeaderMap) -> Option<u64> {
    headers.get(LEADER_ID_HEADER)?.to_str().ok()?.parse().ok()
}

fn follower(app: &App) -> Result<&Follower, ApiError> {
    match app.node.as_ref() {
        Node::Follower(follower) => Ok(follower),
        Node::Leader(_) => {
            Err(ApiError::wrong_role("this node is the leader; only followers accept replication requests"))
        }
    }
}

fn write_id(headers: &HeaderMap) -> Result<Option<u64>, ApiError> {
    let mut values = headers.get_all(WRITE_ID_HEADER).iter();
    let Some(value) = values.next() else {
        return Ok(None);
    };
    let id = value.to_str().ok().and_then(|text| text.parse().ok());
    match (id, values.next()) {
        (Some(id), None) => Ok(Some(id)),
        _ => Err(ApiError::bad_request(
            "bad_write_id",
            "the x-write-id header must be a single integer from 0 to 18446744073709551615",
        )),
    }
}

async fn empty_key() -> ApiError {
    ApiError::bad_request("bad_key", "the key is empty")
}

async fn unknown_route(request: Request) -> ApiError {
    ApiError::new(StatusCode::NOT_FOUND, "unknown_route", format!("no such path: {}", truncate(request.uri().path())))
}

async fn wrong_method(method: Method, uri: Uri) -> ApiError {
    ApiError::new(
        StatusCode::METHOD_NOT_ALLOWED,
        "method_not_allowed",
        format!("method {} is not allowed for {}", truncate(method.as_str()), truncate(uri.path())),
    )
}

/// Truncates client input for use in an error message.
fn truncate(text: &str) -> String {
    text.chars().take(100).collect()
}
