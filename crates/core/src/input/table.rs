//! Streams the rows of a delimited table.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Cursor, Read};

use csv::{ReaderBuilder, StringRecord, Terminator};

use super::decoder::{NotText, is_invalid_byte};
use super::file::MIB;
use super::lines::Lines;

/// Candidate separators, in order of preference. The comma is last because it also occurs inside names and numbers.
const SEPARATORS: [u8; 4] = *b"\t;|,";
/// The header is searched for in this many lines.
const PREVIEW_LINES: usize = 100;
const MAX_ROW_BYTES: u64 = MIB;

/// Why a table could not be read. The caller adds the file name.
#[derive(Debug, thiserror::Error)]
pub enum TableError {
    /// The file is unreadable or too large.
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("line {line}: {message}")]
    Malformed { line: usize, message: &'static str },
}

/// A table in UTF-8 or UTF-16, separated by commas, semicolons, tabs or `|`.
///
/// Call [`Table::find_header`] to skip any title lines, then [`Table::rows`]. Memory use is independent of the file size.
pub struct Table<'a> {
    preview: Vec<String>,
    rest: BufReader<Lines<'a>>,
    /// The number of lines before the first row.
    skipped: usize,
    separator: Option<u8>,
}

/// The header row, and the columns that the caller recognized in it.
#[derive(Debug)]
pub struct Header<C> {
    pub columns: C,
    /// The column names, without trailing empty ones.
    pub names: Vec<String>,
    pub line: usize,
}

impl<'a> Table<'a> {
    /// Starts reading a stream of at most `max_bytes`.
    ///
    /// # Errors
    /// If the stream is unreadable, too large or not text.
    pub fn from_reader(source: impl Read + 'a, max_bytes: u64) -> Result<Self, TableError> {
        let mut rest = BufReader::new(Lines::new(source, max_bytes));
        let preview = read_preview(&mut rest)?;
        // Excel accepts a first line such as `sep=;`.
        let separator = preview.first().and_then(|line| match line.trim_matches(['"', '\n']).as_bytes() {
            [b's', b'e', b'p', b'=', separator] => Some(*separator),
            _ => None,
        });
        Ok(Self { preview, rest, skipped: usize::from(separator.is_some()), separator })
    }

    /// Finds the first line whose cells `recognize` accepts. That line determines the separator, and the rows start after it.
    ///
    /// If no line is accepted, the table is unchanged: it can be searched again or read without a header.
    pub fn find_header<C>(&mut self, mut recognize: impl FnMut(&[&str]) -> Option<C>) -> Option<Header<C>> {
        for (index, text) in self.preview.iter().enumerate().skip(self.skipped) {
            let separator = self.separator.or_else(|| separator_of(text));
            let row = split(text, separator.unwrap_or(b','));
            let mut names = row.filled_cells();
            let Some(first) = names.first_mut() else { continue };
            // Some programs write the header as a comment.
            *first = first.trim_start_matches(['#', ' ']);
            if let Some(columns) = recognize(&names) {
                (self.skipped, self.separator) = (index + 1, separator);
                return Some(Header {
                    columns,
                    names: names.into_iter().map(str::to_owned).collect(),
                    line: index + 1,
                });
            }
        }
        None
    }

    /// Returns the rows after the header, or all rows if no header was found.
    pub fn rows(self) -> Rows<'a> {
        let lines = &self.preview[self.skipped..];
        let separator = self.separator.unwrap_or_else(|| most_common_separator(lines));
        let source: Box<dyn Read + 'a> = Box::new(Cursor::new(lines.concat()).chain(self.rest));
        let source = RowSource { bytes: source.take(MAX_ROW_BYTES), exhausted: false, unparsed: VecDeque::new() };
        Rows {
            reader: csv_reader(source, separator),
            separator,
            skipped: self.skipped,
            row: Row::default(),
            failed: false,
        }
    }
}

