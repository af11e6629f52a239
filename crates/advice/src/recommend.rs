//! Evaluates every W and chooses one.

use labctl_core::model::store::{Instructions, Rules, SettingRequest, StoreModel};
use labctl_metrics::{JudgedQuorums, LimitVerdict, QuorumChoice};
use labctl_text::capitalized;

use crate::caveats;
use crate::evaluate::{Evaluator, QuorumRow, median};
use crate::gap::{Gap, Scope};
use crate::latency::{Curve, Estimate};
use crate::question::{AdviceError, Basis, Question};
use crate::replica::Replica;

/// A recommendation and the evidence for it.
#[derive(Debug, Clone, Default)]
pub struct Advice {
    /// The recommended W. `None` if there are no limits, or no W is known to meet them.
    pub quorum: Option<u32>,
    pub rows: Vec<QuorumRow>,
    /// Whether the latencies come from saved runs rather than from an estimate.
    pub is_measured: bool,
    pub followers: Vec<FollowerRow>,
    pub store: Option<&'static StoreModel>,
    /// How to configure the store for the recommended W.
    pub instructions: Option<Instructions>,
    /// Everything on which the safety of the recommendation depends, including the store's own conditions.
    pub conditions: Vec<String>,
    /// How the input was read and what was assumed.
    pub notes: Vec<String>,
    /// The restrictions on the verdict.
    pub(crate) scope: Vec<Scope>,
    pub(crate) verdicts: JudgedQuorums,
    /// Whether the saved runs were simulated.
    pub(crate) is_simulated: bool,
}

/// A summary of the input for one follower.
#[derive(Debug, Clone, PartialEq)]
pub struct FollowerRow {
    pub label: String,
    pub server_name: Option<String>,
    pub zone: Option<String>,
    pub samples: Option<u64>,
    pub lost: Option<u64>,
    pub median: Estimate,
    /// Whether the follower's acknowledgements count towards W.
    pub in_quorum: bool,
}

impl Advice {
    /// The overall result for the W that can be recommended, or `None` if there are no limits.
    pub fn choice(&self) -> Option<QuorumChoice> {
        let has_limits = self.rows.iter().any(|row| !row.limits.is_empty());
        self.verdicts.choice().or(has_limits.then_some(QuorumChoice::NotJudged))
    }

    /// The store's setting, if a safe one can be given.
    pub fn setting(&self) -> Option<&str> {
        self.instructions.as_ref()?.setting.as_deref()
    }

    /// The recommended setting with a `caveat` in place of its steps.
    pub fn setting_without_steps(&self, caveat: &str) -> Instructions {
        let mut conditions = vec![caveat.to_owned()];
        let row = self.rows.iter().find(|row| Some(row.quorum) == self.quorum);
        conditions.extend(row.and_then(|row| caveats::row_lock_limit(self.store, row)));
        Instructions { setting: self.setting().map(str::to_owned), conditions, ..Instructions::default() }
    }

    /// Makes the limit at `index` inconclusive for every W that passes it. The recommendation is left to the caller.
    pub fn withdraw_passes(&mut self, index: usize, reason: &str) {
        let rows = self.rows.iter_mut().map(|row| &mut row.limits);
        for limits in rows.chain(self.verdicts.rows.iter_mut().map(|(_, limits)| limits)) {
            if let Some(limit) = limits.get_mut(index)
                && limit.verdict == LimitVerdict::Passes
            {
                limit.verdict = LimitVerdict::NotJudged(reason.to_owned());
            }
        }
    }
}

