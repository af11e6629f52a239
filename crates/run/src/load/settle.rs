//! Waiting until nothing can change a node any more: as the leader says, or where it does not tell what is in flight, until the
//! nodes stay as they are.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Progress;
use super::snapshot::{Leftovers, snapshot};
use crate::systems::{Clock, Quiet, Session, SessionError, SettleLimits};
use labctl_core::data::{Snapshot, StoreDump};
use labctl_core::model::{Micros, NodeId, TimeSpan};

/// How often the leader is asked.
const POLL: Duration = Duration::from_millis(5);
/// What a leader may take beyond what it promises.
const MARGIN: Duration = Duration::from_secs(5);

/// How often the nodes are dumped, at most.
const DUMP_POLL: Duration = Duration::from_millis(100);
/// How many times as long as they must stay equal dumps are waited for, and how much longer than that. Each copy that arrives
/// begins this anew.
const QUIET_PATIENCE: u32 = 10;
const QUIET_MARGIN: Duration = Duration::from_secs(30);

/// What faults have left behind when the load is over.
#[derive(Debug, Default)]
pub(super) struct ExpectedAfterFaults {
    /// Nodes under a fault that has begun and not ended.
    pub(super) broken: BTreeSet<String>,
    /// When a fault ended last, on the load's clock.
    pub(super) mended_us: Option<Micros>,
}

/// Waits until the run has settled: nothing is in flight, and each follower that cannot be
/// reached is under a fault that has not ended. False if the leader makes no progress for longer
/// than it promises.
pub(super) async fn settle(
    session: &dyn Session,
    expected: &ExpectedAfterFaults,
    clock: &Clock,
    progress: &dyn Progress,
) -> Result<bool, SessionError> {
    let limits = session.settle_limits();
    let noticed_us = noticed_us(limits, expected);
    let mut patience = Patience::new(limits.step, clock.now_us().into());
    loop {
        let in_flight = session.in_flight().await?;
        progress.settling(in_flight.copies);
        let unreachable = in_flight.unreachable;
        let now_us = Micros::from(clock.now_us());
        if in_flight.copies == 0 && now_us >= noticed_us && unreachable.is_subset(&expected.broken) {
            return Ok(true);
        }
        if !patience.lasts(in_flight.copies, unreachable, now_us.max(noticed_us)) {
            return Ok(false);
        }
        clock.sleep(POLL).await;
    }
}

/// When the system has noticed that a node is back, even one to which no copy was lost.
fn noticed_us(limits: SettleLimits, expected: &ExpectedAfterFaults) -> Micros {
    let noticed = limits.notice.zip(expected.mended_us);
    noticed.map_or(Micros::ZERO, |(notice, mended_us)| mended_us + TimeSpan::from(notice))
}

/// How long the leader is waited for.
#[derive(Debug)]
struct Patience {
    /// The longest wait for a step forward.
    limit_us: TimeSpan,
    deadline_us: Micros,
    /// The least that was in flight.
    least: u64,
    /// Followers that could not be reached a moment ago.
    unreachable: BTreeSet<String>,
    /// Those that came back: each is waited for once, not whenever it comes and goes.
    returned: BTreeSet<String>,
}

impl Patience {
    fn new(step: Duration, now_us: Micros) -> Self {
        let limit_us = TimeSpan::from(MARGIN + step);
        let (unreachable, returned) = (BTreeSet::new(), BTreeSet::new());
        Self { limit_us, deadline_us: now_us + limit_us, least: u64::MAX, unreachable, returned }
    }

    /// Whether to wait on, given what the leader says at this time.
    fn lasts(&mut self, in_flight: u64, unreachable: BTreeSet<String>, now_us: Micros) -> bool {
        let mut is_forward = in_flight < self.least;
        for back in self.unreachable.difference(&unreachable) {
            is_forward |= self.returned.insert(back.clone());
        }
        if is_forward {
            self.least = in_flight;
            self.deadline_us = now_us + self.limit_us;
        }
        self.unreachable = unreachable;
        now_us <= self.deadline_us
    }
}

