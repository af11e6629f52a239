//! The result of a measurement: the current setting first, and then the advice.

use labctl_advice::{Advice, AdviceError, Estimate, Question, WriteLatency, advise};
use labctl_core::config::Expect;
use labctl_metrics::{JudgedLimit, LimitVerdict, in_three_digits};
use labctl_report::number::{capitalized, count, listed};
use serde_json::{Value, json};

use crate::current::Current;
use crate::measurement::{Measurement, Round};

/// A measurement, checked against a set of limits.
#[derive(Debug, Clone)]
pub struct Assessment<'a> {
    pub measurement: &'a Measurement,
    pub current: Current,
    pub advice: Advice,
}

impl<'a> Assessment<'a> {
    /// `zones` has the `NODE=ZONE` arguments of `--zone`.
    ///
    /// # Errors
    /// If the zones are invalid or incomplete, or the number of working replicas is not supported.
    pub fn new(measurement: &'a Measurement, limits: &Expect, zones: &[String]) -> Result<Self, AdviceError> {
        let mut question = Question { limits: limits.clone(), ..measurement.question() };
        question.assign_zones(zones)?;

        let mut advice = advise(&question)?;
        // In a real cluster, too few replicas are a finding and not a usage error.
        if let Err(problem) = question.check_feasible() {
            advice.conditions.push(format!("{}.", capitalized(problem.to_string().trim_start_matches("--survive: "))));
        }
        if let (Some(steps), Some([apply, undo])) = (&mut advice.instructions, &measurement.cluster.policy.prerequisite)
        {
            for (phase, command) in [(&mut steps.apply, apply), (&mut steps.undo, undo)] {
                if let Some(step) = phase.first_mut() {
                    step.commands.insert(0, command.clone());
                }
            }
        }
        let current = Current::new(measurement, &question);
        if current.verdict() == Some(LimitVerdict::Passes)
            && advice.quorum.is_some_and(|quorum| quorum < current.row.quorum)
        {
            let note = "No change is needed, because the current setting already meets your limits. The recommended W \
                        is lower, so a write would wait for fewer replicas.";
            advice.conditions.insert(0, note.to_owned());
        }
        Ok(Self { measurement, current, advice })
    }

    /// Finds the errors of [`Self::new`] before any sample is taken, so that a typo does not waste a run.
    ///
    /// # Errors
    /// As for [`Self::new`].
    pub fn check_arguments(measurement: &Measurement, limits: &Expect, zones: &[String]) -> Result<(), AdviceError> {
        let acknowledged_ms = vec![Some(0.0); measurement.cluster.standbys.len()];
        let rounds = vec![Round { local_ms: 0.0, acknowledged_ms, resolution_ms: 0.0 }];
        Assessment::new(&Measurement { rounds, ..measurement.clone() }, limits, zones).map(drop)
    }

    pub fn to_text(&self) -> String {
        let (setting, advice) = (&self.measurement.cluster.policy.setting, &self.advice);
        let sections = [
            self.measurement.headline(),
            format!("Current setting: {setting}\n{}\n- {}", self.sentence(), self.findings().join("\n- ")),
            format!("Estimated write latency per W:\n{}", advice.quorum_table()),
            advice.explanations().join("\n"),
            advice.recommendation(),
            advice.follower_table(),
            advice.steps(),
            advice.notes.join("\n"),
        ];
        sections.into_iter().filter(|section| !section.is_empty()).collect::<Vec<_>>().join("\n\n")
    }

