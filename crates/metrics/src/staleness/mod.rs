//! Stale reads: the probability that a read starting t after a write's acknowledgement returns that write. It is
//! estimated from arrival times and predicted from the delay distributions, without issuing reads.
//!
//! As in Probabilistically Bounded Staleness (PBS), each write is considered in isolation: a read misses it if it has
//! not yet arrived. Other writes to the same key are ignored, except in [`StaleAtAck::returns_older`].

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

pub use self::figures::{
    Basis, Curve, CurvePoint, ModelLatency, ReadStaleness, Reader, SeenAt, StaleAtAck, Staleness, Visibility,
    VisibleAfter,
};
use self::measured::{RankedArrivals, Steps, leads};
pub use self::visibility::is_enough;
use self::visibility::{ClosedForm, Visible, binomial};
use self::wars::{Kind, MAX_REPLICAS, Setup};
use crate::copies::{AtAck, Copies};
use crate::evidence::are_writes_dependent;
use crate::prediction::theory::with_actual_delays;
use crate::statistics::bounds::Bounds;
use crate::statistics::descriptive::Sample;
use crate::statistics::proportion::Probability;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Experiment;
use labctl_core::data::RunData;
use labctl_core::model::{LinkOrder, Micros, Packed, Quorum, TimeSpan, named_stream};

mod figures;
pub(crate) mod lag;
mod measured;
pub(crate) mod polling;
#[cfg(test)]
mod tests;
mod visibility;
mod wars;

/// The limit on simulated writes for instantaneous reads. Fewer are needed because each write covers every choice of
/// followers.
const MAX_INSTANT_TRIALS: u32 = 20_000;

/// The number of segments in a curve.
const CURVE_SEGMENTS: u64 = 80;

impl Staleness {
    /// Estimates the staleness that reads would have had during a run.
    pub fn of(run: &RunData) -> Self {
        Self::from_copies(&Copies::new(run))
    }

    pub(super) fn from_copies(copies: &Copies<'_>) -> Self {
        let run = copies.run;
        let setup = Setup::new(&run.manifest.config, run.manifest.quorum);
        let all = setup.all_replicas();
        let acked = copies.writes.iter().filter(|write| write.acknowledged_us().is_some());
        let (n, not_exact) = (acked.clone().count() as u64, acked.filter(|write| !write.is_exact()).count() as u64);
        // The per-write model does not cover head-of-line blocking on ordered links.
        let actual = with_actual_delays(run).ok().filter(|actual| actual.link_order() == LinkOrder::Independent);
        let predicted =
            actual.map(|actual| Predicted::new(&Setup::new(&actual, run.manifest.quorum), &all)).unwrap_or_default();
        // No message of a log replaces another, so a read is stale only if it misses the write.
        let is_replayed = setup.wars.path.is_instant() && !run.manifest.capabilities().append_log;
        let held = if is_replayed { Some(&copies.tally().at_ack) } else { None };
        let averaged =
            |end| ByKind::averaged(&setup, leads(&copies.writes, end), &all, Some(are_writes_dependent(run)));
        let at_latest = if not_exact == 0 { ByKind::default() } else { averaged(|arrival| arrival.latest_us) };
        let sources = [averaged(|arrival| arrival.earliest_us), at_latest, predicted.chances];
        let configured = setup.wars.path.kinds(&setup.replicas);
        let (mut reads, mut at_ack, mut curve) = (BTreeMap::new(), Vec::new(), Curve::default());
        // Process one kind of read at a time, because each step function of a long run takes tens of megabytes.
        for kind @ (reader, replicas) in setup.wars.path.kinds(&all) {
            let chances = sources.each_ref().map(|source| source.get(kind, configured.contains(&kind)));
            let chances = chances.each_ref().map(Option::as_deref);
            if let Some(place) = configured.iter().position(|configured| *configured == kind) {
                let latency =
                    predicted.read_latencies.iter().find(|(other, _)| *other == kind).map(|(_, latency)| *latency);
                reads.insert(place, ReadStaleness::new(kind, &setup.at_ms, chances, latency));
            }
            if configured.first() == Some(&kind) {
                curve = Curve::new(chances);
            }
            if reader == Reader::Random && replicas <= setup.followers.min(MAX_REPLICAS) {
                at_ack.push(StaleAtAck::new(replicas, chances, held));
            }
        }
        let (quorum, reads) = (setup.wars.quorum, reads.into_values().collect());
        Self {
            quorum,
            n,
            not_exact,
            basis: predicted.basis,
            write_latency: predicted.write_latency,
            at_ack,
            curve,
            reads,
        }
    }
}

