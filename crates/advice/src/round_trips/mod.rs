//! Files of round trips that people have measured already, each as its program writes it. They are recognised by their
//! content.
//!
//! A reader of a form returns `None` if the text is of another form, and a problem if it is of its own but cannot be
//! used.

mod cloudping;
mod document;
mod fping;
mod host;
mod measured_table;
mod mtr;
mod perf;
mod ping;
mod ping_line;
mod postgres;
mod prometheus;
mod text;

pub use self::cloudping::region_round_trips;
use self::host::refuse;
pub use self::host::{MeasuredHost, RoundTimes, RoundTrips, RoundTripsProblem};
use labctl_core::config::saved_text::{decode, refuse_pointer};

const MOST_BYTES: usize = 64 << 20;

const ACCEPTED: &str = "the output of ping, fping, `mtr --json`, `mtr --csv`, sockperf or `netperf -t TCP_RR`, \
     an answer or a histogram of Prometheus, pg_stat_replication as CSV, a table of cloudping, \
     or a CSV file with the header `host,rtt_ms`";

/// Reads a file of measured round trips. `name` is that of the file; it names the host where the content does not.
///
/// # Errors
/// If the file is of no known form, or a value in it cannot be a round trip.
pub fn read_round_trips(content: &[u8], name: &str) -> Result<RoundTrips, RoundTripsProblem> {
    if content.len() > MOST_BYTES {
        return refuse(1, "the file must have at most 64 MiB; a minute of pings is enough");
    }
    if let Some(message) = refuse_pointer(content) {
        return refuse(1, message);
    }
    let text = text::plain(&text_of(content)?);
    if text.trim().is_empty() {
        return refuse(1, format!("the file is empty; it must hold {ACCEPTED}"));
    }
    refuse_others(&text)?;
    let documents = document::documents(&text)?;
    let found = match documents.as_slice() {
        [] => read_text(&text, name)?,
        documents => read_json(documents)?,
    };
    let line = documents.first().map_or(1, |document| document.line);
    found
        .ok_or_else(|| RoundTripsProblem::new(line, format!("no round trips are found; the file must hold {ACCEPTED}")))
}

fn read_text(text: &str, name: &str) -> Result<Option<RoundTrips>, RoundTripsProblem> {
    let readers: [&dyn Fn() -> Result<Option<RoundTrips>, RoundTripsProblem>; 8] = [
        &|| perf::read_sockperf(text, name),
        &|| perf::read_netperf(text, name),
        &|| prometheus::read(text),
        &|| ping::read(text, name),
        &|| fping::read(text),
        &|| mtr::read(text),
        &|| postgres::read(text),
        &|| measured_table::read(text),
    ];
    readers.iter().find_map(|read| read().transpose()).transpose()
}

fn read_json(documents: &[document::JsonDocument]) -> Result<Option<RoundTrips>, RoundTripsProblem> {
    let readers = [fping::read_json, mtr::read_json, cloudping::read_json, prometheus::read_json];
    readers.iter().find_map(|read| read(documents).transpose()).transpose()
}

/// The text of a file. Windows saves what ping prints in the console's own code page. Only letters beyond ASCII differ
/// from UTF-8 there, and ping's output is understood without them.
fn text_of(content: &[u8]) -> Result<String, RoundTripsProblem> {
    if content.starts_with(b"RRD\0") {
        let message =
            "this is a round-robin database, as of SmokePing; export it as a CSV file with the header `host,rtt_s`";
        return refuse(1, message);
    }
    // `ping -a` rings the bell, 7.
    let is_binary = |text: &str| text.contains(|c: char| c < '\u{7}');
    let (text, problem) = match decode(content) {
        Ok(text) => (text, None),
        Err(problem) => (String::from_utf8_lossy(content).replace("\r\n", "\n"), Some(problem)),
    };
    if is_binary(&text) {
        return refuse(1, format!("the file is no text; it must hold {ACCEPTED}"));
    }
    match problem {
        Some((line, message)) if !matches!(ping::read(&text, ""), Ok(Some(_))) => refuse(line, message),
        _ => Ok(text),
    }
}

const REQUESTS: &str =
    "times whole requests, with the store's own work in them; measure the network alone, as with `ping -c 300 HOST`";
const THROUGHPUT: &str = "measures how much a link carries, not how long an answer takes; use `ping -c 300 HOST`";

/// A program, what only its output has in it, and why that is refused.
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
    ("mtr", &["Loss%   Snt   Last"], "has printed its table for people; save that of `mtr --json HOST`"),
    ("traceroute", &[" hops max"], "shows the way to a host; use `ping -c 300 HOST` for its round trips"),
];

/// Refuses the output of a program that is known not to give round trips.
fn refuse_others(text: &str) -> Result<(), RoundTripsProblem> {
    for (program, signs, reason) in PROGRAMS {
        if let Some(at) = signs.iter().find_map(|sign| text.find(sign)) {
            let line = text[..at].matches('\n').count() + 1;
            return refuse(line, format!("{program} {reason}"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod refusal_tests;
#[cfg(test)]
mod tests;
