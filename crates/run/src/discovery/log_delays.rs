//! Decides how a log's replication is delayed. Its assignment prescribes no delay, so the checks need none, and an experiment
//! uses the first option that is seen to work.

use std::time::Duration;

use super::hints::Hints;
use super::services::Nodes;
use super::variables::Variables;
use crate::mapping::{Delays, Description, Timeouts};
use labctl_core::config::Timeout;
use labctl_core::model::Millis;

/// Followers that are slower than this have a delay of their own, which the proxies would add to.
const OWN_DELAY: Duration = Duration::from_millis(250);

#[derive(Debug, Clone)]
pub(super) enum DelayOption {
    Variables(Delays),
    /// The leader's variable that lists the followers, in the format of `{followers}`.
    Proxies(String),
}

pub(super) fn delay_options(variables: &Variables, nodes: &Nodes<'_>, hints: &Hints) -> Vec<DelayOption> {
    let mut options = Vec::new();
    if let Ok((likelier @ Delays::Own { .. }, other_unit)) = variables.delays(hints) {
        options.extend([likelier].into_iter().chain(other_unit).map(DelayOption::Variables));
    }
    options.extend(variables.with_value(&nodes.follower_urls()).map(DelayOption::Proxies));
    options
}

/// The values that turn off the nodes' own delays and simulated errors.
pub(super) fn without_trouble(variables: &Variables, options: &[DelayOption]) -> Vec<(String, String)> {
    let mut names = variables.simulated_trouble();
    if let Some(DelayOption::Variables(Delays::Own { variables: (min, max), .. })) = options.first() {
        names.extend([min.clone(), max.clone()]);
    }
    names.into_iter().map(|name| (name, "0".to_owned())).collect()
}

impl DelayOption {
    /// The description with this option, unless it cannot work for followers that take as long as `slowest`.
    pub(super) fn apply(&self, mut description: Description, slowest: Duration) -> Option<Description> {
        match self {
            Self::Variables(delays) => {
                if let Delays::Own { variables: (min, max), .. } = delays {
                    description.variables.retain(|(name, _)| name != min && name != max);
                }
                description.delays = delays.clone();
            }
            Self::Proxies(_) if slowest >= OWN_DELAY => return None,
            Self::Proxies(variable) => {
                description.variables.push((variable.clone(), "{followers}".to_owned()));
                description.delays = Delays::Proxies;
            }
        }
        Some(description)
    }
}

/// Records the observed delays, with timeouts that allow for them.
pub(super) fn declare(description: &mut Description, fastest: Duration, slowest: Duration) -> Result<(), String> {
    description.bounds_ms =
        (Millis::try_from(fastest.as_millis() as f64)?, Millis::try_from(slowest.as_millis() as f64)?);
    let needed = Timeout::try_from((3 * (slowest.as_secs() + 1)) as f64)?;
    let Timeouts { replication, request, .. } = &mut description.timeouts;
    for timeout in [replication, request] {
        if timeout.duration() < 3 * slowest {
            *timeout = needed;
        }
    }
    Ok(())
}
