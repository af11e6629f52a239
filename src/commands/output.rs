//! How labctl tells what it has to tell: results go to stdout, everything else to stderr.

use std::fmt;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, bail};
use comfy_table::{CellAlignment, ContentArrangement, LineStyle, Table, TableStyle, presets};
use indicatif::{MultiProgress, ProgressStyle};
use serde::{Serialize, Serializer};

use super::wrap::{WIDTH, wrap};
use crate::commands::cli::{CompareFormat, Exit, Paths};
use crate::config::Warning;
use crate::report::charts::Scene;
use crate::report::{document, files};

/// The bars at the bottom of the terminal, on stderr. What is printed appears above them.
pub(super) fn bars() -> &'static MultiProgress {
    static BARS: LazyLock<MultiProgress> = LazyLock::new(MultiProgress::new);
    &BARS
}

/// How a bar looks that this template describes.
pub(super) fn bar_style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_bar()).progress_chars("━╸ ")
}

/// Prints a message on stderr. If that fails, it is lost: what labctl does must not depend on it.
pub(super) fn aside(text: fmt::Arguments<'_>) {
    let _ = bars().suspend(|| writeln!(io::stderr(), "labctl: {text}"));
}

/// Writes a picture into the file that `--figure` names.
pub(super) fn write_figure(file: &Path, scene: &Scene) -> anyhow::Result<()> {
    write_file(file, &scene.png()?).context("--figure")
}

/// Writes a file whole, or leaves the one that is there.
pub(super) fn write_file(file: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    let Some(name) = file.file_name().and_then(|name| name.to_str()) else {
        bail!("{}: must be the name of a file", file.display());
    };
    let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    Ok(files::write_all(folder, &[(name, bytes)])?)
}

/// `eprintln!` that never panics, see [`aside`].
macro_rules! note {
    ($($text:tt)*) => {
        $crate::commands::output::aside(format_args!($($text)*))
    };
}
pub(super) use note;

/// Warns of settings that can have no effect.
pub(super) fn warn<'w>(paths: &Paths, warnings: impl IntoIterator<Item = &'w Warning>) {
    for Warning { problem, .. } in warnings {
        note!("warning: {}:{problem}", paths.config.display());
    }
}

/// Whether a result could not be printed, see [`has_failed`].
static FAILED: AtomicBool = AtomicBool::new(false);

/// Prints a line of results. If that fails, the command goes on, since its data is worth more than
/// the line; the failure is told once on stderr and decides the exit code at the end.
pub(super) fn line(text: fmt::Arguments<'_>) {
    check(bars().suspend(|| writeln!(io::stdout().lock(), "{text}")));
}

/// Notes a failure to print results. A closed pipe (`labctl ... | head`) is not a failure: its
/// reader has read enough.
fn check(printed: io::Result<()>) {
    if let Err(error) = printed
        && error.kind() != ErrorKind::BrokenPipe
        && !FAILED.swap(true, Ordering::Relaxed)
    {
        note!("cannot print: {error}");
    }
}

/// Whether a result could not be printed, although its reader was there.
pub(super) fn has_failed() -> bool {
    // A failure to write what is still buffered would go unnoticed.
    check(io::stdout().flush());
    FAILED.load(Ordering::Relaxed)
}

/// Prints clap's message: help and version are results, everything else is a usage error.
pub fn usage(error: &clap::Error) -> Exit {
    let printed = error.print();
    if error.use_stderr() {
        return Exit::Usage;
    }
    check(printed);
    if has_failed() { Exit::Machine } else { Exit::Success }
}

/// Serializes paths as text, with U+FFFD for bytes that are not UTF-8. serde itself would refuse such
/// a path, and with it the whole result.
pub(super) fn paths_as_text<S: Serializer>(paths: &[PathBuf], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(paths.iter().map(|path| path.to_string_lossy()))
}

/// `println!` for results, see [`line`].
macro_rules! say {
    ($($text:tt)*) => {
        $crate::commands::output::line(format_args!($($text)*))
    };
}
pub(super) use say;

/// Prints a result for programs.
pub(super) fn say_json(result: &impl Serialize) -> serde_json::Result<()> {
    say!("{}", serde_json::to_string_pretty(result)?);
    Ok(())
}

/// A table of words: a line under the header, and columns separated by space.
pub(super) fn table_of_words(
    header: impl IntoIterator<Item = impl Into<String>>,
    rows: impl IntoIterator<Item = impl IntoIterator<Item = String>>,
) -> Table {
    const STYLE: TableStyle = TableStyle::new().header_separator(LineStyle::none().fill('─').junction('─'));
    let mut table = Table::new();
    table.load_style(STYLE).set_header(header.into_iter().map(Into::into).collect::<Vec<String>>());
    for row in rows {
        table.add_row(row.into_iter().collect::<Vec<_>>());
    }
    table
}

/// A table of figures, all aligned to the right.
pub(super) fn table_of_figures(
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
pub(super) struct Layout {
    pub(super) heading: &'static str,
    /// Stands before each sentence of a list.
    pub(super) item: &'static str,
    is_markdown: bool,
}

impl Layout {
    /// Prints a comparison, or what `render` makes of it in a layout.
    pub(super) fn say(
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
        say!("{}", if layout.is_markdown { text } else { wrap(&text) }.trim_end());
        Ok(())
    }

    /// A table of a report. On a terminal the names of its columns are set in lines.
    pub(super) fn rendered(&self, table: &document::Table) -> String {
        let names = table.columns.iter().map(|column| &column.name);
        let names = names.map(|name| if self.is_markdown { name.clone() } else { in_lines(name) });
        self.table(names, table.rows.iter().cloned())
    }

    /// Sentences below each other.
    pub(super) fn list(&self, sentences: &[String]) -> String {
        let lines: String = sentences.iter().map(|sentence| format!("{}{sentence}\n", self.item)).collect();
        if lines.is_empty() { lines } else { format!("\n{lines}") }
    }

    pub(super) fn table(
        &self,
        header: impl IntoIterator<Item = impl Into<String>>,
        rows: impl Iterator<Item = Vec<String>>,
    ) -> String {
        let mut table = table_of_figures(header, rows);
        if self.is_markdown {
            table.load_style(presets::ASCII_MARKDOWN);
        } else {
            table.set_content_arrangement(ContentArrangement::Dynamic).set_width(WIDTH);
        }
        format!("{table}\n")
    }
}

/// Characters of a line in the name of a column.
const LINE: usize = 10;

/// The words of a name in short lines.
fn in_lines(name: &str) -> String {
    let mut lines = String::new();
    let mut length = 0;
    for word in name.split(' ') {
        if length > 0 {
            let fits = length + 1 + word.len() <= LINE;
            lines.push(if fits { ' ' } else { '\n' });
            length = if fits { length + 1 } else { 0 };
        }
        lines += word;
        length += word.len();
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_names_of_columns_are_set_in_lines() {
        let told = ["W", "lost with the leader", "added by the software", "mean, predicted"].map(in_lines);
        assert_eq!(told, ["W", "lost with\nthe leader", "added by\nthe\nsoftware", "mean,\npredicted"]);
    }
}
