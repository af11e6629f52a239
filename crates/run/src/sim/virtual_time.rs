//! Runs futures in virtual time, with cancellation and log capture.

use std::io::{self, Write};
use std::sync::{Arc, Mutex};

use labctl_network::clock::Clock;
use tokio_util::sync::CancellationToken;
use tracing::subscriber::with_default;

use super::error::SimError;
use crate::load::RecordError;
use labctl_core::model::ignore_poison;

/// Runs a future to completion on this thread; see [`Clock::simulate`].
pub(super) fn in_virtual_time<F: Future>(work: impl FnOnce(Clock) -> F) -> Result<F::Output, SimError> {
    Clock::simulate(work).map_err(SimError::Runtime)
}

/// Awaits `work`, or returns `Interrupted` on cancellation.
pub(super) async fn unless_cancelled<T>(
    work: impl Future<Output = Result<T, RecordError>>,
    cancel: &CancellationToken,
) -> Result<T, SimError> {
    tokio::select! {
        biased;
        () = cancel.cancelled() => Err(SimError::Interrupted),
        done = work => Ok(done?),
    }
}

/// Runs `work` and captures its log output, without timestamps or colours.
pub(super) fn captured<T>(work: impl FnOnce() -> T) -> (T, Vec<u8>) {
    let printed = LogBuffer::default();
    let writer = printed.clone();
    let subscriber = tracing_subscriber::fmt()
        .with_writer(move || writer.clone())
        .without_time()
        .with_target(false)
        .with_ansi(false)
        .finish();
    let result = with_default(subscriber, work);
    let bytes = std::mem::take(&mut *ignore_poison(printed.0.lock()));
    (result, bytes)
}

/// A log buffer that is shared between clones.
#[derive(Clone, Default)]
struct LogBuffer(Arc<Mutex<Vec<u8>>>);

impl Write for LogBuffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        ignore_poison(self.0.lock()).write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
