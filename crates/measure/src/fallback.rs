//! A cluster manager's response to the failure of a replica that writes wait for.

use labctl_advice::{Question, QuorumRow, Replica, evaluate};
use labctl_metrics::{LimitKind, LimitVerdict};

use crate::latency::{latency_row, without_nearest};
use crate::measurement::Measurement;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum Fallback {
    /// The setting is fixed, so writes stop if too few replicas remain.
    #[default]
    None,
    /// A manager waits for the replicas that remain, but for at least this many. Enough remain for the user's limit.
    LowersTo(u32),
    /// A manager may change the setting. The text says why labctl cannot know.
    Unknown(String),
}

impl Fallback {
    /// The question without the demand that the setting itself stays writable, if a manager may see to that.
    pub(crate) fn relax(&self, question: &Question) -> Question {
        let mut relaxed = question.clone();
        relaxed.limits.writes_may_pause |= *self != Self::None;
        relaxed
    }

    /// Replaces the availability of a fixed quorum of the `voters` with the availability under the manager.
    pub(crate) fn adjust(
        &self,
        measurement: &Measurement,
        question: &Question,
        voters: &[&Replica],
        row: &mut QuorumRow,
    ) {
        match self {
            Self::LowersTo(minimum) if row.followers > *minimum && row.quorum <= row.followers => {
                row.follower_failures_tolerated = row.followers - minimum;
                if row.nearest_down.is_none() {
                    let rest = without_nearest(question, voters, voters.len());
                    row.nearest_down = Some(latency_row(measurement, question, &rest, rest.len() as u32).latency);
                }
            }
            Self::Unknown(reason) => {
                let Some(index) = LimitKind::survive_index(&question.limits) else { return };
                if evaluate(question, voters, row.quorum).limits[index].verdict != row.limits[index].verdict
                    && row.limits[index].verdict == LimitVerdict::Passes
                {
                    row.limits[index].verdict = LimitVerdict::NotJudged(reason.clone());
                }
            }
            _ => {}
        }
    }
}
