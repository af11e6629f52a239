//! The latency and consistency of the workload's reads, measured from the client history.

use std::collections::BTreeMap;

use labctl_history::{Guarantee, GuaranteeResult, Kind, Outcome, check};
use serde::Serialize;

use crate::statistics::descriptive::Sample;
use labctl_core::data::{HistoryRow, RunData};
use labctl_core::model::{Key, ReadQuorum, Version};

/// The reads of one run that used one read quorum.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ClientReads {
    /// The round of the experiment, from 1.
    pub round: u32,
    /// W.
    pub quorum: u32,
    /// R.
    pub read_quorum: u32,
    /// The number of successful reads, which form the latency sample.
    pub reads: usize,
    pub failed: usize,
    pub mean_ms: Option<f64>,
    pub median_ms: Option<f64>,
    pub p99_ms: Option<f64>,
    /// Reads that returned a lower version than an acknowledged write. Versions also order concurrent writes, so this can
    /// exceed the number of provably stale reads. `None` if the system does not report versions.
    pub behind_by_version: Option<usize>,
    /// The guarantees that the system documents for these reads. `None` if labctl does not know them.
    pub documented: Option<Vec<Guarantee>>,
    pub observed: [GuaranteeResult; 4],
}

impl ClientReads {
    /// Returns one result per read quorum, or none if the workload has no reads.
    pub fn from_run(run: &RunData) -> Vec<Self> {
        let quorums = run.manifest.config.clients.read_quorums.iter().filter(|_| !run.history.rows.is_empty());
        quorums.filter_map(|quorum| Self::for_quorum(run, *quorum)).collect()
    }

    /// Returns `None` for an invalid history, which [`RunData::load`] rejects with the reason.
    fn for_quorum(run: &RunData, read_quorum: ReadQuorum) -> Option<Self> {
        let is_included = |row: &HistoryRow| run.manifest.config.clients.read_quorum(&row.key) == read_quorum;
        let rows = |kind| run.history.rows.iter().filter(move |row| row.op == kind && is_included(row));
        let successful = |kind| rows(kind).filter(|row| row.outcome == Outcome::Ok).collect::<Vec<_>>();
        let reads = successful(Kind::Read);
        let latencies: Sample = reads.iter().map(|row| row.end_us.since(row.start_us)).collect();
        let documented = run.history.documented.iter().find(|entry| entry.read_quorum == read_quorum);
        Some(Self {
            round: run.round,
            quorum: run.manifest.quorum.get(),
            read_quorum: read_quorum.get(),
            reads: reads.len(),
            failed: rows(Kind::Read).count() - reads.len(),
            mean_ms: latencies.mean_ms(),
            median_ms: latencies.quantile_ms(0.5),
            p99_ms: latencies.quantile_ms(0.99),
            behind_by_version: behind_by_version(reads, successful(Kind::Write)),
            documented: documented.map(|entry| entry.guarantees.clone()),
            observed: check(&run.history.select(is_included).ok()?).guarantees,
        })
    }

    pub fn result(&self, guarantee: Guarantee) -> &GuaranteeResult {
        &self.observed[guarantee as usize]
    }

    pub fn is_documented(&self, guarantee: Guarantee) -> bool {
        self.documented.as_ref().is_some_and(|documented| documented.contains(&guarantee))
    }
}

/// A guarantee in `expect.guarantees` that was violated, or that no read tested.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct UnmetGuarantee {
    pub quorum: u32,
    pub read_quorum: u32,
    #[serde(flatten)]
    pub result: GuaranteeResult,
}

impl UnmetGuarantee {
    pub fn find(quorum: u32, reads: &[ClientReads], expected: &[Guarantee]) -> Vec<Self> {
        let mut all = Vec::new();
        for ClientReads { read_quorum, observed, .. } in reads {
            all.extend(observed.clone().map(|result| Self { quorum, read_quorum: *read_quorum, result }));
        }
        // A run without reads has tested no guarantee.
        if all.is_empty() {
            all.extend(expected.iter().map(|&guarantee| Self::untested(quorum, guarantee)));
        }
        all.retain(|Self { result, .. }| {
            expected.contains(&result.guarantee) && (result.violations > 0 || result.eligible_reads == 0)
        });
        all
    }

    fn untested(quorum: u32, guarantee: Guarantee) -> Self {
        let result =
            GuaranteeResult { guarantee, violations: 0, eligible_reads: 0, counterexample: None, undecided_keys: 0 };
        Self { quorum, read_quorum: ReadQuorum::ONE.get(), result }
    }
}

fn behind_by_version(mut reads: Vec<&HistoryRow>, mut writes: Vec<&HistoryRow>) -> Option<usize> {
    if reads.iter().chain(&writes).any(|row| row.value.is_some() && row.version.is_none()) {
        return None;
    }
    reads.sort_by_key(|row| row.start_us);
    writes.sort_by_key(|row| row.end_us);
    let mut writes = writes.into_iter().peekable();
    let mut acknowledged: BTreeMap<Key, Option<Version>> = BTreeMap::new();
    let mut behind = 0;
    for read in reads {
        while let Some(write) = writes.next_if(|write| write.end_us < read.start_us) {
            let newest = acknowledged.entry(write.key).or_default();
            *newest = write.version.max(*newest);
        }
        behind += usize::from(acknowledged.get(&read.key).is_some_and(|newest| read.version < *newest));
    }
    Some(behind)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::RunBuilder;
    use labctl_core::model::Micros;

    /// Two concurrent writes, followed by a read of the lower version.
    fn run() -> RunData {
        let row = |session, op, version, start_us| HistoryRow {
            session,
            op,
            key: "k0".into(),
            value: Some(format!("v{version}")),
            start_us: Micros::new(start_us),
            end_us: Micros::new(start_us + 2_000),
            outcome: Outcome::Ok,
            version: Some(Version::new(version)),
            nodes: String::new(),
            error: None,
        };
        let mut run = RunBuilder::new(1).build();
        run.history.rows = vec![row(0, Kind::Write, 1, 0), row(1, Kind::Write, 2, 1), row(2, Kind::Read, 1, 5_000)];
        run
    }

    #[test]
    fn a_read_can_be_behind_by_version_without_being_provably_stale() {
        let reads = &ClientReads::from_run(&run())[0];
        assert_eq!((reads.reads, reads.failed, reads.median_ms), (1, 0, Some(2.0)));
        assert_eq!((reads.behind_by_version, reads.result(Guarantee::NoStaleReads).violations), (Some(1), 0));
    }

    #[test]
    fn an_untested_guarantee_does_not_meet_an_expectation() {
        let mut run = run();
        run.manifest.config.expect.guarantees = vec![Guarantee::Linearizable, Guarantee::ReadYourWrites];
        let unmet: Vec<_> = UnmetGuarantee::find(
            run.manifest.quorum.get(),
            &ClientReads::from_run(&run),
            &run.manifest.config.expect.guarantees,
        )
        .iter()
        .map(|unmet| unmet.result.guarantee)
        .collect();
        assert_eq!(unmet, [Guarantee::ReadYourWrites]);
        run.history.rows.clear();
        let unmet: Vec<_> = UnmetGuarantee::find(
            run.manifest.quorum.get(),
            &ClientReads::from_run(&run),
            &run.manifest.config.expect.guarantees,
        )
        .iter()
        .map(|unmet| unmet.result.verdict())
        .collect();
        assert_eq!(unmet, ["not tested", "not tested"]);
    }
}
