//! Claims about consistency. A finding requires a mechanism or a counterexample, because a single run can converge by
//! chance.

use super::claim::ClaimFinding::{self, Confirmed, NotTestable, Refuted};
use super::claim::{Claim, Counterexample, Divergence, Evidence, quorum_list};
use crate::consistency::{Cause, Mechanism, Verdict};
use crate::figures::ExperimentFigures;
use crate::prediction::theory::Prediction;
use crate::run_figures::RunFigures;
use labctl_core::config::ExperimentName;
use labctl_core::model::{LinkOrder, Quorum};

impl Divergence {
    /// `expected` is the verdict that the claim predicts for this run.
    fn from_run(run: &RunFigures, expected: Verdict) -> Self {
        let settled = &run.consistency.settled;
        let verdict = run.consistency.verdict;
        let caused =
            |is: fn(Cause) -> bool| settled.differing().filter(|cell| cell.cause.is_some_and(is)).count() as u64;
        let model = run.expected.as_ref().filter(|_| verdict != Verdict::Unknown && run.replaced.is_none());
        let refuted = model.filter(|expected| (settled.total.differing() as f64) < expected.diverged.low);
        Self {
            quorum: run.quorum(),
            verdict,
            held: (verdict != Verdict::Unknown).then_some(verdict == expected),
            pairs: settled.total.pairs(),
            diverged: settled.total.differing(),
            overtaken: caused(|cause| matches!(cause, Cause::Overtaken { .. })),
            lost: caused(|cause| matches!(cause, Cause::Lost { .. } | Cause::Erased { .. })),
            behind_at_last_ack: run.consistency.at_last_ack.total.differing(),
            replaced: run.replaced,
            mechanism: run.mechanism,
            chance_of_any: run.expected.as_ref().map(|expected| expected.chance_of_any),
            trials: run.expected.as_ref().map(|expected| expected.trials),
            refutes_model: refuted.map(|expected| (expected.diverged.low, expected.diverged.high)),
        }
    }

    /// Whether this run or the simulation shows that followers can diverge.
    fn may_differ(&self) -> bool {
        let is_simulated = self.mechanism.is_none() && self.share().is_some();
        self.verdict == Verdict::Inconsistent || self.replaced.is_some_and(|replaced| replaced > 0) || is_simulated
    }

    /// The mechanism that guarantees convergence, provided that the run agrees with it.
    fn guarantee(&self) -> Option<Mechanism> {
        self.mechanism.filter(|_| self.verdict == Verdict::Consistent && !self.may_differ())
    }

    /// Describes the final state, e.g. "2 of 50 follower values diverged (2 due to out-of-order arrival)".
    fn outcome(&self) -> String {
        match (self.diverged, self.pairs) {
            (0, 1) => return "the only follower value matched the leader".to_owned(),
            (0, pairs) => return format!("all {pairs} follower values matched the leader"),
            _ => {}
        }
        let unexplained = self.diverged.saturating_sub(self.overtaken + self.lost);
        let causes: Vec<String> = [
            (self.overtaken, "due to out-of-order arrival"),
            (self.lost, "due to a lost write"),
            (unexplained, "with an unknown cause"),
        ]
        .into_iter()
        .filter(|(number, _)| *number > 0)
        .map(|(number, why)| format!("{number} {why}"))
        .collect();
        let which = match self.pairs {
            1 => "the only follower value".to_owned(),
            pairs => format!("{} of {pairs} follower values", self.diverged),
        };
        format!("{which} diverged ({})", causes.join(", "))
    }

    /// A clause giving the evidence that a consistent run could have diverged. Empty if there is none.
    fn divergence_evidence(&self) -> String {
        let replaced = self.replaced.filter(|replaced| *replaced > 0).map(|replaced| match replaced {
            1 => "an older write temporarily replaced a newer one on a follower".to_owned(),
            many => format!("older writes temporarily replaced {many} newer ones on a follower"),
        });
        let share = self.share().map(|share| format!("{share} of simulated runs diverged"));
        replaced.into_iter().chain(share).collect::<Vec<_>>().join(", and ")
    }

