//! Why an experiment's configuration guarantees no durability.

use labctl_core::config::{Experiment, Fault};
use labctl_core::model::LinkOrder;
use labctl_core::model::store::StoreModel;
use labctl_metrics::guaranteed_from;
use labctl_systems::documented_guarantee;

pub(crate) const OUT_OF_ORDER: &str = "Writes can reach a follower out of order, so no W guarantees durability.";

/// Why the system and its network guarantee durability at no W, if that is so.
pub(crate) fn missing(experiment: &Experiment) -> Option<&'static str> {
    let system = experiment.system.kind.as_str();
    if guaranteed_from(system, experiment, documented_guarantee(experiment)).is_some() {
        None
    } else if experiment.link_order() != LinkOrder::Ordered {
        Some(OUT_OF_ORDER)
    } else if experiment.system.is_built_in() {
        Some("A delay can exceed replication_timeout_s, so a follower can miss a write and no W guarantees durability.")
    } else {
        Some("No W is known to guarantee durability for this system with these settings.")
    }
}

/// Like [`missing`], for an experiment that has not run, so that the effect of its faults and reads is unknown.
/// If a `store` replaces labnode, only independent links and a follower that exits remove the guarantee.
pub(crate) fn missing_before_run(experiment: &Experiment, store: Option<&StoreModel>) -> Option<&'static str> {
    let has_labnode_rules = experiment.system.is_built_in() && store.is_none();
    let reason = match store {
        Some(_) if experiment.system.is_built_in() && experiment.link_order() == LinkOrder::Ordered => None,
        _ => missing(experiment),
    };
    match reason {
        None if experiment.faults.iter().any(|fault| can_remove_copies(fault, has_labnode_rules)) => {
            Some("The experiment's faults can leave followers without acknowledged writes; run it to measure the loss.")
        }
        None if has_labnode_rules && experiment.clients.read_repair => {
            Some("Read repair can deliver writes out of order; run the experiment to estimate the loss.")
        }
        reason => reason,
    }
}

/// A follower that exits takes its copies with it. In labnode, a write also skips a follower that it cannot reach in time.
fn can_remove_copies(fault: &Fault, has_labnode_rules: bool) -> bool {
    if fault.beginning().event.ends_the_node() {
        !fault.node.is_leader() || (has_labnode_rules && fault.until.is_some())
    } else {
        has_labnode_rules
    }
}
