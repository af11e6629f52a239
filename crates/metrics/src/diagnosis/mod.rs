//! Diagnoses common leader bugs from measurements across quorums.
//!
//! The measurements alone prove a bug only if arrival times are precise. Otherwise a failed integration test supplies the
//! proof, and the measurements identify the bug.

use serde::Serialize;

pub use self::evidence::LeaderEvidence;
use crate::prediction::theory::{PredictedFigures, Prediction};
use labctl_core::config::Experiment;
use labctl_core::model::Quorum;

mod evidence;
#[cfg(test)]
mod tests;

/// A bug in the leader's quorum handling.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum LeaderDefect {
    /// The leader waits for every follower, regardless of W.
    WaitsForAll,
    /// The leader waits for no follower, regardless of W.
    WaitsForNone,
    /// The leader responds before it has W acknowledgements.
    FewerThanW,
    /// The leader cancels replication once the quorum is reached.
    CancelsAtQuorum,
}

/// A measurement that indicates a [`LeaderDefect`].
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Sign"))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Symptom {
    /// W.
    pub quorum: u32,
    /// The measured value.
    pub measured: f64,
    /// The value that the measurement is compared with.
    pub expected: f64,
}

/// A detected defect and its evidence.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Diagnosis {
    pub fault: LeaderDefect,
    /// A short explanation of the evidence.
    pub sentence: String,
    /// One measurement per quorum: the mean latency in milliseconds or, for [`LeaderDefect::CancelsAtQuorum`], a
    /// fraction from 0 to 1.
    pub readings: Vec<Symptom>,
}

/// The allowed difference between the undelivered fraction and the fraction that cancellation would cause.
const SHARE_TOLERANCE: f64 = 0.05;

/// The relative difference below which two latencies count as equal.
const LATENCY_TOLERANCE: f64 = 0.1;

/// The factor by which a busy machine may inflate the latency of a leader that waits for every follower.
const MAX_LOAD_FACTOR: f64 = 1.5;

/// Checks an experiment for every known defect. `evidence` must be sorted by quorum.
pub fn diagnose(experiment: &Experiment, evidence: &[LeaderEvidence]) -> Vec<Diagnosis> {
    let is_saturated = evidence.iter().any(|run| run.is_machine_saturated);
    let compared = evidence.iter().filter_map(|run| compare(run, is_saturated)).collect();
    let experiment = ExperimentEvidence { experiment, evidence, compared };
    // Waiting for no follower also implies fewer than W, so report only the more specific defect.
    let responds_early = waits_for_none(&experiment).or_else(|| below_prediction(&experiment));
    [waits_for_all(&experiment), responds_early, cancels_at_quorum(&experiment)].into_iter().flatten().collect()
}

/// A run with both a measured and a predicted latency.
#[derive(Debug, Clone, Copy)]
struct Compared {
    quorum: u32,
    mean_ms: f64,
    /// Four standard errors of the mean.
    margin_ms: f64,
    predicted: PredictedFigures,
    is_shown_later: bool,
    follows_last: bool,
}

/// An experiment's evidence together with its predictions.
struct ExperimentEvidence<'a> {
    experiment: &'a Experiment,
    evidence: &'a [LeaderEvidence],
    /// The runs with W from 1 to N that have a measured and a predicted latency, sorted by W.
    compared: Vec<Compared>,
}

impl ExperimentEvidence<'_> {
    fn followers(&self) -> u32 {
        self.experiment.followers.get()
    }

    /// The predicted mean latency at W.
    fn predicted_ms(&self, quorum: u32) -> Option<f64> {
        let run = self.evidence.iter().find(|run| run.quorum == quorum);
        let known = run.and_then(|run| run.predicted).map(|predicted| predicted.mean_ms);
        known.or_else(|| {
            let quorum = Quorum::try_from(i64::from(quorum)).ok()?;
            Some(Prediction::new(self.experiment, quorum).ok()?.mean_ms())
        })
    }
}

fn compare(run: &LeaderEvidence, is_saturated: bool) -> Option<Compared> {
    let mean = run.mean.filter(|_| run.quorum > 0)?;
    Some(Compared {
        quorum: run.quorum,
        mean_ms: mean.value_ms,
        margin_ms: 4.0 * mean.standard_error_ms?,
        predicted: run.predicted?,
        is_shown_later: run.is_shown_later,
        // A busy machine makes latencies longer, never shorter.
        follows_last: run.follows_last && !is_saturated,
    })
}

fn readings(runs: &[Compared]) -> Vec<Symptom> {
    let reading =
        |run: &Compared| Symptom { quorum: run.quorum, measured: run.mean_ms, expected: run.predicted.mean_ms };
    runs.iter().map(reading).collect()
}

/// Formats a run, e.g. "W = 1: 832.4 ms, predicted 166.7 ms".
fn describe(run: &Compared) -> String {
    format!("W = {}: {:.1} ms, predicted {:.1} ms", run.quorum, run.mean_ms, run.predicted.mean_ms)
}

