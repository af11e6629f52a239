//! A validated history in compact form.

use std::collections::BTreeMap;

use crate::edn::{self, Syntax};
use crate::error::{InputError, InvalidValue, name};
use crate::interner::Interner;
use crate::operation::{Kind, Operation, Outcome, TimeUnit};
use crate::value::Value;

/// Bounds memory use, and keeps every ID within 32 bits.
const MAX_OPERATIONS: usize = 50_000_000;
/// Upper estimates of the memory that a history and its check need, apart from text and from the search.
const BYTES_PER_OPERATION: usize = 110;
const BYTES_PER_SESSION: usize = 110;
const BYTES_PER_KEY: usize = 320;
const BYTES_PER_VALUE: usize = 110;
const BYTES_PER_NEMESIS_EVENT: usize = 200;
/// The ID of an initial value that no operation on the key mentions.
const UNUSED_INITIAL: u32 = u32::MAX - 1;

/// An operation whose strings are interned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) line: usize,
    pub(crate) start: i64,
    /// Equal to `start` if the end is unknown.
    pub(crate) end: i64,
    pub(crate) session: u32,
    pub(crate) key: u32,
    /// Identifies the pair of key and value.
    pub(crate) value: u32,
    /// The value that a compare-and-set expects.
    pub(crate) expected: Option<u32>,
    /// Whether `value` is the initial value.
    pub(crate) is_initial: bool,
    /// Whether [`Self::needed`] is the initial value.
    pub(crate) needs_initial: bool,
    pub(crate) kind: Kind,
    pub(crate) outcome: Outcome,
}

impl Entry {
    /// The latest time at which the operation can have taken effect.
    pub(crate) fn deadline(&self) -> i64 {
        if self.outcome == Outcome::Unknown { i64::MAX } else { self.end }
    }

    /// Real-time order. Equal timestamps are concurrent, because the clock cannot show which event came first.
    pub(crate) fn precedes(&self, other: &Self) -> bool {
        self.deadline() < other.start
    }

    pub(crate) fn interval(&self) -> (i64, i64) {
        (self.start, self.end)
    }

    /// Whether this is a write, delete or compare-and-set that did not certainly fail. A compare-and-set that changes
    /// nothing is only a read.
    pub(crate) fn may_write(&self) -> bool {
        self.kind == Kind::Write && self.outcome != Outcome::Fail && self.expected != Some(self.value)
    }

    pub(crate) fn is_acknowledged_write(&self) -> bool {
        self.may_write() && self.outcome == Outcome::Ok
    }

    /// The value that a read returned, or that a compare-and-set expects.
    pub(crate) fn needed(&self) -> u32 {
        self.expected.unwrap_or(self.value)
    }

    /// The value that a successful read or compare-and-set found.
    pub(crate) fn observed(&self) -> Option<u32> {
        let is_observer = self.outcome == Outcome::Ok && (self.kind == Kind::Read || self.expected.is_some());
        is_observer.then(|| self.needed())
    }

    /// Whether both are the same element of the history, rather than equal ones.
    pub(crate) fn is(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

/// An action of Jepsen's fault injector.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NemesisEvent {
    pub(crate) time: i64,
    pub(crate) line: usize,
    pub(crate) action: String,
}

/// A history with sequential sessions, sorted by start time.
#[derive(Debug, Default)]
pub struct History {
    pub(crate) entries: Vec<Entry>,
    pub(crate) sessions: Interner,
    pub(crate) keys: Interner,
    pub(crate) values: Interner,
    pub(crate) time_unit: TimeUnit,
    /// The notation of the source's values. `None` for plain text.
    pub(crate) syntax: Option<Syntax>,
    pub(crate) initial: Value<'static>,
    /// The keys that are assumed to start with another value, and the ID of that value.
    pub(crate) assumed_initial: BTreeMap<u32, u32>,
    /// Sorted by time.
    pub(crate) nemesis: Vec<NemesisEvent>,
}

impl History {
    /// The operations in order of start time. A compare-and-set appears as a write of its new value, and a delete as a
    /// write without a value.
    pub fn operations(&self) -> impl ExactSizeIterator<Item = Operation<&str>> {
        self.entries.iter().map(|entry| self.resolve(entry))
    }

    /// Makes every key start with a value instead of absent. For a Jepsen history, `text` is EDN or JSON like the file.
    /// Empty text means absent.
    ///
    /// # Errors
    /// If `text` is not one value in that notation.
    pub fn set_initial(&mut self, text: &str) -> Result<(), InvalidValue> {
        let initial = match self.syntax {
            Some(syntax) if !text.is_empty() => {
                edn::parse_value(text, syntax).map_err(|error| InvalidValue(error.message))?
            }
            _ => Value::string(text),
        };
        self.initial = initial.into_owned();
        self.assumed_initial.clear();
        self.mark_initial_values();
        Ok(())
    }

