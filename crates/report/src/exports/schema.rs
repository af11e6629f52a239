//! `schema/summary.schema.json`, generated from the types that `summary.json` is written from.
//!
//! After changing those types, run `UPDATE_SCHEMA=1 cargo test -p labctl-report --features schema schema` and
//! review the diff.

use std::fs;
use std::path::Path;

use schemars::generate::SchemaSettings;
use serde_json::{Value, json};

use crate::exports::summary_json::SummaryFile;

#[test]
fn the_committed_schema_is_current() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../schema/summary.schema.json");
    let generated = generated();
    if std::env::var_os("UPDATE_SCHEMA").is_some() {
        fs::write(&path, &generated).unwrap();
    }
    assert!(
        fs::read_to_string(&path).unwrap() == generated,
        "schema/summary.schema.json is stale: rerun this test with UPDATE_SCHEMA=1 and review the diff"
    );
}

/// The schema as text.
fn generated() -> String {
    let settings = SchemaSettings::draft2020_12().for_serialize();
    let mut schema = settings.into_generator().into_root_schema_for::<SummaryFile<'static>>().to_value();
    schema["title"] = json!("labctl summary.json");
    schema["description"] = json!("The results of `labctl report`, as numbers and sentences.");
    tidy(&mut schema, false);
    serde_json::to_string_pretty(&schema).unwrap() + "\n"
}

/// Forbids unknown fields, removes Rust's number formats, and converts doc comments to descriptions. `is_part` marks a
/// subschema whose parent already forbids unknown fields.
fn tidy(schema: &mut Value, is_part: bool) {
    let Some(rules) = schema.as_object_mut() else { return };
    rules.remove("format");
    if let Some(Value::String(description)) = rules.get_mut("description") {
        *description = to_description(description);
    }
    let is_object = rules.contains_key("properties") && !is_part;
    let choices = ["oneOf", "anyOf", "allOf"];
    let is_composed = choices.iter().any(|keyword| rules.contains_key(*keyword));
    if is_object && !rules.contains_key("additionalProperties") {
        let keyword = if is_composed { "unevaluatedProperties" } else { "additionalProperties" };
        rules.insert(keyword.to_owned(), json!(false));
    }
    for (keyword, rule) in rules.iter_mut() {
        match keyword.as_str() {
            "properties" | "$defs" => rule.as_object_mut().unwrap().values_mut().for_each(|child| tidy(child, false)),
            "items" => tidy(rule, false),
            "additionalProperties" if rule.is_object() => tidy(rule, false),
            keyword if choices.contains(&keyword) => {
                rule.as_array_mut().unwrap().iter_mut().for_each(|child| tidy(child, is_part || is_object));
            }
            _ => {}
        }
    }
}

/// Converts a doc comment to a description: joins lines, removes links and replaces `None` with `null`.
fn to_description(comment: &str) -> String {
    let paragraphs: Vec<String> = comment.split("\n\n").map(|paragraph| paragraph.replace('\n', " ")).collect();
    without_links(&paragraphs.join("\n\n")).replace("`None`", "`null`")
}

/// Replaces each Markdown link with its text.
fn without_links(text: &str) -> String {
    let (mut plain, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once('[') {
        plain += before;
        let Some((name, after)) = after.split_once(']') else {
            rest = after;
            continue;
        };
        plain += name;
        rest = after.strip_prefix('(').and_then(|path| path.split_once(')')).map_or(after, |(_, after)| after);
    }
    plain + rest
}

#[test]
fn descriptions_are_plain_text() {
    let comment = "[`Fit`](crate::Fit) of\n[`of`]; `None` if there\nis none.\n\nMore.";
    assert_eq!(to_description(comment), "`Fit` of `of`; `null` if there is none.\n\nMore.");
}
