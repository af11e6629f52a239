//! The phrases of `wording.md`, which words each cause once for the other templates and the table of hypotheses.

use std::collections::BTreeMap;

use serde_json::Value;
use tera::{Context, Tera};

use super::Facts;
use crate::ReportError;
use crate::layout::outline::list_items;

/// The phrases that are also fields of other variables, each with the JSON pointer of that variable.
const FIELDS: [(&str, &str); 5] = [
    ("/answers", "latency_statement"),
    ("/answers", "consistency_statement"),
    ("/answers/full_quorum", "reason"),
    ("/latency/theory", "cause_list"),
    ("/latency/theory", "explanation"),
];

impl Facts<'_> {
    /// Returns the variables with the phrases.
    pub(crate) fn with_wording(&self, tera: &Tera) -> Result<Context, ReportError> {
        let items = list_items(&tera.render("wording.md", &Context::from_serialize(self)?)?);
        let mut phrases = BTreeMap::new();
        for (name, text) in items.iter().filter_map(|item| item.split_once(':')) {
            phrases.insert(name, text.trim());
        }
        let mut variables = serde_json::to_value(self)?;
        for (owner, name) in FIELDS {
            if let (Some(Value::Object(fields)), Some(text)) = (variables.pointer_mut(owner), phrases.get(name)) {
                fields.insert(name.to_owned(), Value::from(*text));
            }
        }
        let mut context = Context::from_serialize(&variables)?;
        context.insert("wording", &phrases);
        Ok(context)
    }
}
