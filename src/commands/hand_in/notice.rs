//! Tells the user what the zip file contains, and what it lacks. Names are paths from the top of the zip file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use labctl_core::paths::relative_path;
use labctl_run::sources::{Content, Inventory, Omission};
use labctl_text::{count, escaped_name, list};

/// More omitted entries of one directory are counted.
const MAX_NAMED_ENTRIES: usize = 20;

pub(super) struct Notice<'a> {
    pub(super) archive: &'a Path,
    pub(super) top: &'a Path,
    pub(super) inventory: &'a Inventory,
}

impl Notice<'_> {
    pub(super) fn contents(&self) -> String {
        let entries =
            self.inventory.files.keys().flat_map(|file| file.ancestors().find(|path| path.parent() == Some(self.top)));
        let names = BTreeSet::from_iter(entries).into_iter().map(|entry| self.name(entry));
        format!("packed {}: {}", self.archive.display(), list(names))
    }

    /// `outside` has the directories of the measured version that are not in the project.
    pub(super) fn remarks(&self, outside: &BTreeSet<PathBuf>) -> Vec<String> {
        let archive = self.archive.display();
        let mut lines = Vec::new();
        for (omission, paths) in self.by_reason(self.inventory.omitted.keys()) {
            lines.push(format!("{archive} omits {}: {}", description(omission), self.names(paths)));
        }
        if !outside.is_empty() {
            let names = list(outside.iter().map(|folder| self.name(folder)));
            lines.push(format!("{archive} has only the measured files from outside the project: {names}"));
        }
        let rewritten = self.inventory.files.iter().filter(|(_, content)| matches!(content, Content::Text(_)));
        let rewritten = list(rewritten.map(|(file, _)| self.name(file)));
        if !rewritten.is_empty() {
            lines.push(format!("{archive} has these variables, without their comments: {rewritten}"));
        }
        if !self.inventory.with_credential.is_empty() {
            let names = self.names(self.inventory.with_credential.iter().map(PathBuf::as_path).collect());
            lines.push(format!(
                "warning: {archive} publishes a credential of your variables in {names}; remove it there"
            ));
        }
        lines
    }

    /// The last line, if the copy lacks files that it may need.
    pub(super) fn warning(&self) -> Option<String> {
        let mut parts = Vec::new();
        for (omission, paths) in self.by_reason(self.inventory.needed.iter()) {
            parts.push(format!("{} (to include: {})", self.names(paths), remedy(omission)));
        }
        if parts.is_empty() {
            return None;
        }
        Some(format!("warning: the unpacked copy may not start, because it lacks {}", parts.join(", and ")))
    }

    fn by_reason<'p>(&self, paths: impl Iterator<Item = &'p PathBuf>) -> BTreeMap<Omission, Vec<&'p Path>> {
        let mut groups: BTreeMap<Omission, Vec<&Path>> = BTreeMap::new();
        for path in paths {
            if let Some(omission) = self.inventory.omitted.get(path) {
                groups.entry(*omission).or_default().push(path);
            }
        }
        groups
    }

    /// A directory without any packed file stands for its entries.
    fn names(&self, paths: Vec<&Path>) -> String {
        let mut groups: BTreeMap<&Path, Vec<&Path>> = BTreeMap::new();
        for path in paths {
            let parent = path.parent().unwrap_or(path);
            let unpacked =
                parent.ancestors().take_while(|folder| folder.starts_with(self.top) && !self.inventory.has(folder));
            groups.entry(unpacked.last().unwrap_or(parent)).or_default().push(path);
        }
        let mut names = Vec::new();
        for (folder, entries) in groups {
            if entries.len() > 1 && !self.inventory.has(folder) {
                names.push(self.name(folder));
            } else if entries.len() > MAX_NAMED_ENTRIES {
                names.push(format!("{} in {}", count(entries.len() as u64, "file"), self.name(folder)));
            } else {
                names.extend(entries.into_iter().map(|entry| self.name(entry)));
            }
        }
        list(names)
    }

    fn name(&self, path: &Path) -> String {
        let name = escaped_name(relative_path(self.top, path).as_os_str().as_encoded_bytes());
        match (name.as_str(), path.is_dir()) {
            ("", _) => "./".to_owned(),
            (_, true) => name + "/",
            (_, false) => name,
        }
    }
}

fn description(omission: Omission) -> &'static str {
    match omission {
        Omission::Ignored => "ignored files",
        Omission::Hidden => "hidden directories that Git does not track",
        Omission::Dependencies => "installed dependencies and build output",
        Omission::Records => "the nodes' logs and labctl's archives",
        Omission::Zip => "zip files",
        Omission::Outside => "links and paths that lead outside it",
        Omission::Unreadable => "unreadable and special files",
        Omission::Secret => "secrets and private keys",
        Omission::Credential => "settings with a credential",
        Omission::Variables => "variables that may be private",
    }
}

fn remedy(omission: Omission) -> &'static str {
    match omission {
        Omission::Ignored => "delete the rule in .gitignore, or use `git add -f`",
        Omission::Hidden => "use `git add`",
        Omission::Variables => "use `git add -f`, if no value is private",
        Omission::Credential => "remove the credential",
        Omission::Outside => "copy the target into the project",
        Omission::Unreadable => "make it a readable file",
        Omission::Dependencies | Omission::Records | Omission::Zip | Omission::Secret => "hand it in separately",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_omitted_files_are_named_by_their_directory() {
        let mut inventory = Inventory::default();
        for file in ["/p/node.py", "/p/conf/kept.ini"] {
            inventory.add(file.into(), Content::OnDisk);
        }
        let numbered = (0..21).map(|number| format!("/p/conf/{number}.ini"));
        let others = ["/p/a.ini", "/p/one/b.ini", "/p/two/c.ini", "/p/two/d/e.ini"].map(str::to_owned);
        inventory.omitted.extend(numbered.chain(others).map(|file| (file.into(), Omission::Ignored)));
        inventory.needed.insert("/p/a.ini".into());
        let notice = Notice { archive: Path::new("lab.zip"), top: Path::new("/p"), inventory: &inventory };
        assert_eq!(notice.contents(), "packed lab.zip: conf, node.py");
        assert_eq!(
            notice.remarks(&BTreeSet::new()),
            ["lab.zip omits ignored files: a.ini, 21 files in conf, one/b.ini, two"]
        );
        assert!(notice.warning().unwrap().contains("it lacks a.ini (to include: delete the rule"));
    }
}
