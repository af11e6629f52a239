//! Measurements of real servers on loopback.
#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod configurations;
mod patroni;
mod ports;
mod postgres;
mod redis;
mod situations;
mod tls;

use std::time::Duration;

use labctl_core::config::{Expect, Survive};
use labctl_core::model::store::Step;
use labctl_measure::{Assessment, ConnectOptions, Error, MAX_RATE, Measurement, Sampler, Schedule, database};
use labctl_metrics::LimitVerdict;
use tokio_util::sync::CancellationToken;

fn connect(url: &str, variables: &[(&str, &str)]) -> Result<Sampler, Error> {
    let environment = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let database = database(url, &ConnectOptions { environment, ..ConnectOptions::default() })?;
    let sampler = Sampler::open(&*database, CancellationToken::new())?;
    sampler.measurement().require_replica()?;
    Ok(sampler)
}

/// Measures for `seconds`, and calls `after_round` with the number of completed rounds.
fn measure_for(url: &str, seconds: f64, mut after_round: impl FnMut(usize)) -> Result<Measurement, Error> {
    let schedule = Schedule::new(Duration::from_secs_f64(seconds), MAX_RATE).unwrap();
    let (measurement, result) = connect(url, &[])?.run(schedule, |_, rounds| after_round(rounds));
    result.map(|()| measurement)
}

#[track_caller]
fn measure(url: &str) -> Measurement {
    measure_for(url, 0.05, |_| {}).unwrap()
}

fn measure_declared(url: &str, wait: Option<u32>, declared: &ConnectOptions) -> Measurement {
    let database = database(url, &ConnectOptions { wait, ..declared.clone() }).unwrap();
    let sampler = Sampler::open(&*database, CancellationToken::new()).unwrap();
    let (measurement, result) = sampler.run(Schedule::new(Duration::from_millis(1), 1).unwrap(), |_, _| {});
    result.map(|()| measurement).unwrap()
}

fn variable(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |value| value.parse().unwrap())
}

fn passes(measurement: &Measurement) -> bool {
    survive_one(measurement).current.verdict() == Some(LimitVerdict::Passes)
}

/// Stops a server after the second round, and returns the error message.
fn fail_during_run<Server>(url: &str, server: Server) -> String {
    let mut server = Some(server);
    let schedule = Schedule::new(Duration::from_secs(120), MAX_RATE).unwrap();
    let (measurement, result) =
        connect(url, &[]).unwrap().run(schedule, |_, rounds| drop(server.take_if(|_| rounds >= 2)));
    let error = result.unwrap_err();
    assert!(measurement.rounds.len() >= 2 && matches!(error, Error::Unavailable(_)), "{error}");
    error.to_string()
}

/// Asserts that a measurement fails for the given cause, and returns the rest of the message.
#[track_caller]
fn assert_refused(url: &str, cause: &str) -> String {
    let message = measure_for(url, 0.01, |_| {}).unwrap_err().to_string();
    assert!(message.contains(cause) && !message.contains("horse"), "{url}: {message}");
    message.split_once(cause).unwrap().1.to_owned()
}

fn survive_one(measurement: &Measurement) -> Assessment<'_> {
    Assessment::new(measurement, &Expect { survive: Some(Survive::Nodes(1)), ..Expect::default() }, &[], &[]).unwrap()
}

/// Asserts that the text for `--survive 1` contains every phrase.
#[track_caller]
fn assert_reports(measurement: &Measurement, phrases: &[&str]) {
    let text = survive_one(measurement).to_text();
    assert!(phrases.iter().all(|phrase| text.contains(phrase)), "expected {phrases:?} in:\n{text}");
}

fn commands(steps: &[Step]) -> Vec<&String> {
    steps.iter().flat_map(|step| &step.commands).collect()
}

/// No acknowledgement can be faster than its link, however busy the machine is.
#[track_caller]
fn assert_at_least(measurement: &Measurement, delays_ms: &[f64]) {
    for round in &measurement.rounds {
        assert_eq!(round.acknowledged_ms.len(), delays_ms.len());
        assert!(round.acknowledged_ms.iter().zip(delays_ms).all(|(ms, delay)| *ms >= Some(*delay)), "{round:?}");
    }
}
