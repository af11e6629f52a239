//! Ordered links, which deliver and acknowledge writes in version order, like a replication log streamed over TCP.
//!
//! A message enters its link when the write gets its version, and its departure time is fixed at that point. It stays
//! queued until that time and is then sent on a pipelined connection, without waiting for earlier acknowledgements.
//! Acknowledgements are delayed in the same way.
//!
//! A message that times out while queued is dropped, which does not change the order or timing of later messages. A
//! message that times out after it was sent still arrives in order, but does not count as acknowledged. If no response
//! arrives within one replication timeout of sending, the leader closes the connection and treats all outstanding
//! messages on it as lost.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::FutureExt;
use tokio::sync::{mpsc, oneshot};

use super::replication::{Message, Replicator, TrackedMessage};
use crate::trace::Sending;
use crate::transport::{Answer, Closed, Connection, TransportError};
use crate::wire::Replicate;
use labctl_network::clock::elapsed_us;
use labctl_network::delay::{OrderedDirection, OrderedLink};
use labctl_network::poison::ignore_poison;

/// The ordered links of a leader.
pub(super) struct OrderedLinks {
    replicator: Arc<Replicator>,
    /// The start of slot 0 on the leader's clock.
    epoch_us: u64,
    /// One queue per follower.
    links: Vec<Queue>,
}

/// The leader's end of one link.
struct Queue {
    write: Mutex<OrderedDirection>,
    messages: mpsc::UnboundedSender<QueuedMessage>,
}

/// A message waiting for its departure time.
struct QueuedMessage {
    message: Arc<TrackedMessage>,
    key: Arc<str>,
    body: Arc<Replicate>,
    departs_us: u64,
    ack_sender: AckSender,
}

/// A message waiting for the follower's response.
struct SentMessage {
    message: Arc<TrackedMessage>,
    ack_sender: AckSender,
    sent_us: u64,
    connection: Arc<dyn Connection>,
    response: Answer,
}

/// Reports either an error or the time at which the acknowledgement reaches the leader. Dropping the receiver cancels
/// the message.
type AckSender = oneshot::Sender<Result<u64, TransportError>>;

impl OrderedLinks {
    /// Spawns the tasks of each link, using the current time as the epoch. The tasks exit once the links are dropped
    /// and no messages are in flight.
    pub(super) fn start(replicator: &Arc<Replicator>) -> Self {
        let config = &replicator.config;
        let epoch_us = replicator.clock.now_us();
        let seed = config.delay_seed.unwrap_or_else(rand::random);
        let links = (0..).zip(&config.links).map(|(follower, delays)| {
            let OrderedLink { write, ack } = OrderedLink::new(delays, follower, seed, config.coherence);
            let (messages, queue) = mpsc::unbounded_channel();
            let (sent, responses) = mpsc::unbounded_channel();
            tokio::spawn(send_messages(queue, sent));
            tokio::spawn(receive_responses(responses, ack, epoch_us));
            Queue { write: Mutex::new(write), messages }
        });
        Self { replicator: Arc::clone(replicator), epoch_us, links: links.collect() }
    }

    /// Queues a message for its follower. Calls must be in version order.
    pub(super) fn send(&self, mut sending: Sending, key: Arc<str>, body: Arc<Replicate>) -> Message {
        let Queue { write, messages } = &self.links[usize::from(sending.follower)];
        let clock = self.replicator.clock;
        let now_us = clock.now_us();
        let mut direction = ignore_poison(write.lock());
        let departs_us = depart(&mut direction, self.epoch_us, now_us);
        drop(direction);
        sending.delay_us = elapsed_us(now_us, departs_us);
        let message = self.replicator.track(sending);
        let (ack_sender, receiver) = oneshot::channel();
        // This cannot fail, because the receiving task runs until the sender is dropped.
        let _ = messages.send(QueuedMessage { message: Arc::clone(&message), key, body, departs_us, ack_sender });
        let delivery = async move {
            let acked_us = receiver.await.unwrap_or_else(|_ended| Err(Closed.into()))?;
            clock.sleep_until_us(acked_us).await;
            Ok(())
        };
        Message::new(message, delivery.boxed())
    }
}

/// Returns the departure time of a message that enters at `now_us`. Both times are on the leader's clock.
fn depart(direction: &mut OrderedDirection, epoch_us: u64, now_us: u64) -> u64 {
    // Timestamps are far too small to overflow an `i64`.
    let at_us = now_us.cast_signed().saturating_sub(epoch_us.cast_signed());
    epoch_us.saturating_add_signed(direction.pass(at_us))
}

/// Sends each queued message at its departure time.
async fn send_messages(mut queue: mpsc::UnboundedReceiver<QueuedMessage>, sent: mpsc::UnboundedSender<SentMessage>) {
    let mut open = None;
    while let Some(QueuedMessage { message, key, body, departs_us, mut ack_sender }) = queue.recv().await {
        let (connection, response) = tokio::select! {
            biased;
            sent = send_when_due(&mut open, &message, &key, &body, departs_us) => sent,
            // The message was cancelled while queued.
            () = ack_sender.closed() => continue,
        };
        let sent_us = message.replicator.clock.now_us();
        message.record_sent(sent_us);
        // This cannot fail, because the receiving task outlives this task.
        let _ = sent.send(SentMessage { message, ack_sender, sent_us, connection, response });
    }
}

/// Sends a message at its departure time, reconnecting if the connection was closed.
async fn send_when_due(
    open: &mut Option<Arc<dyn Connection>>,
    message: &TrackedMessage,
    key: &str,
    body: &Replicate,
    departs_us: u64,
) -> (Arc<dyn Connection>, Answer) {
    let Replicator { clock, transport, .. } = &*message.replicator;
    clock.sleep_until_us(departs_us).await;
    loop {
        let connection = Arc::clone(open.get_or_insert_with(|| Arc::clone(transport).connect(message.follower)));
        match connection.send(key, body).await {
            Ok(response) => return (connection, response),
            Err(Closed) => *open = None,
        }
    }
}

/// Processes one follower's responses in request order.
async fn receive_responses(
    mut responses: mpsc::UnboundedReceiver<SentMessage>,
    mut ack: Option<OrderedDirection>,
    epoch_us: u64,
) {
    while let Some(SentMessage { message, ack_sender, sent_us, connection, response }) = responses.recv().await {
        let Replicator { clock, config, .. } = &*message.replicator;
        let waited = Duration::from_micros(clock.now_us().saturating_sub(sent_us));
        let limit = config.replication_timeout.saturating_sub(waited);
        let response = clock.timeout(limit, response).await.unwrap_or_else(|_elapsed| {
            connection.close();
            Err(Closed.into())
        });
        let result = response.map(|response| {
            let now_us = clock.now_us();
            let acked_us = ack.as_mut().map_or(now_us, |ack| depart(ack, epoch_us, now_us));
            message.record_response(response.started_us);
            message.ack_delayed(elapsed_us(now_us, acked_us));
            acked_us
        });
        // The message may have been cancelled.
        let _ = ack_sender.send(result);
    }
}

#[cfg(test)]
mod tests;
