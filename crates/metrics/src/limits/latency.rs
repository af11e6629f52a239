//! Checks the `median_ms` and `p99_ms` limits.
//!
//! A limit passes only if the upper bound of the latency meets it, and fails only if the lower bound exceeds it.

use super::facts::RoundTime;
use super::verdict::LimitVerdict;

/// The smallest sample whose maximum exceeds the true p99 with 95% confidence: 0.99^299 < 0.05.
pub const LEAST_SAMPLES_FOR_P99: u64 = 299;

/// With at least this many rounds, the verdict is conclusive if all rounds are on the same side of the limit.
pub const LEAST_ROUNDS: usize = 3;

/// Checks the `p` quantile. A write that was not acknowledged counts as slower than any limit.
pub(super) fn check(
    p: f64,
    limit_ms: f64,
    rounds: &Result<Vec<RoundTime>, String>,
    unacknowledged: f64,
) -> LimitVerdict {
    match rounds {
        _ if unacknowledged > 1.0 - p => LimitVerdict::unacknowledged(unacknowledged),
        Err(reason) => LimitVerdict::NotJudged(reason.clone()),
        Ok(rounds) if rounds.is_empty() => LimitVerdict::NotJudged("no write was acknowledged".to_owned()),
        Ok(rounds) => check_rounds(p, limit_ms, rounds),
    }
}

/// The verdict is conclusive if enough rounds agree, or if every confidence interval is on the same side of the limit.
fn check_rounds(p: f64, limit_ms: f64, rounds: &[RoundTime]) -> LimitVerdict {
    let values = || rounds.iter().map(|round| round.quantile.value_ms);
    let (min, max) = (values().fold(f64::INFINITY, f64::min), values().fold(0.0, f64::max));
    if min.is_infinite() {
        return LimitVerdict::Fails("too many of the probes that measured the network delay were lost".to_owned());
    }
    let ends = (in_three_digits(min), in_three_digits(max));
    let found = if ends.0 == ends.1 { ends.0 } else { format!("{} to {}", ends.0, ends.1) };
    let above = values().filter(|value_ms| *value_ms > limit_ms).count();
    let has_spread = rounds.len() >= LEAST_ROUNDS;
    let writes: Option<u64> = rounds.iter().map(|round| round.writes).sum();
    let is_enough = p < 0.99 || writes.is_none_or(|writes| writes >= LEAST_SAMPLES_FOR_P99);
    let passes = |round: &RoundTime| round.quantile.interval_ms.upper.is_some_and(|upper| upper <= limit_ms);
    let fails = |round: &RoundTime| round.quantile.interval_ms.lower.is_some_and(|lower| lower > limit_ms);
    let uncertainty = rounds.iter().find_map(|round| round.uncertainty.as_ref());
    if (has_spread && above == rounds.len()) || rounds.iter().all(fails) {
        LimitVerdict::Fails(match uncertainty {
            Some(_) => format!("the latency is at least {}", in_three_digits(min)),
            None => format!("the latency is {found}, at least {} over the limit", in_three_digits(min - limit_ms)),
        })
    } else if rounds.iter().all(passes) {
        LimitVerdict::Passes
    } else if let Some(reason) = uncertainty {
        LimitVerdict::NotJudged(reason.clone())
    } else if has_spread && above == 0 && is_enough {
        LimitVerdict::Passes
    } else if has_spread && above > 0 {
        let more = 2 * rounds.len();
        LimitVerdict::NotJudged(format!(
            "the latency is {found}, and {above} of {} rounds exceeded the limit; run again with `--rounds {more}`",
            rounds.len()
        ))
    } else {
        let needed = LEAST_SAMPLES_FOR_P99.div_ceil(writes.unwrap_or(1).max(1)) * rounds.len() as u64;
        let needed = needed.max(LEAST_ROUNDS as u64);
        LimitVerdict::NotJudged(format!(
            "the latency is {found}, but there are too few writes to be sure; run again with `--rounds {needed}`"
        ))
    }
}

/// Formats milliseconds with about three significant digits and the unit.
pub fn in_three_digits(ms: f64) -> String {
    let decimals = match ms {
        ms if ms >= 99.95 => 0,
        ms if ms >= 9.995 => 1,
        _ => 2,
    };
    format!("{ms:.decimals$} ms")
}
