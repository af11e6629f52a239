//! Changes individual settings of a validated experiment, as the flags of `labctl run` do.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use super::checks;
use super::experiment::{Experiment, FollowersByQuorum};
use super::faults::Trigger;
use super::network::{Network, Timeout};
use super::reader::Problems;
use super::system_tables::{SystemKinds, SystemTables};
use super::workload::{Concurrency, KeyCount, WriteCount};
use crate::model::{ExperimentName, Followers, LinkOrder, NodeId, Quorum, ReplicationOrder, uniform_between};

const NANOS_PER_MS: f64 = 1e6;
const NANOS_PER_S: f64 = 1e9;

/// Replacements for an experiment's settings. `None` keeps the experiment's value.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Overrides {
    pub followers: Option<Followers>,
    pub writes: Option<WriteCount>,
    pub concurrency: Option<Concurrency>,
    pub keys: Option<KeyCount>,
    pub min_delay: Option<Duration>,
    pub max_delay: Option<Duration>,
    pub replication_timeout: Option<Duration>,
    pub request_timeout: Option<Duration>,
    pub order: Option<ReplicationOrder>,
    pub link: Option<LinkOrder>,
}

impl Overrides {
    /// Returns the changed experiment and its warnings. The result passes the same checks as a configuration file.
    ///
    /// # Errors
    /// A description of the conflict, if an override contradicts another setting or the system does not support it.
    pub fn apply(
        &self,
        name: &ExperimentName,
        mut experiment: Experiment,
        kinds: &dyn SystemKinds,
    ) -> Result<(Experiment, Vec<String>), String> {
        let workload = &mut experiment.workload;
        workload.writes = self.writes.unwrap_or(workload.writes);
        workload.concurrency = self.concurrency.unwrap_or(workload.concurrency);
        workload.keys = self.keys.unwrap_or(workload.keys);
        let declaration = &mut experiment.system.settings.declaration;
        declaration.order = self.order.or(declaration.order);
        declaration.link = self.link.or(declaration.link);
        experiment.network.order = self.order.unwrap_or(experiment.network.order);
        if let Some(timeout) = self.replication_timeout {
            experiment.network.replication_timeout_s = Timeout::try_from(in_units(timeout, NANOS_PER_S))?;
        }
        if let Some(timeout) = self.request_timeout {
            experiment.network.global_request_timeout_s = Timeout::try_from(in_units(timeout, NANOS_PER_S))?;
        }
        if let Some(link) = self.link.filter(|link| *link != experiment.link_order()) {
            experiment.network.link = Some(link);
            experiment.network.coherence_ms = None;
        }
        if let Some(followers) = self.followers {
            self.resize_network(&mut experiment, followers)?;
            resize_quorums(&mut experiment, followers)?;
            experiment.followers = followers;
        }
        if self.sets_delay() {
            self.set_delay(&mut experiment)?;
        }
        check_faults(&experiment)?;
        let warnings = validate(name, &experiment, kinds)?;
        Ok((experiment, warnings))
    }

    fn sets_delay(&self) -> bool {
        self.min_delay.is_some() || self.max_delay.is_some()
    }

    fn set_delay(&self, experiment: &mut Experiment) -> Result<(), String> {
        if has_only_individual_delays(experiment) {
            return Err(
                "--min-delay-ms and --max-delay-ms have no effect, because network.follower sets the delay of \
                        every follower"
                    .to_owned(),
            );
        }
        let network = &mut experiment.network;
        let current = network.delay.as_uniform_ms().filter(|_| network.delay.extra().is_zero());
        let (current_min, current_max) =
            current.or_else(|| Network::default().delay.as_uniform_ms()).unwrap_or_default();
        let min = self.min_delay.map_or(current_min, |min| in_units(min, NANOS_PER_MS));
        let max = self.max_delay.map_or(current_max, |max| in_units(max, NANOS_PER_MS));
        if min > max {
            return Err(format!("--min-delay-ms ({min}) must not exceed --max-delay-ms ({max})"));
        }
        network.delay = uniform_between(min, max)?;
        Ok(())
    }

