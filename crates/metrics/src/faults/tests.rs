use super::*;
use crate::fixture::RunBuilder;
use crate::statistics::bounds::Bounds;
use labctl_core::model::{NodeId, TimeSpan, Version, WriteId};

/// Writes at 0, 10, 20 and 30 s, each with a latency of 40 ms and equal delays to all five followers.
fn run() -> RunData {
    (0..4).fold(RunBuilder::new(1), |run, write| run.write_with_delays(write, 40_000, &[20_000; 5])).build()
}

fn row(begun_s: i64, node: &str, kind: FaultEvent) -> FaultRow {
    let begun_us = begun_s * 1_000_000;
    FaultRow {
        begun_us: Micros::new(begun_us),
        ended_us: Micros::new(begun_us + 5_000),
        node: node.parse().unwrap(),
        kind,
        detail: None,
    }
}

fn figures(run: &RunData) -> FaultFigures {
    FaultFigures::of(run, &RunConsistency::of(run)).unwrap()
}

#[test]
fn without_faults_there_are_no_figures() {
    let run = run();
    assert_eq!(FaultFigures::of(&run, &RunConsistency::of(&run)), None);
    assert!(run.writes.iter().all(undisturbed(&run)));
}

#[test]
fn a_fault_lasts_until_its_matching_recovery_event() {
    let mut run = run();
    run.faults = vec![
        row(1, "f1", FaultEvent::Kill),
        row(2, "f1", FaultEvent::Partition),
        row(3, "f2", FaultEvent::Restart),
        row(4, "f1", FaultEvent::Restart),
        row(5, "f1", FaultEvent::Heal),
        row(6, "f1", FaultEvent::Stop),
    ];
    let periods = figures(&run).periods;
    let seen: Vec<_> = periods.iter().map(|period| (period.kind, period.begun_ms, period.ended_ms)).collect();
    assert_eq!(
        seen,
        [
            (FaultEvent::Kill, 1_000.0, Some(4_005.0)),
            (FaultEvent::Partition, 2_000.0, Some(5_005.0)),
            (FaultEvent::Stop, 6_000.0, None),
        ]
    );
}

#[test]
fn counts_writes_in_flight_during_a_fault() {
    let mut run = run();
    // The fault begins 15 ms into write 1, which ends 25 ms later. Write 2 starts during the fault, and write 3 after
    // it.
    run.faults = vec![row(10, "f5", FaultEvent::Kill), row(25, "f5", FaultEvent::Restart)];
    run.faults[0].begun_us += Micros::new(15_000);
    run.writes[1].outcome = WriteOutcome::Failed;
    run.writes[2].outcome = WriteOutcome::Failed;
    run.writes[3].outcome = WriteOutcome::Failed;
    let met = figures(&run).periods[0].writes;
    assert_eq!((met.ok, met.failed, met.unknown), (0, 2, 0));
    assert_eq!(met.failed_after, Some(Spread { min_ms: 25.0, median_ms: 32.5, max_ms: 40.0 }));
    assert_eq!((met.failed_after_sent, met.unknown_after), (None, None));
    let undisturbed: Vec<u64> =
        run.writes.iter().filter(|row| undisturbed(&run)(row)).map(|row| row.write.get()).collect();
    assert_eq!(undisturbed, [0, 3]);
}

#[test]
fn failure_is_timed_from_the_message_that_made_the_quorum_unreachable() {
    // Two of write 1's five messages are lost, sent at 10.010 s and 10.030 s. The second loss makes W = 4 unreachable.
    let mut run = run();
    run.manifest.quorum = 4.try_into().unwrap();
    run.faults = vec![row(9, "f5", FaultEvent::Kill)];
    run.writes[1].outcome = WriteOutcome::Failed;
    let (begun_us, answered_us) = (run.writes[1].start_us, run.writes[1].end());
    for (follower, sent_us) in [
        (NodeId::Follower(3), begun_us + TimeSpan::new(30_000)),
        (NodeId::Follower(4), begun_us + TimeSpan::new(10_000)),
    ] {
        let mut copies = run.replication.edit();
        let copy = copies.iter_mut().find(|row| row.write == WriteId::new(1) && row.follower == follower).unwrap();
        (copy.sent_us, copy.acked_us, copy.outcome) = (Some(sent_us), None, ReplicationOutcome::Failed);
    }
    let expected_ms = (answered_us - begun_us - TimeSpan::new(30_000)).as_ms();
    let spread = |run: &RunData| figures(run).periods[0].writes.failed_after_sent;
    assert_eq!(spread(&run).map(|spread| spread.median_ms), Some(expected_ms));
    run.manifest.quorum = 6.try_into().unwrap();
    assert_eq!(spread(&run), None);
}

