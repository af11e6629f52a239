//! Durability and availability as functions of the write quorum W. W counts followers only, never the leader.

/// How a store replaces a failed leader, which determines the failures that a write quorum survives.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Rules {
    /// An operator or an external tool promotes a follower.
    #[default]
    Promotion,
    /// A majority of all members elects the leader, and a leader without a majority steps down.
    Election,
    /// A controller chooses among the in-sync replicas, each of which has every acknowledged write.
    InSyncSet,
    /// Any node coordinates writes, and a read must overlap the write quorum.
    Leaderless,
}

impl Rules {
    /// The W at which the leader and its acknowledging followers form a majority.
    pub const fn majority_quorum(followers: u32) -> u32 {
        followers.div_ceil(2)
    }

    /// Whether the store picks its own leader or coordinator. It may then be in any zone, and `successor` does not apply.
    pub fn leader_moves(self) -> bool {
        self != Self::Promotion
    }

    /// The number of nodes, including the leader, that can fail together without losing an acknowledged write.
    ///
    /// `promotes_any` means that failover may promote a follower other than the most up-to-date one.
    pub fn failures_without_loss(self, quorum: u32, followers: u32, promotes_any: bool) -> u32 {
        match self {
            Self::Promotion if promotes_any && quorum < followers => 0,
            Self::Election if quorum < Self::majority_quorum(followers) => 0,
            _ => quorum,
        }
    }

    /// The number of followers that can be down while writes still succeed.
    pub fn follower_failures_tolerated(self, quorum: u32, followers: u32) -> u32 {
        let required = if self == Self::Election { quorum.max(Self::majority_quorum(followers)) } else { quorum };
        followers.saturating_sub(required)
    }

    /// The number of nodes that a read must reach to see every acknowledged write.
    ///
    /// A leaderless store has read levels for one, two or three replicas, a majority and all, so the count is rounded up.
    pub fn nodes_per_read(self, quorum: u32, followers: u32) -> u32 {
        let (nodes, majority) = (followers + 1, Self::majority_quorum(followers) + 1);
        match nodes.saturating_sub(quorum) {
            _ if self != Self::Leaderless => 1,
            required @ ..=3 => required,
            required if required <= majority => majority,
            _ => nodes,
        }
    }
}
