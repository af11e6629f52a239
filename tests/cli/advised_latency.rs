//! The latencies and verdicts that `labctl advise` derives from each kind of input.

use serde_json::{Value, json};

use crate::advising::{json, write};
use crate::lab::Lab;

pub(super) fn advise(input: &str, options: &str) -> Value {
    let lab = Lab::new("");
    write(&lab, "in.txt", input);
    json(&lab, format!("advise --ping in.txt {options}").trim_end())
}

#[test]
fn a_standby_that_stays_behind_another_loses_those_samples() {
    let busy = [1, 2, 3, 4, 5, 6, 7, 8];
    let stalled = [1, 2, 2, 2, 2, 2, 2, 8];
    for (case, near, far, lag, lost) in [
        ("stalled", busy, stalled, "0:0:0.002", 3),
        ("stalled with a NULL lag", busy, stalled, "", 3),
        ("idle", [1; 8], [1; 8], "", 0),
        ("distant", [5, 6, 7, 8, 9, 10, 11, 12], busy, "0:0:0.8", 0),
        ("distant and lightly loaded", [1, 2, 2, 2, 3, 3, 3, 3], [1, 1, 1, 2, 2, 2, 3, 3], "0:0:0.3", 0),
        ("three snapshots away", [1, 2, 2, 2, 2, 3, 3, 3], [1, 1, 1, 1, 2, 2, 2, 2], "0:0:0.55", 0),
    ] {
        let first_lag = if lag.is_empty() { "0:0:0.002" } else { lag };
        let mut view = format!("pid,application_name,flush_lsn,flush_lag\n1,a,0/1,0:0:0.001\n2,b,0/1,{first_lag}\n");
        for (near, far) in near.into_iter().zip(far) {
            // Neither the text nor the lower half is in the order of the positions.
            let [near, far] = [near, far].map(|step| format!("{:X}/{:X}", 13 + step, 99 - step));
            view += &format!("1,a,{near},0:0:0.001\n2,b,{far},{lag}\n");
        }
        let advice = advise(&view, "");
        assert_eq!(json!([advice["followers"][0]["lost"], advice["followers"][1]["lost"]]), json!([0, lost]), "{case}");
        assert_eq!(advice["conditions"].to_string().contains("b appears stalled"), lost > 0, "{case}");
    }
}

/// The samples that a standby loses in 60 snapshots. `state` returns its position and its lag in seconds. Another standby
/// flushes a write in every fifth snapshot.
fn lost_samples(state: fn(u32) -> (u32, Option<f64>)) -> Value {
    let mut view = "pid,application_name,flush_lsn,flush_lag\n".to_owned();
    for snapshot in 5..65 {
        let (position, lag_s) = state(snapshot);
        let lag = lag_s.map(|lag_s| format!("0:0:{lag_s}")).unwrap_or_default();
        view += &format!("1,a,0/{:X},0:0:0.001\n2,b,0/{position:X},{lag}\n", snapshot / 5);
    }
    advise(&view, "")["followers"][1]["lost"].clone()
}

#[test]
fn one_short_lag_does_not_make_a_distant_standby_appear_stalled() {
    assert_eq!(lost_samples(|snapshot| ((snapshot - 4) / 5, Some(if snapshot == 29 { 0.01 } else { 0.75 }))), 0);
}

#[test]
fn a_stall_during_most_of_a_capture_is_noticed() {
    let with_a_null_lag = lost_samples(|snapshot| match snapshot {
        15..60 => (2, None),
        60.. => (12, Some(9.0)),
        _ => (snapshot / 5, Some(0.002)),
    });
    assert_eq!(with_a_null_lag, 43);
    let with_a_long_lag = lost_samples(|snapshot| match snapshot {
        15..60 => (3, Some(9.0)),
        _ => (snapshot / 5, Some(0.002)),
    });
    assert_eq!(with_a_long_lag, 38);
    let with_a_slow_recovery = lost_samples(|snapshot| match snapshot {
        15..60 => (2, None),
        60.. => (snapshot - 52, Some(9.0)),
        _ => (snapshot / 5, Some(0.002)),
    });
    assert_eq!(with_a_slow_recovery, 34);
}

/// The verdict on the first limit at each W.
pub(super) fn verdicts(advice: &Value) -> Vec<&str> {
    advice["quorums"].as_array().unwrap().iter().map(|row| row["limits"][0]["verdict"].as_str().unwrap()).collect()
}

/// Followers whose p99 is 1.2 ms, and whose maximum is 180 ms.
pub(super) fn netperf(followers: u32) -> String {
    let mut text = String::new();
    for number in 0..followers {
        text += &format!(
            "MIGRATED TCP REQUEST/RESPONSE TEST from db () to db{number} ()\n\
             MIN_LATENCY=700\nP50_LATENCY=1000\nP90_LATENCY=1100\nP99_LATENCY=1200\nMAX_LATENCY=180000\n"
        );
    }
    text
}

pub(super) fn histogram(buckets: &[(&str, u32)]) -> String {
    buckets.iter().map(|(bound, count)| format!("rtt_seconds_bucket{{host=\"a\",le=\"{bound}\"}} {count}\n")).collect()
}

