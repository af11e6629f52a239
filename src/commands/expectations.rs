//! Checks runs against `expect.consistent_at` and `expect.guarantees`.
//!
//! `run` checks each run as it finishes, and `check-consistency` checks the saved ones. Both must give the same exit code
//! for the same data, so both use [`Expectations`], which only reads what the analysis decided.

use labctl_core::config::Expect;
use labctl_core::data::{ReplicationOutcome, RunData};
use labctl_metrics::{ClientReads, Convergence, UnmetGuarantee, Verdict};
use labctl_text::{count, listed};

use crate::cli::Exit;

/// How one run, or all rounds of one W, met the expectations.
pub(super) struct Expectations {
    pub(super) finding: Convergence,
    pub(super) expects_consistent: bool,
    /// The exit code for a missed expectation of consistency.
    pub(super) exit: Option<Exit>,
    pub(super) unmet_guarantees: Vec<UnmetGuarantee>,
    timed_out_messages: u64,
}

impl Expectations {
    pub(super) fn new(finding: &Convergence, reads: &[ClientReads], timed_out_messages: u64, expect: &Expect) -> Self {
        let expects_consistent = expect.consistent_at.iter().any(|quorum| quorum.get() == finding.quorum);
        let exit = if !expects_consistent || finding.verdict() == Verdict::Consistent {
            None
        } else if finding.compared == 0 {
            Some(Exit::Incomplete)
        } else {
            Some(Exit::Expectation)
        };
        let unmet_guarantees = UnmetGuarantee::find(finding.quorum, reads, &expect.guarantees);
        Self { finding: finding.clone(), expects_consistent, exit, unmet_guarantees, timed_out_messages }
    }

    /// Analyzes only what the expectations need, which takes far less time and memory than a report.
    pub(super) fn of_run(run: &RunData, finding: &Convergence, expect: &Expect) -> Self {
        let reads = if expect.guarantees.is_empty() { Vec::new() } else { ClientReads::from_run(run) };
        let timed_out = run.replication.iter().filter(|message| message.outcome == ReplicationOutcome::Timeout);
        // The trace can be long, and only a mismatch quotes this number.
        let timed_out = if finding.causes.timed_out > 0 { timed_out.count() as u64 } else { 0 };
        Self::new(finding, &reads, timed_out, expect)
    }

    /// Every round must meet the expectations. The unmet guarantees are those of the first round that has any.
    pub(super) fn of_rounds(rounds: &[&Self]) -> Option<Self> {
        let findings: Vec<Convergence> = rounds.iter().map(|round| round.finding.clone()).collect();
        let unmet = rounds.iter().map(|round| &round.unmet_guarantees).find(|unmet| !unmet.is_empty());
        Some(Self {
            finding: Convergence::of_rounds(&findings)?,
            expects_consistent: rounds.first()?.expects_consistent,
            exit: rounds.iter().filter_map(|round| round.exit).min(),
            unmet_guarantees: unmet.cloned().unwrap_or_default(),
            timed_out_messages: rounds.iter().map(|round| round.timed_out_messages).sum(),
        })
    }

    /// Explains why the followers are not known to match, in a clause that can follow "but".
    pub(super) fn mismatch(&self) -> String {
        let finding = &self.finding;
        if let Some(missing) = finding.missing {
            missing.reason().to_owned()
        } else if finding.has_matched() {
            format!("{} could not be read", listed(&finding.absent))
        } else if finding.causes.timed_out > 0 {
            format!(
                "they did not: {} timed out, which explains {} of {}. If this machine was busy, run again or raise \
                 `replication_timeout_s`",
                count(self.timed_out_messages, "replication message"),
                finding.causes.timed_out,
                count(finding.divergent, "divergent value")
            )
        } else {
            "they did not".to_owned()
        }
    }
}
