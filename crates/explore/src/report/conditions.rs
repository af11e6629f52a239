//! Describes the settings of an exploration, and groups its points by the settings that vary.

use std::path::Path;

use labctl_core::config::KeyOrder;
use labctl_core::model::Distribution;
use labctl_core::suggestion::Suggestion;
use labctl_report::document::{Table, TableBuilder};
use labctl_text::{count, grouped, listed};
use serde::{Deserialize, Serialize};

use crate::{PointConditions, PointRow};

/// Describes each setting except N and W. The points of one panel share these settings.
fn setting_labels(conditions: &PointConditions) -> [String; 7] {
    [
        conditions.delays_in_words(),
        format!("{} order", conditions.order),
        format!("{} links", conditions.link),
        count(u64::from(conditions.writes), "write"),
        match conditions.key_order {
            KeyOrder::Rotation => count(u64::from(conditions.keys), "key"),
            drawn => format!("{} ({drawn})", count(u64::from(conditions.keys), "key")),
        },
        format!("concurrency {}", grouped(u64::from(conditions.concurrency))),
        match conditions.rate_per_s {
            None => format!("{} pacing", conditions.pacing),
            Some(rate) => format!("{} pacing at {} writes/s", conditions.pacing, grouped(u64::from(rate))),
        },
    ]
}

/// The points that share all settings except N and W.
pub(super) struct ConditionGroup<'a> {
    /// The settings that distinguish this panel, or an empty string if there is only one panel.
    pub(super) title: String,
    /// The points, grouped by follower count.
    pub(super) by_followers: Vec<(u32, Vec<&'a PointRow>)>,
}

/// Every panel, in the points' order.
pub(super) fn condition_groups(points: &[PointRow]) -> Vec<ConditionGroup<'_>> {
    let varied = varied(points);
    let mut panels: Vec<([String; 7], ConditionGroup<'_>)> = Vec::new();
    for point in points {
        let labels = setting_labels(&point.conditions);
        let index = panels.iter().position(|(shared, _)| *shared == labels).unwrap_or_else(|| {
            let varying = labels.iter().zip(varied).filter(|(_, varied)| *varied).map(|(label, _)| label.clone());
            let title = varying.collect::<Vec<_>>().join(", ");
            panels.push((labels, ConditionGroup { title, by_followers: Vec::new() }));
            panels.len() - 1
        });
        let groups = &mut panels[index].1.by_followers;
        let followers = point.conditions.followers;
        match groups.iter_mut().find(|(n, _)| *n == followers) {
            Some((_, group)) => group.push(point),
            None => groups.push((followers, vec![point])),
        }
    }
    panels.into_iter().map(|(_, panel)| panel).collect()
}

/// Whether each setting in [`setting_labels`] varies between the points.
fn varied(points: &[PointRow]) -> [bool; 7] {
    let all: Vec<_> = points.iter().map(|point| setting_labels(&point.conditions)).collect();
    std::array::from_fn(|i| all.array_windows().any(|[a, b]| a[i] != b[i]))
}

/// Starts a table with one row per point. Its first columns are the settings that vary, N and W.
pub(super) fn table<'a>(caption: &str, points: &'a [PointRow]) -> TableBuilder<&'a PointRow> {
    let names = ["delay", "order", "link", "writes", "keys", "concurrency", "pacing"];
    let varied = varied(points);
    let mut table = Table::of(caption, points);
    for index in (0..names.len()).filter(|index| varied[*index]) {
        table = table.number(names[index], |point| setting_labels(&point.conditions)[index].clone());
    }
    table.number("N", |point| point.conditions.followers).number("W", |point| point.conditions.quorum)
}

/// All conditions in one line.
pub(super) fn subtitle(points: &[PointRow]) -> String {
    let Some(first) = points.first().map(|point| &point.conditions) else {
        return String::new();
    };
    let followers = distinct(points, |conditions| conditions.followers.to_string());
    let axes: Vec<String> =
        (0..7).map(|axis| listed(distinct(points, |conditions| setting_labels(conditions)[axis].clone()))).collect();
    format!(
        "Experiment {}, simulated in virtual time: {} followers; {}. {} per point (combination of settings), seeds {} \
         to {}.",
        first.experiment,
        listed(followers),
        axes.join("; "),
        count(first.seeds, "run"),
        first.seed,
        first.seed.wrapping_add(first.seeds - 1),
    )
}

