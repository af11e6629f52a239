//! Finds the facts of a replicated log that its Compose file does not give: the requests, the field that carries W, and the
//! followers' delay. The search for a key-value store then tests them, as if the user had supplied them.

mod append;
mod concern;
mod list;

use std::time::Duration;

pub(super) use self::append::sendable;
use super::draft::{Discovery, Draft};
use super::error::Incomplete;
use super::hints::Hints;
use super::http::Http;
use crate::mapping::{Delays, Description, Timeouts};
use crate::probe::observe::variant;
use crate::probe::writes::Writes;
use crate::probe::{PriorStarts, Trial};
use labctl_clusters::Backend;
use labctl_core::config::{Experiment, Timeout};
use labctl_core::model::Millis;

/// Followers that are slower than this have a delay of their own, which the proxies would add to.
const OWN_DELAY: Duration = Duration::from_millis(250);

/// What one cluster of a log has shown.
pub(super) struct Log {
    pub(super) hints: Hints,
    pub(super) draft: Draft,
    /// The same nodes behind labctl's proxies, if those may work.
    pub(super) proxied: Option<Draft>,
}

impl Discovery<'_> {
    pub(super) async fn observe_log(
        &self,
        backend: &dyn Backend,
        draft: Draft,
        experiment: &Experiment,
    ) -> anyhow::Result<Log> {
        let name = &draft.description.name;
        // A leader may abandon the followers that it does not wait for.
        let experiment = variant(experiment, experiment.followers.get(), None)?;
        let launched = Trial::launch(&PriorStarts::new(false), backend, name, &experiment, self.cancel).await;
        let trial = launched.map_err(|error| self.not_a_log(error))?;
        let http = Http::new(&trial).await?;
        let writes = Writes::default();
        let search = self.searcher(&http, &writes, &draft);
        let requests = trial.run(self.requests(&trial, &search, &draft)).await;
        let requests = requests.map_err(|error| self.not_a_log(error))?;
        let list = trial.run(search.list_on_all_nodes(&trial, &requests)).await?;
        let concern = trial.run(search.concern(&trial, &requests, list.slowest)).await?;
        trial.cluster.stop().await?;

        let hints = Hints { write: Some(concern.write), dump: Some(list.dump), ..self.hints.clone() };
        let mut draft = draft;
        let description = &mut draft.description;
        description.counts_leader = concern.counts_leader;
        description.accepts_zero = concern.accepts_zero;
        if description.delays != Delays::Fixed {
            return Ok(Log { hints, draft, proxied: None });
        }
        let may_use_proxies = !self.is_grading && !self.hints.declares_delays && list.slowest < OWN_DELAY;
        let proxied = if may_use_proxies { behind_proxies(&draft) } else { None };
        // A few messages underestimate a random delay, and the checks must allow for the longest.
        let slowest = if self.is_grading { list.slowest * 3 / 2 } else { list.slowest };
        declare_delays(&mut draft.description, list.fastest, slowest).map_err(anyhow::Error::msg)?;
        Ok(Log { hints, draft, proxied })
    }

    /// Nodes that have not listed a message may just as well be a store whose variable has an unusual name.
    fn not_a_log(&self, error: anyhow::Error) -> anyhow::Error {
        if self.cancel.is_cancelled() || self.hints.write.is_some() {
            return error;
        }
        let missing = format!("no variable sets the write quorum, so labctl looked for a replicated log: {error:#}");
        let remedy =
            "if the nodes are a key-value store, name its variable with `labctl init --quorum-variable VARIABLE`";
        Incomplete::new(missing, remedy).into()
    }
}

fn behind_proxies(draft: &Draft) -> Option<Draft> {
    let mut draft = draft.clone();
    draft.description.variables.push((draft.follower_list.clone()?, "{followers}".to_owned()));
    draft.description.delays = Delays::Proxies;
    Some(draft)
}

fn declare_delays(description: &mut Description, fastest: Duration, slowest: Duration) -> Result<(), String> {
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
