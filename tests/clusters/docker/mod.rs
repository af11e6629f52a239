//! The Compose backend on a real Docker engine.

mod compose_driver;
pub(crate) mod engine;
mod faults;
mod start_failures;
mod third_party_image;
mod user_files;
pub(crate) mod user_project;
mod user_resources;
mod working_directory;
