//! Interprets HTTP responses according to the rules in the `[system.NAME]` table.

use std::collections::BTreeMap;

use serde_json::Value;

use super::client::HttpResponse;
use super::failure::reports_failure;
use super::filter::{Filter, Outputs, shortened};
use super::request::{Exchange, Status};
use super::settings::{ReadRules, WriteRules};
use crate::explained::{ABSENT, Rule};
use crate::session::{Found, WriteAnswer};
use labctl_core::model::{Version, WriteOutcome};

/// The interpretation of a response and the result of each rule.
#[derive(Debug)]
pub(super) struct Judged<T> {
    pub(super) rules: Vec<Rule>,
    pub(super) result: T,
}

/// A node's values and versions, by key.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Entries {
    pub(super) store: BTreeMap<String, String>,
    pub(super) versions: BTreeMap<String, u64>,
}

impl WriteRules {
    /// The filters to run on a response, with their configuration keys.
    pub(super) fn filters(&self) -> Vec<(&'static str, &Filter)> {
        let ok = self.ok.iter().map(|filter| ("write.ok", filter));
        ok.chain(self.version.iter().map(|filter| ("write.version", filter))).collect()
    }

    /// Determines a write's outcome from its response.
    pub(super) fn judge(&self, response: &HttpResponse, outputs: Vec<Outputs>) -> Judged<WriteAnswer> {
        let mut outputs = outputs.into_iter();
        let mut rules = vec![status_rule("write.status", &self.exchange, response.status)];
        let mut rejected = reject_status(&self.exchange, response);
        if let Some(filter) = &self.ok
            && let Some(output) = outputs.next()
        {
            let success = first(output).and_then(|output| match output {
                Value::Bool(is_ok) => Ok(is_ok),
                other => Err(format!("it returned {}, neither true nor false", shown(&other))),
            });
            rules.push(rule("write.ok", filter.as_str(), success.clone().map(|is_ok| is_ok.to_string())));
            rejected = rejected.or_else(|| match success {
                Ok(true) => None,
                Ok(false) => Some((WriteOutcome::Failed, with_response("the `ok` filter returned false", response))),
                Err(message) => Some((WriteOutcome::Unknown, rule_failed("ok", filter, &message, response))),
            });
        }
        if self.ok.is_none() && rejected.is_none() && reports_failure(&response.body) {
            rejected = Some((
                WriteOutcome::Failed,
                with_response("there is no `ok` rule, and the body reports a failure", response),
            ));
        }
        let mut number = None;
        if let Some(filter) = &self.version
            && let Some(output) = outputs.next()
        {
            let read = first(output).and_then(|output| version(&output));
            rules.push(rule("write.version", filter.as_str(), read.clone().map(format_version)));
            match read {
                Ok(version) => number = version,
                // A rejected write does not need a version, so keep the earlier error.
                Err(message) => {
                    let failed = || (WriteOutcome::Unknown, rule_failed("version", filter, &message, response));
                    rejected.get_or_insert_with(failed);
                }
            }
        }
        let (outcome, error) = rejected.map_or((WriteOutcome::Ok, None), |(outcome, why)| (outcome, Some(why)));
        Judged { rules, result: WriteAnswer { outcome, version: number, error, ..WriteAnswer::ok() } }
    }
}

impl ReadRules {
    /// The filters to run on a response, with their configuration keys.
    pub(super) fn filters(&self) -> Vec<(&'static str, &Filter)> {
        let version = self.version.iter().map(|filter| ("read.version", filter));
        std::iter::once(("read.value", &self.value)).chain(version).collect()
    }

