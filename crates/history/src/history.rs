//! A validated history in compact form.

use crate::error::{InputError, name, quoted};
use crate::interner::Interner;
use crate::operation::{Kind, Operation, Outcome, TimeUnit};

/// Bounds memory use, and keeps every ID within 32 bits.
const MAX_OPERATIONS: usize = 50_000_000;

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
    pub(crate) is_absent: bool,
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

    pub(crate) fn is_ok(&self, kind: Kind) -> bool {
        self.kind == kind && self.outcome == Outcome::Ok
    }
}

/// A history with unique written values and sequential sessions, sorted by start time.
#[derive(Debug, Default)]
pub struct History {
    pub(crate) entries: Vec<Entry>,
    pub(crate) sessions: Interner,
    pub(crate) keys: Interner,
    pub(crate) values: Interner,
    pub(crate) time_unit: TimeUnit,
}

impl History {
    /// The operations in order of start time.
    pub fn operations(&self) -> impl ExactSizeIterator<Item = Operation<&str>> {
        self.entries.iter().map(|entry| self.resolve(entry))
    }

    pub(crate) fn resolve(&self, entry: &Entry) -> Operation<&str> {
        Operation {
            line: entry.line,
            session: self.sessions.get(entry.session),
            op: entry.kind,
            key: self.keys.get(entry.key),
            value: (!entry.is_absent).then(|| self.values.get(entry.value)),
            start: entry.start,
            end: (entry.outcome != Outcome::Unknown).then_some(entry.end),
            outcome: entry.outcome,
        }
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

/// Collects and validates operations, which may be added in any order.
#[derive(Debug, Default)]
pub struct HistoryBuilder {
    history: History,
    /// For each value, the index of the entry that wrote it.
    writers: Vec<Option<u32>>,
}

impl HistoryBuilder {
    pub fn new(time_unit: TimeUnit) -> Self {
        Self { history: History { time_unit, ..History::default() }, writers: Vec::new() }
    }

    /// Adds an operation. An empty value is equivalent to `None`.
    ///
    /// # Errors
    /// If the operation ends before it starts, or writes an empty or repeated value.
    pub fn push(&mut self, operation: Operation<&str>) -> Result<(), InputError> {
        let Operation { line, op: kind, start, outcome, .. } = operation;
        if self.history.entries.len() == MAX_OPERATIONS {
            return Err(InputError::new(
                line,
                format!("the history exceeds {MAX_OPERATIONS} operations; split it by key"),
            ));
        }
        let end = validated_end(&operation).map_err(|message| InputError::new(line, message))?;
        let text = operation.value.unwrap_or_default();
        let session = self.history.sessions.intern(operation.session);
        let key = self.history.keys.intern(operation.key);
        let value = self.history.values.intern_in(key, text);
        if kind == Kind::Write {
            self.claim_value(value, operation.key, text).map_err(|message| InputError::new(line, message))?;
        }
        let is_absent = text.is_empty();
        self.history.entries.push(Entry { line, start, end, session, key, value, is_absent, kind, outcome });
        Ok(())
    }

    /// Registers the next entry as the only writer of `value`.
    fn claim_value(&mut self, value: u32, key: &str, text: &str) -> Result<(), String> {
        if text.is_empty() {
            return Err("this write has no value; deletes are not supported, so write a unique tombstone value".into());
        }
        self.writers.resize(self.history.values.len(), None);
        if let Some(first) = self.writers[value as usize] {
            return Err(format!(
                "value {} is written twice to key {} (also on line {}); values must be unique per key, so that each \
                 read identifies one write",
                quoted(text),
                name(key),
                self.history.entries[first as usize].line
            ));
        }
        self.writers[value as usize] = Some(self.history.entries.len() as u32);
        Ok(())
    }

    /// Sorts the operations.
    ///
    /// # Errors
    /// If two operations of one session overlap.
    pub fn finish(self) -> Result<History, InputError> {
        let mut history = self.history;
        // Break ties by content, so that results do not depend on the order of the input.
        let content = |entry: &Entry| {
            (
                history.sessions.get(entry.session),
                history.keys.get(entry.key),
                entry.kind,
                history.values.get(entry.value),
            )
        };
        history
            .entries
            .sort_unstable_by(|a, b| a.interval().cmp(&b.interval()).then_with(|| content(a).cmp(&content(b))));
        history.check_sessions()?;
        Ok(history)
    }
}

fn validated_end(operation: &Operation<&str>) -> Result<i64, String> {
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
