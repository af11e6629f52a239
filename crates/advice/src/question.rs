//! The input to a recommendation.

use std::collections::BTreeMap;

use labctl_core::config::{Expect, Experiment, Survive};
use labctl_core::input::excerpt;
use labctl_core::model::store::{Rules, StoreModel, check_standby_name};
use labctl_core::model::{Followers, Millis, NodeId, Zones};
use labctl_core::programs::shell_word;
use labctl_text::{count, list};

use crate::gap::Scope;
use crate::guarantee;
use crate::replica::Replica;
use crate::runs::MeasuredRun;

/// The largest supported number of followers. The model simulates up to 100,000 writes per W.
pub const MAX_FOLLOWERS: usize = 25;

/// The input is invalid or contradictory. The message says what to change.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct AdviceError(pub(crate) String);

impl AdviceError {
    /// An error for a caller that validates its own part of the input.
    pub fn new(message: impl Into<String>) -> Self {
        Self(message.into())
    }
}

/// A cluster and the limits that it must meet.
#[derive(Debug, Clone, Default)]
pub struct Question {
    pub replicas: Vec<Replica>,
    pub leader_zone: Option<String>,
    pub limits: Expect,
    pub store: Option<&'static StoreModel>,
    pub basis: Basis,
    /// Whether no W guarantees durability, for example because writes can reach a follower out of order.
    pub reorders: bool,
    /// The labels of stalled followers. They are not among the `replicas`, but a failover could still promote one.
    pub stalled: Vec<String>,
    /// Lower bounds for round trips that were found by polling: the same followers, timed by the preceding poll.
    pub earliest: Vec<Replica>,
    /// Whether a cluster manager chooses the follower to promote, so that the user needs no rule for it.
    pub has_manager: bool,
    /// The restrictions that the verdict must state.
    pub scope: Vec<Scope>,
    /// Sentences to print directly below the recommendation.
    pub warnings: Vec<String>,
    /// Sentences on how the input was read.
    pub notes: Vec<String>,
}

/// The source of the write latencies.
#[derive(Debug, Clone, Default)]
pub enum Basis {
    /// They are estimated from each replica's measured round trips.
    #[default]
    RoundTrips,
    /// They are predicted for this experiment's workload, over each replica's configured link.
    Model(Box<Experiment>),
    /// They were measured in these runs.
    Runs(Vec<MeasuredRun>),
}

impl Question {
    /// Asks about `store` on the same network. Saved runs keep the guarantee of the system that they measured.
    pub fn set_store(&mut self, store: &'static StoreModel) {
        self.store = Some(store);
        if let Basis::Model(experiment) = &self.basis {
            self.reorders = guarantee::missing_before_run(experiment, self.store).is_some();
        }
    }

    /// Adds disk and processing time to every round trip.
    ///
    /// # Errors
    /// If the latencies come from saved runs.
    pub fn add_work(&mut self, work: Millis) -> Result<(), AdviceError> {
        if matches!(self.basis, Basis::Runs(_)) {
            return Err(AdviceError(
                "--work cannot be used with saved runs, whose latencies already include it".to_owned(),
            ));
        }
        self.replicas.iter_mut().chain(&mut self.earliest).for_each(|replica| replica.delay.lengthen(work));
        self.scope.retain(|scope| !scope.is_about_disk());
        self.notes.push(format!("Every round trip includes {work} ms of disk and processing time (--work)."));
        Ok(())
    }

    /// Assigns zones from `NODE=ZONE` arguments, where `NODE` is `leader` or a follower's label.
    ///
    /// # Errors
    /// If an argument is malformed, or names an unknown node or the same node twice.
    pub fn assign_zones(&mut self, arguments: &[String]) -> Result<(), AdviceError> {
        for (node, zone) in pairs("--zone", arguments, "leader=east")? {
            if self.stalled.iter().any(|label| label == node) {
                continue;
            }
            let slot = if node == "leader" { &mut self.leader_zone } else { &mut self.replica("--zone", node)?.zone };
            *slot = Some(zone.to_owned());
        }
        Ok(())
    }

