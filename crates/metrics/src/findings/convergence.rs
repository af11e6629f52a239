//! Decides whether the followers converged at one quorum, and whether they had to.
//!
//! Counting the values that differ answers neither question. If replication had not finished, or the leader could not be
//! read, the count means nothing. If it is zero, the followers may have been lucky: in the default lab, more than half of
//! the runs at W = N end without a divergent value, although nothing prevents one. A [`ConvergenceState`] therefore
//! separates a match from a guarantee, which needs a [`Mechanism`], and both from [`MissingEvidence`].
//!
//! This is the only place that decides. [`Convergence::of_run`] judges a run, and [`Convergence::of_rounds`] combines the
//! runs at one W. The shorter [`Verdict`], the exit codes, the claims and the report's answers only read the result, so
//! they cannot disagree.

use serde::Serialize;

use crate::consistency::{CauseCounts, Consistency, Mechanism, Verdict, can_be_replaced};
use labctl_core::data::{Manifest, RunData};
use labctl_core::model::NodeId;

/// How the followers that could be read compare with the leader after replication has finished.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ConvergenceState {
    /// Every follower matched, and a mechanism allows no other outcome.
    Guaranteed,
    /// No value diverged, but nothing is known to guarantee this.
    Matched,
    /// No value is known to have diverged, but some round could not be compared.
    Unknown,
    /// At least one value diverged.
    Diverged,
}

/// Why a run's final values cannot be compared.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum MissingEvidence {
    Leader,
    SeparateStores,
    Followers,
    EndOfReplication,
    SoundFiles,
    Values,
}

impl MissingEvidence {
    /// Describes the reason in a clause that can follow "because".
    pub const fn reason(self) -> &'static str {
        match self {
            Self::Leader => "the leader's final values could not be read",
            Self::SeparateStores => "the integration tests found that nodes share one store",
            Self::Followers => "no follower's final values could be read",
            Self::EndOfReplication => "replication had not finished at the deadline",
            Self::SoundFiles => "the files of the run were changed",
            Self::Values => "no node holds a value to compare",
        }
    }
}

/// The finding on convergence at one quorum.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Convergence {
    /// W.
    pub quorum: u32,
    pub state: ConvergenceState,
    /// Why the state is unknown.
    pub missing: Option<MissingEvidence>,
    /// The follower values that differed from the leader's at the end. They are not final if the state is unknown.
    pub divergent: u64,
    /// The follower values that were compared.
    pub compared: u64,
    pub causes: CauseCounts,
    /// The follower values that differed when the last write completed. `None` unless every round has a count.
    pub behind_at_last_ack: Option<u64>,
    /// The follower values that were compared when the last write completed.
    #[serde(skip)]
    pub compared_at_last_ack: u64,
    /// The followers that could not be read in some round. The counts do not include them.
    pub absent: Vec<NodeId>,
    /// The mechanism that should guarantee convergence in every round, whatever was measured.
    pub mechanism: Option<Mechanism>,
    /// Acknowledged writes that an older write overwrote on a follower, even temporarily. `None` without a trace.
    pub overwritten: Option<u64>,
    /// The fraction of simulated runs that diverge. `None` if the model does not apply.
    pub simulated_probability: Option<f64>,
    /// The number of simulated runs.
    pub simulated_runs: Option<u32>,
    /// Whether the design is known, and neither the followers, the links nor the workload rule out the race.
    #[serde(skip)]
    pub allows_race: bool,
}

/// Follower values that differ from the leader's after replication has finished.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct DivergentValues {
    pub divergent: u64,
    /// The number of follower-key pairs compared.
    pub compared: u64,
}

impl Convergence {
    /// The finding for one run, without the trace's overwrites or a simulation.
    pub(crate) fn of_run(run: &RunData, at_last_ack: &Consistency, settled: &Consistency) -> Self {
        let missing = missing_evidence(run, settled);
        let mechanism = Mechanism::of(run);
        let state = if missing.is_some() {
            ConvergenceState::Unknown
        } else if settled.total.differing() > 0 {
            ConvergenceState::Diverged
        } else if mechanism.is_some() && settled.absent.is_empty() {
            ConvergenceState::Guaranteed
        } else {
            ConvergenceState::Matched
        };
        Self {
            quorum: run.manifest.quorum.get(),
            state,
            missing,
            divergent: settled.total.differing(),
            compared: settled.total.pairs(),
            causes: CauseCounts::of(settled.differing()),
            behind_at_last_ack: if at_last_ack.has_leader() { Some(at_last_ack.total.differing()) } else { None },
            compared_at_last_ack: at_last_ack.total.pairs(),
            absent: settled.absent.iter().copied().filter(|node| !node.is_leader()).collect(),
            mechanism,
            overwritten: None,
            simulated_probability: None,
            simulated_runs: None,
            allows_race: allows_race(&run.manifest),
        }
    }

