//! Checks `WAIT` together with `min-replicas-to-write`, and finds the smallest change to either.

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
                "min-replicas-to-write is set and must be at most {allowed}, but this user cannot read it; measure as \
                 a user that may run CONFIG GET"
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
            audit.unverified = vec![
                "Whether the application sends WAIT after each write and checks the result.".to_owned(),
                "Whether failover promotes the most up-to-date replica. Sentinel does so only if every \
                 replica-priority is equal and not 0."
                    .to_owned(),
                "Whether the primary can restart without its latest writes, which the replicas then discard too."
                    .to_owned(),
            ];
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
            let caveat = "WAIT is best effort: a failover or restart can still lose acknowledged writes.";
            plan.instructions.conditions.insert(0, caveat.to_owned());
            plan.instructions.conditions.extend(conditions(question, &question.voters(), row));
        }
        match (self.min_replicas, allowed_minimum(question)) {
            (Some(minimum), Some(allowed)) if minimum > allowed => {
                lower_minimum(&mut plan.instructions, minimum, allowed)
            }
            _ if keeps_wait => return None,
            (None, Some(allowed)) => {
                plan.instructions.conditions.push(format!("Check that min-replicas-to-write is at most {allowed}."));
            }
            _ => {}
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

fn lower_minimum(instructions: &mut Instructions, from: u32, to: u32) {
    let setting = format!("min-replicas-to-write {to}");
    instructions.apply.push(step("On the primary, and in its configuration file:", [format!("CONFIG SET {setting}")]));
    instructions.verify.push(step(format!("The value must be {to}:"), ["CONFIG GET min-replicas-to-write"]));
    let restore = format!("CONFIG SET min-replicas-to-write {from}");
    instructions.undo.insert(0, step("On the primary, and in its configuration file:", [restore]));
    instructions.conditions.push("min-replicas-to-write is not replicated. Check it on each replica too.".to_owned());
    instructions.setting.get_or_insert(setting);
}
