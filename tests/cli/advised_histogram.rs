//! The loss that `labctl advise` reads from a Prometheus histogram, and its warnings about histograms.

use serde_json::{Value, json};

use crate::advised_latency::{advise, histogram, range_query, verdicts};
use crate::advising::write;
use crate::lab::Lab;

const SMOKEPING: &str = "smokeping_response_duration_seconds_bucket";
const REQUESTS: &str = "smokeping_requests_total";
const ETCD: &str = "etcd_network_peer_round_trip_time_seconds_bucket";

/// A response with the buckets of 950 fast probes, and with further `counters` of the same host. An empty name is omitted.
fn instant_query(name: &str, counters: &[(&str, u32)]) -> String {
    let mut result = vec![series(name, Some("0.001"), 950), series(name, Some("+Inf"), 950)];
    result.extend(counters.iter().map(|(name, count)| series(name, None, *count)));
    json!({ "status": "success", "data": { "result": result } }).to_string()
}

fn series(name: &str, bound: Option<&str>, count: u32) -> Value {
    let mut metric = json!({ "__name__": name, "host": "a", "le": bound.unwrap_or_default() });
    metric.as_object_mut().unwrap().retain(|_, value| value != "");
    json!({ "metric": metric, "value": [1, count.to_string()] })
}

/// The same buckets in the text format.
fn text(name: &str) -> String {
    histogram(&[("0.001", 950), ("+Inf", 950)]).replace("rtt_seconds_bucket", name)
}

#[test]
fn requests_without_a_response_are_lost() {
    let count = ("smokeping_response_duration_seconds_count", 950);
    for input in [
        format!("{}{REQUESTS}{{host=\"a\"}} 1000", text(SMOKEPING)),
        instant_query("", &[("", 1000)]),
        instant_query(SMOKEPING, &[(REQUESTS, 1000)]),
        instant_query(SMOKEPING, &[(REQUESTS, 1000), count]),
    ] {
        let advice = advise(&input, "--p99 500ms");
        assert_eq!(advice["followers"][0]["lost"], 50, "{input}");
        assert_eq!(verdicts(&advice), ["fails"]);
    }
}

#[test]
fn a_warning_appears_only_where_it_applies_and_changes_no_verdict() {
    const WARNINGS: [&str; 5] = ["only responses", REQUESTS, "different periods", "last step", "connection setup"];
    let named = ["0.001", "+Inf"].map(|bound| json!({ "__name__": SMOKEPING, "host": "a", "le": bound }));
    let unnamed = ["0.001", "+Inf"].map(|bound| json!({ "host": "a", "le": bound }));
    let with_requests = format!("{}{REQUESTS}{{host=\"a\"}} 950\n", text(SMOKEPING));
    for (input, expected) in [
        (with_requests.clone(), &[][..]),
        (instant_query("", &[("", 950)]), &[]),
        (instant_query(SMOKEPING, &[(REQUESTS, 950)]), &[]),
        (instant_query("", &[(REQUESTS, 950)]), &["different periods"]),
        (text(SMOKEPING), &["only responses", REQUESTS]),
        (with_requests + &text(SMOKEPING).replace("\"a\"", "\"b\""), &["only responses", REQUESTS]),
        (instant_query(SMOKEPING, &[]), &["only responses", REQUESTS]),
        (instant_query("", &[]), &["only responses", REQUESTS]),
        (text("rtt_seconds_bucket"), &["only responses"]),
        (range_query(&named, |_| 950.0), &["only responses", REQUESTS]),
        (range_query(&unnamed, |_| 950.0), &["only responses", REQUESTS, "last step"]),
        (range_query(&unnamed, |step| f64::from(50 * step)), &["only responses", REQUESTS, "last step"]),
        (text(ETCD), &["connection setup"]),
        (instant_query(ETCD, &[]), &["connection setup"]),
        (instant_query("", &[]).replace("host", "To"), &["connection setup"]),
    ] {
        let advice = advise(&input, "--p99 500ms");
        let conditions = advice["conditions"].to_string();
        assert_eq!(
            WARNINGS.into_iter().filter(|part| conditions.contains(part)).collect::<Vec<_>>(),
            expected,
            "{input}"
        );
        assert_eq!(verdicts(&advice)[0], "passes", "{input}");
    }
}

#[test]
fn several_files_share_one_warning() {
    let lab = Lab::new("");
    write(&lab, "a.txt", &text(SMOKEPING));
    write(&lab, "b.txt", &text(SMOKEPING).replace("\"a\"", "\"b\""));
    assert_eq!(lab.ok(&["advise", "--ping", "a.txt", "--ping", "b.txt"]).matches(REQUESTS).count(), 1);
}
