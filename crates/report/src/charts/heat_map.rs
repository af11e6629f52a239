//! A grid of labelled, shaded cells.

use super::axis::titled;
use super::colour::{Colour, Hue};
use super::scene::{Anchor, Point, Scene};

const LEFT: f64 = 64.0;
const CELL: Point = (112.0, 54.0);
/// Leaves room for the title even if there are few columns.
const MIN_WIDTH: f64 = 630.0;

pub(crate) struct HeatMap {
    pub(crate) columns: Vec<String>,
    /// Each row's label and cells.
    pub(crate) rows: Vec<(String, Vec<Cell>)>,
}

pub(crate) struct Cell {
    pub(crate) value: String,
    /// States the meaning of the colour, so that the map is also readable in greyscale.
    pub(crate) note: &'static str,
    /// A hue and its opacity, or `None` for a neutral cell.
    pub(crate) fill: Option<(Hue, f64)>,
}

impl HeatMap {
    pub(crate) fn scene(&self, title: Option<(&str, &str)>) -> Scene {
        let top = if title.is_some() { 100.0 } else { 28.0 };
        let corner = |column: usize, row: usize| (LEFT + CELL.0 * column as f64, top + CELL.1 * row as f64);
        let (right, bottom) = corner(self.columns.len(), self.rows.len());
        let mut scene = titled(right.max(MIN_WIDTH) as u32 + 10, bottom as u32 + 10, title);
        for (column, label) in self.columns.iter().enumerate() {
            scene.text((corner(column, 0).0 + CELL.0 / 2.0, top - 14.0), label, 14.0, Colour::Ink, Anchor::Middle);
        }
        for (row, (label, cells)) in self.rows.iter().enumerate() {
            scene.text((LEFT - 10.0, corner(0, row).1 + CELL.1 / 2.0), label, 14.0, Colour::Ink, Anchor::End);
            cells.iter().enumerate().for_each(|(column, cell)| cell.draw(&mut scene, corner(column, row)));
        }
        scene
    }
}

impl Cell {
    fn draw(&self, scene: &mut Scene, (left, top): Point) {
        let (right, bottom) = (left + CELL.0 - 3.0, top + CELL.1 - 3.0);
        let (colour, opacity) = self.fill.map_or((Colour::Surface, 1.0), |(hue, opacity)| (Colour::Hue(hue), opacity));
        scene.area(vec![(left, top), (right, top), (right, bottom), (left, bottom)], colour, opacity);
        scene.text((left.midpoint(right), top + 17.0), &self.value, 16.0, Colour::Ink, Anchor::Middle);
        scene.text((left.midpoint(right), top + 37.0), self.note, 12.0, Colour::Ink, Anchor::Middle);
    }
}
