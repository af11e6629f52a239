//! One follower's interpolated distribution, for experiments and timeouts. Verdicts use bounds instead.

use crate::replica::Delay;

/// The known points of a distribution, with linear interpolation between them.
pub(crate) struct Curve {
    /// Ascending pairs of a fraction of the successful probes and a time in milliseconds.
    points: Vec<(f64, f64)>,
}

impl Curve {
    pub(crate) fn new(delay: &Delay) -> Self {
        let points = match delay {
            Delay::Summary(summary) => summary.quantiles.clone(),
            Delay::Probes(probes) => evenly_spaced(probes.iter().filter_map(|probe| probe.ms).collect()),
            // Adding the quantiles of the two directions is approximate, but sufficient to rank followers and size timeouts.
            Delay::Link(link) => {
                let round_trip =
                    |p| link.write.quantile_ms(p) + link.ack.as_ref().map_or(0.0, |ack| ack.quantile_ms(p));
                evenly_spaced((1..1000).map(|step| round_trip(f64::from(step) / 1000.0)).collect())
            }
        };
        Self { points }
    }

    pub(crate) fn max_ms(&self) -> f64 {
        self.points.last().map_or(0.0, |(_, ms)| *ms)
    }

    /// The `p` quantile of the successful probes, or `None` if there are none.
    pub(crate) fn quantile_ms(&self, p: f64) -> Option<f64> {
        let (below, above) = self.points.split_at(self.points.partition_point(|(fraction, _)| *fraction <= p));
        match [below.last().copied(), above.first().copied()] {
            [Some((p0, ms0)), Some((p1, ms1))] => Some(ms0 + (ms1 - ms0) * (p - p0) / (p1 - p0)),
            [below, above] => below.or(above).map(|(_, ms)| ms),
        }
    }
}

fn evenly_spaced(mut times: Vec<f64>) -> Vec<(f64, f64)> {
    times.sort_by(f64::total_cmp);
    if let [only] = times[..] {
        times.push(only);
    }
    let last = times.len().saturating_sub(1) as f64;
    times.into_iter().enumerate().map(|(rank, ms)| (rank as f64 / last, ms)).collect()
}
