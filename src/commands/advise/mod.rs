//! `labctl advise`: recommends a write quorum without starting a cluster.

mod input;
#[cfg(test)]
mod tests;

use std::fs;
use std::path::Path;

use anyhow::{Context, bail};
use labctl_advice::{Advice, Question, advise, experiment_outline, experiment_rounds, experiment_toml};
use labctl_core::config::Config;
use labctl_core::programs::shell_word;
use labctl_core::suggestion::Suggestion;
use labctl_measure::{Assessment, STOPPED_EARLY};
use labctl_metrics::{LimitKind, QuorumChoice};
use labctl_run::systems::KINDS;

use crate::cli::{Advise, Exit, Format, Paths};
use crate::terminal::output::{check_output, note, say_advice, say_json, write_figure, write_file};

pub(super) fn run(paths: &Paths, args: &Advise) -> anyhow::Result<Exit> {
    let inputs = args.ping.iter().chain(&args.experiment).chain([&paths.config]);
    if let Some(file) = &args.figure {
        check_output(file, inputs.chain(&args.write_experiment)).context("--figure")?;
    }
    if let Some(file) = &args.write_experiment {
        check_output(file, &args.ping).context("--write-experiment")?;
    }
    let (question, measurement) = input::question(paths, args)?;
    // A measured cluster gets a verdict even with too few replicas, because a manager may compensate for them.
    if let Some(measurement) = &measurement
        && input::is_same_store(measurement, args)
    {
        return reassess(paths, args, Assessment::of_question(measurement, question, &args.exclude)?);
    }
    // The notes may explain why there are fewer followers than the user expects.
    question.check_feasible().inspect_err(|_| question.notes.iter().for_each(|line| note!("{line}")))?;
    let mut advice = advise(&question)?;
    if measurement.is_some_and(|measurement| measurement.stopped_early.is_some()) {
        withdraw_recommendation(&mut advice, &question);
    }
    add_hints(&mut advice, args);
    advice.notes.extend(unused_paths(paths, args));

    let command = args
        .write_experiment
        .as_ref()
        .map(|file| write_experiment(file, &question, &advice).context("--write-experiment"))
        .transpose()?;
    if let Some(file) = &args.figure {
        write_figure(file, &advice.plot())?;
    }
    match (args.format, command) {
        (Format::Text, None) => say_advice(advice.to_text()),
        (Format::Text, Some(command)) => {
            let mut lines = experiment_outline(&question, &advice);
            lines.push(format!("To measure this on a local cluster, run:\n  {command}"));
            say_advice(format_args!("{}\n\n{}", advice.to_text(), lines.join("\n")));
        }
        (Format::Json, command) => {
            if command.is_some() {
                advice.notes.extend(experiment_outline(&question, &advice));
            }
            let mut json = advice.to_json();
            json["command"] = command.into();
            say_json(&json)?;
        }
    }
    Ok(exit_code(&advice))
}

/// Interrupted samples confirm no limit, even for another store.
fn withdraw_recommendation(advice: &mut Advice, question: &Question) {
    for index in 0..LimitKind::all(&question.limits).count() {
        advice.withdraw_passes(index, STOPPED_EARLY);
    }
    if advice.quorum.take().is_some() {
        advice.instructions = None;
        advice.conditions.clone_from(&question.warnings);
    }
}

/// Advice on a measured cluster starts from its configuration, as in `labctl measure`.
fn reassess(paths: &Paths, args: &Advise, mut assessment: Assessment<'_>) -> anyhow::Result<Exit> {
    let exit = assessment_exit_code(&assessment);
    // Without a working replica, a limit can still fail, and blocked writes are still reported.
    if exit != Exit::Expectation {
        assessment.measurement.require_replica().context("cannot use the saved measurement")?;
    }
    assessment.advice.notes.extend(unused_paths(paths, args));
    if let Some(file) = &args.figure {
        write_figure(file, &assessment.advice.plot())?;
    }
    match args.format {
        Format::Text => say_advice(assessment.to_text()),
        Format::Json => {
            let mut json = assessment.to_json();
            json["command"] = serde_json::Value::Null;
            say_json(&json)?;
        }
    }
    Ok(exit)
}

pub(super) fn assessment_exit_code(assessment: &Assessment<'_>) -> Exit {
    if assessment.current.is_blocked {
        Exit::Expectation
    } else if assessment.current.verdict().is_none() || assessment.advice.quorum.is_some() {
        Exit::Success
    } else if assessment.rules_out_every_quorum() {
        Exit::Expectation
    } else {
        Exit::Incomplete
    }
}

fn exit_code(advice: &Advice) -> Exit {
    match advice.choice() {
        None | Some(QuorumChoice::Passing { .. }) => Exit::Success,
        Some(QuorumChoice::AllFail) => Exit::Expectation,
        Some(QuorumChoice::NotJudged) => Exit::Incomplete,
    }
}

/// Mentions the options that would complete the advice.
fn add_hints(advice: &mut Advice, args: &Advise) {
    if advice.instructions.is_some() && advice.setting().is_none() {
        let voters = advice.followers.iter().filter(|follower| follower.in_quorum);
        let options: Vec<String> =
            voters.map(|voter| format!("--standby-name {}=NAME", shell_word(&voter.label))).collect();
        advice.conditions.push(format!("To get the setting, add: {}", options.join(" ")));
    }
    if advice.is_measured {
        return;
    }
    if args.write_experiment.is_none() && args.experiment.is_none() && args.named_experiment.is_none() {
        advice
            .notes
            .push("To measure these estimates on a local cluster, add --write-experiment advised.toml.".to_owned());
    }
    if let Some(store) = advice.store.filter(|store| store.system.is_none() && args.write_experiment.is_some()) {
        advice
            .notes
            .push(format!("labctl cannot run {} with these delays, so the experiment uses labnode.", store.title));
    }
}

/// Every command accepts the path options, so the argument parser cannot refuse them.
fn unused_paths(paths: &Paths, args: &Advise) -> impl Iterator<Item = String> {
    let options = [
        (
            "--config",
            args.experiment.is_none()
                && args.named_experiment.is_none()
                && paths.config != Path::new("experiments.toml"),
        ),
        ("--data", paths.data != Path::new("data")),
        ("--report", paths.report != Path::new("report")),
    ];
    options
        .into_iter()
        .filter(|(_, is_unused)| *is_unused)
        .map(|(name, _)| format!("{name} has no effect on this advice."))
}

/// Writes the experiment, and returns the command that runs it. Its results get their own directories.
fn write_experiment(file: &Path, question: &Question, advice: &Advice) -> anyhow::Result<String> {
    let content = experiment_toml(question, advice)?.into_bytes();
    Config::from_bytes(content.clone(), file, &KINDS).context("labctl cannot run this cluster")?;
    if let Ok(existing) = fs::metadata(file)
        && (existing.len() != content.len() as u64 || fs::read(file)? != content)
    {
        bail!("{} already exists; remove it or choose another name", file.display());
    }
    write_file(file, &content)?;

    let stem = file.with_extension("").display().to_string();
    Ok(Suggestion::new("run")
        .arg("all")
        .option("--rounds", experiment_rounds(question, advice))
        .path("--config", file)
        .option("--data", format!("{stem}-data"))
        .option("--report", format!("{stem}-report"))
        .to_string())
}
