//! Combines the teacher's experiment with one submission's directory and mapping.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use anyhow::{Context, ensure};
use labctl_core::config::{BackendChoice, Config, Experiment, ExperimentName, Marking, SystemConfig};
use labctl_core::model::{ContainerSpec, Distribution, Hosting, ProjectSpec, uniform_ms};
use labctl_core::suggestion::Suggestion;
use labctl_run::discovery::{Leftover, find_lab};
use labctl_run::start::formation::Formation;
use labctl_run::systems::system_of;

use crate::finding::{Finding, START_REQUEST};
use crate::mapping::{Mapping, counts_leader, is_append_log, setting};
use crate::rules::delay::{has_free_delay, uniform_range_ms};

/// Replaces the upper bound of a uniform delay. It is long enough to reorder writes, and keeps the checks quick.
const SHORT_DELAY_MS: u32 = 200;
/// Limits the upper bound for the checks that need the assignment's own delays.
const LONG_DELAY_MS: u32 = 2_000;

/// The settings that all submissions share.
pub struct Assignment<'a> {
    pub config: &'a Config,
    pub config_path: &'a Path,
    /// The experiment or system as it was named on the command line.
    pub label: &'a str,
    pub name: ExperimentName,
    pub experiment: Experiment,
    /// Overrides the experiment's backend.
    pub backend: Option<BackendChoice>,
}

/// One implementation to check.
#[derive(Default)]
pub struct Candidate {
    pub(crate) label: String,
    pub(crate) command: String,
    pub(crate) name: ExperimentName,
    pub(crate) experiment: Experiment,
    /// Replaces the experiment's shortened delay in the checks that need long delays.
    pub(crate) long_delay: Option<Distribution>,
    pub(crate) marking: Marking,
    /// The result of every check, if it is already known that the nodes cannot start.
    pub(crate) obstacle: Option<Finding>,
    /// The ways in which the submission's configuration differs from the assignment.
    pub(crate) notes: Vec<String>,
    /// The mapping that labctl found by itself, if any, with one line per fact.
    pub(crate) discovered: Vec<String>,
    /// The nodes that discovery left running, until the checks take them over.
    pub(crate) leftover: Mutex<Option<Leftover>>,
    pub(crate) formation: Formation,
}

impl Candidate {
    /// Records that a run of this command has lost writes, so that one more loss confirms it.
    pub fn record_loss(&self) {
        self.formation.record_loss();
    }

    /// Whether the checks run labnode instead of a user's code.
    pub fn is_built_in(&self) -> bool {
        self.obstacle.is_none() && self.experiment.system.is_built_in()
    }

    pub(crate) const fn is_discovered(&self) -> bool {
        !self.discovered.is_empty()
    }
}

