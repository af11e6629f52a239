//! Checks limits against predicted latency.

use labctl_core::config::Experiment;
use labctl_core::model::Quorum;

use super::check::judge;
use super::facts::{LimitFacts, RoundTime};
use super::verdict::JudgedQuorums;
use crate::prediction::theory::Prediction;

/// A network whose latency is predicted from the delays of an experiment.
#[derive(Debug, Clone)]
pub struct AskedNetwork {
    /// The followers, their delays and the limits.
    pub experiment: Experiment,
    /// The reason why the median cannot be predicted, if there is one.
    pub no_median: Option<String>,
    /// The reason why the p99 cannot be predicted, if there is one.
    pub no_p99: Option<String>,
    /// The longest real delay. Any longer delay represents a lost network probe.
    pub longest_ms: f64,
    /// Whether a write waits for every follower, regardless of W.
    pub waits_for_all: bool,
    /// Whether followers receive writes in order, as from a replicated log.
    pub keeps_order: bool,
}

/// The predicted latency at one W.
#[derive(Debug, Clone, PartialEq)]
pub struct PredictedQuorum {
    pub quorum: u32,
    /// Infinite if too many probes were lost. An error explains why there is no prediction.
    pub median_ms: Result<f64, String>,
    pub p99_ms: Result<f64, String>,
}

impl AskedNetwork {
    /// Predicts the latency of each W and checks the limits.
    #[deprecated(note = "use `labctl_advice::advise`, which also applies the rules of the store")]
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
        let exact = |p: f64, ms: &Result<f64, String>| Ok(vec![RoundTime::exact(p, ms.clone()?)]);
        LimitFacts {
            median: exact(0.5, &row.median_ms),
            p99: exact(0.99, &row.p99_ms),
            none_lost_from: self.keeps_order.then_some(1),
            beside_leader: self.experiment.network.zones.followers_beside_leader(),
            ..LimitFacts::unknown(row.quorum, self.experiment.followers.get())
        }
    }
}
