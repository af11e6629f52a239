//! How stale reads from followers are: the chance that a read begun t after a write's
//! acknowledgement would find it, from the trace and predicted. No read is made.
//!
//! As in PBS a write counts alone: it is missed where it has not arrived yet. What a newer write of
//! its key makes up for, and an older one that comes later undoes, is left out; [`StaleAtAck`] gives
//! both figures at the acknowledgement.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

pub use self::figures::{
    Basis, Curve, CurvePoint, ModelLatency, ReadStaleness, Reader, SeenAt, StaleAtAck, Staleness, Visibility,
    VisibleAfter,
};
use self::measured::{RankedArrivals, Steps, leads};
pub use self::visibility::is_enough;
use self::visibility::{ClosedForm, Visible, binomial};
use self::wars::{Kind, MOST_REPLICAS, Setup};
use crate::copies::{AtAck, Copies};
use crate::evidence::are_writes_dependent;
use crate::prediction::theory::with_actual_delays;
use crate::statistics::bounds::Bounds;
use crate::statistics::descriptive::Sample;
use crate::statistics::proportion::Chance;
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

/// Most writes that are drawn where reads take no time: each tells of every choice of followers.
const MOST_AVERAGED: u32 = 20_000;

/// Parts of a curve.
const CURVE_PARTS: u64 = 80;

impl Staleness {
    /// The staleness that reads of one run's writes would have had.
    pub fn of(run: &RunData) -> Self {
        Self::from_copies(&Copies::of(run))
    }

