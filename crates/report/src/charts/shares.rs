//! Plots of percentages over time: probability curves and cumulative distributions.

use super::axis::{Frame, Scale, framed, placeholder, spread, ticks};
use super::colour::{Colour, Hue};
use super::scene::{Anchor, Point, Scene, Stroke, text_width};

const LABEL_SIZE: f64 = 14.0;

/// The fraction of each distribution that remains visible when the axis is truncated.
pub(crate) const SHOWN: f64 = 0.995;

/// A chart whose vertical axis runs from 0% to 100%.
pub(crate) struct ShareChart {
    pub(crate) x_title: &'static str,
    pub(crate) y_title: &'static str,
    pub(crate) curves: Vec<ShareCurve>,
}

/// A series of up to three lines. Each point is an x value and a fraction from 0 to 1.
pub(crate) struct ShareCurve {
    pub(crate) name: String,
    pub(crate) hue: Hue,
    /// The upper and the lower bound. Either may be empty.
    pub(crate) solid: [Vec<(f64, f64)>; 2],
    pub(crate) dashed: Vec<(f64, f64)>,
}

impl ShareCurve {
    fn points(&self) -> impl Iterator<Item = &(f64, f64)> {
        self.solid.iter().flatten().chain(&self.dashed)
    }

    /// The fraction at the curve's first point.
    fn begin(&self) -> Option<f64> {
        self.solid[0].first().or(self.dashed.first()).map(|(_, share)| *share)
    }

    /// Returns the quantile for a fraction.
    fn at_share(&self, share: f64) -> Option<f64> {
        let points = if self.solid[0].is_empty() { &self.dashed } else { &self.solid[0] };
        points.iter().find(|(_, at)| *at >= share).map(|(value, _)| *value)
    }

    fn draw_steps(&self, scene: &mut Scene, cut: Option<f64>, scales: (Scale, Scale)) {
        let expected = up_to(&self.dashed, cut).map(|point| position(point, scales)).collect();
        scene.path(expected, Stroke::dashed(Colour::Hue(self.hue), 1.5));
        let mut steps: Vec<Point> = Vec::new();
        let mut below = 0.0;
        for (value, share) in up_to(&self.solid[0], cut) {
            steps.extend([position((value, below), scales), position((value, share), scales)]);
            below = share;
        }
        scene.path(steps, Stroke::solid(Colour::Hue(self.hue), 2.0));
    }
}

impl ShareChart {
    /// Creates the scene and its percentage axis.
    fn framed(&self, title: Option<(&str, &str)>) -> (Scene, Frame, Scale) {
        let (mut scene, frame) = framed((900, 500), 880.0, title);
        let y = frame.y_axis(&mut scene, &ticks(0.0, 100.0, 5), 100.0, self.y_title);
        (scene, frame, y)
    }

