//! Decides whether the quorum and delay settings have an effect, and whether a missed quorum is recognized.

use std::time::Duration;

use serde::Serialize;
use tokio_util::sync::CancellationToken;

use super::observe::{
    AtFullQuorum, AtSmallQuorum, LONG_DELAY_MS, SPREAD_MS, at_full_quorum, at_small_quorum, experiments, small_quorum,
    variant,
};
use super::trial::{PriorStarts, Trial};
use super::writes::Writes;
use crate::test_client::Reply;
use labctl_clusters::Backend;
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::model::{Followers, Hosting, Quorum};
use labctl_systems::system_of;

/// The result of testing one part of a mapping.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Effect {
    pub subject: Subject,
    pub verdict: Verdict,
    /// What was observed, and the likely causes of a problem.
    pub evidence: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    Quorum,
    MissedQuorum,
    Delay,
}

impl Subject {
    pub fn name(self) -> &'static str {
        match self {
            Self::Quorum => "quorum",
            Self::MissedQuorum => "missed quorum",
            Self::Delay => "delay",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Confirmed,
    Refuted,
    Inconclusive,
}

/// The results of [`test_effects`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Effects {
    pub tested: Vec<Effect>,
    /// A W at which a write reached a follower.
    pub replicates_at: Option<u32>,
}

impl Effects {
    pub(crate) fn judge(followers: Followers, small: &AtSmallQuorum, full: &AtFullQuorum, sets_delay: bool) -> Self {
        let quorum = quorum(followers, small, full).map(|judged| (Subject::Quorum, judged));
        let missed = missed_quorum(followers, full).map(|judged| (Subject::MissedQuorum, judged));
        let delay = sets_delay.then(|| (Subject::Delay, delay(small, full)));
        let tested = [quorum, missed, delay].into_iter().flatten();
        Self {
            tested: tested.map(|(subject, (verdict, evidence))| Effect { subject, verdict, evidence }).collect(),
            replicates_at: small.replicates.then(|| small_quorum(followers)),
        }
    }

    pub(crate) fn verdict(&self, subject: Subject) -> Option<Verdict> {
        self.tested.iter().find(|effect| effect.subject == subject).map(|effect| effect.verdict)
    }
}

/// Starts the nodes twice with different settings, and stops some followers each time. Tests nothing unless the system
/// has an HTTP mapping and labctl starts its nodes.
///
/// # Errors
/// If the nodes do not start, or labctl is interrupted.
pub async fn test_effects(
    backend: &dyn Backend,
    name: &ExperimentName,
    experiment: &Experiment,
    cancel: &CancellationToken,
) -> anyhow::Result<Effects> {
    let system = system_of(experiment)?;
    if experiment.system.kind.as_str() != "http" || matches!(system.hosting(experiment), Hosting::Running(_)) {
        return Ok(Effects::default());
    }
    let (short, long) = (variant(experiment, 1, Some(0))?, variant(experiment, 1, Some(LONG_DELAY_MS))?);
    let quorum = Quorum::constant(1);
    let sets_delay = !system.capabilities().own_delays || system.nodes(&short, quorum) != system.nodes(&long, quorum);
    let ([first, second], writes) = (experiments(experiment, sets_delay)?, Writes::default());
    let prior = PriorStarts::default();
    let trial = Trial::start(&prior, backend, name, &first, cancel).await?;
    let small = trial.finish(at_small_quorum(&trial, trial.session.as_ref(), &writes)).await??;
    let trial = Trial::start(&PriorStarts { has_started: true, ..prior }, backend, name, &second, cancel).await?;
    let full = trial.finish(at_full_quorum(&trial, trial.session.as_ref(), &writes)).await??;
    Ok(Effects::judge(experiment.followers, &small, &full, sets_delay))
}

fn quorum(followers: Followers, small: &AtSmallQuorum, full: &AtFullQuorum) -> Option<(Verdict, String)> {
    let (few, all) = (small_quorum(followers), followers.get());
    for (quorum, failure) in [(few, small.fastest.as_ref().err()), (all, full.fastest.as_ref().err())] {
        if let Some(failure) = failure {
            let evidence = format!("a write failed at W = {quorum} although all followers were running: {failure}");
            return Some((Verdict::Refuted, evidence));
        }
    }
    let ((running, at_full), at_small) = (full.degraded.as_ref()?, small.degraded.as_ref()?);
    let unread = "the nodes do not read the quorum setting";
    Some(if !at_small.is_success {
        let observed = format!("a write failed at W = {few} with {few} of {all} followers running ({})", at_small.text);
        let leader = "the leader waits for more than W followers or gives up when one fails";
        (Verdict::Refuted, format!("{observed}: {unread}, or {leader}"))
    } else if at_full.is_success {
        (Verdict::Inconclusive, "no write was seen to fail, so the effect of W is unknown".to_owned())
    } else if *running == all - 1 {
        (Verdict::Confirmed, format!("{few} of {all} followers are enough at W = {few}, but not at W = {all}"))
    } else {
        let observed = format!("a write succeeded at W = {all} with only {} followers running", all - 1);
        let counts_itself = "the leader counts itself (`counts_leader = true` declares this)";
        let cause = if *running > 0 { counts_itself.to_owned() } else { format!("{unread}, or {counts_itself}") };
        (Verdict::Refuted, format!("{observed}: {cause}"))
    })
}