/// Recommends the smallest W that meets the limits. For a store that elects its leader, a majority is preferred. For
/// a leaderless store, only a majority and all replicas are considered.
///
/// # Errors
/// If there are no followers or too many, if zones are missing, or if no saved run has a usable W.
pub fn advise(question: &Question) -> Result<Advice, AdviceError> {
    question.validate()?;
    let voters = question.voters();
    let evaluator = Evaluator::new(question, &voters);
    let rows: Vec<QuorumRow> = candidates(question, voters.len() as u32).map(|quorum| evaluator.row(quorum)).collect();
    if rows.is_empty() {
        return Err(AdviceError("no saved run has a W of 1 or more that the store supports".to_owned()));
    }

    let may_roll_back =
        |row: &&QuorumRow| question.rules() == Rules::Election && row.quorum < Rules::majority_quorum(row.followers);
    let eligible: Vec<&QuorumRow> = rows.iter().filter(|row| is_recommendable(question.store, row)).collect();
    let chosen = eligible.iter().copied().filter(|row| row.meets_limits()).min_by_key(may_roll_back);
    let instructions = chosen.and_then(|row| instructions(question, &voters, row));

    let mut conditions = question.store.map(|store| (store.premises)(voters.len() as u32 + 1)).unwrap_or_default();
    conditions.extend(question.warnings.clone());
    conditions.extend(question.oversized_zone().map(|reason| format!("{}.", capitalized(&reason))));
    conditions.extend(instructions.iter().flat_map(|instructions| instructions.conditions.clone()));
    conditions.extend(chosen.into_iter().flat_map(|row| caveats::conditions(question, &voters, row)));
    Ok(Advice {
        quorum: chosen.map(|row| row.quorum),
        is_measured: matches!(question.basis, Basis::Runs(_)),
        is_simulated: question.runs().iter().any(|run| run.is_simulated()),
        followers: question.replicas.iter().map(|replica| follower_row(replica, &voters)).collect(),
        store: question.store,
        instructions,
        conditions,
        notes: [question.notes.clone(), caveats::assumptions(question, evaluator.has_rounds())].concat(),
        scope: scope(question),
        verdicts: verdicts(question, &eligible),
        rows,
    })
}

/// A leaderless store's other levels are fixed numbers, which mean all replicas if a key has fewer than assumed.
pub(crate) fn is_recommendable(store: Option<&StoreModel>, row: &QuorumRow) -> bool {
    store.is_none_or(|store| store.rules != Rules::Leaderless)
        || [Rules::majority_quorum(row.followers), row.followers].contains(&row.quorum)
}

/// The W that the store supports. For saved runs, these are limited to the W that were measured.
fn candidates(question: &Question, voters: u32) -> impl Iterator<Item = u32> {
    (1..=voters).filter(move |quorum| {
        let followers = match question.basis {
            Basis::Runs(_) => question.rounds(*quorum).first().map(|run| run.results.followers()),
            _ => Some(voters),
        };
        followers.is_some_and(|followers| {
            *quorum <= followers && question.store.is_none_or(|store| (store.supports)(*quorum, followers))
        })
    })
}

fn instructions(question: &Question, voters: &[&Replica], row: &QuorumRow) -> Option<Instructions> {
    let is_unique = |name: &String| {
        let names = question.replicas.iter().flat_map(|replica| &replica.server_name);
        names.filter(|other| other.eq_ignore_ascii_case(name)).count() == 1
    };
    let names: Option<Vec<String>> = voters.iter().map(|voter| voter.server_name.clone().filter(is_unique)).collect();
    let round_trips = voters.iter().map(|voter| Curve::new(&voter.delay).max_ms());
    let mut instructions = question.store?.instructions(&SettingRequest {
        quorum: row.quorum,
        followers: row.followers,
        names: names.as_deref(),
        slowest_ms: round_trips.chain(row.latency.p99.finite_ms()).fold(0.0, f64::max),
        typical_ms: voters.iter().filter_map(|voter| Curve::new(&voter.delay).quantile_ms(0.5)).fold(0.0, f64::max),
    })?;
    instructions.conditions.extend(caveats::row_lock_limit(question.store, row));
    Some(instructions)
}

/// Only the restriction on the followers matters without a limit on latency.
fn scope(question: &Question) -> Vec<Scope> {
    let has_latency_limit = question.limits.median_ms.or(question.limits.p99_ms).is_some();
    question.scope.iter().copied().filter(|scope| has_latency_limit || *scope == Scope::UnconfirmedStandbys).collect()
}

fn follower_row(replica: &Replica, voters: &[&Replica]) -> FollowerRow {
    FollowerRow {
        label: replica.label.clone(),
        server_name: replica.server_name.clone(),
        zone: replica.zone.clone(),
        samples: replica.delay.samples(),
        lost: if replica.gap.is_some_and(Gap::hides_loss) { None } else { replica.delay.lost() },
        median: median(replica),
        in_quorum: voters.iter().any(|voter| std::ptr::eq(*voter, replica)),
    }
}

fn verdicts(question: &Question, rows: &[&QuorumRow]) -> JudgedQuorums {
    JudgedQuorums {
        rows: rows.iter().filter(|row| !row.limits.is_empty()).map(|row| (row.quorum, row.limits.clone())).collect(),
        median_ms: question.limits.median_ms.map(|limit| limit.get()),
        p99_ms: question.limits.p99_ms.map(|limit| limit.get()),
    }
}
