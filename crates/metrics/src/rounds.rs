//! All rounds of an experiment, from which conclusions across quorums are drawn.

use crate::figures::ExperimentFigures;
use crate::findings::{Convergence, LatencyFit, LatencyTrend};
use crate::latency::change::LatencyChange;
use crate::latency::pooled::PooledLatency;
use crate::run::RunAnalysis;

/// An experiment's runs in every round, and their pooled latency.
#[derive(Debug)]
pub(crate) struct AllRounds<'a> {
    pub(crate) first: &'a ExperimentFigures,
    later: &'a [RunAnalysis],
    latencies: Vec<PooledLatency>,
}

impl<'a> AllRounds<'a> {
    /// The runs must have been analyzed at least at [`Depth::Arrivals`](crate::Depth::Arrivals), which keeps their samples.
    pub(crate) fn new(first: &'a ExperimentFigures, later: &'a [RunAnalysis]) -> Self {
        let mut latencies = Vec::new();
        for quorum in first.runs.iter().map(|run| run.quorum) {
            let rounds: Vec<_> = first.runs.iter().chain(later).filter(|run| run.quorum == quorum).collect();
            latencies.extend(PooledLatency::new(&rounds));
        }
        Self { first, later, latencies }
    }

    /// Like [`Self::new`], but latency covers only the first round.
    pub(crate) fn without_samples(first: &'a ExperimentFigures, later: &'a [RunAnalysis]) -> Self {
        Self { first, later, latencies: first.runs.iter().filter_map(PooledLatency::of_run).collect() }
    }

    /// The latency at each quorum that has one, in order of W.
    pub(crate) fn latencies(&self) -> &[PooledLatency] {
        &self.latencies
    }

    /// The change in mean latency from the lowest to the highest quorum that can be compared.
    pub(crate) fn latency_change(&self) -> Option<LatencyChange> {
        match self.comparable().as_slice() {
            [lowest, .., highest] => Some(self.change(lowest, highest)),
            _ => None,
        }
    }

    /// The finding on latency. `None` unless at least two quorums can be compared.
    pub(crate) fn latency_trend(&self) -> Option<LatencyTrend> {
        let steps = self.comparable().array_windows().map(|&[lower, higher]| self.change(lower, higher)).collect();
        Some(LatencyTrend { whole: self.latency_change()?, steps })
    }

    /// Whether the configured delays predict the latency. `None` if that theory does not apply to the experiment.
    pub(crate) fn latency_fit(&self) -> Option<LatencyFit> {
        let runs: Vec<&RunAnalysis> = self.runs().collect();
        LatencyFit::new(&runs, &self.latencies, self.latency_change())
    }

    /// The finding on convergence at each quorum, in order of W.
    pub(crate) fn convergence(&self) -> Vec<Convergence> {
        let mut findings = Vec::new();
        for first in &self.first.runs {
            let later = self.later.iter().filter(|run| run.quorum == first.quorum);
            let rounds: Vec<Convergence> =
                [first].into_iter().chain(later).map(|run| run.convergence.clone()).collect();
            findings.extend(Convergence::of_rounds(&rounds));
        }
        findings
    }

    pub(crate) fn runs(&self) -> impl Iterator<Item = &RunAnalysis> {
        self.first.runs.iter().chain(self.later)
    }

    /// The latencies that may be used for a trend.
    pub(crate) fn comparable(&self) -> Vec<&PooledLatency> {
        let followers = self.first.followers();
        self.latencies.iter().filter(|latency| latency.quorum <= followers && latency.exclusion.is_none()).collect()
    }

    pub(crate) fn change(&self, low: &PooledLatency, high: &PooledLatency) -> LatencyChange {
        let pair = self.first.pair(low.quorum, high.quorum).filter(|_| low.rounds == 1 && high.rounds == 1);
        let mut change = LatencyChange::between(low, high, pair);
        if !self.has_own_cost_per_follower() {
            change.discount_overhead(low, high);
        }
        change
    }

    /// Whether a system without a trace exceeds the prediction by more at each W. This points to its design, such as
    /// sequential sending, and not to the machine.
    fn has_own_cost_per_follower(&self) -> bool {
        let untraced = self.comparable().into_iter().filter(|latency| latency.drawn_mean_ms.is_none());
        let excess_ms: Vec<f64> =
            untraced.filter_map(|latency| Some(latency.mean.value_ms - latency.delay_ms()?)).collect();
        excess_ms.len() > 2 && excess_ms.is_sorted()
    }
}
