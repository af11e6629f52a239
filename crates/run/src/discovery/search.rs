//! Completes a draft by experiment: starts the nodes, finds their requests, and tests their variables.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use futures_util::FutureExt as _;

use super::draft::{Discovery, Draft, describe_draft};
use super::error::{Incomplete, is_crash};
use super::forming::{Started, WriteTimeout, form};
use super::found::{Discovered, Leftover, Scope};
use super::http::Http;
use super::log::{Log, WRITE_FLAG, with_changed_variables};
use super::outcome::{Learner, Outcomes};
use super::requests::{FLAGS, Search, write_candidates};
use super::services::Nodes;
use crate::control::MachineFault;
use crate::mapping::{Api, Delays, Description, Dump};
use crate::nodes::{are_independent, choose_backend};
use crate::probe::observe::{at_full_quorum, at_small_quorum, experiments, variant};
use crate::probe::writes::Writes;
use crate::probe::{Effects, PriorStarts, Subject, Trial, Verdict};
use crate::start::formation::Formation;
use crate::start::{OnOtherPort, StartTimeout};
use labctl_clusters::Backend;
use labctl_core::model::{NodeId, Quorum, ignore_poison};
use labctl_systems::system_of;

/// A delay that costs little, but exceeds the timeout of a write if the nodes read it as seconds.
const SHORT_DELAY_MS: u32 = 30;

const UNREADABLE_FOLLOWERS: &str = "followers: they acknowledge writes, but none returns a written value; serve a read or \
    a dump on every node, or name the request with `labctl init --dump 'GET /PATH'`";

/// A mapping, and the last cluster that was started to find it.
type Found = (Discovered, Trial);

