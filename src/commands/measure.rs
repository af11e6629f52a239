//! `labctl measure`: checks the replication setting of a running database.

use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::Context;
use indicatif::ProgressBar;
use labctl_clusters::ImageLimit;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Expect, Successor, Survive};
use labctl_core::suggestion::Suggestion;
use labctl_measure::{Assessment, ConnectOptions, Database, Error, Measurement, Sampler, Schedule};
use labctl_metrics::{LEAST_SAMPLES_FOR_P99, LimitVerdict};
use labctl_run::waits::Wait;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use super::advise;
use super::signals::{Activity, cancel_on_signal};
use crate::cli::{Exit, Format, Measure, Paths};
use crate::terminal::heartbeat;
use crate::terminal::output::{bar_style, bars, note, say, say_advice, say_json, verbatim};

/// The subdirectory of the data and report directories that holds one directory per measurement.
pub(super) const DIRECTORY: &str = "measure";

pub(super) async fn run(paths: &Paths, args: &Measure) -> anyhow::Result<Exit> {
    let schedule = Schedule::new(args.duration, args.rate)?;
    let database = labctl_measure::database(&args.url.0, &connect_options(args))?;
    if args.dry_run {
        let [once, per_write, per_poll] = database.statements();
        match args.format {
            Format::Text => verbatim(schedule.describe(&*database)),
            Format::Json => say_json(&json!({ "once": once, "per_write": per_write, "per_poll": per_poll }))?,
        }
        return Ok(Exit::Success);
    }
    let cancel = cancel_on_signal(Activity::new("evaluating the samples taken so far"))?;
    tokio::task::block_in_place(|| measure(paths, args, &*database, schedule, cancel))
}

fn connection_error(error: Error, address: String) -> anyhow::Error {
    let limit = if matches!(error, Error::Unavailable(_)) { ImageLimit::of_address(&address) } else { None };
    let error = anyhow::Error::new(error).context(address);
    match limit {
        Some(limit) => error.context(limit),
        None => error,
    }
}

fn measure(
    paths: &Paths,
    args: &Measure,
    database: &dyn Database,
    schedule: Schedule,
    cancel: CancellationToken,
) -> anyhow::Result<Exit> {
    let sampler = Sampler::open(database, cancel).map_err(|error| connection_error(error, database.address()))?;
    // Without a replica, a check can still fail, and blocked writes are still reported.
    if !args.check && sampler.measurement().cluster.policy.quorum == 0 {
        sampler.measurement().require_replica().with_context(|| database.address())?;
    }
    Assessment::check_arguments(sampler.measurement(), &limits(args), &args.zone, &args.exclude)?;
    if !args.no_save {
        [&paths.data, &paths.report].into_iter().try_for_each(|root| check_writable(&root.join(DIRECTORY)))?;
    }
    let (measurement, outcome) = sample(sampler, schedule, args);
    let has_samples = !measurement.rounds.is_empty();
    let saved = (has_samples && !args.no_save).then(|| save(&measurement, paths)).transpose()?;
    let is_interrupted = has_samples && outcome == Err(Error::Interrupted);
    if !is_interrupted {
        outcome.with_context(|| database.address())?;
    }

    let assessment = Assessment::new(&measurement, &limits(args), &args.zone, &args.exclude)?;
    let verdict = assessment.current.verdict();
    let is_failed_check = args.check && matches!(verdict, Some(LimitVerdict::Fails(_)));
    let evidence = if is_failed_check { Ok(()) } else { measurement.require_replica() };
    if evidence.is_ok() || assessment.current.is_blocked {
        present(&assessment, saved.as_deref(), paths, args)?;
    }
    evidence.with_context(|| database.address())?;
    Ok(match verdict {
        _ if is_interrupted => Exit::Interrupted,
        _ if !args.check => advise::assessment_exit_code(&assessment),
        Some(LimitVerdict::Passes) => Exit::Success,
        Some(LimitVerdict::Fails(_)) => Exit::Expectation,
        Some(LimitVerdict::NotJudged(_)) | None => Exit::Incomplete,
    })
}

fn connect_options(args: &Measure) -> ConnectOptions {
    let variables = env::vars_os().map(|(name, value)| (name.display().to_string(), value.display().to_string()));
    ConnectOptions {
        environment: variables.collect_btree(),
        ca_file: args.cacert.clone(),
        wait: args.wait,
        patroni: args.patroni.as_ref().map(|url| url.0.clone()),
        manual_restart: args.manual_restart,
        min_replicas: args.min_replicas_to_write,
    }
}

fn limits(args: &Measure) -> Expect {
    let Measure { median: median_ms, p99: p99_ms, survive, writes_may_pause, successor, .. } = *args;
    Expect { median_ms, p99_ms, survive, writes_may_pause, successor, ..Expect::default() }
}

