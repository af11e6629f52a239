//! Reads the paths that a project's code may serve from its string literals.

use std::path::Path;

use super::conventions::{CONTROLS, REPLICATION, has_word};
use crate::sources::Sources;
use labctl_core::input::text_of;
use labctl_core::project_folders::is_build_file;

const MAX_LITERALS: usize = 30;
/// The most literals and pairs together.
const MAX_PATHS: usize = 200;

/// The paths to try for the project of a Compose file. It blocks while Compose resolves the file.
pub(super) fn paths_of_project(file: &Path) -> Vec<String> {
    let sources = Sources::of_compose_file(file);
    let base = sources.folder().unwrap_or_default();
    let mut names = sources.files();
    names.retain(|name| !name.rsplit('/').next().is_some_and(is_build_file));
    paths_in(names.iter().map(|name| text_of(&base.join(name))))
}

/// The literals, and then each pair of them, because a router may add a prefix.
fn paths_in(sources: impl Iterator<Item = String>) -> Vec<String> {
    let mut literals = Vec::new();
    for source in sources {
        for path in source.split(['"', '\'', '`']).filter_map(as_path) {
            if literals.len() < MAX_LITERALS && !has_word(path, CONTROLS) && !literals.iter().any(|known| known == path)
            {
                literals.push(path.to_owned());
            }
        }
    }
    // A leader that runs the followers' program also stores the copies that it is sent.
    literals.sort_by_key(|path| has_word(path, REPLICATION));
    let mut paths = literals.clone();
    for prefix in &literals {
        let pairs =
            literals.iter().filter(|rest| *rest != prefix).map(|rest| format!("{prefix}{rest}").replace("//", "/"));
        paths.extend(Vec::from_iter(pairs.filter(|pair| !paths.contains(pair))));
    }
    paths.truncate(MAX_PATHS);
    paths
}

/// The part of a literal before its first parameter, such as `/items/` of `/items/<key>`.
fn as_path(literal: &str) -> Option<&str> {
    let path = literal.split(['{', '<', ':', '?']).next()?;
    let is_plain = path.chars().all(|c| c.is_ascii_alphanumeric() || "/-_".contains(c));
    if is_plain && path.starts_with('/') && !path.contains("//") { Some(path) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn paths(source: &str) -> Vec<String> {
        paths_in([source.to_owned()].into_iter())
    }

    #[test]
    fn literals_come_before_their_pairs_and_controls_are_left_out() {
        let source = r#"route("/replicate"); get('/items/<key>'); get(`/admin/suspend`); "http://a/b" "/a.txt" "/a b""#;
        assert_eq!(paths(source), ["/items/", "/replicate", "/items/replicate", "/replicate/items/"]);
    }

    #[test]
    #[ignore = "needs Docker Compose"]
    fn a_build_context_above_the_compose_file_is_read_without_a_repository() {
        let project = tempfile::tempdir().unwrap();
        let file = project.path().join("deployment/compose.yaml");
        std::fs::create_dir(project.path().join("deployment")).unwrap();
        std::fs::write(&file, "services: {leader: {build: ..}}").unwrap();
        std::fs::write(project.path().join("node.py"), "route('/v1/append')").unwrap();
        assert_eq!(paths_of_project(&file), ["/v1/append"]);
    }

    #[test]
    fn the_candidates_are_limited() {
        let paths = paths(&(0..1_000).map(|number| format!("'/p{number}' ")).collect::<String>());
        assert_eq!((paths.len(), paths[MAX_LITERALS].as_str()), (MAX_PATHS, "/p0/p1"));
    }
}
