//! `[experiment.NAME.workload]`: the number, timing and keys of the writes.

use clap::ValueEnum;
use rand::RngExt;
use rand_distr::{Distribution as _, Exp, Zipf};
use serde::{Deserialize, Serialize};

use super::setting::{choice, is_default, settings};
use crate::model::{Micros, named_stream, ranged_integer, ranged_number};

settings! {
    /// The writes of a run.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
    pub struct Workload {
        /// Number of writes per quorum.
        writes: WriteCount = WriteCount::constant(100), words "{} writes";
        /// Maximum number of writes in flight.
        concurrency: Concurrency = Concurrency::constant(10), words "{} at a time";
        /// Number of keys.
        keys: KeyCount = KeyCount::constant(10), words "{} keys";
        /// When a write starts: when another ends (`window`), after the previous batch (`batch`), or on a schedule
        /// (`open`).
        pacing: Pacing = Pacing::Window, words "{} pacing";
        /// Length of each value, which is the write's number followed by padding. 0 disables padding.
        #[serde(default, skip_serializing_if = "is_default")]
        value_bytes: ValueBytes = ValueBytes::default(), words_if_changed "values of {} bytes";
        /// How keys are chosen: round-robin, uniformly at random, or from a Zipf distribution.
        #[serde(default, skip_serializing_if = "is_default")]
        key_order: KeyOrder = KeyOrder::Rotation, words_if_changed "{} key order";
        /// Skew of the key distribution, if `key_order` is `zipf`.
        #[serde(default, skip_serializing_if = "is_default")]
        zipf_exponent: Option<ZipfExponent> = None, words_if_given "Zipf exponent {}";
        /// Writes started per second. Required if `pacing` is `open`.
        #[serde(default, skip_serializing_if = "is_default")]
        rate_per_s: Option<Rate> = None, words_if_given "{} writes/s";
        /// Spacing of the start times, if `pacing` is `open`.
        #[serde(default, skip_serializing_if = "is_default")]
        arrivals: Option<Arrivals> = None, words_if_given "{} arrivals";
    }
}

ranged_integer!(
    /// Number of writes per run.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    WriteCount(u32),
    "the number of writes",
    1..=10_000_000
);
ranged_integer!(
    /// Maximum number of writes in flight.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    Concurrency(u32),
    "the concurrency",
    1..=10_000
);
ranged_integer!(
    /// Number of keys.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    KeyCount(u32),
    "the number of keys",
    1..=1_000_000
);
ranged_integer!(
    /// Length of each value in bytes, or 0 for no padding.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[derive(Default)]
    ValueBytes(u32),
    "the length of a value in bytes",
    0..=65_536
);

ranged_integer!(
    /// Writes started per second.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    Rate(u32),
    "the rate",
    1..=1_000_000
);
ranged_number!(
    /// The exponent of Zipf's law. At 0.99, with 1,000 keys, one write in eight sets k0.
    ZipfExponent,
    "an exponent",
    "a number",
    0.01..=10.0
);

impl Default for ZipfExponent {
    /// The YCSB default: B. F. Cooper et al., "Benchmarking cloud serving systems with YCSB", SoCC 2010.
    fn default() -> Self {
        Self(0.99)
    }
}

/// When the next write starts.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Pacing {
    /// As soon as another write ends
    Window,
    /// In batches, each starting when the previous batch has ended
    Batch,
    /// On a schedule of `rate_per_s` writes per second, even if earlier writes are still in flight
    Open,
}

choice!(Pacing);

/// How far apart the writes of an open loop start.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Arrivals {
    /// A Poisson process, which models many independent clients
    #[default]
    Poisson,
    /// At equal intervals
    Constant,
}

choice!(Arrivals);

/// Which key each write sets.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeyOrder {
    /// Write i sets key k(i mod keys)
    #[default]
    Rotation,
    /// Uniformly at random
    Random,
    /// Key k(i) has a probability proportional to 1 / (i + 1) ^ `zipf_exponent`
    Zipf,
}

choice!(KeyOrder);

/// The default concurrency of an open loop. It is high enough not to throttle a system that keeps up.
const OPEN_CONCURRENCY: Concurrency = Concurrency::constant(1_000);

impl Workload {
    /// The defaults of a workload with this pacing.
    pub fn with_pacing(pacing: Option<Pacing>) -> Self {
        let default = Self::default();
        match pacing {
            Some(Pacing::Open) => Self { concurrency: OPEN_CONCURRENCY, ..default },
            _ => default,
        }
    }

    /// Fills in the defaults that depend on the pacing and the key order.
    pub(super) fn resolved(self) -> Self {
        let arrivals = || (self.pacing == Pacing::Open).then(Arrivals::default);
        let exponent = || (self.key_order == KeyOrder::Zipf).then(ZipfExponent::default);
        Self { arrivals: self.arrivals.or_else(arrivals), zipf_exponent: self.zipf_exponent.or_else(exponent), ..self }
    }

    /// The scheduled start of each write, relative to the start of the workload and in ascending order. The schedule
    /// depends on the seed but not on the quorum. Returns `None` for a closed loop, which has no schedule.
    pub fn intended_starts(&self, seed: u64) -> Option<Vec<Micros>> {
        let rate = f64::from(self.rate_per_s.filter(|_| self.pacing == Pacing::Open)?.get());
        // `Exp::new` cannot fail, because the rate is positive.
        let gaps_s = Exp::new(rate).ok().filter(|_| self.arrivals.unwrap_or_default() == Arrivals::Poisson);
        let mut rng = named_stream(seed, "load: arrivals");
        let mut at_s = 0.0;
        let start = |write: u32| {
            match gaps_s {
                Some(gaps_s) => at_s += gaps_s.sample(&mut rng),
                None => at_s = f64::from(write) / rate,
            }
            Micros::new((at_s * 1e6).round() as i64)
        };
        Some((0..self.writes.get()).map(start).collect())
    }

    /// The index of the key that each write sets. The sequence depends on the seed but not on the quorum.
    pub fn key_numbers(&self, seed: u64) -> Vec<u32> {
        let (writes, keys) = (self.writes.get(), self.keys.get());
        let mut rng = named_stream(seed, "load: keys");
        match self.key_order {
            KeyOrder::Rotation => (0..writes).map(|write| write % keys).collect(),
            KeyOrder::Random => (0..writes).map(|_| rng.random_range(0..keys)).collect(),
            KeyOrder::Zipf => {
                let exponent = self.zipf_exponent.unwrap_or_default();
                // `Zipf::new` accepts every valid value of both settings.
                let ranks = Zipf::new(f64::from(keys), exponent.0).ok();
                // Ranks are integers from 1 to `keys`.
                let mut draw = || ranks.map_or(0, |ranks| ranks.sample(&mut rng) as u32 - 1);
                (0..writes).map(|_| draw()).collect()
            }
        }
    }
}

#[cfg(test)]
mod tests;