    /// Assigns server names from `FOLLOWER=NAME` arguments.
    ///
    /// # Errors
    /// If the store does not use names, a follower is unknown, or a name cannot identify one standby.
    pub fn assign_names(&mut self, arguments: &[String]) -> Result<(), AdviceError> {
        const FLAG: &str = "--standby-name";
        let mut seen = Vec::new();
        for (label, name) in pairs(FLAG, arguments, "db2=standby_a")? {
            let error = |reason| AdviceError(format!("{FLAG} {}={}: {reason}", excerpt(label), excerpt(name)));
            if !self.store.is_some_and(|store| store.needs_names) {
                return Err(error("this option requires --store postgres"));
            }
            check_standby_name(name).map_err(error)?;
            if seen.contains(&name.to_ascii_lowercase()) {
                return Err(error("each standby needs a different name, ignoring case"));
            }
            seen.push(name.to_ascii_lowercase());
            self.replica(FLAG, label)?.server_name = Some(name.to_owned());
        }
        Ok(())
    }

    fn replica(&mut self, flag: &str, label: &str) -> Result<&mut Replica, AdviceError> {
        let labels = list(self.replicas.iter().take(MAX_FOLLOWERS).map(|replica| excerpt(&replica.label)));
        self.replicas.iter_mut().find(|replica| replica.label == label).ok_or_else(|| {
            AdviceError(format!("{flag}: unknown follower `{}`; the followers are {labels}", excerpt(label)))
        })
    }

    /// Checks that the cluster has enough followers for the `survive` limit. Without this check, every W fails that limit.
    ///
    /// # Errors
    /// If there are too few followers, or the question is invalid.
    pub fn check_feasible(&self) -> Result<(), AdviceError> {
        self.validate()?;
        self.shortage().map_or(Ok(()), |reason| Err(AdviceError(format!("--survive: {reason}"))))
    }

    /// The number of nodes that the `survive` limit allows to fail together.
    pub fn failures(&self) -> u32 {
        match self.limits.survive {
            None => 0,
            Some(Survive::Nodes(nodes)) => nodes,
            Some(Survive::Zone) => {
                1 + self.voters().iter().filter(|voter| voter.zone == self.leader_zone).count() as u32
            }
        }
    }

    /// Why there are too few followers for the `survive` limit, if there are.
    pub fn shortage(&self) -> Option<String> {
        self.limits.survive?;
        let voters = self.voters();
        let failed = u64::from(self.failures());
        let followers = voters.len() as u64;
        let (failure, place) = match voters.len() < self.replicas.len() {
            true => ("the leader's zone".to_owned(), " in other zones"),
            false => (count(failed, "node"), ""),
        };
        let required = if self.limits.writes_may_pause { failed } else { 2 * failed };
        if followers >= required {
            return None;
        }
        if let Some(reason) = self.oversized_zone() {
            return Some(reason);
        }
        if failed > followers {
            let verb = if followers == 1 { "is" } else { "are" };
            return Some(format!(
                "no W survives the loss of {failure}, because there {verb} {}",
                count(followers, "follower")
            ));
        }
        let outside = if self.limits.survive == Some(Survive::Zone) { " outside the leader's zone," } else { "" };
        Some(format!(
            "to stay durable and writable after the loss of {failure}, the cluster needs at least {required} \
             followers{place}, not {followers}; add followers{outside} or pass --writes-may-pause"
        ))
    }

    /// Why a store that must survive the loss of any zone cannot survive its largest one, and the remedy.
    pub(crate) fn oversized_zone(&self) -> Option<String> {
        let store = self.store.filter(|store| store.rules.leader_moves())?;
        let zones = self.zones(&self.voters());
        let sizes = zones.names().into_iter().filter_map(|zone| Some((zones.nodes(zone)?.len() as u32, zone)));
        let (size, zone) = sizes.max()?;
        let followers = self.replicas.len() as u32;
        let can_be_durable = (size..=followers).any(|quorum| (store.supports)(quorum, followers));
        let is_survivable = 2 * size <= followers || (can_be_durable && self.limits.writes_may_pause);
        if self.limits.survive != Some(Survive::Zone) || is_survivable {
            return None;
        }
        let remedy = match zones.names().len() {
            1 => "spread the nodes over three zones",
            2 => "more followers in two zones cannot help, so use a third zone",
            _ => "move or add nodes to the other zones",
        };
        let alternative = if can_be_durable { ", or pass --writes-may-pause" } else { "" };
        Some(format!(
            "to survive the loss of any zone, {} needs fewer than half of its nodes in each, but {zone} has {size} of \
             {}; {remedy}{alternative}",
            store.title,
            followers + 1
        ))
    }

