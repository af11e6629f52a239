//! A line chart of measured and predicted values against W.

use std::collections::BTreeSet;

use super::axis::{Frame, Scale, framed, placeholder, spread, ticks};
use super::colour::{Colour, Hue};
use super::scene::{Anchor, Point, Scene, Stroke};

/// Figure widths in logical pixels: full page, on a slide, and on a phone.
pub(crate) const WIDE: u32 = 900;
pub(crate) const NARROW: u32 = 600;
pub(crate) const PHONE: u32 = 400;
const LABEL_SIZE: f64 = 14.0;

/// Horizontal offset of alternate series in logical pixels, which keeps their error bars apart.
const OFFSET: f64 = 3.0;

/// A chart with one line per series.
pub struct Chart {
    pub y_title: &'static str,

    /// The unit appended to values in labels.
    pub unit: &'static str,
    pub series: Vec<Line>,
    /// Limits, drawn as horizontal lines in the colour of their series.
    pub limits: Vec<(f64, Hue)>,
}

/// A series with measurements, predictions or both.
pub struct Line {
    pub name: String,
    /// `None` selects the text colour.
    pub hue: Option<Hue>,
    pub measured: Vec<Measured>,
    /// W and value.
    pub predicted: Vec<(u32, f64)>,
}

/// A measured value at one quorum.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Measured {
    pub quorum: u32,
    pub value: f64,
    /// The 95% confidence interval, if any.
    pub interval: Option<Whiskers>,
}

/// Error bars. A missing bound is drawn as an arrow.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Whiskers {
    pub(crate) lower: Option<f64>,
    pub(crate) upper: Option<f64>,
}

impl Measured {
    fn highest(&self) -> f64 {
        self.interval.and_then(|ends| ends.upper).unwrap_or_default().max(self.value)
    }
}

impl Line {
    pub(super) fn colour(&self) -> Colour {
        self.hue.map_or(Colour::Ink, Colour::Hue)
    }

    pub(super) fn text(&self) -> Colour {
        self.hue.map_or(Colour::Ink, Colour::Text)
    }

    /// Returns the largest value or upper bound, or 0 for an empty series.
    pub(super) fn highest(&self) -> f64 {
        let predicted = self.predicted.iter().map(|(_, value)| *value);
        self.measured.iter().map(Measured::highest).chain(predicted).fold(0.0, f64::max)
    }

    /// Returns the last measurement, or the last prediction if nothing was measured.
    fn last_point(&self) -> Option<(u32, f64)> {
        self.measured.last().map(|point| (point.quorum, point.value)).or(self.predicted.last().copied())
    }

    /// Draws the measurements, shifted horizontally by `offset`, with the given line width and dot radius.
    pub(super) fn draw(&self, scene: &mut Scene, offset: f64, (width, disc): (f64, f64), (x, y): (Scale, Scale)) {
        let points: Vec<Point> =
            self.measured.iter().map(|point| (x.at(f64::from(point.quorum)) + offset, y.at(point.value))).collect();
        scene.path(points.clone(), Stroke::solid(self.colour(), width));
        for (point, (left, top)) in self.measured.iter().zip(points) {
            if let Some(Whiskers { lower, upper }) = point.interval {
                let ends = (lower.map(|end| y.at(end)), upper.map(|end| y.at(end)));
                scene.interval(left, top, ends, self.colour());
            }
            scene.disc((left, top), disc, self.colour());
        }
    }

    pub(super) fn predicted_points(&self, (x, y): (Scale, Scale)) -> Vec<Point> {
        self.predicted.iter().map(|(quorum, value)| (x.at(f64::from(*quorum)), y.at(*value))).collect()
    }

    fn draw_predicted(&self, scene: &mut Scene, (x, y): (Scale, Scale)) {
        let points = match self.predicted[..] {
            // Draw a single value as a short line.
            [(quorum, value)] => [-0.25, 0.25].map(|offset| (x.at(f64::from(quorum) + offset), y.at(value))).into(),
            _ => self.predicted_points((x, y)),
        };
        scene.path(points, Stroke::dashed(self.colour(), 1.75));
    }
}

impl Chart {
    /// Creates a chart without limits.
    pub const fn new(y_title: &'static str, unit: &'static str, series: Vec<Line>) -> Self {
        Self { y_title, unit, series, limits: Vec::new() }
    }

    fn highest(&self) -> f64 {
        let limits = self.limits.iter().map(|(limit, _)| *limit);
        let high = self.series.iter().map(Line::highest).chain(limits).fold(0.0, f64::max);
        if high > 0.0 { high } else { 1.0 }
    }

    /// Draws the chart at full width, with an optional title and subtitle.
    pub fn scene(&self, title: Option<(&str, &str)>) -> Scene {
        self.scene_of_width(WIDE, title)
    }

