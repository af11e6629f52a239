//! Instructions for reproducing the experiment, and the conditions under which it ran.

use std::path::Path;

use labctl_core::config::BackendChoice;
use labctl_core::data::{HostFacts, Manifest};
use labctl_core::programs::shell_word;
use labctl_core::suggestion::Suggestion;
use labctl_metrics::{ExperimentAnalysis, Need, RunAnalysis};
use labctl_text::{count, grouped};

use crate::layout::document::{Block, Table};
use crate::layout::number::{fixed, maybe};
use crate::prose::labels;
use crate::prose::several_runs::listed_if_any;
use crate::recipe::{RECIPE, Recipe};
use crate::topics::topic::{Blocks, Chapter, Page, Topic};

pub(super) const TOPIC: Topic = Topic::new("reproduce", "Reproduction", Chapter::Reproduction, blocks);

fn blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let Some(RunAnalysis { manifest, .. }) = analysis.runs.first() else { return Ok(Vec::new()) };
    let mut blocks = Vec::new();
    // If TOML cannot represent the configuration, the SHA-256 in the table of conditions still identifies it.
    if let Some(recipe) = page.inputs.recipe {
        let report_dir = page.inputs.presentation.report_dir.as_deref();
        let place = page.inputs.presentation.place_of_commands();
        blocks.extend([
            Block::paragraph(format!(
                "Run this command in {place}. The command saves its results in `rerun/`.{}",
                masked_values(recipe)
            )),
            Block::Code { language: "sh", text: command(analysis, manifest, report_dir.unwrap_or(Path::new(""))) },
            Block::paragraph(format!("`{RECIPE}` is saved with this report and contains the complete configuration:")),
            Block::Code { language: "toml", text: recipe.text.clone() },
        ]);
    }
    blocks.push(Block::List { items: reproduces(analysis, manifest) });
    blocks.extend([conditions(manifest), runs(&analysis.runs)].map(Block::Table));
    Ok(blocks)
}

fn command(analysis: &ExperimentAnalysis, manifest: &Manifest, report_dir: &Path) -> String {
    let run: Vec<u32> = analysis.runs.iter().map(|run| run.quorum).collect();
    let mut planned: Vec<u32> = manifest.config.quorums.iter().map(|quorum| quorum.get()).collect();
    planned.sort_unstable();
    let quorums =
        if run == planned { "all".to_owned() } else { run.iter().map(u32::to_string).collect::<Vec<_>>().join(",") };
    // Nodes that were already running have no backend that the option could select.
    let backend = serde_json::from_value::<BackendChoice>(manifest.backend.name.as_str().into()).ok();
    let rounds = if analysis.rounds.is_empty() { None } else { Some(analysis.round_count()) };
    Suggestion::new("run")
        .arg(quorums)
        .option("-e", &manifest.experiment)
        .path("--config", &report_dir.join(RECIPE))
        .optional("--backend", backend)
        .option("--seed", manifest.seed)
        .optional("--rounds", rounds)
        .option("--data", "rerun/data")
        .option("--report", "rerun/report")
        .to_string()
}

/// Says where the values come from that the recipe does not contain.
fn masked_values(recipe: &Recipe) -> String {
    let mut text = String::new();
    if let Some(file) = &recipe.values_from {
        text += &format!(" The recipe reads its masked values from your own `{}`.", file.replace('`', "'"));
    }
    if let Some(names) = listed_if_any(recipe.variables.iter().map(|name| format!("`{name}`"))) {
        text += &format!(" The report contains no credentials, so first set {names} in the environment.");
    }
    text
}

/// States which results are reproducible and which are not.
fn reproduces(analysis: &ExperimentAnalysis, manifest: &Manifest) -> Vec<String> {
    let (in_list, writes) = match manifest.capabilities().append_log {
        true => ("the messages", "the messages"),
        false => ("the keys, the values", "the keys and the values"),
    };
    let delays = if analysis.runs.iter().all(|run| run.withheld(&[Need::Delays]).is_none()) {
        format!("the seed determines {in_list} and every injected delay.{}", same_delays(analysis))
    } else if manifest.capabilities().own_delays {
        format!("the configuration determines {writes}. The nodes draw their own delays.")
    } else {
        format!("the seed determines {in_list} and each link's delays, but not which delay a given write receives.")
    };
    let mut items = vec![format!("The workload is reproducible: {delays}")];
    items.push(
        "The report is reproducible: the same data, paths and options produce identical files on any machine."
            .to_owned(),
    );
    if manifest.backend.is_virtual_time() {
        items.push(
            "The measurements are exactly reproducible, because the run was simulated in virtual time.".to_owned(),
        );
        return items;
    }
    if let Some(overheads) = listed_if_any(analysis.runs.iter().filter_map(median_overhead)) {
        items.push(format!(
            "The overhead is reproducible within the machine's timing noise. The median overhead was {overheads}."
        ));
    }
    items.push(
        "Exact latencies are not reproducible, nor is the order of two messages that arrive almost simultaneously. \
         A value may therefore diverge in one run and match in the next."
            .to_owned(),
    );
    items
}

