//! Patroni's configuration, as its REST API reports it, and the setting that Patroni derives from it.
//!
//! See <https://patroni.readthedocs.io/en/latest/replication_modes.html>.

mod api;
mod audit;
mod plan;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub(super) use self::api::{Api, Identity};
pub(super) use self::audit::check;
pub(super) use self::plan::{candidates, instructions, slow_choices};

const MODE: &str = "synchronous_mode";
const STRICT: &str = "synchronous_mode_strict";
const NODE_COUNT: &str = "synchronous_node_count";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Patroni {
    /// The name of the cluster.
    scope: String,
    has_quorum_mode: bool,
    mode: Mode,
    is_strict: bool,
    node_count: u32,
    is_paused: bool,
    /// Whether the shared configuration lets a standby that is ahead of a new primary follow it.
    rewinds: bool,
    /// Whether `maximum_lag_on_failover` is 0, which Patroni applies to synchronous standbys too.
    #[serde(default)]
    allows_no_lag: bool,
    /// `ttl` plus `loop_wait`, the longest time that Patroni takes to respond to a failure.
    reaction_s: u32,
    /// The members other than the leader.
    members: Vec<Member>,
    /// The original values, as JSON, of the keys and parameters that Undo may have to restore.
    configured: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Mode {
    /// Patroni leaves `synchronous_standby_names` to the user, and promotes the most up-to-date member.
    Off,
    /// Patroni names exactly W standbys, and promotes only those.
    Synchronous,
    /// Patroni names every suitable standby with `ANY`.
    Quorum,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Member {
    name: String,
    /// Whether Patroni has recorded that this member confirms commits.
    is_synchronous: bool,
    nosync: bool,
    nofailover: bool,
    #[serde(default)]
    sync_priority: i64,
}

impl Patroni {
    /// A member's name is also its `application_name`.
    fn member(&self, name: &str) -> Option<&Member> {
        self.members.iter().find(|member| member.name.eq_ignore_ascii_case(name))
    }

    /// Whether Patroni may choose this standby as a synchronous one.
    pub(super) fn may_choose(&self, name: &str) -> bool {
        self.member(name).is_some_and(|member| !member.nosync)
    }

    fn may_promote(&self, name: &str) -> bool {
        self.member(name).is_some_and(|member| !member.nofailover && (member.is_synchronous || self.mode == Mode::Off))
    }
}
