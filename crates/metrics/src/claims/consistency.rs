//! Claims about consistency. A finding requires a mechanism or a counterexample, because a single run can converge by
//! chance.

use super::claim::ClaimFinding::{self, Confirmed, NotTestable, Refuted};
use super::claim::{Claim, Counterexample, Divergence, Evidence, duration, quorum_list};
use crate::consistency::{CauseCounts, Mechanism, Verdict};
use crate::figures::ExperimentFigures;
use crate::loss::failover::keeps_order;
use crate::prediction::theory::Prediction;
use crate::rounds::AllRounds;
use crate::run_figures::RunFigures;
use labctl_core::config::ExperimentName;
use labctl_core::model::{LinkOrder, Quorum};

/// One divergent round decides the verdict. A verdict of consistent needs every round.
fn verdict_of_rounds(rounds: &[&RunFigures]) -> Verdict {
    let worst_first = [Verdict::Inconsistent, Verdict::Unknown].into_iter();
    let mut found = worst_first.filter(|verdict| rounds.iter().any(|run| run.consistency.verdict == *verdict));
    found.next().unwrap_or(Verdict::Consistent)
}

impl Divergence {
    /// Combines the rounds at one quorum. `expected` is the verdict that the claim predicts for them.
    fn at(experiment: &AllRounds<'_>, quorum: u32, expected: Verdict) -> Option<Self> {
        let mut rounds = experiment.at(quorum);
        let first = *rounds.first()?;
        let verdict = verdict_of_rounds(&rounds);
        let mechanism = first.mechanism.filter(|_| rounds.iter().all(|run| run.mechanism == first.mechanism));
        if verdict == Verdict::Inconsistent {
            // As in the summary, a round in which replication did not finish is not counted.
            rounds.retain(|run| run.summary.diverged.is_some());
        }
        let causes = CauseCounts::of(rounds.iter().flat_map(|run| run.consistency.settled.differing()));
        Some(Self {
            quorum,
            verdict,
            held: (verdict != Verdict::Unknown).then_some(verdict == expected),
            pairs: rounds.iter().map(|run| run.consistency.settled.total.pairs()).sum(),
            diverged: rounds.iter().map(|run| run.consistency.settled.total.differing()).sum(),
            overtaken: causes.reordered,
            lost: causes.timed_out + causes.failed + causes.erased,
            behind_at_last_ack: rounds.iter().map(|run| run.consistency.at_last_ack.total.differing()).sum(),
            replaced: rounds.iter().map(|run| run.replaced).sum(),
            mechanism,
            chance_of_any: first.expected.as_ref().map(|expected| expected.chance_of_any),
            trials: first.expected.as_ref().map(|expected| expected.trials),
            refutes_model: None,
        })
    }

    /// Whether these runs or the simulation show that followers can diverge.
    fn may_differ(&self) -> bool {
        self.verdict == Verdict::Inconsistent || self.divergence_evidence().is_some()
    }

    /// The mechanism that guarantees convergence, provided that the runs agree with it.
    fn guarantee(&self) -> Option<Mechanism> {
        self.mechanism.filter(|_| self.verdict == Verdict::Consistent && !self.may_differ())
    }

    /// Describes the final state, e.g. "At W = 5, 2 of 50 follower values diverged".
    fn outcome(&self) -> String {
        let outcome = match (self.diverged, self.pairs) {
            (0, _) => "every follower matched the leader".to_owned(),
            (_, 1) => "the only follower value diverged".to_owned(),
            (diverged, pairs) => format!("{diverged} of {pairs} follower values diverged"),
        };
        format!("At W = {}, {outcome}", self.quorum)
    }

    /// A clause that shows that consistent runs could have diverged. A measurement is preferred to the simulation.
    fn divergence_evidence(&self) -> Option<String> {
        match self.replaced {
            Some(1) => Some("an older write temporarily replaced a newer one on a follower".to_owned()),
            Some(many @ 2..) => Some(format!("older writes temporarily replaced {many} newer ones on a follower")),
            _ if self.mechanism.is_none() && self.chance_of_any.is_some_and(|chance| chance > 0.0) => {
                Some("simulated runs with other delays diverged".to_owned())
            }
            _ => None,
        }
    }
}

fn claim(statement: &'static str, finding: ClaimFinding, sentence: String, runs: Vec<Divergence>) -> Claim {
    Claim { statement, finding, sentence, evidence: Evidence::Divergence { runs } }
}

fn quorums<'a>(runs: impl IntoIterator<Item = &'a Divergence>) -> Vec<u32> {
    runs.into_iter().map(|run| run.quorum).collect()
}

