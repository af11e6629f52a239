//! Finds the Compose file of a lab, without Docker.

use std::fs;
use std::path::{Path, PathBuf};

use super::conventions::{COMPOSE_FILES, FOLLOWERS, IGNORED_FOLDERS, LEADERS};
use super::error::{DiscoveryError, Incomplete};
use super::hints::Hints;
use super::services::{Nodes, Role, with_role};
use super::variables::{Variables, text_of};
use crate::mapping::Compose;
use labctl_clusters::Service;

/// The deepest level of subdirectories that is searched, and the most directories per level.
const MAX_DEPTH: usize = 5;
const MAX_FOLDERS: usize = 500;
const MAX_ENV_FILES: usize = 16;

/// The Compose files in `folder`, in the order in which Compose prefers them.
fn compose_files(folder: &Path) -> impl Iterator<Item = PathBuf> {
    COMPOSE_FILES.iter().map(|name| folder.join(name)).filter(|file| file.is_file())
}

/// The Compose file that Compose would use in `folder`, whatever its services are.
pub fn compose_file_in(folder: &Path) -> Option<PathBuf> {
    compose_files(folder).next()
}

/// The Compose file in `folder` that runs a leader and its followers, if there is one.
pub fn lab_in(folder: &Path) -> Option<PathBuf> {
    compose_files(folder).find(|file| is_lab(&text_of(file), folder))
}

/// The services and ports of the nodes, if the file's text is enough to identify them.
pub fn nodes_in(file: &Path) -> Option<Compose> {
    let services = Service::parse_all(&text_of(file))?;
    Some(Nodes::find(&services, &Hints::default()).ok()?.compose(&file.to_string_lossy()))
}

/// Like [`lab_in`], but also searches subdirectories. The file that is closest to `folder` wins.
///
/// # Errors
/// [`DiscoveryError::Incomplete`] if there is no such file, or several are equally close.
pub fn find_lab(folder: &Path) -> Result<PathBuf, DiscoveryError> {
    let (missing, remedy) = match &labs_below(folder, MAX_DEPTH)[..] {
        [file] => return Ok(file.clone()),
        [] => (
            format!("cannot find a Compose file with a leader and followers in {}", folder.display()),
            "add one, or write a mapping with `labctl init`",
        ),
        files => {
            let names: Vec<String> = files.iter().map(|file| file.display().to_string()).collect();
            (format!("cannot tell which Compose file is the lab: {}", names.join(", ")), "select one with --in DIR")
        }
    };
    Err(Incomplete::new(missing, remedy).into())
}

/// The labs on the highest level that has any, at most `depth` levels below `folder`. Symbolic links are not followed.
pub fn labs_below(folder: &Path, depth: usize) -> Vec<PathBuf> {
    let mut level = vec![folder.to_owned()];
    for remaining in (0..=depth).rev() {
        let labs: Vec<PathBuf> = level.iter().filter_map(|folder| lab_in(folder)).collect();
        if !labs.is_empty() || remaining == 0 {
            return labs;
        }
        level = level.iter().flat_map(|folder| subfolders(folder)).take(MAX_FOLDERS).collect();
    }
    Vec::new()
}

fn subfolders(folder: &Path) -> Vec<PathBuf> {
    let is_ignored = |name: &str| name.starts_with('.') || IGNORED_FOLDERS.contains(&name);
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let entries = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    let entries = entries.filter(|entry| !is_ignored(&entry.file_name().to_string_lossy()));
    let mut folders: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    folders.sort();
    folders
}

/// Distinguishes a lab from an application with a replicated database, such as `redis-master` and `redis-replica`.
pub(super) fn is_lab(compose: &str, folder: &Path) -> bool {
    let text = compose.to_lowercase();
    let uses_lab_terms = text.contains(LEADERS[0]) && text.contains(FOLLOWERS[0]);
    // A lab with a syntax error is still a lab, and Compose will explain the error.
    let Some(services) = Service::parse_all(compose) else { return uses_lab_terms };
    let (leaders, followers) = (with_role(&services, Role::Leader), with_role(&services, Role::Follower));
    if leaders.is_empty() || followers.is_empty() {
        // The services have unusual names, which `labctl init` can supply.
        let all: Vec<&Service> = services.iter().collect();
        return uses_lab_terms && has_quorum(&all, compose, folder);
    }
    let is_built = leaders.iter().any(|leader| leader.is_built);
    [uses_lab_terms, is_built, has_quorum(&leaders, compose, folder)].into_iter().filter(|sign| *sign).count() >= 2
}

fn has_quorum(services: &[&Service], compose: &str, folder: &Path) -> bool {
    let files = services.iter().flat_map(|service| &service.env_files).map(String::as_str).chain([".env"]);
    let texts: Vec<String> = files.take(MAX_ENV_FILES).map(|file| text_of(&folder.join(file))).collect();
    Variables::new(services, compose, &texts.join("\n")).has_quorum()
}
