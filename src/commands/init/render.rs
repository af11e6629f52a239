//! Generates an `experiments.toml` from the user's answers.

use std::fmt::Write as _;

use serde_json::Value;

use super::questions::RequestText;
use crate::commands::cli::DelayUnit;
use crate::config::ExperimentName;
use crate::model::{Followers, Millis};

/// The user's description of a system.
#[derive(Debug)]
pub(super) struct Answers {
    /// The name of both the system and its experiment.
    pub(super) name: ExperimentName,
    pub(super) followers: Followers,
    pub(super) start: Start,
    pub(super) node_environment: NodeEnvironment,
    /// The custom API, or `None` for the lab's API.
    pub(super) paths: Option<InterfaceAnswer>,
    pub(super) quorum: QuorumAnswer,
    pub(super) counts_leader: bool,
    pub(super) delays: DelayAnswer,
    /// The minimum and maximum replication delay.
    pub(super) bounds_ms: (Millis, Millis),
}

/// The environment variables that configure a node at startup.
#[derive(Debug)]
pub(super) struct NodeEnvironment {
    /// The names of the role, follower list and port variables.
    pub(super) variables: [String; 3],
    /// The format of a follower's address. `None` means a URL.
    pub(super) follower: Option<String>,
    /// Custom values for the leader and follower roles.
    pub(super) roles: Option<[String; 2]>,
}

#[derive(Debug)]
pub(super) enum Start {
    /// labctl starts the nodes. At least one of the two methods is set.
    Started { command: Option<Vec<String>>, compose: Option<Compose> },
    /// The addresses of nodes that are already running, leader first.
    Running(Vec<String>),
}

/// Which services of a Compose file are the nodes.
#[derive(Debug)]
pub(super) struct Compose {
    pub(super) file: String,
    pub(super) leader: String,
    pub(super) followers: String,
    pub(super) port: u16,
}

/// The requests and response filters of a custom API.
#[derive(Debug)]
pub(super) struct InterfaceAnswer {
    pub(super) write: RequestText,
    pub(super) status: Vec<u16>,
    pub(super) ok: Option<String>,
    /// The read request and its value filter, or `None` if reads are unsupported.
    pub(super) read: Option<(RequestText, String)>,
    pub(super) dump: DumpAnswer,
}

/// How to retrieve all of a node's data.
#[derive(Debug)]
pub(super) enum DumpAnswer {
    Request(RequestText, String),
    /// Read each key separately.
    Reads,
    Nothing,
}

/// How W is configured: by a variable, by a request to the leader, or with each write.
#[derive(Debug)]
pub(super) enum QuorumAnswer {
    PerStart(String),
    ByRequest(RequestText),
    PerWrite,
}

/// Whether the nodes or labctl's proxies delay replication messages.
#[derive(Debug)]
pub(super) enum DelayAnswer {
    Own { variables: (String, String), unit: DelayUnit },
    Proxies,
}

/// The default names of the role, follower list and port variables.
pub(super) const NODE_VARIABLES: [&str; 3] = ["ROLE", "FOLLOWERS", "PORT"];
/// The `lab` preset already sets these variables, so the generated file omits them.
const LAB_QUORUM: &str = "WRITE_QUORUM";
const LAB_DELAYS: (&str, &str) = ("MIN_DELAY_MS", "MAX_DELAY_MS");

