//! The order of the writes of each key: by the leader's numbers, or where there are none by what clients know.

use std::collections::BTreeMap;

use super::observations::Observations;
use super::seen::SeenFollower;
use super::write::{PlaceInOrder, WriteCopies};
use labctl_core::data::{FaultEvent, RunData, WriteOutcome, WriteRow};
use labctl_core::model::{Micros, RowIndex, Version};

/// By key: the term, the number and the index of each write whose number is known.
pub(super) type ByKey<'a> = BTreeMap<&'a str, Vec<(u32, Version, usize)>>;

/// When which leader was in office: one that was restarted counts its versions from 1 again.
pub(crate) struct Terms(Vec<Micros>);

impl Terms {
    pub(crate) fn of(run: &RunData) -> Self {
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

/// Gives the writes of each key their places, by term and version; returns their indices by key and place.
pub(super) fn place(writes: &mut [WriteCopies<'_>], by_key: ByKey<'_>) -> Vec<Vec<usize>> {
    let mut order: Vec<&(u32, Version, usize)> = by_key.values().flatten().collect();
    order.sort_unstable();
    let overall = RowIndex::new(writes.len(), order.into_iter().map(|(_, _, index)| *index as u64));
    let mut of_key = Vec::with_capacity(by_key.len());
    for (key, mut of_one) in by_key.into_values().enumerate() {
        of_one.sort_unstable();
        for (place, (_, _, index)) in of_one.iter().enumerate() {
            let overall = overall.get(*index as u64).unwrap_or_default();
            writes[*index].set_place(PlaceInOrder { key, place, overall });
        }
        of_key.push(of_one.iter().map(|(_, _, index)| *index).collect());
    }
    of_key
}

/// The writes of each key, by the leader's numbers.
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

/// The same of a leader that may number the writes of each key by themselves: then it gives two writes the same number.
pub(super) fn by_any_version<'a>(writes: &[WriteCopies<'a>], terms: &Terms) -> ByKey<'a> {
    let mut by_key = by_version(writes, terms);
    let mut numbers: Vec<(u32, Version)> =
        by_key.values().flatten().map(|(term, version, _)| (*term, *version)).collect();
    numbers.sort_unstable();
    if numbers.windows(2).any(|pair| pair[0] == pair[1]) {
        for of_one in by_key.values_mut() {
            of_one.sort_unstable();
            *of_one = numbered_by_start(of_one.iter().map(|(term, _, index)| (*term, *index)), writes);
        }
    }
    by_key
}

/// The writes of each key whose order is known, by their clients and by what followers showed.
pub(super) fn by_clients<'a>(writes: &[WriteCopies<'a>], followers: &[SeenFollower], is_log: bool) -> ByKey<'a> {
    let mut spans: BTreeMap<&str, Vec<Span>> = BTreeMap::new();
    for (index, write) in writes.iter().enumerate() {
        spans.entry(&write.row.key).or_default().push(Span::of(index, write.row));
    }
    let of_key = |(key, spans)| {
        let answers: Vec<&Observations> = followers.iter().filter_map(|follower| follower.answers(key)).collect();
        let is_before = |a: usize, b: usize| {
            let shown = answers.iter().filter_map(|answers| Some(answers.period_of(a)? < answers.period_of(b)?));
            let mut shown = shown.filter(|_| is_log);
            let first = shown.next()?;
            shown.all(|other| other == first).then_some(first)
        };
        (key, numbered_by_start(known_order(spans, is_before).into_iter().map(|index| (0, index)), writes))
    };
    spans.into_iter().map(of_key).collect()
}

/// Numbers the writes of one key, given in their order, so that they stand among those of other keys by when their clients
/// sent them.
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

/// A write by its index, and from when to when it may have been carried out.
#[derive(Debug, Clone, Copy)]
struct Span {
    write: usize,
    from_us: Micros,
    to_us: Micros,
}

impl Span {
    fn of(write: usize, row: &WriteRow) -> Self {
        // A write without an answer may still be carried out.
        let to_us = if row.outcome == WriteOutcome::Unknown { Micros::MAX } else { row.end() };
        Self { write, from_us: row.start_us, to_us }
    }
}

/// The writes of a key whose order is known, oldest first. One that was over before another began is the older one.
/// Of two that were under way together `is_before` says it, if anybody saw it.
fn known_order(mut spans: Vec<Span>, is_before: impl Fn(usize, usize) -> Option<bool>) -> Vec<usize> {
    spans.sort_by_key(|span| (span.from_us, span.write));
    let mut order = Vec::with_capacity(spans.len());
    let mut rest = spans.as_slice();
    while let Some(first) = rest.first() {
        // Writes that were under way together, or each with one of the others.
        let mut to_us = first.to_us;
        let together = rest.iter().take_while(|span| {
            let overlaps = span.write == first.write || span.from_us < to_us;
            to_us = to_us.max(if overlaps { span.to_us } else { Micros::MIN });
            overlaps
        });
        let (together, others) = rest.split_at(together.count());
        order.extend(sorted(together, &is_before));
        rest = others;
    }
    order
}

/// Those of a few writes whose order among themselves is known.
fn sorted(together: &[Span], is_before: &impl Fn(usize, usize) -> Option<bool>) -> Vec<usize> {
    let before = |a: &Span, b: &Span| match (a.to_us <= b.from_us, b.to_us <= a.from_us) {
        (true, _) => Some(true),
        (_, true) => Some(false),
        _ => is_before(a.write, b.write),
    };
    // The number of older writes is the place, if it is known of all and no two contradict each other.
    let place = |span: &Span| -> Option<usize> {
        let others = together.iter().filter(|other| other.write != span.write);
        others.map(|other| before(other, span).map(usize::from)).sum()
    };
    let mut placed: Vec<(usize, usize)> = together.iter().filter_map(|span| Some((place(span)?, span.write))).collect();
    placed.sort_unstable();
    let is_clear = placed.windows(2).all(|pair| pair[0].0 < pair[1].0);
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
    fn writes_one_after_the_other_are_in_that_order() {
        assert_eq!(order(&[(20, 30), (0, 10), (10, 15)], &[]), [1, 2, 0]);
    }

    #[test]
    fn of_writes_that_were_under_way_together_only_what_was_seen_tells_the_order() {
        assert_eq!(order(&[(0, 10), (5, 15), (20, 30)], &[]), [2]);
        assert_eq!(order(&[(0, 10), (5, 15), (20, 30)], &[(1, 0)]), [1, 0, 2]);
        // The first is over before the third begins; of the second nothing is known.
        assert_eq!(order(&[(0, 10), (5, 25), (20, 30), (40, 50)], &[]), [3]);
        assert_eq!(order(&[(0, 10), (5, 25), (20, 30)], &[(0, 1), (1, 2)]), [0, 1, 2]);
    }

    #[test]
    fn what_contradicts_itself_gives_no_order() {
        assert_eq!(order(&[(0, 10), (0, 10), (0, 10)], &[(0, 1), (1, 2), (2, 0)]), [0_usize; 0]);
    }
}