    pub(super) fn from_copies(copies: &Copies<'_>) -> Self {
        let run = copies.run;
        let setup = Setup::new(&run.manifest.config, run.manifest.quorum);
        let all = setup.all_replicas();
        let acked = copies.writes.iter().filter(|write| write.acknowledged_us().is_some());
        let (n, not_exact) = (acked.clone().count() as u64, acked.filter(|write| !write.is_exact()).count() as u64);
        // The model of single writes does not know that a late copy holds up those behind it.
        let met = with_actual_delays(run).ok().filter(|met| met.link_order() == LinkOrder::Independent);
        let predicted = met.map(|met| Predicted::of(&Setup::new(&met, run.manifest.quorum), &all)).unwrap_or_default();
        let held = setup.wars.path.is_instant().then(|| &copies.tally().at_ack);
        let averaged =
            |end| ByKind::averaged(&setup, leads(&copies.writes, end), &all, Some(are_writes_dependent(run)));
        let at_latest = if not_exact == 0 { ByKind::default() } else { averaged(|arrival| arrival.latest_us) };
        let sources = [averaged(|arrival| arrival.earliest_us), at_latest, predicted.chances];
        let asked = setup.wars.path.kinds(&setup.replicas);
        let (mut reads, mut at_ack, mut curve) = (BTreeMap::new(), Vec::new(), Curve::default());
        // One kind at a time: the steps of a long run take tens of megabytes each.
        for kind @ (reader, replicas) in setup.wars.path.kinds(&all) {
            let chances = sources.each_ref().map(|source| source.get(kind, asked.contains(&kind)));
            let chances = chances.each_ref().map(Option::as_deref);
            if let Some(place) = asked.iter().position(|asked| *asked == kind) {
                let latency = predicted.read_latencies.iter().find(|(of, _)| *of == kind).map(|(_, of)| *of);
                reads.insert(place, ReadStaleness::new(kind, &setup.at_ms, chances, latency));
            }
            if asked.first() == Some(&kind) {
                curve = Curve::of(chances);
            }
            if reader == Reader::Random && replicas <= setup.followers.min(MOST_REPLICAS) {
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

/// How long after a write's acknowledgement, in milliseconds, a read from one random follower
/// must begin to return it with chance `p`, 0 to 1; `None` without a closed form.
pub fn predicted_visible_ms(experiment: &Experiment, quorum: Quorum, p: f64) -> Option<f64> {
    if experiment.link_order() == LinkOrder::Ordered {
        return None;
    }
    let setup = Setup::new(experiment, quorum);
    let form = ClosedForm::new(setup.uniform_ms?, setup.followers, quorum.get(), 1)?;
    form.visible_us(p).map(TimeSpan::as_ms)
}

/// By kind of read: the chance that it returns a write.
#[derive(Default)]
enum ByKind {
    #[default]
    Unknown,
    Listed(Vec<(Kind, Rc<dyn Visible>)>),
    /// Of reads that take no time; computed on request.
    Instant {
        arrivals: RankedArrivals,
        is_identity: bool,
        are_dependent: Option<bool>,
    },
}

/// The chance of one kind of read: if copies came as early as they may have, if as late, and predicted.
type Chances<'a> = [Option<&'a (dyn Visible + 'static)>; 3];

impl ByKind {
    /// Averages what is known of single writes: of those of a run, or of drawn ones, which do not depend on each other.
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

    /// Only intervals need to know whether writes depend on each other, which takes as long to find out as the rest.
    fn get(&self, kind: Kind, has_intervals: bool) -> Option<Rc<dyn Visible>> {
        match self {
            Self::Unknown => None,
            Self::Listed(all) => all.iter().find(|(of, _)| *of == kind).map(|(_, chance)| Rc::clone(chance)),
            Self::Instant { arrivals, is_identity, are_dependent } => {
                Some(Rc::new(arrivals.steps(kind.1, *is_identity, are_dependent.filter(|_| has_intervals))))
            }
        }
    }
}

/// What theory says; nothing where every write must fail.
#[derive(Default)]
struct Predicted {
    chances: ByKind,
    basis: Option<Basis>,
    /// Absent where reads take no time.
    write_latency: Option<ModelLatency>,
    read_latencies: Vec<(Kind, ModelLatency)>,
}

impl Predicted {
    fn of(setup: &Setup, replicas: &[u32]) -> Self {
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
            let trials = trials.min(MOST_AVERAGED);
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
            write_latency: Some(ModelLatency::of(&simulated.writes)),
            read_latencies: read_latencies.map(|(kind, latencies)| (kind, ModelLatency::of(&latencies))).collect(),
            chances: ByKind::Listed(
                simulated.reads.into_iter().map(|reads| (reads.kind, Rc::new(reads) as _)).collect(),
            ),
        }
    }
}

impl ModelLatency {
    fn of(latencies: &Sample) -> Self {
        let at = |p| latencies.quantile_ms(p);
        Self { median_ms: at(0.5), p99_ms: at(0.99), p999_ms: at(0.999) }
    }
}

impl ReadStaleness {
    fn new(kind: Kind, at_ms: &[f64], chances: Chances<'_>, latency: Option<ModelLatency>) -> Self {
        let [from_trace, at_latest, predicted] = chances.map(|of| of.and_then(Visible::figures));
        let seen_at = |at_ms: &f64| {
            let after = TimeSpan::new((at_ms * 1000.0).round() as u64);
            let [from_trace, at_latest, predicted] = chances.map(|of| of.and_then(|of| of.seen(after)));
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
    fn new(replicas: u32, chances: Chances<'_>, held: Option<&Packed<AtAck>>) -> Self {
        let [earliest, latest, predicted] = chances.map(|of| Some(of?.seen(TimeSpan::ZERO)?.complement()));
        let misses_write = |chance: Chance| Bounds { lower: chance.value, upper: latest.unwrap_or(chance).value };
        Self {
            replicas,
            misses_write: earliest.map(misses_write),
            returns_older: held.and_then(|held| returns_older(held, replicas)),
            predicted,
        }
    }
}

/// The chance that each of R random followers that can be asked holds something older, averaged over
/// the writes: exact over all choices of followers. A write is left out if no follower could be asked.
fn returns_older(at_ack: &Packed<AtAck>, replicas: u32) -> Option<Bounds<f64>> {
    let chance = |of: &AtAck, held: usize| {
        let (asked, without) = (of.asked as u64, (of.asked - held) as u64);
        let replicas = u64::from(replicas).min(asked);
        binomial(without, replicas) / binomial(asked, replicas)
    };
    let (mut writes, mut sum) = (0, Bounds::<f64>::default());
    for of in at_ack.iter().filter(|of| of.asked > 0) {
        writes += 1;
        sum.lower += chance(&of, of.asked_held.upper);
        sum.upper += chance(&of, of.asked_held.lower);
    }
    (writes > 0).then(|| sum.map(|sum| sum / f64::from(writes)))
}

impl Curve {
    /// All curves until reads that miss a write are rare in each.
    fn of(chances: [Option<&dyn Visible>; 3]) -> Self {
        let end_us = |of: &dyn Visible| of.visible_us(0.999).unwrap_or_else(|| of.last_us());
        let end_us = chances.into_iter().flatten().map(end_us).max().unwrap_or_default();
        let times_us: BTreeSet<TimeSpan> =
            (0..=CURVE_PARTS).map(|part| TimeSpan::new(end_us.get() * part / CURVE_PARTS)).collect();
        let points = |of: Option<&dyn Visible>| {
            let point = |t_us: &TimeSpan| Some(CurvePoint { ms: t_us.as_ms(), seen: of?.seen(*t_us)?.value });
            times_us.iter().filter_map(point).collect()
        };
        let [from_trace, at_latest, predicted] = chances.map(points);
        Self { from_trace, at_latest, predicted }
    }
}
