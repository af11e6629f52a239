//! The plotted metrics, and the sentence that summarizes each metric's trend.

use std::fmt;

use labctl_metrics::{Interval, chance};
use labctl_report::number::{fixed, percent};
use labctl_text::count;

use super::conditions::{ConditionGroup, condition_groups};
use crate::PointRow;

/// The half-width of a 95% confidence interval in standard errors, for large samples.
const Z: f64 = 1.96;

/// A value and its 95% confidence interval, if known.
pub(super) type Value = (f64, Option<Interval>);

/// A metric plotted against W for each N.
pub(super) struct Measure {
    /// The PNG file's name.
    pub(super) file: &'static str,
    /// The label of the vertical axis, including the unit.
    pub(super) axis: &'static str,
    /// The explanation printed below the plot.
    pub(super) reading: &'static str,
    /// Whether all panels share one scale. False if their values can differ by orders of magnitude.
    pub(super) one_scale: bool,
    /// The simulated value, in the unit of the axis.
    pub(super) value: fn(&PointRow) -> Option<Value>,
    /// The predicted value, if any.
    pub(super) predicted: fn(&PointRow) -> Option<f64>,
    /// Formats a value with its unit.
    pub(super) format_value: fn(f64) -> String,
    /// The metric's name as the subject of a sentence.
    pub(super) subject: &'static str,
}

pub(super) const LATENCY: Measure = Measure {
    file: "latency.png",
    axis: "Mean write latency, ms",
    reading: "Solid lines show the simulated mean for each follower count N. Most 95% confidence intervals are too \
        narrow to see. Dashed lines show the expected W-th smallest of N delays. This prediction is exact for \
        identical links with instant acknowledgements. Otherwise it is estimated from 100,000 samples, or from \
        separate simulations for ordered links with jitter. Each panel has its own scale.",
    one_scale: false,
    value: |point| {
        let mean_ms = point.figures.mean_ms?;
        Some((mean_ms, point.figures.mean_se_ms.map(|error| around(mean_ms, error))))
    },
    predicted: |point| point.figures.predicted_mean_ms,
    format_value: |ms| format!("{} ms", fixed(ms, 1)),
    subject: "Mean latency",
};

pub(super) const DIVERGENCE: Measure = Measure {
    file: "divergence.png",
    axis: "Runs with divergent values, %",
    reading: "A run diverges if any follower's value differs from the leader's after every message has arrived. There \
         is one line per follower count N, with 95% confidence intervals. A larger W can make divergence less \
         frequent, but does not prevent concurrent writes from arriving out of order.",
    one_scale: true,
    value: |point| {
        let (share, interval) = chance(point.figures.diverged_runs, point.conditions.seeds)?;
        let ends = Interval {
            lower: interval.lower.map(|lower| lower * 100.0),
            upper: interval.upper.map(|upper| upper * 100.0),
        };
        Some((share * 100.0, Some(ends)))
    },
    predicted: |_| None,
    format_value: |share| percent(share / 100.0),
    subject: "The share of runs with divergent values",
};

pub(super) const STALENESS: Measure = Measure {
    file: "staleness.png",
    axis: "Stale reads at the acknowledgement, %",
    reading: "The plot shows the probability that a random follower has not received a write when the write is \
         acknowledged, for each follower count N. Dashed lines are predictions: (N - W) / N with instant \
         acknowledgements, and otherwise an estimate from 100,000 samples.",
    one_scale: true,
    value: |point| Some((point.figures.stale_at_ack? * 100.0, None)),
    predicted: |point| Some(point.figures.predicted_stale_at_ack? * 100.0),
    format_value: |share| percent(share / 100.0),
    subject: "The probability of a stale read from one follower",
};

pub(super) const VISIBLE: Measure = Measure {
    file: "visible.png",
    axis: "Time until 99% of reads see a write, ms",
    reading: "The plot shows the time from a write's acknowledgement until 99% of reads from a random follower return \
         it (t-visibility), for each follower count N. Dashed lines are predictions. Each panel has its own scale.",
    one_scale: false,
    value: |point| Some((point.figures.t99_ms?, None)),
    predicted: |point| point.figures.predicted_t99_ms,
    format_value: |ms| format!("{} ms", fixed(ms, 1)),
    subject: "The time until 99% of reads see a write",
};

