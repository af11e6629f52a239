//! Generates docs/settings.md. The keys and their accepted values come from the parser's own error messages, so a key
//! cannot be added without being documented.

use labctl_core::config::{
    Clients, Cover, Expect, Experiment, FollowerNetwork, Marking, Network, Reads, SwarmSettings, Workload, parse,
};
use labctl_core::model::{FAMILIES, Parameters};
use labctl_run::systems::KINDS;
use serde::Serialize;
use serde_json::Value;

use crate::generated::{assert_current, header, row};

/// A key, its description, and the source text of its default, as returned by `help()`.
type Help = (&'static str, String, &'static str);

/// Keys of an experiment that are documented in separate sections.
const SUBTABLES: [&str; 7] = ["network", "clients", "workload", "expect", "fault", "reads", "follower"];

/// Defaults that depend on other settings, or that the declaration does not show.
const DERIVED_DEFAULTS: &[(&str, &str)] = &[
    ("system", "`\"labnode\"`"),
    ("quorums", "1 to `followers`, up to 5; `[1,2,3]` for etcd"),
    ("followers", "`5`; 2W for etcd"),
    ("delay", "uniform from `min_delay_ms` to `max_delay_ms`"),
    (
        "link",
        "`\"independent\"` for labnode, and for nodes that inject their own delays and have no ordered log; otherwise `\"ordered\"`",
    ),
    ("coherence_ms", "a tenth of the delay's p99, at least 1"),
    ("zones", "none"),
    ("concurrency", "`10`; `1000` if `pacing` is `open`"),
    ("value_bytes", "`0`"),
    ("zipf_exponent", "`0.99`"),
    ("arrivals", "`\"poisson\"`"),
    ("probe_ms", "a fiftieth of the longest delay, at least 1"),
];

/// Faults have a hand-written reader, and their accepted values depend on the experiment.
const FAULT_KEYS: [[&str; 4]; 7] = [
    [
        "at",
        "When the fault starts",
        "a write number from 0, or a time up to an hour such as \"3.5s\" or \"250ms\"",
        "required",
    ],
    ["until", "When the node restarts, resumes or reconnects", "like `at`, but later", "never"],
    ["node", "The target node", "\"leader\", or a follower such as \"f1\"", "required, unless `zone` is set"],
    ["zone", "Targets a whole zone instead of one node", "a name from `network.zones`", "none"],
    ["kind", "The [kind of fault](faults.md)", "", "required"],
    ["from", "For `partition`: cut off only the leader, or the clients too", "", "`\"leader\"`"],
    ["delay_ms", "For `slow`: the delay added to the leader's messages", "", "required for `slow`"],
];

/// The error messages for a file in which `key` has this value.
fn errors(table: &str, key: &str, value: &str) -> Vec<String> {
    let table = table.replace("NAME", "a").replace("fN", "f1");
    let input = format!("default = 'b'\n[experiment.b]\n[{table}]\n{key} = {value}\n");
    match parse(&input, &|_| Err(std::io::ErrorKind::NotFound.into()), &KINDS) {
        Ok(_) => Vec::new(),
        Err(problems) => problems.iter().map(|problem| problem.message.clone()).collect(),
    }
}

/// Sets `key` to a value that no setting accepts, and returns the part of the error message after `marker`.
fn error_after(table: &str, key: &str, marker: &str) -> String {
    let problems = errors(table, key, "-0.5");
    let found = problems.iter().find_map(|problem| problem.split_once(marker));
    found.unwrap_or_else(|| panic!("no `{marker}` in {problems:?}")).1.to_owned()
}

fn keys(table: &str) -> Vec<String> {
    error_after(table, "no-such-setting", "valid keys are ").split(", ").map(str::to_owned).collect()
}

fn accepted(table: &str, key: &str) -> String {
    let mut accepted = error_after(table, key, &format!("{key} must be "));
    if errors(table, key, "0").iter().any(|error| error.ends_with("must be above 0")) {
        accepted = accepted.replace("from 0 to", "above 0 and up to");
    }
    if accepted.starts_with("a table such as { kind") {
        return "a [distribution](#delay-distributions)".to_owned();
    }
    accepted.trim_end_matches(", not -0.5").replace("experiment.a", "experiment.NAME")
}

