//! Orders the writes to each key by version or, without versions, by client observations.

use std::collections::BTreeMap;

use super::observations::Observations;
use super::polled_follower::PolledFollower;
use super::write::{PlaceInOrder, WriteCopies};
use labctl_core::collections::CollectBTree as _;
use labctl_core::data::{FaultEvent, RunData, WriteOutcome, WriteRow};
use labctl_core::model::{Micros, RowIndex, Version};

/// The (term, version, write index) of each versioned write, grouped by key.
pub(super) type ByKey<'a> = BTreeMap<&'a str, Vec<(u32, Version, usize)>>;

/// The times of leader restarts. Each restart begins a new term, in which versions start from 1 again.
pub(crate) struct Terms(Vec<Micros>);

impl Terms {
    pub(crate) fn new(run: &RunData) -> Self {
        let restarts = run.faults.iter().filter(|row| row.node.is_leader() && row.kind == FaultEvent::Restart);
        Self(restarts.map(|row| row.begun_us).collect())
    }

    pub(crate) fn at(&self, at_us: Micros) -> u32 {
        self.0.iter().filter(|begun_us| **begun_us <= at_us).map(|_| 1).sum()
    }

    pub(crate) fn last(&self) -> u32 {
        self.at(Micros::MAX)
    }
}

/// Assigns each write its position by term and version. Returns the write indices of each key in that order.
pub(super) fn place(writes: &mut [WriteCopies<'_>], by_key: ByKey<'_>) -> Vec<Vec<usize>> {
    let mut order: Vec<&(u32, Version, usize)> = by_key.values().flatten().collect();
    order.sort_unstable();
    let overall = RowIndex::new(writes.len(), order.into_iter().map(|(_, _, index)| *index as u64));
    let mut writes_by_key = Vec::with_capacity(by_key.len());
    for (key, mut key_writes) in by_key.into_values().enumerate() {
        key_writes.sort_unstable();
        for (place, (_, _, index)) in key_writes.iter().enumerate() {
            let overall = overall.get(*index as u64).unwrap_or_default();
            writes[*index].set_place(PlaceInOrder { key, place, overall });
        }
        writes_by_key.push(key_writes.iter().map(|(_, _, index)| *index).collect());
    }
    writes_by_key
}

/// Groups the versioned writes by key.
pub(super) fn by_version<'a>(writes: &[WriteCopies<'a>], terms: &Terms) -> ByKey<'a> {
    let mut by_key = ByKey::new();
    for (index, write) in writes.iter().enumerate() {
        if let Some(version) = write.version {
            let term = if write.row.version.is_some() { terms.at(write.row.end()) } else { terms.last() };
            by_key.entry(&write.row.key).or_default().push((term, version, index));
        }
    }
    by_key
}

/// Like [`by_version`], but also supports per-key version sequences, which are detected by duplicate versions.
pub(super) fn by_any_version<'a>(writes: &[WriteCopies<'a>], terms: &Terms) -> ByKey<'a> {
    let mut by_key = by_version(writes, terms);
    let mut numbers: Vec<(u32, Version)> =
        by_key.values().flatten().map(|(term, version, _)| (*term, *version)).collect();
    numbers.sort_unstable();
    if numbers.array_windows().any(|[a, b]| a == b) {
        for key_writes in by_key.values_mut() {
            key_writes.sort_unstable();
            *key_writes = numbered_by_start(key_writes.iter().map(|(term, _, index)| (*term, *index)), writes);
        }
    }
    by_key
}

/// Orders writes using client timing and polling results. Writes whose order is unknown are omitted.
pub(super) fn by_clients<'a>(writes: &[WriteCopies<'a>], followers: &[PolledFollower], is_log: bool) -> ByKey<'a> {
    let mut spans: BTreeMap<&str, Vec<Span>> = BTreeMap::new();
    for (index, write) in writes.iter().enumerate() {
        spans.entry(&write.row.key).or_default().push(Span::new(index, write.row));
    }
    let order_key = |(key, spans)| {
        let observations: Vec<&Observations> =
            followers.iter().filter_map(|follower| follower.observations(key)).collect();
        let is_before = |a: usize, b: usize| {
            let shown = observations
                .iter()
                .filter_map(|observations| Some(observations.period_of(a)? < observations.period_of(b)?));
            let mut shown = shown.filter(|_| is_log);
            let first = shown.next()?;
            shown.all(|other| other == first).then_some(first)
        };
        (key, numbered_by_start(known_order(spans, is_before).into_iter().map(|index| (0, index)), writes))
    };
    spans.into_iter().map(order_key).collect_btree()
}

