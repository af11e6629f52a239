//! The built-in experiments, which `-e NAME` finds when the user's file does not define NAME.
//!
//! Each file in `catalog/` covers one topic. An experiment starts with a comment, whose first line states its purpose
//! for `labctl run --list`, followed by `[experiment.NAME]`. To add a topic, add its file to `TOPICS`.

use std::path::Path;

use labctl_core::config::{Config, ConfigError, ExperimentName, Section, sections};

use labctl_systems::KINDS;

/// The starter `experiments.toml`, which defines only the lab assignment's experiment.
///
/// The file in the repository root is a copy, so that editing the copy does not recompile labctl.
pub const LAB: &str = include_str!("../catalog/lab.toml");

/// The catalog's name in error messages, in place of a file name.
pub const ORIGIN: &str = "<built-in>";

const TOPICS: &[&str] = &[
    LAB,
    include_str!("../catalog/consistency.toml"),
    include_str!("../catalog/reads.toml"),
    include_str!("../catalog/networks.toml"),
    include_str!("../catalog/load.toml"),
    include_str!("../catalog/faults.toml"),
    include_str!("../catalog/redis.toml"),
    include_str!("../catalog/postgres.toml"),
    include_str!("../catalog/etcd.toml"),
    include_str!("../catalog/cassandra.toml"),
    include_str!("../catalog/mongodb.toml"),
];

/// The definition of every built-in experiment, grouped by topic.
pub fn entries() -> impl Iterator<Item = Section<'static>> {
    TOPICS.iter().flat_map(|topic| sections(topic))
}

/// The definition of the built-in experiment `name`.
pub fn find(name: &ExperimentName) -> Option<Section<'static>> {
    entries().find(|entry| entry.name == *name)
}

/// The whole catalog as the text of one `experiments.toml`.
pub fn text() -> String {
    TOPICS.join("\n")
}

/// The whole catalog, parsed with the default settings of each system.
///
/// # Errors
/// If a catalog file is invalid, which is a bug in labctl.
pub fn config() -> Result<Config, ConfigError> {
    Config::from_bytes(text().into(), Path::new(ORIGIN), &KINDS)
}
