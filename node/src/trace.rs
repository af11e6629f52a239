//! A bounded in-memory log of replication events.
//!
//! Records refer to keys by their index in the [store](crate::store), so 100,000 records need only about 5 MB.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard};

use crate::store::KeyId;
use crate::wire::Outcome;
use labctl_network::clock::elapsed_us;
use labctl_network::delay::Delays;
use labctl_network::poison::ignore_poison;

/// The sequence number of a record. Updates to a record that has been evicted are ignored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Seq(u64);

/// The leader's record of replicating one write to one follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sending {
    /// The client's write ID.
    pub write: u64,
    /// The version assigned by the leader.
    pub version: u64,
    /// The key.
    pub key: KeyId,
    sent_us: u64,
    acked_after_us: u32,
    /// The delay drawn for the write in microseconds.
    pub delay_us: u32,
    /// The delay drawn for its acknowledgement in microseconds.
    pub ack_delay_us: u32,
    /// Index of the follower, from 0.
    pub follower: u16,
    /// The current status of the replication.
    pub outcome: Outcome,
}

/// The sentinel timestamp of a request that has not been sent.
const NOT_SENT: u64 = u64::MAX;

impl Sending {
    /// Creates a pending record.
    pub fn new(write: u64, version: u64, key: KeyId, follower: u16, delays: Delays) -> Self {
        Self {
            write,
            version,
            key,
            follower,
            delay_us: delays.write_us,
            ack_delay_us: delays.ack_us,
            sent_us: NOT_SENT,
            acked_after_us: 0,
            outcome: Outcome::Pending,
        }
    }

    /// The time at which the request was sent.
    pub fn sent_us(&self) -> Option<u64> {
        (self.sent_us != NOT_SENT).then_some(self.sent_us)
    }

    /// The time at which the acknowledgement arrived.
    pub fn acked_us(&self) -> Option<u64> {
        (self.outcome == Outcome::Acked).then(|| self.sent_us.saturating_add(u64::from(self.acked_after_us)))
    }
}

/// A follower's record of one received write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Arrived {
    /// The version assigned by the leader.
    pub version: u64,
    /// The key.
    pub key: KeyId,
    /// Whether the write was applied.
    pub applied: bool,
    /// Whether the write was part of a catch-up pass.
    pub catch_up: bool,
    /// The arrival time on the follower's clock.
    pub at_us: u64,
}

/// A thread-safe trace with a fixed capacity.
#[derive(Debug)]
pub struct Trace<R> {
    ring: Mutex<Ring<R>>,
}

impl<R: Copy> Trace<R> {
    /// A trace that keeps the last `capacity` records.
    pub fn new(capacity: usize) -> Self {
        Self { ring: Mutex::new(Ring { segments: VecDeque::new(), first: 0, next: 0, capacity: capacity as u64 }) }
    }

    /// Appends a record, evicting the oldest record if the trace is full.
    pub fn push(&self, record: R) -> Seq {
        Seq(self.lock().push(record))
    }

    /// Returns the sequence numbers of the oldest retained record and of the next record. Numbering starts at 0, so the
    /// first value is also the number of evicted records.
    pub fn bounds(&self) -> (u64, u64) {
        let ring = self.lock();
        (ring.first, ring.next)
    }

    /// Returns the first sequence number read and up to `limit` records in `from..end`. If record `from` has been
    /// evicted, reading starts at the oldest retained record.
    pub fn read(&self, from: u64, end: u64, limit: usize) -> (u64, Vec<R>) {
        let ring = self.lock();
        let from = from.max(ring.first);
        let end = end.min(ring.next).min(from.saturating_add(limit as u64));
        (from, (from..end).filter_map(|number| ring.get(number).copied()).collect())
    }

    fn lock(&self) -> MutexGuard<'_, Ring<R>> {
        ignore_poison(self.ring.lock())
    }
}

impl Trace<Sending> {
    /// Records the time at which the request was sent.
    pub fn sent(&self, seq: Seq, now_us: u64) {
        self.update(seq, |record| record.sent_us = now_us);
    }

    /// Records the acknowledgement delay on an ordered link.
    pub fn ack_delayed(&self, seq: Seq, delay_us: u32) {
        self.update(seq, |record| record.ack_delay_us = delay_us);
    }

    /// Records the outcome of a replication.
    pub fn ended(&self, seq: Seq, outcome: Outcome, now_us: u64) {
        self.update(seq, |record| {
            record.outcome = outcome;
            record.acked_after_us = elapsed_us(record.sent_us, now_us);
        });
    }

    /// Returns the sequence number of the first pending record at or after `from`, or the end of the trace if there is
    /// none.
    pub fn first_pending(&self, from: u64) -> u64 {
        let ring = self.lock();
        let mut numbers = from.max(ring.first)..ring.next;
        numbers
            .find(|number| ring.get(*number).is_some_and(|record| record.outcome == Outcome::Pending))
            .unwrap_or(ring.next)
    }

    fn update(&self, seq: Seq, update: impl FnOnce(&mut Sending)) {
        if let Some(record) = self.lock().get_mut(seq.0) {
            update(record);
        }
    }
}

const SEGMENT_ITEMS: u64 = 1_024;

