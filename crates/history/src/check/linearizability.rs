//! Finds violations of linearizability among the reads that only one write can explain.
//!
//! In a linearization, a write and the reads of its value are adjacent. Value a must therefore come before value b if
//! any operation on a precedes any operation on b, that is, if `min_end(a) < max_start(b)`. If every read has one
//! source and there is no compare-and-set, the key is linearizable exactly if no two values must each come before the other.
//!
//! See Gibbons and Korach, "Testing Shared Memories" (1997), and Golab, Li and Shah, "Analyzing Consistency Properties
//! for Fun and Profit" (2011).

use super::anomaly::{Anomaly, Tally};
use super::zones::{Source, Sourced, Zone, Zones};
use crate::history::Entry;

pub(super) fn check<'a>(operations: &[Sourced<'a>], zones: &Zones<'a>) -> Tally<'a> {
    let mut eligible_reads = 0;
    let mut example = None;
    let mut initial = None;
    for &Sourced { entry: read, source } in operations {
        let Some(source) = source else { continue };
        eligible_reads += 1;
        match source {
            Source::Missing => example = example.or(Some(Anomaly::InvalidRead { read })),
            Source::Initial => initial = read.observed().and_then(|value| zones.get(value)),
            Source::One(_) | Source::Several(_) => {}
        }
    }
    if example.is_none() {
        let writes = operations.iter().filter(|it| it.entry.may_write()).map(|write| zones.of_write(write.entry));
        example =
            find_conflict(initial.copied().into_iter().chain(writes)).and_then(|[old, new]| old_value(&old, &new));
    }
    Tally { eligible_reads, ..Tally::of(example) }
}

/// Finds two values that must each come before the other. The first has a forward zone and the earlier `min_end`.
///
/// The value of a forward zone is current throughout the zone, so forward zones must not overlap. The value of a backward
/// zone needs only one instant within the zone, so it conflicts only with a forward zone that encloses it.
fn find_conflict<'a>(zones: impl Iterator<Item = Zone<'a>>) -> Option<[Zone<'a>; 2]> {
    let (mut forward, backward): (Vec<Zone<'_>>, Vec<_>) = zones.partition(|zone| zone.min_end() < zone.max_start());
    forward.sort_by_key(Zone::min_end);
    let neighbours = forward.array_windows().copied();
    let enclosing = backward.into_iter().filter_map(|zone| {
        let earlier = forward.partition_point(|other| other.min_end() < zone.max_start());
        Some([*forward[..earlier].last()?, zone])
    });
    neighbours.chain(enclosing).find(|[a, b]| b.min_end() < a.max_start())
}

/// Expresses a conflict as a late read of the value of `old`, using as few of the zones' operations as possible.
///
/// Such a read always exists, because the last operation to start in a forward zone is a read.
pub(super) fn old_value<'a>(old: &Zone<'a>, new: &Zone<'a>) -> Option<Anomaly<'a>> {
    let write = old.write;
    let newer_write = new.write?;
    let orders = match old.write {
        Some(_) => ordered_pairs(old, new).map(Some).collect(),
        None => vec![None],
    };
    ordered_pairs(new, old)
        .filter(|[_, read]| write.is_none_or(|write| !write.is(read)))
        .flat_map(|[newer, read]| {
            orders.iter().map(move |&order| Anomaly::OldValue { read, newer, order, write, newer_write })
        })
        .min_by_key(Anomaly::rank)
}

/// The pairs in which an operation of `first` precedes an operation of `second`.
fn ordered_pairs<'a>(first: &Zone<'a>, second: &Zone<'a>) -> impl Iterator<Item = [&'a Entry; 2]> {
    first.entries().flat_map(|a| second.entries().map(move |b| [a, b])).filter(|[a, b]| a.precedes(b))
}
