//! Reads TOML tables key by key ([`Fields`]) and collects the errors ([`Problems`]).

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use serde::de::{DeserializeOwned, IntoDeserializer};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::problem::{Problem, Warning};
use super::saved_text;
use crate::collections::CollectBTree as _;
use crate::input::without_passwords;
use crate::model::{Accepted, ExperimentName, Followers, Zones};

/// The maximum number of problems to report; further problems are dropped. Locating a problem scans the file, so a
/// large invalid file would take quadratic time.
const MAX_PROBLEMS: usize = 100;

/// Reads a file whose path is relative to `experiments.toml`.
pub(super) type ReadFile<'a> = &'a dyn Fn(&Path) -> io::Result<Vec<u8>>;

/// The problems found so far, and the location of every value that has been read.
pub struct Problems<'i> {
    input: &'i str,
    pub(super) read_file: ReadFile<'i>,
    pub(super) found: Vec<Problem>,
    pub(super) warnings: Vec<Warning>,
    /// The name and a description of each file of measured delays, keyed by the path of the setting that names the file.
    pub(super) measured: BTreeMap<String, (PathBuf, String)>,
    /// The zones of the experiment that is being read.
    pub(super) zones: Zones,
    /// Paths of settings whose invalid value was replaced by the default.
    wrong: BTreeSet<String>,
    /// Byte spans, keyed by a path such as `experiment.a.quorums[0]`.
    places: BTreeMap<String, Range<usize>>,
}

impl<'i> Problems<'i> {
    pub(super) fn new(input: &'i str, read_file: ReadFile<'i>) -> Self {
        Self {
            input,
            read_file,
            found: Vec::new(),
            warnings: Vec::new(),
            measured: BTreeMap::new(),
            zones: Zones::default(),
            wrong: BTreeSet::new(),
            places: BTreeMap::new(),
        }
    }

    pub fn add(&mut self, span: Range<usize>, message: impl Into<String>) {
        if self.found.len() >= MAX_PROBLEMS {
            return;
        }
        let value = self.text_at(&span);
        let invisible_note = if value.contains('\n') { String::new() } else { saved_text::invisible_in(value) };
        self.found.push(Problem::at(self.input, span, message.into() + &invisible_note));
    }

    /// Reports "`name` must be `accepted`", quoting the text at `span`.
    pub fn refuse(&mut self, span: Range<usize>, name: &str, accepted: &str) {
        let shown = self.shown(&span);
        self.add(span, format!("{name} must be {accepted}, not {shown}"));
    }

    /// Marks the value at `path` as invalid, so that checks of its replacement do not report follow-on errors.
    pub(super) fn mark_wrong(&mut self, path: String) {
        self.wrong.insert(path);
    }

    pub(super) fn is_wrong(&self, path: &str) -> bool {
        self.wrong.contains(path)
    }

    pub fn add_at(&mut self, path: &str, message: impl Into<String>) {
        self.add(self.place(path), message);
    }

    pub(super) fn warn_at(&mut self, path: &str, experiment: &ExperimentName, message: String) {
        // Locating a warning takes time in proportion to the size of the file.
        if self.warnings.iter().rev().take_while(|warning| warning.experiment == *experiment).count() >= MAX_PROBLEMS {
            return;
        }
        let problem = Problem::at(self.input, self.place(path), message);
        self.warnings.push(Warning { experiment: experiment.clone(), problem });
    }

    pub fn record(&mut self, path: String, span: Range<usize>) {
        self.places.insert(path, span);
    }

    /// The `line:column` of each value under `path`, keyed by the rest of its path.
    pub(super) fn places_below(&self, path: &str) -> BTreeMap<String, String> {
        let below = self.places.iter().filter_map(|(place, span)| Some((place.strip_prefix(path)?, span)));
        let located = below.map(|(key, span)| {
            let Problem { line, column, .. } = Problem::at(self.input, span.clone(), "");
            (key.to_owned(), format!("{line}:{column}"))
        });
        located.collect_btree()
    }

    /// The span of the value at `path`, or of the nearest enclosing table if the key is absent.
    fn place(&self, path: &str) -> Range<usize> {
        let mut path = path;
        loop {
            if let Some(span) = self.places.get(path) {
                return span.clone();
            }
            match path.rfind(['.', '[']) {
                Some(end) => path = &path[..end],
                None => return 0..0,
            }
        }
    }

    pub fn text_at(&self, span: &Range<usize>) -> &str {
        self.input.get(span.clone()).unwrap_or_default()
    }

    /// The first line of the text at `span`, up to 40 characters.
    pub fn shown(&self, span: &Range<usize>) -> String {
        let text = without_passwords(self.text_at(span));
        let line = text.lines().next().unwrap_or_default();
        let clipped: String = line.chars().take(40).collect();
        if clipped.len() < text.trim_end().len() { clipped + "..." } else { clipped }
    }
}

/// Removes list indexes from a key, for use in messages.
pub(super) fn without_indexes(key: &str) -> String {
    key.split_inclusive(']').filter_map(|part| part.split('[').next()).collect()
}

/// The follower and write counts. They are read first because they limit other settings.
#[derive(Debug, Clone, Copy)]
pub(super) struct Size {
    pub(super) followers: Followers,
    pub(super) writes: u32,
}

/// A value and its byte span in the file.
pub struct Located<T> {
    pub value: T,
    pub span: Range<usize>,
    /// False if the file's value was invalid and has been replaced.
    pub good: bool,
}

