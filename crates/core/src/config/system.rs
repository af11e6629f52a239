//! The system under test, as recorded in `experiments.toml` and in manifests.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{env, fmt};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

use super::declaration::Declaration;
use super::reader::{Fields, Problems};
use super::secrets::{self, Masked, Secrets, VariableError};
use super::setting::Setting;
use crate::collections::CollectBTree as _;
use crate::model::{ExperimentName, SystemName};

/// The key under which labctl 0.6 and earlier saved hashes of masked values and variables.
const PUBLISHED_HASHES: &str = "env_fingerprints";

/// The system under test and its settings. The settings are untyped, so that manifests remain readable even if they
/// name a system that this version of labctl does not support.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
pub struct SystemConfig {
    /// The name of its table `[system.NAME]`, or of its kind if it has no table.
    pub name: SystemName,
    /// The kind of system, such as `redis`.
    pub kind: SystemName,
    /// The settings of its kind.
    #[serde(default, skip_serializing_if = "SystemSettings::is_empty")]
    pub settings: SystemSettings,
}

impl fmt::Display for SystemConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.name.fmt(f)?;
        if self.name == self.kind { Ok(()) } else { write!(f, " ({})", self.kind) }
    }
}

impl SystemConfig {
    /// Whether the nodes are labnode, whose code and behaviour labctl knows.
    pub fn is_built_in(&self) -> bool {
        self.kind.as_str() == SystemName::LABNODE
    }

    /// The name used in files and messages: that of the `[system.NAME]` table, or of the kind. labnode has only one name.
    pub fn shown_name(&self) -> &str {
        if self.is_built_in() { SystemName::LABNODE } else { self.name.as_str() }
    }

    /// Whether the user supplies the nodes, whose code may have changed in ways that labctl cannot see.
    pub fn is_users_own(&self) -> bool {
        matches!(self.kind.as_str(), "http" | "adapter")
    }

    /// A one-line description, such as `system mine (redis): image = "redis:7"`. Nested tables are omitted for brevity.
    pub fn in_words(&self) -> String {
        let masked = self.settings.masked();
        let short = masked.settings.iter().filter(|(_, value)| !value.is_object());
        let settings: Vec<String> = short.map(|(key, value)| format!("{key} = {value}")).collect();
        let colon = if settings.is_empty() { "" } else { ": " };
        format!("system {self}{colon}{}", secrets::with_stars(&settings.join(", ")))
    }
}

impl Setting for SystemConfig {
    /// The caller has already resolved the system and passes it as `default`.
    fn read(_: &mut Fields<'_>, _: &'static str, default: Self, _: &mut Problems<'_>) -> Self {
        default
    }
}

/// A system's settings, with defaults filled in. Only the system's implementation interprets them.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SystemSettings {
    #[serde(deserialize_with = "with_fractional_seconds")]
    settings: Map<String, Value>,
    /// The base directory for relative paths. It is machine-specific, so manifests omit it.
    #[serde(skip)]
    folder: PathBuf,
    /// The file and experiment that [`Config::read`](super::Config::read) took the settings from. Manifests
    /// omit them.
    #[serde(skip)]
    pub(super) origin: Option<Box<(PathBuf, ExperimentName)>>,
    /// The source location of each key, such as `experiments.toml:12:8`. Manifests omit it.
    #[serde(skip)]
    pub(super) places: BTreeMap<String, String>,
    /// Whether `{env:NAME}` has a value. Only the user's own configuration file may read the environment.
    #[serde(skip)]
    pub(super) reads_environment: bool,
    /// The configuration file from which a recipe takes its masked values. Manifests omit it.
    #[serde(skip)]
    pub(super) values_from: Option<Box<Path>>,
    /// The values of `order` and `link` that the file or a flag gives explicitly. Manifests omit it.
    #[serde(skip)]
    pub declaration: Declaration,
}

/// Some formatters write `30.0` as `30`, which would make the settings differ from those of the other runs and of the file.
/// Only the times are fractional. The tables other than `start` may have the user's own names.
fn with_fractional_seconds<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Map<String, Value>, D::Error> {
    let mut settings = Map::deserialize(deserializer)?;
    restore_fractions(&mut settings);
    if let Some(Value::Object(start)) = settings.get_mut("start") {
        restore_fractions(start);
    }
    Ok(settings)
}