    /// Drops the settings of removed followers. Fails if labctl would have to guess the zones or a new follower's delay.
    fn resize_network(&self, experiment: &mut Experiment, followers: Followers) -> Result<(), String> {
        let before = experiment.followers;
        if followers != before && !experiment.network.zones.names().is_empty() {
            return Err(format!(
                "--followers {followers} conflicts with network.zones, which lists {before} followers"
            ));
        }
        if followers > before && has_only_individual_delays(experiment) && !self.sets_delay() {
            return Err(format!(
                "--followers {followers}: network.follower defines delays for only {before} followers; pass \
                 --max-delay-ms to set the delay of the additional followers"
            ));
        }
        experiment.network.follower.retain(|node, _| node.is_in(followers));
        Ok(())
    }
}

/// A single division gives the same number as parsing the decimal, so a flag and a key yield the same SHA-256.
fn in_units(time: Duration, nanos_per_unit: f64) -> f64 {
    time.as_nanos() as f64 / nanos_per_unit
}

fn has_only_individual_delays(experiment: &Experiment) -> bool {
    let individual = &experiment.network.follower;
    NodeId::followers(experiment.followers).all(|node| individual.get(&node).is_some_and(|link| link.delay.is_some()))
}

/// Adapts the quorums to a new follower count. A list of every quorum is adjusted to the new count; from any other
/// list, unreachable quorums are removed.
fn resize_quorums(experiment: &mut Experiment, followers: Followers) -> Result<(), String> {
    let (before, after) = (experiment.followers.get(), followers.get());
    let sweep = |followers: u32| (1..=followers).map(Quorum::constant).collect::<Vec<_>>();
    let quorums = if experiment.followers_by_quorum.0 {
        // A majority-based cluster of a fixed size has exactly one quorum.
        vec![Quorum::constant(after.div_ceil(2))]
    } else if experiment.quorums == sweep(before) {
        sweep(after)
    } else {
        experiment.quorums.iter().copied().filter(|quorum| quorum.get() <= after).collect()
    };
    if quorums.is_empty() {
        return Err(format!("--followers {followers} is less than every value in `quorums`"));
    }
    let expected = &mut experiment.expect.consistent_at;
    if *expected == [Quorum::constant(before)] {
        // The expectation is about waiting for all followers, however many there are.
        *expected = vec![Quorum::constant(after)];
    } else if *expected == experiment.quorums {
        expected.clone_from(&quorums);
    }
    expected.retain(|quorum| quorums.contains(quorum));
    experiment.quorums = quorums;
    experiment.followers_by_quorum = FollowersByQuorum(false);
    Ok(())
}

/// Checks that the node and the writes that each fault refers to still exist.
fn check_faults(experiment: &Experiment) -> Result<(), String> {
    let (followers, writes) = (experiment.followers, experiment.workload.writes);
    for fault in &experiment.faults {
        if !fault.node.is_in(followers) {
            return Err(format!("--followers {followers} removes {}, which the fault `{fault}` needs", fault.node));
        }
        for trigger in [fault.until, Some(fault.at)] {
            if let Some(Trigger::Write(write)) = trigger
                && write >= u64::from(writes.get())
            {
                return Err(format!("--writes must be greater than {write} for the fault `{fault}`, not {writes}"));
            }
        }
    }
    Ok(())
}

/// Runs the configuration file's checks, and returns their warnings or errors without source locations.
fn validate(name: &ExperimentName, experiment: &Experiment, kinds: &dyn SystemKinds) -> Result<Vec<String>, String> {
    let mut problems = Problems::new("", &|_| Err(io::ErrorKind::NotFound.into()));
    checks::check("", experiment, &mut problems);
    let capabilities = SystemTables::new(BTreeMap::new(), kinds).check("", experiment, &mut problems);
    if !problems.found.is_empty() {
        let messages: Vec<String> = problems.found.into_iter().map(|problem| problem.message).collect();
        return Err(format!("the command-line flags make the experiment invalid: {}", messages.join("; ")));
    }
    checks::warn(name, "", experiment, capabilities, &mut problems);
    Ok(problems.warnings.into_iter().map(|warning| warning.problem.message).collect())
}
