//! The loss that `labctl advise` reads from a Prometheus histogram, and the verdicts of a histogram that cannot show it.

use serde_json::{Value, json};

use crate::advised_latency::{advise, bucket_lines, verdicts};

const SMOKEPING: &str = "smokeping_response_duration_seconds_bucket";
const REQUESTS: &str = "smokeping_requests_total";
const SEND_ERRORS: &str = "smokeping_send_errors_total";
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
    bucket_lines(&[("0.001", 950), ("+Inf", 950)]).replace("rtt_seconds_bucket", name)
}

#[test]
fn requests_without_a_response_are_lost() {
    let count = ("smokeping_response_duration_seconds_count", 950);
    for input in [
        format!("{}{REQUESTS}{{host=\"a\"}} 1000", text(SMOKEPING)),
        instant_query(SMOKEPING, &[(REQUESTS, 1000)]),
        instant_query(SMOKEPING, &[(REQUESTS, 1000), count]),
        format!("{}{REQUESTS}{{host=\"a\"}} 950\n{SEND_ERRORS}{{host=\"a\"}} 50", text(SMOKEPING)),
        instant_query(SMOKEPING, &[(REQUESTS, 951), (SEND_ERRORS, 49)]),
    ] {
        let advice = advise(&input, "--p99 500ms");
        assert_eq!(advice["followers"][0]["lost"], 50, "{input}");
        assert_eq!(verdicts(&advice), ["fails"]);
    }
}

#[test]
fn a_histogram_that_cannot_show_its_loss_confirms_no_limit() {
    let with_requests = format!("{}{REQUESTS}{{host=\"a\"}} 950\n", text(SMOKEPING));
    for (input, reason) in [
        (with_requests.clone(), None),
        (instant_query("", &[("", 950)]), None),
        (instant_query(SMOKEPING, &[(REQUESTS, 950)]), None),
        (instant_query(SMOKEPING, &[(REQUESTS, 950), (SEND_ERRORS, 0)]), None),
        (instant_query(SMOKEPING, &[(SEND_ERRORS, 0)]), Some("does not count the requests")),
        (instant_query("", &[(REQUESTS, 90_000)]), Some("applies a function")),
        (instant_query("", &[("", 100)]), Some("different periods")),
        (text(SMOKEPING), Some("does not count the requests")),
        (instant_query("", &[]), Some("does not count the requests")),
        (text("rtt_seconds_bucket"), Some("does not count the requests")),
        (with_requests.clone() + &with_requests.replace("host", "job=\"b\",host"), Some("several series")),
        (text(ETCD), Some("connection setup")),
        (instant_query("", &[]).replace("host", "To"), Some("connection setup")),
    ] {
        let advice = advise(&input, "--median 500ms --p99 500ms");
        for limit in advice["quorums"][0]["limits"].as_array().unwrap() {
            assert_eq!(limit["verdict"], if reason.is_some() { "not judged" } else { "passes" }, "{input}");
            assert!(reason.is_none_or(|reason| limit["why"].as_str().unwrap().contains(reason)), "{limit}");
        }
        assert_eq!(advice["followers"][0]["lost"].is_null(), reason.is_some(), "{input}");
    }
}

#[test]
fn slow_responses_fail_a_limit_unless_they_include_connection_setup() {
    let buckets = bucket_lines(&[("0.01", 0), ("0.1", 950), ("+Inf", 950)]);
    assert_eq!(verdicts(&advise(&buckets, "--p99 5ms")), ["fails"]);
    assert_eq!(verdicts(&advise(&buckets.replace("rtt_seconds_bucket", ETCD), "--p99 5ms")), ["not judged"]);
}

#[test]
fn requests_that_may_cover_a_longer_period_fail_no_limit() {
    let advice = advise(&instant_query("", &[("", 90_000)]), "--p99 500ms");
    assert_eq!(verdicts(&advice), ["not judged"]);
}

#[test]
fn requests_that_may_be_in_flight_fail_no_limit() {
    let buckets = bucket_lines(&[("0.1", 0), ("0.2", 950), ("+Inf", 950)]);
    for (requests, expected) in [(951, "passes"), (965, "not judged"), (1000, "fails")] {
        let input = format!("{buckets}{REQUESTS}{{host=\"a\"}} {requests}\n");
        assert_eq!(verdicts(&advise(&input, "--p99 600ms")), [expected], "{requests}");
    }
}
