//! The settings and observations that a node and labctl exchange.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
pub use smol_str::SmolStr;

/// A node's role in its cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Accepts client writes and replicates them.
    Leader,
    /// Accepts replicated writes and serves reads, which may be stale.
    Follower,
}

/// Which of two writes to a key a follower keeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReplicationOrder {
    /// Keep the write that arrived last, as in the original lab.
    Arrival,
    /// Keep the write with the higher version.
    Version,
}

/// Whether a link preserves message order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LinkOrder {
    /// Each message is delayed independently and may arrive out of order, as in the original lab.
    #[default]
    Independent,
    /// Messages arrive in write order, as they would over a single TCP connection.
    Ordered,
}

/// How the leader repairs a follower that missed writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CatchUp {
    /// Missed writes are never resent, as in the original lab.
    #[default]
    Off,
    /// The leader resends the current values as soon as the follower responds again.
    Snapshot,
}

/// The response to `GET /debug/store`. A run keeps two dumps of each node, so short texts are stored inline, and long texts
/// can be shared.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreDump {
    /// `NODE_NAME`.
    pub node: String,
    /// The node's role.
    pub role: Role,
    /// Every key and its value.
    pub store: BTreeMap<SmolStr, SmolStr>,
    /// The version of each key. Implementations without versions omit this field.
    #[serde(default)]
    pub versions: BTreeMap<SmolStr, u64>,
}

impl StoreDump {
    /// Whether `key` has this value.
    pub fn has(&self, key: &str, value: &str) -> bool {
        self.store.get(key).is_some_and(|stored| stored == value)
    }
}

/// The status of replicating one write to one follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The follower acknowledged the write.
    Acked,
    /// `REPLICATION_TIMEOUT_S` expired. The write may or may not have reached the follower.
    Timeout,
    /// The follower rejected the write or could not be reached.
    Failed,
    /// The replication is still in flight.
    Pending,
}

/// Implements `Display` and `FromStr` for an enum, given the name of each variant.
macro_rules! names {
    ($enum:ident { $($value:ident = $name:literal),+ }) => {
        impl $enum {
            /// All variants.
            pub const ALL: [Self; [$($name),+].len()] = [$(Self::$value),+];

            /// The name used in environment variables, in files and on the command line.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$value => $name),+
                }
            }
        }

        impl fmt::Display for $enum {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(self.name())
            }
        }

        impl FromStr for $enum {
            type Err = String;

            fn from_str(text: &str) -> Result<Self, String> {
                let found = Self::ALL.into_iter().find(|value| value.name() == text);
                found.ok_or_else(|| format!("must be {}, not `{text}`", Self::ALL.map(Self::name).join(" or ")))
            }
        }
    };
}

names!(Role { Leader = "leader", Follower = "follower" });
names!(ReplicationOrder { Arrival = "arrival", Version = "version" });
names!(LinkOrder { Independent = "independent", Ordered = "ordered" });
names!(CatchUp { Off = "off", Snapshot = "snapshot" });

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn display_parsing_and_json_use_the_same_names() {
        for role in Role::ALL {
            assert_eq!(role.to_string().parse(), Ok(role));
            assert_eq!(serde_json::to_string(&role).unwrap(), format!("{:?}", role.name()));
        }
        for order in ReplicationOrder::ALL {
            assert_eq!(order.to_string().parse(), Ok(order));
            assert_eq!(serde_json::to_string(&order).unwrap(), format!("{:?}", order.name()));
        }
        for link in LinkOrder::ALL {
            assert_eq!(link.to_string().parse(), Ok(link));
            assert_eq!(serde_json::to_string(&link).unwrap(), format!("{:?}", link.name()));
        }
        for catch_up in CatchUp::ALL {
            assert_eq!(catch_up.to_string().parse(), Ok(catch_up));
            assert_eq!(serde_json::to_string(&catch_up).unwrap(), format!("{:?}", catch_up.name()));
        }
        assert_eq!("newest".parse::<ReplicationOrder>().unwrap_err(), "must be arrival or version, not `newest`");
    }
}
