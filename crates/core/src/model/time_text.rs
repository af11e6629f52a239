//! Times with a unit, as in flags and settings.

use std::time::Duration;

use jiff::SignedDuration;

/// Parses a time such as `250ms`, `1.5s` or `1h30m`. A number without a unit is refused.
pub fn parse_time(text: &str) -> Option<Duration> {
    let text = text.trim();
    // A program may write more than the nine decimals that jiff accepts.
    for (unit, per_second) in [("ms", 1000.0), ("s", 1.0)] {
        if let Some(number) = text.strip_suffix(unit)
            && number.chars().all(|c| c.is_ascii_digit() || c == '.')
        {
            return Duration::try_from_secs_f64(number.parse::<f64>().ok()? / per_second).ok();
        }
    }
    normalize(text).parse::<SignedDuration>().ok()?.try_into().ok()
}

/// Rewrites the spellings that jiff would refuse, and spoils a decimal comma, which could be a thousands separator.
fn normalize(text: &str) -> String {
    let text = text.replace(['\u{b5}', '\u{3bc}'], "u").replace(',', ";");
    if text.starts_with('.') { format!("0{text}") } else { text }
}
