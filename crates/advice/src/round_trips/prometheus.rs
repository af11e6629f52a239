//! Round trips from Prometheus: query responses, and histograms in the text exposition format.

use std::collections::{BTreeMap, HashMap};

use serde::Deserialize;

use super::document::{JsonDocument, MsOfSeconds};
use super::gauges::{Gauges, Labels};
use super::host::{MeasuredHost, RoundTripsProblem, plausible, refuse, whole};
use super::hosts::{MeasuredHosts, Reading, check_size};
use super::text::numbered;
use crate::gap::Gap;
use crate::latency::quantile;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::delays_file::Unit;
use labctl_core::input::excerpt;

/// Reads the text exposition format. Returns `None` if the text contains no histogram.
pub(super) fn read(text: &str) -> Result<Option<Reading>, RoundTripsProblem> {
    let (mut histograms, mut other) = (Histograms::default(), None);
    for (number, line) in numbered(text) {
        let name = line.split('{').next().unwrap_or_default();
        let is_bucket = name.ends_with("_bucket") && line.contains("le=\"");
        if is_bucket && !is_round_trip(name) {
            other = other.or(Some((number, name.trim_end_matches("_bucket"))));
        } else if is_bucket || [REQUESTS, SEND_ERRORS].contains(&name) {
            let message = "malformed Prometheus metric; save the program's output unchanged";
            let (_, mut labels, value) = sample(line).ok_or_else(|| RoundTripsProblem::new(number, message))?;
            labels.insert(NAME.to_owned(), name.to_owned());
            histograms.add(Some(name), labels, value, number)?;
        }
    }
    match other {
        _ if !histograms.is_empty() => Histograms { note: Some(SINCE_START.to_owned()), ..histograms }.finish(),
        Some((line, name)) => refuse(line, no_round_trips_in(Some(name))),
        None => Ok(None),
    }
}

/// Reads query responses. Returns `None` if no document is from Prometheus.
pub(super) fn read_json(documents: &[JsonDocument]) -> Result<Option<Reading>, RoundTripsProblem> {
    let is_response = |document: &&JsonDocument| document.has_any(&["status"]) && document.has_any(&["data", "error"]);
    let (mut gauges, mut histograms) = (Gauges::default(), Histograms::default());
    let mut responses = documents.iter().filter(is_response).peekable();
    if responses.peek().is_none() {
        return Ok(None);
    }
    for document in responses {
        let Response::<SeriesLabels> { data, error } = document.read("Prometheus")?;
        if let Some(error) = error {
            return refuse(document.line, format!("Prometheus rejected the query: {}", excerpt(&error)));
        }
        let series = data.map(|data| data.result).unwrap_or_default();
        if series.iter().any(|series| series.metric.contains_key("le")) {
            add_buckets(document, &mut histograms)?;
        } else {
            add_samples(document, &mut gauges)?;
        }
    }
    if !histograms.is_empty() {
        return histograms.finish();
    }
    gauges.finish()?.map(Some).ok_or_else(|| {
        let message = format!("the query result is empty; {QUERY}");
        RoundTripsProblem::new(documents.first().map_or(1, |document| document.line), message)
    })
}

const SINCE_START: &str = "the histogram's counters cover the time since the exporter started";

const QUERY: &str = "ask for `probe_icmp_duration_seconds{phase=\"rtt\"}` over a range";

/// The counter of the probes that smokeping_prober has sent.
const REQUESTS: &str = "smokeping_requests_total";

/// The counter of the probes that it could not send. They are lost, but are not among its requests.
const SEND_ERRORS: &str = "smokeping_send_errors_total";

/// The label with the name of the metric.
const NAME: &str = "__name__";

/// The shortest time between probes that is allowed for. smokeping_prober's default is one second.
const SHORTEST_INTERVAL_S: f64 = 0.01;

const HISTOGRAM_QUERY: &str = "run the query `{__name__=~\"smokeping_(.*_bucket|requests_total|send_errors_total)\"}`";

const ONLY_LAST_STEP: &str = "only the last step of the range query is used; for a `sum` of counters, that step covers the \
     time since the exporter started";

#[derive(Deserialize)]
struct Response<T> {
    data: Option<Data<T>>,
    error: Option<String>,
}

