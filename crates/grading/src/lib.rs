//! Checks an implementation of the lab's key-value store against the assignment, and grades a class.
//!
//! Start with [`CHECKS`], the list of checks. Each check sends requests to a running cluster through a [`TestCluster`], and
//! may pause or kill nodes. A [`Grader`] starts a cluster of the [`Candidate`] at each write quorum W, runs the checks and
//! returns a [`NodeReport`]. A [`Class`] does the same for every submission in a [`Roster`], each in a child process, and
//! merges the results into each student's [`Grade`]. [`OUTPUTS`] formats the reports for students, spreadsheets and grading platforms.
//!
//! # How one check reaches its verdict
//!
//! `not-early` requires that a write succeeds only after W followers have stored it. Suppose that a leader with five
//! followers counts itself as an acknowledgement.
//!
//! 1. `grader/run.rs` plans one step for each W. `grader/lane.rs` starts the nodes at W = 1, and runs the parts that
//!    `checks/mod.rs` lists for `not-early`.
//! 2. The first part, `not_early` in `rules/quorum.rs`, sends a control write. Without one, a leader that rejects every
//!    write would pass.
//! 3. It pauses all five followers, so that only W - 1 can respond, and sends another write. A correct leader waits
//!    or reports an error. This leader reports success.
//! 4. No follower responds to a read, so the pause has worked. Load can delay a response, but it cannot make a write
//!    succeed too early. The part therefore returns `Finding::Proven`, with the request, the response and a hint.
//! 5. `Attempts` in `finding.rs` turns a proven finding into [`CheckVerdict::Fails`] at once. `grader/sheet.rs` records
//!    the failure, and the higher values of W are skipped.
//!
//! A late response, as in `not-late`, is only `Finding::Suspected`, because a busy machine can cause it. The check is then
//! repeated alone on new nodes, and fails if two of three attempts fail. If the followers cannot be paused, the verdict is
//! [`CheckVerdict::NotJudged`], and the submission gets no total.
//!
//! This crate is internal to labctl, and its interface may change in any release.

mod candidate;
mod checks;
mod class;
mod descriptions;
mod discovered;
mod feedback;
mod finding;
mod formats;
mod grade;
mod grader;
mod hints;
mod integration;
mod live_cluster;
mod mapping;
mod rules;
mod saved_grade;
mod schedule;
mod setup;
mod startup;
mod step_status;
mod test_cluster;
mod test_results;
mod verdict;
mod version;

pub use candidate::{Assignment, Candidate};
pub use checks::{CHECKS, Check, CheckedQuorum};
pub use class::{Class, ClassOptions, Roster, STOPS_WITH_PARENT};
pub use feedback::Issue;
pub use formats::{GradeFiles, OUTPUTS, OutputFile, OutputFormat};
pub use grade::Grade;
pub use grader::Grader;
pub use grader::integration::{AssignmentTests, has_integration_tests, run_tests};
pub use setup::Setup;
pub use test_cluster::{NodeControl, TestCluster};
pub use verdict::{BrokenRule, CheckReport, CheckVerdict, NodeReport, NodeVerdict};
pub use version::{Audience, Checkout};
