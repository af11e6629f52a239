//! `labctl probe`: sends one write, one read and one dump, and shows how each configured rule interprets the responses.

use anyhow::{Context, bail};
use labctl_run::probe::{Probed, probe_session};
use serde::Serialize;
use tokio_util::sync::CancellationToken;

use super::experiments;
use super::nodes::{SharedCluster, choose_backend, end_of_a_node, explain};
use super::output::{note, say, say_json};
use super::signals::{self, Activity};
use crate::clusters::{ClusterError, ClusterSpec};
use crate::commands::cli::{Exit, Format, Paths, Probe};
use crate::config::{Config, Experiment, ExperimentName, default_experiment};
use crate::load::await_ready;
use crate::model::{Endpoints, Quorum, TimeSpan};
use crate::systems::{Clock, Explained, KINDS, Rule, System, system_of};

/// Starts the system, probes it, and prints the results.
pub(super) async fn probe(paths: &Paths, args: &Probe) -> anyhow::Result<Exit> {
    let config = experiments::read(paths)?;
    let (name, experiment) = find(&config, &args.name)?;
    let backend = args.backend.unwrap_or(experiment.backend);
    let quorum = args.quorum.or_else(|| experiment.quorums.first().copied()).context("the experiment has no quorum")?;
    // A probe injects no faults.
    let experiment = &Experiment { backend, quorums: vec![quorum], faults: Vec::new(), ..experiment.at(quorum) };
    let cancel = signals::cancel_on_signal(Activity::new("stopping the nodes"))?;
    let system = system_of(experiment).with_context(|| format!("experiment {name}"))?;
    let nodes = system.nodes(experiment, quorum);
    let (dialer, own_delays) = (system.dialer(), system.capabilities().own_delays);
    let spec = ClusterSpec::new(&name, experiment, quorum, nodes, dialer, own_delays);
    let backend = choose_backend(system.as_ref(), experiment, &spec.nodes, None, &cancel).await?;
    note!("backend {}", backend.describe());
    let cluster = SharedCluster::new(backend.cluster(spec)?);
    let starting = cancel.clone();
    let probed = match cluster.with(move |cluster| cluster.up(&starting)).await {
        Ok(endpoints) => match probe_when_ready(system.as_ref(), experiment, &endpoints, &cluster, &cancel).await {
            Ok(probed) => Ok(probed),
            Err(error) => Err(explain(error, &cluster, &cancel).await),
        },
        Err(error) => Err(error.into()),
    };
    let down = cluster.with(|cluster| cluster.down()).await;
    let probed = probed?;
    down?;
    match args.format {
        Format::Text => print(&probed),
        Format::Json => say_json(&Document {
            experiment: &name,
            system: experiment.system.name.as_str(),
            backend: backend.name(),
            quorum,
            steps: probed.steps.iter().map(|(what, step)| document(what, step)).collect(),
            problems: &probed.problems,
        })?,
    }
    Ok(if probed.problems.is_empty() { Exit::Success } else { Exit::Usage })
}

/// Resolves the name of an experiment or a system. A system resolves to the first experiment that uses it, or to the
/// default experiment. The user's names take precedence over the catalog.
pub(super) fn find(config: &Config, name: &str) -> anyhow::Result<(ExperimentName, Experiment)> {
    let by_name = name.parse::<ExperimentName>().ok();
    if let Some(name) = by_name
        && let Some(experiment) = config.experiments.get(&name)
    {
        return Ok((name, experiment.clone()));
    }
    let of_system = config.experiments.iter().find(|(_, experiment)| experiment.system.name.as_str() == name);
    if let Some((name, experiment)) = of_system {
        return Ok((name.clone(), experiment.clone()));
    }
    if let Ok(name) = name.parse()
        && let Some(built_in) = experiments::lookup(config, &name)?
        && config.systems.keys().all(|system| system.as_str() != name.as_str())
    {
        return Ok((name, built_in));
    }
    let system = config.systems.iter().find(|(table, _)| table.as_str() == name);
    match (system, name.parse()) {
        (Some((_, system)), Ok(name)) => Ok((name, default_experiment(system.clone(), &KINDS))),
        _ => {
            let experiments = config.experiments.keys().map(ToString::to_string);
            let mut names: Vec<String> = experiments.chain(config.systems.keys().map(ToString::to_string)).collect();
            names.sort_unstable();
            names.dedup();
            bail!("unknown experiment or system `{name}`; choose one of {}", names.join(", "));
        }
    }
}

