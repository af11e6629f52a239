//! Terminal output. Results go to stdout; progress and diagnostics go to stderr.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{LazyLock, Mutex};
use std::time::Instant;
use std::{env, fmt};

use anyhow::Context;
use clap::error::ContextValue;
use comfy_table::{
    Cell, CellAlignment, ColumnConstraint, ContentArrangement, LineStyle, Table, TableStyle, Width, presets,
};
use indicatif::{MultiProgress, ProgressStyle};
use labctl_core::config::{Experiment, Secrets, Warning};
use labctl_core::input::without_passwords;
use labctl_core::model::ignore_poison;
use labctl_core::output;
use labctl_report::charts::Scene;
use labctl_report::document;
use labctl_text::{without_controls, wrap};
use serde::{Serialize, Serializer};

use crate::cli::{CompareFormat, Exit, Paths};
use crate::terminal::bar_target::bar_target;
use crate::terminal::wrapping::{columns, fit, fit_prose};

/// The progress bars on stderr. Other output appears above them.
pub(crate) fn bars() -> &'static MultiProgress {
    static BARS: LazyLock<MultiProgress> = LazyLock::new(|| MultiProgress::with_draw_target(bar_target()));
    &BARS
}

pub(crate) fn bar_style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_bar()).progress_chars("━╸ ")
}

/// The credentials of the systems in use, which a message may quote from a node's log or from a command, and the names and
/// paths that the user has chosen.
static HIDDEN: LazyLock<Mutex<(Secrets, String)>> = LazyLock::new(|| {
    let words = env::args_os().chain(env::current_dir().map(Into::into));
    Mutex::new((Secrets::new(), words.map(|word| format!("{}\n", word.display())).collect()))
});

/// Removes the credentials of an experiment from all later output.
pub(crate) fn hide_credentials(experiment: &Experiment) {
    let system = &experiment.system;
    let (secrets, own_text) = &mut *ignore_poison(HIDDEN.lock());
    secrets.merge(system.settings.secrets());
    let name = system.settings.origin().map(|(_, name)| name.as_str()).unwrap_or_default();
    own_text.push_str(&format!("{name}\n{}\n{}\n", system.name, system.settings.folder().display()));
}

pub(crate) fn redacted(text: impl fmt::Display) -> String {
    let (mut secrets, own_text) = ignore_poison(HIDDEN.lock()).clone();
    secrets.merge(Secrets::of_projects());
    secrets.allow_values_in(&own_text);
    secrets.redact(&text.to_string())
}

static LAST_PRINTED: Mutex<Option<Instant>> = Mutex::new(None);

/// The time of the latest diagnostic or result.
pub(crate) fn last_printed() -> Option<Instant> {
    *ignore_poison(LAST_PRINTED.lock())
}

/// Prints a diagnostic. Write errors are ignored, so that a closed stderr cannot fail a command.
pub(crate) fn aside(text: fmt::Arguments<'_>) {
    *ignore_poison(LAST_PRINTED.lock()) = Some(Instant::now());
    print_error(&redacted(text));
}

/// Prints a message that contains no credentials. If stderr is closed, the exit code still reports a failure.
pub(crate) fn print_error(message: &str) {
    let text = fit(format!("labctl: {}", without_controls(message)), io::stderr());
    let _ = bars().suspend(|| writeln!(io::stderr(), "{text}"));
}

/// Prints a diagnostic unless it has appeared before. Discovery and every round prepare the same backend.
pub(crate) fn note_once(text: &str) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if ignore_poison(PRINTED.lock()).insert(text.to_owned()) {
        aside(format_args!("{text}"));
    }
}

/// Writes the PNG file for `--figure`.
pub(crate) fn write_figure(file: &Path, scene: &Scene) -> anyhow::Result<()> {
    write_file(file, &scene.png()?).context("--figure")
}

/// Whether an output file is written to stdout. The results then go to stderr, so that they cannot corrupt the file.
static IS_STDOUT_TAKEN: AtomicBool = AtomicBool::new(false);

/// Checks the destination of an output option. Call this before the work starts. See [`output::check`].
pub(crate) fn check_output(file: &Path, inputs: impl IntoIterator<Item: AsRef<Path>>) -> anyhow::Result<()> {
    crate::container::check_mounted(file)?;
    IS_STDOUT_TAKEN.fetch_or(output::is_standard_output(file), Ordering::Relaxed);
    Ok(output::check(file, inputs)?)
}

