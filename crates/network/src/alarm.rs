//! Timers with an accuracy of about 0.1 ms, for Linux.
//!
//! Tokio's timers fire 1 to 2 ms late, because Tokio rounds each deadline up and passes whole milliseconds to the
//! kernel. A timerfd (see timerfd_create(2)) has no such granularity. Each runtime gets one timerfd, armed for its
//! earliest deadline. The runtime polls it along with its sockets, so no extra thread is needed.

use std::collections::{BTreeMap, HashMap};
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create, timerfd_settime,
};
use tokio::net::unix::pipe;
use tokio::runtime::{Handle, Id};

use crate::poison::ignore_poison;

/// The alarms of each runtime in this process.
static RUNTIMES: LazyLock<Mutex<HashMap<Id, Arc<Alarms>>>> = LazyLock::new(Mutex::default);

/// The pending alarms of one runtime.
#[derive(Debug)]
pub(crate) struct Alarms {
    pending: Mutex<Pending>,
    /// The timerfd, wrapped as a pipe so that Tokio can register it without unsafe code. Tokio only polls it for
    /// readability and reads from it.
    timer: pipe::Receiver,
}

#[derive(Debug, Default)]
struct Pending {
    /// Distinguishes alarms that have the same deadline.
    next_number: u64,
    wakers: BTreeMap<(Instant, u64), Waker>,
}

impl Alarms {
    /// Returns the alarms of the current runtime. The first call spawns the task that fires them.
    pub(crate) fn for_current_runtime() -> io::Result<Arc<Self>> {
        let id = Handle::current().id();
        let mut runtimes = ignore_poison(RUNTIMES.lock());
        if let Some(alarms) = runtimes.get(&id) {
            return Ok(Arc::clone(alarms));
        }
        let timer = timerfd_create(TimerfdClockId::Monotonic, TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC)?;
        let timer = pipe::Receiver::from_owned_fd_unchecked(timer)?;
        let alarms = Arc::new(Self { pending: Mutex::default(), timer });
        runtimes.insert(id, Arc::clone(&alarms));
        tokio::spawn(TimerDriver { id, alarms: Arc::clone(&alarms) }.run());
        Ok(alarms)
    }

    /// Waits until `delay` has passed.
    pub(crate) fn wait(self: Arc<Self>, delay: Duration) -> Alarm {
        let mut pending = self.lock();
        let number = pending.next_number;
        pending.next_number += 1;
        drop(pending);
        Alarm { alarms: self, key: (Instant::now() + delay, number) }
    }

    /// Arms the timer for the earliest deadline, which must be later than `now`.
    fn arm(&self, pending: &Pending, now: Instant) {
        let Some(((deadline, _), _)) = pending.wakers.first_key_value() else { return };
        let remaining = deadline.saturating_duration_since(now);
        let once = Itimerspec {
            it_interval: Timespec { tv_sec: 0, tv_nsec: 0 },
            // A zero value would disarm the timer. Delays are too short to overflow the cast.
            it_value: Timespec {
                tv_sec: remaining.as_secs() as i64,
                tv_nsec: i64::from(remaining.subsec_nanos().max(1)),
            },
        };
        // This call fails only if the descriptor or the time is invalid, and both are valid here.
        let _ = timerfd_settime(&self.timer, TimerfdTimerFlags::empty(), &once);
    }

    /// Wakes the tasks whose deadlines have passed.
    fn wake_expired(&self) {
        let mut pending = self.lock();
        let now = Instant::now();
        let mut due = Vec::new();
        while let Some(first) = pending.wakers.first_entry().filter(|first| first.key().0 <= now) {
            due.push(first.remove());
        }
        self.arm(&pending, now);
        // Release the lock first, because a woken task may need it.
        drop(pending);
        due.into_iter().for_each(Waker::wake);
    }

    fn lock(&self) -> MutexGuard<'_, Pending> {
        ignore_poison(self.pending.lock())
    }
}

/// The task that fires a runtime's alarms. Dropping the runtime drops this task and closes the timer.
struct TimerDriver {
    id: Id,
    alarms: Arc<Alarms>,
}

impl TimerDriver {
    async fn run(self) {
        let timer = &self.alarms.timer;
        while timer.readable().await.is_ok() {
            // Clear the readiness. Neither the expiration count nor a spurious wake-up matters.
            let _ = timer.try_read(&mut [0; 8]);
            self.alarms.wake_expired();
        }
    }
}

impl Drop for TimerDriver {
    fn drop(&mut self) {
        ignore_poison(RUNTIMES.lock()).remove(&self.id);
    }
}

/// A future that completes at its deadline. Dropping it unregisters its waker.
#[derive(Debug)]
pub(crate) struct Alarm {
    alarms: Arc<Alarms>,
    key: (Instant, u64),
}

impl Future for Alarm {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let now = Instant::now();
        if now >= self.key.0 {
            return Poll::Ready(());
        }
        let mut pending = self.alarms.lock();
        pending.wakers.insert(self.key, cx.waker().clone());
        if pending.wakers.first_key_value().is_some_and(|(first, _)| *first == self.key) {
            self.alarms.arm(&pending, now);
        }
        Poll::Pending
    }
}

impl Drop for Alarm {
    fn drop(&mut self) {
        self.alarms.lock().wakers.remove(&self.key);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn dropping_an_alarm_unregisters_its_waker() {
        let alarms = Alarms::for_current_runtime().unwrap();
        let mut alarm = Arc::clone(&alarms).wait(Duration::from_secs(60));
        assert_eq!((&mut alarm).now_or_never(), None);
        assert_eq!(alarms.lock().wakers.len(), 1);
        drop(alarm);
        assert_eq!(alarms.lock().wakers.len(), 0);
    }

    #[test]
    fn the_timer_is_dropped_with_its_runtime() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let alarms = runtime.block_on(async {
            Alarms::for_current_runtime().unwrap().wait(Duration::from_millis(1)).await;
            Arc::downgrade(&Alarms::for_current_runtime().unwrap())
        });
        drop(runtime);
        assert_eq!(alarms.strong_count(), 0);
    }
}
