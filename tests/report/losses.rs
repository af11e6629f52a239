//! Statements beside a measured loss.

use labctl_core::data::{FaultEvent, FaultRow, RunData, WriteOutcome, without_trace};
use labctl_core::model::{NodeId, TimeSpan};

use crate::assumptions::{pages, simulated_lab};
use crate::causes::assert_states;
use crate::edge;
use crate::golden::saved_runs;

const FAILOVER: &str = "after_leader_death = 'promote'\nnetwork.link = 'ordered'\nworkload.keys = 100";
const KILL: &str = "fault = [{ node = 'leader', kind = 'kill', at = 50 }]";

/// Removes the first key from every final dump.
fn lose_a_write(run: &mut RunData) {
    run.settled.values_mut().for_each(|dump| drop(dump.store.remove("k0")));
}

#[test]
fn a_workload_that_ended_before_the_failure_is_named() {
    const NOTE: &str = "At W = 0, the workload ended before the leader failed, so a failure under load can lose more.";
    let mut runs = simulated_lab(&[0, 1], &[FAILOVER, KILL]);
    assert_states(&edge::markdown(&edge::render(&runs)), &[], &["the workload ended before"]);

    runs[0].writes.retain(|write| write.outcome == WriteOutcome::Ok);
    let rendered = edge::render(&runs);
    assert_states(&rendered.answer.sentence, &[NOTE], &[]);
    assert_eq!(rendered.markdown.matches(NOTE).count(), 2);

    // A write that ends after the kill was acknowledged by the successor.
    runs[0].writes[0].latency_us = TimeSpan::new(1_000_000);
    assert_states(&edge::render(&runs).answer.sentence, &[], &["the workload ended before"]);
}

#[test]
fn bounds_that_include_writes_of_unknown_order_are_explained() {
    const NOTE: &str =
        "At W = 1, the upper bounds count every write of unknown order as lost. Mapping the node's versions";
    for (keys, is_explained) in [("workload.keys = 1", true), ("workload.keys = 100", false)] {
        let run = without_trace(simulated_lab(&[1], &["reads.probe = 'on'", keys]).remove(0));
        let details = edge::render(&[run]).details_markdown;
        assert_eq!(details.contains(NOTE), is_explained, "{details}");
        assert_eq!(details.contains("| 0 to 100 |"), is_explained, "{details}");
    }
}

#[test]
fn one_acknowledgement_is_not_enough_below_the_guarantee() {
    let mut runs = simulated_lab(&[1, 2], &[FAILOVER, KILL]);
    for (minimum, expected) in [(1, "One acknowledgement was enough: no"), (2, "workload. No")] {
        for run in &mut runs {
            run.failover.as_mut().unwrap().facts.none_lost_from = Some(minimum);
        }
        let expected = format!("{expected} acknowledged write was lost at W = 1 and 2.");
        assert_states(&edge::render(&runs).answer.sentence, &[&expected], &[]);
    }
}

#[test]
fn one_acknowledgement_does_not_describe_w_zero() {
    let slow = "workload.pacing = 'open'\nworkload.arrivals = 'constant'\nworkload.rate_per_s = 2\nworkload.writes = 9";
    let text = pages(&[0, 1], &[FAILOVER, slow, "network.max_delay_ms = 10", &KILL.replace("50", "'2.25s'")]);
    assert_states(&text, &["No acknowledged write was lost at W = 0 and 1."], &["One acknowledgement"]);
}

#[test]
fn writes_that_an_empty_restart_erased_are_on_no_other_follower() {
    let mut run = saved_runs("redis").remove(0);
    let at_us = run.writes[50].start_us;
    for kind in [FaultEvent::Kill, FaultEvent::Restart] {
        run.faults.push(FaultRow { begun_us: at_us, ended_us: at_us, node: NodeId::Leader, kind, detail: None });
    }
    lose_a_write(&mut run);
    let present = ["that no node held at the end. At W = 1, the leader restarted empty, and its followers copied"];
    assert_states(&edge::render(&[run]).markdown, &present, &["may still hold them"]);
    assert_states(&pages(&[1], &[KILL]), &["Other followers may still hold them"], &["restarted empty"]);
}

#[test]
fn a_loss_of_a_users_node_without_a_fault_may_come_from_its_dump() {
    const NOTE: &str = "An incomplete dump, or clusters that share data files, can look the same.";
    for (experiment, is_lost, has_fault, has_note) in [
        ("python-node", true, false, true),
        ("python-node", false, false, false),
        ("python-node", true, true, false),
        ("redis", true, false, false),
    ] {
        let mut runs = vec![saved_runs(experiment).remove(0)];
        if is_lost {
            lose_a_write(&mut runs[0]);
        }
        if has_fault {
            edge::with_faults(&mut runs);
        }
        let headline = edge::render(&runs).answer.sentence;
        assert_eq!((headline.contains("were lost"), headline.contains(NOTE)), (is_lost, has_note), "{headline}");
    }
}

#[test]
fn late_writes_are_a_lower_bound_after_a_kill_behind_proxies() {
    let run =
        simulated_lab(&[1], &["workload = { pacing = 'open', rate_per_s = 100, concurrency = 2 }", KILL]).remove(0);
    assert_states(&edge::render(&[without_trace(run.clone())]).markdown, &["sent late: at least"], &[]);
    assert_states(&edge::render(&[run]).markdown, &["sent late: "], &["sent late: at least"]);
}

#[test]
fn the_durability_table_has_no_rate_that_includes_an_outage() {
    assert_states(&pages(&[1], &[]), &["| W | Writes/s | Lost writes"], &[]);
    assert_states(&pages(&[1], &[FAILOVER, KILL]), &["| W | Lost writes, after the failure |"], &["Writes/s | Lost"]);
}

#[test]
fn a_missing_loss_does_not_imply_that_the_followers_are_unknown() {
    const REASON: &str = "labctl did not determine how many writes a random survivor lacked";
    let run = without_trace(simulated_lab(&[1], &[FAILOVER, KILL]).remove(0));
    assert_states(&edge::render(&[run]).markdown, &[REASON], &["are unknown"]);
    assert_states(&pages(&[1], &[KILL]), &[], &[REASON]);
}

#[test]
fn rows_that_cover_different_periods_are_named() {
    const NOTE: &str = "Latency at W = 1 covers only the writes acknowledged before the first fault.";
    let mut runs = simulated_lab(&[0, 1], &[KILL]);
    assert_states(&edge::render(&runs[1..]).markdown, &[NOTE], &["covers the whole run"]);
    runs[0].writes.retain(|write| write.outcome == WriteOutcome::Ok);
    assert_states(&edge::render(&runs).markdown, &[NOTE, "Latency at W = 0 covers the whole run."], &[]);
}
