//! Predictions from the configured delays, by order statistics and by Monte Carlo simulation.

pub(crate) mod expected;
pub(crate) mod theory;
