//! Checks `WAIT` together with persistence and `min-replicas-to-write`, and finds the smallest change.

use labctl_advice::{Advice, Question, conditions};
use labctl_core::model::store::{Instructions, SettingRequest, StoreModel, Target};
use labctl_report::number::count;

use super::description::Description;
use crate::advisor::{Advisor, Plan, step};
use crate::current::{Audit, Current, failures};
use crate::measurement::Measurement;

/// The highest `min-replicas-to-write` that allows writes after the failures. `None` if writes may stop.
fn allowed_minimum(question: &Question) -> Option<u32> {
    let failed = failures(question);
    (failed > 0 && !question.limits.writes_may_pause).then(|| (question.replicas.len() as u32).saturating_sub(failed))
}

impl Advisor for Description {
    fn audit(&self, measurement: &Measurement, question: &Question) -> Audit {
        let mut audit = Audit { policy: measurement.cluster.policy.clone(), ..Audit::default() };
        audit.verified.push(format!("{} acknowledged the writes", count(question.replicas.len() as u64, "replica")));
        match (self.min_replicas, allowed_minimum(question)) {
            (_, None) => {}
            (None, Some(allowed)) => audit.doubts.push(format!(
                "min-replicas-to-write is set and must be at most {allowed}, but labctl cannot read it; pass its \
                 value as --min-replicas-to-write, or measure as a user that may run CONFIG GET"
            )),
            (Some(minimum), Some(allowed)) if minimum > allowed => audit.faults.push(format!(
                "with min-replicas-to-write {minimum}, the primary refuses writes once only {} left",
                if allowed == 1 { "1 replica is".to_owned() } else { format!("{allowed} replicas are") }
            )),
            (Some(minimum), Some(_)) => {
                audit
                    .verified
                    .push(format!("min-replicas-to-write is {minimum}, which allows writes after the failure"));
            }
        }
        if failures(question) > 0 {
            self.check_restart(&mut audit);
            self.check_failover(question, &mut audit);
            audit.assume(
                "your use of WAIT",
                "Whether the application sends WAIT after each write and checks the result.",
            );
        }
        audit
    }

    fn plan(&self, measurement: &Measurement, question: &Question, advice: &Advice) -> Option<Plan> {
        let wait_alone = Audit { policy: measurement.cluster.policy.clone(), ..Audit::default() };
        let keeps_wait = Current::new(measurement, question, &wait_alone).passes();
        let mut plan = Plan { quorum: self.wait, instructions: Instructions::default() };
        if !keeps_wait {
            let row = advice.rows.iter().find(|row| Some(row.quorum) == advice.quorum)?;
            plan = Plan { quorum: row.quorum, instructions: advice.instructions.clone()? };
            // The measurement has already shown the primary's state.
            plan.instructions.prepare.retain(|step| step.on != Target::Leader);
            let caveat = "A timeout is not an error. Treat a write as unconfirmed if WAIT returns less than";
            plan.instructions.conditions = vec![format!("{caveat} {}.", row.quorum)];
            plan.instructions.conditions.extend(conditions(question, &question.voters(), row));
        }
        if failures(question) > 0 && self.append_only == Some(false) && !self.manual_restart {
            enable_append_only(&mut plan.instructions);
        }
        match (self.min_replicas, allowed_minimum(question)) {
            (Some(minimum), Some(allowed)) if minimum > allowed => {
                lower_minimum(&mut plan.instructions, minimum, allowed)
            }
            (None, Some(allowed)) => {
                plan.instructions.conditions.push(format!("Check that min-replicas-to-write is at most {allowed}."));
            }
            _ => {}
        }
        if plan.instructions.apply.is_empty() {
            return None;
        }
        if !keeps_wait && self.wait == 0 {
            let caveat = "WAIT is best effort: a failover or restart can still lose acknowledged writes.";
            plan.instructions.conditions.insert(0, caveat.to_owned());
        }
        Some(plan)
    }

    fn current_setting(&self, measurement: &Measurement) -> String {
        let policy = &measurement.cluster.policy;
        let request = SettingRequest {
            quorum: self.wait,
            followers: policy.candidates.len() as u32,
            names: None,
            slowest_ms: measurement.longest_wait_ms(&policy.candidates, self.wait),
            typical_ms: 0.0,
        };
        let store = StoreModel::named(&measurement.cluster.store).filter(|_| self.wait > 0);
        store.and_then(|store| store.instructions(&request)?.setting).unwrap_or_else(|| policy.setting.clone())
    }
}

impl Description {
    /// A primary that restarts without its data makes the replicas discard theirs.
    fn check_restart(&self, audit: &mut Audit) {
        match self.append_only {
            _ if self.manual_restart => audit.assume(
                "restarts",
                "Whether a failed primary stays down until a replica has taken over, as --manual-restart declares.",
            ),
            Some(true) => {
                audit.verified.push("the primary has an append-only file".to_owned());
                audit.assume(
                    "appendfsync",
                    "Whether appendfsync is always. Otherwise a primary can restart after a power cut without its \
                     latest writes, which the replicas then discard too.",
                );
            }
            Some(false) => audit.doubts.push(
                "without an append-only file, a restarted primary loses writes and the replicas discard them too; if a \
                 failed primary is never restarted automatically, pass --manual-restart"
                    .to_owned(),
            ),
            None => audit.doubts.push("this measurement does not record appendonly; measure again".to_owned()),
        }
    }

    fn check_failover(&self, question: &Question, audit: &mut Audit) {
        let Some(shards) = self.shards else {
            let sentence = "Whether failover promotes the most up-to-date replica. Sentinel does so only if every \
                            replica-priority is equal and not 0.";
            return audit.assume("how failover works", sentence);
        };
        if shards > 1 {
            audit.assume("the other shards", "The other shards of this Redis Cluster. Measure each primary.");
        }
        if shards <= failures(question).saturating_mul(2) && !question.limits.writes_may_pause {
            audit.doubts.push(format!(
                "with {}, the primaries that remain may be too few to elect a replica; add shards, or pass \
                 --writes-may-pause if you fail over in another way",
                count(shards.into(), "shard")
            ));
        }
    }
}

/// Enabling the option only in the file and then restarting would load an empty append-only file.
fn enable_append_only(instructions: &mut Instructions) {
    let text = "On the primary, and only then in its configuration file:";
    instructions.apply.push(step(text, ["CONFIG SET appendonly yes"]));
    instructions.verify.push(step("aof_enabled must be 1, and aof_rewrite_in_progress 0:", ["INFO persistence"]));
    instructions.undo.insert(0, step(text, ["CONFIG SET appendonly no"]));
    let caveat = "Enable appendonly on each replica too. If failed primaries are never restarted automatically, pass \
                  --manual-restart instead.";
    instructions.conditions.push(caveat.to_owned());
    instructions.setting.get_or_insert("appendonly yes".to_owned());
}

fn lower_minimum(instructions: &mut Instructions, from: u32, to: u32) {
    let setting = format!("min-replicas-to-write {to}");
    instructions.apply.push(step("On the primary, and in its configuration file:", [format!("CONFIG SET {setting}")]));
    instructions.verify.push(step(format!("The value must be {to}:"), ["CONFIG GET min-replicas-to-write"]));
    let restore = format!("CONFIG SET min-replicas-to-write {from}");
    instructions.undo.insert(0, step("On the primary, and in its configuration file:", [restore]));
    instructions.conditions.push("min-replicas-to-write is not replicated. Check it on each replica too.".to_owned());
    instructions.setting.get_or_insert(setting);
}