/// A key's default in TOML syntax. Manifests omit some defaults, which are then converted from their source text.
fn default(key: &str, serialized: &Value, source: &str) -> String {
    if let Some((_, derived)) = DERIVED_DEFAULTS.iter().find(|(other, _)| *other == key) {
        return (*derived).to_owned();
    }
    if let Some(value) = serialized.get(key) {
        return format!("`{value}`");
    }
    match source.trim_end_matches(".to_owned()") {
        "None" | "BTreeMap::new()" => "none".to_owned(),
        "Vec::new()" => "`[]`".to_owned(),
        "Millis::ZERO" => "`0`".to_owned(),
        call if call.contains('(') => panic!("add the default of `{key}` to DERIVED_DEFAULTS"),
        constant => match constant.split_once("::") {
            Some((_, variant)) => format!("`\"{}\"`", variant.to_lowercase()),
            None => format!("`{constant}`"),
        },
    }
}

fn heading(table: &str) -> String {
    format!("\n## `[{table}]`\n{}", header(["Key", "Description", "Accepted values", "Default"]))
}

fn section(table: &str, help: &[Help], defaults: impl Serialize) -> String {
    let defaults = serde_json::to_value(defaults).unwrap();
    let mut text = heading(table);
    for key in keys(table).iter().filter(|key| !SUBTABLES.contains(&key.as_str())) {
        let entry = help.iter().find(|(other, ..)| other == key);
        let (_, description, source) = entry.unwrap_or_else(|| panic!("`{key}` has no description"));
        let default = if table.ends_with("fN") && *source == "None" {
            "inherited".to_owned()
        } else {
            default(key, &defaults, source)
        };
        text += &row([&format!("`{key}`"), description.trim().trim_end_matches('.'), &accepted(table, key), &default]);
    }
    text
}

fn fault_section() -> String {
    let table = "[experiment.NAME.fault]";
    assert_eq!(keys(table), FAULT_KEYS.map(|[key, ..]| key));
    let rows = FAULT_KEYS.map(|[key, description, values, default]| {
        let values = if values.is_empty() { accepted(table, key) } else { values.to_owned() };
        row([&format!("`{key}`"), description, &values, default])
    });
    heading(table) + &rows.concat()
}

fn distribution_section() -> String {
    let mut text = "\n## Delay distributions\n".to_owned() + &header(["`kind`", "Required keys"]);
    for family in FAMILIES {
        let parameters = match &family.parameters {
            Parameters::Numbers { numbers, .. } => {
                let numbers = numbers.iter().map(|number| format!("`{}`: {}", number.key, number.accepted()));
                numbers.collect::<Vec<_>>().join("; ")
            }
            Parameters::Quantiles(_) => {
                "`file`: a file of measured delays; or `quantiles_ms`: a list of delays".to_owned()
            }
            Parameters::Parts(_) => "`parts`: a list of distributions, each with a relative `weight`".to_owned(),
        };
        text += &row([&format!("`\"{}\"`", family.name), &parameters]);
    }
    text
}

#[test]
fn the_settings_reference_is_current() {
    let mut network = Network::help();
    network.push(("min_delay_ms", "Minimum of the uniformly distributed replication delay".to_owned(), ""));
    network.push(("max_delay_ms", "Maximum of the uniformly distributed replication delay".to_owned(), ""));
    let sections = [
        section("experiment.NAME", &Experiment::help(), Experiment::default()),
        section("experiment.NAME.network", &network, Network::default()),
        section("experiment.NAME.network.follower.fN", &FollowerNetwork::help(), FollowerNetwork::default()),
        section("experiment.NAME.workload", &Workload::help(), Workload::default()),
        section("experiment.NAME.clients", &Clients::help(), Clients::default()),
        section("experiment.NAME.reads", &Reads::help(), Reads::default()),
        section("experiment.NAME.expect", &Expect::help(), Expect::default()),
        fault_section(),
        section("report", &Cover::help(), ()),
        section("conformance", &Marking::help(), ()),
        section("swarm", &SwarmSettings::help(), ()),
        distribution_section(),
    ];
    assert_current("docs/settings.md", "UPDATE_SETTINGS", &sections.concat());
}
