//! Systems side by side, as tables and as a figure: for the report's section and for `labctl compare`.

use std::collections::BTreeSet;

use super::charts::against_quorum::{Line, Measured};
use super::charts::small_multiples::{Multiples, Panel};
use super::charts::{Hue, Scene};
pub use super::document::Noted;
use super::document::Table;
use super::figures::whiskers;
use super::labels;
use super::number::{NONE, bounds, fixed, grouped, interval, listed, ms, percent, share, short_ms};
use labctl_metrics::{
    Bounds, ComparedSystem, Concern, Interval, Known, OwnCostBasis, PredictedFigures, SideBySide, SystemLatency,
    SystemRun, Throughput,
};

/// One hue a system, the first for the one that others are held against.
pub(super) const HUES: [Hue; 6] = [Hue::Blue, Hue::Vermillion, Hue::Green, Hue::Purple, Hue::Orange, Hue::Sky];

/// What latencies rest on, and all else that followers take part in.
const LATENCY: &[Concern] = &[Concern::Network, Concern::Load, Concern::Machine];
/// What a time beside the network's own rests on.
const OWN_COST: &[Concern] = &[Concern::Load, Concern::Machine];
/// What the end of a run rests on.
const OUTCOME: &[Concern] = &[Concern::Network, Concern::Load];

/// Stands at a figure that cannot be held against the first system's.
const NOT_COMPARABLE: &str = " [*]";

/// Systems and what each is called in tables and figures.
pub struct NamedSystems<'a> {
    of: &'a SideBySide,
    names: Vec<String>,
}

impl<'a> NamedSystems<'a> {
    /// Systems by these names, one each.
    pub const fn new(of: &'a SideBySide, names: Vec<String>) -> Self {
        Self { of, names }
    }

    /// Systems by their own names and versions.
    pub(crate) fn by_version(of: &'a SideBySide) -> Self {
        let name = |of: &ComparedSystem| labels::system(&of.system, of.version.as_deref().unwrap_or_default());
        Self::new(of, of.systems.iter().map(name).collect())
    }

