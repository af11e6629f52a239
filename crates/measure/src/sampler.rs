//! The measurement loop: write on a schedule that is drawn in advance, and poll in between until every replica has acknowledged.
//!
//! The loop blocks its thread, because Tokio's timer cannot sleep for less than a millisecond.

use std::thread::sleep;
use std::time::{Duration, Instant};

use labctl_core::model::named_stream;
use rand::RngExt as _;
use tokio_util::sync::CancellationToken;

use crate::client::{Client, Database, Positions};
use crate::error::Error;
use crate::measurement::{ACK_TIMEOUT, Measurement};
use crate::timeline::{Exchange, MIN_POLL_INTERVAL, Timeline, millis};

/// The highest number of writes per second.
pub const MAX_RATE: u32 = 100;
pub const MAX_DURATION: Duration = Duration::from_secs(3600);

/// A replica that replayed promptly before the run gets this long afterwards, so that a brief lag is not taken for a delay.
const REPLAY_GRACE: Duration = Duration::from_secs(10);

/// Each interval is up to this factor longer than the rate allows. With equal intervals, every write could meet the same
/// phase of a timer, such as the 100 ms period of a container's CPU limit.
const MAX_STRETCH: f64 = 1.1;

/// How long and how often to write.
#[derive(Debug, Clone, Copy)]
pub struct Schedule {
    duration: Duration,
    rate: u32,
    seed: u32,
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
        Ok(Self { duration, rate, seed: jiff::Timestamp::now().subsec_nanosecond().unsigned_abs() })
    }

    fn interval(self) -> Duration {
        Duration::from_secs(1) / self.rate
    }

    /// When each write is due, counted from the start of the run.
    pub fn due_times(self) -> Vec<Duration> {
        let mut rng = named_stream(self.seed.into(), "measure: intervals");
        let mut times = Vec::new();
        let mut due = Duration::ZERO;
        while due < self.duration {
            times.push(due);
            due += self.interval().mul_f64(rng.random_range(1.0..MAX_STRETCH));
        }
        times
    }

    /// Lists every statement that a run would send, and how often.
    pub fn describe(&self, database: &dyn Database) -> String {
        let headings = [
            format!("Before and after the run, on a connection to {}:", database.address()),
            format!("For each write, at most {} per second for {} s:", self.rate, self.duration.as_secs_f64()),
            format!("Until the replicas have the write, at most every {} ms:", millis(MIN_POLL_INTERVAL)),
        ];
        let phases = headings.into_iter().zip(database.statements());
        phases.map(|(heading, lines)| format!("{heading}\n  {}", lines.join("\n  "))).collect::<Vec<_>>().join("\n")
    }
}

/// A connection to a primary, and the samples taken so far. It must not be used from asynchronous code.
pub struct Sampler {
    client: Box<dyn Client>,
    measurement: Measurement,
}

impl Sampler {
    /// Connects and discovers the replicas, without writing anything. A primary without replicas is accepted, because its
    /// setting can still be checked.
    ///
    /// # Errors
    /// If the connection fails, privileges are missing, or the server is not a primary.
    pub fn open(database: &dyn Database, cancel: CancellationToken) -> Result<Self, Error> {
        let (client, cluster) = database.connect(cancel)?;
        let started = format!("{:.0}", jiff::Timestamp::now());
        Ok(Self { client, measurement: Measurement { started, cluster, ..Measurement::default() } })
    }

    pub fn measurement(&self) -> &Measurement {
        &self.measurement
    }

    /// Takes samples, reads the cluster again and disconnects. `progress` receives the elapsed time and the number of
    /// rounds after each round.
    ///
    /// Returns the completed rounds even if the run fails or is interrupted.
    pub fn run(
        mut self,
        mut schedule: Schedule,
        progress: impl FnMut(Duration, usize),
    ) -> (Measurement, Result<(), Error>) {
        if self.measurement.require_replica().is_err() {
            schedule.duration = schedule.interval();
        }
        self.measurement.seed = Some(schedule.seed);
        let result = self.observe(schedule, progress);
        self.measurement.stopped_early = result.as_ref().err().map(Error::to_string);
        (self.measurement, result)
    }

    fn observe(&mut self, schedule: Schedule, progress: impl FnMut(Duration, usize)) -> Result<(), Error> {
        self.measurement.lagging = self.find_lagging(schedule, ACK_TIMEOUT)?;

        let due_times = schedule.due_times();
        let mut timeline = Timeline::new(due_times.clone(), self.measurement.cluster.standbys.len());
        let result = self.sample(&due_times, &mut timeline, progress);
        (self.measurement.rounds, self.measurement.earliest_ms) = timeline.rounds();
        let standbys = self.measurement.cluster.standbys.iter().enumerate();
        let stalled = standbys.filter(|(index, _)| timeline.is_stalled(*index));
        self.measurement.down.extend(stalled.map(|(_, standby)| standby.label.clone()));
        result?;

        self.measurement.lagging = self.find_lagging(schedule, REPLAY_GRACE)?;
        self.measurement.afterwards = Some(self.client.read_cluster()?);
        Ok(())
    }

