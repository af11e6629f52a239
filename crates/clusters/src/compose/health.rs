//! The health checks of a user's nodes.
//!
//! Pausing a container during a probe can hang the Docker engine, so no probe may run once the cluster has started. A check
//! that another service waits for is retimed to stop after its first success. Every other check is disabled, because nothing
//! would show that its probes have ended.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::project::{Container, Project};
use super::user::file::ResolvedFile;
use crate::ClusterError;
use crate::error::plain_text;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::ProjectSpec;
use labctl_text::without_controls;

impl ResolvedFile {
    /// The services whose health another service waits for.
    pub(super) fn awaited_services(&self) -> BTreeSet<String> {
        let dependencies = self.services().filter_map(|(_, service)| service["depends_on"].as_object()).flatten();
        dependencies
            .filter(|(_, how)| how["condition"] == "service_healthy")
            .map(|(name, _)| name.clone())
            .collect_btree()
    }

    /// Retimes or disables each node's check. Without `has_start_interval`, an awaited check stays as it is.
    pub(super) fn limit_health_checks(
        &mut self,
        project: &ProjectSpec,
        start_limit: Duration,
        has_start_interval: bool,
    ) {
        let awaited = self.awaited_services();
        for (name, service) in
            self.services_mut().filter(|(name, _)| project.services.values().any(|node| node == name))
        {
            if !awaited.contains(name) {
                service["healthcheck"] = json!({ "disable": true });
            } else if has_start_interval {
                // The engine merges these fields with the image's check, so the test and its timeout remain the user's.
                let check = &mut service["healthcheck"];
                check["start_period"] = json!(format!("{}ms", start_limit.as_millis()));
                check["start_interval"] = json!("1s");
                check["interval"] = json!("24h");
                // With more retries, the failure would be reported only after the long interval.
                check["retries"] = json!(1);
            }
        }
    }
}

/// A health check that has not passed.
#[derive(Debug)]
pub(super) struct FailingCheck {
    pub(super) container: Container,
    command: String,
    /// The result of the latest probe, or `None` while the first one is running.
    exit_code: Option<i64>,
    output: String,
}

impl FailingCheck {
    /// The failing checks of `services`. Empty if the engine cannot be queried.
    pub(super) fn find(project: &Project, services: &BTreeSet<String>) -> Vec<Self> {
        if services.is_empty() {
            return Vec::new();
        }
        let never = CancellationToken::new();
        let query = ["inspect", "--format", "[{{json .State.Health}}, {{json .Config.Healthcheck}}]"];
        let mut failing = Vec::new();
        for container in project.containers(&never).unwrap_or_default() {
            if services.contains(&container.service)
                && let Ok(output) = project.docker.query().args(query).args([&container.id]).read(&never)
            {
                failing.extend(Self::parse(container, &serde_json::from_str(&output).unwrap_or_default()));
            }
        }
        failing
    }

    fn parse(container: Container, inspected: &Value) -> Option<Self> {
        let (health, test) = (&inspected[0], &inspected[1]["Test"]);
        if !["starting", "unhealthy"].contains(&health["Status"].as_str()?) {
            return None;
        }
        // `CMD` or `CMD-SHELL` comes first.
        let words: Vec<&str> = test.as_array()?.iter().skip(1).filter_map(Value::as_str).collect();
        let last = health["Log"].as_array().and_then(|log| log.last()).unwrap_or(&Value::Null);
        let output = plain_text(last["Output"].as_str().unwrap_or_default().as_bytes()).trim().to_owned();
        Some(Self {
            container,
            command: without_controls(&words.join(" ")),
            exit_code: last["ExitCode"].as_i64(),
            output,
        })
    }

    /// Whether the test calls a program that the container lacks. The exit code does not show that, because tests
    /// commonly end with `|| exit 1`.
    pub(super) fn lacks_program(&self) -> bool {
        [": not found", ": command not found", "executable file not found"]
            .iter()
            .any(|text| self.output.contains(text))
    }

    pub(super) fn error(&self) -> ClusterError {
        let result = match self.exit_code {
            Some(code) => format!("exit code {code}"),
            None => "still running".to_owned(),
        };
        let mut reason = format!(
            "Compose cannot start the services that wait for it, because its health check fails: `{}` ({result})",
            self.command
        );
        // A grade book shows only the first line.
        let (earlier, last) = self.output.rsplit_once('\n').unwrap_or(("", &self.output));
        if !last.is_empty() {
            reason = format!("{reason}: {last}");
        }
        let log = if earlier.is_empty() { "" } else { &self.output };
        ClusterError::of_node(&self.container.service, reason, log.as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::super::user::file::tests::{file, project};
    use super::*;
    use labctl_core::model::NodeId;

    fn check(status: &str, output: &str) -> Option<FailingCheck> {
        let container =
            Container { service: "f1".into(), id: "c1".into(), state: "running".into(), addresses: BTreeMap::new() };
        let health = json!({ "Status": status, "Log": [{ "ExitCode": 1, "Output": output }] });
        FailingCheck::parse(container, &json!([health, { "Test": ["CMD-SHELL", "curl -f localhost || exit 1"] }]))
    }

    #[test]
    fn only_the_awaited_checks_of_nodes_are_retimed() {
        let (healthy, own) =
            (json!({ "condition": "service_healthy" }), json!({ "test": ["CMD", "true"], "retries": 9 }));
        let retimed = json!({
            "test": ["CMD", "true"], "retries": 1, "interval": "24h", "start_interval": "1s", "start_period": "90000ms",
        });
        let mut project = project();
        project.services.insert(NodeId::Follower(0), "f1".to_owned());
        for (has_start_interval, expected) in [(true, &retimed), (false, &own)] {
            let mut file = file(json!({
                "db": { "healthcheck": own },
                "f1": { "healthcheck": own, "depends_on": { "db": healthy } },
                "leader": { "healthcheck": own, "depends_on": { "f1": healthy } },
            }));
            file.limit_health_checks(&project, Duration::from_secs(90), has_start_interval);
            let checks = ["db", "f1", "leader"].map(|name| &file.content["services"][name]["healthcheck"]);
            assert_eq!(checks, [&own, expected, &json!({ "disable": true })]);
        }
    }

    #[test]
    fn a_missing_program_is_distinguished_from_a_node_that_is_not_ready() {
        for (output, lacks_program) in [
            ("/bin/sh: 1: curl: not found\n", true),
            ("OCI runtime exec failed: exec: \"curl\": executable file not found in $PATH: unknown", true),
            ("curl: (7) Failed to connect to localhost port 80", false),
            ("urllib.error.HTTPError: HTTP Error 404: Not Found", false),
        ] {
            assert_eq!(check("starting", output).unwrap().lacks_program(), lacks_program, "{output}");
        }
        assert!(check("healthy", "").is_none());
    }

    #[test]
    fn the_first_line_of_the_error_has_the_test_and_its_result() {
        let reset = check("unhealthy", "no\x1bc route\n").unwrap().error().to_string();
        assert!(reset.ends_with(": no c route"), "{reset:?}");
        let error = check("unhealthy", "Traceback\nOSError: refused\n").unwrap().error().to_string();
        let expected = "fails: `curl -f localhost || exit 1` (exit code 1): OSError: refused\n    Traceback\n";
        assert!(error.starts_with("f1: Compose cannot start") && error.contains(expected), "{error}");
    }
}