fn restore_fractions(table: &mut Map<String, Value>) {
    for (key, value) in table {
        if key.ends_with("_s")
            && let Some(seconds) = value.as_f64()
        {
            *value = seconds.into();
        }
    }
}

/// Equality ignores the location of the configuration file.
impl PartialEq for SystemSettings {
    fn eq(&self, other: &Self) -> bool {
        self.settings == other.settings
    }
}

impl SystemSettings {
    /// Converts a system's typed settings.
    ///
    /// # Panics
    /// If `settings` does not serialize to a JSON object.
    #[expect(clippy::panic, reason = "passing any other type is a programming error")]
    pub fn of(settings: &impl Serialize) -> Self {
        match serde_json::to_value(settings) {
            // A run's configuration is also saved as TOML (`recipe.toml`), which has no null.
            Ok(Value::Object(settings)) => {
                let settings = settings.into_iter().filter(|(_, value)| !value.is_null()).collect();
                Self { settings, ..Self::default() }
            }
            other => panic!("the settings of a system must be a JSON object, not {other:?}"),
        }
    }

    /// Converts the settings back to the system's own type.
    ///
    /// # Errors
    /// If the settings do not match `T`.
    pub fn parse<T: DeserializeOwned>(&self) -> serde_json::Result<T> {
        serde_json::from_value(Value::Object(self.settings.clone()))
    }

    /// The base directory for relative paths, normally that of `experiments.toml`. Empty means the current directory.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// The user's configuration file and experiment. `None` for settings that were discovered, built in or saved.
    pub fn origin(&self) -> Option<&(PathBuf, ExperimentName)> {
        self.origin.as_deref()
    }

    /// Whether the settings start programs whose paths are relative to [`Self::folder`].
    pub fn has_paths(&self) -> bool {
        ["start", "session"].iter().any(|key| self.settings.contains_key(*key))
    }

    /// Whether the nodes add the delays themselves, so that no proxy orders their messages.
    pub(super) fn has_own_delays(&self) -> bool {
        self.settings.get("delays").is_some_and(|by| by == "own")
    }

    /// Whether any setting contains a placeholder, which is given with its braces.
    pub(super) fn has_placeholder(&self, placeholder: &str) -> bool {
        // `{{` is a literal brace.
        serde_json::to_string(&self.settings).is_ok_and(|text| text.replace("{{", "").contains(placeholder))
    }

    /// Whether the settings have a request that deletes the nodes' data before the load.
    pub fn has_reset(&self) -> bool {
        self.settings.contains_key("reset")
    }

    /// Whether a local node runs `start.command`, and not the command of a Dockerfile.
    pub fn has_start_command(&self) -> bool {
        self.settings.get("start").is_some_and(|start| !start["command"].is_null())
    }

    /// The settings for a start in the user's own directory, which must not delete the data there.
    pub fn in_place_without_reset(&self) -> Self {
        let mut changed = self.clone();
        changed.settings.remove("reset");
        if let Some(Value::Object(start)) = changed.settings.get_mut("start") {
            start.insert("in_place".to_owned(), true.into());
        }
        changed
    }

    /// Changes the base directory for relative paths.
    pub fn set_folder(&mut self, folder: PathBuf) {
        self.folder = folder;
    }

    /// Records the source file. Its directory is the base for relative paths, including `relative_to`.
    pub(super) fn set_file(&mut self, path: &Path) {
        let folder = path.parent().unwrap_or(Path::new(""));
        self.folder = if self.folder == Path::new("") { folder.to_owned() } else { folder.join(&self.folder) };
        self.values_from = self.values_from.take().map(|file| folder.join(file).into());
        for place in self.places.values_mut() {
            *place = format!("{}:{place}", path.display());
        }
    }

    /// The source location of a key, such as `experiments.toml:12:8`, or `None` if the key was omitted.
    pub fn place(&self, key: &str) -> Option<&str> {
        self.places.get(key).map(String::as_str)
    }

    /// The settings as a manifest records them: with `{env:NAME}` in place of each credential, and a mask in place of each
    /// other value that is not known to be harmless.
    pub fn masked(&self) -> Self {
        let mut masked = self.clone();
        masked.settings.remove(PUBLISHED_HASHES);
        secrets::mask_credentials(&mut masked.settings);
        secrets::mask_unknown(&mut masked.settings);
        masked.reads_environment = false;
        masked
    }

