//! Computes the latency, fault tolerance and verdicts of one W.

use labctl_core::config::{Successor, Survive};
use labctl_metrics::{FailureContext, JudgedLimit, LimitFacts, LimitKind, LimitVerdict, decisive, judge};
use labctl_text::listed;

use crate::gap::Gap;
use crate::latency::{Estimate, Sampled, WriteLatency, allow_for_retransmissions, predict, quantile};
use crate::question::{Basis, Question};
use crate::remedy::Remedy;
use crate::replica::Replica;
use crate::runs;

const WITHIN_POLLING_ERROR: &str =
    "the limit is within the polling error; measure from a machine closer to the primary";

/// The consequences of one write quorum.
#[derive(Debug, Clone, PartialEq)]
pub struct QuorumRow {
    pub quorum: u32,
    /// The number of followers that count towards the quorum.
    pub followers: u32,
    pub latency: WriteLatency,
    /// The latency without the nearest follower. `None` if writes then stop.
    pub nearest_down: Option<WriteLatency>,
    /// The number of nodes, including the leader, that can fail without data loss. `None` if there is no guarantee.
    pub failures_without_loss: Option<u32>,
    /// The number of followers that can be down while writes still succeed.
    pub follower_failures_tolerated: u32,
    /// Acknowledged writes that saved runs lost at this W.
    pub measured_loss: Option<labctl_metrics::Bounds<u64>>,
    pub limits: Vec<JudgedLimit>,
}

impl QuorumRow {
    /// Whether there are limits and all of them pass.
    pub fn meets_limits(&self) -> bool {
        !self.limits.is_empty() && decisive(&self.limits).is_none()
    }

    /// The verdict on all limits, as the tables show it. Returns `None` if there are no limits.
    pub fn verdict(&self) -> Option<&'static str> {
        Some(match decisive(&self.limits).or(self.limits.first())?.verdict {
            LimitVerdict::Fails(_) => "fails",
            LimitVerdict::NotJudged(_) => "inconclusive",
            LimitVerdict::Passes => "passes",
        })
    }

    pub(crate) fn fails_a_limit(&self) -> bool {
        self.limits.iter().any(|limit| matches!(limit.verdict, LimitVerdict::Fails(_)))
    }
}

/// Evaluates a given setting, in which a write waits for `quorum` of the `voters`. Any quorum is allowed, including 0.
pub fn evaluate(question: &Question, voters: &[&Replica], quorum: u32) -> QuorumRow {
    Evaluator::new(question, voters).row(quorum)
}

/// The median round trip to one follower, counting lost probes as slowest.
pub(crate) fn median(replica: &Replica) -> Estimate {
    Sampled::new(&[replica]).of_sample(1, 0.5)
}

/// The index of the follower with the lowest median. Unresponsive followers rank last, because probes that may have been
/// late give their medians a low lower bound.
pub(crate) fn nearest(voters: &[&Replica]) -> Option<usize> {
    let ranks = voters.iter().map(|voter| (is_unresponsive(voter), median(voter).lower_ms));
    ranks.enumerate().min_by(|(_, a), (_, b)| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1))).map(|(index, _)| index)
}

fn is_unresponsive(replica: &Replica) -> bool {
    replica.delay.loss_rate() >= 0.5
}

/// Shares the preparation of the samples between all W.
pub(crate) struct Evaluator<'a> {
    question: &'a Question,
    all: Sampled<'a>,
    without_nearest: Sampled<'a>,
    /// The followers that lost most of their probes.
    unresponsive: Vec<&'a Replica>,
}

