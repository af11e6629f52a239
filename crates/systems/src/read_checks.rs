//! Validates `[experiment.NAME.clients]` against the rest of the experiment and against its system.

use super::reads::ReadLevels;
use super::traits::System;
use labctl_core::config::{Clients, Experiment, Pacing, ReadTarget, UnsupportedSettings};
use labctl_core::model::{ReadQuorum, ReplicationOrder};

/// The number of reads is limited because the history of a run's client operations is kept in memory.
const MAX_READS: f64 = 10_000_000.0;

pub(super) fn check(system: &dyn System, experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let Experiment { clients, workload, expect, .. } = experiment;
    if !clients.has_reads() {
        let message = "the workload has no reads; set clients.read_share or clients.read_back";
        if *clients != Clients::default() {
            unsupported.add("clients", message);
        } else if !expect.guarantees.is_empty() {
            unsupported.add("expect.guarantees", message);
        }
        return;
    }
    if !system.capabilities().reads || system.capabilities().append_log {
        unsupported.add(
            "clients",
            format!("{} cannot read individual keys; remove this table", experiment.system.shown_name()),
        );
    }
    if workload.pacing != Pacing::Window {
        unsupported.add("workload.pacing", "a workload with reads uses sequential sessions; pacing must be \"window\"");
    }
    let reads = clients.reads_per_write() * f64::from(workload.writes.get());
    if reads > MAX_READS {
        unsupported
            .add("clients", format!("about {reads:.0} reads exceed the limit of {MAX_READS}; reduce workload.writes"));
    }
    let problems = [
        ("clients.read_quorums", quorum_problem(system, experiment)),
        ("clients.read_repair", repair_problem(system, experiment)),
        ("clients.read_level", level_problem(system, experiment)),
    ];
    for (key, problem) in problems {
        problem.into_iter().for_each(|message| unsupported.add(key, message));
    }
}

fn quorum_problem(system: &dyn System, experiment: &Experiment) -> Option<String> {
    let name = experiment.system.shown_name();
    let Clients { read_quorums, read_from, .. } = &experiment.clients;
    let largest = read_quorums.iter().map(|quorum| quorum.get()).max().filter(|largest| *largest > 1)?;
    let followers = experiment.quorums.iter().map(|quorum| experiment.at(*quorum).followers).min()?;
    if largest > followers.get() {
        Some(format!("R must be at most {followers}, the number of followers, not {largest}"))
    } else if *read_from != ReadTarget::Random {
        Some(format!("read_from = \"{read_from}\" queries one node; R above 1 requires read_from = \"random\""))
    } else if !system.capabilities().versions {
        Some(format!("{name} returns no versions, so the newest response cannot be chosen; R must be 1"))
    } else if read_quorums.len() > experiment.workload.keys.get() as usize {
        Some(format!("each value of R needs a separate key; workload.keys must be at least {}", read_quorums.len()))
    } else {
        None
    }
}

fn repair_problem(system: &dyn System, experiment: &Experiment) -> Option<String> {
    let name = experiment.system.shown_name();
    if !experiment.clients.read_repair {
        None
    } else if !system.read_levels().is_some_and(ReadLevels::has_client_repair) {
        Some(format!("clients cannot repair the followers of {name}; remove this setting"))
    } else if experiment.network.order != ReplicationOrder::Version {
        Some("a delayed replication message would overwrite a repaired value; set network.order = \"version\"".into())
    } else if experiment.clients.read_quorums == [ReadQuorum::ONE] {
        Some("a read from one node has nothing to repair; set read_quorums to 2 or more".into())
    } else {
        None
    }
}

fn level_problem(system: &dyn System, experiment: &Experiment) -> Option<String> {
    let name = experiment.system.shown_name();
    let level = experiment.clients.read_level.as_deref()?;
    match system.read_levels().map(ReadLevels::names).unwrap_or_default() {
        [] => Some(format!("{name} has no read levels; remove this setting")),
        names if names.contains(&level) => None,
        names => Some(format!("the read level of {name} must be one of {names:?}, not {level:?}")),
    }
}
