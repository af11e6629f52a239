//! Detects followers that return writes sooner than their link delay allows.
//!
//! A write cannot become visible on a follower until at least one link delay after the client sent it. A follower that
//! forwards reads to the leader violates this.
//!
//! The per-write probabilities are combined with Fisher's method (Statistical Methods for Research Workers, 1925): for
//! n independent delays with CDF F, the sum of -2 ln F has a chi-squared distribution with 2n degrees of freedom. The
//! test is conservative, because a write is always observed after it arrives.

use std::time::Duration;

use hashbrown::HashMap;
use serde::Serialize;
use statrs::distribution::{ChiSquared, ContinuousCDF};

use crate::statistics::descriptive::Sample;
use labctl_core::config::Coherence;
use labctl_core::data::{ReadPurpose, RunData, WriteRow};
use labctl_core::model::{CatchUp, Distribution, LinkOrder, Micros, NodeId, OrderedDirection, TimeSpan, WriteId};

/// The significance level. A report tests at most a few hundred followers, so false positives are negligible.
const SIGNIFICANCE: f64 = 1e-6;

/// The allowance for clock and timer inaccuracy.
const TOLERANCE: TimeSpan = TimeSpan::new(1_000);

/// Writes this many slots apart on an ordered link have independent delays, even allowing for processing time before
/// they enter the link.
const SLOTS_APART: u32 = 2;

/// A follower that returned new values sooner than its link delay allows. Its reads are excluded from all metrics.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct EarlyFollower {
    pub follower: NodeId,
    /// The number of writes tested. On an ordered link, only writes far enough apart to have independent delays are
    /// used.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub writes: u64,
    /// The median time from sending a write to observing it on the follower, in milliseconds.
    pub shown_after_ms: f64,
    /// The median link delay, in milliseconds.
    pub link_ms: f64,
    /// The p-value: the probability of delays this short on the configured link.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub chance: f64,
}

impl EarlyFollower {
    /// The run's early followers, in order. Followers affected by a fault are not tested.
    pub(super) fn all(run: &RunData) -> Vec<Self> {
        let config = &run.manifest.config;
        let is_undisturbed =
            run.faults.iter().all(|row| !row.node.is_leader()) && config.network.catch_up == CatchUp::Off;
        if !is_undisturbed || run.reads.is_empty() || !config.network.has_delays(config.followers.get()) {
            return Vec::new();
        }
        let observed = first_observed(run);
        let mut writes: Vec<&WriteRow> = run.writes.iter().collect();
        writes.sort_by_key(|row| (row.start_us, row.write));
        let followers = NodeId::followers(config.followers).zip(config.network.links(config.followers.get()));
        let undisturbed = followers.filter(|(node, _)| run.faults.iter().all(|row| row.node != *node));
        undisturbed.filter_map(|(node, link)| Self::detect(run, node, &link.write, &writes, &observed)).collect()
    }

    fn detect(
        run: &RunData,
        follower: NodeId,
        delay: &Distribution,
        writes: &[&WriteRow],
        observed: &HashMap<(NodeId, WriteId), Micros>,
    ) -> Option<Self> {
        let config = &run.manifest.config;
        let spacing = match config.link_order() {
            LinkOrder::Independent => Duration::ZERO,
            LinkOrder::Ordered => {
                let configured = config.network.coherence_ms.map(Coherence::duration);
                SLOTS_APART * configured.unwrap_or_else(|| OrderedDirection::default_coherence(delay))
            }
        };
        let mut next_us = Micros::MIN;
        let (mut count, mut sum, mut after_us) = (0_u64, 0.0, Vec::new());
        for write in writes {
            if write.start_us < next_us {
                continue;
            }
            next_us = write.start_us + TimeSpan::from(spacing);
            count += 1;
            // An unobserved write could have had any delay, so it adds nothing to the sum.
            if let Some(observed_us) = observed.get(&(follower, write.write)) {
                let at_most_us = observed_us.since(write.start_us);
                sum -= 2.0 * delay.cdf((at_most_us + TOLERANCE).as_ms()).ln();
                after_us.push(at_most_us);
            }
        }
        let chance = if sum.is_finite() { ChiSquared::new(2.0 * count as f64).ok()?.sf(sum) } else { 0.0 };
        let shown_after_ms = after_us.into_iter().collect::<Sample>().quantile_ms(0.5)?;
        let link_ms = delay.quantile_ms(0.5);
        (chance < SIGNIFICANCE).then_some(Self { follower, writes: count, shown_after_ms, link_ms, chance })
    }
}

/// The time at which each write was first observed on each follower.
fn first_observed(run: &RunData) -> HashMap<(NodeId, WriteId), Micros> {
    let mut observed = HashMap::new();
    for row in run.reads.iter().filter(|row| row.purpose == ReadPurpose::Probe) {
        if let Some(write) = row.write {
            let first_us = observed.entry((row.node, write)).or_insert(Micros::MAX);
            *first_us = row.end().min(*first_us);
        }
    }
    observed
}
