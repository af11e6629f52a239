//! The integration tests, as checks. They use the rules of the conformance checks, but each runs at only one W, so that they
//! need few clusters.

use labctl_core::config::CheckName;
use labctl_core::data::IntegrationTest;

use crate::checks::{Check, CheckedQuorum, Delays, PRECONDITION};
use crate::rules::integration::{converges, followers_apply, followers_match, healthy};
use crate::rules::{Part, client, quorum, refusals};
use crate::test_cluster::End;

/// The number of leading [`TESTS`] that all later ones depend on.
pub(crate) const PRECONDITIONS: usize = 2;

const AT_ONE: Check = Check { delays: Delays::Long, requires_writes: true, ..PRECONDITION };

/// The tests in the order in which they are reported. The leader's read is a separate step of its test, because no other
/// test depends on it.
pub(crate) const TESTS: &[Check] = &[
    Check {
        test: Some(IntegrationTest::Healthy),
        title: "the cluster becomes healthy",
        parts: &[Part::Rule(|cluster| Box::pin(healthy(cluster)))],
        ..AT_ONE
    },
    Check { test: Some(IntegrationTest::AcceptsWrite), title: "the leader accepts a write", ..AT_ONE },
    Check {
        test: Some(IntegrationTest::AcceptsWrite),
        title: "the leader returns a write",
        parts: &[Part::Rule(|cluster| Box::pin(client::round_trip(cluster, cluster.new_write())))],
        ..AT_ONE
    },
    Check {
        test: Some(IntegrationTest::FollowersApply),
        title: "the followers apply a write",
        reads_followers: true,
        reports_loss: true,
        parts: &[Part::Rule(|cluster| Box::pin(followers_apply(cluster)))],
        ..AT_ONE
    },
    Check {
        test: Some(IntegrationTest::ImpossibleQuorum),
        title: "an impossible quorum fails",
        at: CheckedQuorum::TooMany,
        delays: Delays::Short,
        parts: &[Part::Rule(|cluster| Box::pin(refusals::impossible_quorum(cluster)))],
        ..AT_ONE
    },
    Check {
        test: Some(IntegrationTest::OwnCopies),
        title: "each node has its own store",
        parts: &[Part::SeparateStores],
        ..AT_ONE
    },
    Check {
        test: Some(IntegrationTest::FollowersMatch),
        title: "the followers match the leader",
        reads_followers: true,
        reports_loss: true,
        parts: &[Part::Rule(|cluster| Box::pin(followers_match(cluster)))],
        ..AT_ONE
    },
    Check {
        test: Some(IntegrationTest::NotLate),
        title: "a paused follower does not delay a write",
        at: CheckedQuorum::AllButOne,
        delays: Delays::Short,
        parts: &[Part::Rule(|cluster| Box::pin(quorum::not_late(cluster, End::First)))],
        ..AT_ONE
    },
];

/// A failure is not confirmed on new nodes, because the result only explains divergence that the runs have measured.
pub(crate) const ONE_KEY: Check = Check {
    name: CheckName::OneKey,
    title: "concurrent writes to one key converge",
    is_required: false,
    reads_followers: true,
    parts: &[Part::Rule(|cluster| Box::pin(converges(cluster)))],
    ..AT_ONE
};
