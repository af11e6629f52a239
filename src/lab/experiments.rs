//! Loads the configuration and resolves experiment names, falling back to the built-in catalog.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{anyhow, bail};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Config, ConfigError, Experiment, ExperimentName, Network, Reads, SystemConfig};
use labctl_core::programs::shell_word;
use labctl_core::suggestion::Suggestion;
use labctl_run::systems::{KINDS, system_of};
use labctl_run::{catalog, discovery};
use labctl_text::count;

use crate::cli::{Exit, ExperimentSelection, Paths};
use crate::terminal::output::{self, note, say};

/// The file that is read unless `--config` names another one.
pub(crate) const FILE: &str = "experiments.toml";

/// The maximum edit distance at which a name is considered a typo.
const MAX_TYPO_DISTANCE: usize = 2;

impl Paths {
    /// Adds the path options of this invocation to a command.
    pub(crate) fn suggest(&self, command: Suggestion) -> Suggestion {
        command.path_unless("--config", &self.config, FILE).path_unless("--data", &self.data, "data").path_unless(
            "--report",
            &self.report,
            "report",
        )
    }
}

/// Reads the configuration. If the default file does not exist, returns the whole catalog instead.
pub(crate) fn read(paths: &Paths) -> anyhow::Result<Config> {
    read_file(paths)?.map_or_else(|| built_in(paths), Ok)
}

/// Returns `None` if the default file does not exist.
pub(crate) fn read_file(paths: &Paths) -> anyhow::Result<Option<Config>> {
    let file = &paths.config;
    match Config::read(file, &KINDS) {
        Err(ConfigError::Read { source, .. }) if source.kind() == ErrorKind::NotFound && file == Path::new(FILE) => {}
        read => return Ok(Some(read?)),
    }
    let Some(similar) = similar_file(Path::new("."), FILE) else { return Ok(None) };
    bail!("{FILE}: no such file, but a similar file exists: rename {similar} to {FILE}, or pass --config {similar}")
}

/// The whole catalog, with a note on the alternative.
pub(crate) fn built_in(paths: &Paths) -> anyhow::Result<Config> {
    let labs = discovery::locate(Path::new(".")).labs;
    match (labs.iter().find(|file| !file.with_file_name(FILE).exists()), parent_lab(paths)) {
        (Some(file), _) => note!(
            "using the built-in experiments, not the nodes of {0}; for those, run `labctl init --compose {0}`",
            shell_word(&file.to_string_lossy())
        ),
        (None, Some(parent)) => note!("using the built-in experiments, not {}", parent.join(FILE).display()),
        (None, None) => note!("using the built-in experiments; run `labctl init --lab` to create an editable {FILE}"),
    }
    Ok(Config::from_bytes(catalog::text().into(), &paths.config, &KINDS)?)
}

/// The nearest parent directory with a configuration file, such as `..`, if this directory has none.
pub(crate) fn parent_lab(paths: &Paths) -> Option<PathBuf> {
    let levels = std::env::current_dir().ok()?.ancestors().position(|folder| folder.join(FILE).is_file())?;
    if is_configured(paths) { None } else { Some(std::iter::repeat_n("..", levels).collect()) }
}

/// Whether the user has a configuration file, or evidently meant to have one.
pub(crate) fn is_configured(paths: &Paths) -> bool {
    paths.config != Path::new(FILE) || paths.config.exists() || similar_file(Path::new("."), FILE).is_some()
}

/// Points out the configuration of a lab in a subdirectory, which applies only to commands that run there.
pub(crate) fn note_unused_mapping(lab: &Path) {
    if let Some(folder) = lab.parent().filter(|folder| *folder != Path::new("") && folder.join(FILE).exists()) {
        note!("not using {}; to use it, run labctl in {}", folder.join(FILE).display(), folder.display());
    }
}

/// A file in `folder` whose name looks like a misspelling of `expected`.
pub(crate) fn similar_file(folder: &Path, expected: &str) -> Option<String> {
    let names = folder.read_dir().ok()?.flatten().filter_map(|entry| entry.file_name().into_string().ok());
    let is_similar = |name: &String| {
        let name = name.to_lowercase();
        name.starts_with(expected) || strsim::damerau_levenshtein(&name, expected) <= MAX_TYPO_DISTANCE
    };
    names.filter(is_similar).min()
}

