//! Parses and validates `experiments.toml`.
//!
//! Start with [`Config::read`], which returns every [`Experiment`] in a file, or every [`Problem`] with its location.
//! Each TOML table has its own module and is declared with the [`settings!`] macro. `checks.rs` validates combinations
//! of settings.

mod backend;
mod checks;
mod clients;
mod cover;
mod declaration;
mod delay;
pub mod delays_file;
mod environment;
mod expect;
mod experiment;
mod faults;
mod file;
mod marking;
mod misplaced;
mod network;
mod overrides;
mod problem;
mod reader;
mod reads;
pub mod saved_text;
mod secrets;
mod sections;
mod setting;
mod system;
mod system_tables;
mod timeouts;
mod workload;

pub use crate::model::ExperimentName;
pub use backend::{BackendChoice, SwarmSettings};
pub use checks::refuse_values;
pub use clients::{Clients, ReadShare, ReadTarget};
pub use cover::{Author, Cover, CoverLine};
pub use declaration::Declaration;
pub use environment::labnode_environment;
pub use expect::{Expect, LeaderChecks, Successor, Survive};
pub use experiment::{AfterLeaderDeath, Experiment, FollowersByQuorum, MAX_ROUNDS, MAX_SEED};
pub use faults::{CutFrom, Elapsed, Fault, FaultAction, FaultEvent, FaultKind, Trigger};
pub use file::{Config, SCHEMA, parse};
pub use labctl_history::Guarantee;
pub use marking::{CheckName, Marking};
pub use network::{Coherence, FollowerNetwork, Network, Timeout};
pub use overrides::Overrides;
pub use problem::{ConfigError, Problem, Warning};
pub use reader::{Fields, Problems};
pub use reads::{ProbeInterval, Probing, Reads};
pub use saved_text::refuse_pointer;
pub use secrets::{Secrets, VariableError, is_mask, variable_name, with_stars};
pub use sections::{Section, sections};
pub use setting::{Setting, choice, is_default, settings};
pub use system::{SystemConfig, SystemSettings};
pub use system_tables::{
    ConfigurableKind, SystemKinds, UnsupportedSetting, UnsupportedSettings, default_experiment, default_settings,
};
pub use timeouts::RESPONSE_MARGIN;
pub use workload::{Arrivals, Concurrency, KeyCount, KeyOrder, Pacing, Rate, Workload, WriteCount, ZipfExponent};
