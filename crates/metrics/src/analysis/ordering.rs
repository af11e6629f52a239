//! The order in which followers apply writes, as far as it is known for the system under test.

use labctl_core::config::Experiment;
use labctl_core::data::Manifest;
use labctl_core::model::store::StoreModel;
use labctl_core::model::{ReplicationOrder, SystemName};
use serde::Serialize;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum FollowerOrder {
    /// An older write overwrites a newer one if it arrives later.
    Arrival,
    /// A follower ignores a write that is older than its stored version.
    Version,
    /// The system replicates one ordered log.
    Log,
    Unknown,
}

impl FollowerOrder {
    /// The order in a run. An observed overwrite takes precedence over the configuration.
    pub(super) fn of(manifest: &Manifest, has_observed_reordering: bool) -> Self {
        if manifest.capabilities().ordered_log {
            return Self::Log;
        }
        match declared_order(manifest.system_name(), &manifest.config) {
            _ if has_observed_reordering => Self::Arrival,
            // Versions decide which write to a key a follower keeps, and a log keeps every write.
            _ if manifest.capabilities().append_log => Self::Unknown,
            Some(ReplicationOrder::Arrival) => Self::Arrival,
            Some(ReplicationOrder::Version) => Self::Version,
            None => Self::Unknown,
        }
    }
}

/// Returns the configured order, unless it is only the default, which describes labnode and no other system.
pub(super) fn declared_order(system: &str, config: &Experiment) -> Option<ReplicationOrder> {
    // Without a leader to order the writes, replicas keep the one with the latest timestamp.
    if StoreModel::named(config.system.kind.as_str()).is_some_and(|store| !store.has_leader) {
        return Some(ReplicationOrder::Version);
    }
    Some(config.network.order).filter(|order| system == SystemName::LABNODE || *order == ReplicationOrder::Version)
}
