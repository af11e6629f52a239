//! Tests of the backends that run nodes, and the five integration tests of the lab assignment.

mod docker;
mod lab;
// These tests inspect `/proc` and use `setsid`.
#[cfg(target_os = "linux")]
mod process;
mod scripted_docker;
