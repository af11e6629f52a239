//! Cross-checks between the files of a run. Simulated runs must pass under any fault, and tampering must be detected.

use labctl_core::config::{Config, Experiment, ExperimentName};
use labctl_core::data::{FaultEvent, FaultRow, ReplicationOutcome, WriteOutcome, *};
use labctl_core::model::{CatchUp, Micros, NodeId, Quorum, ReplicationOrder, TimeSpan, Version, WriteId};
use labctl_run::sim::{can_simulate, simulate};
use tokio_util::sync::CancellationToken;

fn lab() -> Config {
    labctl_run::catalog::config().unwrap()
}

fn simulated(name: &ExperimentName, experiment: &Experiment, quorum: Quorum) -> RunData {
    simulate(name, experiment, quorum, &CancellationToken::new()).unwrap()
}

/// Simulates a built-in experiment at W=1.
fn run_of(name: &str) -> RunData {
    let name = name.parse().unwrap();
    simulated(&name, &lab().experiments[&name], Quorum::try_from(1).unwrap())
}

fn messages(run: &RunData) -> Vec<String> {
    run.cross_check().iter().map(ToString::to_string).collect()
}

#[test]
#[ignore = "slow"]
fn lab_experiments_pass_the_cross_check_at_their_first_quorum() {
    assert_lab_experiments_pass(&[1], 1);
}

#[test]
#[ignore = "slow: simulates every experiment four times"]
fn lab_experiments_pass_the_cross_check_at_every_quorum() {
    assert_lab_experiments_pass(&[1, 2, 3, 4], usize::MAX);
}

fn assert_lab_experiments_pass(seeds: &[u64], max_quorums: usize) {
    for (name, experiment) in lab().experiments.into_iter().filter(|(_, experiment)| can_simulate(experiment)) {
        for &seed in seeds {
            let mut experiment = experiment.clone();
            experiment.seed = seed;
            if experiment.workload.writes.get() > 300 {
                experiment.workload.writes = 300.try_into().unwrap();
            }
            for &quorum in experiment.quorums.iter().take(max_quorums) {
                let run = simulated(&name, &experiment, quorum);
                assert_eq!(messages(&run), [""; 0], "{name}, seed {seed}, W = {quorum}");
            }
        }
    }
}

/// The row indexes of one follower's arrivals for one key.
fn arrivals_of(run: &RunData, follower: NodeId, key: &str) -> Vec<usize> {
    let rows = run.arrivals.iter().enumerate();
    rows.filter(|(_, row)| row.follower == follower && row.key == key).map(|(place, _)| place).collect()
}

