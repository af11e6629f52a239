//! Finds the HTTP mapping of a student's nodes, given only their Compose file.
//!
//! [`lab_in`] recognizes the file. [`discover`] reads the services and variables from it (`draft.rs`), starts the nodes,
//! tries the conventional requests, and tests that the variables have an effect (`search.rs`). `conventions.rs` lists every
//! name that is tried.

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
mod outcome;
mod ports;
mod requests;
mod search;
mod services;
mod signs;
#[cfg(test)]
mod tests;
mod variables;

use std::path::Path;

use tokio_util::sync::CancellationToken;

pub use self::compose_values::ComposeValues;
pub use self::conventions::NAME;
use self::draft::Discovery;
pub use self::error::{DiscoveryError, Incomplete};
pub use self::found::{Discovered, Leftover, Scope};
pub use self::hints::Hints;
pub use self::locate::{Located, compose_file_in, find_lab, lab_in, labs_below, locate, nodes_in, packed_submission};
pub use self::ports::GuessedPort;
use self::services::Nodes;

/// The advice that follows a discovery whose result is not saved.
#[doc(hidden)]
pub const SAVE_ADVICE: &str = "`labctl init` saves this result, so that later commands skip the discovery";

/// Builds the images of a Compose file, starts its nodes at least twice, and returns their mapping.
///
/// # Errors
/// If a part of the mapping cannot be found, or the nodes do not start. No node is left running.
pub async fn discover(
    compose_file: &Path,
    hints: &Hints,
    notify: fn(&str),
    cancel: &CancellationToken,
) -> Result<Discovered, DiscoveryError> {
    let discovery = Discovery { file: compose_file, hints, notify, cancel, is_grading: false };
    let (found, leftover) = run(&discovery, Scope::Everything).await?;
    match leftover.cluster.stop().await {
        Ok(()) => Ok(found),
        Err(error) => Err(DiscoveryError::Start { source: error.into(), experiment: Box::new(found.experiment) }),
    }
}

/// Like [`discover`], but for the conformance checks. It leaves the last cluster running after a success.
#[doc(hidden)]
pub async fn discover_for(
    scope: Scope,
    compose_file: &Path,
    hints: &Hints,
    notify: fn(&str),
    cancel: &CancellationToken,
) -> Result<(Discovered, Leftover), DiscoveryError> {
    run(&Discovery { file: compose_file, hints, notify, cancel, is_grading: true }, scope).await
}

async fn run(discovery: &Discovery<'_>, scope: Scope) -> Result<(Discovered, Leftover), DiscoveryError> {
    let services = discovery.services().await.map_err(|error| discovery.unresolved(error))?;
    let draft = discovery.draft(&services)?;
    let (_, _, experiment) = discovery.configure(&draft.description)?;
    (discovery.notify)(&format!("starting the services of {} to discover their API", discovery.file.display()));
    discovery.complete(scope, draft, &experiment).await.map_err(|error| match error.downcast::<Incomplete>() {
        Ok(incomplete) => incomplete.into(),
        Err(mut source) => {
            if let Some(guess) = Nodes::find(&services, discovery.hints).ok().and_then(|nodes| nodes.guessed_port()) {
                source = guess.add_to(source);
            }
            DiscoveryError::Start { source, experiment: Box::new(experiment.clone()) }
        }
    })
}
