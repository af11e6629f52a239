//! Writes that must not succeed, because no quorum is possible.
//!
//! A leader may wait for longer than labctl's usual timeout, and then report a success whatever its count. So silence counts
//! as a refusal only after [`SILENCE_BOUND`], which each check awaits for some of its writes.

use std::time::Duration;

use labctl_core::model::WriteOutcome;
use labctl_run::systems::{PlannedWrite, ProbeStep};

use crate::finding::{Checked, Finding};
use crate::test_cluster::TestCluster;

/// Exceeds the common timeout of 30 s.
pub(super) const SILENCE_BOUND: Duration = Duration::from_secs(35);
pub(super) const QUICK_RESPONSE: Duration = Duration::from_secs(1);
/// A faulty leader can reject its first write without a quorum, but accept later ones.
const REJECTED_WRITES: usize = 3;
/// No further one of these writes starts after this time, so that a leader's long timeout is awaited only once.
const REJECTION_PERIOD: Duration = Duration::from_secs(3);
/// Words with which a response of status 200 commonly reports a missed quorum.
const FAILURE_WORDS: [&str; 7] = ["fail", "error", "false", "partial", "insufficient", "not ", "not_"];
pub(crate) const IMPOSSIBLE_RULE: &str = "a write must fail if W exceeds the number of followers";
const IMPOSSIBLE_CAUSE: &str =
    "the leader lowers W to the number of followers, counts itself, ignores W, or does not check the count";

/// The leader's reaction to a write that should fail.
pub(super) enum Reaction {
    Success(Success),
    Rejection,
    NoResponse,
}

pub(super) struct Success {
    pub(super) write: PlannedWrite,
    /// A description that quotes the response.
    pub(super) response: String,
    /// Whether the response came after the request timeout.
    is_late: bool,
}

impl Reaction {
    pub(super) fn success(self) -> Option<Success> {
        if let Self::Success(success) = self { Some(success) } else { None }
    }
}

impl Success {
    /// The hint, which is `usual` unless the response suggests another cause.
    pub(super) fn cause<'a>(&self, usual: &'a str) -> &'a str {
        let response = self.response.to_lowercase();
        if FAILURE_WORDS.iter().any(|word| response.contains(word)) {
            "the response has a successful status, but its body may report the failure; return an error status such as 503, \
             or set write.ok in the mapping"
        } else if self.is_late {
            "the leader counts a timeout as an acknowledgement, or does not check the count when its wait times out"
        } else {
            usual
        }
    }
}

/// Sends a write that should fail, and waits for its response for at least `patience`.
pub(super) async fn try_write(cluster: &TestCluster<'_>, patience: Duration) -> Reaction {
    reaction_to(cluster, cluster.new_write(), patience).await
}

async fn reaction_to(cluster: &TestCluster<'_>, write: PlannedWrite, patience: Duration) -> Reaction {
    let start = cluster.now();
    let mut response = match cluster.session.explain(ProbeStep::PatientWrite(&write, patience)).await {
        None => match cluster.session.write(&write).await.outcome {
            WriteOutcome::Ok => "success".to_owned(),
            WriteOutcome::Failed => return Reaction::Rejection,
            _ => return Reaction::NoResponse,
        },
        Some(explained) if explained.status.is_none() && explained.answer.is_empty() => return Reaction::NoResponse,
        // An adapter's rejection is a valid response too, so the result must name the outcome `ok`.
        Some(explained) if !explained.result.as_ref().is_ok_and(|outcome| outcome.starts_with("ok")) => {
            return Reaction::Rejection;
        }
        Some(explained) => {
            let status = explained.status.map(|status| format!("status {status}"));
            let parts: Vec<String> =
                status.into_iter().chain([explained.answer]).filter(|part| !part.is_empty()).collect();
            format!("success ({})", parts.join(": "))
        }
    };
    let latency = cluster.now() - start;
    let is_late = latency >= cluster.experiment.network.global_request_timeout_s.duration();
    if is_late {
        response += &format!(" after {} s", latency.as_secs());
    }
    Reaction::Success(Success { write, response, is_late })
}

