//! `[experiment.NAME.network]`: how long messages take, and what happens to late ones.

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
    /// Injected delays, time limits, and what followers do with late writes.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Network {
        /// Delay of a write on its way to a follower.
        #[serde(flatten, with = "delay")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::network_delay"))]
        delay: Distribution = delay::lab_delay();
        /// Delay of an acknowledgement on its way back. `None`: it takes no time.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::delay"))]
        ack_delay: Option<Distribution> = None;
        /// What differs for single followers.
        #[serde(default, skip_serializing_if = "is_default")]
        follower: BTreeMap<NodeId, FollowerNetwork> = BTreeMap::new();
        /// Whether a link keeps copies in order, as one connection does. `None`: as the system has it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::link"))]
        link: Option<LinkOrder> = None, words_if_given "{} links";
        /// How long an ordered link's delay stays as it is. `None`: a tenth of the delay's 99th
        /// percentile, at least 1 ms.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::millis"))]
        coherence_ms: Option<Coherence> = None, words_if_given "a new delay every {} ms";
        /// Time limit of one replication, injected delays included.
        replication_timeout_s: Timeout = Timeout::constant(2.0), words_if_changed "replication timeout {} s";
        /// Time limit of one client write.
        global_request_timeout_s: Timeout = Timeout::constant(5.0), words_if_changed "request timeout {} s";
        /// Which of two writes to a key a follower keeps.
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::order"))]
        order: ReplicationOrder = ReplicationOrder::Arrival, words "{} order";
        /// What the leader does for a follower that lacks writes.
        #[serde(default, skip_serializing_if = "is_default")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::catch_up"))]
        catch_up: CatchUp = CatchUp::Off, words_if_changed "catch-up by {}";
        /// Which nodes fail together: { east = ["leader", "f1"], west = ["f2"] }. Limits and faults name them.
        #[serde(skip)]
        zones: Zones = Zones::default();
    }
}

ranged_number!(
    /// A time limit in seconds, from a millisecond to an hour.
    Timeout, "a time limit", "a number of seconds", 0.001..=3_600.0
);
ranged_number!(
    /// For how many milliseconds an ordered link has one delay: from a microsecond to an hour.
    Coherence, "a time", "a number of milliseconds", 0.001..=3_600_000.0
);

impl Timeout {
    /// The limit with this number of seconds, for constants in the code.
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

/// The chance that a message takes longer than what is called a link's longest delay.
const LONGER: f64 = 0.000_1;

impl Network {
    /// The longest that a message of any link takes, nearly always.
    pub fn longest_delay(&self, followers: u32) -> Duration {
        let longest_ms = self.links(followers).iter().map(|link| both_ways_ms(link, 1.0 - LONGER)).fold(0.0, f64::max);
        Duration::from_secs_f64(longest_ms / 1_000.0)
    }

    /// The delays between the leader and each follower, by follower index.
    pub fn links(&self, followers: u32) -> Vec<LinkDelays> {
        (0..followers).map(|index| self.link(NodeId::Follower(index))).collect()
    }

    /// The delays of a follower without settings of its own.
    pub fn common_link(&self) -> LinkDelays {
        LinkDelays { write: self.delay.clone(), ack: self.ack_delay.clone() }
    }

    fn link(&self, follower: NodeId) -> LinkDelays {
        let common = self.common_link();
        let Some(own) = self.follower.get(&follower) else {
            return common;
        };
        LinkDelays {
            write: own.delay.clone().unwrap_or(common.write).plus(own.extra_ms),
            ack: own.ack_delay.clone().or(common.ack),
        }
    }

    /// The distribution of every write's delay, if all followers have the same one and their
    /// acknowledgements take no time. Order statistics need both.
    pub fn common_delay(&self, followers: u32) -> Option<Distribution> {
        let links = self.links(followers);
        let first = links.first()?;
        let is_common = links.iter().all(|link| link.write == first.write) && self.has_instant_acks(followers);
        is_common.then(|| first.write.clone())
    }