    /// Extracts the value from the response to a read.
    pub(super) fn judge(
        &self,
        response: &HttpResponse,
        outputs: Vec<Outputs>,
    ) -> Judged<Result<Option<Found>, String>> {
        if self.absent.iter().any(|absent| absent.get() == response.status) {
            let rules = vec![rule(ABSENT, &list(&self.absent), Ok("the node does not have the key".to_owned()))];
            return Judged { rules, result: Ok(None) };
        }
        let mut outputs = outputs.into_iter();
        let value = first(outputs.next().unwrap_or_else(|| Ok(Vec::new()))).and_then(|output| text(&output));
        let displayed_value =
            value.clone().map(|value| value.unwrap_or_else(|| "null: it does not have the key".to_owned()));
        let mut rules = vec![
            status_rule("read.status", &self.exchange, response.status),
            rule("read.value", self.value.as_str(), displayed_value),
        ];
        let mut number = Ok(None);
        if let Some(filter) = &self.version
            && let Some(output) = outputs.next()
        {
            let read = first(output).and_then(|output| version(&output));
            rules.push(rule("read.version", filter.as_str(), read.clone().map(format_version)));
            number = read.map_err(|message| rule_failed("version", filter, &message, response));
        }
        let result = match (reject_status(&self.exchange, response), value) {
            (Some((_, why)), _) => Err(why),
            (None, Err(message)) => Err(rule_failed("value", &self.value, &message, response)),
            (None, Ok(None)) => Ok(None),
            (None, Ok(Some(value))) => number.map(|version| Some(Found { value, version })),
        };
        Judged { rules, result }
    }
}

/// Extracts the entries of a dump. If `is_log` is set, each output of `entries` is one log message.
pub(super) fn dump(
    exchange: &Exchange,
    entries: &Filter,
    is_log: bool,
    response: &HttpResponse,
    outputs: Vec<Outputs>,
) -> Judged<Result<Entries, String>> {
    let outputs = outputs.into_iter().next().unwrap_or_else(|| Ok(Vec::new()));
    let read = match outputs {
        Err(_) if is_log && is_null_list(response) => Ok(Entries::default()),
        outputs => outputs.and_then(|outputs| if is_log { log(outputs) } else { pairs(outputs) }),
    };
    let count = |entries: &Entries| {
        let first = entries.store.iter().next();
        let first = first.map(|(key, value)| format!(", first {key} = {}", shortened(value))).unwrap_or_default();
        format!("{} entries{first}", entries.store.len())
    };
    let rules = vec![
        status_rule("dump.status", exchange, response.status),
        rule("dump.entries", entries.as_str(), read.as_ref().map(count).map_err(Clone::clone)),
    ];
    let result = match reject_status(exchange, response) {
        Some((_, why)) => Err(why),
        None => read.map_err(|message| rule_failed("entries", entries, &message, response)),
    };
    Judged { rules, result }
}

/// Whether the response is `null`, or has only null fields. Go encodes an empty list that way.
fn is_null_list(response: &HttpResponse) -> bool {
    match response.parsed() {
        Value::Null => true,
        Value::Object(fields) => !fields.is_empty() && fields.values().all(Value::is_null),
        _ => false,
    }
}

/// Checks only the status of a response.
pub(super) fn plain(key: &'static str, exchange: &Exchange, response: &HttpResponse) -> Judged<Result<(), String>> {
    let result = reject_status(exchange, response).map_or(Ok(()), |(_, why)| Err(why));
    Judged { rules: vec![status_rule(key, exchange, response.status)], result }
}

