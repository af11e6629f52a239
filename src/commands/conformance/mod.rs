//! `labctl conformance`: holds nodes to the contract of the lab.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::bail;
use tokio_util::sync::CancellationToken;

use super::experiments;
use super::output::{note, say, say_json, table_of_words, write_file};
use super::probe::find;
use super::signals::{self, Activity};
use crate::commands::cli::{Conformance, Exit, Format, Paths};
use crate::config::{CheckName, Config, Experiment, Marking};
use crate::conformance::class::{self, in_short};
use crate::conformance::judge::{Judge, START, command, drawn_seed};
use crate::conformance::{CHECKS, Check, CheckVerdict, MarkedNodes, NodeReport, NodeVerdict, OUTPUTS, OutputFormat};
use crate::model::{as_uniform_ms, uniform_ms};

/// The longest delay between nodes where the experiment draws it evenly between two bounds: enough to tell who had a write first.
const LONGEST_DELAY_MS: u32 = 200;

/// Stands for a node's name in the name of a file: each node then has a file of its own.
const OF_A_NODE: &str = "{node}";

/// Judges each node that was named, or each submission of a class.
pub(super) async fn conformance(paths: &Paths, args: &Conformance) -> anyhow::Result<Exit> {
    let config = experiments::read(paths)?;
    let outputs = outputs(&args.write)?;
    let default = [config.default.to_string()];
    let names = if args.names.is_empty() { &default[..] } else { &args.names };
    let cancel = signals::cancel_on_signal(Activity::new("stopping the nodes"))?;
    let written = |nodes: &[NodeReport]| write_files(&outputs, nodes, &config.marking);
    let nodes = match &args.class {
        Some(class) => {
            let [name] = names else { bail!("--class judges all submissions by one experiment or system: name one") };
            let class = class::Class {
                config: &paths.config,
                deadline: args.deadline,
                seed: args.seed,
                resume: args.resume,
                write: &args.write,
                backend: args.backend,
                only: &args.only,
                notify: |text| note!("{text}"),
                name,
                of: find(&config, name)?.1,
                submissions: class,
                cancel: &cancel,
            };
            let nodes = class.judge(&written).await?;
            if args.format == Format::Text {
                tell_class(&nodes, &config.marking);
            }
            nodes
        }
        None => judge_named(&config, names, args, &cancel).await?,
    };
    if args.format == Format::Json {
        say_json(&nodes)?;
    }
    written(&nodes)?;
    let is_any = |verdict| nodes.iter().any(|node| node.verdict() == verdict);
    Ok(match () {
        () if args.exit_zero => Exit::Success,
        () if is_any(NodeVerdict::Fails) => Exit::Expectation,
        () if is_any(NodeVerdict::NotJudged) => Exit::Incomplete,
        () => Exit::Success,
    })
}

async fn judge_named(
    config: &Config,
    names: &[String],
    args: &Conformance,
    cancel: &CancellationToken,
) -> anyhow::Result<Vec<NodeReport>> {
    let found = names.iter().map(|name| find(config, name)).collect::<anyhow::Result<Vec<_>>>()?;
    let seed = args.seed.unwrap_or_else(drawn_seed);
    let deadline = args.deadline.map(|limit| Instant::now() + limit);
    let mut nodes = Vec::new();
    for (asked, (name, experiment)) in names.iter().zip(found) {
        let mut experiment = Experiment { faults: Vec::new(), ..experiment };
        experiment.backend = args.backend.unwrap_or(experiment.backend);
        if let Some(folder) = &args.folder {
            experiment.system.settings.set_folder(folder.clone());
        }
        let bounds = as_uniform_ms(&experiment.network.delay).filter(|(min, max)| min < max);
        if bounds.is_some() && experiment.network.follower.is_empty() {
            experiment.network.delay = uniform_ms(0, LONGEST_DELAY_MS).map_err(anyhow::Error::msg)?;
        }
        let judge = Judge { name, experiment, deadline, notify: |text| note!("{text}"), cancel };
        let checks = judge.tried(&chosen(&args.only), seed).await?;
        let report = NodeReport { node: asked.clone(), repeat: command(asked, args.folder.as_deref()), checks };
        if args.format == Format::Text {
            tell(&report);
        }
        nodes.push(report);
    }
    Ok(nodes)
}

