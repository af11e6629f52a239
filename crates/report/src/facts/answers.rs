//! Template variables with the verdicts on the lab's questions.

use labctl_metrics::{
    Claim, ClaimEvidence, ClaimFinding, ConsistencyVerdict, ExperimentAnalysis, FullQuorumVerdict, LatencyVerdict,
    Mechanism, RunAnalysis, Verdicts, tail_narrows,
};
use labctl_text::grouped;
use serde::Serialize;

use crate::labels;
use crate::layout::number::percent;

/// `wording.md` adds `latency_statement`, `consistency_statement` and `full_quorum.reason`.
#[derive(Serialize)]
pub(super) struct Answers {
    /// `follows`, `limited`, `departs`, `rises`, `equal_delays`, `asynchronous`, `no_rise_shown` or `too_few_data`.
    latency: LatencyVerdict,
    /// For example, `matched`, `reordering` or `mostly_timeouts`.
    consistency: ConsistencyVerdict,
    /// Whether no write succeeded at any W, so that the runs allow no conclusion.
    nothing_written: bool,
    at_n: FullQuorum,
    /// The same as `at_n`, but `None` for databases, and if the leader ignores W.
    full_quorum: Option<FullQuorum>,
    /// `None` in the same cases, and unless two values of W above 0 can be compared.
    tail: Option<Tail>,
}

/// Whether W = N by itself guarantees consistency.
#[derive(Clone, Serialize)]
struct FullQuorum {
    /// `verdict` is `diverged`, `luck`, `guaranteed`, `presumed`, `not_shown`, `not_compared` or `not_run`.
    #[serde(flatten)]
    verdict: FullQuorumVerdict,
    /// `refuted`, `not supported`, `undecided` or `untested`, as in the table of hypotheses.
    label: &'static str,
    /// Whether the followers diverged or could have, even if that is very unlikely.
    is_refuted: bool,
    /// The mechanism of `guaranteed` and `presumed`, as a clause that can follow "because".
    guarantee: Option<&'static str>,
    /// N, followed by the results at that W.
    quorum: u32,
    divergent: String,
    compared: String,
    /// The divergent values for which the leader's or the follower's write failed. `None` if there are none.
    of_failed_writes: Option<String>,
    /// The acknowledged writes that an older write temporarily replaced. `None` if there are none.
    overwritten: Option<String>,
    /// Whether the followers matched and the race is possible, but it neither occurred nor is likely.
    is_unlikely: bool,
    /// Whether the nodes are labnode, and neither their settings nor the workload rule out the race.
    allows_race: bool,
}

/// Whether the tail dominates at a high W.
#[derive(Serialize)]
struct Tail {
    /// `confirmed`, `refuted` or `not_testable`, as in the table of hypotheses.
    finding: ClaimFinding,
    /// Whether the median was at least five percentage points closer to p95 at the highest W, significantly or not.
    was_observed: bool,
    /// For example, `25% of p95 at W = 1 and 90% at W = 5`.
    median_shares: String,
}

impl Answers {
    pub(super) fn new(analysis: &ExperimentAnalysis, is_lab_subject: bool) -> Self {
        let Verdicts { latency, consistency, full_quorum } = analysis.verdicts();
        let at_n = FullQuorum::new(analysis, full_quorum);
        Self {
            latency,
            consistency,
            nothing_written: analysis.is_nothing_written(),
            full_quorum: if is_lab_subject { Some(at_n.clone()) } else { None },
            at_n,
            tail: if is_lab_subject { analysis.claims.iter().find_map(Tail::new) } else { None },
        }
    }
}

impl FullQuorum {
    fn new(analysis: &ExperimentAnalysis, verdict: FullQuorumVerdict) -> Self {
        let finding = analysis.at_full_quorum().map(|(_, finding)| finding);
        let quorum = analysis.runs.last().map_or(0, RunAnalysis::followers);
        let values = analysis.causes.last_writes(|other| other == quorum);
        let overwritten = finding.and_then(|finding| finding.overwritten);
        let is_log = analysis.runs.iter().any(RunAnalysis::is_append_log);
        Self {
            verdict,
            label: labels::full_quorum(verdict, analysis.lacks_counterexample()),
            is_refuted: verdict.is_guaranteed() == Some(false),
            guarantee: match verdict {
                FullQuorumVerdict::Presumed(Mechanism::NoOverlap) if is_log => {
                    Some("each write starts only after the previous one has reached every follower")
                }
                FullQuorumVerdict::Guaranteed(mechanism) | FullQuorumVerdict::Presumed(mechanism) => {
                    Some(mechanism.reason())
                }
                _ => None,
            },
            quorum,
            divergent: grouped(values.divergent),
            compared: grouped(values.compared),
            of_failed_writes: unless_zero(values.of_failed_writes),
            overwritten: overwritten.and_then(unless_zero),
            is_unlikely: analysis.is_race_unlikely(),
            allows_race: finding.is_some_and(|finding| finding.allows_race),
        }
    }
}

fn unless_zero(count: u64) -> Option<String> {
    if count > 0 { Some(grouped(count)) } else { None }
}

impl Tail {
    fn new(claim: &Claim) -> Option<Self> {
        let ClaimEvidence::Tails { shapes } = &claim.evidence else { return None };
        let [low, high] = shapes.as_slice() else { return None };
        Some(Self {
            finding: claim.finding,
            was_observed: tail_narrows(low.median_to_p95, high.median_to_p95),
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
