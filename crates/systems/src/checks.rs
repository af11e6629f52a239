//! Validates an experiment's settings against the capabilities of its system.

use std::fmt::Display;

use clap::ValueEnum as _;

use super::read_checks;
use super::traits::System;
use labctl_core::config::{
    AfterLeaderDeath, BackendChoice, Experiment, FollowersByQuorum, Network, Probing, UnsupportedSettings,
};
use labctl_core::model::{
    Capabilities, CatchUp, Hosting, LinkOrder, NodeAction, QuorumControl, ReplicationOrder, RestartState, RunsAs,
    either,
};

/// Reports every setting that the capabilities of `system` rule out.
pub(super) fn check(system: &dyn System, experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let (name, capabilities) = (experiment.system.shown_name(), system.capabilities());
    check_network(name, capabilities, &experiment.network, unsupported);
    read_checks::check(system, experiment, unsupported);
    let backend = experiment.backend;
    if backend.runs_as() == Some(RunsAs::VirtualTime) && !system.can_simulate() {
        let why = format!("{name} cannot run in virtual time");
        let others = BackendChoice::value_variants().iter();
        let others = others.filter(|other| other.runs_as() != backend.runs_as()).map(ToString::to_string);
        let accepted = either(&others.collect::<Vec<_>>());
        unsupported.add("backend", format!("{why}; backend must be {accepted}, not \"{backend}\""));
    }
    if experiment.after_leader_death == AfterLeaderDeath::Promote && system.failover().is_none() {
        let why = format!("labctl does not support failover for {name}");
        refuse("after_leader_death", "promote", "nothing", &why, unsupported);
    }
    if experiment.reads.probe == Probing::On && !capabilities.reads {
        refuse(
            "reads.probe",
            "on",
            "off",
            &format!("nodes of {name} cannot be read while the workload runs"),
            unsupported,
        );
    }
    if backend.spans_machines() {
        check_swarm_faults(system, experiment, unsupported);
    }
    if capabilities.quorum == QuorumControl::Majority {
        check_majority(experiment, unsupported);
    }
    if matches!(system.hosting(experiment), Hosting::Running(_)) {
        check_external_nodes(system, experiment, unsupported);
    }
    for (index, fault) in experiment.faults.iter().enumerate() {
        let restarts_empty = fault.kind.ends_the_node() && capabilities.restart == RestartState::Empty;
        if fault.node.is_leader() && fault.until.is_some() && restarts_empty {
            let why = "a leader that was killed or stopped cannot be restarted, because it would be empty and reuse version numbers; remove the fault's `until` setting";
            unsupported.add(format!("fault[{index}].until"), why);
        }
    }
}

/// Rejects faults that Docker Swarm cannot inject.
fn check_swarm_faults(system: &dyn System, experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    for (index, fault) in experiment.faults.iter().enumerate() {
        let (acts, is_durable) = (fault.kind.acts(), system.capabilities().restart == RestartState::Durable);
        let why = if acts.contains(&NodeAction::Freeze) {
            "a swarm cannot pause a container; use kind = \"partition\""
        } else if acts.contains(&NodeAction::Stop) && experiment.killed().any(|node| node == fault.node) {
            "a swarm service has only one stop signal, so a node cannot have both `kill` and `stop` faults; use only \
             one of these kinds for this node"
        } else if fault.kind.ends_the_node() && fault.until.is_some() && is_durable {
            "a swarm restarts a node in a new container, without its data; remove `until` from this fault"
        } else {
            continue;
        };
        unsupported.add(format!("fault[{index}]"), format!("{why}, or use another backend"));
    }
}

/// Reports that a setting has the value `given` but must have the value `accepted`.
fn refuse(key: &str, given: impl Display, accepted: &str, why: &str, unsupported: &mut UnsupportedSettings) {
    let name = key.rsplit('.').next().unwrap_or(key);
    unsupported.add(key, format!("{why}; {name} must be \"{accepted}\" or omitted, not \"{given}\""));
}

