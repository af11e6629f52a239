//! The rules that each store defines on its settings.

use labctl_advice::{Advice, Question};
use labctl_core::model::store::{Instructions, Step, Target};

use crate::current::Audit;
use crate::fallback::Fallback;
use crate::measurement::Measurement;

pub(crate) const UNTIMED_REPLAY: &str = "remote_apply also waits for WAL replay, which was not timed";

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

    /// The fallback that a recommended setting would have.
    fn fallback(&self, _question: &Question) -> Fallback {
        Fallback::None
    }

    /// Why a write that waits for any replica may be slower than the samples, whatever the current quorum is.
    fn untimed_wait(&self, _measurement: &Measurement) -> Option<String> {
        None
    }

    /// The smallest change that meets the limits, or `None` if no change helps. `advice` ignores the current setting.
    fn plan(&self, measurement: &Measurement, question: &Question, advice: &Advice) -> Option<Plan>;

    /// Why there is no plan although some W meets the limits, if the verdict on the current setting does not say.
    fn objection(&self, _question: &Question) -> Option<String> {
        None
    }

    /// The current setting, in the form of a recommendation.
    fn current_setting(&self, measurement: &Measurement) -> String;
}

/// The rules for a measurement that recorded no configuration.
pub(crate) struct Undescribed;

impl Advisor for Undescribed {
    fn audit(&self, measurement: &Measurement, _question: &Question) -> Audit {
        let doubt = "this measurement does not record the cluster's configuration; measure again";
        Audit { policy: measurement.cluster.policy.clone(), doubts: vec![doubt.to_owned()], ..Audit::default() }
    }

    fn untimed_wait(&self, measurement: &Measurement) -> Option<String> {
        // Only `remote_apply` sets this caveat.
        measurement.cluster.policy.latency_caveat.as_ref().map(|_| UNTIMED_REPLAY.to_owned())
    }

    fn plan(&self, _measurement: &Measurement, _question: &Question, advice: &Advice) -> Option<Plan> {
        let instructions =
            advice.setting_without_steps("Measure again to get steps that fit the cluster's configuration.");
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
