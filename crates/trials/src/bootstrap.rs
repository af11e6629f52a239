//! Resamples two sets of latencies for a confidence interval. See Efron and Tibshirani, "An Introduction to the
//! Bootstrap" (1993), chapters 8 and 13.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use labctl_core::model::Micros;

/// The number of statistics that are compared: mean, median, p95 and p99.
pub const FIGURES: usize = 4;

const QUANTILES: [f64; FIGURES - 1] = [0.5, 0.95, 0.99];

/// The mean, median, p95 and p99 of a sample, in milliseconds.
type Statistics = [f64; FIGURES];

/// Two samples to be resampled.
pub struct Bootstrap {
    left: Side,
    right: Side,
    /// Whether values at the same index form a pair.
    paired: bool,
}

impl Bootstrap {
    /// Paired samples must have equal lengths.
    pub fn new(left_us: &[Micros], right_us: &[Micros], paired: bool) -> Self {
        Self { left: Side::new(left_us), right: Side::new(right_us), paired }
    }

    /// The statistics of the left sample, or `None` if it is empty.
    pub fn left(&self) -> Option<Statistics> {
        self.left.sample_statistics()
    }

    /// The statistics of the right sample, or `None` if it is empty.
    pub fn right(&self) -> Option<Statistics> {
        self.right.sample_statistics()
    }

    /// Uses 2,000 resamples for small samples. Large samples have narrow intervals, so they use fewer to finish within
    /// a second.
    pub fn affordable_resamples(&self) -> usize {
        (2_000_000 / self.left.len().max(self.right.len()).max(1)).clamp(200, 2_000)
    }

    /// Right minus left in each resample, by statistic. There are no resamples if either sample has fewer than two values.
    pub fn differences(&self, resamples: usize, mut rng: ChaCha8Rng) -> [Vec<f64>; FIGURES] {
        if self.left.len().min(self.right.len()) < 2 {
            return Default::default();
        }
        let mut differences: [Vec<f64>; FIGURES] = std::array::from_fn(|_| Vec::with_capacity(resamples));
        let (mut left, mut right) = (self.left.resample(), self.right.resample());
        for _ in 0..resamples {
            self.draw(&mut left, &mut right, &mut rng);
            let (left, right) = (left.statistics(), right.statistics());
            for (figure, differences) in differences.iter_mut().enumerate() {
                differences.push(right[figure] - left[figure]);
            }
        }
        differences
    }

    fn draw(&self, left: &mut Resample<'_>, right: &mut Resample<'_>, rng: &mut ChaCha8Rng) {
        left.counts.fill(0);
        right.counts.fill(0);
        for _ in 0..self.left.len() {
            let index = rng.random_range(0..self.left.len());
            left.take(index);
            if self.paired {
                right.take(index);
            }
        }
        if !self.paired {
            for _ in 0..self.right.len() {
                right.take(rng.random_range(0..self.right.len()));
            }
        }
    }
}

struct Side {
    sorted_us: Vec<Micros>,
    /// The index in `sorted_us` of each original value.
    ranks: Vec<usize>,
}

impl Side {
    fn new(values_us: &[Micros]) -> Self {
        let mut order: Vec<usize> = (0..values_us.len()).collect();
        order.sort_by_key(|index| values_us[*index]);
        let mut ranks = vec![0; order.len()];
        for (position, index) in order.iter().enumerate() {
            ranks[*index] = position;
        }
        Self { sorted_us: order.iter().map(|index| values_us[*index]).collect(), ranks }
    }

    fn len(&self) -> usize {
        self.sorted_us.len()
    }

    fn resample(&self) -> Resample<'_> {
        Resample { side: self, counts: vec![0; self.len()], cumulative: vec![0; self.len()] }
    }

    /// The original sample equals the resample that takes each value exactly once.
    fn sample_statistics(&self) -> Option<Statistics> {
        let mut once = self.resample();
        once.counts.fill(1);
        (self.len() > 0).then(|| once.statistics())
    }
}

/// A resample, as the number of times that each sorted value was taken.
struct Resample<'a> {
    side: &'a Side,
    counts: Vec<u64>,
    cumulative: Vec<u64>,
}

impl Resample<'_> {
    fn take(&mut self, index: usize) {
        self.counts[self.side.ranks[index]] += 1;
    }

    /// Requires a non-empty resample of the same size as the sample.
    fn statistics(&mut self) -> Statistics {
        let (mut taken, mut sum_us) = (0, 0_i128);
        for ((count, cumulative), us) in self.counts.iter().zip(&mut self.cumulative).zip(&self.side.sorted_us) {
            taken += count;
            *cumulative = taken;
            sum_us += i128::from(*count) * i128::from(us.get());
        }
        let mean_ms = sum_us as f64 / taken as f64 / 1000.0;
        let [p50, p95, p99] = QUANTILES.map(|p| self.quantile_ms(p));
        [mean_ms, p50, p95, p99]
    }

    /// The type 7 quantile of Hyndman and Fan, as in the reports.
    fn quantile_ms(&self, p: f64) -> f64 {
        let position = (self.side.len() - 1) as f64 * p;
        let below = position.floor();
        let [low, high] = [below, position.ceil()].map(|rank| self.ranked_us(rank as u64).get() as f64);
        (low + (position - below) * (high - low)) / 1000.0
    }

    /// The value with this rank, from 0.
    fn ranked_us(&self, rank: u64) -> Micros {
        let position = self.cumulative.partition_point(|cumulative| *cumulative <= rank);
        self.side.sorted_us[position]
    }
}
