//! Decides whether two runs are comparable, and describes how they differ.

use std::collections::BTreeMap;

use jiff::Timestamp;
use labctl_text::{count, list};
use serde::Deserialize;
use serde_json::{Value, json};

use super::Manifest;
use super::inputs::{DifferingInput, find_differences};
use crate::config::{BackendChoice, Declaration, Experiment, MAX_SEED};
use crate::input::is_secret_name;
use crate::model::{Distribution, sha256};

/// The number of differing settings that a message names.
const MAX_NAMED_SETTINGS: usize = 3;

/// A message omits longer values.
const MAX_VALUE_BYTES: usize = 40;

/// The seed of a round, given the seed of round 1. The seeds differ so that the rounds show the variation between runs.
pub fn seed_of_round(seed: u64, round: u32) -> u64 {
    let offset = u64::from(round.saturating_sub(1));
    // Wrap around after the largest seed.
    if seed > MAX_SEED - offset { offset } else { seed + offset }
}

/// The inputs that all runs of a lab must share: seed, configuration, backend and node binary. The list of quorums, the
/// expectations, the read analysis settings and the [`Declaration`] are excluded. An omitted `link` equals its default.
/// Masked values belong to the [version of the node](crate::model::NodeVersion).
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Conditions {
    seed: u64,
    config: String,
    backend: String,
    node_sha256: Option<String>,
}

impl Conditions {
    /// The conditions of planned runs.
    pub fn new(experiment: &Experiment, backend: &str, node_sha256: Option<String>) -> Self {
        let defaults = Experiment::default();
        let mut relevant = Experiment {
            quorums: Vec::new(),
            seed: 0,
            backend: BackendChoice::Auto,
            expect: defaults.expect,
            reads: defaults.reads,
            ..experiment.common_config().masked()
        };
        relevant.declare(Declaration::NO_GUARANTEE);
        relevant.network.link = Some(relevant.link_order());
        Self {
            seed: experiment.seed,
            // Serialization cannot fail, because the configuration was parsed from TOML or JSON.
            config: with_one_placeholder(&serde_json::to_string(&relevant).unwrap_or_default()),
            backend: backend.to_owned(),
            node_sha256,
        }
    }

    /// The conditions of a saved run.
    pub fn of(manifest: &Manifest) -> Self {
        Self::new(&manifest.config, &manifest.backend.name, manifest.node_sha256.clone())
    }

    pub(super) fn sha256(&self) -> String {
        sha256(json!([self.seed, self.config, self.backend]).to_string().as_bytes())
    }

    /// The conditions of the newest run or, if no run has a timestamp, the most common conditions.
    pub fn prevailing<'a>(runs: impl IntoIterator<Item = &'a Manifest>) -> Option<Self> {
        let mut ranks: BTreeMap<Self, (Option<Timestamp>, usize)> = BTreeMap::new();
        for run in runs {
            let (newest, count) = ranks.entry(Self::of(run)).or_default();
            *newest = (*newest).max(run.started.as_deref().and_then(|started| started.parse().ok()));
            *count += 1;
        }
        ranks.into_iter().max_by_key(|(_, rank)| *rank).map(|(conditions, _)| conditions)
    }

    /// Like [`Self::difference`], for the settings alone. The backend is ignored.
    pub fn setting_difference(ours: &Experiment, theirs: &Experiment) -> Option<String> {
        let [ours, theirs] = [ours, theirs].map(|side| Self::new(side, "", None));
        if ours == theirs { None } else { Some(ours.difference(&theirs)) }
    }

    /// The difference in `quorums`, if they listed the run's W when it was made and no longer do. A W that was only named on
    /// the command line was never listed.
    pub fn removed_quorum(run: &Manifest, experiment: &Experiment) -> Option<String> {
        let (ours, theirs) = (&run.config.quorums, &experiment.quorums);
        if !ours.contains(&run.quorum) || theirs.contains(&run.quorum) {
            return None;
        }
        Some(format!("quorums = [{}] instead of [{}]", list(ours), list(theirs)))
    }

    /// Whether the conditions are equal apart from the seed, which differs between rounds.
    pub(crate) fn are_of_one_experiment(&self, other: &Self) -> bool {
        Self { seed: other.seed, ..self.clone() } == *other
    }

    pub fn differ_only_in_seed(&self, other: &Self) -> bool {
        self != other && self.are_of_one_experiment(other)
    }

    /// Describes the differences in one line, e.g. `seed 42 instead of 8, workload.writes = 10 instead of 100`.
    pub fn difference(&self, other: &Self) -> String {
        let mut settings = self.setting_differences(other);
        let omitted = settings.split_off(settings.len().min(MAX_NAMED_SETTINGS));
        let mut differences = self.with_other_differences(other, settings);
        if !omitted.is_empty() {
            differences.push(format!("and a difference in {}", count(omitted.len() as u64, "more setting")));
        }
        differences.join(", ")
    }

    /// Describes every difference separately.
    pub fn differences(&self, other: &Self) -> Vec<String> {
        self.with_other_differences(other, self.setting_differences(other))
    }

    fn with_other_differences(&self, other: &Self, settings: Vec<String>) -> Vec<String> {
        let mut differences = Vec::new();
        if self.seed != other.seed {
            differences.push(format!("seed {} instead of {}", self.seed, other.seed));
        }
        differences.extend(settings);
        if self.backend != other.backend {
            differences.push(format!("backend {} instead of {}", self.backend, other.backend));
        } else if self.node_sha256 != other.node_sha256 {
            differences.push("another node binary".to_owned());
        }
        differences
    }

    fn setting_differences(&self, other: &Self) -> Vec<String> {
        let mut sides: [Value; 2] = [self, other].map(|side| serde_json::from_str(&side.config).unwrap_or_default());
        if sides.iter().any(|side| side["network"]["delay"].is_object()) {
            sides.iter_mut().for_each(replace_delay_bounds);
        }
        let [ours, theirs] = sides;
        let mut settings = Vec::new();
        find_differences("", &[&ours, &theirs], are_long_tables, &mut settings);
        settings.iter().map(describe_setting).collect()
    }

    /// The conditions that round 1 had, if these are the conditions of `round`. `expected` resolves a wrapped seed.
    pub(super) fn in_first_round(self, round: u32, expected: &Self) -> Self {
        let is_expected = self.seed == seed_of_round(expected.seed, round);
        Self { seed: if is_expected { expected.seed } else { self.seed.wrapping_sub(u64::from(round - 1)) }, ..self }
    }
}

