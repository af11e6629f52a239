//! Recomputes an experiment's results from its CSV and JSON files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use labctl_metrics::{CauseCounts, Exclusion};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::cases::Case;

#[derive(Deserialize)]
pub(super) struct Write {
    pub(super) write: usize,
    pub(super) key: String,
    pub(super) version: Option<u64>,
    pub(super) value: String,
    pub(super) start_us: i64,
    #[serde(default)]
    sent_us: Option<i64>,
    latency_us: i64,
    http_status: Option<u16>,
    outcome: String,
}

#[derive(Deserialize)]
pub(super) struct Message {
    pub(super) version: u64,
    follower: String,
    pub(super) outcome: String,
}

#[derive(Deserialize)]
pub(super) struct Arrival {
    pub(super) follower: String,
    pub(super) version: u64,
    pub(super) key: String,
    pub(super) applied: bool,
    pub(super) at_us: i64,
}

#[derive(Deserialize)]
pub(super) struct FaultEvent {
    pub(super) begun_us: i64,
    pub(super) node: String,
    kind: String,
}

#[derive(Deserialize)]
pub(super) struct Dump {
    pub(super) store: BTreeMap<String, String>,
    pub(super) versions: BTreeMap<String, u64>,
}

pub(super) struct Run {
    pub(super) writes: Vec<Write>,
    pub(super) messages: Vec<Message>,
    pub(super) arrivals: Vec<Arrival>,
    pub(super) faults: Vec<FaultEvent>,
    pub(super) leader: Option<Dump>,
    /// The name and the final dump of every follower.
    pub(super) followers: Vec<(String, Option<Dump>)>,
    pub(super) is_settled: bool,
    /// Whether labctl promoted a follower after the leader failed.
    pub(super) has_failover: bool,
}

/// All rounds at one W.
pub(super) struct Level {
    pub(super) quorum: usize,
    pub(super) runs: Vec<Run>,
}

pub(super) struct Results {
    pub(super) case: Case,
    pub(super) levels: Vec<Level>,
}

fn rows<T: DeserializeOwned>(path: &Path) -> Vec<T> {
    let text = fs::read(path).unwrap_or_default();
    csv::Reader::from_reader(text.as_slice()).deserialize().map(Result::unwrap).collect()
}

fn json<T: DeserializeOwned>(path: &Path) -> Option<T> {
    Some(serde_json::from_slice(&fs::read(path).ok()?).unwrap())
}

pub(super) fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

impl Write {
    pub(super) fn end_us(&self) -> i64 {
        self.start_us + self.latency_us
    }

    pub(super) fn sent_us(&self) -> i64 {
        self.sent_us.unwrap_or(self.start_us)
    }

    pub(super) fn latency_ms(&self) -> f64 {
        self.latency_us as f64 / 1000.0
    }
}

impl Run {
    fn read(dir: &Path, followers: u32) -> Self {
        let names = (1..=followers).map(|number| format!("f{number}"));
        Self {
            writes: rows(&dir.join("writes.csv")),
            messages: rows(&dir.join("replication.csv")),
            arrivals: rows(&dir.join("arrivals.csv")),
            faults: rows(&dir.join("faults.csv")),
            leader: json(&dir.join("leader.json")),
            followers: names.map(|name| (name.clone(), json(&dir.join(format!("{name}.json"))))).collect(),
            is_settled: json::<Value>(&dir.join("manifest.json")).unwrap()["settled"] == true,
            has_failover: dir.join("failover.json").exists(),
        }
    }

    pub(super) fn acknowledged(&self) -> impl Iterator<Item = &Write> {
        self.writes.iter().filter(|write| write.outcome == "ok")
    }

    pub(super) fn responses_with(&self, status: u16) -> usize {
        self.writes.iter().filter(|write| write.http_status == Some(status)).count()
    }

    /// The failed writes whose value is in a final dump.
    pub(super) fn stored_failures(&self) -> usize {
        let dumps: Vec<&Dump> = self.followers.iter().flat_map(|(_, dump)| dump).chain(&self.leader).collect();
        let failed = self.writes.iter().filter(|write| write.outcome != "ok");
        failed.filter(|write| dumps.iter().any(|dump| dump.store.get(&write.key) == Some(&write.value))).count()
    }

    /// The writes per second, from the first request, or the start if all failed, to the last response.
    pub(super) fn writes_per_s(&self) -> f64 {
        let first_us = self.writes.iter().map(|write| write.start_us).min().unwrap();
        let start_us = if self.acknowledged().next().is_some() { first_us } else { 0 };
        1e6 * self.writes.len() as f64 / (self.writes.iter().map(Write::end_us).max().unwrap() - start_us) as f64
    }

    /// The send times of each key's writes in milliseconds, in ascending order.
    fn sent_ms(&self) -> Vec<Vec<f64>> {
        let mut by_key: BTreeMap<&str, Vec<f64>> = BTreeMap::new();
        self.writes.iter().for_each(|write| by_key.entry(&write.key).or_default().push(write.sent_us() as f64 / 1e3));
        by_key.values_mut().for_each(|times| times.sort_by(f64::total_cmp));
        by_key.into_values().collect()
    }

