//! The `labctl run` commands that repeat or complete an experiment's saved runs.

use std::path::Path;
use std::time::Duration;

use labctl_core::suggestion::Suggestion;
use labctl_grading::has_integration_tests;
use labctl_run::execute::{Plan, Schedule};

use super::experiments;
use crate::catalog;
use crate::commands::cli::Paths;
use crate::config::{Config, Experiment, ExperimentName, Overrides};
use crate::data::{Conditions, DataFolder, ExperimentTests, Manifest, OutdatedRuns};
use crate::model::Quorum;
use crate::systems::KINDS;

/// The options with which `labctl run` adds to saved runs. With any other options, it would archive them.
pub(super) struct Rerun {
    pub(super) name: ExperimentName,
    /// The settings of the run at `quorum`.
    saved: Experiment,
    quorum: Quorum,
    /// The experiment as the configuration defines it now.
    defined: Experiment,
    /// Whether the command must name the experiment.
    needs_name: bool,
    pub(super) rounds: u32,
    folder: DataFolder,
    paths: Paths,
}

impl Rerun {
    /// Returns `None` if `folder` has no readable run, or if no command would save a run there.
    pub(super) fn find(folder: &DataFolder, paths: &Paths) -> Option<Self> {
        let mut run = folder.manifests().into_iter().next()?;
        run.set_project(None);
        Self::new(run.experiment, run.config, run.quorum, folder, paths)
    }

    /// Like [`Self::find`], for a plan that has saved no run.
    pub(super) fn of_plan(plan: &Plan, paths: &Paths) -> Option<Self> {
        let quorum = *plan.quorums.first()?;
        Self::new(plan.name.clone(), plan.experiment.at(quorum), quorum, plan.data.as_ref()?, paths)
    }

    fn new(
        name: ExperimentName,
        saved: Experiment,
        quorum: Quorum,
        folder: &DataFolder,
        paths: &Paths,
    ) -> Option<Self> {
        let (defined, is_default) = definition(paths, &name, &saved)?;
        let data = if is_default {
            folder.path()
        } else {
            let root = folder.path().parent().filter(|_| folder.path().ends_with(name.as_str()))?;
            if root == Path::new("") { Path::new(".") } else { root }
        };
        Some(Self {
            // Without a file, the default depends on the Compose files nearby.
            needs_name: !is_default || !paths.config.exists(),
            rounds: folder.rounds().ok()?.last().map_or(1, DataFolder::round_number),
            folder: folder.clone(),
            paths: Paths { data: data.to_owned(), ..paths.clone() },
            name,
            saved,
            quorum,
            defined,
        })
    }

    /// Says what the saved runs lack, and which command adds it. Returns `None` if they are complete.
    pub(super) fn advice(&self) -> Option<String> {
        let runs = self.folder.manifests();
        let missing = self.saved.quorums.iter().filter(|quorum| runs.iter().all(|run| run.quorum != **quorum));
        let missing: Vec<Quorum> = missing.copied().collect();
        let mut gaps = Vec::new();
        if !missing.is_empty() {
            gaps.push(format!("a run at W = {}", list(&missing, ", ")));
        }
        if let Some(outdated) = OutdatedRuns::among(&runs) {
            gaps.push(format!("a run of the newest code at {}", outdated.quorums()));
        }
        if self.lacks_tests(&runs) {
            gaps.push("the integration tests".to_owned());
        }
        if gaps.is_empty() {
            return None;
        }
        Some(format!(
            "{} lacks {}{}; to complete the report, run `{}`",
            self.folder.path().display(),
            gaps.join(" and "),
            self.warning().unwrap_or_default(),
            self.completing(&missing)
        ))
    }

    /// The command that adds the `missing` runs and the integration tests. It keeps the other runs if it can.
    pub(super) fn completing(&self, missing: &[Quorum]) -> Suggestion {
        match self.planned() {
            Some(planned) if missing.iter().any(|quorum| !planned.quorums.contains(quorum)) => {
                self.command(&list(missing, ","))
            }
            Some(planned) if self.can_resume(planned.clone()) => self.command("all").flag("--resume"),
            _ => self.command("all"),
        }
    }

    /// The command that replaces a damaged run. Saved integration tests outlast it.
    pub(super) fn replacing(&self, quorum: Quorum) -> Suggestion {
        if self.warning().is_some() || self.lacks_tests(&self.folder.manifests()) {
            self.command("all")
        } else {
            self.command(&quorum.to_string())
        }
    }

    fn lacks_tests(&self, runs: &[Manifest]) -> bool {
        let saved = ExperimentTests::read(&self.folder).ok().flatten();
        let is_tested = Manifest::newest_tests(runs).is_some()
            || saved.is_some_and(|tests| runs.iter().any(|run| tests.apply_to_run(run)));
        !is_tested && self.planned().is_some_and(|planned| has_integration_tests(&planned))
    }

    fn can_resume(&self, planned: Experiment) -> bool {
        let mut plan = Plan::new(self.name.clone(), planned);
        plan.data = Some(self.folder.clone());
        plan.rounds = self.rounds;
        plan.resume = true;
        self.folder.run(self.quorum).exists()
            && Schedule::new(&[plan]).is_ok_and(|all| all.rounds().all(|round| round.check_saved_runs().is_ok()))
    }

    /// The experiment that the commands run.
    fn planned(&self) -> Option<Experiment> {
        let (planned, _) = self.overrides().apply(&self.name, self.defined.clone(), &KINDS).ok()?;
        Some(Experiment { seed: self.saved.seed, backend: self.saved.backend, ..planned })
    }

    fn overrides(&self) -> Overrides {
        let (saved, defined) = (&self.saved, self.defined.at(self.quorum));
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

    pub(super) fn command(&self, quorums: &str) -> Suggestion {
        let overrides = self.overrides();
        let saved = &self.saved;
        let command = Suggestion::new("run")
            .arg(quorums)
            .optional("-e", self.needs_name.then_some(&self.name))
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
    pub(super) fn warning(&self) -> Option<String> {
        let difference =
            Conditions::new(&self.planned()?, "", None).difference(&Conditions::new(&self.saved, "", None));
        (!difference.is_empty())
            .then(|| format!(" (the configuration now has {difference}, so a new run archives the saved runs)"))
    }
}

/// The experiment that `labctl run` would use for these runs, and whether it is the default experiment.
fn definition(paths: &Paths, name: &ExperimentName, saved: &Experiment) -> Option<(Experiment, bool)> {
    if experiments::lab(paths, &[name.as_str()], None).ok()?.is_some() {
        // Discovery would start the nodes. It finds the same system again, and leaves these settings at their defaults.
        let (default, mut discovered) = (Experiment::default(), saved.clone());
        (discovered.seed, discovered.workload) = (default.seed, default.workload);
        discovered.network.delay = default.network.delay;
        return Some((discovered, true));
    }
    let config =
        if paths.config.exists() { Config::read(&paths.config, &KINDS).ok()? } else { catalog::config().ok()? };
    Some((experiments::lookup(&config, name).ok()??, *name == config.default))
}

fn list(quorums: &[Quorum], separator: &str) -> String {
    quorums.iter().map(ToString::to_string).collect::<Vec<_>>().join(separator)
}

fn changed<T: PartialEq>(saved: T, defined: T) -> Option<T> {
    (saved != defined).then_some(saved)
}

fn in_millis(time: Duration) -> f64 {
    time.as_nanos() as f64 / 1e6
}
