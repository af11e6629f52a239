//! Paired comparison of the same writes at two quorums. Each write has the same delays in both runs, so any difference
//! in its latency is due to the quorum.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher};

use hashbrown::{HashMap, HashSet};
use serde::Serialize;

use crate::evidence::{Need, are_writes_dependent};
use crate::statistics::descriptive::{Dependence, Mean, Quantile, Sample, Series};
use labctl_core::collections::CollectBTree as _;
use labctl_core::data::{RunData, WriteOutcome, WriteRow};
use labctl_core::model::{Micros, Packed, RowIndex, TimeSpan, WriteId, pack_fields};

/// The per-write change in latency between two quorums, computed as the higher quorum's latency minus the lower
/// quorum's.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Paired {
    /// The lower W.
    pub from: u32,
    /// The higher W.
    pub to: u32,
    /// Writes acknowledged in both runs.
    pub n: u64,
    /// Writes with identical traced delays in both runs. The statistics use only these writes.
    pub same_delays: u64,
    /// Writes whose delays differed between the runs.
    pub other_delays: u64,
    /// The mean latency of the paired writes at the lower W, in milliseconds.
    pub from_mean_ms: Option<f64>,
    /// The mean latency of the paired writes at the higher W, in milliseconds.
    pub to_mean_ms: Option<f64>,
    /// The autocorrelation of the differences.
    pub dependence: Dependence,
    /// The mean difference.
    pub mean: Option<Mean>,
    /// The median difference.
    pub median: Option<Quantile>,
    /// Writes that were faster at the higher W.
    pub sooner: u64,
    /// The predicted mean difference in milliseconds, if both runs belong to one experiment.
    pub predicted_mean_ms: Option<f64>,
}

/// The data that a paired comparison needs from one run.
#[derive(Debug, Clone, PartialEq)]
pub struct Pairable {
    /// W.
    pub(crate) quorum: u32,
    are_dependent: bool,
    /// The acknowledged writes, sorted by start time.
    writes: Packed<PairableWrite>,
}

/// An acknowledged write.
#[derive(Debug, Clone, Copy, PartialEq)]
struct PairableWrite {
    write: WriteId,
    latency_us: TimeSpan,
    /// A hash of the write's delays, or `None` if they are not in the leader's trace. The collision probability is
    /// 2^-64.
    drawn: Option<u64>,
}
pack_fields!(PairableWrite: write, latency_us, drawn);

impl Pairable {
    /// Returns `None` if the per-write delays are unknown or the latencies are correlated.
    pub fn of(run: &RunData) -> Option<Self> {
        (Need::Delays.is_met(run) && Need::IndependentWrites.is_met(run)).then(|| Self::from_any_run(run))
    }

    /// Accepts any run. If its latencies are correlated, pairs are counted but no statistics are computed.
    pub(crate) fn from_any_run(run: &RunData) -> Self {
        let (mut traced, mut hashes) = (RowIndex::up_to(run.writes.len()), Vec::new());
        run.for_each_traced_write(|write, copies| {
            let mut hasher = DefaultHasher::new();
            copies.iter().for_each(|row| (row.follower, row.delay_us).hash(&mut hasher));
            traced.insert(write.get(), hashes.len());
            hashes.push(hasher.finish());
        });
        let acknowledged = run.writes.iter().filter(|row| row.outcome == WriteOutcome::Ok);
        let mut rows: Vec<&WriteRow> = acknowledged.collect();
        rows.sort_by_key(|row| (row.start_us, row.write));
        let write = |row: &WriteRow| {
            let drawn = traced.get(row.write.get()).map(|index| hashes[index]);
            PairableWrite { write: row.write, latency_us: row.latency_us, drawn }
        };
        Self {
            quorum: run.manifest.quorum.get(),
            are_dependent: are_writes_dependent(run),
            writes: rows.into_iter().map(write).collect(),
        }
    }

    /// Appends a later round. Its writes are renumbered from `first_write`, so that each is paired within its round.
    pub(crate) fn append(&mut self, round: &Self, first_write: u64) {
        for row in round.writes.iter() {
            self.writes.push(PairableWrite { write: WriteId::new(row.write.get().saturating_add(first_write)), ..row });
        }
    }

