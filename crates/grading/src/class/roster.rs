//! Lists the students of a class and the location of each submission.
//!
//! A student whose submission cannot be found is still listed. An ambiguous list is rejected, because a wrong guess would
//! grade the wrong code.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use labctl_core::input::{MIB, Row, Table, excerpt, read_file};
use labctl_text::escaped_name;

use super::columns::Columns;
use super::repository::without_credentials;
use crate::candidate::is_clutter;
use crate::version::is_url;

const MAX_LIST_BYTES: u64 = 4 * MIB;
const MAX_STUDENTS: usize = 10_000;
const ARCHIVE_SUFFIXES: [&str; 7] = [".zip", ".tar", ".tar.gz", ".tar.xz", ".tgz", ".7z", ".rar"];

/// The submissions of a class.
#[derive(Debug, Default)]
pub struct Roster {
    pub(super) submissions: Vec<Submission>,
    pub(super) warnings: Vec<String>,
    /// The directory against which relative paths are resolved.
    pub(super) base: PathBuf,
    names: BTreeSet<String>,
}

#[derive(Debug)]
pub(super) struct Submission {
    /// Unique within the roster.
    pub(super) student: String,
    pub(super) source: Source,
    /// The URL or folder that identifies the student in the record, even if it is unavailable.
    pub(super) location: Option<String>,
    pub(super) mapping: Option<String>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Source {
    Folder(PathBuf),
    Repository(String),
    /// The reason why there is nothing to grade.
    Unavailable(String),
}

impl Roster {
    /// Reads a directory with one subdirectory per student, or a table with one row per student.
    ///
    /// # Errors
    /// If the input is unreadable, empty or ambiguous.
    pub fn read(path: &Path) -> anyhow::Result<Self> {
        let mut roster = Self { base: path.parent().unwrap_or(path).to_owned(), ..Self::default() };
        if path.is_dir() {
            roster.read_directory(path)?;
        } else {
            let content = read_file(path, MAX_LIST_BYTES)?;
            roster.read_table(Table::from_reader(&content[..], MAX_LIST_BYTES)?)?;
        }
        ensure!(
            !roster.submissions.is_empty(),
            "no submissions found; expected one subdirectory per student, or a table with the columns `student` and `repository`"
        );
        let mut owners = BTreeMap::new();
        for Submission { student, source, .. } in &roster.submissions {
            if let Source::Unavailable(reason) = source {
                roster.warnings.push(format!("{student} cannot be graded: {reason}"));
            } else if let Some(other) = owners.insert(source, student) {
                roster.warnings.push(format!("{other} and {student} have the same submission"));
            }
        }
        Ok(roster)
    }

    #[must_use]
    pub const fn student_count(&self) -> usize {
        self.submissions.len()
    }

    pub(super) fn has_mappings(&self) -> bool {
        self.submissions.iter().any(|submission| submission.mapping.is_some())
    }

    fn read_directory(&mut self, directory: &Path) -> anyhow::Result<()> {
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            let (name, path) = (escaped_name(entry.file_name().as_encoded_bytes()), entry.path());
            let archive = ARCHIVE_SUFFIXES.iter().find_map(|suffix| name.strip_suffix(suffix));
            let location =
                Some(path.to_str().map_or_else(|| directory.join(&name).display().to_string(), str::to_owned));
            let source = match archive {
                _ if is_clutter(&name) => continue,
                _ if path.is_dir() => Source::Folder(path),
                _ if !path.exists() => Source::Unavailable(format!("{name} is a broken symbolic link")),
                Some(stem) if !directory.join(stem).is_dir() => Source::Unavailable(format!("unpack {name} first")),
                _ => continue,
            };
            self.submissions.push(Submission { student: name, source, location, mapping: None });
        }
        self.submissions.sort_by(|a, b| a.student.cmp(&b.student));
        Ok(())
    }

    fn read_table(&mut self, mut table: Table<'_>) -> anyhow::Result<()> {
        // Lines above the header are discarded, so they must not contain a student's submission.
        let mut has_data = false;
        let header = table.find_header(|cells| {
            let columns = Columns::recognize(cells);
            let has_both_headings = matches!(&columns, Some(Ok(columns)) if !self.is_source(cells[columns.source]));
            has_data |= !has_both_headings && cells.iter().any(|cell| self.is_source(cell));
            if has_data && has_both_headings {
                return Some(Err(anyhow!(
                    "a line above this header contains a URL or folder; delete that line or move it below the header"
                )));
            }
            columns.filter(|_| !has_data)
        });
        let mut rows: Vec<Row> = table.rows().take(MAX_STUDENTS + 1).collect::<Result<_, _>>()?;
        ensure!(rows.len() <= MAX_STUDENTS, "the list has more than {MAX_STUDENTS} rows");
        for comment in rows.extract_if(.., |row| is_comment(row.cell(0))) {
            if comment.filled_cells().len() > 1 || comment.cells().any(|cell| self.is_source(cell)) {
                self.warnings.push(format!("line {} is skipped because it starts with #", comment.line));
            }
        }
        let Some(header) = header else { return self.read_without_header(&rows) };
        let names: Vec<String> = header.names.iter().take(20).map(|name| excerpt(name)).collect();
        let columns =
            header.columns.with_context(|| format!("line {} has the columns {}", header.line, names.join(", ")))?;
        for row in rows.iter().filter(|row| row.filled_cells() != header.names) {
            let source = row.cell(columns.source);
            ensure!(
                row.filled_cells().len() <= header.names.len()
                    || (self.is_source(source) && columns.source + 1 == names.len()),
                "line {} has more cells than the header; put quotes around a name that contains the separator",
                row.line
            );
            let mut candidates = columns.student.iter().map(|group| join(group.iter().map(|column| row.cell(*column))));
            let student = candidates.find(|name| !name.is_empty()).unwrap_or_default();
            self.add(row.line, student, source, columns.mapping.map(|column| row.cell(column)));
        }
        Ok(())
    }

