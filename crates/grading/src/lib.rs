//! Checks an implementation of the lab's key-value store against the assignment, and grades a class.
//!
//! Start with [`CHECKS`], the list of checks. Each check sends requests to a running cluster through a [`TestCluster`], and
//! may pause or kill nodes. A [`Grader`] starts a cluster of the [`Candidate`] at each write quorum W, runs the checks and
//! returns a [`NodeReport`]. A [`Class`] does the same for every submission in a [`Roster`], each in a child process, and
//! merges the results into each student's [`Grade`]. [`OUTPUTS`] formats the reports for students, spreadsheets and grading platforms.

mod assignment_tests;
mod candidate;
mod checks;
mod class;
mod discovered;
mod dockerfile;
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
mod schedule;
mod startup;
mod test_cluster;
mod verdict;
mod version;

pub use assignment_tests::AssignmentTests;
pub use candidate::{Assignment, Candidate};
pub use checks::{CHECKS, Check, CheckedQuorum, not_judged};
pub use class::{Class, ClassOptions, Roster, read_reports};
pub use feedback::Issue;
pub use formats::{GradeFiles, MarkedNodes, OUTPUTS, OutputFile, OutputFormat};
pub use grade::Grade;
pub use grader::Grader;
pub use integration::IntegrationRun;
#[doc(hidden)]
pub use integration::has_integration_tests;
#[doc(hidden)]
pub use test_cluster::NodeControl as NodePower;
pub use test_cluster::{NodeControl, TestCluster};
pub use verdict::{BrokenRule, CheckReport, CheckVerdict, NodeReport, NodeVerdict};
#[doc(hidden)]
pub use version::Checkout;

labctl_core::former_names! {
    Bench<'a> = TestCluster;
}
