//! Comparisons with the other systems and experiments in the data directory.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_core::config::ExperimentName;
use labctl_core::model::ReplicationOrder;
use labctl_metrics::{
    ComparedExperiment, ComparedRun, ComparedSystem, Concern, ExperimentAnalysis, Origin, SystemRun, Throughput,
};
use labctl_text::{capitalized, count, grouped, listed};

use crate::charts::against_quorum::{Chart, Line, Measured};
use crate::layout::document::{Block, Noted, Table};
use crate::layout::number::{fixed, maybe, ms};
use crate::prose::several_runs::listed_if_any;
use crate::topics::side_by_side::{HUES, NamedSystems};
use crate::topics::throughput_table::{rate, throughput};
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

pub(super) const SYSTEMS: Topic = Topic {
    file: Some("systems.png"),
    finding: Finding::IfAny(|scope| systems_finding(&scope.analysis.side_by_side.systems)),
    ..Topic::new("systems", "Comparison of systems", Chapter::Comparison, systems)
};

pub(super) const THROUGHPUT: Topic = Topic {
    finding: Finding::IfAny(|scope| throughput_finding(throughputs(scope.analysis)?)),
    ..Topic::new("throughput", "Throughput without injected delay", Chapter::Comparison, |analysis, _| {
        Ok(throughputs(analysis).and_then(throughput).into_iter().flat_map(Noted::into_blocks).collect())
    })
};

pub(super) const EXPERIMENTS: Topic = Topic {
    file: Some("experiments.png"),
    finding: Finding::IfAny(|scope| experiments_finding(&scope.analysis.experiments)),
    ..Topic::new("comparison", "Other experiments", Chapter::Comparison, experiments)
};

const ROW_LOCKS: &str = "PostgreSQL holds a row lock until the quorum responds. If concurrent writes share a key, its \
    latency and overhead include the wait for that lock.";

fn systems(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let systems = &analysis.side_by_side.systems;
    let named = NamedSystems::by_version(&analysis.side_by_side);
    let is_predicted = systems.iter().flat_map(|system| &system.runs).any(|run| run.predicted.is_some());
    let dashed =
        if is_predicted { " Dashed lines of the same colour are predicted from the network delays." } else { "" };
    let (origin, simulations) = origin_of(analysis, systems.iter().map(|system| &system.experiment));
    let solid = origin.solid();
    let reading = format!(
        "Each system received the same writes. Solid lines show one {solid} run per W and do not indicate \
         variation between runs.{dashed}{simulations}{}",
        diverged(systems)
    );
    let subtitle = if is_predicted {
        format!("Solid: {solid}. Dashed: predicted from the network delays")
    } else {
        capitalized(solid)
    };
    let Noted { table, notes } = named.latency();
    let figure = page.figure(reading, &subtitle, |title| named.figure(title))?;
    let mut blocks: Vec<Block> =
        Block::list(named.differences()).into_iter().chain([figure, Block::Table(table)]).collect();
    blocks.extend(Block::list(notes));
    blocks.extend(named.overview().into_blocks());
    if systems.iter().any(|system| system.system == "postgres") {
        blocks.push(Block::paragraph(ROW_LOCKS));
    }
    blocks.extend(named.conditions().map(Block::Table));
    Ok(blocks)
}

/// Returns the origin of the plotted experiments and, if it is mixed, a sentence that names the simulations.
fn origin_of<'a>(
    analysis: &ExperimentAnalysis,
    plotted: impl Iterator<Item = &'a ExperimentName> + Clone,
) -> (Origin, String) {
    let origin = Origin::of(plotted.clone().map(|name| analysis.simulations.contains(name)));
    if origin != Origin::Mixed {
        return (origin, String::new());
    }
    let names = listed(plotted.filter(|name| analysis.simulations.contains(name)));
    (origin, format!(" The runs of {names} were simulated."))
}

/// Returns the systems whose network matches the first system's.
fn in_one_network(systems: &[ComparedSystem]) -> Vec<&ComparedSystem> {
    systems.iter().filter(|system| !system.differs_in.contains(&Concern::Network)).collect()
}

/// Compares mean latency at the highest common W, preferring systems on the same network.
fn systems_finding(systems: &[ComparedSystem]) -> Option<String> {
    if systems.is_empty() {
        return None;
    }
    let same = in_one_network(systems);
    let (compared, network) = match same.len() {
        0 | 1 => (systems.iter().collect(), "in different networks"),
        _ => (same, "in the same network"),
    };
    let Some(quorum) = common(&compared).last().copied() else {
        return Some("These systems have no W in common".to_owned());
    };
    Some(match each(&compared, quorum, |run| Some(format!("{} ms", ms(run.mean_ms?)))) {
        Some(latencies) => format!("Mean latency {network} at W = {quorum}: {latencies}"),
        None => format!("No latency to compare at W = {quorum}"),
    })
}

