//! `labctl report`.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context;
use labctl_core::config::ExperimentName;
use labctl_core::data::{DataError, DataFolder, LeftOut, Lock, SavedExperiment};
use labctl_core::programs::shell_word;
use labctl_metrics::{ExperimentAnalysis, QuorumChoice};
use labctl_report::{Answer, Presentation, Rendered, ReportError, Templates};

use super::hand_in::HandIn;
use super::saved;
use crate::analysis::analyze;
use crate::cli::{Exit, Format, Paths, ReportArgs, ReportOptions};
use crate::lab::cover::ChosenCover;
use crate::lab::{self, Lab, own_text};
use crate::terminal::output::{note, say, say_json, wrapped};
use crate::terminal::wrapping::columns;

/// The lock file of a report directory. Its name differs from the data lock, because both may be in one directory.
const LOCK: &str = ".report.lock";

/// Creates and locks the report directory, so that two processes never write the same report.
pub(super) fn lock(paths: &Paths) -> Result<Lock, DataError> {
    Lock::take_temporary(&paths.report, LOCK)
}

/// Renders the selected experiments' reports from the saved data.
pub(super) fn report(lab: &Lab, args: &ReportArgs) -> anyhow::Result<Exit> {
    let paths = &lab.paths;
    let presentation = presentation(lab, &args.presentation)?;
    let mut all = saved::select(lab, args.experiment.as_ref())?;
    let mut hand_in = None;
    if let Some(archive) = &args.zip {
        hand_in = Some(HandIn::select(lab, archive, &all, &presentation).context("--zip")?);
    }
    let _lock = lock(paths)?;
    super::before::apply(paths, args, &all)?;
    let mut reports = Vec::new();
    for saved in &mut all {
        let folder = folder(paths, saved);
        reports.push(write(analysis(saved, lab)?, saved, lab, &folder, presentation.clone(), false)?);
    }
    let files = reports.iter().flat_map(|report| &report.files);
    match args.format {
        Format::Json => say_json(&files.map(|path| path.to_string_lossy()).collect::<Vec<_>>())?,
        Format::Text => say!("{}", reports.iter().map(|report| report.news(args)).collect::<Vec<_>>().join("\n\n")),
    }
    all.iter().try_for_each(SavedExperiment::check_sound)?;
    let warning = hand_in.map_or(Ok(None), HandIn::write).context("--zip")?;
    let states = lab::compare(lab, &all);
    if let Some(warning) = warning {
        lab.remark(warning);
    }
    if states.iter().any(|state| state.gaps.lacks_planned_run) {
        return Ok(Exit::Incomplete);
    }
    Ok(reports.iter().filter_map(|report| report.limits).min().unwrap_or(Exit::Success))
}

/// The directory of an experiment's report.
pub(super) fn folder(paths: &Paths, saved: &SavedExperiment<'_>) -> PathBuf {
    saved::report_folder(paths, &saved.name, &saved.folder)
}

/// A report that has been written.
pub(super) struct Written {
    /// The text for the terminal.
    pub(super) summary: String,
    /// The comparison with the earlier lab, if there is one.
    change: String,
    /// The location of the report, and a line if it has no author.
    location: String,
    pub(super) files: Vec<PathBuf>,
    /// The exit code for unmet limits, or `None` if some W meets them all or there are no limits.
    pub(super) limits: Option<Exit>,
}

impl Written {
    /// The text for `labctl report`. `--before` and `--zip` follow a command that has printed the summary, so they repeat it
    /// only if it explains their exit code.
    fn news(&self, args: &ReportArgs) -> String {
        if self.limits.is_none() && args.before.is_some() && !self.change.is_empty() {
            format!("{}\n\n{}", wrapped(&self.change), self.location)
        } else if self.limits.is_none() && (args.before.is_some() || args.zip.is_some()) {
            self.location.clone()
        } else {
            self.summary.clone()
        }
    }
}

/// The results, and the locations of the report and the data.
fn summary(rendered: &Rendered, data: &Path, report: &Path) -> String {
    format!(
        "{}\n\nReport:  {}\nDetails: {}\nData:    {}",
        rendered.terminal_within(columns(io::stdout()).map_or(usize::MAX, usize::from)),
        report.join("report.html").display(),
        report.join("details.html").display(),
        data.display(),
    )
}

fn author_hint(lab: &Lab) -> String {
    if lab.file.is_some() {
        format!("The report has no author. Set `author` under `[report]` in {}.", lab.paths.config.display())
    } else {
        "The report has no author. Pass your name with --author.".to_owned()
    }
}

/// Loads the templates. Call this before a run, so that a syntax error does not waste it.
pub(super) fn presentation(lab: &Lab, options: &ReportOptions) -> anyhow::Result<Presentation> {
    let mut presentation = Presentation::default();
    presentation.title.clone_from(&options.title);
    let lines = &options.author_lines;
    presentation.author = if lines.is_empty() { None } else { Some(lines.join("\n").trim().to_owned()) };
    if let Some(dir) = &options.templates {
        presentation.templates = Templates::load(dir).with_context(|| format!("--templates {}", dir.display()))?;
        presentation.templates_dir = Some(dir.clone());
        for name in presentation.templates.unused_files(dir) {
            let file = dir.join(name);
            lab.remark(format!(
                "{} is ignored: no built-in template has this name, and none includes it",
                file.display()
            ));
        }
    } else {
        remark_on_unused_templates(lab);
    }
    Ok(presentation)
}

