//! Finds and explains acknowledged writes that fewer than W followers hold.

use labctl_core::model::NodeId;
use labctl_run::systems::{LOSS_BOUND, PlannedWrite};
use labctl_text::list;

use super::gaps::ListsAtMiss;
use super::overwrites::{NEWER_VALUE_LOST, may_be_reordering};
use crate::finding::{Checked, Finding};
use crate::test_cluster::TestCluster;

const RULE: &str = "W followers must have stored a write before the leader reports success";
pub(super) const WRITERS: usize = 10;
/// The writes of a writer that runs alone.
pub(super) const LONE_WRITES: usize = 4;

/// An acknowledged write that fewer than W followers held.
pub(super) struct Miss {
    write: PlannedWrite,
    missing: String,
    is_overwrite: bool,
    /// Whether W followers did not hold the write later either.
    pub(super) is_lost: bool,
    /// Whether the followers of a log may have stored the write behind a gap.
    pub(super) may_be_hidden: bool,
}

/// Judges the misses of concurrent writers.
pub(super) async fn judge(cluster: &TestCluster<'_>, misses: Vec<Miss>) -> Checked {
    let (overwrites, new_keys): (Vec<Miss>, Vec<Miss>) = misses.into_iter().partition(|miss| miss.is_overwrite);
    if let Some(miss) = new_keys.iter().max_by_key(|miss| (miss.is_lost, !miss.may_be_hidden)) {
        return Err(diagnose(cluster, miss).await);
    }
    // A few late overwrites may be reordered ones, too.
    let worst = overwrites.iter().max_by_key(|miss| miss.is_lost);
    let Some(miss) = worst.filter(|miss| miss.is_lost || overwrites.len() >= WRITERS) else { return Ok(()) };
    let cause = if miss.is_lost {
        NEWER_VALUE_LOST
    } else {
        "new keys are stored in time, so the leader may count the acknowledgements of an earlier write to the key, or \
         not wait for an update"
    };
    let sent = format!("{}, after an earlier write to that key had succeeded", cluster.describe(&miss.write));
    Err(Finding::suspected(sent, miss.got(), RULE).hint(cause))
}

/// A failed read is no evidence, and other checks report it.
pub(super) async fn find_miss(cluster: &TestCluster<'_>, write: PlannedWrite, is_overwrite: bool) -> Option<Miss> {
    let followers = cluster.followers();
    let spare = cluster.spare_followers();
    let missing = cluster.missing_from(&followers, &write).await.ok()?;
    let is_overwrite = is_overwrite && !cluster.is_append_log();
    if missing.len() <= spare || is_overwrite && may_be_reordering(cluster, &missing) {
        return None;
    }
    let lists = ListsAtMiss::dump(cluster, &missing, &write).await;
    Some(classify(cluster, write, &missing, is_overwrite, lists).await)
}

/// Like [`find_miss`], for a message of a log that no earlier message should hide.
pub(super) async fn find_brief_miss(cluster: &TestCluster<'_>, write: PlannedWrite) -> Option<Miss> {
    let lists = ListsAtMiss::dump_all(cluster, &write).await;
    let missing = lists.followers();
    if missing.len() <= cluster.spare_followers() {
        return None;
    }
    Some(classify(cluster, write, &missing, false, Some(lists)).await)
}

/// Waits for a write that the `missing` followers lacked.
async fn classify(
    cluster: &TestCluster<'_>,
    write: PlannedWrite,
    missing: &[NodeId],
    is_overwrite: bool,
    lists: Option<ListsAtMiss>,
) -> Miss {
    let mut deadline = cluster.arrival_deadline();
    if lists.as_ref().is_some_and(ListsAtMiss::has_messages) {
        // The leader may take long to fill a gap.
        deadline = deadline.max(cluster.now() + LOSS_BOUND);
    }
    let never_stored = cluster.await_arrival(missing, &write, deadline).await;
    let is_lost = never_stored.is_ok_and(|followers| followers.len() > cluster.spare_followers());
    let may_be_hidden = match lists {
        Some(lists) if !is_lost => lists.allow_gap(cluster, &write).await,
        _ => false,
    };
    Miss { write, missing: list(missing), is_overwrite, is_lost, may_be_hidden }
}

impl Miss {
    /// If no message should have been in transit, a gap is unlikely, but only another attempt can rule it out.
    fn finding(&self, sent: String) -> Finding {
        if self.may_be_hidden {
            Finding::suspected(sent, self.got(), RULE)
        } else {
            Finding::proven(sent, self.got(), RULE)
        }
    }

    fn got(&self) -> String {
        let when = if self.is_lost { "not stored" } else { "not yet stored" };
        format!("success, but the value was {when} on {}", self.missing)
    }
}

pub(super) fn alone(cluster: &TestCluster<'_>, miss: &Miss) -> Finding {
    miss.finding(cluster.describe(&miss.write)).hint(if miss.is_lost {
        "a follower acknowledges the write without storing it, or the leader counts an error response, a request that \
         it did not send, or one follower twice"
    } else {
        "a follower acknowledges the write before storing it, or the leader counts acknowledgements that belong to an \
         earlier write, or responds too early"
    })
}

/// Finds out whether the fault also shows without concurrent writes.
async fn diagnose(cluster: &TestCluster<'_>, miss: &Miss) -> Finding {
    for _ in 0..LONE_WRITES {
        cluster.clock.sleep(cluster.longest_delay()).await;
        let Ok(write) = cluster.write_new_key().await else { break };
        if let Some(miss) = find_miss(cluster, write, false).await.filter(|miss| !miss.may_be_hidden) {
            return alone(cluster, &miss);
        }
    }
    let sent = format!("{}, as one of {WRITERS} concurrent writes", cluster.describe(&miss.write));
    miss.finding(sent).hint(if miss.is_lost {
        super::replication::overlap_cause(cluster)
    } else {
        "a write that is sent alone is stored in time, so the leader probably counts the acknowledgements of other \
         writes, in a counter or a queue that all writes share; or the followers acknowledge before they store"
    })
}
