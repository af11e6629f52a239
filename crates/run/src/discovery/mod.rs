//! Finds the HTTP mapping of a student's nodes, given only their Compose file.
//!
//! [`locate()`] recognizes the file. [`discover`] reads the services and variables from it (`draft.rs`), starts the nodes
//! and finds their requests (`forming.rs`), and tests that the variables have an effect (`search.rs`). Nodes that store no
//! value by key may be a replicated log, for which `log/` first finds the missing facts.
//!
//! Names only propose candidates: those in `conventions.rs`, the paths in the project's code (`literals.rs`), and the ports
//! in its Compose file (`ports.rs`). A returned value confirms a request or a port (`attempts.rs`), and a paused leader
//! confirms the followers (`roles.rs`).

mod attempts;
mod compose_values;
mod conventions;
mod draft;
mod error;
mod filters;
mod forming;
mod found;
mod hints;
mod http;
mod literals;
mod locate;
mod log;
mod log_delays;
mod outcome;
mod ports;
mod requests;
mod roles;
mod search;
mod services;
#[cfg(test)]
mod tests;
mod variables;

use std::path::Path;

use tokio_util::sync::CancellationToken;

pub use self::compose_values::ComposeValues;
pub use self::conventions::NAME;
use self::draft::Discovery;
pub use self::error::{DiscoveryError, Incomplete};
pub use self::found::{Discovered, Leftover, Purpose, Scope};
pub use self::hints::{Hints, STORE_ENTRIES};
use self::http::Served;
pub use self::locate::{Located, find_lab, locate, nodes_in, packed_submission};
pub use self::log::ChangedVariables;
pub use self::ports::GuessedPort;
use crate::control::Control;

/// The advice that follows a discovery whose result is not saved.
pub const SAVE_ADVICE: &str = "`labctl init` saves this result, so that later commands skip the discovery";

/// Builds the images of a Compose file, starts its nodes, and returns their mapping and the last cluster.
///
/// # Errors
/// If a part of the mapping cannot be found, or the nodes do not start. No node is then left running.
pub async fn discover(
    purpose: Purpose,
    compose_file: &Path,
    hints: &Hints,
    notify: fn(&str),
    cancel: &CancellationToken,
) -> Result<(Discovered, Leftover), DiscoveryError> {
    let (scope, is_grading) = match purpose {
        Purpose::Experiment => (Scope::Everything, false),
        Purpose::Grading(scope) => (scope, true),
    };
    let control = &Control::default();
    let discovery =
        Discovery { file: compose_file, hints, notify, cancel, is_grading, control, served: &Served::default() };
    let services = discovery.services(false).await.map_err(|error| discovery.unresolved(error))?;
    discovery.try_ports(scope, &services).await
}
