//! Checks `WAIT` together with persistence and `min-replicas-to-write`, and finds the smallest change.

use labctl_advice::{Advice, Question, advise, conditions};
use labctl_core::config::Survive;
use labctl_core::model::store::{Instructions, SettingRequest, Step, StoreModel, Target};
use labctl_text::{count, listed};

use super::description::Description;
use crate::advisor::{Advisor, Plan, step};
use crate::configuration::Configuration;
use crate::current::{Audit, Current};
use crate::measurement::Measurement;

/// The highest `min-replicas-to-write` that allows writes after the failures. `None` if writes may stop.
fn allowed_minimum(question: &Question) -> Option<u32> {
    let failed = question.failures();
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
                 value to `labctl measure` as --min-replicas-to-write, or measure as a user that may run CONFIG GET"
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
        if !self.unpromotable().is_empty() {
            audit.unpromotable = self.unpromotable().len() as u32;
            audit.min_quorum = self.min_wait(question);
            let replicas = listed(self.unpromotable());
            audit.policy.warnings.push(format!("WAIT counts {replicas}, which cannot be promoted (nofailover)."));
        }
        if question.failures() > 0 {
            audit.doubts.extend(self.client_caveat(measurement));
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
        let raised = self.raise_wait(question, advice);
        let advice = raised.as_ref().unwrap_or(advice);
        let keeps_wait = Current::new(measurement, question, &wait_alone).passes()
            && (raised.is_none() || self.wait >= self.min_wait(question));
        let mut plan = Plan { quorum: self.wait, instructions: Instructions::default() };
        if !keeps_wait {
            let row = advice.rows.iter().find(|row| Some(row.quorum) == advice.quorum)?;
            plan = Plan { quorum: row.quorum, instructions: advice.instructions.clone()? };
            // The measurement has already shown the primary's state.
            plan.instructions.prepare.retain(|step| step.on != Target::Leader);
            let caveat = "A timeout is not an error. Treat a write as unconfirmed if WAIT returns less than";
            plan.instructions.conditions = vec![format!("{caveat} {}.", row.quorum)];
            plan.instructions.conditions.extend(conditions(question, &question.voters(), row));
            if self.wait > 0 {
                // The application's timeout is unknown, so there is no complete command.
                let text = format!("Send WAIT {} after each write again, with your earlier timeout.", self.wait);
                plan.instructions.undo = vec![Step { text, on: Target::Leader, commands: Vec::new() }];
            }
        }
        if plan.quorum < self.min_wait(question) {
            allow_failover(&mut plan.instructions, self.unpromotable());
        }
        if question.failures() > 0 && self.append_only == Some(false) && !self.manual_restart {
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
        plan.instructions.conditions.extend(self.client_caveat(measurement).map(|caveat| format!("{caveat}.")));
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
    fn unpromotable(&self) -> &[String] {
        self.unpromotable.as_deref().unwrap_or_default()
    }

    /// The smallest `WAIT` after which a write must be on a replica that survives the failures and can be promoted.
    fn min_wait(&self, question: &Question) -> u32 {
        let failed = question.failures();
        let mut surviving: Vec<&String> = self.unpromotable().iter().collect();
        if question.limits.survive == Some(Survive::Zone) {
            for replica in question.replicas.iter().filter(|replica| replica.zone == question.leader_zone) {
                surviving.retain(|address| **address != replica.label);
            }
        }
        if failed == 0 { 0 } else { failed + surviving.len() as u32 }
    }

    /// The advice for a `WAIT` that makes up for the replicas that cannot be promoted, if one meets the limits. It is
    /// preferred to clearing their flag, which is usually set for a reason.
    fn raise_wait(&self, question: &Question, advice: &Advice) -> Option<Advice> {
        let min_wait = self.min_wait(question);
        if min_wait == question.failures() {
            return None;
        }
        let mut stricter = question.clone();
        stricter.limits.survive = Some(Survive::Nodes(min_wait));
        stricter.limits.writes_may_pause = true;
        let raised = advise(&stricter).ok()?;
        advice.rows.iter().any(|row| Some(row.quorum) == raised.quorum && row.meets_limits()).then_some(raised)
    }

    /// Names the clients that can satisfy `WAIT` in place of a replica. Some show only at the end of the run, because every
    /// offset is 0 until the primary's first write.
    fn client_caveat(&self, measurement: &Measurement) -> Option<String> {
        let clients = match measurement.afterwards.as_ref().and_then(|end| end.configuration.as_ref()) {
            Some(Configuration::Redis(end)) if !end.acknowledging_clients.is_empty() => &end.acknowledging_clients,
            _ => &self.acknowledging_clients,
        };
        if clients.is_empty() {
            return None;
        }
        Some(format!(
            "WAIT also counts {}, which cannot be promoted without a port; disconnect {} from the primary, and measure again",
            listed(clients),
            if clients.len() == 1 { "that client" } else { "those clients" }
        ))
    }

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
                 failed primary is never restarted automatically, pass --manual-restart to `labctl measure`"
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
        if self.unpromotable.is_none() {
            let doubt = "this measurement does not record which replicas can be promoted; measure again";
            audit.doubts.push(doubt.to_owned());
        }
        audit.assume(
            "how failover works",
            "Whether the most up-to-date replica wins the election. Redis Cluster only lets it start first.",
        );
        if shards > 1 {
            audit.assume("the other shards", "The other shards of this Redis Cluster. Measure each primary.");
        }
        if shards <= question.failures().saturating_mul(2) && !question.limits.writes_may_pause {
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
                  --manual-restart to `labctl measure` instead.";
    instructions.conditions.push(caveat.to_owned());
    instructions.setting.get_or_insert("appendonly yes".to_owned());
}

fn allow_failover(instructions: &mut Instructions, replicas: &[String]) {
    let text = format!("On {}, and in the configuration file:", listed(replicas));
    let [apply, undo] = ["no", "yes"].map(|value| Step {
        on: Target::Followers,
        ..step(&text, [format!("CONFIG SET cluster-replica-no-failover {value}")])
    });
    instructions.apply.push(apply);
    let text = "On the primary, within cluster-node-timeout, none of its replicas may show nofailover:";
    instructions.verify.push(step(text, ["CLUSTER NODES"]));
    instructions.undo.insert(0, undo);
    instructions.conditions.push(format!(
        "This lets {} become the primary. If that is not acceptable, add replicas that can be promoted instead, and \
         measure again.",
        listed(replicas)
    ));
    instructions.setting.get_or_insert("cluster-replica-no-failover no".to_owned());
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
