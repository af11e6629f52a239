//! Which W passes the limits of an experiment: by runs, or by the model in a network where nothing has run yet.

use crate::prediction::theory::Prediction;
use crate::statistics::descriptive::{Interval, Quantile};
use labctl_core::config::{Expect, Experiment, Successor, Survive};
use labctl_core::model::Quorum;

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests;

/// Samples from which on the greatest lies above the 99th percentile with 95 % confidence: 0.99^299 < 0.05.
pub const LEAST_SAMPLES_FOR_P99: u64 = 299;

/// Rounds from which on their spread tells what the interval of one run cannot.
pub const LEAST_ROUNDS: usize = 3;

/// What came of a limit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LimitVerdict {
    Passes,
    /// Why: what was found, and by how much it is too much.
    Fails(String),
    /// Why not, and what would tell.
    NotJudged(String),
}

/// A limit, as experiments.toml has it, and what came of it at one W.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JudgedLimit {
    pub limit: String,
    pub verdict: LimitVerdict,
}

/// What is known of one W, to be held against limits.
#[derive(Debug, Clone)]
pub struct LimitFacts {
    pub quorum: u32,
    pub followers: u32,
    /// The median of each round, or why there is none.
    pub median: Result<Vec<RoundTime>, String>,
    /// The same of the 99th percentile.
    pub p99: Result<Vec<RoundTime>, String>,
    /// The share of writes, 0 to 1, that were not acknowledged though nothing had been broken.
    pub unanswered: f64,
    /// From which W on nothing acknowledged is lost with the leader alone, if the follower with the newest write takes over.
    /// `None` if nothing is guaranteed.
    pub none_lost_from: Option<u32>,
    /// Acknowledged writes that the leader's death would have cost on average, if that was counted.
    pub lost: Option<f64>,
    /// Followers that fail with the leader, if there are zones.
    pub beside_leader: Option<u32>,
    /// What the checks on the leader found.
    pub leader: LimitVerdict,
}

impl LimitFacts {
    /// A W of which nothing is known yet.
    pub fn unknown(quorum: u32, followers: u32) -> Self {
        let nothing = || Err("nothing has run".to_owned());
        Self {
            quorum,
            followers,
            median: nothing(),
            p99: nothing(),
            unanswered: 0.0,
            none_lost_from: None,
            lost: None,
            beside_leader: None,
            leader: LimitVerdict::Passes,
        }
    }
}

/// A quantile of the writes of one round.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct RoundTime {
    pub quantile: Quantile,
    /// How many writes it is of. `None` of one that is exact.
    pub writes: Option<u64>,
}

/// Holds what is known of one W against each limit.
pub fn judge(expect: &Expect, facts: &LimitFacts) -> Vec<JudgedLimit> {
    let mut judged = Vec::new();
    for (name, limit, rounds) in [("median_ms", expect.median_ms, &facts.median), ("p99_ms", expect.p99_ms, &facts.p99)]
    {
        let Some(limit) = limit else { continue };
        let verdict = match rounds {
            Ok(rounds) => time(limit.get(), rounds, facts.unanswered),
            Err(why) => LimitVerdict::NotJudged(why.clone()),
        };
        judged.push(JudgedLimit { limit: format!("{name} = {limit}"), verdict });
    }
    if let Some(wanted) = expect.survive {
        judged.push(JudgedLimit { limit: format!("survive = {wanted}"), verdict: survival(wanted, expect, facts) });
    }
    if expect.leader_checks.is_some() {
        judged.push(JudgedLimit { limit: "leader_checks = \"pass\"".to_owned(), verdict: facts.leader.clone() });
    }
    judged
}

/// What came of all limits of one W: the first that fails, or else the first that is not judged.
pub fn decisive(judged: &[JudgedLimit]) -> Option<&JudgedLimit> {
    let first = |is_meant: fn(&LimitVerdict) -> bool| judged.iter().find(|limit| is_meant(&limit.verdict));
    first(|verdict| matches!(verdict, LimitVerdict::Fails(_)))
        .or_else(|| first(|verdict| matches!(verdict, LimitVerdict::NotJudged(_))))
}

/// The limits of an experiment, as each W was held against them.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct JudgedQuorums {
    /// Each W, and what came of each limit. Empty if there are no limits.
    pub rows: Vec<(u32, Vec<JudgedLimit>)>,
    /// What half of the writes may take at most.
    pub median_ms: Option<f64>,
    /// What 99 of 100 writes may take at most.
    pub p99_ms: Option<f64>,
}