/// Assigns synthetic versions that preserve the given order within a key, and order different keys by start time.
fn numbered_by_start(
    in_order: impl Iterator<Item = (u32, usize)>,
    writes: &[WriteCopies<'_>],
) -> Vec<(u32, Version, usize)> {
    let mut last = 0;
    let numbered = in_order.map(|(term, index)| {
        let sent_us = u64::try_from(writes[index].row.start_us.get()).unwrap_or(0);
        last = sent_us.max(last + 1);
        (term, Version::new(last), index)
    });
    numbered.collect()
}

/// A write's index and the interval in which it may have taken effect.
#[derive(Debug, Clone, Copy)]
struct Span {
    write: usize,
    from_us: Micros,
    to_us: Micros,
}

impl Span {
    fn new(write: usize, row: &WriteRow) -> Self {
        // A write without a response may take effect at any later time.
        let to_us = if row.outcome == WriteOutcome::Unknown { Micros::MAX } else { row.end() };
        Self { write, from_us: row.start_us, to_us }
    }
}

/// The writes whose position is known, oldest first. Non-overlapping writes are ordered by time, and concurrent writes
/// by `is_before`.
fn known_order(mut spans: Vec<Span>, is_before: impl Fn(usize, usize) -> Option<bool>) -> Vec<usize> {
    spans.sort_by_key(|span| (span.from_us, span.write));
    let mut order = Vec::with_capacity(spans.len());
    let mut rest = spans.as_slice();
    while let Some(first) = rest.first() {
        // Take the next group of transitively overlapping writes.
        let mut to_us = first.to_us;
        let overlapping = rest.iter().take_while(|span| {
            let overlaps = span.write == first.write || span.from_us < to_us;
            to_us = to_us.max(if overlaps { span.to_us } else { Micros::MIN });
            overlaps
        });
        let (overlapping, others) = rest.split_at(overlapping.count());
        order.extend(sorted(overlapping, &is_before));
        rest = others;
    }
    order
}

/// Sorts a group of overlapping writes, omitting those whose position is unknown.
fn sorted(overlapping: &[Span], is_before: &impl Fn(usize, usize) -> Option<bool>) -> Vec<usize> {
    let before = |a: &Span, b: &Span| match (a.to_us <= b.from_us, b.to_us <= a.from_us) {
        (true, _) => Some(true),
        (_, true) => Some(false),
        _ => is_before(a.write, b.write),
    };
    // A write's position is its number of predecessors, provided that all comparisons are known and consistent.
    let place = |span: &Span| -> Option<usize> {
        let others = overlapping.iter().filter(|other| other.write != span.write);
        others.map(|other| before(other, span).map(usize::from)).sum()
    };
    let mut placed: Vec<(usize, usize)> =
        overlapping.iter().filter_map(|span| Some((place(span)?, span.write))).collect();
    placed.sort_unstable();
    let is_clear = placed.array_windows().all(|[a, b]| a.0 < b.0);
    if is_clear { placed.into_iter().map(|(_, write)| write).collect() } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order(spans: &[(i64, i64)], seen: &[(usize, usize)]) -> Vec<usize> {
        let spans = spans.iter().enumerate().map(|(write, (from, to))| Span {
            write,
            from_us: Micros::new(*from),
            to_us: Micros::new(*to),
        });
        let is_before = |a, b| match (seen.contains(&(a, b)), seen.contains(&(b, a))) {
            (true, false) => Some(true),
            (false, true) => Some(false),
            _ => None,
        };
        known_order(spans.collect(), is_before)
    }

    #[test]
    fn sequential_writes_are_ordered_by_time() {
        assert_eq!(order(&[(20, 30), (0, 10), (10, 15)], &[]), [1, 2, 0]);
    }

    #[test]
    fn concurrent_writes_are_ordered_only_by_observation() {
        assert_eq!(order(&[(0, 10), (5, 15), (20, 30)], &[]), [2]);
        assert_eq!(order(&[(0, 10), (5, 15), (20, 30)], &[(1, 0)]), [1, 0, 2]);
        // The first write precedes the third, but the second overlaps both.
        assert_eq!(order(&[(0, 10), (5, 25), (20, 30), (40, 50)], &[]), [3]);
        assert_eq!(order(&[(0, 10), (5, 25), (20, 30)], &[(0, 1), (1, 2)]), [0, 1, 2]);
    }

    #[test]
    fn contradictory_observations_give_no_order() {
        assert_eq!(order(&[(0, 10), (0, 10), (0, 10)], &[(0, 1), (1, 2), (2, 0)]), [0_usize; 0]);
    }
}
