//! Followers that store a write and show it later.
//!
//! A follower may acknowledge a write before readers see it there: it applies writes in the background, or its log shows
//! nothing behind a message that is still missing. A leader that waited for such a follower has kept its promise. So a write
//! that was not shown in time speaks against its leader only if the followers show what they have sooner than that.

use std::time::Duration;

use hashbrown::HashMap;

use super::write::{Arrival, WriteCopies};
use labctl_core::data::RunData;
use labctl_core::model::{Micros, NodeId, TimeSpan};

/// How much later than it received a write a follower may have shown it.
pub(super) struct ShownLater {
    /// At most so long. `None` if no follower ever showed a write.
    within: Option<TimeSpan>,
    /// Of a log, by follower, then by write: from when on the follower showed every message before this one. `None` if it never
    /// did, or the place of the message is not known.
    without_gap_us: Option<Vec<Vec<Option<Micros>>>>,
}

impl ShownLater {
    /// Of followers that were read. All run the same program: none takes longer to show what it has than it took, at best, from
    /// a client's write until a follower showed it, without the shortest delay of the link between. A quarter of it is added, since it
    /// does not always take the same time.
    pub(super) fn of(run: &RunData, writes: &[WriteCopies<'_>]) -> Self {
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

    /// How many followers may have had a write by then, whatever they showed.
    pub(super) fn may_have_reached(&self, index: usize, write: &WriteCopies<'_>, at_us: Micros) -> u32 {
        let may_have = |(follower, arrival): (usize, Arrival)| {
            let Some(within) = self.within else { return true };
            let whole_us = match &self.without_gap_us {
                Some(of) => of.get(follower).and_then(|of| *of.get(index)?),
                None => Some(at_us),
            };
            // What hides behind a gap until the end may have been there all the time.
            whole_us.is_none_or(|whole_us| arrival.earliest_us.is_some_and(|us| us <= whole_us.max(at_us) + within))
        };
        write.arrivals().enumerate().map(|arrival| u32::from(may_have(arrival))).sum()
    }
}

/// By the order of the leader's log.
fn without_gap_us(run: &RunData, writes: &[WriteCopies<'_>]) -> Vec<Vec<Option<Micros>>> {
    let by_value: HashMap<&str, usize> =
        writes.iter().enumerate().map(|(index, write)| (write.row.value.as_str(), index)).collect();
    let mut log: Vec<(&String, &String)> =
        run.settled.get(&NodeId::Leader).into_iter().flat_map(|dump| &dump.store).collect();
    log.sort_by_key(|(place, _)| (place.len(), *place));
    let of_follower = |follower: usize| {
        let mut whole_us = vec![None; writes.len()];
        let mut before_us = Some(Micros::MIN);
        for index in log.iter().filter_map(|(_, value)| by_value.get(value.as_str())) {
            whole_us[*index] = before_us;
            let shown_us = writes[*index].arrivals().nth(follower).and_then(|arrival| arrival.latest_us);
            before_us = before_us.zip(shown_us).map(|(a, b)| a.max(b));
        }
        whole_us
    };
    (0..run.manifest.config.followers.get() as usize).map(of_follower).collect()
}
