//! Theoretical latency and lag. Without overhead, a write's latency is the W-th smallest of its N round-trip delays.

use std::borrow::Cow;

use serde::Serialize;

pub use self::order_statistic::OrderStatistic;
pub use self::simulated::{MonteCarlo, RunSpread, Simulated};
use crate::evidence::are_writes_dependent;
use crate::latency::open_loop::OpenLoop;
use labctl_core::config::{Experiment, Network, Timeout};
use labctl_core::data::{RunData, WriteOutcome};
use labctl_core::model::{Distribution, LinkDelays, LinkOrder, Micros, Millis, Quorum, Uniform};

mod order_statistic;
mod simulated;
#[cfg(test)]
mod tests;

/// The predicted distribution of a latency or lag, excluding overhead.
#[derive(Debug, Clone, PartialEq)]
pub enum Prediction {
    /// A constant number of milliseconds, for W = 0 or constant delays.
    Constant(f64),
    /// The exact distribution of the W-th smallest of N identically distributed delays.
    OrderStatistic(OrderStatistic),
    /// A simulated distribution, used if followers differ, acknowledgements are delayed or links are ordered.
    Simulated(Simulated),
}

/// Why there is no [`Prediction`].
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum NotPredicted {
    /// W exceeds N, so every write fails.
    #[error("W exceeds the number of followers, so every write fails")]
    QuorumBeyondFollowers,
    /// Every write times out or, for lag, no write reaches all followers in time.
    #[error("the delays are so long that writes or their replication messages time out")]
    Truncated,
    /// A fault changed the network or stopped nodes during the workload.
    #[error("a fault changed the conditions during the run")]
    Faults,
    /// A new leader was elected, and the configured delays do not apply to its links.
    #[error("the nodes elected another leader, whose links have no injected delay")]
    AnotherLeader,
    /// Lag cannot be predicted because followers acknowledge writes before making them visible.
    #[error("followers acknowledge a write before making it visible to reads")]
    VisibilityDelay,
    /// The concurrency limit blocked writes in an open loop.
    #[error("the `concurrency` limit was reached, so some writes started later than scheduled")]
    HeldUp,
    /// Latencies are correlated because the system does not inject delays itself.
    #[error("latencies within a run are correlated")]
    HangsTogether,
}

/// The method used for a prediction.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum PredictionMethod {
    /// An exact constant.
    Exact,
    /// An exact order statistic of identically distributed delays.
    OrderStatistic,
    Simulated,
}

/// Predicted statistics, in milliseconds.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct PredictedFigures {
    /// The prediction method.
    pub method: PredictionMethod,
    pub mean_ms: f64,
    pub median_ms: f64,
    /// The 95th percentile.
    pub p95_ms: f64,
    /// The 99th percentile.
    pub p99_ms: f64,
    /// Details of the simulation. Absent for an exact prediction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub simulated: Option<MonteCarlo>,
    /// The variation between runs, if writes within a run are correlated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run_spread: Option<RunSpread>,
}

impl PredictedFigures {
    /// The mean, the median, p95 and p99.
    pub const fn statistics(&self) -> [f64; 4] {
        [self.mean_ms, self.median_ms, self.p95_ms, self.p99_ms]
    }
}

/// The experiment with the delays that actually applied during the run. A `slow` fault that covers the entire workload
/// is treated as extra link delay.
///
/// # Errors
///
/// Fails if the model does not apply: latencies are correlated, another kind of fault occurred, the leader changed, or
/// the concurrency limit blocked an open loop.
pub(crate) fn with_actual_delays(run: &RunData) -> Result<Cow<'_, Experiment>, NotPredicted> {
    let config = &run.manifest.config;
    // Ordered links also correlate writes, but the simulation models that.
    if are_writes_dependent(run) && config.link_order() == LinkOrder::Independent {
        return Err(NotPredicted::HangsTogether);
    }
    if OpenLoop::new(run).is_some_and(|load| load.is_held_up(run.writes.len())) {
        return Err(NotPredicted::HeldUp);
    }
    let mut actual = Cow::Borrowed(config);
    if !has_replication_timeout(run) {
        actual.to_mut().network.replication_timeout_s = Timeout::MAX;
    }
    if run.faults.is_empty() {
        let has_same_leader = run.manifest.leader_changes.is_empty();
        return if has_same_leader { Ok(actual) } else { Err(NotPredicted::AnotherLeader) };
    }
    for fault in &config.faults {
        let (Some(delay_ms), true, None) = (fault.kind.added_delay_ms(), fault.at.is_before_load(), fault.until) else {
            return Err(NotPredicted::Faults);
        };
        if fault.node.is_leader() {
            return Err(NotPredicted::Faults);
        }
        let link = actual.to_mut().network.follower.entry(fault.node).or_default();
        link.extra_ms =
            Millis::try_from(link.extra_ms.get() + f64::from(delay_ms)).map_err(|_| NotPredicted::Faults)?;
    }
    if run.faults.len() == config.faults.len() { Ok(actual) } else { Err(NotPredicted::Faults) }
}

