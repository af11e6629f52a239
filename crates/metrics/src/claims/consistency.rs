//! Claims about consistency. A verdict requires a mechanism or a counterexample, because a single run can converge by
//! chance.

use super::claim::ClaimFinding::{self, Confirmed, NotTestable, Refuted};
use super::claim::{Claim, ClaimKind, Counterexample, Divergence, Evidence, duration, quorum_list};
use crate::consistency::{Mechanism, Verdict};
use crate::figures::ExperimentFigures;
use crate::findings::{Convergence, ConvergenceState, FullQuorumVerdict};
use crate::loss::failover::keeps_order;
use crate::prediction::theory::Prediction;
use crate::rounds::AllRounds;
use crate::run::RunAnalysis;
use labctl_core::model::{LinkOrder, Quorum};

impl Divergence {
    /// `expected` is the verdict that the claim predicts.
    fn new(finding: &Convergence, expected: Verdict) -> Self {
        let verdict = finding.verdict();
        Self {
            quorum: finding.quorum,
            verdict,
            held: if verdict == Verdict::Unknown { None } else { Some(verdict == expected) },
            pairs: finding.compared,
            diverged: finding.divergent,
            overtaken: finding.causes.reordered,
            lost: finding.causes.timed_out + finding.causes.failed + finding.causes.erased,
            behind_at_last_ack: finding.behind_at_last_ack.unwrap_or(0),
            replaced: finding.overwritten,
            mechanism: finding.mechanism,
            chance_of_any: finding.simulated_probability,
            trials: finding.simulated_runs,
        }
    }
}

fn evidence(findings: &[&Convergence], expected: Verdict) -> Evidence {
    Evidence::Divergence { runs: findings.iter().map(|finding| Divergence::new(finding, expected)).collect() }
}

fn quorums(findings: &[&Convergence], condition: impl Fn(&Convergence) -> bool) -> Vec<u32> {
    findings.iter().filter(|finding| condition(finding)).map(|finding| finding.quorum).collect()
}

/// Describes a finding in a sentence that follows "At W = 1, ".
fn outcome(finding: &Convergence) -> String {
    if finding.state == ConvergenceState::Unknown {
        return "the final state of the followers is unknown.".to_owned();
    }
    if finding.state == ConvergenceState::Diverged {
        return match finding.compared {
            1 => "the only follower value diverged.".to_owned(),
            compared => format!("{} of {compared} follower values diverged.", finding.divergent),
        };
    }
    let followers = if finding.absent.is_empty() { "every follower" } else { "every follower that could be read" };
    if let Some(mechanism) = finding.guarantee() {
        let reason = mechanism.reason();
        return format!(
            "{followers} matched the leader. This is guaranteed once every message has arrived, because {reason}."
        );
    }
    let doubt = match finding.overwritten {
        Some(1) => "an older write temporarily replaced a newer one on a follower".to_owned(),
        Some(many @ 2..) => format!("older writes temporarily replaced {many} newer ones on a follower"),
        _ if finding.diverges_in_simulation() => "simulated runs with other delays diverged".to_owned(),
        _ if finding.allows_race => "only timing kept an older write from overwriting a newer one".to_owned(),
        _ => "that does not establish a guarantee".to_owned(),
    };
    format!("{followers} matched the leader, but {doubt}.")
}

/// Describes the findings. Consecutive quorums with the same outcome share a sentence.
fn describe(findings: &[&Convergence]) -> String {
    let mut sentences = Vec::new();
    for group in findings.chunk_by(|a, b| outcome(a) == outcome(b)) {
        sentences.push(format!("At {}, {}", quorum_list(&quorums(group, |_| true)), outcome(group[0])));
    }
    sentences.join(" ")
}

/// The mechanism that guarantees convergence at some of these quorums, unless followers can diverge at another.
fn guarantee_among(findings: &[&Convergence]) -> Option<(Mechanism, Vec<u32>)> {
    if findings.iter().any(|finding| finding.can_diverge()) {
        return None;
    }
    let mechanism = findings.iter().find_map(|finding| finding.guarantee())?;
    Some((mechanism, quorums(findings, |finding| finding.guarantee() == Some(mechanism))))
}

pub(super) fn inconsistent_below_n(below_n: &[&Convergence]) -> Claim {
    let diverged = quorums(below_n, |finding| finding.state == ConvergenceState::Diverged);
    let (finding, sentence) = if below_n.is_empty() {
        (NotTestable, "No W below N was run.".to_owned())
    } else if !diverged.is_empty() {
        (Confirmed, format!("Followers diverged at {}.", quorum_list(&diverged)))
    } else if below_n.iter().any(|finding| finding.can_diverge()) {
        (Confirmed, describe(below_n))
    } else if guarantee_among(below_n).is_some() {
        (Refuted, describe(below_n))
    } else {
        (NotTestable, describe(below_n))
    };
    let statement = "Followers are inconsistent for W < N: they are not guaranteed to converge";
    Claim {
        kind: ClaimKind::InconsistentBelowN,
        statement,
        finding,
        sentence,
        evidence: evidence(below_n, Verdict::Inconsistent),
    }
}