    /// Without a header, the submission is the cell that is a URL or a directory, and the other cells name the student.
    fn read_without_header(&mut self, rows: &[Row]) -> anyhow::Result<()> {
        let sources: Vec<Vec<usize>> = rows.iter().map(|row| self.source_columns(&self.cells(row))).collect();
        let usual_column = sources.iter().find(|columns| columns.len() == 1).map(|columns| columns[0]);
        if let Some(row) = rows.iter().find(|row| row.filled_cells().len() > 2) {
            self.warnings.push(format!(
                "the list has no header, so the other cells of line {} are joined into one name; \
                 add a header row with the columns `student` and `repository`",
                row.line
            ));
        }
        for (row, sources) in rows.iter().zip(sources) {
            let mut cells = self.cells(row);
            ensure!(
                sources.iter().all(|column| cells[*column] == cells[sources[0]]),
                "line {} contains several repositories or folders; add a header row with the columns `student` and `repository`",
                row.line
            );
            let column = sources.first().copied().or(usual_column).unwrap_or(usize::MAX).min(cells.len() - 1);
            let source = cells.remove(column);
            self.add(row.line, join(cells.into_iter()), source, None);
        }
        Ok(())
    }

    /// The cells of a row without a header, where spaces may separate the student from the submission.
    fn cells<'r>(&self, row: &'r Row) -> Vec<&'r str> {
        let words: Vec<&str> = row.cell(0).split_whitespace().collect();
        let is_space_separated =
            row.width() == 1 && !self.base.join(row.cell(0)).is_dir() && words.iter().any(|word| self.is_source(word));
        if is_space_separated { words } else { row.cells().collect() }
    }

    fn source_columns(&self, cells: &[&str]) -> Vec<usize> {
        (0..cells.len()).filter(|column| self.is_source(cells[*column])).collect()
    }

    fn is_source(&self, cell: &str) -> bool {
        is_url(cell) || (!cell.is_empty() && self.base.join(cell).is_dir())
    }

    fn add(&mut self, line: usize, mut student: String, location: &str, mapping: Option<&str>) {
        let source = match location {
            "" => Source::Unavailable(format!("line {line} has no repository or folder")),
            url if is_url(url) => Source::Repository(url.to_owned()),
            folder if self.is_source(folder) => Source::Folder(self.base.join(folder)),
            other => {
                Source::Unavailable(format!("line {line}: {} is neither a repository URL nor a folder", excerpt(other)))
            }
        };
        if student.is_empty() {
            let name = location.trim_end_matches('/').trim_end_matches(".git").rsplit(['/', ':']).next();
            student = name.filter(|name| !name.is_empty()).map_or_else(|| format!("line {line}"), str::to_owned);
        }
        student = escaped_name(student.as_bytes());
        while !self.names.insert(student.clone()) {
            self.warnings.push(format!("{student} appears again on line {line}; both rows are graded"));
            student = format!("{student} (line {line})");
        }
        let mapping = mapping.filter(|name| !name.is_empty()).map(str::to_owned);
        let location = match location {
            "" => None,
            url if is_url(url) => Some(without_credentials(url)),
            folder => Some(self.base.join(folder).display().to_string()),
        };
        self.submissions.push(Submission { student, source, location, mapping });
    }
}

/// Whether a row is a comment or a Markdown code fence. A spreadsheet error such as `#N/A` or `#REF!` is data.
fn is_comment(first_cell: &str) -> bool {
    const ERRORS: [&str; 7] = ["#N/A", "#REF!", "#NAME?", "#VALUE!", "#NUM!", "#DIV/0!", "#ERROR!"];
    (first_cell.starts_with('#') && !ERRORS.contains(&first_cell)) || first_cell.starts_with("```")
}

/// Joins the parts of a name with single spaces.
fn join<'a>(cells: impl Iterator<Item = &'a str>) -> String {
    cells.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ")
}
