//! Zones: groups of nodes that fail together.

use std::collections::BTreeMap;

use super::node_id::NodeId;
use super::numbers::Followers;

/// The nodes in each zone, by zone name. Empty if the experiment defines no zones.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Zones(BTreeMap<String, Vec<NodeId>>);

impl Zones {
    /// Validates an assignment of nodes to zones.
    ///
    /// # Errors
    ///
    /// Fails unless every node is in exactly one zone and every listed node exists.
    pub fn new(zones: BTreeMap<String, Vec<NodeId>>, followers: Followers) -> Result<Self, String> {
        let assignments: Vec<(&NodeId, &str)> =
            zones.iter().flat_map(|(name, nodes)| nodes.iter().map(|node| (node, name.as_str()))).collect();
        for node in NodeId::all(followers) {
            let names: Vec<&str> =
                assignments.iter().filter(|(other, _)| **other == node).map(|(_, name)| *name).collect();
            match names.as_slice() {
                [_] => {}
                [] => return Err(format!("each node must be in a zone, but {node} is not in any zone")),
                [first, second, ..] => {
                    return Err(format!("each node must be in one zone, but {node} is in {first} and in {second}"));
                }
            }
        }
        match assignments.into_iter().map(|(node, _)| node).find(|node| !node.is_in(followers)) {
            Some(node) => Err(format!("the nodes are leader and f1 to f{followers}, not {node}")),
            None => Ok(Self(zones)),
        }
    }

    pub fn names(&self) -> Vec<&str> {
        self.0.keys().map(String::as_str).collect()
    }

    /// The nodes of a zone. `None` if there is no such zone.
    pub fn nodes(&self, zone: &str) -> Option<&[NodeId]> {
        self.0.get(zone).map(Vec::as_slice)
    }

    /// The zone of a node. `None` without zones.
    pub fn zone_of(&self, node: NodeId) -> Option<&str> {
        self.0.iter().find(|(_, nodes)| nodes.contains(&node)).map(|(name, _)| name.as_str())
    }

    /// The number of followers in the leader's zone, or `None` if there are no zones.
    pub fn followers_beside_leader(&self) -> Option<u32> {
        let nodes = self.0.values().find(|nodes| nodes.contains(&NodeId::Leader))?;
        u32::try_from(nodes.len().checked_sub(1)?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn zones(all: &[(&str, &[&str])]) -> Result<Zones, String> {
        let nodes = |nodes: &[&str]| nodes.iter().map(|node| node.parse().unwrap()).collect();
        let zones = all.iter().map(|(name, members)| ((*name).to_owned(), nodes(members))).collect();
        Zones::new(zones, Followers::constant(3))
    }

    #[test]
    fn each_node_is_in_one_zone() {
        let east_west = zones(&[("east", &["leader", "f1"]), ("west", &["f2", "f3"])]).unwrap();
        assert_eq!(east_west.followers_beside_leader(), Some(1));
        for (all, expected) in [
            (&[("east", &["leader", "f1", "f2"][..])][..], "f3 is not in any zone"),
            (&[("a", &["leader", "f1", "f2", "f3"]), ("b", &["f2"])], "f2 is in a and in b"),
            (&[("a", &["leader", "f1", "f2", "f3", "f4"])], "not f4"),
        ] {
            let message = zones(all).unwrap_err();
            assert!(message.contains(expected), "{message}");
        }
    }
}