    pub(crate) fn mark_initial_values(&mut self) {
        for index in 0..self.entries.len() {
            let entry = self.entries[index];
            let initial = self.initial_id(entry.key);
            self.entries[index].is_initial = entry.value == initial;
            self.entries[index].needs_initial = entry.needed() == initial;
        }
    }

    /// Removes the operations on all other keys. Returns false, and changes nothing, if the key does not occur.
    #[must_use]
    pub fn retain_key(&mut self, key: &str) -> bool {
        let occurs = self.entries.iter().any(|entry| self.keys.get(entry.key) == key);
        self.entries.retain(|entry| !occurs || self.keys.get(entry.key) == key);
        occurs
    }

    /// Confirms that each write stores a new value, so that every guarantee can be checked on every key.
    ///
    /// # Errors
    /// If a write has no value or repeats one.
    pub fn require_unique_values(&self) -> Result<(), InputError> {
        let mut writers: Vec<Option<&Entry>> = vec![None; self.values.len()];
        for write in self.entries.iter().filter(|entry| entry.kind == Kind::Write) {
            let value = self.value(write.value);
            if value.is_absent() {
                return Err(InputError::new(write.line, "this write has no value"));
            }
            if let Some(first) = writers[write.value as usize].replace(write) {
                let key = name(self.keys.get(write.key));
                let message = format!("value {value} is written twice to key {key} (also on line {})", first.line);
                return Err(InputError::new(write.line, message));
            }
        }
        Ok(())
    }

    /// An upper estimate of the bytes that the history and its check need, apart from the search.
    pub fn memory_needed(&self) -> usize {
        self.entries.capacity() * size_of::<Entry>()
            + self.entries.len() * BYTES_PER_OPERATION
            + self.sessions.len() * BYTES_PER_SESSION
            + self.keys.len() * BYTES_PER_KEY
            + self.values.len() * BYTES_PER_VALUE
            + self.nemesis.len() * BYTES_PER_NEMESIS_EVENT
            // A buffer doubles when it grows, and the results have a copy of each key.
            + 2 * (self.sessions.text_bytes() + self.values.text_bytes())
            + 3 * self.keys.text_bytes()
    }

    /// The entries of one key, in order of start time.
    pub(crate) fn on_key(&self, key: u32) -> impl DoubleEndedIterator<Item = &Entry> + Clone {
        self.entries.iter().filter(move |entry| entry.key == key)
    }

    pub(crate) fn key(&self, id: u32) -> Value<'_> {
        typed(&self.keys, id)
    }

    pub(crate) fn value(&self, id: u32) -> Value<'_> {
        if id == UNUSED_INITIAL { self.initial.clone() } else { typed(&self.values, id) }
    }

    /// The ID of the initial value of a key.
    pub(crate) fn initial_id(&self, key: u32) -> u32 {
        let assumed = self.assumed_initial.get(&key).copied();
        assumed.or_else(|| self.values.find(scope(key, &self.initial), &self.initial.text)).unwrap_or(UNUSED_INITIAL)
    }

    /// A value in the notation of [`Self::set_initial`].
    pub(crate) fn notation(&self, id: u32) -> String {
        let value = self.value(id);
        if self.syntax.is_some() { edn::to_edn(&value) } else { value.text.into_owned() }
    }

    /// Another value of the same key that has the same text but another type, such as `7` for `"7"`.
    pub(crate) fn lookalike(&self, id: u32) -> Option<Value<'_>> {
        let value = self.value(id);
        let other = Value { is_literal: !value.is_literal, ..value };
        let is_used = id != UNUSED_INITIAL && self.values.find(self.values.scope(id) ^ 1, &other.text).is_some();
        (is_used || other == self.initial).then_some(other)
    }

    /// The text of a value in the results. A string keeps its quotes if only they distinguish it from another value.
    pub(crate) fn spelling(&self, id: u32) -> Option<String> {
        let value = self.value(id);
        let text = value.present()?;
        Some(if self.lookalike(id).is_some() { edn::to_edn(&value) } else { text.to_owned() })
    }

    pub(crate) fn resolve(&self, entry: &Entry) -> Operation<&str> {
        Operation {
            line: entry.line,
            session: self.sessions.get(entry.session),
            op: entry.kind,
            key: self.keys.get(entry.key),
            value: Some(self.values.get(entry.value)).filter(|text| !text.is_empty()),
            start: entry.start,
            end: (entry.outcome != Outcome::Unknown).then_some(entry.end),
            outcome: entry.outcome,
        }
    }

    fn content(&self, entry: &Entry) -> (&str, &str, Kind, &str, Option<&str>) {
        let (session, key) = (self.sessions.get(entry.session), self.keys.get(entry.key));
        (session, key, entry.kind, self.values.get(entry.value), entry.expected.map(|id| self.values.get(id)))
    }

    fn check_sessions(&self) -> Result<(), InputError> {
        let mut latest: Vec<Option<&Entry>> = vec![None; self.sessions.len()];
        for entry in &self.entries {
            if let Some(previous) = latest[entry.session as usize].replace(entry)
                && entry.start < previous.end
            {
                let message = format!(
                    "this operation of session {} starts at {}, but its operation on line {} runs until {}; \
                     overlapping operations must belong to different sessions",
                    name(self.sessions.get(entry.session)),
                    entry.start,
                    previous.line,
                    previous.end
                );
                return Err(InputError::new(entry.line, message));
            }
        }
        Ok(())
    }
}

