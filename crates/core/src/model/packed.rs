//! A compressed list of rows, used for the millions of replication messages in a long run.
//!
//! Adjacent rows contain similar numbers. Each block of rows stores the minimum of every column, and each field stores
//! only its difference from that minimum (frame-of-reference encoding). Rows support random access.
//!
//! Unpacking is inlined and cannot panic, so the compiler can skip fields that the caller does not use.

use std::fmt;
use std::ops::{Deref, DerefMut};

use super::{Key, Keys, Micros, NodeId, ReplicationOutcome, TimeSpan, Version, WriteId};

const BLOCK_ROWS: usize = 256;
const WORD_BYTES: usize = size_of::<u64>();

/// A value that can be encoded as a fixed number of integers.
pub trait Pack: Copy {
    fn pack(self, keys: &mut Keys, numbers: &mut Vec<u64>);
    fn unpack(keys: &Keys, next: &mut impl FnMut() -> u64) -> Self;
}

/// Implements [`Pack`] for a struct with these fields.
#[macro_export]
macro_rules! pack_fields {
    ($row:ty: $($field:ident),+) => {
        impl $crate::model::Pack for $row {
            #[inline]
            fn pack(self, keys: &mut $crate::model::Keys, numbers: &mut Vec<u64>) {
                $($crate::model::Pack::pack(self.$field, keys, numbers);)+
            }

            #[inline(always)]
            fn unpack(keys: &$crate::model::Keys, next: &mut impl FnMut() -> u64) -> Self {
                Self { $($field: $crate::model::Pack::unpack(keys, next)),+ }
            }
        }
    };
}
pub use pack_fields;

/// Implements [`Pack`] for single-integer types, given an encoding and a decoding expression.
macro_rules! pack_number {
    ($($type:ty: |$value:ident| $encode:expr, |$number:ident| $decode:expr;)+) => {
        $(impl Pack for $type {
            #[inline]
            fn pack(self, _: &mut Keys, numbers: &mut Vec<u64>) {
                let $value = self;
                numbers.push($encode);
            }

            #[inline(always)]
            fn unpack(_: &Keys, next: &mut impl FnMut() -> u64) -> Self {
                let $number = next();
                $decode
            }
        })+
    };
}

pack_number! {
    u64: |value| value, |number| number;
    usize: |value| value as u64, |number| number as usize;
    bool: |value| value.into(), |number| number != 0;
    WriteId: |write| write.get(), |number| Self::new(number);
    Version: |version| version.get(), |number| Self::new(number);
    TimeSpan: |span| span.get(), |number| Self::new(number);
    Micros: |time| time.get().cast_unsigned(), |number| Self::new(number.cast_signed());
    NodeId: |node| node.follower_index().map_or(0, |index| index as u64 + 1),
        |number| number.checked_sub(1).map_or(Self::Leader, |index| Self::Follower(index as u32));
    ReplicationOutcome: |outcome| match outcome {
        Self::Acked => 0,
        Self::Timeout => 1,
        Self::Failed => 2,
        Self::Pending => 3,
    }, |number| [Self::Acked, Self::Timeout, Self::Failed, Self::Pending][number as usize % 4];
}

impl Pack for Key {
    #[inline]
    fn pack(self, keys: &mut Keys, numbers: &mut Vec<u64>) {
        numbers.push(keys.number_of(self) as u64);
    }

    #[inline(always)]
    fn unpack(keys: &Keys, next: &mut impl FnMut() -> u64) -> Self {
        keys.by_number(next() as usize)
    }
}

impl<T: Pack + Default> Pack for Option<T> {
    #[inline]
    fn pack(self, keys: &mut Keys, numbers: &mut Vec<u64>) {
        self.is_some().pack(keys, numbers);
        self.unwrap_or_default().pack(keys, numbers);
    }

    #[inline(always)]
    fn unpack(keys: &Keys, next: &mut impl FnMut() -> u64) -> Self {
        bool::unpack(keys, next).then_some(T::unpack(keys, next))
    }
}

/// An append-only list of compressed rows, which are read by value.
#[derive(Clone)]
pub struct Packed<T> {
    blocks: Vec<PackedBlock>,
    /// Trailing rows that do not yet fill a block.
    rest: Vec<T>,
    keys: Keys,
}

