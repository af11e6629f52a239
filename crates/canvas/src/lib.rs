//! Draws lines, areas, discs and text as SVG and PNG. No other crate depends on plotters.
//!
//! Drawing visits every pixel. It is a separate crate so that the quick build can optimize it without optimizing the
//! rest of the report.
//!
//! This crate is internal to labctl, and its interface may change in any release.

mod png_file;

use std::sync::LazyLock;

use labctl_text::escape_xml;
use plotters::backend::{BitMapBackend, SVGBackend};
use plotters::coord::Shift;
use plotters::drawing::{DrawingArea, DrawingAreaErrorKind, IntoDrawingArea};
use plotters::element::{Circle, DashedPathElement, PathElement, Polygon, Text};
use plotters::prelude::DrawingBackend;
use plotters::style::text_anchor::{HPos, Pos, VPos};
use plotters::style::{Color, FontDesc, FontFamily, FontStyle, RGBColor, ShapeStyle, TextStyle, register_font};

/// Device units per logical pixel. PNG files are drawn at this scale and then halved, which antialiases them and leaves
/// a 2x image. SVG coordinates are integers in these units.
const UNITS: f64 = 4.0;

/// Device units per PNG pixel, in each dimension.
const SUPERSAMPLING: usize = 2;

/// The name of the embedded font, which is also the `font-family` in SVG output.
const FONT: &str = "Noto Sans, system-ui, -apple-system, Segoe UI, Roboto, sans-serif";

/// The bitmap backend takes a font's size as the height of its line, 1.362 em for Noto Sans.
const BITMAP_SIZE: f64 = 1.362;

/// The SVG backend divides a font's size by this.
const SVG_SIZE: f64 = 1.24;

/// Corrections for a backend's text rendering.
#[derive(Clone, Copy)]
struct TextMetrics {
    /// The factor to apply to font sizes.
    size: f64,
    /// The downward shift that centres text vertically, in em.
    drop: f64,
}

const SVG_TEXT: TextMetrics = TextMetrics { size: SVG_SIZE, drop: 0.06 };
const BITMAP_TEXT: TextMetrics = TextMetrics { size: BITMAP_SIZE, drop: 0.2 };

/// A position in logical pixels, from the top left corner.
pub type Point = (f64, f64);

/// Red, green and blue.
pub type Rgb = (u8, u8, u8);

/// Horizontal text alignment. Text is always centred vertically.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Anchor {
    Start,
    Middle,
    End,
}

/// A drawing primitive. Lengths are in logical pixels.
#[derive(Debug, Clone, PartialEq)]
pub enum Primitive {
    Line { points: Vec<Point>, width: f64, dashed: bool },
    Area { points: Vec<Point>, opacity: f64 },
    Disc { centre: Point, radius: f64 },
    Text { at: Point, text: String, size: f64, anchor: Anchor },
}

/// A figure's size in logical pixels, and its primitives in drawing order.
#[derive(Debug, Clone, PartialEq)]
pub struct Drawing {
    pub width: u32,
    pub height: u32,
    pub primitives: Vec<(Primitive, Rgb)>,
}

/// Why a figure could not be drawn.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct DrawError(String);

impl DrawError {
    fn new(error: impl std::fmt::Display) -> Self {
        Self(error.to_string())
    }
}

/// Registers the font on first use, and records whether that succeeded.
static FONT_READY: LazyLock<bool> =
    LazyLock::new(|| register_font(FONT, FontStyle::Normal, notosans::REGULAR_TTF).is_ok());

fn font(size: f64) -> FontDesc<'static> {
    LazyLock::force(&FONT_READY);
    FontDesc::new(FontFamily::Name(FONT), size, FontStyle::Normal)
}

/// Returns the width of a text in logical pixels. A browser may substitute a wider font.
pub fn text_width(text: &str, size: f64) -> f64 {
    font(size * UNITS * BITMAP_SIZE).box_size(text).map_or(0.0, |(width, _)| f64::from(width) / UNITS)
}

impl Drawing {
    /// Renders an SVG element. `label` is its accessible name.
    pub fn svg(&self, label: &str) -> Result<String, DrawError> {
        let mut svg = String::new();
        let size = self.device_size();
        {
            let area = SVGBackend::with_string(&mut svg, size).into_drawing_area();
            self.draw_on(&area, SVG_TEXT).map_err(DrawError::new)?;
        }
        let (_, body) =
            svg.split_once('>').ok_or_else(|| DrawError("the SVG backend produced no root element".to_owned()))?;
        let (width, height) = size;
        let label = escape_xml(label);
        Ok(format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" \
             role=\"img\" aria-label=\"{label}\" stroke-linejoin=\"round\">{}",
            body.replace(" opacity=\"1\"", "").replace(" \"/>", "\"/>")
        ))
    }

    /// The figure as a PNG file at twice its logical size, on white.
    pub fn png(&self) -> Result<Vec<u8>, DrawError> {
        let size = self.device_size();
        let (width, height) = (size.0 as usize, size.1 as usize);
        let mut pixels = vec![255; width * height * 3];
        {
            let area = BitMapBackend::with_buffer(&mut pixels, size).into_drawing_area();
            self.draw_on(&area, BITMAP_TEXT).map_err(DrawError::new)?;
        }
        png_file::encode(&png_file::halved(&pixels, width), width / SUPERSAMPLING, height / SUPERSAMPLING)
            .map_err(DrawError::new)
    }

    fn device_size(&self) -> (u32, u32) {
        (self.width * UNITS as u32, self.height * UNITS as u32)
    }

    fn draw_on<DB: DrawingBackend>(
        &self,
        area: &DrawingArea<DB, Shift>,
        face: TextMetrics,
    ) -> Result<(), DrawingAreaErrorKind<DB::ErrorType>> {
        for &(ref primitive, (red, green, blue)) in &self.primitives {
            let colour = RGBColor(red, green, blue).to_rgba();
            match *primitive {
                Primitive::Line { ref points, width, dashed } => {
                    let style = ShapeStyle::from(colour).stroke_width(device(width).unsigned_abs());
                    if dashed {
                        let (dash, gap) = (device(width * 3.5), device(width * 2.5));
                        area.draw(&DashedPathElement::new(places(points), dash, gap, style))?;
                    } else {
                        area.draw(&PathElement::new(places(points), style))?;
                    }
                }
                Primitive::Area { ref points, opacity } => {
                    area.draw(&Polygon::new(places(points), colour.mix(opacity)))?
                }
                Primitive::Disc { centre, radius } => {
                    area.draw(&Circle::new(place(&centre), device(radius), colour.filled()))?;
                }
                Primitive::Text { at, ref text, size, anchor } => {
                    let style = TextStyle::from(font(size * UNITS * face.size)).color(&colour).pos(pos(anchor));
                    area.draw(&Text::new(text.as_str(), place(&(at.0, at.1 + size * face.drop)), style))?;
                }
            }
        }
        area.present()
    }
}

fn place((x, y): &Point) -> (i32, i32) {
    (device(*x), device(*y))
}

fn places(points: &[Point]) -> Vec<(i32, i32)> {
    points.iter().map(place).collect()
}

/// A length in device units.
fn device(length: f64) -> i32 {
    (length * UNITS).round() as i32
}

fn pos(anchor: Anchor) -> Pos {
    let horizontal = match anchor {
        Anchor::Start => HPos::Left,
        Anchor::Middle => HPos::Center,
        Anchor::End => HPos::Right,
    };
    Pos::new(horizontal, VPos::Center)
}
