//! Overhead (measured latency minus injected delay), throughput, and saturation of the cluster, the client or the
//! machine.

use serde::Serialize;

use crate::evidence::{Need, are_writes_dependent};
use crate::faults::undisturbed;
use crate::latency::open_loop::{OpenLoop, has_growing_latency, peak_concurrency};
use crate::statistics::descriptive::{Dependence, Quantile, Sample, Series};
use labctl_core::config::{Experiment, Pacing};
use labctl_core::data::{LoadCost, ReplicationRow, RunData, WriteOutcome, WriteRow};
use labctl_core::model::{Micros, TimeSpan, WriteId};

#[cfg(test)]
mod tests;

/// One acknowledged write's latency minus its W-th smallest injected round-trip delay.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WriteOverhead {
    pub write: WriteId,
    pub start_us: Micros,
    /// The W-th smallest delay drawn for it; 0 at W = 0.
    pub injected_us: TimeSpan,
    /// Latency minus `injected_us`. Negative if the leader responded early.
    pub overhead_us: Micros,
}

/// The overhead of a run's acknowledged writes. Subtracting each write's own delay removes the noise of random delays.
/// Writes affected by a fault are excluded.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Overhead {
    /// W.
    pub quorum: u32,
    /// The sample size.
    pub n: u64,
    /// Acknowledged writes excluded because some of their delays were not recorded.
    pub without_trace: u64,
    /// The autocorrelation of the overheads.
    pub dependence: Dependence,
    /// Total overhead as a fraction of total latency.
    pub share_of_latency: Option<f64>,
    /// The overhead of the first writes compared with the rest. `None` if there are too few writes.
    pub warm_up: Option<WarmUp>,
    /// The median.
    pub p50: Option<Quantile>,
    /// The 95th percentile.
    pub p95: Option<Quantile>,
    /// The 99th percentile.
    pub p99: Option<Quantile>,
    /// The minimum, in milliseconds.
    pub min_ms: Option<f64>,
    /// The maximum, in milliseconds.
    pub max_ms: Option<f64>,
}

/// The overhead of the first writes, which open connections and run with cold caches.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct WarmUp {
    /// The number of warm-up writes, which equals the concurrency.
    pub n: u64,
    /// The median overhead of the warm-up writes, in milliseconds.
    pub p50_ms: f64,
    /// The median overhead of the remaining writes, in milliseconds.
    pub rest_p50_ms: f64,
}

impl WarmUp {
    /// `overheads` must be sorted by write ID.
    fn new(overheads: &[WriteOverhead], concurrency: usize) -> Option<Self> {
        let (first, rest) =
            overheads.split_at_checked(concurrency).filter(|(first, rest)| rest.len() >= first.len())?;
        let median =
            |part: &[WriteOverhead]| part.iter().map(|write| write.overhead_us).collect::<Sample>().quantile_ms(0.5);
        Some(Self { n: first.len() as u64, p50_ms: median(first)?, rest_p50_ms: median(rest)? })
    }
}

impl Overhead {
    pub fn of(run: &RunData) -> Self {
        let overheads = write_overheads(run);
        let ok = acknowledged(run).count();
        let concurrency = peak_concurrency(run);
        let latency_us: f64 =
            overheads.iter().map(|write| write.overhead_us.get() as f64 + write.injected_us.get() as f64).sum();
        let overhead_us: f64 = overheads.iter().map(|write| write.overhead_us.get() as f64).sum();
        let mut in_order: Vec<&WriteOverhead> = overheads.iter().collect();
        in_order.sort_by_key(|write| (write.start_us, write.write));
        let share_of_latency = (latency_us > 0.0).then_some(overhead_us / latency_us);
        let in_order: Vec<Micros> = in_order.iter().map(|write| write.overhead_us).collect();
        let series = Series::new(&in_order, are_writes_dependent(run));
        let sample = series.sample();
        Self {
            quorum: run.manifest.quorum.get(),
            n: sample.len() as u64,
            without_trace: (ok - sample.len()) as u64,
            dependence: series.dependence(),
            share_of_latency,
            warm_up: WarmUp::new(&overheads, concurrency as usize),
            p50: series.quantile(0.5),
            p95: series.quantile(0.95),
            p99: series.quantile(0.99),
            min_ms: sample.min_ms(),
            max_ms: sample.max_ms(),
        }
    }
}

/// The overhead fraction at which queueing is considered to dominate latency.
const SATURATED: f64 = 0.5;

/// Whether concurrent writes took at least twice their injected delay, which indicates queueing. In an open loop,
/// latency must also grow, since a constant overhead may be processing time.
fn is_saturated(run: &RunData, share_of_latency: Option<f64>) -> bool {
    let Experiment { network, followers, .. } = &run.manifest.config;
    // At W = 0, all latency is overhead, so the fraction is meaningless.
    let is_meaningful = run.manifest.quorum.get() > 0 || !network.has_delays(followers.get());
    let is_mostly_overhead = share_of_latency.is_some_and(|share| share >= SATURATED);
    is_meaningful
        && is_mostly_overhead
        && match run.manifest.config.workload.pacing {
            Pacing::Open => has_growing_latency(run),
            Pacing::Window | Pacing::Batch => peak_concurrency(run) > 1,
        }
}

/// Acknowledged writes not affected by a fault.
fn acknowledged(run: &RunData) -> impl Iterator<Item = &WriteRow> {
    let undisturbed = undisturbed(run);
    run.writes.iter().filter(move |write| write.outcome == WriteOutcome::Ok && undisturbed(write))
}

