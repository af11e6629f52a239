//! Runs work in virtual time, with what the nodes in it print, until it is done or cancelled.

use std::io::{self, Write};
use std::sync::{Arc, Mutex};

use labnode::clock::Clock;
use tokio::runtime::Builder;
use tokio_util::sync::CancellationToken;
use tracing::subscriber::with_default;

use super::error::SimError;
use crate::load::{Injector, Progress, RecordError, RunRecord, record};
use crate::systems::labnode::{Client, LabSession};
use labctl_core::config::Experiment;
use labctl_core::model::ignore_poison;

/// How many units of tokio's time are one of virtual time. tokio's timers count milliseconds;
/// stretched so they count microseconds, and no delay is rounded.
const STRETCH: u32 = 1_000;

/// Runs a future to its end on this thread, in virtual time: its clock stands still while
/// anything can be done and then jumps to the next deadline. Tasks it has not waited for are
/// dropped with it.
pub(super) fn in_virtual_time<F: Future>(work: impl FnOnce(Clock) -> F) -> Result<F::Output, SimError> {
    let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
    let runtime = runtime.map_err(SimError::Runtime)?;
    Ok(runtime.block_on(async { work(Clock::at_zero().stretched(STRETCH)).await }))
}

/// Records a run through a client, unless it is cancelled.
pub(super) async fn record_unless_cancelled<C: Client, I: Injector>(
    client: C,
    experiment: &Experiment,
    injector: &I,
    clock: &Clock,
    progress: &dyn Progress,
    cancel: &CancellationToken,
) -> Result<RunRecord, SimError> {
    let session = LabSession::new(client, experiment, *clock);
    unless_cancelled(record(&session, experiment, injector, clock, progress), cancel).await
}

/// What `work` brings, unless it is cancelled.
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

/// Runs `work` and returns what the nodes in it printed, without times and colours.
pub(super) fn captured<T>(work: impl FnOnce() -> T) -> (T, Vec<u8>) {
    let printed = Printed::default();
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

/// Bytes that clones share.
#[derive(Clone, Default)]
struct Printed(Arc<Mutex<Vec<u8>>>);

impl Write for Printed {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        ignore_poison(self.0.lock()).write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
