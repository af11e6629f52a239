//! Template variables for a workload with reads.

use std::collections::BTreeSet;

use labctl_history::Guarantee;
use labctl_metrics::ClientReads;
use serde::Serialize;

use crate::model::Report;
use crate::number::{count, listed};

#[derive(Serialize)]
pub(super) struct Reads {
    /// For example, "reads from the leader".
    description: String,
    /// The number of successful reads, or an empty string if there were none.
    successful: String,
    /// The number of failed reads, or an empty string if there were none.
    failed: String,
    /// The guarantees that any run violated.
    violated: String,
    /// The documented guarantees that were violated, each with its values of W.
    contradicted: String,
    /// Whether labctl knows which guarantees the system documents.
    has_documentation: bool,
    /// Whether the runs with R + W > N had no stale read, as documented, but were not all linearizable.
    overlap_is_insufficient: bool,
}

impl Reads {
    pub(super) fn new(report: &Report, all: &[&ClientReads]) -> Option<Self> {
        let run = report.runs.last().filter(|_| !all.is_empty())?;
        let violating = |guarantee| all.iter().filter(move |reads| reads.result(guarantee).violations > 0);
        let despite_overlap =
            |guarantee| violating(guarantee).any(|reads| reads.read_quorum + reads.quorum > run.followers());
        let contradiction = |guarantee| {
            let quorums: BTreeSet<u32> =
                violating(guarantee).filter(|reads| reads.is_documented(guarantee)).map(|reads| reads.quorum).collect();
            (!quorums.is_empty()).then(|| format!("{} (W = {})", guarantee.noun(), listed(quorums)))
        };
        let total = |number: fn(&&ClientReads) -> usize| match all.iter().map(number).sum::<usize>() {
            0 => String::new(),
            reads => count(reads as u64, "read"),
        };
        let violated = Guarantee::ALL.into_iter().filter(|guarantee| violating(*guarantee).next().is_some());
        Some(Self {
            description: run.manifest.config.clients.to_string(),
            successful: total(|reads| reads.reads),
            failed: total(|reads| reads.failed),
            violated: listed(violated.map(Guarantee::noun)),
            contradicted: listed(Guarantee::ALL.into_iter().filter_map(contradiction)),
            has_documentation: all.iter().any(|reads| reads.documented.is_some()),
            overlap_is_insufficient: all.iter().any(|reads| reads.is_documented(Guarantee::NoStaleReads))
                && despite_overlap(Guarantee::Linearizable)
                && !despite_overlap(Guarantee::NoStaleReads),
        })
    }
}