/// The milliseconds after an acknowledgement until a read from one random follower returns the write with probability
/// `p`. `None` if there is no closed form.
pub fn predicted_visible_ms(experiment: &Experiment, quorum: Quorum, p: f64) -> Option<f64> {
    if experiment.link_order() == LinkOrder::Ordered {
        return None;
    }
    let setup = Setup::new(experiment, quorum);
    let form = ClosedForm::new(setup.uniform_ms?, setup.followers, quorum.get(), 1)?;
    form.visible_us(p).map(TimeSpan::as_ms)
}

/// The visibility function for each kind of read.
#[derive(Default)]
enum ByKind {
    #[default]
    Unknown,
    Listed(Vec<(Kind, Rc<dyn Visible>)>),
    /// Instantaneous reads, whose functions are computed on demand.
    Instant {
        arrivals: RankedArrivals,
        is_identity: bool,
        are_dependent: Option<bool>,
    },
}

/// The visibility of one kind of read: with the earliest arrivals, with the latest arrivals, and as predicted.
type Estimates<'a> = [Option<&'a (dyn Visible + 'static)>; 3];

impl ByKind {
    /// Averages visibility over measured or simulated writes.
    fn averaged(
        setup: &Setup,
        leads: impl ExactSizeIterator<Item = Vec<Micros>>,
        replicas: &[u32],
        are_dependent: Option<bool>,
    ) -> Self {
        let path = &setup.wars.path;
        if leads.len() == 0 {
            return Self::Unknown;
        }
        if path.is_instant() {
            return Self::Instant {
                arrivals: RankedArrivals::new(leads),
                is_identity: setup.is_identity,
                are_dependent,
            };
        }
        let mut rng = named_stream(setup.seed, "analysis: reads");
        let steps = Steps::drawn(&leads.collect::<Vec<_>>(), replicas, path, &mut rng, are_dependent).into_iter();
        Self::Listed(steps.map(|(reader, replicas, steps)| ((reader, replicas), Rc::new(steps) as _)).collect())
    }

    /// A kind of read that is not configured is reported only at the time of the acknowledgement, so the rest of its
    /// function may be missing.
    fn get(&self, kind: Kind, is_configured: bool) -> Option<Rc<dyn Visible>> {
        match self {
            Self::Unknown => None,
            Self::Listed(all) => {
                all.iter().find(|(other, _)| *other == kind).map(|(_, probability)| Rc::clone(probability))
            }
            Self::Instant { arrivals, is_identity, are_dependent } => Some(Rc::new(match is_configured {
                true => arrivals.steps(kind.1, *is_identity, *are_dependent),
                false => arrivals.step_at_ack(kind.1, *is_identity),
            })),
        }
    }
}

/// The model's predictions. Empty if no write can succeed.
#[derive(Default)]
struct Predicted {
    chances: ByKind,
    basis: Option<Basis>,
    /// Absent if reads are instantaneous.
    write_latency: Option<ModelLatency>,
    read_latencies: Vec<(Kind, ModelLatency)>,
}

impl Predicted {
    fn new(setup: &Setup, replicas: &[u32]) -> Self {
        let wars = &setup.wars;
        if wars.quorum > setup.followers {
            return Self::default();
        }
        let form = |replicas: &u32| {
            let form = ClosedForm::new(setup.uniform_ms?, setup.followers, wars.quorum, *replicas)?;
            Some(((Reader::Random, *replicas), Rc::new(form) as _))
        };
        if let Some(chances) = replicas.iter().map(form).collect::<Option<_>>().map(ByKind::Listed) {
            return Self { chances, basis: Some(Basis::ClosedForm), ..Self::default() };
        }
        let mut rng = named_stream(setup.seed, "analysis: staleness");
        let trials = setup.affordable_trials();
        if wars.path.is_instant() {
            let trials = trials.min(MAX_INSTANT_TRIALS);
            let leads = wars.leads(trials, &mut rng);
            let basis = (!leads.is_empty()).then_some(Basis::MonteCarlo { trials });
            let chances = ByKind::averaged(setup, leads.into_iter(), replicas, None);
            return Self { chances, basis, ..Self::default() };
        }
        let simulated = wars.simulate(replicas, trials, &mut rng);
        if simulated.writes.is_empty() {
            return Self::default();
        }
        let latencies = simulated.reads.iter().map(|reads| (reads.kind, reads.latencies()));
        let read_latencies = latencies.filter(|(_, latencies)| latencies.max_ms() > Some(0.0));
        Self {
            basis: Some(Basis::MonteCarlo { trials }),
            write_latency: Some(ModelLatency::new(&simulated.writes)),
            read_latencies: read_latencies.map(|(kind, latencies)| (kind, ModelLatency::new(&latencies))).collect(),
            chances: ByKind::Listed(
                simulated.reads.into_iter().map(|reads| (reads.kind, Rc::new(reads) as _)).collect(),
            ),
        }
    }
}

impl ModelLatency {
    fn new(latencies: &Sample) -> Self {
        let at = |p| latencies.quantile_ms(p);
        Self { median_ms: at(0.5), p99_ms: at(0.99), p999_ms: at(0.999) }
    }
}

impl ReadStaleness {
    fn new(kind: Kind, at_ms: &[f64], chances: Estimates<'_>, latency: Option<ModelLatency>) -> Self {
        let [from_trace, at_latest, predicted] = chances.map(|curve| curve.and_then(Visible::figures));
        let seen_at = |at_ms: &f64| {
            let after = TimeSpan::new((at_ms * 1000.0).round() as u64);
            let [from_trace, at_latest, predicted] = chances.map(|curve| curve.and_then(|curve| curve.seen(after)));
            SeenAt { at_ms: *at_ms, from_trace, at_latest, predicted }
        };
        Self {
            replicas: kind.1,
            reader: kind.0,
            dependence: chances[0].and_then(Visible::dependence),
            from_trace,
            at_latest,
            predicted,
            at: at_ms.iter().map(seen_at).collect(),
            latency,
        }
    }
}

impl StaleAtAck {
    fn new(replicas: u32, chances: Estimates<'_>, held: Option<&Packed<AtAck>>) -> Self {
        let [earliest, latest, predicted] = chances.map(|curve| Some(curve?.seen(TimeSpan::ZERO)?.complement()));
        let misses_write =
            |probability: Probability| Bounds { lower: probability.value, upper: latest.unwrap_or(probability).value };
        Self {
            replicas,
            misses_write: earliest.map(misses_write),
            returns_older: held.and_then(|held| returns_older(held, replicas)),
            predicted,
        }
    }
}

/// The mean probability that R random reachable followers all hold an older value, computed exactly over all choices.
/// Writes with no reachable follower are excluded.
fn returns_older(at_ack: &Packed<AtAck>, replicas: u32) -> Option<Bounds<f64>> {
    let probability = |state: &AtAck, held: usize| {
        let (asked, without) = (state.asked as u64, (state.asked - held) as u64);
        let replicas = u64::from(replicas).min(asked);
        binomial(without, replicas) / binomial(asked, replicas)
    };
    let (mut writes, mut sum) = (0, Bounds::<f64>::default());
    for state in at_ack.iter().filter(|state| state.asked > 0) {
        writes += 1;
        sum.lower += probability(&state, state.asked_held.upper);
        sum.upper += probability(&state, state.asked_held.lower);
    }
    (writes > 0).then(|| sum.map(|sum| sum / f64::from(writes)))
}

impl Curve {
    /// Samples the curves until all of them reach 99.9% or stop rising.
    fn new(chances: [Option<&dyn Visible>; 3]) -> Self {
        let end_us = |curve: &dyn Visible| curve.visible_us(0.999).unwrap_or_else(|| curve.last_us());
        let end_us = chances.into_iter().flatten().map(end_us).max().unwrap_or_default();
        let times_us: BTreeSet<TimeSpan> =
            (0..=CURVE_SEGMENTS).map(|part| TimeSpan::new(end_us.get() * part / CURVE_SEGMENTS)).collect_btree();
        let points = |curve: Option<&dyn Visible>| {
            let point = |t_us: &TimeSpan| Some(CurvePoint { ms: t_us.as_ms(), seen: curve?.seen(*t_us)?.value });
            times_us.iter().filter_map(point).collect()
        };
        let [from_trace, at_latest, predicted] = chances.map(points);
        Self { from_trace, at_latest, predicted }
    }
}
