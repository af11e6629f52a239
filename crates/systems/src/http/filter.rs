//! Compiles and evaluates the jq filters that extract values from responses.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::fmt;
use std::ops::Range;
use std::thread;

use jaq_core::load::{Arena, File, Loader};
use jaq_core::{Compiler, Ctx, Vars, data, load, unwrap_valr};
use jaq_json::Val;
use labctl_core::input::{decode, decode_lossy};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::start::read_text;
use labctl_core::config::{Fields, Problems};
use labctl_text::truncated;

/// Bounds the nesting depth, because filters are compiled and run on a fixed-size stack.
const MAX_FILTER_BYTES: usize = 4_096;
/// The stack size for compiling and running filters, which is enough for the deepest possible nesting.
pub(super) const STACK_BYTES: usize = 64 << 20;
/// The maximum number of characters of a value or response quoted in a message.
const MAX_SHOWN: usize = 200;

type Compiled = jaq_core::Filter<data::JustLut<Val>>;

/// The source of a jq filter that is known to compile.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Filter(String);

/// A compilation error.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct FilterError {
    pub(super) message: String,
    /// The byte range of the error in the filter's source.
    pub(super) at: Range<usize>,
}

impl FilterError {
    /// An error that applies to the whole filter.
    fn whole(text: &str, message: impl Into<String>) -> Self {
        Self { message: message.into(), at: 0..text.len() }
    }
}

impl Filter {
    /// Reads the filter at `key`. Returns `default` if the key is absent, or after reporting an invalid filter.
    pub(super) fn read(
        fields: &mut Fields<'_>,
        key: &'static str,
        default: Option<Self>,
        problems: &mut Problems<'_>,
    ) -> Option<Self> {
        let Some(value) = fields.take(key) else { return default };
        let path = format!("{}{key}", fields.path);
        let Some(text) = read_text(&value, &path, "a jq filter in quotes", problems) else { return default };
        match Self::parse(text) {
            Ok(filter) => Some(filter),
            Err(error) => {
                let at = place_within(problems, text, value.span(), error.at);
                problems.add(at, format!("{path}: {}", error.message));
                default
            }
        }
    }

    /// Checks that a filter compiles.
    pub(super) fn parse(text: &str) -> Result<Self, FilterError> {
        if text.len() > MAX_FILTER_BYTES {
            let message =
                format!("a filter may have at most {MAX_FILTER_BYTES} bytes, and this one has {}", text.len());
            return Err(FilterError::whole(text, message));
        }
        let compile = || compile(text).map(|_| Self(text.to_owned()));
        on_a_large_stack(compile).unwrap_or_else(|| Err(FilterError::whole(text, "the filter cannot be compiled")))
    }

    /// Creates a built-in filter.
    ///
    /// # Panics
    /// Panics if the filter does not compile.
    #[expect(clippy::panic, reason = "an invalid built-in filter is a programming error")]
    pub(super) fn constant(text: &str) -> Self {
        match Self::parse(text) {
            Ok(filter) => filter,
            Err(error) => panic!("{text}: {}", error.message),
        }
    }

    pub(super) fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for Filter {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Self::parse(&text).map_err(|error| error.message)
    }
}

impl fmt::Display for Filter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Maps a range in `text` to its position in the file. Falls back to the whole string if it contains escapes.
fn place_within(problems: &Problems<'_>, text: &str, span: Range<usize>, part: Range<usize>) -> Range<usize> {
    match problems.text_at(&span).find(text) {
        Some(start) => {
            let start = span.start + start;
            // Widen an empty range, such as an unexpected end of input, to one character.
            start + part.start..start + part.end.max(part.start + 1)
        }
        None => span,
    }
}

/// Runs `work` on a thread with a large stack. Returns `None` if the thread cannot start or panics.
fn on_a_large_stack<T: Send>(work: impl FnOnce() -> T + Send) -> Option<T> {
    thread::scope(|scope| {
        let thread = thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, work).ok()?;
        thread.join().ok()
    })
}

/// Compiles a filter with jq's standard library.
fn compile(text: &str) -> Result<Compiled, FilterError> {
    let definitions = jaq_core::defs().chain(jaq_std::defs()).chain(jaq_json::defs());
    let functions = jaq_core::funs().chain(jaq_std::funs()).chain(jaq_json::funs());
    let arena = Arena::default();
    let modules = Loader::new(definitions).load(&arena, File { code: text, path: () });
    let modules = modules.map_err(|errors| {
        let first = errors.into_iter().find_map(|(_, error)| describe_load_error(error));
        located(text, first)
    })?;
    Compiler::default().with_funs(functions).compile(modules).map_err(|errors| {
        let first = errors.into_iter().flat_map(|(_, errors)| errors).next();
        let undefined = first.map(|(name, kind)| (format!("there is no {} {name}", kind.as_str()), name));
        located(text, undefined)
    })
}

