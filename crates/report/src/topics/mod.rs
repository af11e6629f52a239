//! The topics of the report: each with its finding, its figure and its tables, those of one kind in one file.

mod checks;
mod comparison;
mod consistency;
mod durability;
mod faults;
mod lag;
mod latency;
mod overhead;
mod overtaking;
mod overview;
mod reproduce;
mod staleness;
mod statistics;
mod survival;
mod writes;

pub use staleness::after as visible_after;

use super::topic::Topic;

/// Topics that are no more. `summary.json` goes on naming them, without a finding.
pub(super) const FORMER_TOPICS: [&str; 2] = ["forecast", "key-waits"];

/// Every topic, in the order of the report. Their findings, figures, files and anchors follow from
/// this list.
pub(super) const TOPICS: &[Topic] = &[
    overview::SUMMARY,
    latency::TOPIC,
    overview::TOPOLOGY,
    overview::VALUES,
    faults::TOPIC,
    survival::FAILOVER,
    overtaking::OVERTAKING,
    overtaking::CONSTANT_RATE,
    consistency::TOPIC,
    survival::SURVIVAL,
    checks::CLAIMS,
    checks::MECHANISMS,
    checks::DIAGNOSIS,
    writes::DISTRIBUTION,
    writes::COURSE,
    writes::TIMELINES,
    lag::LAG,
    durability::LOSSES,
    durability::DURABILITY,
    checks::GUARANTEE,
    staleness::TOPIC,
    lag::OUTSIDE,
    overhead::OVERHEAD,
    overhead::LOAD,
    comparison::SYSTEMS,
    comparison::THROUGHPUT,
    comparison::EXPERIMENTS,
    reproduce::TOPIC,
];