pub(super) const CRASH: Measure = Measure {
    file: "crash.png",
    axis: "Crashes that lose an acknowledged write, %",
    reading: "The plot shows the probability that a leader crash at a random time loses an acknowledged write, for \
         each follower count N. A write is lost if, on every follower, it has not arrived or was overwritten by an \
         older write.",
    one_scale: true,
    value: |point| Some((point.figures.crash_loses_chance * 100.0, None)),
    predicted: |_| None,
    format_value: |share| percent(share / 100.0),
    subject: "The probability that a crash loses a write",
};

pub(super) const FAILOVER: Measure = Measure {
    file: "failover.png",
    axis: "Acknowledged writes lost by promoting one random follower",
    reading: "The plot shows the mean number of acknowledged writes lost if a random follower is promoted at a random \
         time, for each follower count N. Each panel has its own scale.",
    one_scale: false,
    value: |point| Some((point.figures.failover_loses, None)),
    predicted: |_| None,
    format_value: |writes| format!("{} writes", fixed(writes, 2)),
    subject: "The loss when a random follower is promoted",
};

fn around(value: f64, error: f64) -> Interval {
    Interval { lower: Some(value - Z * error), upper: Some(value + Z * error) }
}

/// How a metric changes with W, under the settings for which that change is largest.
pub(super) struct Trend {
    /// A description of the change, without a full stop.
    pub(super) sentence: String,
    /// The conditions to which the sentence refers, and the number of conditions in which the metric is always 0.
    pub(super) place: String,
}

/// The two ends of one plotted line: a metric's values at the smallest and the largest W.
struct Ends {
    name: String,
    first: (u32, f64),
    last: (u32, f64),
    is_zero: bool,
}

impl Trend {
    pub(super) fn new(measure: &Measure, points: &[PointRow]) -> Self {
        let line_ends: Vec<Ends> =
            condition_groups(points).iter().flat_map(|panel| line_ends(measure, panel)).collect();
        let spread = |ends: &Ends| (ends.last.1 - ends.first.1).abs();
        // `max_by` returns the last of equal elements, so reverse to get the first.
        let widest = line_ends.iter().rev().max_by(|a, b| spread(a).total_cmp(&spread(b)));
        let Some(Ends { name, first, last, .. }) = widest else {
            return Self {
                sentence: format!("{} is not available for any of the simulated settings", measure.subject),
                place: String::new(),
            };
        };
        let format_value = measure.format_value;
        let sentence = if format_value(first.1) == format_value(last.1) {
            format!("{} is {} at W = {}", measure.subject, format_value(first.1), first.0)
        } else {
            let verb = if last.1 < first.1 { "falls" } else { "rises" };
            let (from, to) = (format_value(first.1), format_value(last.1));
            format!("{} {verb} from {from} at W = {} to {to} at W = {}", measure.subject, first.0, last.0)
        };
        let zeros = line_ends.iter().filter(|ends| ends.is_zero).count();
        let mut place = name.clone();
        if zeros > 0 {
            let all = count(line_ends.len() as u64, "condition");
            place += &format!("; {} at every W in {zeros} of {all}", format_value(0.0));
        }
        Self { sentence, place }
    }
}

fn line_ends(measure: &Measure, panel: &ConditionGroup<'_>) -> Vec<Ends> {
    let ends = |(followers, points): &(u32, Vec<&PointRow>)| {
        let values = || points.iter().filter_map(|point| Some((point.conditions.quorum, (measure.value)(point)?.0)));
        let names = [format!("N = {followers}"), panel.title.clone()];
        Some(Ends {
            name: names.into_iter().filter(|name| !name.is_empty()).collect::<Vec<_>>().join(", "),
            first: values().min_by_key(|(quorum, _)| *quorum)?,
            last: values().max_by_key(|(quorum, _)| *quorum)?,
            is_zero: values().all(|(_, value)| value == 0.0),
        })
    };
    panel.by_followers.iter().filter_map(ends).collect()
}

impl fmt::Display for Trend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.place.is_empty() {
            write!(f, "{}.", self.sentence)
        } else {
            write!(f, "{} ({}).", self.sentence, self.place)
        }
    }
}
