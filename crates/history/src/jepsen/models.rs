//! Recognizes histories of other data types, which must not be judged as registers.

use super::events::{Event, Events};
use super::layout::Arguments;
use crate::edn::Form;
use crate::error::{InputError, quoted};
use crate::operation::{Function, Kind};
use crate::value::Value;

const TRANSACTIONS: &str = "transactions";
/// Each model, and the functions that identify it.
const MODELS: [(&str, &[&str]); 7] = [
    (TRANSACTIONS, &["txn"]),
    ("a bank", &["transfer"]),
    ("a set or a counter", &["add"]),
    ("a counter", &["inc", "incr", "increment"]),
    ("appends to a list or string", &["append"]),
    ("a mutex", &["acquire", "release"]),
    ("a queue", &["enqueue", "dequeue", "drain", "poll"]),
];

/// Names the model of the first event that belongs to another one.
pub(super) fn find_other_model(mut events: Events<'_>) -> Option<InputError> {
    while let Ok(Some(event)) = events.next_event() {
        let known = MODELS.iter().find(|(_, functions)| functions.contains(&event.function));
        if let Some((model, _)) = known.filter(|_| !event.is_nemesis()) {
            return Some(refusal(event.line, model, &format!("it has the operation {}", quoted(event.function))));
        }
        if let Err(error) = refuse_transaction(&event) {
            return Some(error);
        }
    }
    None
}

/// Refuses a value such as `[[:r 1 nil] [:w 2 5]]`, which some workloads send under the name `:read` or `:write`.
pub(super) fn refuse_transaction(event: &Event<'_>) -> Result<(), InputError> {
    let nested = event.value.filter(|value| value.text.bytes().skip(1).any(|byte| byte == b'['));
    let step = nested.and_then(first_element).filter(|step| step.as_array::<2>().is_none());
    match step.and_then(first_element).map(Form::name) {
        Some("r" | "w" | "read" | "write" | "append") if !event.is_nemesis() => {
            Err(refusal(event.line, TRANSACTIONS, "this value is a list of reads and writes"))
        }
        _ => Ok(()),
    }
}

/// Whether a write that was invoked with `[nil value]` completed with `[version value]`, as in Jepsen's etcd test.
pub(super) fn has_gained_version(invoked: &Arguments<'_>, completed: &Arguments<'_>) -> bool {
    match &invoked.expected {
        // The pair of version and arguments has been taken for the arguments.
        Some(version) => version.is_absent() && invoked.value == completed.value && invoked.value.text.starts_with('['),
        None => invoked.value.text.strip_prefix("[nil ").is_some_and(|rest| completed.value.text.ends_with(rest)),
    }
}

fn first_element(form: Form<'_>) -> Option<Form<'_>> {
    form.as_sequence()?.next_form().ok()?
}

/// Detects reads that aggregate the data: each returns a collection, although no operation writes one.
#[derive(Debug, Default)]
pub(super) struct Aggregates {
    /// The line and the model of the first such read.
    first: Option<(usize, &'static str)>,
    is_register: bool,
}

impl Aggregates {
    pub(super) fn observe(&mut self, line: usize, function: Function, value: &Value<'_>) {
        let model = match value.text.as_bytes() {
            [] => return,
            [b'{', ..] if value.is_literal => Some("a bank or another map"),
            [b'[', ..] | [b'#', b'{', ..] if value.is_literal => Some("a set or a list"),
            _ => None,
        };
        match (function.kind(), model) {
            (Kind::Read, Some(model)) => self.first = self.first.or(Some((line, model))),
            (Kind::Read, None) | (Kind::Write, Some(_)) => self.is_register = true,
            (Kind::Write, None) => {}
        }
    }

    pub(super) fn refuse(&self) -> Result<(), InputError> {
        match self.first.filter(|_| !self.is_register) {
            Some((line, model)) => Err(refusal(line, model, "its reads return collections, but nothing writes one")),
            None => Ok(()),
        }
    }
}

pub(super) fn refusal(line: usize, model: &str, evidence: &str) -> InputError {
    let supported = "only registers can be checked, with the operations read, write, cas and delete";
    InputError::new(line, format!("this is a history of {model} ({evidence}); {supported}"))
}
