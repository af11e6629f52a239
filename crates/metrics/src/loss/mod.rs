//! Lost writes: estimated from the trace, measured after a failover, and measured in the final dumps.

pub(crate) mod durability;
pub(crate) mod failover;
pub(crate) mod survival;
