//! Range-checked numeric types, and descriptions of valid values for error messages.

use std::fmt;

/// A type that users specify in files or on the command line.
pub trait Accepted {
    /// Describes the valid values in a phrase that follows "must be", such as `a whole number from 1 to 99`.
    fn accepted() -> String;
}

/// Implements [`Accepted`] with the given description.
#[macro_export]
macro_rules! accepts {
    ($name:ty: $values:expr) => {
        impl $crate::model::Accepted for $name {
            fn accepted() -> String {
                $values.into()
            }
        }
    };
}
pub use accepts;

/// Formats the error message for an invalid value. `what` names the setting.
pub fn refusal<T: Accepted>(what: &str, value: impl fmt::Display) -> String {
    format!("{what} must be {}, not {value}", T::accepted())
}

/// Formats alternatives as `one of "a", "b" or "c"`.
pub fn one_of(words: &[impl AsRef<str>]) -> String {
    format!("{}{}", if words.len() > 2 { "one of " } else { "" }, either(words))
}

/// Formats alternatives as `"a", "b" or "c"`.
pub fn either(words: &[impl AsRef<str>]) -> String {
    labctl_text::list_of_choices(words.iter().map(|word| format!("\"{}\"", word.as_ref())))
}

/// Declares an integer type that accepts one inclusive range, in TOML, JSON and on the command
/// line.
#[macro_export]
macro_rules! ranged_integer {
    ($(#[$doc:meta])* $name:ident($inner:ty), $what:literal, $min:literal..=$max:literal) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
        #[serde(try_from = "i64", into = "i64")]
        pub struct $name($inner);

        impl $name {
            pub const MIN: $inner = $min;
            pub const MAX: $inner = $max;

            /// Creates a value from a constant.
            ///
            /// # Panics
            /// When the number is out of range.
            pub const fn constant(number: $inner) -> Self {
                assert!($min <= number as i64 && number as i64 <= $max);
                Self(number)
            }

            pub const fn get(self) -> $inner {
                self.0
            }
        }

        $crate::model::accepts!($name: format!("a whole number from {} to {}", Self::MIN, Self::MAX));

        impl TryFrom<i64> for $name {
            type Error = String;

            fn try_from(value: i64) -> Result<Self, String> {
                let inner = <$inner>::try_from(value).ok().filter(|inner| (Self::MIN..=Self::MAX).contains(inner));
                inner.map(Self).ok_or_else(|| $crate::model::refusal::<Self>($what, value))
            }
        }

        impl From<$name> for i64 {
            fn from(value: $name) -> Self {
                Self::from(value.0)
            }
        }

        impl std::str::FromStr for $name {
            type Err = String;

            fn from_str(text: &str) -> Result<Self, String> {
                let number = text.parse::<i64>();
                let invalid = |_| $crate::model::refusal::<Self>($what, format_args!("`{text}`"));
                number.map_err(invalid).and_then(Self::try_from)
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Display::fmt(&self.0, f)
            }
        }
    };
}
pub use ranged_integer;

/// Declares a floating-point type that accepts an inclusive range in TOML and JSON. `$what` names the value, and
/// `$number` describes its unit, as in `a number of seconds`.
macro_rules! ranged_number {
    ($(#[$doc:meta])* $name:ident, $what:literal, $number:literal, $min:literal..=$max:literal) => {
        $(#[$doc])*
        #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
        #[derive(Debug, Clone, Copy, PartialEq, PartialOrd, serde::Serialize, serde::Deserialize)]
        #[serde(try_from = "f64", into = "f64")]
        pub struct $name(f64);

        impl $name {
            pub const MIN: Self = Self($min);
            pub const MAX: Self = Self($max);
        }

        $crate::model::accepts!($name: format!("{} from {} to {}", $number, Self::MIN, Self::MAX));

        impl TryFrom<f64> for $name {
            type Error = String;

            fn try_from(value: f64) -> Result<Self, String> {
                let is_accepted = (Self::MIN.0..=Self::MAX.0).contains(&value);
                if is_accepted { Ok(Self(value)) } else { Err($crate::model::refusal::<Self>($what, value)) }
            }
        }

        impl From<$name> for f64 {
            fn from(value: $name) -> Self {
                value.0
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Display::fmt(&self.0, f)
            }
        }
    };
}
pub(crate) use ranged_number;
