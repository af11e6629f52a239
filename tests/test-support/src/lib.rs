//! Helpers shared by the integration tests of labctl.
//!
//! Start with [`lab::Lab`], a temporary working directory in which a test runs labctl, and [`results`], which reads the
//! files of a run. Tests that need an external tool call [`require`] first. `docs/testing.md` describes the two tiers.
//!
//! Every helper panics on failure, which fails the calling test.

pub mod broken;
pub mod docker;
pub mod fake_docker;
pub mod lab;
pub mod ports;
pub mod program;
pub mod require;
pub mod results;
pub mod servers;
pub mod unicode;
pub mod wait;
