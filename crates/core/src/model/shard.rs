//! Divides work among independent jobs.

use std::str::FromStr;

/// One part of the work. `3/8` denotes the third of eight shards.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shard {
    pub number: u32,
    pub of: u32,
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.split_once('/').and_then(|(number, count)| Some((number.parse().ok()?, count.parse().ok()?)));
        let accepted = || format!("must be a shard number and the shard count, such as 3/8, not {text}");
        parts
            .filter(|(number, count)| (1..=*count).contains(number))
            .map(|(number, count)| Self { number, of: count })
            .ok_or_else(accepted)
    }
}

impl Shard {
    /// Whether the item at this zero-based index belongs to the shard. Items are assigned round-robin.
    pub fn has(self, index: usize) -> bool {
        index % self.of as usize == self.number as usize - 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assigns_items_round_robin_and_rejects_invalid_shards() {
        let shard: Shard = "3/8".parse().unwrap();
        assert_eq!((0..20).filter(|index| shard.has(*index)).collect::<Vec<_>>(), [2, 10, 18]);
        for wrong in ["0/8", "9/8", "3", "3/", "a/b", "3/0"] {
            assert!(wrong.parse::<Shard>().unwrap_err().contains("such as 3/8"), "{wrong}");
        }
    }
}
