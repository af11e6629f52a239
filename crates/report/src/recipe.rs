//! Generates `recipe.toml`, a configuration file that reproduces a saved run.

use std::collections::{BTreeMap, BTreeSet};

use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Expect, Experiment, FollowersByQuorum, SCHEMA, Successor, SystemConfig, SystemSettings};
use labctl_core::data::Manifest;
use labctl_core::model::{SystemName, Zones};
use serde::Serialize;

use crate::options::Presentation;

pub(crate) const RECIPE: &str = "recipe.toml";

pub(crate) struct Recipe {
    pub(crate) text: String,
    /// The name of the user's file from which the recipe reads masked values.
    pub(crate) values_from: Option<String>,
    /// The environment variables that must be set.
    pub(crate) variables: BTreeSet<String>,
}

/// An experiment that refers to its system by name, whereas a manifest embeds the system's settings.
#[derive(Serialize)]
struct RecipeExperiment<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    system: Option<&'a str>,
    #[serde(flatten)]
    config: Experiment,
}

/// `[system.NAME]`.
#[derive(Serialize)]
struct SystemTable<'a> {
    kind: &'a SystemName,
    #[serde(skip_serializing_if = "Option::is_none")]
    relative_to: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    values_from: Option<String>,
    #[serde(flatten)]
    settings: &'a SystemSettings,
}

/// Serializes the fully resolved experiment, so that only its masked values depend on another configuration.
///
/// A manifest records neither limits nor zones, so these come from `current`, the experiment's present definition. So does
/// the directory of the system's files, because the data may have been moved.
pub(crate) fn recipe(
    manifest: &Manifest,
    current: Option<&Experiment>,
    presentation: &Presentation,
) -> Result<Recipe, toml::ser::Error> {
    #[derive(Serialize)]
    struct File<'a> {
        schema: i64,
        default: &'a str,
        experiment: BTreeMap<&'a str, RecipeExperiment<'a>>,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        system: BTreeMap<&'a str, SystemTable<'a>>,
    }
    let name = manifest.experiment.as_str();
    let system = manifest.config.masked().system;
    let own = &current.unwrap_or(&manifest.config).system.settings;
    let written = own.written_variables();
    let variables = system.settings.variables();
    let needs_file = system.settings.has_masks() || !variables.is_disjoint(&written);
    let values_from = if needs_file { presentation.relative_to_report(&own.file_with_values()) } else { None };
    let variables = if values_from.is_some() { &variables - &written } else { variables };
    let folder = own.folder();
    let relative_to = if system.settings.has_paths() { presentation.relative_to_report(folder) } else { None };
    let relative_to = relative_to.map(|path| path.display().to_string()).filter(|path| !path.is_empty());
    let table = if system == SystemConfig::default() { None } else { Some(&system) };
    let Experiment { followers, followers_by_quorum, .. } = manifest.config;
    let config = Experiment {
        system: SystemConfig::default(),
        followers_by_quorum: FollowersByQuorum::default(),
        ..manifest.config.clone()
    };
    let experiment = RecipeExperiment { system: table.map(|system| system.name.as_str()), config };
    let table = table.map(|system| {
        let values_from = values_from.as_ref().map(|file| file.display().to_string());
        (system.name.as_str(), SystemTable { kind: &system.kind, relative_to, values_from, settings: &system.settings })
    });
    let file = File {
        schema: SCHEMA,
        default: name,
        experiment: [(name, experiment)].into(),
        system: table.into_iter().collect_btree(),
    };
    let mut text = toml::to_string(&file)?;
    if followers_by_quorum.0 {
        // The follower count is derived from each quorum only if the key is omitted.
        text = text.replacen(&format!("\nfollowers = {followers}"), "", 1);
    }
    if manifest.capabilities().ordered_log {
        // The setting has no effect on an ordered log, and would mislead readers.
        text = text.replacen("\norder = \"arrival\"", "", 1);
    }
    if let Some(current) = current {
        text = with_settings(&text, &format!("[experiment.{name}.expect]\n"), &limits(&current.expect));
        if current.followers == manifest.config.common_config().followers {
            text = with_settings(&text, &format!("[experiment.{name}.network]\n"), &zones(&current.network.zones));
        }
    }
    // The configuration key is `fault`, but the manifest's field is `faults`.
    let text = text.trim_end().replace(".faults]]", ".fault]]");
    let values_from = values_from.and_then(|file| Some(file.file_name()?.display().to_string()));
    Ok(Recipe { text, values_from, variables })
}

