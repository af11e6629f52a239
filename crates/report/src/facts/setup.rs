//! Template variables that describe the system, the network and the workload.

use labctl_core::config::{KeyOrder, Pacing, Workload};
use labctl_core::model::store::StoreModel;
use labctl_core::model::{
    Capabilities, CatchUp, LinkOrder, QuorumControl, ReplicationOrder, SystemName, as_uniform_ms,
};
use labctl_metrics::{ExperimentAnalysis, Mechanism, RunAnalysis};
use labctl_text::{count, listed};
use serde::Serialize;

use crate::labels;
use crate::layout::number::compact_ms;
use crate::prose::method;

#[derive(Serialize)]
pub(super) struct Setup {
    /// The system's name and version.
    system: String,
    /// The kind of system, such as `labnode`, `redis` or `http`.
    kind: String,
    capabilities: Capabilities,
    has_leader: bool,
    /// Whether the system follows the lab's model: a leader, a free choice of W, and one message per write.
    is_lab_model: bool,
    /// Whether the experiment configures reads in order to estimate their staleness.
    studies_staleness: bool,
    /// Whether the system documents that it can lose acknowledged writes at any W.
    is_best_effort: bool,
    backend: String,
    /// Why `auto` did not use containers, with final punctuation and without the remedy.
    backend_reason: Option<String>,
    seed: String,
    /// For example, `5 followers`.
    followers: String,
    quorums: String,
    /// Each W in a database's own terms, or an empty string for other systems.
    quorum_terms: String,
    includes_asynchronous: bool,
    rounds: usize,
    /// The largest number of runs that were measured at the same time.
    parallel_runs: usize,
    /// Whether there are several values of W, and their random delays come from one seed.
    shares_delays: bool,
    writes: String,
    keys: String,
    /// The number of writes after which a key is written again. `None` unless keys repeat in rotation.
    rotation: Option<String>,
    concurrency: u32,
    pacing: Pacing,
    /// Whether the same writers would never overlap two writes to a key at W = N if they worked in batches.
    batches_suffice: bool,
    /// The arrival process of an open-loop workload.
    arrivals: String,
    /// The injected delay, if any.
    delay: Option<String>,
    /// Whether the delay varies, and whether the network-wide delay has a uniform distribution.
    delay_is_random: bool,
    /// Like `delay_is_random`, but ignores the delays of acknowledgements, which cannot reorder writes.
    write_delay_is_random: bool,
    delay_is_uniform: bool,
    /// Whether a user's node injects the delay itself, so that labctl knows only the setting.
    injects_own_delays: bool,
    /// The expected latency per acknowledgement, if all messages have independent delays from one uniform distribution
    /// and none times out.
    uniform_step_ms: Option<String>,
    ordered_links: bool,
    checks_versions: bool,
    /// Whether labnode's leader sends missed writes again.
    resends: bool,
    /// Whether arrival times were measured by polling instead of a trace.
    is_polled: bool,
    /// The configured faults, or an empty string if none took effect.
    faults: String,
    has_follower_faults: bool,
    /// Paragraphs for the appendix on the method.
    conditions: String,
    system_notes: String,
}

