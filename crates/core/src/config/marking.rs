//! `[conformance]`: what the checks on nodes are worth, and of which students see no reason.

use std::collections::BTreeMap;

use clap::ValueEnum;
use serde::de::IntoDeserializer as _;
use serde::{Deserialize, Serialize};

use super::reader::{Fields, Problems};
use super::setting::{choice, settings};
use crate::model::{Accepted as _, ranged_integer};

/// A check of `labctl conformance`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CheckName {
    ReadAfterWrite,
    UnknownKey,
    Replication,
    NotLate,
    AtOnce,
    HangUp,
    OneLeader,
    Values,
    Keys,
    OneKey,
    SideBySide,
    SlowFollower,
    SpareFollower,
    NotEarly,
    NoQuorum,
    OwnCopies,
    ImpossibleQuorum,
    QuickRefusal,
}
choice!(CheckName);

ranged_integer!(
    /// What a check is worth.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    Points(u32), "points", 0..=1_000
);

settings! {
    /// What the checks on nodes are worth.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Marking {
        /// Points for each check. One that is left out gives 1, or 0 if it is advice.
        points: BTreeMap<CheckName, Points> = BTreeMap::new(), read_by read_points;
        /// Checks of which files for students do not say why they fail.
        hide_reasons: Vec<CheckName> = Vec::new();
    }
}

impl Marking {
    /// What a check is worth.
    #[must_use]
    pub fn points(&self, check: CheckName, is_required: bool) -> u32 {
        self.points.get(&check).map_or(u32::from(is_required), |points| points.get())
    }
}

fn read_points(
    fields: &mut Fields<'_>,
    key: &'static str,
    default: BTreeMap<CheckName, Points>,
    problems: &mut Problems<'_>,
) -> BTreeMap<CheckName, Points> {
    let Some(value) = fields.take(key) else { return default };
    let table = fields.nested(value, format!("{}{key}.", fields.path), problems);
    let mut points = default;
    for (name, value) in table.table {
        let (path, name_span, span) = (format!("{}{}", table.path, name.get_ref()), name.span(), value.span());
        let Ok(check) = CheckName::from_str(name.get_ref(), false) else {
            problems.add(name_span, format!("{path}: there is no such check; it must be {}", CheckName::accepted()));
            continue;
        };
        match Points::deserialize(value.into_deserializer()) {
            Ok(worth) => drop(points.insert(check, worth)),
            Err(_) => problems.refuse(span, &path, &Points::accepted()),
        }
    }
    points
}
