//! Points out what `labctl run` ignores in Compose files: an edit of the repository's own, a user's project, or its values.

use std::path::Path;

use labctl_core::config::{BackendChoice, Experiment};
use labctl_core::input::{MIB, read_text, text_of};
use labctl_core::model::{SystemName, sha256};
use labctl_core::suggestion::Suggestion;
use labctl_run::discovery::{self, ComposeValues};
use labctl_run::execute::Plan;

use crate::cli::Paths;

/// Only the repository's own file contains this variable.
const MARKER: &str = "LABNODE_IMAGE";

/// The checksums of the unedited file, and of those of labctl 0.5.1 and 0.5.0. An embedded copy would not do, because
/// `cargo run` would embed the user's edit.
const UNEDITED: [&str; 3] = [
    "7e0f38ab80e3b8177b274392b604cd8dfc016050370aaa044ea2e77714c12862",
    "369ad8ec133c702150a4268ef9d46f4133329d12c5a291f5fa3c2cf5b35748f2",
    "8e5332451543d1a047743349fe6e6a1508223d9416e3d134a9f714a8600df834",
];

pub(super) fn edit(paths: &Paths, plans: &[Plan]) -> Option<String> {
    let file = paths.config.with_file_name("docker-compose.yml");
    let uses_labnode = plans.iter().any(|plan| plan.experiment.system.kind.as_str() == SystemName::LABNODE);
    if !uses_labnode || !is_edited(&read_text(&file, MIB).ok()?) {
        return None;
    }
    Some(format!(
        "{} was edited, but labctl does not use it; make the change in {}",
        file.display(),
        paths.config.display()
    ))
}

/// Says that the configuration's default experiment, `lab`, measures labnode although the user has nodes of their own.
pub(super) fn own_project(paths: &Paths, lab: Option<&Plan>) -> Option<String> {
    let uses_labnode = lab.is_some_and(|plan| plan.experiment.system.kind.as_str() == SystemName::LABNODE);
    let is_checkout = text_of(&paths.config.with_file_name("docker-compose.yml")).contains(MARKER);
    if !uses_labnode || is_checkout || !paths.config.exists() {
        return None;
    }
    let folder = paths.config.parent().filter(|folder| *folder != Path::new("")).unwrap_or(Path::new("."));
    let file = discovery::locate(folder).labs.into_iter().next()?;
    Some(format!(
        "{} selects labctl's built-in node, not the nodes of {}; to measure those, replace it with `{}`",
        paths.config.display(),
        file.display(),
        paths.suggest(Suggestion::new("init").flag("--force").path("--compose", &file))
    ))
}

/// Names the values of the nodes' Compose file that the `configured` experiment overrides.
pub(super) fn overridden(paths: &Paths, configured: &Experiment, plan: &Plan) -> Option<String> {
    if !matches!(plan.experiment.backend, BackendChoice::Auto | BackendChoice::Compose) {
        return None;
    }
    let values = ComposeValues::of(&plan.experiment)?.overridden(&configured.network, &plan.experiment.network);
    if values.is_empty() {
        return None;
    }
    Some(format!("{} overrides the Compose file: the nodes get {}", paths.config.display(), values.join(", ")))
}

fn is_edited(text: &str) -> bool {
    text.contains(MARKER) && !UNEDITED.contains(&checksum(text).as_str())
}

/// Ignores comments, line endings and other white space.
fn checksum(text: &str) -> String {
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    sha256(lines.flat_map(str::split_whitespace).collect::<String>().as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_changed_setting_counts_as_an_edit() {
        let text = include_str!("../../../docker-compose.yml");
        assert!(text.contains(MARKER));
        assert_eq!(checksum(text), UNEDITED[0], "update UNEDITED after a change of docker-compose.yml");
        assert!(!is_edited(&format!("# Saved on Windows\n{text}").replace('\n', "\r\n")));
        assert!(is_edited(&text.replace("${MAX_DELAY_MS:-1000}", "200")));
    }
}
