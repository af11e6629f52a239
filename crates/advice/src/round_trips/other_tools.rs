//! Recognizes the output of tools that do not measure round trips, so that the error can say what to use instead.

use super::host::{RoundTripsProblem, refuse};

const REQUESTS: &str =
    "times whole requests, including the server's processing; measure the network alone, as with `ping -c 300 HOST`";
const THROUGHPUT: &str = "measures throughput, not latency; use `ping -c 300 HOST`";

/// Each entry has a tool, strings that identify its output, and the reason for rejecting it.
const PROGRAMS: [(&str, &[&str], &str); 11] = [
    ("k6", &["http_req_duration", "iteration_duration"], REQUESTS),
    ("oha", &["\"latencyPercentiles\"", "Response time distribution:"], REQUESTS),
    ("hey", &["response-time,DNS+dialup", "Response time histogram:"], REQUESTS),
    ("vegeta", &["Latencies     [min", "\"bytes_in\""], REQUESTS),
    ("wrk", &["Thread Stats   Avg"], REQUESTS),
    ("ab", &["This is ApacheBench", "Time per request:"], REQUESTS),
    ("pgbench", &["latency average = "], REQUESTS),
    ("redis-benchmark", &["requests completed in"], REQUESTS),
    ("iperf", &["\"bits_per_second\"", "[ ID] Interval"], THROUGHPUT),
    ("mtr", &["Loss%   Snt   Last"], "text reports are not supported; save the output of `mtr --json HOST`"),
    ("traceroute", &[" hops max"], "shows the route to a host; use `ping -c 300 HOST` for its round trips"),
];

pub(super) fn reject(text: &str) -> Result<(), RoundTripsProblem> {
    for (program, markers, reason) in PROGRAMS {
        if let Some(at) = markers.iter().find_map(|marker| text.find(marker)) {
            let line = text[..at].matches('\n').count() + 1;
            return refuse(line, format!("{program} {reason}"));
        }
    }
    Ok(())
}
