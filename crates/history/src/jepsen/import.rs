//! Pairs Jepsen's invocations and completions into operations.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::edn::{Form, Forms};
use crate::columns::parse_kind;
use crate::error::{InputError, name, quoted};
use crate::history::{History, HistoryBuilder};
use crate::operation::{Kind, Operation, Outcome, TimeUnit};

/// The key given to the values of a single-register history.
const SINGLE_KEY: &str = "register";
const EXAMPLE: &str = "{:process 0, :type :invoke, :f :write, :value 1}";

/// Parses a sequence of events, which may be enclosed in a vector or list.
///
/// As in Knossos, the order of the events defines real time, and `:time` is ignored. Nemesis events are skipped. An
/// invocation that never completes has an unknown outcome.
///
/// # Errors
/// If the text is malformed, contains operations other than reads and writes, or writes a value twice.
pub fn parse(text: &str) -> Result<History, InputError> {
    let mut importer = Importer { builder: HistoryBuilder::new(TimeUnit::Events), pending: BTreeMap::new(), index: 0 };
    let mut forms = Forms::new(text);
    while let Some(form) = forms.next_form()? {
        if let Some(mut events) = form.as_sequence() {
            while let Some(event) = events.next_form()? {
                importer.add(event)?;
            }
        } else {
            importer.add(form)?;
        }
    }
    while let Some((_, invocation)) = importer.pending.pop_first() {
        importer.builder.push(invocation.operation())?;
    }
    importer.builder.finish()
}

struct Importer<'a> {
    builder: HistoryBuilder,
    /// The open invocation of each process.
    pending: BTreeMap<&'a str, Event<'a>>,
    /// The position of the next event.
    index: i64,
}

impl<'a> Importer<'a> {
    fn add(&mut self, form: Form<'a>) -> Result<(), InputError> {
        let event = Event::parse(form, self.index)?;
        self.index += 1;
        let Some(event) = event else { return Ok(()) };
        let problem = match (self.pending.remove(event.process), event.outcome) {
            (None, None) => {
                self.pending.insert(event.process, event);
                return Ok(());
            }
            (Some(invocation), Some(outcome)) if event.completes(&invocation) => {
                let source = if outcome == Outcome::Ok { &event } else { &invocation };
                let (line, start, end) = (invocation.line, invocation.index, Some(event.index));
                return self.builder.push(Operation { line, start, end, outcome, ..source.operation() });
            }
            (Some(open), Some(_)) => format!("completes a different operation than it invoked on line {}", open.line),
            (Some(open), None) => format!("invokes an operation that overlaps its operation on line {}", open.line),
            (None, Some(_)) => "completes an operation that it never invoked".to_owned(),
        };
        Err(InputError::new(event.line, format!("process {} {problem}", name(event.process))))
    }
}

struct Event<'a> {
    line: usize,
    index: i64,
    process: &'a str,
    /// `None` for an invocation.
    outcome: Option<Outcome>,
    kind: Kind,
    key: Option<Cow<'a, str>>,
    value: Option<Cow<'a, str>>,
}

impl<'a> Event<'a> {
    /// Returns `None` for a nemesis event.
    fn parse(form: Form<'a>, index: i64) -> Result<Option<Self>, InputError> {
        let error = |message| InputError::new(form.line, message);
        let [Some(process), Some(event_type), Some(function), value, key] = fields(form)? else {
            return Err(error(format!("an event needs :process, :type and :f, as in {EXAMPLE}")));
        };
        if process.text == ":nemesis" {
            return Ok(None);
        }
        let outcome = match event_type.text {
            ":invoke" => None,
            ":ok" => Some(Outcome::Ok),
            ":fail" => Some(Outcome::Fail),
            ":info" => Some(Outcome::Unknown),
            other => return Err(error(format!(":type must be :invoke, :ok, :fail or :info, not {}", quoted(other)))),
        };
        let kind = parse_kind(function.text.trim_start_matches(':')).map_err(error)?;
        let (key, value) = match value.and_then(Form::as_sequence).filter(|_| key.is_none()) {
            Some(mut pair) => match [pair.next_form()?, pair.next_form()?, pair.next_form()?] {
                [key, value @ Some(_), None] => (key, value),
                _ => return Err(error(":value must be a single value or a [key value] pair".to_owned())),
            },
            None => (key, value),
        };
        let (key, value) = (key.map(Form::content), value.filter(|value| value.text != "nil").map(Form::content));
        Ok(Some(Self { line: form.line, index, process: process.text, outcome, kind, key, value }))
    }

    fn completes(&self, invocation: &Self) -> bool {
        let same_arguments = match self.kind {
            Kind::Read => invocation.key.is_none() || self.key == invocation.key,
            Kind::Write => self.key == invocation.key && self.value == invocation.value,
        };
        // Clients often replace the value of an unsuccessful operation with an error.
        self.kind == invocation.kind && (same_arguments || self.outcome != Some(Outcome::Ok))
    }

    /// The operation that starts with this event and never completes.
    fn operation(&self) -> Operation<&str> {
        Operation {
            line: self.line,
            session: self.process,
            op: self.kind,
            key: self.key.as_deref().unwrap_or(SINGLE_KEY),
            value: self.value.as_deref(),
            start: self.index,
            end: None,
            outcome: Outcome::Unknown,
        }
    }
}

/// Extracts the fields that the checker uses from an event map.
fn fields(form: Form<'_>) -> Result<[Option<Form<'_>>; 5], InputError> {
    const NAMES: [&str; 5] = [":process", ":type", ":f", ":value", ":key"];
    let malformed =
        || InputError::new(form.line, format!("expected an EDN map such as {EXAMPLE}, not {}", quoted(form.text)));
    let mut entries = form.as_map().ok_or_else(malformed)?;
    let mut fields = [None; 5];
    while let Some(field) = entries.next_form()? {
        let value = entries.next_form()?.ok_or_else(malformed)?;
        if let Some(index) = NAMES.iter().position(|name| *name == field.text) {
            fields[index] = Some(value);
        }
    }
    Ok(fields)
}
