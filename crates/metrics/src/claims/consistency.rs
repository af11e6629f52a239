//! Claims about consistency. A verdict requires a mechanism or a counterexample, because a single run can converge by
//! chance.

use super::claim::ClaimFinding::{Confirmed, NotTestable, Refuted};
use super::claim::{Claim, ClaimEvidence, ClaimKind, Counterexample, QuorumDivergence};
use super::grounds::{Grounds, MatchDoubt, OrderingCost, QuorumOutcome};
use crate::consistency::{Mechanism, Verdict};
use crate::figures::ExperimentFigures;
use crate::findings::{Convergence, ConvergenceState, FullQuorumVerdict};
use crate::loss::failover::keeps_order;
use crate::prediction::theory::Prediction;
use crate::rounds::AllRounds;
use labctl_core::model::LinkOrder;

impl QuorumDivergence {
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

fn evidence(findings: &[&Convergence], expected: Verdict) -> ClaimEvidence {
    ClaimEvidence::Divergence {
        runs: findings.iter().map(|finding| QuorumDivergence::new(finding, expected)).collect(),
    }
}

fn quorums(findings: &[&Convergence], condition: impl Fn(&Convergence) -> bool) -> Vec<u32> {
    findings.iter().filter(|finding| condition(finding)).map(|finding| finding.quorum).collect()
}

fn outcome(finding: &Convergence) -> QuorumOutcome {
    let overwritten = finding.overwritten.unwrap_or(0);
    let doubt = if overwritten > 0 {
        MatchDoubt::Overwritten
    } else if finding.diverges_in_simulation() {
        MatchDoubt::SimulationDiverged
    } else if finding.allows_race {
        MatchDoubt::RacePossible
    } else {
        MatchDoubt::NoMechanism
    };
    match finding.guarantee() {
        Some(mechanism) => QuorumOutcome::Guaranteed { mechanism },
        None if finding.has_matched() => {
            QuorumOutcome::Matched { is_partial: !finding.absent.is_empty(), doubt, overwritten }
        }
        None => QuorumOutcome::Unknown,
    }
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
    let finding = if below_n.iter().any(|finding| finding.can_diverge()) {
        Confirmed
    } else if guarantee_among(below_n).is_some() {
        Refuted
    } else {
        NotTestable
    };
    let grounds = if below_n.is_empty() {
        Grounds::MissingQuorums
    } else if diverged.is_empty() {
        let groups = below_n.chunk_by(|a, b| outcome(a) == outcome(b));
        Grounds::NoneDiverged { outcomes: groups.map(|group| (quorums(group, |_| true), outcome(group[0]))).collect() }
    } else {
        Grounds::Diverged { quorums: diverged }
    };
    Claim { kind: ClaimKind::InconsistentBelowN, finding, grounds, evidence: evidence(below_n, Verdict::Inconsistent) }
}

pub(super) fn consistent_at_n(verdict: FullQuorumVerdict, at_n: Option<&Convergence>) -> Claim {
    let finding = match verdict.is_guaranteed() {
        Some(true) => Confirmed,
        // A race at another W is no counterexample, because a leader that locks each key prevents the race only at W = N.
        Some(false) if at_n.is_some_and(Convergence::can_diverge) => Refuted,
        _ => NotTestable,
    };
    let evidence = evidence(at_n.as_slice(), Verdict::Consistent);
    Claim { kind: ClaimKind::ConsistentAtN, finding, grounds: Grounds::FullQuorum, evidence }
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
    let (finding, grounds) = match refutation {
        Some(Counterexample::ConsistentBelowN { experiment: name, mechanism, quorums, .. }) => {
            let experiment = if *name == experiment.first.name { None } else { Some(name.clone()) };
            let quorum = quorums.first().copied().unwrap_or_default();
            (Refuted, Grounds::EnoughBelowN { experiment, quorum, mechanism: *mechanism })
        }
        _ if is_necessary => (Confirmed, Grounds::NoneEnough { quorums: unsafe_quorums }),
        _ => (NotTestable, Grounds::NeitherShown),
    };
    Claim {
        kind: ClaimKind::GuaranteedOnlyAtN,
        finding,
        grounds,
        evidence: ClaimEvidence::Counterexamples { examples },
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
        run: QuorumDivergence::new(at_n, Verdict::Consistent),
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
    let ordered_links = Some(Mechanism::OrderedLinks);
    let diverged =
        quorums(&findings, |found| found.mechanism == ordered_links && found.state == ConvergenceState::Diverged);
    let guaranteed = quorums(&findings, |found| found.guarantee() == ordered_links);
    let untested = quorums(&findings, |found| found.guarantee() != ordered_links);
    let finding = if !diverged.is_empty() {
        Refuted
    } else if untested.is_empty() {
        Confirmed
    } else {
        NotTestable
    };
    let costs = ordering_costs(experiment);
    let is_free = !costs.is_empty() && costs.iter().all(|cost| cost.ordered_ms == cost.independent_ms);
    let grounds = Grounds::Ordered { diverged, guaranteed, untested, costs, is_free };
    Some(Claim { kind: ClaimKind::OrderedLinks, finding, grounds, evidence: evidence(&findings, Verdict::Consistent) })
}

fn ordering_costs(experiment: &ExperimentFigures) -> Vec<OrderingCost> {
    let mut costs = Vec::new();
    // Both predictions omit the writes that time out, so they would cover different writes.
    if !keeps_order(&experiment.config) {
        return costs;
    }
    let mut config = experiment.config.clone();
    config.network.link = Some(LinkOrder::Independent);
    for run in experiment.runs.iter().filter(|run| run.quorum > 0) {
        if let (Some(ordered), Ok(independent)) = (run.latency.predicted, Prediction::new(&config, run.manifest.quorum))
        {
            costs.push(OrderingCost {
                quorum: run.quorum,
                ordered_ms: ordered.mean_ms,
                independent_ms: independent.mean_ms(),
            });
        }
    }
    costs
}
