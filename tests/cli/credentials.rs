//! Credentials reach the nodes, but no saved file and no message.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::thread;

use crate::lab::{Ended, Lab, copy, files};

const TOKEN: &str = "example-token";

fn assert_hidden(lab: &Lab, ended: &Ended, folders: &[&str]) {
    assert!(!ended.stdout.contains(TOKEN) && !ended.stderr.contains(TOKEN), "{ended:?}");
    for (name, content) in folders.iter().flat_map(|folder| files(&lab.path(folder))) {
        assert!(!String::from_utf8_lossy(&content).contains(TOKEN), "{}", name.display());
    }
}

/// Starts a server that acknowledges the writes with the right token, and quotes any other token in its response.
fn server() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || listener.incoming().flatten().for_each(respond));
    url
}

fn respond(mut stream: TcpStream) {
    let mut reader = BufReader::new(&stream);
    let lines = reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty());
    let head: Vec<String> = lines.map(|line| line.to_lowercase()).collect();
    let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    let _ = reader.read_exact(&mut vec![0; length.unwrap_or(0)]);
    let token = head.iter().find_map(|line| line.strip_prefix("authorization: bearer ")).unwrap_or_default();
    let (status, body) = if token == TOKEN { (200, "ok".to_owned()) } else { (401, format!("unknown: {token}")) };
    let _ = write!(stream, "HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len());
}

fn running_nodes(token: &str) -> Lab {
    let (leader, follower) = (server(), server());
    Lab::new(&format!(
        r#"default = "mine"
[experiment.mine]
system = "mine"
followers = 1
workload.writes = 4
[system.mine]
kind = "http"
delays = "own"
settle_quiet_s = 0.05
start.urls = {{ leader = "{leader}", followers = ["{follower}"] }}
write = {{ request = "PUT /{{key}}", text = "{{value}}", headers.authorization = "Bearer {token}" }}
"#
    ))
}

#[test]
fn a_header_from_the_environment_is_sent_but_not_saved() {
    let lab = running_nodes("{env:MY_TOKEN}");
    lab.ok(&["validate"]);
    let unset = lab.run(&["run", "all"]);
    assert_eq!(unset.code, Some(2), "{unset:?}");
    assert!(unset.stderr.contains("the environment variable MY_TOKEN is not set"), "{}", unset.stderr);
    let ended = lab.shell(&format!("export MY_TOKEN={TOKEN}; labctl run 1 --no-report && labctl probe mine"));
    assert!(ended.stdout.contains("W=1  4 ok"), "{ended:?}");
    assert_hidden(&lab, &ended, &["data"]);
    // The report's command also works for nodes that labctl did not start.
    lab.ok(&["report"]);
    let report = lab.read("report/report.md");
    let command = report.lines().find(|line| line.starts_with("labctl run") && line.contains("recipe.toml")).unwrap();
    assert!(report.contains("first set `MY_TOKEN` in the environment"));
    let rerun = lab.shell(&format!("export MY_TOKEN={TOKEN}; {command} --dry-run"));
    assert_eq!(rerun.code, Some(0), "{rerun:?}");
}

#[test]
fn a_credential_that_a_node_repeats_is_removed_from_its_response() {
    let lab = running_nodes(&format!("wrong-{TOKEN}"));
    let ended = lab.shell("labctl run 1 --no-report; labctl probe mine --format json");
    assert!(lab.read("data/W1/writes.csv").contains("unknown: ***"), "{ended:?}");
    assert_hidden(&lab, &ended, &["data"]);
}

#[test]
fn a_credential_in_a_log_or_an_invalid_line_is_not_printed() {
    let lab = Lab::new(&format!(
        r#"default = "mine"
[experiment.mine]
system = "mine"
followers = 1
[system.mine]
kind = "http"
preset = "lab"
start.command = ["sh", "-c", "echo rejected $API_TOKEN; exit 1"]
environment.API_TOKEN = "{TOKEN}"
"#
    ));
    let ended = lab.run(&["run", "all", "--backend", "process", "--no-report"]);
    assert!(ended.stderr.contains("rejected ***"), "{ended:?}");
    lab.edit("experiments.toml", |text| text + &format!("write.headers.authorization = \"Bearer {TOKEN} {{\""));
    let invalid = lab.run(&["validate"]);
    assert!(invalid.stderr.contains("authorization: a { without a } after it"), "{invalid:?}");
    assert_hidden(&lab, &invalid, &[]);
}

#[test]
fn a_value_under_any_name_is_masked_and_read_again_by_the_recipe() {
    let lab = running_nodes(TOKEN);
    lab.edit("experiments.toml", |text| {
        text.replace("headers.auth", "headers.x-tenant = \"blue-harbour\", headers.auth")
    });
    lab.ok(&["run", "1"]);
    for (name, content) in ["data", "report"].iter().flat_map(|folder| files(&lab.path(folder))) {
        assert!(!String::from_utf8_lossy(&content).contains("harbour"), "{}", name.display());
    }
    assert!(lab.read("report/report.md").contains("reads its masked values from your own `experiments.toml`"));
    let rerun = ["run", "1", "--config", "report/recipe.toml", "--data", "rerun", "--no-report"];
    assert!(lab.run(&rerun).stdout.contains("W=1  4 ok"));
    let resume = ["run", "1", "--resume", "--no-report"];
    lab.ok(&resume);
    lab.edit("experiments.toml", |text| text.replace("blue", "red"));
    assert!(lab.run(&resume).stderr.contains("another version of `{masked:X_TENANT}`"));
    fs::remove_file(lab.path("experiments.toml")).unwrap();
    let ended = lab.run(&rerun);
    assert!(ended.code == Some(2) && ended.stderr.contains("in place of {masked:X_TENANT}"), "{ended:?}");
}

#[test]
fn the_report_on_data_of_an_earlier_release_has_no_credentials() {
    let lab = Lab::new("");
    fs::remove_file(lab.path("experiments.toml")).unwrap();
    copy(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/ea6f5abe/data"), &lab.path("data"));
    assert!(lab.read("data/W1/manifest.json").contains(TOKEN));
    lab.edit("data/W1/manifest.json", |text| {
        text.replace("\"LISTEN_ADDR\"", "\"SIGNER\": \"blue-harbour\", \"LISTEN_ADDR\"")
    });
    let ended = lab.run(&["report"]);
    assert_eq!(ended.code, Some(0), "{ended:?}");
    assert_hidden(&lab, &ended, &["report"]);
    assert!(lab.read("report/summary.json").contains("{masked:SIGNER}"));
    assert!(lab.read("report/recipe.toml").contains(r#"authorization = "Bearer {env:API_TOKEN}""#));
}
