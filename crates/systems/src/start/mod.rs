//! `[system.NAME.start]`: how to start the nodes of a user-supplied system.

mod checks;
mod compose;
mod dockerfile;
mod nodes;
mod placeholders;
mod template;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use toml::de::{DeTable, DeValue};

pub(crate) use self::checks::Replication;
use self::compose::ComposeStart;
use self::dockerfile::LocalProgram;
use self::placeholders::{ALL, FollowerList, IDENTITY_PLACEHOLDERS, Roles};
pub(crate) use self::template::{Template, read_text};
use labctl_core::config::{Fields, Problems, Setting, Timeout, is_default, settings};
use labctl_core::input::{self, MIB};
use labctl_core::model::{Accepted, Endpoints, accepts};

settings! {
    /// How nodes are started and given each other's addresses.
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub(crate) struct StartSettings {
        /// The command that runs one node as a local process.
        #[serde(default, skip_serializing_if = "is_default")]
        command: Vec<Template> = Vec::new(), read_by read_command;
        /// A Dockerfile from which to derive the command, relative to experiments.toml.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        dockerfile: Option<PathBuf> = None;
        /// The command's working directory, relative to experiments.toml.
        #[serde(default, skip_serializing_if = "is_default")]
        folder: PathBuf = PathBuf::new();
        /// Whether local nodes share the user's directory, instead of each running in a copy.
        #[serde(default, skip_serializing_if = "is_default")]
        in_place: bool = false;
        /// A Compose file whose services are the nodes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        compose: Option<ComposeStart> = None, read_by compose::read_compose;
        /// The addresses of nodes that are already running.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        urls: Option<RunningNodes> = None, read_by read_running_nodes;
        /// The format of `{followers}`.
        #[serde(default, skip_serializing_if = "is_default")]
        follower_list: FollowerList = FollowerList::default();
        /// The values of `{role}`.
        #[serde(default, skip_serializing_if = "is_default")]
        roles: Roles = Roles::default();
        /// How long a node may take to become ready.
        start_limit_s: Timeout = START_LIMIT;
    }
}

const START_LIMIT: Timeout = Timeout::constant(30.0);
/// Replaces the default limit for containers, which start slowly on a busy laptop. The default itself cannot change, because
/// saved runs include it in the checksum of their configuration.
const CONTAINER_START_LIMIT: Timeout = Timeout::constant(120.0);

/// The start methods, for error messages.
const START_METHODS: &str = "command (starts one node), dockerfile (defines that command), compose (a Compose file \
 whose services are the nodes), or urls (for nodes that are already running)";

/// The keys that make labctl start the nodes.
const START_KEYS: [&str; 3] = ["command", "dockerfile", "compose"];

impl StartSettings {
    /// Whether any start method is configured.
    pub(crate) fn is_given(&self) -> bool {
        self.runs_processes() || self.compose.is_some() || self.urls.is_some()
    }

    pub(crate) fn start_limit(&self) -> Duration {
        let is_extended = self.compose.is_some() && self.start_limit_s == START_LIMIT;
        if is_extended { CONTAINER_START_LIMIT } else { self.start_limit_s }.duration()
    }

    pub(crate) fn isolates_project(&self) -> bool {
        self.compose.as_ref().is_some_and(|compose| compose.isolate)
    }

    /// Whether nodes can run as local processes.
    fn runs_processes(&self) -> bool {
        !self.command.is_empty() || self.dockerfile.is_some()
    }

    /// The directory of which each local node gets a copy. `base` is the directory of experiments.toml.
    fn copied_folder(&self, base: &Path) -> Option<PathBuf> {
        if self.in_place || !self.runs_processes() {
            return None;
        }
        Some(base.join(self.used_dockerfile().and_then(Path::parent).unwrap_or(Path::new(""))))
    }

    /// A command takes precedence over the Dockerfile.
    fn used_dockerfile(&self) -> Option<&Path> {
        if self.command.is_empty() { self.dockerfile.as_deref() } else { None }
    }

    /// The program of `command`, or else that of the Dockerfile. `base` is the directory of experiments.toml.
    fn local_program(&self, base: &Path) -> Result<LocalProgram, String> {
        let Some(file) = self.used_dockerfile() else {
            let Self { command, folder, .. } = self.clone();
            return Ok(LocalProgram { command, folder, ..LocalProgram::default() });
        };
        let refuse = |why: String| format!("{}: {why}", file.display());
        let text = input::read_text(&base.join(file), MIB).map_err(|error| refuse(error.to_string()))?;
        let context = file.parent().unwrap_or(Path::new(""));
        let program = LocalProgram::of_dockerfile(&text, &base.join(context)).map_err(refuse)?;
        Ok(LocalProgram { folder: context.join(&program.folder), ..program })
    }

    /// Reads the table, reporting an error if it is absent.
    pub(crate) fn required(fields: &mut Fields<'_>, key: &'static str, _: Self, problems: &mut Problems<'_>) -> Self {
        fields.require(key, &format!("a table that has {START_METHODS}"), problems);
        Self::optional(fields, key, Self::default(), problems)
    }

    /// Reads the table if it is present.
    pub(crate) fn optional(
        fields: &mut Fields<'_>,
        key: &'static str,
        default: Self,
        problems: &mut Problems<'_>,
    ) -> Self {
        let path = format!("{}{key}", fields.path);
        if let Some(value) = fields.table.get(key)
            && let Some(table) = value.get_ref().as_table()
        {
            check_keys(table, &path, &value.span(), problems);
        }
        Self::read(fields, key, default, problems)
    }
}

