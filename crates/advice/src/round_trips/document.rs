//! Finds JSON documents in a text that may also contain shell prompts and commands.

use std::collections::HashMap;

use serde::de::{DeserializeOwned, Error as _, IgnoredAny};
use serde::{Deserialize, Deserializer};

use super::host::{RoundTripsProblem, plausible, refuse};
use super::hosts::{MAX_RECORDS, too_many};
use labctl_core::config::delays_file::Unit;

/// One JSON object.
pub(super) struct JsonDocument<'a> {
    /// The line on which the object starts.
    pub(super) line: usize,
    text: &'a str,
    fields: HashMap<String, IgnoredAny>,
}

impl JsonDocument<'_> {
    pub(super) fn has_any(&self, keys: &[&str]) -> bool {
        keys.iter().any(|key| self.fields.contains_key(*key))
    }

    /// Deserializes the output of `program`.
    ///
    /// # Errors
    /// If a value is implausible or has the wrong type. The error has the line of that value.
    pub(super) fn read<T: DeserializeOwned>(&self, program: &str) -> Result<T, RoundTripsProblem> {
        serde_json::from_str(self.text).map_err(|error| {
            let message = error.to_string();
            let message = match message.split_once(IMPLAUSIBLE) {
                Some((_, message)) => message.split(" at line ").next().unwrap_or_default().to_owned(),
                None => format!("unexpected format for {program}; save its output unchanged"),
            };
            RoundTripsProblem::new(self.line + error.line().max(1) - 1, message)
        })
    }
}

/// Returns every JSON object that starts a line or follows another object.
pub(super) fn documents(text: &str) -> Result<Vec<JsonDocument<'_>>, RoundTripsProblem> {
    let (mut documents, mut rest, mut line) = (Vec::new(), text, 1);
    while !rest.is_empty() {
        // Documents may be the items of a list.
        rest = rest.trim_start_matches([' ', '\t', '[', ',']);
        if !rest.starts_with('{') {
            rest = rest.split_once('\n').map_or("", |(_, rest)| rest);
            line += 1;
            continue;
        }
        let mut stream = serde_json::Deserializer::from_str(rest).into_iter();
        let fields = match stream.next() {
            Some(Ok(fields)) => fields,
            Some(Err(error)) if error.is_eof() => {
                let message = "the JSON is truncated; save the program's whole output";
                return refuse(line + error.line().max(1) - 1, message);
            }
            Some(Err(error)) => {
                let message = format!("invalid JSON at column {}; save the program's output unchanged", error.column());
                return refuse(line + error.line().max(1) - 1, message);
            }
            None => break,
        };
        if documents.len() == MAX_RECORDS {
            return too_many(line, MAX_RECORDS, "JSON objects");
        }
        let (document, after) = rest.split_at(stream.byte_offset());
        documents.push(JsonDocument { line, text: document, fields });
        line += document.matches('\n').count();
        rest = after;
    }
    Ok(documents)
}

/// Distinguishes our own messages from serde's, which are not shown to the user.
const IMPLAUSIBLE: &str = "implausible: ";

fn checked<E: serde::de::Error>(ms: f64) -> Result<f64, E> {
    plausible(ms, 0).map_err(|problem| E::custom(format!("{IMPLAUSIBLE}{}", problem.message)))
}

/// A round trip in milliseconds.
pub(super) struct Ms(pub(super) f64);

impl<'de> Deserialize<'de> for Ms {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        checked(f64::deserialize(deserializer)?).map(Self)
    }
}

/// A round trip in milliseconds, deserialized from a string of seconds.
pub(super) struct MsOfSeconds(pub(super) f64);

impl<'de> Deserialize<'de> for MsOfSeconds {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let seconds: f64 = String::deserialize(deserializer)?.parse().map_err(D::Error::custom)?;
        checked(Unit::Seconds.to_ms(seconds)).map(Self)
    }
}