    /// The JSON object of `labctl advise`, with the additional fields `current` and `measurement`.
    pub fn to_json(&self) -> Value {
        let Measurement { cluster, started, rounds, down, stopped_early } = self.measurement;
        let mut current = self.current.row.to_json();
        current["setting"] = json!(cluster.policy.setting);
        current["awaited"] = json!(self.current.awaited);
        current["blocked"] = json!(self.current.is_blocked);
        current["findings"] = json!(self.findings());
        current["verdict"] = json!(self.current.verdict().map(|verdict| match verdict {
            LimitVerdict::Passes => "passes",
            LimitVerdict::Fails(_) => "fails",
            LimitVerdict::NotJudged(_) => "not judged",
        }));
        let mut json = self.advice.to_json();
        json["current"] = current;
        json["measurement"] = json!({
            "store": cluster.store,
            "version": cluster.version,
            "address": cluster.address,
            "started": started,
            "writes": rounds.len(),
            "resolution_ms": self.measurement.resolution_ms(),
            "down": down,
            "stopped_early": stopped_early,
        });
        json
    }

    /// The verdict on the current setting.
    pub(crate) fn sentence(&self) -> String {
        let verdict = match self.current.verdict() {
            _ if self.current.is_blocked => "blocks every write, because a required replica is missing or stalled",
            None => "was not checked, because no limit was given",
            Some(LimitVerdict::Passes) => "meets your limits",
            Some(LimitVerdict::Fails(_)) => "does not meet your limits",
            Some(LimitVerdict::NotJudged(_)) => "is not known to meet your limits",
        };
        format!("The current setting (W={}) {verdict}.", self.current.row.quorum)
    }

    /// What the current setting guarantees and costs, and why it fails any limit.
    pub(crate) fn findings(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if self.current.is_blocked {
            lines.push("Restore those replicas, or change the setting so that it does not wait for them.".to_owned());
        } else {
            lines.extend(self.guarantees());
            lines.extend(self.current.row.limits.iter().filter_map(|JudgedLimit { limit, verdict }| match verdict {
                LimitVerdict::Passes => None,
                LimitVerdict::Fails(reason) => Some(format!("{limit} fails: {reason}.")),
                LimitVerdict::NotJudged(reason) => Some(format!("{limit} is inconclusive: {reason}.")),
            }));
        }
        let policy = &self.measurement.cluster.policy;
        lines.extend(policy.unmeasured.iter().map(|reason| format!("Real writes can be slower: {reason}.")));
        lines.extend(self.measurement.down.iter().map(|label| format!("{label} is stalled.")));
        lines.extend(policy.warnings.clone());
        lines
    }

    fn guarantees(&self) -> Vec<String> {
        let Current { row, awaited, .. } = &self.current;
        let latency = format!("Estimated latency: {}.", describe(&row.latency));
        let replicas = match row.quorum as usize {
            0 => {
                return vec![
                    "A write may be acknowledged before any replica has it, so a failover can lose it.".to_owned(),
                    latency,
                ];
            }
            all if all == awaited.len() => listed(awaited),
            some => format!("any {some} of {}", listed(awaited)),
        };
        let durability = match row.failures_without_loss {
            Some(nodes @ 1..) => format!("and then survives the loss of {}", count(nodes.into(), "node")),
            _ => "but a failover may promote a replica that lacks it".to_owned(),
        };
        let nearest = if let [only] = &awaited[..] { only } else { "the nearest of these replicas" };
        let degraded = match &row.nearest_down {
            Some(latency) => format!("With {nearest} down: {}.", describe(latency)),
            None => "Writes stop if a replica that they wait for is down.".to_owned(),
        };
        vec![format!("A write waits for {replicas}, {durability}."), latency, degraded]
    }
}

fn describe(latency: &WriteLatency) -> String {
    format!("median {}, p99 {}", format_estimate(&latency.median), format_estimate(&latency.p99))
}

pub(crate) fn format_estimate(estimate: &Estimate) -> String {
    match (estimate.finite_ms(), estimate.lower_ms) {
        (Some(ms), _) => in_three_digits(ms),
        (None, f64::INFINITY) => "timed out".to_owned(),
        (None, 0.0) => "unknown".to_owned(),
        (None, lower_ms) => format!("at least {}", in_three_digits(lower_ms)),
    }
}
