use std::collections::BTreeMap;

use crate::fixture::{Planned, RunBuilder, without_trace};
use crate::loss::durability::Durability;
use labctl_core::data::{ReadOutcome, ReadPurpose, ReadRow, RunData};
use labctl_core::model::{Micros, NodeId, TimeSpan, WriteId};

/// When copies arrive, in milliseconds after their write was sent.
const ARRIVALS_MS: [u64; 5] = [10, 30, 50, 70, 90];

/// Polls of one follower just before and just after a write becomes visible. If it never does, only the first is
/// returned.
fn polls(write: u64, node: NodeId, shown_us: Option<i64>) -> impl Iterator<Item = ReadRow> {
    let row = move |at_us: i64, is_shown: bool| ReadRow {
        read: 0,
        purpose: ReadPurpose::Probe,
        session: 0,
        node,
        key: format!("k{write}").as_str().into(),
        start_us: Micros::new(at_us),
        latency_us: TimeSpan::new(100),
        outcome: if is_shown { ReadOutcome::Found } else { ReadOutcome::Absent },
        write: is_shown.then(|| WriteId::new(write)),
        version: None,
        error: None,
    };
    let before_us = shown_us.map_or(60_000_000, |shown_us| shown_us - 1_000);
    std::iter::once(row(before_us, false)).chain(shown_us.map(|shown_us| row(shown_us, true)))
}

/// Ten writes to distinct keys at W = 2, each acknowledged after `answered_ms`. `shown_ms` maps a write and its arrival
/// time to the time it becomes visible, both in milliseconds since it was sent.
fn run(answered_ms: u64, shown_ms: impl Fn(u64, u64) -> Option<u64>) -> RunData {
    let delays_ms = |write: u64| (0..5).map(move |follower| ARRIVALS_MS[(write as usize + follower) % 5]);
    let planned = |write: u64| Planned {
        write,
        key: format!("k{write}"),
        start_us: write * 1_000_000,
        latency_us: Some(answered_ms * 1_000),
        delays_us: delays_ms(write).map(|ms| ms * 1_000).collect(),
        lost: BTreeMap::new(),
    };
    let run = (0..10).map(planned).fold(RunBuilder::new(2).delay_ms(0, 100), RunBuilder::write).build();
    let mut run = without_trace(run);
    for write in 0..10 {
        for (follower, arrived_ms) in (0..).zip(delays_ms(write)) {
            let shown_us = shown_ms(write, arrived_ms).map(|ms| ((write * 1_000 + ms) * 1_000) as i64);
            run.reads.extend(polls(write, NodeId::Follower(follower), shown_us));
        }
    }
    run
}

/// The numbers of checked, unchecked and prematurely acknowledged writes.
fn check_quorum(run: &RunData) -> (u64, u64, u64) {
    let Durability { checked, unchecked, breach, .. } = Durability::of(run);
    (checked, unchecked, breach.map_or(0, |breach| breach.writes))
}

#[test]
fn detects_premature_acknowledgements() {
    assert_eq!(check_quorum(&run(5, |_, arrived_ms| Some(arrived_ms))), (10, 0, 10));
    assert_eq!(check_quorum(&run(32, |_, arrived_ms| Some(arrived_ms))), (10, 0, 0));
}

#[test]
fn delayed_visibility_is_not_a_violation() {
    assert_eq!(check_quorum(&run(32, |_, arrived_ms| Some(arrived_ms + 150))), (0, 10, 0));
}

#[test]
fn followers_that_return_no_writes_are_inconclusive() {
    assert_eq!(check_quorum(&run(5, |_, _| None)), (0, 10, 0));
    // The follower returns all other writes, so the missing one did not arrive.
    assert_eq!(check_quorum(&run(32, |write, arrived_ms| (write != 4).then_some(arrived_ms))), (10, 0, 1));
}

#[test]
fn a_gap_in_a_log_hides_later_messages() {
    let log = |mut run: RunData| {
        run.manifest.system.as_mut().unwrap().capabilities.append_log = true;
        let leader = run.settled.get_mut(&NodeId::Leader).unwrap();
        leader.store = (0..10).map(|write| (write.to_string().into(), format!("v{write}").into())).collect();
        run
    };
    // Message 3 is five seconds late, and the following messages become visible only when it arrives.
    let late = |write: u64, arrived_ms: u64| match write {
        3..8 => Some((8 - write) * 1_000),
        _ => Some(arrived_ms),
    };
    // Message 3 is a real violation. Only later messages can be hidden by the gap.
    assert_eq!(check_quorum(&log(run(32, late))), (6, 4, 1));
    assert_eq!(check_quorum(&run(32, late)), (10, 0, 5));
}
