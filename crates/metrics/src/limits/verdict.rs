//! The results of checking limits.

/// The result of checking one limit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LimitVerdict {
    Passes,
    /// The limit is violated, for the given reason.
    Fails(String),
    /// The evidence is inconclusive. The text explains what is missing.
    NotJudged(String),
}

impl LimitVerdict {
    /// The verdict as JSON and CSV files spell it.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Passes => "passes",
            Self::Fails(_) => "fails",
            Self::NotJudged(_) => "not judged",
        }
    }
}

/// A limit, written as in `experiments.toml`, and its verdict at one W.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JudgedLimit {
    pub limit: String,
    pub verdict: LimitVerdict,
}

/// The limit that rules out a W: the first that the W does not meet, or else the first that is inconclusive. `None` if
/// the W meets every limit.
pub fn decisive(judged: &[JudgedLimit]) -> Option<&JudgedLimit> {
    let first = |matches: fn(&LimitVerdict) -> bool| judged.iter().find(|limit| matches(&limit.verdict));
    first(|verdict| matches!(verdict, LimitVerdict::Fails(_)))
        .or_else(|| first(|verdict| matches!(verdict, LimitVerdict::NotJudged(_))))
}

/// The verdicts for every W of an experiment.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct JudgedQuorums {
    /// Each W with its verdicts. Empty if there are no limits.
    pub rows: Vec<(u32, Vec<JudgedLimit>)>,
    /// The limit on median latency.
    pub median_ms: Option<f64>,
    /// The limit on p99 latency.
    pub p99_ms: Option<f64>,
}

/// The overall result across all W.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuorumChoice {
    /// The smallest and the largest W that meet all limits.
    Passing {
        least: u32,
        most: u32,
    },
    /// No W is known to meet the limits, but at least one is inconclusive.
    NotJudged,
    AllFail,
}

impl JudgedQuorums {
    /// The overall result, or `None` if there are no limits.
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
