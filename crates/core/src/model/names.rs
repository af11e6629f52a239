//! Names that people give: of systems under test and of experiments.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::accepted::{Accepted, accepts, refusal};

/// What a name has to be, in words.
const PLAIN: &str = "a lower-case letter and then up to 39 of a-z, 0-9, - and _";

fn is_plain(name: &str) -> bool {
    name.len() <= 40
        && name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-' || c == '_')
}

/// The name of a system under test: a kind of systems, or a table `[system.NAME]`.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct SystemName(String);

impl SystemName {
    /// The lab's own node.
    pub const LABNODE: &str = "labnode";

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Default for SystemName {
    /// The lab's own node.
    fn default() -> Self {
        Self(Self::LABNODE.to_owned())
    }
}

accepts!(SystemName: PLAIN);

impl TryFrom<String> for SystemName {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        let refuse = || refusal::<Self>("the name of a system", format_args!("{name:?}"));
        if is_plain(&name) { Ok(Self(name)) } else { Err(refuse()) }
    }
}

impl fmt::Display for SystemName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

/// An experiment's name: it becomes a folder, a Compose project and a heading.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct ExperimentName(String);

impl ExperimentName {
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

accepts!(ExperimentName: format!("a name of {PLAIN}, other than all"));

impl TryFrom<String> for ExperimentName {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        let refuse = || format!("an experiment must have {}, not {name:?}", Self::accepted());
        if is_plain(&name) && name != "all" { Ok(Self(name)) } else { Err(refuse()) }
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