/// The runs of labctl 0.6 have `{masked:NAME}` for some of the credentials that are now saved as `{env:NAME}`.
fn with_one_placeholder(config: &str) -> String {
    let names = config.split("{masked:").skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
    let mut unified = config.to_owned();
    for name in names.filter(|name| is_secret_name(name)) {
        unified = unified.replace(&format!("{{masked:{name}}}"), &format!("{{env:{name}}}"));
    }
    unified
}

/// Replaces `min_delay_ms` and `max_delay_ms` by the `delay` table that every other distribution has.
fn replace_delay_bounds(config: &mut Value) {
    if let Some(network) = config.get_mut("network").and_then(Value::as_object_mut)
        && let (Some(min), Some(max)) = (network.remove("min_delay_ms"), network.remove("max_delay_ms"))
    {
        network.insert("delay".to_owned(), json!({ "kind": "uniform", "min_ms": min, "max_ms": max }));
    }
}

/// A message gives a short distribution as a whole, and names a table that only one side has.
fn are_long_tables(values: &[&Value]) -> bool {
    values.iter().all(|value| value.is_object()) && values.iter().any(|value| short_value(value).is_none())
}

fn describe_setting(DifferingInput { path, values }: &DifferingInput) -> String {
    // The `system` table of a configuration file has no level for `settings`.
    let key = path.replacen("system.settings", "system", 1);
    match (short_value(&values[0]), short_value(&values[1])) {
        (Some(ours), Some(theirs)) => format!("{key} = {ours} instead of {theirs}"),
        _ => format!("another value of {key}"),
    }
}

fn short_value(value: &Value) -> Option<String> {
    let text = match value {
        Value::Null => return None,
        Value::Object(_) => Distribution::deserialize(value).ok()?.to_string(),
        _ => value.to_string(),
    };
    if text.len() <= MAX_VALUE_BYTES { Some(text) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_settings_that_one_line_omits_are_counted_last() {
        let mut changed = Experiment::default();
        changed.workload.writes = 7.try_into().unwrap();
        changed.workload.keys = 7.try_into().unwrap();
        changed.workload.concurrency = 7.try_into().unwrap();
        changed.network.delay = "uniform(1,7)".parse().unwrap();
        let ours = Conditions::new(&changed, "sim", None);
        let theirs = Conditions::new(&Experiment::default(), "process", None);
        let line = ours.difference(&theirs);
        assert!(line.ends_with(", backend sim instead of process, and a difference in 2 more settings"), "{line}");
        assert_eq!(ours.differences(&theirs).len(), 6);
    }

    #[test]
    fn a_credential_that_an_earlier_release_only_masked_is_no_difference() {
        let [saved, own] = ["{masked:DBPASS}", "4711"].map(|value| {
            let mut experiment = Experiment::default();
            experiment.system.settings =
                crate::config::SystemSettings::of(&json!({ "environment": { "DBPASS": value } }));
            experiment
        });
        assert_eq!(Conditions::setting_difference(&saved, &own), None);
    }

    #[test]
    fn a_difference_in_the_delay_names_both_values() {
        for (ours, theirs, expected) in [
            ("uniform(0,3000)", "uniform(0,1000)", "network.max_delay_ms = 3000 instead of 1000"),
            ("uniform(0.1,1)", "uniform(0,1000)", "network.delay = uniform(0.1,1) instead of uniform(0,1000)"),
            ("uniform(0,1000)", "constant(0.5)", "network.delay = uniform(0,1000) instead of constant(0.5)"),
            ("exponential(2)", "constant(0.5)", "network.delay = exponential(2) instead of constant(0.5)"),
        ] {
            let mut sides = [Experiment::default(), Experiment::default()];
            sides[0].network.delay = ours.parse().unwrap();
            sides[1].network.delay = theirs.parse().unwrap();
            assert_eq!(Conditions::setting_difference(&sides[0], &sides[1]).as_deref(), Some(expected));
        }
    }
}
