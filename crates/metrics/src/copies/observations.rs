//! Bounds arrival times by polling one key on one follower.
//!
//! A poll returns the value held at some instant between its request and its response. Each write arrives once, so the
//! value cannot have changed between two polls that agree. A change happened after the last request that returned the
//! old value and before the first response with the new value. Any other write that arrived in this gap was overwritten
//! without being observed.

use hashbrown::HashMap;

use super::traced_follower::Death;
use super::write::Arrival;
use labctl_core::model::{Capabilities, Micros};

/// The value returned by a poll.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Content {
    /// No value.
    Nothing,
    /// The value of the write with this index.
    Write(usize),
    /// A value that this run did not write.
    Unknown,
}

/// One poll.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Observation {
    pub(super) asked_us: Micros,
    pub(super) answered_us: Micros,
    pub(super) content: Content,
}

/// Which of the received writes a read returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum ReadSemantics {
    /// The last write to arrive, which hides earlier arrivals.
    #[default]
    Last,
    /// The newest write in an ordered log, which implies that all older writes have arrived.
    NewestOfLog,
    /// All writes, because the state is a list of messages.
    All,
}

impl ReadSemantics {
    pub(super) const fn new(capabilities: &Capabilities) -> Self {
        match capabilities {
            Capabilities { append_log: true, .. } => Self::All,
            Capabilities { ordered_log: true, .. } => Self::NewestOfLog,
            _ => Self::Last,
        }
    }
}

/// Consecutive polls that returned the same content from one incarnation of a follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ObservedPeriod {
    pub(super) content: Content,
    /// The response time of the first poll. The follower held the content by this time.
    pub(super) shown_us: Micros,
    /// The request time of the first poll.
    asked_us: Micros,
    /// The request time of the last poll. The content was unchanged until at least this time.
    pub(super) last_asked_us: Micros,
    /// The number of earlier crashes.
    pub(super) incarnation: usize,
    /// Whether the poll overlapped a crash, so that the content may have been lost before the response arrived.
    pub(super) is_dying: bool,
}

/// The sequential, non-overlapping polls of one key on one follower.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Observations {
    /// The observed periods, in chronological order.
    pub(super) periods: Vec<ObservedPeriod>,
    /// The first period in which each write was observed, by write index.
    first: HashMap<usize, usize>,
    /// For each period, the highest one-based position observed so far. Set by [`Observations::rank`].
    newest: Vec<usize>,
    /// Set by [`Observations::rank`].
    pub(super) semantics: ReadSemantics,
    /// The request time of every poll, in ascending order.
    asked_us: Vec<Micros>,
}

/// A write whose arrival time is to be determined.
#[derive(Debug, Clone, Copy)]
pub(super) struct TargetWrite {
    /// The write's index.
    pub(super) write: usize,
    /// The write's one-based position among the writes to its key, or 0 if unknown.
    pub(super) place: usize,
    /// When its client sent it.
    pub(super) started_us: Micros,
}

impl Observations {
    /// Records the next poll. `deaths` lists the follower's crashes.
    pub(super) fn push(&mut self, poll: Observation, deaths: &[Death]) {
        let Observation { asked_us, answered_us, content } = poll;
        self.asked_us.push(asked_us);
        let incarnation = deaths.iter().filter(|(_, gone_us)| *gone_us < asked_us).count();
        let is_dying = deaths.iter().any(|(from_us, gone_us)| *from_us <= answered_us && *gone_us >= asked_us);
        if let Some(last) = self.periods.last_mut()
            && (last.content, last.incarnation, last.is_dying) == (content, incarnation, is_dying)
        {
            last.last_asked_us = asked_us;
            return;
        }
        if let Content::Write(write) = content {
            self.first.entry(write).or_insert(self.periods.len());
        }
        let (shown_us, last_asked_us) = (answered_us, asked_us);
        self.periods.push(ObservedPeriod { content, shown_us, asked_us, last_asked_us, incarnation, is_dying });
    }

    /// Sets the read semantics and the write order. `place` returns a write's one-based position, or 0 if unknown.
    pub(super) fn rank(&mut self, place: impl Fn(usize) -> usize, semantics: ReadSemantics) {
        self.semantics = semantics;
        let mut newest = 0;
        let shown = self.periods.iter().map(|period| {
            if let Content::Write(write) = period.content {
                newest = newest.max(place(write));
            }
            newest
        });
        self.newest = shown.collect();
    }

