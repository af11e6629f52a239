//! Finds the runs that measured an earlier version of a user's code.

use std::collections::BTreeSet;
use std::fmt;

use super::Manifest;
use crate::model::{Quorum, file_list};

/// The runs whose code differs from that of the newest run. It is displayed as a warning.
#[derive(Debug, Default)]
pub struct OutdatedRuns {
    files: BTreeSet<String>,
    quorums: BTreeSet<Quorum>,
    /// The number of the last round.
    rounds: u32,
}

impl OutdatedRuns {
    /// Takes each run with its round number. Returns `None` unless a run is known to have measured another version.
    pub fn among<'a>(runs: impl IntoIterator<Item = (u32, &'a Manifest)>) -> Option<Self> {
        let (rounds, runs): (Vec<u32>, Vec<&Manifest>) = runs.into_iter().unzip();
        let newest = runs.iter().max_by_key(|run| &run.started)?.node_version();
        let mut outdated = Self { rounds: rounds.into_iter().max()?, ..Self::default() };
        for run in &runs {
            let changed = newest.changes_since(run.node_version());
            if !changed.is_empty() {
                outdated.quorums.insert(run.quorum);
                outdated.files.extend(changed);
            }
        }
        if outdated.quorums.is_empty() { None } else { Some(outdated) }
    }

    /// For example, `W = 1, 2`.
    pub fn quorums(&self) -> String {
        format!("W = {}", labctl_text::list(&self.quorums))
    }
}

impl fmt::Display for OutdatedRuns {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "The runs were not made with the same code, so their results may not be comparable. {} measured an earlier \
             version of {}. Repeat the experiment with the same options.",
            self.quorums(),
            file_list(&self.files)
        )?;
        if self.rounds > 1 {
            write!(f, " Pass `--rounds {}` to repeat every round.", self.rounds)?;
        }
        Ok(())
    }
}
