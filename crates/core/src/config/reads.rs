//! `[experiment.NAME.reads]`: settings for estimating stale reads and for polling followers. The result of a
//! hypothetical read is derived from the times at which each follower received each write.

use std::fmt;
use std::time::Duration;

use clap::ValueEnum;
use labctl_text::list;
use serde::{Deserialize, Serialize};

use super::setting::{choice, is_default, settings};
use crate::model::{Distribution, LinkDelays, Millis, ReadQuorum, ranged_number};

settings! {
    /// How reads are made, in the WARS model of PBS (Bailis et al., "Probabilistically Bounded
    /// Staleness for Practical Partial Quorums", VLDB 2012).
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Reads {
        /// Distribution of the request delay from client to follower (R in the WARS model).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::delay"))]
        request_delay: Option<Distribution> = None;
        /// Distribution of the response delay from follower to client (S in the WARS model).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::delay"))]
        response_delay: Option<Distribution> = None;
        /// How many random followers a read queries. The read returns the newest value among them.
        replicas: Vec<ReadQuorum> = vec![ReadQuorum::ONE];
        /// How long after a write's acknowledgement reads start. If empty, times are derived from the network delays.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::list_of_millis"))]
        at_ms: Vec<Millis> = Vec::new();
        /// Whether to poll followers during the run. `auto` polls only systems that provide no replication trace.
        #[serde(default, skip_serializing_if = "is_default")]
        probe: Probing = Probing::Auto;
        /// The polling interval.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        probe_ms: Option<ProbeInterval> = None;
    }
}

impl fmt::Display for Reads {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "reads from R = {}", list(&self.replicas))?;
        for (what, delay) in [("requests", &self.request_delay), ("responses", &self.response_delay)] {
            if let Some(delay) = delay {
                write!(f, "; {what} {}", delay.in_words())?;
            }
        }
        if !self.at_ms.is_empty() {
            write!(f, "; {} ms after the acknowledgement", list(&self.at_ms))?;
        }
        match self.probe {
            Probing::Auto => {}
            Probing::On => f.write_str("; followers are polled")?,
            Probing::Off => f.write_str("; followers are not polled")?,
        }
        if let Some(interval) = self.probe_ms {
            write!(f, "; polled every {interval} ms")?;
        }
        Ok(())
    }
}

/// Whether to poll followers during a run to observe when writes arrive.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Probing {
    /// Only if the system provides no replication trace
    #[default]
    Auto,
    /// Always
    On,
    /// Never
    Off,
}

choice!(Probing);

impl Probing {
    /// Whether to poll, given whether the system provides a trace.
    pub const fn applies(self, has_trace: bool) -> bool {
        match self {
            Self::Auto => !has_trace,
            Self::On => true,
            Self::Off => false,
        }
    }
}

ranged_number!(
    /// The polling interval in milliseconds, from 1 ms to one minute.
    ProbeInterval,
    "a time",
    "a number of milliseconds",
    1.0..=60_000.0
);

impl ProbeInterval {
    const POLLS_PER_DELAY: f64 = 50.0;
    /// The quantile that serves as the maximum of an unbounded distribution.
    const TAIL_QUANTILE: f64 = 0.99;

    /// A fiftieth of the longest link delay (the p99, if the delay is unbounded), and at least 1 ms.
    pub(super) fn fitting(links: &[LinkDelays]) -> Self {
        let longest_ms = |link: &LinkDelays| {
            link.write.upper_bound_ms().unwrap_or_else(|| link.write.quantile_ms(Self::TAIL_QUANTILE))
        };
        let fitting_ms = links.iter().map(longest_ms).fold(0.0, f64::max) / Self::POLLS_PER_DELAY;
        Self(fitting_ms.clamp(Self::MIN.0, Self::MAX.0))
    }

    pub fn duration(self) -> Duration {
        Duration::from_secs_f64(self.0 / 1000.0)
    }
}

#[cfg(test)]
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
        let applies = |probing: Probing| [probing.applies(false), probing.applies(true)];
        assert_eq!(
            [Probing::Auto, Probing::On, Probing::Off].map(applies),
            [[true, false], [true, true], [false, false]]
        );
    }
}
