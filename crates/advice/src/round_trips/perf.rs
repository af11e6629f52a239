//! The output of sockperf and netperf, which time requests and responses in microseconds.

use super::host::{MeasuredHost, RoundTripsProblem, plausible, refuse};
use super::hosts::{MeasuredHosts, Reading};
use super::text::{leading_number, numbered, stem};
use labctl_core::config::delays_file::Unit;
use labctl_core::input::excerpt;

/// The statistics of one server.
struct Run<'a> {
    name: &'a str,
    /// The line on which the statistics start.
    line: usize,
    /// 0 if the tool does not report the count.
    answered: u64,
    lost: u64,
    quantiles: Vec<(f64, f64)>,
}

impl<'a> Run<'a> {
    fn new(name: &'a str, line: usize, lost: u64) -> Self {
        Self { name, line, answered: 0, lost, quantiles: Vec::new() }
    }
}

/// Converts the runs to hosts. A run without quantiles is rejected with the message `no_quantiles`.
fn into_hosts(runs: Vec<Run>, no_quantiles: &str) -> Result<MeasuredHosts, RoundTripsProblem> {
    let mut hosts = MeasuredHosts::default();
    for Run { name, line, answered, lost, quantiles } in runs {
        if quantiles.is_empty() {
            return refuse(line, no_quantiles);
        }
        let host = MeasuredHost::with_quantiles(name, quantiles);
        hosts.add(MeasuredHost { answered: answered.max(1), lost, has_counts: answered > 0, ..host }, line)?;
    }
    Ok(hosts)
}

/// Reads one or more runs of sockperf, whose "latency" is half a round trip. Returns `None` for any other text.
pub(super) fn read_sockperf(text: &str, file: &str) -> Result<Option<Reading>, RoundTripsProblem> {
    let mut runs: Vec<Run> = Vec::new();
    let (mut servers, mut server, mut lost) = (Vec::new(), 0, 0);
    let (mut factor, mut is_halved) = (1.0, false);
    for (number, line) in numbered(text) {
        // `[ 0] IP = 10.0.2.7        PORT = 11111 # UDP`
        if let Some((index, address)) = line.strip_prefix('[').and_then(|line| line.split_once("] IP = ")) {
            if index.trim() == "0" {
                servers.clear();
            }
            servers.extend(address.split_whitespace().next());
            server = 0;
        }
        let Some((_, line)) = line.split_once("sockperf: ") else { continue };
        if let Some((_, index)) = line.split_once("statistics for Server No: ") {
            server = index.trim().parse().unwrap_or_default();
        } else if let Some((_, dropped)) = line.split_once("dropped messages = ") {
            lost = dropped.split(';').next().and_then(|dropped| dropped.trim().parse().ok()).unwrap_or_default();
        } else if let Some(summary) = line.strip_prefix("Summary: ") {
            let is_half = summary.starts_with("Latency");
            if !is_half && !summary.starts_with("Round trip") {
                return refuse(number, "sockperf measured throughput, not latency; run `sockperf ping-pong`");
            }
            is_halved |= is_half;
            factor = if is_half { 2.0 } else { 1.0 };
            runs.push(Run::new(servers.get(server).copied().unwrap_or_else(|| stem(file)), number, lost));
        } else if let Some(run) = runs.last_mut() {
            if let Some((count, _)) = line.strip_prefix("Total ").and_then(|line| line.split_once(" observations")) {
                run.answered = count.parse().unwrap_or_default();
            }
            run.quantiles.extend(sockperf_quantile(line, number, factor)?);
        }
    }
    let note = "sockperf's latency is half of a round trip, so it is doubled";
    let notes = is_halved.then(|| note.to_owned()).into_iter().collect();
    let no_quantiles = "sockperf printed only an average, which does not determine the median; save its whole output";
    Ok(into_hosts(runs, no_quantiles)?.finish("sockperf", notes))
}

