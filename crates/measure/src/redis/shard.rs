//! One primary's share of a Redis Cluster.
//!
//! See <https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/>.

use std::ops::RangeInclusive;

use labctl_core::input::excerpt;

const SLOTS: u16 = 16_384;

#[derive(Default)]
pub(super) struct Shard {
    slots: Vec<RangeInclusive<u16>>,
    /// The number of primaries in the cluster that own slots. A failover needs the votes of most of them.
    pub(super) primaries: u32,
    /// The addresses of this primary's replicas that never stand for election, in ascending order. Disconnected ones are
    /// included, because they can acknowledge writes as soon as they return.
    pub(super) unpromotable: Vec<String>,
}

impl Shard {
    /// Reads the output of `CLUSTER NODES`. A line starts with the node's ID, address, flags and primary, and the slots
    /// start at the ninth field.
    pub(super) fn parse(nodes: &str) -> Self {
        let mut shard = Self::default();
        let mut own_id = "";
        let mut flagged = Vec::new();
        for line in nodes.lines() {
            let fields: Vec<&str> = line.split(' ').collect();
            let [id, address, flags, primary, ..] = fields[..] else { continue };
            let slots: Vec<_> = fields.into_iter().skip(8).filter_map(parse_range).collect();
            shard.primaries += u32::from(!slots.is_empty());
            if flags.split(',').any(|flag| flag == "myself") {
                own_id = id;
                shard.slots = slots;
            } else if flags.split(',').any(|flag| flag == "nofailover") {
                flagged.push((primary, excerpt(address.split('@').next().unwrap_or(address))));
            }
        }
        flagged.retain(|(primary, _)| *primary == own_id);
        shard.unpromotable = flagged.into_iter().map(|(_, address)| address).collect();
        shard.unpromotable.sort();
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
    fn a_shard_has_only_its_own_slots_and_replicas() {
        let shard = Shard::parse(
            "a1 127.0.0.1:1@2 myself,master - 0 0 1 connected 0-5 12739 [7-<-b2]\n\
             b2 127.0.0.1:3@4 master - 0 0 2 connected 6-12738 12740-16383\n\
             c3 127.0.0.1:5@6 slave a1 0 0 1 connected\n\
             d4 127.0.0.1:7@8,cache4 slave,nofailover a1 0 0 1 connected\n\
             e5 127.0.0.1:9@10 slave,nofailover b2 0 0 2 connected\n",
        );
        // The specification gives 0x31C3 as the checksum of this key.
        assert!(shard.owns("123456789"));
        assert!(!shard.owns("foo"));
        assert_eq!(shard.primaries, 2);
        assert_eq!(shard.unpromotable, ["127.0.0.1:7"]);
    }

    #[test]
    fn arbitrary_unicode_never_panics() {
        labctl_test_support::unicode::for_each_variant(
            &["a1 127.0.0.1:1@2 myself,master - 0 0 1 connected 0-5460 7 [8->-b2]", "a{b}c"],
            |text| Shard::parse(text).owns(text),
        );
    }
}
