//! Measurements of real servers on loopback. `scripts/acceptance/measure` checks the accuracy of the estimates.
#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod postgres;
mod redis;
mod tls;

use std::time::Duration;

use labctl_core::config::{Expect, Survive};
use labctl_measure::{Assessment, ConnectOptions, Error, MAX_RATE, Measurement, Sampler, Schedule, database};
use tokio_util::sync::CancellationToken;

fn connect(url: &str, variables: &[(&str, &str)]) -> Result<Sampler, Error> {
    let environment = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let database = database(url, &ConnectOptions { environment, ..ConnectOptions::default() })?;
    Sampler::connect(&*database, CancellationToken::new())
}

/// Measures until `is_done` returns true for the number of completed rounds, or until the run fails.
fn measure_until(url: &str, mut is_done: impl FnMut(usize) -> bool) -> (Measurement, Error) {
    let cancel = CancellationToken::new();
    let sampler = match Sampler::connect(&*database(url, &ConnectOptions::default()).unwrap(), cancel.clone()) {
        Ok(sampler) => sampler,
        Err(error) => return (Measurement::default(), error),
    };
    let (measurement, result) = sampler.run(Schedule::new(Duration::from_secs(120), MAX_RATE).unwrap(), |_, rounds| {
        if is_done(rounds) {
            cancel.cancel();
        }
    });
    (measurement, result.unwrap_err())
}

/// Measures five rounds.
#[track_caller]
fn measure(url: &str) -> Measurement {
    let (measurement, error) = measure_until(url, |rounds| rounds == 5);
    assert_eq!((error, measurement.rounds.len()), (Error::Interrupted, 5));
    measurement
}

/// Stops a server after the second round, and returns the error message.
fn fail_during_run<Server>(url: &str, server: Server) -> String {
    let mut server = Some(server);
    let (measurement, error) = measure_until(url, |rounds| {
        drop(server.take_if(|_| rounds == 2));
        false
    });
    assert!(measurement.rounds.len() >= 2 && matches!(error, Error::Unavailable(_)), "{error}");
    error.to_string()
}

/// Asserts that a measurement fails for the given cause, and returns the rest of the message.
#[track_caller]
fn assert_refused(url: &str, cause: &str) -> String {
    let message = measure_until(url, |_| true).1.to_string();
    assert!(message.contains(cause) && !message.contains("horse"), "{url}: {message}");
    message.split_once(cause).unwrap().1.to_owned()
}

fn survive_one(measurement: &Measurement) -> Assessment<'_> {
    Assessment::new(measurement, &Expect { survive: Some(Survive::Nodes(1)), ..Expect::default() }, &[]).unwrap()
}

/// No acknowledgement can be faster than its link, however busy the machine is.
#[track_caller]
fn assert_at_least(measurement: &Measurement, delays_ms: &[f64]) {
    for round in &measurement.rounds {
        assert_eq!(round.acknowledged_ms.len(), delays_ms.len());
        assert!(round.acknowledged_ms.iter().zip(delays_ms).all(|(ms, delay)| *ms >= Some(*delay)), "{round:?}");
    }
}
