//! Interned key names.

use std::borrow::Borrow;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::ptr;
use std::sync::{LazyLock, Mutex};

use hashbrown::{HashMap, HashSet};
use labctl_network::poison::ignore_poison;
use serde::{Deserialize, Serialize};

/// A key name, interned because a run has far fewer keys than rows. Interned names are never freed.
#[derive(Debug, Clone, Copy, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "String")]
pub struct Key(&'static String);

static INTERNED: LazyLock<Mutex<HashSet<Key>>> = LazyLock::new(Mutex::default);

impl Key {
    #[inline]
    pub fn as_str(self) -> &'static str {
        self.0
    }
}

impl PartialEq for Key {
    /// Equal keys share their text, so the addresses decide without reading it.
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        ptr::eq(self.0, other.0) || self.0 == other.0
    }
}

impl Hash for Key {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.as_str().hash(state);
    }
}

impl Deref for Key {
    type Target = str;

    #[inline]
    fn deref(&self) -> &str {
        self.0
    }
}

impl PartialEq<&str> for Key {
    fn eq(&self, text: &&str) -> bool {
        self.as_str() == *text
    }
}

impl Borrow<str> for Key {
    fn borrow(&self) -> &str {
        self
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self)
    }
}

impl From<&str> for Key {
    fn from(text: &str) -> Self {
        *ignore_poison(INTERNED.lock()).get_or_insert_with(text, |text| Self(Box::leak(Box::new(text.to_owned()))))
    }
}

impl From<String> for Key {
    fn from(text: String) -> Self {
        text.as_str().into()
    }
}

/// A local cache that numbers keys and avoids the global interner's lock on repeated lookups.
#[derive(Debug, Clone, Default)]
pub struct Keys {
    numbers: HashMap<Key, usize>,
    /// The same numbers by the address of the key, which is cheaper to hash than its text.
    by_address: HashMap<usize, usize>,
    by_number: Vec<Key>,
}

impl Keys {
    pub fn share(&mut self, name: &str) -> Key {
        let number = self.number(name);
        self.by_number(number)
    }

    pub(super) fn number(&mut self, name: &str) -> usize {
        self.numbers.get(name).copied().unwrap_or_else(|| {
            let (key, number) = (Key::from(name), self.by_number.len());
            self.by_number.push(key);
            self.numbers.insert(key, number);
            number
        })
    }

    /// Like [`Self::number`], for a key that is already shared.
    #[inline]
    pub(super) fn number_of(&mut self, key: Key) -> usize {
        let address = ptr::from_ref(key.0).addr();
        self.by_address.get(&address).copied().unwrap_or_else(|| {
            let number = self.number(&key);
            self.by_address.insert(address, number);
            number
        })
    }

    #[inline]
    pub(super) fn by_number(&self, number: usize) -> Key {
        static EMPTY: String = String::new();
        self.by_number.get(number).copied().unwrap_or(Key(&EMPTY))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_names_share_one_allocation() {
        let mut keys = Keys::default();
        let [first, other, again] = ["k0", "k1", "k0"].map(|name| keys.share(name));
        assert_eq!((&first, first.as_ptr()), (&again, again.as_ptr()));
        assert_eq!((&*first, &*other), ("k0", "k1"));
    }

    #[test]
    fn serializes_as_a_string() {
        assert_eq!(serde_json::from_str("\"k0\"").ok(), Some(Key::from("k0")));
        assert_eq!(serde_json::to_string(&Key::from("k0")).ok().as_deref(), Some("\"k0\""));
    }
}
