//! One direction of a proxied connection, which reads messages and forwards each after its delay.

use std::collections::VecDeque;
use std::future::Future;
use std::io;
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::link::LinkState;
use crate::clock::Clock;
use crate::delay::OrderedDirection;

/// The maximum size of one read.
const CHUNK_BYTES: usize = 64 * 1_024;

/// One direction of one connection.
pub(super) struct Flow {
    clock: Clock,
    /// `None` means no delay.
    delay: Option<OrderedDirection>,
    /// Whether this direction carries writes. The `slow` command affects only that direction.
    carries_writes: bool,
    queue: DelayQueue,
    /// How much of the first chunk has been written.
    written: usize,
    timer: Timer,
    source: Source,
    progress: Progress,
}

/// The state of the socket that this flow reads from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Source {
    Open,
    /// A write to this socket failed, so its EOF is treated as a reset.
    Unwritable,
    Ended,
}

/// The state of this flow's output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    Open,
    /// EOF has been forwarded.
    Ended,
    /// The destination no longer accepts data.
    Abandoned,
}

/// The result of reading from the source.
#[derive(Debug)]
pub(super) enum ReadEvent {
    Chunk,
    /// The sender closed its side of the connection.
    End,
    /// The connection to the sender has failed.
    Reset(io::Error),
}

/// The result of forwarding a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Forwarded {
    /// Data or EOF was forwarded.
    Message,
    /// The sender's reset is due, and the caller must reset the connection.
    Reset,
}

impl Flow {
    pub(super) fn new(delay: Option<OrderedDirection>, carries_writes: bool, clock: Clock) -> Self {
        Self {
            clock,
            delay,
            carries_writes,
            queue: DelayQueue::default(),
            written: 0,
            timer: Timer::default(),
            source: Source::Open,
            progress: Progress::Open,
        }
    }

    /// Whether this flow has stopped forwarding.
    pub(super) fn is_finished(&self) -> bool {
        self.progress != Progress::Open
    }

    /// Reads one message, unless the queue is full.
    pub(super) fn poll_receive<S: AsyncRead + Unpin>(
        &mut self,
        cx: &mut Context<'_>,
        from: &mut S,
        state: &LinkState,
    ) -> Poll<ReadEvent> {
        if self.source == Source::Ended || !self.queue.has_room() {
            return Poll::Pending;
        }
        let (message, event) = match ready!(poll_chunk(cx, from)) {
            Ok(chunk) if !chunk.is_empty() => (Message::Chunk(chunk), ReadEvent::Chunk),
            Ok(_) if self.source == Source::Open => (Message::End, ReadEvent::End),
            Ok(_) => (Message::Reset, ReadEvent::Reset(io::ErrorKind::BrokenPipe.into())),
            Err(error) => (Message::Reset, ReadEvent::Reset(error)),
        };
        if !matches!(event, ReadEvent::Chunk) {
            self.source = Source::Ended;
        }
        self.push(message, state);
        Poll::Ready(event)
    }

    /// Forwards all or part of the first message, once it is due and the link is open.
    pub(super) fn poll_forward<S: AsyncWrite + Unpin>(
        &mut self,
        cx: &mut Context<'_>,
        to: &mut S,
        state: &LinkState,
    ) -> Poll<io::Result<Forwarded>> {
        let first = self.queue.first().filter(|_| state.passes(self.carries_writes));
        let Some((due_us, message)) = first else { return Poll::Pending };
        ready!(self.timer.poll_until(cx, self.clock, due_us));
        match message {
            Message::Chunk(chunk) => {
                let rest = chunk.get(self.written..).unwrap_or_default();
                let length = rest.len();
                let bytes = ready!(Pin::new(to).poll_write(cx, rest))?;
                if bytes == 0 {
                    return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
                }
                self.written += bytes;
                if bytes == length {
                    self.written = 0;
                    self.queue.pop();
                }
            }
            Message::End => {
                ready!(Pin::new(to).poll_shutdown(cx))?;
                self.queue.pop();
                self.progress = Progress::Ended;
            }
            Message::Reset => return Poll::Ready(Ok(Forwarded::Reset)),
        }
        Poll::Ready(Ok(Forwarded::Message))
    }

