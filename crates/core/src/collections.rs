//! Builds and joins B-trees.

use std::cmp::Ordering;
use std::collections::BTreeMap;

/// An alternative to [`Iterator::collect`] for a `BTreeMap` or `BTreeSet`.
///
/// `collect` sorts the items first, and compiles a separate copy of the sort for each call. Those copies would be
/// nearly a tenth of the workspace's code, and would lengthen every build.
pub trait CollectBTree: Iterator + Sized {
    /// Inserts the items one at a time. As with `collect`, a map keeps the last value of each key. The
    /// `FromIterator` bound only guides type inference.
    fn collect_btree<C: Default + Extend<Self::Item> + FromIterator<Self::Item>>(self) -> C {
        let mut tree = C::default();
        tree.extend(self);
        tree
    }
}

impl<I: Iterator> CollectBTree for I {}

/// Yields each key of either map in order, with its value in each map. This is faster than a lookup per key.
pub fn join_by_key<'a, K: Ord, L, R>(
    left: &'a BTreeMap<K, L>,
    right: &'a BTreeMap<K, R>,
) -> impl Iterator<Item = (&'a K, Option<&'a L>, Option<&'a R>)> {
    let mut left = left.iter().peekable();
    let mut right = right.iter().peekable();
    std::iter::from_fn(move || {
        let order = match (left.peek(), right.peek()) {
            (Some((on_left, _)), Some((on_right, _))) => on_left.cmp(on_right),
            (Some(_), None) => Ordering::Less,
            (None, _) => Ordering::Greater,
        };
        match order {
            Ordering::Less => left.next().map(|(key, value)| (key, Some(value), None)),
            Ordering::Greater => right.next().map(|(key, value)| (key, None, Some(value))),
            Ordering::Equal => left.next().map(|(key, value)| (key, Some(value), right.next().map(|(_, value)| value))),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_join_yields_each_key_of_either_map_once_and_in_order() {
        let left = BTreeMap::from([(1, 'a'), (3, 'b'), (5, 'c')]);
        let right = BTreeMap::from([(0, 'x'), (3, 'y'), (4, 'z')]);
        let joined: Vec<_> = join_by_key(&left, &right).map(|(key, l, r)| (*key, l.copied(), r.copied())).collect();
        let (a, b, c, x, y, z) = (Some('a'), Some('b'), Some('c'), Some('x'), Some('y'), Some('z'));
        assert_eq!(joined, [(0, None, x), (1, a, None), (3, b, y), (4, None, z), (5, c, None)]);
        assert_eq!(join_by_key(&right, &left).last(), Some((&5, None, Some(&'c'))));
    }
}