/// Separates the values of different keys and types. The lowest bit marks a literal.
fn scope(key: u32, value: &Value<'_>) -> u32 {
    2 * key + u32::from(value.is_literal)
}

fn typed(interner: &Interner, id: u32) -> Value<'_> {
    Value { text: interner.get(id).into(), is_literal: interner.scope(id) % 2 == 1 }
}

/// Collects and validates operations, which may be added in any order.
#[derive(Debug, Default)]
pub struct HistoryBuilder {
    pub(crate) history: History,
}

impl HistoryBuilder {
    pub fn new(time_unit: TimeUnit) -> Self {
        Self { history: History { time_unit, ..History::default() } }
    }

    /// Adds an operation. An empty value is equivalent to `None`, and a write of `None` deletes the key.
    ///
    /// # Errors
    /// If the operation ends before it starts.
    pub fn push(&mut self, operation: Operation<&str>) -> Result<(), InputError> {
        self.push_typed(operation.map(Value::string), None)
    }

    /// Adds a compare-and-set: a write that succeeds only if the key holds `expected`, or is absent if that is `None`.
    ///
    /// # Errors
    /// If the operation ends before it starts.
    pub fn push_cas(&mut self, write: Operation<&str>, expected: Option<&str>) -> Result<(), InputError> {
        let write = Operation { op: Kind::Write, ..write };
        self.push_typed(write.map(Value::string), Some(Value::string(expected.unwrap_or_default())))
    }

    pub(crate) fn push_typed(
        &mut self,
        operation: Operation<Value<'_>>,
        expected: Option<Value<'_>>,
    ) -> Result<(), InputError> {
        let Operation { line, op: kind, start, outcome, .. } = operation;
        let History { entries, sessions, keys, values, .. } = &mut self.history;
        if entries.len() == MAX_OPERATIONS {
            return Err(InputError::new(
                line,
                format!("the history exceeds {MAX_OPERATIONS} operations; split it by key"),
            ));
        }
        let end = validated_end(&operation).map_err(|message| InputError::new(line, message))?;
        let session = sessions.intern(0, &operation.session.text);
        let key = keys.intern(scope(0, &operation.key), &operation.key.text);
        let value = operation.value.unwrap_or_default();
        let is_initial = value.is_absent();
        let needs_initial = expected.as_ref().unwrap_or(&value).is_absent();
        let value = values.intern(scope(key, &value), &value.text);
        let expected = expected.map(|expected| values.intern(scope(key, &expected), &expected.text));
        entries.push(Entry {
            line,
            start,
            end,
            session,
            key,
            value,
            expected,
            is_initial,
            needs_initial,
            kind,
            outcome,
        });
        Ok(())
    }

    /// See [`History::memory_needed`].
    pub fn memory_needed(&self) -> usize {
        self.history.memory_needed()
    }

    /// Sorts the operations.
    ///
    /// # Errors
    /// If two operations of one session overlap.
    pub fn finish(self) -> Result<History, InputError> {
        let mut history = self.history;
        let mut entries = std::mem::take(&mut history.entries);
        entries.sort_unstable_by_key(Entry::interval);
        // Break ties by content, so that results do not depend on the order of the input.
        for tied in entries.chunk_by_mut(|a, b| a.interval() == b.interval()) {
            tied.sort_by_key(|entry| history.content(entry));
        }
        history.entries = entries;
        history.check_sessions()?;
        Ok(history)
    }
}

fn validated_end(operation: &Operation<Value<'_>>) -> Result<i64, String> {
    let start = operation.start;
    match (operation.outcome, operation.end) {
        // The checker reserves this time for the initial state.
        _ if start == i64::MIN => Err(format!("the start time {start} is out of range")),
        (Outcome::Unknown, _) | (Outcome::Fail, None) => Ok(start),
        (Outcome::Ok, None) => {
            Err("the end time is missing; use the outcome `unknown` if there was no response".into())
        }
        (_, Some(end)) if end < start => Err(format!("the operation ends at {end}, before its start at {start}")),
        (_, Some(end)) => Ok(end),
    }
}