    pub(crate) fn validate(&self) -> Result<(), AdviceError> {
        if !(1..=MAX_FOLLOWERS).contains(&self.replicas.len()) {
            return Err(AdviceError(format!(
                "advice needs at least 1 and at most {MAX_FOLLOWERS} followers, not {}",
                self.replicas.len()
            )));
        }
        if let Some(store) = self.store
            && let Some(max) = store.max_voting_followers
            && self.replicas.len() > max
        {
            return Err(AdviceError(format!(
                "{} allows at most {max} voting followers, not {}; leave out the members that do not vote",
                store.title,
                self.replicas.len()
            )));
        }
        let followers =
            self.replicas.iter().filter(|replica| replica.zone.is_none()).map(|replica| replica.label.as_str());
        let missing: Vec<&str> = self.leader_zone.is_none().then_some("leader").into_iter().chain(followers).collect();
        let needs_zones = self.limits.survive == Some(Survive::Zone) || missing.len() <= self.replicas.len();
        match missing.first() {
            Some(node) if needs_zones => Err(AdviceError(format!(
                "no zone is given for {}; give each node a zone, as in --zone {}",
                missing.join(", "),
                shell_word(&format!("{node}=east"))
            ))),
            _ => Ok(()),
        }
    }

    pub(crate) fn rules(&self) -> Rules {
        self.store.map_or(Rules::Promotion, |store| store.rules)
    }

    /// The followers whose acknowledgements should count towards W.
    ///
    /// An acknowledgement from the leader's zone does not help to survive that zone. If the store can ignore it, a smaller W
    /// is just as durable and no slower.
    pub fn voters(&self) -> Vec<&Replica> {
        let is_remote = |replica: &Replica| replica.zone != self.leader_zone;
        let remote_only = self.limits.survive == Some(Survive::Zone)
            && self.store.is_some_and(|store| store.selects_followers)
            && !matches!(self.basis, Basis::Runs(_))
            && self.replicas.iter().any(is_remote);
        self.replicas.iter().filter(|replica| !remote_only || is_remote(replica)).collect()
    }

    /// The zones of the leader and of `voters`, which are numbered from f1. Empty unless every node has a zone.
    pub(crate) fn zones(&self, voters: &[&Replica]) -> Zones {
        let followers = (0..).map(NodeId::Follower).zip(voters.iter().map(|voter| &voter.zone));
        let mut zones: BTreeMap<String, Vec<NodeId>> = BTreeMap::new();
        for (node, zone) in std::iter::once((NodeId::Leader, &self.leader_zone)).chain(followers) {
            if let Some(zone) = zone {
                zones.entry(zone.clone()).or_default().push(node);
            }
        }
        Followers::try_from(voters.len() as i64).and_then(|followers| Zones::new(zones, followers)).unwrap_or_default()
    }

    pub(crate) fn runs(&self) -> &[MeasuredRun] {
        if let Basis::Runs(runs) = &self.basis { runs } else { &[] }
    }

    /// The saved runs at one W.
    pub(crate) fn rounds(&self, quorum: u32) -> Vec<&MeasuredRun> {
        self.runs().iter().filter(|run| run.results.quorum == quorum).collect()
    }
}

/// Splits `NODE=VALUE` arguments.
fn pairs<'a>(flag: &str, arguments: &'a [String], example: &str) -> Result<BTreeMap<&'a str, &'a str>, AdviceError> {
    let mut pairs = BTreeMap::new();
    for argument in arguments {
        let Some((node, value)) = argument.split_once('=').filter(|(_, value)| !value.is_empty()) else {
            return Err(AdviceError(format!("{flag} {}: expected a pair such as {example}", excerpt(argument))));
        };
        if pairs.insert(node, value).is_some() {
            return Err(AdviceError(format!("{flag}: {} is given twice", excerpt(node))));
        }
    }
    Ok(pairs)
}
