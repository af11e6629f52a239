//! Finds a student's entry in the record by the source of the submission. Names are for display only: they can change, and
//! two students can share one.

use std::path::{Component, Path, PathBuf};

use crate::checks::CHECKS;
use crate::grade::{Grade, PENDING};
use crate::verdict::{CheckReport, CheckVerdict};
use crate::version::is_url;

/// The source of a submission, in a form that does not depend on its spelling.
enum Origin {
    Repository(String),
    Folder(PathBuf),
    /// A folder that cannot be found from the working directory, without any leading `.` or `..`.
    Missing(PathBuf),
    Unknown,
}

impl Origin {
    fn of(grade: &Grade) -> Self {
        grade.source.as_deref().map_or(Self::Unknown, Self::at)
    }

    fn at(source: &str) -> Self {
        if is_url(source) {
            return Self::Repository(source.trim_end_matches('/').trim_end_matches(".git").to_owned());
        }
        match Path::new(source).canonicalize() {
            Ok(folder) => Self::Folder(folder),
            Err(_) => {
                let parts = Path::new(source).components();
                Self::Missing(
                    parts.skip_while(|part| matches!(part, Component::CurDir | Component::ParentDir)).collect(),
                )
            }
        }
    }

    /// Whether this source, which is in the record of `grade`, is now at `current`.
    fn is_now(&self, current: &Self, grade: &Grade) -> bool {
        match (self, current) {
            (Self::Repository(earlier), Self::Repository(url)) => earlier == url,
            (Self::Folder(earlier) | Self::Missing(earlier), Self::Folder(folder))
                if grade.record_folder.0.as_ref().is_some_and(|record| has_moved(earlier, folder, record)) =>
            {
                true
            }
            (Self::Folder(earlier), Self::Folder(folder)) => earlier == folder,
            // The earlier grading may have had another working directory.
            (Self::Missing(earlier), Self::Folder(folder) | Self::Missing(folder)) => folder.ends_with(earlier),
            _ => false,
        }
    }
}

/// Whether `folder` was at `earlier` before the course was moved or copied. The course is the directory that contains both
/// the record and the folder. Another folder within the same course is a new submission.
fn has_moved(earlier: &Path, folder: &Path, record: &Path) -> bool {
    let Some((course, within)) =
        record.ancestors().find_map(|course| Some((course, folder.strip_prefix(course).ok()?)))
    else {
        return false;
    };
    !within.as_os_str().is_empty()
        && earlier.ends_with(within)
        && std::path::absolute(earlier).is_ok_and(|earlier| !earlier.starts_with(course))
}

/// Whether `command` checks the same submission with the same settings as the command of `earlier`, wherever the files are now.
pub(super) fn is_same_command(earlier: &Grade, command: &str) -> bool {
    let [before, now] = [&earlier.report.repeat, command].map(|line| shlex::split(line).unwrap_or_default());
    let is_same =
        |(before, now): (&String, &String)| before == now || Origin::at(before).is_now(&Origin::at(now), earlier);
    before.len() == now.len() && before.iter().zip(&now).all(is_same)
}

/// The checks that any student of the class has, without verdicts.
pub(super) fn checks_of_class(record: &[Grade]) -> Vec<CheckReport> {
    let is_used = |name| record.iter().any(|grade| grade.is_listed() && grade.report.check(name).is_some());
    let checks = CHECKS.iter().filter(|check| is_used(check.name));
    checks.map(|check| check.report(CheckVerdict::not_judged(PENDING))).collect()
}

/// Returns the earlier grade of each entry, and the earlier grades that belong to no entry.
pub(super) fn pair(entries: &[Grade], earlier: Vec<Grade>) -> (Vec<Option<Grade>>, Vec<Grade>) {
    let origins: Vec<Origin> = entries.iter().map(Origin::of).collect();
    let earlier_origins: Vec<Origin> = earlier.iter().map(Origin::of).collect();
    let mut earlier: Vec<Option<Grade>> = earlier.into_iter().map(Some).collect();
    let mut paired = vec![None; entries.len()];
    // The name distinguishes the members of a team, who share a submission, and students who have none.
    for needs_name in [true, false] {
        for ((entry, origin), partner) in entries.iter().zip(&origins).zip(&mut paired) {
            for (candidate, earlier_origin) in earlier.iter_mut().zip(&earlier_origins) {
                if partner.is_some() {
                    break;
                }
                *partner = candidate.take_if(|grade| match earlier_origin {
                    _ if needs_name && grade.report.node != entry.report.node => false,
                    Origin::Unknown => needs_name,
                    known => known.is_now(origin, grade),
                });
            }
        }
    }
    (paired, earlier.into_iter().flatten().collect())
}

/// The grades with verdicts that a check of `folder` would update, if the record belongs to a class.
pub(crate) fn recorded_in(mut record: Vec<Grade>, folder: &Path) -> Vec<Grade> {
    let (is_class, origin) = (recover_sources(&mut record), Origin::at(&folder.display().to_string()));
    record.retain(|grade| is_class && grade.has_verdicts() && Origin::of(grade).is_now(&origin, grade));
    record
}

/// Merges the result of checking one submission into the record of its class, and returns the positions that changed. A
/// submission that the class does not have is added as unlisted.
pub(crate) fn merge_into_class(class: &mut Vec<Grade>, checked: Grade) -> Vec<usize> {
    let origin = Origin::of(&checked);
    let mut positions = Vec::new();
    for (position, grade) in class.iter_mut().enumerate() {
        let is_same = match (&grade.source, &checked.source) {
            (None, None) => grade.unlisted && grade.report.node == checked.report.node,
            _ => Origin::of(grade).is_now(&origin, grade),
        };
        if is_same {
            grade.record(checked.clone());
            positions.push(position);
        }
    }
    if positions.is_empty() {
        let mut grade = Grade { unlisted: true, ..checked };
        if let Origin::Folder(folder) = origin {
            grade.report.node = folder.file_name().unwrap_or_default().to_string_lossy().into_owned();
        }
        positions.push(class.len());
        class.push(grade);
    }
    let required = checks_of_class(class);
    for position in &positions {
        class[*position].require(&required);
    }
    positions
}

/// Completes a record of labctl 0.2, or of single nodes, which has sources only in its `repeat` commands. Returns whether
/// the record belongs to a class.
pub(crate) fn recover_sources(record: &mut [Grade]) -> bool {
    let mut is_class = false;
    for grade in record {
        if grade.source.is_none() {
            let words = shlex::split(&grade.report.repeat).unwrap_or_default();
            grade.source = word_after(&words, "clone").or_else(|| word_after(&words, "--in")).map(str::to_owned);
            // A single node is named after its experiment.
            if word_after(&words, "conformance") == Some(&grade.report.node) {
                grade.unlisted = true;
                continue;
            }
        }
        is_class = true;
    }
    is_class
}

fn word_after<'a>(words: &'a [String], word: &str) -> Option<&'a str> {
    words.array_windows().find(|[first, _]| first == word).map(|[_, next]| next.as_str())
}
