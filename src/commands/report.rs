//! `labctl report`.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context;
use labctl_core::programs::shell_word;
use labctl_core::suggestion::Suggestion;

use super::cover::ChosenCover;
use super::experiments;
use super::output::{note, say, say_json};
use super::own_text;
use super::rerun::Rerun;
use super::saved::{self, SavedRuns};
use super::wrapping::columns;
use crate::commands::cli::{Exit, Format, Paths, ReportArgs, ReportOptions};
use crate::config::ExperimentName;
use crate::data::{DataError, DataFolder, Lock, RunData, SCHEMA};
use crate::metrics::{ExperimentFigures, QuorumChoice, RunFigures};
use crate::report::{self, AnalysedRun, Answer, Extras, Presentation, Rendered, ReportedRuns, Templates};
use crate::systems::system_of;

/// The lock file of a report directory. Its name differs from the data lock, because both may be in one directory.
const LOCK: &str = ".report.lock";

/// Creates and locks the report directory, so that two processes never write the same report.
pub(super) fn lock(paths: &Paths) -> Result<Lock, DataError> {
    Lock::take_temporary(&paths.report, LOCK)
}

/// Renders the selected experiments' reports from the saved data.
pub(super) fn report(paths: &Paths, args: &ReportArgs) -> anyhow::Result<Exit> {
    let presentation = presentation(paths, &args.presentation)?;
    let all = saved::load(&paths.data, args.experiment.as_ref(), |run| AnalysedRun::of(&run))?;
    all.iter().for_each(SavedRuns::warn_about_excluded);
    let _lock = lock(paths)?;
    let (mut written, mut summaries, mut exits) = (Vec::new(), Vec::new(), Vec::new());
    let integrity = all.iter().try_for_each(SavedRuns::check_sound);
    let complete = all.iter().try_for_each(SavedRuns::check_complete);
    let has_lab = all.iter().any(|saved| saved.folder.path() == paths.data);
    for saved in all {
        let is_default = saved.folder.path() == paths.data;
        let folder = if is_default { paths.report.clone() } else { paths.report.join(saved.name.as_str()) };
        let data = saved.folder.path().to_owned();
        let (rendered, files) = write(saved, paths, &folder, presentation.clone())?;
        written.extend(files);
        exits.extend(limits_exit(&rendered.answer));
        summaries.push(summary(&rendered, paths, &data, &folder));
    }
    match args.format {
        Format::Json => say_json(&written.iter().map(|path| path.to_string_lossy()).collect::<Vec<_>>())?,
        Format::Text => say!("{}", summaries.join("\n\n")),
    }
    integrity?;
    complete?;
    if has_lab && let Some(advice) = Rerun::find(&DataFolder::at(&paths.data), paths).and_then(|lab| lab.advice()) {
        note!("{advice}");
    }
    Ok(exits.into_iter().min().unwrap_or(Exit::Success))
}

/// The summary for the terminal, followed by the locations of the data and the report.
pub(super) fn summary(rendered: &Rendered, paths: &Paths, data: &Path, report: &Path) -> String {
    let hint = if data == paths.data { own_text::hint(paths) } else { None };
    format!(
        "{}\n\nReport:  {}\nDetails: {}\nData:    {}{}",
        rendered.terminal_within(columns(io::stdout()).map_or(usize::MAX, usize::from)),
        report.join("report.html").display(),
        report.join("details.html").display(),
        data.display(),
        hint.map(|hint| format!("\n{hint}")).unwrap_or_default()
    )
}

/// Loads the templates. Call this before a run, so that a syntax error does not waste it.
pub(super) fn presentation(paths: &Paths, options: &ReportOptions) -> anyhow::Result<Presentation> {
    let mut presentation = Presentation::default();
    presentation.title.clone_from(&options.title);
    let lines = &options.author_lines;
    presentation.author =
        if lines.is_empty() { options.author.clone() } else { Some(lines.join("\n").trim().to_owned()) };
    if let Some(dir) = &options.templates {
        presentation.templates = Templates::load(dir).with_context(|| format!("--templates {}", dir.display()))?;
        presentation.templates_dir = Some(dir.clone());
        for name in presentation.templates.unused_files(dir) {
            note!("{} is ignored: no built-in template has this name, and none includes it", dir.join(name).display());
        }
    } else {
        note_unused_templates(&paths.config.with_file_name("templates"));
    }
    Ok(presentation)
}

/// `cargo run` compiles a checkout's templates in, but an installed labctl keeps those that it was built with.
fn note_unused_templates(dir: &Path) {
    if dir.join("outline.md").is_file() && !Templates::load(dir).is_ok_and(|found| found == Templates::default()) {
        let dir = dir.to_string_lossy();
        note!(
            "the templates in {dir} differ from those of this labctl; to use them, pass `--templates {}`",
            shell_word(&dir)
        );
    }
}

/// Returns the exit code for unmet limits, or `None` if some W meets them all or there are no limits.
pub(super) fn limits_exit(answer: &Answer) -> Option<Exit> {
    match answer.choice? {
        QuorumChoice::Passing { .. } => None,
        QuorumChoice::AllFail => Some(Exit::Expectation),
        QuorumChoice::NotJudged => Some(Exit::Incomplete),
    }
}

/// Reads an experiment's runs. Each run is analysed and freed before the next is read, to bound memory use.
pub(super) fn read(name: ExperimentName, folder: DataFolder) -> Result<SavedRuns<AnalysedRun>, DataError> {
    saved::read(name, folder, |run| AnalysedRun::of(&run))
}

