//! A few operations that violate a guarantee on their own.

use serde::Serialize;

use crate::error::{name, quoted};
use crate::operation::{Kind, Operation, Outcome, TimeUnit};

/// At most six operations on one key that prove a violation.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Counterexample {
    pub key: String,
    pub time_unit: TimeUnit,
    /// The operations in order of start time. The explanation numbers them from 1.
    pub operations: Vec<Operation<String>>,
    /// The number of the read whose result contradicts the other operations.
    pub violating_operation: usize,
    /// Sentences that explain the contradiction.
    pub explanation: Vec<String>,
}

impl Counterexample {
    /// Describes each operation in one sentence.
    pub fn steps(&self) -> Vec<String> {
        self.operations.iter().map(|operation| self.step(operation)).collect()
    }

    fn step(&self, operation: &Operation<String>) -> String {
        let key = name(&self.key);
        let action = match (operation.value.as_deref().map(quoted), operation.op, operation.outcome) {
            (None, ..) => format!("found key {key} absent"),
            (Some(value), Kind::Read, _) => format!("read {value} from key {key}"),
            (Some(value), Kind::Write, Outcome::Ok) => format!("wrote {value} to key {key}"),
            (Some(value), Kind::Write, Outcome::Fail) => format!("failed to write {value} to key {key}"),
            (Some(value), Kind::Write, Outcome::Unknown) => format!("tried to write {value} to key {key}"),
        };
        format!("Session {} {action} ({}, line {}).", name(&operation.session), self.period(operation), operation.line)
    }

    pub(crate) fn period(&self, operation: &Operation<String>) -> String {
        let start = operation.start;
        match (self.time_unit, operation.end) {
            (TimeUnit::Microseconds, Some(end)) => format!("{start} to {end} µs"),
            (TimeUnit::Microseconds, None) => format!("from {start} µs, outcome unknown"),
            (TimeUnit::Events, Some(end)) => format!("events {start} to {end}"),
            (TimeUnit::Events, None) => format!("from event {start}, outcome unknown"),
        }
    }
}
