//! Runs a workload against a system, on real nodes or in virtual time.

pub mod conformance;
pub mod load;
pub mod sim;
pub mod systems;
