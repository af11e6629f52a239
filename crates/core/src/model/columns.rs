//! Declares CSV row types and provides a fast path for parsing them.

use std::fmt;

use serde::Deserializer;
use serde::de::{Error, Visitor};

use super::{Key, Keys, Micros, NodeId, ReadOutcome, ReplicationOutcome, TimeSpan, Version, WriteId, WriteOutcome};

/// The columns of a row type, which are needed even to write an empty file.
pub(crate) trait Columns: Sized {
    const COLUMNS: &'static [&'static str];
    /// The columns that a file may omit.
    const OPTIONAL: &'static [&'static str];

    /// Parses fields given in the order of [`Self::COLUMNS`]. Returns `None` for uncommon or invalid input, in which
    /// case the caller falls back to serde. Both give the same result, but serde looks up each column by name and takes
    /// three times as long.
    fn from_plain(fields: &csv::StringRecord, keys: &mut Keys) -> Option<Self>;
}

/// Declares a row struct and implements [`Columns`] for it. A `packed` row can also be stored in a
/// [`Packed`](super::Packed).
macro_rules! csv_row {
    ($(#[$attribute:meta])* packed struct $row:ident, optional columns $optional:literal {
        $($(#[$field_attribute:meta])* $name:ident: $type:ty,)+
    }) => {
        csv_row! {
            $(#[$attribute])*
            #[derive(Copy)]
            pub struct $row, optional columns $optional { $($(#[$field_attribute])* $name: $type,)+ }
        }
        $crate::model::pack_fields!($row: $($name),+);
    };
    (
        $(#[$attribute:meta])*
        pub struct $row:ident $(, optional columns $($optional:literal)+)? {
            $($(#[$field_attribute:meta])* $name:ident: $type:ty,)+
        }
    ) => {
        $(#[$attribute])*
        #[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
        pub struct $row {
            $($(#[$field_attribute])* pub $name: $type,)+
        }

        impl $crate::model::Columns for $row {
            const COLUMNS: &'static [&'static str] = &[$(stringify!($name)),+];
            const OPTIONAL: &'static [&'static str] = &[$($($optional),+)?];

            fn from_plain(fields: &csv::StringRecord, keys: &mut $crate::model::Keys) -> Option<Self> {
                let mut fields = fields.iter();
                Some(Self { $($name: $crate::model::Plain::read(fields.next(), keys)?),+ })
            }
        }
    };
}
pub(crate) use csv_row;

/// The fast path for parsing a CSV field.
pub(crate) trait Plain: Sized {
    /// Returns `None` to fall back to serde.
    fn read(_field: Option<&str>, _keys: &mut Keys) -> Option<Self> {
        None
    }
}

/// Parses an integer that consists only of decimal digits.
fn number<T: TryFrom<u64>>(field: Option<&str>) -> Option<T> {
    // Nineteen digits cannot overflow.
    let digits = field.filter(|field| (1..=19).contains(&field.len()))?;
    let mut number = 0;
    for digit in digits.bytes() {
        number = number * 10 + u64::from(char::from(digit).to_digit(10)?);
    }
    number.try_into().ok()
}

/// Ignores case, because spreadsheets write `TRUE` and `FALSE`.
fn parse_boolean(field: &str) -> Option<bool> {
    let is_true = field.eq_ignore_ascii_case("true");
    (is_true || field.eq_ignore_ascii_case("false")).then_some(is_true)
}

/// Deserializes a Boolean from CSV as the fast path does, or from the JSON that a remote load generator sends.
pub(super) fn boolean<'de, D: Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
    deserializer.deserialize_any(BooleanVisitor)
}

struct BooleanVisitor;

impl Visitor<'_> for BooleanVisitor {
    type Value = bool;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("`true` or `false`")
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<bool, E> {
        Ok(value)
    }

    fn visit_str<E: Error>(self, field: &str) -> Result<bool, E> {
        parse_boolean(field).ok_or_else(|| E::custom(format!("expected `true` or `false`, not `{field}`")))
    }
}

macro_rules! plain {
    ($($type:ty: |$field:ident| $value:expr,)+) => {
        $(impl Plain for $type {
            fn read($field: Option<&str>, _: &mut Keys) -> Option<Self> {
                $value
            }
        })+
    };
}

plain! {
    u16: |field| number(field),
    u32: |field| number(field),
    u64: |field| number(field),
    WriteId: |field| number(field).map(Self::new),
    Version: |field| number(field).map(Self::new),
    Micros: |field| number(field).map(Self::new),
    TimeSpan: |field| number(field).map(Self::new),
    bool: |field| parse_boolean(field?),
    NodeId: |field| field?.parse().ok(),
    String: |field| field.map(str::to_owned),
    WriteOutcome: |field| match field? {
        "ok" => Some(Self::Ok),
        "failed" => Some(Self::Failed),
        "unknown" => Some(Self::Unknown),
        _ => None,
    },
    ReplicationOutcome: |field| (field? == "acked").then_some(Self::Acked),
}

impl Plain for ReadOutcome {}

impl Plain for Key {
    fn read(field: Option<&str>, keys: &mut Keys) -> Option<Self> {
        field.map(|name| keys.share(name))
    }
}

impl<T: Plain> Plain for Option<T> {
    fn read(field: Option<&str>, keys: &mut Keys) -> Option<Self> {
        match field {
            None | Some("") => Some(None),
            field => T::read(field, keys).map(Some),
        }
    }
}