    fn by_number(&self) -> impl Fn(WriteId) -> Option<PairableWrite> {
        let index = RowIndex::new(self.writes.len(), self.writes.iter().map(|row| row.write.get()));
        move |write| Some(self.writes.at(index.get(write.get())?))
    }
}

impl Paired {
    /// Compares two runs write by write.
    pub fn between(from: &Pairable, to: &Pairable) -> Self {
        Self::between_filtered(from, to, |_| true)
    }

    /// Like [`Self::between`], but only for the writes that `include` selects.
    pub(crate) fn between_filtered(from: &Pairable, to: &Pairable, include: impl Fn(WriteId) -> bool) -> Self {
        let by_number = to.by_number();
        let included = from.writes.iter().filter(|row| include(row.write));
        let both: Vec<(PairableWrite, PairableWrite)> =
            included.filter_map(|row| Some((row, by_number(row.write)?))).collect();
        let can_be_paired = !from.are_dependent && !to.are_dependent;
        let drawn = both.iter().filter(|(row, other)| can_be_paired && row.drawn.is_some() && other.drawn.is_some());
        let (same, others): (Vec<_>, Vec<_>) = drawn.partition(|(row, other)| row.drawn == other.drawn);
        let latencies_us = same.iter().map(|(row, other)| (row.latency_us, other.latency_us));
        let (from_us, to_us): (Vec<TimeSpan>, Vec<TimeSpan>) = latencies_us.unzip();
        let differences: Vec<Micros> = from_us.iter().zip(&to_us).map(|(from, to)| Micros::from(*to) - *from).collect();
        let series = Series::new(&differences, false);
        let mean_ms = |times: Vec<TimeSpan>| times.into_iter().collect::<Sample>().mean_ms();
        Self {
            from: from.quorum,
            to: to.quorum,
            n: both.len() as u64,
            same_delays: same.len() as u64,
            other_delays: others.len() as u64,
            sooner: differences.iter().filter(|difference| **difference < Micros::ZERO).count() as u64,
            from_mean_ms: mean_ms(from_us),
            to_mean_ms: mean_ms(to_us),
            dependence: series.dependence(),
            mean: series.mean(),
            median: series.quantile(0.5),
            predicted_mean_ms: None,
        }
    }

    /// Whether every write had the same delays in both runs.
    pub fn is_paired(&self) -> bool {
        self.n > 0 && self.same_delays == self.n
    }
}

/// Compares every pair of runs, ordered by the lower and then the higher quorum. `predicted_ms` maps W to the predicted
/// mean latency.
pub fn paired(runs: &[Pairable], predicted_ms: &HashMap<u32, f64>) -> Vec<Paired> {
    let between = |from: &Pairable, to: &Pairable| {
        let pair = Paired::between(from, to);
        let both = predicted_ms.get(&pair.from).zip(predicted_ms.get(&pair.to));
        Paired { predicted_mean_ms: both.map(|(from, to)| to - from), ..pair }
    };
    let by_quorum: BTreeMap<_, _> = runs.iter().map(|run| (run.quorum, run)).collect_btree();
    let ordered: Vec<&Pairable> = by_quorum.into_values().collect();
    let pairs = ordered.iter().enumerate().flat_map(|(i, from)| ordered[i + 1..].iter().map(move |to| (*from, *to)));
    pairs.map(|(from, to)| between(from, to)).collect()
}