#[derive(Clone)]
struct PackedBlock {
    columns: Box<[PackedColumn]>,
    row_bytes: usize,
    /// The rows, followed by padding that allows a whole word to be read at any field.
    bytes: Box<[u8]>,
}

/// The position of a field within a row. Every field can be read with one unaligned load.
#[derive(Clone, Copy)]
struct PackedColumn {
    /// The smallest value in the block. Rows store the difference from it.
    min: u64,
    mask: u64,
    byte: u32,
    shift: u32,
}

impl PackedBlock {
    /// Packs the numbers of [`BLOCK_ROWS`] rows.
    fn new(numbers: &[u64]) -> Self {
        let width = numbers.len() / BLOCK_ROWS;
        let (columns, row_bytes) = layout(numbers, width);
        let mut bytes = vec![0; BLOCK_ROWS * row_bytes + WORD_BYTES];
        for (index, column) in columns.iter().enumerate().filter(|(_, column)| column.mask != 0) {
            for row in 0..BLOCK_ROWS {
                let field = (numbers[row * width + index] - column.min) << column.shift;
                if let Some(word) = bytes[row * row_bytes + column.byte as usize..].first_chunk_mut() {
                    *word = (u64::from_le_bytes(*word) | field).to_le_bytes();
                }
            }
        }
        Self { columns, row_bytes, bytes: bytes.into() }
    }

    /// This function cannot panic, so the compiler removes the reads of fields that a caller does not use.
    #[inline(always)]
    fn field(&self, row: usize, column: usize) -> u64 {
        let Some(column) = self.columns.get(column) else { return 0 };
        let start = (row * self.row_bytes + column.byte as usize) as u32 as usize;
        let Some(&[a, b, c, d, e, f, g, h]) = self.bytes.get(start..start + WORD_BYTES) else { return 0 };
        column.min + (u64::from_le_bytes([a, b, c, d, e, f, g, h]) >> column.shift & column.mask)
    }
}

/// Gives each of `width` columns the bits that its range needs. Returns the columns and the bytes per row.
fn layout(numbers: &[u64], width: usize) -> (Box<[PackedColumn]>, usize) {
    let mut ranges = vec![(u64::MAX, 0); width];
    for row in numbers.chunks_exact(width) {
        for ((min, max), value) in ranges.iter_mut().zip(row) {
            (*min, *max) = (*value.min(min), *value.max(max));
        }
    }
    let (mut columns, mut offset) = (Vec::with_capacity(width), 0_u32);
    for (min, max) in ranges {
        let unused_bits = (max - min).leading_zeros();
        if offset % 8 > unused_bits {
            offset = offset.next_multiple_of(8);
        }
        columns.push(PackedColumn {
            min,
            mask: u64::MAX.unbounded_shr(unused_bits),
            byte: offset / 8,
            shift: offset % 8,
        });
        offset += u64::BITS - unused_bits;
    }
    (columns.into(), offset.div_ceil(8) as usize)
}

