//! `report --before` and `--no-before`, which choose the earlier lab that a report is compared with.

use std::path::Path;

use anyhow::{Context, bail};
use labctl_core::data::{DataFolder, LabSample, SavedExperiment};
use labctl_core::paths::resolve;
use labctl_core::suggestion::Suggestion;
use labctl_metrics::{Depth, RunAnalysis, lab_sample, sample_of};

use super::saved;
use crate::cli::{Paths, ReportArgs};

/// Saves or removes the earlier lab of the selected experiments, as the flags ask.
pub(super) fn apply(paths: &Paths, args: &ReportArgs, all: &[SavedExperiment<'_>]) -> anyhow::Result<()> {
    if args.before.is_none() && !args.no_before {
        return Ok(());
    }
    let _lock = DataFolder::lock(&paths.data)?;
    match (&args.before, all) {
        (None, _) => Ok(all.iter().try_for_each(|saved| LabSample::remove_earlier(&saved.folder))?),
        (Some(directory), [present]) => {
            Ok(read(directory, present).context("--before")?.save_as_earlier(&present.folder)?)
        }
        (Some(_), _) => bail!("--before applies to one experiment, but -e selects {}", all.len()),
    }
}

fn read(directory: &Path, present: &SavedExperiment<'_>) -> anyhow::Result<LabSample> {
    let mut earlier = saved::in_folder(directory)?;
    if resolve(directory) == resolve(present.folder.path()) {
        bail!(
            "{} contains the present runs; pass an earlier lab, such as an archive that `labctl aside` lists",
            directory.display()
        );
    }
    if !has_common_quorum(&earlier, present) {
        bail!(
            "the runs in {} and in {} have no write quorum in common",
            directory.display(),
            present.folder.path().display()
        );
    }
    let (runs, samples): (Vec<_>, _) =
        earlier.read(|run| (RunAnalysis::of(&run, Depth::Totals, None), sample_of(&run)))?.into_iter().unzip();
    saved::warn(&earlier);
    earlier.check_sound()?;
    lab_sample(&runs, samples, earlier.grade()?.as_ref()).context("there are no runs")
}

fn has_common_quorum(earlier: &SavedExperiment<'_>, present: &SavedExperiment<'_>) -> bool {
    earlier
        .first_round
        .iter()
        .any(|old| present.first_round.iter().any(|new| new.manifest.quorum == old.manifest.quorum))
}

/// Suggests the comparison with an `archive`, if its runs measured another version of the node than the runs next to it.
pub(super) fn suggestion(paths: &Paths, archive: &Path) -> Option<String> {
    let earlier = saved::in_folder(archive).ok()?;
    let present = saved::in_folder(archive.parent()?).ok()?;
    let [old, new] = [&earlier, &present].map(|lab| Some(lab.first_round.first()?.manifest.node_version()));
    if new?.changes_since(old?).is_empty()
        || present.folder.round_number() > 1
        || !has_common_quorum(&earlier, &present)
    {
        return None;
    }
    let name = if present.folder.path() == paths.data { None } else { Some(&present.name) };
    let command = paths.suggest(Suggestion::new("report").optional("-e", name).path("--before", archive));
    Some(format!("to show in the report what your edit changed, run `{command}`"))
}
