//! The node's time source, which is either real or virtual.

use std::future::pending;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::Either;
use pin_project_lite::pin_project;
use rustix::time::{ClockId, clock_gettime};
use tokio::task::coop::unconstrained;
use tokio::time::Instant;
use tokio::time::error::Elapsed;

use crate::virtual_time::{self, Alarm};

/// The maximum injected delay or timeout. One hour in microseconds fits in a `u32`.
pub const MAX_DURATION: Duration = Duration::from_secs(3_600);

/// Returns `to_us - from_us`, or zero if that is negative. The node measures only intervals bounded by a delay or a
/// timeout, so the result is at most [`MAX_DURATION`].
pub fn elapsed_us(from_us: u64, to_us: u64) -> u32 {
    u32::try_from(to_us.saturating_sub(from_us)).unwrap_or(u32::MAX)
}

/// A monotonic microsecond clock, backed by system time, by virtual time or by Tokio's time, which tests can pause.
///
/// The node sleeps through this clock, which keeps injected delays precise in real time and lets a simulation run the
/// same code.
#[derive(Debug, Clone, Copy)]
pub struct Clock {
    timer: TimerKind,
}

/// The timer implementation used for sleeping.
#[derive(Debug, Clone, Copy)]
enum TimerKind {
    /// A high-resolution system timer; see [`sleep_exactly`].
    Exact,
    /// See [`Clock::simulate`].
    Virtual,
    /// Tokio's timer. The clock reads zero at `origin`.
    Tokio { origin: Instant },
}

impl Clock {
    /// Returns the system's monotonic clock, whose timestamps are comparable across processes on one machine.
    ///
    /// Sleeping on this clock panics unless the Tokio runtime has I/O enabled.
    pub fn monotonic() -> Self {
        Self { timer: TimerKind::Exact }
    }

    /// Runs `work` on this thread in virtual time: its clock stands still while any task can run, and then jumps to the
    /// next deadline. The clock is valid only within this call. Tasks that are still running at the end are dropped.
    ///
    /// # Errors
    /// If the Tokio runtime cannot be created.
    pub fn simulate<F: Future>(work: impl FnOnce(Self) -> F) -> io::Result<F::Output> {
        virtual_time::block_on(async { work(Self { timer: TimerKind::Virtual }).await })
    }

    /// Returns a clock that starts at zero and follows Tokio's time.
    pub fn at_zero() -> Self {
        Self { timer: TimerKind::Tokio { origin: Instant::now() } }
    }

    /// Returns the current time in microseconds.
    pub fn now_us(&self) -> u64 {
        let elapsed = match self.timer {
            // An offset from an origin would need two readings, and a preemption between them would shift this clock
            // against those of other processes. The time since boot is never negative.
            TimerKind::Exact => Duration::try_from(clock_gettime(ClockId::Monotonic)).unwrap_or_default(),
            TimerKind::Virtual => return virtual_time::now_us(),
            TimerKind::Tokio { origin } => origin.elapsed(),
        };
        // A `u64` of microseconds covers more than 500,000 years.
        elapsed.as_micros() as u64
    }

    /// Sleeps for at least `delay`. A zero delay returns immediately, without yielding.
    ///
    /// The system timer overshoots by tens of microseconds, and Tokio's timer by 1 to 2 ms of Tokio time.
    pub async fn sleep(&self, delay: Duration) {
        match self.timer {
            // Tokio would round a zero delay up to the next millisecond.
            _ if delay.is_zero() => {}
            TimerKind::Exact => sleep_exactly(delay).await,
            TimerKind::Virtual => Alarm::after(delay).await,
            TimerKind::Tokio { .. } => tokio::time::sleep(delay).await,
        }
    }

    /// Sleeps until `at_us`, or returns immediately if that time has passed.
    pub async fn sleep_until_us(&self, at_us: u64) {
        self.sleep(Duration::from_micros(at_us.saturating_sub(self.now_us()))).await;
    }

    /// Runs `future` with a timeout. A future that becomes ready exactly at the deadline succeeds.
    ///
    /// # Errors
    /// Returns [`Elapsed`] and drops the future if `limit` expires first.
    pub fn timeout<F: Future>(&self, limit: Duration, future: F) -> impl Future<Output = Result<F::Output, Elapsed>> {
        // An `async fn` would reserve space for the future twice.
        Timeout { future, expiry: unconstrained(self.expiry(limit)) }
    }

