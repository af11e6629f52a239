//! What an exploration measures: each a figure, a row of small multiples, and the sentence that says what it shows.

use std::fmt;

use super::conditions::{ConditionGroup, condition_groups};
use crate::PointRow;
use labctl_metrics::{Interval, chance};
use labctl_report::number::{count, fixed, percent};

/// Half the width of a 95 % interval in standard errors, in large samples.
const Z: f64 = 1.96;

/// A value and its 95 % interval, if it has one.
pub(super) type Value = (f64, Option<Interval>);

/// A figure against W and N.
pub(super) struct Measure {
    /// The PNG file's name.
    pub(super) file: &'static str,
    /// What is on the vertical axis, with its unit.
    pub(super) axis: &'static str,
    /// How to read it.
    pub(super) reading: &'static str,
    /// Whether all panels share one scale. False if values differ by magnitudes between them.
    pub(super) one_scale: bool,
    /// In the axis' unit.
    pub(super) value: fn(&PointRow) -> Option<Value>,
    /// The same by theory, if there is one.
    pub(super) predicted: fn(&PointRow) -> Option<f64>,
    /// A value in words.
    pub(super) words: fn(f64) -> String,
    /// Its name at the beginning of a sentence.
    pub(super) subject: &'static str,
}

/// Mean latency.
pub(super) const LATENCY: Measure = Measure {
    file: "latency.png",
    axis: "Mean write latency, ms",
    reading: "One line for each number of followers N. Solid: simulated, with 95 % intervals, most too narrow to be seen. \
              Dashed: the mean of the W-th smallest of N delays, exact if all have one distribution and \
              acknowledgements take no time, otherwise from 100,000 draws; on ordered links that change, from \
              other simulated runs. Each panel has its own scale.",
    one_scale: false,
    value: |point| {
        let value = point.figures.mean_ms?;
        let interval = point.figures.mean_se_ms.map(|error| around(value, error));
        Some((value, interval))
    },
    predicted: |point| point.figures.predicted_mean_ms,
    words: |ms| format!("{} ms", fixed(ms, 1)),
    subject: "Mean latency",
};

/// The share of runs with a wrong copy.
pub(super) const DIVERGENCE: Measure = Measure {
    file: "divergence.png",
    axis: "Runs with a wrong copy, %",
    reading: "Runs in which some follower held another value than the leader for some key after every message had \
              arrived, with 95 % intervals. One line for each number of followers N.",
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
    words: |share| percent(share / 100.0),
    subject: "The share of runs with a wrong copy",
};

/// The chance of a stale read.
pub(super) const STALENESS: Measure = Measure {
    file: "staleness.png",
    axis: "Stale reads at the acknowledgement, %",
    reading: "The chance that a read from one random follower, at the moment a write is acknowledged, does not see \
              that write. One line for each number of followers N. Dashed: by theory, (N - W) / N if \
              acknowledgements take no time, otherwise from 100,000 draws.",
    one_scale: true,
    value: |point| Some((point.figures.stale_at_ack? * 100.0, None)),
    predicted: |point| Some(point.figures.predicted_stale_at_ack? * 100.0),
    words: |share| percent(share / 100.0),
    subject: "The chance of a stale read from one follower",
};

/// The time until nearly all reads are fresh.
pub(super) const VISIBLE: Measure = Measure {
    file: "visible.png",
    axis: "Time until 99 % of reads see a write, ms",
    reading: "The time after a write's acknowledgement from which on 99 % of reads from one random follower return it \
              (t-visibility). One line for each number of followers N. Dashed: by theory. Each panel has its own \
              scale.",
    one_scale: false,
    value: |point| Some((point.figures.t99_ms?, None)),
    predicted: |point| point.figures.predicted_t99_ms,
    words: |ms| format!("{} ms", fixed(ms, 1)),
    subject: "The time until 99 % of reads see a write",
};