    /// Whether acknowledgements from this many followers take no time.
    pub fn has_instant_acks(&self, followers: u32) -> bool {
        self.links(followers).iter().all(|link| is_instant(link.ack.as_ref()))
    }

    /// Whether the delays of this many followers never change.
    pub fn has_constant_delays(&self, followers: u32) -> bool {
        let is_constant = |delay: &Distribution| delay.as_constant_ms().is_some();
        let links = self.links(followers);
        links.iter().all(|link| is_constant(&link.write) && link.ack.as_ref().is_none_or(is_constant))
    }

    /// Whether any message to or from this many followers is delayed.
    pub fn has_delays(&self, followers: u32) -> bool {
        self.links(followers).iter().any(|link| !is_instant(Some(&link.write)) || !is_instant(link.ack.as_ref()))
    }

    /// Every delay of a network with this number of followers in one line, e.g. `0 to 1000 ms` or `log-normal (...),
    /// acknowledgements ...; f3: ...`.
    pub fn delays_in_words(&self, followers: Followers) -> String {
        let common = self.has_common_delays(followers).then(|| self.common_delays_in_words());
        common.into_iter().chain(self.overrides_in_words()).collect::<Vec<_>>().join("; ")
    }

    /// Whether a link of some follower has the delays that are not said follower by follower.
    pub fn has_common_delays(&self, followers: Followers) -> bool {
        let has_own =
            |own: &FollowerNetwork| own.delay.is_some() && (self.ack_delay.is_none() || own.ack_delay.is_some());
        let own = self.follower.values().filter(|own| has_own(own)).count();
        u32::try_from(own).is_ok_and(|own| own < followers.get())
    }

    /// The delays of followers without settings of their own.
    pub fn common_delays_in_words(&self) -> String {
        let write = self.delay.in_words();
        match &self.ack_delay {
            Some(ack) if *ack == self.delay => format!("{write} each way"),
            Some(ack) => format!("{write}, acknowledgements {}", ack.in_words()),
            None => write,
        }
    }

    /// What differs for single followers, e.g. `f3 and f4: 1500 ms more`.
    pub fn overrides_in_words(&self) -> Vec<String> {
        let mut said: Vec<(&FollowerNetwork, Vec<String>)> = Vec::new();
        for (follower, own) in &self.follower {
            match said.iter_mut().find(|(known, _)| *known == own) {
                Some((_, followers)) => followers.push(follower.to_string()),
                None => said.push((own, vec![follower.to_string()])),
            }
        }
        said.into_iter()
            .map(|(own, followers)| format!("{}: {}", followers.join(" and "), override_in_words(own)))
            .collect()
    }
}

/// A quantile of the time that a copy takes, and that of its acknowledgement, added up.
pub(super) fn both_ways_ms(link: &LinkDelays, share: f64) -> f64 {
    link.write.quantile_ms(share) + link.ack.as_ref().map_or(0.0, |ack| ack.quantile_ms(share))
}

fn is_instant(delay: Option<&Distribution>) -> bool {
    delay.is_none_or(|delay| delay.as_constant_ms() == Some(0.0))
}

fn override_in_words(own: &FollowerNetwork) -> String {
    let is_same = own.delay.is_some() && own.delay == own.ack_delay;
    let ack = own.ack_delay.as_ref().filter(|_| !is_same);
    let each_way = if is_same { " each way" } else { "" };
    let parts = [
        own.delay.as_ref().map(|delay| format!("{}{each_way}", delay.in_words())),
        (!own.extra_ms.is_zero()).then(|| format!("{} ms more", own.extra_ms)),
        ack.map(|ack| format!("acknowledgements {}", ack.in_words())),
    ];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    if parts.is_empty() { "as the others".to_owned() } else { parts.join(", ") }
}

#[cfg(test)]
mod tests;