    /// Discards the queue after the destination has stopped accepting data.
    pub(super) fn abandon(&mut self) {
        self.queue = DelayQueue::default();
        self.source = Source::Ended;
        self.progress = Progress::Abandoned;
    }

    /// Ends the flow with a reset after a write to its source has failed. Data already sent by the source is forwarded
    /// first.
    pub(super) fn end_with_reset(&mut self, state: &LinkState) {
        match self.source {
            Source::Open => self.source = Source::Unwritable,
            Source::Unwritable => {}
            Source::Ended if self.progress != Progress::Abandoned => {
                self.push(Message::Reset, state);
                self.progress = Progress::Open;
            }
            Source::Ended => {}
        }
    }

    /// Computes a message's departure time and queues it.
    fn push(&mut self, message: Message, state: &LinkState) {
        let now_us = self.clock.now_us();
        let added_us = if self.carries_writes { state.added_us() } else { 0 };
        // Only the slot's delay is needed here. The queue enforces ordering, including for the delay added by `slow`.
        let drawn_us =
            self.delay.as_mut().map_or(0, |delay| delay.draw_us(state.since_epoch_us(now_us)).unsigned_abs());
        self.queue.push(message, now_us + drawn_us + added_us);
    }
}

/// Reading pauses when this much data is queued. This bounds memory, and also limits throughput to 2 MiB per one-way
/// delay.
const MAX_QUEUED_BYTES: usize = 2 * 1_024 * 1_024;

/// The overhead charged per message, so that memory stays bounded even with one-byte messages.
const MESSAGE_OVERHEAD_BYTES: usize = 64;

/// An event to forward.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Message {
    /// The data returned by one read.
    Chunk(Vec<u8>),
    /// The sender closed its side of the connection.
    End,
    /// The sender has reset the connection.
    Reset,
}

/// A FIFO queue of messages, each with its earliest departure time.
#[derive(Debug, Default)]
struct DelayQueue {
    messages: VecDeque<(u64, Message)>,
    bytes: usize,
}

impl DelayQueue {
    fn push(&mut self, message: Message, due_us: u64) {
        self.bytes += size(&message);
        self.messages.push_back((due_us, message));
    }

    fn has_room(&self) -> bool {
        self.bytes < MAX_QUEUED_BYTES
    }

    /// Returns the first message with its earliest departure time.
    fn first(&self) -> Option<(u64, &Message)> {
        self.messages.front().map(|(due_us, message)| (*due_us, message))
    }

    fn pop(&mut self) {
        if let Some((_, message)) = self.messages.pop_front() {
            self.bytes -= size(&message);
        }
    }
}

fn size(message: &Message) -> usize {
    MESSAGE_OVERHEAD_BYTES + if let Message::Chunk(bytes) = message { bytes.len() } else { 0 }
}

/// Reads up to [`CHUNK_BYTES`]. An empty result means EOF.
fn poll_chunk<S: AsyncRead + Unpin>(cx: &mut Context<'_>, from: &mut S) -> Poll<io::Result<Vec<u8>>> {
    // The buffer is on the stack, so idle connections do not hold one.
    let mut space = [const { MaybeUninit::uninit() }; CHUNK_BYTES];
    let mut buffer = ReadBuf::uninit(&mut space);
    ready!(Pin::new(from).poll_read(cx, &mut buffer))?;
    Poll::Ready(Ok(buffer.filled().to_vec()))
}

type Wait = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A sleep that persists across polls.
#[derive(Default)]
struct Timer {
    /// The deadline and its sleep future.
    wait: Option<(u64, Wait)>,
}

impl Timer {
    /// Returns `Ready` once the clock reaches `due_us`.
    fn poll_until(&mut self, cx: &mut Context<'_>, clock: Clock, due_us: u64) -> Poll<()> {
        loop {
            let now_us = clock.now_us();
            if now_us >= due_us {
                self.wait = None;
                return Poll::Ready(());
            }
            let wait = match self.wait.take() {
                Some((until_us, wait)) if until_us == due_us => wait,
                _ => {
                    let remaining = Duration::from_micros(due_us - now_us);
                    Box::pin(async move { clock.sleep(remaining).await })
                }
            };
            let (_, wait) = self.wait.insert((due_us, wait));
            ready!(wait.as_mut().poll(cx));
            self.wait = None;
        }
    }
}
