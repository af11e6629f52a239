//! Tests which cause predicts the divergent values of a system without a trace.
//!
//! Only the last writes to a key decide its final value. A follower that applies writes in order of arrival diverges if
//! an earlier write arrives after the last one, and the send times and the configured delays give that probability.
//!
//! A leader that cancels replication leaves another trace: each key's last value is on the W followers that acknowledged
//! it. A node can have both faults, so a cause that fits the totals still gets only the values that it can explain.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use hashbrown::{HashMap, HashSet};
use statrs::distribution::{Binomial, DiscreteCDF};

use crate::consistency::{Cause, Cell, CellState, Consistency, send_order};
use crate::evidence::Need;
use labctl_core::data::{RunData, WriteOutcome};
use labctl_core::model::{Distribution, Key, Micros, NodeId, WriteId};

/// A count refutes a prediction if a count at least as extreme has a lower probability than this.
const SIGNIFICANCE: f64 = 0.001;

/// Processing time also shifts arrivals, so the true rate may differ from the predicted one by this factor, and exceed
/// it by this share of the values.
const MODEL_FACTOR: f64 = 1.3;
const MODEL_SHARE: f64 = 0.015;

/// A leader that cancels replication is too late to stop some messages, so this share of the predicted loss suffices.
const MIN_SHARE_STOPPED: f64 = 0.7;

/// With few values, both causes can fit. The leader is then blamed only above this log-likelihood ratio (20 to 1).
const CLEAR_EVIDENCE: f64 = 3.0;

/// The number of quantiles over which the delay of a key's last write is averaged.
const QUANTILES: u32 = 50;

/// The last writes of a run and their outcome, or the totals of several runs.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct LastWrites {
    pub compared: u64,
    pub divergent: u64,
    /// The divergent values whose write was sent before the leader's, and after it. Only the former can result from
    /// the race. Both are 0 with a trace.
    pub older: u64,
    pub newer: u64,
    /// The divergent values for which the follower lacks the key.
    pub missing: u64,
    /// The divergent values for which the leader's or the follower's write failed, unless a restart erased the value.
    pub of_failed_writes: u64,
    /// The divergent values that the race predicts. `None` with a trace, for a log, or if the delays are not known.
    pub predicted: Option<f64>,
    /// The divergent values if only W followers store each write.
    pub beyond_quorum: f64,
    /// Of the values without a recorded cause, those that this explains: their key's last value is on at least W followers.
    pub(crate) unsent: u64,
    /// Of the others, those that the race explains.
    pub(crate) raced: u64,
    /// The number of followers if they all ended with the same data, and otherwise 1.
    copies: u64,
    rewritten_keys: u64,
    total_gap_us: i64,
}

impl LastWrites {
    pub fn of(run: &RunData, settled: &Consistency) -> Self {
        let followers = run.manifest.config.followers.get();
        let spare = followers.saturating_sub(run.manifest.quorum.get());
        let gaps_us = last_gaps_us(run);
        let mut last = Self {
            compared: settled.total.pairs(),
            divergent: settled.total.differing(),
            missing: settled.total.missing,
            of_failed_writes: values_of_failed_writes(run, settled),
            beyond_quorum: settled.total.pairs() as f64 * f64::from(spare) / f64::from(followers),
            copies: identical_followers(run),
            rewritten_keys: gaps_us.len() as u64,
            total_gap_us: gaps_us.iter().sum(),
            ..Self::default()
        };
        if Need::Trace.is_met(run) {
            return last;
        }
        let sent: HashMap<WriteId, _> = run.writes.iter().map(|write| (write.write, send_order(write))).collect();
        let mut divergent_followers: HashMap<&str, u32> = HashMap::new();
        settled.differing().for_each(|cell| *divergent_followers.entry(&cell.key).or_default() += 1);
        for cell in settled.differing() {
            let order = send_order_of(cell, &sent);
            last.older += u64::from(order == Some(Ordering::Less));
            last.newer += u64::from(order == Some(Ordering::Greater));
            if cell.cause == Some(Cause::Unknown) && cell.state != CellState::Foreign {
                let has_quorum = divergent_followers[cell.key.as_str()] <= spare;
                last.unsent += u64::from(has_quorum);
                last.raced += u64::from(!has_quorum && order == Some(Ordering::Less));
            }
        }
        // The prediction is for the last writes to each key, and a log has no keys.
        last.predicted = if run.manifest.capabilities().append_log { None } else { predicted_divergence(run) };
        // A failed write need not have reached W followers.
        last.raced = last.raced.saturating_sub(last.of_failed_writes);
        if !last.predicted.is_some_and(|predicted| predicted > 0.0 && last.allows_at_least(last.raced, predicted)) {
            last.raced = 0;
        }
        last
    }

