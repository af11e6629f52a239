//! Progress messages that keep a log from falling silent, which CI systems and their users take for a hang.

use std::io::{self, IsTerminal as _};
use std::time::{Duration, Instant};

use tokio::time::sleep;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::output::{last_printed, note};

const MAX_SILENCE: Duration = Duration::from_secs(15);

/// Without a terminal, prints a line after each silence until the guard is dropped.
pub(super) fn start() -> DropGuard {
    let stop = CancellationToken::new();
    if !io::stderr().is_terminal() {
        tokio::spawn(stop.clone().run_until_cancelled_owned(beat()));
    }
    stop.drop_guard()
}

async fn beat() {
    let start = Instant::now();
    loop {
        let silence = last_printed().unwrap_or(start).elapsed();
        match MAX_SILENCE.checked_sub(silence) {
            Some(remaining) => sleep(remaining).await,
            None => note!("still working after {} s", start.elapsed().as_secs()),
        }
    }
}
