//! The operations of a counterexample and the events around them.

use std::collections::BTreeSet;

use crate::error::name;
use crate::history::{Entry, History, NemesisEvent};
use crate::operation::{Function, Operation, Outcome, TimeUnit};
use crate::value::Value;

/// The numbers of neighbours that start before and after the violating operation. Other operations have one of each.
const NEIGHBOURS: (usize, usize) = (10, 4);
const MAX_NEMESIS_EVENTS: usize = 6;

/// An operation with the details that [`Operation`] lacks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) operation: Operation<String>,
    pub(crate) function: Function,
    /// The expected value of a compare-and-set, spelled like the value in `operation`.
    pub(crate) expected_text: Option<Option<String>>,
    expected: Option<Value<'static>>,
    value: Value<'static>,
}

impl Step {
    fn new(history: &History, entry: &Entry) -> Self {
        let value = history.value(entry.value).into_owned();
        let expected = entry.expected.map(|expected| history.value(expected).into_owned());
        let function = Function::of(entry.kind, expected.is_some(), !value.is_absent());
        let operation = Operation { value: history.spelling(entry.value), ..history.resolve(entry).map(str::to_owned) };
        Self { operation, function, expected_text: entry.expected.map(|id| history.spelling(id)), expected, value }
    }

    pub(crate) fn sentence(&self, time_unit: TimeUnit) -> String {
        let Self { operation, value, .. } = self;
        let key = name(&operation.key);
        let (verb, past, object) = match (self.function, &self.expected) {
            (Function::Read, _) if value.is_absent() => ("find", "found", format!("key {key} absent")),
            (Function::Read, _) => ("read", "read", format!("{value} from key {key}")),
            (_, Some(old)) => ("change", "changed", format!("key {key} from {old} to {value} by compare-and-set")),
            (Function::Delete, _) => ("delete", "deleted", format!("key {key}")),
            _ => ("write", "wrote", format!("{value} to key {key}")),
        };
        let action = match operation.outcome {
            Outcome::Ok => past.to_owned(),
            Outcome::Fail => format!("failed to {verb}"),
            Outcome::Unknown => format!("tried to {verb}"),
        };
        let (session, period) = (name(&operation.session), self.period(time_unit));
        format!("Session {session} {action} {object} ({period}, line {}).", operation.line)
    }

    /// A few words, such as `write 3`.
    pub(crate) fn action(&self) -> String {
        let failed = if self.operation.outcome == Outcome::Fail { "failed " } else { "" };
        match (self.function, &self.expected) {
            (_, Some(expected)) => format!("{failed}cas {expected} → {}", self.value),
            (Function::Delete, _) => format!("{failed}delete"),
            (function, _) => format!("{failed}{} {}", function.name(), self.value),
        }
    }

    pub(crate) fn period(&self, time_unit: TimeUnit) -> String {
        let start = self.operation.start;
        match (time_unit, self.operation.end) {
            (TimeUnit::Microseconds, Some(end)) => format!("{start} to {end} µs"),
            (TimeUnit::Microseconds, None) => format!("from {start} µs, outcome unknown"),
            (TimeUnit::Events, Some(end)) => format!("events {start} to {end}"),
            (TimeUnit::Events, None) => format!("from event {start}, outcome unknown"),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Context {
    /// The operations of the counterexample.
    pub(crate) steps: Vec<Step>,
    /// Other operations on the key that succeeded or may have taken effect.
    pub(crate) neighbours: Vec<Step>,
    /// The number of such operations that start between those shown.
    pub(crate) omitted: usize,
    /// The last events of the nemesis before the violating operation ended.
    pub(crate) nemesis: Vec<NemesisEvent>,
}

impl Context {
    pub(crate) fn new(history: &History, entries: &[&Entry], violating: &Entry) -> Self {
        let relevant: Vec<&Entry> = history
            .on_key(violating.key)
            .filter(|entry| entry.outcome == Outcome::Ok || entry.may_write() || entries.contains(entry))
            .collect();
        let mut shown = BTreeSet::new();
        for (index, entry) in relevant.iter().enumerate().filter(|(_, entry)| entries.contains(entry)) {
            let (before, after) = if *entry == violating { NEIGHBOURS } else { (1, 1) };
            shown.extend(index.saturating_sub(before)..relevant.len().min(index + after + 1));
        }
        let span = shown.first().zip(shown.last()).map_or(0, |(first, last)| last - first + 1);
        let neighbours = shown.iter().map(|index| relevant[*index]).filter(|entry| !entries.contains(entry));

        // An event before the first operation shows which fault was active.
        let start = shown.first().map_or(violating.start, |index| relevant[*index].start);
        let [first, end] =
            [start, violating.end].map(|time| history.nemesis.partition_point(|event| event.time < time));
        let mut nemesis = history.nemesis[first.saturating_sub(1)..end].to_vec();
        nemesis.drain(..nemesis.len().saturating_sub(MAX_NEMESIS_EVENTS));
        Self {
            steps: entries.iter().map(|entry| Step::new(history, entry)).collect(),
            neighbours: neighbours.map(|entry| Step::new(history, entry)).collect(),
            omitted: span - shown.len(),
            nemesis,
        }
    }
}
