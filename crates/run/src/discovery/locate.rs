//! Finds the Compose project of a lab. The functions block while Compose resolves each candidate.

use std::cell::LazyCell;
use std::fs;
use std::path::{Path, PathBuf};

use super::conventions::{DATABASES, FOLLOWERS, IGNORED_FOLDERS, LEADERS, has_word};
use super::error::{DiscoveryError, Incomplete};
use super::hints::Hints;
use super::ports::Refuted;
use super::services::{Nodes, Role, has_nodes, select, with_role};
use super::variables::Variables;
use crate::mapping::Compose;
use labctl_clusters::{ProjectReader, Service, default_compose_file};
use labctl_core::input::text_of;
use labctl_core::paths::list;
use labctl_core::suggestion::Suggestion;

/// The deepest level of subdirectories that is searched, and the most directories per level.
const MAX_DEPTH: usize = 5;
const MAX_FOLDERS: usize = 500;
/// The most files that Compose is asked to resolve in one search.
const MAX_FILES: usize = 50;
const ARCHIVE_ENDINGS: [&str; 8] = [".zip", ".tar", ".gz", ".tgz", ".xz", ".bz2", ".7z", ".rar"];

/// The result of searching a directory and its subdirectories.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Located {
    /// The labs on the highest level that has any.
    pub labs: Vec<PathBuf>,
    /// The Compose files that are not recognized as labs.
    pub others: Vec<PathBuf>,
}

/// The better candidates come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Lab,
    /// Compose is missing or rejects the file, but the text names a leader and followers. Discovery reports the error.
    UnreadableLab,
    /// A leader and followers with other names and no quorum variable. They count only if there is no lab.
    PossibleLog,
    /// A leader, and other services that the project builds. They count only if there is no other candidate.
    PossibleFollowers,
    Other,
}

/// The services and ports of the nodes, if their settings are enough to identify them.
pub fn nodes_in(file: &Path) -> Option<Compose> {
    let services = match ProjectReader::offline() {
        Some(reader) => reader.services(file, has_nodes).ok(),
        None => None,
    };
    // A mapping can be written on a machine without Docker.
    let services = services.or_else(|| Service::parse_all(&text_of(file)))?;
    let nodes = Nodes::find(&services, &Hints::default(), &Refuted::new()).ok()?;
    if nodes.has_guessed_followers { None } else { Some(nodes.compose(&file.to_string_lossy())) }
}

/// The Compose file in or below `folder` that runs a leader and its followers. The file that is closest to `folder` wins.
///
/// # Errors
/// [`DiscoveryError::Incomplete`] if there is no such file, or several are equally close.
pub fn find_lab(folder: &Path) -> Result<PathBuf, DiscoveryError> {
    Ok(search(folder, MAX_DEPTH, |_| true).into_lab(folder)?)
}

/// Searches the user's own directory. Other repositories below it are not part of their project, and neither are the
/// subdirectories of their home directory.
pub fn locate(folder: &Path) -> Located {
    let home = std::env::home_dir().and_then(|home| home.canonicalize().ok());
    let is_general = folder.canonicalize().is_ok_and(|folder| folder.parent().is_none() || Some(folder) == home);
    search(folder, if is_general { 0 } else { MAX_DEPTH }, |below| !below.join(".git").exists())
}

impl Located {
    /// The only lab. `folder` is the directory that was searched.
    pub fn into_lab(mut self, folder: &Path) -> Result<PathBuf, Incomplete> {
        if self.labs.len() == 1 {
            return Ok(self.labs.remove(0));
        }
        if !self.labs.is_empty() {
            let missing = format!("cannot tell which Compose file is the lab: {}", list(&self.labs));
            return Err(Incomplete::new(missing, "select one with --in DIR, or with `labctl init --compose FILE`"));
        }
        if let Some(packed) = packed_submission(folder) {
            return Err(packed);
        }
        let missing = format!("cannot find a Compose file with a leader and followers in {}", folder.display());
        if self.others.is_empty() {
            return Err(Incomplete::new(missing, "add one, or write a mapping with `labctl init`"));
        }
        let missing = format!("{missing}; not recognized as a lab: {}", list(&self.others));
        let [file] = &self.others[..] else {
            let flags = "--compose FILE --leader-service SERVICE --follower-services SERVICE,SERVICE";
            return Err(Incomplete::new(missing, format!("if one of these is the lab, run `labctl init {flags}`")));
        };
        let command = Suggestion::new("init").path("--compose", file);
        let refusal =
            Service::parse_all(&text_of(file)).and_then(|services| select(&services, &Hints::default()).err());
        let remedy = match &refusal {
            Some(Incomplete { flags: Some(flags), .. }) => format!("if it is the lab, run `{command} {flags}`"),
            Some(Incomplete { missing, remedy, .. }) => format!("{missing}; {remedy}"),
            None => format!("if it is the lab, run `{command}`"),
        };
        Err(Incomplete::new(missing, remedy).after(&refusal.map(|refusal| refusal.found).unwrap_or_default()))
    }
}