    /// The time between the last two writes to each key. Empty if the run cannot be compared.
    pub(super) fn gaps_ms(&self) -> Vec<f64> {
        let keys = self.sent_ms().into_iter().filter(|_| self.is_settled && self.leader.is_some());
        keys.filter_map(|times| times.last_chunk().map(|[before, last]| last - before)).collect()
    }

    /// The mean number of divergent values if the same writes had new uniform delays and no version checks.
    pub(super) fn simulated_divergence(&self, spread_ms: f64) -> f64 {
        const TRIALS: usize = 4_000;
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        let mut divergent = 0;
        for times in self.sent_ms() {
            for _ in 0..TRIALS {
                let arrivals: Vec<f64> = times.iter().map(|sent| sent + spread_ms * rng.random::<f64>()).collect();
                divergent += usize::from(arrivals.iter().any(|arrival| Some(arrival) > arrivals.last()));
            }
        }
        (divergent * self.followers.len()) as f64 / TRIALS as f64
    }

    pub(super) fn timed_out_messages(&self) -> usize {
        self.messages.iter().filter(|message| message.outcome == "timeout").count()
    }

    pub(super) fn took_time(&self) -> bool {
        let first_us = self.writes.iter().map(|write| write.start_us).min().unwrap();
        self.writes.iter().any(|write| write.end_us() - first_us > self.writes.len() as i64)
    }

    /// Whether a write started more than 5 ms late. A case has at most 100 writes, so one is enough for a warning.
    pub(super) fn is_behind_schedule(&self) -> bool {
        self.writes.iter().any(|write| write.sent_us.is_some_and(|sent_us| sent_us > write.start_us + 5000))
    }

    /// The messages that reached a follower after a newer write to their key.
    fn overtaken(&self) -> usize {
        let mut overtaken = 0;
        for (index, row) in self.arrivals.iter().enumerate() {
            let mut earlier = self.arrivals[..index].iter().filter(|other| other.follower == row.follower);
            overtaken += usize::from(earlier.any(|other| other.key == row.key && other.version > row.version));
        }
        overtaken
    }

    /// Whether a write that failed was in flight when a fault began.
    fn is_interrupted(&self) -> bool {
        let mut starts = self.faults.iter().filter(|event| !["restart", "resume", "heal"].contains(&&*event.kind));
        starts.any(|fault| {
            let mut failed = self.writes.iter().filter(|write| write.outcome != "ok");
            failed.any(|write| write.start_us < fault.begun_us && fault.begun_us <= write.end_us())
        })
    }

    /// The compared values, each with its follower and key. Empty if the run cannot be compared.
    fn comparisons(&self) -> Vec<(&str, &String, Option<&String>)> {
        let Some(leader) = self.leader.as_ref().filter(|_| self.is_settled) else { return Vec::new() };
        let mut values = Vec::new();
        for (name, dump) in self.followers.iter().filter_map(|(name, dump)| Some((name, dump.as_ref()?))) {
            values.extend(leader.store.keys().map(|key| (name.as_str(), key, dump.store.get(key))));
        }
        values
    }

    /// The cause of each divergent value, and whether the leader's or the follower's write failed.
    fn divergent(&self) -> Vec<(CauseCounts, bool)> {
        let mut divergent = Vec::new();
        for (follower, key, value) in self.comparisons() {
            let leader = self.leader.as_ref().unwrap();
            if value != Some(&leader.store[key]) {
                let mut values = value.into_iter().chain([&leader.store[key]]);
                let has_failed = values.any(|value| self.acknowledged().all(|write| write.value != *value));
                divergent.push((self.cause(follower, leader.versions[key]), has_failed));
            }
        }
        divergent
    }

    /// A restart is another cause.
    pub(super) fn values_of_failed_writes(&self) -> usize {
        self.divergent().iter().filter(|(cause, has_failed)| *has_failed && cause.erased == 0).count()
    }

    fn cause(&self, follower: &str, newest: u64) -> CauseCounts {
        let none = CauseCounts::default();
        if self.arrivals.iter().any(|row| row.follower == follower && row.version == newest) {
            return CauseCounts { reordered: 1, ..none };
        }
        let message = self.messages.iter().find(|row| row.follower == follower && row.version == newest).unwrap();
        match message.outcome.as_str() {
            "timeout" => CauseCounts { timed_out: 1, ..none },
            "failed" => CauseCounts { failed: 1, ..none },
            _ => CauseCounts { erased: 1, ..none },
        }
    }

    fn is_compared(&self) -> bool {
        self.is_settled && self.leader.is_some() && self.followers.iter().any(|(_, dump)| dump.is_some())
    }

    /// The number of acknowledged writes that an older write overwrote on some follower.
    fn overwritten(&self) -> usize {
        let (mut stored, mut overwritten) = (BTreeMap::new(), BTreeSet::new());
        for row in self.arrivals.iter().filter(|row| row.applied) {
            let previous = stored.insert((&row.follower, &row.key), row.version);
            overwritten.extend(previous.filter(|previous| *previous > row.version));
        }
        self.acknowledged().filter(|write| overwritten.contains(&write.version.unwrap())).count()
    }
}

