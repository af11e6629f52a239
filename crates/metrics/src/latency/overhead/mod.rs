//! What the software itself costs: measured latency minus the delay that was injected. How many writes were under way, how many
//! were answered a second, and whether the cluster, labctl or its machine was saturated.

use serde::Serialize;

use crate::evidence::{Need, are_writes_dependent};
use crate::faults::undisturbed;
use crate::latency::open_loop::{OpenLoop, at_once, has_growing_latency};
use crate::statistics::descriptive::{Dependence, Quantile, Sample, Series};
use labctl_core::config::{Experiment, Pacing};
use labctl_core::data::{LoadCost, ReplicationRow, RunData, WriteOutcome, WriteRow};
use labctl_core::model::{Micros, TimeSpan, WriteId};

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests;

/// One acknowledged write's latency beyond the W-th smallest of its own drawn delays, there and
/// back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WriteOverhead {
    /// The write's number in the plan.
    pub write: WriteId,
    /// When it started.
    pub start_us: Micros,
    /// The W-th smallest delay drawn for it; 0 at W = 0.
    pub injected_us: TimeSpan,
    /// Latency less that delay; negative where the leader did not wait for it.
    pub overhead_us: Micros,
}

/// The overhead of a run's acknowledged writes, free of the chance in the delays. Writes that
/// met a fault are left out: what they waited for was not the software.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Overhead {
    /// W.
    pub quorum: u32,
    /// Writes that the figures are made from.
    pub n: u64,
    /// Acknowledged writes left out because not all of their delays are stored.
    pub without_trace: u64,
    /// Whether overheads of neighbouring writes depend on each other.
    pub dependence: Dependence,
    /// The share of these writes' latency, 0 to 1, that was overhead.
    pub share_of_latency: Option<f64>,
    /// The first writes beside the others; `None` of too few.
    pub warm_up: Option<WarmUp>,
    /// The median.
    pub p50: Option<Quantile>,
    /// The 95th percentile.
    pub p95: Option<Quantile>,
    /// The 99th percentile.
    pub p99: Option<Quantile>,
    /// The least, in milliseconds.
    pub min_ms: Option<f64>,
    /// The greatest, in milliseconds.
    pub max_ms: Option<f64>,
}

/// What the first writes cost, which find connections not yet open and caches empty.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct WarmUp {
    /// The first writes of the plan: as many as are under way together.
    pub n: u64,
    /// Their median overhead in milliseconds.
    pub p50_ms: f64,
    /// That of all others.
    pub rest_p50_ms: f64,
}

impl WarmUp {
    /// Of overheads by write.
    fn of(overheads: &[WriteOverhead], concurrency: usize) -> Option<Self> {
        let (first, rest) =
            overheads.split_at_checked(concurrency).filter(|(first, rest)| rest.len() >= first.len())?;
        let median =
            |part: &[WriteOverhead]| part.iter().map(|write| write.overhead_us).collect::<Sample>().quantile_ms(0.5);
        Some(Self { n: first.len() as u64, p50_ms: median(first)?, rest_p50_ms: median(rest)? })
    }
}

impl Overhead {
    /// The overhead figures of one run.
    pub fn of(run: &RunData) -> Self {
        let overheads = write_overheads(run);
        let ok = acknowledged(run).count();
        let concurrency = at_once(run);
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
            warm_up: WarmUp::of(&overheads, concurrency as usize),
            p50: series.quantile(0.5),
            p95: series.quantile(0.95),
            p99: series.quantile(0.99),
            min_ms: sample.min_ms(),
            max_ms: sample.max_ms(),
        }
    }
}

/// From this share of overhead in the latency on, writes mostly wait for each other.
const SATURATED: f64 = 0.5;

/// Whether several writes of a run were under way together and took longer than twice the delays
/// that were injected: then most of a write's latency is waiting for the others. Not so in an open loop whose latency
/// does not grow: there it may be the software's own time.
fn is_saturated(run: &RunData, share_of_latency: Option<f64>) -> bool {
    let Experiment { network, followers, .. } = &run.manifest.config;
    // At W = 0 a write waits for no delay: all of its latency is overhead, however short.
    let is_told = run.manifest.quorum.get() > 0 || !network.has_delays(followers.get());
    let is_mostly_overhead = share_of_latency.is_some_and(|share| share >= SATURATED);
    is_told
        && is_mostly_overhead
        && match run.manifest.config.workload.pacing {
            Pacing::Open => has_growing_latency(run),
            Pacing::Window | Pacing::Batch => at_once(run) > 1,
        }
}

