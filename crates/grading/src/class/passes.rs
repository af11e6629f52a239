//! Grades several submissions at a time, without letting them affect each other's marks.
//!
//! A result that depends on a timeout is not recorded if another submission was running. The check is repeated in a second
//! pass, alone.

use std::num::NonZeroU32;
use std::time::Instant;

use labctl_core::config::{CheckName, Marking};
use tokio_util::sync::CancellationToken;

use super::book::Book;
use crate::grade::Grade;
use crate::schedule::{Demand, Overlap, Scheduler};
use crate::verdict::{CheckReport, CheckVerdict};

const UNCONFIRMED: &str = "the check failed while other submissions were running, and has not been repeated yet";

/// Some checks of one submission.
pub(super) struct Task {
    /// The submission's position in the roster and in the grade book.
    pub(super) index: usize,
    pub(super) checks: Vec<CheckName>,
    /// The results that this task must confirm. Empty in the first pass.
    pub(super) doubtful: Vec<CheckReport>,
}

pub(super) struct Passes<'a> {
    pub(super) marking: &'a Marking,
    pub(super) deadline: Option<Instant>,
    pub(super) notify: fn(&str),
    /// Stops the running tasks.
    pub(super) stop: &'a CancellationToken,
}

impl Passes<'_> {
    /// Runs up to `jobs` tasks at a time, or as many as the machine has room for. No task is running when this returns.
    pub(super) async fn run(
        &self,
        tasks: Vec<Task>,
        jobs: Option<NonZeroU32>,
        book: &mut Book<'_>,
        grade: impl AsyncFn(&Task, &Overlap) -> Grade,
    ) -> anyhow::Result<()> {
        let repeats = self.pass(tasks, jobs, book, &grade).await?;
        if !repeats.is_empty() && self.may_start() {
            (self.notify)("repeating, one submission at a time, the checks that load may have affected");
        }
        self.pass(repeats, Some(NonZeroU32::MIN), book, &grade).await?;
        if self.is_past_deadline() {
            (self.notify)("the deadline has passed; use --resume to grade the remaining submissions");
        }
        Ok(())
    }

    /// Returns the tasks that must be repeated alone.
    async fn pass(
        &self,
        tasks: Vec<Task>,
        jobs: Option<NonZeroU32>,
        book: &mut Book<'_>,
        grade: &impl AsyncFn(&Task, &Overlap) -> Grade,
    ) -> anyhow::Result<Vec<Task>> {
        let total = tasks.len();
        let mut scheduler = Scheduler::new(tasks, jobs, Demand::SUBMISSION);
        let mut repeats = Vec::new();
        loop {
            if let Err(error) = book.save_if_due() {
                self.stop.cancel();
                scheduler.drain().await;
                return Err(error);
            }
            if self.may_start() {
                scheduler.start_due(|task: Task, overlap: Overlap| async move {
                    let start = Instant::now();
                    (grade(&task, &overlap).await, task, overlap, start)
                });
            }
            if scheduler.is_idle() {
                return Ok(repeats);
            }
            let Some((mut results, task, overlap, start)) = scheduler.next().await else { continue };
            if self.stop.is_cancelled() {
                continue;
            }
            book.drop_repeated(task.index, &task.checks, &mut results);
            restore_confirmed(&mut results, task.doubtful);
            let repeat = overlap.has_occurred().then(|| self.withhold_doubtful(task.index, &mut results));
            let repeat = repeat.filter(|repeat| !repeat.checks.is_empty());
            let outcome = if repeat.is_some() { "to be confirmed" } else { results.report.verdict().word() };
            let subtotal = results.total(self.marking);
            let merged = book.record(task.index, results);
            let merged_total = merged.total(self.marking);
            let (done, seconds) = (total - scheduler.unfinished(), start.elapsed().as_secs());
            let mut progress = format!("[{done}/{total}] {}: {outcome} ({seconds} s)", merged.report.node);
            if repeat.is_none() && merged_total != subtotal {
                progress += &format!("; total: {merged_total}");
            }
            (self.notify)(&progress);
            repeats.extend(repeat);
        }
    }

    fn is_past_deadline(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    fn may_start(&self) -> bool {
        !self.stop.is_cancelled() && !self.is_past_deadline()
    }

    /// Removes the verdicts that other submissions may have caused, and returns the task that repeats those checks.
    fn withhold_doubtful(&self, index: usize, results: &mut Grade) -> Task {
        // A proven failure needs only one attempt.
        let is_doubtful = |check: &CheckReport| check.failure().is_some() && check.failed_seeds.len() > 1;
        let checks = &mut results.report.checks;
        // Advisory checks alone do not justify a repetition, but they share the fate of the checks that count.
        let is_needed =
            checks.iter().any(|check| check.counts(self.marking) && (is_doubtful(check) || check.is_not_judged()));
        let mut doubtful = Vec::new();
        for check in checks.iter_mut().filter(|check| is_needed && is_doubtful(check)) {
            doubtful.push(check.clone());
            check.verdict = CheckVerdict::not_judged(UNCONFIRMED);
        }
        let open = results.report.checks.iter().filter(|check| is_needed && check.is_not_judged());
        Task { index, checks: open.map(|check| check.check).collect(), doubtful }
    }
}

