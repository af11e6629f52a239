//! Per-node network settings: `[experiment.NAME.network.follower.fN]` and `zones`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::config::reader::{Fields, Problems};
use crate::config::setting::{Setting, settings};
use crate::model::{Distribution, Millis, NodeId, Zones};

settings! {
    /// Network overrides for one follower.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct FollowerNetwork {
        /// Replaces the network's delay.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::delay"))]
        delay: Option<Distribution> = None;
        /// Replaces the network's acknowledgement delay.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::delay"))]
        ack_delay: Option<Distribution> = None;
        /// Added to the delay of each write, but not of its acknowledgement.
        #[serde(default, skip_serializing_if = "Millis::is_zero")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::millis"))]
        extra_ms: Millis = Millis::ZERO;
    }
}

impl Setting for BTreeMap<NodeId, FollowerNetwork> {
    fn read(fields: &mut Fields<'_>, key: &'static str, _: Self, problems: &mut Problems<'_>) -> Self {
        let mut table = fields.table(key, problems);
        let followers = table.size.followers;
        let mut read = Self::new();
        for (key, value) in std::mem::take(&mut table.table) {
            match key.get_ref().parse::<NodeId>() {
                Ok(node) if !node.is_leader() && node.is_in(followers) => {
                    let mut overrides = table.nested(value, format!("{}{node}.", table.path), problems);
                    problems.record(format!("{}{node}", table.path), key.span());
                    read.insert(node, FollowerNetwork::read_from(&mut overrides, FollowerNetwork::default(), problems));
                    overrides.finish(problems);
                }
                _ => {
                    let path = table.path.trim_end_matches('.');
                    let message = format!("{path}: the followers are f1 to f{followers}, not `{}`", key.get_ref());
                    problems.add(key.span(), message);
                }
            }
        }
        read
    }
}

impl Setting for Zones {
    fn read(fields: &mut Fields<'_>, key: &'static str, default: Self, problems: &mut Problems<'_>) -> Self {
        let zones = read_zones(fields, key, default, problems);
        // Faults are read later and may refer to the zones.
        problems.zones.clone_from(&zones);
        zones
    }
}

fn read_zones(fields: &mut Fields<'_>, key: &'static str, default: Zones, problems: &mut Problems<'_>) -> Zones {
    let mut table = fields.table(key, problems);
    if table.table.is_empty() {
        return default;
    }
    let (span, path, followers) = (table.span.clone(), format!("{}{key}", fields.path), table.size.followers);
    let mut zones: BTreeMap<String, Vec<NodeId>> = BTreeMap::new();
    for (name, value) in std::mem::take(&mut table.table) {
        let items = value.get_ref().as_array();
        let nodes = items.and_then(|items| items.iter().map(|item| item.get_ref().as_str()?.parse().ok()).collect());
        let Some(nodes) = nodes else {
            let accepted = "a list of nodes such as [\"leader\", \"f1\"]";
            problems.refuse(value.span(), &format!("{path}.{}", name.get_ref()), accepted);
            problems.mark_wrong(path);
            return default;
        };
        zones.insert(name.get_ref().to_string(), nodes);
    }
    Zones::new(zones, followers).unwrap_or_else(|message| {
        problems.add(span, format!("{path}: {message}"));
        problems.mark_wrong(path);
        default
    })
}
