//! Probes from the steps of a Prometheus range query.
//!
//! Each step repeats the latest scrape. The repeats leave the quantiles as they are, but are not new samples.
//! Prometheus omits a step if the scrape failed or the query filtered it out, so a missing step may have been any probe.

use std::collections::{BTreeMap, HashMap};

use super::host::{RoundTripsProblem, whole};
use super::hosts::{MeasuredHosts, Reading, check_size};
use crate::gap::Gap;
use crate::replica::Probe;

/// The labels of a series, by name.
pub(super) type Labels = BTreeMap<String, String>;

/// The series of a file, in order of first appearance.
#[derive(Default)]
pub(super) struct Gauges {
    gauges: Vec<Gauge>,
    indexes: HashMap<Labels, usize>,
    missing_steps: usize,
}

struct Gauge {
    host: String,
    line: usize,
    /// The times by their timestamps, both in milliseconds, so that overlapping queries count once.
    steps: BTreeMap<u64, Option<f64>>,
}

impl Gauges {
    /// Adds the times by their timestamps, both in milliseconds. The query covered at least the timestamps of `range`,
    /// at intervals of `step`.
    pub(super) fn add(
        &mut self,
        host: String,
        labels: Labels,
        steps: &BTreeMap<u64, f64>,
        range: [u64; 2],
        step: Option<u64>,
        line: usize,
    ) -> Result<(), RoundTripsProblem> {
        let index = *self.indexes.entry(labels).or_insert(self.gauges.len());
        if index == self.gauges.len() {
            self.gauges.push(Gauge { host, line, steps: BTreeMap::new() });
        }
        let known = &mut self.gauges[index].steps;
        known.extend(steps.iter().map(|(timestamp, ms)| (*timestamp, Some(*ms))));

        let Some(step) = step else { return Ok(()) };
        let mut timestamps: Vec<u64> = steps.keys().copied().collect();
        // Raw scrapes are not exactly one step apart, so a step is missing only from a gap of one and a half.
        timestamps.insert(0, range[0].saturating_sub(step / 2));
        timestamps.push(range[1].saturating_add(step / 2));
        for [earlier, later] in timestamps.array_windows() {
            for number in 1..later.saturating_sub(*earlier).saturating_add(step / 2) / step {
                self.missing_steps += 1;
                check_size(0, self.missing_steps, line)?;
                known.entry(earlier.saturating_add(number * step)).or_insert(None);
            }
        }
        Ok(())
    }

    /// Returns `None` if there are no steps.
    pub(super) fn finish(self) -> Result<Option<Reading>, RoundTripsProblem> {
        let mut hosts = MeasuredHosts::default();
        for Gauge { host: name, line, steps } in self.gauges.into_iter().filter(|gauge| !gauge.steps.is_empty()) {
            let host = hosts.host(&name, line)?;
            if host.measured.answered + host.measured.lost > 0 {
                host.add_gap(Gap::SeveralPaths);
            }
            if steps.values().any(Option::is_none) {
                host.add_gap(Gap::MissingSteps);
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
fn probes(times_ms: &[Option<f64>]) -> Vec<Probe> {
    let runs = || times_ms.chunk_by(|a, b| a == b);
    let responses: Vec<usize> = runs().filter(|run| run[0] > Some(0.0)).map(<[_]>::len).collect();
    let mean_length = responses.iter().sum::<usize>() as f64 / responses.len().max(1) as f64;
    let steps_per_scrape = whole(mean_length).max(1);
    let mut probes = Vec::new();
    for (step, ms) in runs().flat_map(|run| (0..).zip(run)) {
        probes.push(match *ms {
            None => Probe { is_repeat: true, ..Probe::unknown(None) },
            Some(0.0) => Probe { is_repeat: step % steps_per_scrape > 0, ..Probe::new(None) },
            Some(_) => Probe { is_repeat: step > 0, ..Probe::new(*ms) },
        });
    }
    probes
}
