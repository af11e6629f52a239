//! Read consistency levels and their guarantees.

use super::level::Level;
use super::settings::{CassandraSettings, CommitlogSync, ReadRepairMode};
use crate::reads::{ReadLevels, ReadPath};
use labctl_core::config::{Experiment, Guarantee, ReadTarget};

/// The level that `clients.read_level` selects.
pub(super) fn read_level(experiment: &Experiment) -> Level {
    if experiment.clients.read_level.as_deref() == Some("quorum") { Level::Quorum } else { Level::One }
}

impl ReadLevels for CassandraSettings {
    fn names(&self) -> &'static [&'static str] {
        &["one", "quorum"]
    }

    /// Linearizability is never promised, because timestamps decide the order of writes. The node named `leader` is an
    /// ordinary replica, which need not be among those that acknowledged a write.
    fn guarantees(&self, path: &ReadPath<'_>) -> Vec<Guarantee> {
        let Experiment { followers, faults, clients, .. } = path.experiment;
        let restarts = faults.iter().any(|fault| fault.kind.ends_the_node() && fault.until.is_some());
        if restarts && self.commitlog_sync == CommitlogSync::Periodic {
            return Vec::new();
        }
        let replicas = followers.get() + 1;
        let (read_replicas, is_monotonic) = match read_level(path.experiment) {
            Level::Quorum => (replicas / 2 + 1, self.read_repair == ReadRepairMode::Blocking),
            _ => (path.read_quorum.get(), clients.read_from != ReadTarget::Random),
        };
        let holds = |guarantee: &Guarantee| match guarantee {
            Guarantee::Linearizable => false,
            Guarantee::NoStaleReads | Guarantee::ReadYourWrites => {
                read_replicas + path.write_quorum.as_counted(true) > replicas
            }
            Guarantee::MonotonicReads => is_monotonic,
        };
        Guarantee::ALL.into_iter().filter(holds).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Guarantee::{MonotonicReads, NoStaleReads, ReadYourWrites};
    use labctl_core::model::{Followers, Quorum, ReadQuorum};

    #[test]
    fn overlap_prevents_stale_reads_and_repair_makes_them_monotonic() {
        for (level, w, read_repair, expected) in [
            ("one", 1, ReadRepairMode::Blocking, &[][..]),
            ("one", 2, ReadRepairMode::None, &[NoStaleReads, ReadYourWrites]),
            ("quorum", 0, ReadRepairMode::Blocking, &[MonotonicReads]),
            ("quorum", 1, ReadRepairMode::None, &[NoStaleReads, ReadYourWrites]),
        ] {
            let mut experiment = Experiment { followers: Followers::constant(2), ..Experiment::default() };
            experiment.clients.read_level = Some(level.to_owned());
            let path =
                ReadPath { experiment: &experiment, write_quorum: Quorum::constant(w), read_quorum: ReadQuorum::ONE };
            let settings = CassandraSettings { read_repair, ..CassandraSettings::default() };
            assert_eq!(settings.guarantees(&path), expected, "{level} at W={w}");
        }
    }
}
