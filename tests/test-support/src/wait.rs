//! Waits for an event instead of sleeping for a fixed time.

use std::thread;
use std::time::{Duration, Instant};

/// Turns a hang into a failure. It is far longer than any awaited event takes on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Polls until `condition` is true. `event` describes the condition in the timeout message.
#[track_caller]
pub fn wait_until(event: &str, mut condition: impl FnMut() -> bool) {
    let started = Instant::now();
    while !condition() {
        assert!(started.elapsed() < TIMEOUT, "timed out waiting for: {event}");
        thread::sleep(Duration::from_millis(10));
    }
}
