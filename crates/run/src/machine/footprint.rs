//! Estimates the peak memory of a command, including the nodes that it simulates or starts.
//!
//! The constants are measured peaks with a margin of about a tenth. `scripts/acceptance/memory` compares them with the
//! present program.

use labctl_core::config::{BackendChoice, Experiment, KeyOrder};
use labctl_core::input::MIB;
use labctl_core::model::Quorum;

/// The program itself, and the program while it draws the plots of an exploration or of a run.
pub(super) const PROGRAM_BYTES: u64 = 64 * MIB;
const EXPLORING_BYTES: u64 = 100 * MIB;
const REPORTING_BYTES: u64 = 160 * MIB;

/// A run copies the trace of its replication messages from the nodes. An exploration reads it in place.
const RUN: RecordBytes = RecordBytes { per_write: 390, per_message: 270 };
const EXPLORATION: RecordBytes = RecordBytes { per_write: 290, per_message: 40 };
const BYTES_PER_READ: u64 = 260;
const BYTES_PER_MESSAGE_IN_FLIGHT: u64 = 1_000;
/// How often a value is held for its write.
const COPIES_PER_WRITE: f64 = 2.3;
/// A simulated node shares its values with its dumps. A real node sends a copy for each dump.
const SIMULATED_ENTRY: EntryCost = EntryCost { bytes: 650, copies: 1.15 };
const REAL_ENTRY: EntryCost = EntryCost { bytes: 1_200, copies: 3.3 };
/// One latency or lag that an exploration keeps for each seed, and then sorts.
const BYTES_PER_TIME: u64 = 16;

#[derive(Clone, Copy)]
struct RecordBytes {
    per_write: u64,
    per_message: u64,
}

/// The cost of one key on one node, in its store and in two dumps.
#[derive(Clone, Copy)]
struct EntryCost {
    bytes: u64,
    /// How often its value is held.
    copies: f64,
}

/// What a command does with an experiment.
#[derive(Debug, Clone, Copy)]
pub enum Task<'a> {
    /// Measures up to `jobs` of the quorums at once.
    Run { quorums: &'a [Quorum], jobs: usize, has_report: bool },
    /// Simulates the seeds of one quorum, with `threads` runs at once.
    Explore { quorum: Quorum, seeds: u64, threads: usize },
}

impl Task<'_> {
    pub fn peak_bytes(self, experiment: &Experiment) -> u64 {
        match self {
            Self::Run { quorums, jobs, has_report } => {
                // One more run is saved while the others are measured.
                let held = quorums.len().min(jobs + 1) as u64;
                let in_flight = quorums.iter().map(|quorum| in_flight_bytes(experiment, *quorum)).max().unwrap_or(0);
                let program = if has_report { REPORTING_BYTES } else { PROGRAM_BYTES };
                let entry = if experiment.backend == BackendChoice::Sim { SIMULATED_ENTRY } else { REAL_ENTRY };
                program + held * record_bytes(experiment, RUN, entry) + quorums.len().min(jobs) as u64 * in_flight
            }
            Self::Explore { quorum, seeds, threads } => {
                // A write has a latency, a lag, and an arrival at each follower that it did not wait for.
                let times = 2 + u64::from(experiment.followers.get().saturating_sub(quorum.get()));
                let per_seed = u64::from(experiment.workload.writes.get()) * times * BYTES_PER_TIME;
                let per_run =
                    record_bytes(experiment, EXPLORATION, SIMULATED_ENTRY) + in_flight_bytes(experiment, quorum);
                (EXPLORING_BYTES + threads as u64 * per_run).saturating_add(seeds.saturating_mul(per_seed))
            }
        }
    }
}

fn record_bytes(experiment: &Experiment, record: RecordBytes, entry: EntryCost) -> u64 {
    let writes = u64::from(experiment.workload.writes.get());
    let followers = u64::from(experiment.followers.get());
    let entries = written_keys(experiment) * (followers + 1);
    let reads = (writes as f64 * experiment.clients.reads_per_write()) as u64;
    let values = writes as f64 * COPIES_PER_WRITE + entries as f64 * entry.copies;
    writes * (record.per_write + record.per_message * followers)
        + entries * entry.bytes
        + reads * BYTES_PER_READ
        + values as u64 * u64::from(experiment.workload.value_bytes.get())
}

/// Messages outlive the write that sent them, and accumulate for a follower that is slower than the quorum. At W = 0, all
/// writes may be sent before the first message arrives.
fn in_flight_bytes(experiment: &Experiment, quorum: Quorum) -> u64 {
    let workload = &experiment.workload;
    let mut round_trips_ms = experiment.network.typical_round_trips_ms(experiment.followers.get());
    round_trips_ms.sort_by(f64::total_cmp);
    let write_ms = quorum.get().checked_sub(1).and_then(|index| round_trips_ms.get(index as usize));
    let mut messages = 0;
    for round_trip_ms in &round_trips_ms {
        let slowness = write_ms.map_or(f64::INFINITY, |write_ms| (round_trip_ms / write_ms).max(1.0));
        let limit = 2.0 * f64::from(workload.concurrency.get()) * slowness;
        messages += limit.min(workload.writes.get().into()) as u64;
    }
    messages * BYTES_PER_MESSAGE_IN_FLIGHT
}

