//! Comparisons between two quorums, two data sets or several systems.

pub(crate) mod before;
pub(crate) mod conditions;
pub(crate) mod data_sets;
pub(crate) mod paired;
pub(crate) mod systems;
