//! The in-memory store, which maps each key to a value and a version.

#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};

use crate::config::ReplicationOrder;
use labctl_network::poison::ignore_poison;

/// The index of a key in the store. Keys are never removed, so it stays valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyId(u32);

/// A key with its value and version. Cloning is cheap.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The key.
    pub key: Arc<str>,
    /// The current value.
    pub value: Arc<str>,
    /// The version that the leader assigned to the write of this value.
    pub version: u64,
}

/// The outcome of a replicated write on a follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Received {
    /// The key's index in the store.
    pub key: KeyId,
    /// The version of the received write.
    pub version: u64,
    /// Whether the write was applied.
    pub applied: bool,
    /// The key's stored version after the write was processed.
    pub held: u64,
}

/// A thread-safe key-value store.
///
/// A write is versioned, applied and reported to its observer under one lock, so versions, values and the trace all
/// reflect the same order.
#[derive(Debug, Default)]
pub struct Store {
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    last_version: u64,
    ids: HashMap<Arc<str>, KeyId>,
    entries: Vec<Entry>,
    /// The term of each entry. A term is the number of leader processes that a follower had seen when it first heard
    /// from the entry's leader, so the writes of a restarted leader have a higher term.
    terms: Vec<usize>,
    /// The IDs of the leader processes, in order of their first write.
    leaders: Vec<u64>,
}

impl Store {
    /// Applies a write on the leader and assigns the next version, starting at 1. Calls `observe` with the key's index
    /// and the version while the lock is held.
    pub fn write<T>(&self, key: &str, value: &str, observe: impl FnOnce(KeyId, u64) -> T) -> T {
        let mut inner = self.lock();
        inner.last_version += 1;
        let version = inner.last_version;
        let id = inner.put(key, value, 0, version);
        observe(id, version)
    }

    /// Applies or ignores a write on a follower, according to `order`. Calls `observe` with the outcome while the lock
    /// is held.
    ///
    /// A write without a version gets the key's stored version plus one, so it is applied in either order.
    ///
    /// A write from a later leader process is newer regardless of its version. A write without a leader ID belongs to the
    /// latest leader.
    pub fn replicate(
        &self,
        leader: Option<u64>,
        key: &str,
        value: &str,
        version: Option<u64>,
        order: ReplicationOrder,
        observe: impl FnOnce(Received),
    ) -> Received {
        let mut inner = self.lock();
        let term = inner.term_of(leader);
        let stored = inner.ids.get(key).map(|&id| (id, inner.terms[id.0 as usize], inner.at(id).version));
        let version = version.unwrap_or(stored.map_or(1, |(_, _, held)| held.saturating_add(1)));
        let arrival = match stored {
            Some((key, held_term, held))
                if order == ReplicationOrder::Version && (term, version) <= (held_term, held) =>
            {
                Received { key, version, applied: false, held }
            }
            _ => Received { key: inner.put(key, value, term, version), version, applied: true, held: version },
        };
        observe(arrival);
        arrival
    }

    /// Returns the entry for `key`.
    pub fn get(&self, key: &str) -> Option<Entry> {
        let inner = self.lock();
        inner.ids.get(key).map(|&id| inner.at(id).clone())
    }

    /// Returns a consistent snapshot of all entries, sorted by key.
    pub fn snapshot(&self) -> Vec<Entry> {
        let mut entries = self.lock().entries.clone();
        entries.sort_unstable_by(|a, b| a.key.cmp(&b.key));
        entries
    }

    /// Returns a consistent snapshot of the entries whose version is at least `version`, sorted by version.
    pub fn since(&self, version: u64) -> Vec<Entry> {
        let mut entries: Vec<Entry> =
            self.lock().entries.iter().filter(|entry| entry.version >= version).cloned().collect();
        entries.sort_unstable_by_key(|entry| entry.version);
        entries
    }

    /// Resolves key indexes to keys, preserving their order.
    pub fn keys(&self, ids: impl IntoIterator<Item = KeyId>) -> Vec<Arc<str>> {
        let inner = self.lock();
        ids.into_iter().map(|id| Arc::clone(&inner.at(id).key)).collect()
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        ignore_poison(self.inner.lock())
    }
}

impl Inner {
    fn at(&self, id: KeyId) -> &Entry {
        &self.entries[id.0 as usize]
    }

    fn term_of(&mut self, leader: Option<u64>) -> usize {
        let Some(leader) = leader else { return self.leaders.len() };
        match self.leaders.iter().rposition(|known| *known == leader) {
            Some(index) => index + 1,
            None => {
                self.leaders.push(leader);
                self.leaders.len()
            }
        }
    }

    /// Inserts or overwrites an entry.
    fn put(&mut self, key: &str, value: &str, term: usize, version: u64) -> KeyId {
        let value = Arc::from(value);
        if let Some(&id) = self.ids.get(key) {
            let entry = &mut self.entries[id.0 as usize];
            entry.value = value;
            entry.version = version;
            self.terms[id.0 as usize] = term;
            return id;
        }
        // Memory runs out long before the index overflows a `u32`.
        let id = KeyId(self.entries.len() as u32);
        let key: Arc<str> = Arc::from(key);
        self.ids.insert(Arc::clone(&key), id);
        self.entries.push(Entry { key, value, version });
        self.terms.push(term);
        id
    }
}
