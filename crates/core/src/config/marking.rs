//! The `[conformance]` table: points per check, and the feedback to hide from students.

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
    CatchUp,
}
choice!(CheckName);

impl CheckName {
    /// The weights add up to 100, of which 70 are for checks whose failure means that acknowledged data can be lost.
    const fn default_points(self) -> u32 {
        match self {
            Self::Replication | Self::NotEarly => 20,
            Self::NoQuorum | Self::OwnCopies => 15,
            Self::ReadAfterWrite => 8,
            Self::NotLate => 6,
            Self::AtOnce | Self::OneLeader | Self::SpareFollower => 3,
            Self::UnknownKey | Self::HangUp | Self::ImpossibleQuorum => 2,
            Self::SlowFollower => 1,
            Self::Values | Self::Keys | Self::OneKey | Self::SideBySide | Self::QuickRefusal | Self::CatchUp => 0,
        }
    }
}

ranged_integer!(
    /// The points awarded for passing a check.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    Points(u32),
    "points",
    0..=1_000
);

settings! {
    /// The marking scheme of `labctl conformance`.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Marking {
        /// Points per check, replacing the default weights. An unlisted check is then worth 1, or 0 if it is advisory.
        points: BTreeMap<CheckName, Points> = BTreeMap::new(), read_by read_points;
        /// Checks whose failure details are omitted from students' feedback.
        hide_reasons: Vec<CheckName> = Vec::new();
    }
}

impl Marking {
    /// The points awarded for passing a check.
    pub fn points(&self, check: CheckName, is_required: bool) -> u32 {
        if self.points.is_empty() && is_required {
            return check.default_points();
        }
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
            problems
                .add(name_span, format!("{path}: there is no such check; the name must be {}", CheckName::accepted()));
            continue;
        };
        match Points::deserialize(value.into_deserializer()) {
            Ok(worth) => drop(points.insert(check, worth)),
            Err(_) => problems.refuse(span, &path, &Points::accepted()),
        }
    }
    points
}
