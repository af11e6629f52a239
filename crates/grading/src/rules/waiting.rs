//! Distinguishes a leader that is waiting for a paused follower from one that is merely slow.
//!
//! A leader that waits usually gives up after a timeout and then continues normally, so the response alone does not reveal
//! the wait. Each trial is therefore preceded by a control write with all followers running, whose latency sets the time
//! allowed. A slow leader or a busy machine raises that allowance.

use std::time::Duration;

use crate::finding::{Checked, Finding};
use crate::test_cluster::{SCHEDULING_MARGIN, TestCluster};

/// A leader that waits does so in every trial, so one timely response is enough to pass.
pub(super) const TRIALS: usize = 3;

/// Repeats `trial`, which receives the time allowed, until it passes. Returns the last failure if it never does.
pub(super) async fn without_waiting<F>(
    cluster: &TestCluster<'_>,
    trials: usize,
    trial: impl Fn(Duration) -> F,
) -> Checked
where
    F: Future<Output = Checked>,
{
    let (mut slowest_control, mut result) = (Duration::ZERO, Ok(()));
    for _ in 0..trials {
        let (control, latency) = cluster.control_write().await?;
        slowest_control = slowest_control.max(latency);
        // Requests of the control write that reached a paused follower would occupy the workers of a small pool.
        let settled = cluster.now() + cluster.longest_delay() + SCHEDULING_MARGIN;
        let _ = cluster.await_arrival(&cluster.followers(), &control, settled).await;
        result = trial(slowest_control * 5 / 4 + cluster.longest_delay() + SCHEDULING_MARGIN).await;
        if !matches!(result, Err(Finding::Suspected(_))) {
            break;
        }
    }
    result
}