#[derive(Deserialize)]
struct Data<T> {
    result: Vec<T>,
}

/// The labels of a series, which determine whether its values are times or bucket counts.
#[derive(Deserialize)]
struct SeriesLabels {
    metric: Labels,
}

#[derive(Deserialize)]
struct Series<V> {
    metric: Labels,
    /// The timestamps and values of a range query.
    #[serde(default = "Vec::new")]
    values: Vec<(f64, V)>,
    /// The timestamp and value of an instant query.
    value: Option<(f64, V)>,
}

/// Adds the buckets of a histogram and the number of requests, each with the last value of its series.
fn add_buckets(document: &JsonDocument, histograms: &mut Histograms) -> Result<(), RoundTripsProblem> {
    let response: Response<Series<String>> = document.read("Prometheus")?;
    for series in response.data.into_iter().flat_map(|data| data.result) {
        // Functions such as `sum` and `increase` remove the name.
        let name = series.metric.get(NAME).cloned();
        if let Some(name) = name.as_deref().filter(|name| ![REQUESTS, SEND_ERRORS].contains(name)) {
            if !is_round_trip(name) {
                return refuse(document.line, no_round_trips_in(Some(name.trim_end_matches("_bucket"))));
            }
            if !series.metric.contains_key("le") {
                // Series such as `_sum` and `_count` must not count as requests.
                continue;
            }
            let range = if series.values.is_empty() { "" } else { ", and not the queried range" };
            histograms.note = Some(format!("{SINCE_START}{range}"));
        }
        histograms.has_unnamed_range |= name.is_none() && !series.values.is_empty();
        let last = series.values.last().or(series.value.as_ref()).and_then(|(_, value)| value.parse().ok());
        let count = last
            .ok_or_else(|| RoundTripsProblem::new(document.line, "each bucket of the histogram must have a count"))?;
        histograms.add(name.as_deref(), series.metric, count, document.line)?;
    }
    Ok(())
}

fn add_samples(document: &JsonDocument, gauges: &mut Gauges) -> Result<(), RoundTripsProblem> {
    let response: Response<Series<MsOfSeconds>> = document.read("Prometheus")?;
    let all = response.data.map(|data| data.result).unwrap_or_default();
    let timestamps = || all.iter().flat_map(|series| &series.values).map(|(seconds, _)| whole(seconds * 1000.0));
    let range = [timestamps().min().unwrap_or(0), timestamps().max().unwrap_or(0)];
    let pairs = all.iter().flat_map(|series| series.values.array_windows());
    let gaps_ms = pairs.map(|[(earlier, _), (later, _)]| (later - earlier) * 1000.0).filter(|ms| *ms >= 1.0);
    // Most gaps may contain missing steps, and a raw series has an extra scrape after a restart of Prometheus.
    let step = quantile(gaps_ms.collect(), 0.1).map(whole);
    for series in all {
        let name = series.metric.get(NAME).map(String::as_str);
        match series.metric.get("phase").map(String::as_str) {
            Some("rtt") if name.is_none_or(|name| name == "probe_icmp_duration_seconds") => {}
            Some("resolve" | "setup") => continue,
            _ => return refuse(document.line, no_round_trips_in(name)),
        }
        let host = host_of(&series.metric, document.line)?.to_owned();
        let values = series.values.into_iter().chain(series.value);
        let steps = values.map(|(seconds, MsOfSeconds(ms))| (whole(seconds * 1000.0), ms)).collect_btree();
        gauges.add(host, series.metric, &steps, range, step, document.line)?;
    }
    Ok(())
}

/// Whether a metric measures network round trips without any processing time.
fn is_round_trip(name: &str) -> bool {
    ["rtt", "round_trip", "smokeping_response"].iter().any(|word| name.contains(word))
}

fn no_round_trips_in(name: Option<&str>) -> String {
    let reason = match name {
        Some("probe_duration_seconds") => "`probe_duration_seconds` includes the DNS lookup".to_owned(),
        Some(name) => format!("`{}` is not a known round-trip metric", excerpt(name)),
        None => "the query result does not name its metric".to_owned(),
    };
    format!("{reason}; {QUERY}, or {HISTOGRAM_QUERY}")
}

