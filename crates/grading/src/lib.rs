//! Judges nodes by the contract of the lab: each check asks running nodes something, and says what came back.

mod bench;
mod checks;
pub mod class;
mod formats;
pub mod judge;
mod rules;
mod verdict;

pub use bench::{Bench, NodePower};
pub use checks::{CHECKS, Check, CheckedQuorum, not_judged};
pub use formats::{MarkedNodes, OUTPUTS, OutputFormat};
pub use verdict::{BrokenRule, CheckReport, CheckVerdict, NodeReport, NodeVerdict};
