//! Writes the experiment that measures a recommendation.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Expect, Successor, Timeout};
use labctl_core::input::excerpt;
use labctl_core::model::store::Rules;
use serde::Serialize;
use serde_json::json;

use crate::latency::Curve;
use crate::question::{AdviceError, Basis, Question};
use crate::recommend::Advice;
use crate::replica::{Delay, Replica};

type WriteResult = Result<(), Box<dyn std::error::Error>>;

/// Returns a complete configuration file with the question's delays and limits. Its default experiment runs the
/// recommended W, or every W if none is recommended.
///
/// # Errors
/// If a delay cannot be represented in TOML.
pub fn experiment_toml(question: &Question, advice: &Advice) -> Result<String, AdviceError> {
    let mut text = String::new();
    write_cluster(&mut text, question, advice)
        .and_then(|()| write_limits(&mut text, question))
        .and_then(|()| write_network(&mut text, question))
        .map_err(|error| AdviceError(format!("cannot write the experiment: {error}")))?;
    Ok(text)
}

fn write_cluster(out: &mut String, question: &Question, advice: &Advice) -> WriteResult {
    let followers = question.voters().len() as u32;
    let quorums = match advice.quorum {
        _ if question.rules() == Rules::InSyncSet => vec![followers],
        Some(quorum) => vec![quorum],
        None => advice.rows.iter().map(|row| row.quorum).collect(),
    };
    let system = question.store.and_then(|store| store.system).unwrap_or("labnode");
    writeln!(out, "# Written by `labctl advise`. Runs a local cluster with the delays of your network.")?;
    writeln!(out, "default = \"advised\"")?;
    if let Some(option) = question.store.and_then(|store| store.majority_option)
        && quorums == [Rules::majority_quorum(followers)]
    {
        writeln!(out, "\n[system.{system}]\n{option}")?;
    }
    writeln!(out, "\n[experiment.advised]\nsystem = \"{system}\"\nfollowers = {followers}\nquorums = {quorums:?}")?;
    if matches!(question.basis, Basis::RoundTrips) {
        writeln!(out, "\n[experiment.advised.workload]\nconcurrency = 1 # one write at a time, like the probes")?;
    }
    Ok(())
}

fn write_limits(out: &mut String, question: &Question) -> WriteResult {
    let Expect { median_ms, p99_ms, survive, writes_may_pause, successor, .. } = question.limits;
    writeln!(out, "\n[experiment.advised.expect]")?;
    for (key, limit) in [("median_ms", median_ms), ("p99_ms", p99_ms)] {
        if let Some(limit) = limit {
            writeln!(out, "{key} = {limit}")?;
        }
    }
    match survive {
        None => {}
        Some(_) if question.rules() == Rules::InSyncSet => {
            writeln!(out, "# survive is omitted, because labnode has no in-sync set.")?
        }
        Some(survive) => {
            let successor = if successor == Successor::Any { "any" } else { "best" };
            writeln!(out, "survive = {survive}\nwrites_may_pause = {writes_may_pause}\nsuccessor = \"{successor}\"")?;
        }
    }
    Ok(())
}

fn write_network(out: &mut String, question: &Question) -> WriteResult {
    let voters = question.voters();
    writeln!(out, "\n[experiment.advised.network]\nlink = \"ordered\"")?;

    let slowest_s = voters.iter().map(|voter| Curve::new(&voter.delay).max_ms() / 1000.0).fold(0.0, f64::max);
    if slowest_s > 1.0 {
        let timeout_s = (5.0 * slowest_s).ceil().min(Timeout::MAX.secs());
        writeln!(out, "replication_timeout_s = {timeout_s}\nglobal_request_timeout_s = {timeout_s}")?;
    }
    let zones = question.zones(&voters);
    let members: BTreeMap<_, _> = zones.names().into_iter().map(|zone| (zone, zones.nodes(zone))).collect_btree();
    if !members.is_empty() {
        writeln!(out, "zones = {}", inline(members)?)?;
    }
    writeln!(
        out,
        "\n# Each link draws its delays independently, so shared stalls and lost probes are not reproduced."
    )?;
    for (number, voter) in (1..).zip(voters) {
        writeln!(out, "[experiment.advised.network.follower.f{number}] # {}", excerpt(&voter.label))?;
        write_delay(out, voter)?;
    }
    Ok(())
}

fn write_delay(out: &mut String, replica: &Replica) -> WriteResult {
    if let Delay::Link(link) = &replica.delay {
        writeln!(out, "delay = {}", inline(&link.write)?)?;
        if let Some(ack) = &link.ack {
            writeln!(out, "ack_delay = {}", inline(ack)?)?;
        }
        return Ok(());
    }
    let curve = Curve::new(&replica.delay);
    let percentiles = (0..=100).filter_map(|percent| curve.quantile_ms(f64::from(percent) / 100.0));
    let rounded: Vec<f64> = percentiles.map(|ms| (ms * 1000.0).round() / 1000.0).collect();
    Ok(writeln!(out, "delay = {}", inline(json!({ "kind": "empirical", "quantiles_ms": rounded }))?)?)
}

fn inline(value: impl Serialize) -> Result<toml::Value, toml::ser::Error> {
    toml::Value::try_from(value)
}
