//! Recognises a broken leader by its figures across quorums, and says so in words.

use serde::Serialize;

pub use self::evidence::LeaderEvidence;
use crate::prediction::theory::{PredictedFigures, Prediction};
use crate::statistics::bounds::Bounds;
use labctl_core::config::Experiment;
use labctl_core::model::Quorum;

mod evidence;
#[cfg(test)]
mod tests;

/// What is wrong with the leader.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum LeaderDefect {
    /// It waits for every follower, whatever W is.
    WaitsForAll,
    /// It waits for no follower, whatever W is.
    WaitsForNone,
    /// It answers with fewer than W acknowledgements.
    FewerThanW,
    /// It gives replication up once the quorum is reached.
    CancelsAtQuorum,
}

/// One figure that speaks for a [`LeaderDefect`].
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Sign {
    /// W.
    pub quorum: u32,
    /// The figure.
    pub measured: f64,
    /// What it should be.
    pub expected: f64,
}

/// A recognised fault.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Diagnosis {
    pub fault: LeaderDefect,
    /// What shows it, in a sentence or two.
    pub sentence: String,
    /// The figures by quorum: mean latencies in milliseconds; for [`LeaderDefect::CancelsAtQuorum`] shares from 0 to 1.
    pub readings: Vec<Sign>,
}

/// How far, in shares, undelivered copies may be from the share that is cancelled.
const SHARE_TOLERANCE: f64 = 0.05;

/// The greatest part of a latency by which another one may differ from it and be called the same.
const IMMATERIAL: f64 = 0.1;

/// Looks for every fault in the runs of an experiment, given by ascending quorum.
pub fn diagnose(experiment: &Experiment, evidence: &[LeaderEvidence]) -> Vec<Diagnosis> {
    let experiment = ExperimentEvidence::new(experiment, evidence);
    // A leader that waits for none is below theory as well.
    let hasty = waits_for_none(&experiment).or_else(|| below_theory(&experiment));
    [waits_for_all(&experiment), hasty, cancels_at_quorum(&experiment)].into_iter().flatten().collect()
}

/// A run that has a latency and a prediction to hold it against.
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

/// An experiment's evidence beside what theory says.
struct ExperimentEvidence<'a> {
    experiment: &'a Experiment,
    evidence: &'a [LeaderEvidence],
    /// Runs at 1 to N, by quorum.
    compared: Vec<Compared>,
}

impl<'a> ExperimentEvidence<'a> {
    fn new(experiment: &'a Experiment, evidence: &'a [LeaderEvidence]) -> Self {
        let is_saturated = evidence.iter().any(|run| run.is_machine_saturated);
        let compare = |run: &LeaderEvidence| {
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
        };
        Self { experiment, evidence, compared: evidence.iter().filter_map(compare).collect() }
    }

    fn followers(&self) -> u32 {
        self.experiment.followers.get()
    }

    /// Mean latency at W by theory.
    fn predicted_ms(&self, quorum: u32) -> Option<f64> {
        let run = self.evidence.iter().find(|run| run.quorum == quorum);
        let known = run.and_then(|run| run.predicted).map(|predicted| predicted.mean_ms);
        known.or_else(|| {
            let quorum = Quorum::try_from(i64::from(quorum)).ok()?;
            Some(Prediction::new(self.experiment, quorum).ok()?.mean_ms())
        })
    }
}

fn readings(runs: &[Compared]) -> Vec<Sign> {
    let reading = |run: &Compared| Sign { quorum: run.quorum, measured: run.mean_ms, expected: run.predicted.mean_ms };
    runs.iter().map(reading).collect()
}

/// A run as in "W = 1: 832.4 ms, theory 166.7 ms".
fn against_theory(run: &Compared) -> String {
    format!("W = {}: {:.1} ms, theory {:.1} ms", run.quorum, run.mean_ms, run.predicted.mean_ms)
}

/// As slow at each W as measured at W = N, and answers come with the last follower. Latency alone does not tell: that of a
/// leader with too much to do is flat in W as well.
fn waits_for_all(experiment: &ExperimentEvidence<'_>) -> Option<Diagnosis> {
    let (all, below) = experiment.compared.split_last()?;
    let like_all = |run: &Compared| {
        let margin_ms = (run.margin_ms + all.margin_ms).max(all.mean_ms * IMMATERIAL);
        run.follows_last && (run.mean_ms - all.mean_ms).abs() <= margin_ms
    };
    let first = below.first().filter(|_| all.quorum == experiment.followers() && below.iter().all(like_all))?;
    Some(Diagnosis {
        fault: LeaderDefect::WaitsForAll,
        sentence: format!(
            "At every W below N a write takes as long as at W = N (W = {}: {:.1} ms, W = {}: {:.1} ms), and every follower has it \
             when it is acknowledged: the leader waits for every follower.",
            first.quorum, first.mean_ms, all.quorum, all.mean_ms
        ),
        readings: readings(&experiment.compared),
    })
}

