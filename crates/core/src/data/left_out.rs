//! The reasons for which runs are not analyzed with the others.

use std::fmt;
use std::path::PathBuf;

use labctl_text::list;

use crate::config::ExperimentName;
use crate::model::Quorum;

/// Runs that are excluded from an experiment's results. It is displayed as a sentence without a full stop.
#[derive(Debug, Clone, PartialEq)]
pub enum LeftOut {
    /// The runs at `quorums` have other conditions than the `chosen` runs of their round.
    Runs { round: u32, quorums: Vec<Quorum>, chosen: Vec<Quorum>, difference: String },
    /// A later round has other conditions than the first.
    Round(u32),
    /// Runs in memory that belong to another experiment.
    Experiment(ExperimentName),
    /// These files have changed since they were saved. The paths start from the experiment's directory.
    Changed(Vec<PathBuf>),
    /// W exceeds the number of followers.
    Unreachable { quorum: Quorum, followers: u32, acknowledged: u64 },
}

impl fmt::Display for LeftOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Runs { round, quorums, chosen, difference } => write!(
                f,
                "W = {}{} {} excluded: the conditions differ from those of W = {} ({difference})",
                list(quorums),
                of_round(*round),
                if quorums.len() == 1 { "is" } else { "are" },
                list(chosen),
            ),
            Self::Round(round) => {
                write!(f, "Round {round} is excluded: its conditions differ from those of the first round")
            }
            Self::Experiment(name) => write!(f, "The runs of experiment {name} are excluded"),
            Self::Changed(files) => write!(
                f,
                "The data were changed after labctl saved them, so the results that depend on these files are omitted: {}",
                list(files.iter().map(|file| format!("`{}`", file.to_string_lossy().replace('`', "'"))))
            ),
            Self::Unreachable { quorum, followers, acknowledged } => {
                write!(
                    f,
                    "W = {quorum} is excluded from the report: {followers} followers cannot provide {quorum} \
                     acknowledgements"
                )?;
                if *acknowledged > 0 {
                    write!(
                        f,
                        "; {acknowledged} writes were acknowledged anyway, so the system silently waits for fewer \
                         followers"
                    )?;
                }
                Ok(())
            }
        }
    }
}

fn of_round(round: u32) -> String {
    if round > 1 { format!(" of round {round}") } else { String::new() }
}
