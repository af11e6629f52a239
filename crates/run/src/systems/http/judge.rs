//! What an answer means, by the rules of a mapping.

use std::collections::BTreeMap;

use serde_json::Value;

use super::client::HttpAnswer;
use super::filter::{Filter, Outputs, shortened};
use super::request::{Exchange, Status};
use super::settings::{ReadRules, WriteRules};
use crate::systems::explained::{ABSENT, Rule};
use crate::systems::session::{Found, WriteAnswer};
use labctl_core::model::{Version, WriteOutcome};

/// What follows from an answer, and what each rule made of it.
#[derive(Debug)]
pub(super) struct Judged<T> {
    pub(super) rules: Vec<Rule>,
    pub(super) result: T,
}

/// What a node holds: values and versions by key.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Entries {
    pub(super) store: BTreeMap<String, String>,
    pub(super) versions: BTreeMap<String, u64>,
}

impl WriteRules {
    /// The filters that are run on an answer, with their keys.
    pub(super) fn filters(&self) -> Vec<(&'static str, &Filter)> {
        let ok = self.ok.iter().map(|filter| ("write.ok", filter));
        ok.chain(self.version.iter().map(|filter| ("write.version", filter))).collect()
    }

    /// What became of a write that was answered.
    pub(super) fn judge(&self, answer: &HttpAnswer, outputs: Vec<Outputs>) -> Judged<WriteAnswer> {
        let mut outputs = outputs.into_iter();
        let mut rules = vec![status_rule("write.status", &self.exchange, answer.status)];
        let mut rejected = reject_status(&self.exchange, answer);
        if let Some(filter) = &self.ok
            && let Some(output) = outputs.next()
        {
            let success = first(output).and_then(|output| match output {
                Value::Bool(is_ok) => Ok(is_ok),
                other => Err(format!("it gave {}, neither true nor false", shown(&other))),
            });
            rules.push(rule("write.ok", filter.as_str(), success.clone().map(|is_ok| is_ok.to_string())));
            rejected = rejected.or_else(|| match success {
                Ok(true) => None,
                Ok(false) => Some((WriteOutcome::Failed, answered("ok gave false", answer))),
                Err(message) => Some((WriteOutcome::Unknown, rule_failed("ok", filter, &message, answer))),
            });
        }
        let mut number = None;
        if let Some(filter) = &self.version
            && let Some(output) = outputs.next()
        {
            let read = first(output).and_then(|output| version(&output));
            rules.push(rule("write.version", filter.as_str(), read.clone().map(told)));
            match read {
                Ok(version) => number = version,
                // Of a refusal it is welcome, and not missed.
                Err(message) => {
                    let failed = || (WriteOutcome::Unknown, rule_failed("version", filter, &message, answer));
                    rejected.get_or_insert_with(failed);
                }
            }
        }
        let (outcome, error) = rejected.map_or((WriteOutcome::Ok, None), |(outcome, why)| (outcome, Some(why)));
        Judged { rules, result: WriteAnswer { outcome, version: number, error, ..WriteAnswer::ok() } }
    }
}

impl ReadRules {
    /// The filters that are run on an answer, with their keys.
    pub(super) fn filters(&self) -> Vec<(&'static str, &Filter)> {
        let version = self.version.iter().map(|filter| ("read.version", filter));
        std::iter::once(("read.value", &self.value)).chain(version).collect()
    }

