use super::*;
use crate::fixture::{RunBuilder, right_leader, without_trace};
use labctl_core::data::FaultRow;
use labctl_core::model::{Micros, TimeSpan};

/// Three sequential writes to one key.
fn run() -> RunData {
    let writes = [0, 10, 20].into_iter();
    writes.fold(RunBuilder::new(1), |run, i| run.write_with_delays(i, 9_000, &[8_000; 5])).build()
}

fn hold(run: &mut RunData, node: NodeId, value: Option<&str>) {
    let dump = run.settled.get_mut(&node).unwrap();
    dump.store.clear();
    dump.store.extend(value.map(|value| ("k0".into(), value.into())));
}

/// A leader fault between the last two writes.
fn leader(kind: FaultEvent) -> FaultRow {
    let at_us = Micros::new(150_000_000);
    FaultRow { begun_us: at_us, ended_us: at_us, node: NodeId::Leader, kind, detail: None }
}

fn lacking(run: &RunData) -> Vec<(u64, u64)> {
    Survival::of(run).nodes.iter().map(|node| (node.lacking.lower, node.lacking.upper)).collect()
}

#[test]
fn a_superseded_write_counts_as_stored() {
    let mut run = run();
    assert_eq!(Survival::of(&run).lost, Some(Bounds::exactly(0)));
    hold(&mut run, NodeId::Follower(0), Some("v10"));
    hold(&mut run, NodeId::Follower(1), None);
    hold(&mut run, NodeId::Follower(2), Some("nobody wrote this"));
    assert_eq!(lacking(&run), [(0, 0), (1, 1), (3, 3), (3, 3), (0, 0), (0, 0)]);
    // A write survives if at least one node has it.
    assert_eq!(Survival::of(&run).lost, Some(Bounds::exactly(0)));
}

#[test]
fn an_empty_leader_restart_loses_acknowledged_writes() {
    let mut run = without_trace(run());
    NodeId::all(run.manifest.config.followers).for_each(|node| hold(&mut run, node, None));
    hold(&mut run, NodeId::Leader, Some("v20"));
    run.faults = vec![leader(FaultEvent::Restart)];
    // The write after the restart supersedes all the erased writes.
    assert_eq!(Survival::of(&run).lost, Some(Bounds::exactly(0)));
    hold(&mut run, NodeId::Leader, None);
    let survival = Survival::of(&run);
    assert_eq!((survival.acknowledged, survival.lost), (3, Some(Bounds::exactly(3))));
    assert!(survival.was_leader_emptied);
    let lost_writes: Vec<_> =
        survival.lost_writes.iter().map(|lost| (lost.write.get(), lost.acknowledged_ms, lost.is_certain)).collect();
    assert_eq!(lost_writes, [(0, 9.0, true), (10, 100_009.0, true), (20, 200_009.0, true)]);
}

#[test]
fn concurrent_writes_are_unordered_without_versions() {
    let mut run = run();
    // Make the last two writes concurrent.
    run.writes[1].latency_us = TimeSpan::new(150_000_000);
    for node in NodeId::all(run.manifest.config.followers) {
        hold(&mut run, node, Some("v10"));
    }
    assert_eq!(Survival::of(&run).lost, Some(Bounds::exactly(1)));
    run = without_trace(run);
    // A leader that never crashed holds the newest write.
    assert_eq!(Survival::of(&run).lost, Some(Bounds::exactly(0)));
    run.faults = vec![leader(FaultEvent::Restart)];
    assert_eq!(Survival::of(&run).lost, Some(Bounds { lower: 0, upper: 1 }));
    assert!(!Survival::of(&run).lost_writes[0].is_certain);
    // A write without a response may have been applied last.
    run.writes[1].latency_us = TimeSpan::new(9_000);
    run.writes[1].outcome = WriteOutcome::Unknown;
    assert_eq!(Survival::of(&run).lost, Some(Bounds { lower: 0, upper: 1 }));
}

#[test]
fn a_leader_that_lost_data_does_not_determine_the_order() {
    let mut run = run();
    NodeId::all(run.manifest.config.followers).for_each(|node| hold(&mut run, node, Some("v10")));
    assert_eq!(Survival::of(&run).lost, Some(Bounds::exactly(1)));
}

#[test]
fn writes_in_flight_may_arrive_unless_the_leader_failed() {
    let mut run = run();
    run.settled.remove(&NodeId::Leader);
    NodeId::followers(run.manifest.config.followers).for_each(|node| hold(&mut run, node, Some("v10")));
    run.manifest.settled = false;
    assert_eq!(Survival::of(&run).lost, Some(Bounds { lower: 0, upper: 1 }));
    run.faults = vec![leader(FaultEvent::Kill)];
    assert_eq!(Survival::of(&run).lost, Some(Bounds::exactly(1)));
    run.settled.clear();
    assert_eq!((Survival::of(&run).lost, Survival::of(&run).lost_writes.len()), (None, 0));
}

#[test]
fn the_version_of_an_unanswered_write_comes_from_the_dump() {
    let mut run = run();
    run.writes[1].latency_us = TimeSpan::new(150_000_000);
    run.writes[1].outcome = WriteOutcome::Unknown;
    run.writes[1].version = None;
    run.settled.remove(&NodeId::Leader);
    for node in NodeId::followers(run.manifest.config.followers) {
        hold(&mut run, node, Some("v10"));
        run.settled.get_mut(&node).unwrap().versions = [("k0".into(), 2)].into();
    }
    assert_eq!(Survival::of(&run).lost, Some(Bounds::exactly(1)));
    run.settled.values_mut().for_each(|dump| dump.versions = [("k0".into(), 4)].into());
    assert_eq!(Survival::of(&run).lost, Some(Bounds::exactly(0)));
}

#[test]
fn bounds_without_versions_contain_the_exact_count() {
    let run = RunBuilder::new(1).load(right_leader).build();
    let traced = Survival::of(&run);
    let untraced = Survival::of(&without_trace(run));
    assert!(traced.nodes.iter().any(|node| node.lacking.upper > 0), "{traced:?}");
    for (known, bounded) in traced.nodes.iter().zip(&untraced.nodes) {
        let lacking = known.lacking.exact().unwrap();
        assert!((bounded.lacking.lower..=bounded.lacking.upper).contains(&lacking), "{known:?} {bounded:?}");
    }
}
