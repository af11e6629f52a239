//! Writes the experiment that measures a recommendation.

mod delays;

use std::collections::BTreeMap;
use std::fmt::Write as _;

use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Expect, Network, Successor, Timeout};
use labctl_core::input::excerpt;
use labctl_core::model::SystemName;
use labctl_core::model::store::Rules;
use labctl_metrics::{LEAST_ROUNDS, delivers_within};
use labctl_systems::default_capabilities;
use labctl_text::{count, listed};
use serde::Serialize;

use crate::evaluate::QuorumRow;
use crate::latency::Curve;
use crate::question::{AdviceError, Basis, Question};
use crate::recommend::Advice;
use crate::remedy::PROBES;
use crate::replica::{Delay, Replica};
use crate::workload::{self, RATE_PER_S};

type WriteResult = Result<(), Box<dyn std::error::Error>>;

const NO_LIMITS: &str = "The experiment has no limits, because your round trips do not confirm a latency limit, and a run cannot replace that evidence.";

/// Returns a complete configuration file with the question's delays and limits. Its default experiment runs the
/// recommended W, or else the W that a run can decide. If there are none, it runs every W, and has no limits if measured
/// round trips do not confirm a latency limit.
///
/// # Errors
/// If a delay cannot be represented in TOML.
pub fn experiment_toml(question: &Question, advice: &Advice) -> Result<String, AdviceError> {
    let mut text = String::new();
    write_cluster(&mut text, question, advice)
        .and_then(|()| write_limits(&mut text, question, advice))
        .and_then(|()| write_network(&mut text, question))
        .map_err(|error| AdviceError(format!("cannot write the experiment: {error}")))?;
    Ok(text)
}

/// The number of rounds that decides a limit if the latency is clearly inside it.
pub fn experiment_rounds(question: &Question, advice: &Advice) -> usize {
    if question.limits.p99_ms.is_none() || omits_limits(question, advice) {
        return LEAST_ROUNDS;
    }
    // Many short rounds bound the variation between rounds more tightly than a few long ones.
    PROBES.div_ceil(workload::steady().writes.get().into()) as usize
}

/// Sentences on the runs of the experiment, followed by its caveats.
pub fn experiment_outline(question: &Question, advice: &Advice) -> Vec<String> {
    let run_s = workload::steady().writes.get() / RATE_PER_S;
    let runs = (experiment_rounds(question, advice) * quorums(question, advice).len()) as u32;
    let mut lines = vec![format!(
        "The experiment sends a constant {RATE_PER_S} writes/s in {runs} runs of {run_s} s. It takes up to {}, plus the time to start the nodes.",
        count((runs * run_s).div_ceil(60).into(), "minute")
    )];
    if omits_limits(question, advice) {
        lines.push(NO_LIMITS.to_owned());
    }
    lines.extend(experiment_caveats(question));
    lines
}

/// Sentences on how the experiment differs from the question, to print beside the command that runs it.
pub(crate) fn experiment_caveats(question: &Question) -> Vec<String> {
    let mut lines = Vec::new();
    lines.extend(
        why_survive_is_omitted(question).map(|reason| format!("The experiment omits survive, because {reason}.")),
    );
    let voters = question.voters();
    for same in voters.chunk_by(|a, b| delays::assumption(&a.delay) == delays::assumption(&b.delay)) {
        if let Some(assumption) = delays::assumption(&same[0].delay) {
            let labels = listed(same.iter().map(|voter| &voter.label));
            lines.push(format!("For {labels}, the experiment assumes {assumption}."));
        }
    }
    let may_share_stalls = voters.iter().filter(|voter| matches!(voter.delay, Delay::Probes(_))).count() > 1;
    if may_share_stalls || voters.iter().any(|voter| voter.delay.lost().unwrap_or(0) > 0) {
        lines.push(
            "The experiment does not reproduce shared stalls or lost probes, so it can pass a limit that your network fails."
                .to_owned(),
        );
    }
    if voters.iter().any(|voter| delays::can_hold_back_writes(&voter.delay)) {
        lines.push(
            "A stall holds back later writes, so the experiment can also be slower than the estimate.".to_owned(),
        );
    }
    lines
}

