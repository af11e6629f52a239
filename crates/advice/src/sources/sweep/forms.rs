//! Records a network as each tool would.

use std::fmt::Write as _;

use rand::rngs::ChaCha8Rng;
use serde_json::{Value, json};

use super::network::Link;
use crate::latency::quantile;

pub(super) const PROBES: u32 = 320;
const INTERVAL_MS: f64 = 200.0;
/// The interval of the manual's PostgreSQL query.
const SNAPSHOT_MS: f64 = 5.0;

pub(super) struct Form {
    pub(super) name: &'static str,
    pub(super) record: fn(&[Link], &mut ChaCha8Rng) -> String,
    pub(super) duration_ms: f64,
    /// TCP turns a loss into a delay, so these forms record the network without its loss.
    pub(super) uses_tcp: bool,
    /// Whether the form has a line or an object per probe, which makes it slow to read.
    pub(super) is_long: bool,
    /// How far the form's upper bound may exceed a quiet link's maximum. Infinite if the form cannot confirm a limit.
    pub(super) resolution_ms: f64,
}

const fn form(name: &'static str, record: fn(&[Link], &mut ChaCha8Rng) -> String) -> Form {
    Form { name, record, duration_ms: PROBES as f64 * INTERVAL_MS, uses_tcp: false, is_long: false, resolution_ms: 0.0 }
}

pub(super) const FORMS: [Form; 13] = [
    form("fping -C", fping),
    Form { is_long: true, ..form("table", table) },
    Form { is_long: true, ..form("ping, in turn", pings_in_turn) },
    form("ping -q", quiet_pings),
    form("fping -c -q", fping_summary),
    form("mtr", mtr),
    Form { is_long: true, ..form("range query", range_query) },
    form("histogram", histogram),
    form("sockperf", sockperf),
    Form { resolution_ms: f64::INFINITY, ..form("buckets only", buckets) },
    Form { uses_tcp: true, ..form("netperf", netperf) },
    Form {
        uses_tcp: true,
        duration_ms: PROBES as f64 * SNAPSHOT_MS,
        is_long: true,
        resolution_ms: SNAPSHOT_MS,
        ..form("PostgreSQL", |links, _| snapshots(links, true))
    },
    Form {
        uses_tcp: true,
        is_long: true,
        resolution_ms: f64::INFINITY,
        ..form("PostgreSQL, untimed", |links, _| snapshots(links, false))
    },
];

/// The probes of one host. A lost probe is infinite.
struct Run {
    host: String,
    times_ms: Vec<f64>,
}

impl Run {
    fn responses_ms(&self) -> Vec<f64> {
        self.times_ms.iter().copied().filter(|ms| ms.is_finite()).collect()
    }

    fn quantile_ms(&self, p: f64) -> f64 {
        quantile(self.responses_ms(), p).unwrap()
    }

    fn loss_percent(&self) -> f64 {
        100.0 - 100.0 * self.responses_ms().len() as f64 / f64::from(PROBES)
    }
}

/// Probes each link, starting `offset_ms` after the previous one.
fn runs(links: &[Link], offset_ms: f64, rng: &mut ChaCha8Rng) -> Vec<Run> {
    let mut runs = Vec::new();
    for (index, link) in (0..).zip(links) {
        let start_ms = f64::from(index) * offset_ms;
        // Evenly spaced probes could keep missing a stall whose period is a multiple of their interval.
        let sent_ms =
            (0..PROBES).map(f64::from).map(|probe| (probe + (probe * probe * 0.618_034).fract()) * INTERVAL_MS);
        let times_ms = sent_ms.map(|ms| link.probe_ms(start_ms + ms, rng)).collect();
        runs.push(Run { host: format!("192.0.2.{}", index + 2), times_ms });
    }
    runs
}

fn each(links: &[Link], rng: &mut ChaCha8Rng, format: fn(&Run) -> String) -> String {
    runs(links, 0.0, rng).iter().map(format).collect()
}

