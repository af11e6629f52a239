//! Finds the HTTP mapping of a student's nodes, given only their Compose file.
//!
//! [`lab_in`] recognizes the file. [`discover`] reads the services and variables from it, starts the nodes, tries the
//! conventional requests, and tests that the variables have an effect. `conventions.rs` lists every name that is tried.

mod conventions;
mod error;
mod filters;
mod hints;
mod http;
mod locate;
mod outcome;
mod requests;
mod services;
#[cfg(test)]
mod tests;
mod variables;

use std::path::Path;
use std::sync::Mutex;

use anyhow::Context;
use serde_json::json;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

pub use self::error::{DiscoveryError, Incomplete};
pub use self::hints::Hints;
use self::http::Http;
pub use self::locate::{Located, compose_file_in, find_lab, lab_in, labs_below, locate, nodes_in};
use self::outcome::{Learner, Outcomes};
use self::requests::Search;
use self::services::Nodes;
use self::variables::Variables;
use crate::mapping::{
    Api, Compose, DelayUnit, Delays, Description, Dump, FollowerServices, QuorumSetting, RequestText, Start, render,
};
use crate::nodes::choose_backend;
use crate::probe::observe::{at_full_quorum, at_small_quorum, experiments};
use crate::probe::writes::Writes;
use crate::probe::{Effects, Subject, Trial, Verdict};
use labctl_clusters::{Backend, ProjectReader, Service};
use labctl_core::config::{BackendChoice, Config, Experiment, ExperimentName};
use labctl_core::model::{Followers, Millis, Quorum, ignore_poison};
use labctl_systems::{KINDS, system_of};

/// The name of the discovered system and of its experiment.
pub const NAME: &str = "mine";

/// The longest delay in the assignment.
const MAX_DELAY_MS: f64 = 1_000.0;

const UNREADABLE_FOLLOWERS: &str = "followers: they acknowledge writes, but none returns a written value; serve a read or \
    a dump on every node, or name the request with `labctl init --dump 'GET /PATH'`";

/// A mapping that was found by experiment.
#[derive(Debug, Clone)]
pub struct Discovered {
    /// A configuration with one experiment, whose paths are relative to the Compose file.
    pub config: Config,
    /// The same configuration as the text of an `experiments.toml` next to the Compose file.
    pub text: String,
    pub description: Description,
    /// The services, variables and requests, one line per fact.
    pub summary: Vec<String>,
    /// Faults of the nodes that did not prevent discovery.
    pub warnings: Vec<String>,
    pub effects: Effects,
    experiment: Experiment,
}

impl Discovered {
    pub fn experiment(&self) -> &Experiment {
        &self.experiment
    }

    /// Whether the nodes are known not to use the experiment's delays.
    pub fn ignores_delays(&self) -> bool {
        self.effects.verdict(Subject::Delay).is_none_or(|verdict| verdict == Verdict::Refuted)
    }
}

/// Builds the images of a Compose file, starts its nodes at least twice, and returns their mapping.
///
/// # Errors
/// If a part of the mapping cannot be found, or the nodes do not start. No node is left running.
pub async fn discover(
    compose_file: &Path,
    hints: &Hints,
    notify: fn(&str),
    cancel: &CancellationToken,
) -> Result<Discovered, DiscoveryError> {
    let discovery = Discovery { file: compose_file, hints, cancel };
    let (file, given, stop) = (compose_file.to_owned(), hints.clone(), cancel.clone());
    let resolved = spawn_blocking(move || {
        let reader = ProjectReader::for_running(&file, &notify, &stop)?;
        reader.services(&file, |services| Nodes::find(services, &given).is_ok())
    });
    let resolved = resolved.await.context("reading the services");
    let services = resolved.and_then(|services| Ok(services?)).map_err(|error| discovery.unresolved(error))?;
    let (draft, other_unit, found) = discovery.draft(&services)?;
    let (_, _, experiment) = discovery.configure(&draft)?;
    notify(&format!("starting the services of {} to discover their API", compose_file.display()));
    let searched = async {
        let system = system_of(&experiment)?;
        let nodes = system.nodes(&experiment, Quorum::constant(1));
        let backend = choose_backend(system.as_ref(), &experiment, &nodes, None, notify, cancel).await?;
        let mut first = discovery.search(backend.as_ref(), draft.clone(), &found).await;
        if let Some(incomplete) = first.as_mut().err().and_then(|error| error.downcast_mut::<Incomplete>()) {
            incomplete.found.extend(backend.omissions().map(|omissions| omissions.to_string()));
        }
        let is_confirmed = |found: &Discovered| found.effects.verdict(Subject::Delay) == Some(Verdict::Confirmed);
        let may_be_wrong_unit = match &first {
            Ok(found) => found.ignores_delays() || found.effects.replicates_at.is_none() && !is_confirmed(found),
            // A program that expects whole milliseconds cannot parse a fraction of a second.
            Err(error) => !error.is::<Incomplete>() && !cancel.is_cancelled(),
        };
        let Some(delays) = other_unit.filter(|_| may_be_wrong_unit) else { return first };
        match discovery.search(backend.as_ref(), Description { delays, ..draft.clone() }, &found).await {
            Ok(second) if first.is_err() || is_confirmed(&second) => Ok(second),
            Err(error) if cancel.is_cancelled() => Err(error),
            _ => first,
        }
    };
    searched.await.map_err(|error| match error.downcast::<Incomplete>() {
        Ok(incomplete) => incomplete.into(),
        Err(source) => DiscoveryError::Start { source, experiment: Box::new(experiment.clone()) },
    })
}