    /// The hash of each value that [`Self::masked`] replaces, and of each variable that is set, by its placeholder. A credential
    /// from the environment is omitted, because it may be renewed for every command. These hashes must not be published.
    pub fn private_hashes(&self) -> BTreeMap<String, String> {
        let mut hashes: BTreeMap<_, _> = self.masked_values().into_iter().map(Masked::into_hash).collect_btree();
        for name in secrets::ordinary_references(&self.settings) {
            if let Ok(value) = self.variable(&name) {
                hashes.insert(format!("{{env:{name}}}"), secrets::hash_without_passwords(&name, &value));
            }
        }
        hashes
    }

    /// The values that are written in the settings, and that [`Self::masked`] replaces.
    fn masked_values(&self) -> Vec<Masked> {
        let mut settings = self.settings.clone();
        let mut values = secrets::mask_credentials(&mut settings);
        values.extend(secrets::mask_unknown(&mut settings));
        values
    }

    /// Takes the values that a recipe masks from the user's own settings. A variable that is set takes precedence.
    pub(super) fn restore_from(&mut self, own: &Self) {
        let mut values = own.masked_values();
        values.retain(|value| value.variable().is_none_or(|name| env::var_os(name).is_none()));
        secrets::restore(&mut self.settings, &values);
    }

    /// The user's configuration file, in which the masked values are written.
    pub fn file_with_values(&self) -> PathBuf {
        let file = self.values_from.as_deref().or(self.origin().map(|(file, _)| file.as_path()));
        file.map_or_else(|| self.folder.join("experiments.toml"), Path::to_owned)
    }

    /// Whether the settings contain a mask, whose value only the user's configuration file has.
    pub fn has_masks(&self) -> bool {
        secrets::first_mask(&self.settings).is_some()
    }

    /// The variables that replace the credentials that are written in the settings.
    pub fn written_variables(&self) -> BTreeSet<String> {
        self.masked_values().iter().filter_map(Masked::variable).map(str::to_owned).collect_btree()
    }

    /// The settings with the value of each `{env:NAME}`.
    ///
    /// # Errors
    /// If a variable is not set, a masked value was not found, or the settings were not loaded by
    /// [`Config::read`](super::Config::read).
    pub fn resolved(&self) -> Result<Self, VariableError> {
        if let Some((setting, mask)) = secrets::first_mask(&self.settings) {
            let file = labctl_text::shown_path(&self.file_with_values());
            return Err(VariableError::Masked { setting, mask, file });
        }
        let mut resolved = self.clone();
        secrets::expand(&mut resolved.settings, |name| self.variable(name))?;
        Ok(resolved)
    }

    /// The settings with a stand-in for each variable that is not set. They locate the nodes' files, but cannot start nodes.
    pub fn with_stand_ins(&self) -> Self {
        let mut settings = self.clone();
        let _ = secrets::expand(&mut settings.settings, |name| Ok(self.variable(name).unwrap_or_else(|_| "1".into())));
        settings
    }

    /// The environment variables that the settings refer to.
    pub fn variables(&self) -> BTreeSet<String> {
        secrets::references(&self.settings)
    }

    fn variable(&self, name: &str) -> Result<String, VariableError> {
        if !self.reads_environment {
            return Err(VariableError::NotAllowed(name.to_owned()));
        }
        env::var(name).map_err(|_| VariableError::NotSet(name.to_owned()))
    }

    /// The values that must not be saved or printed: those that [`Self::masked`] replaces, those from the environment, and
    /// those of the user's project.
    pub fn secrets(&self) -> Secrets {
        let mut found = Secrets::default();
        for value in self.masked_values() {
            value.add_to(&mut found);
        }
        let ordinary = secrets::ordinary_references(&self.settings);
        for name in self.variables() {
            match self.variable(&name) {
                Ok(value) if ordinary.contains(&name) => found.add_private(&name, &value),
                Ok(value) => found.add_credential(&name, &value),
                Err(_) => {}
            }
        }
        if self.has_paths() {
            // A local node may load `.env` itself.
            let working_folder = self.settings.get("start").and_then(|start| start["folder"].as_str());
            for folder in [""].into_iter().chain(working_folder) {
                found.add_env_file(&self.folder.join(folder).join(".env"), &[]);
            }
            found.merge(Secrets::of_projects());
        }
        found
    }

    /// Whether the kind has no settings.
    pub fn is_empty(&self) -> bool {
        self.settings.is_empty()
    }
}