#[test]
fn a_limit_between_the_bounds_of_percentiles_is_inconclusive() {
    for limit in ["20ms", "179ms"] {
        let advice = advise(&netperf(3), &format!("--p99 {limit}"));
        assert_eq!(verdicts(&advice), ["passes", "passes", "not judged"]);
        assert_eq!(advice["quorums"][2]["p99_bounds_ms"], json!([1.2, 180.0]));
    }
    let without_maximum = netperf(3).replace("MAX_LATENCY=180000\n", "");
    assert_eq!(verdicts(&advise(&without_maximum, "--p99 20ms")), ["passes", "passes", "not judged"]);
    assert!(advise(&netperf(3), "")["assumed"].to_string().contains("interpolated"));
}

#[test]
fn a_histogram_decides_by_all_of_its_buckets() {
    let gap = histogram(&[("0.005", 985), ("0.05", 985), ("0.1", 997), ("0.25", 1000), ("+Inf", 1000)]);
    let small = histogram(&[("0.001", 50), ("0.1", 99), ("0.2", 100), ("+Inf", 100)]);
    for (input, limit_ms, verdict) in
        [(&gap, 48, "fails"), (&gap, 60, "not judged"), (&gap, 100, "passes"), (&small, 20, "not judged")]
    {
        assert_eq!(verdicts(&advise(input, &format!("--p99 {limit_ms}ms"))), [verdict], "{limit_ms}");
    }
    assert_eq!(
        advise(&gap, "--p99 48ms")["quorums"][0]["limits"][0]["why"],
        "the interpolated latency is 70.8 ms, and even its lower bound is over the limit"
    );
}

#[test]
fn a_limit_outside_the_bounds_keeps_its_verdict_and_figures() {
    let advice = advise(&netperf(3), "--p99 180ms");
    assert_eq!(verdicts(&advice), ["passes"; 3]);
    assert_eq!(advice["quorums"][2]["p99_ms"].as_f64().unwrap().round(), 120.0);
    assert_eq!(advice["quorums"][2]["p99_bounds_ms"], Value::Null);
    assert_eq!(verdicts(&advise(&netperf(1), "--p99 1.15ms")), ["fails"]);
    assert!(!advise("a : 1 2 3", "")["assumed"].to_string().contains("interpolated"));

    let lab = Lab::new("");
    assert_eq!(verdicts(&json(&lab, "advise --regions us-east-1:0,eu-west-1:2 --median 10ms")), ["fails"; 2]);
    assert_eq!(verdicts(&json(&lab, "advise --regions us-east-1:8 --median 50ms")), ["passes"; 8]);
}

#[test]
fn a_second_round_trip_doubles_the_upper_bound_of_a_summary() {
    for (limit_ms, reason) in [(200, "2 round trips"), (300, "only bounds"), (360, "passes")] {
        let advice = advise(&netperf(3), &format!("--store mongodb --p99 {limit_ms}ms"));
        assert!(advice["quorums"][2]["limits"].to_string().contains(reason), "{advice}");
    }
}

#[test]
fn a_distribution_keeps_its_median_and_an_experiment_its_workload() {
    let lab = Lab::new(
        "default = 'e'\n[experiment.e]\nfollowers = 1\nnetwork = { link = 'ordered', delay = { kind = 'exponential', mean_ms = 20 } }",
    );
    for (input, median_ms, load) in
        [("-e e", 5.93, "a concurrency of 10"), ("--delay exponential(20)", 20.0 * 2_f64.ln(), "5 writes/s")]
    {
        let advice = json(&lab, &format!("advise {input}"));
        assert!((advice["quorums"][0]["median_ms"].as_f64().unwrap() - median_ms).abs() < 0.3, "{advice}");
        assert!(advice["assumed"].to_string().contains(load), "{advice}");
    }
}

/// A response with one series per set of labels. Each has 20 values.
pub(super) fn range_query(labels: &[Value], value: fn(u32) -> f64) -> String {
    let values: Value = (0..20).map(|step| json!([step, value(step).to_string()])).collect();
    let series: Value = labels.iter().map(|metric| json!({ "metric": metric, "values": values })).collect();
    json!({ "status": "success", "data": { "result": series } }).to_string()
}

#[test]
fn a_note_on_the_input_appears_only_where_it_applies() {
    const NOTES: [&str; 4] = ["scrape interval", "exporter started", "queried range", "started together"];
    let probes = [json!({ "host": "a", "phase": "rtt" })];
    let counters = ["0.1", "+Inf"].map(|bound| json!({ "__name__": "rtt_bucket", "host": "a", "le": bound }));
    let computed = ["0.1", "+Inf"].map(|bound| json!({ "host": "a", "le": bound }));
    let pings = [2, 3].map(|host| format!("64 bytes from 192.0.2.{host}: icmp_seq=1 ttl=60 time=2 ms\n"));
    for (input, expected) in [
        (range_query(&probes, |step| f64::from(step + 1) / 1e3), &[][..]),
        (range_query(&probes, |step| if step == 0 { 0.001 } else { 0.0 }), &[]),
        (range_query(&computed, |step| f64::from(300 + step % 2)), &[]),
        (pings[0].clone(), &[]),
        ("a : 1\nb : 2".to_owned(), &[]),
        (range_query(&probes, |step| f64::from(step / 2 + 1) / 1e3), &["scrape interval"]),
        (range_query(&counters, f64::from), &["exporter started", "queried range"]),
        (range_query(&computed, f64::from), &[]),
        (histogram(&[("0.1", 9), ("+Inf", 9)]), &["exporter started"]),
        (pings.concat(), &["started together"]),
    ] {
        let notes = advise(&input, "")["assumed"].to_string();
        assert_eq!(NOTES.into_iter().filter(|note| notes.contains(note)).collect::<Vec<_>>(), expected, "{input}");
    }
}
