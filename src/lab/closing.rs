//! Words the state of the lab as the last line of a command.

use labctl_core::model::file_list;
use labctl_core::suggestion::Suggestion;
use labctl_text::listed;

use crate::cli::Paths;
use crate::lab::{Gaps, Remedy, Situation, State};

/// The state, followed by its command if `advises`.
pub(crate) fn line(paths: &Paths, state: &State, advises: bool) -> String {
    let folder = state.folder.display();
    let file = paths.config.display();
    let lacks = lacks(&state.gaps);
    let (mut finding, mut purpose) = match &state.situation {
        Situation::Replaced { backend } => {
            let backend = backend.as_ref().map(|name| format!(" that ran on the {name} backend")).unwrap_or_default();
            (format!("this run replaced a complete lab{backend}, and {folder} now {lacks}"), "for a complete lab")
        }
        Situation::Differs { difference } => {
            let lacks = if lacks.is_empty() { lacks } else { format!("{lacks}, and ") };
            let purpose = "to keep them, copy their settings into the file; to measure the file's lab";
            (format!("{folder} {lacks}differs from {file}: the runs have {difference}"), purpose)
        }
        Situation::Incomplete { lost_settings: None } => (format!("{folder} {lacks}"), "to complete the report"),
        Situation::Incomplete { lost_settings: Some(settings) } => {
            (format!("{folder} {lacks}, and its runs have {settings}"), "to archive them and start again")
        }
    };
    let changes = &state.gaps.changes;
    if !changes.files.is_empty() {
        let change = match &changes.new_files {
            Some(files) => format!("the node has changed since it was measured, but {files}"),
            None => format!("the node has changed since it was measured ({})", file_list(&changes.files)),
        };
        if matches!(state.situation, Situation::Incomplete { lost_settings: None }) {
            (finding, purpose) = (change, "to archive the results and measure its present version");
        } else {
            let joint = if changes.new_files.is_some() { ";" } else { ", and" };
            finding = format!("{change}{joint} {finding}");
        }
    }
    match &state.remedy {
        Some(remedy) if advises => format!("{finding}; {purpose}, run `{}`", command(paths, remedy)),
        _ => finding,
    }
}

fn command(paths: &Paths, remedy: &Remedy) -> Suggestion {
    let quorums = remedy.quorum.map_or_else(|| "all".to_owned(), |quorum| quorum.to_string());
    let mut command = Suggestion::new("run").arg(quorums).optional("-e", remedy.name.as_ref());
    for (flag, value) in &remedy.flags {
        command = command.option(flag, value);
    }
    command = command.optional("--rounds", (remedy.rounds > 1).then_some(remedy.rounds));
    command = Paths { data: remedy.data.clone(), ..paths.clone() }.suggest(command);
    if remedy.resume { command.flag("--resume") } else { command }
}

/// For example, `lacks a run at W = 3 and the integration tests`. Empty if there are no gaps.
fn lacks(gaps: &Gaps) -> String {
    let mut parts = Vec::new();
    if !gaps.missing.is_empty() {
        let runs = if gaps.missing.len() == 1 { "a run" } else { "runs" };
        parts.push(format!("{runs} at W = {}", listed(&gaps.missing)));
    }
    parts.extend(gaps.damaged.filter(|w| !gaps.missing.contains(w)).map(|w| format!("a file of the run at W = {w}")));
    parts.extend(gaps.outdated.iter().map(|quorums| format!("a run of the newest code at {quorums}")));
    parts.extend(gaps.round.map(|round| format!("runs of round {round}")));
    if gaps.tests {
        parts.push("the integration tests".to_owned());
    }
    if parts.is_empty() { String::new() } else { format!("lacks {}", parts.join(", and ")) }
}