    /// The first period in which a write was observed.
    pub(super) fn period_of(&self, write: usize) -> Option<usize> {
        self.first.get(&write).copied()
    }

    /// The first period with a write at this position or later.
    fn period_of_newer(&self, place: usize) -> Option<usize> {
        let period = self.newest.partition_point(|newest| *newest < place);
        (place > 0 && period < self.newest.len()).then_some(period)
    }

    /// Whether the write was never observed and may have been overwritten by a newer write that was.
    pub(super) fn is_hidden(&self, target: TargetWrite) -> bool {
        self.semantics == ReadSemantics::Last
            && self.period_of(target.write).is_none()
            && self.period_of_newer(target.place).is_some()
    }

    /// The period that first proves that a write had arrived.
    fn proof_of(&self, target: TargetWrite) -> Option<usize> {
        let newer = self.period_of_newer(target.place).filter(|_| self.semantics == ReadSemantics::NewestOfLog);
        self.period_of(target.write).into_iter().chain(newer).min()
    }

    /// The request time of the last poll, or [`Micros::MIN`] if there was none.
    pub(super) fn last_asked_us(&self) -> Micros {
        self.asked_us.last().copied().unwrap_or(Micros::MIN)
    }

    /// Bounds a write's first arrival. `settled_us` is the time at which replication finished, if known.
    pub(super) fn arrival(&self, target: TargetWrite, deaths: &[Death], settled_us: Option<Micros>) -> Arrival {
        let proof = self.proof_of(target);
        let latest_us = proof.map(|period| self.periods[period].shown_us.max(target.started_us));
        let gap_us = match proof.filter(|period| self.periods[*period].content == Content::Write(target.write)) {
            Some(period) => Some(self.gap_before(period)),
            None => self.first_gap(target.started_us, settled_us),
        };
        // A write observed after a crash may also have arrived, unobserved, before the crash.
        let died = deaths.iter().filter(|(from_us, gone_us)| {
            *gone_us > target.started_us && latest_us.is_none_or(|latest_us| *from_us < latest_us)
        });
        let died_us = died.map(|(from_us, _)| self.asked_before(*from_us)).min();
        let earliest_us = gap_us.into_iter().chain(died_us).min().map(|at_us| at_us.max(target.started_us));
        Arrival { earliest_us: earliest_us.or(latest_us), latest_us }
    }

    /// The earliest time at which a period's content can have arrived.
    pub(super) fn gap_before(&self, period: usize) -> Micros {
        let asked_us = self.periods[period].asked_us;
        // One poll of a list can return several messages, whose periods then share a request time.
        let before = self.periods[..period].iter().rfind(|before| before.last_asked_us < asked_us);
        before.map_or(Micros::MIN, |before| before.last_asked_us)
    }

    /// The earliest time at which a write sent at `started_us` could have arrived unobserved, or `None` if that is
    /// impossible.
    fn first_gap(&self, started_us: Micros, settled_us: Option<Micros>) -> Option<Micros> {
        let next = self.periods.partition_point(|period| period.shown_us < started_us);
        // A poll that finds no value proves that no write has arrived.
        let mut later = (next..self.periods.len()).filter(|period| self.periods[*period].content != Content::Nothing);
        if let Some(period) = later.next().filter(|_| self.semantics != ReadSemantics::All) {
            return Some(self.gap_before(period));
        }
        let last_us = self.last_asked_us();
        settled_us.is_none_or(|settled_us| last_us < settled_us).then_some(last_us)
    }

