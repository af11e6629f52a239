//! Request templates and the statuses that count as success.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr as _;

use serde::de::IntoDeserializer as _;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use toml::Spanned;
use toml::de::DeValue;

use crate::connections::url_encoded;
use crate::session::PlannedWrite;
use crate::start::{Template, read_text};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Fields, Problems, Setting as _};
use labctl_core::model::ranged_integer;

pub(super) const WRITE_PLACEHOLDERS: [&str; 4] = ["key", "value", "write", "quorum"];
pub(super) const READ_PLACEHOLDERS: [&str; 2] = ["key", "quorum"];
/// The placeholders available in all other requests.
pub(super) const COMMON_PLACEHOLDERS: [&str; 1] = ["quorum"];

/// The expected form of a request, for error messages.
pub(super) const REQUEST: &str = "a method and a path in quotes, such as \"PUT /kv/{key}\"";

ranged_integer!(
    /// An HTTP response status.
    Status(u16),
    "a status",
    200..=599
);

/// The values of the placeholders in one request.
#[derive(Debug, Clone, Copy, Default)]
pub struct RequestValues<'a> {
    pub(super) key: &'a str,
    pub(super) value: &'a str,
    /// The write's number in the plan.
    pub(super) write: u64,
    /// The quorum that the system is configured with: W, or W + 1 if the system counts the leader.
    pub(super) quorum: u32,
}

impl<'a> RequestValues<'a> {
    pub fn of(write: &'a PlannedWrite, quorum: u32) -> Self {
        Self { key: &write.key, value: &write.value, write: write.id.get(), quorum }
    }

    /// The value of a placeholder, or an empty string if it is unknown.
    fn get(&self, placeholder: &str) -> String {
        match placeholder {
            "key" => self.key.to_owned(),
            "value" => self.value.to_owned(),
            "write" => self.write.to_string(),
            "quorum" => self.quorum.to_string(),
            _ => String::new(),
        }
    }

    fn fill(&self, template: &Template) -> String {
        template.fill(|placeholder| self.get(placeholder))
    }

    /// Substitutes placeholders throughout a JSON value.
    fn fill_json(&self, json: &Value) -> Value {
        // Templates were validated with the configuration, so the fallback is not normally used.
        let text =
            |text: &String| Template::try_from(text.clone()).map_or_else(|_| text.clone(), |text| self.fill(&text));
        match json {
            Value::String(whole) => match number_named(whole) {
                Some("quorum") => self.quorum.into(),
                Some(_) => self.write.into(),
                None => text(whole).into(),
            },
            Value::Array(items) => items.iter().map(|item| self.fill_json(item)).collect(),
            Value::Object(fields) => fields.iter().map(|(name, value)| (text(name), self.fill_json(value))).collect(),
            Value::Null | Value::Bool(_) | Value::Number(_) => json.clone(),
        }
    }
}

/// The name in a numeric placeholder, such as `quorum` in `{quorum_number}`.
fn number_named(text: &str) -> Option<&str> {
    let name = text.strip_circumfix('{', "_number}")?;
    ["quorum", "write"].contains(&name).then_some(name)
}

/// A request template and the statuses that count as success.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Exchange {
    /// Method, path and query.
    pub(super) request: RequestLine,
    /// Additional headers.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) headers: BTreeMap<String, Template>,
    #[serde(flatten)]
    pub(super) body: Option<Body>,
    /// The successful statuses. An empty list accepts any status.
    pub(super) status: Vec<Status>,
}

/// A request whose placeholders are filled in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FilledRequest {
    pub(super) method: String,
    /// The percent-encoded path and query.
    pub(super) path: String,
    /// All headers, including the content type.
    pub(super) headers: Vec<(String, String)>,
    pub(super) body: Option<String>,
}

impl fmt::Display for FilledRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.method, self.path)
    }
}

impl Exchange {
    /// A request with an optional JSON body, for which only status 200 is a success.
    pub fn new(request: &str, json: Option<Value>) -> Result<Self, String> {
        let request = RequestLine::try_from(request.to_owned())?;
        Ok(Self { request, headers: BTreeMap::new(), body: json.map(Body::Json), status: vec![Status::constant(200)] })
    }

    /// Creates a built-in request.
    ///
    /// # Panics
    /// Panics if the request line is invalid.
    #[expect(clippy::expect_used, reason = "an invalid built-in request is a programming error")]
    pub(super) fn constant(request: &str, json: Option<Value>) -> Self {
        Self::new(request, json).expect("the request of a preset")
    }