/// Compares divergence at the lowest W common to the systems on the same network.
fn diverged(systems: &[ComparedSystem]) -> String {
    let same = in_one_network(systems);
    let Some(quorum) = common(&same).first().copied() else { return String::new() };
    let divergent = each(&same, quorum, |run| Some(format!("{} of {}", grouped(run.diverged?), grouped(run.pairs))));
    divergent.map_or_default(|divergent| format!(" Divergent values at W = {quorum}: {divergent}."))
}

/// Lists one value per system, as in `24.1 ms with redis and 22.0 ms with etcd`.
fn each(systems: &[&ComparedSystem], quorum: u32, describe: fn(&SystemRun) -> Option<String>) -> Option<String> {
    listed_if_any(systems.iter().filter_map(|it| Some(format!("{} with {}", describe(it.at(quorum)?)?, it.system))))
}

/// Returns the quorums that were run on every system.
fn common(systems: &[&ComparedSystem]) -> Vec<u32> {
    let Some(first) = systems.first() else { return Vec::new() };
    let quorums = first.runs.iter().map(|run| run.quorum);
    quorums.filter(|quorum| systems.iter().all(|system| system.at(*quorum).is_some())).collect()
}

/// Returns the throughput results if the report compares systems or this experiment has several rounds.
fn throughputs(analysis: &ExperimentAnalysis) -> Option<&[Throughput]> {
    let all = &analysis.side_by_side.throughput;
    let has_several_rounds =
        all.iter().any(|result| result.experiment == analysis.experiment && result.rounds_per_s.len() > 1);
    let is_relevant = !analysis.side_by_side.systems.is_empty() || has_several_rounds;
    if is_relevant && !all.is_empty() { Some(all) } else { None }
}

/// Compares median throughput at the highest concurrency and W.
fn throughput_finding(all: &[Throughput]) -> Option<String> {
    let load = all.first()?.load();
    let quorum = all.iter().filter(|result| result.load() == load).map(|result| result.quorum).max()?;
    let at = all.iter().filter(|result| result.load() == load && result.quorum == quorum);
    let rates = listed(at.map(|result| format!("{} with {}", rate(result.median_per_s), result.system)));
    Some(format!("Writes/s without injected delay, at concurrency {} and W = {quorum}: {rates}", load.0))
}

fn experiments(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let experiments = &analysis.experiments;
    let drawn = drawn(experiments);
    let omission = match experiments.len() - drawn.len() {
        0 => String::new(),
        omitted => format!(
            " The plot omits {} with the least divergence; the table is complete.",
            count(omitted as u64, "experiment")
        ),
    };
    let (origin, simulations) = origin_of(analysis, drawn.iter().map(|experiment| &experiment.name));
    let solid = origin.solid();
    let dashed = origin.dashed();
    let reading = format!(
        "The percentage of follower values that diverged. Solid lines are {solid}; dashed lines of the same colour \
         are {dashed} means.{simulations}{omission}"
    );
    let subtitle =
        format!("Follower values that differ from the leader's at the end. Solid: {solid}. Dashed: {dashed} mean.");
    let lines = drawn.into_iter().enumerate().map(|(i, experiment)| line(i, experiment));
    let chart = Chart::new("Divergent values (%)", "%", lines.collect());
    let caption = format!("Divergent values out of all follower values, with the {dashed} mean in parentheses.");
    let divergent = by_quorum(&caption, experiments, |run| {
        let divergent = maybe(run.diverged, grouped);
        let all = grouped(run.pairs);
        format!("{divergent} of {all} ({})", maybe(run.expected_diverged, |mean| fixed(mean, 1)))
    });
    let caption = "Mean write latency in ms, with the number of acknowledged writes in parentheses.";
    let latency = by_quorum(caption, experiments, |run| format!("{} ({})", maybe(run.mean_ms, ms), grouped(run.n)));
    let figure = page.figure(reading, &subtitle, |title| chart.scene(title))?;
    Ok(vec![Block::Table(conditions(experiments)), figure, Block::Table(divergent), Block::Table(latency)])
}

