//! Probes from the steps of a Prometheus range query.
//!
//! Each step repeats the latest scrape. The repeats leave the quantiles as they are, but are not new samples.

use std::collections::{BTreeMap, HashMap};

use super::host::{RoundTripsProblem, whole};
use super::hosts::{MeasuredHosts, Reading};
use crate::gap::Gap;
use crate::replica::Probe;

/// The labels of a series, by name.
pub(super) type Labels = BTreeMap<String, String>;

/// The series of a file, in order of first appearance.
#[derive(Default)]
pub(super) struct Gauges {
    gauges: Vec<Gauge>,
    indexes: HashMap<Labels, usize>,
}

struct Gauge {
    host: String,
    line: usize,
    /// The times in milliseconds, keyed by the bits of their timestamps, so that overlapping queries count once.
    steps: BTreeMap<u64, f64>,
}

impl Gauges {
    /// Adds pairs of a timestamp and a time in milliseconds.
    pub(super) fn add(&mut self, host: String, labels: Labels, steps: impl Iterator<Item = (f64, f64)>, line: usize) {
        let index = *self.indexes.entry(labels).or_insert(self.gauges.len());
        if index == self.gauges.len() {
            self.gauges.push(Gauge { host, line, steps: BTreeMap::new() });
        }
        self.gauges[index].steps.extend(steps.map(|(timestamp, ms)| (timestamp.to_bits(), ms)));
    }

    /// Returns `None` if there are no steps.
    pub(super) fn finish(self) -> Result<Option<Reading>, RoundTripsProblem> {
        let mut hosts = MeasuredHosts::default();
        for Gauge { host: name, line, steps } in self.gauges.into_iter().filter(|gauge| !gauge.steps.is_empty()) {
            let host = hosts.host(&name, line)?;
            if host.measured.answered + host.measured.lost > 0 {
                host.add_gap(Gap::SeveralPaths);
            }
            // Prometheus spreads the scrapes of different targets over the scrape interval.
            host.has_own_run = true;
            for probe in probes(&Vec::from_iter(steps.into_values())) {
                hosts.add_probe(&name, probe, None, line)?;
            }
        }
        Ok(hosts.finish("Prometheus query", Vec::new()))
    }
}

/// blackbox_exporter reports 0 for a failed probe. Failed probes are all equal, so their number follows from the length
/// of the other runs of equal values.
fn probes(times_ms: &[f64]) -> Vec<Probe> {
    let runs = || times_ms.chunk_by(|a, b| a == b);
    let responses: Vec<usize> = runs().filter(|run| run[0] > 0.0).map(<[f64]>::len).collect();
    let mean_length = responses.iter().sum::<usize>() as f64 / responses.len().max(1) as f64;
    let steps_per_scrape = whole(mean_length).max(1);
    let mut probes = Vec::new();
    for (step, ms) in runs().flat_map(|run| (0..).zip(run)) {
        probes.push(if *ms > 0.0 {
            Probe { is_repeat: step > 0, ..Probe::new(Some(*ms)) }
        } else {
            Probe { is_repeat: step % steps_per_scrape > 0, ..Probe::new(None) }
        });
    }
    probes
}
