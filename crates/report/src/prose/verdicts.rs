//! Wording for the results of limit checks.

use labctl_metrics::{JudgedLimit, JudgedQuorums, LimitVerdict, QuorumChoice, decisive};
use labctl_text::listed;

use crate::prose::several_runs::group_quorums;

/// Returns the overall verdict at one W, or `None` if there are no limits. These words are values in `answer.csv`.
pub(crate) fn verdict_at(limits: &JudgedQuorums, quorum: u32) -> Option<&'static str> {
    limits.choice()?;
    let (_, results) = limits.rows.iter().find(|(w, _)| *w == quorum)?;
    Some(decisive(results).map_or("passes", |limit| limit.verdict.name()))
}

/// Explains each failed or inconclusive limit. Quorums with the same explanation share a sentence.
pub(crate) fn limits_notes(limits: &JudgedQuorums) -> Vec<String> {
    let decisive = limits.rows.iter().filter_map(|(quorum, results)| Some((*quorum, decisive(results)?)));
    let problems = decisive.filter_map(|(quorum, JudgedLimit { limit, verdict })| match verdict {
        LimitVerdict::Fails(reason) => Some((quorum, (limit, "is not met", reason))),
        LimitVerdict::NotJudged(reason) => Some((quorum, (limit, "could not be checked", reason))),
        LimitVerdict::Passes => None,
    });
    group_quorums(problems)
        .into_iter()
        .map(|((limit, result, reason), quorums)| {
            format!("The limit {limit} {result} at W = {}: {reason}.", listed(quorums))
        })
        .collect()
}

/// Recommends a W. Returns `None` if there are no limits.
pub(crate) fn limits_sentence(limits: &JudgedQuorums) -> Option<String> {
    Some(match limits.choice()? {
        QuorumChoice::Passing { least, .. } => {
            let passing = listed(limits.rows.iter().filter(|(_, results)| decisive(results).is_none()).map(|(w, _)| w));
            format!("Recommended: W = {least}. Your limits are met at W = {passing}.")
        }
        QuorumChoice::NotJudged => "No W is known to meet your limits.".to_owned(),
        QuorumChoice::AllFail => "No W meets your limits.".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits(verdicts: &[LimitVerdict]) -> JudgedQuorums {
        let results =
            verdicts.iter().cloned().map(|verdict| vec![JudgedLimit { limit: "p99_ms = 60".to_owned(), verdict }]);
        JudgedQuorums { rows: (1..).zip(results).collect(), ..JudgedQuorums::default() }
    }

    #[test]
    fn recommends_the_smallest_passing_quorum_and_explains_failures() {
        let fails = || LimitVerdict::Fails("p99 is 64.3 ms".to_owned());
        let mixed = limits(&[LimitVerdict::Passes, LimitVerdict::Passes, fails(), fails()]);
        assert_eq!(limits_sentence(&mixed).as_deref(), Some("Recommended: W = 1. Your limits are met at W = 1 and 2."));
        assert_eq!(limits_notes(&mixed), ["The limit p99_ms = 60 is not met at W = 3 and 4: p99 is 64.3 ms."]);
        assert_eq!(limits_sentence(&limits(&[fails()])).as_deref(), Some("No W meets your limits."));
        let inconclusive = limits(&[fails(), LimitVerdict::NotJudged("too few writes".to_owned())]);
        assert_eq!(limits_sentence(&inconclusive).as_deref(), Some("No W is known to meet your limits."));
        assert_eq!(limits_sentence(&limits(&[])), None);
    }
}
