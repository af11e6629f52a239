//! Each check passes sound designs and fails faulty ones, in virtual time.

use std::time::Duration;

use labctl_core::config::{CheckName, Experiment};
use labctl_core::model::{Followers, Quorum, uniform_ms};
use labctl_run::systems::Clock;

use super::fake::{Design, FOLLOWERS, Miss, Nodes, SOUND, Storage, Turns};
use crate::CHECKS;
use crate::test_cluster::TestCluster;

const NEVER_S: u64 = 1_000_000;

/// Runs `work` on new nodes without a delay.
fn simulate<T>(design: Design, quorum: u32, work: impl AsyncFnOnce(TestCluster<'_>) -> T) -> T {
    let mut experiment = Experiment { followers: Followers::constant(FOLLOWERS), ..Experiment::default() };
    experiment.network.delay = uniform_ms(0, 0).unwrap();
    let run = async |clock| {
        let nodes = Nodes::new(design, quorum as usize, clock);
        let quorum = Quorum::try_from(i64::from(quorum)).unwrap();
        work(TestCluster::new(&nodes, &experiment, quorum, &nodes, clock)).await
    };
    Clock::simulate(run).unwrap()
}

/// The verdict of one attempt, and its duration in whole seconds.
fn attempt(name: CheckName, quorum: u32, design: Design, is_decisive: bool) -> (&'static str, u64) {
    simulate(design, quorum, async |cluster| {
        let cluster = TestCluster { is_decisive, ..cluster };
        (CHECKS[name as usize].judge(&cluster).await.word(), cluster.now().as_secs())
    })
}

fn verdict(name: CheckName, quorum: u32, design: Design) -> &'static str {
    attempt(name, quorum, design, true).0
}

#[test]
fn silence_is_a_refusal_only_after_35_s() {
    for (name, quorum) in
        [(CheckName::NotEarly, 1), (CheckName::NotEarly, 3), (CheckName::NoQuorum, 3), (CheckName::ImpossibleQuorum, 4)]
    {
        assert_eq!(verdict(name, quorum, Design { timeout_s: 30, miss: Miss::Succeeds, ..SOUND }), "fails", "{name}");
        let (silent, seconds) = attempt(name, quorum, Design { timeout_s: NEVER_S, ..SOUND }, true);
        assert!(silent == "passes" && (35..50).contains(&seconds), "{name} {silent} after {seconds} s");
        let (prompt, seconds) = attempt(name, quorum, Design { timeout_s: 1, ..SOUND }, true);
        assert!(prompt == "passes" && seconds < 10, "{name} {prompt} after {seconds} s");
    }
}

#[test]
fn a_leader_that_exits_has_refused_nothing() {
    assert_eq!(verdict(CheckName::NotEarly, 3, Design { miss: Miss::Exits, ..SOUND }), "fails");
    for name in [CheckName::ImpossibleQuorum, CheckName::QuickRefusal] {
        assert_eq!(verdict(name, 4, Design { timeout_s: 0, miss: Miss::Exits, ..SOUND }), "fails", "{name}");
        assert_eq!(verdict(name, 4, Design { timeout_s: 0, ..SOUND }), "passes", "{name}");
    }
}

#[test]
fn a_decisive_attempt_gives_the_leader_65_s_to_recover() {
    let breaker = |breaker_s| Design { breaker_s, ..SOUND };
    assert_eq!(verdict(CheckName::NoQuorum, 3, breaker(60)), "passes");
    assert_eq!(attempt(CheckName::NoQuorum, 3, breaker(NEVER_S), true), ("fails", 70));
    assert_eq!(attempt(CheckName::NoQuorum, 3, breaker(NEVER_S), false), ("fails", 19));
}

#[test]
fn a_decisive_attempt_gives_a_sequential_write_45_s_to_arrive() {
    let lagging = |seconds: u64| Design { lag_ms: [0, 0, seconds * 1_000], ..SOUND };
    assert_eq!(verdict(CheckName::Replication, 1, lagging(40)), "passes");
    assert_eq!(attempt(CheckName::Replication, 1, lagging(NEVER_S), true), ("fails", 45));
    assert_eq!(attempt(CheckName::Replication, 1, lagging(NEVER_S), false), ("fails", 5));
    assert_eq!(verdict(CheckName::OneKey, 1, lagging(20)), "passes");
    assert_eq!(verdict(CheckName::OneKey, 1, lagging(NEVER_S)), "fails");
}

