//! Reads delay distributions. A delay is a table with a `kind` and its parameters. The replication delay can also be
//! given as `min_delay_ms` and `max_delay_ms`, as in the lab assignment.

use std::ops::Range;
use std::path::PathBuf;

use serde::de::IntoDeserializer;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use toml::Spanned;
use toml::de::DeValue;

use super::delays_file;
use super::reader::{Fields, Problems};
use super::setting::Setting;
use crate::model::{
    Accepted, Distribution, FAMILIES, Family, Millis, Number, Parameters, Part, accepts, as_uniform_ms,
    measured_distribution, one_of, uniform_between, uniform_ms,
};

impl Setting for Option<Distribution> {
    fn read(fields: &mut Fields<'_>, key: &'static str, default: Self, problems: &mut Problems<'_>) -> Self {
        let Some(value) = fields.take(key) else {
            return default;
        };
        let path = format!("{}{key}", fields.path);
        if !matches!(value.get_ref(), DeValue::Table(_)) {
            let example = "{ kind = \"lognormal\", median_ms = 5, sigma = 0.5 }";
            problems.refuse(value.span(), &path, &format!("a table such as {example}"));
            return default;
        }
        let table = fields.nested(value, format!("{path}."), problems);
        read_table(table, problems)
    }
}

/// Reads a distribution. If its kind is unknown, the other keys are not checked.
fn read_table(mut fields: Fields<'_>, problems: &mut Problems<'_>) -> Option<Distribution> {
    let kinds = one_of(&FAMILIES.iter().map(|family| family.name).collect::<Vec<_>>());
    fields.require("kind", &kinds, problems);
    let kind = fields.parsed("kind", &kinds, problems, |value| Family::named(value.get_ref().as_str()?).ok());
    let extra = Millis::read(&mut fields, "extra_ms", Millis::ZERO, problems);
    let distribution = read_parameters(&mut fields, kind?.value, problems);
    fields.finish(problems);
    Some(distribution?.plus(extra))
}

fn read_parameters(fields: &mut Fields<'_>, family: &Family, problems: &mut Problems<'_>) -> Option<Distribution> {
    match &family.parameters {
        Parameters::Numbers { numbers, new, .. } => {
            let values: Vec<_> = numbers.iter().map(|number| read_number(fields, number, problems)).collect();
            let values = values.into_iter().collect::<Option<Vec<f64>>>()?;
            reported(new(&values), fields.span.clone(), &fields.path, problems)
        }
        Parameters::Quantiles(new) => read_quantiles(fields, *new, problems),
        Parameters::Parts(new) => read_parts(fields, *new, problems),
    }
}

fn read_number(fields: &mut Fields<'_>, number: &Number, problems: &mut Problems<'_>) -> Option<f64> {
    let accepted = number.accepted();
    fields.require(number.key, &accepted, problems);
    let parse = |value: Spanned<DeValue<'_>>| number.check(f64::deserialize(value.into_deserializer()).ok()?).ok();
    Some(fields.parsed(number.key, &accepted, problems, parse)?.value)
}

/// Returns the value, or reports the error and returns `None`.
fn reported<T>(result: Result<T, String>, span: Range<usize>, path: &str, problems: &mut Problems<'_>) -> Option<T> {
    result.map_err(|message| problems.add(span, format!("{}: {message}", path.trim_end_matches('.')))).ok()
}

/// `quantiles_ms`, the form of an empirical distribution in manifests.
#[derive(Deserialize)]
struct Quantiles(Vec<Millis>);

accepts!(Quantiles: format!("a list in brackets, each value {}", Millis::accepted()));

/// Reads the quantiles that a manifest records, or a file of measured delays.
fn read_quantiles(
    fields: &mut Fields<'_>,
    new: fn(Vec<Millis>) -> Result<Distribution, String>,
    problems: &mut Problems<'_>,
) -> Option<Distribution> {
    let table = fields.optional::<Quantiles>("quantiles_ms", problems);
    let file = fields.optional::<PathBuf>("file", problems);
    if let Some(Quantiles(quantiles)) = table.value {
        if file.value.is_some() {
            problems.add(
                file.span,
                format!("{}file and quantiles_ms are mutually exclusive; remove one of them", fields.path),
            );
        }
        return reported(new(quantiles), table.span, &format!("{}quantiles_ms", fields.path), problems);
    }
    if file.value.is_none() && file.good && table.good {
        fields.require("file", &PathBuf::accepted(), problems);
    }
    let name = file.value?;
    let path = format!("{}file", fields.path);
    let measured =
        (problems.read_file)(&name).map_err(|error| format!("{}: {error}", name.display())).and_then(|content| {
            delays_file::read(&content).map_err(|(line, message)| format!("{}:{line}: {message}", name.display()))
        });
    let measured = reported(measured, file.span.clone(), &path, problems)?;
    problems.measured.insert(path.clone(), (name.clone(), measured.to_string()));
    let too_few = |_| format!("{}: must have at least two delays", name.display());
    let distribution = measured_distribution(measured.delays, usize::MAX).map_err(too_few);
    reported(distribution, file.span, &path, problems)
}

