//! The format-independent structure of a report, from which both HTML and Markdown are rendered.

use std::fmt::Display;

use serde::Serialize;

use crate::charts::grid::QuorumMaps;
use crate::layout::number::NONE;

#[derive(Debug, Clone, Default, Serialize)]
pub struct Document {
    pub title: String,
    pub author: Option<String>,
    /// The conditions of the experiment, in one line.
    pub subtitle: String,
    /// Findings to list before the first section.
    pub answer: Vec<String>,
    /// Caveats that affect how the results should be read.
    pub warnings: Vec<String>,
    pub sections: Vec<Section>,
    /// Supplementary sections. The lab report shows them on a page of their own.
    pub appendices: Vec<Section>,
}

/// A top-level section or an appendix.
#[derive(Debug, Clone, Serialize)]
pub struct Section {
    /// The HTML anchor.
    pub id: String,
    pub heading: String,
    pub blocks: Vec<Block>,
}

/// One element of a section.
#[derive(Debug, Clone, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Block {
    /// The heading of a subsection.
    Heading {
        id: Option<&'static str>,
        text: String,
    },
    Paragraph {
        text: String,
    },
    List {
        items: Vec<String>,
    },
    /// A code listing.
    Code {
        language: &'static str,
        text: String,
    },
    Table(Table),
    /// A supplementary table that may be collapsed.
    Details {
        summary: String,
        table: Table,
    },
    Figure(Figure),
    Maps(Maps),
    Values {
        tables: Vec<ValueTable>,
    },
}

/// The final values of one run, with one row per key and one column per node.
#[derive(Debug, Clone, Serialize)]
pub struct ValueTable {
    pub caption: String,
    /// The heading of the first column.
    pub place: &'static str,
    /// The node names, each linked to the node's dump.
    pub nodes: Vec<Link>,
    pub rows: Vec<ValueRow>,
}

#[derive(Debug, Clone, Serialize)]
pub struct ValueRow {
    pub key: String,
    pub cells: Vec<ValueCell>,
}

#[derive(Debug, Clone, Serialize)]
pub struct ValueCell {
    pub text: String,
    pub is_divergent: bool,
}

#[derive(Debug, Clone, Serialize)]
pub struct Link {
    pub text: String,
    /// A percent-encoded URL, or `None` for plain text.
    pub href: Option<String>,
}

/// A shared heading for the `span` columns that follow the first column.
#[derive(Debug, Clone, Serialize)]
pub struct ColumnGroup {
    pub name: &'static str,
    /// Markdown has no spanning cells, so it appends the unit to each column name instead.
    pub unit: &'static str,
    pub span: usize,
}

/// A figure's identifiers and text.
#[derive(Debug, Clone, Serialize)]
pub struct Legend {
    /// The HTML anchor.
    pub id: String,
    /// The PNG file's name.
    pub file: &'static str,
    pub caption: String,
    /// An explanation of the lines and symbols.
    pub reading: String,
}

/// A plot and its data.
#[derive(Debug, Clone, Serialize)]
pub struct Figure {
    #[serde(flatten)]
    pub legend: Legend,
    pub svg: String,
    /// The natural width of `svg` in CSS pixels.
    pub width: u32,
    /// A version for phones. Without one, a wide figure scrolls sideways so that its labels remain legible.
    pub phone_svg: Option<String>,
    /// The plotted values.
    pub table: Table,
}

/// Rows of text. The first column names the row.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Table {
    pub caption: String,
    pub columns: Vec<Column>,
    pub rows: Vec<Vec<String>>,
    pub group: Option<ColumnGroup>,
    /// Sentences printed below the table.
    pub notes: Vec<String>,
}

#[derive(Debug, Clone, Serialize)]
pub struct Column {
    pub name: String,
    /// Numeric columns are right-aligned.
    pub numeric: bool,
    /// Whether the column contains predictions instead of measurements.
    pub theory: bool,
}

/// Follower-by-key consistency maps. They are tables in HTML and one PNG file in Markdown.
#[derive(Debug, Clone, Serialize)]
pub struct Maps {
    #[serde(flatten)]
    pub legend: Legend,
    /// The legend: each letter and its meaning.
    pub letters: Vec<(&'static str, &'static str)>,
    pub quorums: Vec<QuorumMaps>,
}

/// A table and the notes that its cells refer to.
pub struct Noted {
    pub table: Table,
    /// The footnotes, in numerical order.
    pub notes: Vec<String>,
}

impl Document {
    /// Moves the appendices into a document of their own, which repeats the front matter.
    pub(crate) fn split_off_details(&mut self) -> Self {
        Self {
            title: format!("{}: details", self.title),
            author: self.author.clone(),
            subtitle: self.subtitle.clone(),
            warnings: self.warnings.clone(),
            sections: std::mem::take(&mut self.appendices),
            ..Self::default()
        }
    }
}

impl Noted {
    pub(crate) fn into_blocks(self) -> impl Iterator<Item = Block> {
        std::iter::once(Block::Table(self.table)).chain(Block::list(self.notes))
    }
}

impl Table {
    pub fn new(caption: impl Into<String>) -> Self {
        Self { caption: caption.into(), ..Self::default() }
    }

    /// Starts a table with one row per item.
    pub fn of<T>(caption: impl Into<String>, items: impl IntoIterator<Item = T>) -> TableBuilder<T> {
        let items = Vec::from_iter(items);
        TableBuilder { table: Self::new(caption).rows(vec![Vec::new(); items.len()]), items }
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

    /// Removes the columns that have no value in any row.
    pub(crate) fn drop_empty_columns(&mut self) {
        if self.rows.is_empty() {
            return;
        }
        for column in (0..self.columns.len()).rev() {
            if self.rows.iter().all(|row| row[column] == NONE) {
                self.columns.remove(column);
                for row in &mut self.rows {
                    row.remove(column);
                }
            }
        }
    }
}

/// Fills a table column by column, so that each heading is defined together with its cells.
pub struct TableBuilder<T> {
    table: Table,
    items: Vec<T>,
}

impl<T: Copy> TableBuilder<T> {
    pub fn text<C: Display>(self, heading: &str, cell: impl FnMut(T) -> C) -> Self {
        self.column(heading, false, cell)
    }

    pub fn number<C: Display>(self, heading: &str, cell: impl FnMut(T) -> C) -> Self {
        self.column(heading, true, cell)
    }

    fn column<C: Display>(mut self, heading: &str, numeric: bool, mut cell: impl FnMut(T) -> C) -> Self {
        for (row, item) in self.table.rows.iter_mut().zip(&self.items) {
            row.push(cell(*item).to_string());
        }
        Self { table: self.table.columns(&[heading], numeric), ..self }
    }

    pub fn build(self) -> Table {
        self.table
    }
}

impl Block {
    pub fn paragraph(text: impl Into<String>) -> Self {
        Self::Paragraph { text: text.into() }
    }

    /// Creates a list, or returns `None` if there are no items.
    pub fn list(items: Vec<String>) -> Option<Self> {
        if items.is_empty() { None } else { Some(Self::List { items }) }
    }

    pub(crate) const fn is_picture(&self) -> bool {
        matches!(self, Self::Figure(_) | Self::Maps(_))
    }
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
    fn empty_columns_are_dropped() {
        assert_eq!(headings(&[["1", "2.5", NONE], ["2", NONE, NONE]]), ["W", "mean"]);
        assert_eq!(headings(&[["1", "2.5", NONE], ["2", NONE, "3.0"]]), ["W", "mean", "predicted"]);
        assert_eq!(headings(&[]), ["W", "mean", "predicted"]);
    }
}
