//! Has `hypotheses.md` word the claims, once for both the table in the details and `summary.json`.

use std::collections::BTreeMap;

use labctl_core::collections::CollectBTree as _;
use labctl_metrics::{Claim, Correlation, ExperimentAnalysis, Mechanism};
use serde_json::json;
use tera::{Context, Tera, TeraResult};

use crate::layout::outline::list_items;
use crate::prose::several_runs::group_quorums;

/// The words for one claim.
#[derive(Debug)]
pub(crate) struct Hypothesis {
    /// The claim as the lab assignment states it.
    pub(crate) statement: String,
    /// The claim as the table states it.
    pub(crate) hypothesis: String,
    pub(crate) verdict: String,
    pub(crate) sentence: String,
}

/// Returns one hypothesis per claim. `context` has the variables of the other prose templates.
pub(crate) fn render(analysis: &ExperimentAnalysis, tera: &Tera, mut context: Context) -> TeraResult<Vec<Hypothesis>> {
    use Correlation::{BusyMachine, Consecutive, Queueing, RepeatedSeed};
    use Mechanism::{CaughtUp, NoOverlap, OrderedLinks, Versions, WrittenOnce};

    let mechanisms =
        [Versions, OrderedLinks, WrittenOnce, NoOverlap, CaughtUp].map(|name| (json!(name), name.reason()));
    let correlations = [BusyMachine, Queueing, Consecutive, RepeatedSeed].map(|name| (json!(name), name.reason()));
    let mut excluded = group_quorums(analysis.latencies.iter().filter_map(|at| Some((at.quorum, at.exclusion?))));
    excluded.sort();
    context.insert("claims", &analysis.claims);
    context.insert("observed", &analysis.claims.iter().map(Claim::was_observed).collect::<Vec<_>>());
    let reasons =
        mechanisms.iter().chain(&correlations).map(|(name, reason)| (name.as_str().unwrap_or_default(), reason));
    context.insert("reasons", &reasons.collect_btree::<BTreeMap<_, _>>());
    context.insert("excluded", &excluded.iter().map(|(exclusion, at)| (at, exclusion.reason())).collect::<Vec<_>>());
    let items = list_items(&tera.render("hypotheses.md", &context)?);
    let rows: Option<Vec<Hypothesis>> = items.iter().map(|item| Hypothesis::parse(item)).collect();
    rows.filter(|rows| rows.len() == analysis.claims.len())
        .ok_or_else(|| tera::Error::message("hypotheses.md must give one list item with four fields for each claim"))
}

impl Hypothesis {
    fn parse(item: &str) -> Option<Self> {
        let fields: Vec<String> = item.splitn(4, " | ").map(str::to_owned).collect();
        let [statement, hypothesis, verdict, sentence] = fields.try_into().ok()?;
        Some(Self { statement, hypothesis, verdict, sentence })
    }
}
