//! The result of a measurement: a verdict on the current setting, and the smallest change if it does not pass.

use labctl_advice::{Advice, AdviceError, Question, advise, remote_zone_outage};
use labctl_core::config::{Expect, Survive};
use labctl_core::model::store::Instructions;
use labctl_metrics::{LimitKind, LimitVerdict, QuorumChoice};
use labctl_text::capitalized;

use crate::advisor::{Advisor, Plan, Undescribed};
use crate::configuration::Configuration;
use crate::current::{Audit, Current, working_replicas};
use crate::evidence::EvidenceGaps;
use crate::fallback::Fallback;
use crate::latency::describe;
use crate::measurement::{Cluster, Measurement, Round};
use crate::postgres::Scope;

pub(crate) const FIXED_SETTING: &str = "The table assumes that the cluster's manager does not change the setting.";

/// A measurement, checked against a set of limits.
#[derive(Debug, Clone)]
pub struct Assessment<'a> {
    pub measurement: &'a Measurement,
    pub current: Current,
    /// The estimates for every W. If the current setting passes, it is the recommendation and there are no steps.
    pub advice: Advice,
    pub(crate) audit: Audit,
    pub(crate) limits: Expect,
}

impl<'a> Assessment<'a> {
    /// `zones` has the `NODE=ZONE` arguments of `--zone`. `excluded` has those of `--exclude`: standbys, `role=NAME` and
    /// `database=NAME`.
    ///
    /// # Errors
    /// If the zones are invalid or incomplete, the number of working replicas is not supported, or the store cannot
    /// exclude anything.
    pub fn new(
        measurement: &'a Measurement,
        limits: &Expect,
        zones: &[String],
        excluded: &[String],
    ) -> Result<Self, AdviceError> {
        let mut question = Question { limits: limits.clone(), ..measurement.question() };
        if !question.replicas.is_empty() {
            question.assign_zones(zones)?;
        }
        Self::of_question(measurement, question, excluded)
    }

    /// Assesses a question that was derived from [`Measurement::question`].
    ///
    /// # Errors
    /// As for [`Self::new`].
    pub fn of_question(
        measurement: &'a Measurement,
        mut question: Question,
        excluded: &[String],
    ) -> Result<Self, AdviceError> {
        let advisor: Box<dyn Advisor> = match &measurement.cluster.configuration {
            Some(configuration) => advisor_for(configuration, excluded)?,
            None if excluded.is_empty() => Box::new(Undescribed),
            None => return Err(AdviceError::new("--exclude needs a newer measurement; measure again")),
        };
        advisor.narrow(measurement, &mut question);
        let advice = estimates(measurement, &question, &advisor.fallback(&question))?;

        let mut audit = advisor.audit(measurement, &question);
        audit.policy.warnings.extend(question.warnings.clone());
        let mut current = Current::new(measurement, &question, &audit);
        let change = measurement.afterwards.as_ref().and_then(|end| describe_change(&measurement.cluster, end));
        let instability = match &measurement.afterwards {
            Some(_) => change.as_deref(),
            None => Some("the settings were not read again at the end; let a new measurement finish"),
        };
        let no_replica = measurement.require_replica().err().map(|_| "no replica worked");
        current.require_evidence(measurement, &question, &audit, instability.or(no_replica));
        if instability.is_none() {
            audit.verified.push("the settings were the same at the end of the run".to_owned());
        }
        if current.passes() && current.row.quorum > 0 && audit.fallback == Fallback::None {
            let voters = working_replicas(&question, &audit.policy.candidates);
            audit.policy.warnings.splice(..0, remote_zone_outage(&question, &voters, &current.row));
        }

        // After a change during the run, Undo would restore values that are out of date.
        if let Some(change) = &change {
            audit.obstacle = Some(format!("{}.", capitalized(change)));
        }
        let mut assessment = Self { measurement, current, advice, audit, limits: question.limits.clone() };
        let gaps = EvidenceGaps {
            // `afterwards` cannot show this, because complete measurements of earlier versions lack it too.
            stopped_early: measurement.stopped_early.is_some(),
            change,
            untimed_wait: advisor.untimed_wait(measurement),
        };
        assessment.recommend(&*advisor, &question, &gaps);
        Ok(assessment)
    }