    /// Reads a table's request. If neither the table nor the preset defines a request, returns `None` and leaves the
    /// error to the caller.
    pub(super) fn read_from(
        fields: &mut Fields<'_>,
        default: Option<Self>,
        known: &[&str],
        statuses: &[Status],
        problems: &mut Problems<'_>,
    ) -> Option<Self> {
        let request = RequestLine::read(fields, "request", known, problems);
        let headers = read_headers(fields, known, problems);
        let body = Body::read(fields, known, problems);
        let default_status = default.as_ref().map_or_else(|| statuses.to_vec(), |default| default.status.clone());
        let status = Vec::read(fields, "status", default_status, problems);
        let (default_request, default_headers, default_body) =
            default.map(|preset| (Some(preset.request), preset.headers, preset.body)).unwrap_or_default();
        Some(Self {
            request: request.or_else(|| default_request.map(Ok))?.ok()?,
            headers: headers.unwrap_or(default_headers),
            body: body.or(default_body),
            status,
        })
    }

    /// The request with its placeholders filled in.
    pub fn fill(&self, values: &RequestValues<'_>) -> FilledRequest {
        let mut headers: Vec<(String, String)> =
            self.headers.iter().map(|(name, value)| (name.clone(), values.fill(value))).collect();
        let body = self.body.as_ref().map(|body| body.fill(values));
        if let Some((content_type, _)) = body
            && !headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("content-type"))
        {
            headers.push(("content-type".to_owned(), content_type.to_owned()));
        }
        let path = self.request.path.fill(|name| url_encoded(&values.get(name)).to_string());
        FilledRequest { method: self.request.method.clone(), path, headers, body: body.map(|(_, content)| content) }
    }

    /// Whether the path, headers or body contain the placeholder.
    pub(super) fn has(&self, placeholder: &str) -> bool {
        self.request.path.has(placeholder)
            || self.headers.values().any(|value| value.has(placeholder))
            || self.body.as_ref().is_some_and(|body| body.has(placeholder))
    }

    /// Whether the status counts as success.
    pub(super) fn accepts(&self, status: u16) -> bool {
        self.status.is_empty() || self.status.iter().any(|accepted| accepted.get() == status)
    }
}

/// The headers of a request. `None` if the table sets no headers.
fn read_headers(
    fields: &mut Fields<'_>,
    known: &[&str],
    problems: &mut Problems<'_>,
) -> Option<BTreeMap<String, Template>> {
    let path = format!("{}headers", fields.path);
    let headers = read_templates(fields, "headers", known, problems)?;
    for name in headers.keys().filter(|name| reqwest::header::HeaderName::from_str(name).is_err()) {
        problems.add_at(&path, format!("{path}: {name:?} is not a valid header name"));
    }
    Some(headers)
}

/// Reads a table of templates, such as headers. Invalid entries are reported and skipped.
fn read_templates(
    fields: &mut Fields<'_>,
    key: &'static str,
    known: &[&str],
    problems: &mut Problems<'_>,
) -> Option<BTreeMap<String, Template>> {
    let value = fields.take(key)?;
    let table = fields.nested(value, format!("{}{key}.", fields.path), problems);
    let read = table.table.into_iter().filter_map(|(name, value)| {
        let path = format!("{}{}", table.path, name.get_ref());
        Some((name.into_inner().into_owned(), Template::read(&value, &path, known, problems)?))
    });
    Some(read.collect_btree())
}

/// `METHOD /path?query`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(super) struct RequestLine {
    method: String,
    path: Template,
}

impl RequestLine {
    /// `None` if the table has no such text, and an error if a problem with the text has been reported.
    pub(super) fn read(
        fields: &mut Fields<'_>,
        key: &'static str,
        known: &[&str],
        problems: &mut Problems<'_>,
    ) -> Option<Result<Self, ()>> {
        let path = format!("{}{key}", fields.path);
        let value = fields.take(key)?;
        let text = read_text(&value, &path, REQUEST, problems)?;
        Some(Self::parse(text, known).map_err(|message| problems.add(value.span(), format!("{path}: {message}"))))
    }

    /// Reads `METHOD /path?query` with placeholders among `known`.
    fn parse(text: &str, known: &[&str]) -> Result<Self, String> {
        let line = Self::try_from(text.to_owned())?;
        Template::parse(&line.path.to_string(), known)?;
        Ok(line)
    }
}

