//! The nodes' environment variables, with the values of this experiment.

use labctl_core::config::{Experiment, labnode_environment, with_stars};
use labctl_core::data::Manifest;
use labctl_metrics::ExperimentAnalysis;
use labctl_text::list_of_choices;
use serde::Serialize;
use serde_json::Value;

use super::user_text::code;

const ROLE: &str = "The node's role";
const FOLLOWERS: &str = "The nodes to which the leader replicates";
const QUORUM: &str = "The acknowledgements that a write waits for";
const MIN_DELAY: &str = "The shortest replication delay";
const MAX_DELAY: &str = "The longest replication delay";
const REPLICATION_TIMEOUT: &str = "The timeout for one replication message";
const REQUEST_TIMEOUT: &str = "The timeout for one client write";
const SEED: &str = "The seed of the random delays";

const ADDRESSES: &str = "the followers' addresses";

/// labnode's variables that are always listed if they are set.
const LABNODE: [(&str, &str); 10] = [
    ("MIN_DELAY_MS", MIN_DELAY),
    ("MAX_DELAY_MS", MAX_DELAY),
    ("DELAY", "The distribution of the replication delay, in ms"),
    ("ACK_DELAY", "The distribution of the acknowledgement delay, in ms"),
    ("FOLLOWER_DELAYS", "Replication delays of individual followers, in ms"),
    ("FOLLOWER_ACK_DELAYS", "Acknowledgement delays of individual followers, in ms"),
    ("REPLICATION_TIMEOUT_S", REPLICATION_TIMEOUT),
    ("GLOBAL_REQUEST_TIMEOUT_S", REQUEST_TIMEOUT),
    ("REPLICATION_ORDER", "Whether followers keep the last arrival or the highest version"),
    ("REPLICATION_COHERENCE_MS", "How long an ordered link keeps one delay"),
];

/// labnode's variables that are listed only if they differ from the default.
const LABNODE_IF_CHANGED: [(&str, &str); 2] = [
    ("REPLICATION_LINK", "Whether a link delivers messages in order"),
    ("REPLICATION_CATCH_UP", "How a follower receives the writes that it missed"),
];

/// The placeholders of a mapping that describe the experiment, in the order of the table.
const PLACEHOLDERS: [(&str, &str); 11] = [
    ("{role}", ROLE),
    ("{followers}", FOLLOWERS),
    ("{follower_count}", "The number of followers"),
    ("{quorum}", QUORUM),
    ("{min_delay_ms}", "The shortest replication delay, in ms"),
    ("{min_delay_s}", "The shortest replication delay, in seconds"),
    ("{max_delay_ms}", "The longest replication delay, in ms"),
    ("{max_delay_s}", "The longest replication delay, in seconds"),
    ("{replication_timeout_s}", "The timeout for one replication message, in seconds"),
    ("{request_timeout_s}", "The timeout for one client write, in seconds"),
    ("{seed}", SEED),
];

/// Placeholders for a node's identity or address. Their values differ between nodes and runs, and explain nothing.
const PER_NODE: [&str; 7] = ["{host}", "{port}", "{name}", "{index}", "{folder}", "{leader}", "{leader_url}"];

/// The `lab` preset passes these variables to every node, but a node works without reading them.
const OPTIONAL_IN_PRESET: [&str; 3] = ["REPLICATION_TIMEOUT_S", "GLOBAL_REQUEST_TIMEOUT_S", "DELAY_SEED"];

/// A row of the table of variables. The name and the value are already formatted.
#[derive(Serialize)]
pub(super) struct Variable {
    name: String,
    value: String,
    meaning: &'static str,
}

impl Variable {
    fn new(name: &str, value: String, meaning: &'static str) -> Self {
        Self { name: code(name), value, meaning }
    }
}

