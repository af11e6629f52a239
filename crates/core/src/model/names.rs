//! Validated names for systems and experiments.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::accepted::{Accepted, accepts, refusal};

const NAME_SYNTAX: &str = "a lower-case letter followed by up to 39 characters from a-z, 0-9, - and _";

fn is_valid(name: &str) -> bool {
    name.len() <= 40
        && name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-' || c == '_')
}

/// The name of a system under test: either a built-in system or a `[system.NAME]` table.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct SystemName(String);

impl SystemName {
    /// The reference implementation.
    pub const LABNODE: &str = "labnode";

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Default for SystemName {
    fn default() -> Self {
        Self(Self::LABNODE.to_owned())
    }
}

accepts!(SystemName: NAME_SYNTAX);

impl TryFrom<String> for SystemName {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        let invalid = || refusal::<Self>("the name of a system", format_args!("{name:?}"));
        if is_valid(&name) { Ok(Self(name)) } else { Err(invalid()) }
    }
}

impl fmt::Display for SystemName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

/// An experiment's name, which is also used as a directory name, a Compose project name and a heading.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct ExperimentName(String);

impl ExperimentName {
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The name of the lab's experiment.
impl Default for ExperimentName {
    fn default() -> Self {
        Self("quorum".to_owned())
    }
}

accepts!(ExperimentName: format!("a name consisting of {NAME_SYNTAX} (`all` is reserved)"));

impl TryFrom<String> for ExperimentName {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        let invalid = || format!("an experiment must have {}, not {name:?}", Self::accepted());
        if is_valid(&name) && name != "all" { Ok(Self(name)) } else { Err(invalid()) }
    }
}

impl FromStr for ExperimentName {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        Self::try_from(name.to_owned())
    }
}

impl fmt::Display for ExperimentName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}
