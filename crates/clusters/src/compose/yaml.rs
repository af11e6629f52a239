//! Converts Compose files and the YAML output of Compose to JSON values.

use std::collections::BTreeMap;

use serde_json::{Map, Number, Value};
use yaml_rust2::parser::{Event, Parser};
use yaml_rust2::scanner::TScalarStyle;

const MAX_DEPTH: usize = 64;
/// Limits the expansion of aliases, which can be exponential in a file that Compose has not validated.
const MAX_COPIED_BYTES: usize = 16 << 20;

/// Parses the first YAML document.
pub(super) fn parse(text: &str) -> Result<Value, String> {
    let mut document = Document::default();
    let mut parser = Parser::new_from_str(text);
    loop {
        match parser.next_token().map_err(|error| error.to_string())?.0 {
            Event::DocumentEnd | Event::StreamEnd => return Ok(document.root),
            event => document.on_event(event),
        }
        if document.open.len() > MAX_DEPTH || document.copied_bytes > MAX_COPIED_BYTES {
            return Err("it is nested too deeply, or its aliases expand to too much data".to_owned());
        }
    }
}

/// The approximate memory that a value needs. Nesting is penalized, because aliases can also build deep values.
fn weight(value: &Value, depth: usize) -> usize {
    let inner = match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().map(|item| weight(item, depth + 1)).sum(),
        Value::Object(entries) => entries.iter().map(|(key, item)| key.len() + weight(item, depth + 1)).sum(),
        _ => 0,
    };
    inner + size_of::<Value>() * depth
}

/// A partially parsed document.
#[derive(Default)]
struct Document {
    root: Value,
    /// The lists and tables that are still open, each with its anchor.
    open: Vec<(Open, usize)>,
    /// Values by anchor. Compose 1.x uses anchors for values that several services share.
    anchored: BTreeMap<usize, Value>,
    copied_bytes: usize,
}

enum Open {
    List(Vec<Value>),
    /// The entries so far, and the key that is waiting for its value.
    Table(Map<String, Value>, Option<String>),
}

impl Document {
    fn on_event(&mut self, event: Event) {
        match event {
            Event::SequenceStart(anchor, _) => self.open.push((Open::List(Vec::new()), anchor)),
            Event::MappingStart(anchor, _) => self.open.push((Open::Table(Map::new(), None), anchor)),
            Event::SequenceEnd | Event::MappingEnd => match self.open.pop() {
                Some((Open::List(items), anchor)) => self.add(Value::Array(items), anchor),
                Some((Open::Table(entries, _), anchor)) => self.add(Value::Object(entries), anchor),
                None => {}
            },
            Event::Scalar(text, style, anchor, _) => {
                let is_key = matches!(self.open.last(), Some((Open::Table(_, None), _)));
                let is_text = is_key || style != TScalarStyle::Plain;
                self.add(if is_text { Value::String(text) } else { plain(text) }, anchor);
            }
            Event::Alias(anchor) => {
                let value = self.anchored.get(&anchor).cloned().unwrap_or_default();
                self.copied_bytes += weight(&value, 1);
                self.add(value, 0);
            }
            Event::Nothing | Event::StreamStart | Event::StreamEnd | Event::DocumentStart | Event::DocumentEnd => {}
        }
    }

    /// Adds a value to the innermost open collection. An `anchor` of 0 means none.
    fn add(&mut self, value: Value, anchor: usize) {
        if anchor > 0 {
            self.anchored.insert(anchor, value.clone());
        }
        match self.open.last_mut() {
            None => self.root = value,
            Some((Open::List(items), _)) => items.push(value),
            Some((Open::Table(entries, key), _)) => match (key.take(), value) {
                (Some(key), value) if key == "<<" => merge(entries, value),
                (Some(key), value) => drop(entries.insert(key, value)),
                (None, Value::String(name)) => *key = Some(name),
                // Compose only prints string keys.
                (None, _) => *key = Some(String::new()),
            },
        }
    }
}