/// The options that the report's command needs, and that the points do not record.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invocation {
    /// The file that defines the experiment, unless it is the default file.
    config: Option<String>,
    /// Whether `config` is only the last part of an absolute path, which may identify the user.
    pub(super) is_shortened: bool,
    /// The delay options. The points describe individual delays of followers only in words.
    delays: Vec<(String, String)>,
}

impl Invocation {
    pub fn new(config: Option<&Path>, delays: Vec<(String, String)>) -> Self {
        let name = config.filter(|path| path.is_absolute()).and_then(Path::file_name).map(Path::new);
        Self { config: name.or(config).map(|path| path.display().to_string()), is_shortened: name.is_some(), delays }
    }
}

/// The command that reproduces these points.
pub(super) fn command(points: &[PointRow], invocation: &Invocation) -> String {
    let Some(first) = points.first().map(|point| &point.conditions) else {
        return String::new();
    };
    // Only the largest cluster has every quorum, and therefore their order.
    let clusters = points.chunk_by(|a, b| a.conditions.followers == b.conditions.followers);
    let largest = clusters.max_by_key(|cluster| cluster[0].conditions.followers).unwrap_or(points);
    let mut command = Suggestion::new("explore")
        .option("-e", &first.experiment)
        .option("--quorums", comma_separated(largest, |c| c.quorum.to_string()))
        .option("--followers", comma_separated(points, |c| c.followers.to_string()));
    let given = invocation.delays.iter().map(|(flag, value)| (flag.as_str(), value.clone()));
    let delays = if first.delay.parse::<Distribution>().is_ok() { delay_options(points) } else { given.collect() };
    for (flag, value) in delays {
        command = command.option(flag, value);
    }
    command
        .option("--order", comma_separated(points, |c| c.order.to_string()))
        .option("--link", comma_separated(points, |c| c.link.to_string()))
        .option("--writes", comma_separated(points, |c| c.writes.to_string()))
        .option("--keys", comma_separated(points, |c| c.keys.to_string()))
        .option("--concurrency", comma_separated(points, |c| c.concurrency.to_string()))
        .option("--pacing", comma_separated(points, |c| c.pacing.to_string()))
        .option("--seed", first.seed)
        .option("--seeds", first.seeds)
        .optional("--config", invocation.config.as_ref())
        .to_string()
}

/// Lists of bounds expand to every combination, so they are used only if that gives exactly the points' delays.
fn delay_options(points: &[PointRow]) -> Vec<(&'static str, String)> {
    let delays = distinct(points, |c| c.delay.clone());
    let minimums = distinct(points, |c| c.min_delay_ms.unwrap_or_default().to_string());
    let maximums = distinct(points, |c| c.max_delay_ms.unwrap_or_default().to_string());
    let combinations = minimums.iter().flat_map(|min| maximums.iter().map(move |max| format!("uniform({min},{max})")));
    let mut options = if combinations.eq(delays.iter().cloned()) {
        vec![("--min-delay-ms", minimums.join(",")), ("--max-delay-ms", maximums.join(","))]
    } else {
        delays.into_iter().map(|delay| ("--delay", delay)).collect()
    };
    let ack_delays = distinct(points, |c| c.ack_delay.clone().unwrap_or_default());
    options.extend(ack_delays.into_iter().filter(|delay| !delay.is_empty()).map(|delay| ("--ack-delay", delay)));
    options
}

fn comma_separated(points: &[PointRow], field: fn(&PointConditions) -> String) -> String {
    distinct(points, field).join(",")
}

/// The distinct values of one condition, in order of appearance.
fn distinct(points: &[PointRow], field: impl Fn(&PointConditions) -> String) -> Vec<String> {
    points.iter().map(|point| field(&point.conditions)).fold(Vec::new(), |mut values, value| {
        if !values.contains(&value) {
            values.push(value);
        }
        values
    })
}