pub(super) fn of_labnode(analysis: &ExperimentAnalysis, manifest: &Manifest) -> Vec<Variable> {
    let values = labnode_environment(&manifest.config, manifest.quorum);
    let defaults = labnode_environment(&Experiment::default(), manifest.quorum);
    let mut variables = vec![
        Variable::new("ROLE", list_of_choices(["leader", "follower"].map(code)), ROLE),
        Variable::new("FOLLOWERS", ADDRESSES.to_owned(), FOLLOWERS),
        Variable::new("WRITE_QUORUM", quorums(analysis, manifest), QUORUM),
    ];
    let changed = LABNODE_IF_CHANGED.into_iter().filter(|(name, _)| values.get(*name) != defaults.get(*name));
    for (name, meaning) in LABNODE.into_iter().chain(changed) {
        if let Some(value) = values.get(name).filter(|value| !value.is_empty()) {
            variables.push(Variable::new(name, code(value), meaning));
        }
    }
    variables
}

/// The variables in the `environment` table of a user's mapping.
pub(super) fn of_mapping(analysis: &ExperimentAnalysis, manifest: &Manifest, settings: &Value) -> Vec<Variable> {
    let mut variables = Vec::new();
    for (name, template) in settings["environment"].as_object().into_iter().flatten() {
        let Some(template) = template.as_str() else { continue };
        let may_be_unused = settings["preset"] == "lab" && OPTIONAL_IN_PRESET.contains(&name.as_str());
        if may_be_unused || PER_NODE.iter().any(|placeholder| template.contains(placeholder)) {
            continue;
        }
        let position = PLACEHOLDERS.iter().position(|(placeholder, _)| template.contains(placeholder));
        let meaning = position.map_or("A fixed setting", |position| PLACEHOLDERS[position].1);
        let value = match template {
            "{quorum}" => quorums(analysis, manifest),
            "{followers}" => ADDRESSES.to_owned(),
            "{role}" => roles(manifest),
            // A path on the author's disk.
            _ if template.starts_with('/') && position.is_none() => "a path".to_owned(),
            _ => code(&with_stars(&fill(template, &manifest.config))),
        };
        variables.push((position.unwrap_or(usize::MAX), Variable::new(name, value, meaning)));
    }
    variables.sort_by_key(|(position, _)| *position);
    variables.into_iter().map(|(_, variable)| variable).collect()
}

/// The value of the quorum variable in each run.
fn quorums(analysis: &ExperimentAnalysis, manifest: &Manifest) -> String {
    let counts_leader = manifest.capabilities().counts_leader;
    let values = list_of_choices(analysis.runs.iter().map(|run| run.manifest.quorum.as_counted(counts_leader)));
    if counts_leader { format!("{values} (W + 1)") } else { values }
}

fn roles(manifest: &Manifest) -> String {
    let settings: Value = manifest.config.system.settings.parse().unwrap_or_default();
    let names = ["leader", "follower"].map(|role| code(settings["start"]["roles"][role].as_str().unwrap_or(role)));
    list_of_choices(names)
}

/// Replaces the placeholders that have one value in all runs.
fn fill(template: &str, config: &Experiment) -> String {
    let network = &config.network;
    let delay = network.common_delay(config.followers.get());
    let bounds = delay.and_then(|delay| delay.as_uniform_ms().or_else(|| delay.as_constant_ms().map(|ms| (ms, ms))));
    let (min_ms, max_ms) = bounds.unwrap_or_default();
    let values = [
        ("{follower_count}", config.followers.to_string()),
        ("{min_delay_ms}", min_ms.to_string()),
        ("{max_delay_ms}", max_ms.to_string()),
        ("{min_delay_s}", (min_ms / 1_000.0).to_string()),
        ("{max_delay_s}", (max_ms / 1_000.0).to_string()),
        ("{replication_timeout_s}", network.replication_timeout_s.to_string()),
        ("{request_timeout_s}", network.global_request_timeout_s.to_string()),
        ("{seed}", config.seed.to_string()),
    ];
    values.iter().fold(template.to_owned(), |text, (placeholder, value)| text.replace(placeholder, value))
}