/// Inserts lines at the start of a table.
fn with_settings(text: &str, header: &str, lines: &str) -> String {
    text.replacen(header, &format!("{header}{lines}"), 1)
}

fn limits(expect: &Expect) -> String {
    let Expect {
        consistent_at: _,
        guarantees: _,
        median_ms,
        p99_ms,
        survive,
        writes_may_pause,
        successor,
        leader_checks,
    } = expect;
    let lines = [
        median_ms.map(|limit| format!("median_ms = {limit}\n")),
        p99_ms.map(|limit| format!("p99_ms = {limit}\n")),
        survive.map(|failures| format!("survive = {failures}\n")),
        if *writes_may_pause { Some("writes_may_pause = true\n".to_owned()) } else { None },
        if *successor == Successor::default() { None } else { Some(format!("successor = \"{successor}\"\n")) },
        leader_checks.map(|result| format!("leader_checks = \"{result}\"\n")),
    ];
    lines.into_iter().flatten().collect()
}

fn zones(zones: &Zones) -> String {
    let mut table = toml::Table::new();
    for name in zones.names() {
        let nodes: Vec<String> = zones.nodes(name).unwrap_or_default().iter().map(ToString::to_string).collect();
        table.insert(name.to_owned(), nodes.into());
    }
    if table.is_empty() { String::new() } else { format!("zones = {}\n", toml::Value::Table(table)) }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use tokio_util::sync::CancellationToken;

    use super::*;
    use labctl_core::config::Config;
    use labctl_core::model::{Capabilities, Quorum, SystemFacts};
    use labctl_run::sim::simulate;
    use labctl_run::systems::KINDS;
    use labctl_run::systems::fake::FAKES;

    fn recipe(manifest: &Manifest) -> Result<String, toml::ser::Error> {
        Ok(super::recipe(manifest, Some(&manifest.config), &Presentation::default())?.text)
    }

    #[test]
    fn every_experiment_round_trips_through_its_recipe() {
        let mut lab = labctl_run::catalog::config().unwrap();
        let limits = r#"[experiment.limits]
            followers = 2
            network.zones = { "us east" = ["leader", "f1"], west = ["f2"] }
            [experiment.limits.expect]
            median_ms = 0.25
            p99_ms = 60
            survive = "zone"
            writes_may_pause = true
            successor = "any"
            leader_checks = "pass"
        "#;
        lab.import(limits, Path::new("test"), &KINDS).unwrap();
        let mut tiny = Experiment::default();
        tiny.workload.writes = 1.try_into().unwrap();
        let quorum = Quorum::try_from(1).unwrap();
        let name = "mine".parse().unwrap();
        let manifest = simulate(&name, &tiny, quorum, &CancellationToken::new()).unwrap().manifest;
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(RECIPE);
        for (lab_name, experiment) in &lab.experiments {
            let manifest = Manifest { config: experiment.clone(), ..manifest.clone() };
            std::fs::write(&path, recipe(&manifest).unwrap()).unwrap();
            let read = Config::read(&path, &KINDS).unwrap();
            assert_eq!((read.default.as_str(), &read.experiments[&name]), ("mine", experiment), "{lab_name}");
        }
        // The recipe for a system with an ordered log omits `order`.
        let capabilities = Capabilities { ordered_log: true, ..Capabilities::LABNODE };
        let system =
            Some(SystemFacts { name: "redis".to_owned(), version: String::new(), capabilities, remarks: Vec::new() });
        let config = lab.experiments[&"redis".parse().unwrap()].clone();
        let text = recipe(&Manifest { config: config.clone(), system, ..manifest.clone() }).unwrap();
        std::fs::write(&path, &text).unwrap();
        assert!(!text.contains("order"), "{text}");
        assert_eq!(Config::read(&path, &KINDS).unwrap().experiments[&name], config);
        let table = "[system.long]\nkind = \"chain\"\nmost_followers = 50\n";
        let text = format!("default = \"mine\"\n[experiment.mine]\nsystem = \"long\"\n{table}");
        std::fs::write(&path, text).unwrap();
        let config = Config::read(&path, &FAKES).unwrap().experiments.remove(&name).unwrap();
        let text = recipe(&Manifest { config: config.clone(), ..manifest.clone() }).unwrap();
        std::fs::write(&path, &text).unwrap();
        assert_eq!(Config::read(&path, &FAKES).unwrap().experiments[&name], config, "{text}");
        assert!(text.contains("[experiment.mine]\nsystem = \"long\"\n"), "{text}");
        assert!(text.contains("[system.long]\nkind = \"chain\"\nmajority = false\n"), "{text}");
    }
}
