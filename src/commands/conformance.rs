//! `labctl conformance`: checks an implementation of the lab, or grades a class.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, bail, ensure};
use labctl_clusters::ClusterError;
use labctl_core::config::{BackendChoice, Config, Marking};
use labctl_core::model::Hosting;
use labctl_grading::{
    Assignment, Audience, Class, ClassOptions, Grade, GradeFiles, Grader, NodeVerdict, OutputFile, Roster,
};
use labctl_run::discovery::{ComposeValues, NAME};
use labctl_run::systems::{KINDS, system_of};

use super::probe::find;
use super::signals::{self, Activity};
use crate::cli::{Conformance, Exit, Format, Paths};
use crate::lab::{experiments, own_nodes};
use crate::terminal::heartbeat;
use crate::terminal::output::{check_output, note, say, say_json, table_of_words};

const SAVE_OPTIONS: &str = "--write json=class.json --write gradebook=grades.csv --write 'markdown=feedback/{node}.md'";

pub(super) async fn conformance(paths: &Paths, args: &Conformance) -> anyhow::Result<Exit> {
    let names: Vec<&str> = args.names.iter().chain(&args.experiment).map(String::as_str).collect();
    let is_submitted = args.class.is_some() || args.folder.is_some();
    let lab = if is_submitted { None } else { own_nodes::lab_to_check(paths, &names, args)? };
    let config =
        if is_submitted || lab.is_some() { assignment_config(paths, &names)? } else { experiments::read(paths)? };
    let outputs = args.write.iter().map(|request| request.parse()).collect::<anyhow::Result<Vec<OutputFile>>>()?;
    for input in args.class.iter().chain([&paths.config]) {
        let is_overwritten = outputs.iter().any(|output| output.overwrites(input));
        ensure!(!is_overwritten, "--write would overwrite the input {}; choose another file", input.display());
    }
    for output in &outputs {
        check_output(output.path(), [&paths.config]).context("--write")?;
    }
    let assignments = assignments(&config, paths, &names, args.backend)?;
    let grader = Grader {
        only: &args.only,
        seed: args.seed.unwrap_or_else(seed_from_clock),
        deadline: args.deadline.map(|limit| Instant::now() + limit),
        notify: |text| note!("{text}"),
        cancel: &signals::cancel_on_signal(Activity::new("stopping the nodes"))?,
    };
    let _heartbeat = heartbeat::start();
    let grades = match (&args.class, &assignments[..]) {
        (Some(list), [assignment]) => grade_class(list, assignment, &grader, args, &outputs).await?,
        (Some(_), _) => bail!("--class takes exactly one experiment or system"),
        (None, _) => check_each(&assignments, lab.as_deref(), &grader, args, &outputs, &config.marking).await?,
    };
    if args.format == Format::Json {
        say_json(&grades)?;
    }
    if grader.cancel.is_cancelled() {
        return Err(ClusterError::Interrupted.into());
    }
    Ok(if args.exit_zero { Exit::Success } else { exit_code(&grades, &config.marking) })
}

/// The configuration for checking a user's nodes. Without a file, it is the lab's experiment with no mapping.
pub(super) fn assignment_config(paths: &Paths, names: &[&str]) -> anyhow::Result<Config> {
    if experiments::is_configured(paths) {
        return experiments::read(paths);
    }
    if let Some(name) = names.iter().find(|name| **name != NAME) {
        bail!(
            "there is no experiments.toml that defines `{name}`; omit the name to use each submission's Compose file, \
             pass --config FILE, or create the file with `labctl init`"
        );
    }
    Ok(Config::from_bytes(format!("default = '{NAME}'\n[experiment.{NAME}]").into_bytes(), &paths.config, &KINDS)?)
}

fn assignments<'a>(
    config: &'a Config,
    paths: &'a Paths,
    names: &[&'a str],
    backend: Option<BackendChoice>,
) -> anyhow::Result<Vec<Assignment<'a>>> {
    let labels = names.iter().copied().chain(names.is_empty().then(|| config.default.as_str()));
    labels.map(|label| assignment(config, paths, label, backend)).collect()
}