/// A ring buffer whose items are addressed by sequence number, starting at 0.
///
/// Items are stored in fixed-size segments, so the buffer grows without copying and frees memory as items are evicted.
/// Only the first and last segments can be partly unused.
#[derive(Debug)]
struct Ring<T> {
    segments: VecDeque<Vec<T>>,
    /// The sequence number of the oldest retained item.
    first: u64,
    /// The sequence number of the next item.
    next: u64,
    capacity: u64,
}

impl<T: Copy> Ring<T> {
    /// Appends an item and returns its sequence number. Evicts the oldest item if the buffer is full.
    fn push(&mut self, item: T) -> u64 {
        let number = self.next;
        if number.is_multiple_of(SEGMENT_ITEMS) {
            self.segments.push_back(Vec::with_capacity(SEGMENT_ITEMS as usize));
        }
        if let Some(segment) = self.segments.back_mut() {
            segment.push(item);
        }
        self.next += 1;
        if self.next - self.first > self.capacity {
            self.first += 1;
            if self.first.is_multiple_of(SEGMENT_ITEMS) {
                self.segments.pop_front();
            }
        }
        number
    }

    /// Returns the item, unless it has been evicted.
    fn get(&self, number: u64) -> Option<&T> {
        let (segment, offset) = self.locate(number)?;
        self.segments.get(segment)?.get(offset)
    }

    fn get_mut(&mut self, number: u64) -> Option<&mut T> {
        let (segment, offset) = self.locate(number)?;
        self.segments.get_mut(segment)?.get_mut(offset)
    }

    fn locate(&self, number: u64) -> Option<(usize, usize)> {
        (self.first..self.next).contains(&number).then(|| {
            let segment = number / SEGMENT_ITEMS - self.first / SEGMENT_ITEMS;
            (segment as usize, (number % SEGMENT_ITEMS) as usize)
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::store::Store;

    fn sending() -> Sending {
        let key = Store::default().write("k", "v", |id, _| id);
        Sending::new(7, 1, key, 4, Delays { write_us: 3_000, ack_us: 0 })
    }

    #[test]
    fn a_record_is_small() {
        assert!(size_of::<Sending>() <= 48);
        assert!(size_of::<Arrived>() <= 24);
    }

    #[test]
    fn a_replication_goes_from_pending_to_acked() {
        let trace = Trace::new(10);
        let seq = trace.push(sending());
        let read = |trace: &Trace<Sending>| trace.read(0, u64::MAX, 1).1[0];
        assert_eq!(read(&trace).outcome, Outcome::Pending);
        assert_eq!(read(&trace).sent_us(), None);
        assert_eq!(read(&trace).acked_us(), None);
        trace.sent(seq, 3_000);
        assert_eq!(read(&trace).sent_us(), Some(3_000));
        assert_eq!(read(&trace).acked_us(), None);
        trace.ended(seq, Outcome::Acked, 3_400);
        assert_eq!(read(&trace).acked_us(), Some(3_400));
        assert_eq!(read(&trace).outcome, Outcome::Acked);
    }

    #[test]
    fn a_timeout_before_sending_leaves_no_timestamps() {
        let trace = Trace::new(10);
        let seq = trace.push(sending());
        trace.ended(seq, Outcome::Timeout, 2_000_000);
        let record = trace.read(0, u64::MAX, 1).1[0];
        assert_eq!((record.sent_us(), record.acked_us()), (None, None));
    }

    #[test]
    fn updating_an_evicted_record_has_no_effect() {
        let trace = Trace::new(1);
        let old = trace.push(sending());
        trace.push(sending());
        trace.ended(old, Outcome::Failed, 1);
        let (first, records) = trace.read(0, u64::MAX, 9);
        assert_eq!((first, records.len()), (1, 1));
        assert_eq!(records.first().unwrap().outcome, Outcome::Pending);
        assert_eq!(trace.bounds(), (1, 2));
    }

    proptest! {
        #[test]
        fn retains_the_newest_items_with_their_sequence_numbers(
            capacity in 0_usize..3_000, pushes in 0_u64..9_000, from in 0_u64..9_500, limit in 0_usize..2_000,
        ) {
            let trace = Trace::new(capacity);
            for number in 0..pushes {
                prop_assert_eq!(trace.push(number), Seq(number));
            }
            let first = pushes.saturating_sub(capacity as u64);
            prop_assert_eq!(trace.bounds(), (first, pushes));
            let expected: Vec<u64> = (from.max(first)..pushes).take(limit).collect();
            prop_assert_eq!(trace.read(from, u64::MAX, limit), (from.max(first), expected));
            let mut ring = trace.lock();
            prop_assert_eq!(ring.get_mut(from).copied(), (first..pushes).contains(&from).then_some(from));
            prop_assert!(ring.segments.len() as u64 <= capacity as u64 / SEGMENT_ITEMS + 2);
        }
    }

    #[test]
    fn the_first_pending_record_is_found() {
        let trace = Trace::new(100);
        for number in 0..150 {
            let seq = trace.push(sending());
            if number % 10 != 3 {
                trace.ended(seq, Outcome::Failed, 1);
            }
        }
        assert_eq!([0, 60, 70, 149].map(|from| trace.first_pending(from)), [53, 63, 73, 150]);
    }

    #[test]
    fn a_read_stops_before_its_end() {
        let trace = Trace::new(100);
        for number in 0..50_u64 {
            trace.push(number);
        }
        assert_eq!(trace.read(10, 12, 100), (10, vec![10, 11]));
    }
}
