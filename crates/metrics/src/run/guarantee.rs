//! The durability that a configuration guarantees.

use labctl_core::config::Experiment;
use labctl_core::model::SystemName;

use crate::keeps_order;

/// Returns the smallest W at which failover is guaranteed to lose nothing. labnode's guarantee requires ordered
/// replication, so that the follower with the newest write also has all earlier ones. Other systems have their `documented` one.
pub fn guaranteed_from(system: &str, config: &Experiment, documented: Option<u32>) -> Option<u32> {
    if system != SystemName::LABNODE {
        return documented;
    }
    if keeps_order(config) { Some(1) } else { None }
}