/// What came of the limits at all W.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuorumChoice {
    /// The least and the greatest W that pass all limits.
    Passing {
        least: u32,
        most: u32,
    },
    /// None is known to pass, and one might.
    NotJudged,
    AllFail,
}

impl JudgedQuorums {
    /// The W that pass. `None` without limits.
    pub fn choice(&self) -> Option<QuorumChoice> {
        self.rows.first()?;
        let passing = self.rows.iter().filter(|(_, judged)| decisive(judged).is_none()).map(|(quorum, _)| *quorum);
        let passing: Vec<u32> = passing.collect();
        let fails = |judged: &[JudgedLimit]| judged.iter().any(|limit| matches!(limit.verdict, LimitVerdict::Fails(_)));
        Some(match (passing.iter().min(), passing.iter().max()) {
            (Some(least), Some(most)) => QuorumChoice::Passing { least: *least, most: *most },
            _ if self.rows.iter().all(|(_, judged)| fails(judged)) => QuorumChoice::AllFail,
            _ => QuorumChoice::NotJudged,
        })
    }
}

/// Holds a latency against its limit. From three rounds on their spread counts, before that the interval of each run.
fn time(limit_ms: f64, rounds: &[RoundTime], unanswered: f64) -> LimitVerdict {
    let Some(first) = rounds.first() else { return LimitVerdict::NotJudged("no write was acknowledged".to_owned()) };
    let allowed = 1.0 - first.quantile.p;
    if unanswered > allowed {
        let share = unanswered * 100.0;
        return LimitVerdict::Fails(format!("{share:.0} of 100 writes were not acknowledged at all"));
    }
    let values = || rounds.iter().map(|round| round.quantile.value_ms);
    let (least, greatest) = (values().fold(f64::INFINITY, f64::min), values().fold(0.0, f64::max));
    if least.is_infinite() {
        return LimitVerdict::Fails("too many probes were not answered".to_owned());
    }
    let ends = (in_three_digits(least), in_three_digits(greatest));
    let found = if ends.0 == ends.1 { ends.0 } else { format!("{} to {}", ends.0, ends.1) };
    let above = values().filter(|value_ms| *value_ms > limit_ms).count();
    let has_spread = rounds.len() >= LEAST_ROUNDS;
    let writes: Option<u64> = rounds.iter().map(|round| round.writes).sum();
    let is_enough = first.quantile.p < 0.99 || writes.is_none_or(|writes| writes >= LEAST_SAMPLES_FOR_P99);
    let passes = |round: &RoundTime| round.quantile.interval_ms.upper.is_some_and(|upper| upper <= limit_ms);
    let fails = |round: &RoundTime| round.quantile.interval_ms.lower.is_some_and(|lower| lower > limit_ms);
    if (has_spread && above == rounds.len()) || rounds.iter().all(fails) {
        LimitVerdict::Fails(format!("{found}, at least {} too much", in_three_digits(least - limit_ms)))
    } else if (has_spread && above == 0 && is_enough) || rounds.iter().all(passes) {
        LimitVerdict::Passes
    } else if has_spread && above > 0 {
        let more = 2 * rounds.len();
        LimitVerdict::NotJudged(format!(
            "{found}, {above} of {} rounds above; `--rounds {more}` tells more",
            rounds.len()
        ))
    } else {
        let needed = LEAST_SAMPLES_FOR_P99.div_ceil(writes.unwrap_or(1).max(1)) * rounds.len() as u64;
        let needed = needed.max(LEAST_ROUNDS as u64);
        LimitVerdict::NotJudged(format!("{found}, of too few writes to be sure; `--rounds {needed}` tells"))
    }
}

