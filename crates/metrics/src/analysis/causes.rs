//! The causes that predict the measurements, and the defects of the leader.

use labctl_core::data::{IntegrationTest, IntegrationTests, Manifest, TestOutcome};

use crate::{
    AllRounds, Convergence, Diagnosis, DivergenceFit, FitVerdict, LastWrites, LatencyCause, LatencyFit, LeaderDefect,
    Need, RunAnalysis, Symptom, diagnose,
};

#[derive(Debug, Clone)]
pub struct Causes {
    /// `None` if the theory does not apply to this experiment.
    pub latency: Option<LatencyFit>,
    /// `None` if no cause predicts the divergent values, if the runs have a trace or faults, or for a log.
    pub divergence: Option<DivergenceFit>,
    /// The W and the last writes of each run whose final values could be compared.
    last_writes: Vec<(u32, LastWrites)>,
}

impl Causes {
    pub(super) fn new(all_rounds: &AllRounds<'_>) -> Self {
        let runs: Vec<&RunAnalysis> = all_rounds.runs().collect();
        let compared = runs.iter().filter(|run| run.summary.diverged.is_some());
        let last_writes: Vec<_> = compared.map(|run| (run.quorum, run.last_writes)).collect();
        let tested: Vec<LastWrites> = last_writes.iter().map(|(_, run)| *run).collect();
        let is_tested = runs.iter().all(|run| run.withheld(&[Need::Trace]).is_some() && run.faults.is_none());
        let is_log = runs.iter().any(|run| run.is_append_log());
        let mut divergence = if is_tested && !is_log { DivergenceFit::of(&tested) } else { None };
        // No two writes to a key overlap in this test, so nodes that fail it lose writes without any race.
        let tests = Manifest::newest_tests(runs.iter().map(|run| &run.manifest));
        if tests.is_some_and(|tests| tests.has_failed(IntegrationTest::FollowersMatch)) {
            divergence.take_if(|fit| *fit == DivergenceFit::Race);
        }
        Self { latency: all_rounds.latency_fit(), divergence, last_writes }
    }

    /// Finds the leader's defects in the earliest round that shows any, and discards the causes of latency that they rule out.
    pub(super) fn diagnose(&mut self, runs: &[&RunAnalysis], convergence: &[Convergence]) -> Vec<Diagnosis> {
        let Some(first) = runs.first() else { return Vec::new() };
        if runs.iter().any(|run| run.withheld(&[Need::IndependentWrites]).is_some()) {
            return Vec::new();
        }
        let mut by_round = runs.chunk_by(|a, b| a.round == b.round).map(|round| {
            diagnose(&first.manifest.config, &round.iter().filter_map(|run| run.evidence).collect::<Vec<_>>())
        });
        let mut found = by_round.find(|found| !found.is_empty()).unwrap_or_default();
        if let Some(fit) = &mut self.latency {
            narrow(fit, &found, Manifest::newest_tests(runs.iter().map(|run| &run.manifest)));
        }
        // A leader that never sends to the others waits for particular followers, not for the fastest.
        if self.divergence == Some(DivergenceFit::QuorumOnly) && self.has_latency_verdict(FitVerdict::Follows) {
            found.push(self.cancellation(convergence));
        }
        found
    }

    fn cancellation(&self, convergence: &[Convergence]) -> Diagnosis {
        let mut readings = Vec::new();
        for Convergence { quorum, .. } in convergence.iter().filter(|finding| finding.missing.is_none()) {
            let last = self.last_writes(|other| other == *quorum);
            let [measured, expected] =
                [last.divergent as f64, last.beyond_quorum].map(|values| values / last.compared.max(1) as f64);
            readings.push(Symptom { quorum: *quorum, measured, expected });
        }
        let sentence = "The final values and the latency indicate that only the W fastest followers store each write: the \
            leader probably cancels replication once the quorum is reached.";
        Diagnosis { fault: LeaderDefect::CancelsAtQuorum, sentence: sentence.to_owned(), readings }
    }

    pub fn has_latency_verdict(&self, verdict: FitVerdict) -> bool {
        self.latency.as_ref().is_some_and(|fit| fit.verdict == verdict)
    }

    /// The totals of the runs at the selected quorums.
    pub fn last_writes(&self, is_selected: impl Fn(u32) -> bool) -> LastWrites {
        LastWrites::total(self.last_writes.iter().filter(|(quorum, _)| is_selected(*quorum)).map(|(_, run)| run))
    }
}

/// Of the causes that fit the latency, keeps those that agree with the leader's known defects and the outcome of the
/// integration tests.
fn narrow(fit: &mut LatencyFit, defects: &[Diagnosis], tests: Option<&IntegrationTests>) {
    use LatencyCause::{FixedQuorum, OffByOne, ParticularFollowers, Queueing, Sequential, SharedDelay, Timeout};
    /// A leader that is too slow for one of these reasons also waits for a paused follower, unless its fixed W is below N.
    const WAITS_TOO_LONG: [LatencyCause; 4] = [FixedQuorum, OffByOne, Sequential, ParticularFollowers];

    let LatencyFit { causes, limit, .. } = fit;
    let paused_follower = tests.and_then(|tests| tests.result(IntegrationTest::NotLate)).map(|result| result.outcome);
    let exceeds_followers = tests.is_some_and(|tests| tests.has_failed(IntegrationTest::ImpossibleQuorum));
    let defect = defects.iter().map(|defect| defect.fault).find(|defect| *defect != LeaderDefect::CancelsAtQuorum);
    let is_too_slow = causes.contains(&Queueing);
    let may_wait_too_long =
        paused_follower == Some(TestOutcome::Failed) && causes.iter().any(|cause| WAITS_TOO_LONG.contains(cause));
    let may_ignore_w = exceeds_followers && causes.contains(&FixedQuorum);
    // Each of these explains the curve without a queue.
    if defect.is_some() || may_wait_too_long || may_ignore_w || causes.contains(&SharedDelay) {
        *limit = None;
    }
    limit.take_if(|limit| !limit.is_distinct && paused_follower != Some(TestOutcome::Passed));
    if matches!(defect, Some(LeaderDefect::WaitsForAll | LeaderDefect::WaitsForNone)) {
        causes.retain(|cause| *cause == Timeout);
    } else if defect.is_some() || (exceeds_followers && causes.contains(&OffByOne) && !is_too_slow) {
        causes.retain(|cause| matches!(cause, FixedQuorum | OffByOne | Timeout));
    } else if is_too_slow && (limit.is_some() || paused_follower == Some(TestOutcome::Passed)) {
        causes.retain(|cause| !WAITS_TOO_LONG.contains(cause) || (*cause == FixedQuorum && may_ignore_w));
    } else if is_too_slow && may_wait_too_long {
        causes.retain(|cause| WAITS_TOO_LONG.contains(cause));
    }
}
