//! The built-in tera templates, and replacements loaded from a user's directory.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use labctl_core::collections::CollectBTree as _;
use labctl_core::input::read_text;
use labctl_metrics::in_three_digits;
use labctl_templates::BUILT_IN;
use labctl_text::{capitalized, listed};
use tera::{Kwargs, State, Tera, TeraResult, Value};

use crate::ReportError;
use crate::layout::escape;

/// The page layouts. Every other template is prose, in the format that `outline` parses.
pub(crate) const HTML: &str = "report.html";
pub(crate) const MARKDOWN: &str = "report.md";
const STYLE: &str = "report.css";

const MAX_BYTES: u64 = 1 << 20;

/// A complete set of report templates. The default is the built-in set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Templates(BTreeMap<String, String>);

impl Default for Templates {
    fn default() -> Self {
        Self(BUILT_IN.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect_btree())
    }
}

impl Templates {
    /// Loads the templates in `dir`. Each replaces the built-in template of the same name, and `sections/` may contain
    /// additional `.md` files for `outline.md` to include.
    ///
    /// # Errors
    /// Fails if `dir` replaces no template, or if a template is unreadable, exceeds 1 MiB or has a syntax error.
    pub fn load(dir: &Path) -> Result<Self, ReportError> {
        let mut templates = Self::default();
        let mut names = file_names(dir)?;
        names.retain(|name| templates.0.contains_key(name));
        if dir.join("sections").exists() {
            let sections = file_names(&dir.join("sections"))?.into_iter();
            let sections = sections.filter(|name| name.ends_with(".md") && !name.starts_with('.'));
            names.extend(sections.map(|name| format!("sections/{name}")));
        }
        if !names.iter().any(|name| templates.0.contains_key(name)) {
            let expected = BUILT_IN.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ");
            let source = io::Error::other(format!("expected at least one of {expected}"));
            return Err(ReportError::Io { path: dir.to_owned(), action: "find a template", source });
        }
        for name in names {
            let path = dir.join(&name);
            let text = read(&path).map_err(|source| ReportError::Io { path, action: "read the template", source })?;
            templates.0.insert(name, text);
        }
        templates.prose()?;
        templates.layout(HTML)?;
        templates.layout(MARKDOWN)?;
        Ok(templates)
    }

    /// The files in `dir` from which these templates were loaded.
    pub fn files(&self, dir: &Path) -> Vec<PathBuf> {
        self.0.keys().map(|name| dir.join(name)).filter(|file| file.is_file()).collect()
    }

    /// The files in `dir` that look like templates but have no effect, probably because they are misnamed.
    pub fn unused_files(&self, dir: &Path) -> Vec<String> {
        let mut names = file_names(dir).unwrap_or_default();
        let sections = file_names(&dir.join("sections")).unwrap_or_default();
        names.extend(sections.iter().map(|name| format!("sections/{name}")));
        names.retain(|name| looks_like_template(name) && !self.uses(name));
        names.sort();
        names
    }

    /// Whether a file replaces a built-in template, or another template includes it.
    fn uses(&self, name: &str) -> bool {
        BUILT_IN.iter().any(|(built_in, _)| *built_in == name)
            || self.0.contains_key(name) && self.0.values().any(|text| text.contains(name))
    }

    pub(crate) fn style(&self) -> &str {
        &self.0[STYLE]
    }

    /// Compiles one page layout. Each layout needs a separate engine, because component names are global.
    pub(crate) fn layout(&self, name: &str) -> TeraResult<Tera> {
        let mut tera = Tera::new();
        tera.register_filter("inline", |text: &str, _: Kwargs, _: &State<'_>| Value::safe_string(&escape::html(text)));
        tera.register_filter("prose", |text: &str, _: Kwargs, _: &State<'_>| escape::markdown(text));
        tera.register_filter("literal", |text: &str, _: Kwargs, _: &State<'_>| escape::markdown_literal(text));
        tera.register_filter("line", |text: &str, _: Kwargs, _: &State<'_>| escape::markdown_line(text));
        tera.register_filter("cell", |text: &str, _: Kwargs, _: &State<'_>| escape::markdown_cell(text));
        tera.add_raw_template(name, &self.0[name])?;
        Ok(tera)
    }

    /// Compiles the prose templates.
    pub(crate) fn prose(&self) -> TeraResult<Tera> {
        let mut tera = Tera::new();
        tera.autoescape_on([".md"]);
        tera.set_escape_fn(single_line);
        tera.register_filter("listed", |numbers: Vec<u64>, _: Kwargs, _: &State<'_>| listed(numbers));
        tera.register_filter("sentence_case", |text: &str, _: Kwargs, _: &State<'_>| capitalized(text));
        tera.register_filter("percent", |share: f64, _: Kwargs, _: &State<'_>| format!("{:.0}%", 100.0 * share));
        tera.register_filter("ms", |ms: f64, _: Kwargs, _: &State<'_>| signed_duration(ms));
        tera.add_raw_templates(self.0.iter().filter(|(name, _)| ![HTML, MARKDOWN, STYLE].contains(&name.as_str())))?;
        Ok(tera)
    }
}

/// Formats a time like the summary table: `187 ms`, `33.4 ms` or `-0.25 ms`.
fn signed_duration(ms: f64) -> String {
    format!("{}{}", if ms <= -0.005 { "-" } else { "" }, in_three_digits(ms.abs()))
}

/// Keeps an interpolated value on one line, so that text from a measured system cannot start a heading or a directive.
fn single_line(text: &str, output: &mut dyn Write) -> io::Result<()> {
    output.write_all(text.replace(char::is_control, " ").as_bytes())
}

fn looks_like_template(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path).to_lowercase();
    let has_extension = name.split('.').skip(1).any(|part| ["md", "html", "htm", "css", "tera"].contains(&part));
    has_extension && !name.starts_with('.') && !name.ends_with('~') && name != "readme.md"
}

fn file_names(dir: &Path) -> Result<Vec<String>, ReportError> {
    fs::read_dir(dir)
        .and_then(|entries| entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect())
        .map_err(|source| ReportError::Io { path: dir.to_owned(), action: "read the template directory", source })
}

fn read(path: &Path) -> io::Result<String> {
    let metadata = fs::metadata(path)?;
    if !metadata.is_file() || metadata.len() > MAX_BYTES {
        return Err(io::Error::other("expected a regular file of at most 1 MiB"));
    }
    read_text(path, MAX_BYTES)
}
