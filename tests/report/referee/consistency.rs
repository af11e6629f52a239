//! Checks the findings on convergence, and the causes of divergence and of matches.

use labctl_metrics::{
    ClaimFinding, ClaimKind, ConsistencyVerdict, Convergence, ConvergenceState, ExperimentAnalysis, FullQuorumVerdict,
    MatchCause, Mechanism, Outlook, Race,
};

use super::raw::{Level, Results, Run, Write};
use super::{assert_close, claim};

pub(super) fn check(results: &Results, analysis: &ExperimentAnalysis) {
    for ((level, finding), row) in results.levels.iter().zip(&analysis.convergence).zip(&analysis.rows) {
        assert_eq!(&row.consistency, finding);
        let counts = row.divergence.value().map(|values| (values.divergent as usize, values.compared as usize));
        assert_eq!(counts, level.divergence());
        check_state(results, level, finding);
        assert_eq!(row.match_cause.is_some(), level.has_matched());
        if let Some(cause) = row.match_cause {
            assert!(explains_match(results, level, cause), "{cause:?} at W = {}", level.quorum);
        }
        if !results.case.is_users_node {
            assert_eq!(row.causes, level.causes());
            assert_eq!(row.spacing.overtaken as usize, level.overtaken());
        }
        check_last_writes(results, level, analysis);
    }
    let is_race = results.causes().reordered > 0 && !results.is_nothing_written();
    assert!(analysis.race.is_some() == is_race || (results.case.is_users_node && is_race));
    if let Some(race) = &analysis.race {
        check_example(results.at(race.quorum), race);
    }
}

fn check_state(results: &Results, level: &Level, finding: &Convergence) {
    assert_eq!(finding.state == ConvergenceState::Diverged, level.has_diverged());
    assert_eq!(finding.has_matched(), level.has_matched());
    if finding.has_matched() {
        assert_eq!(!finding.absent.is_empty(), level.has_absent_follower());
        assert_eq!(
            finding.overwritten,
            if results.case.is_users_node { None } else { Some(level.overwritten() as u64) }
        );
    }
    if let Some(mechanism) = finding.guarantee() {
        let is_complete = !level.has_lost_messages() && !level.has_absent_follower() && level.overwritten() == 0;
        assert!(is_complete && is_configured(results, level, mechanism), "{finding:?}");
    } else if level.has_matched() && !results.case.is_users_node && results.case.fault.is_none() {
        assert!(results.case.order != "version" || level.has_lost_messages(), "{finding:?}");
    }
    let case = &results.case;
    let may_race = case.order == "arrival" && case.link == "independent" && case.keys < case.writes;
    assert!(may_race || !finding.allows_race, "{finding:?}");
}

fn is_configured(results: &Results, level: &Level, mechanism: Mechanism) -> bool {
    let case = &results.case;
    match mechanism {
        Mechanism::Versions => case.order == "version",
        Mechanism::OrderedLinks => case.link == "ordered",
        Mechanism::WrittenOnce => case.keys >= case.writes,
        Mechanism::NoOverlap => {
            let is_apart = case.concurrency == 1 || (case.pacing == "batch" && case.concurrency <= case.keys);
            is_apart && level.quorum == case.followers as usize
        }
        Mechanism::CaughtUp => false,
    }
}

fn explains_match(results: &Results, level: &Level, cause: MatchCause) -> bool {
    let case = &results.case;
    match cause {
        MatchCause::Versions => case.order == "version",
        MatchCause::OrderedLinks => case.link == "ordered" && level.overtaken() == 0,
        MatchCause::WrittenOnce => case.keys >= case.writes,
        MatchCause::NoOverlap => is_configured(results, level, Mechanism::NoOverlap) && level.overtaken() == 0,
        MatchCause::KeepsNewest => case.is_users_node && case.order == "version",
        MatchCause::InOrder => level.overtaken() == 0,
        MatchCause::Chance => level.overtaken() > 0 && case.order == "arrival",
        MatchCause::Untraced => case.is_users_node || level.sum(|run| run.arrivals.len()) == 0,
        MatchCause::CaughtUp | MatchCause::Empty => false,
    }
}

