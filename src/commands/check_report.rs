//! `labctl report --check`, which changes nothing.

use std::collections::BTreeSet;
use std::path::PathBuf;

use labctl_core::data::{DataFolder, Manifest, Points, SavedExperiment, TestOutcome};
use labctl_core::paths::list;
use labctl_core::programs::shell_word;
use labctl_core::suggestion::Suggestion;
use labctl_report::Presentation;
use labctl_report::files::ReportComparison;
use labctl_run::sources::SourceComparison;

use super::{report, saved};
use crate::cli::{Exit, ReportArgs};
use crate::lab::cover::ChosenCover;
use crate::lab::{self, Lab};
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
    let mut exits = Vec::new();
    let (sources, report) = match saved::select(lab, args.experiment.as_ref()) {
        Err(_) if is_changed => (because_of_data(), because_of_data()),
        Err(error) => return Err(error.into()),
        Ok(mut all) => {
            let presentation = report::presentation(lab, &args.presentation)?;
            for saved in &all {
                say!("Checked: {}", describe(lab, saved, &presentation)?.replace(char::is_control, " "));
            }
            let report = if is_changed { because_of_data() } else { check_report(lab, args, &presentation, &mut all)? };
            if lab::compare(lab, &all).iter().any(|state| !state.gaps.missing.is_empty() || state.gaps.tests) {
                exits.push(Exit::Incomplete);
            }
            (check_sources(lab, &all), report)
        }
    };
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

/// The author, the fingerprint, the values of W, the tests and the grade, by which a teacher can recognize a copied lab.
fn describe(lab: &Lab, saved: &SavedExperiment<'_>, presentation: &Presentation) -> anyhow::Result<String> {
    let author = ChosenCover::new(lab, &saved.name, presentation)?.author;
    let runs = Vec::from_iter(saved.first_round.iter().map(|run| &run.manifest));
    let fingerprint = runs.iter().max_by_key(|run| &run.started).and_then(|run| run.fingerprint());
    let tests = match Manifest::newest_tests(runs.iter().copied()) {
        Some(tests) => {
            let passed = tests.with_outcome(TestOutcome::Passed).count();
            format!("{passed} of {} integration tests passed", tests.results.len())
        }
        None => "no integration tests".to_owned(),
    };
    // An unreadable grade is a change of the data, which the next line reports.
    let grade = match saved.grade().ok().flatten().and_then(|grade| grade.score) {
        Some(Points { earned, possible }) => format!("{earned} of {possible} points"),
        None => "no grade".to_owned(),
    };
    Ok(format!(
        "experiment {} {}; {}; W = {}; {tests}; {grade}",
        saved.name,
        author.map_or("without an author".to_owned(), |author| format!("by {}", labctl_text::list(author.lines()))),
        fingerprint.map_or("no fingerprint".to_owned(), |code| format!("fingerprint {:.12}", code.sha256())),
        labctl_text::list(runs.iter().map(|run| run.quorum)),
    ))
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
        Answer::Yes(_) if let Some(doubt) = &comparison.doubt => Answer::Unknown(doubt.to_string()),
        Answer::Yes(_) if !comparison.skipped.is_empty() => {
            Answer::Yes(format!("; not compared in this copy: {}", labctl_text::list(&comparison.skipped)))
        }
        answer => answer,
    }
}

fn check_report(
    lab: &Lab,
    args: &ReportArgs,
    presentation: &Presentation,
    all: &mut [SavedExperiment<'_>],
) -> anyhow::Result<Answer> {
    let mut edited = Vec::new();
    let mut reasons = Vec::new();
    for saved in &mut *all {
        let folder = report::folder(&lab.paths, saved);
        let (rendered, mut cover) =
            report::render(report::analysis(saved, lab)?, saved, lab, &folder, presentation.clone())?;
        let reason = match rendered.compare(&folder)? {
            ReportComparison::Reproduced => continue,
            ReportComparison::Edited(files) => {
                edited.extend(files);
                continue;
            }
            ReportComparison::Absent => format!("{} has no report", folder.display()),
            ReportComparison::Unrecorded => format!("{} differs, and has no checksums", folder.display()),
            ReportComparison::Incomplete(files) => format!("it lacks {}", list(&files)),
            ReportComparison::OtherRelease => format!("another release of labctl wrote {}", folder.display()),
            ReportComparison::OutOfDate => format!("{} is out of date", folder.display()),
        };
        reasons.push(reason);
        if let Some(used) = cover.replace_templates(&saved.name, presentation.templates_dir.as_deref()) {
            lab.remark(format!("the report was written with `--templates {}`", shell_word(&used)));
        }
    }
    if !edited.is_empty() {
        return Ok(Answer::No(list(&edited)));
    }
    if reasons.is_empty() {
        return Ok(Answer::Yes(String::new()));
    }
    let selection =
        args.experiment.as_ref().map(|_| Vec::from_iter(all.iter().map(|saved| saved.name.as_str())).join(","));
    let command = lab.paths.suggest(Suggestion::new("report").optional("-e", selection));
    Ok(Answer::Unknown(format!("{}; `{command}` writes it again", reasons.join(", and "))))
}
