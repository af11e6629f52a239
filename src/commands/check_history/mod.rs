//! `labctl check-history`.

mod files;
mod text;

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, ensure};
use labctl_core::input::{MAX_HISTORY_BYTES, excerpt, read_history};
use labctl_history::{Analysis, Example, Guarantee, History, Options, Timeline, check_with, jepsen};
use labctl_run::machine;
use rustix::time::{ClockId, clock_gettime};
use serde::Serialize;

use super::exit;
use super::output::{check_output, note, say, say_json, write_file};
use crate::commands::cli::{CheckHistory, Exit, Format};
use crate::metrics::UnmetGuarantee;

/// The exit codes of single files, from the one that takes precedence.
const PRECEDENCE: [Exit; 4] = [Exit::Machine, Exit::Usage, Exit::Expectation, Exit::Incomplete];

pub(super) fn run(args: &CheckHistory) -> anyhow::Result<Exit> {
    let files = files::find([&args.file].into_iter().chain(&args.more_files))?;
    if let Some(target) = &args.export_jepsen {
        ensure!(files.len() == 1, "--export-jepsen needs exactly one history, not {}", files.len());
        check_output(target, &files).context("--export-jepsen")?;
    }
    if let [file] = files.as_slice() {
        let analysis = analyse(file, args)?;
        match args.format {
            Format::Json => say_json(&analysis)?,
            Format::Text => text::print(&analysis),
        }
        return conclude(&analysis, file, args.timelines.as_deref(), &args.require);
    }
    let (mut exits, mut results) = (Vec::new(), Vec::new());
    for (number, file) in (1..).zip(&files) {
        let result = check_one_of_several(file, number, args).unwrap_or_else(|error| {
            let message = exit::message(&error);
            note!("{message}");
            FileResult::new(file, exit::code(&error), None, Some(message))
        });
        exits.push(result.exit);
        results.extend(matches!(args.format, Format::Json).then_some(result));
    }
    if matches!(args.format, Format::Json) {
        say_json(&results)?;
    }
    Ok(PRECEDENCE.into_iter().find(|exit| exits.contains(exit)).unwrap_or(Exit::Success))
}

/// Prints why a run did not meet `expect.guarantees`.
pub(super) fn note_unmet(UnmetGuarantee { quorum, read_quorum, result }: &UnmetGuarantee) {
    note!("W = {quorum}, R = {read_quorum}: the expected guarantee {} was {}", result.guarantee, result.verdict());
}

/// The JSON result for one of several files.
#[derive(Serialize)]
struct FileResult {
    file: String,
    error: Option<String>,
    #[serde(flatten)]
    analysis: Option<Analysis>,
    #[serde(skip)]
    exit: Exit,
}

impl FileResult {
    fn new(file: &Path, exit: Exit, analysis: Option<Analysis>, error: Option<String>) -> Self {
        Self { file: file.display().to_string(), error, analysis, exit }
    }
}

fn check_one_of_several(file: &Path, number: usize, args: &CheckHistory) -> anyhow::Result<FileResult> {
    let analysis = analyse(file, args)?;
    if matches!(args.format, Format::Text) {
        say!("{}==> {} <==", if number == 1 { "" } else { "\n" }, file.display());
        text::print(&analysis);
    }
    let folder = args.timelines.as_ref().map(|folder| folder.join(number.to_string()));
    let exit = conclude(&analysis, file, folder.as_deref(), &args.require)?;
    Ok(FileResult::new(file, exit, Some(analysis), None))
}

fn analyse(file: &Path, args: &CheckHistory) -> anyhow::Result<Analysis> {
    let history = load(file, args).with_context(|| files::name(file))?;
    if let Some(target) = &args.export_jepsen {
        export(&history, target)?;
    }
    let mut options = Options::default();
    options.example = Example::Earliest;
    options.time_limit = Duration::from_secs(args.time_limit.into());
    options.memory_limit_bytes = usize::try_from(u64::from(args.memory_limit) << 20).unwrap_or(usize::MAX);
    let started = cpu_time();
    let analysis = check_with(&history, options);
    let elapsed = cpu_time().saturating_sub(started);
    if args.timing {
        note!("{}: checked in {:.3} ms of CPU time", files::name(file), elapsed.as_secs_f64() * 1e3);
    }
    Ok(analysis)
}

fn load(file: &Path, args: &CheckHistory) -> anyhow::Result<History> {
    machine::check_file_memory(memory_needed(file))?;
    let mut history = read_history(file)?;
    if let Some(initial) = &args.initial {
        history.set_initial(initial).context("--initial")?;
    }
    if let Some(key) = &args.key
        && !history.retain_key(key)
    {
        let example = history.operations().next().map(|operation| excerpt(operation.key)).unwrap_or_default();
        anyhow::bail!("--key: no operation has the key `{}`; the first key is `{example}`", excerpt(key));
    }
    Ok(history)
}

/// Estimates the memory of a check. A table is more compact than Jepsen's events, so it needs more memory per byte.
/// The estimate is 0 for a pipe, and for a file that will be refused for its size.
fn memory_needed(file: &Path) -> u64 {
    let is_table = file.extension().is_some_and(|extension| extension == "csv" || extension == "tsv");
    let bytes = file.metadata().map(|metadata| metadata.len()).ok().filter(|bytes| *bytes <= MAX_HISTORY_BYTES);
    bytes.unwrap_or(0) * if is_table { 4 } else { 2 }
}

fn cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default()
}

/// Draws the counterexamples, and returns the exit code for one history.
fn conclude(
    analysis: &Analysis,
    file: &Path,
    timelines: Option<&Path>,
    required: &[Guarantee],
) -> anyhow::Result<Exit> {
    if let Some(folder) = timelines {
        for (guarantee, example) in text::counterexamples(analysis) {
            let svg = Timeline::new(example).to_svg(&format!("Counterexample: {guarantee}"));
            let target = folder.join(format!("{guarantee}.svg"));
            check_output(&target, [file]).context("--timelines")?;
            save(&target, svg.as_bytes())?;
        }
    }
    let decisive = if required.is_empty() { &Guarantee::ALL } else { required };
    if decisive.iter().any(|guarantee| analysis.result(*guarantee).violations > 0) {
        return Ok(Exit::Expectation);
    }
    let mut is_incomplete = required.is_empty() && analysis.result(Guarantee::Linearizable).undecided_keys > 0;
    for result in analysis.guarantees.iter().filter(|result| required.contains(&result.guarantee) && !result.is_met()) {
        note!("{}: {} is required, but {}", files::name(file), result.guarantee, text::missing_evidence(result));
        is_incomplete = true;
    }
    Ok(if is_incomplete { Exit::Incomplete } else { Exit::Success })
}

fn export(history: &History, target: &Path) -> anyhow::Result<()> {
    let mut edn = Vec::new();
    jepsen::write(history, &mut edn)?;
    save(target, &edn)
}

fn save(path: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    write_file(path, bytes)?;
    note!("wrote {}", path.display());
    Ok(())
}
