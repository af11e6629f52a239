//! Parsers for times. Each accepts a unit, and interprets a bare number in the unit that its option names.

use std::time::Duration;

use crate::model::{Accepted as _, Millis};

/// Each unit in milliseconds. A unit precedes the units that are its suffixes.
const UNITS: [(&str, f64); 7] =
    [("ms", 1.0), ("us", 0.001), ("µs", 0.001), ("s", 1e3), ("min", 6e4), ("m", 6e4), ("h", 3.6e6)];

fn in_millis(text: &str) -> Option<f64> {
    let unit = UNITS.iter().find_map(|(unit, factor)| Some((text.strip_suffix(unit)?, *factor)));
    let (number, factor) = unit.unwrap_or((text, 1.0));
    number.trim().parse::<f64>().ok().map(|number| number * factor)
}

/// Parses `2.5`, `2.5ms` or `0.1s`.
pub(crate) fn millis(text: &str) -> Result<Millis, String> {
    let millis = in_millis(text).and_then(|number| Millis::try_from(number).ok());
    millis.ok_or_else(|| format!("must be {}, or a time with a unit such as 1.5s", Millis::accepted()))
}

/// Parses `500`, `500ms` or `0.5s`.
pub(super) fn whole_millis(text: &str) -> Result<u32, String> {
    // The conversion from seconds is inexact: 1.1 * 1000 is not 1100.
    let millis = in_millis(text).filter(|number| (number - number.round()).abs() < 1e-6);
    let time = millis.and_then(|number| Duration::try_from_secs_f64((number.round() + 0.5) / 1e3).ok());
    let whole = time.and_then(|time| u32::try_from(time.as_millis()).ok());
    whole.ok_or_else(|| "must be a whole number of milliseconds, such as 500, 500ms or 1.5s".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_is_optional() {
        for (text, expected) in [("0", 0), ("500", 500), ("500ms", 500), ("1.1s", 1100), ("2m", 120_000), ("2000us", 2)]
        {
            assert_eq!(whole_millis(text), Ok(expected), "{text}");
            assert_eq!(millis(text).map(|millis| millis.get().round()), Ok(f64::from(expected)), "{text}");
        }
        for bad in ["", "ms", "-1", "0.5", "1x", "nan", "inf", "1e30"] {
            assert!(whole_millis(bad).is_err(), "{bad}");
        }
    }
}