/// The experiments that `-e` selects, or the default experiment. `all` means all experiments of `config`.
pub(crate) fn select(
    config: &Config,
    selection: Option<&ExperimentSelection>,
) -> anyhow::Result<Vec<(ExperimentName, Experiment)>> {
    match selection {
        Some(ExperimentSelection::All) => Ok(config.experiments.clone().into_iter().collect()),
        Some(ExperimentSelection::Some(names)) => names.iter().map(|name| find(config, Some(name))).collect(),
        None => Ok(vec![find(config, None)?]),
    }
}

/// The named experiment, or the default experiment.
pub(crate) fn find(config: &Config, name: Option<&ExperimentName>) -> anyhow::Result<(ExperimentName, Experiment)> {
    let name = name.unwrap_or(&config.default);
    let experiment = lookup(config, name)?.ok_or_else(|| unknown(name, config.experiments.keys()))?;
    Ok((name.clone(), experiment))
}

/// Looks for an experiment in the user's configuration, and then in the catalog.
pub(crate) fn lookup(config: &Config, name: &ExperimentName) -> Result<Option<Experiment>, ConfigError> {
    let mut config = config.clone();
    if let Some(entry) = catalog::find(name).filter(|_| !config.experiments.contains_key(name)) {
        config.import(entry.text, Path::new(catalog::ORIGIN), &KINDS)?;
    }
    Ok(config.experiments.remove(name))
}

/// The error for a name that is neither in `defined` nor in the catalog.
pub(crate) fn unknown<'n>(
    name: &ExperimentName,
    defined: impl IntoIterator<Item = &'n ExperimentName>,
) -> anyhow::Error {
    let defined: Vec<&ExperimentName> = defined.into_iter().collect();
    let own = defined.iter().filter(|name| catalog::find(name).is_none());
    let own: Vec<&str> = own.map(|name| name.as_str()).collect();
    let own = if own.is_empty() { String::new() } else { format!("your file defines {}, and ", own.join(", ")) };
    let known = defined.into_iter().cloned().chain(catalog::entries().map(|entry| entry.name));
    let distance = |other: &ExperimentName| strsim::damerau_levenshtein(name.as_str(), other.as_str());
    match known.min_by_key(distance).filter(|closest| distance(closest) <= MAX_TYPO_DISTANCE) {
        Some(closest) => anyhow!("unknown experiment `{name}`; did you mean `{closest}`?"),
        None => anyhow!("unknown experiment `{name}`; {own}`labctl run --list` shows the built-in experiments"),
    }
}

/// Warns about the user's experiments whose names look like a misspelling of one of the `used` names. A misspelled table
/// defines a new experiment, so it is no error.
pub(crate) fn name_warnings(config: &Config, paths: &Paths, used: &[&ExperimentName]) -> Vec<String> {
    let mut warnings = Vec::new();
    for name in config.experiments.keys().filter(|name| **name != config.default && catalog::find(name).is_none()) {
        if let Some(meant) = used.iter().find(|other| is_misspelling(name.as_str(), other.as_str())) {
            warnings.push(format!(
                "{}: the settings under `experiment.{name}` do not apply to experiment `{meant}`; check the spelling",
                paths.config.display()
            ));
        }
    }
    warnings
}

/// Names of a series, such as `quorum2` or `quorum-b`, differ on purpose, and so do short names.
fn is_misspelling(name: &str, other: &str) -> bool {
    let [name, other] = [name, other].map(|name| {
        name.split(|c: char| !c.is_alphabetic()).filter(|word| word.len() > 1).collect::<Vec<_>>().join("-")
    });
    name.len().max(other.len()) > 4 && strsim::damerau_levenshtein(&name, &other) == 1
}

/// `labctl validate`: checks the configuration and describes each experiment.
pub(crate) fn validate(paths: &Paths) -> anyhow::Result<Exit> {
    let config = Config::read(&paths.config, &KINDS)?;
    let built_in: Vec<ExperimentName> = catalog::entries().map(|entry| entry.name).collect();
    let used: Vec<_> = [&config.default].into_iter().chain(config.experiments.keys()).chain(&built_in).collect();
    let names = name_warnings(&config, paths, &used);
    let status = match config.warnings.len() + names.len() {
        0 => "no problems".to_owned(),
        warnings => count(warnings as u64, "warning"),
    };
    say!("{}: {}, {status}", paths.config.display(), count(config.experiments.len() as u64, "experiment"));
    output::warn(paths, &config.warnings);
    names.iter().for_each(|warning| note!("warning: {warning}"));
    describe_all(&config);
    Ok(Exit::Success)
}

