//! `labctl report --check`, which changes nothing.

use std::collections::BTreeSet;
use std::path::PathBuf;

use labctl_core::data::{DataFolder, SavedExperiment};
use labctl_core::paths::list;
use labctl_core::programs::shell_word;
use labctl_report::files::ReportComparison;
use labctl_run::sources::SourceComparison;

use super::{report, saved};
use crate::cli::{Exit, ReportArgs};
use crate::lab::Lab;
use crate::terminal::output::say;

enum Answer {
    /// The text follows the word "yes", and may be empty.
    Yes(String),
    No(String),
    Unknown(String),
    NotApplicable,
}

pub(super) fn run(lab: &Lab, args: &ReportArgs) -> anyhow::Result<Exit> {
    let data = check_data(lab);
    let is_changed = matches!(data, Answer::No(_));
    let because_of_data = || Answer::Unknown("the data have changed".to_owned());
    let (sources, report) = match saved::select(lab, args.experiment.as_ref()) {
        Err(_) if is_changed => (because_of_data(), because_of_data()),
        Err(error) => return Err(error.into()),
        Ok(all) if is_changed => (check_sources(lab, &all), because_of_data()),
        Ok(mut all) => (check_sources(lab, &all), check_report(lab, args, &mut all)?),
    };
    let mut exits = Vec::new();
    for (question, answer) in [("Data as saved", data), ("Sources as measured", sources), ("Report reproduced", report)]
    {
        let (text, exit) = match answer {
            Answer::Yes(remark) => (format!("yes{remark}"), None),
            Answer::No(files) => (format!("no, these differ: {files}"), Some(Exit::Expectation)),
            Answer::Unknown(reason) => (format!("inconclusive, because {reason}"), Some(Exit::Incomplete)),
            Answer::NotApplicable => ("does not apply to the built-in node or a database".to_owned(), None),
        };
        // The names come from the hand-in, and must not be able to add a line.
        say!("{question}: {}", text.replace(char::is_control, " "));
        exits.extend(exit);
    }
    Ok(exits.into_iter().min().unwrap_or(Exit::Success))
}

/// Covers every experiment, because a report compares its own with the others.
fn check_data(lab: &Lab) -> Answer {
    let mut folders = BTreeSet::from([lab.paths.data.clone()]);
    let experiments = DataFolder::experiments(&lab.paths.data).unwrap_or_default();
    folders.extend(experiments.iter().map(|(_, folder)| folder.path().to_owned()));
    let changed: Vec<PathBuf> = folders.iter().flat_map(|path| DataFolder::at(path).changed_files()).collect();
    let unchecked: Vec<PathBuf> = folders.iter().flat_map(|path| DataFolder::at(path).without_checksums()).collect();
    if !changed.is_empty() {
        Answer::No(list(&changed))
    } else if !unchecked.is_empty() {
        Answer::Unknown(format!("there are no checksums for {}", list(&unchecked)))
    } else {
        Answer::Yes(String::new())
    }
}

fn check_sources(lab: &Lab, all: &[SavedExperiment<'_>]) -> Answer {
    let mut comparison = SourceComparison::default();
    let mut answer = Answer::NotApplicable;
    for saved in all.iter().filter(|saved| saved.runs().any(|run| run.manifest.config.system.is_users_own())) {
        let sources = lab.sources(saved);
        for run in saved.runs() {
            match (&sources, run.manifest.fingerprint()) {
                (_, None) => answer = Answer::Unknown("the runs have no fingerprint of the code".to_owned()),
                (None, _) => answer = Answer::Unknown("the configuration does not locate the node's files".to_owned()),
                (Some(sources), Some(_)) => {
                    sources.compare(run.manifest.node_version(), &mut comparison);
                    if matches!(answer, Answer::NotApplicable) {
                        answer = Answer::Yes(String::new());
                    }
                }
            }
        }
    }
    match answer {
        _ if !comparison.changed.is_empty() => Answer::No(labctl_text::list(&comparison.changed)),
        Answer::Yes(_) if let Some(doubt) = comparison.doubt => Answer::Unknown(doubt.to_string()),
        Answer::Yes(_) if !comparison.skipped.is_empty() => {
            Answer::Yes(format!("; not compared in this copy: {}", labctl_text::list(&comparison.skipped)))
        }
        answer => answer,
    }
}

fn check_report(lab: &Lab, args: &ReportArgs, all: &mut [SavedExperiment<'_>]) -> anyhow::Result<Answer> {
    let presentation = report::presentation(lab, &args.presentation)?;
    let mut differing = Vec::new();
    let mut answer = Answer::Yes(String::new());
    for saved in all {
        let folder = report::folder(&lab.paths, saved);
        let (rendered, mut cover) =
            report::render(report::analysis(saved, lab)?, saved, lab, &folder, presentation.clone())?;
        match rendered.compare(&folder)? {
            ReportComparison::OtherRelease => answer = Answer::Unknown("another release of labctl wrote it".to_owned()),
            ReportComparison::Files(files) if files.is_empty() => {}
            ReportComparison::Files(files) => {
                differing.extend(files);
                if let Some(used) = cover.replace_templates(&saved.name, presentation.templates_dir.as_deref()) {
                    lab.remark(format!("the report was written with `--templates {}`", shell_word(&used)));
                }
            }
        }
    }
    Ok(if differing.is_empty() { answer } else { Answer::No(list(&differing)) })
}
