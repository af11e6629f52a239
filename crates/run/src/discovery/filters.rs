//! Derives jq filters from example responses.

use std::collections::VecDeque;

use serde_json::Value;

use super::conventions::{FAILURES, OUTCOME_FIELDS, SUCCESS_FLAGS, has_word};

/// One step from a JSON value to one of its parts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step<'a> {
    Field(&'a str),
    Index(usize),
}

/// Every scalar in a document with its path, shortest paths first.
fn leaves(document: &Value) -> Vec<(Vec<Step<'_>>, &Value)> {
    let mut found = Vec::new();
    let mut pending = VecDeque::from([(Vec::new(), document)]);
    while let Some((path, value)) = pending.pop_front() {
        match value {
            Value::Object(fields) => {
                for (name, field) in fields {
                    pending.push_back((extended(&path, Step::Field(name)), field));
                }
            }
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    pending.push_back((extended(&path, Step::Index(index)), item));
                }
            }
            scalar => found.push((path, scalar)),
        }
    }
    found
}

fn extended<'a>(path: &[Step<'a>], step: Step<'a>) -> Vec<Step<'a>> {
    [path, &[step]].concat()
}

fn paths_to<'a>(document: &'a Value, text: &str) -> Vec<Vec<Step<'a>>> {
    leaves(document).into_iter().filter(|(_, leaf)| leaf.as_str() == Some(text)).map(|(path, _)| path).collect()
}

