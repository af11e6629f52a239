//! The evidence that each metric requires, and why a run may lack it.

use std::fmt;

use labctl_core::data::{ReadOutcome, RunData, WriteOutcome};
use labctl_core::model::{Capabilities, LinkOrder};
use labctl_text::truncated;

/// A kind of evidence that a metric requires in addition to client responses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// The final contents of every node. All systems provide this.
    Stores,
    /// The times at which each replication message was sent, received and acknowledged.
    Trace,
    /// The arrival time of each write at each follower, from a trace or from polling.
    Arrivals,
    /// The writes that each follower had received at any time. Polling provides this only if received writes are
    /// immediately visible.
    Received,
    /// The injected delays of each write, from the system's trace.
    Delays,
    /// Latencies that depend only on each write's own delays.
    IndependentWrites,
    /// Delays injected by the system itself, one per message, as the model of the lab's cluster assumes.
    OwnDelays,
}

impl Need {
    const ALL: [Self; 7] = [
        Self::Stores,
        Self::Trace,
        Self::Arrivals,
        Self::Received,
        Self::Delays,
        Self::IndependentWrites,
        Self::OwnDelays,
    ];

    /// Whether the run's system provides this evidence.
    pub(crate) fn is_met(self, run: &RunData) -> bool {
        let Capabilities { trace, own_delays, acks_unseen, .. } = run.manifest.capabilities();
        match self {
            Self::Stores => true,
            Self::Trace => trace,
            Self::Arrivals => trace || run.reads.iter().any(|row| row.outcome != ReadOutcome::Failed),
            Self::Received => trace || !acks_unseen,
            Self::Delays => trace && own_delays,
            Self::IndependentWrites => !are_writes_dependent(run),
            Self::OwnDelays => own_delays,
        }
    }
}

/// Whether the latencies within a run are correlated.
///
/// Paired comparisons, order statistics and single-run confidence intervals assume independent samples from a known
/// distribution. That requires the system to draw a delay for each message, and links to be unordered, since a late
/// message on an ordered link blocks those behind it.
pub(crate) fn are_writes_dependent(run: &RunData) -> bool {
    !run.manifest.capabilities().own_delays || run.manifest.config.link_order() == LinkOrder::Ordered
}

/// The reason that a metric is not reported: the system does not provide the required evidence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Withheld {
    need: Need,
    system: String,
    own_delays: bool,
}

impl Withheld {
    /// All kinds of evidence that the run's system does not provide.
    pub fn all(run: &RunData) -> Vec<Self> {
        Need::ALL.iter().filter_map(|need| Self::of(run, &[*need])).collect()
    }

    pub const fn need(&self) -> Need {
        self.need
    }

    /// Returns the first unmet requirement, if any. Evidence lost by accident, such as the trace of a crashed node,
    /// does not count as unmet.
    pub fn of(run: &RunData, needs: &[Need]) -> Option<Self> {
        let need = *needs.iter().find(|need| !need.is_met(run))?;
        let own_delays = run.manifest.capabilities().own_delays;
        Some(Self { need, system: run.manifest.system_name().to_owned(), own_delays })
    }
}

impl fmt::Display for Withheld {
    /// Formats the reason as a clause that can follow "because".
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let system = &self.system;
        match self.need {
            Need::Trace => write!(f, "`{system}` provides no replication trace"),
            Need::Arrivals => write!(f, "`{system}` provides no replication trace and its followers were not polled"),
            Need::Received => write!(
                f,
                "a follower of `{system}` acknowledges a write before making it visible, so polling cannot determine \
                 when the write was received"
            ),
            Need::Delays if self.own_delays => write!(f, "`{system}` does not report the delays of individual writes"),
            Need::IndependentWrites => write!(
                f,
                "a write to `{system}` also waits for earlier writes on the same link, so latencies within a run are correlated"
            ),
            // `Stores` is always met, so it never reaches this point.
            Need::Delays | Need::OwnDelays | Need::Stores => write!(f, "`{system}` does not inject delays itself"),
        }
    }
}

