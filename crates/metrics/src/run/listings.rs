//! Short listings of what ran: the Compose services, and one request with its response.

use labctl_core::config::{Experiment, labnode_environment};
use labctl_core::data::{COMPOSE_LOG, EXAMPLE_WRITE_LOG};
use labctl_core::data::{Manifest, RunData, ServedRequests, WriteOutcome};
use labctl_core::model::{NodeId, SystemName};
use labctl_text::truncated;
use serde_json::Value;

/// Limits that keep a listing within a part of a page.
const MAX_LINES: usize = 28;
const MAX_CHARACTERS: usize = 300;

/// labnode's variables that the excerpt shows if they are set. The others appear only if they differ from their defaults.
const SHOWN_VARIABLES: [&str; 4] = ["WRITE_QUORUM", "MIN_DELAY_MS", "MAX_DELAY_MS", "DELAY"];
/// The only variable of an experiment that followers read. The leader reads all the others.
const FOLLOWER_VARIABLE: &str = "REPLICATION_ORDER";

/// A user's node has its listings among its logs. The listings of labnode follow from the manifest and `writes.csv`.
#[derive(Debug, Clone, Default)]
pub struct Listings {
    pub compose: Option<String>,
    pub request: Option<String>,
    pub served: Option<ServedRequests>,
}

impl Listings {
    pub(super) fn of(run: &RunData) -> Self {
        let mut listings = if run.manifest.system_name() == SystemName::LABNODE {
            Self { compose: Some(labnode_services(&run.manifest)), request: labnode_write(run), served: None }
        } else {
            Self {
                compose: recorded(run, COMPOSE_LOG),
                request: recorded(run, EXAMPLE_WRITE_LOG),
                served: ServedRequests::of(run),
            }
        };
        if run.manifest.backend.name != "compose" {
            listings.compose = None;
        }
        listings
    }
}

fn recorded(run: &RunData, name: &str) -> Option<String> {
    let text = String::from_utf8_lossy(run.logs.get(name)?);
    let lines: Vec<String> = text.trim_end().lines().take(MAX_LINES).map(printable).collect();
    if lines.is_empty() { None } else { Some(lines.join("\n")) }
}

fn printable(line: &str) -> String {
    truncated(&line.replace(char::is_control, " "), MAX_CHARACTERS)
}

fn labnode_services(manifest: &Manifest) -> String {
    let followers: Vec<String> =
        NodeId::followers(manifest.config.followers).map(|node| format!("http://{node}:8000")).collect();
    let mut lines = vec![
        "services:".to_owned(),
        "  leader:".to_owned(),
        "    command: [node]".to_owned(),
        "    environment:".to_owned(),
        "      ROLE: leader".to_owned(),
        format!("      FOLLOWERS: {}", followers.join(",")),
    ];
    let mut of_follower = "ROLE: follower".to_owned();
    for (name, value) in listed_variables(manifest) {
        if name == FOLLOWER_VARIABLE {
            of_follower += &format!(", {name}: \"{value}\"");
        } else {
            lines.push(format!("      {name}: \"{value}\""));
        }
    }
    lines.push(format!("  f1: {{ command: [node], environment: {{ {of_follower} }} }}"));
    lines.iter().map(|line| printable(line)).collect::<Vec<_>>().join("\n")
}

/// The seed is omitted, because it only selects one sample of the delays.
fn listed_variables(manifest: &Manifest) -> Vec<(String, String)> {
    let mut values = labnode_environment(&manifest.config, manifest.quorum);
    values.retain(|name, value| !value.is_empty() && name != "DELAY_SEED");
    let defaults = labnode_environment(&Experiment::default(), manifest.quorum);
    let mut listed: Vec<_> = SHOWN_VARIABLES.iter().filter_map(|name| values.remove_entry(*name)).collect();
    listed.extend(values.into_iter().filter(|(name, value)| defaults.get(name) != Some(value)));
    listed
}

/// The first acknowledged write. `writes.csv` records every field of labnode's response.
fn labnode_write(run: &RunData) -> Option<String> {
    let write = run.writes.iter().filter(|write| write.outcome == WriteOutcome::Ok).min_by_key(|write| write.write)?;
    let key = Value::from(write.key.as_str());
    let value = Value::from(truncated(&write.value, 40));
    Some(format!(
        "> PUT /kv/{}\n> {{\"value\":{value}}}\n< {}\n\
         < {{\"status\":\"ok\",\"key\":{key},\"value\":{value},\"version\":{},\"acks\":{},\"required\":{}}}",
        printable(&write.key),
        write.http_status?,
        write.version?,
        write.acks?,
        run.manifest.quorum
    ))
}
