//! Selects the files of a hand-in: all that the project's author would publish.
//!
//! `walk` applies the author's ignore rules, and skips what nobody hands in. `screen` then reads each file, and withholds
//! the private ones. `recipes` finds the omitted files that a copy may need in order to start.

mod contents;
mod recipes;
mod screen;
#[cfg(test)]
mod tests;
mod walk;

use std::collections::BTreeSet;
use std::env;
use std::path::{Path, PathBuf};

use labctl_core::paths::{relative_path, resolve};

use self::contents::leads_to;
pub use self::contents::{Content, Inventory, Omission};
use self::recipes::Recipes;
use self::screen::Screen;
pub use self::walk::TooLarge;
use self::walk::Walk;
use super::hand_in::MeasuredFiles;

/// A project that is to be handed in. All paths are absolute.
#[derive(Debug, Default)]
pub struct ProjectFiles {
    pub folder: PathBuf,
    /// The files that are packed whatever the rules say, and that are not searched for credentials.
    pub lab: BTreeSet<PathBuf>,
    pub measured: MeasuredFiles,
    /// The values of the credentials that the nodes get from the user's environment.
    pub credentials: Vec<String>,
}

impl ProjectFiles {
    /// # Errors
    /// As soon as the files to pack exceed a limit, and before any of them is read.
    pub fn inventory(&self) -> Result<Inventory, TooLarge> {
        let (mut inventory, tracked) = Walk::run(&self.folder, &self.lab, &self.measured.files)?;
        let recipes = Recipes::among(inventory.files.keys().chain(inventory.omitted.keys()));
        Screen::new(&self.folder, &self.measured, &recipes, &self.credentials, &inventory)
            .apply(&mut inventory, &tracked);
        for file in &self.lab {
            inventory.add(file.clone(), Content::OnDisk);
        }
        self.resolve_links(&mut inventory);
        for (path, omission) in &inventory.omitted {
            if *omission != Omission::Records && (leads_to(path, &self.measured.files) || recipes.need(path)) {
                inventory.needed.insert(path.clone());
            }
        }
        Ok(inventory)
    }

    /// A link must not publish an omitted file under another name. A link to a file becomes a copy, because Windows cannot
    /// unpack links.
    fn resolve_links(&self, inventory: &mut Inventory) {
        let links = inventory.files.keys().filter(|file| file.is_symlink() && !self.lab.contains(*file));
        for link in Vec::from_iter(links.cloned()) {
            let target = link.canonicalize().unwrap_or_default();
            match inventory.files.get(&target) {
                Some(content) => inventory.add(link, content.clone()),
                None if target.starts_with(&self.folder) && inventory.has(&target) => {
                    let target = Path::new(".").join(relative_path(link.parent().unwrap_or(&link), &target));
                    inventory.add(link, Content::Link(target));
                }
                None => {
                    inventory.with_credential.remove(&link);
                    inventory.omit(link, Omission::Outside);
                }
            }
        }
    }
}

/// Whether the resolved `folder` is the user's home directory, or one of its parents.
pub fn contains_home(folder: &Path) -> bool {
    folder.parent().is_none()
        || env::home_dir().and_then(|home| resolve(&home)).is_some_and(|home| home.starts_with(folder))
}
