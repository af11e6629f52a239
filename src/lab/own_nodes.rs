//! Decides whether a command without a configuration uses the nodes of a Compose file or the built-in node. The built-in
//! node never stands in for the user's.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use labctl_core::config::BackendChoice;
use labctl_core::input::text_of;
use labctl_core::paths::list;
use labctl_core::suggestion::Suggestion;
use labctl_run::discovery::{self, Discovered, DiscoveryError, Hints, Located, NAME, Purpose};
use labctl_run::sources::find_source;
use labctl_run::waits::{DISCOVERING, Wait};
use labctl_text::list_of_choices;
use tokio_util::sync::CancellationToken;

use crate::cli::{Conformance, Paths};
use crate::lab::experiments::{FILE, is_configured, note_unused_mapping, parent_lab};
use crate::terminal::output::{note, note_once};

/// The Compose files that a command may use. `None` if the configuration applies, or if the experiments in `names` or the
/// `backend` of the command line select the catalog.
pub(crate) fn candidates(paths: &Paths, names: &[&str], backend: Option<BackendChoice>) -> Option<Located> {
    if is_configured(paths) || names.iter().any(|name| *name != NAME) || backend == Some(BackendChoice::Sim) {
        return None;
    }
    Some(discovery::locate(Path::new(".")))
}

/// The Compose file whose nodes to use, or `None` if there is no code that could be the user's node. `built_in` is the
/// command that uses the built-in node regardless.
pub(crate) fn lab_to_run(
    paths: &Paths,
    located: &Located,
    backend: Option<BackendChoice>,
    built_in: &Suggestion,
) -> anyhow::Result<Option<PathBuf>> {
    let file = lab(paths, located, backend, built_in)?;
    if file.is_none()
        && let Some(source) = located.others.first().cloned().or_else(|| find_source(Path::new(".")))
    {
        bail!(
            "cannot tell whose node to use: there is no {FILE} and no Compose file of a lab here, but there is {}\n\
             to describe your own node, run `labctl init` in its directory\n\
             to use labctl's built-in node, run `{built_in}`, or `labctl init --lab` to choose it permanently",
            source.display()
        );
    }
    Ok(file)
}

/// The only lab that was located. Fails if there are several, or if a parent directory describes the user's nodes.
fn lab(
    paths: &Paths,
    located: &Located,
    backend: Option<BackendChoice>,
    built_in: &Suggestion,
) -> anyhow::Result<Option<PathBuf>> {
    if let [file] = &located.labs[..] {
        check_backend(file, backend)?;
        return Ok(Some(file.clone()));
    }
    match describe_obstacle(paths, located) {
        Some(obstacle) => bail!("{obstacle}\nto use labctl's built-in node instead, run `{built_in}`"),
        None => Ok(None),
    }
}

/// Like [`lab_to_run`], for a grade, which is of the built-in node only if the user has configured or named its experiment.
pub(crate) fn lab_to_check(paths: &Paths, names: &[&str], args: &Conformance) -> anyhow::Result<Option<PathBuf>> {
    let backend = args.backend;
    let Some(located) = candidates(paths, names, None) else { return Ok(None) };
    if args.mapping.is_some() && located.labs.is_empty() {
        return Ok(None);
    }
    let built_in = Suggestion::new("conformance").arg("quorum").optional("--backend", backend);
    if let Some(file) = lab(paths, &located, backend, &built_in)? {
        return Ok(Some(file));
    }
    let Err(missing) = located.into_lab(Path::new("this directory")) else { return Ok(None) };
    bail!(
        "{missing}\nwithout a Compose file, run `labctl init --command COMMAND`, where COMMAND starts one node\n\
         to use labctl's built-in node instead, run `{built_in}`"
    )
}

/// Says why the user's nodes cannot be used here, and how to use them.
fn describe_obstacle(paths: &Paths, located: &Located) -> Option<String> {
    if !located.labs.is_empty() {
        let commands = list_of_choices(located.labs.iter().map(|file| init_command(file)));
        return Some(format!(
            "cannot tell which Compose file is the lab: {}\nselect one with {commands}",
            list(&located.labs)
        ));
    }
    let parent = parent_lab(paths).filter(|parent| defines_own_system(&parent.join(FILE)))?;
    Some(format!(
        "{} describes your nodes, but applies only in its own directory\nrun labctl in {}, or describe other nodes here \
         with `labctl init`",
        parent.join(FILE).display(),
        parent.display()
    ))
}

fn init_command(file: &Path) -> String {
    format!("`{}`", Suggestion::new("init").path("--compose", file))
}

/// Reads the text, so that an error elsewhere in the file does not hide the system.
fn defines_own_system(config: &Path) -> bool {
    let text = text_of(config);
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let settings: String = lines.flat_map(str::split_whitespace).collect();
    ["kind=\"http\"", "kind=\"adapter\""].iter().any(|kind| settings.replace('\'', "\"").contains(kind))
}

fn check_backend(file: &Path, backend: Option<BackendChoice>) -> anyhow::Result<()> {
    let backend = backend.unwrap_or(BackendChoice::Auto);
    ensure!(
        matches!(backend, BackendChoice::Auto | BackendChoice::Compose),
        "the nodes of {} run with Docker Compose, not with --backend {backend}; remove that flag, describe a local \
         process with `labctl init --command COMMAND`, or name the experiment `quorum` to use labctl's own node",
        file.display()
    );
    Ok(())
}

/// Discovers the mapping of the nodes in a Compose file, and prints it.
pub(crate) async fn discover(file: &Path, hints: &Hints, cancel: &CancellationToken) -> anyhow::Result<Discovered> {
    note_unused_mapping(file);
    let _wait = Wait::listed(file.display(), DISCOVERING);
    let (found, leftover) = match discovery::discover(Purpose::Experiment, file, hints, note_once, cancel).await {
        Ok(found) => found,
        Err(DiscoveryError::Start { source, .. }) => return Err(source.context(file.display().to_string())),
        Err(incomplete) => bail!("{}: {incomplete}", file.display()),
    };
    leftover.cluster.stop().await.with_context(|| file.display().to_string())?;
    note!("found in {}:\n  {}", file.display(), found.summary.join("\n  "));
    Ok(found)
}
