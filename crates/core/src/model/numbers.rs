//! Numbers that have a meaning: the size of a cluster and of its quorums, and the two numbers of a write.

use serde::{Deserialize, Serialize};

use super::accepted::ranged_integer;

ranged_integer!(
    /// W: how many followers must acknowledge a write before its client hears so.
    /// 0 is asynchronous replication.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    Quorum(u32), "a write quorum", 0..=99
);
ranged_integer!(
    /// N: how many followers replicate the leader.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    Followers(u32), "the number of followers", 1..=99
);
ranged_integer!(
    /// R: how many followers a read asks.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    ReadQuorum(u32), "a read quorum", 1..=99
);

impl Quorum {
    /// A write that waits for no follower.
    pub const ZERO: Self = Self(0);

    /// The number that a system is told for W: one more if it counts its leader.
    pub const fn as_counted(self, counts_leader: bool) -> u32 {
        self.0 + counts_leader as u32
    }
}

impl ReadQuorum {
    /// A read from one follower.
    pub const ONE: Self = Self(1);
}

/// A write's number in the plan, from 0: the client's own, sent along as `x-write-id`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct WriteId(u64);

/// The number the leader gave a write, from 1 and without gaps: of two writes, the one with
/// the higher version is newer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Version(u64);

/// What a type around one number has: the number in and out, and what [`shown_as_number`] gives it.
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

/// The text and the schema of a type that stands for one number.
macro_rules! shown_as_number {
    ($name:ident, $number:ty) => {
        /// In a schema it is a plain number too.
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