/// Waits until the dumps of these nodes have stayed equal for long enough, and returns how long that was. `None` if they
/// never do, or there is nothing to dump: then nothing is known.
pub(super) async fn settle_quietly(
    session: &dyn Session,
    nodes: &[NodeId],
    quiet: Quiet,
    leftovers: &Leftovers<'_>,
    clock: &Clock,
    progress: &dyn Progress,
) -> Result<Option<Duration>, SessionError> {
    if nodes.is_empty() {
        return Ok(None);
    }
    let now = || Micros::from(clock.now_us());
    let patience = TimeSpan::from(quiet.differing * QUIET_PATIENCE + QUIET_MARGIN);
    let mut deadline_us = now() + patience;
    let mut held: Option<Snapshot> = None;
    let mut since_us = Micros::ZERO;
    let mut least = u64::MAX;
    loop {
        let asked_us = now();
        // What changes while the nodes are dumped must not count as older than it is.
        let dumped = snapshot(session, nodes, leftovers).await?;
        let (now_us, differing) = (now(), differing(&dumped));
        let needed = if differing == 0 { quiet.alike } else { quiet.differing };
        if held.as_ref() != Some(&dumped) {
            held = Some(dumped);
            since_us = now_us;
        } else if now_us.since(since_us) >= needed.into() {
            return Ok(Some(needed));
        }
        if differing < least {
            least = differing;
            deadline_us = now_us + patience;
        }
        if now_us > deadline_us {
            return Ok(None);
        }
        progress.settling(0);
        // Copies may still be arriving: a node that takes long for a dump is left alone for as long.
        clock.sleep(DUMP_POLL.min(quiet.alike).max(now_us.since(asked_us).to_duration())).await;
    }
}

