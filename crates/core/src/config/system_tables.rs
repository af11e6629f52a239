//! `[system.NAME]` tables, which configure the systems under test. The systems are implemented in another crate, so
//! callers pass them in as [`SystemKinds`].

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::path::PathBuf;

use serde::de::DeserializeOwned;
use toml::de::DeTable;

use super::experiment::Experiment;
use super::reader::{Fields, Problems, without_indexes};
use super::setting::Setting as _;
use super::system::{SystemConfig, SystemSettings};
use crate::model::{Capabilities, SystemName, one_of};

/// The kinds of systems that can be measured.
pub trait SystemKinds {
    /// The names of all kinds.
    fn names(&self) -> Vec<&'static str>;

    /// Reads and validates the known keys of a `[system.NAME]` table. An unknown kind has no settings.
    fn read_settings(&self, kind: &str, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings;

    /// Whether this kind derives the follower count from the quorum when `followers` is omitted.
    fn has_followers_by_quorum(&self, kind: &str) -> bool;

    /// Reports the settings that the experiment's system does not support. Returns the system's capabilities, or `None`
    /// if the system cannot be configured.
    fn check(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Capabilities>;
}

/// One entry of [`SystemKinds`]. The systems are defined in another crate, which implements this trait.
pub trait ConfigurableKind {
    /// The value of `kind` in `[system.NAME]`.
    fn kind_name(&self) -> &'static str;

    /// See [`SystemKinds::read_settings`].
    fn read_table(&self, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings;

    /// See [`SystemKinds::has_followers_by_quorum`].
    fn derives_followers(&self) -> bool;

    /// See [`SystemKinds::check`].
    fn validate(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Capabilities>;
}

impl<K: ConfigurableKind + ?Sized> SystemKinds for &[&K] {
    fn names(&self) -> Vec<&'static str> {
        self.iter().map(|kind| kind.kind_name()).collect()
    }

    fn read_settings(&self, name: &str, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings {
        let kind = self.iter().find(|kind| kind.kind_name() == name);
        kind.map_or_else(SystemSettings::default, |kind| kind.read_table(fields, problems))
    }

    fn has_followers_by_quorum(&self, name: &str) -> bool {
        self.iter().any(|kind| kind.kind_name() == name && kind.derives_followers())
    }

    fn check(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Capabilities> {
        self.iter().find(|kind| kind.kind_name() == experiment.system.kind.as_str())?.validate(experiment, unsupported)
    }
}

/// The settings of an experiment that its system does not support.
#[derive(Debug, Default)]
pub struct UnsupportedSettings(Vec<UnsupportedSetting>);

/// A setting that the system does not support.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnsupportedSetting {
    /// A key of the experiment, such as `quorums[0]`, or of the system's table, such as `system.program`.
    pub key: String,
    /// The reason, and the accepted values.
    pub message: String,
}

impl UnsupportedSettings {
    /// Reports a key of the experiment (`network.order`, `fault[1].until`) or, after `system.`,
    /// of the system's table (`system.program`).
    pub fn add(&mut self, key: impl Into<String>, message: impl Into<String>) {
        self.0.push(UnsupportedSetting { key: key.into(), message: message.into() });
    }

    /// Converts a system's settings to its own type, or reports a mismatch and returns `None`. A mismatch is possible
    /// only if the settings were constructed in code.
    pub fn settings_of<T: DeserializeOwned>(&mut self, system: &SystemConfig) -> Option<T> {
        system.settings.parse().map_err(|error| self.add("system", error.to_string())).ok()
    }

    /// The settings in the order in which they were reported.
    pub fn into_vec(self) -> Vec<UnsupportedSetting> {
        self.0
    }
}

impl fmt::Display for UnsupportedSetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", without_indexes(&self.key), self.message)
    }
}

/// The systems available to a file's experiments: its tables and the built-in kinds.
pub(super) struct SystemTables<'k> {
    pub(super) kinds: &'k dyn SystemKinds,
    pub(super) tables: BTreeMap<SystemName, SystemConfig>,
    /// Names of invalid tables. Experiments that use them get no additional error.
    unusable: Vec<String>,
}

impl<'k> SystemTables<'k> {
    /// Wraps tables that have already been validated.
    pub(super) fn new(tables: BTreeMap<SystemName, SystemConfig>, kinds: &'k dyn SystemKinds) -> Self {
        Self { kinds, tables, unusable: Vec::new() }
    }

    /// Reads every table, including those that no experiment uses.
    pub(super) fn read(fields: &mut Fields<'_>, kinds: &'k dyn SystemKinds, problems: &mut Problems<'_>) -> Self {
        let mut systems = Self::new(BTreeMap::new(), kinds);
        let mut tables = fields.table("system", problems);
        for (key, value) in std::mem::take(&mut tables.table) {
            let name = key.get_ref().to_string();
            let checked = SystemName::try_from(name.clone()).map_err(|message| problems.add(key.span(), message)).ok();
            let system = checked.and_then(|name| {
                let table = tables.nested(value, format!("system.{name}."), problems);
                read_system(name, table, kinds, problems)
            });
            match system {
                Some(system) => drop(systems.tables.insert(system.name.clone(), system)),
                None => systems.unusable.push(name),
            }
        }
        systems
    }

