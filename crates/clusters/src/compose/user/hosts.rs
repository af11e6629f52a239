//! Finds the host names that a user's services have, and the addresses that their settings contain.

use std::collections::BTreeSet;

use serde_json::Value;

use super::services::Service;
use labctl_core::collections::CollectBTree as _;

/// A word of a variable or command, read as `HOST` or `HOST:PORT`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Address {
    pub(in crate::compose) host: String,
    pub(in crate::compose) port: Option<u16>,
    /// False for a word such as `test` in `MODE=test`, which may equal a host name by chance.
    pub(super) is_certain: bool,
}

pub(super) fn addresses(service: &Service) -> Vec<Address> {
    let variables = service.environment.iter().map(|(name, value)| (name.to_uppercase(), value));
    let mut found = Vec::new();
    for (variable, text) in variables.chain([(String::new(), &service.command)]) {
        let holds_hosts = ["HOST", "ADDR", "SERVER"].iter().any(|word| variable.contains(word));
        for word in text.split(|c: char| !(c.is_alphanumeric() || "-_.:".contains(c))).filter(|word| !word.is_empty()) {
            let (host, port) = word.split_once(':').map_or((word, None), |(host, port)| (host, port.parse().ok()));
            let is_in_url = text.contains(&format!("//{host}")) || text.contains(&format!("@{host}"));
            found.push(Address { host: host.to_owned(), port, is_certain: holds_hosts || is_in_url || port.is_some() });
        }
    }
    found
}

/// The strings in a list, the keys of a table, or a single string.
pub(crate) fn words(value: &Value) -> Vec<String> {
    match value {
        Value::Object(table) => table.keys().cloned().collect(),
        Value::Array(list) => list.iter().filter_map(|word| Some(word.as_str()?.to_owned())).collect(),
        Value::String(word) => vec![word.clone()],
        _ => Vec::new(),
    }
}

/// The names and static addresses at which other services reach a service.
pub(in crate::compose) fn host_names(name: &str, service: &Value) -> BTreeSet<String> {
    let networks = service["networks"].as_object().into_iter().flat_map(|networks| networks.values());
    let on_networks = networks.flat_map(|network| [&network["aliases"], &network["ipv4_address"]]);
    let names = on_networks.chain([&service["container_name"], &service["hostname"]]).flat_map(words);
    names.chain([name.to_owned()]).collect_btree()
}

/// Whether `host` has the form `PROJECT-SERVICE-1`, which Compose gives to a container without a `container_name`.
pub(super) fn is_generated_name(host: &str, service: &str) -> bool {
    ['-', '_'].iter().any(|separator| host.ends_with(&format!("{separator}{service}{separator}1")))
}
