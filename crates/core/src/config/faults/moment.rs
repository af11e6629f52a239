//! When faults begin and end.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::model::parse_time;

/// A point in a run at which a fault starts or ends.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
// The order is chronological only between two writes or two times.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Trigger {
    /// When the write with this zero-based number starts. 0 means before the first write.
    Write(u64),
    /// This long after the workload starts. `0s` means before the first write.
    After(Elapsed),
}

/// A time since the start of the workload, in whole milliseconds, at most an hour; written `"3.5s"`
/// or `"250ms"`.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Elapsed(u32);

impl Trigger {
    pub(super) fn is_time(self) -> bool {
        matches!(self, Self::After(_))
    }

    /// Whether the trigger fires before the first write.
    pub fn is_before_load(self) -> bool {
        matches!(self, Self::Write(0) | Self::After(Elapsed(0)))
    }
}

impl fmt::Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Write(write) => write!(f, "write {write}"),
            Self::After(elapsed) => elapsed.fmt(f),
        }
    }
}

impl Elapsed {
    /// The longest accepted time, an hour in milliseconds.
    pub(crate) const LIMIT_MS: u32 = 3_600_000;

    pub const fn duration(self) -> Duration {
        Duration::from_millis(self.0 as u64)
    }
}

impl FromStr for Elapsed {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        // `until = "+1s"` would look relative to `at`, but every time counts from the start of the workload.
        match parse_time(text).map(|time| time.as_nanos() as f64 / 1e6) {
            Some(ms) if ms <= f64::from(Self::LIMIT_MS) && !text.contains('+') => Ok(Self(ms.round() as u32)),
            _ => Err(format!("a time must be up to an hour, such as \"3.5s\" or \"250ms\", not `{text}`")),
        }
    }
}

impl TryFrom<String> for Elapsed {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Elapsed> for String {
    fn from(elapsed: Elapsed) -> Self {
        elapsed.to_string()
    }
}

impl fmt::Display for Elapsed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}s", f64::from(self.0) / 1000.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_have_a_unit_and_last_up_to_an_hour() {
        for (text, ms, shown) in [
            ("3.5s", 3500, "3.5s"),
            ("250ms", 250, "0.25s"),
            ("0s", 0, "0s"),
            ("3600s", 3_600_000, "3600s"),
            ("3 min", 180_000, "180s"),
            ("3.s", 3000, "3s"),
            ("1.5ms", 2, "0.002s"),
            ("0.30000000000000004s", 300, "0.3s"),
        ] {
            let elapsed: Elapsed = text.parse().unwrap();
            assert_eq!((elapsed.duration().as_millis(), elapsed.to_string().as_str()), (ms, shown));
        }
        for bad in ["", "s", "3", "61 min", "-1s", "+1s", "1e3s", "1,5s", "infs", "nans", "3601s", "1.2.3s", "ms"] {
            assert!(bad.parse::<Elapsed>().is_err(), "{bad}");
        }
    }
}