    /// Resolves an experiment's `system` key, which defaults to labnode. Reports an unknown name and returns `None`.
    pub(super) fn choose(&self, experiment: &mut Fields<'_>, problems: &mut Problems<'_>) -> Option<SystemConfig> {
        let (kinds, default) = (self.kinds.names(), SystemConfig::default());
        let Some(value) = experiment.take("system") else {
            return Some(self.tables.get(&default.name).cloned().unwrap_or(default));
        };
        let span = value.span();
        let name = value.get_ref().as_str().unwrap_or_default();
        let tables = self.tables.keys().map(SystemName::as_str);
        let mut accepted: Vec<&str> = tables.chain(kinds.iter().copied()).collect();
        accepted.sort_unstable();
        accepted.dedup();
        problems.record(format!("{}system", experiment.path), span.clone());
        if self.unusable.iter().any(|unusable| unusable == name) {
            return None;
        }
        if !accepted.contains(&name) {
            problems.refuse(span, &format!("{}system", experiment.path), &one_of(&accepted));
            return None;
        }
        let name = SystemName::try_from(name.to_owned()).ok()?;
        if let Some(table) = self.tables.get(&name) {
            return Some(table.clone());
        }
        // Reading an empty table applies the kind's defaults and reports any required keys.
        let mut empty = Fields::new(DeTable::new(), span, format!("system.{name}."), experiment.size);
        let settings = if_valid(problems, |problems| self.kinds.read_settings(name.as_str(), &mut empty, problems))?;
        Some(SystemConfig { name: name.clone(), kind: name, settings })
    }

    /// Runs [`SystemKinds::check`] on the experiment at `path`, and adds a source location to each problem.
    pub(super) fn check(
        &self,
        path: &str,
        experiment: &Experiment,
        problems: &mut Problems<'_>,
    ) -> Option<Capabilities> {
        let mut unsupported = UnsupportedSettings::default();
        let capabilities = self.kinds.check(experiment, &mut unsupported);
        let name = &experiment.system.name;
        for setting in unsupported.into_vec() {
            let key = match setting.key.strip_prefix("system.") {
                Some(key) if self.tables.contains_key(name) => format!("system.{name}.{key}"),
                _ => format!("{path}{}", setting.key),
            };
            problems.add_at(&key, format!("{}: {}", without_indexes(&key), setting.message));
        }
        capabilities
    }
}

/// Reads one table. Returns `None` after reporting any problems.
fn read_system(
    name: SystemName,
    mut table: Fields<'_>,
    kinds: &dyn SystemKinds,
    problems: &mut Problems<'_>,
) -> Option<SystemConfig> {
    // The kind determines which other keys are valid.
    let kind = kind_of(&name, &mut table, &kinds.names(), problems)?;
    let mut settings = if_valid(problems, |problems| {
        let mut settings = kinds.read_settings(kind.as_str(), &mut table, problems);
        if settings.has_paths() || table.has("start") {
            settings.set_folder(PathBuf::read(&mut table, "relative_to", PathBuf::new(), problems));
        }
        if table.has("values_from") {
            settings.values_from = Some(PathBuf::read(&mut table, "values_from", PathBuf::new(), problems).into());
        }
        table.finish(problems);
        settings
    })?;
    settings.places = problems.places_below(&format!("system.{name}."));
    Some(SystemConfig { name, kind, settings })
}

/// A table's kind, taken from its name or its `kind` key.
fn kind_of(
    name: &SystemName,
    table: &mut Fields<'_>,
    kinds: &[&str],
    problems: &mut Problems<'_>,
) -> Option<SystemName> {
    let implied = kinds.contains(&name.as_str()).then(|| name.clone());
    let accepted = match &implied {
        Some(implied) => {
            format!("\"{implied}\" to match the table's name (rename the table to use another kind)")
        }
        None => one_of(kinds),
    };
    let is_given = table.has("kind");
    if implied.is_none() {
        table.require("kind", &accepted, problems);
    }
    let given = table.parsed("kind", &accepted, problems, |value| {
        let kind = value.get_ref().as_str().filter(|kind| kinds.contains(kind))?;
        SystemName::try_from(kind.to_owned()).ok().filter(|kind| implied.as_ref().is_none_or(|implied| implied == kind))
    });
    if is_given { given.map(|kind| kind.value) } else { implied }
}

/// Runs `read`, and discards its result if it reported a problem.
fn if_valid<'i, T>(problems: &mut Problems<'i>, read: impl FnOnce(&mut Problems<'i>) -> T) -> Option<T> {
    let before = problems.found.len();
    let value = read(problems);
    (problems.found.len() == before).then_some(value)
}

/// The default experiment for a system.
pub fn default_experiment(system: SystemConfig, kinds: &dyn SystemKinds) -> Experiment {
    let by_quorum = kinds.has_followers_by_quorum(system.kind.as_str());
    let default = Experiment { system, ..Experiment::default() };
    if by_quorum { default.with_followers_by_quorum(None) } else { default }
}

/// A kind's default settings, or `None` if the kind has required keys.
pub fn default_settings(kind: &str, kinds: &dyn SystemKinds) -> Option<SystemSettings> {
    let mut problems = Problems::new("", &|_| Err(io::ErrorKind::NotFound.into()));
    let mut empty = Fields::new(DeTable::new(), 0..0, String::new(), Experiment::default().size());
    if_valid(&mut problems, |problems| kinds.read_settings(kind, &mut empty, problems))
}
