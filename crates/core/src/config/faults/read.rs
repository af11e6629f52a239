//! Reads and validates `[[experiment.NAME.fault]]`.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::{DeserializeOwned, IntoDeserializer};
use toml::Spanned;
use toml::de::DeValue;

use super::Fault;
use super::event::FaultEvent;
use super::kinds::{CutFrom, FaultKind};
use super::moment::{Elapsed, Trigger};
use super::overlaps::Schedule;
use crate::config::reader::{Fields, Located, Problems, Size};
use crate::config::setting::Setting;
use crate::model::{Accepted, NodeId, one_of, ranged_integer};

ranged_integer!(
    /// The delay added by a `slow` fault, in milliseconds.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    AddedMillis(u32),
    "an added delay in milliseconds",
    1..=3_600_000
);

/// The faults in file order. Invalid faults are reported and skipped.
impl Setting for Vec<Fault> {
    fn read(fields: &mut Fields<'_>, key: &'static str, default: Self, problems: &mut Problems<'_>) -> Self {
        let Some(list) = fields.take(key) else {
            return default;
        };
        let (span, path) = (list.span(), format!("{}{key}", fields.path));
        let DeValue::Array(tables) = list.into_inner() else {
            problems.add(span, format!("{path} must be a list of tables, [[{path}]]"));
            return default;
        };
        let mut faults: Vec<Located<Fault>> = Vec::new();
        for table in tables {
            let mut table = fields.nested(table, format!("{path}."), problems);
            let fault_path = format!("{path}[{}]", faults.len());
            let read = read_fault(&fault_path, &mut table, problems);
            let span = table.span.clone();
            table.finish(problems);
            for value in read {
                problems.record(format!("{path}[{}]", faults.len()), span.clone());
                faults.push(Located { value, span: span.clone(), good: true });
            }
        }
        check_overlaps(&faults, &path, problems);
        faults.into_iter().map(|fault| fault.value).collect()
    }
}

