//! One primary's share of a Redis Cluster.
//!
//! See <https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/>.

use std::ops::RangeInclusive;

const SLOTS: u16 = 16_384;

#[derive(Default)]
pub(super) struct Shard {
    slots: Vec<RangeInclusive<u16>>,
    /// The number of primaries in the cluster that own slots. A failover needs the votes of most of them.
    pub(super) primaries: u32,
}

impl Shard {
    /// Reads the output of `CLUSTER NODES`, whose third field has the flags. The slots start at the ninth.
    pub(super) fn parse(nodes: &str) -> Self {
        let mut shard = Self::default();
        for line in nodes.lines() {
            let slots: Vec<_> = line.split(' ').skip(8).filter_map(parse_range).collect();
            shard.primaries += u32::from(!slots.is_empty());
            if line.split(' ').nth(2).is_some_and(|flags| flags.split(',').any(|flag| flag == "myself")) {
                shard.slots = slots;
            }
        }
        shard
    }

    pub(super) fn owns(&self, key: &str) -> bool {
        self.slots.iter().any(|range| range.contains(&slot(key)))
    }
}

fn parse_range(text: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    Some(first.parse().ok()?..=last.parse().ok()?)
}

/// The slot of a key without a hash tag, by CRC-16/XMODEM.
fn slot(key: &str) -> u16 {
    let mut crc = 0_u16;
    for byte in key.bytes() {
        crc ^= u16::from(byte) << 8;
        for _ in 0..8 {
            crc = if crc & 0x8000 == 0 { crc << 1 } else { (crc << 1) ^ 0x1021 };
        }
    }
    crc % SLOTS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shard_owns_the_slots_on_its_own_line() {
        let shard = Shard::parse(
            "a1 127.0.0.1:1@2 myself,master - 0 0 1 connected 0-5 12739 [7-<-b2]\n\
             b2 127.0.0.1:3@4 master - 0 0 2 connected 6-12738 12740-16383\n\
             c3 127.0.0.1:5@6 slave a1 0 0 1 connected\n",
        );
        // The specification gives 0x31C3 as the checksum of this key.
        assert!(shard.owns("123456789"));
        assert!(!shard.owns("foo"));
        assert_eq!(shard.primaries, 2);
    }
}
