//! The last lines of `labctl run`, which say how to restore or complete the lab.

use labctl_run::execute::Plan;

use crate::commands::cli::{Exit, Paths};
use crate::commands::exit::{self, NextSteps};
use crate::commands::output::note;
use crate::commands::rerun::Rerun;
use crate::data::{Conditions, DataFolder};

/// The default experiment, as it was saved before the command.
pub(super) struct Ending<'a> {
    plan: &'a Plan,
    paths: &'a Paths,
    folder: DataFolder,
    earlier_conditions: Option<Conditions>,
    earlier: Option<Rerun>,
}

impl<'a> Ending<'a> {
    pub(super) fn before_run(plan: &'a Plan, paths: &'a Paths) -> Self {
        let folder = DataFolder::at(&paths.data);
        Self { plan, paths, earlier_conditions: conditions(&folder), earlier: Rerun::find(&folder, paths), folder }
    }

    /// Prints the lines, or attaches them to the error so that they follow its message.
    pub(super) fn finish(self, result: anyhow::Result<Exit>) -> anyhow::Result<Exit> {
        let is_interrupted = result.as_ref().is_err_and(|error| exit::code(error) == Exit::Interrupted);
        let mut now = Rerun::find(&self.folder, self.paths);
        let mut lines = Vec::new();
        lines.extend(now.as_ref().and_then(|now| self.way_back(now)));
        // Any other error before the first run has its own advice.
        if now.is_none() && is_interrupted {
            now = Rerun::of_plan(self.plan, self.paths);
        }
        if let Some(mut now) = now {
            now.rounds = now.rounds.max(self.plan.rounds);
            lines.extend(now.advice());
        }
        match result {
            Err(error) if !lines.is_empty() => Err(error.context(NextSteps(lines))),
            result => {
                lines.iter().for_each(|line| note!("{line}"));
                result
            }
        }
    }

    /// The command for the earlier settings, if the run has replaced their results and options can select them.
    fn way_back(&self, now: &Rerun) -> Option<String> {
        let earlier = self.earlier.as_ref()?;
        let command = earlier.command("all").to_string();
        let is_replaced =
            self.earlier_conditions != conditions(&self.folder) && command != now.command("all").to_string();
        (is_replaced && earlier.warning().is_none())
            .then(|| format!("this run replaced results with other settings; to return to those, run `{command}`"))
    }
}

fn conditions(folder: &DataFolder) -> Option<Conditions> {
    folder.manifests().first().map(Conditions::of)
}
