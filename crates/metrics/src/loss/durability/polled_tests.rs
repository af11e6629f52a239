//! Checks that the ranges from polling contain the loss that a trace of the same run shows.

use std::collections::BTreeMap;

use labctl_core::config::Probing;
use labctl_core::data::{ReadOutcome, ReadPurpose, ReadRow};
use labctl_core::model::{LinkOrder, Micros, NodeId, uniform_ms};
use labctl_run::sim::simulate;
use tokio_util::sync::CancellationToken;

use super::*;
use crate::PollingResults;
use crate::fixture::without_trace;
use crate::forgetful::forgetful_followers;

/// A simulated run that has both a trace and polls.
fn polled_run(quorum: i64, keys: i64, change: impl FnOnce(&mut Experiment)) -> RunData {
    let mut experiment = Experiment::default();
    experiment.reads.probe = Probing::On;
    experiment.workload.keys = keys.try_into().unwrap();
    change(&mut experiment);
    simulate(&"quorum".parse().unwrap(), &experiment, quorum.try_into().unwrap(), &CancellationToken::new()).unwrap()
}

/// Every mean and maximum of the loss and the exposure.
fn estimates(durability: &Durability) -> Vec<Bounds<f64>> {
    let LossAtDeath { most_advanced, random, union } = durability.loss;
    let mut all = Vec::new();
    for loss in [most_advanced, random, union] {
        all.extend([loss.mean_writes, loss.max_writes]);
    }
    for exposure in &durability.exposure {
        all.push(exposure.mean_writes);
        all.extend([exposure.max_writes, exposure.settled_writes].map(|bounds| bounds.map(|writes| writes as f64)));
    }
    all.push(durability.held_by_fewer.map(|writes| writes as f64));
    all
}

fn assert_contains(polled: &Durability, traced: &Durability, case: &str) {
    for (index, (truth, bounds)) in estimates(traced).iter().zip(estimates(polled)).enumerate() {
        let is_contained = bounds.lower <= truth.lower + 1e-9 && truth.upper <= bounds.upper + 1e-9;
        assert!(is_contained, "{case}, estimate {index}: {truth:?} is not in {bounds:?}");
    }
}

#[test]
fn bounds_without_versions_contain_the_traced_loss() {
    for (link, quorum) in [(LinkOrder::Independent, 1), (LinkOrder::Ordered, 0), (LinkOrder::Ordered, 1)] {
        for keys in [1, 10, 30, 100] {
            let run = polled_run(quorum, keys, |experiment| experiment.network.link = Some(link));
            let traced = Durability::of(&run);
            let mut polled = without_trace(run);
            polled.manifest.system.as_mut().unwrap().capabilities.ordered_log = link == LinkOrder::Ordered;
            assert_contains(&Durability::of(&polled), &traced, &format!("{link}, W = {quorum}, {keys} keys"));
        }
    }
}

/// The polls of a log that received the writes of `traced`, and whose followers may hide the messages behind a gap.
fn as_log(traced: &RunData, hides_gaps: bool) -> RunData {
    let mut log = without_trace(traced.clone());
    log.manifest.system.as_mut().unwrap().capabilities.append_log = true;
    log.writes.iter_mut().for_each(|write| write.key = format!("k{}", write.write.get() % 3).as_str().into());
    let messages = log.writes.iter().map(|write| (format!("#{:04}", write.write.get()), write.value.clone()));
    log.settled.get_mut(&NodeId::Leader).unwrap().store = messages.map(|(at, text)| (at.into(), text.into())).collect();
    let template = log.reads.iter().find(|read| read.purpose == ReadPurpose::Probe).unwrap().clone();
    let copies = Copies::new(traced);
    let mut reads = Vec::new();
    for (follower, node) in NodeId::followers(log.manifest.config.followers).enumerate() {
        let mut polls = BTreeMap::new();
        let mut previous_us = Micros::MIN;
        for (write, row) in copies.writes.iter().zip(&log.writes) {
            let arrived_us = write.arrivals().nth(follower).unwrap().latest_us.unwrap();
            previous_us = if hides_gaps { previous_us.max(arrived_us) } else { arrived_us };
            polls.insert((previous_us, row.write), row);
        }
        let mut last = BTreeMap::new();
        for ((at_us, write), row) in polls {
            let before = (at_us - Micros::new(1), last.insert(row.key, write));
            for (start_us, write) in [before, (at_us, Some(write))] {
                let outcome = if write.is_some() { ReadOutcome::Found } else { ReadOutcome::Absent };
                let poll = ReadRow { node, key: row.key, start_us, write, outcome, ..template.clone() };
                reads.push(ReadRow { latency_us: TimeSpan::ZERO, ..poll });
            }
        }
    }
    log.reads = reads.into_iter().collect();
    log
}

#[test]
fn a_log_loses_the_messages_that_it_lacks_and_not_those_that_it_hides() {
    for quorum in [1, 5] {
        let run = polled_run(quorum, 100, |_| {});
        for hides_gaps in [false, true] {
            let log = Durability::of(&as_log(&run, hides_gaps));
            assert_contains(&log, &Durability::of(&run), &format!("W = {quorum}, hides gaps: {hides_gaps}"));
        }
    }
}

#[test]
fn a_message_that_is_missing_without_a_gap_is_certainly_at_risk() {
    let run = polled_run(1, 100, |experiment| {
        experiment.workload.concurrency = 1.try_into().unwrap();
        experiment.network.delay = uniform_ms(100, 200).unwrap();
    });
    let log = Durability::of(&as_log(&run, true));
    assert!(log.loss.random.mean_writes.lower > 0.1, "{:?}", log.loss);
    assert_contains(&log, &Durability::of(&run), "sequential writes");
}

/// Makes the polls miss every second write, which otherwise stays readable until the end.
fn missing_every_second_write(mut run: RunData) -> RunData {
    for poll in run.reads.iter_mut().filter(|poll| poll.write.is_some_and(|write| write.get() % 2 == 1)) {
        poll.write = None;
        poll.outcome = ReadOutcome::Absent;
    }
    run
}

#[test]
fn followers_that_forget_do_not_show_an_early_leader() {
    let sound = without_trace(polled_run(5, 100, |_| {}));
    assert_eq!(Durability::of(&sound).breach, None);
    assert_eq!(PollingResults::of(&sound).unwrap().forgetful, []);

    let mut run = missing_every_second_write(sound);
    assert!(Durability::of(&run).breach.is_some());

    for follower in NodeId::followers(run.manifest.config.followers) {
        run.settled.get_mut(&follower).unwrap().store.clear();
    }
    let durability = Durability::of(&run);
    assert_eq!((durability.breach, durability.checked), (None, 0));
    assert_eq!(PollingResults::of(&run).unwrap().forgetful.len(), 5);
}

#[test]
fn a_key_or_a_message_that_disappears_marks_only_its_follower() {
    let traced = polled_run(5, 100, |_| {});
    let follower = NodeId::Follower(2);

    let mut keyed = without_trace(traced.clone());
    let found = keyed.reads.iter().find(|poll| poll.node == follower && poll.write.is_some()).unwrap().clone();
    let absent = ReadRow { write: None, outcome: ReadOutcome::Absent, ..found };
    keyed.reads = keyed.reads.iter().cloned().chain([absent]).collect();
    assert_eq!(forgetful_followers(&keyed), [follower]);

    let mut log = as_log(&traced, false);
    assert_eq!(forgetful_followers(&log), []);
    log.settled.get_mut(&follower).unwrap().store.pop_first();
    assert_eq!(forgetful_followers(&log), [follower]);
}