/// Applies a merge key. Explicit entries and earlier merges take precedence.
fn merge(entries: &mut Map<String, Value>, merged: Value) {
    match merged {
        Value::Array(tables) => tables.into_iter().for_each(|table| merge(entries, table)),
        Value::Object(table) => {
            for (key, value) in table {
                entries.entry(key).or_insert(value);
            }
        }
        _ => {}
    }
}

/// Interprets an unquoted scalar. docker-compose 1.x prints YAML 1.1, in which `1234e56`, `0o755` and `0899` are
/// strings, whereas YAML 1.2 reads them as numbers. A scalar is therefore a number only if both versions agree.
fn plain(text: String) -> Value {
    match text.as_str() {
        "" | "~" | "null" => return Value::Null,
        "true" => return Value::Bool(true),
        "false" => return Value::Bool(false),
        _ => {}
    }
    let digits = text.strip_prefix('-').unwrap_or(&text);
    let is_decimal = digits.starts_with(|first: char| first.is_ascii_digit());
    let whole = digits.split('.').next().unwrap_or_default();
    if !is_decimal || whole.len() > 1 && whole.starts_with('0') {
        return Value::String(text);
    }
    let has_sign = digits.split_once(['e', 'E']).is_none_or(|(_, exponent)| exponent.starts_with(['+', '-']));
    let fraction = || text.parse().ok().filter(|_| digits.contains('.') && has_sign).and_then(Number::from_f64);
    let number = text.parse::<i64>().ok().map(Number::from).or_else(fraction);
    number.map_or(Value::String(text), Value::Number)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn output_of_both_compose_versions_is_parsed() {
        let printed = "services:\n  a:\n    command:\n    - --q\n    - '3'\n    environment:\n      \"N\": 1\n      P: null\n      \
                       S: \"true\"\n    deploy: {cpus: 0.5}\n    networks: &id001\n      lab: null\n  b:\n    networks: *id001\n\
                       volumes: {}\nversion: '3.8'\n";
        let read = parse(printed).unwrap();
        let service = json!({
            "command": ["--q", "3"], "environment": { "N": 1, "P": null, "S": "true" }, "deploy": { "cpus": 0.5 },
            "networks": { "lab": null },
        });
        let other = json!({ "networks": { "lab": null } });
        assert_eq!(read, json!({ "services": { "a": service, "b": other }, "volumes": {}, "version": "3.8" }));
        assert!(parse("a: [").is_err());
        assert_eq!(parse(""), Ok(Value::Null));
    }

    #[test]
    fn merge_keys_supply_defaults() {
        let read = parse("a: &a {x: 1, y: 1}\nb: {y: 2, <<: [*a]}\nc: {<<: *a, x: 3}").unwrap();
        assert_eq!((&read["b"], &read["c"]), (&json!({ "x": 1, "y": 2 }), &json!({ "x": 3, "y": 1 })));
    }

    #[test]
    fn exponential_aliases_and_deep_nesting_are_rejected() {
        let doubling: String = (1..60).map(|n| format!("k{n}: &a{n} [*a{0}, *a{0}]\n", n - 1)).collect();
        assert!(parse(&format!("k: &a0 {}\n{doubling}", "x".repeat(10_000))).is_err());
        assert!(parse(&"- ".repeat(10_000)).is_err());
    }

    /// The inputs are in the form that docker-compose 1.29.2 prints.
    #[test]
    fn ambiguous_numbers_remain_strings() {
        for text in ["1234e56", "12e3", "1.5e7", "0o755", "0899", "08", "-08.5", "infinity", "nan", "1.2.3", "1e+06"] {
            assert_eq!(parse(&format!("a: {text}")).unwrap(), json!({ "a": text }));
        }
        let numbers = parse("[5, -7, 0, 0.25, 1.0e+20, 99999999999999999999]").unwrap();
        assert_eq!(numbers, json!([5, -7, 0, 0.25, 1.0e20, "99999999999999999999"]));
    }
}
