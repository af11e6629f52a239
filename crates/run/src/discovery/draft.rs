//! Describes the nodes as far as their Compose file does, before they are started.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context;
use serde_json::json;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::compose_values::ComposeValues;
use super::conventions::NAME;
use super::error::{DiscoveryError, Incomplete};
use super::hints::Hints;
use super::http::Served;
use super::log_delays::{DelayOption, delay_options, without_trouble};
use super::ports;
use super::requests::LAB_WRITE;
use super::services::{Nodes, names_followers, select};
use super::variables::Variables;
use crate::control::Control;
use crate::mapping::{
    Api, Compose, DelayUnit, Delays, Description, Dump, FollowerServices, QuorumSetting, RequestText, Start, Timeouts,
    render,
};
use crate::start::formation::Formation;
use labctl_clusters::{ProjectReader, Service};
use labctl_core::config::{BackendChoice, Config, Experiment, ExperimentName, Workload};
use labctl_core::model::{Followers, Millis, NodeId};
use labctl_systems::KINDS;

/// The longest delay in the assignment.
const MAX_DELAY_MS: f64 = 1_000.0;

pub(super) struct Discovery<'a> {
    pub(super) file: &'a Path,
    pub(super) hints: &'a Hints,
    pub(super) notify: fn(&str),
    pub(super) cancel: &'a CancellationToken,
    /// Whether the mapping is for the conformance checks.
    pub(super) is_grading: bool,
    pub(super) control: &'a Control,
    pub(super) served: &'a Served,
}

/// A description whose requests and delay unit are guesses.
#[derive(Clone)]
pub(super) struct Draft {
    pub(super) description: Description,
    pub(super) other_unit: Option<Delays>,
    pub(super) variables: Variables,
    /// The line of the summary that names the nodes.
    pub(super) nodes: String,
    pub(super) other_ports: BTreeMap<NodeId, Vec<u16>>,
    /// The followers' services, as long as they are only a guess.
    pub(super) unconfirmed_followers: Vec<String>,
    /// Whether the delays are only a trial, and another draft remains if they do not work.
    pub(super) is_alternative: bool,
    pub(super) formation: Formation,
    /// The ways to delay a log's replication that are worth trying, the likeliest first.
    pub(super) log_delays: Vec<DelayOption>,
}