#[test]
fn tampering_is_reported_with_file_line_node_and_key() {
    type Change = fn(&mut RunData);
    let cases: [(Change, &str); 23] = [
        (|run| run.writes[3].version = None, "writes.csv:5: k3: write 3 is `ok` but has no version"),
        (
            |run| run.writes[3].acks = Some(0),
            "writes.csv:5: k3: write 3 is `ok` with 0 acknowledgements, fewer than W = 1",
        ),
        (|run| run.writes[3].acks = None, "write 3 is `ok` but has no acknowledgement count"),
        (|run| run.writes[3].acks = Some(6), "write 3 has 6 acknowledgements from only 5 followers"),
        (|run| run.writes[3].latency_us = TimeSpan::new(900_000_000), "writes.csv:5: k3: write 3 ended at "),
        (|run| run.writes[3].key = "k4".into(), "write 3 wrote key k4, but version 4 belongs to key k3"),
        (
            |run| run.writes[3].version = Some(Version::new(5)),
            "write 3 has version 5, but replication.csv gives it version 4",
        ),
        (
            |run| {
                run.writes[2].error = Some("two\nlines".to_owned());
                run.writes[3].version = run.writes[2].version;
            },
            "writes.csv:6: k3: write 3 has the same version as write 2",
        ),
        (|run| run.manifest.seed = 7, "manifest.json: the recorded seed is 7, but the configuration has seed 42"),
        (
            |run| run.manifest.system.as_mut().unwrap().name = "redis".to_owned(),
            "manifest.json: the recorded system is `redis`, but the configuration has system `labnode`",
        ),
        (
            |run| run.replication.edit()[0].acked_us = run.replication.at(0).sent_us.map(|us| us - TimeSpan::new(1)),
            "replication.csv:2: f1, key k0: version 1 was acknowledged at ",
        ),
        (
            |run| run.replication.edit()[0].outcome = ReplicationOutcome::Failed,
            "has inconsistent `outcome` and `acked_us`",
        ),
        (
            |run| {
                let copy = &mut run.replication.edit()[0];
                (copy.outcome, copy.acked_us) = (ReplicationOutcome::Pending, None);
            },
            "version 1 is still pending, but according to manifest.json nothing was in flight",
        ),
        (
            |run| run.replication.edit()[0].write = WriteId::new(400),
            "version 1 belongs to write 400, which is not in writes.csv",
        ),
        (|run| _ = run.replication.edit().remove(0), "replication.csv: f1: version 1 was sent to other followers"),
        (|run| _ = run.arrivals.edit().remove(0), "was acknowledged, but according to arrivals.csv it never arrived"),
        (|run| run.arrivals.edit()[0].at_us += Micros::new(-5_000), "arrivals.csv:2: f1, key "),
        (|run| run.arrivals.edit().swap(3, 4), "arrivals.csv:6: f1, key "),
        (
            |run| run.arrivals.edit()[0].version = Version::new(101),
            "version 101 arrived, but no write has this version",
        ),
        (
            |run| run.arrivals.edit()[0].applied = false,
            "was not applied, although followers apply writes in arrival order",
        ),
        (
            |run| drop(run.settled.get_mut(&NodeId::Follower(1)).unwrap().store.remove("k3")),
            "f2.json: f2, key k3: the dump has a value without a version, or a version without a value",
        ),
        (
            |run| {
                let dump = run.settled.get_mut(&NodeId::Follower(1)).unwrap();
                dump.store.insert("k3".into(), "never written".into());
            },
            "f2.json: f2, key k3: the value differs from the one written as version ",
        ),
        (
            |run| {
                let dump = run.settled.get_mut(&NodeId::Leader).unwrap();
                dump.versions.insert("k3".into(), 104);
            },
            "leader.json: leader, key k3: the dump holds version 104 with a value that was never written to this key",
        ),
    ];
    let sound = run_of("quorum");
    for (change, expected) in cases {
        let mut run = sound.clone();
        change(&mut run);
        let messages = messages(&run);
        assert!(messages.iter().any(|message| message.contains(expected)), "{expected}: {messages:?}");
    }
}

#[test]
fn an_impossible_read_is_reported_and_all_reads_are_discarded() {
    type Change = fn(&mut labctl_core::data::ReadRow, &labctl_core::data::WriteRow);
    let cases: [(Change, &str); 4] = [
        (|read, _| read.key = "k4".into(), "returned the value of write 3, which wrote a different key, k3"),
        (|read, write| read.start_us = write.start_us - TimeSpan::new(9_000), "returned the value of write 3 at "),
        (|read, _| read.version = Some(Version::new(99)), "found version 99 of write 3, which has version "),
        (|read, _| (read.write, read.version) = (Some(WriteId::new(93)), None), "returned the value of write 93 at "),
    ];
    let name = "quorum".parse().unwrap();
    let mut experiment = lab().experiments[&name].clone();
    experiment.reads.probe = labctl_core::config::Probing::On;
    let sound = simulated(&name, &experiment, Quorum::try_from(1).unwrap());
    assert_eq!(messages(&sound), [""; 0]);
    let place = sound.reads.iter().position(|row| row.write == Some(WriteId::new(3))).unwrap();
    for (change, expected) in cases {
        let mut run = sound.clone();
        change(&mut run.reads[place], &sound.writes[3]);
        let messages = messages(&run);
        let file = format!("reads.csv:{}: f", place + 2);
        assert!(
            messages.iter().any(|message| message.starts_with(&file) && message.contains(expected)),
            "{expected}: {messages:?}"
        );
        assert_eq!(run.without_contradicted().reads, []);
    }
    let mut run = labctl_core::data::without_trace(sound);
    run.reads[0].version = Some(Version::new(1));
    let expected =
        "reads.csv:2: f1, key k0: read 0 has a version, but according to manifest.json `store` reports no versions";
    assert!(messages(&run).iter().any(|message| message == expected), "{:?}", messages(&run));
}