/// Collects objects with `key`, `value` and an optional `version`.
fn pairs(outputs: Vec<Value>) -> Result<Entries, String> {
    let mut entries = Entries::default();
    for output in outputs {
        let refuse = |problem: &str| format!("it returned {}{problem}", shown(&output));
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

/// Keys log messages by position, starting at `#0001`. A null keeps its position, as a value that no client wrote. Only a
/// wrong filter explains a list of nothing but nulls.
fn log(outputs: Vec<Value>) -> Result<Entries, String> {
    if !outputs.is_empty() && outputs.iter().all(Value::is_null) {
        return Err("it returned null, not a message".to_owned());
    }
    let mut store = BTreeMap::new();
    for (place, output) in (1..).zip(outputs) {
        store.insert(format!("#{place:04}"), text(&output)?.unwrap_or_else(|| "null".to_owned()));
    }
    Ok(Entries { store, versions: BTreeMap::new() })
}

/// The outcome and message for an unsuccessful status. Returns `None` for a successful one.
fn reject_status(exchange: &Exchange, response: &HttpResponse) -> Option<(WriteOutcome, String)> {
    let code = response.status;
    match (code, &response.location) {
        _ if exchange.accepts(code) => None,
        (300..=399, Some(to)) => {
            let to = shortened(to);
            let why = format!("status {code}: it redirects to {to}, which labctl does not follow");
            Some((WriteOutcome::Unknown, why))
        }
        (400.., _) => {
            let body = shortened(&page_text(&String::from_utf8_lossy(&response.body)));
            Some((WriteOutcome::Failed, joined([&format!("status {code}"), &body])))
        }
        _ => {
            let problem = format!("not among the successful statuses ({})", list(&exchange.status));
            Some((WriteOutcome::Unknown, with_response(&problem, response)))
        }
    }
}

fn status_rule(key: &'static str, exchange: &Exchange, code: u16) -> Rule {
    let gave = if exchange.accepts(code) { Ok(code.to_string()) } else { Err(format!("the status is {code}")) };
    rule(key, &list(&exchange.status), gave)
}

fn list(statuses: &[Status]) -> String {
    if statuses.is_empty() { "any".to_owned() } else { labctl_text::list(statuses) }
}

fn rule(key: &'static str, written: &str, gave: Result<String, String>) -> Rule {
    Rule { key, written: written.to_owned(), place: None, gave: gave.map(|gave| shortened(&gave)) }
}

fn format_version(version: Option<Version>) -> String {
    version.map_or_else(|| "null".to_owned(), |version| version.to_string())
}

/// Strips the markup from an HTML error page so that its message is visible. Other text is returned unchanged.
fn page_text(body: &str) -> String {
    let start = body.trim_start().get(..5).unwrap_or_default().to_ascii_lowercase();
    if start != "<!doc" && start != "<html" {
        return body.to_owned();
    }
    let page = body.split_once("<body").map_or(body, |(_, page)| page.split_once('>').map_or(page, |(_, page)| page));
    let texts = page.split('<').map(|part| part.split_once('>').map_or(part, |(_, text)| text));
    texts.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ")
}

/// Joins the non-empty parts of a message.
fn joined<const N: usize>(parts: [&str; N]) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(": ")
}

/// An error message that quotes the response.
fn with_response(problem: &str, response: &HttpResponse) -> String {
    joined([&format!("status {}", response.status), problem, &shortened(&String::from_utf8_lossy(&response.body))])
}

/// An error message that quotes a filter and the response.
fn rule_failed(key: &str, filter: &Filter, message: &str, response: &HttpResponse) -> String {
    with_response(&format!("{key} = `{filter}`: {message}; the response was"), response)
}

/// The first output of a filter.
fn first(outputs: Outputs) -> Result<Value, String> {
    outputs?.into_iter().next().ok_or_else(|| "it returned nothing".to_owned())
}

/// Converts a scalar to a string, and null to `None`.
fn text(value: &Value) -> Result<Option<String>, String> {
    match value {
        Value::Null => Ok(None),
        Value::String(text) => Ok(Some(text.clone())),
        Value::Bool(_) | Value::Number(_) => Ok(Some(value.to_string())),
        Value::Array(_) | Value::Object(_) => Err(format!("it returned {}, not a string", shown(value))),
    }
}

/// Converts a value to a version, and null to `None`.
fn version(value: &Value) -> Result<Option<Version>, String> {
    let number = match value {
        Value::Null => return Ok(None),
        Value::Number(number) => number.as_u64(),
        Value::String(text) => text.parse().ok(),
        _ => None,
    };
    let version = number.map(|number| Some(Version::new(number)));
    version.ok_or_else(|| format!("it returned {}, not an integer version", shown(value)))
}

fn shown(value: &Value) -> String {
    shortened(&value.to_string())
}

#[cfg(test)]
mod tests {
    use super::page_text;

    #[test]
    fn markup_is_stripped_from_html_pages() {
        let page = "<!DOCTYPE HTML>\n<html><head><title>Error</title></head>\n <body class=\"x\">\n <h1>Error</h1>\n <p>Message: no\nPUT.</p></body></html>";
        assert_eq!(page_text(page), "Error Message: no PUT.");
        assert_eq!(page_text("<!doctype html><title>500</title><h1>Oops</h1>"), "500 Oops");
        assert_eq!(page_text("a <b> c"), "a <b> c");
    }
}
