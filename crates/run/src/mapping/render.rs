//! Formats a description as a commented `experiments.toml`.

use std::fmt::Write as _;

use serde_json::Value;

use super::description::{
    Api, Compose, DelayUnit, Delays, Description, Dump, FollowerServices, NODE_VARIABLES, NodeEnvironment,
    QuorumSetting, Read, RequestText, Start, Timeouts,
};
use labctl_core::config::{Concurrency, Experiment, Workload};

/// The `lab` preset already sets these variables, so the generated file omits them.
const LAB_QUORUM: &str = "WRITE_QUORUM";
const LAB_DELAYS: (&str, &str) = ("MIN_DELAY_MS", "MAX_DELAY_MS");

/// The text of the `experiments.toml`.
pub fn render(system: &Description) -> String {
    let name = system.name.as_str();
    let mut text = format!(
        r#"# How labctl starts {name}, and how it talks to it. `labctl validate` checks this file, `labctl probe {name}` tries
# it on running nodes, and `labctl run all` measures the system.
schema = 1
default = "{name}"

# To put your name on the report, remove the # before a line below, and edit its text.
[report]
# author = ["Your Name", "Your Group"]
# title = "Lab 4: leaders and followers"

# Measures {name} at each write quorum.
[experiment.{name}]
system = "{name}"
{quorums}
followers = {followers}
{seed}

# The replication delay from the leader to a follower.
[experiment.{name}.network]
min_delay_ms = {shortest}
max_delay_ms = {longest}
{timeouts}
[experiment.{name}.workload]
writes = 100                         # at each W
{concurrency}
{keys}
# The system.
[system.{name}]
kind = "http"
"#,
        quorums = commented(&format!("quorums = {}", quorums(system)), quorums_comment(system)),
        followers = system.followers,
        seed = seed(system),
        shortest = system.bounds_ms.0,
        longest = system.bounds_ms.1,
        timeouts = timeouts(&system.timeouts),
        keys = if system.is_log() { "" } else { "keys = 10\n" },
        concurrency = concurrency(system.concurrency),
    );
    head(&mut text, system);
    start(&mut text, name, system);
    environment(&mut text, name, system);
    if let QuorumSetting::ByRequest(request) = &system.quorum {
        let _ = write!(
            text,
            "\n# Sets W before the workload starts.\n[system.{name}.set_quorum]\n{}",
            request_keys(request)
        );
    }
    if let Some(paths) = &system.paths {
        mapping(&mut text, name, paths);
    }
    text
}

/// A setting followed by an aligned comment.
fn commented(setting: &str, comment: &str) -> String {
    format!("{setting:<36} # {comment}")
}

fn push(text: &mut String, setting: &str, comment: &str) {
    let _ = writeln!(text, "{}", commented(setting, comment));
}

/// The `seed` line, which says what the seed determines for these nodes. It is only a comment if the seed cannot affect them.
fn seed(system: &Description) -> String {
    let receives_seed = system.paths.is_none() && matches!(system.start, Start::Started { .. });
    let comment = match system.delays {
        Delays::Proxies => "choose your own; it determines the delays of labctl's proxies",
        _ if receives_seed => "determines the delays only if your leader draws them from DELAY_SEED",
        _ => return "# There is no need for a `seed`: your nodes draw their own delays.".to_owned(),
    };
    commented(&format!("seed = {}", Experiment::default().seed), comment)
}

fn concurrency(concurrency: Concurrency) -> String {
    let is_reduced = concurrency < Workload::default().concurrency;
    let advice = if is_reduced { "; increase this if the CPU is mostly idle" } else { "" };
    commented(&format!("concurrency = {concurrency}"), &format!("writes in flight{advice}"))
}

/// A line for each timeout that reaches the nodes, or that differs from the default.
fn timeouts(timeouts: &Timeouts) -> String {
    let mut text = String::new();
    let defaults = Timeouts::default();
    if timeouts.replication_variable.is_some() || timeouts.replication != defaults.replication {
        push(&mut text, &format!("replication_timeout_s = {}", timeouts.replication), "for one replication message");
    }
    if timeouts.request_variable.is_some() || timeouts.request != defaults.request {
        push(&mut text, &format!("global_request_timeout_s = {}", timeouts.request), "for one write");
    }
    text
}

/// The quorums to run: 0 or 1 to the follower count, provided that labctl can set W.
fn quorums(system: &Description) -> String {
    if matches!((&system.start, &system.quorum), (Start::Running(_), QuorumSetting::PerStart(_))) {
        return "[1]".to_owned();
    }
    let lowest = if system.accepts_zero { 0 } else { 1 };
    let all: Vec<String> = (lowest..=system.followers.get()).map(|quorum| quorum.to_string()).collect();
    format!("[{}]", all.join(", "))
}

