//! The Compose backend on a real Docker engine.

mod compose_driver;
pub(crate) mod engine;
mod faults;
mod foreign;
mod start_trouble;
mod surroundings;
mod user_project;
mod users_own;
