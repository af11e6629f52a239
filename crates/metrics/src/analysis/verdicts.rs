//! Decides the lab's three answers from the findings, the tests of fit and the integration tests.

use labctl_core::config::Experiment;
use labctl_core::data::{IntegrationTest, IntegrationTests, Manifest};
use labctl_core::model::LinkOrder;
use serde::Serialize;

use super::{ExperimentAnalysis, FollowerOrder};
use crate::{
    ConsistencyVerdict, Convergence, DivergenceFit, FullQuorumVerdict, LatencyVerdict, LeaderDefect, Mechanism, Need,
    RunAnalysis, Verdicts,
};

/// The race is very unlikely if it predicts fewer divergent values per run, so that over 99% of runs have none.
const VERY_FEW_VALUES: f64 = 0.01;
/// A match is luck unless the race predicts fewer divergent values than this.
const NEGLIGIBLE_VALUES: f64 = 0.1;
/// A race that predicts this many divergent values leaves none in fewer than 1% of experiments.
const MANY_VALUES: f64 = 5.0;
/// The simulation predicts too many divergent values if the median overhead exceeds this share of the range of delays.
const MAX_OVERHEAD_TO_RANGE: f64 = 0.1;

/// What the number of divergent values that the race predicts says about a match.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outlook {
    FarApart,
    /// A few values are predicted, so chance may explain the match.
    Few,
    /// Too many values are predicted for chance, so a mechanism prevents the race.
    Prevented,
    /// As many values are predicted, but the `one-key` test shows that no mechanism prevents the race.
    Unexplained,
    /// As many values are predicted, but the race appeared at another W, so neither chance nor a mechanism explains the match.
    Improbable,
}

impl ExperimentAnalysis {
    pub fn verdicts(&self) -> Verdicts {
        let latency = if self.runs.iter().all(|run| run.quorum == 0 || run.manifest.capabilities().ignores_quorum) {
            LatencyVerdict::Asynchronous
        } else {
            LatencyVerdict::of(self.latency_trend.as_ref(), self.causes.latency.as_ref())
        };
        Verdicts { latency, consistency: self.consistency_verdict(), full_quorum: self.full_quorum_verdict() }
    }

    /// Without a successful write, the final values may only show that the nodes could not reach each other.
    pub fn is_nothing_written(&self) -> bool {
        self.all_rounds().all(|run| run.latency.n == 0)
    }

    fn consistency_verdict(&self) -> ConsistencyVerdict {
        let counts = self.cause_counts();
        let unexplained = self.unexplained_values(|_| true);
        let cancels = self.diagnoses.iter().any(|found| found.fault == LeaderDefect::CancelsAtQuorum);
        let misses_writes = self.tests().is_some_and(|tests| tests.has_failed(IntegrationTest::FollowersMatch));
        match self.causes.divergence {
            _ if self.is_nothing_written() => ConsistencyVerdict::NotCompared,
            _ if counts.total() == 0 && self.convergence.iter().any(Convergence::has_matched) => {
                ConsistencyVerdict::Matched
            }
            _ if counts.total() == 0 => ConsistencyVerdict::NotCompared,
            _ if counts.reordered == counts.total() => ConsistencyVerdict::Reordering,
            Some(DivergenceFit::Race) if unexplained == 0 => ConsistencyVerdict::ProbablyReordering,
            Some(DivergenceFit::Race) => ConsistencyVerdict::MostlyReordering,
            Some(DivergenceFit::QuorumOnly) if cancels => ConsistencyVerdict::Cancellation,
            Some(DivergenceFit::QuorumOnly) => ConsistencyVerdict::QuorumOnly,
            _ if unexplained > 0 && misses_writes => ConsistencyVerdict::MissedWrites,
            _ if unexplained > 0 && !self.has_race() => ConsistencyVerdict::Unknown,
            _ => {
                // Of equally frequent causes, the last one is chosen.
                let causes = [
                    (unexplained, ConsistencyVerdict::Unknown),
                    (counts.erased, ConsistencyVerdict::MostlyRestarts),
                    (counts.failed, ConsistencyVerdict::MostlyFailures),
                    (counts.timed_out, ConsistencyVerdict::MostlyTimeouts),
                    (counts.reordered, ConsistencyVerdict::MostlyReordering),
                ];
                causes.into_iter().max_by_key(|(count, _)| *count).map_or(ConsistencyVerdict::Unknown, |cause| cause.1)
            }
        }
    }

