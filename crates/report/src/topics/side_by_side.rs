//! Tables and a figure that compare systems, for the report and for `labctl compare`.

use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_metrics::metric::estimates;
use labctl_metrics::{
    Bounds, ComparedSystem, Concern, Interval, Known, OverheadBasis, SideBySide, SystemLatency, SystemRun,
};
use labctl_text::grouped;

use super::scope::out_of;
use crate::charts::against_quorum::{Line, Measured};
use crate::charts::small_multiples::{Multiples, Panel};
use crate::charts::{Hue, Scene};
use crate::layout::document::Table;
use crate::layout::figures::whiskers;
use crate::layout::number::{NONE, bounds, fixed, interval, ms, share, short_ms};
use crate::prose::labels;
use crate::prose::several_runs::listed_if_any;
use crate::topics::throughput_table::{rate, throughput};

pub use crate::layout::document::Noted;

/// One colour per system, starting with the baseline.
pub(crate) const HUES: [Hue; 6] = [Hue::Blue, Hue::Vermillion, Hue::Green, Hue::Purple, Hue::Orange, Hue::Sky];

/// Conditions that must match for latency and staleness to be comparable.
const LATENCY: &[Concern] = &[Concern::Network, Concern::Load, Concern::Machine];
/// Conditions that must match for overhead to be comparable.
const OVERHEAD: &[Concern] = &[Concern::Load, Concern::Machine];
/// Conditions that must match for divergence and loss to be comparable.
const OUTCOME: &[Concern] = &[Concern::Network, Concern::Load];

/// Marks a value that is not comparable with the baseline.
const NOT_COMPARABLE: &str = " [*]";

/// A comparison with a display name for each system.
pub struct NamedSystems<'a> {
    comparison: &'a SideBySide,
    names: Vec<String>,
}

impl<'a> NamedSystems<'a> {
    /// `names` must contain one name per system.
    pub const fn new(comparison: &'a SideBySide, names: Vec<String>) -> Self {
        Self { comparison, names }
    }

    /// Labels each system with its name and version.
    pub(crate) fn by_version(comparison: &'a SideBySide) -> Self {
        let mut names = Vec::new();
        for system in &comparison.systems {
            names.push(labels::system(&system.system, system.version.as_deref().unwrap_or_default()));
        }
        Self::new(comparison, names)
    }

    pub fn names(&self) -> &[String] {
        &self.names
    }

    fn each(&self) -> impl Iterator<Item = (&ComparedSystem, &str)> {
        self.comparison.systems.iter().zip(self.names.iter().map(String::as_str))
    }

    /// Builds one row per W and system. `row` also receives the system's index.
    fn rows(&self, mut row: impl FnMut(&ComparedSystem, &SystemRun) -> Vec<String>) -> Vec<Vec<String>> {
        let mut rows = Vec::new();
        let quorums: BTreeSet<u32> =
            self.comparison.systems.iter().flat_map(|system| &system.runs).map(|run| run.quorum).collect_btree();
        for quorum in quorums {
            for (system, name) in self.each() {
                let Some(run) = system.at(quorum) else { continue };
                rows.push([quorum.to_string(), name.to_owned()].into_iter().chain(row(system, run)).collect());
            }
        }
        rows
    }

    /// Returns one warning per kind of condition that differs between the systems.
    pub fn differences(&self) -> Vec<String> {
        let Some(first) = self.names.first() else { return Vec::new() };
        let mut warnings = Vec::new();
        for (concern, text) in &DIFFERENCES {
            let differ = self.each().filter(|(system, _)| system.differs_in.contains(concern));
            if let Some(these) = listed_if_any(differ.map(|(_, name)| name)) {
                warnings.push(text.replace("{these}", &these).replace("{first}", first));
            }
        }
        warnings
    }

    /// Tabulates the conditions that differ, with one column per system.
    pub fn conditions(&self) -> Option<Table> {
        const NAME_PATHS: [&str; 4] = ["experiment", "system.name", "config.system.kind", "config.system.name"];
        let differing = self.comparison.conditions.iter().filter(|it| !NAME_PATHS.contains(&it.path.as_str()));
        let caption = "Conditions that differ between the systems, each named by its path in a run's manifest.json.";
        let mut table = Table::of(caption, differing).text("condition", |condition| &condition.path);
        for (index, name) in self.names.iter().enumerate() {
            table = table.text(name, |condition| labels::condition(condition.values[index].as_deref()));
        }
        Some(table.build()).filter(|table| !table.rows.is_empty())
    }

