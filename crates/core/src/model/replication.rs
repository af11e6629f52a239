//! Replication delays, message ordering and operation outcomes. Types that the nodes also use are re-exported from
//! `labctl_network`.

pub use labctl_network::delay::{
    Delays, Distribution, FAMILIES, Family, LinkDelays, Millis, Number, OrderedDirection, OrderedLink, Parameters,
    Part, Uniform, measured_distribution, named_stream,
};
pub use labctl_network::proxy::Order as ProxyOrder;
pub use labctl_network::replication::{CatchUp, LinkOrder, ReplicationOrder};
pub use labctl_network::replication::{Outcome as ReplicationOutcome, Role, SmolStr, StoreDump};
use serde::{Deserialize, Serialize};

use super::accepted::{accepts, one_of};

/// One hour.
const MAX_DELAY_MS: u32 = 3_600_000;

/// Creates a uniform distribution with integer bounds in milliseconds.
///
/// # Errors
///
/// Fails if the bounds are reversed or exceed one hour. The message refers to `min_delay_ms` and `max_delay_ms`.
pub fn uniform_ms(min_ms: u32, max_ms: u32) -> Result<Distribution, String> {
    if max_ms > MAX_DELAY_MS {
        return Err(format!("max_delay_ms must be at most {MAX_DELAY_MS} (an hour), not {max_ms}"));
    }
    // An hour in microseconds fits 32 bits.
    Uniform::from_us(min_ms.saturating_mul(1_000), max_ms * 1_000)
        .map(Distribution::from)
        .ok_or_else(|| format!("min_delay_ms ({min_ms}) must not exceed max_delay_ms ({max_ms})"))
}

/// Like [`uniform_ms`], for bounds that may have a fraction. They are rounded to microseconds.
pub fn uniform_between(min_ms: f64, max_ms: f64) -> Result<Distribution, String> {
    Uniform::from_us(Millis::try_from(min_ms)?.micros(), Millis::try_from(max_ms)?.micros())
        .map(Distribution::from)
        .ok_or_else(|| format!("min_delay_ms ({min_ms}) must not exceed max_delay_ms ({max_ms})"))
}

/// Returns the bounds in milliseconds if the distribution is uniform and both bounds are integers.
pub fn as_uniform_ms(distribution: &Distribution) -> Option<(u32, u32)> {
    let (min, max) = distribution.as_uniform_ms().filter(|_| distribution.extra().is_zero())?;
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "an integer in range")]
    let as_integer = |ms: f64| (ms.fract() == 0.0 && ms <= f64::from(MAX_DELAY_MS)).then_some(ms as u32);
    Some((as_integer(min)?, as_integer(max)?))
}

accepts!(ReplicationOrder: one_of(&Self::ALL.map(Self::name)));
accepts!(CatchUp: one_of(&Self::ALL.map(Self::name)));
accepts!(LinkOrder: one_of(&Self::ALL.map(Self::name)));

/// The outcome of a write, as observed by the client.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WriteOutcome {
    /// The quorum acknowledged the write.
    Ok,
    /// The node reported that the quorum was not reached. The write may still have been applied.
    Failed,
    /// No response arrived. The write may or may not have been applied.
    Unknown,
}

/// The outcome of a read from one node.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReadOutcome {
    /// The node returned a value.
    Found,
    /// The node has no value for the key.
    Absent,
    /// The response was missing or malformed.
    Failed,
}
