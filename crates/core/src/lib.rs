//! The types that every other labctl crate shares: the domain model, the configuration and the saved data.

pub mod config;
pub mod data;
pub mod input;
pub mod model;
pub mod platform;
pub mod programs;