#[test]
fn an_arrival_after_its_acknowledgement_is_reported() {
    let mut run = run_of("quorum");
    let place = run.arrivals.len() - 1;
    run.arrivals.edit()[place].at_us += Micros::new(5_000);
    let messages = messages(&run);
    assert_eq!(messages.len(), 1, "{messages:?}");
    assert!(
        messages[0].starts_with("replication.csv:") && messages[0].contains("before it arrived at"),
        "{messages:?}"
    );
}

#[test]
fn both_dumps_must_match_the_last_arrival() {
    let mut run = run_of("quorum");
    let places = arrivals_of(&run, NodeId::Follower(1), "k3");
    let last = run.arrivals.at(*places.last().unwrap()).version;
    let other = run.arrivals.at(places[0]).version;
    let value = run.writes.iter().find(|row| row.version == Some(other)).unwrap().value.clone();
    for moment in [&mut run.settled, &mut run.at_last_ack] {
        let dump = moment.get_mut(&NodeId::Follower(1)).unwrap();
        dump.store.insert("k3".into(), value.as_str().into());
        dump.versions.insert("k3".into(), other.get());
        dump.store.remove("k4");
        dump.versions.remove("k4");
    }
    let messages = messages(&run);
    for file in ["f2.json", "at-last-ack/f2.json"] {
        let for_key = |key: &str| {
            messages.iter().find(|message| message.starts_with(&format!("{file}: f2, key {key}: "))).cloned()
        };
        assert!(
            for_key("k3").unwrap().contains(&format!("the dump holds version {other}, but according to arrivals.csv:")),
            "{messages:?}"
        );
        assert!(
            for_key("k4").unwrap().contains("the dump lacks this key, but according to arrivals.csv:"),
            "{messages:?}"
        );
    }
    assert!(
        messages.iter().any(|message| message.ends_with(&format!("version {last} was the last to be applied"))),
        "{messages:?}"
    );
}

#[test]
fn a_leader_dump_saved_as_a_follower_dump_is_rejected() {
    let mut run = run_of("quorum");
    let leader = run.settled[&NodeId::Leader].clone();
    let own = run.settled.insert(NodeId::Follower(1), leader.clone()).unwrap();
    let differing = own.store.iter().filter(|(key, value)| leader.store.get(*key) != Some(value)).count();
    assert!(differing > 0);
    let messages = messages(&run);
    assert_eq!(messages[0], "f2.json: f2: the file contains the dump of another node, `leader`");
    assert_eq!(messages.len(), 1 + differing, "{messages:?}");
    // Even with the node name changed, the arrivals expose the wrong dump.
    run.settled.get_mut(&NodeId::Follower(1)).unwrap().node = "f2".to_owned();
    assert_eq!(self::messages(&run)[0], "f2.json: f2: the dump has the wrong role for this node: leader");
    run.settled.get_mut(&NodeId::Follower(1)).unwrap().role = own.role;
    assert_eq!(self::messages(&run).len(), differing);
    let checked = run.clone().without_contradicted();
    assert!(!checked.settled.contains_key(&NodeId::Follower(1)) && checked.settled.len() == run.settled.len() - 1);
    assert_eq!((checked.arrivals.len(), checked.has_sound_writes()), (run.arrivals.len(), true));
}

