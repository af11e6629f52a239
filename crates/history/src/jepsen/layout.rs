//! Decides once per file where its keys are.
//!
//! One event cannot show this: `[1 2]` may be a key and a value, a value that is a pair, or the arguments of a
//! compare-and-set.

use std::fmt;

use super::events::{Event, Events};
use crate::edn::{Form, to_value};
use crate::error::InputError;
use crate::operation::Function;
use crate::value::Value;

/// The key given to the values of a single-register history.
const SINGLE_KEY: &str = "register";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Keys {
    /// The history has one register.
    None,
    /// Each `:value` is `[key value]`.
    InValue,
    /// Each invocation has a `:key`.
    InField,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Layout {
    keys: Keys,
    /// The line that decided the layout.
    line: usize,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Arguments<'a> {
    pub(super) key: Value<'a>,
    pub(super) expected: Option<Value<'a>>,
    pub(super) value: Value<'a>,
}

impl fmt::Display for Arguments<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(expected) = &self.expected {
            write!(f, "{expected} to ")?;
        }
        write!(f, "{} on key {}", self.value, self.key)
    }
}

impl Layout {
    /// Reads up to the first invocation that only one layout explains. Without one, pairs are keys and values.
    pub(super) fn detect(mut events: Events<'_>) -> Self {
        let mut first_pair = None;
        while let Ok(Some(event)) = events.next_event() {
            let is_client_invocation = event.event_type == "invoke" && !event.is_nemesis();
            let Some(function) = Function::parse(event.function).filter(|_| is_client_invocation) else { continue };
            let line = event.line;
            match (function, has_key_in_value(function, event.value)) {
                _ if event.key.is_some() => return Self { keys: Keys::InField, line },
                (Function::Read, true) => return Self { keys: Keys::InValue, line },
                (Function::Write | Function::Cas, false) => return Self { keys: Keys::None, line },
                (_, true) => first_pair = first_pair.or(Some(Self { keys: Keys::InValue, line })),
                (_, false) => {}
            }
        }
        first_pair.unwrap_or(Self { keys: Keys::None, line: 1 })
    }

    /// Interprets an invocation or a successful completion.
    pub(super) fn arguments<'a>(self, function: Function, event: &Event<'a>) -> Result<Arguments<'a>, InputError> {
        if function == Function::Cas
            && self.keys == Keys::InValue
            && event.key.is_none()
            && let Some([key, expected, value]) = event.value.and_then(Form::as_array::<3>)
        {
            return Ok(Arguments { key: to_key(key)?, expected: Some(to_value(expected)?), value: to_value(value)? });
        }
        let (key, value) = self.split(function, event)?;
        let key = key.map_or(Ok(Value::string(SINGLE_KEY)), to_key)?;
        let (expected, value) = match (function, value) {
            (Function::Delete, _) | (Function::Read, None) => (None, Value::default()),
            (Function::Read | Function::Write, Some(value)) => (None, to_value(value)?),
            (Function::Write, None) => return Err(InputError::new(event.line, "this write has no :value")),
            (Function::Cas, _) => {
                let Some([expected, value]) = value.and_then(Form::as_array::<2>) else {
                    let shape = if self.keys == Keys::InValue { "[key [expected new]]" } else { "[expected new]" };
                    return Err(InputError::new(event.line, format!("the :value of a :cas must be {shape}")));
                };
                (Some(to_value(expected)?), to_value(value)?)
            }
        };
        Ok(Arguments { key, expected, value })
    }

    fn split<'a>(
        self,
        function: Function,
        event: &Event<'a>,
    ) -> Result<(Option<Form<'a>>, Option<Form<'a>>), InputError> {
        let pair = event.value.and_then(Form::as_array::<2>);
        let reads_a_key = pair.is_some() && function == Function::Read && event.event_type == "invoke";
        let line = self.line;
        let problem = match (self.keys, event.key, pair) {
            (Keys::InField, Some(key), _) => return Ok((Some(key), event.value)),
            (Keys::InValue, None, Some([key, value])) => return Ok((Some(key), Some(value))),
            (Keys::None, None, _) if !reads_a_key => return Ok((None, event.value)),
            (Keys::None, ..) => format!("has a key, but the operation on line {line} has none"),
            (Keys::InField, None, _) => format!("has no :key, but the operation on line {line} has one"),
            (Keys::InValue, Some(_), _) => format!("has a :key, but the operation on line {line} has none"),
            (Keys::InValue, None, None) => format!(
                "has no key, but the :value on line {line} looks like [key value]; invoke each read with [key nil], or \
                 give every event a :key if the register holds pairs"
            ),
        };
        Err(InputError::new(event.line, format!("this {} {problem}", function.name())))
    }
}

fn to_key(form: Form<'_>) -> Result<Value<'_>, InputError> {
    let key = to_value(form)?;
    Ok(if key.is_absent() { Value::literal("nil") } else { key })
}

/// A compare-and-set with a key is `[key [expected new]]` or `[key expected new]`.
fn has_key_in_value(function: Function, value: Option<Form<'_>>) -> bool {
    match value.and_then(Form::as_array::<2>) {
        Some([_, rest]) => function != Function::Cas || rest.as_array::<2>().is_some(),
        None => function == Function::Cas && value.and_then(Form::as_array::<3>).is_some(),
    }
}
