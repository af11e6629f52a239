//! Keeps a class's output files up to date without losing what they contained.
//!
//! The JSON file is the record from which all other files are rendered. An existing file that cannot be rendered from that
//! record holds the only copy of some grades or of the teacher's edits, so it is archived before it is replaced.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::Context;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Marking;
use labctl_core::input::{MIB, read_file};
use labctl_core::output::{self, is_stream};

use super::OutputFile;
use crate::grade::Grade;

const MAX_FILE_BYTES: u64 = 256 * MIB;

/// The output files of a class.
pub struct GradeFiles<'a> {
    outputs: &'a [OutputFile],
    marking: &'a Marking,
    notify: fn(&str),
    /// For each file, the contents that may be overwritten: those that the record produces, or that were written last.
    replaceable: BTreeMap<PathBuf, String>,
}

impl<'a> GradeFiles<'a> {
    /// Also returns the grades in the JSON file, if `outputs` has one.
    ///
    /// # Errors
    /// If `resume` is set, and the JSON file is not among the outputs or cannot be read.
    pub fn open(
        outputs: &'a [OutputFile],
        marking: &'a Marking,
        resume: bool,
        notify: fn(&str),
    ) -> anyhow::Result<(Self, Vec<Grade>)> {
        let record = outputs.iter().filter_map(OutputFile::resumable_path).find(|path| !is_stream(path));
        let earlier = if resume {
            let file = record.context("--resume needs --write json=FILE, with one file for the whole class")?;
            read_grades(file).with_context(|| format!("--resume: {}", file.display()))?
        } else {
            // A file in another format is archived like any other.
            record.and_then(|file| read_grades(file).ok()).unwrap_or_default()
        };
        let replaceable = outputs.iter().flat_map(|output| output.render_grades(&earlier, marking)).collect_btree();
        Ok((Self { outputs, marking, notify, replaceable }, earlier))
    }

    /// Updates the regular files. This can be called any number of times.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn save(&mut self, grades: &[Grade]) -> anyhow::Result<()> {
        // The record comes first, so that a failure to write another file loses no result.
        let (records, others): (Vec<_>, _) = self.outputs.iter().partition(|output| output.resumable_path().is_some());
        for output in records.into_iter().chain(others) {
            for (index, (path, text)) in output.render_grades(grades, self.marking).into_iter().enumerate() {
                if !is_stream(&path) {
                    self.replace(path, text, output.is_per_node().then(|| &grades[index]))?;
                }
            }
        }
        Ok(())
    }

    /// Writes to the pipes and devices, which can take only one version.
    ///
    /// # Errors
    /// If one of them cannot be written.
    pub fn close(self, grades: &[Grade]) -> anyhow::Result<()> {
        for (path, text) in self.outputs.iter().flat_map(|output| output.render_grades(grades, self.marking)) {
            if is_stream(&path) {
                output::write(&path, text.as_bytes())?;
            }
        }
        Ok(())
    }

    /// Archives the existing files that cover all nodes, before unrelated results overwrite them.
    ///
    /// # Errors
    /// If a file cannot be copied.
    pub fn archive_all(&self) -> anyhow::Result<()> {
        for path in self.outputs.iter().map(OutputFile::path).filter(|path| path.is_file() && !is_stream(path)) {
            self.archive(path, &read_file(path, MAX_FILE_BYTES)?)?;
        }
        Ok(())
    }

    /// `student` is the grade in the file, if the file belongs to one student.
    fn replace(&mut self, path: PathBuf, text: String, student: Option<&Grade>) -> anyhow::Result<()> {
        let saved = match read_file(&path, MAX_FILE_BYTES) {
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            saved => saved.with_context(|| format!("cannot read {}", path.display()))?,
        };
        if saved != text.as_bytes() {
            let is_known = self.replaceable.get(&path).is_some_and(|known| known.as_bytes() == saved);
            if !saved.is_empty() && !is_known {
                // A student's file stays as it is until there is a new result for that student.
                if student.is_some_and(Grade::is_pending) {
                    return Ok(());
                }
                self.archive(&path, &saved)?;
            }
            output::write(&path, text.as_bytes())?;
        }
        self.replaceable.insert(path, text);
        Ok(())
    }

    /// Copies `grades.csv` to the first free name of `grades.csv.1`, `grades.csv.2` and so on, with the same permissions.
    fn archive(&self, path: &Path, contents: &[u8]) -> anyhow::Result<()> {
        for number in 1_u32.. {
            let copy = path.with_added_extension(number.to_string());
            if copy.symlink_metadata().is_err() {
                fs::copy(path, &copy).with_context(|| format!("cannot archive {}", path.display()))?;
            } else if !(copy.is_file() && read_file(&copy, MAX_FILE_BYTES).is_ok_and(|saved| saved == contents)) {
                continue;
            }
            (self.notify)(&format!("archived the earlier {} as {}", path.display(), copy.display()));
            break;
        }
        Ok(())
    }
}

/// Reads the grades that `--write json=FILE` saved. A file that does not exist yet contains none.
pub(crate) fn read_grades(file: &Path) -> anyhow::Result<Vec<Grade>> {
    match read_file(file, MAX_FILE_BYTES) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        bytes => serde_json::from_slice(&bytes?).context("the file was not written by --write json"),
    }
}
