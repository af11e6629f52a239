//! The grades of a class while grading is in progress.

use std::time::Instant;

use labctl_core::config::CheckName;

use super::identity::{checks_of_class, is_same_command, pair, recover_sources};
use crate::grade::Grade;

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

    /// Advisory checks bring the verdict of their precondition, which must not replace a verdict that was not `selected`.
    pub(super) fn drop_repeated(&self, index: usize, selected: &[CheckName], results: &mut Grade) {
        let grade = &self.grades[index];
        results.report.checks.retain(|check| selected.contains(&check.check) || grade.awaits(check.check));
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
/// reopened unless `resume` is set. If the command that checks the submission has changed, so are all earlier checks. Every student also
/// awaits the checks that the others have.
///
/// Returns the grades in the order of `entries`, and the earlier grades of students who are no longer listed.
pub(super) fn carry_over(entries: Vec<Grade>, mut earlier: Vec<Grade>, resume: bool) -> (Vec<Grade>, Vec<Grade>) {
    recover_sources(&mut earlier);
    let required = checks_of_class(&earlier);
    let (paired, mut unlisted) = pair(&entries, earlier);
    let mut grades = Vec::new();
    for (entry, earlier) in entries.into_iter().zip(paired) {
        let earlier = earlier.unwrap_or_else(|| entry.clone());
        let mut grade = Grade { source: entry.source, unlisted: false, ..earlier };
        grade.report.node = entry.report.node;
        if !is_same_command(&grade, &entry.report.repeat) {
            grade.reopen_all();
        }
        grade.report.repeat = entry.report.repeat;
        if !resume {
            entry.report.checks.iter().for_each(|check| grade.reopen(check));
        }
        grade.require(&entry.report.checks);
        grade.require(&required);
        grades.push(grade);
    }
    unlisted.retain(Grade::has_verdicts);
    (grades, unlisted)
}
