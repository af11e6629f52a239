//! Finds the runs that measured an earlier version of a user's code.

use std::collections::BTreeSet;
use std::fmt;

use super::Manifest;
use crate::model::{Fingerprint, Quorum, file_list};

/// Keeps the `changed` files that the `earlier` run had. That run worked without any other, such as a plotting script. A new
/// override file is kept too, because Compose applies it although no other file names it.
pub fn without_added_files(mut changed: BTreeSet<String>, earlier: &Fingerprint) -> BTreeSet<String> {
    changed.retain(|name| earlier.has(name) || name.contains("compose.override."));
    changed
}

/// The runs whose code differs from that of the newest run. It is displayed as a warning.
#[derive(Debug, Default)]
pub struct OutdatedRuns {
    files: BTreeSet<String>,
    quorums: BTreeSet<Quorum>,
    /// The number of the last round, or 0 if it is unknown.
    rounds: u32,
}

impl OutdatedRuns {
    /// Takes each run with its round number. Returns `None` if all runs measured the same code. Runs without a fingerprint
    /// are ignored.
    pub fn among<'a>(runs: impl IntoIterator<Item = (u32, &'a Manifest)>) -> Option<Self> {
        let (rounds, manifests): (Vec<u32>, Vec<&Manifest>) = runs.into_iter().unzip();
        let runs: Vec<_> = manifests.into_iter().filter_map(|run| Some((run, run.fingerprint()?))).collect();
        let (_, newest) = runs.iter().max_by_key(|(run, _)| &run.started)?;
        let mut outdated = Self { rounds: rounds.into_iter().max()?, ..Self::default() };
        for (run, fingerprint) in &runs {
            outdated.add(run.quorum, without_added_files(fingerprint.changed_files(newest), fingerprint));
        }
        if outdated.is_empty() { None } else { Some(outdated) }
    }

    /// Adds a run, unless none of its files has changed.
    pub fn add(&mut self, quorum: Quorum, changed_files: BTreeSet<String>) {
        if !changed_files.is_empty() {
            self.quorums.insert(quorum);
            self.files.extend(changed_files);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.quorums.is_empty()
    }

    /// For example, `W = 1, 2`.
    pub fn quorums(&self) -> String {
        format!("W = {}", labctl_text::list(&self.quorums))
    }

    pub fn files(&self) -> String {
        file_list(&self.files)
    }
}

impl fmt::Display for OutdatedRuns {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "The runs were not made with the same code, so their results may not be comparable. {} measured an earlier \
             version of {}. Repeat the experiment with the same options.",
            self.quorums(),
            self.files()
        )?;
        if self.rounds > 1 {
            write!(f, " Pass `--rounds {}` to repeat every round.", self.rounds)?;
        }
        Ok(())
    }
}
