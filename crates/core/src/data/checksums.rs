//! `.checksums`, which records the SHA-256 of each file as labctl wrote it, in the format of `sha256sum`.
//!
//! Git and editors convert line endings, so a file still matches its checksum after such a conversion.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader};
use std::path::{Path, PathBuf};

use sha2::{Digest as _, Sha256};

use crate::model::sha256;

/// The checksums of the files in a directory, by relative path.
#[derive(Debug, Default)]
pub struct Checksums(BTreeMap<PathBuf, String>);

impl Checksums {
    pub const FILE: &str = ".checksums";

    /// A missing or unreadable file lists nothing.
    pub fn read(folder: &Path) -> Self {
        let mut checksums = Self::default();
        let text = fs::read_to_string(folder.join(Self::FILE)).unwrap_or_default();
        for (sum, name) in text.lines().filter_map(|line| line.split_once("  ")) {
            checksums.0.insert(name.into(), sum.to_owned());
        }
        checksums
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn add(&mut self, name: &str, content: &[u8]) {
        self.0.insert(name.into(), sha256(content));
    }

    /// Adds a file of `folder`, or every file below a subdirectory.
    pub(super) fn add_existing(&mut self, folder: &Path, name: &Path) -> io::Result<()> {
        let path = folder.join(name);
        if fs::symlink_metadata(&path)?.is_dir() {
            for entry in fs::read_dir(&path)? {
                self.add_existing(folder, &name.join(entry?.file_name()))?;
            }
        } else if let Some(sum) = sha256_of_text(&path) {
            self.0.insert(name.to_owned(), sum);
        }
        Ok(())
    }

    /// Whether the file `name` in `folder` has its recorded content.
    pub fn matches(&self, folder: &Path, name: &Path) -> bool {
        let Some(sum) = self.0.get(name) else { return false };
        let path = folder.join(name);
        sha256_of_text(&path).as_ref() == Some(sum) || sha256_of_file(&path, None).as_ref() == Some(sum)
    }

    /// The listed files that are directly in `folder`.
    pub(super) fn files(&self, folder: &Path) -> Vec<PathBuf> {
        let names = self.0.keys().filter(|name| name.file_name() == Some(name.as_os_str()));
        names.filter(|name| folder.join(name).is_file()).cloned().collect()
    }

    /// The listed files that still exist, but with other content.
    pub(super) fn edited(&self, folder: &Path) -> impl Iterator<Item = &PathBuf> {
        self.0.keys().filter(|name| folder.join(name).exists() && !self.matches(folder, name))
    }

    /// The content of [`Self::FILE`].
    pub fn text(&self) -> String {
        self.0.iter().map(|(name, sum)| format!("{sum}  {}\n", name.display())).collect()
    }
}

/// The SHA-256 of a file without its carriage returns. Returns `None` unless `path` is a readable regular file.
pub fn sha256_of_text(path: &Path) -> Option<String> {
    sha256_of_file(path, Some(b'\r'))
}

fn sha256_of_file(path: &Path, ignored: Option<u8>) -> Option<String> {
    if !path.is_file() {
        return None;
    }
    let mut file = BufReader::new(File::open(path).ok()?);
    let mut hasher = Sha256::new();
    while let chunk @ [_, ..] = file.fill_buf().ok()? {
        let length = chunk.len();
        match ignored {
            Some(ignored) if chunk.contains(&ignored) => {
                chunk.split(|byte| *byte == ignored).for_each(|part| hasher.update(part));
            }
            _ => hasher.update(chunk),
        }
        file.consume(length);
    }
    Some(hasher.finalize().iter().map(|byte| format!("{byte:02x}")).collect())
}
