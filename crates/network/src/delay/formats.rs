//! Text and JSON formats for distributions. Environment variables use the text format:
//!
//! ```text
//! uniform(0,1000)             a family and its parameters
//! empirical(1,2,2.5,9)        quantiles at evenly spaced probabilities
//! mixture(2*constant(1),1*pareto(3,2))
//! 1500+uniform(0,1000)        1500 ms added to each delay
//! ```
//!
//! The JSON format is an object such as `{"kind": "uniform", "min_ms": 0, "max_ms": 9, "extra_ms": 3}`.

use std::fmt;
use std::str::FromStr;

use labctl_text::truncated;
use serde::de::Error as _;
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};

use super::distribution::{Distribution, Family, Parameters, Part, Values};
use super::families::MAX_QUOTED_CHARS;
use super::parameter::{Millis, Number};

impl fmt::Display for Distribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.extra().is_zero() {
            write!(f, "{}+", self.extra())?;
        }
        let parameters = match self.values() {
            Values::Numbers(numbers) => joined(&numbers, f64::to_string),
            Values::Quantiles(quantiles) => joined(quantiles, Millis::to_string),
            Values::Parts(parts) => joined(parts, |part| format!("{}*{}", part.weight, part.distribution)),
        };
        write!(f, "{}({parameters})", self.family().name)
    }
}

fn joined<T>(items: &[T], text: impl Fn(&T) -> String) -> String {
    items.iter().map(text).collect::<Vec<_>>().join(",")
}

impl FromStr for Distribution {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let (extra, rest) = match text.split_once('+') {
            // A `+` inside the parentheses belongs to a parameter, such as `1e+3`.
            Some((extra, rest)) if !extra.contains('(') => (Millis::try_from(parse_number(extra)?)?, rest.trim()),
            _ => (Millis::ZERO, text),
        };
        let (name, arguments) = rest.strip_suffix(')').and_then(|rest| rest.split_once('(')).ok_or_else(|| {
            format!(
                "a distribution must be a name and its parameters, as in uniform(0,1000), not `{}`",
                truncated(rest, MAX_QUOTED_CHARS)
            )
        })?;
        Ok(parse_member(Family::named(name.trim())?, arguments)?.plus(extra))
    }
}

fn parse_member(family: &Family, arguments: &str) -> Result<Distribution, String> {
    match &family.parameters {
        Parameters::Numbers { in_words, numbers, new } => {
            let texts: Vec<&str> = arguments.split(',').collect();
            if texts.len() != numbers.len() {
                return Err(format!(
                    "{} must have {in_words}, not `{}`",
                    family.name,
                    truncated(arguments, MAX_QUOTED_CHARS)
                ));
            }
            let values = numbers.iter().zip(texts).map(|(parameter, text)| parameter.check(parse_number(text)?));
            new(&values.collect::<Result<Vec<_>, _>>()?)
        }
        Parameters::Quantiles(new) => {
            new(arguments.split(',').map(|text| Millis::try_from(parse_number(text)?)).collect::<Result<_, _>>()?)
        }
        Parameters::Parts(new) => new(parse_parts(family, arguments)?),
    }
}

/// Parses `WEIGHT*DISTRIBUTION,...`.
fn parse_parts(family: &Family, text: &str) -> Result<Vec<Part>, String> {
    let mut depth = 0_usize;
    let is_separator = |c: char| {
        match c {
            '(' => depth += 1,
            ')' => depth = depth.saturating_sub(1),
            _ => {}
        }
        c == ',' && depth == 0
    };
    text.split(is_separator)
        .map(|part| {
            let (weight, distribution) = part.split_once('*').ok_or_else(|| {
                format!(
                    "a part of a mixture must be a weight and a distribution joined by `*`, not `{}`",
                    truncated(part, MAX_QUOTED_CHARS)
                )
            })?;
            if distribution.contains(family.name) {
                // Reject nesting before parsing, so that input cannot cause deep recursion.
                return Err("a part of a mixture must not be a mixture; list its parts instead".to_owned());
            }
            Part::new(parse_number(weight)?, distribution.parse()?)
        })
        .collect()
}

