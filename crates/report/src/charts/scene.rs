//! A backend-independent description of a figure. Coordinates are logical pixels from the top left corner.

pub(super) use labctl_canvas::{Anchor, Point, text_width};
use labctl_canvas::{DrawError, Drawing, Primitive};

use super::colour::{Colour, themed};

/// A line style.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Stroke {
    pub(super) colour: Colour,
    /// The line width in logical pixels.
    pub(super) width: f64,
    /// Whether the line is dashed. Dashed lines show predictions.
    pub(super) dashed: bool,
}

impl Stroke {
    pub(super) const fn solid(colour: Colour, width: f64) -> Self {
        Self { colour, width, dashed: false }
    }

    pub(super) const fn dashed(colour: Colour, width: f64) -> Self {
        Self { colour, width, dashed: true }
    }
}

/// The symbol for a data point.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shape {
    Disc,
    Ring,
    Cross,
}

/// A figure.
#[derive(Debug, Clone, PartialEq)]
pub struct Scene(pub(super) Drawing);

impl Scene {
    pub(super) const fn new(width: u32, height: u32) -> Self {
        Self(Drawing { width, height, primitives: Vec::new() })
    }

    pub const fn width(&self) -> u32 {
        self.0.width
    }

    /// Renders an SVG element that inherits the page's colours. `label` is its accessible name.
    pub fn svg(&self, label: &str) -> Result<String, DrawError> {
        Ok(themed(&self.0.svg(label)?))
    }

    /// The figure as a PNG file at twice its logical size, on white.
    pub fn png(&self) -> Result<Vec<u8>, DrawError> {
        self.0.png()
    }

    fn add(&mut self, primitive: Primitive, colour: Colour) {
        self.0.primitives.push((primitive, colour.light()));
    }

    pub(super) fn path(&mut self, points: Vec<Point>, stroke: Stroke) {
        if points.len() > 1 {
            self.add(Primitive::Line { points, width: stroke.width, dashed: stroke.dashed }, stroke.colour);
        }
    }

    pub(super) fn line(&mut self, from: Point, to: Point, stroke: Stroke) {
        self.path(vec![from, to], stroke);
    }

    pub(super) fn area(&mut self, points: Vec<Point>, fill: Colour, opacity: f64) {
        self.add(Primitive::Area { points, opacity }, fill);
    }

    pub(super) fn rect(&mut self, (left, top): Point, (right, bottom): Point, fill: Colour) {
        self.area(vec![(left, top), (right, top), (right, bottom), (left, bottom)], fill, 1.0);
    }

    pub(super) fn disc(&mut self, centre: Point, radius: f64, fill: Colour) {
        self.add(Primitive::Disc { centre, radius }, fill);
    }

    pub(super) fn ring(&mut self, centre: Point, radius: f64, stroke: Stroke) {
        self.disc(centre, radius, stroke.colour);
        self.disc(centre, radius - stroke.width, Colour::Paper);
    }

    pub(super) fn cross(&mut self, (x, y): Point, radius: f64, stroke: Stroke) {
        self.line((x - radius, y - radius), (x + radius, y + radius), stroke);
        self.line((x - radius, y + radius), (x + radius, y - radius), stroke);
    }

    pub(super) fn text(&mut self, at: Point, text: impl Into<String>, size: f64, colour: Colour, anchor: Anchor) {
        self.add(Primitive::Text { at, text: text.into(), size, anchor }, colour);
    }

    /// Draws error bars around `value` at `x`. A missing bound is drawn as an arrow.
    pub(super) fn interval(&mut self, x: f64, value: f64, ends: (Option<f64>, Option<f64>), colour: Colour) {
        const FOOT: f64 = 4.0;
        const ARROW: f64 = 13.0;
        let stroke = Stroke::solid(colour, 1.25);
        for (end, away) in [(ends.0, ARROW), (ends.1, -ARROW)] {
            match end {
                Some(y) => {
                    self.line((x, value), (x, y), stroke);
                    self.line((x - FOOT, y), (x + FOOT, y), stroke);
                }
                None => {
                    let (tip, wing) = (value + away, value + away * 0.65);
                    self.line((x, value), (x, tip), stroke);
                    self.path(vec![(x - FOOT, wing), (x, tip), (x + FOOT, wing)], stroke);
                }
            }
        }
    }
}