/// Reads one table and records its source locations under `fault_path`. A zone fault expands to one fault per node.
fn read_fault(fault_path: &str, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> Vec<Fault> {
    let size = fields.size;
    fields.require("at", &accepted_triggers(size), problems);
    if !fields.has("zone") {
        fields.require("node", &node_names(size), problems);
    }
    fields.require("kind", &FaultEvent::kinds(), problems);
    let at = read_trigger(fields, "at", problems);
    let until = read_trigger(fields, "until", problems);
    let node = fields.parsed("node", &node_names(size), problems, |value| {
        value.get_ref().as_str()?.parse::<NodeId>().ok().filter(|node| node.is_in(size.followers))
    });
    let zone = fields.take("zone");
    let kind = read_kind(fields, problems);
    if let (Some(at), Some(until)) = (&at, &until)
        && !may_follow(at.value, until.value)
    {
        let message = format!("{}until must be later than at ({}), not {}", fields.path, at.value, until.value);
        problems.add(until.span.clone(), message);
    }
    let (Some(at), Some(kind)) = (at, kind) else { return Vec::new() };
    let fault = |node| Fault { at: at.value, node, kind, until: until.as_ref().map(|until| until.value) };
    if let Some(zone) = zone {
        if let Some(node) = node {
            let message = "node and zone are mutually exclusive; remove one of them";
            problems.add(node.span, format!("{}{message}", fields.path));
        }
        return read_zone(&zone, &kind, size, &fields.path, problems).into_iter().map(fault).collect();
    }
    let Some(node) = node else { return Vec::new() };
    problems.record(format!("{fault_path}.node"), node.span.clone());
    if let Some(until) = &until {
        problems.record(format!("{fault_path}.until"), until.span.clone());
    }
    if let Some(refusal) = kind.refusal_of_leader().filter(|_| node.value.is_leader()) {
        problems.add(node.span.clone(), format!("{}node{refusal}", fields.path));
    }
    vec![fault(node.value)]
}

/// Reads `kind` and the keys specific to that kind.
fn read_kind(fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> Option<FaultKind> {
    let parse = |value: Spanned<DeValue<'_>>| FaultEvent::beginning(value.get_ref().as_str()?);
    let kind = fields.parsed("kind", &FaultEvent::kinds(), problems, parse);
    let chosen = kind.as_ref().map(|kind| kind.value);
    let from = read_key_of::<CutFrom>(FaultEvent::Partition, "from", chosen, fields, problems);
    let delay = read_key_of::<AddedMillis>(FaultEvent::Slow, "delay_ms", chosen, fields, problems);
    let kind = kind?;
    if kind.value == FaultEvent::Slow && delay.value.is_none() && delay.good {
        let (path, accepted) = (&fields.path, AddedMillis::accepted());
        let message = format!("{path}kind = \"slow\" needs delay_ms, the added delay in milliseconds: {accepted}");
        problems.add(kind.span, message);
    }
    FaultKind::new(kind.value, from.value.unwrap_or(CutFrom::Leader), delay.value.map(AddedMillis::get))
}

/// Reads a key that is valid only for faults of kind `owner`.
fn read_key_of<T: Accepted + DeserializeOwned>(
    owner: FaultEvent,
    key: &'static str,
    chosen: Option<FaultEvent>,
    fields: &mut Fields<'_>,
    problems: &mut Problems<'_>,
) -> Located<Option<T>> {
    // If the kind is invalid, still check the key's value.
    if chosen.is_none_or(|chosen| chosen == owner) {
        return fields.optional(key, problems);
    }
    if let Some(value) = fields.take(key) {
        let message = format!("{}{key} applies only to kind = \"{owner}\"; remove this key", fields.path);
        problems.add(value.span(), message);
    }
    Located { value: None, span: fields.span.clone(), good: true }
}

/// The nodes affected by a zone fault. These are the zone's nodes, except that a link fault in the leader's zone
/// affects the followers outside that zone.
fn read_zone(
    zone: &Spanned<DeValue<'_>>,
    kind: &FaultKind,
    size: Size,
    path: &str,
    problems: &mut Problems<'_>,
) -> Vec<NodeId> {
    let Some(nodes) = zone.get_ref().as_str().and_then(|zone| problems.zones.nodes(zone)).map(<[NodeId]>::to_vec)
    else {
        if problems.is_wrong(&path.replace("fault.", "network.zones")) {
            return Vec::new();
        }
        let accepted = match problems.zones.names().as_slice() {
            [] => "a zone defined in network.zones (none is defined)".to_owned(),
            names => one_of(names),
        };
        problems.refuse(zone.span(), &format!("{path}zone"), &accepted);
        return Vec::new();
    };
    let has_leader = nodes.contains(&NodeId::Leader);
    if kind.works_on_links() && has_leader {
        return NodeId::followers(size.followers).filter(|node| !nodes.contains(node)).collect();
    }
    nodes
}

/// Describes the accepted values of `at` and `until`.
fn accepted_triggers(size: Size) -> String {
    let last = size.writes - 1;
    format!("the number of a write from 0 to {last}, or a time up to an hour such as \"3.5s\" or \"250ms\"")
}

/// Describes the accepted values of `node`.
fn node_names(size: Size) -> String {
    format!("\"leader\" or a follower, \"f1\" to \"f{}\"", size.followers)
}

/// Reads a time, or the number of a write in the workload.
fn read_trigger(fields: &mut Fields<'_>, key: &'static str, problems: &mut Problems<'_>) -> Option<Located<Trigger>> {
    let size = fields.size;
    fields.parsed(key, &accepted_triggers(size), problems, |value| match value.get_ref() {
        DeValue::String(text) => text.parse::<Elapsed>().ok().map(Trigger::After),
        DeValue::Integer(_) => {
            let write = u64::deserialize(value.into_deserializer()).ok();
            write.filter(|write| *write < u64::from(size.writes)).map(Trigger::Write)
        }
        _ => None,
    })
}

/// Whether `until` is, or may be, after `at`: a write and a time cannot be compared.
fn may_follow(at: Trigger, until: Trigger) -> bool {
    if at.is_time() == until.is_time() { at < until } else { !until.is_before_load() }
}

/// Reports faults that may overlap: one must end before the other begins.
fn check_overlaps(faults: &[Located<Fault>], path: &str, problems: &mut Problems<'_>) {
    let mut schedule = Schedule::default();
    let mut added_delays = BTreeMap::new();
    for Located { value: fault, span, .. } in faults {
        if let FaultKind::Slow { delay_ms } = fault.kind {
            let first_ms = *added_delays.entry(fault.node).or_insert(delay_ms);
            if first_ms != delay_ms {
                let message =
                    format!("{path}.delay_ms must be the same ({first_ms}) in every slow fault of {}", fault.node);
                problems.add(span.clone(), message);
            }
        }
        if let Err(earlier) = schedule.add(fault) {
            let message = format!(
                "{path}: `{fault}` may overlap `{earlier}`. One fault must end before the other begins, and that \
                 end and beginning must both be write numbers or both be times"
            );
            problems.add(span.clone(), message);
        }
    }
}
