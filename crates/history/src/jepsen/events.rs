//! Reads the events of a history in EDN, in JSON, or in the columns of `history.txt` and Jepsen's log.

use std::iter::Zip;
use std::ops::RangeFrom;
use std::str::Lines;

use crate::edn::{Form, Forms, Syntax, check_depth};
use crate::error::{InputError, quoted};

pub(super) const EXAMPLE: &str = "{:process 0, :type :invoke, :f :write, :value 1}";
const COLUMNS: &str = "expected a process, a type, a function and a value, as in `0 :invoke :write 1`";

/// The fields that the checker uses. Keywords have no colon, and missing text is empty.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Event<'a> {
    pub(super) line: usize,
    pub(super) index: Option<u64>,
    pub(super) process: &'a str,
    pub(super) event_type: &'a str,
    pub(super) function: &'a str,
    pub(super) value: Option<Form<'a>>,
    pub(super) key: Option<Form<'a>>,
    pub(super) error: &'a str,
}

impl<'a> Event<'a> {
    fn set(&mut self, field: &str, value: Form<'a>) {
        match field {
            "index" => self.index = value.text.parse().ok(),
            "process" => self.process = value.text,
            "type" => self.event_type = value.name(),
            "f" => self.function = value.name(),
            "value" => self.value = Some(value),
            "key" => self.key = Some(value).filter(|key| !key.is_nil()),
            "error" => self.error = value.text,
            _ => {}
        }
    }

    /// Whether the exact value of a field defines this event.
    fn depends_on(&self, field: &str) -> bool {
        match field {
            "index" | "process" | "type" => true,
            "f" | "key" => !self.is_nemesis(),
            "value" => !self.is_nemesis() && !matches!(self.event_type, "fail" | "info"),
            _ => false,
        }
    }

    pub(super) fn is_nemesis(&self) -> bool {
        matches!(self.process, ":nemesis" | "\"nemesis\"" | "\":nemesis\"")
    }
}

/// Whether the text appears to be a Jepsen history in one of the formats that [`parse`](super::parse) accepts.
pub fn is_history(text: &str) -> bool {
    map_syntax(text).is_some() || text.lines().any(|line| split_columns(line).is_some())
}

/// A cursor over the events of a file.
#[derive(Debug, Clone)]
pub(super) enum Events<'a> {
    Maps(Forms<'a>, Syntax),
    Lines {
        lines: Zip<RangeFrom<usize>, Lines<'a>>,
        /// Whether the next line may be something other than an event: a log message, or the rest of an error.
        allows_other_text: bool,
    },
}

impl<'a> Events<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        match map_syntax(text) {
            Some(syntax) => Self::Maps(Forms::new(text, syntax, 1), syntax),
            None => Self::Lines { lines: (1..).zip(text.lines()), allows_other_text: true },
        }
    }

    pub(super) fn syntax(&self) -> Syntax {
        if let Self::Maps(_, syntax) = self { *syntax } else { Syntax::Edn }
    }

    pub(super) fn next_event(&mut self) -> Result<Option<Event<'a>>, InputError> {
        let Some(event) = self.read_event()? else { return Ok(None) };
        // Every later step would scan the value again before it is refused.
        if let Some(value) = event.value
            && event.depends_on("value")
        {
            check_depth(value)?;
        }
        Ok(Some(event))
    }

    fn read_event(&mut self) -> Result<Option<Event<'a>>, InputError> {
        match self {
            Self::Maps(forms, _) => forms.seek_flattened()?.map(|line| parse_map(forms, line)).transpose(),
            Self::Lines { lines, allows_other_text } => {
                for (number, line) in lines {
                    if let Some(columns) = split_columns(line) {
                        let event = columns.parse(number)?;
                        *allows_other_text = columns.has_prefix || !event.error.is_empty();
                        return Ok(Some(event));
                    }
                    if !*allows_other_text && !line.trim().is_empty() {
                        return Err(InputError::new(number, format!("{COLUMNS}, not {}", quoted(line))));
                    }
                }
                Ok(None)
            }
        }
    }
}

/// The syntax of a file of maps, or `None` for any other text.
fn map_syntax(text: &str) -> Option<Syntax> {
    let start = Forms::new(text, Syntax::Edn, 1).rest();
    let first = start.strip_prefix(['[', '(']).map(str::trim_start);
    if first.unwrap_or(start).strip_prefix('{').is_some_and(|fields| fields.trim_start().starts_with('"')) {
        return Some(Syntax::Json);
    }
    let is_edn = match first {
        // A log line may start with a timestamp or a thread in brackets.
        Some(first) => !first.starts_with(char::is_alphanumeric),
        None => start.starts_with('{') || start.starts_with('#') && start.lines().next()?.contains("{:"),
    };
    is_edn.then_some(Syntax::Edn)
}

fn parse_map<'a>(forms: &mut Forms<'a>, line: usize) -> Result<Event<'a>, InputError> {
    let (mut event, rest) = (Event { line, ..Event::default() }, forms.rest());
    let mut with_spaces = Vec::new();
    let is_map = forms.read_map(|field, value| match value {
        Some(value) => event.set(field.name(), value),
        None => with_spaces.push(field.name()),
    })?;
    if is_map && !with_spaces.iter().any(|field| event.depends_on(field)) {
        return Ok(event);
    }
    let text = rest.lines().next().unwrap_or_default();
    Err(InputError::new(line, format!("expected a map such as {EXAMPLE}, not {}", quoted(text))))
}

/// A line such as `0 :ok :read 3`, which a log precedes with a prefix.
struct Columns<'a> {
    has_prefix: bool,
    process: &'a str,
    event_type: &'a str,
    function: &'a str,
    /// The value, followed by any error as free text.
    rest: &'a str,
}

fn split_columns(line: &str) -> Option<Columns<'_>> {
    let (mut process, mut rest) = first_word(line);
    let mut has_prefix = false;
    while !rest.is_empty() {
        let (word, after) = first_word(rest);
        let is_process = process == ":nemesis" || process.bytes().all(|byte| byte.is_ascii_digit());
        if is_process && matches!(word, ":invoke" | ":ok" | ":fail" | ":info") {
            let (function, rest) = first_word(after);
            let function = function.trim_start_matches(':');
            return Some(Columns { has_prefix, process, event_type: &word[1..], function, rest });
        }
        (process, rest, has_prefix) = (word, after, true);
    }
    None
}

fn first_word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_once([' ', '\t']).unwrap_or((text, ""))
}

impl<'a> Columns<'a> {
    fn parse(&self, line: usize) -> Result<Event<'a>, InputError> {
        let Self { process, event_type, function, rest, .. } = *self;
        let event = Event { line, process, event_type, function, ..Event::default() };
        let mut forms = Forms::new(rest, Syntax::Edn, line);
        match forms.next_form() {
            Ok(Some(value)) => Ok(Event { value: Some(value), error: forms.rest(), ..event }),
            // The nemesis may return objects that do not print as EDN.
            _ if event.is_nemesis() => Ok(Event { error: rest, ..event }),
            Ok(None) => Err(InputError::new(line, format!("{COLUMNS}; the file may be truncated"))),
            Err(error) => Err(error),
        }
    }
}
