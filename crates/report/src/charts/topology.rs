//! A diagram of a client, the node that it writes to, and that node's replicas.

use super::colour::{Colour, Hue};
use super::scene::{Anchor, Point, Scene, Stroke};

const WIDTH: u32 = 400;
const BOX_HEIGHT: f64 = 32.0;
const LABEL_SIZE: f64 = 14.0;

/// Draws the diagram. Up to six replicas fit.
pub(crate) fn scene(leader: &str, replicas: &[String]) -> Scene {
    let mut scene = Scene::new(WIDTH, 236);
    let centre = f64::from(WIDTH) / 2.0;
    let (client_top, leader_top, replica_top) = (4.0, 92.0, 200.0);
    draw_node(&mut scene, (centre, client_top), 130.0, "client (labctl)", Colour::Muted);
    draw_node(&mut scene, (centre, leader_top), 130.0, leader, Colour::Hue(Hue::Vermillion));
    draw_arrow(&mut scene, (centre - 14.0, client_top + BOX_HEIGHT), leader_top);
    draw_arrow(&mut scene, (centre + 14.0, leader_top), client_top + BOX_HEIGHT);

    let bus = replica_top - 26.0;
    let stroke = Stroke::solid(Colour::Muted, 1.25);
    draw_arrow(&mut scene, (centre, bus), leader_top + BOX_HEIGHT);
    for (index, name) in replicas.iter().enumerate() {
        let x = centre + 66.0 * (index as f64 - (replicas.len() as f64 - 1.0) / 2.0);
        scene.line((centre, bus), (x, bus), stroke);
        draw_arrow(&mut scene, (x, bus), replica_top);
        draw_node(&mut scene, (x, replica_top), 54.0, name, Colour::Hue(Hue::Blue));
    }
    for (y, request, response) in [(64.0, "1. write", "4. respond"), (150.0, "2. replicate", "3. acknowledge")] {
        scene.text((centre - 26.0, y), request, LABEL_SIZE, Colour::Muted, Anchor::End);
        scene.text((centre + 26.0, y), response, LABEL_SIZE, Colour::Muted, Anchor::Start);
    }
    scene
}

fn draw_node(scene: &mut Scene, (x, top): Point, width: f64, name: &str, border: Colour) {
    let (left, right, bottom) = (x - width / 2.0, x + width / 2.0, top + BOX_HEIGHT);
    scene.rect((left, top), (right, bottom), border);
    scene.rect((left + 1.5, top + 1.5), (right - 1.5, bottom - 1.5), Colour::Surface);
    scene.text((x, top + BOX_HEIGHT / 2.0), name, LABEL_SIZE, Colour::Ink, Anchor::Middle);
}

/// Draws a vertical arrow that ends at the height `tip`.
fn draw_arrow(scene: &mut Scene, (x, tail): Point, tip: f64) {
    let base = tip - 8.0 * (tip - tail).signum();
    scene.line((x, tail), (x, base), Stroke::solid(Colour::Muted, 1.25));
    scene.area(vec![(x - 4.0, base), (x, tip), (x + 4.0, base)], Colour::Muted, 1.0);
}
