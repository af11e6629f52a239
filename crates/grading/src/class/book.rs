//! The grades of a class while grading is in progress.

use std::collections::BTreeMap;
use std::time::Instant;

use crate::grade::Grade;
use labctl_core::collections::CollectBTree as _;

/// Saving takes time in proportion to the size of the class. Waiting this many times as long between two saves keeps the
/// total time linear.
const PAUSE_PER_SAVE: u32 = 10;

/// Receives the grades of all students.
pub(super) type Save<'a> = &'a mut dyn FnMut(&[Grade]) -> anyhow::Result<()>;

pub(super) struct Book<'a> {
    grades: Vec<Grade>,
    save: Save<'a>,
    is_saved: bool,
    next_save: Instant,
}

impl<'a> Book<'a> {
    pub(super) fn new(grades: Vec<Grade>, save: Save<'a>) -> Self {
        Self { grades, save, is_saved: false, next_save: Instant::now() }
    }

    /// Merges new results into the grade at `index`, and returns that grade.
    pub(super) fn record(&mut self, index: usize, results: Grade) -> &Grade {
        self.is_saved = false;
        self.grades[index].record(results);
        &self.grades[index]
    }

    pub(super) fn save_if_due(&mut self) -> anyhow::Result<()> {
        let start = Instant::now();
        if !self.is_saved && start >= self.next_save {
            (self.save)(&self.grades)?;
            (self.is_saved, self.next_save) = (true, Instant::now() + start.elapsed() * PAUSE_PER_SAVE);
        }
        Ok(())
    }

    /// Saves any remaining changes.
    pub(super) fn close(self) -> anyhow::Result<Vec<Grade>> {
        if !self.is_saved {
            (self.save)(&self.grades)?;
        }
        Ok(self.grades)
    }
}

/// Pairs each new entry with the student's earlier grade. The entries list the selected checks, and all of those are
/// reopened unless `resume` is set. If the submission has changed, so are all earlier checks.
///
/// Returns the grades in the order of `entries`, and the earlier grades of students who are no longer listed.
pub(super) fn carry_over(entries: Vec<Grade>, earlier: Vec<Grade>, resume: bool) -> (Vec<Grade>, Vec<Grade>) {
    let mut earlier: BTreeMap<_, _> =
        earlier.into_iter().map(|grade| (grade.report.node.clone(), grade)).collect_btree();
    let mut grades = Vec::new();
    for entry in entries {
        let mut grade = earlier.remove(&entry.report.node).unwrap_or_else(|| entry.clone());
        if grade.report.repeat != entry.report.repeat {
            grade.report.repeat = entry.report.repeat;
            for check in grade.report.checks.clone() {
                grade.reopen(&check);
            }
        }
        for check in &entry.report.checks {
            if !resume || grade.report.check(check.check).is_none() {
                grade.reopen(check);
            }
        }
        grades.push(grade);
    }
    let unlisted = earlier.into_values().filter(Grade::has_verdicts);
    (grades, unlisted.map(|grade| Grade { outdated: BTreeMap::new(), ..grade }).collect())
}
