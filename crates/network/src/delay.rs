//! Delay distributions and reproducible sampling of injected network delays.

mod distribution;
mod empirical;
mod families;
mod formats;
mod measured;
mod mixture;
mod normal;
mod ordered;
mod parameter;
#[cfg(test)]
mod tests;
mod uniform;

use std::time::Duration;

use rand::rngs::ChaCha8Rng;
use rand::{Rng, SeedableRng};

pub use distribution::{Distribution, Family, Parameters, Part};
pub use families::FAMILIES;
pub use measured::measured_distribution;
pub use ordered::{OrderedDirection, OrderedLink};
pub use parameter::{Millis, Number};
pub use uniform::Uniform;

/// The number of 32-bit words in a ChaCha block. Each follower draws from a separate block.
const WORDS_PER_BLOCK: u128 = 16;

/// The maximum number of followers. ChaCha blocks at this index and above are reserved for catch-up passes.
pub const MAX_FOLLOWERS: u16 = 1_000;

/// A direction of the link between a leader and a follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LinkPath {
    /// The write, from the leader to the follower.
    Write,
    /// The acknowledgement, from the follower to the leader.
    Ack,
}

/// Returns the delay in microseconds of write `write_id` in one direction of a link. `follower` is a zero-based index.
///
/// With a seed, the result depends only on the arguments, and not on call order, quorum, platform or library versions.
/// `seed` selects the ChaCha8 key, `write_id` the stream and `follower` the block. The first 64 bits of the block
/// determine the write delay, and the next 64 bits the acknowledgement delay.
fn draw_us(seed: Option<u64>, write_id: u64, follower: u32, path: LinkPath, distribution: &Distribution) -> u32 {
    let Some(seed) = seed else { return distribution.pick_us(rand::random()) };
    let word = match path {
        LinkPath::Write => 0,
        LinkPath::Ack => 2,
    };
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    rng.set_stream(write_id);
    rng.set_word_pos(u128::from(follower) * WORDS_PER_BLOCK + word);
    distribution.pick_us(rng.next_u64())
}

/// Returns the ChaCha8 stream for `seed` and `name`, which is identical on every platform.
///
/// The stream number is the 64-bit FNV-1a hash of the name (RFC 9923). Hashing keeps the stream number distinct from
/// the small write IDs, which select the delay streams of the same seed.
pub fn named_stream(seed: u64, name: &str) -> ChaCha8Rng {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    rng.set_stream(fnv_1a(name));
    rng
}

fn fnv_1a(name: &str) -> u64 {
    const OFFSET_BASIS: u64 = 0xcbf2_9ce4_8422_2325;
    const PRIME: u64 = 0x0000_0100_0000_01b3;
    name.bytes().fold(OFFSET_BASIS, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(PRIME))
}

/// The delay distributions of the link between the leader and one follower.
#[derive(Debug, Clone, PartialEq)]
pub struct LinkDelays {
    /// The delay from the leader to the follower.
    pub write: Distribution,
    /// The acknowledgement delay. `None` means no delay.
    pub ack: Option<Distribution>,
}

/// The delays of one write to one follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Delays {
    /// The delay from the leader to the follower, in microseconds.
    pub write_us: u32,
    /// The acknowledgement delay, in microseconds.
    pub ack_us: u32,
}

impl LinkDelays {
    /// Samples the write and acknowledgement delays for one write and follower. The result is reproducible only if
    /// `seed` is set.
    pub fn draw(&self, seed: Option<u64>, write_id: u64, follower: u16) -> Delays {
        let draw = |delay: &Distribution, path| draw_us(seed, write_id, follower.into(), path, delay);
        Delays {
            write_us: draw(&self.write, LinkPath::Write),
            ack_us: self.ack.as_ref().map_or(0, |ack| draw(ack, LinkPath::Ack)),
        }
    }

    /// Samples the delay of a follower's catch-up pass, independently of all write delays. `pass` counts from 0.
    pub fn draw_for_pass(&self, seed: Option<u64>, pass: u64, follower: u16) -> Duration {
        let block = u32::from(MAX_FOLLOWERS) + u32::from(follower);
        Duration::from_micros(draw_us(seed, pass, block, LinkPath::Write, &self.write).into())
    }
}
