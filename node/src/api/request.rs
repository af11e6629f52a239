//! Extracts the key and the body of a request, with limits on size, time and memory.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{FromRequestParts, Path, Request};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use bytes::{Bytes, BytesMut};
use futures_util::FutureExt;
use http_body_util::BodyExt;
use serde::Deserialize;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::error::ApiError;
use crate::node::Node;

/// The maximum key length after percent-decoding.
const MAX_KEY_BYTES: usize = 512;

/// The key in the path of a request: 1 to [`MAX_KEY_BYTES`] of UTF-8.
#[derive(Debug)]
pub(super) struct KeyInPath(pub(super) String);

impl<S: Send + Sync> FromRequestParts<S> for KeyInPath {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        let Path(key) = Path::<String>::from_request_parts(parts, state)
            .await
            .map_err(|rejection| ApiError::bad_request("bad_key", rejection.body_text()))?;
        check_key(&key)?;
        Ok(Self(key))
    }
}

/// Rejects a key that is empty or too long.
pub(super) fn check_key(key: &str) -> Result<(), ApiError> {
    match key.len() {
        0 => Err(ApiError::bad_request("bad_key", "the key is empty")),
        1..=MAX_KEY_BYTES => Ok(()),
        bytes => Err(ApiError::bad_request(
            "bad_key",
            format!("the key is {bytes} bytes long; the limit is {MAX_KEY_BYTES}"),
        )),
    }
}

/// The time allowed for a client to send a body.
const BODY_TIMEOUT: Duration = Duration::from_secs(10);

/// Reading a larger body requires one of the [`MAX_LARGE_BODIES`] permits.
const MAX_SMALL_BYTES: usize = 16 * 1_024;

/// The maximum number of large bodies read concurrently. Together with the 1 MiB body limit, this bounds the memory
/// that slow clients can occupy.
const MAX_LARGE_BODIES: usize = 64;

/// An oversized body is drained up to this limit, so that the client can still read the error response.
const MAX_DISCARDED_BYTES: usize = 8 * 1_024 * 1_024;

/// The maximum body size of a client write.
pub(super) const MAX_PUT_BYTES: usize = 1_024 * 1_024;

/// The maximum body size of a replication request. Every accepted write fits: serde uses the shortest JSON encoding of
/// a string, so the value cannot grow, and the version adds at most 31 bytes.
pub(super) const MAX_REPLICATE_BYTES: usize = MAX_PUT_BYTES + 64;

/// The state shared by all request handlers.
#[derive(Debug, Clone)]
pub(super) struct App {
    pub(super) node: Arc<Node>,
    large_bodies: Arc<Semaphore>,
}

impl App {
    pub(super) fn new(node: Arc<Node>) -> Self {
        Self { node, large_bodies: Arc::new(Semaphore::new(MAX_LARGE_BODIES)) }
    }

    /// Reads a body of at most `limit` bytes.
    pub(super) async fn body(&self, request: Request, limit: usize) -> Result<Bytes, ApiError> {
        let mut read = pin!(self.read(content_length(request.headers()), request.into_body(), limit));
        // The body usually arrives with the headers, in which case no timer is needed.
        if let Some(read) = read.as_mut().now_or_never() {
            return read;
        }
        self.node.clock().timeout(BODY_TIMEOUT, read).await.map_err(|_elapsed| too_slow())?
    }

    async fn read(&self, content_length: Option<usize>, mut body: Body, limit: usize) -> Result<Bytes, ApiError> {
        if content_length.is_some_and(|length| length > limit) {
            discard(body).await;
            return Err(too_large(limit));
        }
        let mut permit: Option<SemaphorePermit<'_>> = None;
        let mut read = BytesMut::new();
        while let Some(frame) = body.frame().await {
            let frame = frame.map_err(|error| ApiError::bad_request("malformed_body", error.to_string()))?;
            let Ok(data) = frame.into_data() else {
                continue;
            };
            let length = read.len() + data.len();
            if length > limit {
                drop(read);
                discard(body).await;
                return Err(too_large(limit));
            }
            if length > MAX_SMALL_BYTES && permit.is_none() {
                // The semaphore is never closed.
                permit = self.large_bodies.acquire().await.ok();
            }
            read.extend_from_slice(&data);
        }
        Ok(read.freeze())
    }
}

/// Parses a body as JSON, whatever its content type.
pub(super) fn parse<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, ApiError> {
    serde_json::from_slice(bytes).map_err(|error| ApiError::bad_request("malformed_body", error.to_string()))
}

fn content_length(headers: &HeaderMap) -> Option<usize> {
    headers.get(header::CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

async fn discard(mut body: Body) {
    let mut discarded = 0;
    while discarded < MAX_DISCARDED_BYTES {
        match body.frame().await {
            Some(Ok(frame)) => discarded += frame.data_ref().map_or(0, Bytes::len),
            Some(Err(_)) | None => return,
        }
    }
}

fn too_large(limit: usize) -> ApiError {
    ApiError::new(
        StatusCode::PAYLOAD_TOO_LARGE,
        "body_too_large",
        format!("the body exceeds the limit of {limit} bytes"),
    )
}

fn too_slow() -> ApiError {
    ApiError::new(
        StatusCode::REQUEST_TIMEOUT,
        "body_timeout",
        format!("the body was still incomplete after {} s", BODY_TIMEOUT.as_secs()),
    )
}
