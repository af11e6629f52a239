//! Template variables for a workload with reads.

use std::collections::{BTreeMap, BTreeSet};

use labctl_core::collections::CollectBTree as _;
use labctl_history::Guarantee;
use labctl_metrics::ClientReads;
use serde::Serialize;

use crate::layout::number::{count, list_of_choices, listed};
use crate::model::Report;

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
    /// The guarantees that were tested and never violated, joined with `or`.
    upheld: String,
    /// For example, `12 of 25`: the combinations of W and R without any violation. Empty unless there are several
    /// values of R, and only some combinations had a violation.
    clean_combinations: String,
    /// Whether more than one read quorum was measured.
    has_several_quorums: bool,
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
            let quorums: BTreeSet<u32> = violating(guarantee)
                .filter(|reads| reads.is_documented(guarantee))
                .map(|reads| reads.quorum)
                .collect_btree();
            (!quorums.is_empty()).then(|| format!("{} (W = {})", guarantee.noun(), listed(quorums)))
        };
        let total = |number: fn(&&ClientReads) -> usize| match all.iter().map(number).sum::<usize>() {
            0 => String::new(),
            reads => count(reads as u64, "read"),
        };
        let violated = Guarantee::ALL.into_iter().filter(|guarantee| violating(*guarantee).next().is_some());
        let is_tested = |guarantee| all.iter().any(|reads| reads.result(guarantee).eligible_reads > 0);
        let upheld = Guarantee::ALL.into_iter().filter(|kept| is_tested(*kept) && violating(*kept).next().is_none());
        let has_several_quorums = all.iter().map(|reads| reads.read_quorum).collect_btree::<BTreeSet<_>>().len() > 1;
        Some(Self {
            upheld: list_of_choices(upheld.map(Guarantee::noun)),
            clean_combinations: clean_combinations(all).filter(|_| has_several_quorums).unwrap_or_default(),
            has_several_quorums,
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

/// Counts the combinations of W and R that had no violation in any round, out of those with a successful read.
fn clean_combinations(all: &[&ClientReads]) -> Option<String> {
    let mut is_clean = BTreeMap::new();
    for reads in all.iter().filter(|reads| reads.reads > 0) {
        let has_no_violation = reads.observed.iter().all(|result| result.violations == 0);
        *is_clean.entry((reads.quorum, reads.read_quorum)).or_insert(true) &= has_no_violation;
    }
    let clean = is_clean.values().filter(|is_clean| **is_clean).count();
    (1..is_clean.len()).contains(&clean).then(|| format!("{clean} of {}", is_clean.len()))
}