    /// The request time of the last poll before `at_us`.
    fn asked_before(&self, at_us: Micros) -> Micros {
        let count = self.asked_us.partition_point(|asked_us| *asked_us < at_us);
        self.asked_us[..count].last().copied().unwrap_or(Micros::MIN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: TargetWrite = TargetWrite { write: 1, place: 0, started_us: Micros::ZERO };

    /// Builds polls from (request time, response time, write). Write 0 means no value.
    fn polls(answers: &[(i64, i64, usize)]) -> Observations {
        let mut polls = Observations::default();
        for (asked, answered, write) in answers {
            let content = if *write == 0 { Content::Nothing } else { Content::Write(*write) };
            polls
                .push(Observation { asked_us: Micros::new(*asked), answered_us: Micros::new(*answered), content }, &[]);
        }
        polls
    }

    fn bounds(arrival: Arrival) -> (Option<i64>, Option<i64>) {
        (arrival.earliest_us.map(Micros::get), arrival.latest_us.map(Micros::get))
    }

    fn arrival(polls: &Observations, target: TargetWrite) -> (Option<i64>, Option<i64>) {
        bounds(polls.arrival(target, &[], Some(Micros::new(1_000))))
    }

    #[test]
    fn arrival_is_bounded_by_the_surrounding_polls() {
        let polls = polls(&[(10, 12, 0), (20, 22, 0), (30, 32, 1), (40, 42, 1), (1_000, 1_001, 1)]);
        assert_eq!(arrival(&polls, START), (Some(20), Some(32)));
        // A write cannot arrive before it is sent.
        assert_eq!(arrival(&polls, TargetWrite { started_us: Micros::new(25), ..START }), (Some(25), Some(32)));
    }

    #[test]
    fn the_send_time_bounds_a_write_seen_by_the_first_poll() {
        assert_eq!(arrival(&polls(&[(50, 60, 1)]), START), (Some(0), Some(60)));
    }

    #[test]
    fn a_slow_poll_widens_the_interval() {
        let polls = polls(&[(10, 12, 0), (20, 900, 1), (910, 911, 1)]);
        assert_eq!(arrival(&polls, START), (Some(10), Some(900)));
    }

    #[test]
    fn an_unobserved_write_may_have_arrived_during_any_change() {
        let seen = polls(&[(10, 11, 0), (20, 21, 2), (30, 31, 2), (40, 41, 3), (1_000, 1_001, 3)]);
        assert_eq!(arrival(&seen, START), (Some(10), None));
        assert_eq!(arrival(&seen, TargetWrite { started_us: Micros::new(35), ..START }), (Some(35), None));
        // The value does not change after time 50, and the last poll follows the end of replication.
        assert_eq!(arrival(&seen, TargetWrite { started_us: Micros::new(50), ..START }), (None, None));
        let open = polls(&[(10, 11, 0), (20, 21, 2)]);
        assert_eq!(arrival(&open, TargetWrite { started_us: Micros::new(50), ..START }), (Some(50), None));
    }

    #[test]
    fn a_newer_write_implies_older_arrivals_only_in_a_log() {
        let mut seen = polls(&[(10, 11, 0), (20, 21, 2), (1_000, 1_001, 2)]);
        let target = TargetWrite { place: 1, ..START };
        seen.rank(|write| write, ReadSemantics::Last);
        assert_eq!((arrival(&seen, target), seen.is_hidden(target)), ((Some(10), None), true));
        seen.rank(|write| write, ReadSemantics::NewestOfLog);
        assert_eq!((arrival(&seen, target), seen.is_hidden(target)), ((Some(10), Some(21)), false));
        let newer = TargetWrite { write: 3, place: 3, ..target };
        assert_eq!((arrival(&seen, newer), seen.is_hidden(newer)), ((Some(10), None), false));
    }

    #[test]
    fn a_list_shows_every_message_and_hides_none() {
        // Messages 2 and 3 arrive between two polls. Message 1 never arrives.
        let mut seen = polls(&[(10, 11, 0), (20, 21, 2), (20, 21, 3), (30, 31, 3), (40, 41, 4), (1_000, 1_001, 4)]);
        seen.rank(|write| write, ReadSemantics::All);
        let target = |write| TargetWrite { write, place: write, ..START };
        assert_eq!(
            [2, 3, 4].map(|write| arrival(&seen, target(write))),
            [(Some(10), Some(21)), (Some(10), Some(21)), (Some(30), Some(41))]
        );
        assert_eq!((arrival(&seen, target(1)), seen.is_hidden(target(1))), ((None, None), false));
    }

    #[test]
    fn a_write_may_have_arrived_unobserved_before_a_crash() {
        let seen = polls(&[(10, 11, 0), (20, 21, 0), (80, 81, 0), (90, 91, 1), (1_000, 1_001, 1)]);
        let with = |deaths: &[(i64, i64)], started: i64| {
            let deaths: Vec<Death> = deaths.iter().map(|(a, b)| (Micros::new(*a), Micros::new(*b))).collect();
            let target = TargetWrite { started_us: Micros::new(started), ..START };
            bounds(seen.arrival(target, &deaths, Some(Micros::new(1_000))))
        };
        assert_eq!(with(&[(30, 35)], 0), (Some(20), Some(91)));
        assert_eq!(with(&[(30, 35)], 50), (Some(80), Some(91)));
        assert_eq!(with(&[(95, 99)], 0), (Some(80), Some(91)));
    }
}
