//! Formats an [`Assessment`] as text or JSON, with the verdict first.

use labctl_advice::{Estimate, WriteLatency};
use labctl_metrics::{JudgedLimit, LimitVerdict, QuorumChoice, in_three_digits};
use labctl_report::number::{count, listed};
use serde_json::{Value, json};

use crate::assessment::Assessment;
use crate::current::Current;
use crate::measurement::Measurement;

impl Assessment<'_> {
    pub fn to_text(&self) -> String {
        let advice = &self.advice;
        let mut sections =
            vec![with_list(&format!("{}\n{}", self.sentence(), self.audit.policy.setting), &self.findings())];
        if !self.current.passes() {
            let setting = self.setting_line().map(|line| format!("\n{line}")).unwrap_or_default();
            sections.extend([with_list(&(self.recommendation() + &setting), &advice.conditions), advice.steps()]);
        }
        for (heading, items) in [("Verified:", self.verified()), ("Not visible to labctl:", self.unverified())] {
            sections.extend((!items.is_empty()).then(|| with_list(heading, &items)));
        }
        sections.push(self.measurement.headline());
        if !advice.rows.is_empty() {
            sections.extend([advice.quorum_table(), self.explanations().join("\n"), advice.follower_table()]);
        }
        sections.push(advice.notes.join("\n"));
        sections.retain(|section| !section.is_empty());
        sections.join("\n\n")
    }

    /// The JSON object of `labctl advise`, with the additional fields `action`, `current` and `measurement`.
    pub fn to_json(&self) -> Value {
        let Measurement { cluster, started, rounds, down, stopped_early, .. } = self.measurement;
        let mut current = self.current.row.to_json();
        current["setting"] = json!(cluster.policy.setting);
        current["awaited"] = json!(self.current.awaited);
        current["blocked"] = json!(self.current.is_blocked);
        current["longest_wait_ms"] = json!(self.longest_wait_ms());
        current["findings"] = json!(self.findings());
        current["verified"] = json!(self.verified());
        current["unverified"] = json!(self.unverified());
        current["verdict"] = json!(self.current.verdict().map(|verdict| match verdict {
            LimitVerdict::Passes => "passes",
            LimitVerdict::Fails(_) => "fails",
            LimitVerdict::NotJudged(_) => "not judged",
        }));
        let mut json = self.advice.to_json();
        json["sentence"] = json!(self.recommendation());
        json["action"] = json!(self.advice.quorum.map(|_| if self.current.passes() { "keep" } else { "change" }));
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
            _ if self.current.is_blocked => "blocks writes, because a required replica is missing, stalled or delayed",
            None => "was not checked, because no limit was given",
            Some(LimitVerdict::Passes) => "meets your limits. Keep it",
            Some(LimitVerdict::Fails(_)) => "does not meet your limits",
            Some(LimitVerdict::NotJudged(_)) => "is not known to meet your limits",
        };
        format!("The current setting (W={}) {verdict}.", self.current.row.quorum)
    }

    /// The advice in one line.
    pub(crate) fn recommendation(&self) -> String {
        match (self.advice.quorum, self.advice.choice()) {
            _ if self.current.passes() => self.sentence(),
            (Some(quorum), _) if quorum == self.current.row.quorum => {
                format!("Recommended: keep W={quorum}, with this change.")
            }
            (Some(quorum), _) => format!("Recommended: change to W={quorum}."),
            (None, Some(QuorumChoice::Passing { .. })) => "No change can be recommended yet.".to_owned(),
            (None, None) if self.advice.rows.is_empty() => "No change can be recommended yet.".to_owned(),
            (None, _) => self.advice.sentence(),
        }
    }

    fn setting_line(&self) -> Option<&str> {
        self.advice.quorum.map(|_| self.advice.setting().unwrap_or("No safe setting can be given yet."))
    }

    /// Why each W fails or is uncertain. The uncertainty of a latency matters only if there is a limit on it.
    pub(crate) fn explanations(&self) -> Vec<String> {
        let mut advice = self.advice.clone();
        for row in advice.rows.iter_mut().filter(|_| !self.has_latency_limit) {
            row.latency.p99.uncertainty = None;
        }
        advice.explanations()
    }

    /// The evidence for a pass. Any other verdict has its reasons in the findings.
    pub(crate) fn verified(&self) -> Vec<String> {
        self.audit.verified.iter().filter(|_| self.current.passes()).map(|clause| format!("That {clause}.")).collect()
    }

    pub(crate) fn unverified(&self) -> Vec<String> {
        self.audit.unverified.iter().filter(|_| self.advice.quorum.is_some()).cloned().collect()
    }

    /// Why the current setting fails any limit, and what it guarantees and costs.
    pub(crate) fn findings(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if self.current.is_blocked {
            lines.push("Restore those replicas, or change the setting so that it does not wait for them.".to_owned());
        } else {
            lines.extend(self.current.row.limits.iter().filter_map(|JudgedLimit { limit, verdict }| match verdict {
                LimitVerdict::Passes => None,
                LimitVerdict::Fails(reason) => Some(format!("{limit} fails: {reason}.")),
                LimitVerdict::NotJudged(reason) => Some(format!("{limit} is inconclusive: {reason}.")),
            }));
            lines.extend(self.guarantees());
        }
        let policy = &self.audit.policy;
        lines.extend(policy.unmeasured.iter().map(|reason| format!("Real writes can be slower: {reason}.")));
        lines.extend(policy.latency_caveat.clone().filter(|_| policy.unmeasured.is_none()));
        lines.extend(policy.warnings.clone());
        lines
    }

    fn longest_wait_ms(&self) -> Option<f64> {
        let Current { row, awaited, .. } = &self.current;
        Some(self.measurement.longest_wait_ms(awaited, row.quorum)).filter(|ms| ms.is_finite())
    }

    fn guarantees(&self) -> Vec<String> {
        let Current { row, awaited, .. } = &self.current;
        let longest = self.longest_wait_ms().map_or_else(|| "timed out".to_owned(), in_three_digits);
        let latency = format!("Estimated latency: {}, longest wait {longest}.", describe(&row.latency));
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
        vec![format!("A synchronous write waits for {replicas}, {durability}."), latency, degraded]
    }
}

fn with_list(heading: &str, items: &[String]) -> String {
    items.iter().fold(heading.to_owned(), |text, item| format!("{text}\n- {item}"))
}

/// A run that is too short for a p99 gives only the median.
fn describe(latency: &WriteLatency) -> String {
    let p99 = latency.p99.ms.map(|_| format!(", p99 {}", format_estimate(&latency.p99)));
    format!("median {}{}", format_estimate(&latency.median), p99.unwrap_or_default())
}

pub(crate) fn format_estimate(estimate: &Estimate) -> String {
    match (estimate.finite_ms(), estimate.lower_ms) {
        (Some(ms), lower_ms) if lower_ms < ms => format!("{} to {}", in_three_digits(lower_ms), in_three_digits(ms)),
        (Some(ms), _) => in_three_digits(ms),
        (None, f64::INFINITY) => "timed out".to_owned(),
        (None, 0.0) => "unknown".to_owned(),
        (None, lower_ms) => format!("at least {}", in_three_digits(lower_ms)),
    }
}