/// Prints the settings of each experiment.
fn describe_all(config: &Config) {
    let width = config.experiments.keys().map(|name| name.as_str().len()).max().unwrap_or(0);
    for (name, experiment) in &config.experiments {
        let quorums: Vec<String> = experiment.quorums.iter().map(ToString::to_string).collect();
        let network = &experiment.network;
        say!(
            "  {name:<width$}  W = {} of {}; {}; {}{}",
            quorums.join(", "),
            experiment.in_words().join(", "),
            experiment.workload.in_words().join(", "),
            network_in_words(experiment),
            if *name == config.default { "; the default" } else { "" },
        );
        if experiment.system != SystemConfig::default() {
            say!("    {}", experiment.system.in_words());
        }
        network.overrides_in_words().iter().for_each(|own| say!("    {own}"));
        if experiment.reads != Reads::default() {
            say!("    {}", experiment.reads);
        }
        let own = format!("experiment.{name}.");
        let measured = config.measured.iter().filter(|(setting, _)| setting.starts_with(&own));
        // Several links may use the same file.
        measured
            .map(|(_, (file, description))| format!("{}: {description}", file.display()))
            .collect_btree::<BTreeSet<_>>()
            .iter()
            .for_each(|description| say!("    {description}"));
        experiment.faults.iter().for_each(|fault| say!("    {fault}"));
        limits(experiment).iter().for_each(|line| say!("    {line}"));
    }
}

/// Describes an experiment's limits.
fn limits(experiment: &Experiment) -> Option<String> {
    let expect = &experiment.expect;
    let times = [("median_ms", expect.median_ms), ("p99_ms", expect.p99_ms)];
    let mut limits: Vec<String> =
        times.iter().filter_map(|(name, limit)| Some(format!("{name} = {}", (*limit)?))).collect();
    limits.extend(expect.survive.map(|survive| format!("survive = {survive}")));
    limits.extend(expect.leader_checks.map(|checks| format!("leader_checks = \"{checks}\"")));
    if limits.is_empty() { None } else { Some(format!("limits: {}", limits.join(", "))) }
}

/// Describes the network without per-follower overrides. `order` is omitted for systems with a replicated log, where it
/// has no effect.
pub(crate) fn network_in_words(experiment: &Experiment) -> String {
    let network = &experiment.network;
    let common = network.has_common_delays(experiment.followers).then(|| network.common_delays_in_words());
    let has_log = system_of(experiment).is_ok_and(|system| system.capabilities().ordered_log);
    let settings = if has_log {
        let orderless = Network { link: None, ..network.clone() };
        let order = format!("{} order", network.order);
        let others = orderless.in_words().into_iter().filter(|words| *words != order);
        others.chain(["one ordered log".to_owned()]).collect()
    } else {
        network.in_words()
    };
    common.into_iter().chain(settings).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn only_a_slip_is_a_misspelling() {
        for name in ["quorom", "qourum", "quorums", "quorm", "quo-rum"] {
            assert!(is_misspelling(name, "quorum"), "{name}");
        }
        for (name, other) in
            [("quorum", "quorum"), ("quorum2", "quorum"), ("delay-a", "delay-b"), ("w10", "w20"), ("fast", "last")]
        {
            assert!(!is_misspelling(name, other), "{name}");
        }
    }

    #[test]
    fn a_file_whose_name_is_mistyped_is_found() {
        for (name, is_similar) in [
            ("experiment.toml", true),
            ("Experiments.toml", true),
            ("experiments.toml.txt", true),
            ("experimets.toml", true),
            ("Cargo.toml", false),
            ("experiments.md", false),
        ] {
            let folder = tempfile::tempdir().unwrap();
            fs::write(folder.path().join(name), "").unwrap();
            assert_eq!(similar_file(folder.path(), FILE), is_similar.then(|| name.to_owned()));
        }
    }
}
