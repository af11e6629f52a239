//! The writes of a run. They depend only on the experiment, so the run at every W receives the same workload.

use std::hash::{BuildHasher as _, Hasher as _, RandomState};
use std::iter::repeat_n;

use labctl_core::config::{Pacing, Workload};
use labctl_core::model::{Keys, Micros, WriteId};
use labctl_systems::PlannedWrite;

/// The maximum number of connections opened before an open-loop workload starts. Few workloads need more.
const MAX_WARM_CONNECTIONS: usize = 64;

/// All writes of a run and when they start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Plan {
    /// The writes in the order in which they start.
    pub(super) writes: Vec<PlannedWrite>,
    pub(super) concurrency: usize,
    pub(super) schedule: Schedule,
    /// The suffix that identifies this run's values; see [`Plan::new`].
    token: Option<String>,
}

/// When the next write starts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Schedule {
    /// The next write starts as soon as any write completes.
    Window,
    /// When every write in the previous batch has completed.
    Batch,
    /// At a fixed offset per write from the start of the workload, regardless of the writes in flight.
    Open(Vec<Micros>),
}

impl Plan {
    /// Plans a workload. Write i has the value `v<i>`, padded with dots to `value_bytes`. If the store may contain data
    /// from earlier runs, `token` is appended to the number, as in `v17kqzmbd`.
    ///
    /// Random keys and start times are derived from `seed`.
    pub(super) fn new(workload: &Workload, seed: u64, token: Option<String>) -> Self {
        let mut keys = Keys::default();
        let write = |(id, key): (u64, u32)| {
            let mut value = format!("v{id}{}", token.as_deref().unwrap_or_default());
            value.extend(repeat_n('.', (workload.value_bytes.get() as usize).saturating_sub(value.len())));
            PlannedWrite { id: WriteId::new(id), key: keys.share(&key_name(key)), value }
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

    pub(super) fn token(&self) -> Option<&str> {
        self.token.as_deref()
    }

    /// Finds the write that wrote `value`. Every write has a unique value.
    pub(super) fn write_of(&self, value: &str) -> Option<&PlannedWrite> {
        let (id, _) = number_and_token(value)?;
        self.writes.get(id).filter(|write| write.value == value)
    }

    /// Whether another run wrote `value`. Always false for a plan without a token.
    pub(super) fn is_from_another_run(&self, value: &str) -> bool {
        let token = number_and_token(value).map(|(_, token)| token);
        self.token.is_some() && token.is_some_and(|token| self.token() != Some(token) && is_token(token))
    }
}

pub(super) fn key_name(number: u32) -> String {
    format!("k{number}")
}

/// Whether `value` contains a value with the token of some run. A node may have added its own text, such as a time.
pub(super) fn is_tagged_value(value: &str) -> bool {
    let mut words = value.split(|c: char| !c.is_ascii_alphanumeric()).filter_map(number_and_token);
    words.any(|(_, token)| !token.is_empty() && is_token(token))
}

/// How many connections to open before the workload.
pub(super) fn connections(workload: &Workload) -> usize {
    let concurrency = workload.concurrency.get() as usize;
    if workload.pacing == Pacing::Open { concurrency.min(MAX_WARM_CONNECTIONS) } else { concurrency }
}

/// The token alphabet. It omits vowels, so that tokens do not spell words, and `v`, which starts a value.
const TOKEN_LETTERS: &[u8; 20] = b"bcdfghjklmnpqrstwxyz";
/// Six letters give 64 million tokens, which makes collisions between runs negligible.
const TOKEN_LENGTH: usize = 6;

/// Generates a random token. It contains only letters, so a node that accepts `v17` also accepts the longer value.
pub(super) fn run_token() -> String {
    // The token must differ between runs with the same seed. `RandomState` is seeded by the operating system.
    let mut random = RandomState::new().build_hasher().finish();
    let letters = TOKEN_LETTERS.len() as u64;
    let mut letter = || {
        let index = usize::try_from(random % letters).unwrap_or_default();
        random /= letters;
        char::from(TOKEN_LETTERS[index])
    };
    (0..TOKEN_LENGTH).map(|_| letter()).collect()
}

/// Splits a value into its write number and token, ignoring padding. `None` if the value has another format.
fn number_and_token(value: &str) -> Option<(usize, &str)> {
    let text = value.strip_prefix('v')?.trim_end_matches('.');
    let (number, token) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    Some((number.parse().ok()?, token))
}

/// Whether `text` is a valid token. The empty string is valid because some runs use no token.
fn is_token(text: &str) -> bool {
    text.is_empty() || text.len() == TOKEN_LENGTH && text.bytes().all(|byte| TOKEN_LETTERS.contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_core::config::Experiment;

    #[test]
    fn writes_cycle_through_keys_with_unique_values() {
        let plan = Plan::new(&Experiment::default().workload, 42, None);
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
    fn values_are_padded_but_never_truncated() {
        let values = |value_bytes: i64| -> Vec<String> {
            let value_bytes = value_bytes.try_into().unwrap();
            let plan = Plan::new(&Workload { value_bytes, ..Workload::default() }, 42, None);
            [1, 12].map(|write| plan.writes[write].value.clone()).to_vec()
        };
        assert_eq!(values(0), ["v1", "v12"]);
        assert_eq!(values(2), ["v1", "v12"]);
        assert_eq!(values(5), ["v1...", "v12.."]);
        let plan = Plan::new(&Workload { value_bytes: 5.try_into().unwrap(), ..Workload::default() }, 42, None);
        let found = |value: &str| plan.write_of(value).map(|write| write.id.get());
        assert_eq!(
            [found("v12.."), found("v12"), found("v+12."), found("v100."), found("")],
            [Some(12), None, None, None, None]
        );
        assert!(values(65_536).iter().all(|value| value.len() == 65_536));
    }

    #[test]
    fn token_distinguishes_runs() {
        let plan = |token: Option<&str>| Plan::new(&Workload::default(), 42, token.map(str::to_owned));
        let own = plan(Some("kqzmbd"));
        assert_eq!(own.writes[17].value, "v17kqzmbd");
        assert_eq!(own.write_of("v17kqzmbd").map(|write| write.id.get()), Some(17));
        for earlier in ["v17", "v17bcdfgh", "v170bcdfgh...."] {
            assert!(own.write_of(earlier).is_none() && own.is_from_another_run(earlier), "{earlier}");
        }
        for other in ["v17kqzmbd", "v17kq", "v17KQZMBD", "v", "hello", ""] {
            assert!(!own.is_from_another_run(other), "{other}");
        }
        assert!(!plan(None).is_from_another_run("v17kqzmbd"), "runs are indistinguishable without a token");
        let (first, second) = (run_token(), run_token());
        assert!(is_token(&first) && first.len() == TOKEN_LENGTH && first != second, "{first} {second}");
    }
}
