//! Text with `{placeholders}`, as users write it in experiments.toml.

use std::fmt;

use serde::{Deserialize, Serialize};
use toml::Spanned;
use toml::de::DeValue;

use labctl_core::config::{Problems, is_mask, variable_name};
use labctl_core::model::{Accepted as _, Text};

/// Text with `{placeholders}`. Literal braces are written `{{` and `}}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct Template {
    source: String,
    pieces: Vec<Piece>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Piece {
    Literal(String),
    Placeholder(String),
}

impl Template {
    /// Parses a template. Fails on an unmatched brace or a placeholder that is not in `known`.
    pub(crate) fn parse(text: &str, known: &[&str]) -> Result<Self, String> {
        let template = Self::try_from(text.to_owned())?;
        if let Some(unknown) = template.names().find(|name| !known.contains(name)) {
            return Err(unknown_placeholder(unknown, known));
        }
        Ok(template)
    }

    /// Creates a built-in template.
    ///
    /// # Panics
    /// Panics if the template is invalid.
    #[expect(clippy::expect_used, reason = "an invalid built-in template is a programming error")]
    pub(crate) fn constant(text: &str) -> Self {
        Self::try_from(text.to_owned()).expect("a template")
    }

    /// Parses the value at `path` as a template. Reports any error and returns `None`.
    pub(crate) fn read(
        value: &Spanned<DeValue<'_>>,
        path: &str,
        known: &[&str],
        problems: &mut Problems<'_>,
    ) -> Option<Self> {
        let text = read_text(value, path, &String::accepted(), problems)?;
        Self::parse(text, known).map_err(|message| problems.add(value.span(), format!("{path}: {message}"))).ok()
    }

    /// The placeholder names, in order of appearance.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.pieces.iter().filter_map(|piece| match piece {
            Piece::Literal(_) => None,
            Piece::Placeholder(name) => Some(name.as_str()),
        })
    }

    pub(crate) fn has(&self, placeholder: &str) -> bool {
        self.names().any(|name| name == placeholder)
    }

    /// Substitutes a value for each placeholder.
    pub(crate) fn fill(&self, value: impl Fn(&str) -> String) -> String {
        let pieces = self.pieces.iter().map(|piece| match piece {
            Piece::Literal(text) => text.clone(),
            Piece::Placeholder(name) => value(name),
        });
        pieces.collect()
    }

    /// Like [`Self::fill`], for values that are not known until the cluster starts.
    pub(crate) fn text(&self, value: impl Fn(&str) -> Text) -> Text {
        let pieces = self.pieces.iter().map(|piece| match piece {
            Piece::Literal(text) => Text::from(text),
            Piece::Placeholder(name) => value(name),
        });
        Text::joined(pieces, "")
    }
}

/// Returns the string at `path`. For any other type, reports that the value must be `accepted`.
pub(crate) fn read_text<'v>(
    value: &'v Spanned<DeValue<'_>>,
    path: &str,
    accepted: &str,
    problems: &mut Problems<'_>,
) -> Option<&'v str> {
    let (span, text) = (value.span(), value.get_ref().as_str());
    problems.record(path.to_owned(), span.clone());
    if text.is_none() {
        problems.refuse(span, path, accepted);
    }
    text
}

const VARIABLE_NAME: &str = "the name of a variable must consist of capital letters, digits and underscores";
const BRACES: &str = "write {{ and }} for braces";

/// The error for an unknown placeholder, with a suggestion if a known name is similar.
fn unknown_placeholder(unknown: &str, known: &[&str]) -> String {
    let near = known
        .iter()
        .map(|name| (strsim::damerau_levenshtein(name, unknown), *name))
        .min()
        .filter(|(distance, name)| *distance <= name.len().max(unknown.len()) / 3);
    let hint = match near {
        Some((_, name)) => format!("did you mean {{{name}}}?"),
        None => format!("the placeholders here are {{{}}}; {BRACES}", known.join("}, {")),
    };
    format!("unknown placeholder {{{unknown}}}; {hint}")
}

impl TryFrom<String> for Template {
    type Error = String;

