//! The cumulative distribution of one follower's round trips.

use crate::replica::Delay;

/// The known points of a distribution, with linear interpolation between them.
pub(crate) struct Curve {
    /// Ascending pairs of a fraction of the successful probes and a time in milliseconds.
    points: Vec<(f64, f64)>,
    success_rate: f64,
    is_summary: bool,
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
        let loss_rate = delay.lost().zip(delay.samples()).map_or(0.0, |(lost, sent)| lost as f64 / sent.max(1) as f64);
        Self { points, success_rate: 1.0 - loss_rate, is_summary: delay.is_summary() }
    }

    /// Whether the `p` quantile can be interpolated. The minimum and maximum of a summary say too little about its shape.
    pub(super) fn determines(&self, p: f64) -> bool {
        let inner =
            || self.points.iter().map(|(fraction, _)| *fraction).filter(|fraction| (0.001..0.999).contains(fraction));
        !self.is_summary
            || (inner().any(|fraction| fraction <= p + 1e-9) && inner().any(|fraction| fraction >= p - 1e-9))
    }

    pub(crate) fn max_ms(&self) -> f64 {
        self.points.last().map_or(0.0, |(_, ms)| *ms)
    }

    /// The `p` quantile of the successful probes, or `None` if there are none.
    pub(crate) fn quantile_ms(&self, p: f64) -> Option<f64> {
        match self.neighbours(|(fraction, _)| *fraction <= p) {
            [Some((p0, ms0)), Some((p1, ms1))] => Some(ms0 + (ms1 - ms0) * (p - p0) / (p1 - p0)),
            [below, above] => below.or(above).map(|(_, ms)| ms),
        }
    }

    /// The estimated probability of a response within `ms`.
    pub(super) fn probability(&self, ms: f64) -> f64 {
        let fraction = match self.neighbours(|(_, time)| *time <= ms) {
            [Some((p0, ms0)), Some((p1, ms1))] => p0 + (p1 - p0) * (ms - ms0) / (ms1 - ms0),
            [Some(_), None] => 1.0,
            [None, _] => 0.0,
        };
        fraction * self.success_rate
    }

    /// The lowest and highest probability of a response within `ms` that the known points allow.
    pub(super) fn probability_bounds(&self, ms: f64) -> (f64, f64) {
        let [below, above] = self.neighbours(|(_, time)| *time <= ms).map(|point| point.map(|(fraction, _)| fraction));
        (below.unwrap_or(0.0) * self.success_rate, above.unwrap_or(1.0) * self.success_rate)
    }

    /// Like [`Self::probability_bounds`], for a `p` quantile that the curve [determines](Self::determines).
    ///
    /// Two assumptions keep a summary without a minimum or maximum useful. No round trip is faster than the lowest point,
    /// and the round trips beyond the highest point do not affect a median.
    pub(super) fn interpolation_bounds(&self, ms: f64, p: f64) -> (f64, f64) {
        let is_below = self.points.first().is_some_and(|(_, lowest_ms)| ms < *lowest_ms);
        let is_above = p <= 0.5 && ms >= self.max_ms();
        if self.is_summary && !is_below && !is_above {
            return self.probability_bounds(ms);
        }
        let probability = self.probability(ms);
        (probability, probability)
    }

    fn neighbours(&self, is_below: impl Fn(&(f64, f64)) -> bool) -> [Option<(f64, f64)>; 2] {
        let (below, above) = self.points.split_at(self.points.partition_point(is_below));
        [below.last().copied(), above.first().copied()]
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