fn at_every_quorum(experiment: &AllRounds<'_>, expected: Verdict) -> Vec<Divergence> {
    experiment.first.runs.iter().filter_map(|run| Divergence::at(experiment, run.quorum(), expected)).collect()
}

fn below_n(experiment: &AllRounds<'_>) -> Vec<Divergence> {
    let mut runs = at_every_quorum(experiment, Verdict::Inconsistent);
    runs.retain(|run| run.quorum < experiment.first.followers());
    runs
}

fn at_n(experiment: &AllRounds<'_>) -> Option<Divergence> {
    Divergence::at(experiment, experiment.first.at(experiment.first.followers())?.quorum(), Verdict::Consistent)
}

pub(super) fn inconsistent_below_n(experiment: &AllRounds<'_>) -> Claim {
    let runs = below_n(experiment);
    let (finding, sentence) = evaluate_below_n(&runs);
    claim("Followers are inconsistent for W < N: they are not guaranteed to converge", finding, sentence, runs)
}

/// The mechanism that guarantees convergence at some of these quorums, unless followers diverged at another.
fn guarantee_among(runs: &[Divergence]) -> Option<(Mechanism, Vec<u32>)> {
    let mechanism = runs.iter().find_map(Divergence::guarantee)?;
    let guaranteed = quorums(runs.iter().filter(|run| run.guarantee() == Some(mechanism)));
    runs.iter().all(|run| run.verdict != Verdict::Inconsistent).then_some((mechanism, guaranteed))
}

fn guaranteed(quorums: &[u32], mechanism: Mechanism) -> String {
    format!(
        "At {}, every follower matched the leader. This is guaranteed once every message has arrived, because {}.",
        quorum_list(quorums),
        mechanism.reason()
    )
}

fn evaluate_below_n(runs: &[Divergence]) -> (ClaimFinding, String) {
    if runs.is_empty() {
        return (NotTestable, "No W below N was run.".to_owned());
    }
    if let Some((mechanism, quorums)) = guarantee_among(runs) {
        return (Refuted, guaranteed(&quorums, mechanism));
    }
    let with_verdict = |verdict| runs.iter().filter(move |run| run.verdict == verdict);
    let mut sentences = Vec::new();
    let diverged = quorums(with_verdict(Verdict::Inconsistent));
    if !diverged.is_empty() {
        sentences.push(format!("Followers diverged at {}.", quorum_list(&diverged)));
    }
    sentences.extend(with_verdict(Verdict::Consistent).filter_map(matched_by_chance));
    let unproven = quorums(with_verdict(Verdict::Consistent).filter(|run| !run.may_differ()));
    if !unproven.is_empty() {
        sentences.push(matched_without_guarantee(&unproven));
    }
    let unknown = quorums(with_verdict(Verdict::Unknown));
    if !unknown.is_empty() {
        sentences.push(unknown_state(&unknown));
    }
    (if unproven.is_empty() && unknown.is_empty() { Confirmed } else { NotTestable }, sentences.join(" "))
}

fn matched_by_chance(run: &Divergence) -> Option<String> {
    Some(format!("{}, but {}.", run.outcome(), run.divergence_evidence()?))
}

fn matched_without_guarantee(quorums: &[u32]) -> String {
    format!("At {}, every follower matched the leader, but that does not establish a guarantee.", quorum_list(quorums))
}

fn unknown_state(quorums: &[u32]) -> String {
    format!("The final state of the followers at {} is unknown.", quorum_list(quorums))
}

pub(super) fn consistent_at_n(experiment: &AllRounds<'_>) -> Claim {
    let run = at_n(experiment);
    let (finding, sentence) = match &run {
        None => (NotTestable, format!("There are no results at W = {}.", experiment.first.followers())),
        Some(run) => evaluate_at_n(run),
    };
    let statement = "Followers are consistent at W = N: they are guaranteed to converge";
    claim(statement, finding, sentence, run.into_iter().collect())
}

fn evaluate_at_n(run: &Divergence) -> (ClaimFinding, String) {
    match (run.verdict, matched_by_chance(run), run.guarantee()) {
        (Verdict::Unknown, ..) => (NotTestable, unknown_state(&[run.quorum])),
        (Verdict::Inconsistent, ..) => (Refuted, format!("{}.", run.outcome())),
        (Verdict::Consistent, Some(sentence), _) => (Refuted, sentence),
        (Verdict::Consistent, None, Some(mechanism)) => (Confirmed, guaranteed(&[run.quorum], mechanism)),
        (Verdict::Consistent, None, None) => (NotTestable, matched_without_guarantee(&[run.quorum])),
    }
}

