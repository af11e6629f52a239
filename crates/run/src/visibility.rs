//! Answers one question for starts, probes, discovery, checks and runs: does this node show the value?
//!
//! [`shows`] asks a node once, and [`until_shown`] repeats a question until its time is up. A failed read is no evidence
//! that a value is absent. A node may be restarting, or a follower of a log may respond with an error for as long as it has
//! a gap. A wait therefore treats a failed read as "not yet", and only the last answer can count against a node.
//!
//! The callers differ in how long they wait and in what they conclude, so both are left to them.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use labctl_core::model::NodeId;
use labctl_systems::{Clock, PlannedWrite, Session, SessionError};

const LONGEST_POLL: Duration = Duration::from_millis(500);
/// The interval between polls grows to this fraction of the time waited, to spare the nodes.
const BACKOFF_DIVISOR: u32 = 20;

/// One node's answer.
#[derive(Debug, Clone)]
pub enum Shown {
    Yes,
    No,
    Failed(SessionError),
    /// The system has neither a read nor a dump for this node, so waiting cannot help.
    NoRequest,
}

impl Shown {
    pub const fn is_yes(&self) -> bool {
        matches!(self, Self::Yes)
    }

    /// Whether a later answer may be yes.
    pub const fn is_pending(&self) -> bool {
        matches!(self, Self::No | Self::Failed(_))
    }
}

impl From<bool> for Shown {
    fn from(is_shown: bool) -> Self {
        if is_shown { Self::Yes } else { Self::No }
    }
}

/// The value that a node should show.
#[derive(Debug, Clone, Copy)]
pub struct Sought<'a> {
    pub(crate) write: &'a PlannedWrite,
    /// Any value that contains this text will do.
    marker: Option<&'a str>,
}

impl<'a> Sought<'a> {
    pub const fn value_of(write: &'a PlannedWrite) -> Self {
        Self { write, marker: None }
    }

    /// Any of a series of writes to one key, whose values all contain `marker`.
    pub(crate) const fn series_of(write: &'a PlannedWrite, marker: &'a str) -> Self {
        Self { write, marker: Some(marker) }
    }

    /// The text that a response must contain.
    pub(crate) fn text(self) -> &'a str {
        self.marker.unwrap_or(&self.write.value)
    }

    fn matches(self, value: &str) -> bool {
        self.marker.map_or(value == self.write.value, |marker| value.contains(marker))
    }
}

#[derive(Clone, Copy)]
enum Request {
    Read,
    Dump,
}

/// Asks `node` with its read and its dump. The second request is sent only if the first one fails.
pub async fn shows(session: &dyn Session, node: NodeId, sought: Sought<'_>) -> Shown {
    // A series is unmeasured, and an adapter need not support reads unless the experiment makes some.
    let requests =
        if sought.marker.is_some() { [Request::Dump, Request::Read] } else { [Request::Read, Request::Dump] };
    let mut answer = Shown::NoRequest;
    for request in requests {
        let response = match request {
            Request::Read if session.can_read() => {
                let found = session.read(node, &sought.write.key).await;
                found.map(|found| found.is_some_and(|found| sought.matches(&found.value)))
            }
            Request::Dump if session.can_dump(node) => {
                session.dump(node).await.map(|dump| dump.store.values().any(|value| sought.matches(value)))
            }
            Request::Read | Request::Dump => continue,
        };
        match response {
            Ok(is_shown) => return is_shown.into(),
            Err(error) => answer = Shown::Failed(error),
        }
    }
    answer
}

/// The nodes that must show the value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Goal {
    Any,
    All,
}

/// When a wait ends, and how often it polls.
#[derive(Debug, Clone, Copy)]
pub struct Patience {
    pub goal: Goal,
    pub limit: Duration,
    /// The interval between the first polls.
    pub poll: Duration,
}

/// Repeats `ask` for the nodes that have not said yes, and returns each node's last answer. Unless the goal is reached, the
/// last questions are asked after the limit, so a stall of labctl cannot count against a node.
pub async fn until_shown<F: Future<Output = Shown>>(
    clock: &Clock,
    nodes: impl IntoIterator<Item = NodeId>,
    Patience { goal, limit, poll }: Patience,
    ask: impl Fn(NodeId) -> F,
) -> BTreeMap<NodeId, Shown> {
    let start_us = clock.now_us();
    let mut pending = Vec::from_iter(nodes);
    let mut answers = BTreeMap::new();
    loop {
        let waited = Duration::from_micros(clock.now_us() - start_us);
        let latest = join_all(pending.iter().map(|node| ask(*node))).await;
        answers.extend(pending.iter().copied().zip(latest));
        pending.retain(|node| answers[node].is_pending());
        if pending.is_empty() || waited >= limit || goal == Goal::Any && answers.values().any(Shown::is_yes) {
            return answers;
        }
        clock.sleep(poll_interval(waited, poll)).await;
    }
}

/// The interval between the polls of a wait that began with `first`.
pub fn poll_interval(waited: Duration, first: Duration) -> Duration {
    (waited / BACKOFF_DIVISOR).min(LONGEST_POLL).max(first)
}

#[cfg(test)]
mod tests {
    use super::*;

    const F1: NodeId = NodeId::Follower(0);
    const F2: NodeId = NodeId::Follower(1);

    /// f1 shows the value after 1 s. f2 gives `early` answers, and shows the value after `late_s`.
    async fn wait(goal: Goal, early: Shown, late_s: u64) -> (Shown, u64) {
        let clock = Clock::at_zero();
        let patience = Patience { goal, limit: Duration::from_secs(10), poll: Duration::from_millis(50) };
        let mut answers =
            until_shown(&clock, [F1, F2], patience, async |node| match (node, clock.now_us() / 1_000_000) {
                (F1, now_s) => (now_s >= 1).into(),
                (_, now_s) if now_s >= late_s => Shown::Yes,
                _ => early.clone(),
            })
            .await;
        assert!(answers[&F1].is_yes());
        (answers.remove(&F2).unwrap(), clock.now_us() / 1_000_000)
    }

    #[tokio::test(start_paused = true)]
    async fn a_failed_read_counts_only_at_the_end_of_a_wait() {
        let failed = || Shown::Failed(SessionError::new(F2, "dump", "status 503"));
        std::assert_matches!(wait(Goal::All, failed(), 4).await, (Shown::Yes, 4));
        std::assert_matches!(wait(Goal::All, failed(), 11).await, (Shown::Failed(_), 10));
        std::assert_matches!(wait(Goal::All, Shown::No, 11).await, (Shown::No, 10));
    }

    #[tokio::test(start_paused = true)]
    async fn a_wait_ends_when_no_further_answer_can_matter() {
        std::assert_matches!(wait(Goal::Any, Shown::No, 4).await, (Shown::No, 1));
        std::assert_matches!(wait(Goal::All, Shown::NoRequest, 4).await, (Shown::NoRequest, 1));
    }
}
