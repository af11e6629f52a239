//! `labctl aside`.

use std::path::{Component, Path, PathBuf};

use anyhow::bail;
use indicatif::DecimalBytes;
use labctl_core::data::{Archive, DataFolder};
use labctl_core::suggestion::Suggestion;

use super::report;
use crate::cli::{Aside, Exit, Format, Paths};
use crate::terminal::output::{note, say, say_json, table_of_words};

/// Lists or removes archived runs and reports.
pub(super) fn aside(paths: &Paths, args: &Aside) -> anyhow::Result<Exit> {
    let mut found = Archive::list(&paths.data)?;
    if normalize(&paths.report) != normalize(&paths.data) {
        found.extend(Archive::list(&paths.report)?);
    }
    let is_done = |name: &PathBuf| found.is_empty() && name == Path::new("all");
    let Some(name) = args.remove.as_ref().filter(|name| !is_done(name)) else {
        match args.format {
            Format::Json => say_json(&found)?,
            Format::Text => list(paths, &found),
        }
        return Ok(Exit::Success);
    };
    let chosen = choose(paths, found, name)?;
    // Exclude other labctl processes, but do not create a directory only to lock it.
    let _data = if paths.data.exists() { Some(DataFolder::lock(&paths.data)?) } else { None };
    let _report = if paths.report.exists() { Some(report::lock(paths)?) } else { None };
    for archive in &chosen {
        archive.remove()?;
        if args.format == Format::Text {
            say!("removed {} ({})", archive.path.display(), DecimalBytes(archive.bytes));
        }
    }
    if args.format == Format::Json {
        say_json(&chosen)?;
    }
    Ok(Exit::Success)
}

/// The archives that `--remove` selects. An archive that contains the user's own files must be named explicitly.
fn choose(paths: &Paths, found: Vec<Archive>, name: &Path) -> anyhow::Result<Vec<Archive>> {
    if name != Path::new("all") {
        let chosen: Vec<_> = found.into_iter().filter(|archive| normalize(&archive.path) == normalize(name)).collect();
        if chosen.is_empty() {
            bail!(
                "{}: no such archive; `{}` lists the archives",
                name.display(),
                paths.suggest(Suggestion::new("aside"))
            );
        }
        return Ok(chosen);
    }
    let (chosen, kept): (Vec<_>, Vec<_>) = found.into_iter().partition(|archive| archive.foreign_files.is_empty());
    for Archive { path, foreign_files, .. } in kept {
        note!(
            "kept {}: it contains {}, which labctl did not write; to remove the archive anyway, run `{}`",
            path.display(),
            foreign_files.join(", "),
            removal(paths, &path)
        );
    }
    Ok(chosen)
}

fn removal(paths: &Paths, archive: &Path) -> Suggestion {
    paths.suggest(Suggestion::new("aside").path("--remove", archive))
}

/// Removes a leading `./`, so that equivalent paths compare equal.
fn normalize(path: &Path) -> PathBuf {
    path.components().filter(|part| *part != Component::CurDir).collect()
}

fn list(paths: &Paths, found: &[Archive]) {
    if found.is_empty() {
        say!("no archives in {} or {}", paths.data.display(), paths.report.display());
        return;
    }
    let row = |archive: &Archive| {
        let foreign = match archive.foreign_files.join(", ") {
            files if files.is_empty() => String::new(),
            files => format!("; also contains {files}, which labctl did not write"),
        };
        [
            archive.path.display().to_string(),
            DecimalBytes(archive.bytes).to_string(),
            archive.set_aside.clone(),
            format!("{}{foreign}", archive.what),
        ]
    };
    say!("{}", table_of_words(["name", "size", "archived", "contents"], found.iter().map(row)));
    let all = found.iter().map(|archive| archive.bytes).sum();
    let command = removal(paths, Path::new("all"));
    say!("{} in total; remove the archives with `{command}`, or give one name instead of `all`", DecimalBytes(all));
}