/// A table that is being read. Reading a key removes it, so any keys that remain at the end are unknown.
pub struct Fields<'i> {
    pub table: DeTable<'i>,
    pub span: Range<usize>,
    /// The dotted path of this table, including a trailing dot.
    pub path: String,
    pub(super) size: Size,
    known: Vec<&'static str>,
}

impl<'i> Fields<'i> {
    pub(super) fn new(table: DeTable<'i>, span: Range<usize>, path: String, size: Size) -> Self {
        Self { table, span, path, size, known: Vec::new() }
    }

    /// Removes a key and returns its value.
    pub fn take(&mut self, key: &'static str) -> Option<Spanned<DeValue<'i>>> {
        self.known.push(key);
        self.table.remove(key)
    }

    /// Removes a key and returns its value and span, or `default` if the key is absent. An invalid value is reported
    /// and replaced by `default`, so that validation can continue.
    pub fn located<T: Accepted + DeserializeOwned>(
        &mut self,
        key: &'static str,
        default: T,
        problems: &mut Problems<'_>,
    ) -> Located<T> {
        let Located { value, span, good } = self.optional(key, problems);
        Located { value: value.unwrap_or(default), span, good }
    }

    /// Like [`Self::located`], without a default.
    pub fn optional<T: Accepted + DeserializeOwned>(
        &mut self,
        key: &'static str,
        problems: &mut Problems<'_>,
    ) -> Located<Option<T>> {
        let Some(value) = self.take(key) else {
            return Located { value: None, span: self.span.clone(), good: true };
        };
        let span = value.span();
        match T::deserialize(value.into_deserializer()) {
            Ok(value) => {
                problems.record(format!("{}{key}", self.path), span.clone());
                Located { value: Some(value), span, good: true }
            }
            Err(error) => {
                let at = error.span().filter(|at| !at.is_empty()).unwrap_or_else(|| span.clone());
                let path = format!("{}{key}", self.path);
                problems.refuse(at, &path, &T::accepted());
                problems.mark_wrong(path);
                Located { value: None, span, good: false }
            }
        }
    }

    /// Removes a key and converts its value with `parse`. If that fails, reports that the value must be `accepted`.
    pub(super) fn parsed<T>(
        &mut self,
        key: &'static str,
        accepted: &str,
        problems: &mut Problems<'_>,
        parse: impl FnOnce(Spanned<DeValue<'i>>) -> Option<T>,
    ) -> Option<Located<T>> {
        let value = self.take(key)?;
        let span = value.span();
        let path = format!("{}{key}", self.path);
        let Some(value) = parse(value) else {
            problems.refuse(span, &path, accepted);
            problems.mark_wrong(path);
            return None;
        };
        problems.record(path, span.clone());
        Some(Located { value, span, good: true })
    }

    /// Removes a required key and returns its value.
    pub fn required<T: Accepted + DeserializeOwned>(
        &mut self,
        key: &'static str,
        problems: &mut Problems<'_>,
    ) -> Option<T> {
        self.require(key, &T::accepted(), problems);
        self.optional(key, problems).value
    }

    /// Reports a key that is missing.
    pub fn require(&self, key: &str, accepted: &str, problems: &mut Problems<'_>) {
        if !self.table.contains_key(key) {
            problems.add(self.span.clone(), format!("{}{key} is missing; it must be {accepted}", self.path));
        }
    }

    /// Whether the key is present and has not been read yet.
    pub(super) fn has(&self, key: &str) -> bool {
        self.table.contains_key(key)
    }

    /// Returns a nested value without removing it, or `None` if it is absent or invalid.
    pub(super) fn peek<T: DeserializeOwned>(&self, keys: &[&str]) -> Option<T> {
        let (last, tables) = keys.split_last()?;
        let table = tables.iter().try_fold(&self.table, |table, key| table.get(*key)?.get_ref().as_table())?;
        T::deserialize(table.get(*last)?.clone().into_deserializer()).ok()
    }

    /// Removes a subtable. Returns an empty table if the key is absent or is not a table.
    pub fn table(&mut self, key: &'static str, problems: &mut Problems<'_>) -> Self {
        let path = format!("{}{key}.", self.path);
        match self.take(key) {
            Some(value) => self.nested(value, path, problems),
            // Keys missing from an absent table are reported at its parent.
            None => Self::new(DeTable::new(), self.span.clone(), path, self.size),
        }
    }

    /// Opens `value` as a subtable. Reports a value of any other type and returns an empty table.
    pub fn nested(&self, value: Spanned<DeValue<'i>>, path: String, problems: &mut Problems<'_>) -> Self {
        let (span, name) = (value.span(), path.trim_end_matches('.'));
        problems.record(name.to_owned(), span.clone());
        let table = match value.into_inner() {
            DeValue::Table(table) => table,
            _ => {
                problems.refuse(span.clone(), name, &format!("a table, [{name}]"));
                DeTable::new()
            }
        };
        Self::new(table, span, path, self.size)
    }

    /// Reports the remaining keys as unknown.
    pub fn finish(self, problems: &mut Problems<'_>) {
        for key in self.table.keys() {
            let name: &str = key.get_ref();
            let near = self
                .known
                .iter()
                // Break ties in favor of a key that contains the given name.
                .map(|known| (strsim::damerau_levenshtein(known, name), !known.contains(name), *known))
                .min()
                .filter(|(distance, _, known)| *distance <= known.len().max(name.len()) / 3);
            let hint = match near {
                Some((_, _, known)) => format!("did you mean `{known}`?"),
                None => format!("valid keys are {}", self.known.join(", ")),
            };
            problems.add(key.span(), format!("unknown key `{}{name}`; {hint}", self.path));
        }
    }
}
