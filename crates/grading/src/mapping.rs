//! Reads a student's mapping: the `[system.NAME]` table that describes how to start a submission and which requests it serves.

use std::path::Path;

use anyhow::bail;
use labctl_core::config::{Config, ConfigError, SystemConfig};
use labctl_core::input::{MIB, read_text};
use labctl_run::systems::KINDS;
use serde_json::Value;

pub(crate) struct Mapping {
    pub(crate) system: SystemConfig,
    /// The settings of the file that the assignment overrides.
    pub(crate) notes: Vec<String>,
}

impl Mapping {
    /// Reads the `[system.NAME]` table of a file, and discards everything else. The settings that are rules of the
    /// assignment, rather than part of the node's interface, cannot be more lenient than those of `assignment`.
    pub(crate) fn read(file: &Path, assignment: &SystemConfig) -> anyhow::Result<Self> {
        let mut document: toml::Table = toml::from_str(&read_text(file, MIB)?)?;
        document.retain(|key, _| key == "system");
        let submitted = parse(&document, file)?;
        let mut notes = Vec::new();
        // Discovery accepts either way of counting for a log, and so does a class that prescribes no mapping.
        let may_count_leader = counts_leader(assignment) || is_append_log(&submitted) && !assignment.is_users_own();
        if counts_leader(&submitted) && !may_count_leader {
            set(&mut document, "counts_leader", &false.into());
            notes.push("the mapping's counts_leader = true is ignored, because W counts only followers".to_owned());
        }
        if uses_proxies(&submitted) && !uses_proxies(assignment) {
            set(&mut document, "delays", &"own".into());
            notes.push(
                "the mapping's delays = \"proxies\" is ignored, because the leader must add the delay".to_owned(),
            );
        }
        Ok(Self { system: parse(&document, file)?, notes })
    }
}

/// Unlike `Config::read`, `Config::from_bytes` does not let the settings read the teacher's environment.
fn parse(document: &toml::Table, file: &Path) -> anyhow::Result<SystemConfig> {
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

/// Sets a key in the document's `[system.NAME]` table.
fn set(document: &mut toml::Table, key: &str, value: &toml::Value) {
    let systems = document.get_mut("system").and_then(toml::Value::as_table_mut).into_iter().flatten();
    for system in systems.filter_map(|(_, system)| system.as_table_mut()) {
        system.insert(key.to_owned(), value.clone());
    }
}

pub(crate) fn counts_leader(system: &SystemConfig) -> bool {
    setting(system, "/counts_leader") == true
}

/// Whether the system's state is a list of messages instead of keys.
pub(crate) fn is_append_log(system: &SystemConfig) -> bool {
    system.kind.as_str() == "http" && setting(system, "/state") == "log"
}

fn uses_proxies(system: &SystemConfig) -> bool {
    setting(system, "/delays") == "proxies"
}

/// Looks up a setting by JSON pointer, such as `/start/folder`. Returns null if it is not set.
pub(crate) fn setting(system: &SystemConfig, pointer: &str) -> Value {
    system.settings.parse::<Value>().ok().and_then(|settings| settings.pointer(pointer).cloned()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(settings: &str, assignment: &SystemConfig) -> Mapping {
        let file = tempfile::NamedTempFile::new().unwrap();
        let table = "[system.mine]\nkind = 'http'\npreset = 'lab'\nstart.command = ['node']";
        std::fs::write(&file, format!("{table}\n{settings}")).unwrap();
        Mapping::read(file.path(), assignment).unwrap()
    }

    #[test]
    fn the_assignment_decides_what_w_counts_and_who_adds_the_delay() {
        let strict = read("", &SystemConfig::default());
        assert_eq!(strict.notes, [""; 0]);
        let overridden = read("counts_leader = true\ndelays = 'proxies'", &strict.system);
        assert_eq!((overridden.system, overridden.notes.len()), (strict.system, 2));

        let rules = serde_json::json!({ "counts_leader": true, "delays": "proxies" });
        let lenient = SystemConfig { settings: labctl_core::config::SystemSettings::of(&rules), ..Default::default() };
        let allowed = read("counts_leader = true\ndelays = 'proxies'", &lenient);
        assert!(counts_leader(&allowed.system) && uses_proxies(&allowed.system) && allowed.notes.is_empty());
    }
}