    /// What each is called.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    fn each(&self) -> impl Iterator<Item = (&ComparedSystem, &str)> {
        self.of.systems.iter().zip(self.names.iter().map(String::as_str))
    }

    /// A row for each W and system.
    fn rows(&self, mut row: impl FnMut(&ComparedSystem, &SystemRun) -> Vec<String>) -> Vec<Vec<String>> {
        let mut rows = Vec::new();
        let quorums: BTreeSet<u32> = self.of.systems.iter().flat_map(|of| &of.runs).map(|run| run.quorum).collect();
        for quorum in quorums {
            for (of, name) in self.each() {
                let Some(run) = of.at(quorum) else { continue };
                rows.push([quorum.to_string(), name.to_owned()].into_iter().chain(row(of, run)).collect());
            }
        }
        rows
    }

    /// What differs so that figures are not comparable, or only with care: a sentence for each concern.
    pub fn differences(&self) -> Vec<String> {
        let Some(first) = self.names.first() else { return Vec::new() };
        let sentence = |(concern, text): &(Concern, &str)| {
            let differ = self.each().filter(|(of, _)| of.differs_in.contains(concern));
            let these = listed(differ.map(|(_, name)| name));
            (!these.is_empty()).then(|| text.replace("{these}", &these).replace("{first}", first))
        };
        DIFFERENCES.iter().filter_map(sentence).collect()
    }

    /// The conditions that differ, a column a system.
    pub fn conditions(&self) -> Option<Table> {
        let is_told =
            |path: &str| !["experiment", "system.name", "config.system.kind", "config.system.name"].contains(&path);
        let rows = self.of.conditions.iter().filter(|one| is_told(&one.path)).map(|one| {
            let values = one.values.iter().map(|value| labels::condition(value.as_deref()));
            std::iter::once(one.path.clone()).chain(values).collect()
        });
        let table = Table::new("Conditions that differ, by their path in manifest.json.")
            .text(&["condition"])
            .text(&self.names);
        let table = table.rows(rows);
        (!table.rows.is_empty()).then_some(table)
    }

    /// One row a system and W: what it costs, and what its nodes hold.
    pub fn overview(&self) -> Noted {
        let mut reasons = Reasons::default();
        let mut bases = BTreeSet::new();
        let rows = self.rows(|of, run| {
            let copies = |count: u64| format!("{} of {}", grouped(count), grouped(run.pairs));
            let writes = |of: Bounds<u64>| bounds(of, grouped);
            bases.extend(run.own_cost.value().map(|cost| cost.basis));
            let unsettled = "replication had not finished, or the leader could not be read";
            let cells = [
                (reasons.cell(&run.latency, |of| ms(of.median.value_ms)), LATENCY),
                (reasons.cell(&run.latency, |of| ms(of.p99.value_ms)), LATENCY),
                (reasons.cell(&run.own_cost, |cost| bounds(cost.ms, short_ms)), OWN_COST),
                (reasons.cell(&run.throughput_per_s, |rate| grouped(rate.round() as u64)), &[Concern::Machine][..]),
                (reasons.cell(&run.stale_at_ack, |chance| bounds(*chance, share)), LATENCY),
                (reasons.cell(&run.behind_at_last_ack, |count| copies(*count)), LATENCY),
                (reasons.optional(run.diverged, copies, unsettled), OUTCOME),
                (reasons.optional(run.lost, writes, "no node could be read at the end"), OUTCOME),
                (reasons.cell(&run.would_be_lost, |most| bounds(*most, |writes| fixed(writes, 0))), LATENCY),
                (
                    reasons.cell(&run.lost_with_leader, |loss| {
                        format!("{} of {}", writes(loss.lost), grouped(loss.acknowledged))
                    }),
                    OUTCOME,
                ),
            ];
            cells.into_iter().map(|(cell, concerns)| marked(cell, of, concerns)).collect()
        });
        let added: Vec<&str> = bases.into_iter().map(basis_in_words).collect();
        let added = if added.is_empty() { String::new() } else { format!(" Overhead: {}.", added.join("; ")) };
        let table = Table::new(format!(
            "Times are in ms.{added} Writes/s: median throughput of the rounds without delay. Stale at ack: the \
             probability that a random follower lacks a write when it is acknowledged. Behind at last ack and \
             divergent: follower values that differed from the leader's when the last write completed and at \
             the end, respectively. Lost: acknowledged writes that no node retained. Exposed: the largest loss \
             that a leader failure at any instant would have caused. Lost in failover: the loss measured in a \
             run where the leader failed.",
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

    /// Latency with its intervals.
    pub fn latency(&self) -> Noted {
        let mut reasons = Reasons::default();
        let rows = self.rows(|of, run| {
            let why = run.no_interval.as_deref();
            let mut figure = |pick: fn(&SystemLatency) -> (f64, Interval)| {
                let Known::Value(latency) = &run.latency else { return reasons.cell(&run.latency, |_| String::new()) };
                let (value, ends) = pick(latency);
                match (ends, why) {
                    (Interval { lower: None, upper: None }, Some(why)) => {
                        let reference = reasons.refer(why);
                        format!("{}{}", ms(value), reference.trim_start_matches(NONE))
                    }
                    _ => format!("{} ({})", ms(value), interval(ends, ms)),
                }
            };
            let cells = DRAWN.each_ref().map(|drawn| marked(figure(drawn.measured), of, LATENCY));
            let predicted =
                reasons.optional(run.predicted.map(|of| of.mean_ms), ms, "no prediction is available for this run");
            let counts = [grouped(u64::from(run.followers)), grouped(run.n)];
            counts.into_iter().chain(cells).chain([predicted]).collect()
        });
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
        let is_marked = |of: &ComparedSystem| LATENCY.iter().any(|concern| of.differs_in.contains(concern));
        let first = self.names.first().filter(|_| self.of.systems.iter().any(is_marked));
        let star = first.map(|first| format!("[*] not comparable with {first}, because the conditions differ."));
        let reasons = (1..).zip(reasons.0).map(|(number, why)| format!("[{number}] {why}."));
        reasons.chain(star).collect()
    }

    /// Writes a second without delays, round by round; `None` if no run tells them.
    pub fn throughput(&self) -> Option<Noted> {
        throughput(&self.of.throughput)
    }

    /// Mean, median, p95 and p99 against W.
    pub fn figure(&self, title: Option<(&str, &str)>) -> Scene {
        let panel = |drawn: &Drawn| {
            let point = |run: &SystemRun| {
                let (value, ends) = (drawn.measured)(run.latency.value()?);
                Some(Measured { quorum: run.quorum, value, interval: whiskers(ends) })
            };
            let mut lines: Vec<Line> = Vec::new();
            for (index, (of, name)) in self.each().enumerate() {
                let is_told_apart = self.of.systems.iter().filter(|other| other.system == of.system).count() == 1;
                let foreseen: Vec<(u32, f64)> =
                    of.runs.iter().filter_map(|run| Some((run.quorum, (drawn.predicted)(&run.predicted?)))).collect();
                // In one network the same is predicted of all.
                let is_drawn = lines.iter().any(|line| line.predicted == foreseen);
                lines.push(Line {
                    name: if is_told_apart { of.system.clone() } else { name.to_owned() },
                    hue: Some(HUES[index % HUES.len()]),
                    measured: of.runs.iter().filter_map(point).collect(),
                    predicted: if is_drawn { Vec::new() } else { foreseen },
                });
            }
            Panel { title: format!("{} (ms)", drawn.name), series: lines }
        };
        let panels = DRAWN.iter().map(panel).collect();
        Multiples { axis: "Write latency (ms)", one_scale: true, panels }.scene(title)
    }
}

/// A figure of latency that is drawn against W.
struct Drawn {
    name: &'static str,
    measured: fn(&SystemLatency) -> (f64, Interval),
    predicted: fn(&PredictedFigures) -> f64,
}

const DRAWN: [Drawn; 4] = [
    Drawn { name: "Mean", measured: |of| (of.mean.value_ms, of.mean.interval_ms), predicted: |of| of.mean_ms },
    Drawn { name: "Median", measured: |of| (of.median.value_ms, of.median.interval_ms), predicted: |of| of.median_ms },
    Drawn { name: "95th percentile", measured: |of| (of.p95.value_ms, of.p95.interval_ms), predicted: |of| of.p95_ms },
    Drawn { name: "99th percentile", measured: |of| (of.p99.value_ms, of.p99.interval_ms), predicted: |of| of.p99_ms },
];

/// What is said of systems that differ in something from the first.
const DIFFERENCES: [(Concern, &str); 5] = [
    (
        Concern::Network,
        "The network differs from that of {first} for {these}. Latency, staleness, divergence and losses are not \
         comparable with {first}. Overhead is comparable, because it excludes network delay.",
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

const fn basis_in_words(basis: OwnCostBasis) -> &'static str {
    match basis {
        OwnCostBasis::ConstantDelay => "with constant delays, the median latency minus the W-th smallest delay",
        OwnCostBasis::WriteByWrite => "the median of each write's latency minus its W-th smallest delay",
        OwnCostBasis::SimulatedRuns => {
            "with ordered links of varying delay, the mean latency minus the central 95% of simulated means"
        }
    }
}

fn marked(cell: String, of: &ComparedSystem, concerns: &[Concern]) -> String {
    let is_marked = !cell.starts_with(NONE) && concerns.iter().any(|concern| of.differs_in.contains(concern));
    if is_marked { cell + NOT_COMPARABLE } else { cell }
}

/// Writes a second without delays, round by round; `None` of none.
pub(super) fn throughput(all: &[Throughput]) -> Option<Noted> {
    let rounds = all.iter().map(|of| of.rounds_per_s.len()).max()?;
    let rate = |per_s: f64| grouped(per_s.round() as u64);
    let fastest = |of: &Throughput| {
        let beside = all.iter().filter(|other| other.load() == of.load() && other.quorum == of.quorum);
        beside.map(|other| other.median_per_s).fold(0.0, f64::max)
    };
    let row = |of: &Throughput| {
        let (concurrency, keys, writes) = of.load();
        let name = labels::system(&of.system, of.version.as_deref().unwrap_or_default());
        let mut row = vec![of.quorum.to_string(), name];
        row.extend([of.followers, concurrency, keys, writes].map(|number| grouped(u64::from(number))));
        row.extend(
            (0..rounds).map(|round| of.rounds_per_s.get(round).map_or_else(|| NONE.to_owned(), |per_s| rate(*per_s))),
        );
        row.extend([rate(of.median_per_s), percent(of.median_per_s / fastest(of)), short_ms(of.latency_ms)]);
        row
    };
    let table = Table::new(
        "Throughput without injected delay, in acknowledged writes/s. The median of the rounds is compared with the \
         fastest system at the same W and workload. Latency is the median in ms. Systems that cannot inject \
         delays still replicate through labctl's proxies, which slows them down; labnode does not.",
    )
    .numbers(&["W"])
    .text(&["system"])
    .numbers(&["followers", "concurrency", "keys", "writes"])
    .numbers(&(1..=rounds).map(|round| format!("round {round}")).collect::<Vec<_>>())
    .numbers(&["median", "relative to fastest", "latency"])
    .rows(all.iter().map(row));
    Some(Noted { table, notes: remarks(all) })
}

/// What bears on all rounds.
fn remarks(all: &[Throughput]) -> Vec<String> {
    let remark = |text: &str, is_meant: fn(&Throughput) -> bool, rounds: fn(&Throughput) -> String| {
        let meant = all.iter().filter(|of| is_meant(of));
        let meant = listed(meant.map(|of| format!("{}{} at W = {}", rounds(of), of.system, of.quorum)));
        (!meant.is_empty()).then(|| format!("{text}: {meant}."))
    };
    let all_rounds = |_: &Throughput| String::new();
    let lone = "Only one round was run, so the variation between rounds is unknown";
    let apart = "The rounds were not interleaved, so changes in machine load may have affected the systems unequally";
    let in_turn = || {
        let in_turn = "The rounds were interleaved: every system finished a round before any system started the next.";
        all.iter().any(|of| of.in_turn == Some(true)).then(|| in_turn.to_owned())
    };
    let with_gaps = "These rounds may be slow because labctl or the machine stalled";
    let of_rounds = |of: &Throughput| format!("{} of {} for ", of.rounds_with_gaps, of.rounds_per_s.len());
    let failed = "Unacknowledged writes are excluded";
    let remarks = [
        remark(lone, |of| of.rounds_per_s.len() == 1, all_rounds),
        remark(apart, |of| of.in_turn == Some(false), all_rounds).or_else(in_turn),
        remark(with_gaps, |of| of.rounds_with_gaps > 0, of_rounds),
        remark(failed, |of| of.not_acknowledged > 0, |of| format!("{} for ", grouped(of.not_acknowledged))),
    ];
    remarks.into_iter().flatten().collect()
}

/// Reasons why there are no figures, each with its number.
#[derive(Default)]
struct Reasons(Vec<String>);

impl Reasons {
    /// What stands in place of a figure.
    fn refer(&mut self, why: &str) -> String {
        let index = self.0.iter().position(|known| known == why).unwrap_or_else(|| {
            self.0.push(why.to_owned());
            self.0.len() - 1
        });
        format!("{NONE} [{}]", index + 1)
    }

    /// A figure, or the number of the reason why there is none.
    fn cell<T>(&mut self, of: &Known<T>, format: impl FnOnce(&T) -> String) -> String {
        match of {
            Known::Value(value) => format(value),
            Known::Withheld { withheld } => self.refer(withheld),
        }
    }

    /// The same of a figure that does not say why it is missing.
    fn optional<T>(&mut self, of: Option<T>, format: impl FnOnce(T) -> String, why: &str) -> String {
        of.map_or_else(|| self.refer(why), format)
    }
}