fn read_preview(source: &mut impl BufRead) -> Result<Vec<String>, TableError> {
    let (mut lines, mut total_bytes) = (Vec::new(), 0);
    while lines.len() < PREVIEW_LINES && total_bytes < MAX_ROW_BYTES {
        let mut bytes = Vec::new();
        let result = source.take(MAX_ROW_BYTES).read_until(b'\n', &mut bytes);
        total_bytes += bytes.len() as u64;
        let malformed = |message| Err(TableError::Malformed { line: lines.len() + 1, message });
        match result.map(|_| bytes.last()) {
            _ if bytes.contains(&0) => return malformed("the file is not text; save the table as CSV in UTF-8"),
            Err(error) if is_invalid_byte(&error) => return malformed(NotText::TABLE_MESSAGE),
            Err(error) => return Err(error.into()),
            Ok(None) => break,
            Ok(Some(b'\n')) => lines.push(String::from_utf8_lossy(&bytes).into_owned()),
            Ok(Some(_)) => return malformed("the line is longer than the limit of 1 MiB"),
        }
    }
    Ok(lines)
}

fn csv_reader<R: Read>(source: R, separator: u8) -> csv::Reader<R> {
    let mut builder = ReaderBuilder::new();
    builder.has_headers(false).flexible(true).delimiter(separator).terminator(Terminator::Any(b'\n'));
    builder.from_reader(source)
}

fn split(line: &str, separator: u8) -> Row {
    let record = csv_reader(line.as_bytes(), separator).into_records().find_map(Result::ok);
    Row { line: 0, record: record.unwrap_or_default(), quoted: Vec::new() }
}

/// The preferred separator among those that occur outside quotes.
fn separator_of(line: &str) -> Option<u8> {
    let occurs = |separator: &u8| line.trim_end().split('"').step_by(2).any(|part| part.as_bytes().contains(separator));
    SEPARATORS.into_iter().find(occurs)
}

fn most_common_separator(lines: &[String]) -> u8 {
    let found: Vec<u8> = lines.iter().filter_map(|line| separator_of(line)).collect();
    let count = |separator: &u8| found.iter().filter(|other| *other == separator).count();
    SEPARATORS.into_iter().max_by_key(count).unwrap_or(b',')
}

/// Limits the size of one row, and records whether the parser ran out of input.
///
/// Every line ends with a newline, so the parser runs out of input within a row only if the row is too long or a quote is
/// never closed. The `csv` crate would accept both silently.
struct RowSource<'a> {
    bytes: io::Take<Box<dyn Read + 'a>>,
    exhausted: bool,
    /// The bytes that the parser has buffered, from the start of the current row. They show which cells are quoted.
    unparsed: VecDeque<u8>,
}

impl Read for RowSource<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.bytes.read(buffer)?;
        self.exhausted = count == 0;
        self.unparsed.extend(&buffer[..count]);
        Ok(count)
    }
}

/// The rows of a [`Table`]. Empty rows are skipped, and rows may differ in length. Iteration ends after the first error.
pub struct Rows<'a> {
    reader: csv::Reader<RowSource<'a>>,
    separator: u8,
    skipped: usize,
    row: Row,
    failed: bool,
}

