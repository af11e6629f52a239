//! What a run writes: a pure function of the experiment, the same at every quorum.

use std::hash::{BuildHasher as _, Hasher as _, RandomState};
use std::iter::repeat_n;

use crate::systems::PlannedWrite;
use labctl_core::config::{Pacing, Workload};
use labctl_core::model::{Keys, Micros, WriteId};

/// Most connections that are opened before an open loop starts: most loads never have more in flight.
const MAX_WARM_CONNECTIONS: usize = 64;

/// All writes of a run and when they start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Plan {
    /// The writes in the order in which they start.
    pub(super) writes: Vec<PlannedWrite>,
    pub(super) concurrency: usize,
    pub(super) schedule: Schedule,
    /// What the values of this run have and those of no other: see [`Plan::with_token`].
    token: Option<String>,
}

/// When the next write starts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Schedule {
    /// As soon as one ends.
    Window,
    /// Once all of a batch have ended.
    Batch,
    /// At these times from the start of the load, by write, whether or not others have ended.
    Open(Vec<Micros>),
}

impl Plan {
    /// The plan of a workload whose values have no token.
    #[cfg(test)]
    pub(super) fn new(workload: &Workload, seed: u64) -> Self {
        Self::with_token(workload, seed, None)
    }

    /// The plan of a workload: write i has the value `v<i>`, filled up with dots to `value_bytes`. A token of the run stands behind
    /// the number, as in `v17kqzmbd`, for a store that may still hold what an earlier run wrote.
    ///
    /// Keys and times are drawn from the experiment's seed, if they are drawn at all.
    pub(super) fn with_token(workload: &Workload, seed: u64, token: Option<String>) -> Self {
        let mut keys = Keys::default();
        let write = |(id, key): (u64, u32)| {
            let mut value = format!("v{id}{}", token.as_deref().unwrap_or_default());
            value.extend(repeat_n('.', (workload.value_bytes.get() as usize).saturating_sub(value.len())));
            PlannedWrite { id: WriteId::new(id), key: keys.share(&format!("k{key}")), value }
        };
        Self {
            writes: (0..).zip(workload.key_numbers(seed)).map(write).collect(),
            concurrency: workload.concurrency.get() as usize,
            schedule: match (workload.intended_starts(seed), workload.pacing) {
                (Some(starts), _) => Schedule::Open(starts),
                (None, Pacing::Batch) => Schedule::Batch,
                (None, Pacing::Window | Pacing::Open) => Schedule::Window,
            },
            token,
        }
    }

    /// What its values have and those of no other run, if they have a token.
    pub(super) fn token(&self) -> Option<&str> {
        self.token.as_deref()
    }

    /// The write that has this value; values are unique to a write.
    pub(super) fn write_of(&self, value: &str) -> Option<&PlannedWrite> {
        let (id, _) = number_and_token(value)?;
        self.writes.get(id).filter(|write| write.value == value)
    }

    /// Whether a value is one that another run wrote. Never of a plan without a token, which cannot tell.
    pub(super) fn is_of_another_run(&self, value: &str) -> bool {
        let token = number_and_token(value).map(|(_, token)| token);
        self.token.is_some() && token.is_some_and(|token| self.token() != Some(token) && is_token(token))
    }

    /// How many connections to open before the load.
    pub(super) fn connections(&self) -> usize {
        match self.schedule {
            Schedule::Window | Schedule::Batch => self.concurrency,
            Schedule::Open(_) => self.concurrency.min(MAX_WARM_CONNECTIONS),
        }
    }
}

/// The letters of a token: without vowels they make no word, and `v` begins a value.
const TOKEN_LETTERS: &[u8; 20] = b"bcdfghjklmnpqrstwxyz";
/// How many of them it has: of 64 million tokens two runs hardly ever draw the same.
const TOKEN_LENGTH: usize = 6;

/// Draws the token of a run. Only letters: whatever a node takes for a value, `v17` and letters behind it are that too.
pub(super) fn run_token() -> String {
    // The standard library seeds each with randomness of the system, and with no seed of an experiment.
    let mut random = RandomState::new().build_hasher().finish();
    let letters = TOKEN_LETTERS.len() as u64;
    let mut letter = || {
        let index = usize::try_from(random % letters).unwrap_or_default();
        random /= letters;
        char::from(TOKEN_LETTERS[index])
    };
    (0..TOKEN_LENGTH).map(|_| letter()).collect()
}

/// The number of the write whose value this is, and what stands behind it but for the dots. `None` of what no run writes.
fn number_and_token(value: &str) -> Option<(usize, &str)> {
    let text = value.strip_prefix('v')?.trim_end_matches('.');
    let (number, token) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    Some((number.parse().ok()?, token))
}

/// Whether a run may have this token; the values of some have none.
fn is_token(text: &str) -> bool {
    text.is_empty() || text.len() == TOKEN_LENGTH && text.bytes().all(|byte| TOKEN_LETTERS.contains(&byte))
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;
    use labctl_core::config::Experiment;

    #[test]
    fn writes_go_round_the_keys_with_values_of_their_own() {
        let plan = Plan::new(&Experiment::default().workload, 42);
        assert_eq!(plan.writes.len(), 100);
        assert_eq!((plan.concurrency, plan.schedule), (10, Schedule::Window));
        let write = &plan.writes[37];
        assert_eq!((write.id.get(), write.key.as_str(), write.value.as_str()), (37, "k7", "v37"));
        let mut values: Vec<_> = plan.writes.iter().map(|write| &write.value).collect();
        values.sort();
        values.dedup();
        assert_eq!(values.len(), 100);
    }

    #[test]
    fn values_are_filled_up_but_never_cut() {
        let values = |value_bytes: i64| -> Vec<String> {
            let value_bytes = value_bytes.try_into().unwrap();
            let plan = Plan::new(&Workload { value_bytes, ..Workload::default() }, 42);
            [1, 12].map(|write| plan.writes[write].value.clone()).to_vec()
        };
        assert_eq!(values(0), ["v1", "v12"]);
        assert_eq!(values(2), ["v1", "v12"]);
        assert_eq!(values(5), ["v1...", "v12.."]);
        let plan = Plan::new(&Workload { value_bytes: 5.try_into().unwrap(), ..Workload::default() }, 42);
        let found = |value: &str| plan.write_of(value).map(|write| write.id.get());
        assert_eq!(
            [found("v12.."), found("v12"), found("v+12."), found("v100."), found("")],
            [Some(12), None, None, None, None]
        );
        assert!(values(65_536).iter().all(|value| value.len() == 65_536));
    }

    #[test]
    fn a_token_tells_the_values_of_a_run_from_those_of_every_other() {
        let plan = |token: Option<&str>| Plan::with_token(&Workload::default(), 42, token.map(str::to_owned));
        let own = plan(Some("kqzmbd"));
        assert_eq!(own.writes[17].value, "v17kqzmbd");
        assert_eq!(own.write_of("v17kqzmbd").map(|write| write.id.get()), Some(17));
        for earlier in ["v17", "v17bcdfgh", "v170bcdfgh...."] {
            assert!(own.write_of(earlier).is_none() && own.is_of_another_run(earlier), "{earlier}");
        }
        for other in ["v17kqzmbd", "v17kq", "v17KQZMBD", "v", "hello", ""] {
            assert!(!own.is_of_another_run(other), "{other}");
        }
        assert!(!plan(None).is_of_another_run("v17kqzmbd"), "without a token nobody can tell");
        let (one, another) = (run_token(), run_token());
        assert!(is_token(&one) && one.len() == TOKEN_LENGTH && one != another, "{one} {another}");
    }
}
