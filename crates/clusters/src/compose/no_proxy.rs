//! Keeps this machine's HTTP proxy out of the traffic between containers. Compose copies the `proxies` of Docker's client
//! configuration into every container, unless the service sets the same variables.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::{env, fs};

use serde_json::Value;

use super::user_hosts::host_names;

const VARIABLES: [&str; 2] = ["NO_PROXY", "no_proxy"];

/// The client's proxy settings for the engine at the given address, or null.
pub(super) fn client_proxies(engine: impl FnOnce() -> Option<String>) -> Value {
    let folder = env::var_os("DOCKER_CONFIG").filter(|folder| !folder.is_empty()).map(PathBuf::from);
    let folder = folder.unwrap_or_else(|| env::home_dir().unwrap_or_default().join(".docker"));
    let config: Value =
        serde_json::from_slice(&fs::read(folder.join("config.json")).unwrap_or_default()).unwrap_or_default();
    let Some(proxies) = config.get("proxies") else { return Value::Null };
    engine().and_then(|engine| proxies.get(engine)).unwrap_or(&proxies["default"]).clone()
}

/// Adds the project's host names to the exemptions of each service that has a proxy.
pub(super) fn exempt_services(content: &mut Value, client: &Value) {
    let Some(services) = content["services"].as_object_mut() else { return };
    // Health checks use the loopback interface.
    let mut names = BTreeSet::from(["localhost", "127.0.0.1"].map(str::to_owned));
    names.extend(services.iter().flat_map(|(name, service)| host_names(name, service)));
    for service in services.values_mut() {
        let own = service["environment"].as_object().cloned().unwrap_or_default();
        if client.is_null() && !own.keys().any(|name| name.to_lowercase().ends_with("_proxy")) {
            continue;
        }
        let lists = VARIABLES.iter().filter_map(|name| own.get(*name)).chain([&client["noProxy"]]);
        let mut hosts: Vec<&str> = lists.filter_map(Value::as_str).filter(|list| !list.is_empty()).collect();
        hosts.dedup();
        hosts.extend(names.iter().map(String::as_str));
        // Many clients accept the wildcard only by itself.
        let list = if hosts.contains(&"*") { "*".to_owned() } else { hosts.join(",") };
        for name in VARIABLES {
            service["environment"][name] = list.clone().into();
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn leader_environment(own: &Value, client: &Value) -> Value {
        let follower = json!({ "networks": { "lab": { "aliases": ["copy"], "ipv4_address": "10.1.0.2" } } });
        let mut content = json!({ "services": { "leader": { "environment": own }, "f1": follower } });
        exempt_services(&mut content, client);
        content["services"]["leader"]["environment"].take()
    }

    #[test]
    fn the_names_of_the_project_are_added_to_the_existing_exemptions() {
        const NAMES: &str = "10.1.0.2,127.0.0.1,copy,f1,leader,localhost";
        let client = json!({ "httpProxy": "http://campus:3128", "noProxy": ".campus" });
        for (own, client, expected) in [
            (Value::Null, &client, format!(".campus,{NAMES}")),
            (json!({ "no_proxy": "a,b", "NO_PROXY": "a,b" }), &client, format!("a,b,.campus,{NAMES}")),
            (json!({ "NO_PROXY": "*" }), &client, "*".to_owned()),
            (json!({ "HTTP_PROXY": "http://campus:3128" }), &Value::Null, NAMES.to_owned()),
        ] {
            let environment = leader_environment(&own, client);
            assert_eq!([&environment["NO_PROXY"], &environment["no_proxy"]], [&expected; 2], "{own}");
            assert_eq!(environment["HTTP_PROXY"], own["HTTP_PROXY"]);
        }
    }

    #[test]
    fn nothing_changes_without_a_proxy() {
        let own = json!({ "ROLE": "leader" });
        assert_eq!(leader_environment(&own, &Value::Null), own);
    }
}