pub(super) fn render(answers: &Answers) -> String {
    let name = answers.name.as_str();
    let mut text = format!(
        r#"# How labctl starts {name}, and how it talks to it. `labctl validate` checks this file, `labctl probe {name}` tries
# it on running nodes, and `labctl run all` measures the system.
schema = 1
default = "{name}"

# Measures {name} at each write quorum.
[experiment.{name}]
system = "{name}"
{quorums}
followers = {followers}

# The replication delay from the leader to a follower.
[experiment.{name}.network]
min_delay_ms = {shortest}
max_delay_ms = {longest}

[experiment.{name}.workload]
writes = 100                         # at each W
{concurrency}
keys = 10

# The system.
[system.{name}]
kind = "http"
"#,
        quorums = commented(&format!("quorums = {}", quorums(answers)), quorums_comment(answers)),
        followers = answers.followers,
        shortest = answers.bounds_ms.0,
        longest = answers.bounds_ms.1,
        concurrency = concurrency(answers.bounds_ms.1),
    );
    head(&mut text, answers);
    start(&mut text, name, answers);
    environment(&mut text, name, answers);
    if let QuorumAnswer::ByRequest(request) = &answers.quorum {
        let _ = write!(
            text,
            "\n# Sets W before the workload starts.\n[system.{name}.set_quorum]\n{}",
            request_keys(request)
        );
    }
    if let Some(paths) = &answers.paths {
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

/// With a maximum delay of at least this much, ten concurrent writes put little load on the CPU.
const LONG_MS: f64 = 500.0;

/// A concurrency suitable for small machines. With short delays, more concurrent writes would saturate the CPU.
fn concurrency(longest: Millis) -> String {
    if longest.get() >= LONG_MS {
        commented("concurrency = 10", "writes in flight")
    } else {
        commented("concurrency = 2", "writes in flight; increase this if the CPU is mostly idle")
    }
}

/// The quorums to run: 1 to the follower count, provided that labctl can set W.
fn quorums(answers: &Answers) -> String {
    if matches!((&answers.start, &answers.quorum), (Start::Running(_), QuorumAnswer::PerStart(_))) {
        return "[1]".to_owned();
    }
    let all: Vec<String> = (1..=answers.followers.get()).map(|quorum| quorum.to_string()).collect();
    format!("[{}]", all.join(", "))
}

/// The comment for the `quorums` key.
fn quorums_comment(answers: &Answers) -> &'static str {
    match (&answers.start, &answers.quorum) {
        (Start::Started { .. }, _) => "values of W; each gets a fresh cluster",
        (Start::Running(_), QuorumAnswer::PerStart(_)) => "the W that the running nodes were started with",
        (Start::Running(_), _) => "values of W; all use the same running nodes",
    }
}

fn head(text: &mut String, answers: &Answers) {
    if answers.paths.is_none() {
        push(text, "preset = \"lab\"", "PUT and GET /kv/{key}, GET /debug/store, and the lab's variables");
    }
    let (quorum, how) = match answers.quorum {
        QuorumAnswer::PerStart(_) => ("quorum = \"per_start\"", "W is set when nodes start"),
        QuorumAnswer::ByRequest(_) => ("quorum = \"by_request\"", "W is set by a request to the leader"),
        QuorumAnswer::PerWrite => ("quorum = \"per_write\"", "W is set with each write"),
    };
    push(text, quorum, how);
    let (counts, comment) = match answers.counts_leader {
        true => ("counts_leader = true", "labctl passes W + 1 to the system"),
        false => ("counts_leader = false", "labctl passes W to the system unchanged"),
    };
    push(text, counts, comment);
    let (delays, who) = match answers.delays {
        DelayAnswer::Own { .. } => ("delays = \"own\"", "the nodes delay replication themselves"),
        DelayAnswer::Proxies => ("delays = \"proxies\"", "labctl's proxies between the nodes delay replication"),
    };
    push(text, delays, who);
}

fn start(text: &mut String, name: &str, answers: &Answers) {
    let comment = match &answers.start {
        Start::Started { .. } => "How nodes start. {followers} expands to the followers' addresses.",
        Start::Running(_) => "Where the nodes run. labctl does not start or stop them.",
    };
    let _ = write!(text, "\n# {comment}\n[system.{name}.start]\n");
    let NodeEnvironment { follower, roles, .. } = &answers.node_environment;
    if let Some(each) = follower {
        let _ = writeln!(text, "follower_list = {{ each = {} }}", quoted(each));
    }
    if let Some([leader, follower]) = roles {
        let _ = writeln!(text, "roles = {{ leader = {}, follower = {} }}", quoted(leader), quoted(follower));
    }
    match &answers.start {
        Start::Started { command, compose } => {
            if let Some(command) = command {
                let words: Vec<String> = command.iter().map(|word| quoted(word)).collect();
                let _ = writeln!(text, "command = [{}]", words.join(", "));
            }
            if let Some(Compose { file, leader, followers, port }) = compose {
                let (file, leader, followers) = (quoted(file), quoted(leader), quoted(followers));
                let _ = writeln!(
                    text,
                    "compose = {{ file = {file}, leader = {leader}, followers = {followers}, port = {port} }}"
                );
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

fn environment(text: &mut String, name: &str, answers: &Answers) {
    if matches!(answers.start, Start::Running(_)) {
        return;
    }
    let is_lab = answers.paths.is_none();
    let mut variables: Vec<(&str, &str)> = Vec::new();
    let custom = answers.node_environment.variables.iter().zip(NODE_VARIABLES).zip(["{role}", "{followers}", "{port}"]);
    let custom = custom.filter(|((variable, default), _)| !is_lab || variable != default);
    variables.extend(custom.map(|((variable, _), value)| (variable.as_str(), value)));
    if let QuorumAnswer::PerStart(variable) = &answers.quorum
        && !(is_lab && variable == LAB_QUORUM)
    {
        variables.push((variable, "{quorum}"));
    }
    if let DelayAnswer::Own { variables: (shortest, longest), unit } = &answers.delays
        && !(is_lab && *unit == DelayUnit::Ms && (shortest.as_str(), longest.as_str()) == LAB_DELAYS)
    {
        let (min, max) = match unit {
            DelayUnit::Ms => ("{min_delay_ms}", "{max_delay_ms}"),
            DelayUnit::S => ("{min_delay_s}", "{max_delay_s}"),
        };
        variables.extend([(shortest.as_str(), min), (longest.as_str(), max)]);
    }
    if variables.is_empty() {
        return;
    }
    let _ = write!(text, "\n# Variables of each node; {{role}} is leader or follower.\n[system.{name}.environment]\n");
    for (variable, value) in variables {
        let _ = writeln!(text, "{} = {}", key(variable), quoted(value));
    }
}

fn mapping(text: &mut String, name: &str, paths: &InterfaceAnswer) {
    let _ = write!(text, "\n# A write, to the leader.\n[system.{name}.write]\n{}", request_keys(&paths.write));
    let statuses: Vec<String> = paths.status.iter().map(ToString::to_string).collect();
    push(text, &format!("status = [{}]", statuses.join(", ")), "other codes mean failed (400 or above) or unknown");
    if let Some(ok) = &paths.ok {
        let _ = writeln!(text, "ok = {}", quoted(ok));
    }
    if let Some((read, value)) = &paths.read {
        let _ = write!(
            text,
            "\n# A read, from any node; 404 or null means that the key is absent.\n[system.{name}.read]\n"
        );
        let _ = writeln!(text, "{}value = {}", request_keys(read), quoted(value));
    }
    if !matches!(paths.dump, DumpAnswer::Nothing) {
        let _ = write!(text, "\n# Retrieves all of a node's data.\n[system.{name}.dump]\n");
    }
    match &paths.dump {
        DumpAnswer::Request(request, entries) => {
            let _ = writeln!(text, "{}entries = {}", request_keys(request), quoted(entries));
        }
        DumpAnswer::Reads => push(text, "by = \"reads\"", "read each key separately"),
        DumpAnswer::Nothing => {}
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
