//! Explains a violation that the search found.

use super::search::Unplaced;
use crate::counterexample::Counterexample;
use crate::history::{Entry, History};
use crate::operation::{Kind, Outcome};
use crate::value::Value;

/// The most values that the explanation names.
const MAX_VALUES: usize = 6;

pub(super) fn explain(violation: &Unplaced<'_>, history: &History) -> Counterexample {
    let entry = violation.entry;
    let needed = entry.expected.unwrap_or(entry.value);
    let mut ids = violation.possible_values.clone();
    ids.sort_by_key(|id| (history.value(*id).text.len(), history.value(*id).text));
    let values: Vec<Value<'_>> = ids.iter().map(|id| history.value(*id)).collect();

    let mut example = Counterexample::new(history, related_operations(history, entry, needed, &ids), entry);
    let (number, needed) = (example.violating_operation, state(&[history.value(needed)]));
    let operation = if entry.kind == Kind::Read { "Read" } else { "Compare-and-set" };
    example.explanation = vec![
        format!("{operation} {number} requires the key to {needed}, but no valid order of the operations allows that."),
        format!("When it ended, the key could only {}.", state(&values)),
    ];
    if !violation.is_earliest {
        example.explanation.push("The search reached a limit earlier, so this may not be the first violation.".into());
    }
    example.possible_values = values.iter().map(|value| value.present().map(str::to_owned)).collect();
    example
}

/// The last write of the needed value and of each possible value, and the last operation that ended before `entry`.
fn related_operations<'a>(history: &'a History, entry: &'a Entry, needed: u32, possible: &[u32]) -> Vec<&'a Entry> {
    let started = &history.entries[..history.entries.partition_point(|other| other.start <= entry.end)];
    let latest_first: Vec<&Entry> =
        started.iter().rev().filter(|other| other.key == entry.key && *other != entry).collect();
    let previous = latest_first.iter().filter(|other| other.outcome == Outcome::Ok && other.precedes(entry));
    let mut related = vec![entry];
    related.extend(previous.max_by_key(|other| other.end));
    for value in possible.iter().take(MAX_VALUES).chain([&needed]) {
        related.extend(latest_first.iter().find(|other| other.may_write() && other.value == *value));
    }
    // A write with an unknown outcome could take effect at any time, unless an earlier operation has already seen it.
    if let Some(write) = related.iter().find(|other| other.value == needed && other.outcome == Outcome::Unknown) {
        let observer = latest_first.iter().find(|other| other.observed() == Some(needed) && other.precedes(entry));
        related.extend(observer.filter(|observer| !observer.precedes(write)));
    }
    related
}

/// Completes "the key could", as in `hold 1 or 2, or be absent`.
fn state(values: &[Value<'_>]) -> String {
    let mut names: Vec<String> = values.iter().filter(|value| !value.is_absent()).map(Value::to_string).collect();
    let absent = if names.len() < values.len() { ", or be absent" } else { "" };
    if names.len() > MAX_VALUES {
        let others = names.split_off(MAX_VALUES - 1).len();
        names.push(format!("one of {others} other values"));
    }
    match names.split_last() {
        None => "be absent".to_owned(),
        Some((only, [])) => format!("hold {only}{absent}"),
        Some((last, rest)) => format!("hold {} or {last}{absent}", rest.join(", ")),
    }
}
