//! Sends a few test requests to a system, and checks that the responses agree with each other and with the settings.

mod effects;
pub(crate) mod observe;
mod trial;
pub(crate) mod writes;

use std::time::Duration;

pub use self::effects::{Effect, Effects, Subject, Verdict, test_effects};
pub use self::trial::{PriorStarts, Trial};
use self::writes::planned;
use crate::visibility::{Goal, Patience, Shown, Sought, shows, until_shown};
use labctl_core::config::Experiment;
use labctl_core::model::{NodeId, WriteOutcome};
use labctl_systems::{Clock, Explained, PlannedWrite, ProbeStep, Session};
use labctl_text::without_controls;

/// How long to wait for replication beyond the longest network delay.
const ARRIVAL_MARGIN: Duration = Duration::from_secs(2);
const ARRIVAL_POLL: Duration = Duration::from_millis(20);
/// The key that is written and read.
const KEY: &str = "labctlprobe-a";
/// The key that is written twice, to check that its version increases.
const VERSIONED_KEY: &str = "labctlprobe-b";

/// The requests of a probe and the problems that they revealed.
#[derive(Debug, Default)]
pub struct Probed {
    /// Each request in order, with its label.
    pub steps: Vec<(&'static str, Explained)>,
    /// Problems with the system or its configured requests. If there are none, the system can be measured.
    pub problems: Vec<String>,
    /// Whether the last problem is that no follower received the write.
    is_unreplicated: bool,
}

/// Writes to the leader, then reads and dumps the leader and one follower. Failures are recorded as problems.
pub async fn probe_session(session: &dyn Session, experiment: &Experiment, clock: &Clock) -> Probed {
    let mut probed = Probed::default();
    let first = planned(0, KEY);
    if probed.write(session, &first, "write").await.is_some() {
        let earlier = probed.write(session, &planned(1, VERSIONED_KEY), "second write, to another key").await;
        let later = probed.write(session, &planned(2, VERSIONED_KEY), "third write, to the same key").await;
        if let Some((earlier, later)) = earlier.zip(later).filter(|(earlier, later)| later <= earlier) {
            let message = format!(
                "write.version: for key {VERSIONED_KEY}, version {later} came after version {earlier}, but the"
            );
            probed
                .problems
                .push(format!("{message} version must increase with each write to a key; fix or remove this rule"));
        }
    }
    probed.read_and_dump(session, NodeId::Leader, &first).await;
    if !probed.problems.is_empty() {
        // The same configuration errors would affect requests to the followers, so those requests could not show
        // whether replication works.
        return probed;
    }
    let limit = experiment.network.longest_delay(experiment.followers.get()) + ARRIVAL_MARGIN;
    let patience = Patience { goal: Goal::Any, limit, poll: ARRIVAL_POLL };
    let followers = NodeId::followers(experiment.followers);
    let answers = until_shown(clock, followers, patience, |node| shows(session, node, Sought::value_of(&first))).await;
    match answers.iter().find(|(_, answer)| !answer.is_pending()) {
        Some((_, Shown::NoRequest)) => {}
        Some((follower, _)) => probed.read_and_dump(session, *follower, &first).await,
        None => {
            probed.read_and_dump(session, NodeId::Follower(0), &first).await;
            let may_lack_path =
                probed.steps.iter().any(|(_, step)| !step.node.is_leader() && step.is_absent_by_status());
            let path = if may_lack_path { "that followers serve the read path, and " } else { "" };
            probed.is_unreplicated = true;
            probed.problems.push(format!(
                "no follower has the write after {0:.1} s: check {path}that the leader receives the follower \
                 addresses in the format it expects. Pass the addresses in [system.{1}.environment]; to omit the \
                 http:// prefix from each address, set follower_list = {{ each = \"{{host}}:{{port}}\" }} in \
                 [system.{1}.start]",
                limit.as_secs_f64(),
                experiment.system.name,
            ));
        }
    }
    probed
}

impl Probed {
    /// Whether the leader responded as the mapping expects, which [`test_effects`] requires.
    pub fn is_leader_usable(&self) -> bool {
        self.problems.is_empty() || self.is_unreplicated
    }