struct Discovery<'a> {
    file: &'a Path,
    hints: &'a Hints,
    cancel: &'a CancellationToken,
}

impl Discovery<'_> {
    fn file_name(&self) -> String {
        self.file.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Describes the nodes as far as the Compose file does. Also returns the other possible delay unit, and the facts
    /// that were found.
    fn draft(&self, services: &[Service]) -> Result<(Description, Option<Delays>, Vec<String>), Incomplete> {
        let nodes = Nodes::find(services, self.hints)?;
        let found = vec![format!("nodes     {}", nodes.describe())];
        let followers = Followers::try_from(nodes.followers.len() as i64)
            .map_err(|why| Incomplete::new(format!("too many followers: {why}"), "remove some of the services"))?;
        let all = [&[nodes.leader], &nodes.followers[..]].concat();
        let variables = Variables::new(&all, self.file);
        let write = self.hints.write.as_ref().map(describe_request).unwrap_or_default();
        let quorum = match write.contains("{quorum") {
            true => QuorumSetting::PerWrite,
            false => variables.quorum(self.hints).map_err(|error| error.after(&found))?,
        };
        let (delays, other_unit) = variables.delays(self.hints).map_err(|error| error.after(&found))?;
        Ok((self.description(nodes.compose(&self.file_name()), followers, quorum, delays)?, other_unit, found))
    }

    /// A description with a provisional write request, which is sufficient to start the nodes.
    fn description(
        &self,
        compose: Compose,
        followers: Followers,
        quorum: QuorumSetting,
        delays: Delays,
    ) -> Result<Description, Incomplete> {
        let write = RequestText { line: "PUT /kv/{key}".to_owned(), json: Some(json!({ "value": "{value}" })) };
        let write = self.hints.write.clone().unwrap_or(write);
        Ok(Description {
            name: NAME.parse::<ExperimentName>().map_err(|why| Incomplete::needs(why, "--name NAME"))?,
            followers,
            start: Start::Started { command: None, compose: Some(compose) },
            node_environment: None,
            paths: Some(Api { write, status: vec![200], ok: None, read: None, dump: Dump::Nothing }),
            quorum,
            counts_leader: false,
            delays,
            bounds_ms: (
                Millis::ZERO,
                Millis::try_from(MAX_DELAY_MS).map_err(|why| Incomplete::needs(why, "--max-delay-ms MS"))?,
            ),
        })
    }

    /// The error for a file that Compose cannot resolve, with an experiment that refers to the file.
    fn unresolved(&self, source: anyhow::Error) -> DiscoveryError {
        let compose = Compose {
            file: self.file_name(),
            leader: "leader".to_owned(),
            followers: FollowerServices::Pattern("follower{index}".to_owned()),
            port: 80,
            follower_ports: Vec::new(),
        };
        let (followers, quorum) = (Experiment::default().followers, QuorumSetting::PerStart("W".to_owned()));
        match self.description(compose, followers, quorum, Delays::Fixed).and_then(|draft| self.configure(&draft)) {
            Ok((_, _, experiment)) => DiscoveryError::Start { source, experiment: Box::new(experiment) },
            Err(invalid) => invalid.into(),
        }
    }

    /// Renders and parses a description, so that discovery uses exactly the mapping that `labctl init` writes.
    fn configure(&self, description: &Description) -> Result<(String, Config, Experiment), Incomplete> {
        let invalid = |why: String| Incomplete::new(why, "correct the flags, or write the mapping by hand");
        let text = render(description);
        let config = Config::from_bytes(text.clone().into_bytes(), &self.file.with_file_name("<discovered>"), &KINDS);
        let mut config = config.map_err(|error| invalid(format!("the mapping is invalid: {error}")))?;
        config.experiments.values_mut().for_each(|experiment| experiment.backend = BackendChoice::Compose);
        let experiment = config.experiments.get(&config.default).cloned();
        Ok((text, config, experiment.ok_or_else(|| invalid("the mapping has no experiment".to_owned()))?))
    }

    async fn start(
        &self,
        backend: &dyn Backend,
        name: &ExperimentName,
        experiment: &Experiment,
    ) -> anyhow::Result<(Trial, Http)> {
        let trial = Trial::start(backend, name, experiment, self.cancel).await?;
        let http = Http::new(&trial, experiment.quorums.first().map_or(1, |quorum| quorum.get()))?;
        Ok((trial, http))
    }

    /// Completes a draft by experiment.
    async fn search(&self, backend: &dyn Backend, draft: Description, found: &[String]) -> anyhow::Result<Discovered> {
        let mut summary = [found, &describe_settings(&draft)].concat();
        let (hints, writes, sets_delay) = (self.hints, &Writes::default(), draft.delays != Delays::Fixed);
        let [first, second] = experiments(&self.configure(&draft)?.2, sets_delay)?;

        let (trial, http) = self.start(backend, &draft.name, &first).await?;
        let observe = async {
            let requests = match (Search { http: &http, hints, writes }).run().await {
                Ok(requests) => requests,
                Err(mut error) => {
                    if let Some(node) = http.client.failing_node() {
                        error.found.extend(trial.cluster.end_of_log(node).await);
                    }
                    return Err(error.after(&summary).into());
                }
            };
            let outcomes = Mutex::new(Outcomes::new(&requests.responses));
            let learner = Learner { http: &http, requests: &requests, outcomes: &outcomes };
            let small = at_small_quorum(&trial, &learner, writes).await?;
            anyhow::Ok((requests, outcomes, small))
        };
        let (requests, outcomes, small) = trial.finish(observe).await??;

        let (trial, http) = self.start(backend, &draft.name, &second).await?;
        let learner = Learner { http: &http, requests: &requests, outcomes: &outcomes };
        let full = trial.finish(at_full_quorum(&trial, &learner, writes)).await??;

        let effects = Effects::judge(draft.followers, &small, &full, sets_delay);
        let api = ignore_poison(outcomes.lock()).api(requests, hints);
        summary.extend(describe_api(&api));
        let unconfirmed = effects.tested.iter().filter(|effect| effect.verdict != Verdict::Confirmed);
        let mut warnings: Vec<String> =
            unconfirmed.map(|effect| format!("{}: {}", effect.subject.name(), effect.evidence)).collect();
        warnings.extend((!sets_delay).then(|| "delay: no variables set the minimum and maximum delay".to_owned()));
        if effects.replicates_at.is_none() && effects.verdict(Subject::Quorum) == Some(Verdict::Confirmed) {
            warnings.push(UNREADABLE_FOLLOWERS.to_owned());
        }
        let description = Description { paths: Some(api), ..draft };
        let (text, config, experiment) = self.configure(&description)?;
        Ok(Discovered { config, text, description, summary, warnings, effects, experiment })
    }
}

