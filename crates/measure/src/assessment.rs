//! The result of a measurement: a verdict on the current setting, and the smallest change if it does not pass.

use labctl_advice::{Advice, AdviceError, Question, advise};
use labctl_core::config::{Expect, Survive};
use labctl_core::model::store::Instructions;
use labctl_report::number::capitalized;

use crate::advisor::{Advisor, Plan, Undescribed};
use crate::configuration::{Configuration, Store};
use crate::current::{Audit, Current};
use crate::measurement::{Cluster, Measurement, Round};
use crate::postgres::Scope;

/// A measurement, checked against a set of limits.
#[derive(Debug, Clone)]
pub struct Assessment<'a> {
    pub measurement: &'a Measurement,
    pub current: Current,
    /// The estimates for every W. If the current setting passes, it is the recommendation and there are no steps.
    pub advice: Advice,
    pub(crate) audit: Audit,
    pub(crate) has_latency_limit: bool,
}

impl<'a> Assessment<'a> {
    /// `zones` has the `NODE=ZONE` arguments of `--zone`.
    ///
    /// # Errors
    /// If the zones are invalid or incomplete, or the number of working replicas is not supported.
    pub fn new(measurement: &'a Measurement, limits: &Expect, zones: &[String]) -> Result<Self, AdviceError> {
        Self::excluding(measurement, limits, zones, &[])
    }

    /// Like [`Self::new`], with the arguments of `--exclude`: standbys, `role=NAME` and `database=NAME`.
    ///
    /// # Errors
    /// As for [`Self::new`], or if the store cannot exclude anything.
    pub fn excluding(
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
    /// As for [`Self::excluding`].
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
        let mut advice = estimates(&question)?;

        let mut audit = advisor.audit(measurement, &question);
        audit.policy.warnings.extend(question.warnings.clone());
        let mut current = Current::new(measurement, &question, &audit);
        let change = measurement.afterwards.as_ref().and_then(|end| describe_change(&measurement.cluster, end));
        let instability = match &measurement.afterwards {
            Some(_) => change.as_deref(),
            None => Some("the settings were not read again at the end; let a new measurement finish"),
        };
        current.require_evidence(&audit, instability);
        if instability.is_none() {
            audit.verified.push("the settings were the same at the end of the run".to_owned());
        }

        let plan = if current.passes() {
            let setting = Some(advisor.current_setting(measurement));
            Some(Plan { quorum: current.row.quorum, instructions: Instructions { setting, ..Instructions::default() } })
        } else if let Some(change) = &change {
            // Undo would restore values that are out of date.
            advice.conditions.push(format!("{}.", capitalized(change)));
            None
        } else {
            advisor.plan(measurement, &question, &advice)
        };
        advice.quorum = plan.as_ref().map(|plan| plan.quorum);
        advice.instructions = plan.map(|plan| plan.instructions);
        if let Some(instructions) = &advice.instructions {
            advice.conditions.clone_from(&instructions.conditions);
        }
        let has_latency_limit = question.limits.median_ms.or(question.limits.p99_ms).is_some();
        Ok(Self { measurement, current, advice, audit, has_latency_limit })
    }

    /// Finds the errors of [`Self::new`] before any sample is taken, so that a typo does not waste a run.
    ///
    /// # Errors
    /// As for [`Self::new`].
    pub fn check_arguments(measurement: &Measurement, limits: &Expect, zones: &[String]) -> Result<(), AdviceError> {
        Self::check_arguments_excluding(measurement, limits, zones, &[])
    }

    /// Finds the errors of [`Self::excluding`] before any sample is taken.
    ///
    /// # Errors
    /// As for [`Self::excluding`].
    pub fn check_arguments_excluding(
        measurement: &Measurement,
        limits: &Expect,
        zones: &[String],
        excluded: &[String],
    ) -> Result<(), AdviceError> {
        let acknowledged_ms = vec![Some(0.0); measurement.cluster.standbys.len()];
        let rounds = vec![Round { local_ms: 0.0, acknowledged_ms, resolution_ms: 0.0 }];
        Assessment::excluding(&Measurement { rounds, ..measurement.clone() }, limits, zones, excluded).map(drop)
    }
}

/// The table of quorums. Its conditions are the reasons why no W can meet the limits.
fn estimates(question: &Question) -> Result<Advice, AdviceError> {
    let mut advice = if question.replicas.is_empty() { Advice::default() } else { advise(question)? };
    advice.notes.clone_from(&question.notes);
    if question.leader_zone.is_some() && question.limits.survive != Some(Survive::Zone) {
        advice.notes.push("Zones affect the choice of W only with --survive zone.".to_owned());
    }
    // In a real cluster, too few replicas are a finding and not a usage error.
    advice.conditions = match question.check_feasible() {
        Err(_) if question.replicas.is_empty() => vec!["No replica can count towards a quorum.".to_owned()],
        Err(problem) => vec![format!("{}.", capitalized(problem.to_string().trim_start_matches("--survive: ")))],
        Ok(()) => Vec::new(),
    };
    Ok(advice)
}

fn describe_change(start: &Cluster, end: &Cluster) -> Option<String> {
    let configurations = start.configuration.as_ref().zip(end.configuration.as_ref());
    let change = if start.policy.setting != end.policy.setting {
        format!("the setting changed to {}", end.policy.setting)
    } else if configurations.is_some_and(|(start, end)| !start.has_same_settings(end)) {
        "the cluster's configuration changed".to_owned()
    } else if (start.policy.quorum, &start.policy.candidates) != (end.policy.quorum, &end.policy.candidates) {
        "the replicas that can confirm a write changed".to_owned()
    } else {
        return None;
    };
    Some(format!("{change} during the run; measure again"))
}

/// The rules for a cluster, without the parts that `--exclude` names.
fn advisor_for(configuration: &Configuration, excluded: &[String]) -> Result<Box<dyn Advisor>, AdviceError> {
    match &configuration.0 {
        Store::Postgres(description) => Ok(Box::new(Scope::new(description, excluded))),
        Store::Redis(description) if excluded.is_empty() => Ok(Box::new(description.clone())),
        Store::Redis(_) => {
            Err(AdviceError::new("--exclude applies only to PostgreSQL, because WAIT counts every replica"))
        }
    }
}
