//! The progress bar of a run, and the result line printed after it.

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use indicatif::ProgressBar;
use labctl_core::data::{RunData, Unreadable, WriteOutcome, WriteRow};
use labctl_core::model::{NodeId, Quorum, TimeSpan, ignore_poison};
use labctl_core::suggestion::Suggestion;
use labctl_metrics::{NothingWritten, Summary, is_gone};
use labctl_run::execute::RunObserver;
use labctl_run::load::{FollowerWait, Progress};
use labctl_run::waits::Wait;

use crate::terminal::output::{bar_style, bars, note};

const REDRAW: Duration = Duration::from_millis(100);

/// The last bucket of the latency histogram, which also counts all longer latencies.
const MAX_LATENCY_MS: usize = 10_000;

/// A progress bar that shows the completed writes and their median latency.
///
/// A separate thread draws the bar every [`REDRAW`]. The workload only updates counters, and does so even when the bar
/// is hidden, so the display does not affect the measurement.
pub(super) struct Bar {
    state: Arc<State>,
    /// The drawing thread, and the sender whose drop stops it.
    running: Option<(Sender<()>, JoinHandle<()>)>,
    /// The command that inspects the nodes of this run.
    probe: Suggestion,
}

/// State shared between the workload and the drawing thread.
struct State {
    done: AtomicU64,
    /// A histogram of successful writes, with one bucket per millisecond.
    by_latency_ms: Vec<AtomicU32>,
    /// The number of replication messages in flight after the last write, plus 1. It is 0 until then.
    settling: AtomicU64,
    /// The label of the current stage.
    stage: Mutex<String>,
}

impl State {
    fn new() -> Self {
        Self {
            done: AtomicU64::new(0),
            by_latency_ms: (0..=MAX_LATENCY_MS).map(|_| AtomicU32::new(0)).collect(),
            settling: AtomicU64::new(0),
            stage: Mutex::default(),
        }
    }

    /// The upper median of the successful writes, in whole milliseconds.
    fn median_ms(&self) -> Option<usize> {
        let counts: Vec<u64> = self.by_latency_ms.iter().map(|count| count.load(Ordering::Relaxed).into()).collect();
        let mut left = counts.iter().sum::<u64>() / 2;
        for (ms, &count) in counts.iter().enumerate() {
            if left < count {
                return Some(ms);
            }
            left -= count;
        }
        None
    }

    fn message(&self) -> String {
        let stage = ignore_poison(self.stage.lock()).clone();
        match (self.settling.load(Ordering::Relaxed).checked_sub(1), self.median_ms()) {
            _ if stage != WRITES => stage,
            (Some(in_flight), _) => format!("writes; draining, {in_flight} still in flight"),
            (None, Some(median_ms)) => format!("writes, median {median_ms} ms"),
            (None, None) => stage,
        }
    }
}

/// The label of the stage in which writes are sent.
const WRITES: &str = "writes";

impl Bar {
    /// Creates the bar for one quorum. It appears when the run enters its first stage, unless the bars are hidden.
    pub(super) fn new(quorum: Quorum, writes: u64, probe: Suggestion) -> Self {
        let bar = ProgressBar::hidden();
        bar.set_length(writes);
        bar.set_style(bar_style("{prefix} {bar:24.cyan/dim} {pos}/{len} {msg}"));
        bar.set_prefix(format!("W={quorum}"));
        let state = Arc::new(State::new());
        let (running, ended) = channel();
        let watched = Arc::clone(&state);
        let wait = Wait::new(format!("W = {quorum}"));
        let thread =
            thread::Builder::new().name("progress".to_owned()).spawn(move || display(&bar, &wait, &watched, &ended));
        // If the thread cannot start, the run continues without a bar.
        Self { state, running: thread.ok().map(|thread| (running, thread)), probe }
    }

    /// Counts a write that has ended.
    fn count(&self, outcome: WriteOutcome, latency_us: TimeSpan) {
        self.state.done.fetch_add(1, Ordering::Relaxed);
        if outcome == WriteOutcome::Ok {
            let ms = usize::try_from(latency_us.get() / 1_000).unwrap_or(MAX_LATENCY_MS).min(MAX_LATENCY_MS);
            if let Some(count) = self.state.by_latency_ms.get(ms) {
                count.fetch_add(1, Ordering::Relaxed);
            }
        }
    }
}

impl Drop for Bar {
    fn drop(&mut self) {
        if let Some((running, thread)) = self.running.take() {
            drop(running);
            // A panic in the drawing thread must not discard the run.
            let _ = thread.join();
        }
    }
}

impl RunObserver for Bar {
    fn stage(&self, label: &'static str) {
        *ignore_poison(self.state.stage.lock()) = label.to_owned();
    }

    fn remote_write_done(&self, outcome: WriteOutcome, latency_us: TimeSpan) {
        self.count(outcome, latency_us);
    }
}

impl Progress for Bar {
    fn load_begins(&self) {
        self.stage(WRITES);
    }

    fn write_done(&self, row: &WriteRow) {
        self.count(row.outcome, row.latency_us);
    }

    fn followers_show_nothing(&self) {
        note!("`{}` shows the followers' responses", self.probe);
    }