/// Parses a line of the exposition format into the metric name, labels and value.
fn sample(line: &str) -> Option<(&str, Labels, f64)> {
    let (name, mut rest) = line.split_once('{')?;
    let mut labels = Labels::new();
    while !rest.starts_with('}') {
        let (label, after) = rest.split_once("=\"")?;
        let mut is_escaped = false;
        let end = after.find(|c| {
            let is_end = c == '"' && !is_escaped;
            is_escaped = c == '\\' && !is_escaped;
            is_end
        })?;
        labels.insert(label.trim().to_owned(), after[..end].to_owned());
        rest = after[end + 1..].trim_start_matches([',', ' ']);
    }
    Some((name, labels, rest[1..].split_whitespace().next()?.parse().ok()?))
}

/// The value of the label that names the probed host. `host` may name the prober, so unambiguous labels come first.
fn host_of(labels: &Labels, line: usize) -> Result<&str, RoundTripsProblem> {
    const NAMES: [&str; 5] = ["To", "target", "host", "instance", "ip"];
    let name = NAMES.iter().find_map(|name| labels.get(*name));
    name.map(String::as_str).ok_or_else(|| {
        RoundTripsProblem::new(line, format!("a series must name its host in one of the labels {}", NAMES.join(", ")))
    })
}

/// The histograms of a file, one for each host.
#[derive(Default)]
struct Histograms {
    /// In the order of the file.
    histograms: Vec<Histogram>,
    indexes: HashMap<String, usize>,
    /// The period that the counts cover, if it is known.
    note: Option<String>,
    /// Whether a range query returned a series without a metric name, whose period is unknown.
    has_unnamed_range: bool,
}

fn is_from_etcd(name: Option<&str>, labels: &Labels) -> bool {
    name.map_or(labels.contains_key("To"), |name| name.contains("etcd_network_peer"))
}

/// The sum of a host's series, such as one per address. Buckets are counters, so only the last sample of a series is
/// used.
#[derive(Default)]
struct Histogram {
    host: String,
    line: usize,
    is_from_etcd: bool,
    /// Keyed by the bits of the upper bound, which sort like the non-negative numbers that they encode.
    buckets: BTreeMap<u64, BTreeMap<Labels, f64>>,
    requests: BTreeMap<Labels, f64>,
    send_errors: BTreeMap<Labels, f64>,
}

impl Histograms {
    fn is_empty(&self) -> bool {
        self.histograms.iter().all(|histogram| histogram.buckets.is_empty())
    }

    /// Adds a bucket, or a counter of probes if there is no label `le`.
    fn add(&mut self, name: Option<&str>, labels: Labels, count: f64, line: usize) -> Result<(), RoundTripsProblem> {
        check_size(self.histograms.len(), 0, line)?;
        let host = host_of(&labels, line)?;
        let index = *self.indexes.entry(host.to_owned()).or_insert(self.histograms.len());
        if index == self.histograms.len() {
            let is_from_etcd = is_from_etcd(name, &labels);
            self.histograms.push(Histogram { host: host.to_owned(), line, is_from_etcd, ..Histogram::default() });
        }
        let histogram = &mut self.histograms[index];
        let series = match labels.get("le").map(|bound| bound.parse::<f64>()) {
            Some(Ok(bound)) if bound >= 0.0 => histogram.buckets.entry(bound.abs().to_bits()).or_default(),
            Some(_) => return refuse(line, "the label `le` must be a number of seconds, or +Inf"),
            None if name == Some(SEND_ERRORS) => &mut histogram.send_errors,
            None => &mut histogram.requests,
        };
        series.insert(labels, count);
        Ok(())
    }

    fn finish(self) -> Result<Option<Reading>, RoundTripsProblem> {
        let mut hosts = MeasuredHosts::default();
        for histogram in self.histograms.iter().filter(|histogram| !histogram.buckets.is_empty()) {
            hosts.add(histogram.to_host()?, histogram.line)?;
            let host = hosts.host(&histogram.host, histogram.line)?;
            host.doubtful = histogram.doubtful(histogram.unanswered());
            if let Some(gap) = histogram.gap(host.doubtful) {
                host.add_gap(gap);
            }
        }
        if self.has_unnamed_range {
            hosts.note(ONLY_LAST_STEP.to_owned());
        }
        Ok(hosts.finish("Prometheus histogram", Vec::from_iter(self.note)))
    }
}

