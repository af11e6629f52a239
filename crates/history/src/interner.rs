//! Maps strings to dense integers, without one allocation per string.

use std::hash::BuildHasher;

use hashbrown::{DefaultHashBuilder, HashTable};

/// Assigns consecutive IDs to strings. Equal strings in different scopes get different IDs.
#[derive(Debug, Default)]
pub(crate) struct Interner {
    text: String,
    symbols: Vec<Symbol>,
    ids: HashTable<u32>,
    hasher: DefaultHashBuilder,
}

#[derive(Debug)]
struct Symbol {
    /// The end of the string in `text`. It starts where the previous string ends.
    end: usize,
    scope: u32,
    hash: u64,
}

impl Interner {
    pub(crate) fn intern(&mut self, text: &str) -> u32 {
        self.intern_in(0, text)
    }

    pub(crate) fn intern_in(&mut self, scope: u32, text: &str) -> u32 {
        let hash = self.hasher.hash_one((scope, text));
        if let Some(id) = self.ids.find(hash, |id| self.symbols[*id as usize].scope == scope && self.get(*id) == text) {
            return *id;
        }
        let id = self.symbols.len() as u32;
        self.text.push_str(text);
        self.symbols.push(Symbol { end: self.text.len(), scope, hash });
        self.ids.insert_unique(hash, id, |id| self.symbols[*id as usize].hash);
        id
    }

    pub(crate) fn get(&self, id: u32) -> &str {
        let start = id.checked_sub(1).map_or(0, |previous| self.symbols[previous as usize].end);
        &self.text[start..self.symbols[id as usize].end]
    }

    pub(crate) fn len(&self) -> usize {
        self.symbols.len()
    }
}
