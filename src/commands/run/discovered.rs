//! `labctl run` in a directory that has a Compose file with a leader and followers, but no configuration.

use std::path::{Path, PathBuf};

use anyhow::ensure;
use labctl_run::discovery::Hints;
use tokio_util::sync::CancellationToken;

use crate::commands::cli::{Exit, ExperimentSelection, Paths, Run};
use crate::commands::experiments;
use crate::commands::output::{note, say};
use crate::commands::signals::Activity;
use crate::config::{Config, Overrides};

/// The Compose file whose nodes to measure, or `None` if the configuration or the catalog applies.
pub(super) fn lab(paths: &Paths, args: &Run) -> anyhow::Result<Option<PathBuf>> {
    let names: Vec<&str> = match &args.experiment {
        _ if args.list => return Ok(None),
        Some(ExperimentSelection::All) => return Ok(None),
        Some(ExperimentSelection::Some(names)) => names.iter().map(|name| name.as_str()).collect(),
        None => Vec::new(),
    };
    let Some(file) = experiments::lab(paths, &names, args.backend)? else { return Ok(None) };
    ensure!(
        Overrides::from(args.overrides).followers.is_none(),
        "{} determines the number of followers; change that file instead of using --followers",
        file.display()
    );
    Ok(Some(file))
}

/// The output of `--dry-run`, which must not start the nodes.
pub(super) fn describe(file: &Path) -> Exit {
    say!("would start the nodes of {}, discover their API, and measure them at each W", file.display());
    say!("for the details, run `labctl init` and then this command again");
    Exit::Success
}

pub(super) async fn config(file: &Path, activity: &Activity, cancel: &CancellationToken) -> anyhow::Result<Config> {
    activity.set("stopping the nodes");
    let found = experiments::discover(file, &Hints::default(), cancel).await?;
    found.warnings.iter().for_each(|warning| note!("warning: {warning}"));
    ensure!(
        !found.ignores_delays(),
        "labctl cannot set the delay of these nodes, so the report would state the wrong delay; name the variables \
         with `labctl init --delay-variables MIN,MAX`, or declare fixed delays with `labctl init --min-delay-ms MS \
         --max-delay-ms MS`"
    );
    Ok(found.config)
}
