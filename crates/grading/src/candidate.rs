//! Combines the teacher's experiment with one submission's directory and mapping. A mapping is the `[system.NAME]`
//! table that describes how to start the submission and which requests it serves.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use labctl_core::config::{BackendChoice, Config, ConfigError, Experiment, ExperimentName, SystemConfig};
use labctl_core::input::{MIB, read_file};
use labctl_core::model::{ContainerSpec, Hosting, as_uniform_ms, uniform_ms};
use labctl_core::programs::shell_word;
use labctl_run::systems::{KINDS, system_of};
use serde_json::Value;

/// Replaces the upper bound of a uniform delay. It is long enough to reorder writes, and keeps the checks quick.
const MAX_DELAY_MS: u32 = 200;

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
pub struct Candidate {
    pub(crate) label: String,
    pub(crate) command: String,
    pub(crate) name: ExperimentName,
    pub(crate) experiment: Experiment,
    /// The problem with the submission's mapping, if it is invalid.
    pub(crate) mapping_error: Option<String>,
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
        let mut experiment =
            Experiment { faults: Vec::new(), backend: self.chosen_backend(), ..self.experiment.clone() };
        let network = &mut experiment.network;
        if as_uniform_ms(&network.delay).is_some_and(|(min, max)| min < max) && network.follower.is_empty() {
            network.delay = uniform_ms(0, MAX_DELAY_MS).map_err(anyhow::Error::msg)?;
        }
        if let Some(folder) = folder {
            ensure!(folder.is_dir(), "--in {}: no such directory", folder.display());
            self.ensure_runs_submission()?;
        }
        let root = |system: &SystemConfig| match folder {
            Some(folder) => project_root(folder, system),
            None => self.experiment.system.settings.folder().to_owned(),
        };
        let mut mapping_error = None;
        match mapping.and_then(|mapping| self.mapping(mapping, &root(&experiment.system))) {
            Some(Ok(system)) => (experiment.system, experiment.backend) = (system, self.backend_for_mappings()),
            Some(Err(error)) => mapping_error = Some(format!("{error:#}")),
            None => {}
        }
        let root = root(&experiment.system);
        experiment.system.settings.set_folder(root);
        let (label, command) = (self.label.to_owned(), self.command(folder, mapping));
        Ok(Candidate { label, command, name: self.name.clone(), experiment, mapping_error })
    }

    /// Rejects a built-in system, which would earn full marks for an empty submission.
    pub(crate) fn ensure_runs_submission(&self) -> anyhow::Result<()> {
        let (label, system) = (self.label, &self.experiment.system);
        ensure!(
            matches!(system.kind.as_str(), "http" | "adapter"),
            "{label} runs {system}, not the submitted code; name a system of kind \"http\" or \"adapter\""
        );
        Ok(())
    }

    fn chosen_backend(&self) -> BackendChoice {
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
    pub(crate) fn mapping(&self, name: &str, folder: &Path) -> Option<anyhow::Result<SystemConfig>> {
        let (system, file) = (self.system(name).cloned().map(Ok), folder.join(name));
        let system = system.or_else(|| file.is_file().then(|| read_mapping(&file).context(name.to_owned())))?;
        Some(system.and_then(|system| self.validate(system)))
    }

    /// Rejects a mapping that would substitute other software for the submission, or exempt it from a check.
    fn validate(&self, system: SystemConfig) -> anyhow::Result<SystemConfig> {
        ensure!(system.kind.as_str() == "http", "a mapping must have kind = \"http\", not \"{}\"", system.kind);
        let has = |system, table| setting(system, table).is_object();
        ensure!(
            has(&system, "/read") || (has(&system, "/dump") && !has(&self.experiment.system, "/read")),
            "the mapping must define a read request in [system.{}.read]",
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

    /// The arguments with which labctl checks one submission.
    pub(crate) fn arguments(&self, folder: Option<&Path>, mapping: Option<&str>) -> Vec<String> {
        let config = Some(self.config_path).filter(|path| *path != Path::new("experiments.toml"));
        let options = [
            ("--config", config.map(|path| path.display().to_string())),
            ("--backend", self.backend.map(|backend| backend.to_string())),
            ("--in", folder.map(|path| path.display().to_string())),
            ("--mapping", mapping.map(str::to_owned)),
        ];
        let mut arguments = vec!["conformance".to_owned(), self.label.to_owned()];
        for (flag, value) in options {
            match value {
                Some(value) if value.starts_with('-') => arguments.push(format!("{flag}={value}")),
                Some(value) => arguments.extend([flag.to_owned(), value]),
                None => {}
            }
        }
        arguments
    }

    /// The shell command that checks one submission.
    pub(crate) fn command(&self, folder: Option<&Path>, mapping: Option<&str>) -> String {
        let arguments = self.arguments(folder, mapping);
        format!("labctl {}", arguments.iter().map(|word| shell_word(word)).collect::<Vec<_>>().join(" "))
    }
}

/// Reads the `[system.NAME]` table of a file. Everything else in the file is discarded before validation.
fn read_mapping(file: &Path) -> anyhow::Result<SystemConfig> {
    let mut document: toml::Table = toml::from_slice(&read_file(file, MIB)?)?;
    document.retain(|key, _| key == "system");
    // A configuration must define an experiment.
    let text = format!("default = 'unused'\n[experiment.unused]\n{document}");
    let mut systems = match Config::from_bytes(text.into_bytes(), file, &KINDS) {
        // The line numbers would refer to the generated text, but each message also names its key.
        Err(ConfigError::Invalid { problems, .. }) => {
            bail!(problems.into_iter().map(|problem| problem.message).collect::<Vec<_>>().join("\n"))
        }
        config => config?.systems.into_values(),
    };
    let (Some(system), None) = (systems.next(), systems.next()) else {
        bail!("a mapping must contain exactly one [system.NAME] table");
    };
    Ok(system)
}

/// Looks up a setting by JSON pointer, such as `/start/folder`. Returns null if it is not set.
pub(crate) fn setting(system: &SystemConfig, pointer: &str) -> Value {
    system.settings.parse::<Value>().ok().and_then(|settings| settings.pointer(pointer).cloned()).unwrap_or_default()
}

fn containers(experiment: &Experiment) -> Option<ContainerSpec> {
    match system_of(experiment).ok()?.hosting(experiment) {
        Hosting::Started { containers, .. } => containers,
        Hosting::Running(_) => None,
    }
}

/// The submission's Compose file, unless the nodes run as local processes.
pub(crate) fn compose_file(experiment: &Experiment) -> Option<PathBuf> {
    match containers(experiment)? {
        ContainerSpec::Project(project) if experiment.backend != BackendChoice::Process => Some(project.file),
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
#[expect(clippy::unwrap_used, reason = "tests may panic")]
mod tests {
    use labctl_core::config::SystemSettings;
    use serde_json::json;

    use super::*;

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
