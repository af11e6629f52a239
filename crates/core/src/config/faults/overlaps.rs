//! Finds faults that may affect the same node or link at the same time.

use std::collections::BTreeMap;

use super::Fault;
use super::moment::Trigger;
use crate::model::NodeId;

/// The faults of a schedule that are known not to overlap.
#[derive(Default)]
pub(super) struct Schedule<'a> {
    /// The faults of a group are disjoint and ordered by their start, so a new fault need not be compared with all.
    groups: BTreeMap<Group, BTreeMap<Trigger, &'a Fault>>,
}

/// Faults with the same target, whose starts are comparable and whose ends are comparable.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    node: NodeId,
    is_on_node: bool,
    is_on_links: bool,
    starts_at_time: bool,
    ends_at_time: Option<bool>,
}

impl<'a> Schedule<'a> {
    /// Adds a fault, or returns an earlier fault that it may overlap.
    pub(super) fn add(&mut self, fault: &'a Fault) -> Result<(), &'a Fault> {
        let start = fault.at;
        for group in self.groups.values() {
            // If the starts are not comparable, the new fault must end before the group's first fault begins.
            let nearest = [group.range(..=start).next_back(), group.range(start..).next(), group.first_key_value()];
            if let Some((_, other)) = nearest.into_iter().flatten().find(|(_, other)| may_overlap(other, fault)) {
                return Err(other);
            }
        }
        let group = Group {
            node: fault.node,
            is_on_node: fault.kind.hides_the_node(),
            is_on_links: fault.kind.works_on_links(),
            starts_at_time: start.is_time(),
            ends_at_time: fault.until.map(Trigger::is_time),
        };
        self.groups.entry(group).or_default().insert(start, fault);
        Ok(())
    }
}

fn may_overlap(a: &Fault, b: &Fault) -> bool {
    share_target(a, b) && !ends_before(a, b) && !ends_before(b, a)
}

/// Whether both faults affect the same node or the same link. A link fault of the leader affects every link.
fn share_target(a: &Fault, b: &Fault) -> bool {
    let on_nodes = a.kind.hides_the_node() && b.kind.hides_the_node();
    let on_links = a.kind.works_on_links() && b.kind.works_on_links();
    if a.node == b.node { on_nodes || on_links } else { on_links && (a.node.is_leader() || b.node.is_leader()) }
}

fn ends_before(first: &Fault, second: &Fault) -> bool {
    first.until.is_some_and(|end| end.is_time() == second.at.is_time() && end <= second.at)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};

    use super::*;
    use crate::config::{CutFrom, FaultEvent, FaultKind};

    fn trigger(is_time: bool, value: u64) -> Trigger {
        if is_time { Trigger::After(format!("{value}ms").parse().unwrap()) } else { Trigger::Write(value) }
    }

    fn fault() -> impl Strategy<Value = Fault> {
        let node = prop::sample::select(vec![NodeId::Leader, NodeId::Follower(0), NodeId::Follower(1)]);
        let event = prop::sample::select(vec![FaultEvent::Pause, FaultEvent::Partition]);
        let is_time = prop::bool::weighted(0.2);
        (node, event, (is_time, is_time), 0..40_u64, 0..8_u64).prop_map(|(node, event, is_time, at, length)| Fault {
            node,
            kind: FaultKind::new(event, CutFrom::Leader, None).unwrap(),
            at: trigger(is_time.0, at),
            until: (length > 0).then(|| trigger(is_time.1, at + length)),
        })
    }

    proptest! {
        #![proptest_config(Config { cases: 256, rng_seed: RngSeed::Fixed(1), ..Config::default() })]

        #[test]
        fn the_schedule_agrees_with_comparing_all_pairs(faults in prop::collection::vec(fault(), 0..20)) {
            let (mut schedule, mut accepted) = (Schedule::default(), Vec::new());
            for fault in &faults {
                let is_free = !accepted.iter().any(|other| may_overlap(other, fault));
                prop_assert_eq!(schedule.add(fault).is_ok(), is_free);
                accepted.extend(is_free.then(|| fault.clone()));
            }
        }
    }
}
