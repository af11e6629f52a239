//! A few operations that show a violation of a guarantee.

use serde::{Serialize, Serializer};

use crate::context::{Context, Step};
use crate::history::{Entry, History};
use crate::operation::{Operation, Outcome, TimeUnit};

/// Operations on one key that show a violation.
///
/// They prove the violation on their own, unless the explanation says that no short proof was found. If the key's values
/// are unique, there are at most six.
#[cfg_attr(
    feature = "schema",
    derive(schemars::JsonSchema),
    schemars(description = "At most six operations on one key that prove a violation.")
)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Counterexample {
    pub key: String,
    pub time_unit: TimeUnit,
    /// The operations in order of start time. The explanation numbers them from 1.
    pub operations: Vec<Operation<String>>,
    /// The number of the read whose result contradicts the other operations.
    pub violating_operation: usize,
    /// Sentences that explain the contradiction.
    pub explanation: Vec<String>,
    /// For a key with compare-and-set, deletes or repeated values: every value that the violating operation could have
    /// found instead, and possibly others. `None` means absent.
    #[cfg_attr(feature = "schema", schemars(skip))]
    pub possible_values: Vec<Option<String>>,
    #[cfg_attr(feature = "schema", schemars(skip))]
    pub(crate) context: Box<Context>,
}

impl Counterexample {
    /// A counterexample without an explanation. `entries` may be in any order and may repeat.
    pub(crate) fn new(history: &History, entries: Vec<&Entry>, violating: &Entry) -> Self {
        let entries = in_order(&entries);
        let context = Box::new(Context::new(history, &entries, violating));
        Self {
            key: history.keys.get(violating.key).to_owned(),
            time_unit: history.time_unit,
            operations: context.steps.iter().map(|step| step.operation.clone()).collect(),
            violating_operation: Self::number(&entries, violating),
            explanation: Vec::new(),
            possible_values: Vec::new(),
            context,
        }
    }

    /// The number of `entry` in the counterexample of `entries`.
    pub(crate) fn number(entries: &[&Entry], entry: &Entry) -> usize {
        1 + in_order(entries).into_iter().take_while(|other| *other != entry).count()
    }

    /// Describes each operation in one sentence.
    pub fn steps(&self) -> Vec<String> {
        self.context.steps.iter().map(|step| step.sentence(self.time_unit)).collect()
    }
}

fn in_order<'a>(entries: &[&'a Entry]) -> Vec<&'a Entry> {
    let mut sorted: Vec<&Entry> = Vec::new();
    for entry in entries {
        if !sorted.contains(entry) {
            sorted.insert(sorted.partition_point(|other| other.interval() <= entry.interval()), entry);
        }
    }
    sorted
}

impl Serialize for Counterexample {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { key, time_unit, violating_operation, explanation, possible_values, context, .. } = self;
        let (time_unit, violating_operation) = (*time_unit, *violating_operation);
        let operations = context.steps.iter().map(OperationJson::new).collect();
        Json { key, time_unit, operations, violating_operation, explanation, possible_values }.serialize(serializer)
    }
}

#[derive(Serialize)]
struct Json<'a> {
    key: &'a str,
    time_unit: TimeUnit,
    operations: Vec<OperationJson<'a>>,
    violating_operation: usize,
    explanation: &'a [String],
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    possible_values: &'a [Option<String>],
}

/// An [`Operation`] that distinguishes deletes and compare-and-sets from writes.
#[derive(Serialize)]
struct OperationJson<'a> {
    line: usize,
    session: &'a str,
    op: &'static str,
    key: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    expected: Option<Option<&'a str>>,
    value: Option<&'a str>,
    start: i64,
    end: Option<i64>,
    outcome: Outcome,
}

impl<'a> OperationJson<'a> {
    fn new(step: &'a Step) -> Self {
        let Operation { line, ref session, ref key, ref value, start, end, outcome, .. } = step.operation;
        let (op, expected) = (step.function.name(), step.expected_text.as_ref().map(Option::as_deref));
        Self { line, session, op, key, expected, value: value.as_deref(), start, end, outcome }
    }
}
