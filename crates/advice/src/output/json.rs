//! The JSON form of the advice. Field names and enumerated values are a public interface.

use labctl_metrics::{JudgedLimit, LimitVerdict};
use serde_json::{Value, json};

use crate::evaluate::QuorumRow;
use crate::latency::{Estimate, WriteLatency};
use crate::recommend::{Advice, FollowerRow};

impl Advice {
    /// The advice as a JSON object. Unknown and infinite latencies are null.
    pub fn to_json(&self) -> Value {
        let steps = self.instructions.as_ref().map(|steps| {
            json!({ "prepare": steps.prepare, "apply": steps.apply, "verify": steps.verify, "undo": steps.undo })
        });
        json!({
            "sentence": self.sentence(),
            "quorum": self.quorum,
            "setting": self.setting(),
            "setting_tested": self.setting().and(self.store).map(|store| store.tested),
            "conditions": self.conditions,
            "steps": steps,
            "latency_source": if self.is_measured { "measured" } else { "estimated" },
            "quorums": self.rows.iter().map(QuorumRow::to_json).collect::<Value>(),
            "followers": self.followers.iter().map(follower).collect::<Value>(),
            "assumed": self.notes,
        })
    }
}

impl QuorumRow {
    /// One element of the `quorums` array.
    pub fn to_json(&self) -> Value {
        let mut row = latency(&self.latency);
        row["quorum"] = self.quorum.into();
        row["nearest_down"] = self.nearest_down.as_ref().map(latency).into();
        row["failures_without_loss"] = self.failures_without_loss.into();
        row["follower_failures_tolerated"] = self.follower_failures_tolerated.into();
        row["lost_writes"] = self.measured_loss.map(|lost| lost.lower).into();
        row["limits"] = self.limits.iter().map(limit).collect();
        row
    }
}

fn latency(latency: &WriteLatency) -> Value {
    let bounds = |estimate: &Estimate| estimate.uncertainty.as_ref().map(|_| [estimate.lower_ms, estimate.upper_ms]);
    json!({
        "median_ms": latency.median.finite_ms(),
        "median_bounds_ms": bounds(&latency.median),
        "p99_ms": latency.p99.finite_ms(),
        "p99_bounds_ms": bounds(&latency.p99),
    })
}

fn limit(JudgedLimit { limit, verdict }: &JudgedLimit) -> Value {
    match verdict {
        LimitVerdict::Passes => json!({ "limit": limit, "verdict": verdict.name() }),
        LimitVerdict::Fails(why) | LimitVerdict::NotJudged(why) => {
            json!({ "limit": limit, "verdict": verdict.name(), "why": why })
        }
    }
}

fn follower(follower: &FollowerRow) -> Value {
    json!({
        "name": follower.label,
        "standby_name": follower.server_name,
        "zone": follower.zone,
        "samples": follower.samples,
        "lost": follower.lost,
        "median_ms": follower.median.finite_ms(),
        "in_quorum": follower.in_quorum,
    })
}