/// Whether a run may judge the latency of this W. It lacks the stalls, losses and uncertainty of measured round trips,
/// so it could pass a limit that they do not.
fn can_confirm(question: &Question, row: &QuorumRow) -> bool {
    let round_trips = question.store.map_or(1, |store| store.max_round_trips);
    let limits = [(&row.latency.median, question.limits.median_ms), (&row.latency.p99, question.limits.p99_ms)];
    !matches!(question.basis, Basis::RoundTrips)
        || limits
            .iter()
            .all(|(estimate, limit)| limit.is_none_or(|limit| estimate.can_be_confirmed(limit, round_trips)))
}

/// The W that fail no limit, and whose latency a run may judge.
fn decidable(question: &Question, advice: &Advice) -> Vec<u32> {
    let rows = advice.rows.iter().filter(|row| !row.fails_a_limit() && can_confirm(question, row));
    rows.map(|row| row.quorum).collect()
}

/// The limits on failures are omitted with those on latency, because they alone would recommend a W.
fn omits_limits(question: &Question, advice: &Advice) -> bool {
    decidable(question, advice).is_empty() && !advice.rows.iter().all(|row| can_confirm(question, row))
}

/// Why the experiment cannot check the question's `survive` limit, if there is one.
fn why_survive_is_omitted(question: &Question) -> Option<&'static str> {
    question.limits.survive?;
    if !uses_labnode(question) {
        return None;
    }
    match question.rules() {
        Rules::Promotion if lossless_timeout_s(question).is_some() => None,
        Rules::Promotion => Some("these delays can exceed labnode's longest replication timeout"),
        Rules::InSyncSet => Some("labnode has no in-sync set"),
        _ => Some("labnode does not follow the store's rules for failover"),
    }
}

fn system_kind(question: &Question) -> &'static str {
    question.store.and_then(|store| store.system).unwrap_or(SystemName::LABNODE)
}

fn uses_labnode(question: &Question) -> bool {
    system_kind(question) == SystemName::LABNODE
}

/// The shortest replication timeout, in whole seconds, with which labnode guarantees durability.
fn lossless_timeout_s(question: &Question) -> Option<f64> {
    let mut longest_s = 0.0;
    for voter in question.voters() {
        let max_ms = Curve::new(&voter.delay).max_ms();
        let timeout_s = (1..=Timeout::MAX.secs() as u32).map(f64::from).find(|timeout_s| match &voter.delay {
            Delay::Link(link) => delivers_within(link, timeout_s * 1000.0),
            _ => max_ms < timeout_s * 1000.0,
        })?;
        longest_s = timeout_s.max(longest_s);
    }
    Some(longest_s)
}

fn quorums(question: &Question, advice: &Advice) -> Vec<u32> {
    let decidable = decidable(question, advice);
    match advice.quorum {
        _ if question.rules() == Rules::InSyncSet => vec![question.voters().len() as u32],
        Some(quorum) => vec![quorum],
        None if decidable.is_empty() => advice.rows.iter().map(|row| row.quorum).collect(),
        None => decidable,
    }
}

fn write_cluster(out: &mut String, question: &Question, advice: &Advice) -> WriteResult {
    let followers = question.voters().len() as u32;
    let quorums = quorums(question, advice);
    let system = system_kind(question);
    writeln!(out, "# Written by `labctl advise`. Runs a local cluster with the delays of your network.")?;
    writeln!(out, "default = \"advised\"")?;
    if let Some(option) = question.store.and_then(|store| store.majority_option)
        && quorums == [Rules::majority_quorum(followers)]
    {
        writeln!(out, "\n[system.{system}]\n{option}")?;
    }
    writeln!(out, "\n[experiment.advised]\nsystem = \"{system}\"\nfollowers = {followers}\nquorums = {quorums:?}")?;
    writeln!(
        out,
        "\n# At a constant rate, slow moments get their share of the writes.\n[experiment.advised.workload]"
    )?;
    writeln!(out, "pacing = \"open\"\narrivals = \"constant\"\nrate_per_s = {RATE_PER_S}")?;
    // This lets every write be in flight at once. The higher default would require more than 1,024 open files.
    writeln!(out, "concurrency = {}", workload::steady().writes)?;
    Ok(())
}

