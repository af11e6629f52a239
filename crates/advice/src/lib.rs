//! Recommends a write quorum from measured round-trip times.

pub mod round_trips;
