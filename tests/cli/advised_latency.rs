//! The latencies and verdicts that `labctl advise` derives from each kind of input.

use serde_json::{Value, json};

use crate::advising::{json, write};
use crate::lab::Lab;

pub(super) fn advise(input: &str, options: &str) -> Value {
    let lab = Lab::new("");
    write(&lab, "in.txt", input);
    json(&lab, format!("advise --ping in.txt {options}").trim_end())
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
    let total = buckets.last().unwrap().1;
    format!("{}smokeping_requests_total{{host=\"a\"}} {total}\n", bucket_lines(buckets))
}

pub(super) fn bucket_lines(buckets: &[(&str, u32)]) -> String {
    buckets.iter().map(|(bound, count)| format!("rtt_seconds_bucket{{host=\"a\",le=\"{bound}\"}} {count}\n")).collect()
}

#[test]
fn a_limit_between_the_bounds_of_percentiles_is_inconclusive() {
    for limit in ["20ms", "179ms"] {
        let advice = advise(&netperf(3), &format!("--p99 {limit}"));
        assert_eq!(verdicts(&advice), ["passes", "not judged", "not judged"]);
        assert_eq!(advice["quorums"][2]["p99_bounds_ms"], json!([1.2, 180.0]));
    }
    let without_maximum = netperf(3).replace("MAX_LATENCY=180000\n", "");
    assert_eq!(verdicts(&advise(&without_maximum, "--p99 20ms")), ["passes", "not judged", "not judged"]);
}

#[test]
fn a_histogram_decides_by_all_of_its_buckets() {
    let gap = histogram(&[("0.005", 980), ("0.05", 980), ("0.1", 997), ("0.25", 1000), ("+Inf", 1000)]);
    let small = histogram(&[("0.001", 50), ("0.1", 99), ("0.2", 100), ("+Inf", 100)]);
    for (input, limit_ms, verdict) in
        [(&gap, 48, "fails"), (&gap, 60, "not judged"), (&gap, 100, "passes"), (&small, 20, "not judged")]
    {
        assert_eq!(verdicts(&advise(input, &format!("--p99 {limit_ms}ms"))), [verdict], "{limit_ms}");
    }
    assert_eq!(advise(&gap, "--p99 48ms")["quorums"][0]["limits"][0]["why"], "the latency is at least 50.0 ms");
}

#[test]
fn a_limit_outside_the_bounds_is_decided() {
    let advice = advise(&netperf(3), "--p99 180ms");
    assert_eq!(verdicts(&advice), ["passes"; 3]);
    assert_eq!(advice["quorums"][2]["p99_ms"], Value::Null);
    assert_eq!(advice["quorums"][2]["median_ms"], 1.05);
    assert_eq!(advice["quorums"][2]["median_bounds_ms"], json!([1.0, 1.1]));
    assert_eq!(verdicts(&advise(&netperf(1), "--p99 1.15ms")), ["fails"]);

    let lab = Lab::new("");
    assert_eq!(verdicts(&json(&lab, "advise --regions us-east-1:0,eu-west-1:2 --median 10ms"))[1], "fails");
    assert_eq!(verdicts(&json(&lab, "advise --regions us-east-1:4 --median 50ms")), ["passes"; 4]);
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
fn range_query(labels: &[Value], value: fn(u32) -> f64) -> String {
    let values: Value = (0..20).map(|step| json!([step, value(step).to_string()])).collect();
    let series: Value = labels.iter().map(|metric| json!({ "metric": metric, "values": values })).collect();
    json!({ "status": "success", "data": { "result": series } }).to_string()
}

#[test]
fn a_note_on_the_input_appears_only_where_it_applies() {
    const NOTES: [&str; 3] = ["exporter started", "queried range", "last step"];
    let counters = ["0.1", "+Inf"].map(|bound| json!({ "__name__": "rtt_bucket", "host": "a", "le": bound }));
    let computed = ["0.1", "+Inf"].map(|bound| json!({ "host": "a", "le": bound }));
    for (input, expected) in [
        ("a : 1\nb : 2".to_owned(), &[][..]),
        (range_query(&counters, f64::from), &["exporter started", "queried range"]),
        (range_query(&computed, f64::from), &["exporter started", "last step"]),
        (histogram(&[("0.1", 9), ("+Inf", 9)]), &["exporter started"]),
    ] {
        let notes = advise(&input, "")["assumed"].to_string();
        assert_eq!(NOTES.into_iter().filter(|note| notes.contains(note)).collect::<Vec<_>>(), expected, "{input}");
    }
}
