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
pub use self::marked::MarkedNodes;
pub(crate) use self::record::read_grades;
use crate::grade::{Grade, KEPT};
use crate::verdict::NodeReport;

/// In a file name, this placeholder requests one file per node.
const NODE_PLACEHOLDER: &str = "{node}";
/// Leaves room for a suffix within the usual limit of 255 bytes per file name.
const MAX_NAME_BYTES: usize = 150;

/// A format that `--write` accepts.
pub struct OutputFormat {
    pub name: &'static str,
    pub write: fn(MarkedNodes<'_>) -> String,
}

/// All output formats.
pub const OUTPUTS: &[OutputFormat] = &[
    OutputFormat { name: "json", write: |marked| platforms::pretty(&json!(marked.nodes)) },
    OutputFormat { name: "csv", write: |marked| spreadsheets::csv(&marked.grades(), marked.marking) },
    OutputFormat { name: "markdown", write: |marked| markdown::markdown(&marked.grades(), marked.marking) },
    OutputFormat { name: "junit", write: junit::junit },
    OutputFormat { name: "gradescope", write: platforms::gradescope },
    OutputFormat { name: "classroom50", write: platforms::classroom50 },
    OutputFormat { name: "vpl", write: platforms::vpl },
    OutputFormat { name: "gradebook", write: |marked| spreadsheets::gradebook(&marked.grades(), marked.marking) },
];

impl OutputFormat {
    /// Like [`Self::write`], but includes the grades' remarks if the format has a place for them, and otherwise marks
    /// each kept result.
    fn write_grades(&self, grades: &[Grade], marking: &Marking) -> String {
        match self.name {
            "json" => platforms::pretty(&json!(grades)),
            "markdown" => markdown::markdown(grades, marking),
            "gradebook" => spreadsheets::gradebook(grades, marking),
            "csv" => spreadsheets::csv(grades, marking),
            _ => {
                let nodes: Vec<_> = grades.iter().map(with_kept_results_marked).collect();
                (self.write)(MarkedNodes { nodes: &nodes, marking })
            }
        }
    }
}

/// The mark is in the title, because a platform may hide the output of a test that passed.
fn with_kept_results_marked(grade: &Grade) -> NodeReport {
    let mut report = grade.report.clone();
    for check in report.checks.iter_mut().filter(|check| grade.outdated.contains_key(&check.check)) {
        check.title = format!("{} ({KEPT})", check.title);
    }
    report
}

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

    fn is_record(&self) -> bool {
        self.resumable_path().is_some_and(|path| !is_stream(path))
    }

    fn has_remarks(&self) -> bool {
        matches!(self.format.name, "json" | "markdown" | "gradebook")
    }

    fn is_spreadsheet(&self) -> bool {
        matches!(self.format.name, "csv" | "gradebook")
    }

    /// Whether this is a grading platform's file, which contains one score.
    fn is_for_one_student(&self) -> bool {
        matches!(self.format.name, "gradescope" | "classroom50" | "vpl")
    }

    /// Checks that this output can contain the grades of a class.
    ///
    /// # Errors
    /// If it would add up the points of several students.
    pub fn check_class(&self, students: usize) -> anyhow::Result<()> {
        if students > 1 && !self.is_per_node() && self.is_for_one_student() {
            bail!(
                "--write {}={}: this file contains one score, but the class has {students} students; put \
                 {NODE_PLACEHOLDER} in the file name to get one file per student",
                self.format.name,
                self.path
            );
        }
        Ok(())
    }

    /// The path, if this is a single JSON file from which grading can resume.
    #[must_use]
    pub fn resumable_path(&self) -> Option<&Path> {
        (self.format.name == "json" && !self.is_per_node()).then(|| Path::new(&self.path))
    }

    /// Whether writing this output would replace the existing file `input`.
    #[must_use]
    pub fn overwrites(&self, input: &Path) -> bool {
        matches!((Path::new(&self.path).canonicalize(), input.canonicalize()), (Ok(a), Ok(b)) if a == b)
    }

    /// The path and contents of each file to write.
    #[must_use]
    pub fn render(&self, marked: MarkedNodes<'_>) -> Vec<(PathBuf, String)> {
        self.render_grades(&marked.grades(), marked.marking)
    }

    /// Like [`Self::render`], but includes the grades' remarks.
    #[must_use]
    pub fn render_grades(&self, grades: &[Grade], marking: &Marking) -> Vec<(PathBuf, String)> {
        if !self.is_per_node() {
            return vec![(PathBuf::from(&self.path), self.format.write_grades(grades, marking))];
        }
        let mut taken = BTreeSet::new();
        let files = grades.chunks(1).map(|grade| {
            let path = self.path.replace(NODE_PLACEHOLDER, &unique_file_name(&grade[0].report.node, &mut taken));
            (PathBuf::from(path), self.format.write_grades(grade, marking))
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