    /// What a node that was read from has.
    pub(super) fn judge(&self, answer: &HttpAnswer, outputs: Vec<Outputs>) -> Judged<Result<Option<Found>, String>> {
        if self.absent.iter().any(|absent| absent.get() == answer.status) {
            let rules = vec![rule(ABSENT, &list(&self.absent), Ok("the node does not have the key".to_owned()))];
            return Judged { rules, result: Ok(None) };
        }
        let mut outputs = outputs.into_iter();
        let value = first(outputs.next().unwrap_or_else(|| Ok(Vec::new()))).and_then(|output| text(&output));
        let told_value =
            value.clone().map(|value| value.unwrap_or_else(|| "null: it does not have the key".to_owned()));
        let mut rules = vec![
            status_rule("read.status", &self.exchange, answer.status),
            rule("read.value", self.value.as_str(), told_value),
        ];
        let mut number = Ok(None);
        if let Some(filter) = &self.version
            && let Some(output) = outputs.next()
        {
            let read = first(output).and_then(|output| version(&output));
            rules.push(rule("read.version", filter.as_str(), read.clone().map(told)));
            number = read.map_err(|message| rule_failed("version", filter, &message, answer));
        }
        let result = match (reject_status(&self.exchange, answer), value) {
            (Some((_, why)), _) => Err(why),
            (None, Err(message)) => Err(rule_failed("value", &self.value, &message, answer)),
            (None, Ok(None)) => Ok(None),
            (None, Ok(Some(value))) => number.map(|version| Some(Found { value, version })),
        };
        Judged { rules, result }
    }
}

/// What a node that was dumped holds. `is_log`: each output of `entries` is one message of a log.
pub(super) fn dump(
    exchange: &Exchange,
    entries: &Filter,
    is_log: bool,
    answer: &HttpAnswer,
    outputs: Vec<Outputs>,
) -> Judged<Result<Entries, String>> {
    let outputs = outputs.into_iter().next().unwrap_or_else(|| Ok(Vec::new()));
    let read = outputs.and_then(|outputs| if is_log { log(outputs) } else { pairs(outputs) });
    let count = |entries: &Entries| {
        let first = entries.store.iter().next();
        let first = first.map(|(key, value)| format!(", first {key} = {}", shortened(value))).unwrap_or_default();
        format!("{} entries{first}", entries.store.len())
    };
    let rules = vec![
        status_rule("dump.status", exchange, answer.status),
        rule("dump.entries", entries.as_str(), read.as_ref().map(count).map_err(Clone::clone)),
    ];
    let result = match reject_status(exchange, answer) {
        Some((_, why)) => Err(why),
        None => read.map_err(|message| rule_failed("entries", entries, &message, answer)),
    };
    Judged { rules, result }
}

/// Whether an answer that is nothing but a status is one of success.
pub(super) fn plain(key: &'static str, exchange: &Exchange, answer: &HttpAnswer) -> Judged<Result<(), String>> {
    let result = reject_status(exchange, answer).map_or(Ok(()), |(_, why)| Err(why));
    Judged { rules: vec![status_rule(key, exchange, answer.status)], result }
}

/// A store of entries with `key`, `value` and perhaps `version`.
fn pairs(outputs: Vec<Value>) -> Result<Entries, String> {
    let mut entries = Entries::default();
    for output in outputs {
        let refuse = |what: &str| format!("it gave {}{what}", shown(&output));
        let Value::Object(fields) = &output else { return Err(refuse(", not an object with key and value")) };
        let field = |name: &str| fields.get(name).unwrap_or(&Value::Null);
        let key = text(field("key"))?.ok_or_else(|| refuse(", which has no key"))?;
        let Some(value) = text(field("value"))? else { continue };
        if let Some(version) = version(field("version"))? {
            entries.versions.insert(key.clone(), version.get());
        }
        entries.store.insert(key, value);
    }
    Ok(entries)
}

/// The messages of a log by their places, from `#0001`.
fn log(outputs: Vec<Value>) -> Result<Entries, String> {
    let mut store = BTreeMap::new();
    for (place, output) in (1..).zip(outputs) {
        let message = text(&output)?.ok_or("it gave null, not a message")?;
        store.insert(format!("#{place:04}"), message);
    }
    Ok(Entries { store, versions: BTreeMap::new() })
}

