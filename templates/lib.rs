//! Embeds the report templates of this directory.
//!
//! The directory is a crate because a package can contain only its own files, and Git for Windows does not create
//! symbolic links.
//!
//! This crate is internal to labctl, and its interface may change in any release.

macro_rules! embed {
    ($($name:literal),* $(,)?) => { &[$(($name, include_str!($name))),*] };
}

/// The name and text of each template.
pub const BUILT_IN: &[(&str, &str)] = embed![
    "report.html",
    "report.md",
    "report.css",
    "outline.md",
    "wording.md",
    "hypotheses.md",
    "sections/headline.md",
    "sections/findings.md",
    "sections/advice.md",
    "sections/change.md",
    "sections/summary.md",
    "sections/setup.md",
    "sections/tests.md",
    "sections/grade.md",
    "sections/before.md",
    "sections/files.md",
    "sections/faults.md",
    "sections/reads.md",
    "sections/latency.md",
    "sections/consistency.md",
    "sections/match.md",
    "sections/durability.md",
    "sections/checks.md",
    "sections/conclusions.md",
    "sections/appendices.md",
];