/// The comment for the `quorums` key.
fn quorums_comment(system: &Description) -> &'static str {
    match (&system.start, &system.quorum) {
        (Start::Started { .. }, _) => "values of W; each gets a fresh cluster",
        (Start::Running(_), QuorumSetting::PerStart(_)) => "the W that the running nodes were started with",
        (Start::Running(_), _) => "values of W; all use the same running nodes",
    }
}

fn head(text: &mut String, system: &Description) {
    if system.paths.is_none() {
        push(text, "preset = \"lab\"", "PUT and GET /kv/{key}, GET /debug/store, and the lab's variables");
    }
    if system.is_log() {
        push(text, "state = \"log\"", "the nodes keep a list of messages");
    }
    let (quorum, how) = match system.quorum {
        QuorumSetting::PerStart(_) => ("quorum = \"per_start\"", "W is set when nodes start"),
        QuorumSetting::ByRequest(_) => ("quorum = \"by_request\"", "W is set by a request to the leader"),
        QuorumSetting::PerWrite => ("quorum = \"per_write\"", "W is set with each write"),
    };
    push(text, quorum, how);
    let (counts, comment) = match system.counts_leader {
        true => ("counts_leader = true", "labctl passes W + 1 to the system"),
        false => ("counts_leader = false", "labctl passes W to the system unchanged"),
    };
    push(text, counts, comment);
    let (delays, who) = match system.delays {
        Delays::Own { .. } => ("delays = \"own\"", "the nodes delay replication themselves"),
        Delays::Fixed => ("delays = \"own\"", "labctl cannot set the delays; the network above must describe them"),
        Delays::Proxies => ("delays = \"proxies\"", "labctl's proxies between the nodes delay replication"),
    };
    push(text, delays, who);
}

fn start(text: &mut String, name: &str, system: &Description) {
    let comment = match &system.start {
        Start::Started { .. } if system.node_environment.is_none() => "Which services are the nodes.",
        Start::Started { .. } => "How nodes start. {followers} expands to the followers' addresses.",
        Start::Running(_) => "Where the nodes run. labctl does not start or stop them.",
    };
    let _ = write!(text, "\n# {comment}\n[system.{name}.start]\n");
    if let Some(NodeEnvironment { follower: Some(each), .. }) = &system.node_environment {
        let _ = writeln!(text, "follower_list = {{ each = {} }}", quoted(each));
    }
    if let Some(NodeEnvironment { roles: Some([leader, follower]), .. }) = &system.node_environment {
        let _ = writeln!(text, "roles = {{ leader = {}, follower = {} }}", quoted(leader), quoted(follower));
    }
    match &system.start {
        Start::Started { command, compose } => {
            if let Some(command) = command {
                let words: Vec<String> = command.iter().map(|word| quoted(word)).collect();
                let _ = writeln!(text, "command = [{}]", words.join(", "));
            }
            if let Some(compose) = compose {
                let _ = writeln!(text, "compose = {{ {} }}", compose_keys(compose));
            }
        }
        Start::Running(urls) => {
            let (leader, followers) =
                urls.split_first().map_or(("", &[][..]), |(leader, rest)| (leader.as_str(), rest));
            let followers: Vec<String> = followers.iter().map(|url| quoted(url)).collect();
            let _ = writeln!(text, "urls = {{ leader = {}, followers = [{}] }}", quoted(leader), followers.join(", "));
        }
    }
}

fn compose_keys(Compose { file, leader, followers, port, follower_ports }: &Compose) -> String {
    let followers = match followers {
        FollowerServices::Pattern(pattern) => quoted(pattern),
        FollowerServices::Names(names) => inline(&names.as_slice().into()),
    };
    let ports = match follower_ports.as_slice() {
        [] => format!("port = {port}"),
        ports => format!("leader_port = {port}, port = {ports:?}"),
    };
    format!("file = {}, leader = {}, followers = {followers}, {ports}, isolate = true", quoted(file), quoted(leader))
}

