//! Random networks whose latency is known at every instant.

use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Quiet,
    /// The stalls take 0.2% of the time.
    RareStalls,
    Lossy,
    SeparateStalls,
    SharedStalls,
}

pub(super) const KINDS: [Kind; 5] =
    [Kind::Quiet, Kind::RareStalls, Kind::Lossy, Kind::SeparateStalls, Kind::SharedStalls];

/// A recurring stall. A probe that is sent during a stall waits for its end.
#[derive(Debug, Clone, Copy)]
struct Stall {
    length_ms: f64,
    period_ms: f64,
    phase_ms: f64,
}

impl Stall {
    fn random(rng: &mut ChaCha8Rng, share: f64) -> Self {
        let length_ms = rng.random_range(30.0..400.0);
        let period_ms = length_ms / share;
        Self { length_ms, period_ms, phase_ms: rng.random_range(0.0..period_ms) }
    }

    fn remaining_ms(&self, at_ms: f64) -> f64 {
        (self.length_ms - (at_ms + self.phase_ms).rem_euclid(self.period_ms)).max(0.0)
    }
}

/// Outside a stall, a round trip takes 1 to 1.4 times `base_ms`.
#[derive(Debug, Clone)]
pub(super) struct Link {
    base_ms: f64,
    wave_ms: f64,
    stall: Option<Stall>,
    pub(super) loss_rate: f64,
}

impl Link {
    /// The round trip of a message that is not lost. A later message never overtakes an earlier one.
    pub(super) fn round_trip_ms(&self, at_ms: f64) -> f64 {
        let wait_ms = self.stall.map_or(0.0, |stall| stall.remaining_ms(at_ms));
        wait_ms + self.base_ms * (1.2 + 0.2 * ((at_ms + wait_ms) / self.wave_ms).sin())
    }

    /// Infinite for a lost probe.
    pub(super) fn probe_ms(&self, at_ms: f64, rng: &mut ChaCha8Rng) -> f64 {
        if self.loss_rate > 0.0 && rng.random_bool(self.loss_rate) { f64::INFINITY } else { self.round_trip_ms(at_ms) }
    }
}

pub(super) fn random_links(kind: Kind, rng: &mut ChaCha8Rng) -> Vec<Link> {
    let share = [0.03, 0.1, 0.3][rng.random_range(0..3)];
    let shared = Stall::random(rng, share);
    let mut links = Vec::new();
    for _ in 0..rng.random_range(2..=3) {
        links.push(Link {
            base_ms: rng.random_range(0.0_f64..3.5).exp(),
            wave_ms: rng.random_range(40.0..60.0),
            stall: match kind {
                Kind::Quiet | Kind::Lossy => None,
                Kind::RareStalls => Some(Stall::random(rng, 0.002)),
                Kind::SeparateStalls => Some(Stall::random(rng, share)),
                Kind::SharedStalls => Some(shared),
            },
            loss_rate: if kind == Kind::Lossy { [0.0, 0.05, 0.2][rng.random_range(0..3)] } else { 0.0 },
        });
    }
    links
}

/// The latencies of writes at evenly spaced instants.
pub(super) struct Truth {
    /// The ascending latencies of each W, starting with W = 1.
    latencies_ms: Vec<Vec<f64>>,
}

impl Truth {
    const WRITES: u32 = 1_499;

    pub(super) fn new(links: &[Link], duration_ms: f64, rng: &mut ChaCha8Rng) -> Self {
        let mut latencies_ms = vec![Vec::new(); links.len()];
        for write in 0..Self::WRITES {
            let at_ms = duration_ms * f64::from(write) / f64::from(Self::WRITES);
            let mut times: Vec<f64> = links.iter().map(|link| link.probe_ms(at_ms, rng)).collect();
            times.sort_by(f64::total_cmp);
            latencies_ms.iter_mut().zip(times).for_each(|(latencies, ms)| latencies.push(ms));
        }
        latencies_ms.iter_mut().for_each(|latencies| latencies.sort_by(f64::total_cmp));
        Self { latencies_ms }
    }

    pub(super) fn quantile_ms(&self, quorum: usize, p: f64) -> f64 {
        self.latencies_ms[quorum - 1][(p * f64::from(Self::WRITES)) as usize]
    }

    pub(super) fn fraction_within(&self, quorum: usize, limit_ms: f64) -> f64 {
        self.latencies_ms[quorum - 1].partition_point(|ms| *ms <= limit_ms) as f64 / f64::from(Self::WRITES)
    }
}