/// The overhead of each acknowledged, fully traced write that no fault affected, sorted by write ID.
pub fn write_overheads(run: &RunData) -> Vec<WriteOverhead> {
    let quorum = run.manifest.quorum.get() as usize;
    let followers = run.manifest.config.followers.get() as usize;
    let network = &run.manifest.config.network;
    let has_ack_delays = network.links(run.manifest.config.followers.get()).iter().any(|link| link.ack.is_some());
    // Older files lack acknowledgement delays. Assume 0 only if the experiment configures none.
    let drawn_us = |row: &ReplicationRow| {
        let ack_us = row.ack_delay_us.or((!has_ack_delays).then_some(TimeSpan::ZERO))?;
        Some(row.delay_us + ack_us)
    };
    let by_number = run.writes_by_number();
    let mut injected = vec![(quorum == 0).then_some(TimeSpan::ZERO); run.writes.len()];
    let mut drawn = Vec::new();
    run.for_each_traced_write(|write, copies| {
        drawn.clear();
        drawn.extend(copies.iter().filter_map(drawn_us));
        drawn.sort_unstable();
        if let Some(index) = by_number.get(write.get()).filter(|_| quorum > 0 && drawn.len() == followers) {
            injected[index] = drawn.get(quorum - 1).copied();
        }
    });
    let mut overheads: Vec<WriteOverhead> = acknowledged(run)
        .filter_map(|row| {
            let injected_us = injected[by_number.get(row.write.get())?]?;
            let overhead_us = Micros::from(row.latency_us) - injected_us;
            Some(WriteOverhead { write: row.write, start_us: row.start_us, injected_us, overhead_us })
        })
        .collect();
    overheads.sort_by_key(|overhead| overhead.write);
    overheads
}

/// The concurrency and throughput of one run. In a closed loop, latency determines throughput by Little's law: writes
/// in flight = rate times latency (J. D. C. Little, "A proof for the queuing formula: L = λW", Operations Research 9
/// (1961), 383-387).
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Load {
    /// The configured concurrency of a closed loop, or the observed peak of an open loop.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub concurrency: u32,
    /// The mean number of writes in flight between the first request and the last response.
    pub in_flight: f64,
    /// Acknowledged writes per second.
    pub rate_per_s: f64,
    /// Whether queueing dominated latency: concurrent writes took at least twice their injected delay and, in an open
    /// loop, latency grew. `None` if per-write delays are unknown.
    pub is_saturated: Option<bool>,
    /// Schedule adherence. Absent for a closed loop.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub open_loop: Option<OpenLoop>,
    /// The CPU cost of generating the load, if recorded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub driver: Option<DriverCost>,
}

/// The CPU cost of generating the load.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct DriverCost {
    /// labctl's CPU time per write, in microseconds.
    pub cpu_us_per_write: f64,
    /// labctl's CPU usage as a fraction of one core. The load generator is single-threaded.
    pub of_a_processor: f64,
    /// Whether labctl's CPU usage reached [`CLIENT_BOUND`].
    pub is_bound: bool,
    /// CPU utilization of the machine or a container's quota, from 0 to 1, if known.
    pub machine_busy: Option<f64>,
    /// Whether the machine's utilization reached [`MACHINE_SATURATED`].
    pub is_machine_saturated: Option<bool>,
}

/// The fraction of one core at which labctl is considered the bottleneck.
pub const CLIENT_BOUND: f64 = 0.8;

/// The CPU utilization at which contention is considered to affect latency.
pub const MACHINE_SATURATED: f64 = 0.8;

impl Load {
    /// Returns `None` if the run took no time, apart from the microsecond per write that keeps a simulation in order.
    pub fn of(run: &RunData, overhead: &Overhead) -> Option<Self> {
        let end = run.writes.iter().map(WriteRow::end).max()?;
        let start = run.writes.iter().map(|row| row.start_us).min()?;
        let duration_us = (end - start).get() as f64;
        // Open-loop latency includes the wait before sending, when the write is not yet in flight.
        let in_flight_us = |row: &WriteRow| row.latency_us.get() as f64 - row.late_by().get() as f64;
        let latency_us: f64 = run.writes.iter().map(in_flight_us).sum();
        let ok = run.writes.iter().filter(|row| row.outcome == WriteOutcome::Ok).count();
        if duration_us.max(latency_us) <= run.writes.len() as f64 {
            return None;
        }
        Some(Self {
            concurrency: peak_concurrency(run),
            in_flight: latency_us / duration_us,
            rate_per_s: ok as f64 / (duration_us / 1e6),
            is_saturated: Need::Delays.is_met(run).then(|| is_saturated(run, overhead.share_of_latency)),
            open_loop: OpenLoop::new(run),
            driver: run.manifest.load_cost.map(|cost| DriverCost::new(cost, run)),
        })
    }
}

impl DriverCost {
    fn new(cost: LoadCost, run: &RunData) -> Self {
        let (cpu_us, load_us) = (cost.cpu_us.get() as f64, run.manifest.load_us.get() as f64);
        let of_a_processor = if load_us > 0.0 { cpu_us / load_us } else { 0.0 };
        Self {
            cpu_us_per_write: cpu_us / run.writes.len().max(1) as f64,
            of_a_processor,
            is_bound: of_a_processor >= CLIENT_BOUND,
            machine_busy: cost.machine_busy,
            is_machine_saturated: cost.machine_busy.map(|busy| busy >= MACHINE_SATURATED),
        }
    }
}
