//! Chooses a report's title and author, and remembers those that were given as flags.
//!
//! The most recent change wins: a flag replaces the `[report]` table until that table is edited.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::Context;
use labctl_core::config::{Author, Cover, ExperimentName};
use labctl_core::input::{MIB, read_file};
use labctl_report::Presentation;
use serde::{Deserialize, Serialize};

use crate::lab::Lab;
use crate::terminal::output::write_file;

/// The file in the report directory that contains the [`Flags`].
pub(crate) const FILE: &str = ".cover.json";

/// The last `--author`, and the last `--title` and `--templates` of each experiment.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Flags {
    author: Option<Flag>,
    titles: BTreeMap<ExperimentName, Flag>,
    /// These are not applied again. They are kept to tell the user when a report no longer uses them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    templates: BTreeMap<ExperimentName, String>,
    /// The title and author in the last valid `[report]` table, which apply while the configuration has an error.
    #[serde(default)]
    configured: (Option<String>, Option<String>),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Flag {
    text: String,
    /// The value in the `[report]` table when the flag was given.
    replaces: Option<String>,
}

/// The title and author of one experiment's report.
pub(crate) struct ChosenCover {
    pub(crate) title: Option<String>,
    pub(crate) author: Option<String>,
    path: PathBuf,
    /// The contents of the file.
    earlier: Flags,
    flags: Flags,
}

impl ChosenCover {
    /// Combines the flags in `given`, the remembered flags and the configuration. An empty flag forgets its predecessor.
    pub(crate) fn new(lab: &Lab, name: &ExperimentName, given: &Presentation) -> anyhow::Result<Self> {
        let path = lab.paths.report.join(FILE);
        let earlier = read(&path)
            .with_context(|| format!("{}: cannot read the saved title and author; delete this file", path.display()))?;

        let mut flags = earlier.clone();
        if !lab.is_invalid {
            let Cover { title, author } = lab.file.as_ref().map(|file| file.cover.clone()).unwrap_or_default();
            flags.configured = (title.map(|title| title.as_str().to_owned()), author.as_ref().map(Author::text));
        }
        let (title, author) = flags.configured.clone();
        flags.author = newest(given.author.as_deref(), flags.author, author.as_deref());
        let title_flag = newest(given.title.as_deref(), flags.titles.remove(name), title.as_deref());
        flags.titles.extend(title_flag.clone().map(|flag| (name.clone(), flag)));
        Ok(Self {
            title: title_flag.map(|flag| flag.text).or(title),
            author: flags.author.clone().map(|flag| flag.text).or(author),
            path,
            earlier,
            flags,
        })
    }

    /// Records a report's `--templates`. Returns the previous report's, unless they are still in use.
    pub(crate) fn replace_templates(&mut self, name: &ExperimentName, dir: Option<&Path>) -> Option<String> {
        let previous = self.flags.templates.remove(name);
        self.flags.templates.extend(dir.map(|dir| (name.clone(), dir.display().to_string())));
        previous
            .filter(|previous| dir.is_none_or(|dir| dir.canonicalize().ok() != Path::new(previous).canonicalize().ok()))
    }

    /// Saves the flags for later reports.
    pub(crate) fn remember(&self) -> anyhow::Result<()> {
        if self.flags == self.earlier {
            return Ok(());
        }
        write_file(&self.path, (serde_json::to_string_pretty(&self.flags)? + "\n").as_bytes())
    }
}

fn read(path: &Path) -> anyhow::Result<Flags> {
    match read_file(path, MIB) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Ok(Flags::default()),
        bytes => Ok(serde_json::from_slice(&bytes?)?),
    }
}

/// The flag that applies now, if any.
fn newest(given: Option<&str>, earlier: Option<Flag>, configured: Option<&str>) -> Option<Flag> {
    match given {
        Some("") => None,
        Some(text) => Some(Flag { text: text.to_owned(), replaces: configured.map(str::to_owned) }),
        None => earlier.filter(|flag| configured.is_none() || flag.replaces.as_deref() == configured),
    }
}
