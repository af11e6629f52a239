//! Why a run lacks figures: its system does not let be known what they need, or no write succeeded.

use std::fmt;

use labctl_core::data::{ReadOutcome, RunData, WriteOutcome};
use labctl_core::model::{Capabilities, LinkOrder};

/// What a figure rests on, beside what clients saw and what the nodes held at two moments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// What every node held in the end. Every system tells that.
    Stores,
    /// When each copy was sent, arrived and was acknowledged.
    Trace,
    /// When each copy arrived: by a trace, or as seen from outside by clients that asked the followers.
    Arrivals,
    /// What each follower had received at any time: by a trace, or by reads that show whatever was received.
    Received,
    /// What each write waited for: the delays that the system itself drew, in its trace.
    Delays,
    /// That a write's latency depends only on its own delays.
    IndependentWrites,
    /// That the model of the lab's cluster is one of this system: copies are sent one by one, each
    /// after a delay that the system draws.
    OwnDelays,
}

impl Need {
    /// All of them.
    const ALL: [Self; 7] = [
        Self::Stores,
        Self::Trace,
        Self::Arrivals,
        Self::Received,
        Self::Delays,
        Self::IndependentWrites,
        Self::OwnDelays,
    ];

    /// Whether the measured system lets it be known of a run.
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

/// Whether the latencies of a run's writes depend on each other. Pairing write by write, order statistics and the intervals of
/// one run's sample rest on independent draws, each from delays that are known: the system has to draw a delay for each copy
/// itself, and a link must not keep its copies in order, since one that is late then holds up those behind it.
pub(crate) fn are_writes_dependent(run: &RunData) -> bool {
    !run.manifest.capabilities().own_delays || run.manifest.config.link_order() == LinkOrder::Ordered
}

/// Why a figure is left out: the measured system does not let be known what it needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Withheld {
    need: Need,
    system: String,
    own_delays: bool,
}

impl Withheld {
    /// What one run's system does not let be known.
    pub fn all(run: &RunData) -> Vec<Self> {
        Need::ALL.iter().filter_map(|need| Self::of(run, &[*need])).collect()
    }

    /// What is needed and not known.
    pub const fn need(&self) -> Need {
        self.need
    }

    /// Why a run cannot have a figure with these needs. `None` if it can. What a run lacks by accident,
    /// such as a trace that died with its node, is no such reason.
    pub fn of(run: &RunData, needs: &[Need]) -> Option<Self> {
        let need = *needs.iter().find(|need| !need.is_met(run))?;
        let own_delays = run.manifest.capabilities().own_delays;
        Some(Self { need, system: run.manifest.system_name().to_owned(), own_delays })
    }
}

impl fmt::Display for Withheld {
    /// The reason as a clause, as in "..., since `redis` keeps no trace".
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let system = &self.system;
        match self.need {
            Need::Trace => write!(f, "`{system}` does not tell when a copy was sent, arrived or was acknowledged"),
            Need::Arrivals => write!(
                f,
                "`{system}` does not tell when a copy was sent, arrived or was acknowledged, and its followers were not asked"
            ),
            Need::Received => write!(
                f,
                "a follower of `{system}` acknowledges a write before it shows it, so that readers do not see what it has \
                 received"
            ),
            Need::Delays if self.own_delays => write!(f, "`{system}` does not tell the delays that a write met"),
            Need::IndependentWrites => write!(
                f,
                "a write to `{system}` also waits for those before it on a link, so latencies of one run depend on each other"
            ),
            // Of the databases only accident can rob a run.
            Need::Delays | Need::OwnDelays | Need::Stores => write!(f, "`{system}` draws no delays itself"),
        }
    }
}

/// The longest part of a reason that is told, in characters.
const MAX_SHOWN: usize = 200;

/// No write of a run succeeded, and neither a fault nor its W explains that.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NothingWritten {
    /// How many there were.
    pub writes: u64,
    /// What the system said of the first, or what came instead of an answer: on one line, without backticks.
    pub reason: String,
}

impl NothingWritten {
    /// Of a run; `None` if a write succeeded, something was broken on purpose, or W is more than the followers.
    pub fn of(run: &RunData) -> Option<Self> {
        let config = &run.manifest.config;
        let is_explained = !config.faults.is_empty() || run.manifest.quorum.get() > config.followers.get();
        let first = run.writes.first().filter(|_| !is_explained)?;
        if run.writes.iter().any(|row| row.outcome == WriteOutcome::Ok) {
            return None;
        }
        let status = || first.http_status.map(|status| format!("status {status}"));
        let reason = first.error.clone().or_else(status).unwrap_or_else(|| "no reason was given".to_owned());
        Some(Self { writes: run.writes.len() as u64, reason: plain(&reason) })
    }
}