impl<'a> Evaluator<'a> {
    pub(crate) fn new(question: &'a Question, voters: &[&'a Replica]) -> Self {
        let unresponsive = voters.iter().copied().filter(|voter| is_unresponsive(voter)).collect();
        let mut others = voters.to_vec();
        if let Some(index) = nearest(voters) {
            others.remove(index);
        }
        Self { question, all: Sampled::new(voters), without_nearest: Sampled::new(&others), unresponsive }
    }

    pub(crate) fn has_rounds(&self) -> bool {
        self.all.has_rounds()
    }

    pub(crate) fn row(&self, quorum: u32) -> QuorumRow {
        let (limits, rules) = (&self.question.limits, self.question.rules());
        let latency = self.allow_for_polling(self.latency(&self.all, quorum), quorum);
        let zones = self.question.zones(&self.all.replicas);

        let (mut facts, measured_loss) = match runs::measured_facts(self.question.runs(), quorum) {
            Some(measured) => (measured.facts, measured.loss),
            None => (self.estimated_facts(&latency, quorum), None),
        };
        // The question can restrict the guarantee, but cannot restore a guarantee that the runs contradict.
        let min_durable = facts.none_lost_from.and(self.min_durable_quorum());
        facts.none_lost_from = facts.none_lost_from.zip(min_durable).map(|(a, b)| a.max(b));
        facts.beside_leader = zones.followers_beside_leader();

        let guarantee = min_durable.is_some_and(|min| quorum == 0 || quorum >= min)
            && measured_loss.is_none_or(|lost| lost.lower == 0);
        let tolerated = rules.follower_failures_tolerated(quorum, facts.followers);
        let judged = self.check_limits(&facts, &FailureContext { rules, zones: &zones, measured_loss });
        QuorumRow {
            quorum,
            followers: facts.followers,
            latency,
            nearest_down: (tolerated > 0 || quorum == 0).then(|| self.latency(&self.without_nearest, quorum)),
            failures_without_loss: guarantee
                .then(|| rules.failures_without_loss(quorum, facts.followers, limits.successor == Successor::Any)),
            follower_failures_tolerated: tolerated,
            measured_loss,
            limits: judged,
        }
    }

    fn estimated_facts(&self, latency: &WriteLatency, quorum: u32) -> LimitFacts {
        LimitFacts {
            latency: latency.evidence(),
            none_lost_from: Some(1),
            ..LimitFacts::unknown(quorum, self.all.replicas.len() as u32)
        }
    }

    /// Widens an estimate to its lower bound if it exceeds a limit by less than the polling error.
    fn allow_for_polling(&self, mut latency: WriteLatency, quorum: u32) -> WriteLatency {
        let Question { earliest, limits, .. } = self.question;
        let bounds: Vec<&Replica> =
            earliest.iter().filter(|bound| self.all.replicas.iter().any(|voter| voter.label == bound.label)).collect();
        if limits.median_ms.or(limits.p99_ms).is_none()
            || bounds.len() != self.all.replicas.len()
            || !(1..=bounds.len()).contains(&(quorum as usize))
        {
            return latency;
        }
        let lowest = Sampled::new(&bounds).latency(quorum as usize, limits);
        for (estimate, lowest, limit) in
            [(&mut latency.median, lowest.median, limits.median_ms), (&mut latency.p99, lowest.p99, limits.p99_ms)]
        {
            if limit.is_some_and(|limit| (lowest.lower_ms..estimate.lower_ms).contains(&limit.get())) {
                estimate.lower_ms = lowest.lower_ms;
                estimate.uncertainty = Some(WITHIN_POLLING_ERROR.to_owned());
            }
        }
        latency
    }

    /// The store's rules assume healthy followers. An unresponsive follower has already used up one tolerated failure.
    fn check_limits(&self, facts: &LimitFacts, context: &FailureContext<'_>) -> Vec<JudgedLimit> {
        let limits = &self.question.limits;
        let mut judged = judge(limits, facts, context);
        let failed = limits
            .survive
            .filter(|_| !limits.writes_may_pause)
            .and_then(|survive| context.failed_nodes(survive, facts));
        let tolerated = context.rules.follower_failures_tolerated(facts.quorum, facts.followers);
        if self.unresponsive.len() as u32 > tolerated.saturating_sub(failed.unwrap_or(0))
            && let Some(survive) = LimitKind::survive_index(limits).and_then(|index| judged.get_mut(index))
            && survive.verdict == LimitVerdict::Passes
        {
            survive.verdict = self.unresponsive_verdict();
        }
        judged
    }

    /// A follower that lost most of its probes is down, unless the input leaves that loss in doubt.
    fn unresponsive_verdict(&self) -> LimitVerdict {
        for Replica { label, gap, remedy, .. } in &self.unresponsive {
            if let Some(gap) = gap.filter(|gap| gap.may_overstate_loss()) {
                let remedy = if gap == Gap::LateReplies { Remedy::Ping } else { *remedy };
                return LimitVerdict::NotJudged(format!("{}; {remedy}", gap.describe(label)));
            }
        }
        let labels = listed(self.unresponsive.iter().map(|replica| &replica.label));
        LimitVerdict::Fails(format!("writes would stop, because most probes to {labels} were lost"))
    }

    /// No quorum is large enough if failover may promote a follower that writes never wait for.
    fn min_durable_quorum(&self) -> Option<u32> {
        let Question { limits, replicas, leader_zone, reorders, .. } = self.question;
        let survives = |replica: &&Replica| limits.survive != Some(Survive::Zone) || replica.zone != *leader_zone;
        let surviving_voters = self.all.replicas.iter().copied().filter(survives).count();
        let has_other =
            !self.question.stalled.is_empty() || replicas.iter().filter(survives).count() > surviving_voters;
        let may_promote_other = limits.successor == Successor::Any && has_other;
        (!reorders).then_some(if may_promote_other { u32::MAX } else { 1 })
    }

    fn latency(&self, group: &Sampled<'_>, quorum: u32) -> WriteLatency {
        let (store, available, total) = (self.question.store, group.replicas.len(), self.all.replicas.len());
        let awaited = if store.is_some_and(|store| store.waits_for_all) { available } else { quorum as usize };
        let round_trips = store.map_or(1, |store| store.max_round_trips);
        let limits = &self.question.limits;
        match &self.question.basis {
            _ if quorum == 0 => WriteLatency::from_quantiles(|_| Estimate::exact(0.0)),
            _ if quorum as usize > available => WriteLatency::from_quantiles(|_| Estimate::exact(f64::INFINITY)),
            Basis::RoundTrips => {
                let mut latency = group.latency(awaited, limits).with_round_trips(round_trips, limits);
                allow_for_retransmissions(&mut latency, group, awaited, limits, store);
                latency
            }
            Basis::Model(experiment) => {
                predict(experiment, &group.replicas, awaited).with_round_trips(round_trips, limits)
            }
            Basis::Runs(_) if available < total => {
                WriteLatency::from_quantiles(|_| Estimate::unknown("not measured".to_owned()))
            }
            Basis::Runs(_) => WriteLatency::from_quantiles(|p| {
                let pooled =
                    self.question.rounds(quorum).into_iter().flat_map(|run| &run.latencies_ms).copied().collect();
                quantile(pooled, p)
                    .map_or_else(|| Estimate::unknown("no write was acknowledged".to_owned()), Estimate::exact)
            }),
        }
    }
}