fn check_network(name: &str, capabilities: Capabilities, network: &Network, unsupported: &mut UnsupportedSettings) {
    let ordering_reason = match capabilities {
        Capabilities { ordered_log: true, .. } => Some("replicates one ordered log over one connection"),
        Capabilities { own_delays: false, .. } => Some("is delayed by proxies, which preserve message order"),
        _ => None,
    };
    if let Some(why) = ordering_reason.filter(|_| network.link == Some(LinkOrder::Independent)) {
        refuse("network.link", "independent", "ordered", &format!("{name} {why}"), unsupported);
    }
    if capabilities.ordered_log && network.order != ReplicationOrder::Arrival {
        let why = format!("{name} replicates one ordered log, so writes never arrive out of order");
        refuse("network.order", network.order, "arrival", &why, unsupported);
    }
    let timeout = network.replication_timeout_s;
    if capabilities.ordered_log && timeout != Network::default().replication_timeout_s {
        let why = format!("{name} never abandons replication to a slow follower");
        unsupported.add("network.replication_timeout_s", format!("{why}; remove replication_timeout_s"));
    }
    if (capabilities.restart == RestartState::Resync || capabilities.ordered_log) && network.catch_up != CatchUp::Off {
        let why = format!("{name} brings its followers up to date by itself");
        refuse("network.catch_up", network.catch_up, "off", &why, unsupported);
    }
}

/// Rejects quorums other than a majority, and faults on nodes that the smallest cluster lacks.
fn check_majority(experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let name = experiment.system.shown_name();
    for (index, quorum) in experiment.quorums.iter().enumerate() {
        let key = format!("quorums[{index}]");
        if experiment.followers_by_quorum.0 && FollowersByQuorum::of(*quorum).is_none() {
            let why = format!("{name} waits for a majority, so each run has 2W followers if `followers` is omitted");
            unsupported.add(key, format!("{why}; each value must be from 1 to 49, not {quorum}"));
            continue;
        }
        let followers = experiment.at(*quorum).followers;
        // The leader counts itself, so this many followers complete a majority.
        let majority = followers.get().div_ceil(2);
        if quorum.get() != majority {
            let why = format!(
                "{name} waits for a majority, which is the leader plus {majority} of the {followers} followers"
            );
            unsupported.add(key, format!("{why}; quorums must be [{majority}], not {quorum}"));
        }
    }
    let fewest = experiment.quorums.iter().map(|quorum| experiment.at(*quorum).followers).min();
    for (index, fault) in experiment.faults.iter().enumerate() {
        if let Some(fewest) = fewest.filter(|fewest| !fault.node.is_in(*fewest)) {
            let why = format!("the smallest cluster of the experiment has {fewest} followers");
            unsupported.add(format!("fault[{index}].node"), format!("{why}, so {} does not exist", fault.node));
        }
    }
}

/// Rejects settings that work only if labctl starts the nodes itself.
fn check_external_nodes(system: &dyn System, experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let (name, capabilities, backend) = (experiment.system.shown_name(), system.capabilities(), experiment.backend);
    if backend.starts_nodes() {
        refuse("backend", backend, "auto", &format!("labctl does not start the nodes of {name}"), unsupported);
    }
    if capabilities.quorum == QuorumControl::PerStart && experiment.quorums.len() > 1 {
        let why = format!("the nodes of {name} are already running with a fixed quorum");
        unsupported.add("quorums", format!("{why}; quorums must have one value, not {}", experiment.quorums.len()));
    }
    if !capabilities.own_delays && experiment.network.has_delays(experiment.followers.get()) {
        let why = format!("labctl has no proxies between the nodes of {name}, which it does not start");
        unsupported.add(
            "network",
            format!("{why}; set min_delay_ms = 0 and max_delay_ms = 0, or have the nodes delay messages themselves"),
        );
    }
    for (index, fault) in experiment.faults.iter().enumerate() {
        let why = format!("labctl does not start the nodes of {name}, so it cannot inject faults");
        unsupported.add(format!("fault[{index}]"), format!("{why}; remove the fault on {}", fault.node));
    }
}
