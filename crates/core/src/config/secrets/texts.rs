//! Lists the strings in a system's settings.

use serde_json::{Map, Value};

/// A string in the settings.
pub(super) struct Text<'a> {
    /// The keys that lead to the string, without list indexes.
    pub(super) keys: Vec<String>,
    /// The name that describes the string: its key, or the option before it in a command.
    pub(super) label: String,
    pub(super) text: &'a mut String,
}

pub(super) fn texts(settings: &mut Map<String, Value>) -> Vec<Text<'_>> {
    let mut found = Vec::new();
    for (key, value) in settings {
        collect_texts(value, vec![key.clone()], key.clone(), &mut found);
    }
    found
}

fn collect_texts<'a>(value: &'a mut Value, keys: Vec<String>, label: String, found: &mut Vec<Text<'a>>) {
    match value {
        Value::String(text) => found.push(Text { keys, label, text }),
        Value::Object(table) => {
            for (key, value) in table {
                collect_texts(value, [&keys[..], std::slice::from_ref(key)].concat(), key.clone(), found);
            }
        }
        Value::Array(items) => {
            let mut option = None;
            for item in items {
                let word = item.as_str().filter(|word| word.starts_with('-')).map(str::to_owned);
                let label = option.filter(|_| word.is_none()).unwrap_or_else(|| label.clone());
                option = word.filter(|word| !word.contains('='));
                collect_texts(item, keys.clone(), label, found);
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