/// Writes an output file. See [`output`].
pub(crate) fn write_file(file: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    IS_STDOUT_TAKEN.fetch_or(output::is_standard_output(file), Ordering::Relaxed);
    Ok(output::write(file, bytes)?)
}

/// `eprintln!` that never panics, see [`aside`].
macro_rules! note {
    ($($text:tt)*) => {
        $crate::terminal::output::aside(format_args!($($text)*))
    };
}
pub(crate) use note;

/// Warns about settings that have no effect.
pub(crate) fn warn<'w>(paths: &Paths, warnings: impl IntoIterator<Item = &'w Warning>) {
    for Warning { problem, .. } in warnings {
        note!("warning: {}:{problem}", paths.config.display());
    }
}

/// Whether a result could not be printed, see [`has_failed`].
static FAILED: AtomicBool = AtomicBool::new(false);

/// Prints a line of results, wrapped if it goes to a terminal. Credentials are removed first, because a line break
/// could hide one.
pub(crate) fn line(text: fmt::Arguments<'_>) {
    print_result(&fit(without_controls(&redacted(text)), io::stdout()));
}

/// Prints results that must not be wrapped, because they are data or contain commands for other programs.
pub(crate) fn verbatim(text: impl fmt::Display) {
    print_result(&redacted(text));
}

/// Prints the advice of `advise` or `measure`. On a terminal, only its prose is wrapped.
pub(crate) fn say_advice(text: impl fmt::Display) {
    print_result(&fit_prose(redacted(text), io::stdout()));
}

/// After a write error the command continues, so that its data are still saved. The error is
/// reported once and determines the exit code.
fn print_result(text: &str) {
    *ignore_poison(LAST_PRINTED.lock()) = Some(Instant::now());
    if IS_STDOUT_TAKEN.load(Ordering::Relaxed) {
        let _ = bars().suspend(|| writeln!(io::stderr(), "{text}"));
    } else {
        check(bars().suspend(|| writeln!(io::stdout().lock(), "{text}")));
    }
}

/// Records a write error. A closed pipe, as in `labctl ... | head`, is not an error.
fn check(printed: io::Result<()>) {
    if let Err(error) = printed
        && error.kind() != ErrorKind::BrokenPipe
        && !FAILED.swap(true, Ordering::Relaxed)
    {
        note!("cannot print: {error}");
    }
}

/// Returns whether writing to stdout failed for a reason other than a closed pipe.
pub(crate) fn has_failed() -> bool {
    // Flush first, so that an error in buffered output is detected.
    check(io::stdout().flush());
    FAILED.load(Ordering::Relaxed)
}

/// Prints clap's message: help and version are results, everything else is a usage error.
pub(crate) fn usage(error: &clap::Error) -> Exit {
    let printed = mask_passwords(error).as_ref().unwrap_or(error).print();
    if error.use_stderr() {
        return Exit::Usage;
    }
    check(printed);
    if has_failed() { Exit::Machine } else { Exit::Success }
}

/// clap and the value parsers quote the argument that they reject, which may be a misplaced database URL.
fn mask_passwords(error: &clap::Error) -> Option<clap::Error> {
    let original = error.to_string();
    let masked = error.context().fold(original.clone(), |message, (_, value)| match value {
        ContextValue::String(argument) => message.replace(argument, &without_passwords(argument)),
        _ => message,
    });
    if masked == original { None } else { Some(clap::Error::raw(error.kind(), masked.trim_start_matches("error: "))) }
}

/// Serializes paths as text, with U+FFFD for bytes that are not UTF-8. serde itself would refuse such
/// a path, and with it the whole result.
pub(crate) fn paths_as_text<S: Serializer>(paths: &[PathBuf], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(paths.iter().map(|path| path.to_string_lossy()))
}

/// `println!` for results, see [`line`].
macro_rules! say {
    ($($text:tt)*) => {
        $crate::terminal::output::line(format_args!($($text)*))
    };
}
pub(crate) use say;

pub(crate) fn say_json(result: &impl Serialize) -> serde_json::Result<()> {
    verbatim(serde_json::to_string_pretty(result)?);
    Ok(())
}

/// Builds a left-aligned table with a rule below the header.
pub(crate) fn table_of_words(
    header: impl IntoIterator<Item = impl Into<String>>,
    rows: impl IntoIterator<Item = impl IntoIterator<Item = String>>,
) -> Table {
    const STYLE: TableStyle = TableStyle::new().header_separator(LineStyle::none().fill('─').junction('─'));
    let mut table = Table::new();
    table.load_style(STYLE).set_header(header.into_iter().map(Into::into).collect::<Vec<String>>());
    for row in rows {
        table.add_row(row.into_iter().collect::<Vec<_>>());
    }
    if let Some(columns) = columns(io::stdout()) {
        wrap_cells(&mut table, columns);
    }
    table
}

