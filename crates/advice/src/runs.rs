//! Extracts the evidence for advice from saved runs.

use labctl_core::data::RunData;
use labctl_metrics::{Depth, MeasuredFacts, RunAnalysis, ok_latencies};
use labctl_systems::documented_guarantee;

/// The measurements of one saved run.
#[derive(Debug, Clone)]
pub struct MeasuredRun {
    pub(crate) results: RunAnalysis,
    /// The latency of each acknowledged write.
    pub(crate) latencies_ms: Vec<f64>,
    documented_guarantee: Option<u32>,
}

impl MeasuredRun {
    pub fn new(run: &RunData) -> Self {
        let documented_guarantee = documented_guarantee(&run.manifest.config);
        let mut results = RunAnalysis::of(run, Depth::Arrivals, None);
        results.apply_guarantee(documented_guarantee);
        Self { results, latencies_ms: ok_latencies(run).iter_ms().collect(), documented_guarantee }
    }

    pub(crate) fn is_simulated(&self) -> bool {
        self.results.manifest.backend.is_virtual_time()
    }
}

/// The report's facts about one W. Returns `None` if no run measured it.
pub(crate) fn measured_facts(runs: &[MeasuredRun], quorum: u32) -> Option<MeasuredFacts> {
    let all: Vec<&RunAnalysis> = runs.iter().map(|run| &run.results).collect();
    MeasuredFacts::at(quorum, &all, runs.first()?.documented_guarantee)
}