    /// Tabulates latency, consistency and durability, with one row per system and W.
    pub fn overview(&self) -> Noted {
        let mut reasons = Reasons::default();
        let mut bases = BTreeSet::new();
        let rows = self.rows(|system, run| {
            bases.extend(run.own_cost.value().map(|cost| cost.basis));
            overview_cells(system, run, &mut reasons)
        });
        let added: Vec<&str> = bases.into_iter().map(describe_basis).collect();
        let added = if added.is_empty() { String::new() } else { format!(" Overhead: {}.", added.join("; ")) };
        let table = Table::new(format!(
            "Times are in ms.{added} Writes/s: median throughput over repeated runs without injected delay. Stale at \
             ack: the probability that a random follower lacks a write when it is acknowledged. Behind at last ack \
             and divergent: follower values that differed from the leader's when the last write completed and at the \
             end, respectively. Lost: acknowledged writes that no node retained. Exposed: the largest loss that a \
             leader failure at any instant would have caused. Lost in failover: the loss measured in a run where the \
             leader failed.",
        ))
        .numbers(&["W"])
        .text(&["system"])
        .numbers(&[
            "median",
            "p99",
            "overhead",
            "writes/s, no delay",
            "stale at ack",
            "behind at last ack",
            "divergent",
            "lost",
            "exposed",
            "lost in failover",
        ])
        .rows(rows);
        Noted { table, notes: self.notes(reasons) }
    }

    /// Tabulates latency with confidence intervals.
    pub fn latency(&self) -> Noted {
        let mut reasons = Reasons::default();
        let rows = self.rows(|system, run| latency_cells(system, run, &mut reasons));
        let table = Table::new(
            "Write latency in ms with 95% confidence intervals, and the mean predicted from each system's network \
             delays. The intervals cover sampling error within a run, not variation between runs.",
        )
        .numbers(&["W"])
        .text(&["system"])
        .numbers(&["followers", "n", "mean", "median", "p95", "p99", "mean, predicted"])
        .rows(rows);
        Noted { table, notes: self.notes(reasons) }
    }

    fn notes(&self, reasons: Reasons) -> Vec<String> {
        let mut notes: Vec<String> =
            (1..).zip(reasons.0).map(|(number, reason)| format!("[{number}] {reason}.")).collect();
        let is_marked = self.comparison.systems.iter().any(|system| differs_in_any(system, LATENCY));
        if is_marked && let Some(first) = self.names.first() {
            notes.push(format!("[*] not comparable with {first}, because the conditions differ."));
        }
        notes
    }

    /// Tabulates the throughput of each round without injected delay, if any was measured.
    pub fn throughput(&self) -> Option<Noted> {
        throughput(&self.comparison.throughput)
    }

    /// Mean, median, p95 and p99 against W.
    pub fn figure(&self, title: Option<(&str, &str)>) -> Scene {
        let panels = (0..STATISTICS.len()).map(|statistic| self.panel(statistic)).collect();
        Multiples { axis: "Write latency (ms)", one_scale: true, panels }.scene(title)
    }

    fn panel(&self, statistic: usize) -> Panel {
        let mut lines: Vec<Line> = Vec::new();
        for (index, (system, name)) in self.each().enumerate() {
            let has_unique_name =
                self.comparison.systems.iter().filter(|other| other.system == system.system).count() == 1;
            let predictions: Vec<(u32, f64)> = system
                .runs
                .iter()
                .filter_map(|run| Some((run.quorum, run.predicted?.statistics()[statistic])))
                .collect();
            // Systems on the same network share one prediction, so draw it once.
            let is_drawn = lines.iter().any(|line| line.predicted == predictions);
            lines.push(Line {
                name: if has_unique_name { system.system.clone() } else { name.to_owned() },
                hue: Some(HUES[index % HUES.len()]),
                measured: system.runs.iter().filter_map(|run| point(run, statistic)).collect(),
                predicted: if is_drawn { Vec::new() } else { predictions },
            });
        }
        Panel { title: format!("{} (ms)", STATISTICS[statistic]), series: lines }
    }
}

fn overview_cells(system: &ComparedSystem, run: &SystemRun, reasons: &mut Reasons) -> Vec<String> {
    let unsettled = "replication had not finished, or the leader could not be read";
    let cells = [
        (reasons.cell(&run.latency, |entry| ms(entry.median.value_ms)), LATENCY),
        (reasons.cell(&run.latency, |entry| ms(entry.p99.value_ms)), LATENCY),
        (reasons.cell(&run.own_cost, |cost| bounds(cost.ms, short_ms)), OVERHEAD),
        (reasons.cell(&run.throughput_per_s, |per_s| rate(*per_s)), &[Concern::Machine][..]),
        (reasons.cell(&run.stale_at_ack, |chance| bounds(*chance, share)), LATENCY),
        (
            reasons.cell(&run.behind_at_last_ack, |count| out_of((Bounds::exactly(*count), run.pairs_at_last_ack))),
            LATENCY,
        ),
        (reasons.optional(run.diverged, |count| out_of((Bounds::exactly(count), run.pairs)), unsettled), OUTCOME),
        (reasons.optional(run.lost, |lost| bounds(lost, grouped), "no node could be read at the end"), OUTCOME),
        (reasons.cell(&run.would_be_lost, |most| bounds(*most, |writes| fixed(writes, 0))), LATENCY),
        (reasons.cell(&run.lost_with_leader, |loss| out_of((loss.lost, loss.acknowledged))), OUTCOME),
    ];
    cells.into_iter().map(|(cell, concerns)| marked(cell, system, concerns)).collect()
}