/// Narrows a table to `width` as far as that is possible without breaking a word.
fn wrap_cells(table: &mut Table, width: u16) {
    if table.lines().all(|line| line.chars().count() <= width.into()) {
        return;
    }
    let mut longest_words = Vec::new();
    for column in 0..table.column_count() {
        let cells: Vec<String> = table.column_cells_with_header_iter(column).flatten().map(Cell::content).collect();
        let longest = cells.iter().flat_map(|cell| cell.split_whitespace()).map(|word| word.chars().count()).max();
        longest_words.push(longest.unwrap_or(0));
    }
    // The columns are one space apart even without padding.
    let padded_width = longest_words.iter().map(|length| length + 2).sum::<usize>() - 1;
    let padding = u16::from(padded_width <= width.into());
    for column in table.column_iter_mut() {
        column.set_padding((padding, 0));
    }
    let mut bounds = Vec::new();
    for length in longest_words {
        let least = u16::try_from(length + usize::from(padding)).unwrap_or(width);
        bounds.push(ColumnConstraint::LowerBoundary(Width::Fixed(least)));
    }
    table.set_content_arrangement(ContentArrangement::Dynamic).set_width(width).set_constraints(bounds);
}

/// Builds a right-aligned table.
pub(crate) fn table_of_figures(
    header: impl IntoIterator<Item = impl Into<String>>,
    rows: impl IntoIterator<Item = impl IntoIterator<Item = String>>,
) -> Table {
    let mut table = table_of_words(header, rows);
    table.column_iter_mut().for_each(|column| {
        column.set_cell_alignment(CellAlignment::Right);
    });
    table
}

/// How a comparison is laid out: for a terminal, or as Markdown.
pub(crate) struct Layout {
    pub(crate) heading: &'static str,
    /// The prefix of each list item.
    pub(crate) item: &'static str,
    is_markdown: bool,
}

impl Layout {
    /// Prints a comparison as JSON, or as the text that `render` returns.
    pub(crate) fn say(
        format: CompareFormat,
        comparison: &impl Serialize,
        render: impl Fn(&Self) -> String,
    ) -> serde_json::Result<()> {
        let layout = match format {
            CompareFormat::Json => return say_json(comparison),
            CompareFormat::Text => Self { heading: "", item: "", is_markdown: false },
            CompareFormat::Markdown => Self { heading: "## ", item: "- ", is_markdown: true },
        };
        let text = render(&layout);
        verbatim(if layout.is_markdown { text } else { wrapped(&text) }.trim_end());
        Ok(())
    }

    /// Formats a report table, wrapping its headings for a terminal.
    pub(crate) fn rendered(&self, table: &document::Table) -> String {
        let names = table.columns.iter().map(|column| &column.name);
        let names =
            names.map(|name| if self.is_markdown { name.clone() } else { wrap(name, HEADING_WIDTH).join("\n") });
        self.table(names, table.rows.iter().cloned())
    }

    /// Formats one sentence per line.
    pub(crate) fn list(&self, sentences: &[String]) -> String {
        let lines: String = sentences.iter().map(|sentence| format!("{}{sentence}\n", self.item)).collect();
        if lines.is_empty() { lines } else { format!("\n{lines}") }
    }

    pub(crate) fn table(
        &self,
        header: impl IntoIterator<Item = impl Into<String>>,
        rows: impl Iterator<Item = Vec<String>>,
    ) -> String {
        let mut table = table_of_figures(header, rows);
        if self.is_markdown {
            table.load_style(presets::ASCII_MARKDOWN).set_content_arrangement(ContentArrangement::Disabled);
        } else {
            table.set_content_arrangement(ContentArrangement::Dynamic).set_width(width());
        }
        format!("{table}\n")
    }
}

/// The maximum width of the output of `compare` and `explore`.
const MAX_WIDTH: u16 = 120;
const HEADING_WIDTH: usize = 10;

fn width() -> u16 {
    columns(io::stdout()).map_or(MAX_WIDTH, |columns| columns.min(MAX_WIDTH))
}

pub(crate) fn wrapped(text: &str) -> String {
    wrap(text, width().into()).join("\n")
}
