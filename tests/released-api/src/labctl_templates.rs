// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_templates::{BUILT_IN}; };

pub fn BUILT_IN() {
    let _: &'static [(&'static str,&'static str,)] = labctl_templates::BUILT_IN;
}