impl Rows<'_> {
    /// Reads the next row into a reused buffer. Unlike the iterator, this does not allocate per row.
    ///
    /// # Errors
    /// If the input is unreadable, too large or not text, or a quote is never closed.
    pub(crate) fn next_row(&mut self) -> Result<Option<&Row>, TableError> {
        while !self.failed && self.advance().inspect_err(|_| self.failed = true)? {
            if self.row.cells().any(|cell| !cell.is_empty()) {
                return Ok(Some(&self.row));
            }
        }
        Ok(None)
    }

    fn advance(&mut self) -> Result<bool, TableError> {
        self.reader.get_mut().bytes.set_limit(MAX_ROW_BYTES);
        let (previous_end, first_byte) = (self.reader.position().line(), self.reader.position().byte());
        let found = self.reader.read_record(&mut self.row.record);
        let length = (self.reader.position().byte() - first_byte) as usize;
        let unparsed = &mut self.reader.get_mut().unparsed;
        let bytes = &unparsed.make_contiguous()[..length];
        find_quoted_cells(bytes, self.separator, &mut self.row.quoted);
        unparsed.drain(..length);
        let (end, source) = (self.reader.position().line(), self.reader.get_ref());

        // The parser's start position precedes any blank lines, so count backwards from the end of the row.
        let is_single_line = end == previous_end + 1 && !source.exhausted;
        let inner_newlines = if is_single_line { 0 } else { self.row.record.as_slice().matches('\n').count() };
        self.row.line = self.skipped + end as usize - inner_newlines - usize::from(!source.exhausted);

        let malformed = |message| Err(TableError::Malformed { line: self.row.line, message });
        match found {
            _ if source.exhausted && source.bytes.limit() == 0 => {
                malformed("the row is longer than the limit of 1 MiB; check for a missing closing quote")
            }
            Ok(true) if source.exhausted => malformed("a quoted cell has no closing quote"),
            Ok(found) => Ok(found),
            Err(error) => match error.into_kind() {
                csv::ErrorKind::Io(error) if is_invalid_byte(&error) => {
                    Err(TableError::Malformed { line: self.skipped + end as usize, message: NotText::TABLE_MESSAGE })
                }
                csv::ErrorKind::Io(error) => Err(error.into()),
                _ => malformed("the row is not valid CSV"),
            },
        }
    }
}

/// Collects the columns whose cell starts with a quote. `row` may start with blank lines.
fn find_quoted_cells(row: &[u8], separator: u8, columns: &mut Vec<usize>) {
    columns.clear();
    if !row.contains(&b'"') {
        return;
    }
    let (mut column, mut is_inside, mut previous) = (0, false, separator);
    for &byte in row.iter().skip_while(|byte| **byte == b'\n') {
        match byte {
            b'"' if is_inside => is_inside = false,
            b'"' if previous == separator => {
                columns.push(column);
                is_inside = true;
            }
            // Two quotes inside a quoted cell stand for one.
            b'"' => is_inside = previous == b'"' && columns.last() == Some(&column),
            _ => column += usize::from(byte == separator && !is_inside),
        }
        previous = byte;
    }
}

impl Iterator for Rows<'_> {
    type Item = Result<Row, TableError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.next_row().map(Option::<&Row>::cloned).transpose()
    }
}

/// One row of a table. Its cells are unquoted and trimmed.
#[derive(Debug, Clone, Default)]
pub struct Row {
    /// The line on which the row starts, counted from 1.
    pub line: usize,
    record: StringRecord,
    /// The columns whose cell was quoted.
    quoted: Vec<usize>,
}

impl Row {
    /// The cell in `column`, or an empty string if the row is shorter.
    pub fn cell(&self, column: usize) -> &str {
        self.untrimmed_cell(column).trim()
    }

    /// Like [`Row::cell`], for values in which surrounding whitespace is significant.
    pub(crate) fn untrimmed_cell(&self, column: usize) -> &str {
        self.record.get(column).unwrap_or_default()
    }

    /// Like [`Row::cell`], but keeps whitespace that is inside quotes.
    pub(super) fn exact_cell(&self, column: usize) -> &str {
        if self.quoted.contains(&column) { self.untrimmed_cell(column) } else { self.cell(column) }
    }

    pub fn cells(&self) -> impl Iterator<Item = &str> {
        self.record.iter().map(str::trim)
    }

    /// The cells, without trailing empty ones.
    pub fn filled_cells(&self) -> Vec<&str> {
        let mut cells: Vec<&str> = self.cells().collect();
        while cells.pop_if(|cell| cell.is_empty()).is_some() {}
        cells
    }

    /// The number of cells, including empty ones.
    pub fn width(&self) -> usize {
        self.record.len()
    }
}
