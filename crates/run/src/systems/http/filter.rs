//! jq filters: how they are read and compiled, and what they make of an answer.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::fmt;
use std::ops::Range;
use std::thread;

use jaq_core::load::{Arena, File, Loader};
use jaq_core::{Compiler, Ctx, Vars, data, load, unwrap_valr};
use jaq_json::Val;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::systems::start::read_text;
use labctl_core::config::{Fields, Problems};

/// The longest filter: it is read and run on a stack of a fixed size.
const MAX_FILTER_BYTES: usize = 4_096;
/// The stack of a thread that reads or runs filters. The deepest nesting of a filter takes less.
pub(super) const STACK_BYTES: usize = 64 << 20;
/// The longest part of a value or an answer that a message shows, in characters.
const MAX_SHOWN: usize = 200;

/// A filter as it is run.
type Compiled = jaq_core::Filter<data::JustLut<Val>>;

/// A jq filter that compiles.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub(in crate::systems) struct Filter(String);

/// Why a text is no filter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NoFilter {
    /// What is wrong.
    pub(super) message: String,
    /// The bytes of the filter that are meant.
    pub(super) at: Range<usize>,
}

impl NoFilter {
    /// Something that is wrong with the whole of a text.
    fn whole(text: &str, message: impl Into<String>) -> Self {
        Self { message: message.into(), at: 0..text.len() }
    }
}

impl Filter {
    /// The filter of a key, or `default` if the key is absent or wrong, which is reported.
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
            Err(wrong) => {
                let at = place_within(problems, text, value.span(), wrong.at);
                problems.add(at, format!("{path}: {}", wrong.message));
                default
            }
        }
    }

    /// Compiles a filter.
    ///
    /// # Errors
    /// What the compiler says, and about which part of the text.
    pub(super) fn parse(text: &str) -> Result<Self, NoFilter> {
        if text.len() > MAX_FILTER_BYTES {
            let message = format!("a filter has at most {MAX_FILTER_BYTES} bytes, and this one has {}", text.len());
            return Err(NoFilter::whole(text, message));
        }
        let compile = || compile(text).map(|_| Self(text.to_owned()));
        on_a_large_stack(compile).unwrap_or_else(|| Err(NoFilter::whole(text, "the filter cannot be compiled")))
    }

    /// A filter of a preset.
    ///
    /// # Panics
    /// When it does not compile: it is a constant.
    #[expect(clippy::panic, reason = "whether a constant compiles is decided where it is written")]
    pub(super) fn constant(text: &str) -> Self {
        match Self::parse(text) {
            Ok(filter) => filter,
            Err(wrong) => panic!("{text}: {}", wrong.message),
        }
    }

    /// The filter as it was written.
    pub(super) fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for Filter {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Self::parse(&text).map_err(|wrong| wrong.message)
    }
}

impl fmt::Display for Filter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Where a part of a text stands, if the file has the text as it is, without escapes; else where the text stands.
fn place_within(problems: &Problems<'_>, text: &str, span: Range<usize>, part: Range<usize>) -> Range<usize> {
    match problems.text_at(&span).find(text) {
        Some(start) => {
            let start = span.start + start;
            // What is missing at the end is meant there.
            start + part.start..start + part.end.max(part.start + 1)
        }
        None => span,
    }
}

/// What `work` returns on a thread that has room for deep nesting. `None` if it panicked, or there is no thread.
fn on_a_large_stack<T: Send>(work: impl FnOnce() -> T + Send) -> Option<T> {
    thread::scope(|scope| {
        let thread = thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, work).ok()?;
        thread.join().ok()
    })
}

/// Compiles a filter, with the definitions of jq's own library.
fn compile(text: &str) -> Result<Compiled, NoFilter> {
    let definitions = jaq_core::defs().chain(jaq_std::defs()).chain(jaq_json::defs());
    let functions = jaq_core::funs().chain(jaq_std::funs()).chain(jaq_json::funs());
    let arena = Arena::default();
    let modules = Loader::new(definitions).load(&arena, File { code: text, path: () });
    let modules = modules.map_err(|errors| {
        let first = errors.into_iter().find_map(|(_, error)| of_loading(error));
        located(text, first)
    })?;
    Compiler::default().with_funs(functions).compile(modules).map_err(|errors| {
        let first = errors.into_iter().flat_map(|(_, errors)| errors).next();
        let undefined = first.map(|(name, kind)| (format!("there is no {} {name}", kind.as_str()), name));
        located(text, undefined)
    })
}

/// What could not be read of a filter, and where.
fn of_loading(error: load::Error<&str>) -> Option<(String, &str)> {
    match error {
        load::Error::Io(errors) => errors.into_iter().next().map(|(path, message)| (message, path)),
        load::Error::Lex(errors) => {
            let (expected, found) = errors.into_iter().next()?;
            let shown = found.chars().next().map_or("the end".to_owned(), |found| format!("`{found}`"));
            Some((format!("expected a {}, found {shown}", expected.as_str()), &found[..found.len().min(1)]))
        }
        load::Error::Parse(errors) => {
            let (expected, found) = errors.into_iter().next()?;
            let shown = if found.is_empty() { "the end".to_owned() } else { format!("`{found}`") };
            Some((format!("expected {}, found {shown}", expected.as_str()), found))
        }
    }
}

/// A problem with the place of a part of `text` in it.
fn located(text: &str, problem: Option<(String, &str)>) -> NoFilter {
    let Some((message, part)) = problem else { return NoFilter::whole(text, "it is no filter") };
    let offset = (part.as_ptr() as usize).wrapping_sub(text.as_ptr() as usize);
    let at = if offset <= text.len() { offset..(offset + part.len()).min(text.len()) } else { 0..text.len() };
    NoFilter { message, at }
}

/// How many outputs of a filter are wanted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Take {
    First,
    All,
}

/// What one filter gave: its outputs, or its own message.
pub(super) type Outputs = Result<Vec<Value>, String>;

/// Filters that were compiled before.
#[derive(Default)]
pub(super) struct Evaluator(HashMap<String, Compiled>);

impl Evaluator {
    /// What each filter gives for an answer.
    pub(super) fn run(&mut self, filters: &[String], take: Take, body: &[u8]) -> Vec<Outputs> {
        let input = input(body);
        filters.iter().map(|filter| self.outputs(filter, take, input.clone())).collect()
    }

    fn outputs(&mut self, text: &str, take: Take, input: Val) -> Outputs {
        let filter = match self.0.entry(text.to_owned()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(compile(text).map_err(|wrong| wrong.message)?),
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

/// An answer as filters see it: JSON, or else a text without the line break at its end.
fn input(body: &[u8]) -> Val {
    serde_json::from_slice(body).unwrap_or_else(|_| {
        let text = String::from_utf8_lossy(body);
        Val::from(text.trim_end_matches(['\r', '\n']).to_owned())
    })
}

/// A value of jq as JSON. Numbers that JSON does not have become null.
fn json(value: &Val) -> Value {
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

/// The beginning of a text, on one line.
pub(super) fn shortened(text: &str) -> String {
    let mut rest = text.trim_end().chars();
    let start: String = rest.by_ref().take(MAX_SHOWN).map(|c| if c.is_control() { ' ' } else { c }).collect();
    if rest.next().is_some() { format!("{start}...") } else { start }
}

/// What filters give, without limits.
#[cfg(test)]
pub(super) fn evaluate(filters: &[&Filter], take: Take, body: &[u8]) -> Vec<Outputs> {
    let filters: Vec<String> = filters.iter().map(|filter| filter.as_str().to_owned()).collect();
    Evaluator::default().run(&filters, take, body)
}