    /// Fails when `limit` has passed. The error is Tokio's, which only a Tokio timeout can create.
    fn expiry(&self, limit: Duration) -> impl Future<Output = Result<!, Elapsed>> + use<> {
        if !matches!(self.timer, TimerKind::Virtual) {
            return Either::Left(tokio::time::timeout(limit, pending()));
        }
        let alarm = Alarm::after(limit);
        Either::Right(async {
            alarm.await;
            tokio::time::timeout(Duration::ZERO, pending()).await
        })
    }
}

pin_project! {
    /// The future of [`Clock::timeout`].
    struct Timeout<F, E> {
        #[pin]
        future: F,
        #[pin]
        expiry: E,
    }
}

impl<F: Future, E: Future<Output = Result<!, Elapsed>>> Future for Timeout<F, E> {
    type Output = Result<F::Output, Elapsed>;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = self.project();
        match this.future.poll(cx) {
            Poll::Ready(output) => Poll::Ready(Ok(output)),
            Poll::Pending => this.expiry.poll(cx).map_ok(|never| match never {}),
        }
    }
}

/// Sleeps on a timerfd, or on Tokio's timer if no timerfd is available.
async fn sleep_exactly(delay: Duration) {
    #[cfg(target_os = "linux")]
    match crate::alarm::Alarms::for_current_runtime() {
        Ok(alarms) => return alarms.wait(delay).await,
        Err(error) => crate::limits::note("creating a timer", &error),
    }
    tokio::time::sleep(delay).await;
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn starts_at_zero_and_follows_virtual_time() {
        let clock = Clock::at_zero();
        assert_eq!(clock.now_us(), 0);
        clock.sleep(Duration::from_millis(250)).await;
        assert_eq!(clock.now_us(), 250_000);
    }

    #[test]
    fn a_virtual_clock_resolves_microseconds() {
        Clock::simulate(async |clock| {
            clock.sleep(Duration::from_micros(1_437)).await;
            assert_eq!(clock.now_us(), 1_437);
            let slow = clock.sleep(Duration::from_micros(12));
            assert!(clock.timeout(Duration::from_micros(11), slow).await.is_err());
            assert_eq!(clock.now_us(), 1_448);
        })
        .unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn a_zero_sleep_takes_no_time() {
        let clock = Clock::at_zero();
        clock.sleep(Duration::ZERO).await;
        assert_eq!(clock.now_us(), 0);
    }

    /// Advancing Tokio's time imitates a preemption: it would shift a clock that depends on its moment of creation.
    #[tokio::test(start_paused = true)]
    async fn monotonic_clocks_agree_whenever_they_were_created() {
        let early = Clock::monotonic();
        tokio::time::advance(MAX_DURATION).await;
        let late = Clock::monotonic();
        let readings = [early.now_us(), late.now_us(), early.now_us()];
        assert!(readings[0] > 0 && readings.is_sorted(), "{readings:?}");
    }

    #[tokio::test]
    async fn sleeps_finish_in_deadline_order_and_never_early() {
        let (sender, mut ends) = tokio::sync::mpsc::unbounded_channel();
        let start = std::time::Instant::now();
        for ms in [60_u64, 1, 30] {
            let sender = sender.clone();
            tokio::spawn(async move {
                sleep_exactly(Duration::from_millis(ms)).await;
                sender.send((ms, start.elapsed())).ok();
            });
        }
        drop(sender);
        for expected in [1, 30, 60] {
            let ended = ends.recv().await;
            assert!(
                ended.is_some_and(|(ms, elapsed)| ms == expected && elapsed >= Duration::from_millis(ms)),
                "{expected}: {ended:?}"
            );
        }
    }

    #[test]
    fn every_runtime_has_its_own_timer() {
        for _ in 0..3 {
            let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
            let slept = runtime.map(|runtime| {
                runtime.block_on(async {
                    let sleeps = (0..20).map(|ms| tokio::spawn(sleep_exactly(Duration::from_millis(ms))));
                    futures_util::future::join_all(sleeps).await.len()
                })
            });
            assert_matches!(slept, Ok(20));
        }
    }
}
