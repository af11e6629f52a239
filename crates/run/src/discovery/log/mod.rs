//! Finds the facts of a replicated log that its Compose file does not give: the requests, the field that carries W, and the
//! followers' delay. The search for a key-value store then tests them, as if the user had supplied them.

mod append;
mod concern;
mod list;

use std::collections::BTreeMap;

pub(super) use self::append::{WRITE_FLAG, sendable};
pub(super) use self::list::ARRIVAL;
use super::draft::{Discovery, Draft};
use super::error::{Incomplete, is_crash};
use super::forming::Started;
use super::hints::Hints;
use super::log_delays;
use super::requests::Search;
use crate::probe::observe::variant;
use crate::probe::writes::Writes;
use labctl_clusters::Backend;

/// What one cluster of a log has shown.
pub(super) struct Log {
    pub(super) hints: Hints,
    pub(super) draft: Draft,
    /// The same nodes with each delay that labctl may be able to set.
    pub(super) delayed: Vec<Draft>,
}

impl Discovery<'_> {
    pub(super) async fn observe_log(&self, backend: &dyn Backend, draft: Draft) -> anyhow::Result<Log> {
        let experiment = self.experiment(&draft)?;
        // A leader may abandon the followers that it does not wait for, but cannot wait for a service that is no follower.
        let all = experiment.followers.get();
        let quorum = if draft.unconfirmed_followers.is_empty() { all } else { all.min(2) };
        let experiment = variant(&experiment, quorum, None)?;
        let writes = Writes::default();
        let Started { trial, http, requests, hints } =
            self.start(backend, &draft, &experiment, &writes, false, true).await?;
        let search = Search { hints: &hints, ..self.searcher(&http, &writes, &draft) };
        let list = trial.run(search.list_on_all_nodes(&trial, &requests)).await?;
        let concern = trial.run(search.concern(&trial, &requests, list.slowest)).await?;
        trial.cluster.stop().await?;

        let hints = Hints { write: Some(concern.write), dump: Some(list.dump), ..hints };
        let mut draft = Draft { unconfirmed_followers: Vec::new(), other_ports: BTreeMap::new(), ..draft };
        let description = &mut draft.description;
        description.counts_leader = concern.counts_leader;
        description.accepts_zero = concern.accepts_zero;
        let mut delayed = Vec::new();
        if !self.is_grading {
            let descriptions =
                draft.log_delays.iter().filter_map(|option| option.apply(draft.description.clone(), list.slowest));
            delayed.extend(descriptions.map(|description| Draft {
                description,
                is_alternative: true,
                ..draft.clone()
            }));
        }
        log_delays::declare(&mut draft.description, list.fastest, list.slowest).map_err(anyhow::Error::msg)?;
        Ok(Log { hints, draft, delayed })
    }
}

/// The context of an error that labctl may have caused, because a node may fail if one of these variables is 0.
#[derive(Debug, thiserror::Error)]
#[error(
    "labctl set {0} to 0; to prevent that, declare the delays with `labctl init --min-delay-ms MS --max-delay-ms MS`"
)]
pub struct ChangedVariables(String);

/// Names the variables that labctl has changed, if a node has crashed or a request was not found.
pub(super) fn with_changed_variables(mut error: anyhow::Error, changed: &[(String, String)]) -> anyhow::Error {
    if changed.is_empty() {
        return error;
    }
    let changed = ChangedVariables(labctl_text::list(changed.iter().map(|(name, _)| name)));
    if let Some(incomplete) = error.downcast_mut::<Incomplete>() {
        incomplete.found.push(changed.to_string());
    }
    if is_crash(&error) { error.context(changed) } else { error }
}