fn check_last_writes(results: &Results, level: &Level, analysis: &ExperimentAnalysis) {
    let quorum = level.quorum as u32;
    let last = analysis.causes.last_writes(|other| other == quorum);
    if let Some(gap_ms) = last.mean_gap_ms() {
        assert_close(gap_ms, level.mean_gap_ms());
    }
    assert_eq!(last.of_failed_writes as usize, level.sum(Run::values_of_failed_writes));
    if results.case.is_users_node && level.has_matched() {
        let (min_ms, max_ms) = results.case.delay_range_ms().unwrap();
        let simulated: f64 = level.runs.iter().map(|run| run.simulated_divergence(max_ms - min_ms)).sum();
        let predicted = analysis.predicted_values(quorum).unwrap();
        assert!((predicted - simulated).abs() < 0.2 + 0.05 * simulated, "{predicted} should be {simulated}");
        match analysis.outlook(quorum) {
            Some(Outlook::FarApart) => assert!(simulated < 0.15),
            Some(Outlook::Prevented) => assert_eq!(results.case.order, "version"),
            _ => {}
        }
    }
}

/// The example must be a divergent value of some round, with the times of its two writes.
fn check_example(level: &Level, race: &Race) {
    let [older, newer] = level.runs.iter().find_map(|run| final_writes(run, race)).unwrap();
    let start_us = older.sent_us().min(newer.sent_us());
    for (write, shown) in [(older, race.older), (newer, race.newer)] {
        assert_close(shown.sent_ms, (write.sent_us() - start_us) as f64 / 1000.0);
        if let Some(acknowledged_ms) = shown.acknowledged_ms {
            assert_close(acknowledged_ms, (write.end_us() - start_us) as f64 / 1000.0);
        }
    }
}

/// The two writes of the example, if its follower and the leader ended with them.
fn final_writes<'a>(run: &'a Run, race: &Race) -> Option<[&'a Write; 2]> {
    let (_, dump) = run.followers.iter().find(|(name, _)| *name == race.follower.to_string())?;
    let older = run.writes.iter().find(|write| write.write.to_string() == race.older.write.to_string())?;
    let newer = run.writes.iter().find(|write| write.write.to_string() == race.newer.write.to_string())?;
    let is_final =
        *dump.as_ref()?.store.get(&race.key)? == older.value && run.leader.as_ref()?.store[&race.key] == newer.value;
    if is_final { Some([older, newer]) } else { None }
}

pub(super) fn check_verdicts(results: &Results, analysis: &ExperimentAnalysis) {
    let verdicts = analysis.verdicts();
    assert!(explains_divergence(results, verdicts.consistency), "{verdicts:?}: {:?}", results.causes());
    assert!(is_supported_at_n(results, verdicts.full_quorum), "{verdicts:?}");
    if !results.case.is_users_node {
        check_claims(results, analysis);
    }
}

fn explains_divergence(results: &Results, verdict: ConsistencyVerdict) -> bool {
    let counts = results.causes();
    let has_match = results.levels.iter().any(Level::has_matched);
    let largest = [counts.reordered, counts.timed_out, counts.failed, counts.erased].into_iter().max().unwrap();
    match verdict {
        ConsistencyVerdict::Matched => largest == 0 && has_match,
        ConsistencyVerdict::NotCompared => largest == 0 && !has_match,
        _ if largest == 0 => false,
        ConsistencyVerdict::Reordering => counts.reordered == counts.total() && !results.case.is_users_node,
        ConsistencyVerdict::ProbablyReordering => counts.reordered == counts.total() && results.case.is_users_node,
        ConsistencyVerdict::MostlyReordering => counts.reordered == largest,
        ConsistencyVerdict::MostlyTimeouts => counts.timed_out == largest,
        ConsistencyVerdict::MostlyFailures => counts.failed == largest,
        ConsistencyVerdict::MostlyRestarts => counts.erased == largest,
        // The simulated leader has none of these defects.
        ConsistencyVerdict::Cancellation
        | ConsistencyVerdict::QuorumOnly
        | ConsistencyVerdict::MissedWrites
        | ConsistencyVerdict::Unknown => false,
    }
}