/// Describes the accepted values of `parts`.
const PARTS: &str = "a list of tables, each with a weight and a distribution";

fn read_parts(
    fields: &mut Fields<'_>,
    new: fn(Vec<Part>) -> Result<Distribution, String>,
    problems: &mut Problems<'_>,
) -> Option<Distribution> {
    let path = format!("{}parts", fields.path);
    fields.require("parts", PARTS, problems);
    let list = fields.take("parts")?;
    let span = list.span();
    let DeValue::Array(tables) = list.into_inner() else {
        problems.add(span, format!("{path} must be {PARTS}"));
        return None;
    };
    let read: Vec<Option<Vec<Part>>> =
        tables.into_iter().map(|table| read_part(fields, table, format!("{path}."), problems)).collect();
    let parts = read.into_iter().collect::<Option<Vec<_>>>()?;
    reported(new(parts.concat()), span, &path, problems)
}

fn read_part<'i>(
    fields: &Fields<'i>,
    table: Spanned<DeValue<'i>>,
    path: String,
    problems: &mut Problems<'_>,
) -> Option<Vec<Part>> {
    let mut fields = fields.nested(table, path, problems);
    let weight = read_number(&mut fields, &Part::WEIGHT, problems);
    // A large file is read as a mixture, and mixtures cannot be nested.
    let is_file = fields.table.contains_key("file");
    let distribution = read_table(fields, problems)?;
    if is_file { Part::spread(weight?, distribution).ok() } else { Some(vec![Part::new(weight?, distribution).ok()?]) }
}

#[expect(clippy::expect_used, reason = "these bounds are valid")]
pub(super) fn lab_delay() -> Distribution {
    uniform_ms(0, 1000).expect("0 does not exceed 1000")
}

/// The replication delay, given either as a distribution or as two bounds.
impl Setting for Distribution {
    fn read(fields: &mut Fields<'_>, key: &'static str, lab: Self, problems: &mut Problems<'_>) -> Self {
        let bound = ["min_delay_ms", "max_delay_ms"].into_iter().find_map(|key| fields.table.get(key));
        let bound = bound.map(toml::Spanned::span);
        let (lab_min, lab_max) = lab.as_uniform_ms().unwrap_or_default();
        let min = fields.optional::<Millis>("min_delay_ms", problems);
        let max = fields.optional::<Millis>("max_delay_ms", problems);
        let is_distribution = fields.table.contains_key(key);
        let distribution = Option::<Distribution>::read(fields, key, None, problems);
        if is_distribution {
            if let Some(span) = bound {
                let message = "delay replaces min_delay_ms and max_delay_ms; use only one of the two forms";
                problems.add(span, format!("{}{message}", fields.path));
            }
            return distribution.unwrap_or(lab);
        }
        let [min_ms, max_ms] =
            [(&min, lab_min), (&max, lab_max)].map(|(bound, lab)| bound.value.map_or(lab, Millis::get));
        uniform_between(min_ms, max_ms).unwrap_or_else(|message| {
            if min.good && max.good {
                problems.add(max.span, format!("{}{message}", fields.path));
            }
            lab
        })
    }
}

/// The serialized form. A uniform delay in whole milliseconds is written as two bounds, which preserves the SHA-256 of
/// configurations that predate distributions.
#[derive(Serialize, Deserialize)]
struct Raw {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    min_delay_ms: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    max_delay_ms: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    delay: Option<Distribution>,
}

pub(super) fn serialize<S: Serializer>(delay: &Distribution, serializer: S) -> Result<S::Ok, S::Error> {
    let raw = match as_uniform_ms(delay) {
        Some((min, max)) => Raw { min_delay_ms: Some(min), max_delay_ms: Some(max), delay: None },
        None => Raw { min_delay_ms: None, max_delay_ms: None, delay: Some(delay.clone()) },
    };
    raw.serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Distribution, D::Error> {
    let Raw { min_delay_ms, max_delay_ms, delay } = Raw::deserialize(deserializer)?;
    match (delay, min_delay_ms, max_delay_ms) {
        (Some(delay), None, None) => Ok(delay),
        (None, Some(min), Some(max)) => uniform_ms(min, max),
        _ => Err("a network must have either `delay` or both `min_delay_ms` and `max_delay_ms`".to_owned()),
    }
    .map_err(serde::de::Error::custom)
}
