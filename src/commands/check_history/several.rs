//! Checks several histories, and sums them up in one line each.

use labctl_history::{Analysis, Guarantee};
use labctl_text::listed;
use serde::Serialize;

use super::check::{analyse, check_json_memory, conclude};
use super::files::{self, HistoryFile};
use super::text;
use crate::cli::{CheckHistory, Exit, Format};
use crate::exit;
use crate::terminal::output::{note, say, say_json};

/// The exit codes of single files, from the one that takes precedence.
const PRECEDENCE: [Exit; 5] = [Exit::Machine, Exit::Usage, Exit::Expectation, Exit::Incomplete, Exit::Success];
/// The order of the summary. Violations come last, where the reader of a terminal looks first.
const SUMMARY_ORDER: [Option<Exit>; 6] = [
    None,
    Some(Exit::Success),
    Some(Exit::Incomplete),
    Some(Exit::Usage),
    Some(Exit::Machine),
    Some(Exit::Expectation),
];

/// The result for one of several files.
#[derive(Serialize)]
struct FileResult {
    file: String,
    error: Option<String>,
    /// Whether the file belongs to a run that was aborted before its first operation.
    empty: bool,
    /// Kept only for JSON output.
    #[serde(flatten)]
    analysis: Option<Analysis>,
    /// `None` for an empty run, which does not affect the exit code.
    #[serde(skip)]
    exit: Option<Exit>,
    #[serde(skip)]
    verdict: String,
}

pub(super) fn run(args: &CheckHistory, files: &[HistoryFile]) -> anyhow::Result<Exit> {
    let mut results = Vec::new();
    for (number, file) in (1..).zip(files) {
        results.push(check_file(args, file, number).unwrap_or_else(|error| failure(file, &error)));
    }
    match args.format {
        Format::Json => {
            check_json_memory(results.iter().flat_map(|result| &result.analysis))?;
            say_json(&results)?;
        }
        Format::Text => print_summary(&results),
    }
    let exit = PRECEDENCE.into_iter().find(|exit| results.iter().any(|result| result.exit == Some(*exit)));
    exit.ok_or_else(|| anyhow::anyhow!("none of the {} runs contains any operations", results.len()))
}

fn check_file(args: &CheckHistory, file: &HistoryFile, number: usize) -> anyhow::Result<FileResult> {
    let analysis = analyse(args, &file.path)?;
    if args.format == Format::Text {
        say!("==> {} <==", file.path.display());
        text::print(&analysis);
        say!("");
    }
    let folder = args.timelines.as_ref().map(|folder| folder.join(number.to_string()));
    let exit = conclude(&analysis, &file.path, folder.as_deref(), &args.require)?;
    Ok(FileResult {
        file: file.path.display().to_string(),
        error: None,
        empty: false,
        exit: Some(exit),
        verdict: verdict(&analysis, exit),
        analysis: (args.format == Format::Json).then_some(analysis),
    })
}

fn failure(file: &HistoryFile, error: &anyhow::Error) -> FileResult {
    let empty = file.is_empty_run(error);
    let (exit, verdict, message) = if empty {
        (None, "no operations".to_owned(), files::no_operations(&file.path))
    } else {
        let message = exit::message(error);
        note!("{message}");
        (Some(exit::code(error)), format!("not checked: {}", error.root_cause()), message)
    };
    FileResult { file: file.path.display().to_string(), error: Some(message), empty, analysis: None, exit, verdict }
}

fn verdict(analysis: &Analysis, exit: Exit) -> String {
    let violated: Vec<&str> = text::counterexamples(analysis).map(|(guarantee, _)| guarantee.noun()).collect();
    let linearizable = analysis.result(Guarantee::Linearizable);
    match exit {
        Exit::Expectation => format!("violates {}", listed(violated)),
        Exit::Incomplete if linearizable.undecided_keys > 0 => linearizable.verdict(),
        Exit::Incomplete => "a required guarantee could not be tested".to_owned(),
        _ if violated.is_empty() => linearizable.verdict(),
        _ => format!("meets the required guarantees, but violates {}", listed(violated)),
    }
}

fn print_summary(results: &[FileResult]) {
    say!("Summary of {} histories:", results.len());
    let mut sorted: Vec<&FileResult> = results.iter().collect();
    sorted.sort_by_key(|result| SUMMARY_ORDER.iter().position(|exit| *exit == result.exit));
    for result in sorted {
        say!("  {}: {}", result.file, result.verdict);
    }
}