impl TryFrom<String> for RequestLine {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let refuse = || format!("it must be {REQUEST}, not {text:?}");
        let (method, path) = text.split_once(' ').ok_or_else(refuse)?;
        let is_method = !method.is_empty() && method.bytes().all(|byte| byte.is_ascii_uppercase());
        let is_path = path.starts_with('/') && path.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'#');
        if !is_method || !is_path {
            return Err(refuse());
        }
        Ok(Self { method: method.to_owned(), path: Template::try_from(path.to_owned())? })
    }
}

impl From<RequestLine> for String {
    fn from(line: RequestLine) -> Self {
        line.to_string()
    }
}

impl fmt::Display for RequestLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.method, self.path)
    }
}

/// The body of a request, with placeholders.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Body {
    /// JSON with placeholders in its strings and keys. A string that consists only of a numeric placeholder, such as
    /// `"{quorum_number}"`, becomes a number.
    Json(Value),
    /// A form: `name=value&...`.
    Form(BTreeMap<String, Template>),
    Text(Template),
}

impl Body {
    /// Reads the body of a table: at most one of `json`, `form` and `text`. `None` if the table sets no body.
    fn read(fields: &mut Fields<'_>, known: &[&str], problems: &mut Problems<'_>) -> Option<Self> {
        let path = fields.path.clone();
        let mut given =
            ["json", "form", "text"].into_iter().filter_map(|key| Some((key, fields.table.get(key)?.span())));
        if let (Some((first, _)), Some((second, span))) = (given.next(), given.next()) {
            problems.add(span, format!("{path}{second}: a request can have only one body, and {first} is already set"));
        }
        let json = fields.take("json").map(|value| {
            problems.record(format!("{path}json"), value.span());
            check_json(&value, &format!("{path}json"), known, problems);
            // Dates were reported above. Every other TOML value has a JSON equivalent.
            Self::Json(Value::deserialize(value.into_deserializer()).unwrap_or_default())
        });
        let form = read_templates(fields, "form", known, problems).map(Self::Form);
        let text = fields.take("text");
        let text = text.and_then(|value| Template::read(&value, &format!("{path}text"), known, problems));
        json.or(form).or(text.map(Self::Text))
    }

    /// Returns the content type and the body.
    fn fill(&self, values: &RequestValues<'_>) -> (&'static str, String) {
        match self {
            Self::Json(json) => ("application/json", values.fill_json(json).to_string()),
            Self::Form(form) => {
                let pairs = form
                    .iter()
                    .map(|(name, value)| format!("{}={}", url_encoded(name), url_encoded(&values.fill(value))));
                ("application/x-www-form-urlencoded", pairs.collect::<Vec<_>>().join("&"))
            }
            Self::Text(text) => ("text/plain; charset=utf-8", values.fill(text)),
        }
    }

    fn has(&self, placeholder: &str) -> bool {
        match self {
            Self::Json(json) => json_has(json, placeholder),
            Self::Form(form) => form.values().any(|value| value.has(placeholder)),
            Self::Text(text) => text.has(placeholder),
        }
    }
}

fn json_has(json: &Value, placeholder: &str) -> bool {
    let in_text = |text: &String| {
        number_named(text) == Some(placeholder)
            || Template::try_from(text.clone()).is_ok_and(|text| text.has(placeholder))
    };
    match json {
        Value::String(text) => in_text(text),
        Value::Array(items) => items.iter().any(|item| json_has(item, placeholder)),
        Value::Object(fields) => fields.iter().any(|(name, value)| in_text(name) || json_has(value, placeholder)),
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    }
}

/// Reports dates, and strings or keys that are not valid templates.
fn check_json(value: &Spanned<DeValue<'_>>, path: &str, known: &[&str], problems: &mut Problems<'_>) {
    match value.get_ref() {
        DeValue::String(text) if number_named(text).is_some_and(|name| known.contains(&name)) => {}
        DeValue::String(_) => drop(Template::read(value, path, known, problems)),
        DeValue::Array(items) => items.iter().for_each(|item| check_json(item, path, known, problems)),
        DeValue::Table(table) => {
            for (key, value) in table {
                if let Err(message) = Template::parse(key.get_ref(), known) {
                    problems.add(key.span(), format!("{path}: {message}"));
                }
                check_json(value, &format!("{path}.{}", key.get_ref()), known, problems);
            }
        }
        DeValue::Datetime(_) => {
            problems.add(value.span(), format!("{path}: JSON has no dates; write it as a string"));
        }
        DeValue::Integer(_) | DeValue::Float(_) | DeValue::Boolean(_) => {}
    }
}
