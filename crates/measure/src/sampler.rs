//! The measurement loop: write, poll until every replica has acknowledged, and wait for the next round.
//!
//! The loop blocks its thread, because Tokio's timer cannot sleep for less than a millisecond.

use std::collections::VecDeque;
use std::thread::sleep;
use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

use crate::client::{Client, Database, Positions};
use crate::error::Error;
use crate::measurement::{ACK_TIMEOUT, Measurement, Round};

/// The highest number of writes per second.
pub const MAX_RATE: u32 = 100;
pub const MAX_DURATION: Duration = Duration::from_secs(3600);

const MIN_POLL_INTERVAL: Duration = Duration::from_micros(500);
/// The polling interval grows to the write's age divided by this, which keeps the error at 2% with few polls.
const POLL_BACKOFF: u32 = 50;

/// How long and how often to write.
#[derive(Debug, Clone, Copy)]
pub struct Schedule {
    duration: Duration,
    rate: u32,
}

impl Schedule {
    /// # Errors
    /// If a value is zero, or exceeds [`MAX_DURATION`] or [`MAX_RATE`].
    pub fn new(duration: Duration, rate: u32) -> Result<Self, Error> {
        if duration.is_zero() || duration > MAX_DURATION {
            return Err(Error::Invalid(format!("--duration must be above 0 and at most {}s", MAX_DURATION.as_secs())));
        }
        if !(1..=MAX_RATE).contains(&rate) {
            return Err(Error::Invalid(format!("--rate must be from 1 to {MAX_RATE} writes per second")));
        }
        Ok(Self { duration, rate })
    }

    /// Lists every statement that a run would send, and how often.
    pub fn describe(&self, database: &dyn Database) -> String {
        let headings = [
            format!("Once, on a single connection to {}:", database.address()),
            format!("For each write, at most {} per second for {} s:", self.rate, self.duration.as_secs_f64()),
            format!(
                "Until the replicas have the write, at most every {} ms for {} s:",
                millis(MIN_POLL_INTERVAL),
                ACK_TIMEOUT.as_secs()
            ),
        ];
        let phases = headings.into_iter().zip(database.statements());
        phases.map(|(heading, lines)| format!("{heading}\n  {}", lines.join("\n  "))).collect::<Vec<_>>().join("\n")
    }
}

/// A connection to a primary, and the samples taken so far. It must not be used from asynchronous code.
pub struct Sampler {
    client: Box<dyn Client>,
    measurement: Measurement,
    /// The commit time and log position of each write that is younger than [`ACK_TIMEOUT`].
    recent: VecDeque<(Instant, u64)>,
    /// The position of the latest write that has timed out. A replica is stalled while it is behind this position.
    overdue: u64,
}

impl Sampler {
    /// Connects and discovers the replicas, without writing anything.
    ///
    /// # Errors
    /// If the connection fails, privileges are missing, or the server is not a primary with at least one replica.
    pub fn connect(database: &dyn Database, cancel: CancellationToken) -> Result<Self, Error> {
        let (client, cluster) = database.connect(cancel)?;
        if cluster.standbys.is_empty() {
            let blocked = if cluster.policy.quorum > 0 { ", so the current setting blocks every write" } else { "" };
            let problem = format!(
                "the primary has no replicas connected{blocked}; start a replica, or plan a cluster with `labctl advise`"
            );
            return Err(Error::Unavailable([vec![problem], cluster.excluded].concat().join("\n")));
        }
        let started = format!("{:.0}", jiff::Timestamp::now());
        let measurement = Measurement { started, cluster, ..Measurement::default() };
        Ok(Self { client, measurement, recent: VecDeque::new(), overdue: 0 })
    }

    pub fn measurement(&self) -> &Measurement {
        &self.measurement
    }

    /// Takes samples and disconnects. `progress` receives the elapsed time and the number of rounds after each round.
    ///
    /// Returns the completed rounds even if the run fails or is interrupted.
    pub fn run(
        mut self,
        schedule: Schedule,
        progress: impl FnMut(Duration, usize),
    ) -> (Measurement, Result<(), Error>) {
        let result = self.sample(schedule, progress);
        self.measurement.stopped_early = result.as_ref().err().map(Error::to_string);
        (self.measurement, result)
    }

