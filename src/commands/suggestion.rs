//! Adapts suggested commands to the user's paths and saved runs.

use std::path::Path;
use std::time::Duration;

use labctl_core::suggestion::Suggestion;

use super::experiments;
use crate::catalog;
use crate::commands::cli::Paths;
use crate::config::{Config, Experiment, Overrides};
use crate::data::{Conditions, DataError, DataFolder, Manifest};
use crate::model::Quorum;
use crate::systems::KINDS;

impl Paths {
    /// Adds the path options of this invocation to a command.
    pub(super) fn suggest(&self, command: Suggestion) -> Suggestion {
        command
            .path_unless("--config", &self.config, experiments::FILE)
            .path_unless("--data", &self.data, "data")
            .path_unless("--report", &self.report, "report")
    }
}

/// Completes an error about missing runs or files with the command that creates them.
pub(super) fn complete_command(mut error: anyhow::Error, paths: &Paths) -> anyhow::Error {
    match error.downcast_mut() {
        Some(DataError::NoRuns { path, what, command }) => {
            // The command has the form `labctl run QUORUMS [-e NAME]`, and its words need no quoting.
            let words: Vec<&str> = command.split(' ').collect();
            let (quorums, name) = (words.get(2).copied().unwrap_or("all"), words.get(4).copied());
            let rerun = Rerun::find(path, paths).filter(|rerun| name == Some(rerun.manifest.experiment.as_str()));
            let completed = match &rerun {
                Some(rerun) => rerun.command(quorums),
                None => paths.suggest(Suggestion::new("run").arg(quorums).optional("-e", name)),
            };
            *command = completed.to_string();
            what.extend(rerun.and_then(|rerun| rerun.warning()));
        }
        Some(DataError::Missing { path, what }) if what == DataError::MISSING_FROM_RUN => {
            if let Some((folder, quorum)) = enclosing_run(path)
                && let Some(rerun) = Rerun::find(folder, paths)
            {
                *what += &format!(": `{}`{}", rerun.command(&quorum.to_string()), rerun.warning().unwrap_or_default());
            }
        }
        _ => {}
    }
    error
}

/// The directory of the first round, and the quorum, of the run that contains `file`.
fn enclosing_run(file: &Path) -> Option<(&Path, Quorum)> {
    let (run, quorum) = file.ancestors().find_map(|run| {
        let quorum = run.file_name()?.to_str()?.strip_prefix('W')?.parse().ok()?;
        Some((run, quorum))
    })?;
    let folder = run.parent()?;
    Some((if DataFolder::at(folder).round_number() > 1 { folder.parent()?.parent()? } else { folder }, quorum))
}

/// The options with which `labctl run` adds to saved runs. With any other options, it would archive them.
struct Rerun {
    manifest: Manifest,
    /// The experiment as the configuration defines it now.
    defined: Experiment,
    rounds: u32,
    paths: Paths,
}

impl Rerun {
    /// Returns `None` if `folder` has no readable run, or if no command would save a run there.
    fn find(folder: &Path, paths: &Paths) -> Option<Self> {
        let saved = DataFolder::at(folder);
        let manifest = saved.runs().ok()?.iter().find_map(|(_, run)| Manifest::load(run).ok())?;
        let name = &manifest.experiment;
        let (defined, is_default) = definition(paths, &manifest)?;
        let data = if is_default {
            folder
        } else {
            let root = folder.parent().filter(|_| folder.ends_with(name.as_str()))?;
            if root == Path::new("") { Path::new(".") } else { root }
        };
        Some(Self {
            defined,
            rounds: saved.rounds().ok()?.last().map_or(1, DataFolder::round_number),
            paths: Paths { data: data.to_owned(), ..paths.clone() },
            manifest,
        })
    }