/// Renders and writes one experiment's report, including its comparison with other saved experiments.
pub(super) fn write(
    saved: SavedRuns<AnalysedRun>,
    paths: &Paths,
    folder: &Path,
    mut presentation: Presentation,
) -> anyhow::Result<(Rendered, Vec<PathBuf>)> {
    if saved.runs.is_empty() {
        saved.check_sound()?;
    }
    let mut cover = ChosenCover::new(paths, &saved.name, &presentation)?;
    (presentation.title, presentation.author) = (cover.title.clone(), cover.author.clone());
    presentation.locate(folder, saved.folder.path());
    let is_default = saved.folder.path() == paths.data;
    if is_default {
        presentation.notes = own_text::read(paths, &presentation)?;
    }
    let rounds = saved::rounds(&saved, AnalysedRun::of)?;
    let SavedRuns { name, runs, unsound: contradicted, left_out, one_key, .. } = saved;
    let (mut runs, impossible) = reachable(runs, |run| &run.figures);
    for run in &mut runs {
        run.set_one_key(one_key);
    }
    impossible.iter().for_each(|sentence| note!("{sentence}"));
    let notes: Vec<String> = left_out
        .into_iter()
        .chain(contradiction_warnings(&contradicted))
        .chain(impossible)
        .chain(old_schema_warning(&runs))
        .collect();
    let config = runs.first().map(|run| &run.figures.manifest.config);
    let promise = config.and_then(|config| system_of(config).ok()?.failover()?.none_lost_from);
    let current = experiments::current_definition(paths, &name, "title, author and limits");
    let extras = Extras { notes: &notes, none_lost_from: promise, today: current.as_ref() };
    let mut all = ReportedRuns { runs, rounds, ..ReportedRuns::default() };
    add_others(&mut all, &paths.data, &name)?;
    let rendered = report::render_with(all, extras, &presentation)?;
    rendered.notes_warnings.iter().for_each(|warning| note!("warning: {warning}"));
    let edited_page = if is_default { own_text::edited_page(folder) } else { None };
    let files = rendered.write(folder)?;
    if let Some(previous) = cover.replace_templates(&name, presentation.templates_dir.as_deref()) {
        note!("this report no longer uses `--templates {}`; pass the flag each time", shell_word(&previous));
    }
    cover.remember()?;
    if let Some(aside) = &files.set_aside {
        let list = paths.suggest(Suggestion::new("aside"));
        note!("archived the previous report in {}; `{list}` shows the reason", aside.display());
        if let Some(page) = edited_page {
            own_text::explain_archived_edits(paths, &aside.join(page));
        }
    }
    Ok((rendered, files.paths().map(Path::to_owned).collect()))
}

/// Warns about runs saved with an older schema.
fn old_schema_warning(runs: &[AnalysedRun]) -> Option<String> {
    let manifests = runs.iter().map(|run| &run.figures.manifest);
    let old: Vec<String> =
        manifests.filter(|manifest| manifest.schema < SCHEMA).map(|manifest| manifest.quorum.to_string()).collect();
    (!old.is_empty()).then(|| {
        format!(
            "W = {}: saved by an older labctl (schema 1), which did not record the system's version",
            old.join(", ")
        )
    })
}

/// Removes the runs whose W exceeds the follower count, with a warning for each. If that would remove every run, all
/// are kept.
fn reachable<R>(runs: Vec<R>, figures: fn(&R) -> &RunFigures) -> (Vec<R>, Vec<String>) {
    let is_reachable = |run: &R| {
        let manifest = &figures(run).manifest;
        manifest.quorum.get() <= manifest.config.followers.get()
    };
    let (possible, impossible): (Vec<R>, Vec<R>) = runs.into_iter().partition(is_reachable);
    if possible.is_empty() {
        return (impossible, Vec::new());
    }
    let sentence = |run: &R| {
        let manifest = &figures(run).manifest;
        let (quorum, followers) = (manifest.quorum, manifest.config.followers);
        let never = format!("{followers} followers cannot provide {quorum} acknowledgements");
        let though = match figures(run).latency.n {
            0 => String::new(),
            some => {
                format!("; {some} writes were acknowledged anyway, so the system silently waits for fewer followers")
            }
        };
        format!("W = {quorum} is excluded from the report: {never}{though}")
    };
    let sentences = impossible.iter().map(sentence).collect();
    (possible, sentences)
}

/// Warns about each run that is excluded because its files contradict each other.
fn contradiction_warnings(runs: &[RunData]) -> impl Iterator<Item = String> {
    runs.iter().map(|run| {
        let first = run.contradictions.first().map(ToString::to_string).unwrap_or_default();
        format!("W = {} is excluded: its files contradict each other: {first}", run.manifest.quorum)
    })
}

/// Adds every other experiment's runs.
fn add_others(all: &mut ReportedRuns, root: &Path, name: &ExperimentName) -> Result<(), DataError> {
    let Some(own) = all.runs.first() else { return Ok(()) };
    let read = || {
        let others = DataFolder::experiments(root)?.into_iter().filter(|(other, _)| other != name);
        others.map(|(other, folder)| saved::read(other, folder, |run| own.beside(&run))).collect::<Result<Vec<_>, _>>()
    };
    let others = match read() {
        Err(DataError::Missing { .. }) => Vec::new(),
        others => others?,
    };
    for other in others.into_iter().filter(|saved| !saved.runs.is_empty()) {
        all.rounds_of_others.extend(saved::rounds(&other, |run| own.beside(run))?);
        all.others.extend(ExperimentFigures::from_runs(reachable(other.runs, |run| run).0));
    }
    Ok(())
}
