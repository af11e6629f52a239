//! Makes paths absolute or relative, and lists them.

use std::path::{Component, Path, PathBuf};

/// The path from the directory `from` to `to`. Both must be absolute.
pub fn relative_path(from: &Path, to: &Path) -> PathBuf {
    let shared = from.iter().zip(to).take_while(|(a, b)| a == b).count();
    let up = from.components().skip(shared).map(|_| Component::ParentDir);
    up.chain(to.components().skip(shared)).collect()
}

/// The deepest of `folder` and its parents that contains all `paths`. All must be absolute.
pub fn common_folder(mut folder: &Path, paths: impl IntoIterator<Item: AsRef<Path>>) -> &Path {
    for path in paths {
        folder = folder.ancestors().find(|parent| path.as_ref().starts_with(parent)).unwrap_or(folder);
    }
    folder
}

/// Joins paths with commas, for a message.
pub fn list(paths: &[PathBuf]) -> String {
    labctl_text::list(paths.iter().map(|path| path.display()))
}

/// Makes a path absolute and follows the symbolic links in the part that exists.
pub fn resolve(path: &Path) -> Option<PathBuf> {
    let path = std::path::absolute(Path::new(".").join(path)).ok()?;
    path.ancestors().find_map(|part| normalize(&part.canonicalize().ok()?.join(path.strip_prefix(part).ok()?)))
}

/// Makes a path absolute and resolves `..` without following symbolic links, as a browser does.
pub fn normalize(path: &Path) -> Option<PathBuf> {
    let mut normalized = PathBuf::new();
    for component in std::path::absolute(path).ok()?.components() {
        if component == Component::ParentDir {
            normalized.pop();
        } else {
            normalized.push(component);
        }
    }
    Some(normalized)
}