/// The checks of these names, or all.
fn chosen(only: &[CheckName]) -> Vec<&'static Check> {
    CHECKS.iter().filter(|check| only.is_empty() || only.contains(&check.name)).collect()
}

/// What to write into which file.
fn outputs(asked: &[String]) -> anyhow::Result<Vec<(&'static OutputFormat, PathBuf)>> {
    let mut outputs = Vec::new();
    for asked in asked {
        let (name, file) = asked.split_once('=').unwrap_or_default();
        let Some(output) = OUTPUTS.iter().find(|output| output.name == name) else {
            let names: Vec<&str> = OUTPUTS.iter().map(|output| output.name).collect();
            bail!("--write {asked}: must be FORMAT=FILE, with FORMAT one of {}", names.join(", "));
        };
        outputs.push((output, PathBuf::from(file)));
    }
    Ok(outputs)
}

fn write_files(
    outputs: &[(&'static OutputFormat, PathBuf)],
    nodes: &[NodeReport],
    marking: &Marking,
) -> anyhow::Result<()> {
    for (output, file) in outputs {
        let of = |nodes| (output.write)(MarkedNodes { nodes, marking });
        match file.to_str().filter(|file| file.contains(OF_A_NODE)) {
            None => write_file(file, of(nodes).as_bytes())?,
            Some(file) => {
                for node in nodes {
                    // A name is no path.
                    let name = node.node.replace(['/', '\0'], "-");
                    let own = file.replace(OF_A_NODE, &name);
                    write_file(Path::new(&own), of(std::slice::from_ref(node)).as_bytes())?;
                }
            }
        }
    }
    Ok(())
}

/// Prints the verdicts, and what is behind each that is no pass.
fn tell(node: &NodeReport) {
    let rows = node.checks.iter().map(|check| {
        let advice = if check.is_required { "" } else { " (advice)" };
        [check.check.to_string(), format!("{}{advice}", check.verdict.word()), check.title.clone()]
    });
    say!("{}", table_of_words(["check", "verdict", "rule"], rows));
    for check in node.checks.iter().filter(|check| check.verdict != CheckVerdict::Passes) {
        say!("\n{}: {}", check.check, check.times());
        check.lines(&node.repeat).iter().for_each(|line| say!("  {line}"));
    }
    let (passed, all) = node.passed();
    say!("\n{}: {}, {passed} of {all} checks passed", node.node, node.verdict().word());
}

/// Prints a row a submission, and the check that most of them fail.
fn tell_class(nodes: &[NodeReport], marking: &Marking) {
    let mut failed = BTreeMap::new();
    for check in nodes.iter().flat_map(|node| &node.checks) {
        if check.is_required && matches!(&check.verdict, CheckVerdict::Fails(broken) if broken.sent != START) {
            *failed.entry(check.check).or_insert(0_usize) += 1;
        }
    }
    if let Some((check, times)) = failed.iter().max_by_key(|(_, times)| **times) {
        say!("{times} of {} fail {check}, more than any other check.\n", nodes.len());
    }
    let rows = nodes.iter().map(|node| {
        let (points, most) = node.points(marking);
        [node.node.clone(), node.verdict().word().to_owned(), format!("{points} of {most}"), in_short(node)]
    });
    say!("{}", table_of_words(["submission", "verdict", "points", "what fails, or why it is not judged"], rows));
    say!("\nReasons: --write markdown=FILE, or a file each: --write 'markdown=judged/{{node}}.md'");
}