/// Reports missing and conflicting keys.
fn check_keys(table: &DeTable<'_>, path: &str, span: &Range<usize>, problems: &mut Problems<'_>) {
    let has = |key: &str| table.contains_key(key);
    if !START_KEYS.iter().chain(&["urls"]).any(|key| has(key)) {
        problems.add(span.clone(), format!("{path} must have {START_METHODS}"));
    }
    let start_key = START_KEYS.into_iter().find(|key| has(key));
    if let (Some((urls, _)), Some(other)) = (table.get_key_value("urls"), start_key) {
        let message = format!("{path}.urls is for nodes that are already running; remove either urls or {other}");
        problems.add(urls.span(), message);
    }
    if let Some((folder, _)) = table.get_key_value("folder").filter(|_| !has("command")) {
        problems.add(
            folder.span(),
            format!("{path}.folder sets the working directory of `command`, but `command` is not set"),
        );
    }
    if let Some((in_place, _)) = table.get_key_value("in_place").filter(|_| !has("command") && !has("dockerfile")) {
        let message = format!("{path}.in_place applies to local nodes, but neither `command` nor `dockerfile` is set");
        problems.add(in_place.span(), message);
    }
}

/// `[system.NAME.environment]`: templates for the nodes' environment variables.
pub(crate) type Environment = BTreeMap<String, Template>;

pub(crate) fn read_environment(
    fields: &mut Fields<'_>,
    key: &'static str,
    default: Environment,
    problems: &mut Problems<'_>,
) -> Environment {
    let table = fields.table(key, problems);
    let mut variables = default;
    for (name, value) in table.table {
        let (path, name_span) = (format!("{}{}", table.path, name.get_ref()), name.span());
        let name = name.into_inner().into_owned();
        if name.is_empty() || name.contains(['=', '\0']) {
            problems.add(name_span, format!("{name:?} is not a valid variable name: it is empty or contains ="));
        } else if let Some(template) = Template::read(&value, &path, &ALL, problems) {
            variables.insert(name, template);
        }
    }
    variables
}

/// Reads a program and its arguments.
fn read_command(
    fields: &mut Fields<'_>,
    key: &'static str,
    default: Vec<Template>,
    problems: &mut Problems<'_>,
) -> Vec<Template> {
    let Some(value) = fields.take(key) else { return default };
    let (span, path) = (value.span(), format!("{}{key}", fields.path));
    problems.record(path.clone(), span.clone());
    let words = match value.get_ref() {
        DeValue::Array(words) if !words.is_empty() => words,
        _ => {
            problems.refuse(span, &path, "a list of strings that starts with the program");
            return default;
        }
    };
    let read = words.iter().enumerate().map(|(index, word)| {
        // labctl locates the program before it assigns ports, so the program's name cannot depend on a port.
        let known = if index == 0 { &IDENTITY_PLACEHOLDERS[..] } else { &ALL };
        Template::read(word, &format!("{path}[{index}]"), known, problems)
    });
    let read: Vec<Option<Template>> = read.collect();
    if words[0].get_ref().as_str() == Some("") {
        problems.add(words[0].span(), format!("{path}: the program must not be empty"));
    }
    read.into_iter().collect::<Option<Vec<_>>>().unwrap_or(default)
}

/// The addresses of external nodes, which labctl does not start.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RunningNodes {
    leader: NodeUrl,
    followers: Vec<NodeUrl>,
}

impl RunningNodes {
    /// The addresses of the leader and the given number of followers. `None` if fewer followers are listed.
    fn endpoints(&self, followers: usize) -> Option<Endpoints> {
        let followers = self.followers.get(..followers)?.iter().map(NodeUrl::address).collect();
        Some(Endpoints { leader: self.leader.address(), followers })
    }
}

fn read_running_nodes(
    fields: &mut Fields<'_>,
    key: &'static str,
    default: Option<RunningNodes>,
    problems: &mut Problems<'_>,
) -> Option<RunningNodes> {
    let value = fields.take(key)?;
    let mut table = fields.nested(value, format!("{}{key}.", fields.path), problems);
    let leader = table.required("leader", problems);
    table.require("followers", &format!("a list in brackets, each value {}", NodeUrl::accepted()), problems);
    let followers = Vec::read(&mut table, "followers", Vec::new(), problems);
    table.finish(problems);
    leader.map(|leader| RunningNodes { leader, followers }).or(default)
}

/// Where a node listens: `http://HOST:PORT`, or `HOST:PORT`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct NodeUrl(String);

impl NodeUrl {
    /// `HOST:PORT`.
    fn address(&self) -> String {
        let address = self.0.strip_prefix(SCHEME).unwrap_or(&self.0).trim_end_matches('/');
        // An IPv6 address in brackets has colons too.
        let has_port = address.rsplit_once(':').is_some_and(|(_, port)| !port.contains(']'));
        if has_port { address.to_owned() } else { format!("{address}:80") }
    }
}

const SCHEME: &str = "http://";

accepts!(NodeUrl: "the address of a node without a path, such as \"http://127.0.0.1:8000\"");

impl fmt::Display for NodeUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl TryFrom<String> for NodeUrl {
    type Error = String;

    fn try_from(url: String) -> Result<Self, String> {
        let read = Self(url);
        let address = read.address();
        let (host, port) = address.rsplit_once(':').unwrap_or_default();
        let is_host = !host.is_empty() && !host.contains(|c: char| c.is_whitespace() || "/?#@\\".contains(c));
        match port.parse::<u16>() {
            Ok(1..) if is_host => Ok(read),
            _ => Err(format!("{:?} is not {}", read.0, Self::accepted())),
        }
    }
}
