//! Read levels, and the guarantees that a system documents for them.

use labctl_core::config::{Experiment, Guarantee, ReadTarget};
use labctl_core::model::{Quorum, ReadQuorum};

/// The read levels of a system and the guarantees that it documents for them.
pub trait ReadLevels {
    /// The accepted values of `clients.read_level`, the default first. Empty if the system has only one kind of read.
    fn names(&self) -> &'static [&'static str] {
        &[]
    }

    /// The guarantees that follow from the system's documentation for reads on `path`.
    fn guarantees(&self, path: &ReadPath<'_>) -> Vec<Guarantee>;

    /// Whether the system's sessions support `clients.read_repair`.
    fn has_client_repair(&self) -> bool {
        false
    }
}

/// How the reads of one run are served.
#[derive(Debug, Clone, Copy)]
pub struct ReadPath<'a> {
    pub experiment: &'a Experiment,
    pub write_quorum: Quorum,
    pub read_quorum: ReadQuorum,
}

impl ReadPath<'_> {
    /// The configured read level, or `None` for the system's default.
    pub fn level(&self) -> Option<&str> {
        self.experiment.clients.read_level.as_deref()
    }

    /// The guarantees of reading a node's local state, provided that nodes never replace a value with an older one.
    /// `acks_are_visible` states whether a follower makes a write readable before it acknowledges the write.
    pub(crate) fn local_guarantees(&self, acks_are_visible: bool) -> Vec<Guarantee> {
        let Experiment { clients, followers, faults, .. } = self.experiment;
        let from_leader = clients.read_from == ReadTarget::Leader;
        // A restarted node may have lost writes, and a leader fault may cause a failover.
        let may_lose_state = faults
            .iter()
            .any(|fault| fault.node.is_leader() || !from_leader && fault.kind.ends_the_node() && fault.until.is_some());
        if may_lose_state {
            return Vec::new();
        }
        let (r, w, n) = (self.read_quorum.get(), self.write_quorum.get(), followers.get());
        let sees_writes = from_leader || acks_are_visible && r + w > n;
        let sees_other_reads =
            from_leader || clients.read_from == ReadTarget::Single || r == n || clients.read_repair && 2 * r > n;
        let holds = |guarantee: &Guarantee| match guarantee {
            Guarantee::Linearizable => sees_writes && sees_other_reads,
            Guarantee::NoStaleReads | Guarantee::ReadYourWrites => sees_writes,
            Guarantee::MonotonicReads => sees_other_reads || clients.read_from == ReadTarget::Sticky,
        };
        Guarantee::ALL.into_iter().filter(holds).collect()
    }
}
