//! Formats an [`Assessment`] as text or JSON, with the verdict first.

use labctl_advice::row_lock_limit;
use labctl_core::config::Survive;
use labctl_metrics::{JudgedLimit, LimitKind, LimitVerdict, QuorumChoice, in_three_digits};
use labctl_text::{count, listed};
use serde_json::{Value, json};

use crate::assessment::{Assessment, FIXED_SETTING};
use crate::current::Current;
use crate::fallback::Fallback;
use crate::latency::describe;
use crate::measurement::Measurement;

/// The most findings that a summary lists. With them, a pass takes eight lines.
const MAX_FINDINGS: usize = 5;
/// The most lines of a summary with advice.
const MAX_ADVICE_LINES: usize = 26;
/// The lines that remain after the findings, two headings of two lines, and the line that replaces the steps.
const MAX_CONDITIONS: usize = MAX_ADVICE_LINES - MAX_FINDINGS - 5;

const RESTORE_REPLICAS: &str = "Restore those replicas. Change the setting only if none of them was promoted, because \
                                this server would then acknowledge writes that the new primary lacks.";

impl Assessment<'_> {
    /// The verdict and the advice, without the evidence. Without a limit, the estimates take their place.
    pub fn summary(&self) -> String {
        let mut findings = self.violations();
        if findings.is_empty() {
            findings.extend(self.guarantees());
        }
        findings.extend(self.warnings());
        let verdict = self.verdict_section(&shortened(findings, MAX_FINDINGS, "findings"));
        match self.current.verdict() {
            None if self.advice.rows.is_empty() => verdict,
            None => format!("{verdict}\n\n{}\n\n{}", self.advice.quorum_table(), self.recommendation()),
            Some(LimitVerdict::Passes) if self.audit.unverified.is_empty() => verdict,
            Some(LimitVerdict::Passes) => {
                let topics = listed(self.audit.unverified.iter().map(|assumption| assumption.topic));
                format!("{verdict}\nNot visible to labctl: {topics}.")
            }
            Some(_) if self.advice.instructions.is_none() => self.summary_without_plan(&verdict),
            Some(_) => self.summary_of_advice(&verdict),
        }
    }

    /// Without a plan, the estimates for every W show which limits can be met.
    fn summary_without_plan(&self, verdict: &str) -> String {
        let mut text = format!("{verdict}\n\n{}", self.advice_section(&self.advice.conditions));
        if !self.advice.rows.is_empty() {
            let mut lines = vec![self.advice.quorum_table()];
            if let Fallback::Unknown(_) = self.audit.fallback {
                lines.push(FIXED_SETTING.to_owned());
            }
            lines.extend(self.explanations());
            text += &format!("\n\n{}", lines.join("\n"));
        }
        shortened(text.lines().map(str::to_owned).collect(), MAX_ADVICE_LINES, "lines").join("\n")
    }

    /// To fit, the advice omits the steps that verify the change, then its empty lines, and then all steps. Apply never
    /// appears without Undo, or without a condition that belongs to it.
    fn summary_of_advice(&self, verdict: &str) -> String {
        let mut advice = self.advice.clone();
        let start = format!("{verdict}\n\n{}", self.advice_section(&advice.conditions));
        let complete = format!("{start}\n\n{}", advice.steps());
        if let Some(instructions) = &mut advice.instructions {
            instructions.verify.clear();
        }
        let unverified = format!("{start}\n\n{}", advice.steps());
        let compact = unverified.replace("\n\n", "\n");
        for text in [complete, unverified, compact] {
            if text.trim_end().lines().count() <= MAX_ADVICE_LINES {
                return text.trim_end().to_owned();
            }
        }
        let conditions = shortened(advice.conditions.clone(), MAX_CONDITIONS, "conditions");
        let mut text = format!("{verdict}\n{}", self.advice_section(&conditions));
        if !advice.steps().is_empty() {
            text += "\nThe steps to apply and undo this change do not fit here; see the details.";
        }
        text
    }

    fn verdict_section(&self, findings: &[String]) -> String {
        with_list(&format!("{}\n{}", self.sentence(), self.audit.policy.setting), findings)
    }

    fn advice_section(&self, conditions: &[String]) -> String {
        let mut heading = self.recommendation();
        if self.advice.quorum.is_some() {
            heading = format!("{heading}\n{}", self.advice.setting().unwrap_or("No safe setting can be given yet."));
        }
        with_list(&heading, conditions)
    }

    /// The verdict and the advice, with all evidence and the estimates for every W.
    pub fn to_text(&self) -> String {
        let advice = &self.advice;
        let mut sections = vec![self.verdict_section(&self.findings())];
        if !self.current.passes() {
            sections.extend([self.advice_section(&advice.conditions), advice.steps()]);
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
        current["verdict"] = json!(self.current.verdict().map(|verdict| verdict.name()));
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
            (None, None) if self.current.verdict().is_none() => self.advice.sentence(),
            _ if self.current.is_blocked || self.audit.obstacle.is_some() => {
                "No change can be recommended yet.".to_owned()
            }
            (None, None | Some(QuorumChoice::Passing { .. })) => "No change can be recommended yet.".to_owned(),
            (None, _) => self.advice.sentence(),
        }
    }

    /// Why each W fails or is uncertain. The uncertainty of a p99 matters only if there is a limit on it.
    pub(crate) fn explanations(&self) -> Vec<String> {
        let mut advice = self.advice.clone();
        if self.limits.p99_ms.is_none() {
            for row in &mut advice.rows {
                row.latency.p99.uncertainty = None;
            }
        }
        advice.explanations()
    }

    /// The evidence for a pass. Any other verdict has its reasons in the findings.
    pub(crate) fn verified(&self) -> Vec<String> {
        self.audit.verified.iter().filter(|_| self.current.passes()).map(|clause| format!("That {clause}.")).collect()
    }

    pub(crate) fn unverified(&self) -> Vec<String> {
        if self.advice.quorum.is_none() {
            return Vec::new();
        }
        self.audit.unverified.iter().map(|assumption| assumption.sentence.clone()).collect()
    }

    /// Why the current setting fails any limit, and what it guarantees and costs.
    pub(crate) fn findings(&self) -> Vec<String> {
        [self.violations(), self.guarantees(), self.warnings()].concat()
    }

    fn violations(&self) -> Vec<String> {
        if self.current.is_blocked {
            return vec![RESTORE_REPLICAS.to_owned()];
        }
        let lines = self.current.row.limits.iter().filter_map(|JudgedLimit { limit, verdict }| match verdict {
            LimitVerdict::Passes => None,
            LimitVerdict::Fails(reason) => Some(format!("{limit} fails: {reason}.")),
            LimitVerdict::NotJudged(reason) => Some(format!("{limit} is inconclusive: {reason}.")),
        });
        lines.collect()
    }

    fn warnings(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if !self.current.is_blocked {
            lines.extend(row_lock_limit(self.advice.store, &self.current.row));
        }
        let policy = &self.audit.policy;
        if let Some(reason) = &policy.unmeasured
            && self.current.row.limits.iter().all(|limit| limit.verdict != LimitVerdict::NotJudged(reason.clone()))
        {
            lines.push(format!("Real writes can be slower: {reason}."));
        }
        lines.extend(policy.latency_caveat.clone().filter(|_| policy.unmeasured.is_none()));
        lines.extend(policy.warnings.clone());
        lines
    }

    fn longest_wait_ms(&self) -> Option<f64> {
        let mut labels: Vec<String> = self.audit.worst_choice.iter().map(|replica| replica.label.clone()).collect();
        if labels.is_empty() {
            labels.clone_from(&self.current.awaited);
        }
        Some(self.measurement.longest_wait_ms(&labels, self.current.row.quorum)).filter(|ms| ms.is_finite())
    }

    fn guarantees(&self) -> Vec<String> {
        let Current { row, awaited, is_blocked } = &self.current;
        if *is_blocked {
            return Vec::new();
        }
        let longest = self.longest_wait_ms().map_or_else(|| "timed out".to_owned(), in_three_digits);
        let latency = format!("Estimated latency: {}, longest wait {longest}.", describe(&row.latency));
        let replicas = match row.quorum as usize {
            0 if self.audit.is_replicated_elsewhere => return vec![latency],
            0 => {
                let risk = "A write may be acknowledged before any replica has it, so a failover can lose it.";
                return vec![risk.to_owned(), latency];
            }
            all if all == awaited.len() => listed(awaited),
            some => format!("any {some} of {}", listed(awaited)),
        };
        let nearest = if let [only] = &awaited[..] { only } else { "the nearest replica" };
        let degraded = match &row.nearest_down {
            Some(latency) => format!(" With {nearest} down: {}.", describe(latency)),
            None if self.audit.fallback == Fallback::None => " Writes stop if an awaited replica is down.".to_owned(),
            None => String::new(),
        };
        vec![format!("A synchronous write waits for {replicas}{}.", self.durability()), latency + &degraded]
    }

    /// The quorum alone does not decide durability, so it is stated only if the `survive` limit passes.
    fn durability(&self) -> String {
        let row = &self.current.row;
        let survival = LimitKind::survive_index(&self.limits).map(|index| &row.limits[index].verdict);
        let is_best_effort = self.advice.store.is_some_and(|store| store.best_effort);
        match (survival, row.failures_without_loss) {
            (Some(LimitVerdict::Passes), Some(nodes @ 1..)) => {
                // A manager's choice of a successor is checked only up to the limit.
                let nodes = match self.limits.survive {
                    Some(Survive::Nodes(limit @ 1..)) => nodes.min(limit),
                    _ => nodes,
                };
                let normally = if is_best_effort { " normally" } else { "" };
                format!(", and then{normally} survives the loss of {}", count(nodes.into(), "node"))
            }
            _ => String::new(),
        }
    }
}

/// At most `max` items. If any are omitted, the last item counts them.
fn shortened(mut items: Vec<String>, max: usize, noun: &str) -> Vec<String> {
    if items.len() > max {
        let omitted = items.split_off(max - 1).len();
        items.push(format!("The details have {omitted} more {noun}."));
    }
    items
}

fn with_list(heading: &str, items: &[String]) -> String {
    items.iter().fold(heading.to_owned(), |text, item| format!("{text}\n- {item}"))
}
