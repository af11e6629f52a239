//! Checks the dependency rules inside each crate. Cargo enforces those between crates.
//!
//! The sources are parsed with `syn`. Test code and paths inside macro calls are not checked.

mod cycles;
mod enumerations;
mod sources;

use std::fs;

use self::cycles::cycles;
use self::sources::Sources;

/// The top-level modules of a crate, lowest layer first. A module must not use one that is listed after it.
const MODULE_ORDER: &[(&str, &[&str])] = &[
    (
        "crates/core/src",
        &[
            "collections",
            "child",
            "paths",
            "platform",
            "programs",
            "project_folders",
            "suggestion",
            "output",
            "input",
            "model",
            "config",
            "data",
        ],
    ),
    ("crates/run/src", &["machine", "visibility", "waits", "load", "sim"]),
    ("src", &["cli", "container", "terminal", "exit", "analysis", "lab", "commands"]),
];

/// Modules that may use only themselves and the listed modules of the workspace.
const ALLOWED_BELOW: &[(&str, &str, &[&str])] = &[
    ("crates/report/src", "charts", &["labctl_canvas", "labctl_core::model"]),
    ("crates/clusters/src", "network", &["labctl_core::config", "labctl_core::model"]),
    ("src", "cli", &["labctl_core::config", "labctl_core::model"]),
];

/// The only modules that may use `labnode`, in the crates that depend on it.
const MAY_USE_LABNODE: &[(&str, &[&str])] = &[("crates/run/src", &["sim"]), ("crates/systems/src", &["labnode"])];

fn is_in_module(file: &str, root: &str, module: &str) -> bool {
    file.strip_prefix(&format!("{root}/{module}")).is_some_and(|rest| rest.starts_with(['/', '.']))
}

#[test]
fn modules_use_only_lower_layers() {
    for (root, order) in MODULE_ORDER {
        // Modules that are not listed form the top layer.
        let layer = |file: &str| order.iter().take_while(|module| !is_in_module(file, root, module)).count();
        let mut upward = Sources::read(root).edges();
        upward.retain(|(from, to)| layer(from) < layer(to));
        assert!(upward.is_empty(), "these imports violate the order {order:?}: {upward:#?}");
    }
}

#[test]
fn restricted_modules_use_only_their_allowed_dependencies() {
    for (root, module, allowed) in ALLOWED_BELOW {
        let sources = Sources::read(root);
        let mut imports = &sources.paths_used("crate::") | &sources.paths_used("labctl_");
        imports.retain(|(from, _)| is_in_module(from, root, module));
        assert!(!imports.is_empty(), "{root}/{module} does not exist");
        let own = format!("crate::{}", module.replace('/', "::"));
        imports.retain(|(_, to)| !to.starts_with(&own) && !allowed.iter().any(|path| to.starts_with(path)));
        assert!(imports.is_empty(), "{root}/{module} may use only {allowed:?}: {imports:#?}");
    }
}

#[test]
fn only_designated_modules_use_labnode() {
    for (root, modules) in MAY_USE_LABNODE {
        let mut imports = Sources::read(root).paths_used("labnode");
        imports.retain(|(file, _)| !modules.iter().any(|module| is_in_module(file, root, module)));
        assert!(imports.is_empty(), "only {modules:?} may use labnode: {imports:#?}");
    }
}

#[test]
fn files_have_no_import_cycles() {
    let crates = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/crates")).expect("crates/ exists").flatten();
    let roots = crates
        .map(|entry| entry.path().join("src"))
        .filter(|root| root.is_dir())
        .chain(["src".into(), "node/src".into()]);
    let found: Vec<_> = roots.flat_map(|root| cycles(&Sources::read(root).edges())).collect();
    assert!(found.is_empty(), "the files in each group import each other: {found:#?}");
}