    fn sample(&mut self, schedule: Schedule, mut progress: impl FnMut(Duration, usize)) -> Result<(), Error> {
        let (started, interval) = (Instant::now(), Duration::from_secs(1) / schedule.rate);
        let mut due = started;
        while due < started + schedule.duration {
            sleep(due.saturating_duration_since(Instant::now()));
            let round = self.round()?;
            self.measurement.rounds.push(round);
            progress(started.elapsed(), self.measurement.rounds.len());
            if self.measurement.down.len() == self.measurement.cluster.standbys.len() {
                return Err(Error::Unavailable(format!(
                    "every replica is stalled: none acknowledged a write within {} s; check their logs and the network",
                    ACK_TIMEOUT.as_secs()
                )));
            }
            // A slow round postpones the schedule, so that a struggling server never receives a burst.
            due = (due + interval).max(Instant::now());
        }
        Ok(())
    }

    /// Times one write. It does not wait for stalled replicas, which would otherwise slow every round to the timeout.
    fn round(&mut self) -> Result<Round, Error> {
        let sent = Instant::now();
        let write = self.client.write()?;
        self.recent.push_back((write.committed_at, write.position));
        let mut round = Round {
            local_ms: millis(write.committed_at - sent),
            acknowledged_ms: vec![None; self.measurement.cluster.standbys.len()],
            resolution_ms: millis(MIN_POLL_INTERVAL),
        };
        let (mut response, mut polled, mut previous_age) = (write.acknowledged, sent, None);
        loop {
            let age = sent.elapsed();
            let positions = self.standby_positions(&response)?;
            for (time, position) in round.acknowledged_ms.iter_mut().zip(&positions) {
                if time.is_none() && *position >= write.position {
                    *time = Some(millis(age));
                    round.resolution_ms = round.resolution_ms.max(millis(age - previous_age.unwrap_or(age)));
                }
            }
            self.update_stalled(&positions, polled);
            if !positions.iter().any(|position| (self.overdue..write.position).contains(position)) {
                return Ok(round);
            }
            sleep(MIN_POLL_INTERVAL.max(age / POLL_BACKOFF).saturating_sub(polled.elapsed()));
            (polled, previous_age) = (Instant::now(), Some(age));
            response = self.client.poll()?;
        }
    }

    /// The acknowledged positions in the order of the standbys. Fails if a standby has disconnected.
    fn standby_positions(&mut self, response: &Positions) -> Result<Vec<u64>, Error> {
        let standbys = &self.measurement.cluster.standbys;
        let missing = standbys.iter().filter(|standby| !response.contains_key(&standby.id));
        let missing: Vec<String> = missing.map(|standby| standby.label.clone()).collect();
        // The primary eventually drops a stalled replica, which is no new failure.
        if let Some(label) = missing.iter().find(|label| !self.measurement.down.contains(label)) {
            self.measurement.down.push(label.clone());
            return Err(Error::Unavailable(format!(
                "replica {label} disconnected from the primary; check the logs of both servers, and measure again"
            )));
        }
        Ok(standbys.iter().map(|standby| response.get(&standby.id).copied().unwrap_or(0)).collect())
    }

    /// Timeouts are evaluated as of the time that the poll was sent, so a delayed response cannot make a replica look stalled.
    fn update_stalled(&mut self, positions: &[u64], polled: Instant) {
        while let Some(&(committed_at, position)) = self.recent.front()
            && committed_at + ACK_TIMEOUT <= polled
        {
            self.overdue = position;
            self.recent.pop_front();
        }
        let standbys = self.measurement.cluster.standbys.iter().zip(positions);
        let stalled = standbys.filter(|(_, position)| **position < self.overdue);
        self.measurement.down = stalled.map(|(standby, _)| standby.label.clone()).collect();
    }
}

fn millis(duration: Duration) -> f64 {
    duration.as_micros() as f64 / 1000.0
}