    fn overrides(&self) -> Overrides {
        let (saved, defined) = (&self.manifest.config, self.defined.at(self.manifest.quorum));
        let (network, default) = (&saved.network, &defined.network);
        let delay = changed(network.delay.as_uniform_ms(), default.delay.as_uniform_ms()).flatten();
        Overrides {
            followers: changed(saved.followers, defined.followers),
            writes: changed(saved.workload.writes, defined.workload.writes),
            concurrency: changed(saved.workload.concurrency, defined.workload.concurrency),
            keys: changed(saved.workload.keys, defined.workload.keys),
            min_delay: delay.map(|(min_ms, _)| Duration::from_secs_f64(min_ms / 1e3)),
            max_delay: delay.map(|(_, max_ms)| Duration::from_secs_f64(max_ms / 1e3)),
            replication_timeout: changed(
                network.replication_timeout_s.duration(),
                default.replication_timeout_s.duration(),
            ),
            request_timeout: changed(
                network.global_request_timeout_s.duration(),
                default.global_request_timeout_s.duration(),
            ),
            order: changed(saved.network.order, defined.network.order),
            link: changed(saved.link_order(), defined.link_order()),
            ..Overrides::default()
        }
    }

    fn command(&self, quorums: &str) -> Suggestion {
        let overrides = self.overrides();
        let saved = &self.manifest.config;
        let command = Suggestion::new("run")
            .arg(quorums)
            .option("-e", &self.manifest.experiment)
            .optional("--backend", changed(saved.backend, self.defined.backend))
            .optional("--seed", changed(saved.seed, self.defined.seed))
            .optional("--rounds", changed(self.rounds, 1))
            .optional("--followers", overrides.followers)
            .optional("--writes", overrides.writes)
            .optional("--concurrency", overrides.concurrency)
            .optional("--keys", overrides.keys)
            .optional("--order", overrides.order)
            .optional("--link", overrides.link)
            .optional("--min-delay-ms", overrides.min_delay.map(in_millis))
            .optional("--max-delay-ms", overrides.max_delay.map(in_millis))
            .optional("--replication-timeout-s", overrides.replication_timeout.map(|time| time.as_secs_f64()))
            .optional("--request-timeout-s", overrides.request_timeout.map(|time| time.as_secs_f64()));
        self.paths.suggest(command)
    }

    /// A warning if the configuration has changed in a way that no option can undo.
    fn warning(&self) -> Option<String> {
        let Manifest { experiment: name, backend, node_sha256, seed, .. } = &self.manifest;
        let (planned, _) = self.overrides().apply(name, self.defined.clone(), &KINDS).ok()?;
        let planned = Conditions::new(&Experiment { seed: *seed, ..planned }, &backend.name, node_sha256.clone());
        let difference = planned.difference(&Conditions::of(&self.manifest));
        (!difference.is_empty())
            .then(|| format!(" (the configuration now has {difference}, so a new run archives the saved runs)"))
    }
}

/// The experiment that `labctl run` would use for these runs, and whether it is the default experiment.
fn definition(paths: &Paths, manifest: &Manifest) -> Option<(Experiment, bool)> {
    let name = &manifest.experiment;
    if experiments::lab(paths, &[name.as_str()], None).ok()?.is_some() {
        // Discovery would start the nodes. It finds the same system again, and leaves these settings at their defaults.
        let (default, mut discovered) = (Experiment::default(), manifest.config.clone());
        (discovered.seed, discovered.workload) = (default.seed, default.workload);
        discovered.network.delay = default.network.delay;
        return Some((discovered, true));
    }
    let config =
        if paths.config.exists() { Config::read(&paths.config, &KINDS).ok()? } else { catalog::config().ok()? };
    Some((experiments::lookup(&config, name).ok()??, *name == config.default))
}

fn changed<T: PartialEq>(saved: T, defined: T) -> Option<T> {
    (saved != defined).then_some(saved)
}

fn in_millis(time: Duration) -> f64 {
    time.as_nanos() as f64 / 1e6
}
