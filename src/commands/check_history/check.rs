//! Checks one history within the machine's memory, and writes its pictures and its export.

use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail};
use labctl_core::input::{HistoryFileError, MAX_HISTORY_BYTES, MIB, excerpt, read_history};
use labctl_history::{Analysis, Example, Guarantee, History, Options, Timeline, check_with, jepsen};
use labctl_run::machine;
use rustix::time::{ClockId, clock_gettime};

use super::{files, text};
use crate::cli::{CheckHistory, Exit};
use crate::terminal::output::{check_output, note, write_file};

/// The memory for buffers, pictures and messages, whatever the size of the history.
const RESERVED_MIB: u64 = 8;
/// Upper estimates of the memory for building the output, which is copied and grows by doubling.
const JSON_BYTES_PER_KEY: usize = 1_000;
const EXPORT_BYTES_PER_OPERATION: usize = 600;
const OUTPUT_BYTES_PER_TEXT_BYTE: usize = 8;

pub(super) fn analyse(args: &CheckHistory, file: &Path) -> anyhow::Result<Analysis> {
    let memory_bytes =
        machine::usable_memory_mib().map_or(usize::MAX, |mib| in_bytes(mib.saturating_sub(RESERVED_MIB)));
    let history = load(file, args, memory_bytes).with_context(|| files::name(file))?;
    if let Some(target) = &args.export_jepsen {
        export(&history, target)?;
    }
    let mut options = Options::default();
    options.example = Example::Earliest;
    options.time_limit = args.time_limit;
    options.memory_limit_bytes = in_bytes(args.memory_limit.into());
    options.spare_memory_bytes = memory_bytes.saturating_sub(history.memory_needed());
    options.on_long_search = note_long_search;
    let started = cpu_time();
    let analysis = check_with(&history, options);
    let elapsed = cpu_time().saturating_sub(started);
    if args.timing {
        note!("{}: checked in {:.3} ms of CPU time", files::name(file), elapsed.as_secs_f64() * 1e3);
    }
    Ok(analysis)
}

fn note_long_search(key: &str) {
    note!("still searching for an order of the operations on key {}", excerpt(key));
}

fn in_bytes(mib: u64) -> usize {
    usize::try_from(mib.saturating_mul(MIB)).unwrap_or(usize::MAX)
}

fn load(file: &Path, args: &CheckHistory, memory_bytes: usize) -> anyhow::Result<History> {
    machine::check_file_memory(least_memory_needed(file))?;
    let mut history = match read_history(file, memory_bytes) {
        // The exit code depends on the I/O error, which the transparent wrapper would hide.
        Err(HistoryFileError::Io(error)) if error.kind() == ErrorKind::OutOfMemory => return Err(error.into()),
        result => result?,
    };
    if let Some(initial) = &args.initial {
        history.set_initial(initial).context("--initial")?;
    } else if !files::is_labctl_run(file) {
        history.assume_initial_values();
    }
    if let Some(key) = &args.key
        && !history.retain_key(key)
    {
        let example = history.operations().next().map(|operation| excerpt(operation.key)).unwrap_or_default();
        bail!("--key: no operation has the key `{}`; the first key is `{example}`", excerpt(key));
    }
    Ok(history)
}

/// Lets a file that is far too large be refused without reading it. A table is more compact than Jepsen's events, so it
/// needs more memory per byte. The estimate is 0 for a pipe, and for a file that will be refused for its size.
fn least_memory_needed(file: &Path) -> u64 {
    let is_table = file.extension().is_some_and(|extension| extension == "csv" || extension == "tsv");
    let bytes = file.metadata().map(|metadata| metadata.len()).ok().filter(|bytes| *bytes <= MAX_HISTORY_BYTES);
    bytes.unwrap_or(0) * if is_table { 4 } else { 2 }
}

pub(super) fn check_json_memory<'a>(
    analyses: impl IntoIterator<Item = &'a Analysis>,
) -> Result<(), machine::MemoryError> {
    let keys = analyses.into_iter().flat_map(|analysis| &analysis.keys);
    let bytes: usize = keys.map(|key| JSON_BYTES_PER_KEY + OUTPUT_BYTES_PER_TEXT_BYTE * key.key.len()).sum();
    machine::check_file_memory(bytes as u64)
}

fn cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default()
}

/// Draws the counterexamples, and returns the exit code for one history.
pub(super) fn conclude(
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
    let text_bytes: usize = history.operations().map(|it| it.key.len() + it.value.map_or(0, str::len)).sum();
    let bytes = EXPORT_BYTES_PER_OPERATION * history.operations().len() + OUTPUT_BYTES_PER_TEXT_BYTE * text_bytes;
    machine::check_file_memory(bytes as u64).context("--export-jepsen")?;
    let mut edn = Vec::new();
    jepsen::write(history, &mut edn)?;
    save(target, &edn)
}

fn save(path: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    write_file(path, bytes)?;
    note!("wrote {}", path.display());
    Ok(())
}