    /// The percentage of simulated runs that diverged. `None` if it is zero or the model does not fit this system.
    fn share(&self) -> Option<String> {
        let chance = self.chance_of_any.filter(|chance| *chance > 0.0 && self.refutes_model.is_none())?;
        Some(match chance * 100.0 {
            percent if percent < 0.5 => "fewer than 1%".to_owned(),
            percent if percent > 99.5 && percent < 100.0 => "more than 99%".to_owned(),
            percent => format!("{percent:.0}%"),
        })
    }
}

fn claim(statement: &'static str, finding: ClaimFinding, sentence: String, runs: Vec<Divergence>) -> Claim {
    Claim { statement, finding, sentence, evidence: Evidence::Divergence { runs } }
}

fn quorums<'a>(runs: impl IntoIterator<Item = &'a Divergence>) -> Vec<u32> {
    runs.into_iter().map(|run| run.quorum).collect()
}

fn below_n(experiment: &ExperimentFigures) -> Vec<Divergence> {
    let below = experiment.runs.iter().filter(|run| run.quorum() < experiment.followers());
    below.map(|run| Divergence::from_run(run, Verdict::Inconsistent)).collect()
}

fn at_n(experiment: &ExperimentFigures) -> Option<Divergence> {
    let run = Divergence::from_run(experiment.at(experiment.followers())?, Verdict::Consistent);
    // A model that is refuted at another W does not apply at this one either.
    let elsewhere = || below_n(experiment).iter().find_map(|run| run.refutes_model);
    Some(Divergence { refutes_model: run.refutes_model.or_else(elsewhere), ..run })
}

pub(super) fn inconsistent_below_n(experiment: &ExperimentFigures) -> Claim {
    let runs = below_n(experiment);
    let (finding, sentence) = evaluate_below_n(&runs);
    claim("Followers are inconsistent for W < N: they are not guaranteed to converge", finding, sentence, runs)
}

fn evaluate_below_n(runs: &[Divergence]) -> (ClaimFinding, String) {
    if runs.is_empty() {
        return (NotTestable, "No W below N was run.".to_owned());
    }
    if let Some(mechanism) = runs.iter().find_map(Divergence::guarantee) {
        let guaranteed: Vec<&Divergence> = runs.iter().filter(|run| run.guarantee().is_some()).collect();
        let lagged = quorums(guaranteed.iter().copied().filter(|run| run.behind_at_last_ack > 0));
        let (guaranteed, reason) = (quorum_list(&quorums(guaranteed)), mechanism.reason());
        let mut text = format!(
            "At {guaranteed}, all followers converged. This is guaranteed once every message has arrived, \
             because {reason}."
        );
        if !lagged.is_empty() {
            let lagged = quorum_list(&lagged);
            text += &format!(
                " At {lagged}, some followers were still behind when the last write completed, and \
             caught up afterwards."
            );
        }
        return (Refuted, text);
    }
    let unknown = quorums(runs.iter().filter(|run| run.verdict == Verdict::Unknown));
    if !unknown.is_empty() {
        return (NotTestable, format!("The final state of the followers at {} is unknown.", quorum_list(&unknown)));
    }
    if let Some((run, (low, high))) = runs.iter().find_map(|run| Some((run, run.refutes_model?))) {
        let text = format!(
            "At W = {}, only {} of {} follower values diverged. If followers kept the last write to arrive, {low:.0} \
             to {high:.0} would diverge, so the followers seem to ignore older writes.",
            run.quorum, run.diverged, run.pairs
        );
        return (NotTestable, text);
    }
    let unproven = quorums(runs.iter().filter(|run| !run.may_differ()));
    if !unproven.is_empty() {
        let unproven = quorum_list(&unproven);
        return (
            NotTestable,
            format!("At {unproven}, all followers converged, but this can happen by chance in a single run."),
        );
    }
    let counts: Vec<String> =
        runs.iter().map(|run| format!("{} of {} at W = {}", run.diverged, run.pairs, run.quorum)).collect();
    let converged_by_chance = runs.iter().filter(|run| run.verdict == Verdict::Consistent);
    let converged_by_chance: String = converged_by_chance
        .map(|run| format!(" At W = {}, convergence is not guaranteed: {}.", run.quorum, run.divergence_evidence()))
        .collect();
    (Confirmed, format!("Divergent follower values: {}.{converged_by_chance}", counts.join(", ")))
}

