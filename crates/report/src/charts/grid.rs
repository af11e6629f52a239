//! Consistency maps: two follower-by-key grids per quorum, with mismatches highlighted.

use serde::Serialize;

use super::axis::titled;
use super::colour::{Colour, Hue};
use super::scene::{Anchor, Scene, Stroke};

const WIDTH: u32 = 900;
const LEFT: f64 = 64.0;
const GAP: f64 = 64.0;
const ROW: f64 = 22.0;
const SMALL: f64 = 11.0;

/// One quorum's maps.
#[derive(Debug, Clone, Serialize)]
pub struct QuorumMaps {
    pub(crate) quorum: u32,
    /// The name of the quorum's colour.
    pub(crate) hue: &'static str,
    /// The legend's name for a filled cell.
    pub(crate) stale_label: &'static str,
    pub(crate) maps: [Map; 2],
}

impl QuorumMaps {
    fn height(&self) -> f64 {
        self.maps.iter().map(|map| map.rows.len()).max().unwrap_or(0) as f64 * ROW + 56.0
    }
}

#[derive(Debug, Clone, Serialize)]
pub(crate) struct Map {
    pub(crate) caption: String,
    /// The short caption used in the PNG file, where the column heading already names the moment.
    #[serde(skip)]
    pub(crate) note: String,
    pub(crate) keys: Vec<String>,
    pub(crate) rows: Vec<MapRow>,
}

/// A follower's row of a map.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct MapRow {
    pub(crate) follower: String,
    pub(crate) has_responded: bool,
    /// One cell per key. Empty if the follower was not compared with the leader.
    pub(crate) cells: Vec<MapCell>,
}

/// One pair of follower and key.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct MapCell {
    /// `match`, `older`, `missing` or `foreign`.
    pub(crate) state: &'static str,
    pub(crate) letter: &'static str,
    /// The tooltip, which explains the mismatch.
    pub(crate) title: String,
}

/// Draws one row of maps per quorum, below two column headings.
pub(crate) fn scene(quorums: &[QuorumMaps], headings: [&str; 2], title: &str, subtitle: &str) -> Scene {
    let heights: f64 = quorums.iter().map(QuorumMaps::height).sum();
    let mut scene = titled(WIDTH, (116.0 + heights).ceil() as u32, Some((title, subtitle)));
    let width = (f64::from(WIDTH) - LEFT - GAP - 20.0) / 2.0;
    let lefts = [LEFT, LEFT + width + GAP];
    for (left, heading) in lefts.into_iter().zip(headings) {
        scene.text((left, 88.0), heading, 14.0, Colour::Ink, Anchor::Start);
    }
    let mut top = 106.0;
    for entry in quorums {
        let colour = Colour::Text(Hue::of_quorum(entry.quorum));
        scene.text((12.0, top + 8.0), format!("W = {}", entry.quorum), 14.0, colour, Anchor::Start);
        for (left, map) in lefts.into_iter().zip(&entry.maps) {
            draw(&mut scene, map, (left, top), width);
        }
        top += entry.height();
    }
    scene
}

fn draw(scene: &mut Scene, map: &Map, (left, top): (f64, f64), width: f64) {
    scene.text((left, top + 8.0), &map.note, 13.0, Colour::Muted, Anchor::Start);
    let column = (width / map.keys.len().max(1) as f64).min(38.0);
    let body = top + 36.0;
    for (i, key) in map.keys.iter().enumerate() {
        let middle = left + column * (i as f64 + 0.5);
        scene.text((middle, body - 9.0), key, SMALL, Colour::Muted, Anchor::Middle);
    }
    for (i, row) in map.rows.iter().enumerate() {
        let y = body + ROW * i as f64;
        scene.text((left - 8.0, y + ROW / 2.0), &row.follower, SMALL, Colour::Muted, Anchor::End);
        if !row.has_responded {
            scene.text((left, y + ROW / 2.0), "did not respond", SMALL, Colour::Muted, Anchor::Start);
        }
        for (i, cell) in row.cells.iter().enumerate() {
            let corner = (left + column * i as f64 + 1.0, y + 1.0);
            let opposite = (left + column * (i + 1) as f64 - 1.0, y + ROW - 1.0);
            draw_cell(scene, cell, corner, opposite);
        }
    }
}

/// Draws a filled cell for an older value, an outline for a missing value, and a black cell for a foreign value.
fn draw_cell(scene: &mut Scene, cell: &MapCell, corner: (f64, f64), opposite: (f64, f64)) {
    let colour = if cell.state == "foreign" { Colour::Paper } else { Colour::Ink };
    match cell.state {
        "match" => return scene.rect(corner, opposite, Colour::Surface),
        "older" => scene.rect(corner, opposite, Colour::Hue(Hue::Purple)),
        "missing" => {
            let ((left, top), (right, bottom)) =
                ((corner.0 + 1.0, corner.1 + 1.0), (opposite.0 - 1.0, opposite.1 - 1.0));
            let outline = vec![(left, top), (right, top), (right, bottom), (left, bottom), (left, top - 1.0)];
            scene.path(outline, Stroke::solid(Colour::Hue(Hue::Purple), 2.0));
        }
        _ => scene.rect(corner, opposite, Colour::Ink),
    }
    let middle = ((corner.0 + opposite.0) / 2.0, (corner.1 + opposite.1) / 2.0);
    scene.text(middle, cell.letter, 12.0, colour, Anchor::Middle);
}
