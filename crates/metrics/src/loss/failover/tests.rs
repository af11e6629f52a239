use super::*;
use crate::fixture::{RunBuilder, without_trace};
use labctl_core::data::SurvivorRow;
use labctl_core::model::TimeSpan;

/// Three sequential writes to one key. The leader fails one second after the last starts, and the promoted follower
/// holds `value`.
fn run(value: Option<(&str, u64)>) -> RunData {
    let writes = [0, 10, 20].into_iter();
    let mut run = writes.fold(RunBuilder::new(1), |run, i| run.write_with_delays(i, 9_000, &[8_000; 5])).build();
    let f2 = NodeId::Follower(1);
    let mut held = run.settled[&f2].clone();
    held.store = value.iter().map(|(value, _)| ("k0".into(), (*value).into())).collect();
    held.versions = value.iter().map(|(_, version)| ("k0".into(), *version)).collect();
    run.failover = Some(FailoverRecord {
        died_us: Micros::new(201_000_000),
        facts: FailoverFacts {
            kind: FailoverKind::Promotion,
            none_lost_from: Some(1),
            documented: "as it says".to_owned(),
        },
        survivors: vec![SurvivorRow { node: f2, log: 0, position: 7 }],
        chosen: Some(f2),
        promoted_us: Some(Micros::new(201_020_000)),
        first_ack_us: Some(Micros::new(201_030_500)),
        held: Some(held),
        error: None,
    });
    run
}

fn lost(run: &RunData) -> Vec<(u64, bool)> {
    let figures = FailoverFigures::of(run).unwrap();
    figures.lost_writes.iter().map(|lost| (lost.write.get(), lost.is_certain)).collect()
}

#[test]
fn a_write_missing_from_the_new_leader_is_lost_unless_superseded() {
    for (held, expected) in [
        (Some(("v20", 3)), vec![]),
        (Some(("v10", 2)), vec![(20, true)]),
        (None, vec![(0, true), (10, true), (20, true)]),
    ] {
        let run = run(held);
        assert_eq!(lost(&run), expected);
        assert_eq!(lost(&without_trace(run)), expected, "ordered by client timing");
    }
}

#[test]
fn loss_of_concurrent_unversioned_writes_is_uncertain() {
    let mut run = run(Some(("v10", 2)));
    // Make the last two writes concurrent.
    run.writes[2].start_us = run.writes[1].start_us;
    assert_eq!(lost(&run), [(20, true)], "versions determine the order");
    run = without_trace(run);
    assert_eq!(lost(&run), [(20, false)]);
    assert_eq!(FailoverFigures::of(&run).unwrap().lost, Some(Bounds { lower: 0, upper: 1 }));
}

#[test]
fn failover_times_start_at_the_fault() {
    let mut run = run(Some(("v20", 3)));
    // The last write got no response but was replicated.
    run.writes[2].outcome = WriteOutcome::Unknown;
    run.writes[2].latency_us = TimeSpan::new(5_000_000);
    let figures = FailoverFigures::of(&run).unwrap();
    assert_eq!((figures.promoted_after_ms, figures.leaderless_ms), (Some(20.0), Some(30.5)));
    assert_eq!((figures.acknowledged, figures.waiting, figures.turned_up), (2, 1, Some(1)));
    assert!(figures.promises_none_lost() && figures.chosen.is_some());
}

#[test]
fn writes_acknowledged_after_the_dump_are_excluded() {
    let mut run = run(Some(("v10", 2)));
    run.writes[2].start_us = Micros::new(201_030_600);
    let figures = FailoverFigures::of(&run).unwrap();
    assert_eq!((figures.acknowledged, figures.lost), (2, Some(Bounds { lower: 0, upper: 0 })));
}

#[test]
fn loss_is_unknown_without_survivors() {
    let mut run = run(None);
    let failover = run.failover.as_mut().unwrap();
    (failover.survivors, failover.chosen, failover.held) = (Vec::new(), None, None);
    let figures = FailoverFigures::of(&run).unwrap();
    assert_eq!((figures.lost, figures.lost_writes.len(), figures.chosen), (None, 0, None));
    run.failover = None;
    assert_eq!(FailoverFigures::of(&run), None);
}

#[test]
fn ordered_lossless_links_guarantee_no_loss() {
    let mut run = run(Some(("v20", 3)));
    let facts = &mut run.failover.as_mut().unwrap().facts;
    (facts.kind, facts.none_lost_from) = (FailoverKind::ReadBack, None);
    let promises = |run: &RunData| FailoverFigures::of(run).unwrap().promises_none_lost();
    assert!(!promises(&run), "writes can arrive out of order");
    run.manifest.config.network.link = Some(LinkOrder::Ordered);
    assert!(promises(&run));
    run.manifest.config.network.delay = labctl_core::model::uniform_ms(0, 2_500).unwrap();
    assert!(!promises(&run), "a copy that takes longer than the replication timeout is lost");
}
