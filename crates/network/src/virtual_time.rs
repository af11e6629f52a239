//! Virtual time, in which the clock stands still while any task can run and then jumps to the next deadline.
//!
//! Tokio's paused clock behaves in the same way, but it has a resolution of a millisecond, and its timer wheel stops
//! several times on the way to each deadline.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker, ready};
use std::time::Duration;

use tokio::runtime::Builder;
use tokio::task::coop;

/// A deadline in microseconds, and a number that orders equal deadlines by the time of their registration.
type AlarmKey = (u64, u64);

thread_local! {
    static NOW_US: Cell<u64> = const { Cell::new(0) };
    static NEXT_NUMBER: Cell<u64> = const { Cell::new(0) };
    static PENDING: RefCell<BTreeMap<AlarmKey, Waker>> = const { RefCell::new(BTreeMap::new()) };
}

/// Runs a future on this thread, starting at time 0. Tasks that are still running at the end are dropped.
pub(crate) fn block_on<F: Future>(future: F) -> io::Result<F::Output> {
    let is_woken = Arc::new(AtomicBool::new(false));
    let runtime = runtime(Arc::clone(&is_woken))?;
    NOW_US.set(0);
    Ok(runtime.block_on(async {
        let runtime_waker = poll_fn(|cx| Poll::Ready(cx.waker().clone())).await;
        let waker = Waker::from(Arc::new(MainWaker { is_woken: Arc::clone(&is_woken), runtime_waker }));
        let mut future = pin!(future);
        poll_fn(|_| {
            is_woken.store(false, Ordering::Release);
            future.as_mut().poll(&mut Context::from_waker(&waker))
        })
        .await
    }))
}

/// A runtime that advances the clock when it has no task to run, unless the main future `is_woken`.
fn runtime(is_woken: Arc<AtomicBool>) -> io::Result<tokio::runtime::Runtime> {
    let mut builder = Builder::new_current_thread();
    builder.on_thread_park(move || {
        if !is_woken.load(Ordering::Acquire) {
            advance();
        }
    });
    builder.enable_time().start_paused(true).build()
}

/// Records that the main future can run, which Tokio does not check before it calls `on_thread_park`.
struct MainWaker {
    is_woken: Arc<AtomicBool>,
    runtime_waker: Waker,
}

impl Wake for MainWaker {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::Release);
        self.runtime_waker.wake_by_ref();
    }
}

pub(crate) fn now_us() -> u64 {
    NOW_US.get()
}

/// Jumps to the earliest deadline, and wakes every task that waits for it.
fn advance() {
    let Some(((deadline_us, _), waker)) = PENDING.with_borrow_mut(BTreeMap::pop_first) else { return };
    NOW_US.set(deadline_us);
    waker.wake();
    while let Some(waker) = take_expired() {
        waker.wake();
    }
}

fn take_expired() -> Option<Waker> {
    PENDING.with_borrow_mut(|pending| Some(pending.first_entry().filter(|first| first.key().0 <= now_us())?.remove()))
}

/// A future that completes at its deadline. Dropping it unregisters its waker.
#[derive(Debug)]
pub(crate) struct Alarm {
    deadline_us: u64,
    number: Option<u64>,
}

impl Alarm {
    pub(crate) fn after(delay: Duration) -> Self {
        let delay_us = delay.as_secs().saturating_mul(1_000_000);
        let delay_us = delay_us.saturating_add(delay.subsec_nanos().div_ceil(1_000).into());
        Self { deadline_us: now_us().saturating_add(delay_us), number: None }
    }
}

impl Future for Alarm {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        // Like Tokio's timers, an alarm makes a task yield when it has used up its budget.
        let budget = ready!(coop::poll_proceed(cx));
        if now_us() >= self.deadline_us {
            budget.made_progress();
            return Poll::Ready(());
        }
        let number = *self.number.get_or_insert_with(|| NEXT_NUMBER.replace(NEXT_NUMBER.get() + 1));
        PENDING.with_borrow_mut(|pending| {
            let entry = pending.entry((self.deadline_us, number));
            entry.and_modify(|waker| waker.clone_from(cx.waker())).or_insert_with(|| cx.waker().clone());
        });
        Poll::Pending
    }
}

impl Drop for Alarm {
    fn drop(&mut self) {
        if let Some(number) = self.number.filter(|_| now_us() < self.deadline_us) {
            PENDING.with_borrow_mut(|pending| pending.remove(&(self.deadline_us, number)));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio::sync::mpsc::unbounded_channel;

    use super::*;
    use crate::clock::Clock;

    fn us(micros: u64) -> Duration {
        Duration::from_micros(micros)
    }

    #[test]
    fn sleeps_end_exactly_and_in_order_of_deadline_and_then_of_start() {
        let ends = Clock::simulate(async |clock| {
            let (sender, mut receiver) = unbounded_channel();
            for (task, delay_us) in [3_600_000_000, 7, 1_437, 7].into_iter().enumerate() {
                let sender = sender.clone();
                tokio::spawn(async move {
                    clock.sleep(us(delay_us)).await;
                    sender.send(task).unwrap();
                });
            }
            let mut ends = Vec::new();
            while ends.len() < 4 {
                // The clock must not advance between a task's message and this read.
                ends.push((receiver.recv().await.unwrap(), clock.now_us()));
            }
            ends
        });
        assert_eq!(ends.unwrap(), [(1, 7), (3, 7), (2, 1_437), (0, 3_600_000_000)]);
    }

    #[test]
    fn a_timeout_expires_only_if_the_future_is_not_ready_at_the_deadline() {
        let checked = Clock::simulate(async |clock| {
            assert!(clock.timeout(us(12), clock.sleep(us(12))).await.is_ok());
            assert!(clock.timeout(us(11), clock.sleep(us(12))).await.is_err());
            assert!(clock.timeout(Duration::ZERO, pending::<()>()).await.is_err());
            clock.now_us()
        });
        assert_eq!(checked.unwrap(), 23);
    }

    #[test]
    fn a_simulation_leaves_nothing_for_the_next_one() {
        for _ in 0..2 {
            let ended_us = Clock::simulate(async |clock| {
                tokio::spawn(async move { clock.sleep(us(9)).await });
                clock.sleep(us(5)).await;
                clock.now_us()
            });
            assert_eq!(ended_us.unwrap(), 5);
            assert!(PENDING.with_borrow(BTreeMap::is_empty));
        }
    }
}