fn parse_number(text: &str) -> Result<f64, String> {
    text.trim()
        .parse()
        .map_err(|_| format!("each parameter must be a number, not `{}`", truncated(text, MAX_QUOTED_CHARS)))
}

/// The offset added to each delay. It is omitted if zero.
const EXTRA: Number = Number::delay("extra_ms");

/// One of the values of `quantiles_ms`.
const QUANTILE: Number = Number::delay("quantiles_ms");

impl Serialize for Distribution {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut object = serializer.serialize_map(None)?;
        write_json(self, &mut object)?;
        object.end()
    }
}

impl Serialize for Part {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut object = serializer.serialize_map(None)?;
        object.serialize_entry(Self::WEIGHT.key, &self.weight)?;
        write_json(&self.distribution, &mut object)?;
        object.end()
    }
}

fn write_json<M: SerializeMap>(distribution: &Distribution, object: &mut M) -> Result<(), M::Error> {
    object.serialize_entry("kind", distribution.family().name)?;
    match (distribution.values(), &distribution.family().parameters) {
        (Values::Numbers(values), Parameters::Numbers { numbers, .. }) => {
            numbers.iter().zip(values).try_for_each(|(number, value)| object.serialize_entry(number.key, &value))?;
        }
        (Values::Quantiles(quantiles), _) => object.serialize_entry("quantiles_ms", quantiles)?,
        (Values::Parts(parts), _) => object.serialize_entry("parts", parts)?,
        _ => {}
    }
    if distribution.extra().is_zero() { Ok(()) } else { object.serialize_entry(EXTRA.key, &distribution.extra()) }
}

impl<'de> Deserialize<'de> for Distribution {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        read_json(&Map::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

fn read_json(object: &Map<String, Value>) -> Result<Distribution, String> {
    let name = object.get("kind").and_then(Value::as_str).ok_or("a distribution must have a string field `kind`")?;
    let distribution = match &Family::named(name)?.parameters {
        Parameters::Numbers { numbers, new, .. } => {
            let values = numbers.iter().map(|parameter| json_number(parameter, object.get(parameter.key)));
            new(&values.collect::<Result<Vec<_>, _>>()?)?
        }
        Parameters::Quantiles(new) => {
            let millis = |value| Millis::try_from(json_number(&QUANTILE, Some(value))?);
            new(json_list(object, "quantiles_ms")?.iter().map(millis).collect::<Result<_, _>>()?)?
        }
        Parameters::Parts(new) => {
            new(json_list(object, "parts")?.iter().map(read_json_part).collect::<Result<_, _>>()?)?
        }
    };
    let extra = object.get(EXTRA.key).map_or(Ok(0.0), |value| json_number(&EXTRA, Some(value)))?;
    Ok(distribution.plus(Millis::try_from(extra)?))
}

fn read_json_part(value: &Value) -> Result<Part, String> {
    let object = value.as_object().ok_or("a part of a mixture must be an object")?;
    Part::new(json_number(&Part::WEIGHT, object.get(Part::WEIGHT.key))?, read_json(object)?)
}

fn json_list<'a>(object: &'a Map<String, Value>, key: &str) -> Result<&'a [Value], String> {
    object.get(key).and_then(Value::as_array).map(Vec::as_slice).ok_or_else(|| format!("{key} must be a list"))
}

fn json_number(parameter: &Number, value: Option<&Value>) -> Result<f64, String> {
    let invalid = |shown: &str| {
        format!("{} must be {}, not {}", parameter.key, parameter.accepted(), truncated(shown, MAX_QUOTED_CHARS))
    };
    let value = value.ok_or_else(|| format!("{} is missing; it must be {}", parameter.key, parameter.accepted()))?;
    parameter.check(value.as_f64().ok_or_else(|| invalid(&value.to_string()))?)
}
