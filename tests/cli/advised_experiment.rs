//! The workload, delays and limits of the experiment that `labctl advise` writes.

use labctl_core::model::Distribution;

use crate::advised_latency::{histogram, netperf};
use crate::advising::{json, words, write};
use crate::lab::Lab;

/// Returns a directory whose `a.toml` is the experiment for this input, and the output.
fn written(input: &str, options: &str) -> (Lab, String) {
    let lab = Lab::new("");
    write(&lab, "in.txt", input);
    let ended = lab.run(&words(format!("advise --ping in.txt --write-experiment a.toml {options}").trim_end()));
    assert!(lab.path("a.toml").exists(), "{ended:?}");
    (lab, ended.stdout)
}

#[test]
fn spikes_get_their_share_of_the_writes() {
    for (spike_ms, rounds, verdict) in [(1.0, 3, "passes"), (100.0, 6, "fails")] {
        let (lab, output) = written(&format!("a :{}", format!("{} {spike_ms}", " 1".repeat(14)).repeat(20)), "");
        lab.ok(&words(&format!("run all --rounds {rounds} --config a.toml --backend sim --no-report")));
        let row = &json(&lab, "advise data --config a.toml --p99 20ms")["quorums"][0];
        assert_eq!((row["p99_ms"].as_f64(), row["limits"][0]["verdict"].as_str()), (Some(spike_ms), Some(verdict)));
        assert!(output.contains("5 writes/s in 3 runs of 20 s. It takes up to 1 minute,"), "{output}");
    }
}

#[test]
fn a_p99_limit_gets_enough_writes() {
    let (_, output) = written(EXTREMES, "--p99 200ms");
    assert!(output.contains("5 writes/s in 12 runs of 20 s") && output.contains("--rounds 12 "), "{output}");
}

#[test]
fn the_experiment_runs_with_1024_open_files() {
    let (lab, _) = written("a : 1 2 3", "");
    let ended = lab.shell("ulimit -n 1024; labctl run 1 --config a.toml --backend process --writes 2 --no-report");
    assert_eq!(ended.code, Some(0), "{ended:?}");
}

#[test]
fn every_write_can_be_in_flight_at_once() {
    let (lab, _) = written("a : 25000", "");
    lab.ok(&words("run 1 --config a.toml --backend sim --no-report"));
    assert_eq!(json(&lab, "advise data --config a.toml")["quorums"][0]["p99_ms"], 25_000.0);
}

fn experiment(lab: &Lab) -> toml::Value {
    toml::from_str::<toml::Value>(&lab.read("a.toml")).unwrap()["experiment"]["advised"].clone()
}

fn quantiles(input: &str) -> Vec<f64> {
    experiment(&written(input, "").0)["network"]["follower"]["f1"]["delay"]["quantiles_ms"].clone().try_into().unwrap()
}

#[test]
fn the_delays_keep_their_tail() {
    assert_eq!(quantiles(&netperf(1).replace("MAX_LATENCY=180000\n", "")).len(), 101);
    assert_eq!(quantiles(&format!("a : 400 -{}", " 1".repeat(299))), [vec![1.0; 299], vec![400.0]].concat());
    assert_eq!(quantiles("a : 7"), [7.0; 2]);
    assert_eq!(quantiles(&histogram(&[("0.002", 999), ("0.5", 1000), ("+Inf", 1000)]))[999..], [2.0, 500.0]);
}

#[test]
fn a_rare_outlier_stays_rare_in_the_experiment() {
    let probes = format!("a : 1500{}", " 1".repeat(19_999));
    let buckets = histogram(&[("0.001", 19_999), ("1.5", 20_000), ("+Inf", 20_000)]);
    for input in [probes, buckets] {
        let delay = experiment(&written(&input, "").0)["network"]["follower"]["f1"]["delay"].clone();
        let delay: Distribution = delay.try_into().unwrap();
        let outliers = 20_000.0 * (1.0 - delay.cdf(20.0));
        assert!((0.9..1.1).contains(&outliers), "{outliers}");
    }
}

const EXTREMES: &str = "a : xmt/rcv/%loss = 300/300/0%, min/avg/max = 80/81/120\n";

#[test]
fn limits_are_omitted_unless_the_round_trips_confirm_them() {
    for (input, options, has_limits) in [
        (EXTREMES, "--p99 200ms", true),
        (EXTREMES, "--p99 50ms", false),
        (EXTREMES, "--p99 130ms --store mongodb", true),
        (&netperf(1), "--p99 2ms --store mongodb", true),
        (&netperf(3), "--p99 20ms", true),
        ("a : 1 2 3", "--p99 20ms", false),
        ("a : 1 2 3", "--survive 1 --writes-may-pause", true),
        (EXTREMES, "--median 100ms --survive 1 --writes-may-pause", false),
        (EXTREMES, "--p99 200ms --store mongodb", false),
        (&netperf(3), "--p99 20ms --store kafka", false),
    ] {
        let (lab, output) = written(input, options);
        assert_eq!(experiment(&lab).get("expect").is_some(), has_limits, "{options}");
        for text in [output, lab.read("a.toml")] {
            assert_eq!(text.contains("has no limits, because"), !has_limits, "{text}");
        }
    }
}

#[test]
fn the_experiment_keeps_its_limits_for_the_only_w_that_a_run_can_decide() {
    // MongoDB may take two round trips, so only a run can decide 15 ms at W=1. W=2 fails in any case.
    let (lab, _) = written(&format!("a :{}\nb :{}", " 10".repeat(9), " 90".repeat(9)), "--median 15ms --store mongodb");
    let experiment = experiment(&lab);
    assert_eq!((experiment["quorums"].to_string().as_str(), experiment.get("expect").is_some()), ("[1]", true));
}

#[test]
fn the_delays_that_are_assumed_for_a_summary_are_named() {
    assert!(!written("a : 1 2 3", "").1.contains("experiment assumes"));
    let (lab, output) = written(EXTREMES, "");
    assert!(output.contains("For a, the experiment assumes uniform delays from 80.0 ms to 120 ms."), "{output}");
    assert!(lab.ok(&words("validate --config a.toml")).contains("f1: 80 to 120 ms"));
    let (_, output) = written(&netperf(2), "");
    assert!(
        output.contains("For db0 and db1, the experiment assumes that every delay is from 0.70 ms to 180 ms"),
        "{output}"
    );
}

#[test]
fn only_a_stall_that_outlasts_the_interval_is_said_to_hold_back_writes() {
    for (input, applies) in [("a : 1 150", false), ("a : 400 410", false), ("a : 1 400", true)] {
        assert_eq!(written(input, "").1.contains("A stall holds back later writes"), applies, "{input}");
    }
}
