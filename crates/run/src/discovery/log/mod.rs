//! Finds the facts of a replicated log that its Compose file does not give: the requests, the field that carries W, and the
//! followers' delay. The search for a key-value store then tests them, as if the user had supplied them.

mod append;
mod concern;
mod list;

pub(super) use self::append::sendable;
use super::draft::{Discovery, Draft};
use super::error::Incomplete;
use super::hints::Hints;
use super::http::Http;
use super::log_delays;
use crate::probe::observe::variant;
use crate::probe::writes::Writes;
use crate::probe::{PriorStarts, Trial};
use crate::start::StartTimeout;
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
        let name = &draft.description.name;
        let experiment = self.experiment(&draft)?;
        // A leader may abandon the followers that it does not wait for.
        let experiment = variant(&experiment, experiment.followers.get(), None)?;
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
        let mut delayed = Vec::new();
        if !self.is_grading {
            let descriptions =
                draft.log_delays.iter().filter_map(|option| option.apply(draft.description.clone(), list.slowest));
            delayed.extend(descriptions.map(|description| Draft { description, ..draft.clone() }));
        }
        log_delays::declare(&mut draft.description, list.fastest, list.slowest).map_err(anyhow::Error::msg)?;
        Ok(Log { hints, draft, delayed })
    }

    /// Nodes that have not listed a message may just as well be a store whose variable has an unusual name.
    fn not_a_log(&self, error: anyhow::Error) -> anyhow::Error {
        if self.cancel.is_cancelled() || self.hints.write.is_some() || error.is::<StartTimeout>() {
            return error;
        }
        let missing = format!("no variable sets the write quorum, so labctl looked for a replicated log: {error:#}");
        let remedy =
            "if the nodes are a key-value store, name its variable with `labctl init --quorum-variable VARIABLE`";
        Incomplete::new(missing, remedy).into()
    }
}

/// Names the variables that labctl has changed, because a node may fail at 0.
pub(super) fn with_changed_variables(mut error: anyhow::Error, changed: &[(String, String)]) -> anyhow::Error {
    if let Some(incomplete) = error.downcast_mut::<Incomplete>()
        && !changed.is_empty()
    {
        let names = labctl_text::list(changed.iter().map(|(name, _)| name));
        incomplete.remedy += &format!(
            "\nlabctl set {names} to 0; to prevent that, declare the delays with `labctl init --min-delay-ms MS \
             --max-delay-ms MS`"
        );
    }
    error
}