/// Log replication waits for a slow follower. So may any system but labnode, unless it rejected a write after that time.
fn has_replication_timeout(run: &RunData) -> bool {
    let capabilities = run.manifest.capabilities();
    let timeout_us = run.manifest.config.network.replication_timeout_s.span();
    let has_expired = run.writes.iter().any(|row| row.outcome == WriteOutcome::Failed && row.latency_us >= timeout_us);
    !capabilities.ordered_log && (capabilities.trace || has_expired)
}

/// How many acknowledgements a run's writes waited for.
pub(crate) fn awaited(run: &RunData) -> Quorum {
    if run.manifest.capabilities().ignores_quorum { Quorum::ZERO } else { run.manifest.quorum }
}

/// The predicted time from a write's acknowledgement to its arrival at the last follower.
#[derive(Debug, Clone, PartialEq)]
pub struct PredictedLag {
    /// The lag of the writes that reach every follower.
    pub lag: Result<Prediction, NotPredicted>,
    /// The fraction of acknowledged writes that reach every follower.
    pub everywhere: f64,
    /// The share of followers, 0 to 1, that do not have a write yet when it is acknowledged.
    pub behind: Option<f64>,
}

impl Prediction {
    /// Predicts the latency of acknowledged writes at the given quorum.
    ///
    /// # Errors
    ///
    /// Fails if no write can be acknowledged.
    pub fn new(experiment: &Experiment, quorum: Quorum) -> Result<Self, NotPredicted> {
        let Experiment { network, followers, .. } = experiment;
        if quorum.get() == 0 {
            return Ok(Self::Constant(0.0));
        }
        if quorum.get() > followers.get() {
            return Err(NotPredicted::QuorumBeyondFollowers);
        }
        if let Some(constants) = constant_round_trips_ms(network, followers.get()) {
            return Self::from_constants(constants, quorum, experiment).ok_or(NotPredicted::Truncated);
        }
        let is_ordered = experiment.link_order() == LinkOrder::Ordered;
        let prediction = match network.common_delay(followers.get()).filter(|_| !is_ordered) {
            Some(delay) => Self::nth_smallest(delay, quorum.get(), followers.get(), limit_ms(experiment)),
            None => {
                let latency =
                    Simulated::new(experiment, quorum, |write| Some(write.acknowledged_us?.since(write.started_us)));
                latency.map(Self::Simulated)
            }
        };
        prediction.ok_or(NotPredicted::Truncated)
    }

    /// The W-th smallest constant round-trip time. Link order is irrelevant, because a constant delay causes no
    /// head-of-line blocking.
    fn from_constants(mut round_trips_ms: Vec<f64>, quorum: Quorum, experiment: &Experiment) -> Option<Self> {
        round_trips_ms.retain(|round_trip_ms| *round_trip_ms < experiment.replication_timeout().secs() * 1000.0);
        round_trips_ms.sort_by(f64::total_cmp);
        let latency_ms = round_trips_ms.get((quorum.get() as usize).checked_sub(1)?).copied()?;
        (latency_ms < limit_ms(experiment)).then_some(Self::Constant(latency_ms))
    }

    /// The `rank`-th smallest of `count` delays, conditional on being below `limit_ms`. `None` if that is impossible.
    /// `rank` must be in `1..=count`.
    fn nth_smallest(delay: Distribution, rank: u32, count: u32, limit_ms: f64) -> Option<Self> {
        match delay.as_constant_ms() {
            Some(constant_ms) => (constant_ms < limit_ms).then_some(Self::Constant(constant_ms)),
            None => OrderStatistic::new(delay, rank, count, limit_ms).map(Self::OrderStatistic),
        }
    }

    /// The mean in milliseconds.
    pub fn mean_ms(&self) -> f64 {
        match self {
            Self::Constant(value_ms) => *value_ms,
            Self::OrderStatistic(statistic) => statistic.mean_ms(),
            Self::Simulated(simulated) => simulated.mean_ms(),
        }
    }

    /// The `p` quantile in milliseconds.
    pub fn quantile_ms(&self, p: f64) -> f64 {
        match self {
            Self::Constant(value_ms) => *value_ms,
            Self::OrderStatistic(statistic) => statistic.quantile_ms(p),
            Self::Simulated(simulated) => simulated.quantile_ms(p),
        }
    }

    /// Whether the distribution is known to have an upper bound.
    pub fn is_bounded(&self) -> bool {
        match self {
            Self::Constant(_) => true,
            Self::OrderStatistic(statistic) => statistic.is_bounded(),
            Self::Simulated(_) => false,
        }
    }

    /// The statistics to compare with measurements.
    pub fn figures(&self) -> PredictedFigures {
        let (method, simulated) = match self {
            Self::Constant(_) => (PredictionMethod::Exact, None),
            Self::OrderStatistic(_) => (PredictionMethod::OrderStatistic, None),
            Self::Simulated(simulated) => (PredictionMethod::Simulated, Some(simulated)),
        };
        PredictedFigures {
            method,
            mean_ms: self.mean_ms(),
            median_ms: self.quantile_ms(0.5),
            p95_ms: self.quantile_ms(0.95),
            p99_ms: self.quantile_ms(0.99),
            simulated: simulated.map(Simulated::method),
            run_spread: simulated.and_then(Simulated::spread),
        }
    }
}

