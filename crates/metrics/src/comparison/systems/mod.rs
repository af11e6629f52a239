//! Systems side by side: what each of them costs and keeps in one network, under one load.
//!
//! A figure that the runs of a system do not give has its reason in its place. What differs between the systems beside
//! what they are is told first: figures that rest on it are not comparable.

use std::collections::BTreeSet;

use serde::Serialize;

pub use self::run::{Known, LossAtLeaderDeath, OwnCost, OwnCostBasis, SystemLatency, SystemRun};
pub use self::throughput::{MIN_WRITES, Throughput};
use self::throughput::{throughputs, version};
use crate::comparison::conditions::{Concern, DifferingCondition, differing};
use crate::figures::ExperimentFigures;
use crate::run_figures::RunFigures;
use labctl_core::config::{Experiment, ExperimentName, Network};
use labctl_core::data::Manifest;
use labctl_core::model::{Followers, LinkOrder};

mod run;
#[cfg(test)]
#[expect(clippy::unwrap_used, clippy::panic, reason = "a test may panic")]
mod tests;
mod throughput;

/// Systems side by side.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct SideBySide {
    /// What differs between the systems, by path, beside what they are; left out if nothing does.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<DifferingCondition>,
    pub systems: Vec<ComparedSystem>,
    /// Writes a second without delays, by load, W and system; left out if no run tells them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub throughput: Vec<Throughput>,
}

/// One system among several.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ComparedSystem {
    /// The experiment that measured it.
    pub experiment: ExperimentName,
    /// Its name.
    pub system: String,
    /// Its version; `None` if it told none, and of runs that were saved before that was kept.
    pub version: Option<String>,
    /// What differs from the first system so that figures which rest on it are not comparable.
    pub differs_in: BTreeSet<Concern>,
    /// Its runs, by W.
    pub runs: Vec<SystemRun>,
}

impl SideBySide {
    /// Of systems, the first of which the others are held against. `all` are all runs at hand, also those of other
    /// experiments and further rounds: what the systems do without delays, and what is lost with their leaders.
    pub fn of(systems: &[&ExperimentFigures], all: &[&RunFigures]) -> Self {
        let throughput = throughputs(all);
        let manifests: Vec<Manifest> = systems.iter().filter_map(|of| of.manifest()).collect();
        let conditions = differing(&manifests);
        let compared = systems.iter().enumerate().map(|(index, of)| {
            let differs = |one: &&DifferingCondition| one.values.first() != one.values.get(index);
            ComparedSystem {
                experiment: of.name.clone(),
                system: of.system_name().to_owned(),
                version: of.system.as_ref().and_then(version),
                differs_in: conditions.iter().filter(differs).map(|one| one.concern).collect(),
                runs: of.runs.iter().map(|run| SystemRun::of(run, &throughput, all)).collect(),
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

    /// Whether another system can stand beside this one: under the same load and faults, and in the same network. A system
    /// that waits for a majority cannot be put into every network, since its followers follow from W: behind links that
    /// never change it stands beside systems behind others of that kind.
    pub fn is_comparable(&self, other: &Self) -> bool {
        let (this, that) = (&self.config, &other.config);
        let is_other = self.system_name() != other.system_name();
        let is_same_load = (&this.workload, &this.faults) == (&that.workload, &that.faults);
        is_other && is_same_load && (network(this) == network(that) || are_in_networks_of_their_own(this, that))
    }
}

/// In which network an experiment runs: its delays, the order that its links keep, its followers, and whether these follow from W.
fn network(config: &Experiment) -> (Network, Option<LinkOrder>, Followers, bool) {
    // Left out of the file, the order is as the system has it. Without delays no message is late, and it changes nothing.
    let order = has_delays(config).then(|| config.link_order());
    (Network { link: None, ..config.network.clone() }, order, config.followers, config.followers_by_quorum.0)
}

fn has_delays(config: &Experiment) -> bool {
    config.network.has_delays(config.followers.get())
}

/// Whether only one system changes its followers with W, and both have constant delays. Links without delays stand beside
/// others without delays only.
fn are_in_networks_of_their_own(this: &Experiment, that: &Experiment) -> bool {
    let is_constant = |of: &Experiment| of.network.has_constant_delays(of.followers.get());
    this.followers_by_quorum.0 != that.followers_by_quorum.0
        && is_constant(this)
        && is_constant(that)
        && has_delays(this) == has_delays(that)
}
