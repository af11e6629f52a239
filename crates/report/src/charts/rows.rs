//! Plots whose rows share a horizontal axis: stacked bars, strip plots and scatter panels.

use super::axis::{Frame, Scale, TICK_SIZE, placeholder, round_step, tick_label, ticks, titled};
use super::colour::{Colour, Hue};
use super::scene::{Anchor, Point, Scene, Shape, Stroke};

const WIDTH: u32 = 900;

/// An empty figure for `rows` rows, and the frame to draw them in.
fn framed(rows: usize, height: f64, title: Option<(&str, &str)>) -> (Scene, Frame) {
    let top = if title.is_some() { 76.0 } else { 10.0 };
    let bottom = top + height * rows as f64;
    let scene = titled(WIDTH, (bottom + 58.0).ceil() as u32, title);
    (scene, Frame { left: 74.0, right: 870.0, top, bottom })
}

pub(crate) struct StackedBar {
    pub(crate) name: String,
    pub(crate) hue: Hue,
    /// The label and length of each segment, from left to right in decreasing opacity.
    pub(crate) segments: Vec<(String, f64)>,
    /// Text to show instead of the bar.
    pub(crate) instead: Option<&'static str>,
}

impl StackedBar {
    fn length(&self) -> f64 {
        self.segments.iter().map(|(_, length)| length).sum()
    }
}

/// Horizontal bars. `axis` is the title of the horizontal axis.
pub(crate) fn bars(bars: &[StackedBar], axis: &str, title: Option<(&str, &str)>) -> Scene {
    const ROW: f64 = 46.0;
    if bars.is_empty() {
        return placeholder(title);
    }
    let (mut scene, frame) = framed(bars.len(), ROW, title);
    let longest = bars.iter().map(StackedBar::length).fold(1.0, f64::max);
    let x = Scale::new((0.0, longest * 1.02), (frame.left, frame.right));
    frame.x_axis_with_grid(&mut scene, x, (0.0, longest), 8, axis);
    for (row, bar) in bars.iter().enumerate() {
        draw_bar(&mut scene, bar, frame.top + ROW * (row as f64 + 0.5) + 6.0, x);
    }
    scene
}

fn draw_bar(scene: &mut Scene, bar: &StackedBar, y: f64, x: Scale) {
    const HEIGHT: f64 = 20.0;
    scene.text((12.0, y), &bar.name, 14.0, Colour::Text(bar.hue), Anchor::Start);
    if let Some(instead) = bar.instead {
        return scene.text((x.at(0.0) + 6.0, y), instead, 12.0, Colour::Muted, Anchor::Start);
    }
    let count = bar.segments.len().max(1) as f64;
    let mut from = 0.0;
    for (rank, (label, length)) in bar.segments.iter().enumerate() {
        let (left, right) = (x.at(from), x.at(from + length));
        from += length;
        let (top, bottom) = (y - HEIGHT / 2.0, y + HEIGHT / 2.0);
        let opacity = 1.0 - 0.85 * rank as f64 / count;
        let corners = vec![(left, top), (right, top), (right, bottom), (left, bottom)];
        // Grid lines must not show through the translucent bars.
        scene.rect((left, top), (right, bottom), Colour::Paper);
        scene.area(corners, Colour::Hue(bar.hue), opacity);
        scene.line((right, top), (right, bottom), Stroke::solid(Colour::Paper, 1.0));
        if right - left > 12.0 {
            scene.text(((left + right) / 2.0, top - 8.0), label, 12.0, Colour::Muted, Anchor::Middle);
        }
    }
}