impl Setup {
    pub(super) fn new(analysis: &ExperimentAnalysis, run: &RunAnalysis) -> Self {
        let manifest = &run.manifest;
        let config = &manifest.config;
        let version = manifest.system.as_ref().map_or("", |system| &system.version);
        let kind = config.system.kind.as_str();
        let kind = if kind == SystemName::LABNODE { manifest.system_name() } else { kind };
        let periods: Vec<_> = analysis.all_rounds().flat_map(RunAnalysis::fault_periods).collect();
        let capabilities = manifest.capabilities();
        let has_leader = StoreModel::named(kind).is_none_or(|store| store.has_leader);
        let jobs = analysis.all_rounds().filter_map(|run| run.manifest.jobs).max();
        let batches = Workload { pacing: Pacing::Batch, ..config.workload };
        Self {
            system: labels::system(manifest.system_name(), version),
            kind: kind.to_owned(),
            capabilities,
            has_leader,
            is_lab_model: has_leader && !capabilities.ordered_log && capabilities.quorum != QuorumControl::Majority,
            studies_staleness: analysis.studies_staleness(),
            is_best_effort: StoreModel::named(kind).is_some_and(|store| store.best_effort),
            backend: manifest.backend.name.clone(),
            backend_reason: manifest.backend.reason.as_deref().map(cause_sentence),
            seed: manifest.seed.to_string(),
            followers: method::followers(&analysis.runs),
            quorums: listed(analysis.runs.iter().map(|run| run.quorum)),
            quorum_terms: listed(analysis.runs.iter().filter_map(quorum_term)),
            includes_asynchronous: run.quorum == 0,
            rounds: analysis.round_count(),
            parallel_runs: analysis.runs.len().min(jobs.map_or(1, |jobs| jobs.get() as usize)),
            shares_delays: analysis.runs.len() > 1
                && analysis.runs.iter().all(|run| run.manifest.seed == manifest.seed),
            writes: count(config.workload.writes.get().into(), "write"),
            keys: labels::keys(&config.workload),
            rotation: if capabilities.append_log { None } else { rotation(&config.workload) },
            concurrency: config.workload.concurrency.get(),
            pacing: config.workload.pacing,
            batches_suffice: config.workload.pacing == Pacing::Window
                && !capabilities.append_log
                && config.workload.concurrency.get() > 1
                && Mechanism::of_workload(&batches, true) == Some(Mechanism::NoOverlap),
            arrivals: labels::arrivals(&config.workload),
            delay: if run.has_delays() { Some(config.network.delays_in_words(config.followers)) } else { None },
            delay_is_random: !config.network.has_constant_delays(run.followers()),
            write_delay_is_random: config
                .network
                .links(run.followers())
                .iter()
                .any(|link| link.write.as_constant_ms().is_none()),
            delay_is_uniform: config.network.has_common_delays(config.followers)
                && config.network.delay.as_uniform_ms().is_some_and(|(min, max)| min < max),
            injects_own_delays: kind != SystemName::LABNODE && capabilities.own_delays,
            uniform_step_ms: uniform_step_ms(run).map(compact_ms),
            ordered_links: config.link_order() == LinkOrder::Ordered,
            checks_versions: config.network.order == ReplicationOrder::Version,
            resends: config.network.catch_up != CatchUp::Off,
            is_polled: analysis.runs.iter().any(|run| run.is_polled),
            faults: if periods.is_empty() { String::new() } else { listed(&config.faults) },
            has_follower_faults: periods.iter().any(|period| !period.node.is_leader()),
            conditions: method::conditions(analysis),
            system_notes: method::system(&analysis.runs).unwrap_or_default(),
        }
    }

    /// Whether the lab's question about W = N applies.
    pub(super) const fn is_lab_subject(&self) -> bool {
        self.is_lab_model && !self.capabilities.ignores_quorum
    }
}

fn quorum_term(run: &RunAnalysis) -> Option<String> {
    let store = StoreModel::named(run.manifest.config.system.kind.as_str())?;
    let term = match run.manifest.capabilities().quorum {
        QuorumControl::Majority => format!("a majority of {} members", run.followers() + 1),
        _ => format!("`{}`", (store.term)(run.quorum, run.followers())?),
    };
    Some(format!("W = {} is {term}", run.quorum))
}

fn rotation(workload: &Workload) -> Option<String> {
    let keys = workload.keys.get();
    let repeats = workload.key_order == KeyOrder::Rotation && (2..workload.writes.get()).contains(&keys);
    if repeats { Some(count(keys.into(), "write")) } else { None }
}

fn uniform_step_ms(run: &RunAnalysis) -> Option<f64> {
    let config = &run.manifest.config;
    let followers = run.followers();
    let (min, max) = as_uniform_ms(&config.network.delay)?;
    let timeout_s = config.replication_timeout().secs().min(config.request_timeout().secs());
    let applies = min < max
        && f64::from(max) < timeout_s * 1_000.0
        && run.latency.predicted.is_some()
        && config.link_order() != LinkOrder::Ordered
        && config.network.has_instant_acks(followers)
        && config.network.links(followers).iter().all(|link| as_uniform_ms(&link.write) == Some((min, max)));
    if applies { Some(f64::from(max - min) / f64::from(followers + 1)) } else { None }
}

/// The part of an error before its remedy. A message from Docker may already end a sentence.
fn cause_sentence(error: &str) -> String {
    let cause = error.split_once("; ").map_or(error, |(cause, _)| cause);
    if cause.ends_with(['.', '?', '!']) { cause.to_owned() } else { format!("{cause}.") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_ends_with_one_punctuation_mark() {
        assert_eq!(cause_sentence("no address pool; disconnect any VPN"), "no address pool.");
        assert_eq!(cause_sentence("Is the docker daemon running?"), "Is the docker daemon running?");
    }
}