impl Discovery<'_> {
    fn file_name(&self) -> String {
        self.file.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Asks Compose for the services. It builds the nodes' images if that `needs_images`, or if a node has no port without them.
    pub(super) async fn services(&self, needs_images: bool) -> anyhow::Result<Vec<Service>> {
        let file = self.file.to_owned();
        let hints = self.hints.clone();
        let notify = self.notify;
        let cancel = self.cancel.clone();
        let services = spawn_blocking(move || {
            let reader = ProjectReader::for_running(&file, &notify, &cancel)?;
            let mut services =
                reader.services(&file, |all| names_followers(all, &hints) && select(all, &hints).is_ok())?;
            if !names_followers(&services, &hints) {
                // The services of inactive profiles, such as tests, are no candidates.
                services = reader.services(&file, |all| select(all, &hints).is_ok())?;
            }
            if let Ok(nodes) = select(&services, &hints)
                && (needs_images || !ports::are_named(&nodes, hints.port))
            {
                let names = Vec::from_iter(nodes.iter().map(|node| node.name.clone()));
                let added = reader.add_images(&file, &names, &mut services, &notify);
                // The start reports a guessed follower that does not build, and withholds the grade.
                if names_followers(&services, &hints) {
                    added?;
                }
            }
            anyhow::Ok(services)
        });
        services.await.context("reading the services")?
    }

    /// Describes a log if the Compose file and the flags suggest one, or if the nodes are known to be `no_store`.
    pub(super) fn draft(&self, nodes: &Nodes<'_>, no_store: bool) -> Result<Draft, Incomplete> {
        let followers = Followers::try_from(nodes.services.len() as i64 - 1)
            .map_err(|why| Incomplete::new(format!("too many followers: {why}"), "remove some of the services"))?;
        let variables = Variables::new(&nodes.services, self.file);
        let quorum = match variables.quorum(self.hints) {
            _ if no_store || self.hints.write.as_ref().is_some_and(RequestText::carries_quorum) => {
                QuorumSetting::PerWrite
            }
            // The nodes may be a log.
            Err(_) if !variables.has_quorum() && !self.hints.has_keys() => QuorumSetting::PerWrite,
            quorum => quorum.map_err(|error| error.and(variables.delays(self.hints).err()))?,
        };
        let mut description = self.description(nodes.compose(&self.file_name()), followers, quorum, Delays::Fixed)?;
        let (mut other_unit, mut log_delays) = (None, Vec::new());
        if description.is_log() {
            log_delays = delay_options(&variables, nodes, self.hints);
            if !self.hints.declares_delays {
                description.variables = without_trouble(&variables, &log_delays);
            }
        } else {
            (description.delays, other_unit) = variables.delays(self.hints)?;
            description.timeouts = variables.timeouts();
        }
        Ok(Draft {
            description,
            other_unit,
            log_delays,
            variables,
            nodes: nodes.describe(),
            other_ports: nodes.other_ports(),
            unconfirmed_followers: if nodes.has_guessed_followers { nodes.follower_names() } else { Vec::new() },
            is_alternative: false,
            formation: Formation::default(),
        })
    }

    /// A description with a provisional write request, which is sufficient to start the nodes.
    fn description(
        &self,
        compose: Compose,
        followers: Followers,
        quorum: QuorumSetting,
        delays: Delays,
    ) -> Result<Description, Incomplete> {
        let is_per_write = quorum == QuorumSetting::PerWrite;
        let line = if is_per_write { "POST /?w={quorum}" } else { LAB_WRITE };
        let write = RequestText { line: line.to_owned(), json: Some(json!({ "value": "{value}" })) };
        let write = self.hints.write.clone().filter(|given| !is_per_write || given.carries_quorum()).unwrap_or(write);
        Ok(Description {
            name: NAME.parse::<ExperimentName>().map_err(|why| Incomplete::needs(why, "--name NAME"))?,
            followers,
            start: Start::Started { command: None, compose: Some(compose) },
            node_environment: None,
            paths: Some(Api { write, status: vec![200], ok: None, read: None, dump: Dump::Nothing }),
            quorum,
            counts_leader: self.hints.counts_leader,
            accepts_zero: false,
            variables: Vec::new(),
            delays,
            bounds_ms: (
                Millis::ZERO,
                Millis::try_from(MAX_DELAY_MS).map_err(|why| Incomplete::needs(why, "--max-delay-ms MS"))?,
            ),
            concurrency: Workload::default().concurrency,
            timeouts: Timeouts::default(),
        })
    }

    /// Gives a description the delays and timeouts of the Compose file. The unit of the delay must be known by now.
    pub(super) fn with_file_values(
        &self,
        mut description: Description,
        variables: &Variables,
        warnings: &mut Vec<String>,
    ) -> Result<Description, Incomplete> {
        if description.is_log() && description.delays == Delays::Fixed {
            return Ok(description);
        }
        let values = ComposeValues::new(&self.configure(&description)?.2, variables);
        let network = values.network();
        let replaced = values.overridden(&network, &network).join(", ");
        if !replaced.is_empty() {
            warnings
                .push(format!("the services' values disagree or are invalid, so the assignment's apply: {replaced}"));
        }
        if let Some((min_ms, max_ms)) = network.delay.as_uniform_ms() {
            description.bounds_ms =
                (Millis::try_from(min_ms).map_err(invalid)?, Millis::try_from(max_ms).map_err(invalid)?);
        }
        description.timeouts.replication = network.replication_timeout_s;
        description.timeouts.request = network.global_request_timeout_s;
        Ok(description)
    }

    /// The error for a file that Compose cannot resolve, with an experiment that refers to the file.
    pub(super) fn unresolved(&self, source: anyhow::Error) -> DiscoveryError {
        let compose = Compose {
            file: self.file_name(),
            leader: "leader".to_owned(),
            followers: FollowerServices::Pattern("follower{index}".to_owned()),
            port: 80,
            follower_ports: Vec::new(),
        };
        let quorum = QuorumSetting::PerStart("W".to_owned());
        let description = self.description(compose, Experiment::default().followers, quorum, Delays::Fixed);
        match description.and_then(|description| self.configure(&description)) {
            Ok((_, _, experiment)) => DiscoveryError::Start { source, experiment: Box::new(experiment) },
            Err(invalid) => invalid.into(),
        }
    }

    pub(super) fn experiment(&self, draft: &Draft) -> Result<Experiment, Incomplete> {
        Ok(self.configure(&draft.description)?.2)
    }

    /// Renders and parses a description, so that discovery uses exactly the mapping that `labctl init` writes.
    pub(super) fn configure(&self, description: &Description) -> Result<(String, Config, Experiment), Incomplete> {
        let text = render(description);
        let config = Config::from_bytes(text.clone().into_bytes(), &self.file.with_file_name("<discovered>"), &KINDS);
        let mut config = config.map_err(|error| invalid(format!("the mapping is invalid: {error}")))?;
        config.experiments.values_mut().for_each(|experiment| experiment.backend = BackendChoice::Compose);
        let experiment = config.experiments.get(&config.default).cloned();
        Ok((text, config, experiment.ok_or_else(|| invalid("the mapping has no experiment".to_owned()))?))
    }
}

fn invalid(why: String) -> Incomplete {
    Incomplete::new(why, "correct the flags, or write the mapping by hand")
}

pub(super) fn describe_draft(Draft { description, nodes, .. }: &Draft) -> [String; 2] {
    let quorum = match &description.quorum {
        QuorumSetting::PerStart(variable) => variable.clone(),
        QuorumSetting::ByRequest(request) => request.line.clone(),
        QuorumSetting::PerWrite if description.counts_leader => "W in each write, counting the leader".to_owned(),
        QuorumSetting::PerWrite => "W in each write".to_owned(),
    };
    let delay = match &description.delays {
        Delays::Own { variables: (min, max), unit: DelayUnit::Ms } => format!("{min} and {max} in milliseconds"),
        Delays::Own { variables: (min, max), unit: DelayUnit::S } => format!("{min} and {max} in seconds"),
        Delays::Fixed => "no delay variables".to_owned(),
        Delays::Proxies => "delays from labctl's proxies".to_owned(),
    };
    let Timeouts { replication_variable, request_variable, .. } = &description.timeouts;
    let timeouts: String =
        replication_variable.iter().chain(request_variable).map(|name| format!("; {name}")).collect();
    let others: String = description.variables.iter().map(|(name, value)| format!("; {name}={value}")).collect();
    [nodes.clone(), format!("settings  {quorum}; {delay}{timeouts}{others}")]
}