/// The maximum length of a quoted error, in characters.
const MAX_REASON_CHARS: usize = 200;

/// No write in a run succeeded, and neither a fault nor an unreachable quorum explains it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NothingWritten {
    /// The number of writes attempted.
    pub writes: u64,
    /// The first write's error, on one line and without backticks.
    pub reason: String,
}

impl NothingWritten {
    /// Returns `None` if any write succeeded, faults were configured, or W exceeds N.
    pub fn of(run: &RunData) -> Option<Self> {
        let config = &run.manifest.config;
        let is_explained = !config.faults.is_empty() || run.manifest.quorum.get() > config.followers.get();
        let first = run.writes.first().filter(|_| !is_explained)?;
        if run.writes.iter().any(|row| row.outcome == WriteOutcome::Ok) {
            return None;
        }
        let status = || first.http_status.map(|status| format!("status {status}"));
        let reason = first.error.clone().or_else(status).unwrap_or_else(|| "no reason was given".to_owned());
        Some(Self { writes: run.writes.len() as u64, reason: sanitize(&reason) })
    }
}

/// Truncates and sanitizes external text for display in a terminal or a Markdown code span.
fn sanitize(text: &str) -> String {
    truncated(&text.trim().replace('`', "'").replace(char::is_control, " "), MAX_REASON_CHARS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{RunBuilder, right_leader, without_trace};
    use crate::statistics::descriptive::Interval;
    use crate::{Lag, Latency, NotPredicted, Overhead, Pairable, Paired, Staleness};
    use labctl_core::config::{Fault, FaultKind, Trigger};
    use labctl_core::model::{NodeId, SystemFacts};

    #[test]
    fn labnode_provides_all_evidence_and_an_untraced_store_does_not() {
        let all = [Need::Trace, Need::Delays, Need::IndependentWrites, Need::OwnDelays];
        let mut run = RunBuilder::new(1).load(right_leader).build();
        assert_eq!(Withheld::of(&run, &all), None);
        // Losing a trace is different from not supporting one.
        run.replication.clear();
        assert_eq!(Withheld::of(&run, &all), None);
        let run = without_trace(run);
        let reason = |need| Withheld::of(&run, &[need]).map(|why| why.to_string()).unwrap_or_default();
        assert_eq!(reason(Need::Trace), "`store` provides no replication trace");
        let expected = "a write to `store` also waits for earlier writes on the same link, so latencies within a run are correlated";
        assert_eq!(reason(Need::IndependentWrites), expected);
        for need in [Need::Delays, Need::OwnDelays] {
            let expected = "`store` does not inject delays itself";
            assert_eq!(reason(need), expected, "{need:?}");
        }
        assert_eq!(Withheld::of(&run, &[]), None);
    }

    #[test]
    fn polling_cannot_observe_received_but_invisible_writes() {
        let mut run = without_trace(RunBuilder::new(1).load(right_leader).build());
        assert_eq!(Withheld::of(&run, &[Need::Received]), None);
        if let Some(system) = &mut run.manifest.system {
            system.capabilities.acks_unseen = true;
        }
        let reason = Withheld::of(&run, &[Need::Received]).map(|why| why.to_string()).unwrap_or_default();
        assert!(reason.starts_with("a follower of `store` acknowledges a write before making it visible"), "{reason}");
    }

    #[test]
    fn untraced_injected_delays_still_give_independent_writes() {
        let mut run = without_trace(RunBuilder::new(1).load(right_leader).build());
        if let Some(system) = &mut run.manifest.system {
            system.capabilities.own_delays = true;
        }
        assert_eq!(Withheld::of(&run, &[Need::IndependentWrites, Need::OwnDelays]), None);
        let reason = Withheld::of(&run, &[Need::Delays]).map(|why| why.to_string());
        assert_eq!(reason.as_deref(), Some("`store` does not report the delays of individual writes"));
    }

    fn between(from: &RunData, to: &RunData) -> Paired {
        Paired::between(&Pairable::from_any_run(from), &Pairable::from_any_run(to))
    }

    fn run(quorum: u32, own_delays: bool) -> RunData {
        let mut run = RunBuilder::new(quorum).load(right_leader).build();
        let (name, version) = ("store".to_owned(), "1".to_owned());
        let capabilities = Capabilities { own_delays, ..Capabilities::LABNODE };
        run.manifest.system = Some(SystemFacts { name, version, capabilities, remarks: Vec::new() });
        run
    }

    #[test]
    fn only_own_delays_on_independent_links_make_independent_writes() {
        let is_independent = |own_delays, link| {
            let mut run = run(1, own_delays);
            run.manifest.config.network.link = Some(link);
            !are_writes_dependent(&run)
        };
        assert!(is_independent(true, LinkOrder::Independent));
        assert!(!is_independent(true, LinkOrder::Ordered));
        assert!(!is_independent(false, LinkOrder::Independent));
        assert!(!is_independent(false, LinkOrder::Ordered));
        assert!(!are_writes_dependent(&RunBuilder::new(1).load(right_leader).build()), "schema 1");
    }

    #[test]
    fn correlated_writes_have_no_prediction_or_confidence_interval() {
        let own = Latency::of(&run(2, true));
        assert!(own.predicted.is_some() && own.median.unwrap().interval_ms.upper.is_some());
        let open = Interval::OPEN;
        let run = run(2, false);
        let (latency, lag, overhead) = (Latency::of(&run), Lag::of(&run), Overhead::of(&run));
        assert_eq!(latency.predicted, None);
        assert_eq!(latency.not_predicted, Some(NotPredicted::HangsTogether));
        assert_eq!(NotPredicted::HangsTogether.to_string(), "latencies within a run are correlated");
        assert_eq!(latency.median.unwrap().value_ms, own.median.unwrap().value_ms);
        assert_eq!((latency.median.unwrap().interval_ms, latency.mean.unwrap().interval_ms), (open, open));
        assert_eq!((lag.not_predicted, overhead.p50.unwrap().interval_ms), (Some(NotPredicted::HangsTogether), open));
        for dependence in [latency.dependence, lag.dependence, overhead.dependence] {
            assert!(dependence.is_dependent);
        }
        let dependence = Staleness::of(&run).reads[0].dependence;
        assert!(dependence.is_none_or(|dependence| dependence.is_dependent), "{dependence:?}");
    }

    #[test]
    fn correlated_writes_are_not_paired() {
        assert_eq!(between(&run(1, true), &run(2, true)).same_delays, 100);
        let paired = between(&run(1, true), &run(2, false));
        assert_eq!((paired.same_delays, paired.mean), (0, None));
    }

    fn refused(error: &str) -> RunData {
        let mut run = RunBuilder::new(1).load(right_leader).build();
        for row in &mut run.writes {
            (row.outcome, row.http_status, row.error) = (WriteOutcome::Failed, Some(501), Some(error.to_owned()));
        }
        run
    }

    #[test]
    fn reports_the_first_error_when_all_writes_fail() {
        let reason = NothingWritten::of(&refused("status 501: <b>no\n`PUT`</b>")).unwrap();
        assert_eq!((reason.writes, reason.reason.as_str()), (100, "status 501: <b>no 'PUT'</b>"));
        assert_eq!(NothingWritten::of(&refused(&"x".repeat(201))).unwrap().reason.len(), 203);
    }

    #[test]
    fn a_success_a_fault_or_an_unreachable_quorum_suppresses_the_error() {
        let mut run = refused("no");
        run.writes[99].outcome = WriteOutcome::Ok;
        assert_eq!(NothingWritten::of(&run), None);
        let mut run = refused("no");
        run.manifest.quorum = 6.try_into().unwrap();
        assert_eq!(NothingWritten::of(&run), None);
        let mut run = refused("no");
        let kind = FaultKind::Kill;
        run.manifest.config.faults = vec![Fault { at: Trigger::Write(0), node: NodeId::Leader, kind, until: None }];
        assert_eq!(NothingWritten::of(&run), None);
    }
}
