//! Checks the counts of failed and lost writes, and their causes.

use labctl_metrics::{ExperimentAnalysis, FailureCause, Sourced, SummaryRow};

use super::assert_close;
use super::raw::{Level, Results, Run, mean};

pub(super) fn check(results: &Results, analysis: &ExperimentAnalysis) {
    for (level, row) in results.levels.iter().zip(&analysis.rows) {
        assert_eq!((row.quorum as usize, row.rounds), (level.quorum, level.runs.len()));
        assert_eq!((row.writes as usize, row.failed_writes as usize), (level.writes(), level.failed()));
        assert_eq!(row.failures.still_stored as usize, level.sum(Run::stored_failures));
        match row.failures_tolerated.value() {
            Some(tolerated) => assert_eq!(*tolerated, results.case.followers - row.quorum),
            None => assert!(level.failed() > 0),
        }
        if level.runs.iter().all(Run::took_time) {
            let rates: Vec<f64> = level.runs.iter().map(Run::writes_per_s).collect();
            assert_close(analysis.completion_rate(row.quorum).unwrap(), mean(&rates));
        }
        check_failure_causes(results, level, row);
        if !results.case.is_users_node {
            assert_eq!(row.timed_out_messages as usize, level.sum(Run::timed_out_messages));
            check_loss(results, level, row);
        }
    }
}

fn check_failure_causes(results: &Results, level: &Level, row: &SummaryRow) {
    let fault = results.case.fault;
    for (cause, count) in &row.failures.causes {
        let (status, is_possible) = match (cause, fault) {
            (FailureCause::RequestTimeout, _) => (Some(504), true),
            (FailureCause::ReplicationTimeout, _) => (Some(503), true),
            (FailureCause::LeaderFault, Some(fault)) => (None, fault.node == "leader"),
            (FailureCause::FollowerFaults, Some(fault)) => {
                (None, fault.node != "leader" && row.quorum == results.case.followers)
            }
            (FailureCause::ReplicationFailure, Some(fault)) => (Some(503), fault.node != "leader"),
            _ => (None, false),
        };
        assert!(is_possible, "{cause:?}");
        if let Some(status) = status {
            let responses = level.sum(|run| run.responses_with(status)) as u64;
            // A fault can be the cause of a write that ended with either status.
            assert!(*count == responses || (*count < responses && fault.is_some()), "{cause:?}: {count}");
        }
    }
}

fn check_loss(results: &Results, level: &Level, row: &SummaryRow) {
    let measured = row.lost_writes.measured().map(|lost| (lost.writes.lower as usize, lost.acknowledged as usize));
    assert_eq!(measured, level.measured_loss().map(|lost| (lost, level.acknowledged())));
    // The added overhead does not shift the trace.
    let Some(estimate) = level.estimated_loss().filter(|_| results.case.overhead_ms == 0) else { return };
    match &row.lost_writes {
        Sourced::Estimated(lost) | Sourced::Documented(lost) => assert_close(lost.writes.lower, estimate),
        other => assert!(level.runs.iter().any(|run| run.acknowledged().next().is_none()), "{other:?}"),
    }
}
