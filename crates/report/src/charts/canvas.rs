//! Renders scenes as SVG and PNG.

pub(crate) use labctl_canvas::DrawError;
pub(super) use labctl_canvas::text_width;
use labctl_canvas::{Drawing, Primitive};

use super::colour::{Colour, themed};
use super::scene::{Mark, Scene};

impl Scene {
    /// Renders an SVG element that inherits the page's colours. `label` is its accessible name.
    pub fn svg(&self, label: &str) -> Result<String, DrawError> {
        Ok(themed(&self.drawing().svg(label)?))
    }

    /// The figure as a PNG file at twice its logical size, on white.
    pub fn png(&self) -> Result<Vec<u8>, DrawError> {
        self.drawing().png()
    }

    fn drawing(&self) -> Drawing<'_> {
        let mut primitives = Vec::new();
        for mark in &self.marks {
            primitives.push(match *mark {
                Mark::Path { ref points, stroke } => {
                    (Primitive::Line { points, width: stroke.width, dashed: stroke.dashed }, stroke.colour.light())
                }
                Mark::Area { ref points, fill, opacity } => (Primitive::Area { points, opacity }, fill.light()),
                Mark::Disc { centre, radius, fill } => (Primitive::Disc { centre, radius }, fill.light()),
                Mark::Ring { centre, radius, stroke } => (Primitive::Disc { centre, radius }, stroke.colour.light()),
                Mark::Text { at, ref text, size, colour, anchor } => {
                    (Primitive::Text { at, text, size, anchor }, colour.light())
                }
            });
            if let Mark::Ring { centre, radius, stroke } = *mark {
                primitives.push((Primitive::Disc { centre, radius: radius - stroke.width }, Colour::Paper.light()));
            }
        }
        Drawing { width: self.width, height: self.height, primitives }
    }
}