fn is_supported_at_n(results: &Results, verdict: FullQuorumVerdict) -> bool {
    let case = &results.case;
    let Some(level) = results.levels.iter().find(|level| level.quorum == case.followers as usize) else {
        return verdict == FullQuorumVerdict::NotRun;
    };
    let is_traced = !case.is_users_node && case.fault.is_none() && !level.has_lost_messages();
    let is_safe = level.has_matched() && level.overwritten() == 0;
    match verdict {
        FullQuorumVerdict::Diverged => level.has_diverged(),
        FullQuorumVerdict::Luck => level.has_matched() && !(is_traced && case.order == "version"),
        FullQuorumVerdict::Guaranteed(mechanism) => is_safe && is_traced && is_configured(results, level, mechanism),
        FullQuorumVerdict::Presumed(mechanism) => is_safe && is_configured(results, level, mechanism),
        FullQuorumVerdict::NotShown => level.has_matched() && case.is_users_node,
        FullQuorumVerdict::NotCompared => level.divergence().is_none(),
        FullQuorumVerdict::NotRun => false,
    }
}

/// `check_state` has compared the findings with the raw files, so the claims are compared with the findings.
fn check_claims(results: &Results, analysis: &ExperimentAnalysis) {
    let followers = results.case.followers;
    let (below, at_n): (Vec<&Convergence>, Vec<_>) = analysis.convergence.iter().partition(|at| at.quorum < followers);
    for finding in &analysis.convergence {
        let level = results.at(finding.quorum);
        let has_counterexample = level.has_diverged() || (level.has_matched() && level.overwritten() > 0);
        assert!(finding.can_diverge() || !has_counterexample, "{finding:?}");
    }
    let finding = |kind| claim(analysis, kind).finding;
    assert_eq!(finding(ClaimKind::ConsistentAtN), is_guaranteed(&at_n));
    let is_enough = is_guaranteed(&below) == ClaimFinding::Confirmed;
    assert_eq!(finding(ClaimKind::InconsistentBelowN) == ClaimFinding::Refuted, is_enough);
    assert_eq!(
        finding(ClaimKind::InconsistentBelowN) == ClaimFinding::Confirmed,
        below.iter().any(|at| at.can_diverge())
    );
    // W = N is unnecessary exactly if a smaller W is enough, whatever happens at W = N.
    let diverging: Vec<u32> = below.iter().filter(|at| at.can_diverge()).map(|at| at.quorum).collect();
    let is_necessary = !diverging.is_empty() && (1..followers).all(|quorum| diverging.contains(&quorum));
    assert_eq!(finding(ClaimKind::GuaranteedOnlyAtN) == ClaimFinding::Refuted, is_enough);
    assert_eq!(finding(ClaimKind::GuaranteedOnlyAtN) == ClaimFinding::Confirmed, is_necessary);
    assert_eq!(analysis.claims.len(), 6 + usize::from(results.case.link == "ordered"));
    if let Some(ordered) = analysis.claims.get(6) {
        let is_shown = analysis.convergence.iter().all(|at| at.guarantee() == Some(Mechanism::OrderedLinks));
        assert_eq!(ordered.finding, if is_shown { ClaimFinding::Confirmed } else { ClaimFinding::NotTestable });
    }
}

fn is_guaranteed(findings: &[&Convergence]) -> ClaimFinding {
    if findings.iter().any(|finding| finding.can_diverge()) {
        ClaimFinding::Refuted
    } else if findings.iter().any(|finding| finding.state == ConvergenceState::Guaranteed) {
        ClaimFinding::Confirmed
    } else {
        ClaimFinding::NotTestable
    }
}
