//! Newtypes for cluster size, quorum sizes, write IDs and versions.

use serde::{Deserialize, Serialize};

use super::accepted::ranged_integer;

ranged_integer!(
    /// W: the number of followers that must acknowledge a write before the client gets a response. 0 means asynchronous
    /// replication.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[derive(Default)]
    Quorum(u32),
    "a write quorum",
    0..=99
);
ranged_integer!(
    /// N: the number of followers.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    Followers(u32),
    "the number of followers",
    1..=99
);
ranged_integer!(
    /// R: the number of followers that a read queries.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    ReadQuorum(u32),
    "a read quorum",
    1..=99
);

impl Quorum {
    /// A write that waits for no follower.
    pub const ZERO: Self = Self(0);

    /// W in the system's own terms: W + 1 if the system counts the leader.
    pub const fn as_counted(self, counts_leader: bool) -> u32 {
        self.0 + counts_leader as u32
    }
}

impl ReadQuorum {
    /// A read from one follower.
    pub const ONE: Self = Self(1);
}

/// A write's zero-based index in the workload. The client assigns it and sends it as `x-write-id`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct WriteId(u64);

/// The sequence number that the leader assigns to a write. Versions are consecutive from 1, and higher means newer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Version(u64);

/// Implements `new`, `get` and the traits of [`shown_as_number`] for a numeric newtype.
macro_rules! plain_number {
    ($name:ident, $number:ty) => {
        impl $name {
            pub const fn new(number: $number) -> Self {
                Self(number)
            }

            pub const fn get(self) -> $number {
                self.0
            }
        }

        $crate::model::numbers::shown_as_number!($name, $number);
    };
}

/// Implements `Display` and `JsonSchema` for a newtype by delegating to its number.
macro_rules! shown_as_number {
    ($name:ident, $number:ty) => {
        #[cfg(feature = "schema")]
        impl schemars::JsonSchema for $name {
            fn inline_schema() -> bool {
                true
            }

            fn schema_name() -> std::borrow::Cow<'static, str> {
                stringify!($name).into()
            }

            fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
                <$number>::json_schema(generator)
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Display::fmt(&self.get(), f)
            }
        }
    };
}
pub(super) use shown_as_number;

plain_number!(WriteId, u64);
plain_number!(Version, u64);