    pub fn total<'a>(runs: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut total = Self { predicted: Some(0.0), copies: u64::MAX, ..Self::default() };
        for run in runs {
            total.compared += run.compared;
            total.divergent += run.divergent;
            total.older += run.older;
            total.newer += run.newer;
            total.missing += run.missing;
            total.of_failed_writes += run.of_failed_writes;
            total.predicted = total.predicted.zip(run.predicted).map(|(total, run)| total + run);
            total.beyond_quorum += run.beyond_quorum;
            total.unsent += run.unsent;
            total.raced += run.raced;
            total.copies = total.copies.min(run.copies);
            total.rewritten_keys += run.rewritten_keys;
            total.total_gap_us += run.total_gap_us;
        }
        total
    }

    /// The mean time between the last two writes to a key. `None` if no key was written twice.
    pub fn mean_gap_ms(&self) -> Option<f64> {
        if self.rewritten_keys == 0 { None } else { Some(self.total_gap_us as f64 / 1e3 / self.rewritten_keys as f64) }
    }

    /// Whether the race can produce `count` divergent values, or more.
    fn allows_at_least(&self, count: u64, predicted: f64) -> bool {
        let share = MODEL_FACTOR * predicted / self.compared as f64 + MODEL_SHARE;
        let below = (count / self.copies).checked_sub(1);
        self.binomial(share).zip(below).is_none_or(|(counts, below)| counts.sf(below) >= SIGNIFICANCE)
    }

    fn allows_at_most(&self, count: u64, predicted: f64) -> bool {
        let counts = self.binomial(predicted / MODEL_FACTOR / self.compared as f64);
        counts.is_none_or(|counts| counts.cdf(count / self.copies) >= SIGNIFICANCE)
    }

    /// Followers with identical data may have shared their delays, so they count as one sample per key. Unequal
    /// probabilities only narrow the distribution (Hoeffding, Annals of Mathematical Statistics 27 (1956), 713-721).
    fn binomial(&self, share: f64) -> Option<Binomial> {
        Binomial::new(share, self.compared / self.copies).ok()
    }

    fn fits_race(&self) -> bool {
        let Some(predicted) = self.predicted else { return false };
        self.allows_at_least(self.older, predicted) && self.allows_at_most(self.older, predicted)
    }

    fn fits_quorum_only(&self) -> bool {
        let surplus = self.divergent.saturating_sub(self.beyond_quorum.round() as u64);
        self.divergent as f64 >= (MIN_SHARE_STOPPED * self.beyond_quorum - 1.0)
            && self.allows_at_least(surplus, self.race_within_quorum())
    }

    /// The followers that store a write are still subject to the race.
    fn race_within_quorum(&self) -> f64 {
        (1.0 - self.beyond_quorum / self.compared.max(1) as f64) * self.predicted.unwrap_or(0.0)
    }

    /// The log-likelihood ratio of the two causes, for normal errors with the largest variance that a count can have.
    fn evidence_for_quorum_only(&self) -> f64 {
        let [race, quorum_only] = [self.predicted.unwrap_or(0.0), self.beyond_quorum + self.race_within_quorum()]
            .map(|predicted| (self.divergent as f64 - predicted).powi(2));
        2.0 * (race - quorum_only) / self.compared.max(1) as f64
    }
}

/// The cause that predicts the divergent values in every run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DivergenceFit {
    /// An older write overwrote a newer one. This explains the values in [`LastWrites::older`], which are the majority.
    Race,
    /// Only W followers store each write.
    QuorumOnly,
}

