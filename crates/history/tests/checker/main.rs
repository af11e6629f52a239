//! Tests the checker through its public interface.
#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod examples;
mod jepsen;
mod properties;
mod search;