    fn settling(&self, in_flight: u64) {
        self.state.settling.store(in_flight.saturating_add(1), Ordering::Relaxed);
    }

    fn awaits_followers(&self, wait: &FollowerWait) {
        *ignore_poison(self.state.stage.lock()) = wait.to_string();
    }
}

/// Redraws the bar until the sender of `ended` is dropped. If the bars are hidden, the heartbeat shows the stage instead.
fn display(bar: &ProgressBar, wait: &Wait, state: &State, ended: &Receiver<()>) {
    let mut is_shown = false;
    while ended.recv_timeout(REDRAW) == Err(RecvTimeoutError::Timeout) {
        if !is_shown && !ignore_poison(state.stage.lock()).is_empty() {
            bars().add(bar.clone());
            is_shown = true;
        }
        draw(bar, state);
        if is_shown && bars().is_hidden() {
            let is_loading = *ignore_poison(state.stage.lock()) == WRITES;
            let count = if is_loading { format!("{} ", bar.position()) } else { String::new() };
            wait.describe(&(count + &bar.message()));
        }
    }
    bar.finish_and_clear();
}

fn draw(bar: &ProgressBar, state: &State) {
    bar.set_message(state.message());
    bar.set_position(state.done.load(Ordering::Relaxed));
    bar.tick();
}

/// One quorum's result in one line. `values` is the number of follower values compared with the leader.
pub(super) fn result_line(summary: &Summary, values: u64, run: &RunData) -> String {
    if let Some(NothingWritten { writes, reason }) = NothingWritten::of(run) {
        return format!("W={}  none of {writes} writes succeeded; first error: {reason}", summary.quorum);
    }
    let mut line = format!("W={}  {} ok", summary.quorum, summary.n);
    for (count, word) in [(summary.failed, "failed"), (summary.unknown, "with an unknown outcome")] {
        if count > 0 {
            line += &format!(", {count} {word}");
        }
    }
    if let (Some(mean), Some(median)) = (summary.mean_ms, summary.median_ms) {
        line += &format!("  mean {mean:.1} ms");
        if let Some(predicted) = summary.predicted_mean_ms {
            line += &format!(" (predicted {predicted:.1})");
        }
        line += &format!("  median {median:.1} ms");
    }
    line += &match summary.diverged {
        Some(_) if has_shown_nothing(run) => "  no follower returned any key: values not compared".to_owned(),
        Some(diverged) => format!("  {diverged} of {values} values divergent"),
        None => format!("  {}", not_compared(run)),
    };
    format!("{line}  {:.1} s", summary.wall_s)
}

/// Whether some follower's contents are unknown because it responded to every read as if the endpoint did not exist.
fn has_shown_nothing(run: &RunData) -> bool {
    let unreadable = run.manifest.unreadable.iter();
    unreadable.filter(|(node, _)| !run.settled.contains_key(node)).any(|(_, why)| *why == Unreadable::NothingShown)
}

/// The reason why the number of divergent values is unknown.
fn not_compared(run: &RunData) -> &'static str {
    if is_gone(run, NodeId::Leader) {
        "leader down: values not compared"
    } else if run.settled.contains_key(&NodeId::Leader) {
        "replication did not finish"
    } else {
        "leader not read: values not compared"
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_core::model::{Micros, TimeSpan, WriteId};

    fn bar() -> Bar {
        Bar::new(1.try_into().unwrap(), 100, Suggestion::new("probe"))
    }

    fn write(latency_ms: u64, outcome: WriteOutcome) -> WriteRow {
        let (key, value) = ("k0".into(), "v0".to_owned());
        let latency_us = TimeSpan::new(latency_ms * 1_000 + 999);
        let (http_status, version, acks, error, sent_us) = (None, None, None, None, None);
        let (write, start_us) = (WriteId::new(0), Micros::ZERO);
        WriteRow { write, key, value, start_us, latency_us, outcome, http_status, version, acks, error, sent_us }
    }

    #[test]
    fn shows_writes_done_and_the_median_of_those_acknowledged() {
        let bar = bar();
        bar.load_begins();
        assert_eq!(bar.state.message(), "writes");
        for ms in [40, 10, 30, 20] {
            bar.write_done(&write(ms, WriteOutcome::Ok));
        }
        bar.write_done(&write(5_000, WriteOutcome::Unknown));
        let shown = ProgressBar::hidden();
        draw(&shown, &bar.state);
        assert_eq!((shown.position(), shown.message().as_str()), (5, "writes, median 30 ms"));
        bar.write_done(&write(1_000_000, WriteOutcome::Ok));
        bar.write_done(&write(1_000_000, WriteOutcome::Ok));
        assert_eq!(bar.state.median_ms(), Some(40));
    }

    #[test]
    fn shows_the_current_stage() {
        let bar = bar();
        bar.stage("starting");
        assert_eq!(bar.state.message(), "starting");
        bar.load_begins();
        bar.write_done(&write(1, WriteOutcome::Ok));
        bar.settling(3);
        assert_eq!(bar.state.message(), "writes; draining, 3 still in flight");
        bar.stage("stopping the nodes");
        assert_eq!(bar.state.message(), "stopping the nodes");
    }
}
