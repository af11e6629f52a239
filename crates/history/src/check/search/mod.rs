//! Decides linearizability for a key with compare-and-set, deletes or repeated values, which is NP-complete.
//!
//! Start with `register`. `chains` merges the operations on values with one writer, `sweeps` searches for an order of what remains, and `proof`
//! reduces a violation to a few operations.

mod action;
mod chains;
mod frontier;
mod limits;
mod moves;
mod plan;
mod proof;
mod register;
mod state;
mod step;
mod sweeps;

pub(super) use self::limits::Budget;
pub use self::limits::Limit;
pub(super) use self::proof::Proof;
pub(super) use self::register::{BYTES_PER_OPERATION, Register, Unplaced};
pub(super) use self::sweeps::Settings;
