//! The order in which followers apply writes, as far as it is known for the system under test.

use labctl_core::config::Experiment;
use labctl_core::model::{ReplicationOrder, SystemName};
use labctl_metrics::Cause;
use serde::Serialize;

use super::{Report, RunReport};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum FollowerOrder {
    /// An older write overwrites a newer one if it arrives later.
    Arrival,
    /// A follower ignores a write that is older than its stored version.
    Version,
    /// The system replicates one ordered log.
    Log,
    Unknown,
}

/// Returns the configured order, unless it is only the default, which describes labnode and no other system.
pub(super) fn declared_order(system: &str, config: &Experiment) -> Option<ReplicationOrder> {
    Some(config.network.order).filter(|order| system == SystemName::LABNODE || *order == ReplicationOrder::Version)
}

impl Report {
    /// Returns whether an older write was observed to overwrite a newer one in a final value.
    pub(crate) fn has_observed_reordering(&self) -> bool {
        let mut divergent = self.all_rounds().flat_map(|run| &run.consistency.settled.differing);
        divergent.any(|cell| matches!(cell.cause, Some(Cause::Overtaken { .. })))
    }

    /// Returns the followers' order. An observed overwrite takes precedence over the configuration.
    pub(crate) fn ordering(&self) -> FollowerOrder {
        let Some(RunReport { manifest, .. }) = self.runs.first() else { return FollowerOrder::Unknown };
        if manifest.capabilities().ordered_log {
            return FollowerOrder::Log;
        }
        match declared_order(manifest.system_name(), &manifest.config) {
            _ if self.has_observed_reordering() => FollowerOrder::Arrival,
            Some(ReplicationOrder::Arrival) => FollowerOrder::Arrival,
            Some(ReplicationOrder::Version) => FollowerOrder::Version,
            None => FollowerOrder::Unknown,
        }
    }
}
