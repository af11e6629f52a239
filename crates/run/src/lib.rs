//! Runs a workload against a system, on real nodes or in virtual time.

pub mod load;
pub mod nodes;
pub mod sim;
pub mod systems;
