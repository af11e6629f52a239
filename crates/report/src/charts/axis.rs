//! Linear scales, ticks, chart frames and label placement.

use super::colour::Colour;
use super::scene::{Anchor, Scene, Stroke, text_width};

/// The size of tick labels and axis titles.
pub(super) const TICK_SIZE: f64 = 13.0;

/// The size of titles.
const TITLE_SIZE: f64 = 19.0;

/// Starts a scene with its title and subtitle, if it has them.
pub(super) fn titled(width: u32, height: u32, title: Option<(&str, &str)>) -> Scene {
    let mut scene = Scene::new(width, height);
    if let Some((title, subtitle)) = title {
        let width = f64::from(width) - 24.0;
        scene.text((12.0, 26.0), title, fitting(title, TITLE_SIZE, width), Colour::Ink, Anchor::Start);
        scene.text((12.0, 52.0), subtitle, fitting(subtitle, TICK_SIZE, width), Colour::Muted, Anchor::Start);
    }
    scene
}

/// Returns the font size `size`, reduced if necessary so that the text fits in `width` logical pixels.
fn fitting(text: &str, size: f64, width: f64) -> f64 {
    size * (width / text_width(text, size).max(1.0)).min(1.0)
}

/// A linear map from values to logical pixels.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Scale {
    from: (f64, f64),
    to: (f64, f64),
}

impl Scale {
    /// Maps `from` onto `to`. Either range may be descending. An empty source range maps to the midpoint.
    pub(super) const fn new(from: (f64, f64), to: (f64, f64)) -> Self {
        Self { from, to }
    }

    /// Converts a value to a position.
    pub(super) fn at(&self, value: f64) -> f64 {
        let width = self.from.1 - self.from.0;
        let share = if width == 0.0 { 0.5 } else { (value - self.from.0) / width };
        self.to.0 + share * (self.to.1 - self.to.0)
    }

    /// Converts a position to a value.
    pub(super) fn value(&self, at: f64) -> f64 {
        let width = self.to.1 - self.to.0;
        let share = if width == 0.0 { 0.5 } else { (at - self.to.0) / width };
        self.from.0 + share * (self.from.1 - self.from.0)
    }
}

/// Returns a step of 1, 2 or 5 times a power of ten that divides `span` into at most `max_steps` parts.
pub(super) fn round_step(span: f64, max_steps: u32) -> f64 {
    let min_step = span / f64::from(max_steps.max(1));
    if !min_step.is_finite() || min_step <= 0.0 {
        return 1.0;
    }
    let power = 10_f64.powi(min_step.log10().floor() as i32);
    [1.0, 2.0, 5.0, 10.0]
        .map(|factor| factor * power)
        .into_iter()
        .find(|step| *step >= min_step * 0.999_999)
        .unwrap_or(min_step)
}

/// Returns round tick values up to `high`, starting at or below `low`.
pub(super) fn ticks(low: f64, high: f64, max_steps: u32) -> Vec<f64> {
    let step = round_step(high - low, max_steps);
    let first = (low / step + 1e-9).floor() as i64;
    let last = (high / step + 1e-9).floor().max(first as f64 + 1.0) as i64;
    (first..=last).map(|i| i as f64 * step).collect()
}

/// Formats a tick with the number of decimals that its step requires.
pub(super) fn tick_label(value: f64, step: f64) -> String {
    let decimals = (-(step.log10() + 1e-9).floor()).max(0.0) as usize;
    format!("{value:.decimals$}")
}

/// Draws the placeholder for a figure without data.
pub(super) fn placeholder(title: Option<(&str, &str)>) -> Scene {
    let mut scene = Scene::new(900, if title.is_some() { 110 } else { 60 });
    if let Some((title, _)) = title {
        scene.text((12.0, 26.0), title, fitting(title, TITLE_SIZE, 876.0), Colour::Ink, Anchor::Start);
    }
    let middle = (450.0, f64::from(scene.0.height) - 30.0);
    scene.text(middle, "No data to plot.", TICK_SIZE, Colour::Muted, Anchor::Middle);
    scene
}

/// Creates a scene and its plot area. The scene is shorter if it has no title.
pub(super) fn framed((width, height): (u32, u32), right: f64, title: Option<(&str, &str)>) -> (Scene, Frame) {
    let (top, height) = if title.is_some() { (106.0, height) } else { (44.0, height - 60) };
    let scene = titled(width, height, title);
    (scene, Frame { left: 62.0, right, top, bottom: f64::from(height) - 58.0 })
}

