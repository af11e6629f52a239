//! `[experiment.NAME.network]`: message delays, timeouts and ordering.

mod nodes;

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::delay;
use super::setting::{is_default, settings};
use crate::model::{
    CatchUp, Distribution, Followers, LinkDelays, LinkOrder, NodeId, ReplicationOrder, TimeSpan, Zones, ranged_number,
};

pub use nodes::FollowerNetwork;

settings! {
    /// Injected delays, timeouts, and the handling of writes that arrive out of order.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Network {
        /// Distribution of the replication delay from leader to follower. Replaces `min_delay_ms` and `max_delay_ms`.
        #[serde(flatten, with = "delay")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::network_delay"))]
        delay: Distribution = delay::lab_delay();
        /// Distribution of the acknowledgement delay from follower to leader.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::delay"))]
        ack_delay: Option<Distribution> = None;
        /// Overrides for individual followers.
        #[serde(default, skip_serializing_if = "is_default")]
        follower: BTreeMap<NodeId, FollowerNetwork> = BTreeMap::new();
        /// Whether a link delivers messages in order, like a TCP connection, or delays each one independently.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::link"))]
        link: Option<LinkOrder> = None, words_if_given "{} links";
        /// How long an ordered link keeps one delay before drawing the next.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::millis"))]
        coherence_ms: Option<Coherence> = None, words_if_given "a new delay every {} ms";
        /// Timeout for one replication message, including injected delays.
        replication_timeout_s: Timeout = Timeout::constant(2.0), words_if_changed "replication timeout {} s";
        /// Timeout for one client write.
        global_request_timeout_s: Timeout = Timeout::constant(5.0), words_if_changed "request timeout {} s";
        /// Whether a follower keeps the write that arrives last or the write with the highest version.
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::order"))]
        order: ReplicationOrder = ReplicationOrder::Arrival, words "{} order";
        /// Whether the leader sends a snapshot to a follower that has missed writes.
        #[serde(default, skip_serializing_if = "is_default")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::catch_up"))]
        catch_up: CatchUp = CatchUp::Off, words_if_changed "catch-up by {}";
        /// Groups of nodes that fail together, for limits and faults: `{ east = ["leader", "f1"], west = ["f2"] }`.
        #[serde(skip)]
        zones: Zones = Zones::default();
    }
}

ranged_number!(
    /// A timeout in seconds, from a millisecond to an hour.
    Timeout,
    "a timeout",
    "a number of seconds",
    0.001..=3_600.0
);
ranged_number!(
    /// How long an ordered link keeps one delay, in milliseconds, from a microsecond to an hour.
    Coherence,
    "a time",
    "a number of milliseconds",
    0.001..=3_600_000.0
);

impl Timeout {
    /// Creates a timeout from a constant number of seconds.
    ///
    /// # Panics
    /// When it is out of range.
    pub const fn constant(secs: f64) -> Self {
        assert!(Self::MIN.0 <= secs && secs <= Self::MAX.0);
        Self(secs)
    }

    pub fn duration(self) -> Duration {
        Duration::from_secs_f64(self.0)
    }

    pub fn span(self) -> TimeSpan {
        self.duration().into()
    }

    pub const fn secs(self) -> f64 {
        self.0
    }
}

impl Coherence {
    pub fn duration(self) -> Duration {
        Duration::from_secs_f64(self.0 / 1000.0)
    }
}

/// The tail probability that [`Network::longest_delay`] ignores.
const IGNORED_TAIL: f64 = 0.000_1;

impl Network {
    /// A practical upper bound on the round-trip time of any link, using the 99.99th percentile in each direction.
    pub fn longest_delay(&self, followers: u32) -> Duration {
        let longest_ms = self
            .links(followers)
            .iter()
            .map(|link| round_trip_quantile_ms(link, 1.0 - IGNORED_TAIL))
            .fold(0.0, f64::max);
        Duration::from_secs_f64(longest_ms / 1_000.0)
    }

    /// The sum of the median delays in both directions, by follower index.
    pub fn typical_round_trips_ms(&self, followers: u32) -> Vec<f64> {
        self.links(followers).iter().map(|link| round_trip_quantile_ms(link, 0.5)).collect()
    }

    /// The delays between the leader and each follower, by follower index.
    pub fn links(&self, followers: u32) -> Vec<LinkDelays> {
        (0..followers).map(|index| self.link(NodeId::Follower(index))).collect()
    }

    /// The delays of a follower without overrides.
    pub(crate) fn common_link(&self) -> LinkDelays {
        LinkDelays { write: self.delay.clone(), ack: self.ack_delay.clone() }
    }

