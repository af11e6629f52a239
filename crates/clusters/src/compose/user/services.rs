//! Lists the services of a user's Compose file, with the settings that identify the nodes.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::compose::yaml;
use labctl_core::collections::CollectBTree as _;

/// A service of a user's Compose file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Service {
    pub name: String,
    /// A variable without a value has an empty string.
    pub environment: BTreeMap<String, String>,
    /// The files in `env_file`. Empty after [`ProjectReader::services`](crate::ProjectReader::services), which adds their variables to `environment`.
    pub env_files: Vec<String>,
    /// The container ports in `ports`, followed by those in `expose`.
    pub ports: Vec<u16>,
    /// Empty if the service names none.
    pub image: String,
    /// The command, as one line.
    pub command: String,
    /// Whether the image is built from source.
    pub is_built: bool,
    /// The number of containers.
    pub replicas: u64,
    /// The variables, exposed ports and command of the image, if [`crate::ProjectReader::add_images`] has read them.
    pub image_settings: Option<Box<Self>>,
}

impl Service {
    /// Parses a Compose file without Docker, and therefore without interpolation. Returns `None` for invalid YAML.
    pub fn parse_all(text: &str) -> Option<Vec<Self>> {
        let content = yaml::parse(text).ok()?;
        let services = content["services"].as_object().into_iter().flatten();
        Some(services.map(|(name, service)| Self::new(name, service)).collect())
    }

    pub(in crate::compose) fn new(name: &str, service: &Value) -> Self {
        let ports = ["ports", "expose"].into_iter().filter_map(|key| service[key].as_array()).flatten();
        let env_files = match &service["env_file"] {
            Value::Null => Vec::new(),
            Value::Array(files) => files.iter().map(|file| text(file.get("path").unwrap_or(file))).collect(),
            file => vec![text(file)],
        };
        Self {
            name: name.to_owned(),
            environment: assignments(&service["environment"]),
            env_files,
            ports: ports.filter_map(container_port).collect(),
            image: text(&service["image"]),
            command: text(&service["command"]),
            is_built: !service["build"].is_null(),
            replicas: service["deploy"]["replicas"].as_u64().or(service["scale"].as_u64()).unwrap_or(1),
            image_settings: None,
        }
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(words) => words.iter().map(text).collect::<Vec<_>>().join(" "),
        other => other.to_string(),
    }
}

/// Reads a table, or a list of `NAME=VALUE`.
pub(super) fn assignments(value: &Value) -> BTreeMap<String, String> {
    match value {
        Value::Object(table) => table.iter().map(|(name, value)| (name.clone(), text(value))).collect_btree(),
        Value::Array(list) => list.iter().map(|entry| assignment(&text(entry))).collect_btree(),
        _ => BTreeMap::new(),
    }
}

fn assignment(variable: &str) -> (String, String) {
    let (name, value) = variable.split_once('=').unwrap_or((variable, ""));
    (name.to_owned(), value.to_owned())
}

/// Accepts the long syntax, and the short syntax such as `127.0.0.1:80:8000/tcp`.
fn container_port(port: &Value) -> Option<u16> {
    let port = text(port.get("target").unwrap_or(port));
    port.trim_end_matches("/tcp").rsplit(':').next()?.parse().ok().filter(|port| *port > 0)
}
