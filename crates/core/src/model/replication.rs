//! How writes are replicated: delays and orders of messages, and how writes and their copies end. `labnode` defines what its nodes
//! act on.

pub use labnode::config::{CatchUp, LinkOrder, ReplicationOrder};
pub use labnode::delay::{
    Delays, Distribution, FAMILIES, Family, LinkDelays, Millis, Number, OrderedDirection, OrderedLink, Parameters,
    Part, Uniform, named_stream, quantiles_of,
};
pub use labnode::proxy::Order as ProxyOrder;
pub use labnode::wire::{Outcome as ReplicationOutcome, Role, StoreDump};
use serde::{Deserialize, Serialize};

use super::accepted::{accepts, one_of};

/// The longest delay in whole milliseconds: an hour.
const LONGEST_MS: u32 = 3_600_000;

/// The uniform distribution between two whole numbers of milliseconds.
///
/// # Errors
/// When the bounds are reversed or above an hour. The message names `min_delay_ms` and
/// `max_delay_ms`.
pub fn uniform_ms(min_ms: u32, max_ms: u32) -> Result<Distribution, String> {
    if max_ms > LONGEST_MS {
        return Err(format!("max_delay_ms must be at most {LONGEST_MS} (an hour), not {max_ms}"));
    }
    // An hour in microseconds fits 32 bits.
    Uniform::from_us(min_ms.saturating_mul(1_000), max_ms * 1_000)
        .map(Distribution::from)
        .ok_or_else(|| format!("min_delay_ms ({min_ms}) must not exceed max_delay_ms ({max_ms})"))
}

/// The bounds of a uniform distribution between two whole numbers of milliseconds. `None` for
/// any other.
pub fn as_uniform_ms(distribution: &Distribution) -> Option<(u32, u32)> {
    let (min, max) = distribution.as_uniform_ms().filter(|_| distribution.extra().is_zero())?;
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "whole, and 0 to an hour")]
    let whole = |ms: f64| (ms.fract() == 0.0 && ms <= f64::from(LONGEST_MS)).then_some(ms as u32);
    Some((whole(min)?, whole(max)?))
}

accepts!(ReplicationOrder: one_of(&Self::ALL.map(Self::name)));
accepts!(CatchUp: one_of(&Self::ALL.map(Self::name)));
accepts!(LinkOrder: one_of(&Self::ALL.map(Self::name)));

/// How a write ended, as far as its client can know.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WriteOutcome {
    /// Acknowledged with the quorum.
    Ok,
    /// The node said no: the quorum was not reached. The write may still have been applied.
    Failed,
    /// No answer came; the write may or may not have been applied.
    Unknown,
}

/// What a read of one node brought.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReadOutcome {
    /// A value.
    Found,
    /// The node has no value for the key.
    Absent,
    /// No answer came, or none that could be understood.
    Failed,
}
