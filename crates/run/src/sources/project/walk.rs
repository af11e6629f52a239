//! Lists a project's files by their names and its ignore rules, without reading them.
//!
//! The walker of the `ignore` crate does not report what it skips, so this module only takes the crate's matcher.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use labctl_core::data::is_archive;
use labctl_core::input::MIB;
use labctl_core::paths::common_folder;
use labctl_core::project_folders::{has_dependencies, has_runs, is_build_file, is_dockerfile, is_named};
use labctl_text::grouped;

use super::contents::{Content, Inventory, Omission, leads_to};
use crate::machine::tracked_files;
use crate::sources::ignore_rules::IgnoreRules;
use crate::sources::kinds::{name_of, named_files};

pub(super) const MAX_BYTES: u64 = 256 * MIB;
const MAX_FILES: u64 = 50_000;

/// The bookkeeping of Git and labctl, whose omission needs no notice.
const UNNAMED: &[&str] = &[".git", ".labctl", ".lock", ".report.lock"];

#[derive(Debug, thiserror::Error)]
#[error(
    "the project has more than {} MiB or {} files to pack, and its largest part is {}; list what a hand-in does not need \
     in .gitignore, and remove it from Git",
    MAX_BYTES / MIB,
    grouped(MAX_FILES),
    .largest.display()
)]
pub struct TooLarge {
    pub(super) largest: PathBuf,
}

pub(super) struct Walk<'a> {
    project: &'a Path,
    lab: &'a BTreeSet<PathBuf>,
    rules: IgnoreRules,
    tracked: BTreeSet<PathBuf>,
    inventory: Inventory,
    /// The hidden directories that a Dockerfile names.
    named_hidden: BTreeSet<PathBuf>,
    bytes: u64,
}

impl<'a> Walk<'a> {
    /// Returns the files other than those of the `lab`, and the files that Git tracks.
    pub(super) fn run(
        project: &'a Path,
        lab: &'a BTreeSet<PathBuf>,
        measured: &BTreeSet<PathBuf>,
    ) -> Result<(Inventory, BTreeSet<PathBuf>), TooLarge> {
        let mut walk = Self {
            project,
            lab,
            rules: IgnoreRules::new(project, measured),
            tracked: tracked_files(project),
            inventory: Inventory::default(),
            named_hidden: BTreeSet::new(),
            bytes: 0,
        };
        walk.visit(project, None)?;
        walk.visit_named_hidden_folders()?;
        walk.add_outside_files(measured)?;
        Ok((walk.inventory, walk.tracked))
    }

    /// An omitted directory is visited only if it has files of the lab. Its other entries then inherit the `outer` reason.
    fn visit(&mut self, folder: &Path, outer: Option<Omission>) -> Result<(), TooLarge> {
        let Ok(entries) = fs::read_dir(folder) else {
            self.inventory.omit(folder.to_owned(), Omission::Unreadable);
            return Ok(());
        };
        let paths = BTreeSet::from_iter(entries.flatten().map(|entry| entry.path()));
        if folder != self.project && paths.contains(&folder.join(".git")) {
            self.tracked.extend(tracked_files(folder));
        }
        let is_top = folder == self.project || paths.iter().any(|path| is_build_file(name_of(path)));
        for path in paths {
            let is_folder = path.is_dir() && !path.is_symlink();
            let has_lab = leads_to(&path, self.lab);
            if is_named(&path, UNNAMED) || has_lab && !is_folder {
                continue;
            }
            match self.omission(&path, is_folder, is_top).or(outer) {
                omission if is_folder && (has_lab || omission.is_none()) => self.visit(&path, omission)?,
                Some(omission) => self.inventory.omit(path, omission),
                None => self.add(path)?,
            }
        }
        Ok(())
    }

    fn omission(&mut self, path: &Path, is_folder: bool, is_top: bool) -> Option<Omission> {
        let is_tracked = leads_to(path, &self.tracked);
        if path.file_name().is_some_and(|name| name.to_str().is_none()) {
            Some(Omission::Unreadable)
        } else if is_folder && has_dependencies(path, is_top) {
            Some(Omission::Dependencies)
        } else if is_folder && (is_archive(path) || path.ends_with("logs") && path.parent().is_some_and(has_runs)) {
            Some(Omission::Records)
        } else if !is_folder && path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("zip")) {
            Some(Omission::Zip)
        } else if !is_tracked && self.rules.ignores(path, is_folder) {
            Some(Omission::Ignored)
        } else if !is_tracked && is_folder && name_of(path).starts_with('.') && !self.named_hidden.contains(path) {
            Some(Omission::Hidden)
        } else {
            None
        }
    }

    fn visit_named_hidden_folders(&mut self) -> Result<(), TooLarge> {
        let dockerfiles = self.inventory.files.keys().filter(|file| is_dockerfile(name_of(file)));
        let words = BTreeSet::from_iter(dockerfiles.flat_map(|file| named_files(file)));
        for (path, omission) in &self.inventory.omitted {
            let mut folders = path.ancestors().take_while(|folder| *folder != self.project);
            if *omission == Omission::Hidden
                && let Some(hidden) = folders.find(|folder| name_of(folder).starts_with('.'))
                && words.contains(name_of(hidden))
            {
                self.named_hidden.insert(hidden.to_owned());
            }
        }
        for folder in self.named_hidden.clone() {
            self.inventory.omitted.retain(|path, _| !path.starts_with(&folder));
            self.visit(&folder, None)?;
        }
        Ok(())
    }

    /// Adds the measured files of the build contexts outside the project.
    fn add_outside_files(&mut self, measured: &BTreeSet<PathBuf>) -> Result<(), TooLarge> {
        let mut by_top: BTreeMap<&Path, Vec<&PathBuf>> = BTreeMap::new();
        for file in measured.iter().filter(|file| !file.starts_with(self.project) && file.is_file()) {
            by_top.entry(common_folder(self.project, [file])).or_default().push(file);
        }
        for (top, files) in by_top {
            let mut rules = IgnoreRules::new(top, measured);
            self.tracked.extend(tracked_files(top));
            for file in files {
                if top.parent().is_none() {
                    self.inventory.omit(file.clone(), Omission::Outside);
                } else if !self.tracked.contains(file) && rules.ignores(file, false) {
                    self.inventory.omit(file.clone(), Omission::Ignored);
                } else {
                    self.add(file.clone())?;
                }
            }
        }
        Ok(())
    }

    fn add(&mut self, path: PathBuf) -> Result<(), TooLarge> {
        if !path.is_symlink() && !path.is_file() {
            self.inventory.omit(path, Omission::Unreadable);
            return Ok(());
        }
        self.bytes += size_of_entry(&path);
        self.inventory.add(path, Content::OnDisk);
        if self.bytes > MAX_BYTES || self.inventory.files.len() as u64 > MAX_FILES {
            return Err(TooLarge { largest: self.largest_part() });
        }
        Ok(())
    }

    /// The top-level entry that has the largest share of the limits.
    fn largest_part(&self) -> PathBuf {
        let mut shares: BTreeMap<PathBuf, u64> = BTreeMap::new();
        for file in self.inventory.files.keys() {
            let part =
                file.strip_prefix(self.project).map_or_else(|_| file.clone(), |name| name.iter().take(1).collect());
            *shares.entry(part).or_default() += size_of_entry(file) + MAX_BYTES / MAX_FILES;
        }
        shares.into_iter().max_by_key(|(_, share)| *share).map(|(part, _)| part).unwrap_or_default()
    }
}

fn size_of_entry(path: &Path) -> u64 {
    fs::symlink_metadata(path).map_or(0, |entry| entry.len())
}
