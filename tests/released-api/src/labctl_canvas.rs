// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_canvas::{Anchor, DrawError, Drawing, Point, Primitive, Rgb, text_width}; };

pub fn Anchor() {
    match crate::any::<labctl_canvas::Anchor>() { labctl_canvas::Anchor::Start => (), labctl_canvas::Anchor::Middle => (), labctl_canvas::Anchor::End => (), }
}

pub fn Drawing() {
    match crate::any::<labctl_canvas::Drawing<'static>>() { labctl_canvas::Drawing { width: _0, height: _1, primitives: _2 } => { let _: &u32 = _0; let _: &u32 = _1; let _: &Vec<(labctl_canvas::Primitive<'static>,labctl_canvas::Rgb,)> = _2; } }
    let _: fn(&'static labctl_canvas::Drawing<'static>, &'static str) -> Result<String, labctl_canvas::DrawError> = labctl_canvas::Drawing::svg;
    let _: fn(&'static labctl_canvas::Drawing<'static>) -> Result<Vec<u8>, labctl_canvas::DrawError> = labctl_canvas::Drawing::png;
}

pub fn Primitive() {
    match crate::any::<labctl_canvas::Primitive<'static>>() { labctl_canvas::Primitive::Line { points: _0, width: _1, dashed: _2 } => { let _: &&'static [labctl_canvas::Point] = _0; let _: &f64 = _1; let _: &bool = _2; } labctl_canvas::Primitive::Area { points: _0, opacity: _1 } => { let _: &&'static [labctl_canvas::Point] = _0; let _: &f64 = _1; } labctl_canvas::Primitive::Disc { centre: _0, radius: _1 } => { let _: &labctl_canvas::Point = _0; let _: &f64 = _1; } labctl_canvas::Primitive::Text { at: _0, text: _1, size: _2, anchor: _3 } => { let _: &labctl_canvas::Point = _0; let _: &&'static str = _1; let _: &f64 = _2; let _: &labctl_canvas::Anchor = _3; } }
}

pub fn text_width() {
    let _: fn(&'static str, f64) -> f64 = labctl_canvas::text_width;
}
