//! Allows for a delay between a write's arrival at a follower and its visibility to reads.
//!
//! A follower may acknowledge a write before exposing it, because it applies writes in the background or has a gap in
//! its log. The leader has still honoured its quorum. Late visibility therefore counts as a violation only if it
//! exceeds the delay that followers could plausibly add.

use std::time::Duration;

use hashbrown::HashMap;

use super::write::{Arrival, WriteCopies};
use labctl_core::data::RunData;
use labctl_core::model::{Micros, NodeId, TimeSpan};

/// An upper bound on the time between a write's arrival and its visibility.
pub(super) struct VisibilityDelay {
    /// The maximum delay. `None` if no write was ever observed on a follower.
    within: Option<TimeSpan>,
    /// For a log, the time by which all earlier messages were visible, indexed by follower and write. An entry is
    /// `None` if that never happened or the message's position is unknown.
    without_gap_us: Option<Vec<Vec<Option<Micros>>>>,
}

impl VisibilityDelay {
    /// Estimates the delay from polling results. All followers run the same program, so it is at most the shortest
    /// observed time from write to visibility, minus the minimum link delay. A 25% margin allows for variation.
    pub(super) fn new(run: &RunData, writes: &[WriteCopies<'_>]) -> Self {
        let links = run.manifest.config.network.links(run.manifest.config.followers.get());
        let link_us = links.iter().map(|link| Duration::from_secs_f64(link.write.quantile_ms(0.0) / 1_000.0));
        let link_us: Vec<TimeSpan> = link_us.map(TimeSpan::from).collect();
        let shown_after = |write: &WriteCopies<'_>| {
            let after = |(arrival, link_us): (Arrival, &TimeSpan)| {
                Some(arrival.latest_us?.since(write.row.start_us).saturating_sub(*link_us))
            };
            write.arrivals().zip(&link_us).filter_map(after).min()
        };
        let soonest = writes.iter().filter_map(shown_after).min();
        Self {
            within: soonest.map(|soonest| TimeSpan::from(soonest.to_duration() * 5 / 4)),
            without_gap_us: run.manifest.capabilities().append_log.then(|| without_gap_us(run, writes)),
        }
    }

    /// The maximum number of followers that could have received a write by `at_us`, whether or not it was visible.
    pub(super) fn may_have_reached(&self, index: usize, write: &WriteCopies<'_>, at_us: Micros) -> u32 {
        let may_have = |(follower, arrival): (usize, Arrival)| self.may_have_arrived(index, follower, arrival, at_us);
        write.arrivals().enumerate().map(|arrival| u32::from(may_have(arrival))).sum()
    }

    /// The earliest time at which a follower can have received a write that became visible at `shown`. `None` if it never did.
    pub(super) fn earliest_us(
        &self,
        index: usize,
        write: &WriteCopies<'_>,
        follower: usize,
        shown: Arrival,
    ) -> Option<Micros> {
        let sent_us = write.row.start_us;
        if self.may_have_arrived(index, follower, shown, sent_us) { Some(sent_us) } else { shown.earliest_us }
    }

    fn may_have_arrived(&self, index: usize, follower: usize, shown: Arrival, at_us: Micros) -> bool {
        let Some(within) = self.within else { return true };
        let contiguous_us = match &self.without_gap_us {
            Some(times) => times.get(follower).and_then(|times| *times.get(index)?),
            None => Some(at_us),
        };
        // A message behind a gap that never closes may have arrived at any time.
        contiguous_us
            .is_none_or(|contiguous_us| shown.earliest_us.is_some_and(|us| us <= contiguous_us.max(at_us) + within))
    }
}

/// Computes when each message's predecessors in the leader's log were all visible.
fn without_gap_us(run: &RunData, writes: &[WriteCopies<'_>]) -> Vec<Vec<Option<Micros>>> {
    let by_value: HashMap<&str, usize> =
        writes.iter().enumerate().map(|(index, write)| (write.row.value.as_str(), index)).collect();
    let mut log: Vec<_> = run.settled.get(&NodeId::Leader).into_iter().flat_map(|dump| &dump.store).collect();
    log.sort_by_key(|(place, _)| (place.len(), *place));
    let for_follower = |follower: usize| {
        let mut contiguous_us = vec![None; writes.len()];
        let mut before_us = Some(Micros::MIN);
        for index in log.iter().filter_map(|(_, value)| by_value.get(value.as_str())) {
            contiguous_us[*index] = before_us;
            let shown_us = writes[*index].arrivals().nth(follower).and_then(|arrival| arrival.latest_us);
            before_us = before_us.zip(shown_us).map(|(a, b)| a.max(b));
        }
        contiguous_us
    };
    (0..run.manifest.config.followers.get() as usize).map(for_follower).collect()
}
