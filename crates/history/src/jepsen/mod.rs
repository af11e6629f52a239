//! Reads and writes Jepsen's register histories.
//!
//! Jepsen records two events per operation: an `:invoke`, and an `:ok`, `:fail` or `:info` from the same `:process`.
//! The `:value` is either the value of a single register, or a `[key value]` pair as used by `jepsen.independent`.

mod events;
mod export;
mod import;
mod layout;
mod models;

pub use events::is_history;
pub use export::write;
pub use import::parse;