/// A strip plot with one tick per value.
pub(crate) struct Strip<'a> {
    pub(crate) name: String,
    pub(crate) hue: Hue,
    pub(crate) values: &'a [f64],
    /// A labelled value marked with a dot.
    pub(crate) disc: Option<(f64, &'static str)>,
    /// A larger labelled value marked with a ring.
    pub(crate) ring: Option<(f64, &'static str)>,
}

/// Strips of ticks. `axis` is the title of the horizontal axis.
pub(crate) fn strips(strips: &[Strip<'_>], axis: &str, title: Option<(&str, &str)>) -> Scene {
    const ROW: f64 = 52.0;
    if strips.iter().all(|strip| strip.values.is_empty()) {
        return placeholder(title);
    }
    let (mut scene, frame) = framed(strips.len(), ROW, title);
    let values = strips.iter().flat_map(|strip| strip.values.iter().copied());
    let low = values.clone().fold(0.0, f64::min);
    let high = values.fold(1.0, f64::max);
    let first = ticks(low, high, 8).first().copied().unwrap_or(low);
    let x = Scale::new((first, high * 1.02), (frame.left, frame.right));
    frame.x_axis_with_grid(&mut scene, x, (low, high), 8, axis);
    for (row, strip) in strips.iter().enumerate() {
        draw_strip(&mut scene, strip, frame.top + ROW * (row as f64 + 0.5), x);
    }
    scene
}

fn draw_strip(scene: &mut Scene, strip: &Strip<'_>, y: f64, x: Scale) {
    const TICK: f64 = 6.0;
    scene.text((12.0, y), &strip.name, 14.0, Colour::Text(strip.hue), Anchor::Start);
    for value in strip.values {
        let left = x.at(*value);
        scene.line((left, y - TICK), (left, y + TICK), Stroke::solid(Colour::Hue(strip.hue), 1.0));
    }
    if let Some((ring, _)) = strip.ring {
        scene.ring((x.at(ring), y), 5.5, Stroke::solid(Colour::Ink, 1.75));
    }
    if let Some((disc, _)) = strip.disc {
        scene.disc((x.at(disc), y), 5.5, Colour::Ink);
    }
    if let (Some((disc, disc_label)), Some((ring, ring_label))) = (strip.disc, strip.ring) {
        scene.text((x.at(disc), y - 16.0), disc_label, 12.0, Colour::Muted, Anchor::Middle);
        if x.at(ring) - x.at(disc) > 30.0 {
            scene.text((x.at(ring), y - 16.0), ring_label, 12.0, Colour::Muted, Anchor::Middle);
        }
    }
}

/// A scatter plot with stacked panels.
pub(crate) struct Scatter {
    pub(crate) x_title: &'static str,
    pub(crate) y_title: &'static str,
    pub(crate) panels: Vec<ScatterPanel>,
}

pub(crate) struct ScatterPanel {
    pub(crate) name: String,
    pub(crate) hue: Hue,
    pub(crate) marks: Vec<(Point, Shape)>,
    pub(crate) shaded: Vec<Shade>,
}

/// A shaded range of the horizontal axis.
pub(crate) struct Shade {
    pub(crate) name: String,
    pub(crate) from: f64,
    /// The end of the interval, or `None` if the interval lasts until the end of the run.
    pub(crate) to: Option<f64>,
}

impl Scatter {
    /// Draws all panels on the same scales.
    pub(crate) fn scene(&self, title: Option<(&str, &str)>) -> Scene {
        const PANEL: f64 = 96.0;
        const PANEL_GAP: f64 = 30.0;
        if self.panels.iter().all(|panel| panel.marks.is_empty()) {
            return placeholder(title);
        }
        let top = if title.is_some() { 112.0 } else { 48.0 };
        let bottom = top + self.panels.len() as f64 * (PANEL + PANEL_GAP);
        let mut scene = titled(WIDTH, (bottom + 40.0).ceil() as u32, title);
        let frame = Frame { left: 110.0, right: 880.0, top, bottom: bottom - PANEL_GAP };
        scene.text((frame.left, top - 32.0), self.y_title, TICK_SIZE, Colour::Muted, Anchor::Start);
        let marks = self.panels.iter().flat_map(|panel| &panel.marks);
        let last = marks.clone().map(|((x, _), _)| *x).fold(0.0, f64::max).max(0.001);
        let highest = marks.map(|((_, y), _)| *y).fold(1.0, f64::max);
        let x = Scale::new((0.0, last * 1.02), (frame.left, frame.right));
        for (row, panel) in self.panels.iter().enumerate() {
            let top = top + row as f64 * (PANEL + PANEL_GAP);
            draw_marks(&mut scene, panel, Frame { top, bottom: top + PANEL, ..frame }, x, highest);
        }
        frame.round_x_axis(&mut scene, x, (0.0, last), 8, self.x_title);
        scene
    }
}

fn draw_marks(scene: &mut Scene, panel: &ScatterPanel, frame: Frame, x: Scale, highest: f64) {
    scene.text((12.0, frame.top + 8.0), &panel.name, 14.0, Colour::Text(panel.hue), Anchor::Start);
    for shade in &panel.shaded {
        let from = frame.clamp_x(x.at(shade.from));
        let to = shade.to.map_or(frame.right, |to| frame.clamp_x(x.at(to)));
        scene.rect((from, frame.top), (to.max(from + 1.0), frame.bottom), Colour::Surface);
        scene.line((from, frame.top), (from, frame.bottom), Stroke::solid(Colour::Muted, 1.0));
    }
    let step = round_step(highest, 2);
    let y = Scale::new((0.0, highest * 1.04), (frame.bottom, frame.top));
    for tick in ticks(0.0, highest, 2) {
        let colour = if tick == 0.0 { Colour::Muted } else { Colour::Grid };
        scene.line((frame.left, y.at(tick)), (frame.right, y.at(tick)), Stroke::solid(colour, 1.0));
        scene.text((frame.left - 8.0, y.at(tick)), tick_label(tick, step), 12.0, Colour::Muted, Anchor::End);
    }
    for ((at, height), shape) in &panel.marks {
        let place = (x.at(*at), y.at(*height));
        let stroke = Stroke::solid(Colour::Ink, 1.25);
        match shape {
            Shape::Disc => scene.disc(place, 2.5, Colour::Hue(panel.hue)),
            Shape::Cross => scene.cross(place, 3.5, stroke),
            Shape::Ring => scene.ring(place, 3.5, stroke),
        }
    }
    // Label only the first shaded range, to avoid overlapping text.
    if let Some((first, others)) = panel.shaded.split_first() {
        let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        let at = frame.clamp_x(x.at(first.from));
        let anchor = if at > frame.right - 150.0 { Anchor::End } else { Anchor::Start };
        scene.text((at, frame.top - 9.0), format!("{}{more}", first.name), 12.0, Colour::Muted, anchor);
    }
}