pub(super) fn consistent_at_n(verdict: FullQuorumVerdict, at_n: Option<&Convergence>, followers: u32) -> Claim {
    let finding = match verdict.is_guaranteed() {
        Some(true) => Confirmed,
        // A race at another W is no counterexample, because a leader that locks each key prevents the race only at W = N.
        Some(false) if at_n.is_some_and(Convergence::can_diverge) => Refuted,
        _ => NotTestable,
    };
    let sentence = at_n.map_or_else(|| format!("There are no results at W = {followers}."), |at_n| describe(&[at_n]));
    let statement = "Followers are consistent at W = N: they are guaranteed to converge";
    Claim {
        kind: ClaimKind::ConsistentAtN,
        statement,
        finding,
        sentence,
        evidence: evidence(at_n.as_slice(), Verdict::Consistent),
    }
}

/// "Only when" claims that W = N is necessary, so only a guarantee at a smaller W refutes it. The evidence also lists
/// the experiments in which W = N was not sufficient.
pub(super) fn guaranteed_only_at_n(
    experiment: &AllRounds<'_>,
    below_n: &[&Convergence],
    others: &[AllRounds<'_>],
) -> Claim {
    let same_system = others.iter().filter(|other| other.first.system_name() == experiment.first.system_name());
    let mut examples = Vec::new();
    for candidate in [experiment].into_iter().chain(same_system) {
        examples.extend(diverged_at_n(candidate));
        examples.extend(guaranteed_below_n(candidate));
    }
    let refutation = examples.iter().find(|example| matches!(example, Counterexample::ConsistentBelowN { .. }));
    let unsafe_quorums = quorums(below_n, Convergence::can_diverge);
    let is_necessary =
        !unsafe_quorums.is_empty() && (1..experiment.first.followers()).all(|quorum| unsafe_quorums.contains(&quorum));
    let (finding, sentence) = match refutation {
        Some(Counterexample::ConsistentBelowN { experiment: name, mechanism, quorums, .. }) => {
            let place = if *name == experiment.first.name {
                "this experiment".to_owned()
            } else {
                format!("the experiment `{name}`")
            };
            let smallest = quorums.first().copied().unwrap_or_default();
            let reason = mechanism.reason();
            (Refuted, format!("W = N is not necessary: in {place}, even W = {smallest} is enough, since {reason}."))
        }
        _ if is_necessary => (
            Confirmed,
            format!(
                "With this configuration, followers can diverge at {}, so no W below N is enough. This does not mean \
                 that W = N is enough.",
                quorum_list(&unsafe_quorums)
            ),
        ),
        _ => (NotTestable, "These runs do not establish whether a W below N is enough.".to_owned()),
    };
    let statement = "Consistency is guaranteed only when W = N";
    Claim {
        kind: ClaimKind::GuaranteedOnlyAtN,
        statement,
        finding,
        sentence,
        evidence: Evidence::Counterexamples { examples },
    }
}

fn diverged_at_n(experiment: &AllRounds<'_>) -> Option<Counterexample> {
    let findings = experiment.convergence();
    let at_n =
        findings.iter().find(|finding| finding.quorum == experiment.first.followers() && finding.can_diverge())?;
    let ExperimentFigures { name, config, .. } = experiment.first;
    Some(Counterexample::DivergedAtN {
        experiment: name.clone(),
        pacing: config.workload.pacing,
        order: config.network.order,
        run: Divergence::new(at_n, Verdict::Consistent),
    })
}

fn guaranteed_below_n(experiment: &AllRounds<'_>) -> Option<Counterexample> {
    let findings = experiment.convergence();
    let below_n: Vec<_> = findings.iter().filter(|finding| finding.quorum < experiment.first.followers()).collect();
    let (mechanism, quorums) = guarantee_among(&below_n)?;
    let ExperimentFigures { name, config, .. } = experiment.first;
    Some(Counterexample::ConsistentBelowN { experiment: name.clone(), order: config.network.order, mechanism, quorums })
}

/// The claim about the benefit and cost of ordered links. `None` if the experiment's links are independent.
pub(super) fn never_diverge(experiment: &ExperimentFigures, findings: &[Convergence]) -> Option<Claim> {
    if experiment.config.link_order() == LinkOrder::Independent {
        return None;
    }
    let findings: Vec<&Convergence> = findings.iter().collect();
    let (finding, sentence) = evaluate_ordered(&findings);
    let sentence = format!("{sentence}{}", cost_of_order(experiment));
    let statement = "With ordered links, followers converge at any W unless a message is lost, at the cost of \
     head-of-line blocking";
    Some(Claim {
        kind: ClaimKind::OrderedLinks,
        statement,
        finding,
        sentence,
        evidence: evidence(&findings, Verdict::Consistent),
    })
}

fn evaluate_ordered(findings: &[&Convergence]) -> (ClaimFinding, String) {
    const ORDERED: Option<Mechanism> = Some(Mechanism::OrderedLinks);
    let diverged = quorums(findings, |found| found.mechanism == ORDERED && found.state == ConvergenceState::Diverged);
    if !diverged.is_empty() {
        return (
            Refuted,
            format!("At {}, followers diverged, although every message arrived.", quorum_list(&diverged)),
        );
    }
    let guaranteed = quorums(findings, |found| found.guarantee() == ORDERED);
    let others = quorums(findings, |found| found.guarantee() != ORDERED);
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
    let compare = |run: &RunAnalysis| {
        let quorum = Quorum::try_from(i64::from(run.quorum)).ok()?;
        let unordered = Prediction::new(&independent, quorum).ok()?.mean_ms();
        Some((quorum, run.latency.predicted?.mean_ms, unordered))
    };
    let compared: Vec<_> = experiment.runs.iter().filter(|run| run.quorum > 0).filter_map(compare).collect();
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