/// The writes that were acknowledged with identical delays in all of the runs.
pub(crate) fn same_writes(runs: &[&Pairable]) -> HashSet<WriteId> {
    let Some((first, others)) = runs.split_first() else { return HashSet::new() };
    let others: Vec<_> = others.iter().map(|run| run.by_number()).collect();
    let is_same = |row: &PairableWrite| {
        row.drawn.is_some() && others.iter().all(|other| other(row.write).is_some_and(|other| other.drawn == row.drawn))
    };
    first.writes.iter().filter(is_same).map(|row| row.write).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{RunBuilder, right_leader};

    fn between(from: &RunData, to: &RunData) -> Paired {
        Paired::between(&Pairable::from_any_run(from), &Pairable::from_any_run(to))
    }

    fn lab(quorum: u32) -> RunData {
        RunBuilder::new(quorum).load(right_leader).build()
    }

    #[test]
    fn no_write_is_faster_at_a_higher_quorum() {
        let runs: Vec<RunData> = [3, 1, 5].map(lab).into();
        let predicted = |latency: crate::Latency| Some((latency.quorum, latency.predicted?.mean_ms));
        let figures = runs.iter().map(crate::Latency::of).filter_map(predicted).collect();
        let pairs = paired(&runs.iter().filter_map(Pairable::of).collect::<Vec<_>>(), &figures);
        assert_eq!(pairs.iter().map(|pair| (pair.from, pair.to)).collect::<Vec<_>>(), [(1, 3), (1, 5), (3, 5)]);
        for pair in &pairs {
            assert!(pair.is_paired());
            assert_eq!((pair.n, pair.same_delays, pair.other_delays, pair.sooner), (100, 100, 0, 0));
            let (mean, predicted) = (pair.mean.unwrap(), pair.predicted_mean_ms.unwrap());
            assert!((predicted - 1000.0 / 6.0 * f64::from(pair.to - pair.from)).abs() < 1e-9);
            assert!((mean.value_ms - predicted).abs() <= 4.0 * mean.standard_error_ms.unwrap(), "{mean:?}");
        }
    }

    #[test]
    fn the_difference_is_higher_minus_lower_quorum() {
        let run = |quorum, latency_us| RunBuilder::new(quorum).write_with_delays(0, latency_us, &[1; 5]).build();
        let pair = between(&run(1, 5_000), &run(2, 3_500));
        assert_eq!((pair.mean.unwrap().value_ms, pair.sooner), (-1.5, 1));
    }

    #[test]
    fn only_writes_acknowledged_at_both_are_compared() {
        let (at_w1, mut at_w2) = (lab(1), lab(2));
        at_w2.writes[0].outcome = WriteOutcome::Failed;
        at_w2.writes.remove(7);
        assert_eq!(between(&at_w1, &at_w2).n, 98);
        assert_eq!(paired(&[Pairable::from_any_run(&at_w1)], &HashMap::new()), []);
    }

    #[test]
    fn both_means_use_the_same_writes() {
        let (four, mut five) = (lab(4), lab(5));
        // The slow half of the writes is not acknowledged at W = 5.
        let median_us =
            five.writes.iter().map(|row| row.latency_us).collect::<Sample>().quantile_ms(0.5).unwrap() * 1e3;
        five.writes.iter_mut().filter(|row| row.latency_us.get() as f64 > median_us).for_each(|row| {
            row.outcome = WriteOutcome::Failed;
        });
        let pair = between(&four, &five);
        let mean = pair.mean.unwrap().value_ms;
        assert_eq!((pair.n, pair.same_delays), (50, 50));
        assert!((pair.to_mean_ms.unwrap() - pair.from_mean_ms.unwrap() - mean).abs() < 1e-9 && mean > 0.0);
    }

    #[test]
    fn writes_with_different_or_unknown_delays_are_not_paired() {
        let other = RunBuilder::new(2).configure(|config| config.seed = 1).load(right_leader).build();
        let pair = between(&lab(1), &other);
        assert_eq!((pair.same_delays, pair.other_delays, pair.is_paired()), (0, 100, false));
        assert_eq!((pair.mean, pair.median, pair.sooner), (None, None, 0));
        let mut untraced = lab(2);
        untraced.replication.clear();
        let pair = between(&lab(1), &untraced);
        assert_eq!((pair.same_delays, pair.other_delays, pair.is_paired()), (0, 0, false));
    }

    #[test]
    fn without_writes_there_is_no_difference() {
        let pair = between(&RunBuilder::new(1).build(), &lab(2));
        assert_eq!((pair.n, pair.mean, pair.median), (0, None, None));
        assert!(!pair.is_paired());
    }
}