pub(super) fn assignment<'a>(
    config: &'a Config,
    paths: &'a Paths,
    label: &'a str,
    backend: Option<BackendChoice>,
) -> anyhow::Result<Assignment<'a>> {
    let (name, mut experiment) = find(config, label)?;
    // The settings that `init` has copied from the nodes' Compose file are not those of the assignment.
    if let Some(values) = ComposeValues::of(&experiment) {
        values.restore_defaults(&mut experiment.network);
    }
    Ok(Assignment { config, config_path: &paths.config, label, name, experiment, backend })
}

pub(super) fn seed_from_clock() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().subsec_micros().into()
}

/// After an interruption, returns the results so far without saving them.
async fn check_each(
    assignments: &[Assignment<'_>],
    lab: Option<&Path>,
    grader: &Grader<'_>,
    args: &Conformance,
    outputs: &[OutputFile],
    marking: &Marking,
) -> anyhow::Result<Vec<Grade>> {
    let folder = if lab.is_some() { Some(Path::new(".")) } else { args.folder.as_deref() };
    let names: Vec<&str> = assignments.iter().map(|assignment| assignment.label).collect();
    GradeFiles::check_outputs(outputs, marking, &names, folder)?;
    let mut grades = Vec::new();
    let mut for_teacher = Vec::new();
    for assignment in assignments {
        let [setup, teachers_setup] = [Audience::Public, Audience::Teacher]
            .map(|audience| folder.map(|folder| assignment.setup(folder, args.mapping.as_deref(), audience)));
        if let (Some(folder), Some(setup), [_]) = (folder, &setup, assignments) {
            let command = assignment.command(Some(folder), args.mapping.as_deref()).to_string();
            GradeFiles::check_mapping(outputs, folder, setup, &command)?;
        }
        let code = folder.or_else(|| own_code(assignment));
        let checkout = code.map(|code| assignment.checkout(code, folder, args.mapping.as_deref()));
        let candidate = match (lab, args.mapping.as_deref()) {
            (Some(file), None) => {
                experiments::note_unused_mapping(file);
                grader.lab(assignment, file).await?
            }
            (Some(_), mapping) => grader.submission(assignment, Some(Path::new(".")), mapping).await?,
            (None, mapping) => grader.submission(assignment, args.folder.as_deref(), mapping).await?,
        };
        let sources = checkout.as_ref().map(|checkout| checkout.sources.clone()).unwrap_or_default();
        let mut grade = grader.grade(&candidate, &sources, args.jobs.0).await?;
        grade.setup = setup;
        let mut teachers = grade.clone();
        teachers.setup = teachers_setup;
        if let Some(checkout) = &checkout {
            grade.set_version(checkout, Audience::Public);
            teachers.set_version(checkout, Audience::Teacher);
        }
        for_teacher.push(teachers);
        if args.format == Format::Text {
            print_checks(&grade);
            print_result(&grade, marking, candidate.is_built_in());
        }
        grades.push(grade);
        if grader.cancel.is_cancelled() {
            return Ok(grades);
        }
    }
    // The files are locked only now, so that several students can be checked at the same time.
    let (files, earlier) = GradeFiles::open_when_free(outputs, marking, false, grader).await?;
    files.save_nodes(earlier, &grades, &for_teacher, folder)?;
    Ok(grades)
}

/// The directory of the configuration's own nodes. `None` for a built-in system, and for nodes that are already running.
fn own_code<'a>(assignment: &'a Assignment<'_>) -> Option<&'a Path> {
    let experiment = &assignment.experiment;
    let is_started = matches!(system_of(experiment).ok()?.hosting(experiment), Hosting::Started { .. });
    if is_started && experiment.system.settings.has_paths() { Some(experiment.system.settings.folder()) } else { None }
}

async fn grade_class(
    list: &Path,
    assignment: &Assignment<'_>,
    grader: &Grader<'_>,
    args: &Conformance,
    outputs: &[OutputFile],
) -> anyhow::Result<Vec<Grade>> {
    let roster = Roster::read(list).with_context(|| format!("--class {}", list.display()))?;
    for output in outputs {
        output.check_class(roster.student_count())?;
    }
    let (class, marking) = (Class { assignment, grader, mapping: args.mapping.as_deref() }, &assignment.config.marking);
    let (mut files, earlier) = GradeFiles::open_when_free(outputs, marking, args.resume, grader).await?;
    let options = ClassOptions { resume: args.resume, jobs: args.jobs.0 };
    let mut saved = Vec::new();
    let mut save = |grades: &[Grade]| {
        saved = grades.to_vec();
        files.save(grades)
    };
    let mut grades = match class.update(roster, earlier, options, &mut save).await {
        Ok(grades) => {
            files.close(&grades)?;
            grades
        }
        Err(error) if matches!(error.downcast_ref(), Some(ClusterError::Interrupted)) => saved,
        Err(error) => return Err(error),
    };
    grades.retain(Grade::is_listed);
    if args.format == Format::Text {
        print_class(&grades, marking);
        if outputs.is_empty() {
            say!("To save the results, add {SAVE_OPTIONS}");
        }
    }
    Ok(grades)
}

pub(super) fn exit_code(grades: &[Grade], marking: &Marking) -> Exit {
    if grades.iter().any(|grade| grade.report.verdict() == NodeVerdict::Fails) {
        Exit::Expectation
    } else if grades.iter().all(|grade| grade.is_final(marking)) {
        Exit::Success
    } else {
        Exit::Incomplete
    }
}

fn print_checks(grade: &Grade) {
    let rows = grade.report.checks.iter().map(|check| {
        let advisory = if check.is_required { "" } else { " (advisory)" };
        [check.check.to_string(), format!("{}{advisory}", check.verdict.word()), check.title.clone()]
    });
    say!("{}", table_of_words(["check", "verdict", "requirement"], rows));
}

/// Explains each check that did not pass, and prints the total.
pub(super) fn print_result(grade: &Grade, marking: &Marking, is_built_in: bool) {
    let report = &grade.report;
    for issue in report.issues() {
        let advisory = if issue.cause.is_required { "" } else { " (advisory)" };
        say!("\n{}{advisory}", issue.heading());
        let lines = issue.cause.lines_for_students(&report.repeat, marking);
        lines.into_iter().chain(issue.also_affects()).for_each(|line| say!("  {line}"));
    }
    grade.remarks().iter().for_each(|remark| say!("\nnote: {remark}"));
    let ((passed, required), score) = (report.passed(), report.score(marking));
    let subject = if is_built_in { "labctl's built-in node, in experiment " } else { "" };
    let advice = match report.checks.iter().filter(|check| !check.is_required && check.failure().is_some()).count() {
        0 => String::new(),
        failed => format!("; {} failed", labctl_text::count(failed as u64, "advisory check")),
    };
    let verdict = report.verdict().word();
    say!("\n{subject}{}: {verdict}, {passed} of {required} checks passed, {score}{advice}", report.node);
}

fn print_class(grades: &[Grade], marking: &Marking) {
    let rows = grades.iter().map(|grade| {
        let report = &grade.report;
        [report.node.clone(), report.verdict().word().to_owned(), report.score(marking), grade.summary(marking)]
    });
    say!("{}\n", table_of_words(["student", "verdict", "grade", "notes"], rows));
    let mut causes = BTreeMap::new();
    for issue in grades.iter().filter(|grade| grade.report.passed().0 > 0).flat_map(|grade| grade.report.issues()) {
        if issue.cause.is_required && issue.cause.failure().is_some() {
            *causes.entry(issue.cause.check).or_insert(0_usize) += 1;
        }
    }
    if let Some((check, count)) = causes.iter().max_by_key(|(_, count)| **count) {
        say!("Most common failure: {check} ({count} of {} submissions).", grades.len());
    }
}