pub(super) fn consistent_at_n(experiment: &ExperimentFigures) -> Claim {
    let run = at_n(experiment);
    let (finding, sentence) = match &run {
        None => (NotTestable, format!("W = {} was not run.", experiment.followers())),
        Some(run) => evaluate_at_n(run),
    };
    let statement = "Followers are consistent at W = N: they are guaranteed to converge";
    claim(statement, finding, sentence, run.into_iter().collect())
}

fn evaluate_at_n(run: &Divergence) -> (ClaimFinding, String) {
    let outcome = run.outcome();
    if run.verdict == Verdict::Unknown {
        return (NotTestable, format!("The final state of the followers at W = {} is unknown.", run.quorum));
    }
    if run.verdict == Verdict::Inconsistent {
        let simulated = run
            .share()
            .map_or_else(String::new, |share| format!(" Followers also diverged in {share} of simulated runs."));
        return (Refuted, format!("In this run, {outcome}.{simulated}"));
    }
    if run.may_differ() {
        return (
            Refuted,
            format!("In this run, {outcome}, but this is not guaranteed: {}.", run.divergence_evidence()),
        );
    }
    match run.guarantee() {
        Some(mechanism) => {
            let reason = mechanism.reason();
            (
                Confirmed,
                format!("In this run, {outcome}. This is guaranteed once every message has arrived, because {reason}."),
            )
        }
        None => (NotTestable, format!("In this run, {outcome}. A single run does not establish a guarantee.")),
    }
}

pub(super) fn guaranteed_only_at_n(experiment: &ExperimentFigures, others: &[ExperimentFigures]) -> Claim {
    let all = [experiment].into_iter().chain(others);
    let examples: Vec<Counterexample> =
        all.flat_map(|experiment| [diverged_at_n(experiment), consistent_below_n(experiment)]).flatten().collect();
    let (finding, sentence) = if examples.is_empty() {
        (NotTestable, without_counterexample(experiment))
    } else {
        (Refuted, describe_all(&examples))
    };
    let statement = "Consistency is guaranteed only when W = N";
    Claim { statement, finding, sentence, evidence: Evidence::Counterexamples { examples } }
}

fn diverged_at_n(experiment: &ExperimentFigures) -> Option<Counterexample> {
    let run = at_n(experiment).filter(|run| evaluate_at_n(run).0 == Refuted)?;
    Some(Counterexample::DivergedAtN {
        experiment: experiment.name.clone(),
        pacing: experiment.config.workload.pacing,
        order: experiment.config.network.order,
        run,
    })
}

fn consistent_below_n(experiment: &ExperimentFigures) -> Option<Counterexample> {
    let runs = below_n(experiment);
    let mechanism = runs.iter().find_map(Divergence::guarantee)?;
    Some(Counterexample::ConsistentBelowN {
        experiment: experiment.name.clone(),
        order: experiment.config.network.order,
        mechanism,
        quorums: quorums(runs.iter().filter(|run| run.guarantee().is_some())),
    })
}

/// Describes the first counterexample of each kind, preferring the current experiment, and lists the others by name.
fn describe_all(examples: &[Counterexample]) -> String {
    let is_at_n = |example: &&Counterexample| matches!(example, Counterexample::DivergedAtN { .. });
    let (at_n, below_n): (Vec<_>, Vec<_>) = examples.iter().partition(is_at_n);
    let describe_kind = |kind: Vec<&Counterexample>| {
        let (first, more) = kind.split_first()?;
        let names: Vec<String> = more.iter().map(|example| format!("`{}`", example.experiment())).collect();
        let more = if names.is_empty() { String::new() } else { format!(" The same applies to {}.", names.join(", ")) };
        Some(format!("{}{more}", describe(first)))
    };
    [describe_kind(at_n), describe_kind(below_n)].into_iter().flatten().collect::<Vec<_>>().join(" ")
}

impl Counterexample {
    fn experiment(&self) -> &ExperimentName {
        match self {
            Self::DivergedAtN { experiment, .. } | Self::ConsistentBelowN { experiment, .. } => experiment,
        }
    }
}

fn describe(example: &Counterexample) -> String {
    match example {
        Counterexample::DivergedAtN { experiment, run, .. } => {
            let but = match run.verdict {
                Verdict::Consistent => format!(", but only by chance: {}", run.divergence_evidence()),
                Verdict::Inconsistent | Verdict::Unknown => String::new(),
            };
            format!(
                "W = N does not guarantee consistency: in `{experiment}` at W = {}, {}{but}.",
                run.quorum,
                run.outcome()
            )
        }
        Counterexample::ConsistentBelowN { experiment, mechanism, quorums, .. } => format!(
            "W = N is not necessary: in `{experiment}`, even W = {} is enough, since {}.",
            quorums.iter().min().copied().unwrap_or_default(),
            mechanism.reason()
        ),
    }
}