    /// Adds the refuted effects to the problems. `quorum` is the W of the probe.
    pub fn add_effects(&mut self, effects: &Effects, quorum: u32) {
        if let Some(larger) = effects.replicates_at.filter(|larger| self.is_unreplicated && *larger > quorum) {
            // The followers' addresses are correct after all.
            self.problems = vec![format!(
                "no follower has the write at W = {quorum}, but replication works at W = {larger}: the leader \
                 probably counts itself, and sends nothing when it alone is a quorum"
            )];
        } else if self.is_unreplicated {
            return;
        }
        let refuted = effects.tested.iter().filter(|effect| effect.verdict == Verdict::Refuted);
        self.problems.extend(refuted.map(|effect| format!("{}: {}", effect.subject.name(), effect.evidence)));
    }

    /// Sends a write. Returns its version if it succeeded and the response includes one.
    async fn write(&mut self, session: &dyn Session, write: &PlannedWrite, what: &'static str) -> Option<u64> {
        let explained = match session.explain(ProbeStep::Write(write)).await {
            Some(explained) => explained,
            None => {
                let answer = session.write(write).await;
                let result = match answer.outcome {
                    WriteOutcome::Ok => Ok("ok".to_owned()),
                    _ => Err(answer.error.unwrap_or_else(|| "it failed".to_owned())),
                };
                Explained::new(NodeId::Leader, format!("write {} = {}", write.key, write.value), result)
            }
        };
        let version =
            explained.rules.iter().find(|rule| rule.key == "write.version").and_then(|rule| rule.gave.clone().ok());
        let version = version.filter(|_| explained.result.is_ok()).and_then(|version| version.parse().ok());
        self.add(what, explained);
        version
    }

    /// Reads the written value back from a node, and dumps the node.
    async fn read_and_dump(&mut self, session: &dyn Session, node: NodeId, write: &PlannedWrite) {
        let explained = session.explain(ProbeStep::Read(node, &write.key)).await;
        match session.read(node, &write.key).await {
            // The system's settings define no read request, which is allowed.
            Err(_) if explained.is_none() => {}
            read => {
                let shown = match &read {
                    Ok(Some(found)) => Ok(without_controls(&found.value)),
                    Ok(None) => Ok("the node does not have the key".to_owned()),
                    Err(error) => Err(error.to_string()),
                };
                self.add(
                    "read",
                    explained.unwrap_or_else(|| Explained::new(node, format!("read {}", write.key), shown)),
                );
                if let Ok(found) = read
                    && found.as_ref().is_none_or(|found| found.value != write.value)
                {
                    let found = found.map_or("nothing".to_owned(), |found| format!("{:?}", found.value));
                    self.problems
                        .push(format!("{node}: read returned {found} for {}, not {:?}", write.key, write.value));
                }
            }
        }
        if !session.can_dump(node) {
            return;
        }
        let explained = session.explain(ProbeStep::Dump(node)).await;
        let dump = session.dump(node).await;
        let shown = match &dump {
            Ok(dump) => Ok(entries(dump.store.len())),
            Err(error) => Err(error.to_string()),
        };
        self.add("dump", explained.unwrap_or_else(|| Explained::new(node, "dump".to_owned(), shown)));
        if let Ok(dump) = dump {
            let in_place = dump.has(&write.key, &write.value);
            // The entries of an append-only log have positions instead of keys.
            let in_log =
                dump.store.keys().all(|key| key.starts_with('#')) && dump.store.values().any(|v| *v == write.value);
            if !in_place && !in_log {
                let message =
                    format!("{node}: its dump has {}, but no entry has key {}", entries(dump.store.len()), write.key);
                self.problems.push(format!("{message} and value {:?}", write.value));
            }
        }
    }

    fn add(&mut self, what: &'static str, explained: Explained) {
        if let Err(reason) = &explained.result {
            self.problems.push(format!("{}: {what}: {reason}", explained.node));
        }
        self.steps.push((what, explained));
    }
}

/// Formats a count, such as `1 entry` or `2 entries`.
fn entries(number: usize) -> String {
    if number == 1 { "1 entry".to_owned() } else { format!("{number} entries") }
}

#[cfg(test)]
mod tests {
    #[test]
    fn one_entry_is_singular() {
        assert_eq!([0, 1, 2].map(super::entries), ["0 entries", "1 entry", "2 entries"]);
    }
}
