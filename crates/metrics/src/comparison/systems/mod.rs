//! Compares the performance and safety of several systems under the same network and workload.
//!
//! An unavailable metric is replaced by the reason. Differences in conditions are listed, because they make the
//! affected metrics incomparable.

use std::collections::BTreeSet;

use serde::Serialize;

pub use self::run::{Known, LossAtLeaderDeath, OverheadBasis, SystemLatency, SystemOverhead, SystemRun};
pub use self::throughput::Throughput;
use self::throughput::{throughputs, version};
use crate::comparison::conditions::{Concern, DifferingCondition, differing};
use crate::figures::ExperimentFigures;
use crate::run::RunAnalysis;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Experiment, ExperimentName, Network};
use labctl_core::data::Manifest;
use labctl_core::model::{Followers, LinkOrder};

mod run;
#[cfg(test)]
mod tests;
mod throughput;

/// A comparison of several systems.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct SideBySide {
    /// The conditions that differ between the systems, sorted by path. Omitted if empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<DifferingCondition>,
    pub systems: Vec<ComparedSystem>,
    /// Throughput without injected delays, by workload, W and system. Omitted if it was not measured.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub throughput: Vec<Throughput>,
}

/// One system in a comparison.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ComparedSystem {
    /// The experiment that measured the system.
    pub experiment: ExperimentName,
    /// The system's name.
    pub system: String,
    /// The system's version. `None` if it was not reported or the data predate this field.
    pub version: Option<String>,
    /// The categories of conditions that differ from those of the first system. Metrics that depend on them are not
    /// comparable.
    pub differs_in: BTreeSet<Concern>,
    /// Its runs, by W.
    pub runs: Vec<SystemRun>,
}

impl SideBySide {
    /// Compares each system with the first. `all` contains every available run, including other experiments and rounds,
    /// and supplies the throughput and failover results.
    pub fn of(systems: &[&ExperimentFigures], all: &[&RunAnalysis]) -> Self {
        let throughput = throughputs(all);
        let manifests: Vec<Manifest> = systems.iter().filter_map(|experiment| experiment.manifest()).collect();
        let conditions = differing(&manifests);
        let compared = systems.iter().enumerate().map(|(index, experiment)| {
            let differs = |condition: &&DifferingCondition| condition.values.first() != condition.values.get(index);
            ComparedSystem {
                experiment: experiment.name.clone(),
                system: experiment.system_name().to_owned(),
                version: experiment.system.as_ref().and_then(version),
                differs_in: conditions.iter().filter(differs).map(|condition| condition.concern).collect_btree(),
                runs: experiment.runs.iter().map(|run| SystemRun::from_run(run, &throughput, all)).collect(),
            }
        });
        Self { systems: compared.collect(), throughput, conditions }
    }
}

impl ComparedSystem {
    /// The run at W.
    pub fn at(&self, quorum: u32) -> Option<&SystemRun> {
        self.runs.iter().find(|run| run.quorum == quorum)
    }
}

impl ExperimentFigures {
    /// The first run's manifest, with the configuration that all runs have in common.
    fn manifest(&self) -> Option<Manifest> {
        let first = self.runs.first()?;
        Some(Manifest { config: self.config.clone(), ..first.manifest.clone() })
    }

    /// Whether `other` measured a different system under the same workload, faults and network.
    ///
    /// A majority-based system cannot use an identical network, because its follower count depends on W. It is
    /// comparable if both networks have constant delays.
    pub fn is_comparable(&self, other: &Self) -> bool {
        let (this, that) = (&self.config, &other.config);
        let is_other = self.system_name() != other.system_name();
        let is_same_load = (&this.workload, &this.faults) == (&that.workload, &that.faults);
        is_other && is_same_load && (network(this) == network(that) || have_comparable_constant_delays(this, that))
    }
}

/// The network's delays, link order and follower count, and whether that count depends on W.
fn network(config: &Experiment) -> (Network, Option<LinkOrder>, Followers, bool) {
    // Use the effective link order. It is irrelevant without delays.
    let order = has_delays(config).then(|| config.link_order());
    (Network { link: None, ..config.network.clone() }, order, config.followers, config.followers_by_quorum.0)
}

fn has_delays(config: &Experiment) -> bool {
    config.network.has_delays(config.followers.get())
}

/// Whether exactly one system varies its follower count with W and both have constant delays. If one system has zero
/// delay, the other must also have zero delay.
fn have_comparable_constant_delays(this: &Experiment, that: &Experiment) -> bool {
    let is_constant = |experiment: &Experiment| experiment.network.has_constant_delays(experiment.followers.get());
    this.followers_by_quorum.0 != that.followers_by_quorum.0
        && is_constant(this)
        && is_constant(that)
        && has_delays(this) == has_delays(that)
}
