//! Pairs Jepsen's invocations and completions into operations.

use std::collections::BTreeMap;

use super::events::{EXAMPLE, Event, Events};
use super::layout::{Arguments, Layout};
use super::models::{Aggregates, find_other_model, refuse_transaction};
use crate::error::{InputError, name, quoted, unquoted};
use crate::history::{History, HistoryBuilder, NemesisEvent};
use crate::operation::{Function, Operation, Outcome, TimeUnit};
use crate::value::Value;

/// Maelstrom reports an absent key as a failed read with this error.
const MISSING_KEY: &str = "key-does-not-exist";

/// Parses events in EDN or JSON, which may be enclosed in a vector or list, or the lines of `history.txt` or of a log.
///
/// As in Knossos, the order of the events defines real time, and `:time` is ignored. An invocation that never completes
/// has an unknown outcome.
///
/// # Errors
/// If the text is malformed, or is not a history of registers.
pub fn parse(text: &str) -> Result<History, InputError> {
    let events = Events::new(text);
    // Another model explains an error better than the first event that does not fit a register.
    import(events.clone()).map_err(|error| find_other_model(events).unwrap_or(error))
}

fn import(mut events: Events<'_>) -> Result<History, InputError> {
    let mut importer = Importer {
        builder: HistoryBuilder::new(TimeUnit::Events),
        layout: Layout::detect(events.clone()),
        pending: BTreeMap::new(),
        aggregates: Aggregates::default(),
        index: 0,
    };
    importer.builder.history.syntax = Some(events.syntax());
    while let Some(event) = events.next_event()? {
        importer.add(&event)?;
        importer.index += 1;
    }
    while let Some((_, invocation)) = importer.pending.pop_first() {
        importer.push(invocation, Outcome::Unknown)?;
    }
    importer.aggregates.refuse()?;
    importer.builder.finish()
}

struct Importer<'a> {
    builder: HistoryBuilder,
    layout: Layout,
    /// The open invocation of each process.
    pending: BTreeMap<&'a str, Invocation<'a>>,
    aggregates: Aggregates,
    /// The position of the current event.
    index: i64,
}

struct Invocation<'a> {
    line: usize,
    index: i64,
    process: &'a str,
    function: Function,
    arguments: Arguments<'a>,
}

impl<'a> Importer<'a> {
    fn add(&mut self, event: &Event<'a>) -> Result<(), InputError> {
        let (line, process) = (event.line, event.process);
        if event.is_nemesis() {
            let action = unquoted(event.function);
            self.builder.history.nemesis.push(NemesisEvent { time: self.index, line, action });
            return Ok(());
        }
        let (function, outcome) = classify(event)?;
        let problem = match (self.pending.remove(process), outcome) {
            (None, None) => {
                refuse_transaction(event)?;
                let mut arguments = self.layout.arguments(function, event)?;
                if function == Function::Read {
                    arguments.value = Value::default();
                }
                self.pending.insert(process, Invocation { line, index: self.index, process, function, arguments });
                return Ok(());
            }
            (Some(open), Some(outcome)) => return self.complete(open, event, function, outcome),
            (Some(open), None) => format!("invokes an operation that overlaps its operation on line {}", open.line),
            (None, Some(_)) => "completes an operation that it never invoked".to_owned(),
        };
        Err(InputError::new(line, format!("process {} {problem}", name(process))))
    }

    fn complete(
        &mut self,
        mut open: Invocation<'a>,
        event: &Event<'a>,
        function: Function,
        outcome: Outcome,
    ) -> Result<(), InputError> {
        let mut is_same = function == open.function;
        // Clients often replace the value of a delete or of an unsuccessful operation with a result or an error.
        if is_same && outcome == Outcome::Ok && function != Function::Delete {
            let result = self.layout.arguments(function, event)?;
            if function == Function::Read {
                open.arguments.value = result.value.clone();
            }
            is_same = result == open.arguments;
        }
        if !is_same {
            let problem = format!("completes a different operation than it invoked on line {}", open.line);
            return Err(InputError::new(event.line, format!("process {} {problem}", name(event.process))));
        }
        let is_missing_key = event.error.trim_start_matches(['[', ':', '"', ' ', '\n']).starts_with(MISSING_KEY);
        let found_nothing = is_missing_key && function == Function::Read && outcome == Outcome::Fail;
        self.push(open, if found_nothing { Outcome::Ok } else { outcome })
    }

    /// Adds an operation that ends with the current event.
    fn push(&mut self, invocation: Invocation<'a>, outcome: Outcome) -> Result<(), InputError> {
        let Invocation { line, index: start, process, function, arguments } = invocation;
        let Arguments { key, expected, value } = arguments;
        self.aggregates.observe(line, function, &value);
        let (session, op, end) = (Value::string(process), function.kind(), Some(self.index));
        self.builder.push_typed(Operation { line, session, op, key, value: Some(value), start, end, outcome }, expected)
    }
}

/// The function and outcome of a client's event. An invocation has no outcome.
fn classify(event: &Event<'_>) -> Result<(Function, Option<Outcome>), InputError> {
    if [event.process, event.event_type, event.function].contains(&"") {
        return Err(InputError::new(event.line, format!("an event needs :process, :type and :f, as in {EXAMPLE}")));
    }
    let outcome = match event.event_type {
        "invoke" => None,
        "ok" => Some(Outcome::Ok),
        "fail" => Some(Outcome::Fail),
        "info" => Some(Outcome::Unknown),
        other => {
            let message = format!(":type must be :invoke, :ok, :fail or :info, not {}", quoted(other));
            return Err(InputError::new(event.line, message));
        }
    };
    let function = Function::parse(event.function).ok_or_else(|| {
        let message = format!(":f must be :read, :write, :cas or :delete, not {}", quoted(event.function));
        InputError::new(event.line, message)
    })?;
    Ok((function, outcome))
}