/// Sends `first` and a few further writes in turn, none of which may succeed. `cause` is the hint if `first` does.
pub(super) async fn rejects_writes(
    cluster: &TestCluster<'_>,
    first: &PlannedWrite,
    patience: Duration,
    rule: &str,
    cause: &str,
) -> Checked {
    let deadline = cluster.now() + REJECTION_PERIOD;
    for number in 1..=REJECTED_WRITES {
        let write = if number == 1 { first.clone() } else { cluster.new_write() };
        match reaction_to(cluster, write, patience).await {
            Reaction::Success(Success { write, response, .. }) if number > 1 => {
                let sent = format!("{}, as write {number} of a series", cluster.describe(&write));
                return Err(Finding::proven(sent, response, rule).hint(
                    "the first write fails, as it should, so the leader may lower W after a failed request, or count the \
                     acknowledgements of earlier writes",
                ));
            }
            reaction => require_refusal(cluster, reaction, rule, cause).await?,
        }
        if cluster.now() >= deadline {
            break;
        }
    }
    Ok(())
}

/// A leader that exits has refused nothing.
async fn require_refusal(cluster: &TestCluster<'_>, reaction: Reaction, rule: &str, cause: &str) -> Checked {
    match reaction {
        Reaction::Success(success) => {
            Err(Finding::proven(cluster.describe(&success.write), &success.response, rule).hint(success.cause(cause)))
        }
        Reaction::NoResponse => keeps_running(cluster).await,
        Reaction::Rejection => Ok(()),
    }
}

/// Call this after a write without a quorum, if the leader no longer responds.
pub(super) async fn keeps_running(cluster: &TestCluster<'_>) -> Checked {
    if !cluster.power.has_leader_exited(true).await {
        return Ok(());
    }
    let sent = format!("a write at W = {}", cluster.quorum);
    let rule = "the leader must reject a write that has no quorum, and keep running";
    Err(Finding::suspected(sent, "no response, because the leader exited", rule)
        .hint("the leader does not catch the error that a missed quorum raises"))
}

/// A leader may listen for a moment before it checks W and exits.
async fn has_refused_to_start(cluster: &TestCluster<'_>) -> bool {
    cluster.power.has_leader_exited(false).await
}

fn with_followers(cluster: &TestCluster<'_>) -> String {
    format!("with {} followers", cluster.experiment.followers)
}

pub(crate) async fn impossible_quorum(cluster: &TestCluster<'_>) -> Checked {
    if has_refused_to_start(cluster).await {
        return Ok(());
    }
    let rejected =
        rejects_writes(cluster, &cluster.new_write(), SILENCE_BOUND, IMPOSSIBLE_RULE, IMPOSSIBLE_CAUSE).await;
    rejected.map_err(|finding| finding.in_state(&with_followers(cluster)))
}

pub(crate) async fn quick_refusal(cluster: &TestCluster<'_>) -> Checked {
    if has_refused_to_start(cluster).await {
        return Ok(());
    }
    // Load may have delayed the first response.
    for _ in 0..2 {
        if let Ok(reaction) = cluster.clock.timeout(QUICK_RESPONSE, try_write(cluster, Duration::ZERO)).await {
            let rejected = require_refusal(cluster, reaction, IMPOSSIBLE_RULE, IMPOSSIBLE_CAUSE).await;
            return rejected.map_err(|finding| finding.in_state(&with_followers(cluster)));
        }
    }
    Err(Finding::suspected(
        format!("a write at W = {}, {}", cluster.quorum, with_followers(cluster)),
        format!("no response in {} s", QUICK_RESPONSE.as_secs()),
        "the leader knows its number of followers, so it should reject the write immediately",
    ))
}