/// Whether nothing acknowledged is lost, and writes go on, while this number of nodes is dead, the leader among them.
fn survival(wanted: Survive, expect: &Expect, facts: &LimitFacts) -> LimitVerdict {
    let LimitFacts { quorum, followers, .. } = *facts;
    let dead = match wanted {
        Survive::Nodes(nodes) => nodes,
        Survive::Zone => match facts.beside_leader {
            Some(beside) => beside + 1,
            None => return LimitVerdict::NotJudged("network.zones does not say which nodes fail together".to_owned()),
        },
    };
    let Some(alone) = facts.none_lost_from else {
        return match facts.lost {
            Some(lost) if lost < 0.05 => LimitVerdict::NotJudged(
                "links that keep no order guarantee nothing, though no acknowledged write was lost here".to_owned(),
            ),
            Some(lost) => {
                LimitVerdict::Fails(format!("{lost:.1} acknowledged writes are lost with the leader on average"))
            }
            None => LimitVerdict::NotJudged("nothing is known of what the leader's death costs".to_owned()),
        };
    };
    let (least, why) = match expect.successor {
        // Each dead follower may be one of those that had acknowledged a write.
        Successor::Best => {
            (alone + dead.saturating_sub(1), "all nodes that hold an acknowledged write may be among the dead")
        }
        Successor::Any => (followers, "the follower that takes over may lack acknowledged writes"),
    };
    if quorum < least {
        return LimitVerdict::Fails(why.to_owned());
    }
    let left = followers.saturating_sub(dead);
    if !expect.writes_may_pause && quorum > left {
        let left = match left {
            0 => "no follower is left".to_owned(),
            1 => "only 1 follower is left".to_owned(),
            more => format!("only {more} followers are left"),
        };
        return LimitVerdict::Fails(format!("writes stop, since {left}"));
    }
    LimitVerdict::Passes
}

/// A time with three digits and its unit.
pub fn in_three_digits(ms: f64) -> String {
    let decimals = match ms {
        ms if ms >= 99.95 => 0,
        ms if ms >= 9.995 => 1,
        _ => 2,
    };
    format!("{ms:.decimals$} ms")
}

/// A network as it is known before a run.
#[derive(Debug, Clone)]
pub struct AskedNetwork {
    /// The delays there and back, the followers, and the limits.
    pub experiment: Experiment,
    /// Why the median cannot be told. `None` if it can.
    pub no_median: Option<String>,
    /// The same of the 99th percentile.
    pub no_p99: Option<String>,
    /// What is longer than this stands for a probe without an answer.
    pub longest_ms: f64,
    /// Whether a write waits for every follower, whatever W is.
    pub waits_for_all: bool,
    /// Whether a follower that has a write has all before it, as those of a replicated log do.
    pub keeps_order: bool,
}

/// One W by the model.
#[derive(Debug, Clone, PartialEq)]
pub struct PredictedQuorum {
    pub quorum: u32,
    /// In milliseconds, infinite where too many probes were lost; or why it cannot be told.
    pub median_ms: Result<f64, String>,
    pub p99_ms: Result<f64, String>,
}

impl AskedNetwork {
    /// Each of these W, and what came of the limits.
    pub fn advise(&self, quorums: &[u32]) -> (Vec<PredictedQuorum>, JudgedQuorums) {
        let expect = &self.experiment.expect;
        let rows: Vec<PredictedQuorum> = quorums.iter().map(|quorum| self.predict(*quorum)).collect();
        let judged = rows.iter().map(|row| (row.quorum, judge(expect, &self.facts(row)))).collect();
        let limits = JudgedQuorums {
            rows: if expect.has_limits() { judged } else { Vec::new() },
            median_ms: expect.median_ms.map(|limit| limit.get()),
            p99_ms: expect.p99_ms.map(|limit| limit.get()),
        };
        (rows, limits)
    }

    fn predict(&self, quorum: u32) -> PredictedQuorum {
        let awaited = if self.waits_for_all { self.experiment.followers.get() } else { quorum };
        let prediction = Quorum::try_from(i64::from(awaited))
            .and_then(|awaited| Prediction::new(&self.experiment, awaited).map_err(|why| why.to_string()));
        let quantile = |p: f64, unknown: &Option<String>| {
            if let Some(why) = unknown {
                return Err(why.clone());
            }
            let ms = prediction.as_ref().map_err(String::clone)?.quantile_ms(p);
            Ok(if ms > self.longest_ms { f64::INFINITY } else { ms })
        };
        PredictedQuorum { quorum, median_ms: quantile(0.5, &self.no_median), p99_ms: quantile(0.99, &self.no_p99) }
    }

    fn facts(&self, row: &PredictedQuorum) -> LimitFacts {
        let exact = |p: f64, ms: &Result<f64, String>| {
            let value_ms = ms.clone()?;
            let quantile = Quantile { p, value_ms, interval_ms: Interval::exactly(value_ms) };
            Ok(vec![RoundTime { quantile, writes: None }])
        };
        LimitFacts {
            median: exact(0.5, &row.median_ms),
            p99: exact(0.99, &row.p99_ms),
            none_lost_from: self.keeps_order.then_some(1),
            beside_leader: self.experiment.network.zones.followers_beside_leader(),
            ..LimitFacts::unknown(row.quorum, self.experiment.followers.get())
        }
    }
}