/// Each follower's round-trip time in milliseconds, or `None` unless all are constant.
fn constant_round_trips_ms(network: &Network, followers: u32) -> Option<Vec<f64>> {
    let round_trip_ms = |link: LinkDelays| {
        let ack_ms = link.ack.as_ref().map_or(Some(0.0), Distribution::as_constant_ms)?;
        Some(link.write.as_constant_ms()? + ack_ms)
    };
    network.links(followers).into_iter().map(round_trip_ms).collect()
}

/// The smaller of the replication and request timeouts, in milliseconds.
fn limit_ms(experiment: &Experiment) -> f64 {
    experiment.replication_timeout().secs().min(experiment.request_timeout().secs()) * 1000.0
}

impl PredictedLag {
    pub(crate) fn none(why: NotPredicted) -> Self {
        Self { lag: Err(why), everywhere: 0.0, behind: None }
    }

    /// Predicts the lag at the given quorum.
    ///
    /// The result is exact for U(a, b) delays: the largest minus the W-th smallest of N delays is distributed as the
    /// (N - W)-th smallest of N delays from U(0, b - a) (David and Nagaraja, "Order Statistics", 3rd edition (2003),
    /// section 2.5).
    pub fn new(experiment: &Experiment, quorum: Quorum) -> Self {
        let Experiment { network, followers, .. } = experiment;
        let waited_for = quorum.get();
        let Some(rest) = followers.get().checked_sub(waited_for) else {
            return Self::none(NotPredicted::QuorumBeyondFollowers);
        };
        let share_of_rest = f64::from(rest) / f64::from(followers.get());
        let common = network.common_delay(followers.get());
        let is_constant = common.as_ref().is_some_and(|delay| delay.as_constant_ms().is_some());
        let has_formula = is_constant || experiment.link_order() == LinkOrder::Independent;
        if let Some(lag) =
            common.filter(|_| has_formula).and_then(|delay| exact(&delay, waited_for, followers.get(), experiment))
        {
            // If all copies of a write arrive together, either no follower is behind or all are.
            return Self { lag: Ok(lag), everywhere: 1.0, behind: (!is_constant).then_some(share_of_rest) };
        }
        let simulated = Self::simulated(experiment, quorum);
        let behind = if reaches_exactly_w(network, followers.get()) { Some(share_of_rest) } else { simulated.behind };
        Self { behind, ..simulated }
    }

    fn simulated(experiment: &Experiment, quorum: Quorum) -> Self {
        let limit_us = experiment.replication_timeout().span();
        let (mut acknowledged, mut everywhere, mut copies, mut behind) = (0_u64, 0_u64, 0_u64, 0_u64);
        let lag = Simulated::new(experiment, quorum, |write| {
            let acknowledged_us = write.acknowledged_us?;
            let is_lost = |at_us: Micros| at_us.since(write.started_us) >= limit_us;
            let is_behind = |at_us: &&Micros| **at_us > acknowledged_us || is_lost(**at_us);
            let last_us = write.arrivals_us.iter().copied().max().unwrap_or_default();
            acknowledged += 1;
            everywhere += u64::from(!is_lost(last_us));
            copies += write.arrivals_us.len() as u64;
            behind += write.arrivals_us.iter().filter(is_behind).count() as u64;
            (!is_lost(last_us)).then(|| last_us.since(acknowledged_us))
        });
        Self {
            lag: lag.map(Prediction::Simulated).ok_or(NotPredicted::Truncated),
            everywhere: everywhere as f64 / acknowledged.max(1) as f64,
            behind: (copies > 0).then(|| behind as f64 / copies as f64),
        }
    }
}

/// Whether exactly W followers have a write at its acknowledgement. This requires instantaneous acknowledgements and no
/// tied arrivals.
fn reaches_exactly_w(network: &Network, followers: u32) -> bool {
    network.has_instant_acks(followers) && network.links(followers).iter().all(|link| link.write.is_continuous())
}

/// The closed form for lag, which requires constant or uniform delays below the timeouts.
fn exact(delay: &Distribution, waited_for: u32, followers: u32, experiment: &Experiment) -> Option<Prediction> {
    let constant = delay.as_constant_ms().map(|ms| (ms, ms));
    let (min_ms, max_ms) = delay.as_uniform_ms().or(constant)?;
    let limit_ms = limit_ms(experiment);
    if max_ms >= limit_ms {
        return None;
    }
    if waited_for == 0 {
        return Prediction::nth_smallest(delay.clone(), followers, followers, limit_ms);
    }
    let rank = followers - waited_for;
    if rank == 0 || min_ms == max_ms {
        return Some(Prediction::Constant(0.0));
    }
    let spread = Uniform::new(Millis::ZERO, Millis::try_from(max_ms - min_ms).ok()?).ok()?;
    Prediction::nth_smallest(spread.into(), rank, followers, limit_ms)
}
