//! Runs on several machines, whose clocks are known within a bound.

use super::*;
use crate::fixture::right_leader;
use labctl_core::model::ClockFacts;

/// The run as it is recorded if the leader's clock and each follower's are off by this, and `error_us` bounds that.
fn on_machines(mut run: RunData, off_us: [i64; 6], error_us: u64) -> RunData {
    let off = |node: NodeId| Micros::new(off_us[node.follower_index().map_or(0, |index| index + 1)]);
    run.arrivals.edit().iter_mut().for_each(|row| row.at_us += off(row.follower));
    for row in run.replication.edit().iter_mut() {
        [&mut row.sent_us, &mut row.acked_us].into_iter().flatten().for_each(|at_us| *at_us += off(NodeId::Leader));
    }
    let clock = ClockFacts { offset_us: Micros::ZERO, error_us: error_us.into() };
    run.manifest.clocks = NodeId::all(run.manifest.config.followers).map(|node| (node, clock)).collect();
    run
}

#[test]
fn the_quorum_has_a_write_at_its_acknowledgement_whatever_the_clocks_say_and_a_near_follower_may() {
    let run = RunBuilder::new(2).write_with_delays(0, 20_100, &[10_000, 20_000, 22_000, 40_000, 50_000]).build();
    let run = on_machines(run, [-5_000, 0, 5_000, 0, 0, 0], 5_000);
    let (lag, durability) = (Lag::of(&run), Durability::of(&run));
    assert_eq!(lag.behind_at_ack, Some(Bounds { lower: 0.4, upper: 0.6 }));
    assert_eq!(lag.ends(|of| of.max_ms), (Some(24.9), Some(34.9)));
    assert_eq!((durability.checked, durability.breach), (1, None));
}

#[test]
fn a_leader_that_answers_earlier_than_the_clocks_explain_is_still_found() {
    let run = RunBuilder::new(2).write_with_delays(0, 10_100, &[10_000, 20_000, 30_000, 40_000, 50_000]).build();
    assert!(Durability::of(&on_machines(run, [0; 6], 5_000)).breach.is_some());
}

#[test]
fn files_do_not_contradict_each_other_by_what_the_clocks_explain() {
    let run = RunBuilder::new(2).load(right_leader).build();
    let mut run = on_machines(run, [5_000, -5_000, 5_000, 0, -5_000, 0], 5_000);
    assert_eq!(run.cross_check(), []);
    run.manifest.clocks.clear();
    assert_ne!(run.cross_check(), []);
}

proptest! {
    #[test]
    fn bounds_hold_what_exact_clocks_say(
        writes in histories(),
        quorum in 0..=3_u32,
        by_version: bool,
        off_us in prop::array::uniform6(-10..=10_i64),
    ) {
        let order = if by_version { ReplicationOrder::Version } else { ReplicationOrder::Arrival };
        let builder = RunBuilder::new(quorum).configure(|config| config.network.order = order);
        let truth = writes.into_iter().fold(builder, RunBuilder::write).build();
        let blurred = on_machines(truth.clone(), off_us, 10);
        for (exact, bounded) in Copies::of(&truth).writes.iter().zip(&Copies::of(&blurred).writes) {
            for (exact, bounded) in exact.arrivals().zip(bounded.arrivals()) {
                prop_assert!(bounded.earliest_us <= exact.earliest_us && exact.latest_us <= bounded.latest_us);
            }
        }
        let (exact, bounded) = (Durability::of(&truth), Durability::of(&blurred));
        prop_assert!(contains(bounded.held_by_fewer, exact.held_by_fewer));
        prop_assert!(nearly_contains(bounded.loss.union.mean_writes, exact.loss.union.mean_writes));
        prop_assert!(nearly_contains(bounded.loss.most_advanced.mean_writes, exact.loss.most_advanced.mean_writes));
        prop_assert_eq!((bounded.overwritten_copies, bounded.breach), (exact.overwritten_copies, exact.breach));
    }
}
