//! Timestamps and durations with microsecond resolution.
//!
//! The operations are marked `#[inline]` so that optimized crates can inline them when this crate is not optimized.

use std::fmt;
use std::iter::Sum;
use std::num::NonZeroU64;
use std::ops::{Add, AddAssign, Sub};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::numbers::shown_as_number;

/// Ten years. A larger time indicates a corrupt file or a faulty node.
pub const TIME_LIMIT: TimeSpan = TimeSpan::new(10 * 365 * 24 * 3600 * 1_000_000);

/// Signed microseconds: either a timestamp relative to the start of the run on labctl's clock, or a difference between
/// times.
///
/// Timestamps during warm-up are negative. 64 bits cover 292,000 years, so sums within a run cannot overflow. External
/// values are validated when they are read.
///
/// A run has millions of timestamps, so the encoding is non-zero to make `Option<Micros>` fit in eight bytes. The
/// encoding preserves order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "i64", into = "i64")]
pub struct Micros(NonZeroU64);

/// A non-negative duration in microseconds. It is stored as the value plus one, so that `Option<TimeSpan>` fits in
/// eight bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "u64", into = "u64")]
pub struct TimeSpan(NonZeroU64);

/// Flipping this bit maps signed to unsigned integers while preserving their order.
const SIGN: u64 = 1 << 63;

impl Micros {
    /// Earlier than any moment of a run.
    pub const MIN: Self = Self(NonZeroU64::MIN);

    #[inline]
    pub const fn new(micros: i64) -> Self {
        match NonZeroU64::new(micros.cast_unsigned() ^ SIGN) {
            Some(encoded) => Self(encoded),
            None => Self::MIN,
        }
    }

    #[inline]
    pub const fn get(self) -> i64 {
        (self.0.get() ^ SIGN).cast_signed()
    }

    /// The time elapsed since `earlier`, saturating at zero.
    #[inline]
    pub const fn since(self, earlier: Self) -> TimeSpan {
        let micros = self.get().saturating_sub(earlier.get());
        TimeSpan::new(if micros > 0 { micros.unsigned_abs() } else { 0 })
    }

    #[inline]
    pub const fn abs(self) -> TimeSpan {
        TimeSpan::new(self.get().unsigned_abs())
    }
}

impl TimeSpan {
    #[inline]
    pub const fn new(micros: u64) -> Self {
        Self(NonZeroU64::MIN.saturating_add(micros))
    }

    #[inline]
    pub const fn get(self) -> u64 {
        self.0.get() - 1
    }

    #[inline]
    pub const fn to_duration(self) -> Duration {
        Duration::from_micros(self.get())
    }

    #[inline]
    pub const fn saturating_sub(self, other: Self) -> Self {
        Self::new(self.get().saturating_sub(other.get()))
    }
}

macro_rules! time {
    ($name:ident, $number:ty) => {
        shown_as_number!($name, $number);

        impl $name {
            /// The start of the run, or a zero duration.
            pub const ZERO: Self = Self::new(0);
            /// Later than any moment of a run, and longer than any run.
            pub const MAX: Self = Self::new(<$number>::MAX);

            #[inline]
            pub const fn as_ms(self) -> f64 {
                self.get() as f64 / 1_000.0
            }

            #[inline]
            pub const fn as_secs(self) -> f64 {
                self.get() as f64 / 1_000_000.0
            }
        }

        impl Default for $name {
            #[inline]
            fn default() -> Self {
                Self::ZERO
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.debug_tuple(stringify!($name)).field(&self.get()).finish()
            }
        }

        impl From<$name> for $number {
            #[inline]
            fn from(time: $name) -> Self {
                time.get()
            }
        }

        impl From<u32> for $name {
            #[inline]
            fn from(micros: u32) -> Self {
                Self::new(micros.into())
            }
        }

        impl Add for $name {
            type Output = Self;

            #[inline]
            fn add(self, other: Self) -> Self {
                Self::new(self.get().saturating_add(other.get()))
            }
        }

        impl AddAssign for $name {
            #[inline]
            fn add_assign(&mut self, other: Self) {
                *self = *self + other;
            }
        }

        impl Sum for $name {
            fn sum<I: Iterator<Item = Self>>(times: I) -> Self {
                times.fold(Self::ZERO, Add::add)
            }
        }
    };
}

time!(Micros, i64);
time!(TimeSpan, u64);

impl From<i64> for Micros {
    #[inline]
    fn from(micros: i64) -> Self {
        Self::new(micros)
    }
}