fn write_limits(out: &mut String, question: &Question, advice: &Advice) -> WriteResult {
    if omits_limits(question, advice) {
        return Ok(writeln!(out, "\n# {NO_LIMITS}")?);
    }
    let Expect { median_ms, p99_ms, survive, writes_may_pause, successor, .. } = question.limits;
    writeln!(out, "\n[experiment.advised.expect]")?;
    for (key, limit) in [("median_ms", median_ms), ("p99_ms", p99_ms)] {
        if let Some(limit) = limit {
            writeln!(out, "{key} = {limit}")?;
        }
    }
    if let Some(reason) = why_survive_is_omitted(question) {
        writeln!(out, "# survive is omitted, because {reason}.")?;
    } else if let Some(survive) = survive {
        let successor = if successor == Successor::Any { "any" } else { "best" };
        writeln!(out, "survive = {survive}\nwrites_may_pause = {writes_may_pause}\nsuccessor = \"{successor}\"")?;
    }
    Ok(())
}

fn write_network(out: &mut String, question: &Question) -> WriteResult {
    let voters = question.voters();
    writeln!(out, "\n[experiment.advised.network]\nlink = \"ordered\"")?;
    write_timeouts(out, question)?;
    let zones = question.zones(&voters);
    let members: BTreeMap<_, _> = zones.names().into_iter().map(|zone| (zone, zones.nodes(zone))).collect_btree();
    if !members.is_empty() {
        writeln!(out, "zones = {}", inline(members)?)?;
    }
    writeln!(
        out,
        "\n# Each link draws its delays independently, so shared stalls and lost probes are not reproduced."
    )?;
    for (number, voter) in (1..).zip(&voters) {
        writeln!(out, "[experiment.advised.network.follower.f{number}] # {}", excerpt(&voter.label))?;
        if let Some(assumption) = delays::assumption(&voter.delay) {
            writeln!(out, "# The experiment assumes {assumption}.")?;
        }
        write_delay(out, voter, voters.len())?;
    }
    Ok(())
}

fn write_timeouts(out: &mut String, question: &Question) -> WriteResult {
    let slowest_s =
        question.voters().iter().map(|voter| Curve::new(&voter.delay).max_ms() / 1000.0).fold(0.0, f64::max);
    let mut timeout_s = if slowest_s > 1.0 { (5.0 * slowest_s).ceil().min(Timeout::MAX.secs()) } else { 0.0 };
    if uses_labnode(question) && question.limits.survive.is_some() && why_survive_is_omitted(question).is_none() {
        timeout_s = timeout_s.max(lossless_timeout_s(question).unwrap_or(0.0));
    }
    let defaults = Network::default();
    // A system with an ordered log never abandons replication, and rejects a timeout for it.
    let has_log = default_capabilities(system_kind(question)).is_some_and(|capabilities| capabilities.ordered_log);
    if !has_log && timeout_s > defaults.replication_timeout_s.secs() {
        writeln!(out, "replication_timeout_s = {timeout_s}")?;
    }
    if timeout_s > defaults.global_request_timeout_s.secs() {
        writeln!(out, "global_request_timeout_s = {timeout_s}")?;
    }
    Ok(())
}

fn write_delay(out: &mut String, replica: &Replica, followers: usize) -> WriteResult {
    if let Delay::Link(link) = &replica.delay {
        writeln!(out, "delay = {}", inline(&link.write)?)?;
        if let Some(ack) = &link.ack {
            writeln!(out, "ack_delay = {}", inline(ack)?)?;
        }
        return Ok(());
    }
    Ok(writeln!(out, "delay = {}", inline(delays::distribution(&replica.delay, followers)?)?)?)
}

fn inline(value: impl Serialize) -> Result<toml::Value, toml::ser::Error> {
    toml::Value::try_from(value)
}
