//! Reads and writes Jepsen's register histories (`history.edn`).
//!
//! Jepsen records two events per operation: an `:invoke`, and an `:ok`, `:fail` or `:info` from the same `:process`.
//! The `:value` is either the value of a single register, or a `[key value]` pair as used by `jepsen.independent`.

mod edn;
mod export;
mod import;

pub use export::write;
pub use import::parse;
