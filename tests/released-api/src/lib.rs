//! Uses every public item of release 0.2.0, and the documented items of later releases, as a program could. It stops compiling if
//! the API changes.
//!
//! The modules other than `documented` were generated from rustdoc's JSON output for 0.2.0, and are never regenerated. They
//! import each path, destructure each struct, match each enum, and state the types of fields and functions. Generic functions
//! and the members of traits appear as links, which `cargo doc` checks. Hidden items are not recorded, unless they are
//! deprecated or are former names. Extend `documented` by hand at each release.
#![cfg(target_os = "linux")]
#![allow(clippy::all, deprecated, non_snake_case, unused_imports, reason = "generated code that is never run")]

pub mod documented;
#[rustfmt::skip]
pub mod labctl;
#[rustfmt::skip]
pub mod labctl_advice;
#[rustfmt::skip]
pub mod labctl_canvas;
#[rustfmt::skip]
pub mod labctl_clusters;
#[rustfmt::skip]
pub mod labctl_core;
#[rustfmt::skip]
pub mod labctl_explore;
#[rustfmt::skip]
pub mod labctl_grading;
#[rustfmt::skip]
pub mod labctl_history;
#[rustfmt::skip]
pub mod labctl_measure;
#[rustfmt::skip]
pub mod labctl_metrics;
#[rustfmt::skip]
pub mod labctl_network;
#[rustfmt::skip]
pub mod labctl_report;
#[rustfmt::skip]
pub mod labctl_run;
#[rustfmt::skip]
pub mod labctl_templates;
#[rustfmt::skip]
pub mod labctl_trials;
#[rustfmt::skip]
pub mod labnode;

fn any<T>() -> &'static T {
    unreachable!("this crate is only compiled")
}