/// `cargo run` compiles a checkout's templates in, but an installed labctl keeps those that it was built with.
fn remark_on_unused_templates(lab: &Lab) {
    let dir = &lab.paths.config.with_file_name("templates");
    if dir.join("outline.md").is_file() && !Templates::load(dir).is_ok_and(|found| found == Templates::default()) {
        let dir = dir.to_string_lossy();
        let flag = format!("--templates {}", shell_word(&dir));
        lab.remark(format!("the templates in {dir} differ from those of this labctl; to use them, pass `{flag}`"));
    }
}

fn limits_exit(answer: &Answer) -> Option<Exit> {
    match answer.choice? {
        QuorumChoice::Passing { .. } => None,
        QuorumChoice::AllFail => Some(Exit::Expectation),
        QuorumChoice::NotJudged => Some(Exit::Incomplete),
    }
}

/// Analyzes one experiment, including its comparison with other saved experiments.
pub(super) fn analysis(saved: &mut SavedExperiment<'_>, lab: &Lab) -> anyhow::Result<ExperimentAnalysis> {
    let mut others = other_experiments(&lab.paths.data, &saved.name)?;
    let configured = lab.experiment(&saved.name);
    let analysis = analyze(saved, &mut others, configured.as_ref());
    saved::warn_about_excluded(saved);
    let analysis = match analysis {
        // The exit code and the closing advice depend on the type of this error.
        Err(ReportError::Data(error)) => return Err(error.into()),
        analysis => analysis?,
    };
    for unreachable in analysis.left_out.iter().filter(|runs| matches!(runs, LeftOut::Unreachable { .. })) {
        note!("{unreachable}");
    }
    Ok(analysis)
}

/// Renders the report that belongs in `folder`, with the author's notes and cover, and writes nothing.
pub(super) fn render(
    analysis: ExperimentAnalysis,
    saved: &SavedExperiment<'_>,
    lab: &Lab,
    folder: &Path,
    mut presentation: Presentation,
) -> anyhow::Result<(Rendered, ChosenCover)> {
    let cover = ChosenCover::new(lab, &saved.name, &presentation)?;
    (presentation.title, presentation.author) = (cover.title.clone(), cover.author.clone());
    presentation.locate(folder, saved.folder.path());
    if saved.folder.path() == lab.paths.data {
        presentation.notes = own_text::read(&lab.paths, &presentation)?;
    }
    let rendered = Rendered::new(analysis, &presentation)?;
    rendered.notes_warnings.iter().for_each(|warning| lab.remark(format!("warning: {warning}")));
    Ok((rendered, cover))
}

/// If the command `has_archived` the earlier runs, the notice about them also covers their report.
pub(super) fn write(
    analysis: ExperimentAnalysis,
    saved: &SavedExperiment<'_>,
    lab: &Lab,
    folder: &Path,
    presentation: Presentation,
    has_archived: bool,
) -> anyhow::Result<Written> {
    let paths = &lab.paths;
    let templates_dir = presentation.templates_dir.clone();
    let (rendered, mut cover) = render(analysis, saved, lab, folder, presentation)?;
    let is_users_lab = saved.folder.path() == paths.data && !own_text::is_recipe(paths);
    let edited_page = if is_users_lab { own_text::edited_page(folder) } else { None };
    let files = rendered.write(folder)?;
    if let Some(previous) = cover.replace_templates(&saved.name, templates_dir.as_deref()) {
        lab.remark(format!(
            "this report no longer uses `--templates {}`; pass the flag each time",
            shell_word(&previous)
        ));
    }
    cover.remember()?;
    match (&files.set_aside, edited_page) {
        (Some(aside), Some(page)) => lab.remark(own_text::explain_archived_edits(paths, &aside.join(page))),
        (Some(aside), None) if !has_archived => {
            lab.remark(format!("archived the previous report in {}", aside.display()))
        }
        _ => {}
    }
    let mut summary = vec![summary(&rendered, saved.folder.path(), folder)];
    let mut location = vec![format!("Report:  {}", files.html.display())];
    if is_users_lab {
        if cover.author.is_none() {
            summary.push(author_hint(lab));
            location.push(author_hint(lab));
        }
        summary.extend(own_text::hint(paths));
    }
    Ok(Written {
        summary: summary.join("\n"),
        change: rendered.change,
        location: location.join("\n"),
        files: files.paths().map(Path::to_owned).collect(),
        limits: limits_exit(&rendered.answer),
    })
}

/// Every other experiment in the data directory, unless a file of it is missing.
fn other_experiments(root: &Path, name: &ExperimentName) -> Result<Vec<SavedExperiment<'static>>, DataError> {
    let found = match DataFolder::experiments(root) {
        Err(DataError::Missing { .. }) => Vec::new(),
        found => found?,
    };
    let others = found.into_iter().filter(|(other, _)| other != name);
    let others = others.map(|(other, folder)| SavedExperiment::load(other, folder));
    others.filter(|other| !matches!(other, Err(DataError::Missing { .. }))).collect()
}