    fn sample(
        &mut self,
        due_times: &[Duration],
        timeline: &mut Timeline,
        mut progress: impl FnMut(Duration, usize),
    ) -> Result<(), Error> {
        let started = Instant::now();
        let (mut slot, mut completed) = (0, 0);
        loop {
            let next_write = due_times.get(slot).copied();
            let next_poll = timeline.next_poll().filter(|_| next_write.is_some() || !timeline.has_timed_out());
            let Some(next) = next_write.into_iter().chain(next_poll).min() else { return Ok(()) };
            sleep(next.saturating_sub(started.elapsed()).min(ACK_TIMEOUT / 2));

            let sent = started.elapsed();
            let due = due_times.partition_point(|due| *due <= sent);
            let (exchange, response) = if due > slot {
                let write = self.client.write()?;
                let exchange = Exchange { sent, committed: write.committed_at - started, answered: started.elapsed() };
                timeline.add_write(write.position, exchange, slot..due);
                slot = due;
                (exchange, write.acknowledged)
            } else {
                let response = self.client.poll()?;
                let answered = started.elapsed();
                (Exchange { sent, committed: answered, answered }, response)
            };
            timeline.add_poll(exchange, &self.standby_positions(&response, timeline)?);
            if timeline.completed() > completed {
                completed = timeline.completed();
                progress(started.elapsed(), completed);
            }
        }
    }

    /// The acknowledged positions in the order of the standbys. Fails if one that counts towards the quorum has
    /// disconnected. Any other then acknowledges nothing more, like a stalled one.
    fn standby_positions(&mut self, response: &Positions, timeline: &Timeline) -> Result<Vec<u64>, Error> {
        let policy = &self.measurement.cluster.policy;
        let mut positions = Vec::new();
        for (index, standby) in self.measurement.cluster.standbys.iter().enumerate() {
            let is_needed = policy.quorum > 0 && policy.candidates.contains(&standby.label);
            // The primary eventually drops a stalled replica, which is no new failure.
            if is_needed && !response.contains_key(&standby.id) && !timeline.is_stalled(index) {
                self.measurement.down.push(standby.label.clone());
                return Err(Error::Unavailable(format!(
                    "replica {} disconnected from the primary; check the logs of both servers, and measure again",
                    standby.label
                )));
            }
            positions.push(response.get(&standby.id).copied().unwrap_or(0));
        }
        Ok(positions)
    }

    /// The IDs of the replication clients that do not apply a write in time. Those that lagged before get
    /// [`ACK_TIMEOUT`], and the others get `timeout`.
    fn find_lagging(&mut self, schedule: Schedule, timeout: Duration) -> Result<Vec<String>, Error> {
        if self.client.poll_applied()?.is_empty() {
            return Ok(Vec::new());
        }
        let pause = schedule.interval().max(Duration::from_millis(50));
        let target = self.client.write()?;
        loop {
            sleep(pause);
            let waited = target.committed_at.elapsed().saturating_sub(pause);
            let behind = self.client.poll_applied()?.into_iter().filter(|(_, position)| *position < target.position);
            let behind: Vec<String> = behind.map(|(id, _)| id).collect();
            let is_known =
                behind.iter().all(|id| self.measurement.lagging.contains(id) || self.measurement.is_down(id));
            if behind.is_empty() || waited >= if is_known { ACK_TIMEOUT } else { timeout } {
                return Ok(behind);
            }
            // A standby reports its replay position when it acknowledges the next write.
            self.client.write()?;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn due_times(seconds: u64, rate: u32, seed: u32) -> Vec<Duration> {
        Schedule { duration: Duration::from_secs(seconds), rate, seed }.due_times()
    }

    #[test]
    fn the_rate_is_a_maximum_and_the_seed_decides_the_times() {
        for rate in [1, 10, MAX_RATE] {
            let times = due_times(120, rate, 1);
            assert!(times.array_windows().all(|[earlier, later]| *later - *earlier >= Duration::from_secs(1) / rate));
            assert!(times.len() as u32 > 113 * rate);
            assert!(times == due_times(120, rate, 1) && times != due_times(120, rate, 2));
        }
    }

    #[test]
    fn the_writes_meet_every_phase_of_a_timer() {
        for (rate, period_ms) in [(10, 100), (10, 1000), (5, 100), (1, 100), (20, 50), (MAX_RATE, 10)] {
            let times = due_times(u64::from(1200 / rate), rate, 1);
            for quarter in 0..4 {
                let is_within = |due: &&Duration| due.as_micros() / (250 * period_ms) % 4 == quarter;
                let share = times.iter().filter(is_within).count() as f64 / times.len() as f64;
                assert!((0.2..0.3).contains(&share), "{rate} per second, {period_ms} ms: {share}");
            }
        }
    }
}