#[test]
fn counts_messages_lost_during_the_fault() {
    let mut run = run();
    run.faults = vec![row(9, "f5", FaultEvent::Pause), row(21, "f5", FaultEvent::Resume)];
    for lost in run
        .replication
        .edit()
        .iter_mut()
        .filter(|row| row.follower == NodeId::Follower(4) || row.follower == NodeId::Follower(0))
    {
        lost.outcome =
            if lost.write == WriteId::new(2) { ReplicationOutcome::Failed } else { ReplicationOutcome::Timeout };
    }
    // Write 0 timed out before the fault and write 3 started after it, so only two of f5's messages count.
    assert_eq!(figures(&run).periods[0].lost_copies, Some(LostCopies { failed: 1, timeout: 1 }));
    run.replication.clear();
    assert_eq!(figures(&run).periods[0].lost_copies, None);
}

#[test]
fn checks_the_final_state_of_a_recovered_follower() {
    let mut run = run();
    run.faults =
        vec![row(1, "f5", FaultEvent::Kill), row(2, "f5", FaultEvent::Restart), row(3, "f1", FaultEvent::Kill)];
    let recovered = |run: &RunData| figures(run).returned;
    assert_eq!(recovered(&run).len(), 1);
    assert_eq!((recovered(&run)[0].follower, recovered(&run)[0].caught_up), (NodeId::Follower(4), Some(true)));
    let held = run.settled.get_mut(&NodeId::Follower(4)).unwrap();
    held.store.remove("k1");
    let returned = recovered(&run).remove(0);
    assert_eq!(returned.caught_up, Some(false));
    assert_eq!(returned.pairs.map(|pairs| (pairs.matching, pairs.missing)), Some((3, 1)));
    assert_eq!((returned.missed, returned.overtaken), (1, 0));
    run.manifest.settled = false;
    assert_eq!(recovered(&run)[0].caught_up, None);
}

#[test]
fn reordering_does_not_count_as_failure_to_catch_up() {
    // Write 11 has the same key as write 1. It is sent later but reaches f5 first.
    let mut run = RunBuilder::new(1)
        .write_with_delays(1, 40_000, &[20_000, 20_000, 20_000, 20_000, 200_000_000])
        .write_with_delays(11, 40_000, &[20_000; 5])
        .build();
    run.faults = vec![row(1, "f5", FaultEvent::Partition), row(2, "f5", FaultEvent::Heal)];
    let returned = figures(&run).returned.remove(0);
    assert_eq!((returned.pairs.map(Counts::differing), returned.overtaken, returned.missed), (Some(1), 1, 0));
    assert_eq!(returned.caught_up, Some(true));
    // Without a trace, the cause is unknown and the result is inconclusive.
    run.arrivals.clear();
    run.replication.clear();
    assert_eq!(figures(&run).returned[0].caught_up, None);
}

#[test]
fn a_write_that_meets_two_faults_is_counted_once() {
    let mut run = run();
    run.faults = vec![row(9, "f5", FaultEvent::Kill), row(9, "f4", FaultEvent::Kill)];
    run.writes[3].outcome = WriteOutcome::Unknown;
    assert_eq!((figures(&run).met, figures(&run).missed), (3, 1));
}