/// Detects latency that equals that of W = N at every W, with responses that track the last follower or wait for a
/// paused one. Latency alone is not enough, because an overloaded leader's latency is also independent of W.
fn waits_for_all(experiment: &ExperimentEvidence<'_>) -> Option<Diagnosis> {
    let (all, below) = experiment.compared.split_last()?;
    let like_all = |run: &Compared| {
        let margin_ms = (run.margin_ms + all.margin_ms).max(all.mean_ms * LATENCY_TOLERANCE);
        (run.mean_ms - all.mean_ms).abs() <= margin_ms
    };
    let first = below.first().filter(|_| all.quorum == experiment.followers() && below.iter().all(like_all))?;
    // A paused follower can also exhaust a pool of workers, whose queue gives a flat but much higher curve.
    let has_predicted_level = all.mean_ms - all.margin_ms <= MAX_LOAD_FACTOR * all.predicted.mean_ms;
    let proof = if below.iter().all(|run| run.follows_last) {
        "every follower already has the write when it is acknowledged"
    } else if has_predicted_level && experiment.evidence.iter().any(|run| run.failed_not_late) {
        "one paused follower delays a write at W = N - 1"
    } else {
        return None;
    };
    Some(Diagnosis {
        fault: LeaderDefect::WaitsForAll,
        sentence: format!(
            "At every W below N, a write takes as long as at W = N (W = {}: {:.1} ms, W = {}: {:.1} ms), and \
             {proof}: the leader waits for every follower.",
            first.quorum, first.mean_ms, all.quorum, all.mean_ms
        ),
        readings: readings(&experiment.compared),
    })
}

/// Detects latency that is far below the time for one acknowledgement at every W.
fn waits_for_none(experiment: &ExperimentEvidence<'_>) -> Option<Diagnosis> {
    let one_ms = experiment.predicted_ms(1)?;
    let first = experiment.compared.iter().find(|run| run.is_shown_later)?;
    let is_immediate = |run: &Compared| run.mean_ms + run.margin_ms < one_ms / 2.0;
    experiment.compared.iter().all(is_immediate).then(|| Diagnosis {
        fault: LeaderDefect::WaitsForNone,
        sentence: format!(
            "At every W, latency is far below the time that one acknowledgement should take, so the leader waits for \
             no follower ({}).",
            describe(first)
        ),
        readings: readings(&experiment.compared),
    })
}

/// Detects latency significantly below the prediction in a run where followers lacked acknowledged writes. Without the
/// second condition, the delays might simply have been shorter than configured.
fn below_prediction(experiment: &ExperimentEvidence<'_>) -> Option<Diagnosis> {
    let below = |run: &&Compared| run.is_shown_later && run.mean_ms + run.margin_ms < run.predicted.mean_ms;
    let runs: Vec<Compared> = experiment.compared.iter().filter(below).copied().collect();
    let worst = runs.iter().max_by(|a, b| shortfall(a).total_cmp(&shortfall(b)))?;
    Some(Diagnosis {
        fault: LeaderDefect::FewerThanW,
        sentence: format!(
            "Latency is below the prediction ({}): the leader responds with fewer than W acknowledgements.",
            describe(worst)
        ),
        readings: readings(&runs),
    })
}

fn shortfall(run: &Compared) -> f64 {
    run.predicted.mean_ms - run.mean_ms
}

/// Detects followers that miss a fraction (N - W) / N of the messages in a trace.
fn cancels_at_quorum(experiment: &ExperimentEvidence<'_>) -> Option<Diagnosis> {
    let readings: Vec<Symptom> = experiment.evidence.iter().filter_map(|run| undelivered(experiment, run)).collect();
    if readings.iter().any(|run| (run.measured - run.expected).abs() > SHARE_TOLERANCE) {
        return None;
    }
    // A run is inconclusive if cancellation would drop too few messages to detect.
    let first = readings.iter().find(|run| run.measured.min(run.expected) > SHARE_TOLERANCE)?;
    let sentence = format!(
        "At W = {}, {:.0}% of the replication messages never reached their follower. This matches the {:.0}% expected \
         if only W followers receive each write: the leader cancels replication once the quorum is reached.",
        first.quorum,
        first.measured * 100.0,
        first.expected * 100.0
    );
    Some(Diagnosis { fault: LeaderDefect::CancelsAtQuorum, sentence, readings })
}

/// The fraction of undelivered messages, and the fraction that cancellation would cause.
fn undelivered(experiment: &ExperimentEvidence<'_>, run: &LeaderEvidence) -> Option<Symptom> {
    let expected = f64::from(experiment.followers().checked_sub(run.quorum)?) / f64::from(experiment.followers());
    Some(Symptom { quorum: run.quorum, measured: run.undelivered?.exact()?, expected })
}