impl Level {
    pub(super) fn sum(&self, count: impl Fn(&Run) -> usize) -> usize {
        self.runs.iter().map(count).sum()
    }

    pub(super) fn writes(&self) -> usize {
        self.sum(|run| run.writes.len())
    }

    pub(super) fn acknowledged(&self) -> usize {
        self.sum(|run| run.acknowledged().count())
    }

    pub(super) fn failed(&self) -> usize {
        self.writes() - self.acknowledged()
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.runs.iter().any(Run::is_interrupted)
    }

    /// The latencies of all rounds, in the order of the writes.
    pub(super) fn latencies_ms(&self) -> Vec<f64> {
        let mut latencies = Vec::new();
        for run in &self.runs {
            let cutoff_us =
                run.faults.first().filter(|_| self.is_interrupted()).map_or(i64::MAX, |fault| fault.begun_us);
            latencies.extend(run.acknowledged().filter(|write| write.end_us() <= cutoff_us).map(Write::latency_ms));
        }
        latencies
    }

    pub(super) fn mean_ms(&self) -> f64 {
        mean(&self.latencies_ms())
    }

    pub(super) fn quantile_ms(&self, p: f64) -> f64 {
        let mut sorted = self.latencies_ms();
        sorted.sort_by(f64::total_cmp);
        let rank = p * (sorted.len() - 1) as f64;
        let (below, above) = (sorted[rank.floor() as usize], sorted[rank.ceil() as usize]);
        below + (above - below) * rank.fract()
    }

    /// The mean time between the last two writes to a key. It is NaN if no key was written twice.
    pub(super) fn mean_gap_ms(&self) -> f64 {
        mean(&self.runs.iter().flat_map(Run::gaps_ms).collect::<Vec<_>>())
    }

    /// Why this W has a latency but may not be used for a trend.
    pub(super) fn exclusion(&self) -> Option<Exclusion> {
        match self.latencies_ms().len() {
            0 => None,
            _ if self.is_interrupted() => Some(Exclusion::Interrupted),
            count if count < self.failed() => Some(Exclusion::MostFailed),
            count => (count < 10).then_some(Exclusion::TooFewWrites),
        }
    }

    /// Whether every write here was slower than every write at `lower`.
    pub(super) fn is_wholly_slower_than(&self, lower: &Self) -> bool {
        self.quantile_ms(0.0) > lower.quantile_ms(1.0)
    }

    pub(super) fn causes(&self) -> CauseCounts {
        self.runs.iter().flat_map(Run::divergent).map(|(cause, _)| cause).sum()
    }

    /// The divergent and the compared values. `None` if none diverged but some round could not be compared.
    pub(super) fn divergence(&self) -> Option<(usize, usize)> {
        let divergent = self.causes().total() as usize;
        (divergent > 0 || self.runs.iter().all(Run::is_compared))
            .then(|| (divergent, self.sum(|run| run.comparisons().len())))
    }

    pub(super) fn has_diverged(&self) -> bool {
        self.causes().total() > 0
    }

    pub(super) fn has_matched(&self) -> bool {
        matches!(self.divergence(), Some((0, _)))
    }

    pub(super) fn has_absent_follower(&self) -> bool {
        self.runs.iter().flat_map(|run| &run.followers).any(|(_, dump)| dump.is_none())
    }

    pub(super) fn overtaken(&self) -> usize {
        self.sum(Run::overtaken)
    }

    pub(super) fn overwritten(&self) -> usize {
        self.sum(Run::overwritten)
    }

    pub(super) fn has_lost_messages(&self) -> bool {
        self.runs.iter().flat_map(|run| &run.messages).any(|message| message.outcome != "acked")
    }
}

impl Results {
    pub(super) fn read(case: &Case, root: &Path) -> Self {
        let mut levels = Vec::new();
        for quorum in &case.quorums {
            let runs = (1..=case.rounds).map(|round| Run::read(&Case::run_dir(root, round, *quorum), case.followers));
            levels.push(Level { quorum: *quorum as usize, runs: runs.collect() });
        }
        Self { case: case.clone(), levels }
    }

    pub(super) fn at(&self, quorum: u32) -> &Level {
        self.levels.iter().find(|level| level.quorum == quorum as usize).unwrap()
    }

    pub(super) fn is_nothing_written(&self) -> bool {
        self.levels.iter().all(|level| level.acknowledged() == 0)
    }

    /// The quorums from which a trend in latency may be stated.
    pub(super) fn comparable(&self) -> Vec<&Level> {
        self.levels.iter().filter(|level| !level.latencies_ms().is_empty() && level.exclusion().is_none()).collect()
    }

    /// The number of divergent values with each cause.
    pub(super) fn causes(&self) -> CauseCounts {
        self.levels.iter().map(Level::causes).sum()
    }
}
