//! Builds replication requests and parses their responses.

use std::borrow::Cow;
use std::error::Error;
use std::sync::LazyLock;
use std::time::UNIX_EPOCH;

use axum::http::{Request, StatusCode, header};
use bytes::Bytes;
use http_body_util::Full;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::TransportError;
use crate::wire::{
    BatchReplicated, CopyAnswer, LEADER_ID_HEADER, Replicate, ReplicateBatch, ReplicateCopy, Replicated,
};

/// Every character but the unreserved ones of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Identifies this process to followers: the time of its first replication request, in microseconds.
static LEADER_ID: LazyLock<u64> = LazyLock::new(|| UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64);

/// Builds the request that replicates one write. `host` may be empty for in-process calls.
pub(crate) fn request(host: &str, key: &str, body: &Replicate) -> Result<Request<Full<Bytes>>, TransportError> {
    // `Uri` preserves the path. A WHATWG URL parser would remove the keys "." and "..", even if percent-encoded.
    post(host, &format!("/replicate/{}", utf8_percent_encode(key, RESERVED)), body)
}

/// Builds a batch request, preserving the order of the messages.
pub(crate) fn batch_request<'a>(
    host: &str,
    copies: impl Iterator<Item = (&'a str, &'a Replicate)>,
) -> Result<Request<Full<Bytes>>, TransportError> {
    let copy = |(key, body): (&'a str, &'a Replicate)| ReplicateCopy {
        key: Cow::Borrowed(key),
        value: Cow::Borrowed(&body.value),
        version: body.version,
        catch_up: body.catch_up,
    };
    post(host, "/replicate", &ReplicateBatch { copies: copies.map(copy).collect() })
}

fn post(host: &str, path: &str, body: &impl Serialize) -> Result<Request<Full<Bytes>>, TransportError> {
    let json = serde_json::to_vec(body).map_err(|error| request_error(&error))?;
    Request::post(path)
        .header(header::HOST, host)
        .header(header::CONTENT_TYPE, "application/json")
        .header(LEADER_ID_HEADER, *LEADER_ID)
        .body(Full::from(json))
        .map_err(|error| request_error(&error))
}

fn request_error(error: &dyn Error) -> TransportError {
    TransportError::NoAnswer(format!("cannot build the request: {error}"))
}

/// Serializes the result of [`request`] in HTTP/1.1 wire format.
pub(crate) fn request_bytes(host: &str, key: &str, body: &Replicate) -> Result<Bytes, TransportError> {
    let (head, body) = request(host, key, body)?.into_parts();
    let body = body.into_inner().unwrap_or_default();
    let lines = format!(
        "{} {} HTTP/1.1\r\nhost: {host}\r\ncontent-type: application/json\r\n{LEADER_ID_HEADER}: {}\r\n\
         content-length: {}\r\n\r\n",
        head.method,
        head.uri.path(),
        *LEADER_ID,
        body.len(),
    );
    Ok([lines.as_bytes(), &body].concat().into())
}

/// Builds a `GET /health` request.
pub(crate) fn health(host: &str) -> Result<Request<Full<Bytes>>, TransportError> {
    let request = Request::get("/health").header(header::HOST, host).body(Full::default());
    request.map_err(|error| request_error(&error))
}

/// Splits a batch response into one result per message. `copies` is the expected count.
pub(crate) fn batch_results(
    response: BatchReplicated,
    copies: usize,
) -> Result<Vec<Result<Replicated, TransportError>>, TransportError> {
    let BatchReplicated { answers, started_us } = response;
    if answers.len() != copies {
        return Err(TransportError::BadAnswer(format!("{} results for a batch of {copies} messages", answers.len())));
    }
    let to_result = |response| match response {
        CopyAnswer { applied: Some(applied), version: Some(version), .. } => {
            Ok(Replicated { applied, version, started_us })
        }
        CopyAnswer { error: Some(error), message, .. } => Err(TransportError::Refused {
            status: StatusCode::BAD_REQUEST.as_u16(),
            body: format!("{error}: {}", message.unwrap_or_default()),
        }),
        CopyAnswer { .. } => {
            Err(TransportError::BadAnswer("a batch result needs either `applied` and `version`, or `error`".to_owned()))
        }
    };
    Ok(answers.into_iter().map(to_result).collect())
}

/// The part of the health response that the leader uses.
#[derive(Debug, Deserialize)]
pub(crate) struct StartTime {
    #[serde(default)]
    pub(crate) started_us: Option<u64>,
}

/// Parses the JSON body of a 2xx response. Any other status is an error.
pub(crate) fn parse_response<T: DeserializeOwned>(status: u16, body: &[u8]) -> Result<T, TransportError> {
    if !(200..300).contains(&status) {
        let body = String::from_utf8_lossy(body).chars().take(200).collect();
        return Err(TransportError::Refused { status, body });
    }
    serde_json::from_slice(body).map_err(|error| TransportError::BadAnswer(error.to_string()))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn path(key: &str) -> String {
        let body = Replicate { value: "v".to_owned(), version: Some(1), catch_up: false };
        let request = request("f1:8000", key, &body).unwrap();
        request.uri().path().to_owned()
    }

    #[test]
    fn any_key_is_one_path_segment() {
        assert_eq!(path("k0"), "/replicate/k0");
        assert_eq!(path("a/b?c#d%e"), "/replicate/a%2Fb%3Fc%23d%25e");
        assert_eq!(path("ключ \u{0}"), "/replicate/%D0%BA%D0%BB%D1%8E%D1%87%20%00");
        assert_eq!(path(".."), "/replicate/..");
    }

    #[test]
    fn success_requires_a_2xx_status_and_a_valid_body() {
        let parse = |status: u16, body: &str| parse_response::<Replicated>(status, body.as_bytes());
        let done = parse(200, r#"{"applied":true,"version":3}"#).unwrap();
        assert_eq!((done.applied, done.version), (true, 3));
        let refused = parse(403, "no").unwrap_err().to_string();
        assert_eq!(refused, "responded with status 403: no");
        let redirect = parse(302, r#"{"applied":true,"version":3}"#);
        assert_matches!(redirect, Err(TransportError::Refused { .. }));
        assert_matches!(parse(200, "hi"), Err(TransportError::BadAnswer(_)));
    }
}
