//! `labctl check-history`.

use std::path::Path;

use anyhow::{Context, ensure};
use comfy_table::Table;
use labctl_core::input::read_history;
use labctl_history::{Analysis, Counterexample, Guarantee, GuaranteeResult, History, Timeline, check, jepsen};

use super::output::{note, say, say_json, table_of_words, write_file};
use crate::commands::cli::{CheckHistory, Exit, Format};
use crate::metrics::UnmetGuarantee;
use crate::report::number::{count, listed};

pub(super) fn run(args: &CheckHistory) -> anyhow::Result<Exit> {
    let history = read_history(&args.file).with_context(|| args.file.display().to_string())?;
    if let Some(target) = &args.export_jepsen {
        export(&history, &args.file, target)?;
    }
    let analysis = check(&history);
    match args.format {
        Format::Json => say_json(&analysis)?,
        Format::Text => print(&analysis),
    }
    if let Some(folder) = &args.timelines {
        draw(&analysis, folder)?;
    }
    let required = if args.require.is_empty() { &Guarantee::ALL } else { args.require.as_slice() };
    let is_violated = required.iter().any(|guarantee| analysis.result(*guarantee).violations > 0);
    Ok(if is_violated { Exit::Expectation } else { Exit::Success })
}

/// Prints why a run did not meet `expect.guarantees`.
pub(super) fn note_unmet(UnmetGuarantee { quorum, read_quorum, result }: &UnmetGuarantee) {
    note!("W = {quorum}, R = {read_quorum}: the expected guarantee {} was {}", result.guarantee, result.verdict());
}

fn export(history: &History, source: &Path, target: &Path) -> anyhow::Result<()> {
    let is_source = matches!((source.canonicalize(), target.canonicalize()), (Ok(a), Ok(b)) if a == b);
    ensure!(!is_source, "{}: --export-jepsen would overwrite the input; choose another file", target.display());
    let mut edn = Vec::new();
    jepsen::write(history, &mut edn)?;
    save(target, &edn)
}

fn draw(analysis: &Analysis, folder: &Path) -> anyhow::Result<()> {
    counterexamples(analysis).try_for_each(|(guarantee, example)| {
        let svg = Timeline::new(example).to_svg(&format!("Counterexample: {guarantee}"));
        save(&folder.join(format!("{guarantee}.svg")), svg.as_bytes())
    })
}

fn save(path: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    write_file(path, bytes)?;
    note!("wrote {}", path.display());
    Ok(())
}

fn counterexamples(analysis: &Analysis) -> impl Iterator<Item = (Guarantee, &Counterexample)> {
    analysis.guarantees.iter().filter_map(|result| Some((result.guarantee, result.counterexample.as_ref()?)))
}

fn print(analysis: &Analysis) {
    let sizes = [
        (analysis.operations, "operation"),
        (analysis.sessions, "session"),
        (analysis.keys.len(), "key"),
        (analysis.reads, "successful read"),
        (analysis.unknown_writes, "write"),
    ];
    let [operations, sessions, keys, reads, unknown] = sizes.map(|(number, noun)| count(number as u64, noun));
    say!("{operations} by {sessions} on {keys}: {reads}, {unknown} with an unknown outcome\n");
    say!("{}\n\nEligible reads are those that could have shown a violation.", table(analysis).trim_fmt());
    if analysis.guarantees.iter().any(|result| result.violations == 0) {
        say!("Finding no violation in one history does not prove that the system provides a guarantee.");
    }
    // One anomaly often violates several guarantees, so equal examples are printed once.
    let examples: Vec<_> = counterexamples(analysis).collect();
    for group in examples.chunk_by(|(_, a), (_, b)| a == b) {
        let (_, example) = group[0];
        say!("\nCounterexample: {}", listed(group.iter().map(|(guarantee, _)| guarantee)));
        (1..).zip(example.steps()).for_each(|(number, step)| say!("  {number}. {step}"));
        example.explanation.iter().for_each(|sentence| say!("  {sentence}"));
    }
}

fn table(analysis: &Analysis) -> Table {
    let row =
        |result: &GuaranteeResult| [result.guarantee.to_string(), result.verdict(), result.eligible_reads.to_string()];
    table_of_words(["Guarantee", "Result", "Eligible reads"], analysis.guarantees.iter().map(row))
}
