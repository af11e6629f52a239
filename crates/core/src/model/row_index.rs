//! An index from write IDs or versions to rows, using four bytes per row.

use std::num::NonZeroU32;

use hashbrown::HashMap;

/// Maps numbers to row indices. Write IDs and versions are normally consecutive, so they index an array. A hash table
/// holds larger numbers, which can come from other systems or corrupt files.
#[derive(Debug, Clone)]
pub struct RowIndex {
    /// Each entry is the row index plus one.
    dense: Vec<Option<NonZeroU32>>,
    sparse: HashMap<u64, Option<NonZeroU32>>,
}

impl RowIndex {
    /// Creates an empty index for numbers that usually do not exceed `expected_max`.
    pub fn up_to(expected_max: usize) -> Self {
        Self { dense: vec![None; expected_max + 1], sparse: HashMap::new() }
    }

    /// Builds an index from the number of each row. If a number repeats, the last row wins.
    pub fn new(expected_max: usize, numbers: impl Iterator<Item = u64>) -> Self {
        let mut index = Self::up_to(expected_max);
        for (row, number) in numbers.enumerate() {
            index.insert(number, row);
        }
        index
    }

    /// Returns the row previously stored for `number`.
    #[inline]
    pub fn insert(&mut self, number: u64, row: usize) -> Option<usize> {
        let dense = usize::try_from(number).ok().and_then(|number| self.dense.get_mut(number));
        let slot = dense.unwrap_or_else(|| self.sparse.entry(number).or_default());
        // A run has at most ten million writes and 99 followers.
        slot.replace(NonZeroU32::MIN.saturating_add(row as u32)).map(index)
    }

    #[inline]
    pub fn get(&self, number: u64) -> Option<usize> {
        let dense = usize::try_from(number).ok().and_then(|number| self.dense.get(number));
        dense.or_else(|| self.sparse.get(&number))?.map(index)
    }
}

#[inline]
fn index(stored: NonZeroU32) -> usize {
    stored.get() as usize - 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_beyond_the_array_are_found_like_the_others() {
        let mut index = RowIndex::new(3, [u64::MAX, 3, 0, 4, 3].into_iter());
        assert_eq!([0, u64::MAX].map(|number| index.get(number)), [Some(2), Some(0)]);
        assert_eq!([1, 3, 4, 5].map(|number| index.get(number)), [None, Some(4), Some(3), None]);
        assert_eq!((index.insert(4, 9), index.insert(1, 9)), (Some(3), None));
    }
}