fn without_counterexample(experiment: &ExperimentFigures) -> String {
    let here = at_n(experiment).and_then(|run| run.guarantee()).map_or_else(String::new, |mechanism| {
        format!(" Here W = {} is enough, since {}.", experiment.followers(), mechanism.reason())
    });
    format!(
        "These runs contain no counterexample, but they do not establish a guarantee under other conditions.{here} \
         The experiments \
         `quorum` and `versioned` test this claim."
    )
}

/// The claim about the benefit and cost of ordered links. `None` if the experiment's links are independent.
pub(super) fn never_diverge(experiment: &ExperimentFigures) -> Option<Claim> {
    if experiment.config.link_order() == LinkOrder::Independent {
        return None;
    }
    let runs: Vec<Divergence> =
        experiment.runs.iter().map(|run| Divergence::from_run(run, Verdict::Consistent)).collect();
    let (finding, sentence) = evaluate_ordered(&runs);
    let sentence = format!("{sentence}{}", cost_of_order(experiment));
    let statement = "With ordered links, followers converge at any W unless a message is lost, at the cost of \
     head-of-line blocking";
    Some(Claim { statement, finding, sentence, evidence: Evidence::Divergence { runs } })
}

fn evaluate_ordered(runs: &[Divergence]) -> (ClaimFinding, String) {
    let has_lossless_links = |run: &&Divergence| run.mechanism == Some(Mechanism::OrderedLinks);
    if let Some(run) = runs.iter().filter(has_lossless_links).find(|run| run.verdict == Verdict::Inconsistent) {
        return (Refuted, format!("At W = {}, every message arrived, yet {}.", run.quorum, run.outcome()));
    }
    let is_guaranteed = |run: &&Divergence| run.guarantee() == Some(Mechanism::OrderedLinks);
    let guaranteed = quorums(runs.iter().filter(is_guaranteed));
    let others = quorums(runs.iter().filter(|run| !is_guaranteed(run)));
    if guaranteed.is_empty() {
        return (NotTestable, "No run confirms that every message was delivered.".to_owned());
    }
    let reason = Mechanism::OrderedLinks.reason();
    let guarantee_text =
        format!("At {}, all followers converged, which is guaranteed because {reason}.", quorum_list(&guaranteed));
    if others.is_empty() {
        return (Confirmed, guarantee_text);
    }
    let rest = quorum_list(&others);
    (
        NotTestable,
        format!(
            "{guarantee_text} At {rest}, the claim could not be tested: either some messages are not known to \
             have arrived, or followers use version checks."
        ),
    )
}

/// Compares predicted latency over ordered and independent links at the lowest and highest W. The result starts with a
/// space so that it can be appended to a sentence.
fn cost_of_order(experiment: &ExperimentFigures) -> String {
    let mut independent = experiment.config.clone();
    independent.network.link = Some(LinkOrder::Independent);
    let compare = |run: &RunFigures| {
        let quorum = Quorum::try_from(i64::from(run.quorum())).ok()?;
        let unordered = Prediction::new(&independent, quorum).ok()?.mean_ms();
        Some((quorum, run.latency.predicted?.mean_ms, unordered))
    };
    let compared: Vec<_> = experiment.runs.iter().filter(|run| run.quorum() > 0).filter_map(compare).collect();
    if !compared.is_empty() && compared.iter().all(|(_, ordered, unordered)| ordered == unordered) {
        return " The model predicts no latency cost from ordering, because each link's delay is constant.".to_owned();
    }
    let ends = compared.first().into_iter().chain(compared.last().filter(|_| compared.len() > 1));
    let ends = ends
        .map(|(quorum, ordered, unordered)| format!("{ordered:.1} ms instead of {unordered:.1} ms at W = {quorum}"));
    let ends = ends.collect::<Vec<String>>().join(" and ");
    if ends.is_empty() {
        return ends;
    }
    format!(
        " With ordering, the model predicts a mean latency of {ends}, because a delayed message blocks those behind it."
    )
}