#[test]
fn a_leader_failure_loses_writes_that_no_survivor_holds() {
    let mut run = run();
    run.faults = vec![row(25, "leader", FaultEvent::Kill)];
    run.settled.remove(&NodeId::Leader);
    run.replication.clear();
    // Version 2 reached no follower, and version 3 reached only f3. Write 3 got no response but was stored.
    run.arrivals.edit().retain(|row| {
        row.version != Version::new(2) && (row.version != Version::new(3) || row.follower == NodeId::Follower(2))
    });
    run.writes[3].outcome = WriteOutcome::Unknown;
    run.writes[3].version = None;
    let loss = figures(&run).leader_loss.unwrap();
    assert_eq!((loss.acknowledged, loss.survivors.len(), loss.turned_up), (3, 5, 1));
    let lost = |loss: &LeaderLoss| loss.lost.iter().map(|lost| (lost.write.get(), lost.arrived)).collect::<Vec<_>>();
    assert_eq!((lost(&loss), loss.union), (vec![(1, 0)], Bounds::exactly(1)));
    // Every follower has the newest write, so f1 is promoted. It lacks two other writes.
    assert_eq!((loss.most_advanced, loss.random), (Bounds::exactly(2.0), Bounds::exactly(9.0 / 5.0)));
    // An older write of the key replaces it on f3.
    run.writes[0].key = "k2".into();
    for row in run.arrivals.edit().iter_mut().filter(|row| row.version == Version::new(1)) {
        (row.key, row.at_us) = ("k2".into(), Micros::new(29_000_000));
    }
    assert_eq!(lost(&figures(&run).leader_loss.unwrap()), [(1, 0), (2, 1)]);
    // Once f3 has crashed too, it cannot be promoted and its trace is lost.
    run.faults.push(row(26, "f3", FaultEvent::Kill));
    run.arrivals.edit().retain(|row| row.follower != NodeId::Follower(2));
    let loss = figures(&run).leader_loss.unwrap();
    assert_eq!((loss.survivors.len(), loss.union), (4, Bounds::exactly(2)));
}

#[test]
fn an_acknowledged_write_adjacent_to_a_fault_is_unaffected() {
    // Write 1 ends as the fault begins, and write 2 begins as it ends.
    let mut run = run();
    let (begun_us, ended_us) = (run.writes[1].end(), run.writes[2].start_us);
    run.faults = vec![row(10, "f5", FaultEvent::Kill), row(20, "f5", FaultEvent::Restart)];
    (run.faults[0].begun_us, run.faults[1].ended_us) = (begun_us, ended_us);
    assert_eq!(figures(&run).met, 0);
    // An unacknowledged write is assumed to have been interrupted by the fault.
    run.writes[1].outcome = WriteOutcome::Unknown;
    assert_eq!((figures(&run).met, figures(&run).missed), (1, 1));
}

fn skipped(done: &[(&str, FaultEvent)]) -> Vec<String> {
    let mut run = RunBuilder::new(1).build();
    run.manifest.config.faults = [
        r#"{"at":4,"node":"f1","kind":"kill","until":8}"#,
        r#"{"at":"60s","node":"f2","kind":"partition","from":"leader","until":"61s"}"#,
    ]
    .map(|fault| serde_json::from_str(fault).unwrap())
    .into();
    let row = |(node, kind): &(&str, FaultEvent)| FaultRow {
        begun_us: Micros::ZERO,
        ended_us: Micros::new(1),
        node: (*node).parse().unwrap(),
        kind: *kind,
        detail: None,
    };
    run.faults = done.iter().map(row).collect();
    faults_left_out(&run)
}

#[test]
fn lists_skipped_faults_and_recoveries() {
    use FaultEvent::{Heal, Kill, Partition, Restart};
    assert!(skipped(&[("f1", Kill), ("f2", Partition), ("f1", Restart), ("f2", Heal)]).is_empty());
    assert_eq!(skipped(&[("f1", Kill), ("f2", Partition), ("f2", Heal)]), ["restart f1 at write 8"]);
    assert_eq!(skipped(&[("f1", Kill), ("f1", Restart)]), ["partition f2 at 60s", "heal f2 at 61s"]);
}
