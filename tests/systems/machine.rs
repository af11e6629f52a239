//! Machines whose Docker engine responds, but keeps the nodes apart.

use std::fs;

use labctl_test_support::docker::{assert_nothing_left, folder_label};
use labctl_test_support::fake_docker::{Fake, REAL_CLIENT};
use labctl_test_support::lab::{Ended, Lab, SMALL};
use labctl_test_support::require;
use labctl_test_support::results::json;
use serde_json::json;

use crate::startup::{project, submission};

/// Disables the traffic between the containers of a project.
const FIREWALL: &str = r#"
options='"driver_opts":{"com.docker.network.bridge.enable_icc":"false"},'
[ "$verb" != up ] || sed -i "s/\"networks\":{\"default\":{\([^}]\)/\"networks\":{\"default\":{$options\1/" "$file"
"#;
pub(crate) const BLAME: &str = "labnode did not work on Compose: no write succeeded; check that no firewall";

/// Runs labctl with a `docker` that first runs `script`. Also returns how often the control was started.
pub(crate) fn run(lab: &Lab, script: &str, args: &str) -> (Ended, usize) {
    require::docker();
    let fake = Fake::new(&[script, REAL_CLIENT]);
    let client = "[ ! -d client ] || export DOCKER_CONFIG=$PWD/client";
    let ended = lab.shell_with_paths(&format!("{client}\nPATH=$1:$PATH\nlabctl {args}"), &[&fake.path("")]);
    assert_nothing_left(&folder_label(&lab.path("")));
    let is_control = |call: &&String| call.contains(" labctl-control-") && call.contains(" up ");
    (ended, fake.calls("?").iter().filter(is_control).count())
}

#[test]
#[ignore = "needs docker"]
fn the_lab_falls_back_behind_a_firewall_but_not_after_its_own_timeouts() {
    let lab = Lab::new(&SMALL.replace("backend = \"process\"\n", ""));
    let (ended, controls) = run(&lab, FIREWALL, "run 1 --writes 5 --replication-timeout-s 10 --no-report");
    assert_eq!((ended.code, controls), (Some(0), 1), "{ended:?}");
    assert!(ended.stderr.contains(BLAME) && ended.stdout.starts_with("W=1  5 ok"), "{ended:?}");
    assert_eq!(json(&lab, "data/W1/manifest.json")["backend"]["name"], "process");

    lab.edit("experiments.toml", |text| {
        text.replace("max_delay_ms = 20", "min_delay_ms = 100\nmax_delay_ms = 100")
            .replace("replication_timeout_s = 30", "replication_timeout_s = 0.01")
    });
    let (ended, controls) = run(&lab, "", "run 1 --no-report");
    assert!(controls == 1 && ended.stdout.contains("none of 20 writes succeeded"), "{ended:?}");
    assert_eq!(json(&lab, "data/W1/manifest.json")["backend"]["name"], "compose");
}

#[test]
#[ignore = "needs docker and python"]
fn a_node_that_never_starts_is_blamed_only_if_the_control_passes() {
    let lab = submission(&project(&json!({ "command": ["python3", "-c", "exit(1)"] }), &json!({})));
    let grade = "conformance --in . --only replication";
    let (ended, controls) = run(&lab, FIREWALL, grade);
    assert!((ended.code, controls) == (Some(4), 1) && ended.stdout.contains(BLAME), "{ended:?}");
    let (ended, controls) = run(&lab, "", grade);
    assert_eq!((ended.code, controls), (Some(1), 1), "{ended:?}");
}

#[test]
#[ignore = "needs docker and python"]
fn a_sound_node_passes_behind_a_proxy_without_a_control() {
    // The leader addresses these followers by IP address, which no list of exemptions contains. They exit if they try to
    // register before the leader listens.
    let follower = json!({ "environment": { "REGISTERS": "1" }, "restart": "on-failure" });
    let lab = submission(&project(&json!({}), &follower));
    // Without its own opener, the node obeys the proxy variables.
    assert_passes_behind_a_proxy(&lab, "ProxyHandler()");
}

#[test]
#[ignore = "needs docker and python"]
fn a_node_that_obeys_https_proxy_without_tls_passes_behind_a_proxy() {
    let lab = submission(&project(&json!({}), &json!({})));
    // gRPC and WebSocket clients choose their proxy in this way.
    assert_passes_behind_a_proxy(&lab, "ProxyHandler({'http': os.environ['https_proxy']})");
}

/// Gives the node another proxy handler, and Docker's client a proxy that refuses every connection.
#[track_caller]
fn assert_passes_behind_a_proxy(lab: &Lab, handler: &str) {
    const PROXY: &str = "http://127.0.0.1:9";
    lab.edit("node.py", |code| code.replace("ProxyHandler({})", handler));
    fs::create_dir(lab.path("client")).unwrap();
    let config = json!({ "proxies": { "default": { "httpProxy": PROXY, "httpsProxy": PROXY } } });
    fs::write(lab.path("client/config.json"), config.to_string()).unwrap();
    let (ended, controls) = run(lab, "", "conformance --only read-after-write");
    assert_eq!((ended.code, controls), (Some(0), 0), "{ended:?}");
}
