//! Establishes which field of a write is its W, by pausing followers. A field counts only if a write succeeds with a low
//! value in it, and not with a high one.

use std::ops::Range;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::append::{Field, WRITE_FLAG, with_concerns};
use crate::discovery::conventions::CONCERN_FIELDS;
use crate::discovery::error::Incomplete;
use crate::discovery::http::Response;
use crate::discovery::outcome::Outcomes;
use crate::discovery::requests::{Requests, Search};
use crate::mapping::RequestText;
use crate::probe::Trial;
use crate::start::formation::RETRY_PAUSE;
use labctl_core::model::NodeAction;

/// The time for a write that needs no follower. A leader may first wait for its own short timeout.
const PATIENCE: Duration = Duration::from_secs(4);
/// The time for a leader to notice that its followers are back.
const RECOVERY: Duration = Duration::from_secs(35);

pub(super) struct Concern {
    /// The write, with W in one field.
    pub(super) write: RequestText,
    pub(super) counts_leader: bool,
    /// Whether a write can ask for no follower.
    pub(super) accepts_zero: bool,
}

/// The state of the followers, and a value that does not need the paused ones.
struct Scenario {
    paused: Range<u32>,
    low: u32,
    /// The time that the running followers may take.
    delay: Duration,
}

struct Experimenter<'a> {
    search: &'a Search<'a>,
    trial: &'a Trial,
    /// The responses while all nodes were running, to which the others are compared.
    healthy: &'a [Response],
}

impl Search<'_> {
    /// `delay` is the longest time that a follower has taken.
    pub(super) async fn concern(&self, trial: &Trial, found: &Requests, delay: Duration) -> anyhow::Result<Concern> {
        let append = &found.write;
        let experimenter = Experimenter { search: self, trial, healthy: &found.responses };
        let all = self.http.followers.get();
        let without_last = |low| Scenario { paused: all - 1..all, low, delay };
        let alone = |low| Scenario { paused: 0..all, low, delay: Duration::ZERO };
        for scenario in [alone(1), alone(0), without_last(1)] {
            let Some(write) = experimenter.find_field(append, &scenario, delay).await? else { continue };
            // A W that is met by fewer followers than it names includes the leader.
            let counts_leader = self.hints.counts_leader
                || scenario.low > all - scenario.paused.len() as u32
                || experimenter.while_paused(&without_last(all), std::slice::from_ref(&write), delay).await?.is_some();
            let accepts_zero = match counts_leader {
                true => experimenter.succeeds(&write, 1, PATIENCE + 2 * delay).await,
                // A leader may take 0 for an omitted field, and wait for its default.
                false => scenario.low == 0,
            };
            return Ok(Concern { write, counts_leader, accepts_zero });
        }
        let missing = "cannot find a field of the write that sets how many followers the leader waits for";
        let remedy = "make the leader wait for as many nodes as the request asks for";
        let remedy = match append.carries_quorum() {
            true => remedy.to_owned(),
            false => format!("{remedy}, or name the field with `labctl init {WRITE_FLAG}`"),
        };
        Err(Incomplete::new(missing, remedy).after(&[format!("write     {append}")]).into())
    }
}

impl Experimenter<'_> {
    async fn succeeds(&self, request: &RequestText, quorum: u32, limit: Duration) -> bool {
        let Search { http, writes, .. } = self.search;
        let Ok(Ok(response)) = timeout(limit, http.write_at(request, &writes.next(), quorum)).await else {
            return false;
        };
        self.healthy.iter().any(|healthy| healthy.status == response.status)
            && Outcomes::new(self.healthy).record(&response, false)
    }

    /// The write with the field that has an effect. All other fields stay low during the search, so that no write blocks
    /// before that one. A second pause confirms the field alone, because the leader may just have become read-only.
    async fn find_field(
        &self,
        append: &RequestText,
        scenario: &Scenario,
        delay: Duration,
    ) -> anyhow::Result<Option<RequestText>> {
        let mut write = append.clone();
        if !append.carries_quorum() {
            let requests = Field::all(CONCERN_FIELDS).map(|field| with_concerns(append, Some((field, scenario.low))));
            let blocked = self.while_paused(scenario, &Vec::from_iter(requests), delay).await?.flatten();
            let Some(field) = blocked.and_then(|index| Field::all(CONCERN_FIELDS).nth(index)) else { return Ok(None) };
            field.add_to(&mut write, "{quorum_number}".into());
        }
        let blocked = self.while_paused(scenario, std::slice::from_ref(&write), delay).await?.flatten();
        Ok(blocked.map(|_| write))
    }

    /// Returns `None` unless the low value succeeds, and otherwise the first request that does not succeed with a value that
    /// needs every node.
    async fn while_paused(
        &self,
        scenario: &Scenario,
        requests: &[RequestText],
        delay: Duration,
    ) -> anyhow::Result<Option<Option<usize>>> {
        let all = self.search.http.followers.get();
        self.trial.inject(scenario.paused.clone(), NodeAction::Freeze).await?;
        let start = Instant::now();
        let mut result = None;
        if self.succeeds(&requests[0], scenario.low, PATIENCE + 2 * scenario.delay).await {
            let limit = PATIENCE / 4 + 2 * (start.elapsed() + scenario.delay);
            result = Some(None);
            for (index, request) in requests.iter().enumerate() {
                if !self.succeeds(request, all + 1, limit).await {
                    result = Some(Some(index));
                    break;
                }
            }
        }
        self.trial.inject(scenario.paused.clone(), NodeAction::Thaw).await?;
        let deadline = Instant::now() + RECOVERY;
        while !self.succeeds(&requests[0], all, PATIENCE + 2 * delay).await && Instant::now() < deadline {
            sleep(RETRY_PAUSE).await;
        }
        Ok(result)
    }
}