/// Keeps the first description of a confirmed failure, because its hint draws on the results of all checks.
fn restore_confirmed(results: &mut Grade, doubtful: Vec<CheckReport>) {
    for first in doubtful {
        let repeated = results.report.checks.iter_mut().find(|check| check.check == first.check);
        let rule = first.failure().map(|broken| &broken.rule);
        if let Some(repeated) = repeated.filter(|check| check.failure().map(|broken| &broken.rule) == rule) {
            *repeated = first;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::{Cell, RefCell};
    use std::time::Duration;

    use super::*;
    use crate::finding::Finding;
    use crate::{CHECKS, NodeReport};

    fn results(verdict: CheckVerdict, failed_seeds: &[u64]) -> Grade {
        let check = CheckReport { failed_seeds: failed_seeds.to_vec(), ..CHECKS[0].report(verdict) };
        NodeReport { node: String::new(), repeat: String::new(), checks: vec![check] }.into()
    }

    /// Grades five simulated submissions. Returns their verdicts, and the order in which they were started.
    async fn grade_class(jobs: u32) -> (Vec<&'static str>, Vec<usize>) {
        let (running, started) = (Cell::new(0), RefCell::new(Vec::new()));
        let grade = async |task: &Task, _: &Overlap| {
            started.borrow_mut().push(task.index);
            running.set(running.get() + 1);
            let was_busy = running.get() > 1;
            tokio::time::sleep(Duration::from_millis(5)).await;
            let is_busy = running.replace(running.get() - 1) > 1 || was_busy;
            let fails = CheckVerdict::from(Finding::proven("sent", "got", "rule"));
            match task.index {
                0 if is_busy => results(fails, &[1, 2]),
                1 if is_busy => results(CheckVerdict::not_judged("the subnet is in use"), &[]),
                2 => results(fails, &[1, 2]),
                3 => results(fails, &[1]),
                _ => results(CheckVerdict::Passes, &[]),
            }
        };
        let tasks = (0..5).map(|index| Task { index, checks: vec![CHECKS[0].name], doubtful: Vec::new() });
        let mut save = |_: &[Grade]| Ok(());
        let mut book = Book::new(vec![results(CheckVerdict::not_judged("pending"), &[]); 5], &mut save);
        let passes =
            Passes { marking: &Marking::default(), deadline: None, notify: |_| (), stop: &CancellationToken::new() };
        passes.run(tasks.collect(), NonZeroU32::new(jobs), &mut book, grade).await.unwrap();
        (book.close().unwrap().iter().map(|grade| grade.report.verdict().word()).collect(), started.take())
    }

    #[test]
    fn an_advisory_failure_is_withheld_only_with_a_required_one() {
        let passes =
            Passes { marking: &Marking::default(), deadline: None, notify: |_| (), stop: &CancellationToken::new() };
        let fails = || CheckVerdict::from(Finding::proven("sent", "got", "rule"));
        for (required, expected) in [(fails(), "not judged"), (CheckVerdict::Passes, "fails")] {
            let mut grade = results(required, &[1, 2]);
            let advisory = CHECKS.iter().find(|check| !check.is_required).unwrap();
            grade.report.checks.push(CheckReport { failed_seeds: vec![1, 2], ..advisory.report(fails()) });
            passes.withhold_doubtful(0, &mut grade);
            assert_eq!(grade.report.checks[1].verdict.word(), expected);
        }
    }

    #[tokio::test]
    async fn parallel_grading_gives_the_same_marks() {
        let expected = vec!["passes", "passes", "fails", "fails", "passes"];
        assert_eq!(grade_class(1).await, (expected.clone(), vec![0, 1, 2, 3, 4]));
        let (verdicts, mut started) = grade_class(5).await;
        started.sort_unstable();
        assert_eq!((verdicts, started), (expected, vec![0, 0, 1, 1, 2, 2, 3, 4]));
    }
}
