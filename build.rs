//! Tells the program from which commit it is built.

use std::process::Command;
use std::{env, fs};

/// What the program is made of. Other files change no program, so they are no reason to build it again.
const SOURCES: [&str; 8] =
    ["Cargo.lock", "Cargo.toml", "build.rs", "crates", "node/Cargo.toml", "node/src", "src", "templates"];

fn main() {
    SOURCES.iter().for_each(|path| println!("cargo:rerun-if-changed={path}"));
    let commit = of_package().or_else(of_checkout).map(|commit| format!(" ({commit})")).unwrap_or_default();
    println!("cargo:rustc-env=LABCTL_VERSION={}{commit}", env::var("CARGO_PKG_VERSION").unwrap_or_default());
}

/// The commit that Cargo notes in a package.
fn of_package() -> Option<String> {
    let text = fs::read_to_string(".cargo_vcs_info.json").ok()?;
    let (_, rest) = text.split_once("\"sha1\": \"")?;
    rest.get(..9).map(str::to_owned)
}

/// The commit of a checkout, and whether files of it were changed.
fn of_checkout() -> Option<String> {
    let git = |args: &[&str]| {
        let told = Command::new("git").args(args).output().ok().filter(|told| told.status.success())?;
        Some(String::from_utf8_lossy(&told.stdout).trim().to_owned())
    };
    // The folder may lie in a checkout of something else.
    git(&["ls-files", "--error-unmatch", "build.rs"])?;
    let commit = git(&["rev-parse", "--short=9", "HEAD"])?;
    let changes = git(&[&["status", "--porcelain", "--"][..], &SOURCES].concat())?;
    Some(if changes.is_empty() { commit } else { format!("{commit} and changes") })
}
