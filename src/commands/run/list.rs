//! `labctl run --list`: one line per experiment.

use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Config, Experiment, ExperimentName, Section, sections};
use labctl_core::input::text_of;
use labctl_run::catalog;
use labctl_text::truncated;
use serde_json::json;

use crate::cli::{Format, Paths};
use crate::terminal::output::{say, say_json};

/// Longer purposes are truncated, so that each experiment fits on one line.
const MAX_PURPOSE_CHARS: usize = 86;

/// Prints the default experiment, then the rest of the user's file, then the built-in experiments.
pub(super) fn print(config: &Config, paths: &Paths, format: Format) -> serde_json::Result<()> {
    let mut rows = Vec::new();
    if paths.config.exists() {
        // A pipe cannot be read a second time.
        let text = text_of(&paths.config);
        let sections = sections(&text);
        rows.extend(
            config.experiments.iter().map(|(name, settings)| (name.clone(), purpose(name, settings, &sections))),
        );
    }
    let defined: BTreeSet<ExperimentName> = rows.iter().map(|(name, _)| name.clone()).collect_btree();
    for entry in catalog::entries().filter(|entry| !defined.contains(&entry.name)) {
        rows.push((entry.name.clone(), entry.purpose().unwrap_or_default().to_owned()));
    }
    rows.sort_by_key(|(name, _)| *name != config.default);
    if format == Format::Json {
        let entries = rows
            .iter()
            .map(|(name, purpose)| json!({ "name": name, "purpose": purpose, "default": *name == config.default }));
        return say_json(&entries.collect::<Vec<_>>());
    }
    let label =
        |name: &ExperimentName| if *name == config.default { format!("{name} (default)") } else { name.to_string() };
    let width = rows.iter().map(|(name, _)| label(name).len()).max().unwrap_or(0);
    for (name, purpose) in &rows {
        say!("{:<width$}  {}", label(name), truncated(purpose, MAX_PURPOSE_CHARS));
    }
    Ok(())
}

/// The comment above the experiment, or a summary of its settings if there is no comment.
fn purpose(name: &ExperimentName, experiment: &Experiment, sections: &[Section<'_>]) -> String {
    let comment = sections.iter().find(|section| section.name == *name).and_then(Section::purpose);
    let Experiment { system, followers, workload, .. } = experiment;
    comment.map_or_else(|| format!("{system}, {followers} followers, {} writes", workload.writes), str::to_owned)
}
