//! Mechanisms that guarantee convergence regardless of delays.

use serde::Serialize;

use labctl_core::config::{Experiment, KeyOrder, Pacing, Workload};
use labctl_core::data::{Manifest, ReplicationOutcome, RunData, WriteOutcome};
use labctl_core::model::{Capabilities, CatchUp, LinkOrder, ReplicationOrder};

/// A mechanism that prevents older writes from overwriting newer ones. Unlike a single consistent run, it establishes a
/// guarantee.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Mechanism {
    /// Followers keep the newest version regardless of arrival order.
    Versions,
    /// Links preserve order, and every message was delivered.
    OrderedLinks,
    /// Each key is written once.
    WrittenOnce,
    /// Each write to a key starts only after the previous one has reached every follower.
    NoOverlap,
    /// The leader resends missed writes, and an older write cannot overwrite a newer one.
    CaughtUp,
}

impl Mechanism {
    /// The mechanism that applies to a run, if any. After message loss or a fault, only catch-up can guarantee
    /// convergence.
    pub fn of(run: &RunData) -> Option<Self> {
        let Experiment { network, workload, followers, faults, .. } = &run.manifest.config;
        // An ordered log is always delivered without gaps, so no trace is needed.
        if run.manifest.capabilities().ordered_log && faults.is_empty() {
            return Some(Self::OrderedLinks);
        }
        let is_lossless = faults.is_empty() && every_message_arrived(run);
        if !is_lossless && network.catch_up == CatchUp::Off {
            return None;
        }
        let waits_for_all = run.manifest.quorum.get() == followers.get()
            && run.writes.iter().all(|write| write.outcome == WriteOutcome::Ok);
        if !is_lossless {
            let is_protected = network.order == ReplicationOrder::Version || is_each_key_written_once(workload);
            return is_protected.then_some(Self::CaughtUp);
        }
        if network.order == ReplicationOrder::Version {
            Some(Self::Versions)
        } else if run.manifest.config.link_order() == LinkOrder::Ordered {
            Some(Self::OrderedLinks)
        } else {
            Self::of_workload(workload, waits_for_all)
        }
    }

    /// The mechanism that the workload provides if every message arrives.
    pub fn of_workload(workload: &Workload, waits_for_all: bool) -> Option<Self> {
        let concurrency = workload.concurrency.get();
        // A batch no larger than the number of keys writes none of them twice.
        let is_rotation = workload.key_order == KeyOrder::Rotation;
        let is_spaced =
            concurrency == 1 || (workload.pacing == Pacing::Batch && is_rotation && concurrency <= workload.keys.get());
        if is_each_key_written_once(workload) {
            Some(Self::WrittenOnce)
        } else {
            (is_spaced && waits_for_all).then_some(Self::NoOverlap)
        }
    }

    /// Describes the mechanism in a clause that can follow "because".
    pub const fn reason(self) -> &'static str {
        match self {
            Self::Versions => "followers keep the newest version regardless of arrival order",
            Self::OrderedLinks => "links deliver writes in order",
            Self::WrittenOnce => "each key is written only once",
            Self::NoOverlap => "each write to a key starts only after the previous one has reached every follower",
            Self::CaughtUp => "the leader brings followers up to date, and no older write can replace a newer one",
        }
    }
}

/// Whether an older write can arrive at a follower after a newer write to the same key and overwrite it.
pub fn can_be_replaced(manifest: &Manifest) -> bool {
    let Experiment { network, workload, .. } = &manifest.config;
    let Capabilities { ordered_log, append_log, .. } = manifest.capabilities();
    // Catch-up messages bypass the link's queue.
    let is_in_order = manifest.config.link_order() == LinkOrder::Ordered && network.catch_up == CatchUp::Off;
    let is_protected = ordered_log || append_log || is_in_order || is_each_key_written_once(workload);
    !is_protected && network.order == ReplicationOrder::Arrival
}

fn is_each_key_written_once(workload: &Workload) -> bool {
    workload.key_order == KeyOrder::Rotation && workload.writes.get() <= workload.keys.get()
}

