//! Template variables that describe the measured nodes: their services, endpoints, environment and source files.

use std::collections::BTreeSet;

use labctl_core::data::Manifest;
use labctl_core::model::SystemName;
use labctl_metrics::{ExperimentAnalysis, RunAnalysis};
use labctl_text::listed;
use serde::Serialize;
use serde_json::Value;

use super::endpoints::{Endpoint, endpoints};
use super::user_text::{code, code_in_paragraph};
use super::variables::{Variable, of_labnode, of_mapping};

/// The report names this many source files, and counts the rest.
const MAX_SOURCES: usize = 30;

/// Text that comes from a user's mapping is already formatted as code.
#[derive(Serialize)]
pub(super) struct Deployment {
    /// Empty unless the system is a user's HTTP node.
    endpoints: Vec<Endpoint>,
    /// Empty if labctl does not configure the nodes through their environment.
    variables: Vec<Variable>,
    /// `None` unless the nodes ran from a user's Compose file.
    compose: Option<Compose>,
    /// The source files of a user's node.
    sources: String,
    /// The SHA-256 of those files, as the first run recorded it.
    fingerprint: Option<String>,
    /// The Git commits at which the runs were made. Empty outside a repository.
    commits: Vec<String>,
    has_uncommitted_changes: bool,
    /// Whether the topics `compose` and `request` have a listing, which comes from the run at the lowest W.
    has_compose_listing: bool,
    has_request_listing: bool,
}

#[derive(Serialize)]
struct Compose {
    file: String,
    leader: String,
    followers: String,
}

impl Deployment {
    pub(super) fn new(analysis: &ExperimentAnalysis, run: &RunAnalysis) -> Self {
        let manifest = &run.manifest;
        let records: Vec<_> = analysis.all_rounds().filter_map(|run| run.listings.served.as_ref()).collect();
        let settings: Value = manifest.config.system.settings.parse().unwrap_or_default();
        let is_http = manifest.config.system.kind.as_str() == "http";
        let is_compose = manifest.backend.name == "compose";
        let variables = if manifest.system_name() == SystemName::LABNODE {
            of_labnode(analysis, manifest)
        } else if settings["start"]["urls"].is_null() {
            of_mapping(analysis, manifest, &settings)
        } else {
            Vec::new()
        };
        let checkouts: Vec<_> = analysis.all_rounds().filter_map(|run| run.manifest.git.as_ref()).collect();
        Self {
            endpoints: if is_http { endpoints(&settings, &records, manifest.config.followers) } else { Vec::new() },
            variables,
            compose: if is_compose { compose(&settings["start"]["compose"], manifest) } else { None },
            sources: sources(&manifest.sources),
            fingerprint: manifest.fingerprint().map(|fingerprint| code_in_paragraph(fingerprint.sha256())),
            commits: Vec::from_iter(BTreeSet::from_iter(checkouts.iter().map(|git| code_in_paragraph(&git.commit)))),
            has_uncommitted_changes: checkouts.iter().any(|git| git.dirty),
            has_compose_listing: run.listings.compose.is_some(),
            has_request_listing: run.listings.request.is_some(),
        }
    }
}

fn compose(table: &Value, manifest: &Manifest) -> Option<Compose> {
    let count = manifest.config.followers.get();
    let followers: Vec<String> = match &table["followers"] {
        Value::String(pattern) => (1..=count).map(|index| service(pattern, index)).collect(),
        names => names.as_array()?.iter().filter_map(Value::as_str).take(count as usize).map(code).collect(),
    };
    // The directory could be an absolute path on the author's disk.
    let file = table["file"].as_str()?.rsplit('/').next()?;
    Some(Compose { file: code(file), leader: code(table["leader"].as_str()?), followers: listed(followers) })
}

fn service(pattern: &str, index: u32) -> String {
    code(&pattern.replace("{index}", &index.to_string()).replace("{name}", &format!("f{index}")))
}

fn sources(files: &[String]) -> String {
    let mut named: Vec<String> = files.iter().take(MAX_SOURCES).map(|file| code_in_paragraph(file)).collect();
    if files.len() > MAX_SOURCES {
        named.push(format!("{} more", files.len() - MAX_SOURCES));
    }
    listed(named)
}
