//! A timeline of two writes to one key, from the client through the leader to a follower that kept the first.

use super::axis::{Frame, Scale, titled};
use super::colour::{Colour, Hue};
use super::scene::{Anchor, Scene, Stroke};

const LEFT: f64 = 104.0;
const LABEL_SIZE: f64 = 14.0;
const REQUEST_GAP: f64 = 22.0;
/// The distances of the two nodes from the first request.
const LEADER: f64 = 52.0;
const FOLLOWER: f64 = 116.0;

pub(crate) struct Crossing {
    pub(crate) follower: String,
    /// The write that the follower ended with, and the write that the leader ended with.
    pub(crate) writes: [CrossingWrite; 2],
}

/// A time that is `None` was not observed, and is not drawn.
pub(crate) struct CrossingWrite {
    pub(crate) name: String,
    pub(crate) hue: Hue,
    pub(crate) sent: f64,
    pub(crate) acknowledged: Option<f64>,
    pub(crate) arrived: Option<f64>,
    /// When a read of the follower returned this write.
    pub(crate) read: Option<f64>,
}

impl Crossing {
    pub(crate) fn scene(&self, width: u32, title: Option<(&str, &str)>) -> Scene {
        let right = f64::from(width) - 92.0;
        let top = if title.is_some() { 100.0 } else { 28.0 };
        let mut scene = titled(width, (top + FOLLOWER + 76.0).ceil() as u32, title);
        let times =
            self.writes.iter().flat_map(|write| [Some(write.sent), write.acknowledged, write.arrived, write.read]);
        let end = times.flatten().fold(0.01, f64::max) * 1.15;
        let x = Scale::new((0.0, end), (LEFT, right));
        let frame = Frame { left: LEFT, right, top: top - 14.0, bottom: top + FOLLOWER + 18.0 };
        let label = "Time since the first of the two writes (ms)";
        frame.x_axis_with_grid(&mut scene, x, (0.0, end), (width / 100).min(8), label);

        let (leader, follower) = (top + LEADER, top + FOLLOWER);
        for (write, y) in self.writes.iter().zip([top, top + REQUEST_GAP]) {
            draw_request(&mut scene, write, y, x);
            if let Some(arrived) = write.arrived {
                let stroke = Stroke::solid(Colour::Hue(write.hue), 1.75);
                scene.line((x.at(write.sent), leader), (x.at(arrived), follower), stroke);
            }
        }
        scene.text((right + 11.0, top + REQUEST_GAP), "final value", LABEL_SIZE, Colour::Muted, Anchor::Start);
        let [older, newer] = &self.writes;
        // Concurrent requests can reach the leader in either order, and then the send times do not show its state.
        let at_leader = if older.sent <= newer.sent { [Some(older.sent), Some(newer.sent)] } else { [None, None] };
        draw_node(&mut scene, "leader", [(older, at_leader[0]), (newer, at_leader[1])], (right, leader), x);
        draw_node(&mut scene, &self.follower, [(newer, newer.arrived), (older, older.arrived)], (right, follower), x);
        draw_read(&mut scene, newer, follower, Anchor::End, x);
        draw_read(&mut scene, older, follower, Anchor::Start, x);
        scene
    }
}

/// Draws a request as a line from when it was sent to a ring at its acknowledgement.
fn draw_request(scene: &mut Scene, write: &CrossingWrite, y: f64, x: Scale) {
    let stroke = Stroke::solid(Colour::Hue(write.hue), 1.75);
    scene.text((LEFT - 12.0, y), &write.name, LABEL_SIZE, Colour::Text(write.hue), Anchor::End);
    scene.disc((x.at(write.sent), y), 3.5, Colour::Hue(write.hue));
    if let Some(acknowledged) = write.acknowledged {
        scene.line((x.at(write.sent), y), (x.at(acknowledged), y), stroke);
        scene.ring((x.at(acknowledged), y), 5.0, stroke);
    }
}

/// Marks a read on the follower's line. The two labels point away from each other, so that they cannot overlap.
fn draw_read(scene: &mut Scene, write: &CrossingWrite, y: f64, anchor: Anchor, x: Scale) {
    if let Some(read) = write.read {
        scene.disc((x.at(read), y), 6.0, Colour::Hue(write.hue));
        scene.text((x.at(read), y - 17.0), &write.name, LABEL_SIZE, Colour::Text(write.hue), anchor);
    }
}

/// Draws a node as a bar in the colour of its value, and names its final value. `changes` are in the node's order.
fn draw_node(scene: &mut Scene, name: &str, changes: [(&CrossingWrite, Option<f64>); 2], end: (f64, f64), x: Scale) {
    let (right, y) = end;
    scene.text((LEFT - 12.0, y), name, LABEL_SIZE, Colour::Ink, Anchor::End);
    scene.line((LEFT, y), end, Stroke::dashed(Colour::Muted, 1.25));
    for (write, from) in changes {
        if let Some(from) = from {
            scene.line((x.at(from), y), end, Stroke::solid(Colour::Hue(write.hue), 7.0));
            scene.disc((x.at(from), y), 6.0, Colour::Hue(write.hue));
        }
    }
    let (last, _) = changes[1];
    scene.text((right + 11.0, y), &last.name, LABEL_SIZE, Colour::Text(last.hue), Anchor::Start);
}
