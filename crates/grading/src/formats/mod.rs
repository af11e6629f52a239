//! Output formats for students, spreadsheets and grading platforms.

mod files;
mod junit;
mod locks;
mod markdown;
mod marked;
mod platforms;
mod record;
mod spreadsheets;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use anyhow::bail;
use labctl_core::config::Marking;
use labctl_core::output::is_stream;
use serde_json::json;

pub use self::files::GradeFiles;
use crate::grade::Grade;

/// In a file name, this placeholder requests one file per node.
const NODE_PLACEHOLDER: &str = "{node}";
/// Leaves room for a suffix within the usual limit of 255 bytes per file name.
const MAX_NAME_BYTES: usize = 150;

/// A format that `--write` accepts.
pub struct OutputFormat {
    pub name: &'static str,
    kind: Kind,
    /// Whether the format has a place for a grade's remarks. Other formats mark each kept result.
    has_remarks: bool,
    write: fn(&[Grade], &Marking) -> String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// The complete grades, from which grading can resume.
    Record,
    /// A table for the teacher.
    Spreadsheet,
    /// The results that students may read.
    Feedback,
    /// A grading platform's file, which contains one score.
    Score,
}

/// All output formats.
pub const OUTPUTS: &[OutputFormat] = &[
    OutputFormat {
        name: "json",
        kind: Kind::Record,
        has_remarks: true,
        write: |grades, _| platforms::pretty(&json!(grades)),
    },
    OutputFormat { name: "csv", kind: Kind::Spreadsheet, has_remarks: false, write: spreadsheets::csv },
    OutputFormat { name: "markdown", kind: Kind::Feedback, has_remarks: true, write: markdown::markdown },
    OutputFormat { name: "junit", kind: Kind::Feedback, has_remarks: false, write: junit::junit },
    OutputFormat { name: "gradescope", kind: Kind::Score, has_remarks: false, write: platforms::gradescope },
    OutputFormat { name: "classroom50", kind: Kind::Score, has_remarks: false, write: platforms::classroom50 },
    OutputFormat { name: "vpl", kind: Kind::Score, has_remarks: false, write: platforms::vpl },
    OutputFormat { name: "gradebook", kind: Kind::Spreadsheet, has_remarks: true, write: spreadsheets::gradebook },
];

/// A request of the form `FORMAT=FILE`.
pub struct OutputFile {
    format: &'static OutputFormat,
    path: String,
}

impl FromStr for OutputFile {
    type Err = anyhow::Error;

    fn from_str(request: &str) -> anyhow::Result<Self> {
        let (name, path) = request.split_once('=').unwrap_or_default();
        let Some(format) = OUTPUTS.iter().find(|format| format.name == name && !path.is_empty()) else {
            let names: Vec<&str> = OUTPUTS.iter().map(|format| format.name).collect();
            bail!("--write {request}: must be FORMAT=FILE, with FORMAT one of {}", names.join(", "));
        };
        Ok(Self { format, path: path.to_owned() })
    }
}

impl OutputFile {
    /// The path as it was given, which may contain `{node}`.
    #[must_use]
    pub fn path(&self) -> &Path {
        Path::new(&self.path)
    }

    fn is_per_node(&self) -> bool {
        self.path.contains(NODE_PLACEHOLDER)
    }

    /// Whether this is a single JSON file from which grading can resume.
    fn is_record(&self) -> bool {
        self.format.kind == Kind::Record && !self.is_per_node() && !is_stream(self.path())
    }

    /// Checks that this output can contain the grades of a class.
    ///
    /// # Errors
    /// If it would add up the points of several students.
    pub fn check_class(&self, students: usize) -> anyhow::Result<()> {
        if students > 1 && !self.is_per_node() && self.format.kind == Kind::Score {
            bail!(
                "--write {}={}: this file contains one score, but the class has {students} students; put \
                 {NODE_PLACEHOLDER} in the file name to get one file per student",
                self.format.name,
                self.path
            );
        }
        Ok(())
    }

    /// Whether writing this output would replace the existing file `input`.
    #[must_use]
    pub fn overwrites(&self, input: &Path) -> bool {
        matches!((Path::new(&self.path).canonicalize(), input.canonicalize()), (Ok(a), Ok(b)) if a == b)
    }

    /// The path and contents of each file to write.
    #[must_use]
    pub fn render(&self, grades: &[Grade], marking: &Marking) -> Vec<(PathBuf, String)> {
        if !self.is_per_node() {
            return vec![(PathBuf::from(&self.path), (self.format.write)(grades, marking))];
        }
        let mut taken = BTreeSet::new();
        let files = grades.chunks(1).map(|grade| {
            let path = self.path.replace(NODE_PLACEHOLDER, &unique_file_name(&grade[0].report.node, &mut taken));
            (PathBuf::from(path), (self.format.write)(grade, marking))
        });
        files.collect()
    }
}

/// Converts a student's name to a single path component that is unique even on a case-insensitive file system.
fn unique_file_name(student: &str, taken: &mut BTreeSet<String>) -> String {
    let mut stem =
        student[..student.floor_char_boundary(MAX_NAME_BYTES)].replace(|c: char| c == '/' || c.is_control(), "-");
    if stem.starts_with('.') {
        stem.insert(0, '_');
    }
    let (mut name, mut number) = (stem.clone(), 1);
    while !taken.insert(name.to_lowercase()) {
        number += 1;
        name = format!("{stem}-{number}");
    }
    name
}
