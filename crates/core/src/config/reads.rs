//! `[experiment.NAME.reads]`: the reads whose staleness is told, and whether followers are asked what they
//! have. What reads would have returned follows from when each follower had each write.

use std::fmt;
use std::time::Duration;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::setting::{choice, is_default, settings};
use crate::model::{Distribution, LinkDelays, Millis, ReadQuorum, ranged_number};

settings! {
    /// How reads are made, in the WARS model of PBS (Bailis et al., "Probabilistically Bounded
    /// Staleness for Practical Partial Quorums", VLDB 2012).
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Reads {
        /// Delay of a request on its way from a client to a follower, R in WARS. `None`: it takes no time.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::delay"))]
        request_delay: Option<Distribution> = None;
        /// Delay of the answer on its way back, S in WARS. `None`: it takes no time.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::delay"))]
        response_delay: Option<Distribution> = None;
        /// How many random followers a read asks; the newest answer counts.
        replicas: Vec<ReadQuorum> = vec![ReadQuorum::ONE];
        /// How long after a write's acknowledgement reads are made; empty: times that fit the network.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::list_of_millis"))]
        at_ms: Vec<Millis> = Vec::new();
        /// Whether followers are asked during a run which writes they have.
        #[serde(default, skip_serializing_if = "is_default")]
        probe: Probing = Probing::Auto;
        /// After how many milliseconds they are asked again; left out: a fiftieth of the longest delay, at least 1.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        probe_ms: Option<ProbeInterval> = None;
    }
}

impl fmt::Display for Reads {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |items: Vec<String>| items.join(", ");
        write!(f, "reads from R = {}", list(self.replicas.iter().map(ToString::to_string).collect()))?;
        for (what, delay) in [("requests", &self.request_delay), ("answers", &self.response_delay)] {
            if let Some(delay) = delay {
                write!(f, "; {what} {}", delay.in_words())?;
            }
        }
        if !self.at_ms.is_empty() {
            write!(f, "; {} ms after", list(self.at_ms.iter().map(ToString::to_string).collect()))?;
        }
        match self.probe {
            Probing::Auto => {}
            Probing::On => f.write_str("; followers are probed")?,
            Probing::Off => f.write_str("; followers are not probed")?,
        }
        if let Some(interval) = self.probe_ms {
            write!(f, "; probed every {interval} ms")?;
        }
        Ok(())
    }
}

/// Whether followers are asked during a run which writes they have.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Probing {
    /// If the system keeps no trace
    #[default]
    Auto,
    /// Always
    On,
    /// Never
    Off,
}

choice!(Probing);

impl Probing {
    /// Whether to ask the followers of a system that keeps a trace, or none.
    pub const fn applies(self, has_trace: bool) -> bool {
        match self {
            Self::Auto => !has_trace,
            Self::On => true,
            Self::Off => false,
        }
    }
}

ranged_number!(
    /// After how many milliseconds a follower is asked again: from 1 to a minute.
    ProbeInterval, "a time", "a number of milliseconds", 1.0..=60_000.0
);

impl ProbeInterval {
    /// How many times a follower is asked in the longest delay.
    const IN_THE_LONGEST_DELAY: f64 = 50.0;
    /// Of delays without a bound: the share of them that are shorter than the longest to go by.
    const LONGEST: f64 = 0.99;

    /// A fiftieth of the longest delay of these links, at least 1 ms. Of delays without a bound that is their 99th
    /// percentile.
    pub(super) fn fitting(links: &[LinkDelays]) -> Self {
        let longest_ms =
            |link: &LinkDelays| link.write.upper_bound_ms().unwrap_or_else(|| link.write.quantile_ms(Self::LONGEST));
        let fitting_ms = links.iter().map(longest_ms).fold(0.0, f64::max) / Self::IN_THE_LONGEST_DELAY;
        Self(fitting_ms.clamp(Self::MIN.0, Self::MAX.0))
    }

    pub fn duration(self) -> Duration {
        Duration::from_secs_f64(self.0 / 1000.0)
    }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;
    use crate::config::{Experiment, FollowerNetwork, Network};
    use crate::model::NodeId;

    fn interval_ms(delay: &str) -> f64 {
        let network = Network { delay: delay.parse().unwrap(), ..Network::default() };
        Experiment { network, ..Experiment::default() }.probe_interval().into()
    }

    #[test]
    fn the_interval_follows_from_the_longest_delay() {
        assert_eq!([interval_ms("uniform(0,1000)"), interval_ms("constant(100)")], [20.0, 2.0]);
        assert_eq!([interval_ms("constant(0)"), interval_ms("uniform(0,3600000)")], [1.0, 60_000.0]);
        let tail_ms = interval_ms("exponential(100)");
        assert!((9.2..9.3).contains(&tail_ms), "{tail_ms}");
    }

    #[test]
    fn the_slowest_follower_counts_and_a_setting_wins() {
        let far = FollowerNetwork { extra_ms: 1_000.0.try_into().unwrap(), ..FollowerNetwork::default() };
        let network = Network { follower: [(NodeId::Follower(1), far)].into(), ..Network::default() };
        let mut experiment = Experiment { network, ..Experiment::default() };
        assert_eq!(f64::from(experiment.probe_interval()), 40.0);
        experiment.reads.probe_ms = Some(7.5.try_into().unwrap());
        assert_eq!(experiment.probe_interval().duration(), Duration::from_micros(7_500));
    }

    #[test]
    fn a_system_without_a_trace_is_probed_unless_that_is_turned_off() {
        let applies = |of: Probing| [of.applies(false), of.applies(true)];
        assert_eq!(
            [Probing::Auto, Probing::On, Probing::Off].map(applies),
            [[true, false], [true, true], [false, false]]
        );
    }
}
