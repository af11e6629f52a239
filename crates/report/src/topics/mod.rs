//! The topics of the report. Related topics share a file.

mod before;
mod checks;
mod client_reads;
mod comparison;
mod consistency;
mod diagnosis;
mod durability;
pub(crate) mod exhibits;
mod faults;
mod lag;
mod latency;
mod metric_table;
mod one_write;
mod one_writer;
mod overhead;
mod overtaking;
mod overview;
mod reproduce;
mod scope;
pub mod side_by_side;
mod staleness;
mod staleness_tables;
mod statistics;
mod survival;
pub(crate) mod throughput_table;
pub(crate) mod topic;
mod writes;

pub(crate) use checks::verified;
pub use staleness_tables::visible_after;

use crate::topics::topic::Topic;

/// Removed topics. `summary.json` still lists them, with null findings, for compatibility.
pub(super) const FORMER_TOPICS: [&str; 2] = ["forecast", "key-waits"];

/// All topics. Within a chapter, they appear in this order.
pub(super) const TOPICS: &[Topic] = &[
    overview::SUMMARY,
    latency::TOPIC,
    overview::TOPOLOGY,
    overview::COMPOSE,
    overview::REQUEST,
    overview::VALUES,
    faults::TOPIC,
    survival::FAILOVER,
    overtaking::REORDERING,
    overtaking::CONSTANT_RATE,
    consistency::TOPIC,
    survival::SURVIVAL,
    checks::CLAIMS,
    checks::MECHANISMS,
    diagnosis::TOPIC,
    one_write::TOPIC,
    one_writer::TOPIC,
    writes::DISTRIBUTION,
    writes::LATENCY_OVER_TIME,
    writes::TIMELINES,
    lag::LAG,
    durability::LOSSES,
    durability::DURABILITY,
    checks::GUARANTEE,
    client_reads::GUARANTEES,
    client_reads::QUORUMS,
    client_reads::COUNTEREXAMPLE,
    client_reads::LATENCY,
    staleness::TOPIC,
    lag::POLLING,
    overhead::OVERHEAD,
    overhead::LOAD,
    before::TOPIC,
    comparison::SYSTEMS,
    comparison::THROUGHPUT,
    comparison::EXPERIMENTS,
    reproduce::TOPIC,
];
