//! Turns a violation into a counterexample with an explanation in words.

use hashbrown::HashSet;
use labctl_text::list_of_choices;

use super::anomaly::Anomaly;
use super::search::Proof;
use crate::counterexample::Counterexample;
use crate::error::name;
use crate::history::{Entry, History};
use crate::operation::{Kind, Outcome};

/// The most operations that a reader can be expected to order by hand.
const MAX_OPERATIONS: usize = 12;

pub(super) fn anomaly(anomaly: Anomaly<'_>, history: &History) -> Counterexample {
    let mut list = List { history, entries: anomaly.entries().collect(), violating: anomaly.read() };
    let sentences = match anomaly {
        Anomaly::InvalidRead { read } => {
            let write = nearest_write(history, read);
            list.entries.extend(write);
            list.invalid_read(write)
        }
        Anomaly::OldValue { newer, order, write, newer_write, .. } => list.old_value(newer, order, write, newer_write),
    };
    list.finish(sentences)
}

/// Explains why the operations that end with `last` have no valid order. Without a short proof of that, a `later`
/// anomaly is the better counterexample.
pub(super) fn unplaced(
    last: &Entry,
    proof: Option<Proof<'_>>,
    later: Option<Anomaly<'_>>,
    history: &History,
) -> Counterexample {
    let length = match proof {
        Some(Proof { entries, observers, violating }) if entries.len() <= MAX_OPERATIONS => {
            let list = List { history, entries, violating };
            let sentences = list.no_order(&observers);
            return list.finish(sentences);
        }
        Some(proof) => format!("The shortest proof found has {} operations, so it is not listed.", proof.entries.len()),
        None => "No short proof was found.".to_owned(),
    };
    let claim = format!(
        "The operations on key {} up to the end of the one on line {} have no valid order.",
        name(history.keys.get(last.key)),
        last.line
    );
    if let Some(later) = later {
        let mut example = anomaly(later, history);
        example.explanation.extend(["There is also an earlier violation.".to_owned(), claim, length]);
        return example;
    }
    let list = List { history, entries: vec![last], violating: last };
    list.finish(vec![claim, length, "This operation alone does not prove the violation.".to_owned()])
}

/// The attempt that comes closest to explaining a read for which there is no write.
fn nearest_write<'a>(history: &'a History, read: &Entry) -> Option<&'a Entry> {
    let attempts = history.on_key(read.key).filter(|entry| entry.kind == Kind::Write && entry.value == read.needed());
    let mut failed = attempts.clone().filter(|write| write.outcome == Outcome::Fail && !read.precedes(write));
    let failed_write = failed.clone().rfind(|write| write.expected.is_none());
    // A compare-and-set usually fails for a good reason, so it is the least likely cause.
    failed_write.or_else(|| attempts.clone().find(|write| write.may_write())).or_else(|| failed.next_back())
}

/// The operations of a counterexample.
struct List<'a> {
    history: &'a History,
    entries: Vec<&'a Entry>,
    violating: &'a Entry,
}