pub(super) fn guaranteed_only_at_n(experiment: &AllRounds<'_>, others: &[AllRounds<'_>]) -> Claim {
    let same_system = others.iter().filter(|other| other.first.system_name() == experiment.first.system_name());
    let mut examples = Vec::new();
    examples.extend([diverged_at_n(experiment), consistent_below_n(experiment)].into_iter().flatten());
    examples.extend(same_system.flat_map(|other| [diverged_at_n(other), consistent_below_n(other)]).flatten());
    let (finding, sentence) = if examples.is_empty() {
        (NotTestable, "These runs contain no counterexample, but other conditions may produce one.".to_owned())
    } else {
        (Refuted, describe_all(&examples))
    };
    let statement = "Consistency is guaranteed only when W = N";
    Claim { statement, finding, sentence, evidence: Evidence::Counterexamples { examples } }
}

fn diverged_at_n(experiment: &AllRounds<'_>) -> Option<Counterexample> {
    let run = at_n(experiment).filter(|run| evaluate_at_n(run).0 == Refuted)?;
    let ExperimentFigures { name, config, .. } = experiment.first;
    Some(Counterexample::DivergedAtN {
        experiment: name.clone(),
        pacing: config.workload.pacing,
        order: config.network.order,
        run,
    })
}

fn consistent_below_n(experiment: &AllRounds<'_>) -> Option<Counterexample> {
    let (mechanism, quorums) = guarantee_among(&below_n(experiment))?;
    let ExperimentFigures { name, config, .. } = experiment.first;
    Some(Counterexample::ConsistentBelowN { experiment: name.clone(), order: config.network.order, mechanism, quorums })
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
            let verb = if run.verdict == Verdict::Inconsistent { "diverged" } else { "can diverge" };
            format!("W = N is not sufficient: in `{experiment}`, followers {verb} at W = {}.", run.quorum)
        }
        Counterexample::ConsistentBelowN { experiment, mechanism, quorums, .. } => format!(
            "W = N is not necessary: in `{experiment}`, even W = {} is enough, since {}.",
            quorums.iter().min().copied().unwrap_or_default(),
            mechanism.reason()
        ),
    }
}

/// The claim about the benefit and cost of ordered links. `None` if the experiment's links are independent.
pub(super) fn never_diverge(experiment: &AllRounds<'_>) -> Option<Claim> {
    if experiment.first.config.link_order() == LinkOrder::Independent {
        return None;
    }
    let runs = at_every_quorum(experiment, Verdict::Consistent);
    let (finding, sentence) = evaluate_ordered(&runs);
    let sentence = format!("{sentence}{}", cost_of_order(experiment.first));
    let statement = "With ordered links, followers converge at any W unless a message is lost, at the cost of \
     head-of-line blocking";
    Some(Claim { statement, finding, sentence, evidence: Evidence::Divergence { runs } })
}

fn evaluate_ordered(runs: &[Divergence]) -> (ClaimFinding, String) {
    let has_lossless_links = |run: &&Divergence| run.mechanism == Some(Mechanism::OrderedLinks);
    if let Some(run) = runs.iter().filter(has_lossless_links).find(|run| run.verdict == Verdict::Inconsistent) {
        return (Refuted, format!("{}, although every message arrived.", run.outcome()));
    }
    let is_guaranteed = |run: &&Divergence| run.guarantee() == Some(Mechanism::OrderedLinks);
    let guaranteed = quorums(runs.iter().filter(is_guaranteed));
    let others = quorums(runs.iter().filter(|run| !is_guaranteed(run)));
    if guaranteed.is_empty() {
        return (
            NotTestable,
            "No quorum shows the effect of ordering alone: messages may have been lost, or followers check versions."
                .to_owned(),
        );
    }
    let reason = Mechanism::OrderedLinks.reason();
    let guarantee_text =
        format!("At {}, every follower matched the leader, because {reason}.", quorum_list(&guaranteed));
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
    // Both predictions omit the writes that time out, so they would cover different writes.
    if !keeps_order(&experiment.config) {
        return String::new();
    }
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
    let ends = ends.map(|(quorum, ordered, unordered)| {
        format!("{} instead of {} at W = {quorum}", duration(*ordered), duration(*unordered))
    });
    let ends = ends.collect::<Vec<String>>().join(" and ");
    if ends.is_empty() {
        return ends;
    }
    format!(
        " With ordering, the model predicts a mean latency of {ends}, because a delayed message blocks those behind it."
    )
}
