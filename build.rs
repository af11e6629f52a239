//! Embeds the version and source commit as `LABCTL_VERSION`.

use std::process::Command;
use std::{env, fs};

use syn2 as _; // see `[build-dependencies]` in Cargo.toml

/// The inputs of the binary. Changes to other files, such as `experiments.toml`, must not trigger a rebuild.
const SOURCES: [&str; 8] =
    ["Cargo.lock", "Cargo.toml", "build.rs", "crates", "node/Cargo.toml", "node/src", "src", "templates"];

fn main() {
    SOURCES.iter().for_each(|path| println!("cargo:rerun-if-changed={path}"));
    let commit = package_commit().or_else(checkout_commit).map(|commit| format!(" ({commit})")).unwrap_or_default();
    println!("cargo:rustc-env=LABCTL_VERSION={}{commit}", env::var("CARGO_PKG_VERSION").unwrap_or_default());
}

/// The commit that Cargo recorded when it packaged the crate.
fn package_commit() -> Option<String> {
    let text = fs::read_to_string(".cargo_vcs_info.json").ok()?;
    let (_, rest) = text.split_once("\"sha1\": \"")?;
    rest.get(..9).map(str::to_owned)
}

/// The checked-out commit, with a note if the sources have uncommitted changes.
fn checkout_commit() -> Option<String> {
    let git = |args: &[&str]| {
        let output = Command::new("git").args(args).output().ok().filter(|output| output.status.success())?;
        Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
    };
    // This directory may be inside an unrelated repository.
    git(&["ls-files", "--error-unmatch", "build.rs"])?;
    let commit = git(&["rev-parse", "--short=9", "HEAD"])?;
    let changes = git(&[&["status", "--porcelain", "--"][..], &SOURCES].concat())?;
    Some(if changes.is_empty() { commit } else { format!("{commit} and changes") })
}