impl Discovery<'_> {
    /// Looks for the kind of system that the Compose file suggests, and for a log if the leader stores no value by key.
    pub(super) async fn store_or_log(&self, scope: Scope, nodes: &Nodes<'_>) -> anyhow::Result<(Discovered, Leftover)> {
        let draft = self.draft(nodes, false);
        let is_log = draft.as_ref().is_ok_and(|draft| draft.description.is_log());
        let first = match draft {
            Ok(draft) => self.complete(scope, draft).await,
            Err(incomplete) => Err(incomplete.into()),
        };
        let is_known = self.hints.describes_store() || self.hints.write.is_some();
        let mut refusal = match first {
            Err(error) if !is_known && self.found_no_write(&error) => error.downcast::<Incomplete>()?,
            first => return first,
        };
        if is_log {
            refusal.remedy += "\nif the nodes are a key-value store instead, name the variable that sets W with `labctl init \
                               --quorum-variable VARIABLE`";
            return Err(refusal.into());
        }
        match self.complete(scope, self.draft(nodes, true)?).await {
            Err(error) if self.found_no_write(&error) => {
                refusal.remedy +=
                    &format!("\nif the nodes are a replicated log instead, run `labctl init {WRITE_FLAG}`");
                Err(refusal.into())
            }
            // The nodes may have failed only because they lacked the variables of a store.
            Err(error) if !error.is::<Incomplete>() && !error.is::<OnOtherPort>() && !self.must_stop(&error) => {
                Err(refusal.after(&[format!("as a log, the nodes did not start: {error:#}")]).into())
            }
            found => found,
        }
    }

    /// Whether the nodes are not the cause of `error`.
    pub(super) fn must_stop(&self, error: &anyhow::Error) -> bool {
        self.cancel.is_cancelled() || error.is::<MachineFault>()
    }

    fn found_no_write(&self, error: &anyhow::Error) -> bool {
        error.is::<Incomplete>() && !self.served.nodes().contains(&NodeId::Leader)
    }

    async fn complete(&self, scope: Scope, draft: Draft) -> anyhow::Result<(Discovered, Leftover)> {
        let experiment = &self.experiment(&draft)?;
        let system = system_of(experiment)?;
        let nodes = system.nodes(experiment, Quorum::constant(1));
        let backend: Arc<dyn Backend> =
            choose_backend(system.as_ref(), experiment, &nodes, None, self.notify, self.cancel).await?;
        let found = match draft.description.is_log() {
            true => self.search_log(scope, backend.as_ref(), draft).await,
            false => self.search_scope(scope, backend.as_ref(), draft).await,
        };
        match found {
            Ok(((found, trial), is_intact)) => Ok((found, Leftover { backend, cluster: trial.cluster, is_intact })),
            Err(error) => self.control.check(experiment, &backend, self.cancel).await.and(Err(error)),
        }
    }

    /// Sets a log's delay only in a way that is seen to work.
    async fn search_log(&self, scope: Scope, backend: &dyn Backend, draft: Draft) -> anyhow::Result<(Found, bool)> {
        let changed = draft.description.variables.clone();
        let observed = self.observe_log(backend, draft).await;
        let Log { hints, draft, delayed } = observed.map_err(|error| with_changed_variables(error, &changed))?;
        let discovery = Discovery { hints: &hints, ..*self };
        for option in delayed {
            let Ok((found, trial)) = discovery.search(backend, &option, true).await else { continue };
            if uses_delays(&found) {
                return Ok(((found, trial), false));
            }
            trial.cluster.stop().await?;
        }
        discovery.search_scope(scope, backend, draft).await
    }

    /// Also returns whether all nodes of the last cluster are still running.
    async fn search_scope(&self, scope: Scope, backend: &dyn Backend, draft: Draft) -> anyhow::Result<(Found, bool)> {
        if scope == Scope::Requests {
            match self.search_requests(backend, &draft).await {
                Ok(Some(found)) => return Ok((found, true)),
                Err(error) if error.is::<StartTimeout>() || error.is::<OnOtherPort>() => return Err(error),
                // The full search explains any other failure better.
                _ => {}
            }
        }
        Ok((self.search_both_units(backend, draft).await?, false))
    }

    /// Finds the requests on one cluster. Returns `None` unless the nodes replicate with the guessed variables.
    async fn search_requests(&self, backend: &dyn Backend, draft: &Draft) -> anyhow::Result<Option<Found>> {
        let delay_ms = if draft.description.delays == Delays::Fixed { None } else { Some(SHORT_DELAY_MS) };
        let experiment = variant(&self.experiment(draft)?, 1, delay_ms)?;
        let Started { trial, requests, .. } =
            self.start(backend, draft, &experiment, &Writes::default(), false, false).await?;
        if !requests.are_confirmed {
            trial.cluster.stop().await?;
            return Ok(None);
        }
        let api = Outcomes::new(&requests.responses).api(requests, self.hints);
        let mut found = self.discovered(draft, api, Effects::default(), Vec::new())?;
        if draft.other_unit.is_some() {
            found.summary.push("untested  the unit of the delay, which these checks do not need".to_owned());
        }
        Ok(Some((found, trial)))
    }

    /// Searches with the likelier delay unit, and with the other unit unless the delay works as expected.
    async fn search_both_units(&self, backend: &dyn Backend, draft: Draft) -> anyhow::Result<Found> {
        let mut first = self.search(backend, &draft, false).await;
        if let Some(incomplete) = first.as_mut().err().and_then(anyhow::Error::downcast_mut::<Incomplete>) {
            incomplete.found.extend(backend.omissions().map(|omissions| omissions.to_string()));
        }
        // A program that expects whole milliseconds cannot parse a fraction of a second.
        let may_be_wrong_unit = first.as_ref().map_or_else(is_crash, |(found, _)| !uses_delays(found));
        let (true, Some(delays)) = (may_be_wrong_unit, draft.other_unit.clone()) else { return first };
        if let Ok((_, trial)) = &first {
            trial.cluster.stop().await?;
        }
        // The wrong unit may have kept the writes from arriving in time.
        let formation = Formation::default();
        let draft = Draft {
            description: Description { delays, ..draft.description },
            formation,
            is_alternative: true,
            ..draft
        };
        match self.search(backend, &draft, first.is_ok()).await {
            Ok(second) if fits_milliseconds(&second.0, first.is_err()) => Ok(second),
            Ok((_, trial)) => match first {
                Ok((found, _)) => Ok((found, trial)),
                Err(error) => trial.cluster.stop().await.map_err(anyhow::Error::from).and(Err(error)),
            },
            Err(error)
                if is_crash(&error) || error.is::<WriteTimeout>() || first.is_ok() && error.is::<Incomplete>() =>
            {
                first
            }
            // An attempt that the machine prevented is no evidence for the first unit.
            Err(error) => Err(error),
        }
    }

    /// Finds the requests at a small W, and then tests the variables and a missed quorum at that W and at W = N.
    async fn search(&self, backend: &dyn Backend, draft: &Draft, has_started: bool) -> anyhow::Result<Found> {
        let Description { name, followers, delays, .. } = &draft.description;
        let sets_delay = *delays != Delays::Fixed;
        let [first, second] = experiments(&self.experiment(draft)?, sets_delay)?;
        let writes = &Writes::default();

        let Started { trial, http, requests, .. } =
            self.start(backend, draft, &first, writes, has_started, true).await?;
        let outcomes = Mutex::new(Outcomes::new(&requests.responses));
        let learner = Learner { http: &http, requests: &requests, outcomes: &outcomes };
        let small = trial.run(at_small_quorum(&trial, &learner, writes)).await?;

        let prior = PriorStarts::new(true);
        let start = Trial::launch(&prior, backend, name, &second, BTreeMap::new(), self.cancel);
        let trial = trial.cluster.stop_before(start, are_independent(&second, backend)).await??;
        let http = Http::new(&trial, self.served).await?;
        trial.run(form(&trial, &http, &requests, &draft.formation).map(anyhow::Ok)).await?;
        let learner = Learner { http: &http, requests: &requests, outcomes: &outcomes };
        let full = trial.run(at_full_quorum(&trial, &learner, writes)).await?;

        let effects = Effects::judge(*followers, &small, &full, sets_delay);
        // The code may have several writes, of which only one is meant to wait for the quorum.
        let is_from_code = self.hints.write.is_none() && !write_candidates(&[]).contains(&requests.write);
        if is_from_code && effects.verdict(Subject::Quorum) == Some(Verdict::Refuted) {
            trial.cluster.stop().await?;
            let error = Incomplete::needs("cannot confirm the write request, because W has no effect on it", FLAGS);
            return Err(error.after(&[format!("write     {}", requests.write)]).into());
        }
        let api = ignore_poison(outcomes.lock()).api(requests, self.hints);
        let warnings = warnings(&effects, sets_delay);
        let found = self.discovered(draft, api, effects, warnings)?;
        Ok((Discovered { completes_writes: small.completes_writes(), ..found }, trial))
    }

    pub(super) fn searcher<'a>(&'a self, http: &'a Http, writes: &'a Writes, draft: &Draft) -> Search<'a> {
        Search {
            http,
            hints: self.hints,
            writes,
            literals: &[],
            is_log: draft.description.is_log(),
            is_grading: self.is_grading,
        }
    }

    fn discovered(
        &self,
        draft: &Draft,
        api: Api,
        effects: Effects,
        mut warnings: Vec<String>,
    ) -> Result<Discovered, Incomplete> {
        let summary = describe_draft(draft).into_iter().chain(describe_api(&api)).collect();
        let description = Description { paths: Some(api), ..draft.description.clone() };
        let description = self.with_file_values(description, &draft.variables, &mut warnings)?;
        let (text, config, experiment) = self.configure(&description)?;
        Ok(Discovered {
            config,
            text,
            description,
            summary,
            warnings,
            effects,
            experiment,
            completes_writes: false,
            formation: draft.formation.clone(),
        })
    }
}

