//! `.checksums`, which records the SHA-256 of each file as labctl wrote it, in the format of `sha256sum`.
//!
//! Git and editors convert line endings, so a file still matches its checksum after such a conversion.
//! Comments, which `sha256sum` and earlier releases ignore, contain the other records.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader};
use std::path::{Path, PathBuf};

use sha2::{Digest as _, Sha256};

use crate::input::text_of;
use crate::model::sha256;

const ROWS: &str = "# rows ";
const RELEASE: &str = "# labctl ";

/// The checksums of the files in a directory, by relative path.
#[derive(Debug, Default)]
pub struct Checksums {
    files: BTreeMap<PathBuf, String>,
    /// A second checksum of some CSV files of a run, which does not depend on the order of its rows. Sorting cannot restore
    /// the order of simultaneous events.
    rows: BTreeMap<PathBuf, String>,
    /// The release that rendered a report. labctl 0.6 and earlier recorded none.
    pub release: Option<String>,
}

impl Checksums {
    pub const FILE: &str = ".checksums";

    /// A missing or unreadable file lists nothing.
    pub fn read(folder: &Path) -> Self {
        let mut checksums = Self::default();
        for line in text_of(&folder.join(Self::FILE)).lines() {
            if let Some(release) = line.strip_prefix(RELEASE) {
                checksums.release = Some(release.to_owned());
            } else if let Some((sum, name)) = line.strip_prefix(ROWS).and_then(|rest| rest.split_once(' ')) {
                checksums.rows.insert(name.into(), sum.to_owned());
            } else if let Some((sum, name)) = line.split_once("  ") {
                checksums.files.insert(name.into(), sum.to_owned());
            }
        }
        checksums
    }

    pub fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    pub fn add(&mut self, name: &str, content: &[u8]) {
        self.files.insert(name.into(), sha256(content));
    }

    /// Adds a file of `folder`, or every file below a subdirectory.
    pub(super) fn add_existing(&mut self, folder: &Path, name: &Path) -> io::Result<()> {
        let path = folder.join(name);
        if fs::symlink_metadata(&path)?.is_dir() {
            for entry in fs::read_dir(&path)? {
                self.add_existing(folder, &name.join(entry?.file_name()))?;
            }
        } else if let Some(sum) = sha256_of_text(&path) {
            self.files.insert(name.to_owned(), sum);
        }
        Ok(())
    }

    /// Adds the sum of the hashes of a file's lines.
    pub(super) fn add_rows(&mut self, folder: &Path, name: &str) -> io::Result<()> {
        let mut file = BufReader::new(File::open(folder.join(name))?);
        let mut line = Vec::new();
        let mut sum = 0_u128;
        while file.read_until(b'\n', &mut line)? > 0 {
            let hash: [u8; 32] = Sha256::digest(line.trim_ascii_end()).into();
            sum = sum.wrapping_add(u128::from_be_bytes(hash.as_chunks().0[0]));
            line.clear();
        }
        self.rows.insert(name.into(), format!("{sum:032x}"));
        Ok(())
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &PathBuf> {
        self.files.keys()
    }

    pub(super) fn has_same_file(&self, other: &Self, name: &Path) -> bool {
        self.files.get(name).is_some_and(|sum| other.files.get(name) == Some(sum))
    }

    pub(super) fn has_same_rows(&self, other: &Self, name: &Path) -> bool {
        self.rows.get(name).is_some_and(|sum| other.rows.get(name) == Some(sum))
    }

    pub fn lists(&self, name: &Path) -> bool {
        self.files.contains_key(name)
    }

    /// Whether the file `name` in `folder` has its recorded content.
    pub fn matches(&self, folder: &Path, name: &Path) -> bool {
        let Some(sum) = self.files.get(name) else { return false };
        let path = folder.join(name);
        sha256_of_text(&path).as_ref() == Some(sum) || sha256_of_file(&path, None).as_ref() == Some(sum)
    }

    /// The listed files that are directly in `folder`.
    pub fn files(&self, folder: &Path) -> Vec<PathBuf> {
        let names = self.files.keys().filter(|name| name.file_name() == Some(name.as_os_str()));
        names.filter(|name| folder.join(name).is_file()).cloned().collect()
    }

    /// The listed files that still exist, but with other content.
    pub fn edited(&self, folder: &Path) -> impl Iterator<Item = &PathBuf> {
        self.files.keys().filter(|name| folder.join(name).exists() && !self.matches(folder, name))
    }

    /// The content of [`Self::FILE`].
    pub fn text(&self) -> String {
        let files = self.files.iter().map(|(name, sum)| format!("{sum}  {}\n", name.display()));
        let rows = self.rows.iter().map(|(name, sum)| format!("{ROWS}{sum} {}\n", name.display()));
        files.chain(rows).chain(self.release.iter().map(|release| format!("{RELEASE}{release}\n"))).collect()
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
