//! Finds a number that a CSV history spells in two ways. pandas writes `7` as `7.0` in a column that has an empty cell.

use std::iter::once;

use super::results::{Analysis, KeyResult};
use crate::error::{name, quoted};
use crate::history::{Entry, History};

/// Adds a sentence to each counterexample if its key, or else another violated key, has such a number.
pub(super) fn explain(analysis: &mut Analysis, history: &History) {
    if history.syntax.is_some() || !analysis.keys.iter().any(has_violation) {
        return;
    }
    let mut is_violated = vec![false; history.keys.len()];
    for key in analysis.keys.iter().filter(|key| has_violation(key)) {
        if let Some(id) = history.keys.find(0, &key.key) {
            is_violated[id as usize] = true;
        }
    }
    let violated = history.entries.iter().filter(|entry| is_violated[entry.key as usize]);
    let Some(first) = sentence(history, violated) else { return };
    for example in analysis.guarantees.iter_mut().filter_map(|result| result.counterexample.as_mut()) {
        let own = history.keys.find(0, &example.key).and_then(|key| sentence(history, history.on_key(key)));
        example.explanation.push(own.unwrap_or_else(|| first.clone()));
    }
}

fn has_violation(key: &KeyResult) -> bool {
    key.is_violated() || key.read_your_writes_violations > 0 || key.monotonic_reads_violations > 0
}

fn sentence<'a>(history: &History, entries: impl Iterator<Item = &'a Entry>) -> Option<String> {
    for entry in entries {
        for id in once(entry.value).chain(entry.expected) {
            let text = history.values.get(id);
            let Some(integer) = as_integer(text) else { continue };
            if integer == history.initial.text || history.values.find(history.values.scope(id), &integer).is_some() {
                return Some(format!(
                    "Key {} has both {} and {} (line {}), and values are compared as text. Use one spelling per number.",
                    name(history.keys.get(entry.key)),
                    quoted(&integer),
                    quoted(text),
                    entry.line
                ));
            }
        }
    }
    None
}

/// The usual spelling of an integer that is written like `7.0`, `7,0` or `1e+16`.
fn as_integer(text: &str) -> Option<String> {
    if !text.starts_with(|c: char| c == '-' || c.is_ascii_digit()) {
        return None;
    }
    let integer = if text.contains('+') {
        text.parse::<f64>().ok()?.to_string()
    } else {
        // A comma before more zeros may separate thousands.
        text.strip_suffix(",0").or_else(|| text.trim_end_matches('0').strip_suffix('.'))?.to_owned()
    };
    integer.parse::<i128>().is_ok().then_some(integer)
}