/// The error for a directory that contains only archives, as a download from a learning platform often does.
pub fn packed_submission(folder: &Path) -> Option<Incomplete> {
    let mut archives = Vec::new();
    for entry in fs::read_dir(folder).ok()?.flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        if ARCHIVE_ENDINGS.iter().any(|ending| name.to_lowercase().ends_with(ending)) {
            archives.push(PathBuf::from(name));
        } else if !is_ignored(&name) {
            return None;
        }
    }
    archives.sort();
    if archives.is_empty() {
        return None;
    }
    let missing =
        format!("the project in {} has not been unpacked; there is only {}", folder.display(), list(&archives));
    Some(Incomplete::new(missing, "unpack the archive there"))
}

fn search(folder: &Path, depth: usize, may_enter: fn(&Path) -> bool) -> Located {
    // Most directories have no Compose file, and then Docker is not needed.
    let reader = LazyCell::new(ProjectReader::offline);
    let mut located = Located::default();
    let mut possible = Vec::new();
    let mut files_left = MAX_FILES;
    let mut level = vec![folder.to_owned()];
    for remaining in (0..=depth).rev() {
        for folder in &level {
            let (default, named) = compose_files(folder);
            let mut found = Vec::new();
            for file in default.iter().chain(&named).take(files_left) {
                files_left -= 1;
                found.push((classify(reader.as_ref(), file), file));
                // The other files are variants of the project that `docker compose up` runs.
                if default.is_some() && matches!(found[0].0, Kind::Lab | Kind::UnreadableLab) {
                    break;
                }
            }
            // A file that extends another one is not valid alone.
            let best = if found.iter().any(|(kind, _)| *kind == Kind::Lab) { Kind::Lab } else { Kind::UnreadableLab };
            for (kind, file) in found {
                let file = file.strip_prefix(".").unwrap_or(file).to_owned();
                if kind == best {
                    located.labs.push(file);
                } else if matches!(kind, Kind::PossibleLog | Kind::PossibleFollowers)
                    && default.as_ref().is_none_or(|own| own.ends_with(&file))
                {
                    possible.push(((kind, depth - remaining), file));
                } else if kind != Kind::UnreadableLab {
                    located.others.push(file);
                }
            }
        }
        if !located.labs.is_empty() || remaining == 0 {
            break;
        }
        let below = level.iter().flat_map(|folder| subfolders(folder));
        level = below.filter(|folder| may_enter(folder)).take(MAX_FOLDERS).collect();
    }
    let best = if located.labs.is_empty() { possible.iter().map(|(rank, _)| *rank).min() } else { None };
    for (rank, file) in possible {
        if Some(rank) == best { located.labs.push(file) } else { located.others.push(file) }
    }
    located
}

/// The default file of `folder`, and those that need `-f`, such as `docker-compose.cluster.yml`.
fn compose_files(folder: &Path) -> (Option<PathBuf>, Vec<PathBuf>) {
    let default = default_compose_file(folder);
    let mut named = Vec::new();
    for entry in fs::read_dir(Path::new(".").join(folder)).into_iter().flatten().flatten() {
        let (name, file) = (entry.file_name().to_string_lossy().to_lowercase(), folder.join(entry.file_name()));
        let is_compose = name.contains("compose") && (name.ends_with(".yml") || name.ends_with(".yaml"));
        let is_part = name.starts_with('.') || name.contains(".override.") || default.as_ref() == Some(&file);
        if is_compose && !is_part && file.is_file() {
            named.push(file);
        }
    }
    named.sort();
    (default, named)
}

fn subfolders(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let entries = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    let entries = entries.filter(|entry| !is_ignored(&entry.file_name().to_string_lossy()));
    let mut folders: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    folders.sort();
    folders
}

fn is_ignored(folder_name: &str) -> bool {
    folder_name.starts_with('.') || IGNORED_FOLDERS.contains(&folder_name)
}

fn classify(reader: Option<&ProjectReader>, file: &Path) -> Kind {
    match reader.and_then(|reader| reader.services(file, has_nodes).ok()) {
        Some(services) if is_lab(&services, file) => Kind::Lab,
        Some(services) if has_own_nodes(&services) => Kind::PossibleLog,
        Some(services) if has_own_leader(&services) && select(&services, &Hints::default()).is_ok() => {
            Kind::PossibleFollowers
        }
        None if uses_lab_terms(&text_of(file)) => Kind::UnreadableLab,
        _ => Kind::Other,
    }
}

fn uses_lab_terms(text: &str) -> bool {
    let text = text.to_lowercase();
    text.contains(LEADERS[0]) && text.contains(FOLLOWERS[0])
}

