//! Labelled horizontal bars on a common axis without a scale.

use super::axis::titled;
use super::colour::{Colour, Hue};
use super::scene::{Anchor, Scene, Stroke, text_width};

const MARGIN: f64 = 12.0;
const PLOT_WIDTH: f64 = 420.0;
const ROW_HEIGHT: f64 = 34.0;
const BAR_HEIGHT: f64 = 20.0;
const LABEL_SIZE: f64 = 14.0;

pub(crate) struct Row {
    pub(crate) label: String,
    /// The start and end of the bar, within 0 to 1.
    pub(crate) span: (f64, f64),
    pub(crate) hue: Hue,
}

pub(crate) fn scene(rows: &[Row], axis_label: &str, title: Option<(&str, &str)>) -> Scene {
    let top = if title.is_some() { 80.0 } else { MARGIN };
    let left = 3.0 * MARGIN + rows.iter().map(|row| text_width(&row.label, LABEL_SIZE)).fold(0.0, f64::max);
    let (right, axis) = (left + PLOT_WIDTH, top + ROW_HEIGHT * rows.len() as f64);
    let mut scene = titled((right + MARGIN) as u32, (axis + ROW_HEIGHT) as u32, title);
    for (index, row) in rows.iter().enumerate() {
        let y = top + ROW_HEIGHT * index as f64;
        let (start, end) = (left + PLOT_WIDTH * row.span.0, left + PLOT_WIDTH * row.span.1);
        scene.text((MARGIN, y + BAR_HEIGHT / 2.0), &row.label, LABEL_SIZE, Colour::Text(row.hue), Anchor::Start);
        scene.line((end, y), (end, axis), Stroke::solid(Colour::Grid, 1.0));
        scene.rect((start, y), (end, y + BAR_HEIGHT), Colour::Hue(row.hue));
    }
    scene.line((left, axis), (right, axis), Stroke::solid(Colour::Muted, 1.0));
    scene.text((left.midpoint(right), axis + 16.0), axis_label, LABEL_SIZE, Colour::Muted, Anchor::Middle);
    scene
}
