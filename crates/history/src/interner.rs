//! Maps strings to dense integers, without one allocation per string.

use std::hash::BuildHasher;

use hashbrown::{DefaultHashBuilder, HashTable};

/// Assigns consecutive IDs to strings. Equal strings in different scopes get different IDs.
#[derive(Debug, Default)]
pub(crate) struct Interner {
    text: String,
    symbols: Vec<Symbol>,
    /// Each ID with a part of its hash, so that the table can grow without reading the symbols.
    ids: HashTable<(u32, u32)>,
    hasher: DefaultHashBuilder,
}

#[derive(Debug)]
struct Symbol {
    /// The end of the string in `text`. It starts where the previous string ends.
    end: usize,
    scope: u32,
}

impl Interner {
    pub(crate) fn intern(&mut self, scope: u32, text: &str) -> u32 {
        let hash = self.hash(scope, text);
        if let Some(id) = self.find_hashed(hash, scope, text) {
            return id;
        }
        let id = self.symbols.len() as u32;
        self.text.push_str(text);
        self.symbols.push(Symbol { end: self.text.len(), scope });
        self.ids.insert_unique(widen(hash), (id, hash), |(_, hash)| widen(*hash));
        id
    }

    pub(crate) fn find(&self, scope: u32, text: &str) -> Option<u32> {
        self.find_hashed(self.hash(scope, text), scope, text)
    }

    fn hash(&self, scope: u32, text: &str) -> u32 {
        self.hasher.hash_one((scope, text)) as u32
    }

    fn find_hashed(&self, hash: u32, scope: u32, text: &str) -> Option<u32> {
        let found =
            self.ids.find(widen(hash), |&(id, other)| other == hash && self.scope(id) == scope && self.get(id) == text);
        found.map(|(id, _)| *id)
    }

    pub(crate) fn scope(&self, id: u32) -> u32 {
        self.symbols[id as usize].scope
    }

    pub(crate) fn get(&self, id: u32) -> &str {
        let start = id.checked_sub(1).map_or(0, |previous| self.symbols[previous as usize].end);
        &self.text[start..self.symbols[id as usize].end]
    }

    pub(crate) fn text_bytes(&self) -> usize {
        self.text.len()
    }

    pub(crate) fn len(&self) -> usize {
        self.symbols.len()
    }
}

/// The table uses both the lowest and the highest bits of a hash.
fn widen(hash: u32) -> u64 {
    u64::from(hash) << 32 | u64::from(hash)
}
