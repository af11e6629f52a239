//! Settings of an experiment that its system cannot take, as far as its capabilities say so.

use std::fmt::Display;

use clap::ValueEnum as _;

use super::traits::System;
use labctl_core::config::{
    AfterLeaderDeath, BackendChoice, Experiment, FollowersByQuorum, Network, Probing, UnsupportedSettings,
};
use labctl_core::model::{
    Act, Capabilities, CatchUp, Hosting, LinkOrder, QuorumControl, ReplicationOrder, RestartState, RunsAs, either,
};

/// Reports every setting that the capabilities of `system` rule out.
pub(super) fn check(system: &dyn System, experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let (name, capabilities) = (system.name(), system.capabilities());
    check_network(name, capabilities, &experiment.network, unsupported);
    let backend = experiment.backend;
    if backend.runs_as() == Some(RunsAs::VirtualTime) && !system.can_simulate() {
        let why = format!("{name} cannot run in virtual time");
        let others = BackendChoice::value_variants().iter();
        let others = others.filter(|other| other.runs_as() != backend.runs_as()).map(ToString::to_string);
        let accepted = either(&others.collect::<Vec<_>>());
        unsupported.add("backend", format!("{why}; backend must be {accepted}, not \"{backend}\""));
    }
    if experiment.after_leader_death == AfterLeaderDeath::Promote && system.failover().is_none() {
        let why = format!("labctl cannot have a follower of {name} take the leader's place");
        refuse("after_leader_death", "promote", "nothing", &why, unsupported);
    }
    if experiment.reads.probe == Probing::On && !capabilities.reads {
        refuse("reads.probe", "on", "off", &format!("nodes of {name} cannot be read while the load runs"), unsupported);
    }
    if backend.spans_machines() {
        check_swarm_faults(system, experiment, unsupported);
    }
    if capabilities.quorum == QuorumControl::Majority {
        check_majority(system, experiment, unsupported);
    }
    if matches!(system.hosting(experiment), Hosting::Running(_)) {
        check_running(system, experiment, unsupported);
    }
    for (index, fault) in experiment.faults.iter().enumerate() {
        let comes_back_empty = fault.kind.ends_the_node() && capabilities.restart == RestartState::Empty;
        if fault.node.is_leader() && fault.until.is_some() && comes_back_empty {
            let why = "a leader that was killed or stopped cannot come back: it would be empty and number its writes from \
                       1 again. Leave out until";
            unsupported.add(format!("fault[{index}].until"), why);
        }
    }
}

/// Reports faults that a swarm cannot bring about.
fn check_swarm_faults(system: &dyn System, experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    for (index, fault) in experiment.faults.iter().enumerate() {
        let (acts, is_durable) = (fault.kind.acts(), system.capabilities().restart == RestartState::Durable);
        let why = if acts.contains(&Act::Freeze) {
            "a swarm cannot pause a container; take kind = \"partition\""
        } else if acts.contains(&Act::Stop) && experiment.killed().any(|node| node == fault.node) {
            "a service of a swarm has one stop signal; either kill this node or stop it"
        } else if fault.kind.ends_the_node() && fault.until.is_some() && is_durable {
            "a swarm starts a node again in a new container, without its data; leave out until"
        } else {
            continue;
        };
        unsupported.add(format!("fault[{index}]"), format!("{why}, or use another backend"));
    }
}

/// Reports the value of a setting that may only have another one.
fn refuse(key: &str, given: impl Display, accepted: &str, why: &str, unsupported: &mut UnsupportedSettings) {
    let name = key.rsplit('.').next().unwrap_or(key);
    unsupported.add(key, format!("{why}; {name} must be \"{accepted}\" or left out, not \"{given}\""));
}

fn check_network(name: &str, capabilities: Capabilities, network: &Network, unsupported: &mut UnsupportedSettings) {
    let is_in_order = match capabilities {
        Capabilities { ordered_log: true, .. } => Some("replicates one ordered log over one connection"),
        Capabilities { own_delays: false, .. } => {
            Some("is delayed by proxies, which keep what passes through them in order")
        }
        _ => None,
    };
    if let Some(why) = is_in_order.filter(|_| network.link == Some(LinkOrder::Independent)) {
        refuse("network.link", "independent", "ordered", &format!("{name} {why}"), unsupported);
    }
    if capabilities.ordered_log && network.order != ReplicationOrder::Arrival {
        let why = format!("{name} replicates one ordered log, so that a follower never has two writes to choose from");
        refuse("network.order", network.order, "arrival", &why, unsupported);
    }
    let timeout = network.replication_timeout_s;
    if capabilities.ordered_log && timeout != Network::default().replication_timeout_s {
        let why = format!("the log of {name} waits for a slow follower, and no copy is given up");
        unsupported.add("network.replication_timeout_s", format!("{why}; leave replication_timeout_s out"));
    }
    if (capabilities.restart == RestartState::Resync || capabilities.ordered_log) && network.catch_up != CatchUp::Off {
        let why = format!("{name} brings its followers up to date by itself");
        refuse("network.catch_up", network.catch_up, "off", &why, unsupported);
    }
}

/// Reports quorums that are no majority, and faults of nodes that the smallest cluster does not have.
fn check_majority(system: &dyn System, experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let name = system.name();
    for (index, quorum) in experiment.quorums.iter().enumerate() {
        let key = format!("quorums[{index}]");
        if experiment.followers_by_quorum.0 && FollowersByQuorum::of(*quorum).is_none() {
            let why = format!("{name} waits for a majority, and has 2 W followers where followers is left out");
            unsupported.add(key, format!("{why}; each value must be from 1 to 49, not {quorum}"));
            continue;
        }
        let followers = experiment.at(*quorum).followers;
        // More than half of the followers and the leader together, which counts itself.
        let majority = followers.get().div_ceil(2);
        if quorum.get() != majority {
            let why =
                format!("{name} waits for a majority, which with {followers} followers is the leader and {majority}");
            unsupported.add(key, format!("{why}; quorums must be [{majority}], not {quorum}"));
        }
    }
    let fewest = experiment.quorums.iter().map(|quorum| experiment.at(*quorum).followers).min();
    for (index, fault) in experiment.faults.iter().enumerate() {
        if let Some(fewest) = fewest.filter(|fewest| !fault.node.is_in(*fewest)) {
            let why = format!("the smallest cluster of the experiment has {fewest} followers");
            unsupported.add(format!("fault[{index}].node"), format!("{why}, and no {}", fault.node));
        }
    }
}

/// Reports every setting that needs nodes that labctl starts.
fn check_running(system: &dyn System, experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let (name, capabilities, backend) = (system.name(), system.capabilities(), experiment.backend);
    if backend.starts_nodes() {
        refuse("backend", backend, "auto", &format!("labctl does not start the nodes of {name}"), unsupported);
    }
    if capabilities.quorum == QuorumControl::PerStart && experiment.quorums.len() > 1 {
        let why = format!("the nodes of {name} run already, with the quorum with which they were started");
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
        let why = format!("labctl does not start the nodes of {name}, so it can break none");
        unsupported.add(format!("fault[{index}]"), format!("{why}; leave out the fault of {}", fault.node));
    }
}
