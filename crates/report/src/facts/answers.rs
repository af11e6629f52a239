//! Template variables with the verdicts on the lab's questions.

use labctl_metrics::{
    Claim, ClaimFinding, ConsistencyVerdict, Convergence, Evidence, FullQuorumVerdict, LatencyVerdict, Verdicts,
};
use serde::Serialize;

use crate::layout::number::{grouped, percent};
use crate::model::Report;

#[derive(Serialize)]
pub(super) struct Answers {
    /// `follows`, `limited`, `departs`, `rises`, `equal_delays`, `asynchronous`, `no_rise_shown` or `too_few_data`.
    latency: LatencyVerdict,
    /// For example, `matched`, `reordering` or `mostly_timeouts`.
    consistency: ConsistencyVerdict,
    /// The sentences with which the table of hypotheses states these two verdicts. The first may be empty.
    latency_statement: &'static str,
    consistency_statement: &'static str,
    /// `None` for databases, and if the leader ignores W.
    full_quorum: Option<FullQuorum>,
    /// `None` in the same cases, and unless two values of W above 0 can be compared.
    tail: Option<Tail>,
}

/// Whether W = N guarantees consistency.
#[derive(Serialize)]
struct FullQuorum {
    /// `verdict` is `diverged`, `luck`, `guaranteed`, `presumed`, `not_shown`, `not_compared` or `not_run`.
    #[serde(flatten)]
    verdict: FullQuorumVerdict,
    is_refuted: bool,
    /// The evidence, as a clause.
    reason: String,
}

/// Whether the tail dominates at a high W.
#[derive(Serialize)]
struct Tail {
    /// `confirmed`, `refuted` or `not_testable`, as in the table of hypotheses.
    finding: ClaimFinding,
    /// Whether the median was closer to p95 at the highest W, significantly or not.
    was_observed: bool,
    /// For example, `25% of p95 at W = 1 and 90% at W = 5`.
    median_shares: String,
}

impl Answers {
    pub(super) fn new(report: &Report, is_lab_subject: bool) -> Self {
        let Verdicts { latency, consistency, full_quorum } = report.verdicts();
        Self {
            latency,
            consistency,
            latency_statement: latency.statement(),
            consistency_statement: consistency.statement(),
            full_quorum: if is_lab_subject { Some(FullQuorum::new(report, full_quorum)) } else { None },
            tail: if is_lab_subject { report.claims.iter().find_map(Tail::new) } else { None },
        }
    }
}

impl FullQuorum {
    fn new(report: &Report, verdict: FullQuorumVerdict) -> Self {
        let reason = match report.at_full_quorum() {
            Some((_, finding)) => evidence(verdict, finding),
            None => format!("W = {} was not run", report.runs.first().map_or(0, |run| run.followers())),
        };
        Self { verdict, is_refuted: verdict.is_sufficient() == Some(false), reason }
    }
}

fn evidence(verdict: FullQuorumVerdict, finding: &Convergence) -> String {
    let quorum = finding.quorum;
    match verdict {
        FullQuorumVerdict::Diverged => {
            format!(
                "even at W = {quorum}, {} of {} values diverged",
                grouped(finding.divergent),
                grouped(finding.compared)
            )
        }
        FullQuorumVerdict::Luck => match finding.simulated_probability.zip(finding.simulated_runs) {
            Some((share, runs)) if finding.diverges_in_simulation() => {
                format!("at W = {quorum}, {} of {} simulated runs diverged", percent(share), grouped(runs.into()))
            }
            _ if finding.can_diverge() => format!("even at W = {quorum}, older writes temporarily replaced newer ones"),
            _ => format!("the race that appeared in other runs or tests is also possible at W = {quorum}"),
        },
        FullQuorumVerdict::Guaranteed(mechanism) | FullQuorumVerdict::Presumed(mechanism) => {
            mechanism.reason().to_owned()
        }
        FullQuorumVerdict::NotShown => {
            format!("no value diverged at W = {quorum}, but no confirmed mechanism rules out divergence in another run")
        }
        FullQuorumVerdict::NotCompared | FullQuorumVerdict::NotRun => {
            format!("the final values at W = {quorum} could not be compared")
        }
    }
}

impl Tail {
    fn new(claim: &Claim) -> Option<Self> {
        let Evidence::Tails { shapes } = &claim.evidence else { return None };
        let [low, high] = shapes.as_slice() else { return None };
        Some(Self {
            finding: claim.finding,
            was_observed: high.median_to_p95 > low.median_to_p95,
            median_shares: format!(
                "{} of p95 at W = {} and {} at W = {}",
                percent(low.median_to_p95),
                low.quorum,
                percent(high.median_to_p95),
                high.quorum
            ),
        })
    }
}
