//! Timelines of the replication messages of one write.

use super::axis::{Frame, Scale, titled};
use super::colour::{Colour, Hue};
use super::scene::{Anchor, Scene, Shape, Stroke};

const WIDTH: u32 = 900;
const ROW: f64 = 17.0;
const HEAD: f64 = 30.0;
const PANEL_GAP: f64 = 20.0;
const SMALL: f64 = 11.0;

/// A grid of timelines in two columns.
pub(crate) struct Lanes {
    pub(crate) x_title: &'static str,
    /// Names of the columns.
    pub(crate) columns: [&'static str; 2],
    pub(crate) rows: Vec<LaneRow>,
}

/// Two panels side by side.
pub(crate) struct LaneRow {
    pub(crate) name: String,
    pub(crate) hue: Hue,
    pub(crate) panels: [Option<LanePanel>; 2],
}

/// A timeline with a thick bar for the whole operation and one lane per participant.
pub(crate) struct LanePanel {
    pub(crate) name: &'static str,
    pub(crate) end: f64,
    pub(crate) end_label: String,
    /// Each lane's name and mark. A lane without a mark is blank.
    pub(crate) lanes: Vec<(String, Option<LaneMark>)>,
}

/// The mark at the end of a lane's thin line.
pub(crate) struct LaneMark {
    pub(crate) at: f64,
    pub(crate) shape: Shape,
    /// Whether the lane is highlighted in the row's colour.
    pub(crate) is_highlighted: bool,
    /// Where a dashed line from the mark ends.
    pub(crate) back: Option<f64>,
    /// Text placed after the end of the lane.
    pub(crate) label: Option<String>,
}

impl Lanes {
    fn panels(&self) -> impl Iterator<Item = &LanePanel> {
        self.rows.iter().flat_map(|row| row.panels.iter().flatten())
    }

    /// Draws all panels on the same scale.
    pub(crate) fn scene(&self, title: Option<(&str, &str)>) -> Scene {
        const LEFT: f64 = 66.0;
        const GAP: f64 = 52.0;
        const RIGHT: f64 = 24.0;
        let rows = self.panels().map(|panel| panel.lanes.len()).max().unwrap_or(0) as f64 + 1.0;
        let panel_height = HEAD + rows * ROW;
        let top = if title.is_some() { 104.0 } else { 34.0 };
        let bottom = top + self.rows.len().max(1) as f64 * (panel_height + PANEL_GAP);
        let mut scene = titled(WIDTH, (bottom + 52.0).ceil() as u32, title);
        let width = (f64::from(WIDTH) - LEFT - GAP - RIGHT) / 2.0;
        let scales = [LEFT, LEFT + (width + GAP)].map(|left| (left, self.scale(left, left + width)));
        for ((left, x), name) in scales.into_iter().zip(self.columns) {
            scene.text((left, top - 16.0), name, 14.0, Colour::Ink, Anchor::Start);
            let frame = Frame { left, right: left + width, top, bottom: bottom - PANEL_GAP / 2.0 };
            frame.x_axis_with_grid(&mut scene, x, (0.0, x.value(frame.right)), 6, self.x_title);
        }
        for (i, row) in self.rows.iter().enumerate() {
            let top = top + i as f64 * (panel_height + PANEL_GAP);
            if row.panels[0].is_some() {
                scene.text((12.0, top + 12.0), &row.name, 14.0, Colour::Text(row.hue), Anchor::Start);
            }
            for ((left, x), panel) in scales.into_iter().zip(&row.panels) {
                if let Some(panel) = panel {
                    draw_panel(&mut scene, panel, row.hue, (left, top), x);
                }
            }
        }
        scene
    }

    fn scale(&self, left: f64, right: f64) -> Scale {
        let marks = self.panels().flat_map(|panel| panel.lanes.iter().filter_map(|(_, mark)| mark.as_ref()));
        let times = marks.flat_map(|mark| [Some(mark.at), mark.back]).flatten();
        let high = times.chain(self.panels().map(|panel| panel.end)).fold(1.0, f64::max);
        Scale::new((0.0, high * 1.04), (left, right))
    }
}

fn draw_panel(scene: &mut Scene, panel: &LanePanel, hue: Hue, (left, top): (f64, f64), x: Scale) {
    let y = |row: usize| top + HEAD + ROW * (row as f64 + 0.5);
    let end = x.at(panel.end);
    let last = y(panel.lanes.len());
    scene.line((end, y(0)), (end, last + ROW / 2.0), Stroke::solid(Colour::Ink, 1.25));
    let (anchor, at) = if end > left + 120.0 { (Anchor::End, end + 3.0) } else { (Anchor::Start, end - 3.0) };
    scene.text((at, top + 16.0), &panel.end_label, 12.0, Colour::Ink, anchor);
    scene.text((left - 8.0, y(0)), panel.name, SMALL, Colour::Muted, Anchor::End);
    scene.line((x.at(0.0), y(0)), (end, y(0)), Stroke::solid(Colour::Hue(hue), 4.0));
    for (row, (name, mark)) in panel.lanes.iter().enumerate() {
        scene.text((left - 8.0, y(row + 1)), name, SMALL, Colour::Muted, Anchor::End);
        if let Some(mark) = mark {
            draw_mark(scene, mark, y(row + 1), hue, x);
        }
    }
}

/// Draws a lane: its line, its mark, and the dashed return path if that is long enough to see.
fn draw_mark(scene: &mut Scene, mark: &LaneMark, y: f64, hue: Hue, x: Scale) {
    const RADIUS: f64 = 4.0;
    let colour = if mark.is_highlighted { Colour::Hue(hue) } else { Colour::Muted };
    let at = x.at(mark.at);
    scene.line((x.at(0.0), y), (at, y), Stroke::solid(colour, 1.25));
    match mark.shape {
        Shape::Cross => scene.cross((at, y), RADIUS, Stroke::solid(Colour::Ink, 1.5)),
        Shape::Disc => scene.disc((at, y), RADIUS, colour),
        Shape::Ring => scene.ring((at, y), RADIUS, Stroke::solid(colour, 1.5)),
    }
    let mut end = at + RADIUS;
    if let Some(back) = mark.back.map(|back| x.at(back)).filter(|back| *back > at + 2.0 * RADIUS) {
        scene.path(vec![(end, y), (back, y)], Stroke::dashed(colour, 1.25));
        end = back;
    }
    if let Some(label) = &mark.label {
        scene.text((end + 4.0, y), label, SMALL, Colour::Muted, Anchor::Start);
    }
}
