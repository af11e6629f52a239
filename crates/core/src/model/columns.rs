//! Rows of the CSV files of a run: a column is a line of its row.

use std::str::FromStr;

use super::{Key, Keys, Micros, NodeId, ReadOutcome, ReplicationOutcome, TimeSpan, Version, WriteId, WriteOutcome};

/// The columns of a CSV file, there even when it has no row.
pub(crate) trait Columns: Sized {
    const COLUMNS: &'static [&'static str];
    /// Those of them that a file may lack.
    const OPTIONAL: &'static [&'static str];

    /// A row from its fields, in the order of [`Self::COLUMNS`]. `None` of fields that are not written plainly: serde then
    /// reads the row, or tells what is wrong with it. Where there is a row, it is the one that serde reads, which looks every
    /// column up by its name and takes three times as long.
    fn from_plain(fields: &csv::StringRecord, keys: &mut Keys) -> Option<Self>;
}

/// Declares a row: its type, the names of its columns, and how a line is read. A `packed` one fits into a
/// [`Packed`](super::Packed).
macro_rules! csv_row {
    ($(#[$about:meta])* packed struct $row:ident, a file may lack $optional:literal {
        $($(#[$of_field:meta])* $name:ident: $type:ty,)+
    }) => {
        csv_row! {
            $(#[$about])*
            #[derive(Copy)]
            pub struct $row, a file may lack $optional { $($(#[$of_field])* $name: $type,)+ }
        }
        $crate::model::pack_fields!($row: $($name),+);
    };
    (
        $(#[$about:meta])*
        pub struct $row:ident $(, a file may lack $($optional:literal)+)? {
            $($(#[$of_field:meta])* $name:ident: $type:ty,)+
        }
    ) => {
        $(#[$about])*
        #[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
        pub struct $row {
            $($(#[$of_field])* pub $name: $type,)+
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

/// What a field can hold.
pub(crate) trait Plain: Sized {
    /// The value of a field, if it is written plainly. Serde reads all others.
    fn read(_field: Option<&str>, _keys: &mut Keys) -> Option<Self> {
        None
    }
}

/// A whole number in decimal digits alone.
fn number<T: FromStr>(field: Option<&str>) -> Option<T> {
    field.filter(|field| !field.is_empty() && field.bytes().all(|byte| byte.is_ascii_digit()))?.parse().ok()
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
    bool: |field| field?.parse().ok(),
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
