use std::collections::BTreeMap;

use crate::fixture::{Planned, RunBuilder, without_trace};
use crate::loss::durability::Durability;
use labctl_core::data::{ReadOutcome, ReadPurpose, ReadRow, RunData};
use labctl_core::model::{Micros, NodeId, TimeSpan, WriteId};

/// When copies arrive, in milliseconds after their write was sent.
const ARRIVALS_MS: [u64; 5] = [10, 30, 50, 70, 90];

/// The answers of one follower for the key of one write, just before it shows the write and just after; only the former if it
/// never does.
fn answers(write: u64, node: NodeId, shown_us: Option<i64>) -> impl Iterator<Item = ReadRow> {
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

/// Ten writes at W = 2, each to a key of its own and acknowledged after `answered_ms`. `shown_ms` takes a write
/// and when the follower received it, and returns when the follower shows it; both in milliseconds since the write was sent.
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
            run.reads.extend(answers(write, NodeId::Follower(follower), shown_us));
        }
    }
    run
}

/// Acknowledged writes that were checked, those that could not be, and those that had reached fewer than W followers.
fn judged(run: &RunData) -> (u64, u64, u64) {
    let Durability { checked, unchecked, breach, .. } = Durability::of(run);
    (checked, unchecked, breach.map_or(0, |breach| breach.writes))
}

#[test]
fn a_leader_that_answers_before_followers_can_have_a_write_is_found() {
    assert_eq!(judged(&run(5, |_, arrived_ms| Some(arrived_ms))), (10, 0, 10));
    assert_eq!(judged(&run(32, |_, arrived_ms| Some(arrived_ms))), (10, 0, 0));
}

#[test]
fn a_follower_may_store_a_write_and_show_it_later() {
    assert_eq!(judged(&run(32, |_, arrived_ms| Some(arrived_ms + 150))), (0, 10, 0));
}

#[test]
fn followers_that_never_showed_anything_speak_against_nobody() {
    assert_eq!(judged(&run(5, |_, _| None)), (0, 10, 0));
    // The follower shows all other writes, so the missing one did not arrive.
    assert_eq!(judged(&run(32, |write, arrived_ms| (write != 4).then_some(arrived_ms))), (10, 0, 1));
}

#[test]
fn a_log_hides_what_stands_behind_a_gap() {
    let log = |mut run: RunData| {
        run.manifest.system.as_mut().unwrap().capabilities.append_log = true;
        let leader = run.settled.get_mut(&NodeId::Leader).unwrap();
        leader.store = (0..10).map(|write| (write.to_string(), format!("v{write}"))).collect();
        run
    };
    // Message 3 comes five seconds late, and those behind it are shown with it.
    let late = |write: u64, arrived_ms: u64| match write {
        3..8 => Some((8 - write) * 1_000),
        _ => Some(arrived_ms),
    };
    // Message 3 itself is missing; only those behind it may be hidden by the gap.
    assert_eq!(judged(&log(run(32, late))), (6, 4, 1));
    assert_eq!(judged(&run(32, late)), (10, 0, 5));
}
