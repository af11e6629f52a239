//! Builds B-trees without the code that `collect` generates for them.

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