    fn link(&self, follower: NodeId) -> LinkDelays {
        let common = self.common_link();
        let Some(overrides) = self.follower.get(&follower) else {
            return common;
        };
        LinkDelays {
            write: overrides.delay.clone().unwrap_or(common.write).plus(overrides.extra_ms),
            ack: overrides.ack_delay.clone().or(common.ack),
        }
    }

    /// The delay distribution shared by all followers, provided that acknowledgements are instant. Predictions from
    /// order statistics require both conditions.
    pub fn common_delay(&self, followers: u32) -> Option<Distribution> {
        let links = self.links(followers);
        let first = links.first()?;
        let is_common = links.iter().all(|link| link.write == first.write) && self.has_instant_acks(followers);
        is_common.then(|| first.write.clone())
    }

    /// Whether no acknowledgement is delayed.
    pub fn has_instant_acks(&self, followers: u32) -> bool {
        self.links(followers).iter().all(|link| is_instant(link.ack.as_ref()))
    }

    /// Whether every link has a constant delay.
    pub fn has_constant_delays(&self, followers: u32) -> bool {
        let is_constant = |delay: &Distribution| delay.as_constant_ms().is_some();
        let links = self.links(followers);
        links.iter().all(|link| is_constant(&link.write) && link.ack.as_ref().is_none_or(is_constant))
    }

    /// Whether any link has a delay in either direction.
    pub fn has_delays(&self, followers: u32) -> bool {
        self.links(followers).iter().any(|link| !is_instant(Some(&link.write)) || !is_instant(link.ack.as_ref()))
    }

    /// Describes all delays in one line, such as `0 to 1000 ms; f3: 1500 ms more`.
    pub fn delays_in_words(&self, followers: Followers) -> String {
        let common = self.has_common_delays(followers).then(|| self.common_delays_in_words());
        common.into_iter().chain(self.overrides_in_words()).collect::<Vec<_>>().join("; ")
    }

    /// Whether at least one follower uses the network-wide delays.
    pub fn has_common_delays(&self, followers: Followers) -> bool {
        let overrides_all = |overrides: &FollowerNetwork| {
            overrides.delay.is_some() && (self.ack_delay.is_none() || overrides.ack_delay.is_some())
        };
        let overrides = self.follower.values().filter(|overrides| overrides_all(overrides)).count();
        u32::try_from(overrides).is_ok_and(|overrides| overrides < followers.get())
    }

    /// Describes the network-wide delays.
    pub fn common_delays_in_words(&self) -> String {
        let write = self.delay.in_words();
        match &self.ack_delay {
            Some(ack) if *ack == self.delay => format!("{write} each way"),
            Some(ack) => format!("{write}, acknowledgements {}", ack.in_words()),
            None => write,
        }
    }

    /// Describes the per-follower overrides, such as `f3 and f4: 1500 ms more`.
    pub fn overrides_in_words(&self) -> Vec<String> {
        let mut groups: Vec<(&FollowerNetwork, Vec<String>)> = Vec::new();
        for (follower, overrides) in &self.follower {
            match groups.iter_mut().find(|(known, _)| *known == overrides) {
                Some((_, followers)) => followers.push(follower.to_string()),
                None => groups.push((overrides, vec![follower.to_string()])),
            }
        }
        groups
            .into_iter()
            .map(|(overrides, followers)| format!("{}: {}", followers.join(" and "), override_in_words(overrides)))
            .collect()
    }
}

/// The sum of the replication delay's quantile and the acknowledgement delay's quantile.
pub(super) fn round_trip_quantile_ms(link: &LinkDelays, share: f64) -> f64 {
    link.write.quantile_ms(share) + link.ack.as_ref().map_or(0.0, |ack| ack.quantile_ms(share))
}

fn is_instant(delay: Option<&Distribution>) -> bool {
    delay.is_none_or(|delay| delay.as_constant_ms() == Some(0.0))
}

fn override_in_words(overrides: &FollowerNetwork) -> String {
    let is_same = overrides.delay.is_some() && overrides.delay == overrides.ack_delay;
    let ack = overrides.ack_delay.as_ref().filter(|_| !is_same);
    let each_way = if is_same { " each way" } else { "" };
    let parts = [
        overrides.delay.as_ref().map(|delay| format!("{}{each_way}", delay.in_words())),
        (!overrides.extra_ms.is_zero()).then(|| format!("{} ms more", overrides.extra_ms)),
        ack.map(|ack| format!("acknowledgements {}", ack.in_words())),
    ];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    if parts.is_empty() { "no overrides".to_owned() } else { parts.join(", ") }
}

#[cfg(test)]
mod tests;
