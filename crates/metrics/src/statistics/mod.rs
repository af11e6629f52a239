//! Estimators and confidence intervals.

pub(crate) mod bounds;
pub(crate) mod descriptive;
pub(crate) mod proportion;