async fn probe_when_ready(
    system: &dyn System,
    experiment: &Experiment,
    endpoints: &Endpoints,
    cluster: &SharedCluster,
    cancel: &CancellationToken,
) -> anyhow::Result<Probed> {
    let clock = Clock::monotonic();
    let quorum = experiment.quorums.first().copied().context("the experiment has no quorum")?;
    let session = system.connect(endpoints, experiment, quorum, clock)?;
    let probing = async {
        tokio::select! {
            biased;
            ready = await_ready(session.as_ref(), experiment.followers, &clock) => ready?,
            ended = end_of_a_node(cluster, cancel) => return Err(ended.into()),
        }
        cluster.with(|cluster| cluster.start_epoch()).await?;
        anyhow::Ok(probe_session(session.as_ref(), experiment, &clock).await)
    };
    tokio::select! {
        biased;
        () = cancel.cancelled() => Err(ClusterError::Interrupted.into()),
        probed = probing => probed,
    }
}

/// Prints each request with its result, and then any problems.
fn print(probed: &Probed) {
    for (what, step) in &probed.steps {
        lines(what, step).iter().for_each(|line| say!("{line}"));
    }
    match probed.problems.as_slice() {
        [] => say!("all responses match the system's configuration: labctl can measure this system"),
        problems => problems.iter().for_each(|problem| say!("problem: {problem}")),
    }
}

/// Formats one request and its response.
fn lines(what: &str, step: &Explained) -> Vec<String> {
    let mut lines = vec![format!("{}: {what}", step.node)];
    lines.push(format!("  > {}", step.request));
    lines.extend(step.headers.iter().map(|(name, value)| format!("  > {name}: {value}")));
    lines.extend(step.body.iter().map(|body| format!("  > {body}")));
    if let Some(status) = step.status {
        let (bytes, ms) = (step.answer_bytes, step.latency_us.as_ms());
        lines.push(format!("  < {status} {}  ({bytes} bytes, {ms:.1} ms)", step.answer));
    }
    let width = step.rules.iter().map(|rule| rule.key.len()).max().unwrap_or_default();
    for rule in &step.rules {
        let (verdict, gave) = match &rule.gave {
            Ok(gave) => ("matched", gave),
            Err(why) => ("failed", why),
        };
        let place = rule.place.as_ref().map(|place| format!("  ({place})")).unwrap_or_default();
        lines.push(format!("  {verdict:<7}  {:<width$}  {} -> {gave}{place}", rule.key, rule.written));
    }
    match &step.result {
        Ok(result) => lines.push(format!("  = {result}")),
        // The failed rule has already printed the reason.
        Err(_) if step.rules.iter().any(|rule| rule.gave.is_err()) => lines.push("  = not usable".to_owned()),
        Err(reason) => lines.push(format!("  = not usable: {reason}")),
    }
    lines
}

#[derive(Serialize)]
struct Document<'a> {
    experiment: &'a ExperimentName,
    system: &'a str,
    backend: &'a str,
    quorum: Quorum,
    steps: Vec<StepDocument<'a>>,
    problems: &'a [String],
}

#[derive(Serialize)]
struct StepDocument<'a> {
    step: &'a str,
    node: String,
    request: &'a str,
    headers: Vec<[&'a str; 2]>,
    body: Option<&'a str>,
    status: Option<u16>,
    answer: &'a str,
    answer_bytes: usize,
    latency_us: TimeSpan,
    rules: Vec<RuleDocument<'a>>,
    ok: bool,
    result: &'a str,
}

#[derive(Serialize)]
struct RuleDocument<'a> {
    key: &'a str,
    written: &'a str,
    /// `FILE:LINE:COLUMN`, or null if the rule is a default.
    place: Option<&'a str>,
    matched: bool,
    gave: &'a str,
}

fn document<'a>(what: &'a str, step: &'a Explained) -> StepDocument<'a> {
    let rule = |rule: &'a Rule| {
        let (matched, gave) = either(&rule.gave);
        RuleDocument { key: rule.key, written: &rule.written, place: rule.place.as_deref(), matched, gave }
    };
    let (ok, result) = either(&step.result);
    StepDocument {
        step: what,
        node: step.node.to_string(),
        request: &step.request,
        headers: step.headers.iter().map(|(name, value)| [name.as_str(), value.as_str()]).collect(),
        body: step.body.as_deref(),
        status: step.status,
        answer: &step.answer,
        answer_bytes: step.answer_bytes,
        latency_us: step.latency_us,
        rules: step.rules.iter().map(rule).collect(),
        ok,
        result,
    }
}

fn either(result: &Result<String, String>) -> (bool, &str) {
    match result {
        Ok(text) => (true, text),
        Err(text) => (false, text),
    }
}