/// The beginning of a text of the system's, so that it stays text in a terminal and between backticks.
fn plain(text: &str) -> String {
    let mut letters = text.trim().chars();
    let shown = letters.by_ref().take(MAX_SHOWN).map(|letter| match letter {
        '`' => '\'',
        letter if letter.is_control() => ' ',
        letter => letter,
    });
    let shown: String = shown.collect();
    if letters.next().is_some() { format!("{shown}...") } else { shown }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;
    use crate::fixture::{RunBuilder, right_leader, without_trace};
    use crate::statistics::descriptive::Interval;
    use crate::{Lag, Latency, NotPredicted, Overhead, Pairable, Paired, Staleness};
    use labctl_core::config::{Fault, FaultKind, Kill, Trigger};
    use labctl_core::model::{NodeId, SystemFacts};

    #[test]
    fn the_lab_node_lets_everything_be_known_and_a_database_little() {
        let all = [Need::Trace, Need::Delays, Need::IndependentWrites, Need::OwnDelays];
        let mut run = RunBuilder::new(1).load(right_leader).build();
        assert_eq!(Withheld::of(&run, &all), None);
        // A trace that is lost is no trace that is not kept.
        run.replication.clear();
        assert_eq!(Withheld::of(&run, &all), None);
        let run = without_trace(run);
        let reason = |need| Withheld::of(&run, &[need]).map(|why| why.to_string()).unwrap_or_default();
        assert_eq!(reason(Need::Trace), "`store` does not tell when a copy was sent, arrived or was acknowledged");
        let expected =
            "a write to `store` also waits for those before it on a link, so latencies of one run depend on each other";
        assert_eq!(reason(Need::IndependentWrites), expected);
        for need in [Need::Delays, Need::OwnDelays] {
            let expected = "`store` draws no delays itself";
            assert_eq!(reason(need), expected, "{need:?}");
        }
        assert_eq!(Withheld::of(&run, &[]), None);
    }

    #[test]
    fn readers_do_not_see_what_a_follower_has_received_and_does_not_show() {
        let mut run = without_trace(RunBuilder::new(1).load(right_leader).build());
        assert_eq!(Withheld::of(&run, &[Need::Received]), None);
        if let Some(system) = &mut run.manifest.system {
            system.capabilities.acks_unseen = true;
        }
        let told = Withheld::of(&run, &[Need::Received]).map(|why| why.to_string()).unwrap_or_default();
        assert!(told.starts_with("a follower of `store` acknowledges a write before it shows it"), "{told}");
    }

    #[test]
    fn a_node_that_draws_delays_and_does_not_tell_them_has_independent_writes_all_the_same() {
        let mut run = without_trace(RunBuilder::new(1).load(right_leader).build());
        if let Some(system) = &mut run.manifest.system {
            system.capabilities.own_delays = true;
        }
        assert_eq!(Withheld::of(&run, &[Need::IndependentWrites, Need::OwnDelays]), None);
        let told = Withheld::of(&run, &[Need::Delays]).map(|why| why.to_string());
        assert_eq!(told.as_deref(), Some("`store` does not tell the delays that a write met"));
    }

    fn between(from: &RunData, to: &RunData) -> Paired {
        Paired::between(&Pairable::of_any(from), &Pairable::of_any(to))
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
        let of = |own_delays, link| {
            let mut run = run(1, own_delays);
            run.manifest.config.network.link = Some(link);
            !are_writes_dependent(&run)
        };
        assert!(of(true, LinkOrder::Independent));
        assert!(!of(true, LinkOrder::Ordered));
        assert!(!of(false, LinkOrder::Independent));
        assert!(!of(false, LinkOrder::Ordered));
        assert!(!are_writes_dependent(&RunBuilder::new(1).load(right_leader).build()), "schema 1");
    }

    #[test]
    fn a_run_whose_writes_hang_together_has_no_statistic_of_independent_writes() {
        let own = Latency::of(&run(2, true));
        assert!(own.predicted.is_some() && own.median.unwrap().interval_ms.upper.is_some());
        let open = Interval::OPEN;
        let run = run(2, false);
        let (latency, lag, overhead) = (Latency::of(&run), Lag::of(&run), Overhead::of(&run));
        assert_eq!(latency.predicted, None);
        assert_eq!(latency.not_predicted, Some(NotPredicted::HangsTogether));
        assert_eq!(NotPredicted::HangsTogether.to_string(), "latencies of one run depend on each other");
        assert_eq!(latency.median.unwrap().value_ms, own.median.unwrap().value_ms);
        assert_eq!((latency.median.unwrap().interval_ms, latency.mean.unwrap().interval_ms), (open, open));
        assert_eq!((lag.not_predicted, overhead.p50.unwrap().interval_ms), (Some(NotPredicted::HangsTogether), open));
        for dependence in [latency.dependence, lag.dependence, overhead.dependence] {
            assert!(dependence.is_dependent);
        }
        let dependence = Staleness::of(&run).reads[0].dependence;
        assert!(dependence.is_none_or(|of| of.is_dependent), "{dependence:?}");
    }

    #[test]
    fn writes_that_hang_together_are_not_paired() {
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
    fn a_run_without_any_success_tells_what_the_system_said() {
        let told = NothingWritten::of(&refused("status 501: <b>no\n`PUT`</b>")).unwrap();
        assert_eq!((told.writes, told.reason.as_str()), (100, "status 501: <b>no 'PUT'</b>"));
        assert_eq!(NothingWritten::of(&refused(&"x".repeat(201))).unwrap().reason.len(), 203);
    }

    #[test]
    fn one_success_a_fault_or_a_quorum_out_of_reach_explain_the_rest() {
        let mut run = refused("no");
        run.writes[99].outcome = WriteOutcome::Ok;
        assert_eq!(NothingWritten::of(&run), None);
        let mut run = refused("no");
        run.manifest.quorum = 6.try_into().unwrap();
        assert_eq!(NothingWritten::of(&run), None);
        let mut run = refused("no");
        let kind = FaultKind::Kill(Kill {});
        run.manifest.config.faults = vec![Fault { at: Trigger::Write(0), node: NodeId::Leader, kind, until: None }];
        assert_eq!(NothingWritten::of(&run), None);
    }
}
