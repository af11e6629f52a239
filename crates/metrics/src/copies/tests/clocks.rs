//! Tests for runs on several machines with bounded clock error.

use super::*;
use labctl_core::model::ClockFacts;

/// Shifts each node's timestamps by `off_us` (leader first) and records `error_us` as the error bound.
fn with_clock_skew(mut run: RunData, off_us: [i64; 6], error_us: u64) -> RunData {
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
fn counted_acknowledgements_prove_arrival_despite_clock_error() {
    let run = RunBuilder::new(2).write_with_delays(0, 20_100, &[10_000, 20_000, 22_000, 40_000, 50_000]).build();
    let run = with_clock_skew(run, [-5_000, 0, 5_000, 0, 0, 0], 5_000);
    let (lag, durability) = (Lag::of(&run), Durability::of(&run));
    assert_eq!(lag.behind_at_ack, Some(Bounds { lower: 0.4, upper: 0.6 }));
    assert_eq!(lag.ends(|lag| lag.max_ms), (Some(24.9), Some(34.9)));
    assert_eq!((durability.checked, durability.breach), (1, None));
}

#[test]
fn early_responses_beyond_the_clock_error_are_detected() {
    let run = RunBuilder::new(2).write_with_delays(0, 10_100, &[10_000, 20_000, 30_000, 40_000, 50_000]).build();
    assert!(Durability::of(&with_clock_skew(run, [0; 6], 5_000)).breach.is_some());
}

proptest! {
    #[test]
    fn bounds_under_clock_skew_contain_the_exact_values(
        writes in histories(),
        quorum in 0..=3_u32,
        by_version: bool,
        off_us in prop::array::uniform6(-10..=10_i64),
    ) {
        let order = if by_version { ReplicationOrder::Version } else { ReplicationOrder::Arrival };
        let builder = RunBuilder::new(quorum).configure(|config| config.network.order = order);
        let truth = writes.into_iter().fold(builder, RunBuilder::write).build();
        let skewed = with_clock_skew(truth.clone(), off_us, 10);
        for (exact, bounded) in Copies::new(&truth).writes.iter().zip(&Copies::new(&skewed).writes) {
            for (exact, bounded) in exact.arrivals().zip(bounded.arrivals()) {
                prop_assert!(bounded.earliest_us <= exact.earliest_us && exact.latest_us <= bounded.latest_us);
            }
        }
        let (exact, bounded) = (Durability::of(&truth), Durability::of(&skewed));
        prop_assert!(contains(bounded.held_by_fewer, exact.held_by_fewer));
        prop_assert!(nearly_contains(bounded.loss.union.mean_writes, exact.loss.union.mean_writes));
        prop_assert!(nearly_contains(bounded.loss.most_advanced.mean_writes, exact.loss.most_advanced.mean_writes));
        prop_assert_eq!((bounded.overwritten_copies, bounded.breach), (exact.overwritten_copies, exact.breach));
    }
}
