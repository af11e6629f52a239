//! Counts the copies of the messages of a polled log.
//!
//! No message replaces another, so each is replayed as the only write to a key of its own, and their order does not matter.
//! A follower certainly has a message once a poll returns it. It may have it much earlier, hidden behind a gap.

use super::events::{Event, Tally, in_order};
use super::{Copies, Replay, Source};

impl Copies<'_> {
    /// Returns `None` unless the system is a log whose followers were polled.
    pub(crate) fn message_tally(&self) -> Option<Tally> {
        let Source::Reads(followers, visibility) = &self.source else { return None };
        if !self.run.manifest.capabilities().append_log {
            return None;
        }
        let mut events = Vec::new();
        for (follower, polled) in followers.iter().enumerate() {
            polled.uptime.add_events(follower, &mut events);
        }
        for (key, write) in self.writes.iter().enumerate() {
            for (follower, (polled, shown)) in followers.iter().zip(write.arrivals()).enumerate() {
                let Some(earliest_us) = visibility.earliest_us(key, write, follower, shown) else { continue };
                // A follower that restarts may have kept the message, or may receive it again.
                let restarts = polled.uptime.all.iter().skip(1).map(|incarnation| incarnation.from_us);
                for at_us in restarts.filter(|at_us| *at_us > earliest_us).chain([earliest_us]) {
                    events.push((at_us, Event::MayArrive { follower, key, place: 0, latest_us: at_us }));
                }
                events.extend(shown.latest_us.map(|at_us| (at_us, Event::Arrive { follower, key, place: 0 })));
            }
            events.extend(write.acknowledged_us().map(|at_us| (at_us, Event::Acknowledge { key, place: 0 })));
        }
        let messages =
            self.writes.iter().enumerate().map(|(index, write)| [(index, write.acknowledged_us().is_some())]);
        let mut replay = Replay::new(followers.len(), messages, false, self.run.manifest.last_ack_us());
        for (at_us, event) in in_order(events) {
            replay.apply(at_us, event);
        }
        Some(replay.finish())
    }
}