fn cell(ms: f64) -> String {
    if ms.is_finite() { format!("{ms:.3}") } else { "-".to_owned() }
}

fn fping(links: &[Link], rng: &mut ChaCha8Rng) -> String {
    each(links, rng, |run| {
        format!("{} : {}\n", run.host, Vec::from_iter(run.times_ms.iter().copied().map(cell)).join(" "))
    })
}

fn table(links: &[Link], rng: &mut ChaCha8Rng) -> String {
    let mut text = "host,round,rtt_ms\n".to_owned();
    for Run { host, times_ms } in runs(links, 0.0, rng) {
        for (round, ms) in times_ms.into_iter().enumerate() {
            writeln!(text, "{host},{round},{}", cell(ms)).unwrap();
        }
    }
    text
}

fn ping_header(Run { host, .. }: &Run) -> String {
    format!("PING {host} ({host}) 56(84) bytes of data.\n")
}

fn ping_summary(run: &Run) -> String {
    let [min, max] = [0.0, 1.0].map(|p| cell(run.quantile_ms(p)));
    format!(
        "\n--- {} ping statistics ---\n{PROBES} packets transmitted, {} received, {}% packet loss\n\
         rtt min/avg/max/mdev = {min}/{min}/{max}/0.1 ms\n",
        run.host,
        run.responses_ms().len(),
        run.loss_percent()
    )
}

fn pings_in_turn(links: &[Link], rng: &mut ChaCha8Rng) -> String {
    let mut text = String::new();
    for run in runs(links, f64::from(PROBES) * INTERVAL_MS, rng) {
        text += &ping_header(&run);
        for (sequence, ms) in (1..).zip(&run.times_ms).filter(|(_, ms)| ms.is_finite()) {
            writeln!(text, "64 bytes from {}: icmp_seq={sequence} ttl=64 time={ms:.3} ms", run.host).unwrap();
        }
        text += &ping_summary(&run);
    }
    text
}

fn quiet_pings(links: &[Link], rng: &mut ChaCha8Rng) -> String {
    each(links, rng, |run| ping_header(run) + &ping_summary(run))
}

fn fping_summary(links: &[Link], rng: &mut ChaCha8Rng) -> String {
    each(links, rng, |run| {
        let [min, max] = [0.0, 1.0].map(|p| cell(run.quantile_ms(p)));
        let received = run.responses_ms().len();
        format!("{} : xmt/rcv/%loss = {PROBES}/{received}/0%, min/avg/max = {min}/{min}/{max}\n", run.host)
    })
}

fn mtr(links: &[Link], rng: &mut ChaCha8Rng) -> String {
    let rows = each(links, rng, |run| {
        let [min, max] = [0.0, 1.0].map(|p| run.quantile_ms(p));
        format!("MTR.0.95,{0},1,{0},{1:.2},{PROBES},{min:.2},{max:.2}\n", run.host, run.loss_percent())
    });
    format!("Mtr_Version,Host,Hop,Ip,Loss%,Snt,Best,Wrst\n{rows}")
}

/// The scrapes of the targets are staggered, and two steps show each scrape.
fn range_query(links: &[Link], rng: &mut ChaCha8Rng) -> String {
    let mut result = Vec::new();
    for Run { host, times_ms } in runs(links, INTERVAL_MS / links.len() as f64, rng) {
        let seconds = times_ms.into_iter().flat_map(|ms| [if ms.is_finite() { ms / 1000.0 } else { 0.0 }; 2]);
        let values: Value = (1..).zip(seconds).map(|(step, value)| json!([step, format!("{value:.9}")])).collect();
        result.push(json!({ "metric": { "instance": host, "phase": "rtt" }, "values": values }));
    }
    json!({ "status": "success", "data": { "result": result } }).to_string()
}

