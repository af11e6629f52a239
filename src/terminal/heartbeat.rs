//! Shows that labctl is still working, and what it waits for, because users and CI systems take a silence for a hang.
//! It is silent unless a [`waits::Wait`] is listed, so every long step needs one.

use std::io::{self, IsTerminal as _};
use std::time::{Duration, Instant};

use indicatif::ProgressBar;
use labctl_run::waits;
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::terminal::output::{bar_style, bars, last_printed, note};

/// The first line comes early, to show that labctl has not hung. The later ones must not bury the results.
const FIRST_SILENCE: Duration = Duration::from_secs(15);
const LATER_SILENCE: Duration = Duration::from_secs(60);
const TICK: Duration = Duration::from_secs(1);

/// The heartbeat ends when this is dropped.
pub(crate) struct Heartbeat {
    task: JoinHandle<()>,
    counter: ProgressBar,
}

/// Counts the seconds below the other output. If the bars are hidden, prints a line after each silence instead.
pub(crate) fn start() -> Heartbeat {
    let counter = bars().add(ProgressBar::no_length().with_style(bar_style("{msg}")));
    let task =
        if bars().is_hidden() { tokio::spawn(break_silences()) } else { tokio::spawn(count_seconds(counter.clone())) };
    Heartbeat { task, counter }
}

/// For a command that has its own bar: prints progress lines on a terminal that does not show the bar.
pub(crate) fn start_if_bar_is_hidden() -> Option<Heartbeat> {
    if io::stderr().is_terminal() && bars().is_hidden() { Some(start()) } else { None }
}

impl Drop for Heartbeat {
    fn drop(&mut self) {
        self.task.abort();
        self.counter.finish_and_clear();
    }
}

async fn count_seconds(counter: ProgressBar) {
    let start = Instant::now();
    loop {
        sleep(TICK).await;
        counter.set_message(status(start, "\n  ").map_or_default(|status| format!("labctl: {status}")));
    }
}

async fn break_silences() {
    let start = Instant::now();
    let mut allowed = FIRST_SILENCE;
    loop {
        let silence = last_printed().unwrap_or(start).elapsed();
        if let Some(remaining) = allowed.checked_sub(silence) {
            sleep(remaining).await;
        } else if let Some(status) = status(start, "; ") {
            note!("{status}");
            allowed = LATER_SILENCE;
        } else {
            sleep(TICK).await;
        }
    }
}

fn status(start: Instant, separator: &str) -> Option<String> {
    let waits = waits::current();
    if waits.is_empty() {
        return None;
    }
    Some(format!("still working after {} s{separator}{}", start.elapsed().as_secs(), waits.join(separator)))
}