impl From<u64> for TimeSpan {
    #[inline]
    fn from(micros: u64) -> Self {
        Self::new(micros)
    }
}

impl From<u64> for Micros {
    /// Saturates at [`Self::MAX`].
    #[inline]
    fn from(micros: u64) -> Self {
        i64::try_from(micros).map_or(Self::MAX, Self::new)
    }
}

impl From<TimeSpan> for Micros {
    /// Saturates at [`Self::MAX`].
    #[inline]
    fn from(span: TimeSpan) -> Self {
        span.get().into()
    }
}

impl From<Duration> for TimeSpan {
    /// Truncates to microseconds and saturates at [`Self::MAX`].
    #[inline]
    fn from(duration: Duration) -> Self {
        u64::try_from(duration.as_micros()).map_or(Self::MAX, Self::new)
    }
}

impl Sub for Micros {
    type Output = Self;

    #[inline]
    fn sub(self, other: Self) -> Self {
        Self::new(self.get().saturating_sub(other.get()))
    }
}

impl Add<TimeSpan> for Micros {
    type Output = Self;

    #[inline]
    fn add(self, span: TimeSpan) -> Self {
        self + Self::from(span)
    }
}

impl Sub<TimeSpan> for Micros {
    type Output = Self;

    #[inline]
    fn sub(self, span: TimeSpan) -> Self {
        self - Self::from(span)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arithmetic_saturates_instead_of_wrapping() {
        assert_eq!(Micros::new(5) - Micros::new(7), Micros::new(-2));
        assert_eq!(Micros::MAX + Micros::new(1), Micros::MAX);
        assert_eq!(Micros::MIN - TimeSpan::MAX, Micros::MIN);
        assert_eq!([1, 2, 3].map(Micros::new).into_iter().sum::<Micros>(), Micros::new(6));
        assert_eq!([1, u64::MAX].map(TimeSpan::new).into_iter().sum::<TimeSpan>(), TimeSpan::MAX);
        assert_eq!(TimeSpan::new(5).saturating_sub(TimeSpan::new(7)), TimeSpan::ZERO);
    }

    #[test]
    fn elapsed_time_is_never_negative() {
        let (early, late) = (Micros::new(-5), Micros::new(7));
        assert_eq!((late.since(early), early.since(late)), (TimeSpan::new(12), TimeSpan::ZERO));
        assert_eq!((early + TimeSpan::new(12), late - TimeSpan::new(12)), (late, early));
        assert_eq!((early.abs(), Micros::MIN.abs()), (TimeSpan::new(5), TimeSpan::new(i64::MAX.unsigned_abs())));
        assert_eq!(Micros::MAX.since(Micros::MIN), TimeSpan::new(i64::MAX.unsigned_abs()));
    }

    #[test]
    fn conversions_keep_the_unit() {
        assert!((Micros::new(1_500).as_ms() - 1.5).abs() < f64::EPSILON);
        assert!((TimeSpan::new(2_500_000).as_secs() - 2.5).abs() < f64::EPSILON);
        assert_eq!(TimeSpan::from(Duration::from_millis(3)), TimeSpan::new(3_000));
        assert_eq!(TimeSpan::from(Duration::MAX), TimeSpan::MAX);
        assert_eq!([7, u64::MAX].map(TimeSpan::new).map(Micros::from), [Micros::new(7), Micros::MAX]);
        assert_eq!(TimeSpan::new(3_000).to_duration(), Duration::from_millis(3));
    }

    #[test]
    fn optional_times_fit_in_eight_bytes() {
        assert_eq!([size_of::<Option<Micros>>(), size_of::<Option<TimeSpan>>()], [8, 8]);
        assert!([i64::MIN, -1, 0, 1, i64::MAX].map(Micros::new).is_sorted());
        assert_eq!([-7, 0, 7].map(|micros| Micros::new(micros).get()), [-7, 0, 7]);
    }

    #[test]
    fn serializes_as_an_integer() {
        assert_eq!(serde_json::to_string(&(Micros::new(-7), TimeSpan::new(7))).unwrap(), "[-7,7]");
        assert_eq!(
            serde_json::from_str::<(Micros, TimeSpan)>("[-12,12]").unwrap(),
            (Micros::new(-12), TimeSpan::new(12))
        );
        let error = serde_json::from_str::<TimeSpan>("-1").unwrap_err().to_string();
        assert!(error.contains("`-1`"), "{error}");
    }
}
