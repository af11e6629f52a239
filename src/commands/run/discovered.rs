//! `labctl run` in a directory that has a Compose file with a leader and followers, but no configuration.

use std::path::{Path, PathBuf};

use anyhow::ensure;
use labctl_core::config::{Config, Overrides};
use labctl_core::suggestion::Suggestion;
use labctl_run::discovery::{Hints, Located, SAVE_ADVICE};
use tokio_util::sync::CancellationToken;

use crate::cli::{ExperimentSelection, Paths, Run};
use crate::commands::signals::Activity;
use crate::lab::own_nodes;
use crate::terminal::output::{note, say};

/// The Compose files that the command may use instead of the configuration or the catalog.
fn candidates(paths: &Paths, args: &Run) -> Option<Located> {
    let names: Vec<&str> = match &args.experiment {
        _ if args.list => return None,
        Some(ExperimentSelection::All) => return None,
        Some(ExperimentSelection::Some(names)) => names.iter().map(|name| name.as_str()).collect(),
        None => Vec::new(),
    };
    own_nodes::candidates(paths, &names, args.backend)
}

/// The Compose file whose nodes to measure, or `None` if the configuration or the catalog applies.
pub(super) fn lab(paths: &Paths, args: &Run) -> anyhow::Result<Option<PathBuf>> {
    let Some(candidates) = candidates(paths, args) else { return Ok(None) };
    let built_in = paths.suggest(Suggestion::new("run").arg("all").option("-e", "quorum"));
    let Some(file) = own_nodes::lab_to_run(paths, &candidates, args.backend, &built_in)? else { return Ok(None) };
    ensure!(
        Overrides::from(args.overrides).followers.is_none(),
        "{} determines the number of followers; change that file instead of using --followers",
        file.display()
    );
    Ok(Some(file))
}

/// The output of `--dry-run`, which must not start the nodes.
pub(super) fn describe(file: &Path) {
    say!("would start the nodes of {}, discover their API, and measure them at each W", file.display());
    say!("for the details, run `labctl init` and then this command again");
}

pub(super) async fn config(file: &Path, activity: &Activity, cancel: &CancellationToken) -> anyhow::Result<Config> {
    activity.set("stopping the nodes");
    let found = own_nodes::discover(file, &Hints::default(), cancel).await?;
    found.warnings.iter().for_each(|warning| note!("warning: {warning}"));
    ensure!(
        !found.ignores_delays(),
        "labctl cannot set the delay of these nodes, so the report would state the wrong delay; name the variables \
         with `labctl init --delay-variables MIN,MAX`, or declare fixed delays with `labctl init --min-delay-ms MS \
         --max-delay-ms MS`"
    );
    note!("{SAVE_ADVICE}");
    Ok(found.config)
}
