//! Verdicts and advice for described shards. `tests/servers` checks the descriptions of real ones.

use std::assert_matches;

use labctl_core::config::{Expect, Survive};
use labctl_metrics::LimitVerdict;

use super::description::Description;
use super::info::{Info, cluster};
use crate::configuration::Configuration;
use crate::{Assessment, Measurement, Round};

/// Replicas r:1, r:2 and so on. `None` stands for a file that does not record which of them can be promoted.
fn shard(replicas: usize, unpromotable: Option<usize>, wait: u32) -> Measurement {
    let description = Description {
        wait,
        min_replicas: Some(0),
        append_only: Some(true),
        manual_restart: false,
        shards: Some(9),
        unpromotable: unpromotable.map(|count| (1..=count).map(|port| format!("r:{port}")).collect()),
        acknowledging_clients: Vec::new(),
    };
    let lines: Vec<String> =
        (1..=replicas).map(|port| format!("slave{port}:ip=r,port={port},state=online,offset=0")).collect();
    let cluster = cluster(String::new(), &Info(String::new()), &Info(lines.join("\n")), description).unwrap();
    let round = Round { local_ms: 1.0, acknowledged_ms: vec![Some(2.0); replicas], resolution_ms: 0.5 };
    Measurement { afterwards: Some(cluster.clone()), cluster, rounds: vec![round; 10], ..Measurement::default() }
}

fn surviving(survive: Survive, writes_may_pause: bool) -> Expect {
    Expect { survive: Some(survive), writes_may_pause, ..Expect::default() }
}

#[test]
fn a_confirmed_write_must_be_on_a_replica_that_can_be_promoted() {
    const CLEAR: &str = "CONFIG SET cluster-replica-no-failover no";
    for (replicas, flagged, wait, failed, may_pause, expected) in [
        (2, 0, 1, 1, false, &[][..]),
        (2, 1, 1, 1, false, &[CLEAR]),
        (2, 1, 0, 1, false, &["WAIT 1 1000", CLEAR]),
        (2, 1, 1, 1, true, &["WAIT 2 1000"]),
        (2, 1, 2, 1, true, &[]),
        (2, 2, 2, 1, true, &[CLEAR]),
        (3, 1, 0, 1, false, &["WAIT 2 1000"]),
        (3, 1, 2, 1, false, &[]),
        (3, 1, 3, 1, false, &["WAIT 2 1000"]),
        (5, 1, 2, 2, false, &["WAIT 3 1000"]),
    ] {
        let measurement = shard(replicas, Some(flagged), wait);
        let assessment =
            Assessment::new(&measurement, &surviving(Survive::Nodes(failed), may_pause), &[], &[]).unwrap();
        let text = assessment.summary();
        assert_eq!(assessment.current.passes(), expected.is_empty(), "{text}");
        for row in &assessment.advice.rows {
            assert_eq!(row.failures_without_loss, Some(row.quorum.saturating_sub(flagged as u32)));
            assert!(!row.meets_limits() || row.failures_without_loss >= Some(failed), "{text}");
        }
        let steps = assessment.advice.instructions.unwrap().apply;
        assert_eq!(steps.iter().flat_map(|step| &step.commands).collect::<Vec<_>>(), expected, "{text}");
    }
}

#[test]
fn a_replica_that_fails_with_its_zone_is_not_counted_twice() {
    let measurement = shard(3, Some(1), 2);
    for (zones, passes) in [(["r:1=a", "r:2=b"], true), (["r:1=b", "r:2=a"], false)] {
        let zones = [zones[0], zones[1], "r:3=b", "leader=a"].map(str::to_owned);
        let assessment = Assessment::new(&measurement, &surviving(Survive::Zone, true), &zones, &[]).unwrap();
        assert_eq!(assessment.current.passes(), passes, "{}", assessment.summary());
    }
}

#[test]
fn a_shard_whose_flags_were_not_recorded_is_inconclusive() {
    let measurement = shard(2, None, 1);
    let assessment = Assessment::new(&measurement, &surviving(Survive::Nodes(1), false), &[], &[]).unwrap();
    assert_matches!(assessment.current.verdict(), Some(LimitVerdict::NotJudged(_)));
}

#[test]
fn a_client_that_acknowledges_at_either_end_of_the_run_withdraws_only_the_pass_of_survive() {
    const CAVEAT: &str = "WAIT also counts c:0, which cannot be promoted without a port; disconnect that client";
    for (is_at_end, wait) in [(false, 1), (true, 1), (false, 0), (true, 0)] {
        let mut measurement = shard(2, Some(0), wait);
        assert!(!serde_json::to_string(&measurement).unwrap().contains("acknowledging_clients"));
        let cluster = if is_at_end { measurement.afterwards.as_mut().unwrap() } else { &mut measurement.cluster };
        if let Some(Configuration::Redis(description)) = &mut cluster.configuration {
            description.acknowledging_clients = vec!["c:0".to_owned()];
        }
        let saved: Measurement = serde_json::from_str(&serde_json::to_string(&measurement).unwrap()).unwrap();

        let assessment = Assessment::new(&saved, &surviving(Survive::Nodes(1), false), &[], &[]).unwrap();
        let text = assessment.summary();
        let verdict = if wait == 0 { "Recommended: change to W=1" } else { "is not known to meet" };
        assert!(text.contains(verdict) && text.contains(CAVEAT) && !text.contains("changed"), "{text}");

        let latency = Expect { median_ms: Some(50.0.try_into().unwrap()), ..Expect::default() };
        assert!(Assessment::new(&saved, &latency, &[], &[]).unwrap().current.passes());
    }
}

#[test]
fn undo_restores_the_earlier_wait() {
    for (replicas, wait, failed, undo) in
        [(2, 2, 1, "Undo. Send WAIT 2 "), (4, 1, 2, "Undo. Send WAIT 1 "), (2, 0, 1, "Undo. Stop sending WAIT.")]
    {
        let measurement = shard(replicas, Some(0), wait);
        let text =
            Assessment::new(&measurement, &surviving(Survive::Nodes(failed), false), &[], &[]).unwrap().summary();
        assert!(text.contains(&format!("WAIT {failed} 1000")) && text.contains(undo), "{text}");
        assert_eq!(text.contains("Stop sending"), wait == 0, "{text}");
    }
}

#[test]
fn advice_names_the_command_that_accepts_a_flag() {
    let mut measurement = shard(2, Some(0), 1);
    if let Some(Configuration::Redis(description)) = &mut measurement.cluster.configuration {
        description.append_only = Some(false);
        description.min_replicas = None;
    }
    measurement.afterwards = Some(measurement.cluster.clone());
    let text = Assessment::new(&measurement, &surviving(Survive::Nodes(1), false), &[], &[]).unwrap().to_text();
    assert_eq!(text.matches("pass --manual-restart to `labctl measure`").count(), 2, "{text}");
    assert!(text.contains("`labctl measure` as --min-replicas-to-write"), "{text}");
}
