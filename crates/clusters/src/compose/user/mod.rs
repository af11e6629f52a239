//! Reads a user's own Compose project, builds its images, and adapts a copy of its file for each run.

mod addresses;
pub(super) mod config;
mod credentials;
pub(super) mod file;
pub(super) mod hosts;
pub(super) mod images;
pub(super) mod inputs;
pub(super) mod mounts;
mod resources;
mod review;
pub(super) mod run;
mod secrets;
pub(super) mod services;
pub(super) mod unset;