#[test]
fn without_a_delay_only_a_serial_leader_fails_at_once() {
    for (turns, expected) in [(Turns::Concurrent, "passes"), (Turns::Batches, "passes"), (Turns::Serial, "fails")] {
        assert_eq!(verdict(CheckName::AtOnce, 3, Design { turns, ..SOUND }), expected, "{turns:?}");
    }
}

#[test]
fn stored_writes_that_fail_only_without_a_follower_fail_spare_follower() {
    let judge = |fails| verdict(CheckName::SpareFollower, 2, Design { fails, ..SOUND });
    assert_eq!(judge(|number, is_down| is_down && number.is_multiple_of(3)), "fails");
    assert_eq!(judge(|number, is_down| is_down && number == 25), "passes");
    // `not-late` reports this leader.
    assert_eq!(judge(|number, _| number.is_multiple_of(3)), "passes");
}

#[test]
fn every_write_of_read_after_write_must_be_readable_at_once_and_by_every_worker() {
    let judge = |design| verdict(CheckName::ReadAfterWrite, 1, Design { read_ms: 1, ..design });
    assert_eq!(judge(SOUND), "passes");
    assert_eq!(judge(Design { commit_ms: |number| if number == 9 { 50 } else { 0 }, ..SOUND }), "fails");
    assert_eq!(judge(Design { has_second_store: true, ..SOUND }), "fails");
}

#[test]
fn a_failed_overwrite_may_be_kept_or_undone_but_must_not_delete_the_key() {
    for (miss, expected) in [(Miss::Rejects, "passes"), (Miss::Restores, "passes"), (Miss::Deletes, "fails")] {
        assert_eq!(verdict(CheckName::NoQuorum, 3, Design { miss, ..SOUND }), expected, "{miss:?}");
    }
}

#[test]
fn a_leader_that_runs_out_of_permits_fails_spare_follower() {
    for is_decisive in [false, true] {
        let judge = |design| attempt(CheckName::SpareFollower, 2, design, is_decisive).0;
        assert_eq!(judge(Design { permits: 100, ..SOUND }), "fails");
        assert_eq!(judge(SOUND), "passes");
        assert_eq!(judge(Design { fails: |number, _| (80..85).contains(&number), ..SOUND }), "passes");
    }
}

#[test]
fn only_a_shared_store_fails_own_copies() {
    for (storage, lag_ms, expected) in [
        (Storage::Own, [0, 0, 0], "passes"),
        (Storage::Own, [20, 40, 60], "passes"),
        (Storage::Broker, [20, 20, 20], "passes"),
        (Storage::Broker, [20, 40, 60], "passes"),
        (Storage::Shared, [20, 40, 60], "fails"),
        (Storage::SharedByFollowers, [20, 20, 20], "fails"),
    ] {
        assert_eq!(verdict(CheckName::OwnCopies, 1, Design { storage, lag_ms, ..SOUND }), expected, "{storage:?}");
    }
    let slow_reads = Design { storage: Storage::Broker, lag_ms: [20, 40, 60], read_ms: 100, ..SOUND };
    assert_eq!(verdict(CheckName::OwnCopies, 1, slow_reads), "not judged");
}

#[test]
fn a_follower_that_cannot_start_alone_has_its_own_copy() {
    let (result, elapsed) = simulate(Design { needs_leader: true, ..SOUND }, 1, async |cluster| {
        let checked =
            cluster.clock.timeout(Duration::from_mins(2), super::stores::are_separate(&cluster, &mut false)).await;
        (checked.ok(), cluster.now())
    });
    assert!(result == Some(Ok(())) && elapsed >= Duration::from_secs(20), "{result:?} after {elapsed:?}");
}

#[test]
fn a_step_that_reaches_its_limit_fails_only_without_progress() {
    let failures = simulate(SOUND, 1, async |cluster| {
        let limit = Duration::from_mins(2);
        cluster.clock.sleep(limit).await;
        let without_progress = cluster.out_of_time(limit).is_failure();
        cluster.write_new_key().await.unwrap();
        [without_progress, cluster.out_of_time(limit).is_failure()]
    });
    assert_eq!(failures, [true, false]);
}