#[test]
fn contradicted_traces_and_writes_are_not_used() {
    let mut run = run_of("quorum");
    run.arrivals.edit().swap(3, 4);
    let checked = run.clone().without_contradicted();
    assert!(checked.arrivals.is_empty() && checked.replication.is_empty() && checked.has_sound_writes());
    run.writes[0].acks = Some(0);
    assert!(!run.without_contradicted().has_sound_writes());
}

#[test]
fn a_leader_missing_its_own_writes_is_reported() {
    let mut run = run_of("quorum");
    let last = run.writes.iter().filter(|row| row.key == "k3").max_by_key(|row| row.version).unwrap().clone();
    let before = run.writes.iter().filter(|row| row.key == "k3" && row.version < last.version);
    let before = before.max_by_key(|row| row.version).unwrap().clone();
    let dump = run.settled.get_mut(&NodeId::Leader).unwrap();
    dump.store.insert("k3".into(), before.value.into());
    dump.versions.insert("k3".into(), before.version.unwrap().get());
    let expected = format!(
        "leader.json: leader, key k3: the dump holds version {}, but according to writes.csv and replication.csv version {} was the \
         last to be applied",
        before.version.unwrap(),
        last.version.unwrap()
    );
    assert_eq!(messages(&run), [expected]);
}

#[test]
fn applied_flags_must_agree_with_version_order() {
    let mut run = run_of("versioned");
    assert_eq!(run.manifest.config.network.order, ReplicationOrder::Version);
    let place = run.arrivals.iter().position(|row| !row.applied).unwrap();
    run.arrivals.edit()[place].applied = true;
    let messages = messages(&run);
    assert!(messages[0].starts_with(&format!("arrivals.csv:{}: ", place + 2)), "{messages:?}");
    assert!(messages[0].contains("must apply only newer versions"), "{messages:?}");
}

#[test]
fn missing_evidence_is_not_a_contradiction() {
    let mut run = run_of("quorum");
    // A trace that dropped its oldest records.
    run.manifest.trace_dropped = 20;
    run.arrivals.edit().drain(..20);
    assert_eq!(messages(&run), [""; 0]);
    // A follower that was killed and restarted empty after the workload.
    let mut run = run_of("quorum");
    let at_us = run.manifest.last_ack_us() + run.manifest.load_us;
    let event = |kind| FaultRow { begun_us: at_us, ended_us: at_us, node: NodeId::Follower(1), kind, detail: None };
    run.faults = vec![event(FaultEvent::Kill), event(FaultEvent::Restart)];
    run.arrivals.edit().retain(|row| row.follower != NodeId::Follower(1));
    for dump in [&mut run.settled, &mut run.at_last_ack].map(|moment| moment.get_mut(&NodeId::Follower(1)).unwrap()) {
        dump.store.clear();
        dump.versions.clear();
    }
    assert_eq!(messages(&run), [""; 0]);
    // No trace at all.
    let mut run = run_of("quorum");
    run.arrivals.clear();
    run.replication.clear();
    run.writes.iter_mut().for_each(|row| (row.version, row.acks) = (None, None));
    assert_eq!(messages(&run), [""; 0]);
}

#[test]
fn an_early_acknowledgement_is_not_a_contradiction() {
    let mut run = run_of("quorum");
    run.writes[7].latency_us = TimeSpan::new(10);
    assert_eq!((messages(&run), run.writes[7].outcome), (Vec::new(), WriteOutcome::Ok));
}

#[test]
fn follower_catch_up_is_not_a_contradiction() {
    let name: ExperimentName = "catch-up".parse().unwrap();
    let mut experiment = lab().experiments[&name].clone();
    assert_eq!(experiment.network.catch_up, CatchUp::Snapshot);
    experiment.network.order = ReplicationOrder::Version;
    for seed in 1..=10 {
        experiment.seed = seed;
        let run = simulated(&name, &experiment, Quorum::try_from(3).unwrap());
        assert_eq!(messages(&run), [""; 0], "seed {seed}");
    }
}
