//! How far apart the writes to one key were, compared with the variation of the delays.

use hashbrown::HashMap;
use serde::Serialize;

use crate::consistency::send_order;
use labctl_core::data::RunData;
use labctl_core::model::{Key, Micros, NodeId, TimeSpan, Version};

/// The measurements that decide whether an older write can overtake a newer one.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Spacing {
    /// The number of writes that followed an earlier write to their key.
    pub rewrites: u64,
    /// The total time between consecutive writes to one key, in microseconds.
    pub total_gap_us: TimeSpan,
    /// The largest difference between two injected delays on one link, in microseconds. Zero without a trace.
    pub delay_spread_us: TimeSpan,
    /// The replication messages in the followers' traces.
    pub messages: u64,
    /// The messages that reached a follower after a newer write to their key.
    pub overtaken: u64,
}

impl Spacing {
    pub fn of(run: &RunData) -> Self {
        let mut spacing = Self { delay_spread_us: delay_spread(run), ..Self::default() };
        let mut periods: HashMap<Key, (Micros, Micros)> = HashMap::new();
        for write in &run.writes {
            let (sent_us, _) = send_order(write);
            let (first_us, last_us) = periods.entry(write.key).or_insert((sent_us, sent_us));
            *first_us = sent_us.min(*first_us);
            *last_us = sent_us.max(*last_us);
        }
        spacing.rewrites = (run.writes.len() - periods.len()) as u64;
        spacing.total_gap_us = periods.values().map(|(first_us, last_us)| last_us.since(*first_us)).sum();

        let mut newest: HashMap<(NodeId, Key), Version> = HashMap::new();
        for arrival in run.arrivals.iter().filter(|arrival| !arrival.catch_up) {
            let version = newest.entry((arrival.follower, arrival.key)).or_insert(arrival.version);
            spacing.messages += 1;
            spacing.overtaken += u64::from(arrival.version < *version);
            *version = arrival.version.max(*version);
        }
        spacing
    }

    /// Combines the measurements of several runs.
    pub fn total(runs: impl IntoIterator<Item = Self>) -> Self {
        let mut total = Self::default();
        for run in runs {
            total.rewrites += run.rewrites;
            total.total_gap_us += run.total_gap_us;
            total.delay_spread_us = total.delay_spread_us.max(run.delay_spread_us);
            total.messages += run.messages;
            total.overtaken += run.overtaken;
        }
        total
    }
}

fn delay_spread(run: &RunData) -> TimeSpan {
    let mut ranges: HashMap<NodeId, (TimeSpan, TimeSpan)> = HashMap::new();
    for message in run.replication.iter() {
        let (shortest, longest) = ranges.entry(message.follower).or_insert((message.delay_us, message.delay_us));
        *shortest = message.delay_us.min(*shortest);
        *longest = message.delay_us.max(*longest);
    }
    ranges.values().map(|(shortest, longest)| TimeSpan::new(longest.get() - shortest.get())).max().unwrap_or_default()
}
