//! Turns snapshots of `pg_stat_replication` into probes.
//!
//! The view repeats the last lag of a stalled standby, so the lags alone hide stalls. Each snapshot therefore counts as
//! one write: the WAL that the primary had flushed by then. That write is done in the first snapshot in which the standby
//! has reached it, and the times of the snapshots bound its latency. Snapshots without a time may be any interval
//! apart, so they give no upper bound.

use super::clients::{Client, Sample};
use crate::latency::quantile;
use crate::replica::Probe;

/// Without positions, a standby is behind once its lag has not changed for this many snapshots while another's has.
const MIN_FROZEN_SNAPSHOTS: u64 = 10;

/// How long a write represents the snapshots after it that have no write. They keep a stall from getting more than its
/// share of the time. Longer idleness is left out, because it would dilute the stalls.
const MAX_IDLE_MS: f64 = 1000.0;

/// How far a healthy standby's median lag may exceed its shortest lag. After a long stall, most lags can be as long as the
/// stall, and would otherwise hide it.
const MAX_LAG_SPREAD_MS: f64 = 2000.0;

/// A write that has waited this long when the capture ends is no longer in flight.
const MAX_IN_FLIGHT_MS: f64 = 2000.0;

/// The primary's side of a capture, with one entry per snapshot.
pub(super) struct Timeline {
    times_ms: Vec<f64>,
    /// The primary's position or, if it was not selected, the furthest position of any standby.
    written: Vec<u64>,
    /// Whether the query selected the primary's position and the time.
    pub(super) is_timed: bool,
}

impl Timeline {
    pub(super) fn new(clients: &[Client]) -> Self {
        let samples = || clients.iter().flat_map(|client| &client.samples);
        let is_timed = samples().all(|sample| sample.primary.is_some());
        let length = samples().map(|sample| sample.snapshot + 1).max().unwrap_or(0);
        let mut times_ms = vec![0.0_f64; length];
        let mut written = vec![0; length];
        for client in clients {
            let is_standby = client.exclusion().is_none();
            for sample in &client.samples {
                let index = sample.snapshot;
                match sample.primary {
                    Some(primary) if is_timed => {
                        (written[index], times_ms[index]) = (primary.position, primary.time_ms)
                    }
                    _ if !is_standby => {}
                    _ if sample.has_position => written[index] = written[index].max(sample.progress),
                    _ => written[index] = written[index].max(sample.progress.saturating_sub(MIN_FROZEN_SNAPSHOTS)),
                }
            }
        }
        for index in 1..length {
            written[index] = written[index].max(written[index - 1]);
            times_ms[index] = times_ms[index].max(times_ms[index - 1]);
        }
        Self { times_ms, written, is_timed }
    }

    pub(super) fn snapshots(&self) -> usize {
        self.written.len()
    }

    /// The standby's probes. The round of a probe is its snapshot.
    pub(super) fn probes(&self, client: &Client) -> Vec<Probe> {
        let standby = Standby::new(self, client);
        let mut probes = Vec::new();
        let mut last_write: Option<Probe> = None;
        // Both searches continue where they stopped, because the primary's position never falls.
        let (mut done, mut moved) = (0, 0);
        for round in 0..self.snapshots() {
            done = standby.first(done.max(round), |index| standby.has_reached(index, round));
            let probe = if !self.is_timed {
                moved = standby.first(moved.max(round + 1), |index| standby.has_moved[index]);
                Some(standby.untimed_probe(round, done, moved))
            } else if done == round && !self.has_new_write(round) {
                last_write.and_then(|write| standby.idle_probe(round, write))
            } else {
                standby.timed_probe(round, done)
            };
            if let Some(probe) = probe {
                let probe = Probe { round, ..probe };
                if !probe.is_repeat {
                    last_write = Some(probe);
                }
                probes.push(probe);
            }
        }
        probes
    }

    fn has_new_write(&self, snapshot: usize) -> bool {
        snapshot == 0 || self.written[snapshot] > self.written[snapshot - 1]
    }

    /// Whether a write that is never done is lost, and not only in flight. Snapshots without a time may be a millisecond
    /// apart, so only a wait for most of the capture shows it.
    fn is_overdue(&self, write: usize) -> bool {
        let last = self.snapshots() - 1;
        write < last && (2 * write < last || self.elapsed_ms(write, last) > MAX_IN_FLIGHT_MS)
    }

    fn elapsed_ms(&self, from: usize, to: usize) -> f64 {
        self.times_ms[to] - self.times_ms[from]
    }
}

/// One standby's side of a capture. An index past the last snapshot means "never".
struct Standby<'a> {
    timeline: &'a Timeline,
    /// `None` while the standby is disconnected.
    rows: Vec<Option<&'a Sample>>,
    /// Whether the standby has acknowledged WAL since its previous row.
    has_moved: Vec<bool>,
    typical_lag_ms: f64,
    /// Whether the writes that the standby lacks at the end are lost.
    has_stopped: bool,
}

