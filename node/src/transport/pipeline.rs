//! A pipelined HTTP/1.1 connection, used by ordered links.
//!
//! A server responds to pipelined requests in order (RFC 9112, section 9.3.2), and a follower also applies them in
//! order. Common clients, including hyper, do not pipeline, so each message would have to wait for the previous
//! acknowledgement.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, ready};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::mpsc;

use super::{Answer, Closed, Connection, IDLE_TIMEOUT, ReplySender, SendQueue, TransportError, message};
use crate::config::BaseUrl;
use crate::http_connection::MAX_ANSWER_BYTES;
use crate::wire::Replicate;
use labctl_network::limits;
use labctl_network::poison::ignore_poison;

/// The maximum size of the status line and headers. A follower sends about 120 bytes.
const MAX_HEAD_BYTES: usize = 8 * 1_024;

/// The maximum number of response headers. A follower sends three.
const MAX_HEADERS: usize = 32;

/// The buffer space reserved before each read.
const READ_BYTES: usize = 4 * 1_024;

/// A pipelined connection to one follower.
#[derive(Debug)]
pub(super) struct PipelinedConnection {
    base: BaseUrl,
    requests: SendQueue<Bytes>,
}

impl PipelinedConnection {
    /// Connects in the background.
    pub(super) fn open(base: BaseUrl) -> Self {
        Self { requests: SendQueue::start(|waiting| drive(base.clone(), waiting)), base }
    }
}

impl Connection for PipelinedConnection {
    fn send<'a>(&'a self, key: &'a str, body: &'a Replicate) -> BoxFuture<'a, Result<Answer, Closed>> {
        match message::request_bytes(self.base.host(), key, body) {
            Ok(request) => self.requests.send(request).boxed(),
            Err(error) => ready(Ok(ready(Err(error)).boxed())).boxed(),
        }
    }

    fn close(&self) {
        self.requests.close();
    }
}

/// The requests that are awaiting a response, oldest first.
#[derive(Debug, Default)]
struct Outstanding(Mutex<VecDeque<ReplySender>>);

impl Outstanding {
    fn push(&self, reply: ReplySender) {
        ignore_poison(self.0.lock()).push_back(reply);
    }

    fn pop(&self) -> Option<ReplySender> {
        ignore_poison(self.0.lock()).pop_front()
    }

    fn is_empty(&self) -> bool {
        ignore_poison(self.0.lock()).is_empty()
    }
}

/// Runs the connection until it ends, then fails all outstanding requests with the reason.
async fn drive(base: BaseUrl, mut requests: mpsc::Receiver<(Bytes, ReplySender)>) {
    let outstanding = Outstanding::default();
    let reason = match exchange(&base, &mut requests, &outstanding).await {
        Ok(()) => Closed.to_string(),
        Err(reason) => reason,
    };
    requests.close();
    let fail = |reply: ReplySender| drop(reply.send(Err(TransportError::NoAnswer(reason.clone()))));
    while let Some(reply) = outstanding.pop() {
        fail(reply);
    }
    while let Ok((_, reply)) = requests.try_recv() {
        fail(reply);
    }
}

async fn exchange(
    base: &BaseUrl,
    requests: &mut mpsc::Receiver<(Bytes, ReplySender)>,
    outstanding: &Outstanding,
) -> Result<(), String> {
    let stream = TcpStream::connect(base.address()).await.map_err(|error| {
        limits::note("reaching a follower", &error);
        format!("cannot connect: {error}")
    })?;
    stream.set_nodelay(true).map_err(|error| error.to_string())?;
    let (reading, writing) = stream.into_split();
    tokio::select! {
        biased;
        read = read_responses(reading, outstanding) => read,
        written = write_requests(writing, requests, outstanding) => written,
    }
}

/// Writes requests until the connection has been idle for [`IDLE_TIMEOUT`] with no responses outstanding.
async fn write_requests(
    mut stream: impl AsyncWrite + Unpin,
    requests: &mut mpsc::Receiver<(Bytes, ReplySender)>,
    outstanding: &Outstanding,
) -> Result<(), String> {
    loop {
        match tokio::time::timeout(IDLE_TIMEOUT, requests.recv()).await {
            Ok(Some((bytes, reply))) => {
                outstanding.push(reply);
                let mut bytes = BytesMut::from(bytes);
                // Combine all queued requests into one write.
                while let Ok((next, reply)) = requests.try_recv() {
                    bytes.extend_from_slice(&next);
                    outstanding.push(reply);
                }
                stream.write_all(&bytes).await.map_err(|error| format!("cannot send: {error}"))?;
            }
            // Close the queue instead of returning, so that a request queued at the last moment is still sent.
            Err(_elapsed) if outstanding.is_empty() => requests.close(),
            Err(_elapsed) => {}
            Ok(None) => return wait_for_responses(outstanding).await,
        }
    }
}

/// Waits for the responses to requests that were queued while the connection was closing.
async fn wait_for_responses(outstanding: &Outstanding) -> Result<(), String> {
    const POLL: Duration = Duration::from_millis(10);
    while !outstanding.is_empty() {
        tokio::time::sleep(POLL).await;
    }
    Ok(())
}

/// Matches each response to the oldest outstanding request, until the follower closes the connection.
async fn read_responses(mut stream: impl AsyncRead + Unpin, outstanding: &Outstanding) -> Result<(), String> {
    let mut buffer = BytesMut::new();
    loop {
        while let Some((status, body)) = next_response(&mut buffer)? {
            let reply = outstanding.pop().ok_or("received an unsolicited response")?;
            // The message may have been cancelled.
            let _ = reply.send(message::parse_response(status, &body));
        }
        buffer.reserve(READ_BYTES);
        match stream.read_buf(&mut buffer).await {
            Ok(0) => return Err("the connection was closed before the response was complete".to_owned()),
            Ok(_) => {}
            Err(error) => return Err(error.to_string()),
        }
    }
}

/// Removes the first response from the buffer and returns its status and body, or `None` if it is incomplete.
fn next_response(read: &mut BytesMut) -> Result<Option<(u16, Bytes)>, String> {
    let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
    let mut head = httparse::Response::new(&mut headers);
    let parsed = head.parse(read).map_err(|error| format!("the response is not valid HTTP: {error}"))?;
    let httparse::Status::Complete(head_bytes) = parsed else {
        return if read.len() > MAX_HEAD_BYTES {
            Err("the response headers are too large".to_owned())
        } else {
            Ok(None)
        };
    };
    let length = head
        .headers
        .iter()
        .find(|header| header.name.eq_ignore_ascii_case("content-length"))
        .and_then(|header| std::str::from_utf8(header.value).ok()?.parse::<usize>().ok())
        .filter(|length| *length <= MAX_ANSWER_BYTES)
        .ok_or("the response's Content-Length is missing, invalid or too large")?;
    // A completely parsed response always has a status code.
    let status = head.code.unwrap_or_default();
    if read.len() - head_bytes < length {
        return Ok(None);
    }
    read.advance(head_bytes);
    Ok(Some((status, read.split_to(length).freeze())))
}

#[cfg(test)]
mod tests;
