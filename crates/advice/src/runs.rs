//! Extracts the evidence for advice from saved runs.

use labctl_core::data::RunData;
use labctl_metrics::{FailoverFigures, Latency, LimitFacts, Quantile, RoundTime, Survival, ok_latencies};

/// The measurements of one saved run.
#[derive(Debug, Clone)]
pub struct MeasuredRun {
    pub(crate) quorum: u32,
    pub(crate) followers: u32,
    /// The latency of each acknowledged write.
    pub(crate) latencies_ms: Vec<f64>,
    /// Acknowledged writes that were certainly lost.
    pub(crate) lost: Option<u64>,
    pub(crate) is_simulated: bool,
    median: Option<Quantile>,
    p99: Option<Quantile>,
    unacknowledged: u64,
    /// Runs with the same seed repeat the same random delays. `None` if the delays are constant.
    delay_seed: Option<u64>,
}

impl MeasuredRun {
    pub fn new(run: &RunData) -> Self {
        let (latency, config) = (Latency::of(run), &run.manifest.config);
        let losses = [FailoverFigures::of(run).and_then(|failover| failover.lost), Survival::of(run).lost];
        // Writes to a leader that was stopped on purpose fail at every W.
        let has_leader_fault = config.faults.iter().any(|fault| fault.node.is_leader());
        Self {
            quorum: latency.quorum,
            followers: config.followers.get(),
            latencies_ms: ok_latencies(run).iter_ms().collect(),
            lost: losses.into_iter().flatten().map(|lost| lost.lower).max(),
            is_simulated: run.manifest.backend.is_virtual_time(),
            median: latency.median,
            p99: latency.p99,
            unacknowledged: if has_leader_fault { 0 } else { latency.failed + latency.unknown },
            delay_seed: (!config.network.has_constant_delays(config.followers.get())).then_some(run.manifest.seed),
        }
    }
}

/// Combines the rounds of one W. Returns `None` if there are none.
pub(crate) fn limit_facts(rounds: &[&MeasuredRun]) -> Option<LimitFacts> {
    let (first, later) = rounds.split_first()?;
    let times = |quantile: fn(&MeasuredRun) -> Option<Quantile>| {
        let independent = later.iter().filter(|run| run.delay_seed.is_none() || run.delay_seed != first.delay_seed);
        let times = std::iter::once(first)
            .chain(independent)
            .map(|run| Some(RoundTime { quantile: quantile(run)?, writes: Some(run.latencies_ms.len() as u64) }));
        times
            .collect::<Option<_>>()
            .ok_or_else(|| "some writes did not complete, so the slowest latencies are unknown".to_owned())
    };
    let failed: u64 = rounds.iter().map(|run| run.unacknowledged).sum();
    let acknowledged: u64 = rounds.iter().map(|run| run.latencies_ms.len() as u64).sum();
    Some(LimitFacts {
        median: times(|run| run.median),
        p99: times(|run| run.p99),
        unanswered: failed as f64 / (failed + acknowledged).max(1) as f64,
        ..LimitFacts::unknown(first.quorum, first.followers)
    })
}
