//! The ways in which discovery can fail.

use std::fmt;

use crate::start::StartTimeout;
use labctl_clusters::ClusterError;
use labctl_core::config::Experiment;

/// Why no mapping was found.
#[derive(Debug, thiserror::Error)]
pub enum DiscoveryError {
    /// labctl cannot find out how to use the nodes, which may well be correct.
    #[error(transparent)]
    Incomplete(#[from] Incomplete),
    /// The Compose file is invalid, an image did not build, a node did not start, or labctl was interrupted.
    #[error("{source:#}")]
    Start {
        source: anyhow::Error,
        /// The experiment that was being started.
        experiment: Box<Experiment>,
    },
}

/// A fact that discovery could not establish.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct Incomplete {
    /// What was found before that point, one line per fact.
    pub found: Vec<String>,
    /// The problem, in one line.
    pub missing: String,
    /// How to supply the missing fact.
    pub remedy: String,
    /// The flags of `labctl init` in the remedy, if they are all that it asks for.
    pub(super) flags: Option<String>,
}

impl Incomplete {
    pub(super) fn new(missing: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { found: Vec::new(), missing: missing.into(), remedy: remedy.into(), flags: None }
    }

    /// A fact that these flags of `labctl init` supply.
    pub(super) fn needs(missing: impl Into<String>, flags: &str) -> Self {
        Self { flags: Some(flags.to_owned()), ..Self::new(missing, format!("supply it with `labctl init {flags}`")) }
    }

    /// Asks for a second missing fact in the same command.
    pub(super) fn and(self, other: Option<Self>) -> Self {
        let (Some(flags), Some(Self { missing, flags: Some(more), .. })) = (&self.flags, other) else { return self };
        Self::needs(format!("{}; {missing}", self.missing), &format!("{flags} {more}")).after(&self.found)
    }

    /// Prepends the facts from earlier steps.
    pub(super) fn after(mut self, found: &[String]) -> Self {
        self.found.splice(0..0, found.iter().cloned());
        self
    }
}

impl fmt::Display for Incomplete {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.missing)?;
        self.found.iter().try_for_each(|line| write!(f, "\n  {line}"))?;
        write!(f, "\n{}", self.remedy)
    }
}

pub(super) fn is_crash(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(ClusterError::Node { .. })) && !error.is::<StartTimeout>()
}
