//! Records whether Cargo optimizes this crate, for which there is no `cfg` option.

fn main() {
    let is_optimized = std::env::var("OPT_LEVEL").is_ok_and(|level| level != "0");
    println!("cargo:rustc-env=LABCTL_OPTIMIZED={is_optimized}");
    println!("cargo:rerun-if-changed=build.rs");
}
