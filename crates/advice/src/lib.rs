//! Recommends a write quorum from measured round-trip times.

pub mod network;
pub mod round_trips;