    /// Without a trace or a simulation, the evidence comes from the configuration and from the other runs.
    fn full_quorum_verdict(&self) -> FullQuorumVerdict {
        if self.is_nothing_written() {
            return FullQuorumVerdict::NotCompared;
        }
        let Some((run, finding)) = self.at_full_quorum() else { return FullQuorumVerdict::NotRun };
        let verdict = FullQuorumVerdict::of(Some(finding));
        if verdict != FullQuorumVerdict::NotShown {
            return verdict;
        }
        if let Some(mechanism) = self.presumed_mechanism(run, finding) {
            return FullQuorumVerdict::Presumed(mechanism);
        }
        let can_race = self.predicted_values(run.quorum) > Some(0.0);
        if can_race && self.has_observed_reordering() { FullQuorumVerdict::Luck } else { verdict }
    }

    /// Whether the followers matched at W = N and the race is possible there, but it neither occurred nor is likely.
    pub fn is_race_unlikely(&self) -> bool {
        let Some((run, finding)) = self.at_full_quorum() else { return false };
        // With a trace, a simulated divergence may also come from timeouts.
        let is_race = finding.overwritten.is_none_or(|count| count == 0 && finding.allows_race);
        let very_few = VERY_FEW_VALUES * self.rounds_at(run.quorum).count() as f64;
        let is_rare = self.predicted_values(run.quorum).is_some_and(|predicted| predicted < very_few);
        self.full_quorum_verdict() == FullQuorumVerdict::Luck && is_race && is_rare
    }

    /// Whether the evidence at W = N is too weak to refute the hypothesis, although the followers could have diverged.
    pub fn lacks_counterexample(&self) -> bool {
        let Some((_, finding)) = self.at_full_quorum() else { return false };
        // Only a trace counts the temporary overwrites.
        self.is_race_unlikely() || (finding.overwritten == Some(0) && !self.has_simulated_counterexample(finding))
    }

    /// The first run and the finding at W = N. A majority-based system has no such run unless N is 1.
    pub fn at_full_quorum(&self) -> Option<(&RunAnalysis, &Convergence)> {
        self.runs.iter().zip(&self.convergence).find(|(run, _)| run.quorum == run.followers())
    }

    /// labnode is known to work as configured. Another leader must appear correct, because it then acknowledges a write at
    /// W = N only after every follower has received it.
    fn presumed_mechanism(&self, run: &RunAnalysis, finding: &Convergence) -> Option<Mechanism> {
        let config = &run.manifest.config;
        let is_sound = self.diagnoses.is_empty() && self.tests().is_none_or(|tests| tests.failed().next().is_none());
        let is_complete = self.rounds_at(run.quorum).all(|round| {
            round.latency.n == round.series.writes && round.durability().is_none_or(|found| found.breach.is_none())
        });
        let waits = !run.manifest.capabilities().ignores_quorum;
        let is_traced = run.withheld(&[Need::Trace]).is_none();
        if !(is_traced || (is_sound && is_complete && waits && config.faults.is_empty() && finding.absent.is_empty())) {
            None
        } else if self.ordering() == FollowerOrder::Version {
            Some(Mechanism::Versions)
        } else if self.declares_ordered_links() || (is_traced && config.link_order() == LinkOrder::Ordered) {
            Some(Mechanism::OrderedLinks)
        } else if run.is_append_log() {
            // Any two concurrent writes to a log can be reordered, whatever their keys.
            if config.workload.concurrency.get() == 1 { Some(Mechanism::NoOverlap) } else { None }
        } else {
            Mechanism::of_workload(&config.workload, true)
        }
    }