/// Flat in W and far below what a single acknowledgement takes.
fn waits_for_none(experiment: &ExperimentEvidence<'_>) -> Option<Diagnosis> {
    let one_ms = experiment.predicted_ms(1)?;
    let first = experiment.compared.iter().find(|run| run.is_shown_later)?;
    let at_once = |run: &Compared| run.mean_ms + run.margin_ms < one_ms / 2.0;
    experiment.compared.iter().all(at_once).then(|| Diagnosis {
        fault: LeaderDefect::WaitsForNone,
        sentence: format!(
            "At every W latency is far below that of a single acknowledgement ({}): the leader waits for no follower.",
            against_theory(first)
        ),
        readings: readings(&experiment.compared),
    })
}

/// Below theory beyond chance at some W at which followers lacked acknowledged writes. Without that the copies may not have
/// taken the delays of the experiment.
fn below_theory(experiment: &ExperimentEvidence<'_>) -> Option<Diagnosis> {
    let below = |run: &&Compared| run.is_shown_later && run.mean_ms + run.margin_ms < run.predicted.mean_ms;
    let runs: Vec<Compared> = experiment.compared.iter().filter(below).copied().collect();
    let worst = runs.iter().max_by(|a, b| shortfall(a).total_cmp(&shortfall(b)))?;
    let distance =
        |quorum: &u32| experiment.predicted_ms(*quorum).map_or(f64::INFINITY, |ms| (ms - worst.mean_ms).abs());
    let like = (0..worst.quorum).min_by(|a, b| distance(a).total_cmp(&distance(b)))?;
    Some(Diagnosis {
        fault: LeaderDefect::FewerThanW,
        sentence: format!(
            "Latency is below theory ({}), about that of {like} acknowledgement{}: the leader answers with fewer than W.",
            against_theory(worst),
            if like == 1 { "" } else { "s" },
        ),
        readings: readings(&runs),
    })
}

fn shortfall(run: &Compared) -> f64 {
    run.predicted.mean_ms - run.mean_ms
}

/// What did not reach the followers, in the proportion in which W leaves it out.
struct Lacking {
    what: &'static str,
    share: Bounds<f64>,
    sign: Sign,
}

/// Followers lack writes in the proportion in which W leaves them out.
fn cancels_at_quorum(experiment: &ExperimentEvidence<'_>) -> Option<Diagnosis> {
    let all: Vec<Lacking> = experiment.evidence.iter().filter_map(|run| lacking(experiment, run)).collect();
    let (below, at_n): (Vec<&Lacking>, Vec<&Lacking>) =
        all.iter().partition(|run| run.sign.quorum < experiment.followers());
    let as_cancelled = |run: &&Lacking| {
        let Bounds { lower, upper } = run.share;
        (lower - SHARE_TOLERANCE..=upper + SHARE_TOLERANCE).contains(&run.sign.expected)
    };
    // Where too few copies would be lacking to tell, a run speaks neither for it nor against.
    let telling: Vec<&Lacking> = below.into_iter().filter(|run| run.sign.expected > SHARE_TOLERANCE).collect();
    let shown = telling.iter().all(|run| as_cancelled(run) && run.share.lower > SHARE_TOLERANCE)
        && at_n.iter().all(as_cancelled);
    let first = telling.first().filter(|_| shown)?;
    let sentence = format!(
        "At W = {} {:.0} % of the {} never turned up at their followers, where {:.0} % would not if the leader gave up the \
         copies beyond the quorum, and so on down to none at W = N: the leader cancels replication once the quorum is reached.",
        first.sign.quorum,
        first.sign.measured * 100.0,
        first.what,
        first.sign.expected * 100.0
    );
    Some(Diagnosis {
        fault: LeaderDefect::CancelsAtQuorum,
        sentence,
        readings: all.iter().map(|run| run.sign).collect(),
    })
}

/// The share of copies that never came; where that is not known, the share of keys that followers never got: a key is missing
/// where all of its writes passed the follower by.
fn lacking(experiment: &ExperimentEvidence<'_>, run: &LeaderEvidence) -> Option<Lacking> {
    let followers = f64::from(experiment.followers());
    let beyond = f64::from(experiment.followers().checked_sub(run.quorum)?) / followers;
    let workload = experiment.experiment.workload;
    let writes_per_key = (f64::from(workload.writes.get()) / f64::from(workload.keys.get())).max(1.0);
    let of_copies = run.undelivered.map(|share| ("copies", share, beyond));
    let of_keys = || Some(("keys", Bounds::exactly(run.missing?), beyond.powf(writes_per_key)));
    let (what, share, expected) = of_copies.or_else(of_keys)?;
    Some(Lacking { what, share, sign: Sign { quorum: run.quorum, measured: share.upper, expected } })
}