impl DivergenceFit {
    /// Returns `None` if no value diverged or no cause fits. `runs` must be untraced and free of faults.
    pub fn of(runs: &[LastWrites]) -> Option<Self> {
        let total = LastWrites::total(runs);
        let is_race = 2 * total.older > total.divergent && total.fits_race() && runs.iter().all(LastWrites::fits_race);
        // Many other faults lose as many writes at a low W. Only a run at W = N can refute this one.
        let is_refutable = total.beyond_quorum > 0.0 && runs.iter().any(|run| run.beyond_quorum == 0.0);
        let is_quorum_only = total.unsent > 0 && is_refutable && runs.iter().all(LastWrites::fits_quorum_only);
        let evidence: f64 = runs.iter().map(LastWrites::evidence_for_quorum_only).sum();
        if is_quorum_only && (!is_race || evidence > CLEAR_EVIDENCE) {
            Some(Self::QuorumOnly)
        } else if is_race {
            Some(Self::Race)
        } else {
            None
        }
    }
}

/// Compares the send time of the follower's write with that of the leader's.
fn send_order_of(cell: &Cell, sent: &HashMap<WriteId, impl Ord>) -> Option<Ordering> {
    let (own, leaders) = cell.follower_write.zip(cell.leader_write)?;
    if cell.state == CellState::Stale { Some(sent.get(&own).cmp(&sent.get(&leaders))) } else { None }
}

/// The time between the last two writes to each key that was rewritten, in any order.
fn last_gaps_us(run: &RunData) -> Vec<i64> {
    let mut last_two: HashMap<Key, [Option<Micros>; 2]> = HashMap::new();
    for write in &run.writes {
        let sent_us = Some(send_order(write).0);
        let [before, last] = last_two.entry(write.key).or_default();
        *before = sent_us.min(*last).max(*before);
        *last = sent_us.max(*last);
    }
    last_two.values().filter_map(|[before, last]| Some(((*last)? - (*before)?).get())).collect()
}

fn values_of_failed_writes(run: &RunData, settled: &Consistency) -> u64 {
    let failed = run.writes.iter().filter(|write| write.outcome != WriteOutcome::Ok);
    let failed: HashSet<Option<WriteId>> = failed.map(|write| Some(write.write)).collect();
    let cells = settled.differing().filter(|cell| !matches!(cell.cause, Some(Cause::Erased { .. })));
    cells.filter(|cell| failed.contains(&cell.leader_write) || failed.contains(&cell.follower_write)).count() as u64
}

fn identical_followers(run: &RunData) -> u64 {
    let stores: Vec<_> =
        run.settled.iter().filter(|(node, _)| !node.is_leader()).map(|(_, dump)| &dump.store).collect();
    if stores.array_windows().all(|[a, b]| a == b) { stores.len().max(1) as u64 } else { 1 }
}

fn predicted_divergence(run: &RunData) -> Option<f64> {
    let config = &run.manifest.config;
    let followers = config.followers.get();
    if !Need::IndependentWrites.is_met(run) || !config.network.has_delays(followers) || !run.faults.is_empty() {
        return None;
    }
    let mut sent_ms: BTreeMap<&str, Vec<f64>> = BTreeMap::new();
    for write in &run.writes {
        sent_ms.entry(write.key.as_str()).or_default().push(send_order(write).0.as_ms());
    }
    sent_ms.values_mut().for_each(|times| times.sort_by(f64::total_cmp));
    let mut predicted = 0.0;
    for (follower, link) in NodeId::followers(config.followers).zip(config.network.links(followers)) {
        if run.settled.contains_key(&follower) {
            predicted += sent_ms.values().map(|times| overtaking_probability(times, &link.write)).sum::<f64>();
        }
    }
    Some(predicted)
}

/// The probability that an earlier write arrives after the last one. `sent_ms` is in ascending order.
fn overtaking_probability(sent_ms: &[f64], delay: &Distribution) -> f64 {
    let [earlier_ms @ .., last_ms] = sent_ms else { return 0.0 };
    let mut total = 0.0;
    for quantile in 0..QUANTILES {
        let arrival_ms = last_ms + delay.quantile_ms((f64::from(quantile) + 0.5) / f64::from(QUANTILES));
        let in_time = earlier_ms.iter().rev().map(|sent_ms| delay.cdf(arrival_ms - sent_ms));
        total += 1.0 - in_time.take_while(|probability| *probability < 1.0).product::<f64>();
    }
    total / f64::from(QUANTILES)
}
