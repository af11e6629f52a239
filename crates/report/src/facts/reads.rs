//! Template variables for a workload with reads.

use std::collections::{BTreeMap, BTreeSet};

use labctl_core::collections::CollectBTree as _;
use labctl_history::Guarantee;
use labctl_metrics::{ClientReads, ExperimentAnalysis};
use labctl_text::{count, list_of_choices, listed};
use serde::Serialize;

use crate::prose::several_runs::listed_if_any;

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
    /// The number of reads that were behind by version. Empty if there were none, or if a history proves a stale read.
    only_behind_by_version: String,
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
    pub(super) fn new(analysis: &ExperimentAnalysis, all: &[&ClientReads]) -> Option<Self> {
        if all.is_empty() {
            return None;
        }
        let run = analysis.runs.last()?;
        let mut violated = Vec::new();
        let mut upheld = Vec::new();
        for guarantee in Guarantee::ALL {
            if violating(all, guarantee).next().is_some() {
                violated.push(guarantee.noun());
            } else if all.iter().any(|reads| reads.result(guarantee).eligible_reads > 0) {
                upheld.push(guarantee.noun());
            }
        }
        let has_several_quorums = all.iter().map(|reads| reads.read_quorum).collect_btree::<BTreeSet<_>>().len() > 1;
        let has_stale_read = violating(all, Guarantee::NoStaleReads).next().is_some();
        let behind_by_version = all.iter().filter_map(|reads| reads.behind_by_version).sum();
        Some(Self {
            upheld: list_of_choices(upheld),
            only_behind_by_version: if has_stale_read { String::new() } else { read_count(behind_by_version) },
            clean_combinations: if has_several_quorums { clean_combinations(all) } else { String::new() },
            has_several_quorums,
            description: run.manifest.config.clients.to_string(),
            successful: read_count(all.iter().map(|reads| reads.reads).sum()),
            failed: read_count(all.iter().map(|reads| reads.failed).sum()),
            violated: listed(violated),
            contradicted: listed(Guarantee::ALL.into_iter().filter_map(|guarantee| contradiction(all, guarantee))),
            has_documentation: all.iter().any(|reads| reads.documented.is_some()),
            overlap_is_insufficient: all.iter().any(|reads| reads.is_documented(Guarantee::NoStaleReads))
                && is_violated_despite_overlap(all, Guarantee::Linearizable, run.followers())
                && !is_violated_despite_overlap(all, Guarantee::NoStaleReads, run.followers()),
        })
    }
}

fn violating<'a>(all: &[&'a ClientReads], guarantee: Guarantee) -> impl Iterator<Item = &'a ClientReads> {
    all.iter().copied().filter(move |reads| reads.result(guarantee).violations > 0)
}

fn is_violated_despite_overlap(all: &[&ClientReads], guarantee: Guarantee, followers: u32) -> bool {
    violating(all, guarantee).any(|reads| reads.read_quorum + reads.quorum > followers)
}

/// Names a guarantee and the values of W at which it is documented but was violated.
fn contradiction(all: &[&ClientReads], guarantee: Guarantee) -> Option<String> {
    let documented = violating(all, guarantee).filter(|reads| reads.is_documented(guarantee));
    let quorums: BTreeSet<u32> = documented.map(|reads| reads.quorum).collect_btree();
    Some(format!("{} (W = {})", guarantee.noun(), listed_if_any(quorums)?))
}

fn read_count(reads: usize) -> String {
    if reads == 0 { String::new() } else { count(reads as u64, "read") }
}

/// Counts the combinations of W and R that had no violation in any round, out of those with a successful read.
fn clean_combinations(all: &[&ClientReads]) -> String {
    let mut is_clean = BTreeMap::new();
    for reads in all.iter().filter(|reads| reads.reads > 0) {
        let has_no_violation = reads.observed.iter().all(|result| result.violations == 0);
        *is_clean.entry((reads.quorum, reads.read_quorum)).or_insert(true) &= has_no_violation;
    }
    let clean = is_clean.values().filter(|is_clean| **is_clean).count();
    if (1..is_clean.len()).contains(&clean) { format!("{clean} of {}", is_clean.len()) } else { String::new() }
}