/// Estimates the number of distinct keys from above. Drawing the keys would take seconds for a large workload.
fn written_keys(experiment: &Experiment) -> u64 {
    let workload = &experiment.workload;
    let (keys, writes) = (workload.keys.get(), workload.writes.get());
    if workload.key_order != KeyOrder::Zipf {
        return keys.min(writes).into();
    }
    // The ranks from 2^i to 2^(i+1) have similar probabilities. Such a group has at most one distinct key per write.
    let exponent = f64::from(workload.zipf_exponent.unwrap_or_default());
    let mut groups = Vec::new();
    for first in (0..=keys.ilog2()).map(|power| 1 << power) {
        let size = f64::from((keys - first + 1).min(first));
        groups.push((size, size * f64::from(first).powf(-exponent)));
    }
    let total_weight: f64 = groups.iter().map(|(_, weight)| weight).sum();
    groups.iter().map(|(size, weight)| size.min(f64::from(writes) * weight / total_weight)).sum::<f64>().ceil() as u64
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use labctl_core::config::FollowerNetwork;
    use labctl_core::model::NodeId;

    use super::*;

    #[test]
    fn the_estimate_is_between_a_measured_peak_and_twice_that_peak() {
        // Writes, keys, value bytes, read share and followers, and the peak MiB of `run 1 --no-report` and of `explore`.
        for (writes, keys, value_bytes, read_share, followers, peaks_mib) in [
            (100, 10, 0, 0.0, 5, [48, 87]),
            (60_000, 10, 0, 0.0, 5, [130, 88]),
            (12_000, 12_000, 0, 0.0, 5, [87, 90]),
            (3_000, 3_000, 0, 0.0, 25, [93, 90]),
            (500, 10, 65_536, 0.0, 1, [117, 111]),
            (150, 150, 65_536, 0.0, 5, [126, 125]),
            (5_000, 10, 0, 0.99, 5, [165, 160]),
        ] {
            let mut experiment = Experiment { followers: followers.try_into().unwrap(), ..Experiment::default() };
            experiment.backend = BackendChoice::Sim;
            experiment.workload.writes = writes.try_into().unwrap();
            experiment.workload.keys = keys.try_into().unwrap();
            experiment.workload.value_bytes = value_bytes.try_into().unwrap();
            experiment.clients.read_share = read_share.try_into().unwrap();
            let quorum = Quorum::constant(1);
            let run = Task::Run { quorums: &[quorum], jobs: 1, has_report: false };
            for (task, peak_mib) in [run, Task::Explore { quorum, seeds: 1, threads: 1 }].into_iter().zip(peaks_mib) {
                let estimate_mib = task.peak_bytes(&experiment) / MIB;
                assert!((peak_mib..=2 * peak_mib).contains(&estimate_mib), "{task:?}: {estimate_mib} for {peak_mib}");
            }
        }
    }

    #[test]
    fn the_estimate_includes_the_backlog_of_slow_followers() {
        let mut experiment = Experiment { backend: BackendChoice::Sim, ..Experiment::default() };
        experiment.workload.writes = 30_000.try_into().unwrap();
        experiment.network.delay = "uniform(0,1)".parse().unwrap();
        for index in 2..5 {
            let slow = FollowerNetwork { delay: "constant(50000)".parse().ok(), ..FollowerNetwork::default() };
            experiment.network.follower.insert(NodeId::Follower(index), slow);
        }
        let run = Task::Run { quorums: &[Quorum::constant(1)], jobs: 1, has_report: false };
        let (estimate_mib, peak_mib) = (run.peak_bytes(&experiment) / MIB, 144);
        assert!((peak_mib..=2 * peak_mib).contains(&estimate_mib), "{estimate_mib}");
    }

    #[test]
    fn the_estimate_of_distinct_keys_is_between_their_number_and_twice_that_number() {
        for (writes, keys, exponent) in
            [(5_000, 10, 1.0), (5_000, 5_000, 0.2), (5_000, 5_000, 1.0), (5_000, 1_000_000, 1.5)]
        {
            let mut experiment = Experiment::default();
            experiment.workload.writes = writes.try_into().unwrap();
            experiment.workload.keys = keys.try_into().unwrap();
            experiment.workload.key_order = KeyOrder::Zipf;
            experiment.workload.zipf_exponent = Some(exponent.try_into().unwrap());
            let drawn = BTreeSet::from_iter(experiment.workload.key_numbers(1)).len() as u64;
            let estimate = written_keys(&experiment);
            assert!((drawn..=2 * drawn).contains(&estimate), "exponent {exponent}: {estimate} for {drawn}");
        }
    }
}
