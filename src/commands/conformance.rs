//! `labctl conformance`: checks an implementation of the lab, or grades a class.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, bail, ensure};

use super::experiments;
use super::output::{note, say, say_json, table_of_words, write_file};
use super::probe::find;
use super::signals::{self, Activity};
use crate::commands::cli::{Conformance, Exit, Format, Paths};
use crate::config::{Config, Marking};
use crate::conformance::{
    Assignment, Class, Grader, MarkedNodes, NodeReport, NodeVerdict, OutputFile, Roster, read_reports,
};

pub(super) async fn conformance(paths: &Paths, args: &Conformance) -> anyhow::Result<Exit> {
    let config = experiments::read(paths)?;
    let outputs = args.write.iter().map(|request| request.parse()).collect::<anyhow::Result<Vec<OutputFile>>>()?;
    for input in args.class.iter().chain([&paths.config]) {
        let is_overwritten = outputs.iter().any(|output| output.overwrites(input));
        ensure!(!is_overwritten, "--write would overwrite the input {}; choose another file", input.display());
    }
    let assignments = assignments(&config, paths, args)?;
    let grader = Grader {
        only: &args.only,
        seed: args.seed.unwrap_or_else(seed_from_clock),
        deadline: args.deadline.map(|limit| Instant::now() + limit),
        notify: |text| note!("{text}"),
        cancel: &signals::cancel_on_signal(Activity::new("stopping the nodes"))?,
    };
    let reports = match (&args.class, &assignments[..]) {
        (Some(list), [assignment]) => grade_class(list, assignment, &grader, args, &outputs).await?,
        (Some(_), _) => bail!("--class takes exactly one experiment or system"),
        (None, _) => check_each(&assignments, &grader, args).await?,
    };
    if args.format == Format::Json {
        say_json(&reports)?;
    }
    save(&outputs, &reports, &config.marking)?;
    Ok(if args.exit_zero { Exit::Success } else { exit_code(&reports, &config.marking) })
}

fn assignments<'a>(config: &'a Config, paths: &'a Paths, args: &'a Conformance) -> anyhow::Result<Vec<Assignment<'a>>> {
    // The built-in experiments would grade labctl's own node instead of the submission.
    ensure!(
        paths.config.is_file() || (args.class.is_none() && args.folder.is_none()),
        "checking a submission needs an experiments.toml that describes how to start it; \
         pass --config FILE, or create one with `labctl init`"
    );
    let default = args.names.is_empty().then(|| config.default.as_str());
    let assignment = |label| {
        let (name, experiment) = find(config, label)?;
        Ok(Assignment { config, config_path: &paths.config, label, name, experiment, backend: args.backend })
    };
    args.names.iter().map(String::as_str).chain(default).map(assignment).collect()
}

fn seed_from_clock() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().subsec_micros().into()
}

async fn check_each(
    assignments: &[Assignment<'_>],
    grader: &Grader<'_>,
    args: &Conformance,
) -> anyhow::Result<Vec<NodeReport>> {
    let mut reports = Vec::new();
    for assignment in assignments {
        let report = grader.grade(&assignment.candidate(args.folder.as_deref(), args.mapping.as_deref())?).await?;
        if args.format == Format::Text {
            print_node(&report, &assignment.config.marking);
        }
        reports.push(report);
    }
    Ok(reports)
}

async fn grade_class(
    list: &Path,
    assignment: &Assignment<'_>,
    grader: &Grader<'_>,
    args: &Conformance,
    outputs: &[OutputFile],
) -> anyhow::Result<Vec<NodeReport>> {
    let roster = Roster::read(list).with_context(|| format!("--class {}", list.display()))?;
    let mut earlier = Vec::new();
    if args.resume {
        let file = outputs.iter().find_map(OutputFile::resumable_path);
        let file = file.context("--resume needs --write json=FILE, with one file for the whole class")?;
        earlier = read_reports(file).with_context(|| format!("--resume: {}", file.display()))?;
    }
    let (class, marking) = (Class { assignment, grader, mapping: args.mapping.as_deref() }, &assignment.config.marking);
    let reports = class.grade(roster, earlier, &|reports| save(outputs, reports, marking)).await?;
    if args.format == Format::Text {
        print_class(&reports, marking);
    }
    Ok(reports)
}

/// Writes the output files. This runs after every submission, so it skips the files that have not changed.
fn save(outputs: &[OutputFile], nodes: &[NodeReport], marking: &Marking) -> anyhow::Result<()> {
    for (path, text) in outputs.iter().flat_map(|output| output.render(MarkedNodes { nodes, marking })) {
        if !(path.is_file() && fs::read(&path).is_ok_and(|saved| saved == text.as_bytes())) {
            write_file(&path, text.as_bytes())?;
        }
    }
    Ok(())
}

fn exit_code(reports: &[NodeReport], marking: &Marking) -> Exit {
    if reports.iter().any(|report| report.verdict() == NodeVerdict::Fails) {
        Exit::Expectation
    } else if reports.iter().all(|report| report.is_complete(marking)) {
        Exit::Success
    } else {
        Exit::Incomplete
    }
}

fn print_node(report: &NodeReport, marking: &Marking) {
    let rows = report.checks.iter().map(|check| {
        let advisory = if check.is_required { "" } else { " (advisory)" };
        [check.check.to_string(), format!("{}{advisory}", check.verdict.word()), check.title.clone()]
    });
    say!("{}", table_of_words(["check", "verdict", "requirement"], rows));
    for issue in report.issues() {
        say!("\n{}", issue.heading());
        issue.cause.lines(&report.repeat).into_iter().chain(issue.also_affects()).for_each(|line| say!("  {line}"));
    }
    let ((passed, required), score) = (report.passed(), report.score(marking));
    say!("\n{}: {}, {passed} of {required} checks passed, {score}", report.node, report.verdict().word());
}

fn print_class(reports: &[NodeReport], marking: &Marking) {
    let rows = reports.iter().map(|report| {
        [report.node.clone(), report.verdict().word().to_owned(), report.score(marking), report.summary(marking)]
    });
    say!("{}\n", table_of_words(["student", "verdict", "grade", "cause"], rows));
    let mut causes = BTreeMap::new();
    for issue in reports.iter().filter(|report| report.passed().0 > 0).flat_map(NodeReport::issues) {
        if issue.cause.is_required && issue.cause.failure().is_some() {
            *causes.entry(issue.cause.check).or_insert(0_usize) += 1;
        }
    }
    if let Some((check, count)) = causes.iter().max_by_key(|(_, count)| **count) {
        say!("Most common failure: {check} ({count} of {} submissions).", reports.len());
    }
    say!("To save the results, use --write gradebook=grades.csv --write 'markdown=feedback/{{node}}.md'.");
}
