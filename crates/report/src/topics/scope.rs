//! The runs that a finding describes.
//!
//! A finding has two uses. In `summary.json` and in the templates it covers all rounds, as every verdict does. As a caption,
//! it must agree with its figure, which shows the first round. Each topic therefore words its finding once, for any set of
//! runs, and combines the rounds at each W with the functions here.

use std::collections::BTreeMap;

use labctl_metrics::{Bounds, ExperimentAnalysis, RunAnalysis};
use labctl_text::grouped;

use crate::layout::number::bounds;

pub(crate) struct Scope<'a> {
    pub(super) analysis: &'a ExperimentAnalysis,
    pub(super) runs: Vec<&'a RunAnalysis>,
}

impl<'a> Scope<'a> {
    pub(super) fn first_round(analysis: &'a ExperimentAnalysis) -> Self {
        Self { analysis, runs: analysis.runs.iter().collect() }
    }

    pub(super) fn all_rounds(analysis: &'a ExperimentAnalysis) -> Self {
        Self { analysis, runs: analysis.all_rounds().collect() }
    }

    /// Each W that has a value, in ascending order. `value` receives the rounds at one W.
    pub(super) fn by_quorum<T>(&self, value: impl Fn(&[&RunAnalysis]) -> Option<T>) -> Vec<(u32, T)> {
        let mut rounds: BTreeMap<u32, Vec<&RunAnalysis>> = BTreeMap::new();
        for run in &self.runs {
            rounds.entry(run.quorum).or_default().push(run);
        }
        rounds.into_iter().filter_map(|(quorum, rounds)| Some((quorum, value(&rounds)?))).collect()
    }

    /// Like [`Self::by_quorum`], but only the lowest and the highest W.
    pub(super) fn first_and_last<T>(&self, value: impl Fn(&[&RunAnalysis]) -> Option<T>) -> Vec<(u32, T)> {
        let mut values = self.by_quorum(value).into_iter();
        values.next().into_iter().chain(values.next_back()).collect()
    }
}

/// Words each value, as in `37 at W = 1`.
pub(super) fn at_quorums(values: Vec<(u32, String)>) -> Vec<String> {
    values.into_iter().map(|(quorum, value)| format!("{value} at W = {quorum}")).collect()
}

/// The mean over the rounds that have a value.
pub(super) fn mean_of(
    rounds: &[&RunAnalysis],
    value: impl Fn(&RunAnalysis) -> Option<Bounds<f64>>,
) -> Option<Bounds<f64>> {
    let values: Vec<Bounds<f64>> = rounds.iter().filter_map(|run| value(run)).collect();
    let sum = values.iter().copied().reduce(|a, b| a + b)?;
    Some(sum.map(|end| end / values.len() as f64))
}

/// Adds up a count and its total over the rounds that have them.
pub(super) fn total_of(
    rounds: &[&RunAnalysis],
    count: impl Fn(&RunAnalysis) -> Option<(Bounds<u64>, u64)>,
) -> Option<(Bounds<u64>, u64)> {
    let counts = rounds.iter().filter_map(|run| count(run));
    counts.reduce(|(a, of_a), (b, of_b)| (a + b, of_a + of_b))
}

/// Words the result of [`total_of`], as in `37 of 100`.
pub(super) fn out_of((count, total): (Bounds<u64>, u64)) -> String {
    format!("{} of {}", bounds(count, grouped), grouped(total))
}