/// The rectangle that values are drawn in.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Frame {
    pub(super) left: f64,
    pub(super) right: f64,
    pub(super) top: f64,
    pub(super) bottom: f64,
}

impl Frame {
    pub(super) fn clamp_x(&self, x: f64) -> f64 {
        x.clamp(self.left, self.right)
    }

    /// Draws the vertical axis with grid lines. The returned scale ends at `high` or the last tick, whichever is
    /// larger.
    pub(super) fn y_axis(&self, scene: &mut Scene, ticks: &[f64], high: f64, title: &str) -> Scale {
        let (low, last) = (ticks.first().copied().unwrap_or(0.0), ticks.last().copied().unwrap_or(1.0));
        let scale = Scale::new((low, high.max(last)), (self.bottom, self.top));
        let step = ticks.array_windows().map(|[a, b]| b - a).next().unwrap_or(1.0);
        for tick in ticks {
            let y = scale.at(*tick);
            let colour = if *tick == 0.0 { Colour::Muted } else { Colour::Grid };
            scene.line((self.left, y), (self.right, y), Stroke::solid(colour, 1.0));
            scene.text((self.left - 8.0, y), tick_label(*tick, step), TICK_SIZE, Colour::Muted, Anchor::End);
        }
        let widest = ticks.iter().map(|tick| text_width(&tick_label(*tick, step), TICK_SIZE)).fold(0.0, f64::max);
        let x = (self.left - 8.0 - widest).max(2.0);
        scene.text((x, self.top - 20.0), title, TICK_SIZE, Colour::Muted, Anchor::Start);
        scale
    }

    /// Draws the horizontal axis with round ticks.
    pub(super) fn round_x_axis(&self, scene: &mut Scene, x: Scale, ends: (f64, f64), max_steps: u32, title: &str) {
        let step = round_step(ends.1 - ends.0, max_steps);
        let labels: Vec<_> =
            ticks(ends.0, ends.1, max_steps).into_iter().map(|tick| (tick, tick_label(tick, step))).collect();
        self.x_axis(scene, x, &labels, title);
    }

    /// Draws the horizontal axis with round ticks and vertical grid lines.
    pub(super) fn x_axis_with_grid(&self, scene: &mut Scene, x: Scale, ends: (f64, f64), max_steps: u32, title: &str) {
        for at in ticks(ends.0, ends.1, max_steps).into_iter().map(|tick| x.at(tick)) {
            scene.line((at, self.top), (at, self.bottom), Stroke::solid(Colour::Grid, 1.0));
        }
        scene.line((self.left, self.bottom), (self.right, self.bottom), Stroke::solid(Colour::Muted, 1.0));
        self.round_x_axis(scene, x, ends, max_steps, title);
    }

    /// Draws the horizontal axis with the given ticks and labels.
    pub(super) fn x_axis(&self, scene: &mut Scene, scale: Scale, ticks: &[(f64, String)], title: &str) {
        for (value, label) in ticks {
            let x = scale.at(*value);
            scene.line((x, self.bottom), (x, self.bottom + 5.0), Stroke::solid(Colour::Muted, 1.0));
            scene.text((x, self.bottom + 18.0), label.as_str(), TICK_SIZE, Colour::Ink, Anchor::Middle);
        }
        let middle = (self.left + self.right) / 2.0;
        scene.text((middle, self.bottom + 42.0), title, TICK_SIZE, Colour::Muted, Anchor::Middle);
    }
}