fn missed_quorum(followers: Followers, full: &AtFullQuorum) -> Option<(Verdict, String)> {
    let ((running, Reply { is_success, text, .. }), all) = (full.degraded.as_ref()?, followers.get());
    let observed = format!("a write at W = {all} with {running} of {all} followers running");
    Some(if *is_success {
        let advice =
            "if the body reports the failure, set `write.ok`; otherwise the leader never reports a missed quorum";
        (Verdict::Refuted, format!("{observed} counts as a success ({text}): {advice}"))
    } else {
        (Verdict::Confirmed, format!("{observed} counts as a failure ({text})"))
    })
}

fn delay(small: &AtSmallQuorum, full: &AtFullQuorum) -> (Verdict, String) {
    let long = Duration::from_millis(LONG_DELAY_MS.into());
    let slow = match &small.fastest {
        Ok(Some(slow)) => *slow,
        Ok(None) => return (Verdict::Inconclusive, "no follower returned a written value".to_owned()),
        Err(_) => {
            let evidence = format!("a write failed with a delay of {LONG_DELAY_MS} ms; check the unit of the delay");
            return (Verdict::Inconclusive, evidence);
        }
    };
    let observed = format!("replication took {} ms with a delay of {LONG_DELAY_MS} ms", slow.as_millis());
    if slow < long.mul_f64(0.9) {
        return (Verdict::Refuted, format!("{observed}: the delay setting has no effect, or has the wrong unit"));
    }
    let Ok(quick) = full.fastest else {
        return (Verdict::Inconclusive, format!("{observed}, but no write succeeded with a short delay"));
    };
    let observed = format!("{observed}, and {} ms with at most {SPREAD_MS} ms", quick.as_millis());
    if quick + long / 3 < slow {
        (Verdict::Confirmed, observed)
    } else {
        (Verdict::Inconclusive, format!("{observed}: the delay is fixed, or this machine is too busy"))
    }
}

#[cfg(test)]
mod tests {
    use super::Verdict::{Confirmed, Inconclusive, Refuted};
    use super::*;

    /// The verdicts for five followers. `fails_with` is the number of running followers at which W = 5 first fails.
    fn verdicts(two_are_enough: bool, fails_with: Option<u32>, [slow_ms, quick_ms]: [u64; 2]) -> Vec<Verdict> {
        let reply = |is_success| Reply { is_success, ..Reply::default() };
        let small = AtSmallQuorum {
            fastest: Ok(Some(Duration::from_millis(slow_ms))),
            replicates: true,
            degraded: Some(reply(two_are_enough)),
        };
        let degraded = Some((fails_with.unwrap_or(0), reply(fails_with.is_none())));
        let full = AtFullQuorum { fastest: Ok(Duration::from_millis(quick_ms)), degraded };
        let effects = Effects::judge(Followers::try_from(5).unwrap(), &small, &full, true);
        effects.tested.iter().map(|effect| effect.verdict).collect()
    }

    #[test]
    fn only_a_node_that_follows_every_setting_is_confirmed() {
        for (node, found, expected) in [
            ("sound", verdicts(true, Some(4), [520, 30]), [Confirmed, Confirmed, Confirmed]),
            ("sound and busy", verdicts(true, Some(4), [1_100, 700]), [Confirmed, Confirmed, Confirmed]),
            ("always W = 3, no delay", verdicts(false, Some(2), [20, 30]), [Refuted, Confirmed, Refuted]),
            ("always W = 1", verdicts(true, Some(0), [520, 30]), [Refuted, Confirmed, Confirmed]),
            ("always W = 5", verdicts(false, Some(4), [520, 30]), [Refuted, Confirmed, Confirmed]),
            ("counts itself", verdicts(true, Some(2), [520, 30]), [Refuted, Confirmed, Confirmed]),
            ("always 200", verdicts(true, None, [520, 30]), [Inconclusive, Refuted, Confirmed]),
            ("fixed delay", verdicts(true, Some(4), [820, 830]), [Confirmed, Confirmed, Inconclusive]),
        ] {
            assert_eq!(found, expected, "{node}");
        }
    }
}