impl Histogram {
    fn gap(&self, doubtful: u64) -> Option<Gap> {
        if self.is_from_etcd {
            Some(Gap::ConnectionSetup)
        } else if self.buckets.values().any(|series| series.len() > 1) {
            Some(Gap::SeveralPaths)
        } else if self.requests.is_empty() {
            Some(Gap::UncountedLoss)
        } else if self.may_mix_periods() {
            Some(Gap::MixedPeriods)
        } else if doubtful > 0 {
            Some(if self.is_named() { Gap::InFlight } else { Gap::UnknownPeriods })
        } else {
            None
        }
    }

    /// Whether the buckets are the exporter's own counters. A function removes their name.
    fn is_named(&self) -> bool {
        self.buckets.values().flat_map(BTreeMap::keys).any(|labels| labels.contains_key(NAME))
    }

    /// Whether a function was applied to only the buckets or only the requests, or the responses outnumber the requests.
    fn may_mix_periods(&self) -> bool {
        let surplus = whole(self.answered() - self.requests.values().sum::<f64>());
        surplus > self.max_in_flight()
            || self.requests.keys().any(|labels| labels.contains_key(NAME) != self.is_named())
    }

    /// The number of probes that can be in flight at once, given the slowest bucket that has a response.
    fn max_in_flight(&self) -> u64 {
        let mut slowest_s = 0.0;
        let mut before = 0.0;
        for (bound, series) in &self.buckets {
            let count: f64 = series.values().sum();
            let bound_s = f64::from_bits(*bound);
            if count > before && bound_s.is_finite() {
                slowest_s = bound_s;
            }
            before = count;
        }
        whole((slowest_s / SHORTEST_INTERVAL_S).ceil()).max(1)
    }

    /// How many of the `unanswered` requests need not be lost. The result of a function does not show its period, so the
    /// requests may cover a longer one than the buckets.
    fn doubtful(&self, unanswered: u64) -> u64 {
        if self.is_named() { unanswered.min(self.max_in_flight()) } else { unanswered }
    }

    fn to_host(&self) -> Result<MeasuredHost, RoundTripsProblem> {
        let problem = |message: &str| {
            RoundTripsProblem::new(self.line, format!("the histogram of `{}` {message}", excerpt(&self.host)))
        };
        let mut quantiles: Vec<(f64, f64)> = Vec::new();
        let total = match self.buckets.last_key_value() {
            Some((bound, series)) if *bound == f64::INFINITY.to_bits() => series.values().sum::<f64>(),
            _ => return Err(problem("has no bucket with le=\"+Inf\"; save all of its buckets")),
        };
        if total == 0.0 {
            return Ok(MeasuredHost::with_lost(&self.host, self.lost()));
        }
        let mut before = 0.0;
        for (bound, series) in &self.buckets {
            let count = series.values().sum::<f64>();
            if !count.is_finite() || count < before {
                return Err(problem("must have counts that grow with `le`; save all of its buckets at one time"));
            }
            let ms = Unit::Seconds.to_ms(f64::from_bits(*bound));
            if count == 0.0 {
                // An empty bucket gives a lower bound for all round trips.
                quantiles = vec![(0.0, ms)];
            } else if before < total && ms.is_finite() {
                // An empty inner bucket is kept, because it shows that the remaining round trips are slower.
                quantiles.push((count / total, plausible(ms, self.line)?));
            }
            before = count;
        }
        let host = MeasuredHost::with_quantiles(&self.host, quantiles);
        Ok(MeasuredHost { answered: whole(total), lost: self.lost(), has_counts: true, ..host })
    }

    fn answered(&self) -> f64 {
        self.buckets.last_key_value().map_or(0.0, |(_, series)| series.values().sum())
    }

    fn unanswered(&self) -> u64 {
        if self.may_mix_periods() { 0 } else { whole(self.requests.values().sum::<f64>() - self.answered()) }
    }

    fn lost(&self) -> u64 {
        let unsent = if self.is_named() { whole(self.send_errors.values().sum()) } else { 0 };
        self.unanswered().saturating_add(unsent)
    }
}