    /// Adds the overwrites in the run's trace. Even a temporary one shows that the mechanism did not work.
    pub(crate) fn with_overwrites(self, overwritten: Option<u64>) -> Self {
        let is_refuted = self.state == ConvergenceState::Guaranteed && overwritten > Some(0);
        Self { state: if is_refuted { ConvergenceState::Matched } else { self.state }, overwritten, ..self }
    }

    /// Combines the rounds of one quorum, starting with the first. One divergent round decides the state, whereas a
    /// match needs every round. Returns `None` if there are no rounds.
    pub fn of_rounds(rounds: &[Self]) -> Option<Self> {
        let first = rounds.first()?;
        let mut state = rounds.iter().map(|round| round.state).max()?;
        let mechanism =
            if rounds.iter().all(|round| round.mechanism == first.mechanism) { first.mechanism } else { None };
        if state == ConvergenceState::Guaranteed && mechanism.is_none() {
            state = ConvergenceState::Matched;
        }
        let mut counted: Vec<&Self> = rounds.iter().collect();
        if state == ConvergenceState::Diverged {
            counted.retain(|round| round.missing.is_none());
        }
        let mut absent: Vec<NodeId> = counted.iter().flat_map(|round| round.absent.iter().copied()).collect();
        absent.sort_unstable();
        absent.dedup();
        Some(Self {
            state,
            missing: counted.iter().find_map(|round| round.missing),
            divergent: counted.iter().map(|round| round.divergent).sum(),
            compared: counted.iter().map(|round| round.compared).sum(),
            causes: counted.iter().map(|round| round.causes).sum(),
            behind_at_last_ack: counted.iter().map(|round| round.behind_at_last_ack).sum(),
            compared_at_last_ack: counted.iter().map(|round| round.compared_at_last_ack).sum(),
            absent,
            mechanism,
            overwritten: counted.iter().map(|round| round.overwritten).sum(),
            ..*first
        })
    }

    /// Whether every follower that could be read matched the leader.
    pub const fn has_matched(&self) -> bool {
        matches!(self.state, ConvergenceState::Guaranteed | ConvergenceState::Matched)
    }

    /// The verdict on all followers. An absent follower prevents a verdict of consistent.
    pub fn verdict(&self) -> Verdict {
        if self.state == ConvergenceState::Diverged {
            Verdict::Inconsistent
        } else if self.has_matched() && self.absent.is_empty() {
            Verdict::Consistent
        } else {
            Verdict::Unknown
        }
    }

    /// The mechanism that guarantees convergence, provided that the runs agree with it.
    pub fn guarantee(&self) -> Option<Mechanism> {
        if self.state == ConvergenceState::Guaranteed { self.mechanism } else { None }
    }

    /// Whether a divergent value, an overwrite, a simulated run or the design shows that convergence is not guaranteed.
    pub fn can_diverge(&self) -> bool {
        match self.state {
            ConvergenceState::Diverged => true,
            ConvergenceState::Matched => {
                self.overwritten > Some(0) || self.diverges_in_simulation() || self.allows_race
            }
            ConvergenceState::Guaranteed | ConvergenceState::Unknown => false,
        }
    }

    /// Whether some simulated runs diverge, and no mechanism is known that would have prevented it in these runs.
    pub(crate) fn diverges_in_simulation(&self) -> bool {
        self.mechanism.is_none() && self.simulated_probability > Some(0.0)
    }
}

/// A trace belongs to labnode, whose design is known.
fn allows_race(manifest: &Manifest) -> bool {
    let waits_for_all = manifest.quorum.get() == manifest.config.followers.get();
    manifest.capabilities().trace
        && can_be_replaced(manifest)
        && Mechanism::of_workload(&manifest.config.workload, waits_for_all).is_none()
}

fn missing_evidence(run: &RunData, settled: &Consistency) -> Option<MissingEvidence> {
    let manifest = &run.manifest;
    if !settled.has_leader() {
        Some(MissingEvidence::Leader)
    } else if manifest.has_shared_store() && settled.total.differing() == 0 {
        Some(MissingEvidence::SeparateStores)
    } else if !manifest.settled {
        Some(MissingEvidence::EndOfReplication)
    } else if !run.contradictions.is_empty() {
        Some(MissingEvidence::SoundFiles)
    } else if settled.followers.iter().all(|follower| follower.counts.is_none()) {
        Some(MissingEvidence::Followers)
    } else if settled.total.pairs() == 0 {
        Some(MissingEvidence::Values)
    } else {
        None
    }
}