    /// Draws the curves. They are labelled at the left, because they converge at the right.
    pub(crate) fn lines(&self, title: Option<(&str, &str)>) -> Scene {
        let begins: Vec<(&ShareCurve, f64)> =
            self.curves.iter().filter_map(|curve| Some((curve, curve.begin()?))).collect();
        if begins.is_empty() {
            return placeholder(title);
        }
        let (mut scene, frame, y) = self.framed(title);
        let gutter = self.curves.iter().map(|curve| text_width(&curve.name, LABEL_SIZE)).fold(0.0, f64::max) + 22.0;
        let left = frame.left + gutter;
        let last = self.curves.iter().flat_map(ShareCurve::points).map(|(x, _)| *x).fold(0.0, f64::max);
        let high = if last > 0.0 { last } else { 1.0 };
        let x = Scale::new((0.0, high * 1.02), (left, frame.right));
        scene.line((left, frame.bottom), (left, frame.top), Stroke::solid(Colour::Grid, 1.0));
        Frame { left, ..frame }.round_x_axis(&mut scene, x, (0.0, high), 8, self.x_title);
        for curve in &self.curves {
            for line in &curve.solid {
                scene.path(extended_path(line, frame, (x, y)), Stroke::solid(Colour::Hue(curve.hue), 2.0));
            }
            scene.path(extended_path(&curve.dashed, frame, (x, y)), Stroke::dashed(Colour::Hue(curve.hue), 1.5));
        }
        let wanted: Vec<f64> = begins.iter().map(|(_, share)| y.at(share * 100.0)).collect();
        let places = spread(&wanted, LABEL_SIZE * 1.35, frame.top, frame.bottom);
        let start = x.at(0.0);
        for (((ShareCurve { name, hue, .. }, _), at), place) in begins.into_iter().zip(wanted).zip(places) {
            let left = start - 12.0 - text_width(name, LABEL_SIZE);
            scene.rect((left - 3.0, place - 9.0), (start - 9.0, place + 9.0), Colour::Paper);
            scene.line((start - 9.0, place), (start - 2.0, at), Stroke::solid(Colour::Hue(*hue), 1.0));
            scene.disc((start, at), 3.5, Colour::Hue(*hue));
            scene.text((start - 12.0, place), name, LABEL_SIZE, Colour::Text(*hue), Anchor::End);
        }
        scene
    }

    /// Draws measured distributions as steps and predicted distributions as dashed curves.
    pub(crate) fn steps(&self, title: Option<(&str, &str)>) -> Scene {
        if self.curves.iter().all(|curve| curve.points().next().is_none()) {
            return placeholder(title);
        }
        let (mut scene, frame, y) = self.framed(title);
        let points = self.curves.iter().flat_map(ShareCurve::points);
        let (low, high) = points.fold((0.0_f64, 1.0_f64), |(low, high), (at, _)| (low.min(*at), high.max(*at)));
        let cut = self.cut();
        let high = cut.unwrap_or(high);
        let x = Scale::new((low, high * 1.02), (frame.left, frame.right));
        frame.round_x_axis(&mut scene, x, (low, high), 8, self.x_title);
        for curve in &self.curves {
            curve.draw_steps(&mut scene, cut, (x, y));
        }
        self.label_steps(&mut scene, frame, (x, y));
        scene
    }

    /// Returns where to truncate the axis if a heavy tail would squeeze the other values against the left edge.
    pub(crate) fn cut(&self) -> Option<f64> {
        let whole = self.curves.iter().flat_map(ShareCurve::points).map(|point| point.0).fold(0.0, f64::max);
        let shown = self.curves.iter().filter_map(|curve| curve.at_share(SHOWN)).fold(0.0, f64::max);
        if shown > 0.0 && whole > 2.0 * shown { Some(shown * 1.1) } else { None }
    }

    /// Labels each curve at its median, or at staggered heights if the medians are too close together.
    fn label_steps(&self, scene: &mut Scene, frame: Frame, (x, y): (Scale, Scale)) {
        let labelled: Vec<&ShareCurve> = self.curves.iter().filter(|curve| curve.at_share(0.5).is_some()).collect();
        let widest = labelled.iter().map(|curve| text_width(&curve.name, LABEL_SIZE)).fold(0.0, f64::max);
        let width = widest * 1.15 + 10.0;
        let medians: Vec<f64> = labelled.iter().map(|curve| x.at(curve.at_share(0.5).unwrap_or(0.0))).collect();
        let places = spread(&medians, width, frame.left + width / 2.0, frame.right - width / 2.0);
        let is_crowded = places.iter().zip(&medians).any(|(place, median)| (place - median).abs() > width / 2.0);
        let last = labelled.len().saturating_sub(1).max(1) as f64;
        for (rank, (curve, at_median)) in labelled.iter().zip(places).enumerate() {
            let (at, row) = if is_crowded {
                let share = 0.85 - 0.7 * rank as f64 / last;
                let beside = x.at(curve.at_share(share).unwrap_or(0.0)) + width / 2.0 + 4.0;
                (beside.min(frame.right - width / 2.0), y.at(share * 100.0))
            } else {
                (at_median, y.at(50.0))
            };
            scene.rect((at - width / 2.0, row - 10.0), (at + width / 2.0, row + 10.0), Colour::Paper);
            scene.text((at, row), &curve.name, LABEL_SIZE, Colour::Text(curve.hue), Anchor::Middle);
        }
    }
}