/// The message and source fragment of the first lexer or parser error.
fn describe_load_error(error: load::Error<&str>) -> Option<(String, &str)> {
    match error {
        load::Error::Io(errors) => errors.into_iter().next().map(|(path, message)| (message, path)),
        load::Error::Lex(errors) => {
            let (expected, found) = errors.into_iter().next()?;
            let character = &found[..found.ceil_char_boundary(1)];
            let shown = if character.is_empty() { "the end".to_owned() } else { format!("`{character}`") };
            Some((format!("expected a {}, found {shown}", expected.as_str()), character))
        }
        load::Error::Parse(errors) => {
            let (expected, found) = errors.into_iter().next()?;
            let shown = if found.is_empty() { "the end".to_owned() } else { format!("`{found}`") };
            Some((format!("expected {}, found {shown}", expected.as_str()), found))
        }
    }
}

/// Converts an error's source fragment to a byte range in `text`.
fn located(text: &str, problem: Option<(String, &str)>) -> FilterError {
    let Some((message, part)) = problem else { return FilterError::whole(text, "invalid filter") };
    let offset = (part.as_ptr() as usize).wrapping_sub(text.as_ptr() as usize);
    let at = if offset <= text.len() { offset..(offset + part.len()).min(text.len()) } else { 0..text.len() };
    FilterError { message, at }
}

/// How many outputs of a filter to collect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Take {
    First,
    All,
}

/// A filter's outputs or its error message.
pub(super) type Outputs = Result<Vec<Value>, String>;

/// Runs filters and caches their compiled form.
#[derive(Default)]
pub(super) struct Evaluator(HashMap<String, Compiled>);

impl Evaluator {
    /// Runs each filter on a response body.
    pub(super) fn run(&mut self, filters: &[String], take: Take, body: &[u8]) -> Vec<Outputs> {
        let input = input(body);
        filters.iter().map(|filter| self.outputs(filter, take, input.clone())).collect()
    }

    fn outputs(&mut self, text: &str, take: Take, input: Val) -> Outputs {
        let filter = match self.0.entry(text.to_owned()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(compile(text).map_err(|error| error.message)?),
        };
        let context = Ctx::<data::JustLut<Val>>::new(&filter.lut, Vars::new([]));
        let outputs = filter.id.run((context, input)).map(unwrap_valr);
        let wanted = if take == Take::First { 1 } else { usize::MAX };
        outputs
            .take(wanted)
            .map(|output| output.map(|value| json(&value)).map_err(|error| shortened(&error.to_string())))
            .collect()
    }
}

/// Parses a body as JSON. Any other body becomes a string, without its trailing line break.
pub(super) fn input(body: &[u8]) -> Val {
    let json = decode(body).ok().and_then(|text| serde_json::from_str(&text).ok());
    json.unwrap_or_else(|| Val::from(decode_lossy(body).trim_end_matches(['\r', '\n']).to_owned()))
}

/// Converts a jq value to JSON. NaN and infinities become null.
pub(super) fn json(value: &Val) -> Value {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    match value {
        Val::Null => Value::Null,
        Val::Bool(value) => Value::Bool(*value),
        Val::Num(number) => serde_json::from_str(&number.to_string()).unwrap_or_default(),
        Val::BStr(bytes) | Val::TStr(bytes) => Value::String(text(bytes)),
        Val::Arr(items) => items.iter().map(json).collect(),
        Val::Obj(fields) => {
            // In jq a key may be any value.
            let name = |key: &Val| match json(key) {
                Value::String(text) => text,
                other => other.to_string(),
            };
            fields.iter().map(|(key, value)| (name(key), json(value))).collect()
        }
    }
}

/// Truncates text to one short line for a message.
pub fn shortened(text: &str) -> String {
    truncated(text.trim_end(), MAX_SHOWN).replace(char::is_control, " ")
}

/// Runs filters in this process, without resource limits.
#[cfg(test)]
pub(super) fn evaluate(filters: &[&Filter], take: Take, body: &[u8]) -> Vec<Outputs> {
    let filters: Vec<String> = filters.iter().map(|filter| filter.as_str().to_owned()).collect();
    Evaluator::default().run(&filters, take, body)
}
