//! Decides whether the latencies at one W are usable.
//!
//! A confidence interval assumes that the acknowledged writes are independent and fair samples. A run can break that
//! assumption in two ways:
//!
//! - The sample is *biased* or too small. If a timeout makes the slow writes fail, the mean of the others falls, although
//!   the node became worse. Such a W has an [`Exclusion`], and is compared with nothing.
//! - The writes are *correlated*. On a saturated machine, they all wait for the same CPUs, so a hundred writes say little
//!   more than one. Such a W has a [`Correlation`]: its statistics are shown, but its writes give no interval.
//!
//! Neither is visible in the latencies alone, so a comparison that judged its own input would find changes that the report
//! on the same runs rejects. The summary, the trends, `compare` and `report --before` therefore all call [`usability`].

use std::collections::BTreeSet;

use crate::evidence::Need;
use crate::run::RunAnalysis;
use labctl_core::collections::CollectBTree as _;
use labctl_core::data::{Correlation, Exclusion, Usability};

/// The smallest number of acknowledged writes from which a trend is stated.
pub(crate) const MIN_WRITES_FOR_TREND: u64 = 10;

/// `rounds` are the runs at one W.
pub(crate) fn usability(rounds: &[&RunAnalysis]) -> Usability {
    let correlation = match rounds.iter().filter_map(|run| correlation(run)).min() {
        _ if is_constant(rounds) => None,
        None if has_repeated_delays(rounds) => Some(Correlation::RepeatedSeed),
        within_run => within_run,
    };
    Usability { exclusion: exclusion(rounds), correlation }
}

fn exclusion(rounds: &[&RunAnalysis]) -> Option<Exclusion> {
    let acknowledged: u64 = rounds.iter().map(|run| run.latency.n).sum();
    if rounds.iter().any(|run| run.latency.cut_off > 0) {
        Some(Exclusion::Interrupted)
    } else if failed_writes(rounds) > acknowledged {
        Some(Exclusion::MostFailed)
    } else if acknowledged < MIN_WRITES_FOR_TREND {
        Some(Exclusion::TooFewWrites)
    } else {
        None
    }
}

pub(crate) fn failed_writes(rounds: &[&RunAnalysis]) -> u64 {
    rounds.iter().map(|run| run.latency.failed + run.latency.unknown).sum()
}

fn correlation(run: &RunAnalysis) -> Option<Correlation> {
    if run.was_machine_busy() && !has_small_overhead(run) {
        Some(Correlation::BusyMachine)
    } else if !run.latency.dependence.is_dependent {
        None
    } else if run.load.is_some_and(|load| load.is_saturated == Some(true)) {
        Some(Correlation::Queueing)
    } else {
        Some(Correlation::Consecutive)
    }
}

/// Whether the overhead is less than half of the delays' standard deviation, so that the delays decide the statistics.
fn has_small_overhead(run: &RunAnalysis) -> bool {
    let delay_ms = drawn_mean_ms(run).or(run.latency.predicted.map(|predicted| predicted.mean_ms));
    let (Some(mean), Some(delay_ms)) = (run.latency.mean, delay_ms) else { return false };
    predicted_deviation_ms(run).is_some_and(|deviation_ms| mean.value_ms - delay_ms < deviation_ms / 2.0)
}

/// A rough standard deviation of the predicted latency.
pub(crate) fn predicted_deviation_ms(run: &RunAnalysis) -> Option<f64> {
    let prediction = run.latency.prediction.as_ref().ok()?;
    Some((prediction.quantile_ms(0.99) - prediction.quantile_ms(0.01)) / 4.0)
}

/// The mean latency without overhead. `None` unless the trace has the independent delays of every acknowledged write.
pub(super) fn drawn_mean_ms(run: &RunAnalysis) -> Option<f64> {
    let is_known = run.withheld.iter().all(|missing| !matches!(missing.need(), Need::Delays | Need::IndependentWrites));
    if !is_known || run.overhead.figures.n != run.latency.n {
        return None;
    }
    Some(run.latency.mean?.value_ms * (1.0 - run.overhead.figures.share_of_latency.unwrap_or(0.0)))
}

/// Whether every write took the same virtual time, so that there is no sampling error.
pub(super) fn is_constant(runs: &[&RunAnalysis]) -> bool {
    let first_ms = runs.first().and_then(|run| run.latency.min_ms);
    runs.iter().all(|run| {
        run.manifest.backend.is_virtual_time() && run.latency.min_ms == first_ms && run.latency.max_ms == first_ms
    })
}

pub(crate) fn has_repeated_delays(runs: &[&RunAnalysis]) -> bool {
    let seeds: BTreeSet<u64> = runs.iter().map(|run| run.manifest.seed).collect_btree();
    let mut configs = runs.iter().map(|run| &run.manifest.config);
    seeds.len() < runs.len() && configs.any(|config| !config.network.has_constant_delays(config.followers.get()))
}
