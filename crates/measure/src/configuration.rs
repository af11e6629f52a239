//! The settings of a cluster, and the operations that each store defines on them.

use labctl_advice::{Advice, AdviceError, Question};
use labctl_core::model::store::{Instructions, Step, Target};
use serde::{Deserialize, Serialize};

use crate::current::Audit;
use crate::measurement::Measurement;
use crate::{postgres, redis};

/// Everything that labctl can read about how a primary confirms writes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Configuration(pub(crate) Store);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Store {
    Postgres(Box<postgres::Description>),
    Redis(redis::Description),
}

/// A recommended setting. Its instructions have no steps if labctl cannot know the right commands.
pub(crate) struct Plan {
    pub(crate) quorum: u32,
    pub(crate) instructions: Instructions,
}

/// A store's rules, applied to one cluster.
pub(crate) trait Advisor {
    /// Removes the replicas that must not count towards a quorum from the question, and says why.
    fn narrow(&self, _measurement: &Measurement, _question: &mut Question) {}

    fn audit(&self, measurement: &Measurement, question: &Question) -> Audit;

    /// The smallest change that meets the limits, or `None` if no change helps. `advice` ignores the current setting.
    fn plan(&self, measurement: &Measurement, question: &Question, advice: &Advice) -> Option<Plan>;

    /// The current setting, in the form of a recommendation.
    fn current_setting(&self, measurement: &Measurement) -> String;
}

impl Configuration {
    /// The rules for this cluster, without the parts that `--exclude` names.
    pub(crate) fn advisor(&self, excluded: &[String]) -> Result<Box<dyn Advisor>, AdviceError> {
        match &self.0 {
            Store::Postgres(description) => Ok(Box::new(postgres::Scope::new(description, excluded))),
            Store::Redis(description) if excluded.is_empty() => Ok(Box::new(description.clone())),
            Store::Redis(_) => {
                Err(AdviceError::new("--exclude applies only to PostgreSQL, because WAIT counts every replica"))
            }
        }
    }

    /// Whether the settings are equal. Replication clients are not compared, because backups come and go.
    pub(crate) fn has_same_settings(&self, other: &Self) -> bool {
        match (&self.0, &other.0) {
            (Store::Postgres(first), Store::Postgres(second)) => first.settings == second.settings,
            (first, second) => first == second,
        }
    }
}

/// The rules for a measurement that recorded no configuration.
pub(crate) struct Undescribed;

impl Advisor for Undescribed {
    fn audit(&self, measurement: &Measurement, _question: &Question) -> Audit {
        let doubt = "this measurement does not record the cluster's configuration; measure again";
        Audit { policy: measurement.cluster.policy.clone(), doubts: vec![doubt.to_owned()], ..Audit::default() }
    }

    fn plan(&self, _measurement: &Measurement, _question: &Question, advice: &Advice) -> Option<Plan> {
        let instructions = Instructions {
            setting: advice.setting().map(str::to_owned),
            conditions: vec!["Measure again to get steps that fit the cluster's configuration.".to_owned()],
            ..Instructions::default()
        };
        Some(Plan { quorum: advice.quorum?, instructions })
    }

    fn current_setting(&self, measurement: &Measurement) -> String {
        measurement.cluster.policy.setting.clone()
    }
}

/// A step that runs on the primary.
pub(crate) fn step(text: impl Into<String>, commands: impl IntoIterator<Item = impl Into<String>>) -> Step {
    Step { text: text.into(), on: Target::Leader, commands: commands.into_iter().map(Into::into).collect() }
}
