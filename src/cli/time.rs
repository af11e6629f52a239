//! Parsers for times. Each accepts a unit, and interprets a bare number in the unit that its option names.

use std::time::Duration;

use labctl_core::model::{Accepted as _, Millis, parse_time};

pub(super) const MILLISECOND: Duration = Duration::from_millis(1);
pub(super) const SECOND: Duration = Duration::from_secs(1);

/// Parses a time such as `1.5s` or `1h30m`, or a plain number of `unit`s.
pub(super) fn time(text: &str, unit: Duration) -> Option<Duration> {
    match text.trim().parse::<f64>() {
        Ok(number) => Duration::try_from_secs_f64(number * unit.as_secs_f64()).ok(),
        Err(_) => parse_time(text),
    }
}

fn in_millis(text: &str) -> Option<f64> {
    // A plain number keeps digits that a `Duration` would round.
    text.trim().parse().ok().or_else(|| Some(time(text, MILLISECOND)?.as_nanos() as f64 / 1e6))
}

/// Parses `2.5`, `2.5ms` or `0.1s`.
pub(crate) fn millis(text: &str) -> Result<Millis, String> {
    let millis = in_millis(text).and_then(|number| Millis::try_from(number).ok());
    millis.ok_or_else(|| format!("must be {}, or a time with a unit such as 60ms or 1.5s", Millis::accepted()))
}

/// Like [`millis`], but refuses zero.
pub(super) fn positive_millis(text: &str) -> Result<Millis, String> {
    let millis = millis(text)?;
    if millis.is_zero() { Err("must be greater than zero".to_owned()) } else { Ok(millis) }
}

/// Parses `500`, `500ms` or `0.5s`.
pub(super) fn whole_millis(text: &str) -> Result<u32, String> {
    whole(text, MILLISECOND)
        .ok_or_else(|| "must be a whole number of milliseconds, such as 500, 500ms or 1.5s".to_owned())
}

/// Parses `90`, `90s` or `1.5m`.
pub(super) fn seconds(text: &str) -> Result<Duration, String> {
    time(text, SECOND).ok_or_else(|| "must be a time such as 90s or 8m".to_owned())
}

/// Like [`seconds`], for an option whose bare number could as well mean minutes.
pub(super) fn with_unit(text: &str) -> Result<Duration, String> {
    parse_time(text).ok_or_else(|| format!("must be a time such as 8m or 90s, not {text}"))
}

/// Like [`seconds`], but refuses zero.
pub(super) fn positive_seconds(text: &str) -> Result<Duration, String> {
    let time = seconds(text)?;
    if time.is_zero() { Err("must be greater than zero".to_owned()) } else { Ok(time) }
}

fn whole(text: &str, unit: Duration) -> Option<u32> {
    let (nanos, unit) = (time(text, unit)?.as_nanos(), unit.as_nanos());
    u32::try_from(nanos / unit).ok().filter(|_| nanos % unit == 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_is_optional() {
        for (text, expected) in [
            ("0", 0),
            ("500", 500),
            ("500ms", 500),
            ("1.1s", 1100),
            (".5 s", 500),
            ("2m", 120_000),
            ("1min 30s", 90_000),
            ("2000us", 2),
            ("2000\u{b5}s", 2),
            ("2000\u{3bc}s", 2),
        ] {
            assert_eq!(whole_millis(text), Ok(expected), "{text}");
            assert_eq!(millis(text).map(Millis::get), Ok(f64::from(expected)), "{text}");
        }
        assert_eq!(positive_millis("250us").map(Millis::get), Ok(0.25));
        assert_eq!(
            ["120", "2m", "500ms"].map(positive_seconds),
            [120_000, 120_000, 500].map(Duration::from_millis).map(Ok)
        );
        assert_eq!(seconds("1.5"), Ok(Duration::from_millis(1500)));
    }

    #[test]
    fn other_text_is_refused() {
        for bad in ["", "ms", "-1", "-1ms", "1x", "1,500ms", "nan", "inf", "1e30"] {
            assert!(whole_millis(bad).is_err() && millis(bad).is_err() && seconds(bad).is_err(), "{bad}");
        }
        assert!(whole_millis("0.5").is_err() && positive_millis("0ms").is_err());
        assert!(positive_seconds("0").is_err());
    }
}