fn every_message_arrived(run: &RunData) -> bool {
    let copies = run.writes.len() * run.manifest.config.followers.get() as usize;
    run.replication.len() == copies && run.replication.iter().all(|row| row.outcome == ReplicationOutcome::Acked)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{RunBuilder, right_leader, without_trace};
    use labctl_core::config::Fault;

    fn mechanism(quorum: u32, configure: impl FnOnce(&mut Experiment)) -> Option<Mechanism> {
        Mechanism::of(&RunBuilder::new(quorum).configure(configure).load(right_leader).build())
    }

    #[test]
    fn concurrent_writes_have_no_guarantee() {
        assert_eq!((1..=5).filter_map(|quorum| mechanism(quorum, |_| {})).count(), 0);
    }

    #[test]
    fn versions_and_keys_written_once_hold_at_every_quorum() {
        assert_eq!(mechanism(1, |config| config.network.order = ReplicationOrder::Version), Some(Mechanism::Versions));
        assert_eq!(mechanism(1, |config| config.workload.keys = 100.try_into().unwrap()), Some(Mechanism::WrittenOnce));
        assert_eq!(mechanism(1, |config| config.workload.keys = 99.try_into().unwrap()), None);
    }

    #[test]
    fn an_ordered_log_guarantees_convergence_without_faults() {
        let mut run = without_trace(RunBuilder::new(1).load(right_leader).build());
        assert_eq!(Mechanism::of(&run), None);
        run.manifest.system.as_mut().unwrap().capabilities.ordered_log = true;
        assert_eq!(Mechanism::of(&run), Some(Mechanism::OrderedLinks));
        let fault: Fault = serde_json::from_str(r#"{"at":3,"node":"f1","kind":"kill"}"#).unwrap();
        run.manifest.config.faults.push(fault);
        assert_eq!(Mechanism::of(&run), None);
    }

    #[test]
    fn overwriting_requires_reordering() {
        let can = |configure: fn(&mut Experiment)| {
            can_be_replaced(&RunBuilder::new(1).configure(configure).load(right_leader).build().manifest)
        };
        assert!(can(|_| {}));
        assert!(!can(|config| config.network.order = ReplicationOrder::Version));
        assert!(!can(|config| config.workload.keys = 100.try_into().unwrap()));
        assert!(!can(|config| config.network.link = Some(LinkOrder::Ordered)));
        assert!(can(|config| {
            config.network.link = Some(LinkOrder::Ordered);
            config.network.catch_up = CatchUp::Snapshot;
        }));
    }

    #[test]
    fn ordered_links_guarantee_convergence_without_loss() {
        let ordered = |config: &mut Experiment| config.network.link = Some(LinkOrder::Ordered);
        assert_eq!(mechanism(1, ordered), Some(Mechanism::OrderedLinks));
        let mut run = RunBuilder::new(1).configure(ordered).load(right_leader).build();
        run.replication.edit()[7].outcome = ReplicationOutcome::Timeout;
        assert_eq!(Mechanism::of(&run), None);
        // Catch-up messages bypass the link's queue.
        run.manifest.config.network.catch_up = CatchUp::Snapshot;
        assert_eq!(Mechanism::of(&run), None);
    }

    #[test]
    fn batches_guarantee_convergence_at_w_n_with_distinct_keys() {
        let batch = |keys: i64| {
            move |config: &mut Experiment| {
                config.workload.pacing = Pacing::Batch;
                config.workload.keys = keys.try_into().unwrap();
            }
        };
        assert_eq!(mechanism(5, batch(10)), Some(Mechanism::NoOverlap));
        assert_eq!((mechanism(4, batch(10)), mechanism(5, batch(9))), (None, None));
        assert_eq!(
            mechanism(5, |config| config.workload.concurrency = 1.try_into().unwrap()),
            Some(Mechanism::NoOverlap)
        );
    }

    #[test]
    fn only_catch_up_guarantees_convergence_after_loss_or_faults() {
        let mut run =
            RunBuilder::new(1).configure(|c| c.network.order = ReplicationOrder::Version).load(right_leader).build();
        let fault: Fault = serde_json::from_str(r#"{"at":3,"node":"f1","kind":"kill"}"#).unwrap();
        run.manifest.config.faults.push(fault);
        assert_eq!(Mechanism::of(&run), None);
        run.manifest.config.network.catch_up = CatchUp::Snapshot;
        assert_eq!(Mechanism::of(&run), Some(Mechanism::CaughtUp));
        run.manifest.config.network.catch_up = CatchUp::Off;
        run.manifest.config.faults.clear();
        run.replication.edit()[7].outcome = ReplicationOutcome::Timeout;
        assert_eq!(Mechanism::of(&run), None);
    }
}