fn latency_cells(system: &ComparedSystem, run: &SystemRun, reasons: &mut Reasons) -> Vec<String> {
    let mut cells = vec![grouped(u64::from(run.followers)), grouped(run.n)];
    for statistic in 0..STATISTICS.len() {
        cells.push(marked(latency_cell(run, statistic, reasons), system, LATENCY));
    }
    let predicted = run.predicted.map(|predicted| predicted.mean_ms);
    cells.push(reasons.optional(predicted, ms, "no prediction is available for this run"));
    cells
}

fn latency_cell(run: &SystemRun, statistic: usize, reasons: &mut Reasons) -> String {
    let Some((value, ends)) = estimate(run, statistic) else { return reasons.cell(&run.latency, |_| String::new()) };
    match (ends, run.no_interval.as_deref()) {
        (Interval { lower: None, upper: None }, Some(reason)) => {
            let reference = reasons.refer(reason);
            format!("{}{}", ms(value), reference.trim_start_matches(NONE))
        }
        _ => format!("{} ({})", ms(value), interval(ends, ms)),
    }
}

const STATISTICS: [&str; 4] = ["Mean", "Median", "95th percentile", "99th percentile"];

/// One of the [`STATISTICS`] of a run, with its confidence interval.
fn estimate(run: &SystemRun, statistic: usize) -> Option<(f64, Interval)> {
    let SystemLatency { mean, median, p95, p99 } = *run.latency.value()?;
    estimates(Some(mean), [median, p95, p99].map(Some))[statistic]
}

fn point(run: &SystemRun, statistic: usize) -> Option<Measured> {
    let (value, ends) = estimate(run, statistic)?;
    Some(Measured { quorum: run.quorum, value, interval: whiskers(ends) })
}

/// The warning for each kind of difference from the baseline.
const DIFFERENCES: [(Concern, &str); 5] = [
    (
        Concern::Network,
        "The network differs from that of {first} for {these}. Latency, staleness, divergence and losses are not \
         comparable with {first}. Overhead excludes the delay of one round trip, but a write can need more, as in \
         MongoDB.",
    ),
    (
        Concern::Load,
        "The workload or faults differ from those of {first} for {these}. No result is comparable with {first}.",
    ),
    (
        Concern::Machine,
        "The machine or backend differs from that of {first} for {these}. Timings are not comparable with {first}.",
    ),
    (
        Concern::Seed,
        "The seed differs from that of {first} for {these}. Different random delays add sampling noise to the \
         comparison.",
    ),
    (
        Concern::Labctl,
        "The labctl version differs from that of {first} for {these}. The measurement method may have changed.",
    ),
];

const fn describe_basis(basis: OverheadBasis) -> &'static str {
    match basis {
        OverheadBasis::ConstantDelay => "with constant delays, the median latency minus the W-th smallest delay",
        OverheadBasis::WriteByWrite => "the median of each write's latency minus its W-th smallest delay",
        OverheadBasis::SimulatedRuns => {
            "with ordered links of varying delay, the mean latency minus the simulated mean, given as a range that \
             covers the central 95% of simulated runs"
        }
    }
}

fn marked(cell: String, system: &ComparedSystem, concerns: &[Concern]) -> String {
    let is_marked = !cell.starts_with(NONE) && differs_in_any(system, concerns);
    if is_marked { cell + NOT_COMPARABLE } else { cell }
}

fn differs_in_any(system: &ComparedSystem, concerns: &[Concern]) -> bool {
    concerns.iter().any(|concern| system.differs_in.contains(concern))
}

/// Numbered footnotes that explain missing values.
#[derive(Default)]
struct Reasons(Vec<String>);

impl Reasons {
    /// Returns a placeholder that refers to the footnote for `reason`.
    fn refer(&mut self, reason: &str) -> String {
        let index = self.0.iter().position(|known| known == reason).unwrap_or_else(|| {
            self.0.push(reason.to_owned());
            self.0.len() - 1
        });
        format!("{NONE} [{}]", index + 1)
    }

    /// Formats a value, or refers to the reason why it is missing.
    fn cell<T>(&mut self, value: &Known<T>, format: impl FnOnce(&T) -> String) -> String {
        match value {
            Known::Value(value) => format(value),
            Known::Withheld { withheld } => self.refer(withheld),
        }
    }

    /// Like `cell`, for a value that does not carry its own reason.
    fn optional<T>(&mut self, value: Option<T>, format: impl FnOnce(T) -> String, reason: &str) -> String {
        value.map_or_else(|| self.refer(reason), format)
    }
}