impl<T: Pack> Packed<T> {
    pub fn len(&self) -> usize {
        self.blocks.len() * BLOCK_ROWS + self.rest.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn push(&mut self, row: T) {
        self.rest.push(row);
        if self.rest.len() == BLOCK_ROWS {
            let mut numbers = Vec::with_capacity(BLOCK_ROWS * size_of::<T>() / 4);
            self.rest.drain(..).for_each(|row| row.pack(&mut self.keys, &mut numbers));
            self.blocks.push(PackedBlock::new(&numbers));
        }
    }

    /// Returns the row at `index`. Panics if the index is out of bounds.
    #[inline(always)]
    pub fn at(&self, index: usize) -> T {
        let Some(block) = self.blocks.get(index / BLOCK_ROWS) else {
            return self.rest[index - self.blocks.len() * BLOCK_ROWS];
        };
        let mut read = 0;
        T::unpack(&self.keys, &mut || {
            read += 1;
            block.field(index % BLOCK_ROWS, read - 1)
        })
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = T> + ExactSizeIterator + Clone {
        (0..self.len()).map(
            #[inline(always)]
            |index| self.at(index),
        )
    }

    /// The rows that meet a condition, with their indices. This is faster than filtering [`Self::iter`], because it
    /// unpacks only the fields that the condition uses.
    pub fn matching(&self, mut condition: impl FnMut(T) -> bool) -> impl Iterator<Item = (usize, T)> {
        (0..self.len()).filter(move |index| condition(self.at(*index))).map(
            #[inline(always)]
            |index| (index, self.at(index)),
        )
    }

    /// Iterates over the rows in stable order of `key`. Does not allocate if they are already sorted.
    pub fn sorted_by_key<K: Ord>(&self, key: impl Fn(T) -> K) -> impl Iterator<Item = T> {
        let mut order: Vec<u32> = Vec::new();
        if !self.is_sorted_by_key(&key) {
            order.extend((0..).take(self.len()));
            order.sort_by_key(|index| key(self.at(*index as usize)));
        }
        (0..self.len()).map(move |position| self.at(order.get(position).map_or(position, |index| *index as usize)))
    }

    /// Whether the rows are in ascending order of `key`.
    pub fn is_sorted_by_key<K: Ord>(&self, key: impl Fn(T) -> K) -> bool {
        (0..self.len()).is_sorted_by_key(|index| key(self.at(index)))
    }

    pub fn clear(&mut self) {
        *self = Self::default();
    }

    /// Unpacks the rows into a mutable vector, which is repacked when the returned guard is dropped.
    pub fn edit(&mut self) -> impl DerefMut<Target = Vec<T>> {
        Unpacked { rows: self.iter().collect(), packed: self }
    }
}

impl<T> Default for Packed<T> {
    fn default() -> Self {
        Self { blocks: Vec::new(), rest: Vec::new(), keys: Keys::default() }
    }
}

impl<T: Pack> Extend<T> for Packed<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, rows: I) {
        rows.into_iter().for_each(|row| self.push(row));
    }
}

impl<T: Pack> FromIterator<T> for Packed<T> {
    fn from_iter<I: IntoIterator<Item = T>>(rows: I) -> Self {
        let mut packed = Self::default();
        packed.extend(rows);
        packed
    }
}

impl<T: Pack + PartialEq> PartialEq for Packed<T> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<T: Pack + fmt::Debug> fmt::Debug for Packed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

struct Unpacked<'a, T: Pack> {
    rows: Vec<T>,
    packed: &'a mut Packed<T>,
}

impl<T: Pack> Deref for Unpacked<'_, T> {
    type Target = Vec<T>;

    fn deref(&self) -> &Vec<T> {
        &self.rows
    }
}

impl<T: Pack> DerefMut for Unpacked<'_, T> {
    fn deref_mut(&mut self) -> &mut Vec<T> {
        &mut self.rows
    }
}

impl<T: Pack> Drop for Unpacked<'_, T> {
    fn drop(&mut self) {
        *self.packed = self.rows.drain(..).collect();
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[derive(Debug, Clone, Copy, PartialEq)]
    struct Row {
        number: u64,
        key: Key,
        at_us: Option<Micros>,
    }
    pack_fields!(Row: number, key, at_us);

    proptest! {
        #[test]
        fn rows_of_every_width_round_trip(
            values in prop::collection::vec(any::<(u64, u8, Option<i64>)>(), 0..600),
            shift in 0..64_u32,
        ) {
            let row = |(number, key, at_us): (u64, u8, Option<i64>)| Row {
                number: number >> shift,
                key: key.to_string().into(),
                at_us: at_us.map(|us| Micros::new(us >> shift)),
            };
            let mut rows: Vec<Row> = values.into_iter().map(row).collect();
            let packed: Packed<Row> = rows.iter().copied().collect();
            prop_assert_eq!(&packed.iter().collect::<Vec<Row>>(), &rows);
            rows.sort_by_key(|row| row.key);
            prop_assert_eq!(packed.sorted_by_key(|row| row.key).collect::<Vec<Row>>(), rows);
        }
    }

    #[test]
    fn fields_use_only_the_bits_needed_for_their_range() {
        let row = |i: u64| Row { number: (1 << 40) + i, key: "k".into(), at_us: Some((100 * i).into()) };
        let packed: Packed<Row> = (0..600).map(row).collect();
        assert_eq!(
            packed.blocks.iter().map(|block| block.row_bytes).collect::<Vec<_>>(),
            [(8 + 15_usize).div_ceil(8); 2]
        );
    }
}