    /// Parses a template without checking its placeholder names.
    fn try_from(source: String) -> Result<Self, String> {
        if source.contains('\0') {
            return Err("it must not contain a NUL character".to_owned());
        }
        let (mut pieces, mut literal) = (Vec::new(), String::new());
        let mut rest = source.as_str();
        while let Some(at) = rest.find(['{', '}']) {
            literal.push_str(&rest[..at]);
            let (brace, after) = rest[at..].split_at(1);
            rest = if let Some(after) = after.strip_prefix(brace) {
                literal.push_str(brace);
                after
            } else if brace == "}" {
                return Err(format!("a }} without a {{ before it; {BRACES}"));
            } else {
                let (name, after) =
                    after.split_once('}').ok_or_else(|| format!("a {{ without a }} after it; {BRACES}"))?;
                if name.starts_with("env:") {
                    variable_name(name).ok_or_else(|| format!("{{{name}}}: {VARIABLE_NAME}"))?;
                }
                if name.starts_with("env:") || is_mask(name) {
                    // `system_of` substitutes variables. A template itself never reads the environment.
                    literal.push_str(&format!("{{{name}}}"));
                    rest = after;
                    continue;
                }
                if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
                    return Err(format!("{{{name}}} is not a placeholder; {BRACES}"));
                }
                if !literal.is_empty() {
                    pieces.push(Piece::Literal(std::mem::take(&mut literal)));
                }
                pieces.push(Piece::Placeholder(name.to_owned()));
                after
            };
        }
        literal.push_str(rest);
        if !literal.is_empty() {
            pieces.push(Piece::Literal(literal));
        }
        Ok(Self { source, pieces })
    }
}

impl From<Template> for String {
    fn from(template: Template) -> Self {
        template.source
    }
}

impl fmt::Display for Template {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.source)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_core::model::Place;

    const KNOWN: [&str; 3] = ["port", "quorum", "followers"];

    fn refusal(text: &str) -> String {
        Template::parse(text, &KNOWN).unwrap_err()
    }

    #[test]
    fn only_placeholders_are_substituted() {
        let template = Template::parse("--port={port} {{port}} {quorum}{port}}}", &KNOWN).unwrap();
        assert_eq!(template.names().collect::<Vec<_>>(), ["port", "quorum", "port"]);
        assert_eq!(template.fill(|name| format!("<{name}>")), "--port=<port> {port} <quorum><port>}");
        assert_eq!(template.to_string(), "--port={port} {{port}} {quorum}{port}}}");
        for plain in ["", "plain", "kv/\u{e4} %41 $HOME"] {
            assert_eq!(Template::parse(plain, &[]).unwrap().fill(|_| unreachable!()), plain);
        }
        // Substituted values are not expanded again.
        assert_eq!(Template::parse("{port}", &KNOWN).unwrap().fill(|_| "{quorum}".to_owned()), "{quorum}");
    }

    #[test]
    fn addresses_are_substituted_later() {
        let template = Template::parse("0.0.0.0:{port}!", &KNOWN).unwrap();
        let text = template.text(|_| Text::new().place(Place::Port));
        assert_eq!(text, Text::joined([Text::from("0.0.0.0:"), Text::new().place(Place::Port), Text::from("!")], ""));
    }

    #[test]
    fn templates_serialize_as_their_source() {
        let template = Template::parse("{{{port}}}", &KNOWN).unwrap();
        let json = serde_json::to_string(&template).unwrap();
        assert_eq!(json, r#""{{{port}}}""#);
        assert_eq!(serde_json::from_str::<Template>(&json).unwrap(), template);
    }

    #[test]
    fn errors_describe_the_accepted_syntax() {
        insta::assert_snapshot!([
            "{prot}", "{nonsense}", "{port", "port}", "{}", "{ \"a\": 1 }", "{port }", "a}b{port}",
        ].map(|text| format!("{text}: {}", refusal(text))).join("\n"), @r#"
        {prot}: unknown placeholder {prot}; did you mean {port}?
        {nonsense}: unknown placeholder {nonsense}; the placeholders here are {port}, {quorum}, {followers}; write {{ and }} for braces
        {port: a { without a } after it; write {{ and }} for braces
        port}: a } without a { before it; write {{ and }} for braces
        {}: {} is not a placeholder; write {{ and }} for braces
        { "a": 1 }: { "a": 1 } is not a placeholder; write {{ and }} for braces
        {port }: {port } is not a placeholder; write {{ and }} for braces
        a}b{port}: a } without a { before it; write {{ and }} for braces
        "#);
    }
}
