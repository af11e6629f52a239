//! One write on a timeline: a lane for each follower's acknowledgement, and below them a lane for each W.

use super::axis::{Frame, Scale, titled};
use super::colour::{Colour, Hue};
use super::scene::{Anchor, Scene, Stroke};

const LEFT: f64 = 64.0;
const LANE: f64 = 21.0;
const LABEL_SIZE: f64 = 14.0;
/// The space to the right of the last mark, which its label needs.
const LABEL_SPACE: f64 = 84.0;

/// A follower's acknowledgement, or the response at one quorum.
pub(crate) struct Lane {
    pub(crate) name: String,
    pub(crate) at: f64,
    pub(crate) label: String,
    /// For a response, its W. For an acknowledgement, the W that it completes.
    pub(crate) quorum: u32,
}

pub(crate) struct QuorumTimeline {
    pub(crate) acknowledgements: Vec<Lane>,
    pub(crate) responses: Vec<Lane>,
}

impl QuorumTimeline {
    pub(crate) fn scene(&self, width: u32, title: Option<(&str, &str)>) -> Scene {
        let top = if title.is_some() { 84.0 } else { 14.0 };
        let responses_top = top + LANE * (self.acknowledgements.len() as f64 + 1.4);
        let bottom = responses_top + LANE * (self.responses.len() as f64 + 0.8);
        let mut scene = titled(width, (bottom + 54.0).ceil() as u32, title);

        let end = self.acknowledgements.iter().chain(&self.responses).map(|lane| lane.at).fold(0.01, f64::max);
        let frame = Frame { left: LEFT, right: f64::from(width) - LABEL_SPACE, top, bottom };
        let x = Scale::new((0.0, end), (frame.left, frame.right));
        scene.line((LEFT, bottom), (frame.right, bottom), Stroke::solid(Colour::Muted, 1.0));
        frame.round_x_axis(&mut scene, x, (0.0, end), (width / 90).min(8), "Time since the request (ms)");

        for (row, acknowledgement) in self.acknowledgements.iter().enumerate() {
            let Some(response) = self.responses.iter().position(|lane| lane.quorum == acknowledgement.quorum) else {
                continue;
            };
            let from = (x.at(acknowledgement.at), lane_y(top, row));
            let to = (x.at(acknowledgement.at), lane_y(responses_top, response));
            scene.line(from, to, Stroke::solid(Colour::Grid, 1.5));
        }
        draw_lanes(&mut scene, "Acknowledgement reaches the leader", &self.acknowledgements, top, x, 1.5);
        draw_lanes(&mut scene, "Leader can respond to the client", &self.responses, responses_top, x, 5.0);
        scene
    }
}

fn lane_y(top: f64, row: usize) -> f64 {
    top + LANE * (row as f64 + 1.0)
}

fn draw_lanes(scene: &mut Scene, heading: &str, lanes: &[Lane], top: f64, x: Scale, thickness: f64) {
    scene.text((12.0, top), heading, LABEL_SIZE, Colour::Ink, Anchor::Start);
    for (row, lane) in lanes.iter().enumerate() {
        let y = lane_y(top, row);
        let hue = Hue::of_quorum(lane.quorum);
        scene.text((LEFT - 10.0, y), &lane.name, LABEL_SIZE, Colour::Muted, Anchor::End);
        scene.line((x.at(0.0), y), (x.at(lane.at), y), Stroke::solid(Colour::Hue(hue), thickness));
        scene.disc((x.at(lane.at), y), 4.5, Colour::Hue(hue));
        scene.text((x.at(lane.at) + 10.0, y), &lane.label, LABEL_SIZE, Colour::Text(hue), Anchor::Start);
    }
}