/// The buckets grow by half, and end at 146 ms.
fn bucket_lines(run: &Run) -> String {
    let responses_ms = run.responses_ms();
    let mut text = String::new();
    for bound_ms in (0..15).map(|index| 0.5 * 1.5_f64.powi(index)).chain([f64::INFINITY]) {
        let count = responses_ms.iter().filter(|ms| **ms <= bound_ms).count();
        let labels = format!("host=\"{}\",le=\"{}\"", run.host, bound_ms / 1000.0);
        writeln!(text, "smokeping_response_duration_seconds_bucket{{{labels}}} {count}").unwrap();
    }
    text
}

fn buckets(links: &[Link], rng: &mut ChaCha8Rng) -> String {
    each(links, rng, bucket_lines)
}

fn histogram(links: &[Link], rng: &mut ChaCha8Rng) -> String {
    each(links, rng, |run| format!("{}smokeping_requests_total{{host=\"{}\"}} {PROBES}\n", bucket_lines(run), run.host))
}

fn sockperf(links: &[Link], rng: &mut ChaCha8Rng) -> String {
    each(links, rng, |run| {
        let received = run.responses_ms().len();
        let mut text = format!(
            "[ 0] IP = {} PORT = 11111\nsockperf: # dropped messages = {};\nsockperf: Summary: Round trip is 1 usec\n\
             sockperf: Total {received} observations\n",
            run.host,
            run.times_ms.len() - received
        );
        let names = ["<MIN> observation", "percentile 50", "percentile 90", "percentile 99", "<MAX> observation"];
        for (name, p) in names.into_iter().zip([0.0, 0.5, 0.9, 0.99, 1.0]) {
            writeln!(text, "sockperf: ---> {name} = {:.3}", 1000.0 * run.quantile_ms(p)).unwrap();
        }
        text
    })
}

/// The minimum was not requested.
fn netperf(links: &[Link], rng: &mut ChaCha8Rng) -> String {
    each(links, rng, |run| {
        let mut text = format!("MIGRATED TCP REQUEST/RESPONSE TEST from leader () to {} ()\n", run.host);
        for (name, p) in [("P50", 0.5), ("P90", 0.9), ("P99", 0.99), ("MAX", 1.0)] {
            writeln!(text, "{name}_LATENCY={:.0}", 1000.0 * run.quantile_ms(p)).unwrap();
        }
        text
    })
}

/// The latest whole millisecond whose write the standby has acknowledged.
fn last_acknowledged_ms(link: &Link, now_ms: f64) -> f64 {
    let mut written_ms = now_ms - 512.0;
    for step_ms in (0..9).rev().map(|bit| f64::from(1 << bit)) {
        if written_ms + step_ms + link.round_trip_ms(written_ms + step_ms) <= now_ms {
            written_ms += step_ms;
        }
    }
    written_ms
}

/// The primary writes one byte of WAL per millisecond.
fn snapshots(links: &[Link], is_timed: bool) -> String {
    const START: u32 = 10_000;
    let columns = if is_timed { ",pg_current_wal_flush_lsn,epoch" } else { "" };
    let mut text = format!("pid,application_name,flush_lsn,flush_lag{columns}\n");
    for snapshot in 0..PROBES {
        let now_ms = f64::from(snapshot) * if is_timed { SNAPSHOT_MS } else { INTERVAL_MS };
        for (pid, link) in links.iter().enumerate() {
            let written_ms = last_acknowledged_ms(link, now_ms);
            let [flushed, primary] = [written_ms, now_ms].map(|ms| (ms + f64::from(START)) as u32);
            write!(text, "{pid},s{pid},0/{flushed:X},0:0:{:.6}", link.round_trip_ms(written_ms) / 1000.0).unwrap();
            if is_timed {
                write!(text, ",0/{primary:X},{}", now_ms / 1000.0).unwrap();
            }
            text.push('\n');
        }
    }
    text
}