fn describe_request(request: &RequestText) -> String {
    request.json.as_ref().map_or_else(|| request.line.clone(), |json| format!("{} {json}", request.line))
}

fn describe_settings(description: &Description) -> [String; 1] {
    let quorum = match &description.quorum {
        QuorumSetting::PerStart(variable) => variable.clone(),
        QuorumSetting::ByRequest(request) => request.line.clone(),
        QuorumSetting::PerWrite => "W in each write".to_owned(),
    };
    let delay = match &description.delays {
        Delays::Own { variables: (min, max), unit: DelayUnit::Ms } => format!("{min} and {max} in milliseconds"),
        Delays::Own { variables: (min, max), unit: DelayUnit::S } => format!("{min} and {max} in seconds"),
        Delays::Fixed | Delays::Proxies => "no delay variables".to_owned(),
    };
    [format!("settings  {quorum}; {delay}")]
}

fn describe_api(api: &Api) -> [String; 3] {
    let statuses: Vec<String> = api.status.iter().map(ToString::to_string).collect();
    let ok = api.ok.as_ref().map(|ok| format!(" and {ok}")).unwrap_or_default();
    let read = api.read.as_ref().map(|read| format!("{} -> {}", read.request.line, read.value));
    let dump = match &api.dump {
        Dump::Request(request, entries) => format!("{} -> {entries}", request.line),
        Dump::OfFollowers(request, entries) => format!("{} on the followers -> {entries}", request.line),
        Dump::Reads => "one read per key".to_owned(),
        Dump::Nothing => "none".to_owned(),
    };
    [
        format!("write     {} -> status {}{ok}", describe_request(&api.write), statuses.join(" or ")),
        format!("read      {}", read.as_deref().unwrap_or("none")),
        format!("dump      {dump}"),
    ]
}