/// Whether the search with milliseconds, which follows the one with seconds, has shown that its unit is right. On a busy
/// machine the delay may be measured without being confirmed.
fn fits_milliseconds(found: &Discovered, crashed_with_seconds: bool) -> bool {
    let is_delayed = found.effects.replicates_at.is_some() && !found.ignores_delays();
    uses_delays(found) || found.completes_writes && (crashed_with_seconds || is_delayed)
}

fn uses_delays(found: &Discovered) -> bool {
    found.effects.verdict(Subject::Delay) == Some(Verdict::Confirmed)
}

fn warnings(effects: &Effects, sets_delay: bool) -> Vec<String> {
    let mut warnings = Vec::new();
    for effect in effects.tested.iter().filter(|effect| effect.verdict != Verdict::Confirmed) {
        warnings.push(format!("{}: {}", effect.subject.name(), effect.evidence));
    }
    if !sets_delay {
        warnings.push("delay: no variables set the minimum and maximum delay".to_owned());
    }
    if effects.replicates_at.is_none() && effects.verdict(Subject::Quorum) == Some(Verdict::Confirmed) {
        warnings.push(UNREADABLE_FOLLOWERS.to_owned());
    }
    warnings
}

fn describe_api(api: &Api) -> [String; 3] {
    let statuses: Vec<String> = api.status.iter().map(ToString::to_string).collect();
    let ok = api.ok.as_ref().map(|ok| format!(" and {ok}")).unwrap_or_default();
    let read = api.read.as_ref().map(|read| format!("{} -> {}", read.request.line, read.value));
    let dump = match &api.dump {
        Dump::Request(request, entries) => format!("{} -> {entries}", request.line),
        Dump::OfFollowers(request, entries) => format!("{} on the followers -> {entries}", request.line),
        Dump::PerRole { leader, followers, entries } => {
            format!("{} on the leader, {} on the followers -> {entries}", leader.line, followers.line)
        }
        Dump::Reads => "one read per key".to_owned(),
        Dump::Nothing => "none".to_owned(),
    };
    [
        format!("write     {} -> status {}{ok}", api.write, statuses.join(" or ")),
        format!("read      {}", read.as_deref().unwrap_or("none")),
        format!("dump      {dump}"),
    ]
}