/// Follows a path as jq does: a missing part is null, and indexing a scalar is an error, here `None`.
fn at<'a>(document: &'a Value, path: &[Step<'_>]) -> Option<&'a Value> {
    path.iter().try_fold(document, |value, step| match (value, step) {
        (Value::Object(_) | Value::Null, Step::Field(name)) => Some(&value[*name]),
        (Value::Array(_) | Value::Null, Step::Index(index)) => Some(&value[*index]),
        _ => None,
    })
}

/// Formats a path as a filter. Field names come from the nodes, so unusual ones are quoted.
fn jq(path: &[Step<'_>]) -> String {
    let steps = path.iter().map(|step| match step {
        Step::Field(name) if is_identifier(name) => format!(".{name}"),
        Step::Field(name) => format!("[{}]", literal(&Value::from(*name))),
        Step::Index(index) => format!("[{index}]"),
    });
    let filter: String = steps.collect();
    if filter.starts_with('.') { filter } else { format!(".{filter}") }
}

/// Filters appear in messages, so this also escapes the control characters that JSON permits.
fn literal(value: &Value) -> String {
    let mut text = String::new();
    for c in value.to_string().chars() {
        if c.is_control() { text += &format!("\\u{:04x}", u32::from(c)) } else { text.push(c) }
    }
    text
}

fn is_identifier(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic()) && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// Whether a string in the document equals `value`.
pub(super) fn contains(document: &Value, value: &str) -> bool {
    !paths_to(document, value).is_empty()
}

/// The filter that extracts `value` from the response to a read. `absent` is the body for a missing key, if its status
/// is also 200.
pub(super) fn read_value(found: &Value, key: &str, value: &str, absent: Option<&Value>) -> Option<String> {
    let path = paths_to(found, value).into_iter().next()?;
    if let Some(index) = path.iter().position(|step| *step == Step::Field(key)) {
        // The response is `{KEY: VALUE}`, and filters do not know the key.
        if at(found, &path[..index])?.as_object()?.len() != 1 {
            return None;
        }
        return Some(format!("[{}[]? | {}][0]", jq(&path[..index]), jq(&path[index + 1..])));
    }
    let filter = jq(&path);
    Some(match absent.map(|absent| at(absent, &path)) {
        None | Some(Some(Value::Null)) => filter,
        Some(None) => format!("try {filter} catch null"),
        Some(Some(marker)) => format!("{filter} | if . == {} then null else . end", literal(marker)),
    })
}

/// The filter that extracts all entries from a dump in which `key` has `value`.
pub(super) fn dump_entries(dump: &Value, key: &str, value: &str) -> Option<String> {
    let paths = paths_to(dump, value);
    paths.iter().find_map(|path| map_entries(path, key)).or_else(|| {
        let keys = paths_to(dump, key);
        paths.iter().find_map(|path| keys.iter().find_map(|key| list_entries(key, path)))
    })
}

/// For `{KEY: VALUE}` or `{KEY: {"value": VALUE}}`, at any depth.
fn map_entries(path: &[Step<'_>], key: &str) -> Option<String> {
    let index = path.iter().position(|step| *step == Step::Field(key))?;
    let map = if index == 0 { String::new() } else { format!("{} | ", jq(&path[..index])) };
    let inner = [&[Step::Field("value")], &path[index + 1..]].concat();
    let entry = if inner.len() == 1 { String::new() } else { format!(" | {{key, value: {}}}", jq(&inner)) };
    Some(format!("{map}to_entries[]{entry}"))
}

/// For `[{"key": KEY, "value": VALUE}]` or `[[KEY, VALUE]]`, at any depth.
fn list_entries(key: &[Step<'_>], value: &[Step<'_>]) -> Option<String> {
    let shared = key.iter().zip(value).take_while(|(a, b)| a == b).count();
    let index = key[..shared].iter().rposition(|step| matches!(step, Step::Index(_)))?;
    Some(format!("{}[] | {{key: {}, value: {}}}", jq(&key[..index]), jq(&key[index + 1..]), jq(&value[index + 1..])))
}

/// The filter that extracts the messages of a log, oldest first. Both `lists` contain the two successive `messages`, but the
/// leader's and the follower's may have different shapes.
pub(super) fn log_entries(lists: [&Value; 2], messages: [&str; 2]) -> Option<String> {
    let [leader, follower] = lists.map(|list| message_filters(list, messages));
    if let Some(common) = leader.iter().find(|filter| follower.contains(filter)) {
        return Some(common.clone());
    }
    let (leader, follower) = (leader.first()?, follower.first()?);
    Some(format!("[({leader})? | strings] as $own | if $own == [] then ({follower})? | strings else $own[] end"))
}

/// The paths to two messages differ in one step, which is their position in a list or in a map with numbers as keys.
fn message_filters(list: &Value, messages: [&str; 2]) -> Vec<String> {
    let [earlier, later] = messages.map(|message| encoded_paths_to(list, message));
    let mut filters = Vec::new();
    for ((earlier, decoder), (later, _)) in earlier.iter().zip(&later) {
        let Some(index) = earlier.iter().zip(later).position(|(a, b)| a != b) else { continue };
        let (outer, inner) = (jq(&earlier[..index]), &earlier[index + 1..]);
        let items = match (earlier[index], later[index]) {
            _ if inner != &later[index + 1..] => continue,
            (Step::Index(a), Step::Index(b)) if a < b => format!("{outer}[]"),
            (Step::Index(_), Step::Index(_)) => format!("{outer} | reverse[]"),
            (Step::Field(key), _) if key.parse::<u64>().is_ok() => {
                format!("{outer} | to_entries | sort_by(.key | tonumber)[].value")
            }
            _ => continue,
        };
        let text = if inner.is_empty() { String::new() } else { format!(" | {}", jq(inner)) };
        filters.push(format!("{}{text}{decoder}", items.trim_start_matches(". | ")));
    }
    filters
}

/// The paths to `text`, or to a string that encodes it as JSON. Each comes with the filter that continues from there.
fn encoded_paths_to<'a>(document: &'a Value, text: &str) -> Vec<(Vec<Step<'a>>, String)> {
    let mut found = Vec::new();
    for (path, leaf) in leaves(document) {
        if leaf == text {
            found.push((path, String::new()));
        } else if let Some(Ok(inner)) = leaf.as_str().map(serde_json::from_str::<Value>)
            && let Some(rest) = paths_to(&inner, text).first()
        {
            found.push((path, format!(" | fromjson | {}", jq(rest))));
        }
    }
    found
}

/// A rule that is true for successful writes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct OkRule {
    pub(super) filter: String,
    /// Whether the other response explicitly reports a failure, as opposed to merely being different.
    pub(super) is_explicit: bool,
}

/// Finds a field that distinguishes `other` from all of the `successes`.
pub(super) fn ok_rule(successes: &[Value], other: &Value) -> Option<OkRule> {
    let mut paths: Vec<_> = leaves(successes.first()?).into_iter().chain(leaves(other)).map(|(path, _)| path).collect();
    // A list holds per-follower results, which do not decide the outcome.
    paths.retain(|path| path.iter().all(|step| matches!(step, Step::Field(_))) && rank(path).is_some());
    paths.sort_by_key(|path| (rank(path), path.len()));
    paths.iter().find_map(|path| distinguish(successes, other, path))
}

/// The position of a field's name in [`OUTCOME_FIELDS`]. A body that is a single word or Boolean comes first.
fn rank(path: &[Step<'_>]) -> Option<usize> {
    let Some(Step::Field(name)) = path.last() else { return Some(0) };
    OUTCOME_FIELDS.iter().position(|word| has_word(name, &[word]))
}

fn distinguish(successes: &[Value], other: &Value, path: &[Step<'_>]) -> Option<OkRule> {
    let good: Vec<&Value> = successes.iter().map(|success| at(success, path)).collect::<Option<_>>()?;
    let bad = at(other, path)?;
    let filter = if good.contains(&bad) {
        return None;
    } else if good.iter().all(|value| *value == good[0] && is_stable(value)) {
        format!("{} == {}", jq(path), literal(good[0]))
    } else if is_stable(bad) {
        format!("{} != {}", jq(path), literal(bad))
    } else {
        return None;
    };
    let text = format!("{} {bad}", jq(path)).to_lowercase();
    Some(OkRule { filter, is_explicit: *bad == false || FAILURES.iter().any(|word| text.contains(word)) })
}

/// Excludes counts, keys and times, which change from write to write.
fn is_stable(value: &Value) -> bool {
    match value {
        Value::String(text) => !text.contains(|c: char| c.is_ascii_digit()),
        other => other.is_boolean() || other.is_null(),
    }
}

/// The conventional rule for a response with a Boolean such as `success`.
pub(super) fn success_flag(response: &Value) -> Option<String> {
    SUCCESS_FLAGS.iter().find(|name| response[**name].is_boolean()).map(|name| format!(".{name} == true"))
}
