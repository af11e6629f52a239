//! Keeps proxies out of the traffic between containers. Compose copies the `proxies` of Docker's client configuration into
//! every container, unless the service sets the same variables.
//!
//! The variables for plain HTTP are emptied, because some clients ignore `NO_PROXY`, and nodes may use addresses that are not
//! known in advance. Downloads need the proxy for HTTPS, but gRPC and WebSocket clients obey it even without TLS. The project's
//! names are therefore exempted from any proxy that remains.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::{env, fs};

use serde_json::{Value, json};

use super::user::hosts::host_names;

const PLAIN_HTTP_PROXIES: [&str; 4] = ["HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy"];
const HTTPS_PROXIES: [&str; 2] = ["HTTPS_PROXY", "https_proxy"];
const EXEMPTIONS: [&str; 2] = ["NO_PROXY", "no_proxy"];

/// The client's proxy settings for the engine at the given address, or null.
pub(super) fn client_proxies(engine: impl FnOnce() -> Option<String>) -> Value {
    let folder = env::var_os("DOCKER_CONFIG").filter(|folder| !folder.is_empty()).map(PathBuf::from);
    let folder = folder.unwrap_or_else(|| env::home_dir().unwrap_or_default().join(".docker"));
    let config: Value =
        serde_json::from_slice(&fs::read(folder.join("config.json")).unwrap_or_default()).unwrap_or_default();
    let Some(proxies) = config.get("proxies") else { return Value::Null };
    engine().and_then(|engine| proxies.get(engine)).unwrap_or(&proxies["default"]).clone()
}

/// Sets the proxy variables of every service in a Compose file.
pub(super) fn bypass_proxies(content: &mut Value, client: &Value) {
    let Some(services) = content["services"].as_object_mut() else { return };
    // Health checks use the loopback interface.
    let mut names = BTreeSet::from(["localhost", "127.0.0.1"].map(str::to_owned));
    names.extend(services.iter().flat_map(|(name, service)| host_names(name, service)));
    for service in services.values_mut() {
        let environment = &mut service["environment"];
        if environment.is_array() {
            continue;
        }
        for name in PLAIN_HTTP_PROXIES {
            if environment[name].is_null() {
                environment[name] = json!("");
            }
        }
        // Without a proxy, the variables would needlessly replace the image's own exemptions.
        if has_proxy(environment, client) {
            exempt(&names, environment, client);
        }
    }
}

fn has_proxy(environment: &Value, client: &Value) -> bool {
    let own = PLAIN_HTTP_PROXIES.iter().chain(&HTTPS_PROXIES).map(|name| &environment[name]);
    own.chain([&client["httpsProxy"]]).filter_map(Value::as_str).any(|proxy| !proxy.is_empty())
}

/// Adds `names` to the exemptions of the service and of the client.
fn exempt(names: &BTreeSet<String>, environment: &mut Value, client: &Value) {
    let lists = EXEMPTIONS.iter().map(|name| &environment[name]).chain([&client["noProxy"]]);
    let mut hosts: Vec<&str> = lists.filter_map(Value::as_str).filter(|list| !list.is_empty()).collect();
    hosts.dedup();
    hosts.extend(names.iter().map(String::as_str));
    // Many clients accept the wildcard only by itself.
    let list = if hosts.contains(&"*") { "*".to_owned() } else { hosts.join(",") };
    for name in EXEMPTIONS {
        environment[name] = json!(list);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROXY: &str = "http://campus:3128";
    const NAMES: &str = "10.1.0.2,127.0.0.1,copy,f1,leader,localhost";

    /// The environments of a leader with the variables `own`, and of a follower without any.
    fn environments(own: &Value, client: &Value) -> [Value; 2] {
        let follower = json!({ "networks": { "lab": { "aliases": ["copy"], "ipv4_address": "10.1.0.2" } } });
        let mut content = json!({ "services": { "leader": { "environment": own }, "f1": follower } });
        bypass_proxies(&mut content, client);
        ["leader", "f1"].map(|name| content["services"][name]["environment"].take())
    }

    fn emptied() -> Value {
        json!({ "HTTP_PROXY": "", "http_proxy": "", "ALL_PROXY": "", "all_proxy": "" })
    }

    #[test]
    fn nothing_is_exempted_if_no_proxy_remains() {
        let own = json!({ "HTTP_PROXY": "", "all_proxy": null });
        for client in [Value::Null, json!({ "httpProxy": PROXY, "allProxy": PROXY, "httpsProxy": "" })] {
            assert_eq!(environments(&own, &client), [emptied(), emptied()], "{client}");
        }
    }

    #[test]
    fn a_service_keeps_its_own_proxy_and_is_the_only_one_with_exemptions() {
        for name in ["HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"] {
            let mut expected = emptied();
            for (variable, value) in [(name, PROXY), ("NO_PROXY", NAMES), ("no_proxy", NAMES)] {
                expected[variable] = json!(value);
            }
            assert_eq!(environments(&json!({ name: PROXY }), &Value::Null), [expected, emptied()], "{name}");
        }
    }

    #[test]
    fn the_names_of_the_project_are_added_to_the_existing_exemptions() {
        let client = json!({ "httpsProxy": PROXY, "noProxy": ".campus" });
        for (own, list) in [
            (Value::Null, format!(".campus,{NAMES}")),
            (json!({ "no_proxy": "a,b", "NO_PROXY": "a,b" }), format!("a,b,.campus,{NAMES}")),
            (json!({ "NO_PROXY": "*" }), "*".to_owned()),
        ] {
            let mut expected = emptied();
            expected["NO_PROXY"] = json!(list);
            expected["no_proxy"] = json!(list);
            assert_eq!(environments(&own, &client)[0], expected, "{own}");
        }
    }
}