/// Parses `---> percentile 99.000 =  181.400` or `---> <MAX> observation = ...` into a fraction and milliseconds.
fn sockperf_quantile(line: &str, number: usize, factor: f64) -> Result<Option<(f64, f64)>, RoundTripsProblem> {
    let Some((label, value)) = line.strip_prefix("---> ").and_then(|line| line.split_once('=')) else {
        return Ok(None);
    };
    let share = match label.trim() {
        "<MIN> observation" => Some(0.0),
        "<MAX> observation" => Some(1.0),
        // 99.9 / 100 is 0.9990000000000001.
        label => label
            .strip_prefix("percentile ")
            .and_then(|percent| percent.trim().parse().ok())
            .map(|percent: f64| (percent * 1e4).round() / 1e6),
    };
    let Some((share, (value, _))) = share.zip(leading_number(value.trim())) else {
        return refuse(number, "malformed sockperf percentile; save its output unchanged");
    };
    Ok(Some((share, plausible(Unit::Microseconds.to_ms(value * factor), number)?)))
}

const NETPERF: &str = "netperf -t TCP_RR -H HOST -- -k MIN_LATENCY,P50_LATENCY,P90_LATENCY,P99_LATENCY,MAX_LATENCY";

/// netperf's quantiles: the fraction, the name with `-k`, and the name with `-o`.
const QUANTILES: [(f64, &str, &str); 5] = [
    (0.0, "MIN_LATENCY", "Minimum Latency Microseconds"),
    (0.5, "P50_LATENCY", "50th Percentile Latency Microseconds"),
    (0.9, "P90_LATENCY", "90th Percentile Latency Microseconds"),
    (0.99, "P99_LATENCY", "99th Percentile Latency Microseconds"),
    (1.0, "MAX_LATENCY", "Maximum Latency Microseconds"),
];

/// Reads one or more runs of netperf. Returns `None` for any other text.
pub(super) fn read_netperf(text: &str, file: &str) -> Result<Option<Reading>, RoundTripsProblem> {
    let mut runs: Vec<Run> = Vec::new();
    let mut header: Vec<&str> = Vec::new();
    for (number, line) in numbered(text) {
        if let Some((test, ends)) = line.split_once(" TEST from ") {
            if !test.contains("REQUEST/RESPONSE") {
                return refuse(number, format!("netperf measured throughput, not latency; run `{NETPERF}`"));
            }
            let name = ends.split_once(" to ").and_then(|(_, to)| to.split_whitespace().next());
            runs.push(Run::new(name.unwrap_or_else(|| stem(file)), number, 0));
        }
        let values: Vec<(&str, &str)> = if line.contains(" Latency Microseconds") {
            header = line.split(',').collect();
            continue;
        } else if header.is_empty() {
            line.trim().split_once('=').into_iter().collect()
        } else {
            std::mem::take(&mut header).into_iter().zip(line.split(',')).collect()
        };
        for (name, value) in values {
            let Some((share, ms)) = netperf_quantile(name.trim(), value.trim(), number)? else { continue };
            // Without its first line, netperf does not name the host.
            if runs.last().is_none_or(|run| run.quantiles.iter().any(|(known, _)| known.total_cmp(&share).is_eq())) {
                runs.push(Run::new(stem(file), number, 0));
            }
            runs.last_mut().into_iter().for_each(|run| run.quantiles.push((share, ms)));
        }
    }
    let no_quantiles = format!("netperf printed no quantiles; run `{NETPERF}`");
    Ok(into_hosts(runs, &no_quantiles)?.finish("netperf", Vec::new()))
}

/// Parses a field into a fraction and milliseconds. Returns `None` if the field is not a quantile.
fn netperf_quantile(name: &str, value: &str, line: usize) -> Result<Option<(f64, f64)>, RoundTripsProblem> {
    let Some((share, ..)) = QUANTILES.iter().find(|(_, key, title)| [*key, *title].contains(&name)) else {
        return Ok(None);
    };
    let Ok(microseconds) = value.parse() else {
        return refuse(line, format!("`{name}` must be a number of microseconds, not `{}`", excerpt(value)));
    };
    Ok(Some((*share, plausible(Unit::Microseconds.to_ms(microseconds), line)?)))
}