fn median_overhead(run: &RunAnalysis) -> Option<String> {
    if run.withheld(&[Need::Delays]).is_some() {
        return None;
    }
    let median = run.overhead.figures.p50?;
    Some(format!("{} ms at W = {}", fixed(median.value_ms, 2), run.quorum))
}

/// Whether all runs drew the same delays.
fn same_delays(analysis: &ExperimentAnalysis) -> String {
    let compared: u64 = analysis.paired.iter().map(|pair| pair.same_delays + pair.other_delays).sum();
    let same: u64 = analysis.paired.iter().map(|pair| pair.same_delays).sum();
    if compared == 0 {
        String::new()
    } else if same == compared {
        " In this experiment, every write had the same delays at every W.".to_owned()
    } else {
        format!(
            " In this experiment, {} of {} had different delays at the next W.",
            grouped(compared - same),
            count(compared, "write")
        )
    }
}

fn conditions(manifest: &Manifest) -> Table {
    let backend = &manifest.backend;
    let git = manifest.git.as_ref();
    let machines: Vec<String> = backend.machines.iter().map(|(node, machine)| format!("{node} on {machine}")).collect();
    let rows = [
        ("experiment", Some(manifest.experiment.to_string())),
        ("seed", Some(manifest.seed.to_string())),
        ("backend", Some(backend.name.clone())),
        ("reason for the backend", backend.reason.clone()),
        ("Docker Engine", backend.engine.clone()),
        ("Docker Compose", backend.compose.clone()),
        ("machines", Some(machines.join(", ")).filter(|text| !text.is_empty())),
        ("node image", backend.image.clone()),
        ("system", manifest.system.as_ref().map(|system| labels::system(&system.name, &system.version))),
        ("node SHA-256", manifest.node_sha256.clone()),
        ("source SHA-256", manifest.fingerprint().map(|fingerprint| fingerprint.sha256().to_owned())),
        ("configuration SHA-256", Some(manifest.config_sha256.clone())),
        ("labctl", Some(manifest.labctl_version.clone())),
        ("commit", git.map(|git| format!("{}{}", git.commit, if git.dirty { ", with local changes" } else { "" }))),
        ("host", manifest.host.as_ref().map(host)),
        ("parallel runs", manifest.jobs.map(|jobs| jobs.to_string())),
        ("command line", Some(command_line(&manifest.argv)).filter(|argv| !argv.is_empty())),
    ];
    Table::new("The conditions of the first run.")
        .text(&["condition", "value"])
        .rows(rows.into_iter().filter_map(|(name, value)| Some(vec![name.to_owned(), value?])))
}

/// Shortens absolute paths, which may identify the user.
fn command_line(argv: &[String]) -> String {
    let mut words = Vec::new();
    for word in argv {
        let value = word.split_once('=').map_or(word.as_str(), |(_, value)| value);
        let option = &word[..word.len() - value.len()];
        words.push(match Path::new(value).file_name() {
            Some(name) if value.starts_with('/') => shell_word(&format!("{option}.../{}", name.display())),
            _ => shell_word(word),
        });
    }
    words.join(" ")
}

fn host(host: &HostFacts) -> String {
    let kernel = host.kernel.as_ref().map(|kernel| format!(", kernel {kernel}")).unwrap_or_default();
    let memory = maybe(host.memory_mib, |mib| format!("{} MiB of memory", grouped(mib)));
    format!("{}{kernel}, {}, {memory}", host.os, count(u64::from(host.cpus), "CPU"))
}

fn runs(runs: &[RunAnalysis]) -> Table {
    let caption = "Duration of each run in seconds: the workload, the wait for replication to finish, and the total \
                   including cluster startup.";
    Table::of(caption, runs)
        .number("W", |run| run.quorum)
        .text("started", |run| run.manifest.started.as_deref().map_or_else(|| "-".to_owned(), to_the_second))
        .number("workload", |run| fixed(run.manifest.load_us.as_secs(), 2))
        .number("wait", |run| fixed(run.manifest.settle_us.as_secs(), 2))
        .number("total", |run| fixed(run.manifest.wall_us.as_secs(), 2))
        .number("workload, expected", |run| maybe(run.expected.as_ref(), |e| fixed(e.load_ms.mean / 1000.0, 2)))
        .build()
}

/// A time in RFC 3339 without its fraction of a second.
fn to_the_second(time: &str) -> String {
    match time.split_once('.') {
        Some((whole, _)) => format!("{whole}Z"),
        None => time.to_owned(),
    }
}