/// How many entries of the leader its followers lack or have otherwise. 0 without the leader's dump.
fn differing(dumps: &Snapshot) -> u64 {
    let Some(leader) = dumps.get(&NodeId::Leader) else { return 0 };
    let lacks =
        |dump: &StoreDump| leader.store.iter().filter(|(key, value)| dump.store.get(*key) != Some(value)).count();
    dumps.values().map(|dump| lacks(dump) as u64).sum()
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use std::collections::BTreeMap;

    use futures_util::FutureExt;
    use futures_util::future::BoxFuture;

    use super::*;
    use crate::load::plan::Plan;
    use crate::load::record::tests::Unwatched;
    use crate::systems::{Found, PendingCopies, PlannedWrite, Trace, WriteAnswer};
    use labctl_core::config::Workload;
    use labctl_core::model::{Endpoints, Followers, Role};

    /// The longest that the system takes between two steps forward.
    const STEP: Duration = Duration::from_secs(2);

    fn named(nodes: &[&str]) -> BTreeSet<String> {
        nodes.iter().map(|node| (*node).to_owned()).collect()
    }

    #[test]
    fn a_leader_has_the_time_that_it_promises() {
        let lasts = |after_s: i64| {
            let mut patience = Patience::new(STEP, Micros::ZERO);
            assert!(patience.lasts(1, named(&[]), Micros::ZERO));
            patience.lasts(1, named(&[]), Micros::new(after_s * 1_000_000))
        };
        assert!(lasts(7) && !lasts(8));
    }

    #[test]
    fn a_node_that_is_back_is_noticed_in_time() {
        let noticed = |notice, mended_us| {
            noticed_us(SettleLimits { step: STEP, notice }, &ExpectedAfterFaults { broken: named(&[]), mended_us })
        };
        assert_eq!(noticed(Some(STEP), Some(Micros::new(7))), Micros::new(2_000_007));
        assert_eq!((noticed(None, Some(Micros::new(7))), noticed(Some(STEP), None)), (Micros::ZERO, Micros::ZERO));
    }

    #[test]
    fn steps_forward_renew_the_wait_and_coming_and_going_does_not() {
        let mut patience = Patience::new(STEP, Micros::ZERO);
        let mut now_us = 0;
        for in_flight in (0..100).rev() {
            now_us += 6_000_000;
            assert!(patience.lasts(in_flight, named(&[]), Micros::new(now_us)));
        }
        // A follower that answers again is waited for anew, once.
        assert!(patience.lasts(0, named(&["f2"]), Micros::new(now_us + 6_000_000)));
        assert!(patience.lasts(10, named(&[]), Micros::new(now_us + 7_000_000)));
        assert!(patience.lasts(10, named(&["f2"]), Micros::new(now_us + 13_000_000)));
        assert!(!patience.lasts(10, named(&[]), Micros::new(now_us + 15_000_000)));
    }

    /// A leader with some keys, of which its follower gets one after the other, `every` apart.
    struct Slow {
        clock: Clock,
        keys: u64,
        every: Duration,
        /// Whether the last of them never arrives.
        loses_one: bool,
    }

    impl Session for Slow {
        fn write<'a>(&'a self, _: &'a PlannedWrite) -> BoxFuture<'a, WriteAnswer> {
            std::future::ready(WriteAnswer::none("it only has dumps")).boxed()
        }

        fn read<'a>(&'a self, _: NodeId, _: &'a str) -> BoxFuture<'a, Result<Option<Found>, SessionError>> {
            std::future::ready(Ok(None)).boxed()
        }

        fn dump(&self, node: NodeId) -> BoxFuture<'_, Result<StoreDump, SessionError>> {
            let arrived = Duration::from_micros(self.clock.now_us()).as_millis() / self.every.as_millis();
            let arrived = u64::try_from(arrived).unwrap().min(self.keys - u64::from(self.loses_one));
            let (role, has) = if node.is_leader() { (Role::Leader, self.keys) } else { (Role::Follower, arrived) };
            let store = (0..has).map(|key| (format!("k{key}"), format!("v{key}"))).collect();
            let dump = StoreDump { node: node.to_string(), role, store, versions: BTreeMap::new() };
            std::future::ready(Ok(dump)).boxed()
        }

        fn ready(&self, _: NodeId) -> BoxFuture<'_, Result<(), SessionError>> {
            std::future::ready(Ok(())).boxed()
        }

        fn in_flight(&self) -> BoxFuture<'_, Result<PendingCopies, SessionError>> {
            std::future::ready(Ok(PendingCopies { copies: 0, unreachable: BTreeSet::new() })).boxed()
        }

        fn settle_limits(&self) -> SettleLimits {
            SettleLimits { step: Duration::ZERO, notice: None }
        }

        fn trace(&self, _: NodeId, _: Micros) -> BoxFuture<'_, Result<Option<Trace>, SessionError>> {
            std::future::ready(Ok(None)).boxed()
        }

        fn redirect(&self, _: &Endpoints) {}
    }

    /// How long dumps had to stay equal in the end, and when that was reached, in whole seconds.
    async fn settled(keys: u64, every_ms: u64, loses_one: bool) -> (Option<Duration>, u64) {
        let (clock, every) = (Clock::at_zero(), Duration::from_millis(every_ms));
        let session = Slow { clock, keys, every, loses_one };
        let (plan, followers) = (Plan::new(&Workload::default(), 42), Followers::constant(1));
        let leftovers = Leftovers::find(&session, &plan, followers, false).await;
        let (nodes, quiet) = (
            NodeId::all(followers).collect::<Vec<_>>(),
            Quiet { alike: Duration::from_secs(1), differing: Duration::from_secs(4) },
        );
        let settled = settle_quietly(&session, &nodes, quiet, &leftovers, &clock, &Unwatched).await.unwrap();
        (settled, clock.now_us() / 1_000_000)
    }

    #[tokio::test(start_paused = true)]
    async fn a_follower_that_lacks_something_is_waited_for_longer_than_the_time_between_two_tries() {
        // Two seconds without any change are no end while a copy is missing.
        assert_eq!(settled(3, 2_000, false).await, (Some(Duration::from_secs(1)), 7));
    }

    #[tokio::test(start_paused = true)]
    async fn a_follower_that_still_gets_copies_is_waited_for_however_many_they_are() {
        assert_eq!(settled(100, 1_500, false).await, (Some(Duration::from_secs(1)), 151));
    }

    #[tokio::test(start_paused = true)]
    async fn a_copy_that_never_arrives_is_given_up() {
        assert_eq!(settled(3, 100, true).await, (Some(Duration::from_secs(4)), 4));
    }
}