    /// Replaces the advice for a new cluster with the advice for this one.
    fn recommend(&mut self, advisor: &dyn Advisor, question: &Question, gaps: &EvidenceGaps) {
        let Self { measurement, current, advice, audit, .. } = self;
        let mut plan = None;
        if current.passes() {
            let setting = Some(advisor.current_setting(measurement));
            let instructions = Instructions { setting, ..Instructions::default() };
            plan = Some(Plan { quorum: current.row.quorum, instructions });
        } else if let Some(obstacle) = &audit.obstacle {
            advice.conditions = vec![obstacle.clone()];
        } else if current.is_blocked {
            // After a failover, blocked commits are what keeps the old primary from acknowledging writes.
            advice.conditions.clear();
        } else {
            plan = advisor.plan(measurement, question, advice);
            if plan.is_none() && advice.quorum.is_some() && matches!(current.verdict(), Some(LimitVerdict::Fails(_))) {
                advice.conditions.extend(advisor.objection(question));
            }
            if plan.is_some()
                && let Some(obstacle) = gaps.obstacle(&question.limits)
            {
                plan = None;
                advice.conditions = vec![obstacle.clone()];
                audit.obstacle = Some(obstacle);
            }
        }
        advice.quorum = plan.as_ref().map(|plan| plan.quorum);
        advice.instructions = plan.map(|plan| plan.instructions);
        if let Some(instructions) = &advice.instructions {
            advice.conditions.clone_from(&instructions.conditions);
        }
        for row in &mut advice.rows {
            audit.discount_unpromotable(&question.limits, row);
        }
        if let Some(index) = LimitKind::survive_index(&question.limits)
            && audit.is_replicated_elsewhere
        {
            for row in &mut advice.rows {
                row.limits[index].verdict = LimitVerdict::NotJudged("failover may not use these replicas".to_owned());
            }
        }
        gaps.withdraw_passes(&question.limits, advice);
        if advice.instructions.is_none() && current.verdict().is_some() && gaps.untimed_wait.is_none() {
            advice.conditions.extend(best_latency(advice, &question.limits));
        }
    }

    /// Whether the evidence shows that no W meets the limits.
    pub fn rules_out_every_quorum(&self) -> bool {
        match self.advice.choice() {
            _ if self.audit.obstacle.is_some() => false,
            Some(choice) => choice == QuorumChoice::AllFail,
            None => matches!(self.current.verdict(), Some(LimitVerdict::Fails(_))),
        }
    }

    /// Finds the errors of [`Self::new`] before any sample is taken, so that a typo does not waste a run.
    ///
    /// # Errors
    /// As for [`Self::new`].
    pub fn check_arguments(
        measurement: &Measurement,
        limits: &Expect,
        zones: &[String],
        excluded: &[String],
    ) -> Result<(), AdviceError> {
        let acknowledged_ms = vec![Some(0.0); measurement.cluster.standbys.len()];
        let rounds = vec![Round { local_ms: 0.0, acknowledged_ms, resolution_ms: 0.0 }];
        Assessment::new(&Measurement { rounds, ..measurement.clone() }, limits, zones, excluded).map(drop)
    }
}

/// The table of quorums. Its conditions are the reasons why no W can meet the limits.
fn estimates(measurement: &Measurement, question: &Question, fallback: &Fallback) -> Result<Advice, AdviceError> {
    let relaxed = fallback.relax(question);
    let mut advice = if question.replicas.is_empty() { Advice::default() } else { advise(&relaxed)? };
    for row in &mut advice.rows {
        fallback.adjust(measurement, question, &question.voters(), row);
    }
    advice.notes.clone_from(&question.notes);
    if question.leader_zone.is_some() && question.limits.survive != Some(Survive::Zone) {
        advice.notes.push("Zones affect the choice of W only with --survive zone.".to_owned());
    }
    if let Fallback::Unknown(_) = fallback {
        advice.notes.push(FIXED_SETTING.to_owned());
    }
    // In a real cluster, too few replicas are a finding and not a usage error.
    advice.conditions = match relaxed.shortage() {
        _ if question.replicas.is_empty() => vec!["No replica can count towards a quorum.".to_owned()],
        Some(reason) => vec![format!("{}.", capitalized(&reason))],
        None => Vec::new(),
    };
    Ok(advice)
}

/// The latency of the lowest W that does not fail the `survive` limit, or of W=1 if all do.
fn best_latency(advice: &Advice, limits: &Expect) -> Option<String> {
    let survival = LimitKind::survive_index(limits);
    let mut rows = advice.rows.iter();
    let durable =
        rows.find(|row| survival.is_none_or(|index| !matches!(row.limits[index].verdict, LimitVerdict::Fails(_))));
    let row = durable.or(advice.rows.first())?;
    Some(format!("Best achievable latency, at W={}: {}.", row.quorum, describe(&row.latency)))
}

fn describe_change(start: &Cluster, end: &Cluster) -> Option<String> {
    let configurations = start.configuration.as_ref().zip(end.configuration.as_ref());
    let change = if start.policy.setting != end.policy.setting {
        format!("the setting changed to {}", end.policy.setting)
    } else if configurations.is_some_and(|(start, end)| !start.has_same_settings(end)) {
        "the cluster's configuration changed".to_owned()
    } else if start.policy.quorum != end.policy.quorum
        || (start.policy.quorum > 0 && start.policy.candidates != end.policy.candidates)
    {
        "the replicas that can confirm a write changed".to_owned()
    } else {
        return None;
    };
    Some(format!("{change} during the run; measure again"))
}

/// The rules for a cluster, without the parts that `--exclude` names.
fn advisor_for(configuration: &Configuration, excluded: &[String]) -> Result<Box<dyn Advisor>, AdviceError> {
    match configuration {
        Configuration::Postgres(description) => Ok(Box::new(Scope::new(description, excluded))),
        Configuration::Redis(description) if excluded.is_empty() => Ok(Box::new(description.clone())),
        Configuration::Redis(_) => {
            Err(AdviceError::new("--exclude applies only to PostgreSQL, because WAIT counts every replica"))
        }
    }
}
