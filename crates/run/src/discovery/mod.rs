//! Finds the HTTP mapping of a student's nodes, given only their Compose file.
//!
//! [`locate()`] recognizes the file. [`discover`] reads the services and variables from it (`draft.rs`), starts the nodes,
//! tries the conventional requests, and tests that the variables have an effect (`search.rs`). Nodes without a quorum
//! variable may be a replicated log, for which `log/` first finds the missing facts. `conventions.rs` lists every name that
//! is tried.

mod compose_values;
mod conventions;
mod draft;
mod error;
mod filters;
mod forming;
mod found;
mod hints;
mod http;
mod locate;
mod log;
mod log_delays;
mod outcome;
mod ports;
mod requests;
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
pub use self::locate::{Located, find_lab, locate, nodes_in, packed_submission};
pub use self::ports::GuessedPort;
use self::services::Nodes;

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
    let discovery = Discovery { file: compose_file, hints, notify, cancel, is_grading };
    let services = discovery.services().await.map_err(|error| discovery.unresolved(error))?;
    let draft = discovery.draft(&services)?;
    let experiment = discovery.experiment(&draft)?;
    notify(&format!("starting the services of {} to discover their API", compose_file.display()));
    discovery.complete(scope, draft).await.map_err(|error| match error.downcast::<Incomplete>() {
        Ok(incomplete) => incomplete.into(),
        Err(mut source) => {
            if let Some(guess) = Nodes::find(&services, hints).ok().and_then(|nodes| nodes.guessed_port()) {
                source = guess.add_to(source);
            }
            DiscoveryError::Start { source, experiment: Box::new(experiment) }
        }
    })
}