/// Acknowledged writes that met no fault.
fn acknowledged(run: &RunData) -> impl Iterator<Item = &WriteRow> {
    let undisturbed = undisturbed(run);
    run.writes.iter().filter(move |write| write.outcome == WriteOutcome::Ok && undisturbed(write))
}

/// The overhead of each acknowledged write whose delays are all in the trace and that met no
/// fault, by write.
pub fn write_overheads(run: &RunData) -> Vec<WriteOverhead> {
    let quorum = run.manifest.quorum.get() as usize;
    let followers = run.manifest.config.followers.get() as usize;
    let network = &run.manifest.config.network;
    let has_ack_delays = network.links(run.manifest.config.followers.get()).iter().any(|link| link.ack.is_some());
    // Old files lack the acknowledgements' delays: 0 only if the experiment has none.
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
    acknowledged(run)
        .filter_map(|row| {
            let injected_us = injected[by_number.get(row.write.get())?]?;
            let overhead_us = Micros::from(row.latency_us) - injected_us;
            Some(WriteOverhead { write: row.write, start_us: row.start_us, injected_us, overhead_us })
        })
        .collect()
}

/// The load of one run. In a closed loop the rate is what latency lets through: writes in flight
/// = rate times latency (J. D. C. Little, "A proof for the queuing formula: L = λW", Operations
/// Research 9 (1961), 383-387).
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Load {
    /// Most writes under way together: by the plan of a closed loop, as it came about in an open one.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub concurrency: u32,
    /// Writes under way, on average from the first start to the last answer.
    pub in_flight: f64,
    /// Acknowledged writes a second.
    pub rate_per_s: f64,
    /// Whether several writes were under way together and took longer than twice the delays
    /// that were injected: then most of a write's latency is waiting for the others. In an open loop latency has to
    /// have grown too, as where writes queue. `None` if the system does not tell the delays of a write.
    pub is_saturated: Option<bool>,
    /// Whether writes started when they were to; absent of a closed loop.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub open_loop: Option<OpenLoop>,
    /// What driving the load took; absent if the run does not say.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub driver: Option<DriverCost>,
}

/// What driving the load took of the machine.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct DriverCost {
    /// Processor time of labctl for each write, in microseconds.
    pub cpu_us_per_write: f64,
    /// The share of one processor that labctl kept busy; its load runs on one.
    pub of_a_processor: f64,
    /// Whether that was [`CLIENT_BOUND`] or more.
    pub is_bound: bool,
    /// The share of all processors' time, 0 to 1, in which they were busy with whatever ran there. `None` if unknown.
    pub machine_busy: Option<f64>,
    /// Whether that was [`MACHINE_SATURATED`] or more.
    pub is_machine_saturated: Option<bool>,
}

/// From this share of one processor on labctl bounds what it measures.
pub const CLIENT_BOUND: f64 = 0.8;

/// From this share on the machine's processors are part of what a run waits for.
pub const MACHINE_SATURATED: f64 = 0.8;

impl Load {
    /// The load of a run with this overhead; `None` of one that took no time.
    pub fn of(run: &RunData, overhead: &Overhead) -> Option<Self> {
        let end = run.writes.iter().map(WriteRow::end).max()?;
        let start = run.writes.iter().map(|row| row.start_us).min()?;
        let duration_us = (end - start).get() as f64;
        // In an open loop latency counts from when a write was to start: before it was sent, nothing was in flight.
        let in_flight_us = |row: &WriteRow| row.latency_us.get() as f64 - row.late_by().get() as f64;
        let latency_us: f64 = run.writes.iter().map(in_flight_us).sum();
        let ok = run.writes.iter().filter(|row| row.outcome == WriteOutcome::Ok).count();
        (duration_us > 0.0).then(|| Self {
            concurrency: at_once(run),
            in_flight: latency_us / duration_us,
            rate_per_s: ok as f64 / (duration_us / 1e6),
            is_saturated: Need::Delays.is_met(run).then(|| is_saturated(run, overhead.share_of_latency)),
            open_loop: OpenLoop::of(run),
            driver: run.manifest.load_cost.map(|cost| DriverCost::of(cost, run)),
        })
    }
}

impl DriverCost {
    fn of(cost: LoadCost, run: &RunData) -> Self {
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