/// Compares the experiments' divergence. Returns `None` if there are no other experiments.
fn experiments_finding(experiments: &[ComparedExperiment]) -> Option<String> {
    let this = experiments.first()?;
    // Choose the W at which the experiments differ most, or the lowest such W.
    let quorum = quorums(experiments)
        .into_iter()
        .filter_map(|quorum| Some((divergence_spread(experiments, quorum)?, Reverse(quorum))))
        .max();
    let Some((_, Reverse(quorum))) = quorum else {
        return Some("Other experiments".to_owned());
    };
    let items = experiments.iter().filter_map(|experiment| {
        let run = run_at(experiment, quorum)?;
        let difference = differing_settings(this, experiment);
        Some(format!("{} of {} in {}{difference}", grouped(run.diverged?), grouped(run.pairs), experiment.name))
    });
    Some(format!("Divergent values at W = {quorum}: {}", listed(items)))
}

/// Returns the difference between the highest and the lowest number of divergent values at one W, if any was counted.
fn divergence_spread(experiments: &[ComparedExperiment], quorum: u32) -> Option<u64> {
    let counts = experiments.iter().filter_map(|experiment| run_at(experiment, quorum)?.diverged);
    Some(counts.clone().max()? - counts.min()?)
}

fn run_at(experiment: &ComparedExperiment, quorum: u32) -> Option<&ComparedRun> {
    experiment.runs.iter().find(|run| run.quorum == quorum)
}

/// Lists in parentheses the settings in which `other` differs from `this`.
fn differing_settings(this: &ComparedExperiment, other: &ComparedExperiment) -> String {
    let mut differences = Vec::new();
    if this.order != other.order
        && let Some(order) = other.order
    {
        differences.push(match order {
            ReplicationOrder::Version => "followers keep the newest version".to_owned(),
            ReplicationOrder::Arrival => "followers apply writes in arrival order".to_owned(),
        });
    }
    if this.link != other.link {
        differences.push(format!("{} links", other.link));
    }
    if this.pacing != other.pacing {
        differences.push(format!("{} pacing", other.pacing));
    }
    if differences.is_empty() { String::new() } else { format!(" ({})", differences.join(", ")) }
}

/// Selects the experiments to plot. If there are too many, keeps this one and those with the most divergence.
fn drawn(experiments: &[ComparedExperiment]) -> Vec<&ComparedExperiment> {
    const MAX_LINES: usize = HUES.len() + 1;
    let mut drawn: Vec<&ComparedExperiment> = experiments.iter().collect();
    if drawn.len() > MAX_LINES {
        drawn[1..].sort_by_key(|experiment| Reverse(total_divergent(experiment)));
        drawn.truncate(MAX_LINES);
    }
    drawn
}

fn total_divergent(experiment: &ComparedExperiment) -> u64 {
    experiment.runs.iter().filter_map(|run| run.diverged).sum::<u64>()
}

/// Plots this experiment in the text colour and each other experiment in a distinct hue.
fn line(index: usize, experiment: &ComparedExperiment) -> Line {
    let mut measured = Vec::new();
    let mut predicted = Vec::new();
    for run in experiment.runs.iter().filter(|run| run.pairs > 0) {
        let pairs = run.pairs as f64;
        if let Some(divergent) = run.diverged {
            measured.push(Measured { quorum: run.quorum, value: 100.0 * divergent as f64 / pairs, interval: None });
        }
        if let Some(expected) = run.expected_diverged {
            predicted.push((run.quorum, 100.0 * expected / pairs));
        }
    }
    let hue = index.checked_sub(1).map(|i| HUES[i % HUES.len()]);
    Line { name: experiment.name.to_string(), hue, measured, predicted }
}

fn conditions(experiments: &[ComparedExperiment]) -> Table {
    Table::of("Experiments in the data directory.", experiments)
        .text("experiment", |experiment| &experiment.name)
        .text("pacing", |experiment| experiment.pacing)
        .text("order", |experiment| experiment.order.map_or_else(|| "log".to_owned(), |order| order.to_string()))
        .text("links", |experiment| experiment.link)
        .text("delays", |experiment| &experiment.delays)
        .number("writes per run", |experiment| grouped(experiment.writes.into()))
        .build()
}

/// Every W of any experiment.
fn quorums(experiments: &[ComparedExperiment]) -> BTreeSet<u32> {
    experiments.iter().flat_map(|experiment| &experiment.runs).map(|run| run.quorum).collect_btree()
}

/// Builds a table with one row per experiment and one column per W.
fn by_quorum(caption: &str, experiments: &[ComparedExperiment], cell: impl Fn(&ComparedRun) -> String) -> Table {
    let mut table = Table::of(caption, experiments).text("experiment", |experiment| &experiment.name);
    for quorum in quorums(experiments) {
        table = table.number(&format!("W = {quorum}"), |experiment| maybe(run_at(experiment, quorum), &cell));
    }
    table.build()
}
