//! Pairs Jepsen's invocations and completions into operations.

use std::collections::BTreeMap;

use super::events::{EXAMPLE, Event, Events};
use super::layout::{Arguments, Layout};
use super::models::{Aggregates, find_other_model, has_gained_version, refusal, refuse_transaction};
use crate::error::{InputError, name, quoted, unquoted};
use crate::history::{History, HistoryBuilder, NemesisEvent};
use crate::operation::{Function, Operation, Outcome, TimeUnit};
use crate::value::Value;

/// Maelstrom reports an absent key as a failed read with this error.
const MISSING_KEY: &str = "key-does-not-exist";

/// Upper estimates of the memory for an open invocation, and for normalizing one byte of a value.
const BYTES_PER_INVOCATION: usize = 600;
const BYTES_PER_VALUE_BYTE: usize = 48;

/// Parses events in EDN or JSON, which may be enclosed in a vector or list, or the lines of `history.txt` or of a log.
///
/// As in Knossos, the order of the events defines real time, and `:time` is ignored. An invocation that never completes
/// has an unknown outcome. Returns `None` as soon as the history and its check would need more than `max_bytes` of
/// memory.
///
/// # Errors
/// If the text is malformed, contradicts its own `:index`, or is not a history of registers.
pub fn parse(text: &str, max_bytes: usize) -> Result<Option<History>, InputError> {
    let events = Events::new(text);
    // Another model explains an error better than the first event that does not fit a register.
    import(events.clone(), max_bytes).map_err(|error| find_other_model(events).unwrap_or(error))
}

fn import(mut events: Events<'_>, max_bytes: usize) -> Result<Option<History>, InputError> {
    let mut importer = Importer {
        builder: HistoryBuilder::new(TimeUnit::Events),
        layout: Layout::detect(events.clone()),
        pending: BTreeMap::new(),
        aggregates: Aggregates::default(),
        index: 0,
        last_numbered: None,
        open_fault: None,
    };
    importer.builder.history.syntax = Some(events.syntax());
    while let Some(event) = events.next_event()? {
        if importer.memory_needed(&event) > max_bytes {
            return Ok(None);
        }
        importer.check_order(&event)?;
        importer.add(&event)?;
        importer.index += 1;
    }
    while let Some((_, invocation)) = importer.pending.pop_first() {
        importer.push(invocation, Outcome::Unknown)?;
    }
    importer.aggregates.refuse()?;
    importer.builder.finish().map(Some)
}

struct Importer<'a> {
    builder: HistoryBuilder,
    layout: Layout,
    /// The open invocation of each process.
    pending: BTreeMap<&'a str, Invocation<'a>>,
    aggregates: Aggregates,
    /// The position of the current event.
    index: i64,
    /// The `:index` and the line of the last event that had an `:index`.
    last_numbered: Option<(u64, usize)>,
    /// The action of the nemesis that has started but not yet completed.
    open_fault: Option<&'a str>,
}

struct Invocation<'a> {
    line: usize,
    index: i64,
    process: &'a str,
    function: Function,
    arguments: Arguments<'a>,
}

impl<'a> Importer<'a> {
    fn memory_needed(&self, next: &Event<'_>) -> usize {
        let collections = [next.key, next.value].into_iter().flatten().filter(|form| form.as_string().is_none());
        let bytes: usize = collections.map(|form| form.text.len()).sum();
        self.builder.memory_needed() + self.pending.len() * BYTES_PER_INVOCATION + bytes * BYTES_PER_VALUE_BYTE
    }

    /// Only `:index` must agree with the order of the file, because real histories have small inversions of `:time`.
    fn check_order(&mut self, event: &Event<'_>) -> Result<(), InputError> {
        let Some(index) = event.index else { return Ok(()) };
        match self.last_numbered.replace((index, event.line)) {
            Some((previous, line)) if index < previous => {
                let message = format!(
                    "this event has :index {index}, but the event on line {line} has :index {previous}; the order of the \
                     events defines real time, so list the events of all clients in the order in which they happened"
                );
                Err(InputError::new(event.line, message))
            }
            _ => Ok(()),
        }
    }

    fn add(&mut self, event: &Event<'a>) -> Result<(), InputError> {
        let (line, process) = (event.line, event.process);
        if event.is_nemesis() {
            // Jepsen records both the start and the completion of an action as `:info`.
            if self.open_fault.take() != Some(event.function) {
                self.open_fault = Some(event.function);
                let action = unquoted(event.function);
                self.builder.history.nemesis.push(NemesisEvent { time: self.index, line, action });
            }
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
        if function != open.function {
            return Err(mismatch(&open, event, function.name(), open.function.name()));
        }
        // Clients often replace the value of a delete or of an unsuccessful operation with a result or an error.
        if outcome == Outcome::Ok && function != Function::Delete {
            let result = self.layout.arguments(function, event)?;
            if function == Function::Read {
                open.arguments.value = result.value.clone();
            }
            if result != open.arguments {
                let (invoked, completed) = (open.arguments.to_string(), result.to_string());
                if has_gained_version(&open.arguments, &result) {
                    let evidence = format!("{invoked} completes as {completed}");
                    return Err(refusal(event.line, "a register with versions", &evidence));
                }
                return Err(mismatch(&open, event, &completed, &invoked));
            }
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

fn mismatch(open: &Invocation<'_>, event: &Event<'_>, completed: &str, invoked: &str) -> InputError {
    let (process, line) = (name(event.process), open.line);
    let problem = format!("completes a different operation ({completed}) than it invoked on line {line} ({invoked})");
    InputError::new(event.line, format!("process {process} {problem}"))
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
