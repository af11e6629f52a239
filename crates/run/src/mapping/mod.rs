//! Generates an `experiments.toml` from the description of a system, which comes from `labctl init` or from discovery.

mod description;
mod render;

pub use self::description::{
    Api, Compose, DelayUnit, Delays, Description, Dump, FollowerServices, NODE_VARIABLES, NodeEnvironment,
    QuorumSetting, Read, RequestText, Start, Timeouts, concurrency_for,
};
pub use self::render::render;