/// How a write has ended whose status is none of success, and why it is none. `None` of success.
fn reject_status(exchange: &Exchange, answer: &HttpAnswer) -> Option<(WriteOutcome, String)> {
    let code = answer.status;
    match (code, &answer.location) {
        _ if exchange.accepts(code) => None,
        (300..=399, Some(to)) => {
            let to = shortened(to);
            let why = format!("status {code}: it redirects to {to}, which labctl does not follow");
            Some((WriteOutcome::Unknown, why))
        }
        (400.., _) => {
            let body = shortened(&page_text(&String::from_utf8_lossy(&answer.body)));
            Some((WriteOutcome::Failed, joined([&format!("status {code}"), &body])))
        }
        _ => {
            let what = format!("not among the statuses of success ({})", list(&exchange.status));
            Some((WriteOutcome::Unknown, answered(&what, answer)))
        }
    }
}

fn status_rule(key: &'static str, exchange: &Exchange, code: u16) -> Rule {
    let gave = if exchange.accepts(code) { Ok(code.to_string()) } else { Err(format!("the status is {code}")) };
    rule(key, &list(&exchange.status), gave)
}

fn list(statuses: &[Status]) -> String {
    let all = statuses.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    if all.is_empty() { "any".to_owned() } else { all }
}

fn rule(key: &'static str, written: &str, gave: Result<String, String>) -> Rule {
    Rule { key, written: written.to_owned(), place: None, gave: gave.map(|gave| shortened(&gave)) }
}

fn told(version: Option<Version>) -> String {
    version.map_or_else(|| "null".to_owned(), |version| version.to_string())
}

/// What a reader sees of a page in HTML, since its reason stands behind much markup. Any other text as it is.
fn page_text(body: &str) -> String {
    let start = body.trim_start().get(..5).unwrap_or_default().to_ascii_lowercase();
    if start != "<!doc" && start != "<html" {
        return body.to_owned();
    }
    let page = body.split_once("<body").map_or(body, |(_, page)| page.split_once('>').map_or(page, |(_, page)| page));
    let texts = page.split('<').map(|part| part.split_once('>').map_or(part, |(_, text)| text));
    texts.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ")
}

/// Those parts of a message that say something.
fn joined<const N: usize>(parts: [&str; N]) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(": ")
}

/// What is wrong, with the answer.
fn answered(what: &str, answer: &HttpAnswer) -> String {
    joined([&format!("status {}", answer.status), what, &shortened(&String::from_utf8_lossy(&answer.body))])
}

/// What is wrong with what a filter gave, with the answer.
fn rule_failed(key: &str, filter: &Filter, message: &str, answer: &HttpAnswer) -> String {
    answered(&format!("{key} = `{filter}`: {message}; the answer was"), answer)
}

/// The first output of a filter.
fn first(outputs: Outputs) -> Result<Value, String> {
    outputs?.into_iter().next().ok_or_else(|| "it gave nothing".to_owned())
}

/// A value as text; `None` of null.
fn text(value: &Value) -> Result<Option<String>, String> {
    match value {
        Value::Null => Ok(None),
        Value::String(text) => Ok(Some(text.clone())),
        Value::Bool(_) | Value::Number(_) => Ok(Some(value.to_string())),
        Value::Array(_) | Value::Object(_) => Err(format!("it gave {}, not a text", shown(value))),
    }
}

/// A value as a version; `None` of null.
fn version(value: &Value) -> Result<Option<Version>, String> {
    let number = match value {
        Value::Null => return Ok(None),
        Value::Number(number) => number.as_u64(),
        Value::String(text) => text.parse().ok(),
        _ => None,
    };
    let version = number.map(|number| Some(Version::new(number)));
    version.ok_or_else(|| format!("it gave {}, not a version, which is a whole number", shown(value)))
}

fn shown(value: &Value) -> String {
    shortened(&value.to_string())
}

#[cfg(test)]
mod tests {
    use super::page_text;

    #[test]
    fn of_a_page_its_text_is_told() {
        let page = "<!DOCTYPE HTML>\n<html><head><title>Error</title></head>\n <body class=\"x\">\n <h1>Error</h1>\n <p>Message: no\nPUT.</p></body></html>";
        assert_eq!(page_text(page), "Error Message: no PUT.");
        assert_eq!(page_text("<!doctype html><title>500</title><h1>Oops</h1>"), "500 Oops");
        assert_eq!(page_text("a <b> c"), "a <b> c");
    }
}
