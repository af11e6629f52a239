//! Formats numbers for display.

use labctl_core::model::TimeSpan;
use labctl_metrics::{Bounds, Interval};
use labctl_text::grouped;

/// The placeholder for a missing value.
pub const NONE: &str = "n/a";

/// A time in milliseconds with one decimal, without its unit.
pub fn ms(value: f64) -> String {
    fixed(value, 1)
}

/// A short time in milliseconds with two decimals, without its unit.
pub(crate) fn short_ms(value: f64) -> String {
    fixed(value, 2)
}

/// Formats milliseconds without a unit, to about three significant digits: `187`, `33.4` or `0.25`.
pub(crate) fn compact_ms(value: f64) -> String {
    fixed(value, usize::from(value.abs() < 99.95) + usize::from(value.abs() < 9.995))
}

/// Formats a wait in seconds without a unit, with at most two decimals: `5`, `4.3` or `0.25`.
pub(crate) fn seconds(wait: TimeSpan) -> String {
    ((wait.as_secs() * 100.0).round() / 100.0).to_string()
}

/// Formats a rate without its unit, with one decimal below 10.
pub(crate) fn per_second(rate: f64) -> String {
    if rate < 10.0 { fixed(rate, 1) } else { grouped(rate.round() as u64) }
}

/// Formats a number with a fixed number of decimals, avoiding negative zero.
pub fn fixed(value: f64, decimals: usize) -> String {
    let text = format!("{value:.decimals$}");
    match text.strip_prefix('-') {
        Some(digits) if digits.chars().all(|c| matches!(c, '0' | '.')) => digits.to_owned(),
        _ => text,
    }
}

/// Formats an optional value, using [`NONE`] if it is missing.
pub fn maybe<T>(value: Option<T>, format: impl Fn(T) -> String) -> String {
    value.map_or_else(|| NONE.to_owned(), format)
}

/// Formats a count that appears beside the total of another count. If it exceeds that total, it gets its own: `76 of 80`.
pub fn beside_total(part: u64, own_total: u64, shown_total: u64, format: impl Fn(u64) -> String) -> String {
    if part > shown_total { format!("{} of {}", format(part), format(own_total)) } else { format(part) }
}

/// Formats an interval as `160.1 to 171.2`, or names the bound that is missing.
pub fn interval(interval: Interval, format: impl Fn(f64) -> String) -> String {
    match (interval.lower, interval.upper) {
        (Some(lower), Some(upper)) => format!("{} to {}", format(lower), format(upper)),
        (Some(lower), None) => format!("from {}, no upper bound", format(lower)),
        (None, Some(upper)) => format!("up to {}, no lower bound", format(upper)),
        (None, None) => "unavailable from one run".to_owned(),
    }
}

/// Formats a fraction as a percentage, with one decimal below 10%.
pub fn percent(share: f64) -> String {
    let decimals = usize::from(share > 0.0 && share < 0.0995);
    format!("{}%", fixed(share * 100.0, decimals))
}

/// Formats a fraction as a percentage with up to one decimal, never rounding to 0% or 100%.
pub fn share(value: f64) -> String {
    /// Tolerance for floating-point error.
    const ROUNDING: f64 = 1e-9;
    match value {
        value if value > ROUNDING && value < 0.0005 => "< 0.1%".to_owned(),
        value if value < 1.0 - ROUNDING && value > 0.9995 => "> 99.9%".to_owned(),
        value => {
            let text = fixed(value * 100.0, 1);
            format!("{}%", text.strip_suffix(".0").unwrap_or(&text))
        }
    }
}

/// Formats bounds as `2 to 3`, or as one value if both format alike.
pub fn bounds<T: Copy>(range: Bounds<T>, format: impl Fn(T) -> String) -> String {
    let (lower, upper) = (format(range.lower), format(range.upper));
    if lower == upper { lower } else { format!("{lower} to {upper}") }
}

/// Formats the minimum and maximum of the values. Returns `None` if there are no values.
pub fn range(values: impl Iterator<Item = f64> + Clone, format: impl Fn(f64) -> String) -> Option<String> {
    let (lower, upper) = (values.clone().reduce(f64::min)?, values.reduce(f64::max)?);
    Some(bounds(Bounds { lower, upper }, format))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zero_has_no_sign() {
        assert_eq!(short_ms(-0.001), "0.00");
        assert_eq!(short_ms(-0.01), "-0.01");
        assert_eq!(ms(168.149), "168.1");
    }

    #[test]
    fn a_missing_bound_is_named() {
        let ends = |lower, upper| interval(Interval { lower, upper }, ms);
        assert_eq!(ends(Some(1.0), Some(2.0)), "1.0 to 2.0");
        assert_eq!(ends(Some(1.0), None), "from 1.0, no upper bound");
        assert_eq!(ends(None, Some(2.0)), "up to 2.0, no lower bound");
        assert_eq!(ends(None, None), "unavailable from one run");
    }

    #[test]
    fn small_percentages_have_a_decimal() {
        assert_eq!(percent(0.0), "0%");
        assert_eq!(percent(0.046), "4.6%");
        assert_eq!(percent(0.46), "46%");
        assert_eq!(percent(1.0), "100%");
    }

    #[test]
    fn shares_never_round_to_zero_or_one() {
        let all = [1e-16, 0.0004, 0.0005, 0.012, 0.768, 0.8, 0.9996, 1.0].map(share);
        assert_eq!(all, ["0%", "< 0.1%", "0.1%", "1.2%", "76.8%", "80%", "> 99.9%", "100%"]);
    }

    #[test]
    fn distinct_bounds_format_as_a_range() {
        assert_eq!(bounds(Bounds { lower: 2_u64, upper: 3 }, grouped), "2 to 3");
        assert_eq!(bounds(Bounds { lower: 0.501, upper: 0.502 }, |x| fixed(x, 2)), "0.50");
    }
}
