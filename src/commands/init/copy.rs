//! `labctl init --experiment`: copies built-in experiments into the user's file.

use std::fs;
use std::path::Path;

use anyhow::Context;
use labctl_core::config::{Config, Section};
use labctl_core::input::decode;
use labctl_run::catalog;
use labctl_run::systems::KINDS;

use crate::cli::ExperimentSelection;
use crate::lab::experiments::unknown;
use crate::terminal::output::{say, write_file};

pub(super) fn select(selection: Option<&ExperimentSelection>) -> anyhow::Result<Vec<Section<'static>>> {
    match selection {
        None => Ok(Vec::new()),
        Some(ExperimentSelection::All) => Ok(catalog::entries().collect()),
        Some(ExperimentSelection::Some(names)) => {
            names.iter().map(|name| catalog::find(name).ok_or_else(|| unknown(name, []))).collect()
        }
    }
}

/// Appends the entries that `file` does not define yet. The file is unchanged if the result would be invalid.
pub(super) fn append(file: &Path, entries: Vec<Section<'_>>) -> anyhow::Result<()> {
    let defined = Config::read(file, &KINDS)?.experiments;
    let (kept, added): (Vec<_>, Vec<_>) = entries.into_iter().partition(|entry| defined.contains_key(&entry.name));
    let addition: String = added.iter().flat_map(|entry| ["\n", entry.text, "\n"]).collect();
    let saved = fs::read(file).with_context(|| format!("{}: cannot read", file.display()))?;
    let content = (decode(&saved)?.into_owned() + &addition).into_bytes();
    Config::from_bytes(content.clone(), file, &KINDS)
        .context("nothing was copied, because the result would be invalid")?;
    write_file(file, &content)?;
    kept.iter().for_each(|entry| say!("kept `{}`, which {} already defines", entry.name, file.display()));
    added.iter().for_each(|entry| say!("added `{}` to {}", entry.name, file.display()));
    Ok(())
}