impl<'a> Standby<'a> {
    fn new(timeline: &'a Timeline, client: &'a Client) -> Self {
        let mut rows = vec![None; timeline.snapshots()];
        let mut has_moved = vec![false; timeline.snapshots()];
        let mut lags_ms = Vec::new();
        let mut progress = 0;
        for sample in &client.samples {
            rows[sample.snapshot] = Some(sample);
            if sample.progress > progress {
                progress = sample.progress;
                has_moved[sample.snapshot] = true;
                lags_ms.extend(sample.lag_ms);
            }
        }
        let shortest_ms = lags_ms.iter().copied().reduce(f64::min).unwrap_or(0.0);
        let typical_lag_ms = quantile(lags_ms, 0.5).unwrap_or(0.0).min(shortest_ms + MAX_LAG_SPREAD_MS);
        let first_absence = client.samples.last().map_or(0, |sample| sample.snapshot + 1);
        let first_lacking = timeline.written.partition_point(|position| *position <= progress).min(first_absence);
        Self { timeline, rows, has_moved, typical_lag_ms, has_stopped: timeline.is_overdue(first_lacking) }
    }

    fn first(&self, from: usize, matches: impl Fn(usize) -> bool) -> usize {
        (from..self.rows.len()).find(|index| matches(*index)).unwrap_or(self.rows.len())
    }

    fn has_reached(&self, index: usize, write: usize) -> bool {
        self.rows[index].is_some_and(|row| row.progress >= self.timeline.written[write])
    }

    /// The lag in a snapshot, unless it is NULL or left over from an earlier snapshot.
    fn fresh_lag_ms(&self, index: usize) -> Option<f64> {
        if self.has_moved[index] { self.rows[index]?.lag_ms } else { None }
    }

    fn timed_probe(&self, write: usize, done: usize) -> Option<Probe> {
        if done == self.rows.len() {
            return self.unfinished_probe(write);
        }
        let upper_ms = match self.fresh_lag_ms(done) {
            Some(lag_ms) => lag_ms.max(self.timeline.elapsed_ms(write, done)),
            None => self.timeline.elapsed_ms(write.checked_sub(1)?, done),
        };
        let is_repeat = !self.timeline.has_new_write(write);
        Some(Probe { is_repeat, ..self.probe_until(write, done, upper_ms) })
    }

    /// A stall of any length fits between two snapshots, so a lag is only a lower bound. A write is lost if the standby
    /// neither reaches it nor makes any other progress.
    fn untimed_probe(&self, write: usize, done: usize, moved: usize) -> Probe {
        let never = self.rows.len();
        if self.has_stopped && done == never && moved == never && write + 2 < never {
            return Probe::unanswered(self.typical_lag_ms);
        }
        let lag_ms = self.fresh_lag_ms(write);
        Probe { is_repeat: lag_ms.is_none(), ..Probe::unknown(lag_ms) }
    }

    fn probe_until(&self, write: usize, done: usize, upper_ms: f64) -> Probe {
        let mut lower_ms = self.fresh_lag_ms(done).unwrap_or(0.0);
        if done > write {
            // The lag after a stall belongs to the stall's first write. A later write has waited less.
            lower_ms = lower_ms.min(self.timeline.elapsed_ms(write, done).max(self.typical_lag_ms));
            lower_ms = lower_ms.max(self.timeline.elapsed_ms(write, done - 1));
        }
        Probe { lower_ms, upper_ms, ..Probe::new(Some(lower_ms.max(self.typical_lag_ms).min(upper_ms))) }
    }

    fn idle_probe(&self, snapshot: usize, write: Probe) -> Option<Probe> {
        if self.timeline.elapsed_ms(write.round, snapshot) > MAX_IDLE_MS {
            return None;
        }
        // Repeating a slow write's time would lengthen a stall that has ended.
        let lower_ms = write.lower_ms.min(self.typical_lag_ms);
        Some(Probe { ms: Some(lower_ms), lower_ms, is_repeat: true, ..write })
    }

    /// A write that is not known to be done when the capture ends.
    fn unfinished_probe(&self, write: usize) -> Option<Probe> {
        let last = self.rows.len() - 1;
        let waited_ms = self.timeline.elapsed_ms(write, last);
        if write + 1 >= last || waited_ms <= 2.0 * self.typical_lag_ms {
            // The last writes are in flight on any standby, so nothing contradicts the reported lag.
            return self.fresh_lag_ms(write).map(|lag_ms| Probe::new(Some(lag_ms)));
        }
        Some(if self.has_stopped { Probe::unanswered(waited_ms) } else { Probe::unknown(Some(waited_ms)) })
    }
}
