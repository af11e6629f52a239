//! Tracks which followers hold each write while a run is replayed.
//!
//! A follower *holds* a write if it stores that write or a newer one to the same key. One arrival can therefore change many
//! writes: a follower that stores the third write to a key gains the first two as well, and it loses the second and the third
//! if the first then overwrites them. Counting again after every event would take quadratic time, so [`Holdings`] visits only
//! the writes between the old and the new value.
//!
//! The caller must know every event, as a trial or a simulated run does. A measured run has gaps in its evidence, so
//! `labctl-metrics` computes bounds for it instead.

use std::mem;

/// A write's index in version order, plus one. A key without a value has 0, which is older than every write.
type Rank = u32;

#[derive(Debug, Clone, Copy)]
struct HeldWrite {
    key: u32,
    /// The previous write to the same key.
    previous: Rank,
    /// The number of followers that hold the write.
    copies: u32,
    is_acknowledged: bool,
}

/// Writes are identified by their index in version order, and followers and keys by their index.
#[derive(Debug)]
pub struct Holdings {
    writes: Vec<HeldWrite>,
    /// Indexed by key, then follower.
    stored: Vec<Rank>,
    lacking: Vec<u64>,
    unprotected: u64,
}

impl Holdings {
    /// `write_keys` has the key of each write. At first, no follower holds anything.
    pub fn new(write_keys: &[usize], followers: usize) -> Self {
        let keys = write_keys.iter().max().map_or(0, |last| last + 1);
        let mut last = vec![0; keys];
        let mut writes = Vec::with_capacity(write_keys.len());
        for (index, &key) in write_keys.iter().enumerate() {
            let previous = mem::replace(&mut last[key], rank(index));
            writes.push(HeldWrite { key: key as u32, previous, copies: 0, is_acknowledged: false });
        }
        Self { writes, stored: vec![0; keys * followers], lacking: vec![0; followers], unprotected: 0 }
    }

    pub fn holds(&self, follower: usize, write: usize) -> bool {
        self.stored[self.slot(follower, write)] >= rank(write)
    }

    /// Replaces the follower's value for the write's key, even if that value is newer.
    pub fn store(&mut self, follower: usize, write: usize) {
        let slot = self.slot(follower, write);
        let after = rank(write);
        let before = mem::replace(&mut self.stored[slot], after);
        let mut changed = before.max(after);
        while changed > before.min(after) {
            let index = changed as usize - 1;
            self.count(follower, index, after > before);
            changed = self.writes[index].previous;
        }
    }

    pub fn acknowledge(&mut self, write: usize) {
        self.writes[write].is_acknowledged = true;
        self.unprotected += u64::from(self.writes[write].copies == 0);
        for follower in 0..self.lacking.len() {
            self.lacking[follower] += u64::from(!self.holds(follower, write));
        }
    }

    /// The number of acknowledged writes that each follower lacks.
    pub fn lacking(&self) -> &[u64] {
        &self.lacking
    }

    /// The sum of [`Self::lacking`].
    pub fn total_lacking(&self) -> u64 {
        self.lacking.iter().sum()
    }

    /// The number of acknowledged writes that no follower holds.
    pub const fn unprotected(&self) -> u64 {
        self.unprotected
    }

    fn slot(&self, follower: usize, write: usize) -> usize {
        self.writes[write].key as usize * self.lacking.len() + follower
    }

    fn count(&mut self, follower: usize, index: usize, is_gained: bool) {
        let write = &mut self.writes[index];
        let acknowledged = u64::from(write.is_acknowledged);
        if is_gained {
            self.unprotected -= if write.copies == 0 { acknowledged } else { 0 };
            write.copies += 1;
            self.lacking[follower] -= acknowledged;
        } else {
            write.copies -= 1;
            self.unprotected += if write.copies == 0 { acknowledged } else { 0 };
            self.lacking[follower] += acknowledged;
        }
    }
}

/// A workload has fewer than 2³² writes.
const fn rank(write: usize) -> Rank {
    write as Rank + 1
}