/// Fails before the run if its results could not be saved afterwards.
fn check_writable(directory: &Path) -> anyhow::Result<()> {
    let probe = fs::create_dir_all(directory).and_then(|()| tempfile::tempfile_in(directory));
    probe
        .map(drop)
        .with_context(|| format!("cannot write to {} (see --data, --report and --no-save)", directory.display()))
}

fn sample(sampler: Sampler, schedule: Schedule, args: &Measure) -> (Measurement, Result<(), Error>) {
    let seconds = args.duration.as_secs_f64();
    note!("measuring {} for {seconds} s; Ctrl-C stops early", sampler.measurement().cluster.address);
    for effect in &sampler.measurement().cluster.side_effects {
        note!("warning: {effect}");
    }
    if args.p99.is_some() && (schedule.due_times().len() as u64) < LEAST_SAMPLES_FOR_P99 {
        note!(
            "warning: confirming the --p99 limit takes at least {LEAST_SAMPLES_FOR_P99} writes; \
             raise --duration or --rate"
        );
    }
    let style = bar_style("{bar:30} {percent:>3}% {msg}");
    let bar = bars().add(ProgressBar::new(args.duration.as_millis() as u64).with_style(style));
    let _heartbeat = heartbeat::start_if_bar_is_hidden();
    let wait = Wait::listed("measurement", "sending writes");
    let result = sampler.run(schedule, |elapsed, writes| {
        bar.set_position(elapsed.as_millis() as u64);
        bar.set_message(format!("writes: {writes}"));
    });
    bar.finish_and_clear();
    drop(wait);
    result
}

fn save(measurement: &Measurement, paths: &Paths) -> anyhow::Result<PathBuf> {
    let directory = measurement.save(&paths.data.join(DIRECTORY)).context("cannot save the samples")?;
    note!("saved the samples in {}", directory.display());
    Ok(directory)
}

/// The command that repeats this assessment in full. A saved measurement has no limits, zones or exclusions.
fn details_command(data: &str, args: &Measure) -> Suggestion {
    let mut command = Suggestion::new("advise").arg(data);
    for (flag, limit) in [("--median", args.median), ("--p99", args.p99)] {
        command = command.optional(flag, limit.map(|ms| format!("{ms}ms")));
    }
    match args.survive {
        Some(Survive::Nodes(nodes)) => command = command.option("--survive", nodes),
        Some(Survive::Zone) => command = command.option("--survive", "zone"),
        None => {}
    }
    if args.writes_may_pause {
        command = command.flag("--writes-may-pause");
    }
    if args.successor == Successor::Any {
        command = command.option("--successor", "any");
    }
    for (flag, values) in [("--zone", &args.zone), ("--exclude", &args.exclude)] {
        for value in values {
            command = command.option(flag, value);
        }
    }
    command
}

/// Prints the result, and writes the report if the samples were saved.
fn present(assessment: &Assessment<'_>, data: Option<&Path>, paths: &Paths, args: &Measure) -> anyhow::Result<()> {
    let report = data.and_then(Path::file_name).map(|name| paths.report.join(DIRECTORY).join(name));
    report.iter().try_for_each(|directory| assessment.write_report(directory))?;
    let page = report.map(|directory| directory.join("report.html").display().to_string());
    let data = data.map(|directory| directory.display().to_string());
    match args.format {
        Format::Text => {
            say_advice(if args.details { assessment.to_text() } else { assessment.summary() });
            if let Some((page, data)) = page.zip(data) {
                say!("Report: {page}\nFor the details, or to try other limits: {}", details_command(&data, args));
            } else if !args.details {
                say!("For the evidence and every W, add --details.");
            }
        }
        Format::Json => {
            let mut json = assessment.to_json();
            (json["data"], json["report"]) = (data.into(), page.into());
            say_json(&json)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, Command, FromArgMatches as _};

    use super::*;

    #[test]
    fn the_details_command_repeats_every_argument_of_the_assessment() {
        for arguments in [
            "--median 2.5ms --p99 60ms --survive 1 --writes-may-pause --exclude db2 --exclude role=app",
            "--survive zone --successor any --zone leader=east --zone db2=west",
        ] {
            let words = ["measure", "postgres://db1", "--check"].into_iter().chain(arguments.split(' '));
            let matches = Measure::augment_args(Command::new("measure")).get_matches_from(words);
            let command = details_command("data", &Measure::from_arg_matches(&matches).unwrap());
            assert_eq!(command.arguments().join(" ".as_ref()), *format!("advise data {arguments}"));
        }
    }
}
