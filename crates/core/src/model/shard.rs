//! One of several parts into which work is dealt out.

use std::str::FromStr;

/// Part 3 of 8: `3/8`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shard {
    pub number: u32,
    pub of: u32,
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.split_once('/').and_then(|(number, of)| Some((number.parse().ok()?, of.parse().ok()?)));
        let accepted = || format!("must be the number of a part and how many there are, such as 3/8, not {text}");
        parts
            .filter(|(number, of)| (1..=*of).contains(number))
            .map(|(number, of)| Self { number, of })
            .ok_or_else(accepted)
    }
}

impl Shard {
    /// Whether it has the piece of work with this index, from 0: they are dealt out like cards.
    #[must_use]
    pub fn has(self, index: usize) -> bool {
        index % self.of as usize == self.number as usize - 1
    }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;

    #[test]
    fn work_is_dealt_out_and_what_is_no_part_is_refused() {
        let shard: Shard = "3/8".parse().unwrap();
        assert_eq!((0..20).filter(|index| shard.has(*index)).collect::<Vec<_>>(), [2, 10, 18]);
        for wrong in ["0/8", "9/8", "3", "3/", "a/b", "3/0"] {
            assert!(wrong.parse::<Shard>().unwrap_err().contains("such as 3/8"), "{wrong}");
        }
    }
}
