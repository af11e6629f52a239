//! The results of the assignment's integration tests.

use serde::{Deserialize, Serialize};

use crate::model::Quorum;

/// A test that runs on new nodes of the measured system.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IntegrationTest {
    Healthy,
    AcceptsWrite,
    FollowersApply,
    ImpossibleQuorum,
    FollowersMatch,
    /// Not one of the assignment's five tests. It runs only on a user's own node.
    NotLate,
    /// Not one of the five tests either. It runs only on a user's own node, and is listed only if it fails.
    OwnCopies,
}

impl IntegrationTest {
    /// The behaviour that the test requires.
    pub const fn requirement(self) -> &'static str {
        match self {
            Self::Healthy => "The cluster becomes healthy",
            Self::AcceptsWrite => "The leader accepts a write",
            Self::FollowersApply => "The followers apply a write",
            Self::ImpossibleQuorum => "A write fails if the quorum is impossible",
            Self::FollowersMatch => "After several writes, the followers match the leader",
            Self::NotLate => "The leader waits for only W followers",
            Self::OwnCopies => "Each follower has its own copy of the data",
        }
    }
}

/// The outcome of an integration test.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TestOutcome {
    Passed,
    Failed,
    /// The test lacks the evidence to pass or fail, for example because the nodes did not start with its settings.
    Inconclusive,
    NotApplicable,
}

/// The result of one integration test.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestResult {
    pub test: IntegrationTest,
    /// The write quorum at which the test ran.
    pub quorum: Quorum,
    pub outcome: TestOutcome,
    /// The request and response that failed the test, or the reason that there is no verdict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
    /// The most common cause of this failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub likely_cause: Option<String>,
}

/// The result of the `one-key` check on a user's node: several concurrent writes to one key at W = 1. The assignment does
/// not require convergence, so this result explains divergence and is not one of the tests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OneKey {
    /// Every follower ended with the leader's value.
    Converged,
    /// A follower ended with another value, although writes to different keys reached every follower.
    Diverged,
    /// A request failed, or the followers do not receive every write.
    Inconclusive,
}

/// The results of the integration tests, in the assignment's order.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct IntegrationTests {
    pub results: Vec<TestResult>,
    /// Absent for labnode, and for results of labctl 0.2. [`ExperimentTests`](super::ExperimentTests) saves it.
    #[serde(skip)]
    pub one_key: Option<OneKey>,
}

impl IntegrationTests {
    pub fn result(&self, test: IntegrationTest) -> Option<&TestResult> {
        self.results.iter().find(|result| result.test == test)
    }

    pub fn has_failed(&self, test: IntegrationTest) -> bool {
        self.failed().any(|result| result.test == test)
    }

    pub fn failed(&self) -> impl Iterator<Item = &TestResult> {
        self.with_outcome(TestOutcome::Failed)
    }

    pub fn with_outcome(&self, outcome: TestOutcome) -> impl Iterator<Item = &TestResult> {
        self.results.iter().filter(move |result| result.outcome == outcome)
    }
}
