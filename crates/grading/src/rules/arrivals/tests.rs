use labctl_core::model::named_stream;
use rand::RngExt as _;

use super::*;

const BOUNDS: Bounds = Bounds { min_ms: 450.0, max_ms: 700.0, is_max_set: true };

/// How long a round of reads takes at most, and by how much a request may be held up.
#[derive(Debug, Clone, Copy)]
struct Machine {
    round_ms: f64,
    jitter_ms: f64,
}

const IDLE: Machine = Machine { round_ms: 4.0, jitter_ms: 10.0 };
const LOADED: Machine = Machine { round_ms: 150.0, jitter_ms: 30.0 };
const BUSY: Machine = Machine { round_ms: 250.0, jitter_ms: 40.0 };
const SATURATED: Machine = Machine { round_ms: 500.0, jitter_ms: 200.0 };

/// Random numbers between 0 and 1 for one replication request.
struct Draws {
    follower: f64,
    own: f64,
    per_write: f64,
    per_follower: f64,
}

/// Returns the time at which the request is sent.
type Leader = fn(&Draws) -> f64;

fn delay(draw: f64) -> f64 {
    450.0 + 250.0 * draw
}

fn verdict(leader: Leader, machine: Machine, seed: u64) -> Verdict {
    let mut rng = named_stream(seed, "test");
    let fixed: [f64; 5] = rng.random();
    let mut samples = Vec::new();
    loop {
        let per_write = rng.random();
        let mut times_ms = Vec::new();
        for (follower, per_follower) in (0..).zip(fixed) {
            let draws = Draws { follower: f64::from(follower), own: rng.random(), per_write, per_follower };
            times_ms.push(leader(&draws) + machine.jitter_ms * rng.random::<f64>());
        }
        let (mut arrivals, mut after_ms, mut seen_ms) = (vec![None; 5], 0.0, 0.0);
        while arrivals.iter().any(Option::is_none) {
            let by_ms = seen_ms + machine.round_ms * rng.random_range(0.2..1.0);
            for (arrival, time_ms) in arrivals.iter_mut().zip(&times_ms) {
                if *time_ms < f64::midpoint(seen_ms, by_ms) {
                    arrival.get_or_insert(Arrival { after_ms, seen_ms, by_ms });
                }
            }
            (after_ms, seen_ms) = (seen_ms, by_ms.max(seen_ms + f64::max(20.0, (450.0 - seen_ms) / 3.0)));
        }
        samples.push(Sample { arrivals, latency_ms: 0.0, round_ms: machine.round_ms * 0.6 });
        if let Some(verdict) = judge(&samples, BOUNDS) {
            return verdict;
        }
    }
}

/// The number of 100 attempts whose verdict does not contain any of the `expected` words.
fn misses(leader: Leader, machine: Machine, expected: &[&str]) -> usize {
    let verdicts = (0..100).map(|seed| format!("{:?}", verdict(leader, machine, seed)));
    verdicts.filter(|verdict| !expected.iter().any(|word| verdict.contains(word))).count()
}

#[test]
fn correct_leaders_are_not_accused_at_any_load() {
    let leaders: [(&str, Leader); 4] = [
        ("plain", |draws| delay(draws.own)),
        ("slow", |draws| delay(draws.own) + 300.0),
        ("slow per request", |draws| delay(draws.own) + 40.0 * (draws.follower + 1.0)),
        ("periodic batches", |draws| delay(draws.own) + 500.0 * draws.per_write),
    ];
    for (name, leader) in leaders {
        for (machine, expected) in [(IDLE, "Correct"), (LOADED, "Correct"), (BUSY, "Coarse"), (SATURATED, "Coarse")] {
            // The grader repeats a failed attempt.
            let missed = misses(leader, machine, &[expected]);
            assert!(missed <= 2, "{name} failed {missed} attempts on {machine:?}");
        }
    }
}

#[test]
fn faulty_leaders_are_recognized_and_mostly_also_on_a_busy_machine() {
    let leaders: [(&str, Leader, &[&str]); 8] = [
        ("no delay", |_| 1.0, &["NoDelay"]),
        ("no minimum", |draws| 700.0 * draws.own, &["ShortDelays"]),
        ("own range", |draws| 1_000.0 * draws.own, &["ShortDelays", "Wide"]),
        ("two delays", |draws| delay(draws.per_write) + delay(draws.own), &["Late"]),
        ("min + random * max", |draws| 450.0 + 700.0 * draws.own, &["is_sequential: false"]),
        ("sequential", |draws| delay(draws.own) + 575.0 * draws.follower, &["is_sequential: true"]),
        ("one delay per write", |draws| delay(draws.per_write), &["Simultaneous"]),
        ("one delay per follower", |draws| delay(draws.per_follower), &["FixedOrder", "Simultaneous"]),
    ];
    let missed = leaders.map(|(name, leader, expected)| {
        (name, misses(leader, IDLE, expected), 100 - misses(leader, BUSY, &["Correct", "Coarse"]))
    });
    assert!(missed.iter().all(|(_, idle, busy)| *idle <= 1 && *busy <= 25), "{missed:?}");
    for (name, leader, _) in leaders {
        for machine in [LOADED, BUSY, SATURATED] {
            let passed = 100 - misses(leader, machine, &["Correct"]);
            assert!(passed <= 5, "{name} passed {passed} attempts on {machine:?}");
        }
    }
    let default_maximum = misses(|draws| 450.0 + 550.0 * draws.own, IDLE, &["Wide"]);
    assert!(default_maximum <= 2, "{default_maximum}");
}

#[test]
fn reads_that_never_show_a_delay_neither_pass_nor_accuse() {
    let arrivals = vec![Some(Arrival { after_ms: 0.0, seen_ms: 0.0, by_ms: 1_800.0 }); 5];
    let samples = vec![Sample { arrivals, latency_ms: 900.0, round_ms: 900.0 }; MAX_WRITES];
    assert_eq!(judge(&samples, BOUNDS), Some(Verdict::ReadsTooSlow));
}