/// Distinguishes a lab from an application with a replicated database, such as `redis-master` and `redis-replica`.
fn is_lab(services: &[Service], file: &Path) -> bool {
    let mut words = String::new();
    for service in services {
        words.extend([&service.name, &service.command].map(String::as_str));
        words.extend(service.environment.iter().flat_map(|(name, value)| [name.as_str(), value]));
    }
    let has_terms = uses_lab_terms(&words);
    if !has_nodes(services) {
        // The services have unusual names, which `labctl init` can supply.
        return has_terms && Variables::new(&Vec::from_iter(services), file).has_quorum();
    }
    let leaders = with_role(services, Role::Leader);
    let is_built = leaders.iter().any(|leader| leader.is_built);
    has_terms && has_own_nodes(services) || (has_terms || is_built) && Variables::new(&leaders, file).has_quorum()
}

fn has_own_nodes(services: &[Service]) -> bool {
    has_nodes(services) && has_own_leader(services)
}

/// Whether there is a leader that is built from source and is no database server.
fn has_own_leader(services: &[Service]) -> bool {
    let leaders = with_role(services, Role::Leader);
    let is_database = leaders.iter().all(|leader| has_word(&leader.name, DATABASES));
    leaders.iter().any(|leader| leader.is_built) && !is_database
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unrelated_compose_files_are_not_labs() {
        for (services, expected) in [
            ("leader: {build: .}, follower1: {build: .}", true),
            ("leader: {image: kv, environment: [WRITE_QUORUM=1]}, follower1: {image: kv}", true),
            ("master: {build: ., environment: [QUORUM=1]}, slave1: {build: .}", true),
            ("db-leader: {build: ., environment: [QUORUM=1]}, db-follower: {build: .}", true),
            ("web: {build: .}, db-leader: {build: db}, db-follower: {build: db}", false),
            ("web: {build: .}, db: {image: postgres}", false),
            ("web: {build: .}, redis-leader: {image: redis}, redis-follower: {image: redis}", false),
            ("pg-primary: {build: db}, pg-replica: {build: db}", false),
            ("redis-master: {build: .}, redis-replica: {}, sentinel: {environment: [SENTINEL_QUORUM=2]}", false),
        ] {
            let parsed = Service::parse_all(&format!("services: {{{services}}}")).unwrap();
            assert_eq!(is_lab(&parsed, Path::new("/nowhere/compose.yml")), expected, "{services}");
        }
    }

    #[test]
    fn a_directory_with_only_an_archive_must_be_unpacked() {
        let folder = tempfile::tempdir().unwrap();
        let error = || find_lab(folder.path()).unwrap_err().to_string();
        for name in ["Lab 4.ZIP", ".DS_Store"] {
            fs::write(folder.path().join(name), "").unwrap();
        }
        assert!(error().ends_with("only Lab 4.ZIP\nunpack the archive there"), "{}", error());
        fs::write(folder.path().join("node.py"), "").unwrap();
        assert!(error().starts_with("cannot find a Compose file"), "{}", error());
    }

    #[test]
    fn the_closest_lab_in_the_same_repository_wins() {
        let root = tempfile::tempdir().unwrap();
        let root = root.path();
        let add = |file: &str, services: &str| {
            fs::create_dir_all(root.join(file).parent().unwrap()).unwrap();
            fs::write(root.join(file), format!("services: {{{services}}}")).unwrap();
        };
        let lab = "leader: {build: .}, follower1: {build: .}";
        add("labs/lab1/compose.yaml", "web: {build: .}");
        let error = find_lab(root).unwrap_err().to_string();
        assert!(error.starts_with("cannot find a Compose file") && error.contains("lab1/compose.yaml"), "{error}");
        if ProjectReader::offline().is_some() {
            add("compose.yml", "master: {build: .}, sub1: {build: .}");
            assert_eq!(find_lab(root).unwrap(), root.join("compose.yml"));
            add("log/compose.yml", "master: {build: .}, secondary1: {build: .}");
            assert_eq!(find_lab(root).unwrap(), root.join("log/compose.yml"));
        }
        for file in ["labs/lab4/docker-compose.cluster.yml", "labs/lab4/test/compose.yml", ".git/compose.yml"] {
            add(file, lab);
        }
        assert_eq!(find_lab(root).unwrap(), root.join("labs/lab4/docker-compose.cluster.yml"));
        add("labs/lab4/docker-compose.yml", lab);
        assert_eq!(find_lab(root).unwrap(), root.join("labs/lab4/docker-compose.yml"));
        // A lab with a syntax error is still a lab.
        add("labs/lab4-old/compose.yml", "leader: {build: ., followers: [");
        assert!(find_lab(root).unwrap_err().to_string().starts_with("cannot tell which Compose file"));
        fs::create_dir(root.join("labs/lab4-old/.git")).unwrap();
        assert_eq!(locate(root).labs, [root.join("labs/lab4/docker-compose.yml")]);
    }
}