fn position((value, share): (f64, f64), (x, y): (Scale, Scale)) -> Point {
    (x.at(value), y.at(share * 100.0))
}

/// Extends a curve horizontally from its last point to the right edge of the frame.
fn extended_path(points: &[(f64, f64)], frame: Frame, scales: (Scale, Scale)) -> Vec<Point> {
    let mut path: Vec<Point> = points.iter().map(|point| position(*point, scales)).collect();
    path.extend(path.last().map(|(_, end)| (frame.right, *end)));
    path
}

fn up_to(points: &[(f64, f64)], cut: Option<f64>) -> impl Iterator<Item = (f64, f64)> {
    points.iter().copied().filter(move |(value, _)| cut.is_none_or(|end| *value <= end))
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_canvas::Primitive;

    /// A curve from 0 to twice its median.
    fn curve(median: f64) -> ShareCurve {
        let at = |share: f64| (2.0 * median * share, share);
        distribution((1..=100).map(|i| at(f64::from(i) / 100.0)).collect())
    }

    fn distribution(measured: Vec<(f64, f64)>) -> ShareCurve {
        ShareCurve { name: "a curve".to_owned(), hue: Hue::Blue, solid: [measured, Vec::new()], dashed: Vec::new() }
    }

    fn chart(curves: Vec<ShareCurve>) -> ShareChart {
        ShareChart { x_title: "", y_title: "", curves }
    }

    /// Returns the label positions for curves with these medians.
    fn labels(medians: &[f64]) -> Vec<Point> {
        let scene = chart(medians.iter().map(|median| curve(*median)).collect()).steps(None);
        let label = |(primitive, _)| match primitive {
            Primitive::Text { at, text, .. } if text == "a curve" => Some(at),
            _ => None,
        };
        scene.0.primitives.into_iter().filter_map(label).collect()
    }

    #[test]
    fn well_separated_labels_share_one_height() {
        let places = labels(&[100.0, 300.0, 500.0]);
        assert_eq!(places.len(), 3);
        assert!(places.windows(2).all(|pair| pair[0].1 == pair[1].1 && pair[0].0 < pair[1].0), "{places:?}");
    }

    #[test]
    fn crowded_labels_are_staggered() {
        let places = labels(&[2.0, 2.3, 2.6, 500.0]);
        assert!(places.windows(2).all(|pair| pair[1].1 - pair[0].1 > LABEL_SIZE), "{places:?}");
    }

    fn empirical(values: impl Iterator<Item = f64>) -> ShareCurve {
        let values: Vec<f64> = values.collect();
        let n = values.len() as f64;
        let point = |(index, value): (usize, &f64)| (*value, (index + 1) as f64 / n);
        distribution(values.iter().enumerate().map(point).collect())
    }

    #[test]
    fn only_a_heavy_tail_is_cut_off() {
        let light = || empirical((1..=1000).map(f64::from));
        assert_eq!(chart(vec![light()]).cut(), None);
        let heavy = empirical((1..=999).map(f64::from).chain([50_000.0]));
        let cut = chart(vec![light(), heavy]).cut().unwrap();
        assert!((1000.0..1200.0).contains(&cut), "{cut}");
    }

    #[test]
    fn a_small_sample_is_not_truncated() {
        assert_eq!(chart(vec![empirical([1.0, 2.0, 900.0].into_iter())]).cut(), None);
        assert_eq!(chart(vec![empirical([].into_iter())]).cut(), None);
    }
}
