//! Figures of every quorum against W: one line a series, measured over predicted.

use std::collections::BTreeSet;

use super::axis::{Frame, Scale, framed, nothing, spread, ticks};
use super::colour::{Colour, Hue};
use super::scene::{Anchor, Point, Scene, Stroke};

/// The width of a figure that has the page for itself, and of one beside a table or on a telephone.
pub(crate) const WIDE: u32 = 900;
pub(crate) const NARROW: u32 = 600;
pub(crate) const PHONE: u32 = 400;
const LABEL_SIZE: f64 = 14.0;

/// How far the marks of neighbouring series stand beside their W, in logical pixels, to keep
/// their intervals apart.
const ASIDE: f64 = 3.0;

/// What is drawn against W, and in which units.
pub struct Chart {
    pub y_title: &'static str,

    /// Follows the values in labels.
    pub unit: &'static str,
    pub series: Vec<Line>,
    /// Values that a line of this colour should not exceed.
    pub limits: Vec<(f64, Hue)>,
}

/// One line of a chart. Predictions without measurements are drawn too, and the reverse.
pub struct Line {
    pub name: String,
    /// Ink where there is none.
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
    /// Its 95 % interval, where it has one.
    pub interval: Option<Whiskers>,
}

/// The ends of an interval; an end without a bound is an arrow.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Whiskers {
    pub(crate) lower: Option<f64>,
    pub(crate) upper: Option<f64>,
}

impl Line {
    pub(super) fn colour(&self) -> Colour {
        self.hue.map_or(Colour::Ink, Colour::Hue)
    }

    pub(super) fn text(&self) -> Colour {
        self.hue.map_or(Colour::Ink, Colour::Text)
    }

    /// The highest value or end of an interval; 0 without any.
    pub(super) fn highest(&self) -> f64 {
        let end = |point: &Measured| point.interval.and_then(|ends| ends.upper).unwrap_or_default().max(point.value);
        self.measured.iter().map(end).chain(self.predicted.iter().map(|(_, value)| *value)).fold(0.0, f64::max)
    }

    /// Draws what was measured, `aside` of its W, with lines and discs of these sizes.
    pub(super) fn draw(&self, scene: &mut Scene, aside: f64, (width, disc): (f64, f64), (x, y): (Scale, Scale)) {
        let place = |point: &Measured| (x.at(f64::from(point.quorum)) + aside, y.at(point.value));
        scene.path(self.measured.iter().map(place).collect(), Stroke::solid(self.colour(), width));
        for point in &self.measured {
            let (left, top) = place(point);
            if let Some(Whiskers { lower, upper }) = point.interval {
                let ends = (lower.map(|end| y.at(end)), upper.map(|end| y.at(end)));
                scene.interval(left, top, ends, self.colour());
            }
            scene.disc((left, top), disc, self.colour());
        }
    }

    fn draw_predicted(&self, scene: &mut Scene, (x, y): (Scale, Scale)) {
        let place = |quorum: f64, value: f64| (x.at(quorum), y.at(value));
        let points: Vec<Point> = match self.predicted.as_slice() {
            // A single value is a short line.
            [(quorum, value)] => [-0.25, 0.25].map(|aside| place(f64::from(*quorum) + aside, *value)).into(),
            points => points.iter().map(|(quorum, value)| place(f64::from(*quorum), *value)).collect(),
        };
        scene.path(points, Stroke::dashed(self.colour(), 1.75));
    }
}

impl Chart {
    /// One that has the page for itself, without limits.
    pub const fn new(y_title: &'static str, unit: &'static str, series: Vec<Line>) -> Self {
        Self { y_title, unit, series, limits: Vec::new() }
    }

    fn highest(&self) -> f64 {
        let limits = self.limits.iter().map(|(limit, _)| *limit);
        let high = self.series.iter().map(Line::highest).chain(limits).fold(0.0, f64::max);
        if high > 0.0 { high } else { 1.0 }
    }

    /// Draws it. A title, where given, states the finding, and a subtitle how to read it.
    pub fn scene(&self, title: Option<(&str, &str)>) -> Scene {
        self.scene_of_width(WIDE, title)
    }

    pub(crate) fn scene_of_width(&self, width: u32, title: Option<(&str, &str)>) -> Scene {
        let measured = self.series.iter().flat_map(|series| series.measured.iter().map(|point| point.quorum));
        let predicted = self.series.iter().flat_map(|series| series.predicted.iter().map(|(quorum, _)| *quorum));
        let quorums: BTreeSet<u32> = measured.chain(predicted).collect();
        if quorums.is_empty() {
            return nothing(title);
        }
        let (height, label_space) = if width < WIDE { (450, 140.0) } else { (550, 160.0) };
        let (mut scene, frame) = framed((width, height), f64::from(width) - label_space, title);
        let x = quorum_axis(&mut scene, frame, &quorums, (0.075, width as usize / 45), "Write quorum W");
        let high = self.highest();
        // The 10% margin adds a tick above values that end just below it.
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
        let asides = if self.series.len() < 2 { [0.0, 0.0] } else { [-ASIDE, ASIDE] };
        for (series, aside) in self.series.iter().zip(asides.into_iter().cycle()) {
            series.draw(&mut scene, aside, (2.25, 4.5), (x, y));
        }
        self.draw_labels(&mut scene, frame, (x, y));
        scene
    }

    /// A label at the right end of each series, with the value there.
    fn draw_labels(&self, scene: &mut Scene, frame: Frame, (x, y): (Scale, Scale)) {
        let decimals = match self.highest() {
            high if high < 3.0 => 2,
            high if high < 100.0 => 1,
            _ => 0,
        };
        let end = |series: &Line| {
            series.measured.last().map(|point| (point.quorum, point.value)).or(series.predicted.last().copied())
        };
        let ends: Vec<_> = self.series.iter().filter_map(|series| Some((series, end(series)?))).collect();
        let wanted: Vec<f64> = ends.iter().map(|(_, (_, value))| y.at(*value)).collect();
        let places = spread(&wanted, LABEL_SIZE * 1.35, frame.top, frame.bottom);
        for ((series, (quorum, value)), (wanted, place)) in ends.iter().zip(wanted.iter().zip(places)) {
            let start = x.at(f64::from(*quorum)) + 9.0;
            let end = frame.right + 8.0;
            let leader = vec![(start, *wanted), (frame.right - 6.0, *wanted), (end, place)];
            scene.path(leader, Stroke::solid(Colour::Grid, 1.0));
            let label = format!("{}: {value:.decimals$} {}", series.name, self.unit);
            scene.text((end + 5.0, place), label.trim_end(), LABEL_SIZE, series.text(), Anchor::Start);
        }
    }
}

/// The axis of W with a margin, a share of its width, at both ends: whole numbers only, and no more than have room.
pub(super) fn quorum_axis(
    scene: &mut Scene,
    frame: Frame,
    quorums: &BTreeSet<u32>,
    (margin, most): (f64, usize),
    title: &str,
) -> Scale {
    let [low, high] = [quorums.first(), quorums.last()].map(|end| end.copied().map_or(0.0, f64::from));
    let margin = if high > low { (high - low) * margin } else { 1.0 };
    let scale = Scale::new((low - margin, high + margin), (frame.left, frame.right));
    let every = quorums.len().div_ceil(most).max(1);
    let ticks: Vec<_> = quorums.iter().step_by(every).map(|w| (f64::from(*w), w.to_string())).collect();
    frame.x_axis(scene, scale, &ticks, title);
    scale
}
