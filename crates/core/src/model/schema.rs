//! Schemas of types that the crate `labnode` defines, for the schema of `summary.json`.

use schemars::{Schema, SchemaGenerator, json_schema};
use serde::Serialize;

use super::{CatchUp, FAMILIES, LinkOrder, ReplicationOrder, ReplicationOutcome};

/// A delay distribution, as `delay = { kind = "uniform", min_ms = 0, max_ms = 200 }`.
pub fn delay(_: &mut SchemaGenerator) -> Schema {
    let kinds: Vec<&str> = FAMILIES.iter().map(|family| family.name).collect();
    json_schema!({
        "type": "object",
        "required": ["kind"],
        "properties": {
            "kind": { "enum": kinds },
            "extra_ms": { "description": "Added to each delay.", "type": "number", "minimum": 0 }
        },
        "additionalProperties": true
    })
}

/// A network delay, given either as uniform bounds or as a distribution.
pub fn network_delay(generator: &mut SchemaGenerator) -> Schema {
    let bound = json_schema!({ "type": "integer", "minimum": 0 });
    json_schema!({
        "type": "object",
        "properties": { "min_delay_ms": bound, "max_delay_ms": bound, "delay": delay(generator) }
    })
}

/// A kind of fault. Its name and settings are not listed, so that a new kind does not change the schema.
pub fn fault_kind(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "object",
        "required": ["kind"],
        "properties": { "kind": { "type": "string" } },
        "additionalProperties": true
    })
}

/// A number of milliseconds.
pub fn millis(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": "number", "minimum": 0 })
}

pub fn list_of_millis(generator: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": "array", "items": millis(generator) })
}

/// An interval between 0 and 1. A bound is null if the sample is too small to estimate it.
pub fn interval_of_shares(_: &mut SchemaGenerator) -> Schema {
    let end = json_schema!({ "type": ["number", "null"], "minimum": 0, "maximum": 1 });
    json_schema!({
        "type": "object",
        "properties": { "lower": end, "upper": end },
        "required": ["lower", "upper"]
    })
}

/// Which of two writes a follower keeps.
pub fn order(_: &mut SchemaGenerator) -> Schema {
    one_of(&[ReplicationOrder::Arrival, ReplicationOrder::Version])
}

/// Whether a link preserves message order.
pub fn link(_: &mut SchemaGenerator) -> Schema {
    one_of(&[LinkOrder::Independent, LinkOrder::Ordered])
}

/// How the leader updates a follower that has missed writes.
pub fn catch_up(_: &mut SchemaGenerator) -> Schema {
    one_of(&[CatchUp::Off, CatchUp::Snapshot])
}

/// The outcome of a replication message.
pub fn outcome(_: &mut SchemaGenerator) -> Schema {
    one_of(&OUTCOMES)
}

/// The outcome of a replication message, or null.
pub fn maybe_outcome(_: &mut SchemaGenerator) -> Schema {
    one_of(&OUTCOMES.map(Some).into_iter().chain([None]).collect::<Vec<_>>())
}

const OUTCOMES: [ReplicationOutcome; 4] =
    [ReplicationOutcome::Acked, ReplicationOutcome::Failed, ReplicationOutcome::Timeout, ReplicationOutcome::Pending];

fn one_of(values: &[impl Serialize]) -> Schema {
    json_schema!({ "enum": values })
}