/// The chance that the leader's death loses something for good.
pub(super) const CRASH: Measure = Measure {
    file: "crash.png",
    axis: "Crashes that lose an acknowledged write for good, %",
    reading: "The chance that, when the leader dies at a random moment of the load, some acknowledged write is on no \
              follower: not there yet, or replaced by an older one. One line for each number of followers N.",
    one_scale: true,
    value: |point| Some((point.figures.crash_loses_chance * 100.0, None)),
    predicted: |_| None,
    words: |share| percent(share / 100.0),
    subject: "The chance that a crash loses a write for good",
};

/// How many writes are lost if a random follower takes over.
pub(super) const FAILOVER: Measure = Measure {
    file: "failover.png",
    axis: "Acknowledged writes lost by promoting one random follower",
    reading: "How many acknowledged writes a random follower lacks at a random moment of the load: what is lost when \
              it takes over without asking the others. One line for each number of followers N. Each panel has its own scale.",
    one_scale: false,
    value: |point| Some((point.figures.failover_loses, None)),
    predicted: |_| None,
    words: |writes| format!("{} writes", fixed(writes, 2)),
    subject: "The loss when a random follower takes over",
};

fn around(value: f64, error: f64) -> Interval {
    Interval { lower: Some(value - Z * error), upper: Some(value + Z * error) }
}

/// How a measure changes with the quorum under the conditions where it changes most.
pub(super) struct Trend {
    /// Without a full stop.
    pub(super) sentence: String,
    /// These conditions, and in how many others the measure is 0 at every quorum.
    pub(super) place: String,
}

/// A measure under one condition at one N, at the smallest and the largest W.
struct Ends {
    name: String,
    first: (u32, f64),
    last: (u32, f64),
    is_zero: bool,
}

impl Trend {
    pub(super) fn new(measure: &Measure, points: &[PointRow]) -> Self {
        let courses: Vec<Ends> = condition_groups(points).iter().flat_map(|panel| courses(measure, panel)).collect();
        let spread = |course: &Ends| (course.last.1 - course.first.1).abs();
        // `max_by` takes the last of equals: reversed, the first.
        let widest = courses.iter().rev().max_by(|a, b| spread(a).total_cmp(&spread(b)));
        let Some(Ends { name, first, last, .. }) = widest else {
            return Self { sentence: format!("{}: no point has a value", measure.subject), place: String::new() };
        };
        let words = measure.words;
        let sentence = if words(first.1) == words(last.1) {
            format!("{} is {} at W = {}", measure.subject, words(first.1), first.0)
        } else {
            let verb = if last.1 < first.1 { "falls" } else { "rises" };
            let (from, to) = (words(first.1), words(last.1));
            format!("{} {verb} from {from} at W = {} to {to} at W = {}", measure.subject, first.0, last.0)
        };
        let zeros = courses.iter().filter(|course| course.is_zero).count();
        let elsewhere = match zeros {
            0 => String::new(),
            _ => format!("; {} throughout in {} of {}", words(0.0), zeros, count(courses.len() as u64, "condition")),
        };
        Self { sentence, place: format!("{name}{elsewhere}") }
    }
}

fn courses(measure: &Measure, panel: &ConditionGroup<'_>) -> Vec<Ends> {
    let course = |(followers, points): &(u32, Vec<&PointRow>)| {
        let values = || points.iter().filter_map(|point| Some((point.conditions.quorum, (measure.value)(point)?.0)));
        let names = [format!("N = {followers}"), panel.title.clone()];
        Some(Ends {
            name: names.into_iter().filter(|name| !name.is_empty()).collect::<Vec<_>>().join(", "),
            first: values().min_by_key(|(quorum, _)| *quorum)?,
            last: values().max_by_key(|(quorum, _)| *quorum)?,
            is_zero: values().all(|(_, value)| value == 0.0),
        })
    };
    panel.by_followers.iter().filter_map(course).collect()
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
