//! Turns the arguments of `labctl advise` into a question.

use std::path::Path;

use anyhow::{Context, bail};
use labctl_advice::sources::{self, ProbeFile};
use labctl_advice::{Basis, MeasuredRun, Question, Scope};
use labctl_core::config::{Expect, ExperimentName};
use labctl_core::input::without_passwords;
use labctl_core::model::Store;
use labctl_measure::Measurement;

use crate::cli::{Advise, Paths};
use crate::commands::saved;
use crate::lab;
use crate::lab::experiments;
use crate::terminal::output::note;

/// The question, and the saved measurement that supplied its round trips, if any.
pub(super) fn question(paths: &Paths, args: &Advise) -> anyhow::Result<(Question, Option<Measurement>)> {
    let (mut question, measurement) = match args.experiment.as_deref().and_then(Measurement::find) {
        Some(directory) => {
            let measurement = Measurement::load(&directory)?;
            let mut question = measurement.question();
            question.notes.insert(0, format!("Read {} ({}).", directory.display(), measurement.headline()));
            (question, Some(measurement))
        }
        None => (network(paths, args)?, None),
    };
    let is_about_cluster = measurement.as_ref().is_some_and(|measurement| is_same_store(measurement, args));
    if args.experiment.is_some() && !is_about_cluster && !args.exclude.is_empty() {
        bail!("--exclude applies only to a --ping file, or to a saved measurement without another --store");
    }
    override_limits(&mut question.limits, args);
    if let Some(Store(store)) = args.store {
        let is_same = question.store.is_some_and(|measured| measured.name == store.name);
        question.set_store(store);
        if matches!(question.basis, Basis::Runs(_)) && !is_same {
            question.scope.push(Scope::OtherSystem);
        }
    }
    if let Some(work) = args.work {
        question.add_work(work)?;
    }
    question.assign_zones(&args.zone)?;
    question.assign_names(&args.standby_name)?;
    Ok((question, measurement))
}

/// Whether the question is about the measured cluster, and not about another store on its network.
pub(super) fn is_same_store(measurement: &Measurement, args: &Advise) -> bool {
    args.store.is_none_or(|Store(store)| store.name == measurement.cluster.store)
}

fn network(paths: &Paths, args: &Advise) -> anyhow::Result<Question> {
    if args.experiment.iter().chain(&args.ping).any(|path| is_connection_string(&path.to_string_lossy())) {
        bail!(
            "`labctl advise` does not connect to a database; use `labctl measure`, or pass a file of round trips with --ping"
        );
    }
    if let Some(name) = &args.named_experiment {
        return experiment(paths, name);
    }
    Ok(match &args.experiment {
        Some(directory) if directory.is_dir() => saved_runs(paths, directory)?,
        Some(name) => experiment(paths, &name.to_string_lossy().parse().map_err(anyhow::Error::msg)?)?,
        None if !args.ping.is_empty() => {
            let files = args.ping.iter().map(|path| ProbeFile::read(path).with_context(|| path.display().to_string()));
            let leader_zone = args.zone.iter().find_map(|zone| zone.strip_prefix("leader="));
            sources::from_probe_files(&files.collect::<Result<Vec<_>, _>>()?, &args.exclude, leader_zone)?
        }
        None if !args.regions.is_empty() => sources::from_regions(&args.regions)?,
        None => sources::from_delays(&args.delay, args.followers)?,
    })
}

fn experiment(paths: &Paths, name: &ExperimentName) -> anyhow::Result<Question> {
    Ok(sources::from_experiment(&experiments::find(&experiments::read(paths)?, Some(name))?.1))
}

/// A connection string may contain a password, so it must not reach an error message that quotes a path.
fn is_connection_string(argument: &str) -> bool {
    argument.contains("://") || without_passwords(argument) != argument
}

/// Saved runs do not record limits or zones, so those come from the current configuration.
fn saved_runs(paths: &Paths, directory: &Path) -> anyhow::Result<Question> {
    let paths = &Paths { data: directory.to_owned(), ..paths.clone() };
    let mut saved = saved::select(&lab::Lab::read(paths), None)?.pop().context("no saved runs were found")?;
    let all = saved.read(|run| (run.round, run.manifest.quorum, MeasuredRun::new(&run)))?;
    saved::warn(&saved);
    saved.check_sound()?;
    // As in the report, the first round decides which W were measured.
    let mut runs = Vec::new();
    for (round, quorum, run) in all {
        if saved.first_round.iter().any(|first| first.manifest.quorum == quorum) {
            runs.push(run);
        } else {
            note!("W = {quorum} of round {round} is excluded, because the first round lacks that W");
        }
    }
    // A majority-based system runs a larger cluster for each W, so the last run has the most followers.
    let mut experiment = saved.first_round.last().context("no saved runs were found")?.manifest.config.clone();
    if let Some(current) = lab::with(paths, |lab| Ok(lab.experiment(&saved.name)))? {
        (experiment.expect, experiment.network.zones) = (current.expect, current.network.zones);
    }
    Ok(sources::from_runs(&experiment, runs))
}

fn override_limits(limits: &mut Expect, args: &Advise) {
    limits.median_ms = args.median.or(limits.median_ms);
    limits.p99_ms = args.p99.or(limits.p99_ms);
    if args.survive.is_some() {
        (limits.survive, limits.successor, limits.writes_may_pause) =
            (args.survive, args.successor, args.writes_may_pause);
    }
}