fn environment(text: &mut String, name: &str, system: &Description) {
    if matches!(system.start, Start::Running(_)) {
        return;
    }
    let is_lab = system.paths.is_none();
    let mut variables: Vec<(&str, &str)> = Vec::new();
    let custom = system.node_environment.iter().flat_map(|node| &node.variables);
    let custom = custom.zip(NODE_VARIABLES).zip(["{role}", "{followers}", "{port}"]);
    let custom = custom.filter(|((variable, default), _)| !is_lab || variable != default);
    variables.extend(custom.map(|((variable, _), value)| (variable.as_str(), value)));
    if let QuorumSetting::PerStart(variable) = &system.quorum
        && !(is_lab && variable == LAB_QUORUM)
    {
        variables.push((variable, "{quorum}"));
    }
    if let Delays::Own { variables: (shortest, longest), unit } = &system.delays
        && !(is_lab && *unit == DelayUnit::Ms && (shortest.as_str(), longest.as_str()) == LAB_DELAYS)
    {
        let (min, max) = match unit {
            DelayUnit::Ms => ("{min_delay_ms}", "{max_delay_ms}"),
            DelayUnit::S => ("{min_delay_s}", "{max_delay_s}"),
        };
        variables.extend([(shortest.as_str(), min), (longest.as_str(), max)]);
    }
    variables.extend(system.timeouts.replication_variable.as_deref().map(|name| (name, "{replication_timeout_s}")));
    variables.extend(system.timeouts.request_variable.as_deref().map(|name| (name, "{request_timeout_s}")));
    variables.extend(system.variables.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    if variables.is_empty() {
        return;
    }
    let comment = match system.node_environment {
        Some(_) => "Variables of each node; {role} is leader or follower.",
        None => "Variables that replace those in the Compose file.",
    };
    let _ = write!(text, "\n# {comment}\n[system.{name}.environment]\n");
    for (variable, value) in variables {
        let _ = writeln!(text, "{} = {}", key(variable), quoted(value));
    }
}

fn mapping(text: &mut String, name: &str, paths: &Api) {
    let _ = write!(text, "\n# A write, to the leader.\n[system.{name}.write]\n{}", request_keys(&paths.write));
    let statuses: Vec<String> = paths.status.iter().map(ToString::to_string).collect();
    push(text, &format!("status = [{}]", statuses.join(", ")), "other codes mean failed (400 or above) or unknown");
    if let Some(ok) = &paths.ok {
        let _ = writeln!(text, "ok = {}", quoted(ok));
    }
    if let Some(Read { request, value, absent }) = &paths.read {
        let _ = write!(
            text,
            "\n# A read, from any node; 404 or null means that the key is absent.\n[system.{name}.read]\n"
        );
        let _ = writeln!(text, "{}value = {}", request_keys(request), quoted(value));
        if let Some(status) = absent {
            let _ = writeln!(text, "absent = [404, {status}]");
        }
    }
    if !matches!(paths.dump, Dump::Nothing) {
        let _ = write!(text, "\n# Retrieves all of a node's data.\n[system.{name}.dump]\n");
    }
    match &paths.dump {
        Dump::Request(request, entries) => {
            let _ = writeln!(text, "{}entries = {}", request_keys(request), quoted(entries));
        }
        Dump::OfFollowers(request, entries) => {
            let _ = writeln!(text, "{}entries = {}", request_keys(request), quoted(entries));
            push(text, "of = \"followers\"", "the leader is read key by key");
        }
        Dump::PerRole { leader, followers, entries } => {
            let _ = writeln!(text, "{}leader_request = {}", request_keys(followers), quoted(&leader.line));
            let _ = writeln!(text, "entries = {}", quoted(entries));
        }
        Dump::Reads => push(text, "by = \"reads\"", "read each key separately"),
        Dump::Nothing => {}
    }
}

fn request_keys(request: &RequestText) -> String {
    let json = request.json.as_ref().map(|json| format!("json = {}\n", inline(json))).unwrap_or_default();
    format!("request = {}\n{json}", quoted(&request.line))
}

/// Formats a TOML string.
fn quoted(text: &str) -> String {
    // A literal string keeps the quotes in a filter readable.
    match text.contains('"') && !text.contains('\'') && !text.contains(char::is_control) {
        true => format!("'{text}'"),
        false => toml::Value::String(text.to_owned()).to_string(),
    }
}

/// Formats a TOML key, quoting it if necessary.
fn key(text: &str) -> String {
    let is_bare = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    if is_bare { text.to_owned() } else { toml::Value::String(text.to_owned()).to_string() }
}

/// Formats JSON as an inline TOML value.
fn inline(json: &Value) -> String {
    match json {
        Value::Object(fields) => {
            let fields: Vec<String> =
                fields.iter().map(|(name, value)| format!("{} = {}", key(name), inline(value))).collect();
            format!("{{ {} }}", fields.join(", "))
        }
        Value::Array(items) => format!("[{}]", items.iter().map(inline).collect::<Vec<_>>().join(", ")),
        Value::String(text) => quoted(text),
        Value::Null | Value::Bool(_) | Value::Number(_) => json.to_string(),
    }
}