    /// Whether the configuration says that a user's leader replicates in order, and no run contradicts it. The links of
    /// a node behind proxies are always configured as ordered, although it may use several connections.
    pub(crate) fn declares_ordered_links(&self) -> bool {
        let Some(RunAnalysis { manifest, .. }) = self.runs.first() else { return false };
        let capabilities = manifest.capabilities();
        let is_declared = capabilities.own_delays && manifest.config.link_order() == LinkOrder::Ordered;
        is_declared && !capabilities.trace && !self.has_observed_reordering()
    }

    /// The divergent values that the race predicts in all rounds at one W: by simulation for labnode, and otherwise from
    /// the send times. `None` if the simulation does not describe the runs.
    pub fn predicted_values(&self, quorum: u32) -> Option<f64> {
        let run = self.rounds_at(quorum).next()?;
        match run.expected.as_ref() {
            Some(_) if !self.is_described_by_simulation(quorum) => None,
            Some(model) => Some(model.diverged.mean * self.rounds_at(quorum).count() as f64),
            None => self.causes.last_writes(|other| other == quorum).predicted,
        }
    }

    /// Whether the simulation, which has no overhead, describes every round at one W.
    fn is_described_by_simulation(&self, quorum: u32) -> bool {
        self.rounds_at(quorum).all(|run| run.manifest.backend.is_virtual_time() || !has_large_overhead(run))
    }

    /// Whether some simulated runs diverge at the W of `finding`, and the simulation describes the real runs.
    pub fn has_simulated_counterexample(&self, finding: &Convergence) -> bool {
        finding.diverges_in_simulation() && self.is_described_by_simulation(finding.quorum)
    }

    /// Judges a match at one W that no known mechanism explains. A mechanism would prevent the race at every W, so the
    /// predictions of all matches count towards it.
    pub fn outlook(&self, quorum: u32) -> Option<Outlook> {
        let own = self.predicted_values(quorum)?;
        let matched = self.convergence.iter().filter(|finding| finding.has_matched());
        let total: f64 = matched.filter_map(|finding| self.predicted_values(finding.quorum)).sum();
        let is_traced = self.rounds_at(quorum).all(|run| run.withheld(&[Need::Trace]).is_none());
        if total >= MANY_VALUES && !is_traced && !self.has_race() {
            Some(if self.has_observed_reordering() { Outlook::Unexplained } else { Outlook::Prevented })
        } else if own < NEGLIGIBLE_VALUES {
            Some(Outlook::FarApart)
        } else if total >= MANY_VALUES && !is_traced {
            Some(Outlook::Improbable)
        } else {
            Some(Outlook::Few)
        }
    }

    /// The results of the latest integration tests, if they were run.
    pub fn tests(&self) -> Option<&IntegrationTests> {
        Manifest::newest_tests(self.runs.iter().map(|run| &run.manifest))
    }
}

/// Whether the overhead sets the pace of the writes, or is large compared with the variation of the delays.
fn has_large_overhead(run: &RunAnalysis) -> bool {
    let overhead = &run.overhead.figures;
    let limit_ms = MAX_OVERHEAD_TO_RANGE * delay_range_ms(&run.manifest.config);
    overhead.share_of_latency > Some(0.5) || overhead.p50.is_some_and(|median| median.value_ms > limit_ms)
}

/// The range from the 1st to the 99th percentile of the replication delay, on the link where it is widest.
fn delay_range_ms(config: &Experiment) -> f64 {
    let links = config.network.links(config.followers.get());
    links.iter().map(|link| link.write.quantile_ms(0.99) - link.write.quantile_ms(0.01)).fold(0.0, f64::max)
}