    pub(crate) fn scene_of_width(&self, width: u32, title: Option<(&str, &str)>) -> Scene {
        let (height, label_space) = if width < WIDE { (450, 140.0) } else { (550, 160.0) };
        self.draw((width, height), label_space, true, title)
    }

    /// Like [`Self::scene`], for points that are only the middle of a range, and so must not be quoted.
    pub(crate) fn scene_without_values(&self, title: Option<(&str, &str)>) -> Scene {
        self.draw((WIDE, 550), 160.0, false, title)
    }

    /// Draws a lower chart, whose lines are labelled with their names alone.
    pub(crate) fn low_scene(&self, width: u32, title: Option<(&str, &str)>) -> Scene {
        self.draw((width, 320), 130.0, false, title)
    }

    fn draw(
        &self,
        (width, height): (u32, u32),
        label_space: f64,
        has_values: bool,
        title: Option<(&str, &str)>,
    ) -> Scene {
        let measured = self.series.iter().flat_map(|series| series.measured.iter().map(|point| point.quorum));
        let predicted = self.series.iter().flat_map(|series| series.predicted.iter().map(|(quorum, _)| *quorum));
        let quorums: BTreeSet<u32> = measured.chain(predicted).collect();
        if quorums.is_empty() {
            return placeholder(title);
        }
        let (mut scene, frame) = framed((width, height), f64::from(width) - label_space, title);
        let x = quorum_axis(&mut scene, frame, &quorums, (0.075, width as usize / 45), "Write quorum W");
        let high = self.highest();
        // The 10% margin adds another tick if the largest value is just below a tick.
        let y = frame.y_axis(&mut scene, &ticks(0.0, high * 1.1, 6), high, self.y_title);
        for (limit, hue) in &self.limits {
            let (left, right, height) = (frame.left, frame.right, y.at(*limit));
            scene.line((left, height), (right, height), Stroke::solid(Colour::Hue(*hue), 1.0));
            let label = format!("limit {limit} {}", self.unit);
            scene.text((left + 5.0, height - 9.0), label.trim_end(), LABEL_SIZE, Colour::Text(*hue), Anchor::Start);
        }
        for series in &self.series {
            series.draw_predicted(&mut scene, (x, y));
        }
        let offsets = if self.series.len() < 2 { [0.0, 0.0] } else { [-OFFSET, OFFSET] };
        for (series, offset) in self.series.iter().zip(offsets.into_iter().cycle()) {
            series.draw(&mut scene, offset, (2.25, 4.5), (x, y));
        }
        self.draw_labels(&mut scene, frame, (x, y), has_values);
        scene
    }

    /// Labels the right end of each series with its name, and optionally its last value.
    fn draw_labels(&self, scene: &mut Scene, frame: Frame, (x, y): (Scale, Scale), has_values: bool) {
        let decimals = match self.highest() {
            high if high < 3.0 => 2,
            high if high < 100.0 => 1,
            _ => 0,
        };
        let ends: Vec<_> = self.series.iter().filter_map(|series| Some((series, series.last_point()?))).collect();
        let wanted: Vec<f64> = ends.iter().map(|(_, (_, value))| y.at(*value)).collect();
        let places = spread(&wanted, LABEL_SIZE * 1.35, frame.top, frame.bottom);
        for ((series, (quorum, value)), (wanted, place)) in ends.iter().zip(wanted.iter().zip(places)) {
            let start = x.at(f64::from(*quorum)) + 9.0;
            let end = frame.right + 8.0;
            let leader = vec![(start, *wanted), (frame.right - 6.0, *wanted), (end, place)];
            scene.path(leader, Stroke::solid(Colour::Grid, 1.0));
            let mut label = series.name.clone();
            if has_values {
                label += &format!(": {value:.decimals$} {}", self.unit);
            }
            scene.text((end + 5.0, place), label.trim_end(), LABEL_SIZE, series.text(), Anchor::Start);
        }
    }
}

/// Draws the W axis with up to `max_ticks` integer ticks. `margin` is the padding at each end, as a fraction of the
/// range.
pub(super) fn quorum_axis(
    scene: &mut Scene,
    frame: Frame,
    quorums: &BTreeSet<u32>,
    (margin, max_ticks): (f64, usize),
    title: &str,
) -> Scale {
    let [low, high] = [quorums.first(), quorums.last()].map(|end| end.copied().map_or(0.0, f64::from));
    let margin = if high > low { (high - low) * margin } else { 1.0 };
    let scale = Scale::new((low - margin, high + margin), (frame.left, frame.right));
    let stride = quorums.len().div_ceil(max_ticks).max(1);
    let ticks: Vec<_> = quorums.iter().step_by(stride).map(|w| (f64::from(*w), w.to_string())).collect();
    frame.x_axis(scene, scale, &ticks, title);
    scale
}
