//! What a report says, in order, for templates to set: the same for HTML and Markdown.

use serde::Serialize;

use super::charts::grid::QuorumMaps;
use super::number::NONE;

/// A whole report.
#[derive(Debug, Clone, Serialize)]
pub struct Document {
    pub title: String,
    /// Under which conditions, in one line.
    pub subtitle: String,
    /// The answer, a finding an item.
    pub answer: Vec<String>,
    /// The answer in figures, and its picture.
    pub opening: Option<Opening>,
    /// What a reader must know before believing the rest.
    pub warnings: Vec<String>,
    pub sections: Vec<Section>,
}

/// What stands beside the answer on the first screen.
#[derive(Debug, Clone, Serialize)]
pub struct Opening {
    pub table: Table,
    /// What is the same in every row, and why something is not known.
    pub notes: Vec<String>,
    /// `None` if no latency is known.
    pub figure: Option<Figure>,
    /// What each topic found, in sentences.
    pub findings: Vec<String>,
}

/// One part with a heading.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Section {
    /// Its anchor.
    pub id: &'static str,
    pub heading: &'static str,
    pub blocks: Vec<Block>,
    /// What few will read, folded below.
    pub more: Vec<Section>,
    /// Whether it only says why it knows nothing.
    #[serde(skip)]
    pub is_withheld: bool,
}

/// One thing in a section.
#[derive(Debug, Clone, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Block {
    Paragraph {
        text: String,
    },
    List {
        items: Vec<String>,
    },
    /// Lines to be typed or pasted, in `sh` or `toml`.
    Code {
        language: &'static str,
        text: String,
    },
    Table(Table),
    /// A table that few will read.
    Details {
        summary: String,
        table: Table,
    },
    Figure(Figure),
    Maps(Maps),
}

/// A picture and the numbers behind it.
#[derive(Debug, Clone, Serialize)]
pub struct Figure {
    /// Its anchor.
    pub id: String,
    /// What it shows, as a sentence.
    pub caption: String,
    /// How to read it.
    pub reading: String,
    pub svg: String,
    /// The PNG file beside the report.
    pub file: &'static str,
    /// The numbers it is drawn from.
    pub table: Table,
}

/// Rows of text. The first column names the row.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Table {
    pub caption: String,
    pub columns: Vec<Column>,
    pub rows: Vec<Vec<String>>,
}

/// A table's column.
#[derive(Debug, Clone, Serialize)]
pub struct Column {
    pub name: String,
    /// Numbers stand at the right.
    pub numeric: bool,
    /// Whether it holds what theory or the model says, beside what was measured.
    pub theory: bool,
}

/// Maps of followers by keys: tables on the page, one PNG file beside it.
#[derive(Debug, Clone, Serialize)]
pub struct Maps {
    pub id: String,
    pub caption: String,
    pub reading: String,
    pub file: &'static str,
    /// What the letters stand for.
    pub letters: Vec<(&'static str, &'static str)>,
    /// Each quorum's maps, by moment.
    pub quorums: Vec<QuorumMaps>,
}

/// A table and the notes that its cells refer to.
pub struct Noted {
    pub table: Table,
    /// Sentences, in the order of their numbers.
    pub notes: Vec<String>,
}

impl Noted {
    pub fn into_blocks(self) -> impl Iterator<Item = Block> {
        std::iter::once(Block::Table(self.table)).chain(Block::list(self.notes))
    }
}

impl Table {
    pub fn new(caption: impl Into<String>) -> Self {
        Self { caption: caption.into(), ..Self::default() }
    }

    /// Adds columns of text.
    pub fn text(self, names: &[impl AsRef<str>]) -> Self {
        self.columns(names, false)
    }

    /// Adds columns of numbers.
    pub fn numbers(self, names: &[impl AsRef<str>]) -> Self {
        self.columns(names, true)
    }

    fn columns(mut self, names: &[impl AsRef<str>], numeric: bool) -> Self {
        self.columns.extend(names.iter().map(|name| {
            let name = name.as_ref().to_owned();
            let theory = ["predicted", "expected", "model"].iter().any(|word| name.contains(word));
            Column { name, numeric, theory }
        }));
        self
    }

    pub fn rows(mut self, rows: impl IntoIterator<Item = Vec<String>>) -> Self {
        self.rows.extend(rows);
        self
    }

    /// Without the columns that have no figure in any row.
    fn drop_empty_columns(&mut self) {
        let is_filled = |column: usize| self.rows.iter().any(|row| row.get(column).is_some_and(|cell| cell != NONE));
        let kept: Vec<bool> = (0..self.columns.len()).map(|column| self.rows.is_empty() || is_filled(column)).collect();
        keep(&mut self.columns, &kept);
        self.rows.iter_mut().for_each(|row| keep(row, &kept));
    }
}

impl Block {
    pub fn paragraph(text: impl Into<String>) -> Self {
        Self::Paragraph { text: text.into() }
    }

    /// A list; `None` without items.
    pub fn list(items: Vec<String>) -> Option<Self> {
        (!items.is_empty()).then_some(Self::List { items })
    }

    /// A table that few will read; `None` without rows.
    pub fn details(summary: &str, table: Table) -> Option<Self> {
        (!table.rows.is_empty()).then(|| Self::Details { summary: summary.to_owned(), table })
    }

    pub const fn is_picture(&self) -> bool {
        matches!(self, Self::Figure(_) | Self::Maps(_))
    }

    /// Takes from its table the columns that have no figure in any row.
    pub fn drop_empty_columns(&mut self) {
        match self {
            Self::Table(table) | Self::Details { table, .. } => table.drop_empty_columns(),
            Self::Figure(figure) => figure.table.drop_empty_columns(),
            Self::Paragraph { .. } | Self::List { .. } | Self::Code { .. } | Self::Maps(_) => {}
        }
    }
}

/// Keeps those of the values that are to be kept.
fn keep<T>(values: &mut Vec<T>, kept: &[bool]) {
    let mut kept = kept.iter();
    values.retain(|_| kept.next().copied().unwrap_or(true));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headings(rows: &[[&str; 3]]) -> Vec<String> {
        let rows = rows.iter().map(|row| row.map(str::to_owned).to_vec());
        let mut table = Table::new("").numbers(&["W", "mean", "predicted"]).rows(rows);
        table.drop_empty_columns();
        assert!(table.rows.iter().all(|row| row.len() == table.columns.len()));
        table.columns.into_iter().map(|column| column.name).collect()
    }

    #[test]
    fn a_column_without_a_figure_in_any_row_is_dropped() {
        assert_eq!(headings(&[["1", "2.5", NONE], ["2", NONE, NONE]]), ["W", "mean"]);
        assert_eq!(headings(&[["1", "2.5", NONE], ["2", NONE, "3.0"]]), ["W", "mean", "predicted"]);
        assert_eq!(headings(&[]), ["W", "mean", "predicted"]);
    }
}