/// Positions labels as close as possible to `wanted` (least squares), in the same order, at least `gap` apart and
/// within `low..=high`. Labels that do not fit are spaced evenly.
///
/// The positions minus `i * gap` must be non-decreasing. This is isotonic regression, solved by pooling adjacent
/// violators.
pub(super) fn spread(wanted: &[f64], gap: f64, low: f64, high: f64) -> Vec<f64> {
    let mut order: Vec<usize> = (0..wanted.len()).collect();
    order.sort_by(|a, b| wanted[*a].total_cmp(&wanted[*b]));
    let last = wanted.len().saturating_sub(1) as f64;
    let gap = if last > 0.0 { gap.min((high - low) / last) } else { gap };
    let mut pools: Vec<(f64, usize)> = Vec::new();
    for (rank, index) in order.iter().enumerate() {
        let mut pool = (wanted[*index] - rank as f64 * gap, 1);
        while let Some((mean, count)) = pools.pop_if(|(mean, _)| *mean >= pool.0) {
            let total = count + pool.1;
            pool = ((mean * count as f64 + pool.0 * pool.1 as f64) / total as f64, total);
        }
        pools.push(pool);
    }
    let mut positions = vec![0.0; wanted.len()];
    let levels = pools.iter().flat_map(|(mean, count)| std::iter::repeat_n(*mean, *count));
    for ((rank, index), level) in order.iter().enumerate().zip(levels) {
        positions[*index] = level.clamp(low, (high - last * gap).max(low)) + rank as f64 * gap;
    }
    positions
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn ticks_are_round_and_start_at_or_below_the_values() {
        assert_eq!(ticks(0.0, 1001.5, 6), [0.0, 200.0, 400.0, 600.0, 800.0, 1000.0]);
        assert_eq!(ticks(0.0, 1.0, 4), [0.0, 0.5, 1.0]);
        assert_eq!(ticks(-3.0, 12.0, 5), [-5.0, 0.0, 5.0, 10.0]);
    }

    #[test]
    fn a_long_title_is_set_smaller_until_it_fits() {
        assert_eq!(fitting("short", TITLE_SIZE, 876.0), TITLE_SIZE);
        let long = "4 of 12 follower values diverged ".repeat(4);
        let size = fitting(&long, TITLE_SIZE, 876.0);
        assert!(size < TITLE_SIZE && text_width(&long, size) <= 880.0, "{size}");
    }

    #[test]
    fn a_label_has_the_decimals_of_its_step() {
        assert_eq!(tick_label(200.0, 200.0), "200");
        assert_eq!(tick_label(0.5, 0.5), "0.5");
        assert_eq!(tick_label(0.25, 0.05), "0.25");
        assert_eq!(tick_label(2.0, 1.0), "2");
    }

    #[test]
    fn values_without_spread_still_have_ticks() {
        assert_eq!(ticks(0.0, 0.0, 5), [0.0, 1.0]);
        assert_eq!(Scale::new((3.0, 3.0), (0.0, 10.0)).at(3.0), 5.0);
    }

    #[test]
    fn labels_that_have_room_stay_where_they_are() {
        assert_eq!(spread(&[50.0, 10.0, 90.0], 20.0, 0.0, 100.0), [50.0, 10.0, 90.0]);
    }

    #[test]
    fn overlapping_labels_are_spread_evenly() {
        assert_eq!(spread(&[50.0, 52.0], 20.0, 0.0, 100.0), [41.0, 61.0]);
        assert_eq!(spread(&[98.0, 99.0], 20.0, 0.0, 100.0), [80.0, 100.0]);
    }

    #[test]
    fn an_empty_list_has_no_positions() {
        assert!(spread(&[], 20.0, 0.0, 100.0).is_empty());
    }

    proptest! {
        #[test]
        fn the_number_of_ticks_is_bounded(low in -1e6..1e6_f64, span in 0.0..1e7_f64, max_steps in 1_u32..12) {
            let ticks = ticks(low, low + span, max_steps);
            prop_assert!(ticks.len() >= 2 && ticks.len() <= max_steps as usize + 3);
            prop_assert!(ticks[0] <= low + 1e-6 * span.max(1.0));
        }

        #[test]
        fn labels_keep_their_order_and_never_overlap(wanted in prop::collection::vec(0.0..100.0_f64, 0..8)) {
            let positions = spread(&wanted, 10.0, 0.0, 100.0);
            let mut sorted = positions.clone();
            sorted.sort_by(f64::total_cmp);
            prop_assert!(sorted.windows(2).all(|pair| pair[1] - pair[0] >= 10.0 - 1e-9));
            prop_assert!(sorted.iter().all(|position| (-1e-9..=100.0 + 1e-9).contains(position)));
            for (a, b) in (0..wanted.len()).flat_map(|a| (0..wanted.len()).map(move |b| (a, b))) {
                prop_assert!(wanted[a] >= wanted[b] || positions[a] < positions[b]);
            }
        }
    }
}