impl Assignment<'_> {
    /// Prepares the submission in `folder`, which defaults to the directory of the configuration file.
    ///
    /// `mapping` names a system in the configuration, or a file relative to the submission. A submission without that file
    /// uses the assignment's mapping.
    ///
    /// # Errors
    /// If `folder` is not a directory, or the assignment would run other software instead of the code in `folder`.
    pub fn candidate(&self, folder: Option<&Path>, mapping: Option<&str>) -> anyhow::Result<Candidate> {
        let mut candidate = self.unprepared(folder, mapping)?;
        let loaded = mapping
            .and_then(|mapping| self.mapping(mapping, &self.root(folder, Some(mapping), &self.experiment.system)));
        if let Some(folder) = folder {
            ensure!(folder.is_dir(), "--in {}: no such directory", folder.display());
            if loaded.is_none() || !self.lacks_mapping() {
                self.ensure_runs_submission()?;
            }
        }
        let Candidate { experiment, obstacle, notes, .. } = &mut candidate;
        match loaded {
            Some(Ok(mapping)) => {
                (experiment.system, *notes) = (mapping.system, mapping.notes);
                experiment.backend = self.backend_for_mappings();
            }
            Some(Err(error)) => {
                let rule = "the submission's mapping must be valid";
                *obstacle = Some(Finding::proven(START_REQUEST, format!("{error:#}"), rule));
            }
            None => {}
        }
        if experiment.system.kind.as_str() == "http"
            && counts_leader(&experiment.system)
            && !is_append_log(&experiment.system)
        {
            notes.push("checked with counts_leader = true, although the lab's W counts only followers".to_owned());
        }
        let root = self.root(folder, mapping, &experiment.system);
        experiment.system.settings.set_folder(root);
        if candidate.is_built_in() {
            ensure!(mapping.is_none(), "--mapping {}: no such file or system", mapping.unwrap_or_default());
            candidate.notes.push("this is the grade of labctl's built-in node".to_owned());
        }
        Ok(candidate)
    }

    /// The directory to which the paths in `system` are relative.
    pub(crate) fn root(&self, folder: Option<&Path>, mapping: Option<&str>, system: &SystemConfig) -> PathBuf {
        match (folder, mapping) {
            (Some(folder), Some(name)) if self.lacks_mapping() => self.mapping_root(folder, name),
            (Some(folder), _) => project_root(folder, system),
            (None, _) => self.experiment.system.settings.folder().to_owned(),
        }
    }

    /// A candidate with the assignment's settings, whose system does not refer to the submission yet.
    pub(crate) fn unprepared(&self, folder: Option<&Path>, mapping: Option<&str>) -> anyhow::Result<Candidate> {
        let mut experiment =
            Experiment { faults: Vec::new(), backend: self.chosen_backend(), ..self.experiment.clone() };
        Ok(Candidate {
            label: self.label.to_owned(),
            command: self.command(folder, mapping).to_string(),
            long_delay: shorten_delay(&mut experiment)?,
            marking: self.config.marking.clone(),
            name: self.name.clone(),
            experiment,
            ..Candidate::default()
        })
    }

    /// The directory that contains the mapping file `name`, or else the Compose file, if the assignment has no mapping.
    pub(crate) fn mapping_root(&self, folder: &Path, name: &str) -> PathBuf {
        let has_file = |folder: &&Path| Path::new(name).is_relative() && folder.join(name).is_file();
        let (root, lab) = (project_root(folder, &self.experiment.system), find_lab(folder).ok());
        let with_file = [folder, &root].into_iter().find(has_file);
        with_file.or(lab.as_deref().and_then(Path::parent)).unwrap_or(&root).to_owned()
    }

    /// Rejects a built-in system, which would earn full marks for an empty submission.
    pub(crate) fn ensure_runs_submission(&self) -> anyhow::Result<()> {
        let (label, system) = (self.label, &self.experiment.system);
        ensure!(
            system.is_users_own(),
            "{label} runs {system}, not the submitted code; name a system of kind \"http\" or \"adapter\""
        );
        Ok(())
    }

    pub(crate) fn chosen_backend(&self) -> BackendChoice {
        self.backend.unwrap_or(self.experiment.backend)
    }

    pub(crate) fn uses_processes(&self) -> bool {
        self.chosen_backend() == BackendChoice::Process || containers(&self.experiment).is_none()
    }

    /// Resolves `auto`, so that a mapping cannot move a submission out of its containers or its process limits.
    fn backend_for_mappings(&self) -> BackendChoice {
        match self.chosen_backend() {
            BackendChoice::Auto if self.uses_processes() => BackendChoice::Process,
            BackendChoice::Auto => BackendChoice::Compose,
            explicit => explicit,
        }
    }

    pub(crate) fn system(&self, name: &str) -> Option<&SystemConfig> {
        self.config.systems.values().find(|system| system.name.as_str() == name)
    }

    /// Loads a mapping by system name or file name. Returns `None` if neither exists.
    pub(crate) fn mapping(&self, name: &str, folder: &Path) -> Option<anyhow::Result<Mapping>> {
        let file = folder.join(name);
        let mapping = match self.system(name) {
            Some(system) => Ok(Mapping { system: system.clone(), notes: Vec::new() }),
            None if file.is_file() => Mapping::read(&file, &self.experiment.system).context(name.to_owned()),
            None => return None,
        };
        Some(mapping.and_then(|mapping| Ok(Mapping { system: self.validate(mapping.system)?, ..mapping })))
    }

    /// Rejects a mapping that would substitute other software for the submission, or exempt it from the checks.
    fn validate(&self, system: SystemConfig) -> anyhow::Result<SystemConfig> {
        ensure!(system.kind.as_str() == "http", "a mapping must have kind = \"http\", not \"{}\"", system.kind);
        ensure!(
            ["/read", "/dump"].iter().any(|table| setting(&system, table).is_object()),
            "the mapping must define a request in [system.{0}.read] or [system.{0}.dump]",
            system.name
        );
        let experiment = Experiment { system, faults: Vec::new(), ..self.experiment.clone() };
        let (can_start, key) = match (system_of(&experiment)?.hosting(&experiment), self.uses_processes()) {
            (hosting, true) => (matches!(hosting, Hosting::Started { processes: true, .. }), "start.command"),
            (hosting, false) => (matches!(hosting, Hosting::Started { containers: Some(_), .. }), "start.compose"),
        };
        ensure!(can_start, "in this assignment, the mapping must start the nodes with {key}");
        Ok(experiment.system)
    }

    /// The command that checks one submission.
    pub fn command(&self, folder: Option<&Path>, mapping: Option<&str>) -> Suggestion {
        let mut command = Suggestion::new("conformance")
            .arg(self.label)
            .path_unless("--config", self.config_path, "experiments.toml")
            .optional("--backend", self.backend);
        if let Some(folder) = folder {
            command = command.path("--in", folder);
        }
        command.optional("--mapping", mapping)
    }
}