impl List<'_> {
    fn finish(self, mut explanation: Vec<String>) -> Counterexample {
        if let Some(id) = self.history.assumed_initial.get(&self.violating.key) {
            let value = self.history.value(*id);
            explanation
                .push(format!("The key must have started with {value}, which was found before any write of it."));
        }
        let possible_values = possible_values(self.history, self.violating);
        Counterexample {
            explanation,
            possible_values,
            ..Counterexample::new(self.history, self.entries, self.violating)
        }
    }

    fn invalid_read(&self, write: Option<&Entry>) -> Vec<String> {
        let (subject, result) = (self.subject(self.violating), self.result(self.violating));
        let needed = self.violating.needed();
        let mut sentences = match write {
            Some(write) if write.outcome == Outcome::Fail => vec![
                format!("{subject} {result}, but operation {}, which would explain that, failed.", self.number(write)),
                "If a failed write can still take effect, record its outcome as unknown.".to_owned(),
            ],
            _ if self.history.value(needed).is_absent() => {
                vec![format!(
                    "{subject} {result}, but it starts with {} and had not been deleted.",
                    self.history.value(self.history.initial_id(self.violating.key))
                )]
            }
            Some(_) => vec![format!("{subject} {result} before the first write of that value started.")],
            None => vec![format!("{subject} {result}, but no operation wrote that value to this key.")],
        };
        if let Some(other) = self.history.lookalike(needed) {
            sentences.push(format!("The value {other} also occurs, but it has a different type."));
        }
        sentences
    }

    fn old_value(
        &self,
        newer: &Entry,
        order: Option<[&Entry; 2]>,
        write: Option<&Entry>,
        newer_write: &Entry,
    ) -> Vec<String> {
        let (subject, result) = (self.subject(self.violating), self.result(self.violating));
        let new = self.noun(newer_write.value);
        let witness = self.evidence(newer, newer_write);
        let rule = format!("{subject} started after operation {witness}, so it must see {new} or a newer value.");
        let Some(([first, second], write)) = order.zip(write) else {
            return vec![rule, format!("Instead, it {result}, as in the initial state.")];
        };
        let old = self.noun(write.value);
        let (first, second) = (self.evidence(first, write), self.evidence(second, newer_write));
        vec![
            format!("Operation {first} before operation {second}, so {new} is newer than {old}."),
            rule,
            format!("Instead, it {result}, although no operation could have restored that state in between."),
        ]
    }

    fn no_order(&self, observers: &[&Entry]) -> Vec<String> {
        let mut sentences = Vec::new();
        for observer in observers {
            let needed = observer.needed();
            let writes = self.entries.iter().filter(|it| it.may_write() && it.value == needed && !it.is(observer));
            let writes = writes.filter(|write| !observer.precedes(write));
            let mut sources: Vec<String> = writes.map(|write| format!("operation {}", self.number(write))).collect();
            if observer.needs_initial {
                sources.insert(0, "the initial state".to_owned());
            }
            let (subject, result) = (self.subject(observer), self.result(observer));
            sentences.push(if sources.is_empty() {
                format!("{subject} {result}, which no operation can explain in time.")
            } else {
                format!("{subject} {result}, which only {} can explain.", list_of_choices(sources))
            });
        }
        sentences.push("Any other write of these values was overwritten too early or started too late.".to_owned());
        sentences.push(
            "Each write takes effect at most once, so no order of these operations gives these results.".to_owned(),
        );
        sentences
    }

    fn number(&self, entry: &Entry) -> usize {
        Counterexample::number(&self.entries, entry)
    }

    /// Names a read or compare-and-set at the start of a sentence.
    fn subject(&self, observer: &Entry) -> String {
        let name = if observer.kind == Kind::Read { "Read" } else { "Compare-and-set" };
        format!("{name} {}", self.number(observer))
    }

    /// Completes [`Self::subject`], as in `returned 3`.
    fn result(&self, observer: &Entry) -> String {
        let value = self.history.value(observer.needed());
        match (observer.kind, observer.outcome, value.is_absent()) {
            (_, Outcome::Unknown, true) => "takes effect only if it finds the key absent".to_owned(),
            (_, Outcome::Unknown, false) => format!("takes effect only if it finds {value}"),
            (_, _, true) => "found the key absent".to_owned(),
            (Kind::Read, ..) => format!("returned {value}"),
            (Kind::Write, ..) => format!("found {value}"),
        }
    }

    /// The number of an operation and its relation to `write`, as in `2 wrote "a"` or `3 returned "a"`.
    fn evidence(&self, entry: &Entry, write: &Entry) -> String {
        let (number, value) = (self.number(entry), self.history.value(write.value));
        if !entry.is(write) {
            format!("{number} {}", self.result(entry))
        } else if value.is_absent() {
            format!("{number} deleted the key")
        } else {
            format!("{number} wrote {value}")
        }
    }

    fn noun(&self, value: u32) -> String {
        let value = self.history.value(value);
        if value.is_absent() { "the deletion".to_owned() } else { value.to_string() }
    }
}

/// The other values that had not certainly been overwritten when `read` started. Empty if the key has unique values.
fn possible_values(history: &History, read: &Entry) -> Vec<Option<String>> {
    let writes = history.on_key(read.key).filter(|entry| entry.may_write());
    let mut written = HashSet::new();
    if writes.clone().all(|write| write.expected.is_none() && !write.is_initial && written.insert(write.value)) {
        return Vec::new();
    }
    let last_start = writes.clone().filter(|write| write.precedes(read)).map(|write| write.start).max();
    let recent =
        writes.filter(|write| !write.is(read) && !read.precedes(write) && Some(write.deadline()) >= last_start);
    let mut ids: Vec<u32> = recent.map(|write| write.value).collect();
    if last_start.is_none() {
        ids.push(history.initial_id(read.key));
    }
    ids.retain(|id| *id != read.needed());
    ids.sort_by_key(|id| (history.value(*id).text.len(), history.value(*id).text, *id));
    ids.dedup();
    ids.into_iter().map(|id| history.spelling(id)).collect()
}
