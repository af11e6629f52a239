//! `labctl probe`: shows how each configured rule interprets a write, a read and a dump, and tests the settings.

use anyhow::{Context, bail};
use labctl_core::config::{Config, Experiment, ExperimentName, default_experiment};
use labctl_core::model::{Quorum, TimeSpan};
use labctl_core::suggestion::Suggestion;
use labctl_run::copies::explain_start;
use labctl_run::discovery::Hints;
use labctl_run::probe::{Effect, Effects, PriorStarts, Probed, Trial, Verdict, probe_session, test_effects};
use labctl_run::systems::{Explained, KINDS, Rule, system_of};
use labctl_run::waits::Wait;
use serde::Serialize;

use super::nodes::choose_backend;
use super::signals::{self, Activity};
use crate::cli::{Exit, Format, Paths, Probe};
use crate::lab::{experiments, own_nodes};
use crate::terminal::heartbeat;
use crate::terminal::output::{note, say, say_json};

/// Starts the system, probes it, and prints the results.
pub(super) async fn probe(paths: &Paths, args: &Probe) -> anyhow::Result<Exit> {
    let given = args.experiment.as_deref().or(Some(args.name.as_str()).filter(|name| !name.is_empty()));
    let cancel = signals::cancel_on_signal(Activity::new("stopping the nodes"))?;
    let _heartbeat = heartbeat::start();
    let lab = match own_nodes::candidates(paths, given.as_slice(), args.backend) {
        Some(located) => own_nodes::lab_to_run(paths, &located, args.backend, &Suggestion::new("probe").arg("quorum"))?,
        None => None,
    };
    let (config, known_effects) = match lab {
        Some(file) => {
            let found = own_nodes::discover(&file, &Hints::default(), &cancel).await?;
            (found.config, Some(found.effects))
        }
        None => (experiments::read(paths)?, None),
    };
    let (name, experiment) = find(&config, given.unwrap_or(config.default.as_str()))?;
    let backend = args.backend.unwrap_or(experiment.backend);
    let quorum = args.quorum.or_else(|| experiment.quorums.first().copied()).context("the experiment has no quorum")?;
    // A probe does not inject the experiment's faults.
    let experiment = &Experiment { backend, quorums: vec![quorum], faults: Vec::new(), ..experiment.at(quorum) };
    let system = system_of(experiment).with_context(|| format!("experiment {name}"))?;
    let backend = choose_backend(system.as_ref(), experiment, &system.nodes(experiment, quorum), None, &cancel).await?;
    note!("backend {}", backend.describe());
    let _wait = Wait::listed(&name, "starting the nodes and testing the mapping");
    let started = Trial::start(&PriorStarts::default(), backend.as_ref(), &name, experiment, &cancel).await;
    let trial = started.map_err(|error| explain_start(error, experiment, backend.as_ref()))?;
    let mut probed = trial.finish(probe_session(trial.session.as_ref(), experiment, &trial.clock)).await?;
    if args.format == Format::Text {
        probed.steps.iter().flat_map(|(what, step)| lines(what, step)).for_each(|line| say!("{line}"));
    }
    let effects = match known_effects {
        _ if !probed.is_leader_usable() => Effects::default(),
        Some(effects) => effects,
        None => test_effects(backend.as_ref(), &name, experiment, &cancel).await?,
    };
    probed.add_effects(&effects, quorum.get());
    match args.format {
        Format::Text => print_verdict(&probed, &effects),
        Format::Json => say_json(&Document {
            experiment: &name,
            system: experiment.system.name.as_str(),
            backend: backend.name(),
            quorum,
            steps: probed.steps.iter().map(|(what, step)| document(what, step)).collect(),
            effects: &effects.tested,
            problems: &probed.problems,
        })?,
    }
    Ok(if !probed.problems.is_empty() {
        Exit::Usage
    } else if is_inconclusive(&effects) {
        Exit::Incomplete
    } else {
        Exit::Success
    })
}

fn is_inconclusive(effects: &Effects) -> bool {
    effects.tested.iter().any(|effect| effect.verdict == Verdict::Inconclusive)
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

fn print_verdict(probed: &Probed, effects: &Effects) {
    for Effect { subject, verdict, evidence } in &effects.tested {
        match verdict {
            Verdict::Confirmed => say!("confirmed: {}: {evidence}", subject.name()),
            Verdict::Inconclusive => say!("inconclusive: {}: {evidence}", subject.name()),
            // These are among the problems.
            Verdict::Refuted => {}
        }
    }
    probed.problems.iter().for_each(|problem| say!("problem: {problem}"));
    if probed.problems.is_empty() && !is_inconclusive(effects) {
        say!("all responses match the system's configuration: labctl can measure this system");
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
    effects: &'a [Effect],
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