/// Shortens a uniform delay range, unless it is a log's own. Returns the range for the checks that need long delays, if it is longer.
pub(crate) fn shorten_delay(experiment: &mut Experiment) -> anyhow::Result<Option<Distribution>> {
    let is_free = has_free_delay(experiment);
    let network = &mut experiment.network;
    let Some((min_ms, max_ms)) = uniform_range_ms(network) else { return Ok(None) };
    if is_free {
        // The range may come from a few messages, which underestimate a random delay.
        network.delay = uniform_ms(min_ms, max_ms + max_ms / 2).map_err(anyhow::Error::msg)?;
        return Ok(None);
    }
    network.delay = uniform_ms(0, SHORT_DELAY_MS).map_err(anyhow::Error::msg)?;
    // A correct node must cope with this delay, so it stays within the assignment's range and well below the timeout.
    let timeout_ms = u32::try_from(network.replication_timeout_s.duration().as_millis()).unwrap_or(u32::MAX);
    let long_ms = max_ms.min(timeout_ms / 2).min(LONG_DELAY_MS);
    (long_ms > SHORT_DELAY_MS).then(|| uniform_ms(0, long_ms)).transpose().map_err(anyhow::Error::msg)
}

fn containers(experiment: &Experiment) -> Option<ContainerSpec> {
    match system_of(experiment).ok()?.hosting(experiment) {
        Hosting::Started { containers, .. } => containers,
        Hosting::Running(_) => None,
    }
}

/// The submission's Compose file, unless the nodes run as local processes.
pub(crate) fn compose_file(experiment: &Experiment) -> Option<PathBuf> {
    compose_project(experiment).map(|project| project.file)
}

pub(crate) fn compose_project(experiment: &Experiment) -> Option<ProjectSpec> {
    match containers(experiment)? {
        ContainerSpec::Project(project) if experiment.backend != BackendChoice::Process => Some(project),
        _ => None,
    }
}

/// Whether a directory entry is hidden, or was created by an archiver or interpreter.
pub(crate) fn is_clutter(name: &str) -> bool {
    name.starts_with('.') || matches!(name, "__MACOSX" | "__pycache__")
}

/// Descends through the wrapper directories that unpacking an archive creates.
///
/// A directory that the start settings refer to, such as `src` in `python3 src/node.py`, is not a wrapper.
fn project_root(folder: &Path, system: &SystemConfig) -> PathBuf {
    let keys = ["/start/command", "/start/folder", "/start/dockerfile", "/start/compose/file"];
    let start = keys.map(|key| setting(system, key).to_string()).concat();
    let mut root = folder.to_owned();
    loop {
        let entries = fs::read_dir(&root).into_iter().flatten().flatten();
        let mut entries = entries.filter(|entry| !is_clutter(&entry.file_name().to_string_lossy()));
        let (Some(only), None) = (entries.next(), entries.next()) else { return root };
        let refers_to_it = |word: &str| {
            let word = word.trim_start_matches("./");
            // `node.py` refers to the file in a wrapper called `node`, but `app.main` refers to the package `app`.
            word.split(['/', '.']).next() == only.file_name().to_str() && !only.path().join(word).exists()
        };
        if !only.file_type().is_ok_and(|kind| kind.is_dir()) || start.split(['"', ' ']).any(refers_to_it) {
            return root;
        }
        root = only.path();
    }
}

#[cfg(test)]
mod tests {
    use labctl_core::config::SystemSettings;
    use labctl_core::model::as_uniform_ms;
    use serde_json::json;

    use super::*;

    #[test]
    fn long_delays_stay_within_the_assignment() {
        for (max_ms, expected) in [(5, None), (200, None), (1_000, Some((0, 1_000))), (60_000, Some((0, 1_000)))] {
            let mut experiment = Experiment::default();
            experiment.network.delay = uniform_ms(1, max_ms).unwrap();
            assert_eq!(shorten_delay(&mut experiment).unwrap().as_ref().and_then(as_uniform_ms), expected);
            assert_eq!(as_uniform_ms(&experiment.network.delay), Some((0, 200)));
        }
    }

    #[test]
    fn wrapper_directories_are_skipped_unless_the_command_refers_to_them() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir_all(folder.path().join("lab-main/node")).unwrap();
        fs::create_dir(folder.path().join("__MACOSX")).unwrap();
        fs::write(folder.path().join("lab-main/node/node.py"), "").unwrap();
        for (script, expected) in
            [("node.py", "lab-main/node"), ("./node/node.py", "lab-main"), ("node.node", "lab-main")]
        {
            let settings = SystemSettings::of(&json!({ "start": { "command": ["python3", script] } }));
            let system = SystemConfig { settings, ..SystemConfig::default() };
            assert_eq!(project_root(folder.path(), &system), folder.path().join(expected), "{script}");
        }
    }
}
