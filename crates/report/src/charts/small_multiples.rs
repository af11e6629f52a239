//! A grid of small charts against W, with one panel per condition.

use std::collections::BTreeSet;

use super::against_quorum::{Line, quorum_axis};
use super::axis::{Frame, Scale, spread, ticks, titled};
use super::colour::Colour;
use super::scene::{Anchor, Scene, Stroke};

const WIDTH: u32 = 900;
const PANEL_HEIGHT: f64 = 262.0;
const LABEL_SIZE: f64 = 13.0;
/// Left margin of a panel, for tick labels.
const LEFT: f64 = 52.0;
/// Minimum right margin, for series labels.
const RIGHT: f64 = 58.0;
/// Padding around a label, and the maximum width per character.
const LABEL_PADDING: f64 = 14.0;
const CHARACTER_WIDTH: f64 = 7.6;
/// Top margin, for the panel's title.
const TOP: f64 = 44.0;
/// Bottom margin, for the W axis.
const BOTTOM: f64 = 58.0;

/// A figure of panels.
pub struct Multiples {
    /// The title of the vertical axis, including its unit.
    pub axis: &'static str,
    /// Whether all panels have one vertical scale.
    pub one_scale: bool,
    pub panels: Vec<Panel>,
}

/// One chart.
pub struct Panel {
    pub title: String,
    pub series: Vec<Line>,
}

impl Panel {
    fn highest(&self) -> f64 {
        self.series.iter().map(Line::highest).fold(0.0, f64::max)
    }
}

impl Multiples {
    /// Draws the panels, with an optional title and subtitle.
    pub fn scene(&self, title: Option<(&str, &str)>) -> Scene {
        let columns = match self.panels.len() {
            0 | 1 => 1,
            2 | 4 => 2,
            _ => 3,
        };
        let rows = self.panels.len().div_ceil(columns);
        let above = if title.is_some() { 68.0 } else { 0.0 };
        let subtitle = title.map(|(_, subtitle)| format!("{}. {subtitle}.", self.axis));
        let title = title.map(|(title, _)| title).zip(subtitle.as_deref());
        let mut scene = titled(WIDTH, (above + rows as f64 * PANEL_HEIGHT) as u32, title);
        let highest = self.panels.iter().map(Panel::highest).fold(0.0, f64::max);
        let width = f64::from(WIDTH) / columns as f64;
        for (index, panel) in self.panels.iter().enumerate() {
            let (row, column) = (index / columns, index % columns);
            let (left, top) = (column as f64 * width, above + row as f64 * PANEL_HEIGHT);
            let frame = Frame {
                left: left + LEFT,
                right: left + width - self.label_margin(),
                top: top + TOP,
                bottom: top + PANEL_HEIGHT - BOTTOM,
            };
            self.draw(&mut scene, panel, frame, if self.one_scale { highest } else { panel.highest() });
        }
        scene
    }

    /// Returns the right margin that the longest label requires.
    fn label_margin(&self) -> f64 {
        let names = self.panels.iter().flat_map(|panel| &panel.series).map(|series| series.name.chars().count());
        names.max().map_or(RIGHT, |longest| RIGHT.max(LABEL_PADDING + CHARACTER_WIDTH * longest as f64))
    }

    fn draw(&self, scene: &mut Scene, panel: &Panel, frame: Frame, highest: f64) {
        let title = if panel.title.is_empty() { self.axis } else { &panel.title };
        let high = if highest > 0.0 { highest } else { 1.0 };
        let measured = panel.series.iter().flat_map(|series| &series.measured);
        let quorums: BTreeSet<u32> = measured.map(|point| point.quorum).collect();
        let x = quorum_axis(scene, frame, &quorums, (0.06, 10), "Write quorum W");
        let y = frame.y_axis(scene, &ticks(0.0, high, 5), high, title);
        draw_labels(scene, panel, frame, (x, y));
        for series in &panel.series {
            scene.path(series.predicted_points((x, y)), Stroke::dashed(series.colour(), 1.5));
        }
        for series in &panel.series {
            series.draw(scene, 0.0, (1.75, 3.0), (x, y));
        }
    }
}

/// A label beside the last point of each series.
fn draw_labels(scene: &mut Scene, panel: &Panel, frame: Frame, (x, y): (Scale, Scale)) {
    let ends: Vec<_> = panel.series.iter().filter_map(|series| Some((series, series.measured.last()?))).collect();
    let wanted: Vec<f64> = ends.iter().map(|(_, point)| y.at(point.value)).collect();
    let places = spread(&wanted, LABEL_SIZE * 1.3, frame.top, frame.bottom);
    for ((series, point), (at, place)) in ends.into_iter().zip(wanted.into_iter().zip(places)) {
        let end = frame.right + 6.0;
        let leader = vec![(x.at(f64::from(point.quorum)) + 5.0, at), (frame.right - 4.0, at), (end, place)];
        scene.path(leader, Stroke::solid(Colour::Grid, 1.0));
        scene.text((end + 3.0, place), &series.name, LABEL_SIZE, series.text(), Anchor::Start);
    }
}
