//! A formatted headline and table, with one row per W.

use labctl_metrics::{AskedNetwork, JudgedQuorums, PredictedQuorum, QuorumChoice, in_three_digits};

use crate::layout::number::{NONE, fixed, listed, maybe};
use crate::prose::several_runs::group_quorums;
use crate::prose::verdicts::{limits_notes, limits_sentence, verdict_at};

/// A summary formatted for display. For typed results, use [`SummaryRow`](crate::SummaryRow).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Answer {
    /// The headline.
    pub sentence: String,
    /// The column headings, starting with W. A heading may contain a line break.
    pub columns: Vec<&'static str>,
    /// One row per W.
    pub rows: Vec<Vec<String>>,
    /// Definitions, caveats, and the reasons for missing values.
    pub notes: Vec<String>,
    /// The contents of `answer.csv`.
    pub csv: String,
    /// The result of checking the limits, or `None` if there are no limits.
    pub choice: Option<QuorumChoice>,
}

impl Answer {
    /// Formats the predictions for a network on which nothing has been run.
    #[must_use]
    #[deprecated(note = "use `labctl_advice::advise`, which also applies the rules of the store")]
    pub fn predicted(rows: &[PredictedQuorum], limits: &JudgedQuorums, network: &AskedNetwork) -> Self {
        let no_limits = "Specify a limit, such as --p99 60ms or --survive 1, to get a recommendation.";
        let mut answer = Self {
            sentence: limits_sentence(limits).unwrap_or_else(|| no_limits.to_owned()),
            columns: vec!["W", "median", "p99", "Node failures\nwithout data loss", "Follower failures\ntolerated"],
            rows: Vec::new(),
            notes: prediction_notes(rows, network).into_iter().chain(limits_notes(limits)).collect(),
            csv: "quorum,median_ms,p99_ms,nodes_that_may_die,nodes_that_may_be_down,limits\n".to_owned(),
            choice: limits.choice(),
        };
        answer.columns.extend(answer.choice.map(|_| "Your\nlimits"));
        rows.iter().for_each(|row| answer.add_prediction(row, verdict_at(limits, row.quorum), network));
        answer
    }

    fn add_prediction(&mut self, row: &PredictedQuorum, verdict: Option<&str>, network: &AskedNetwork) {
        let quorum = row.quorum;
        let latencies = [&row.median_ms, &row.p99_ms].map(|ms| ms.as_ref().ok().copied());
        let survivable = if network.keeps_order { Some(quorum.to_string()) } else { None };
        let tolerated = network.experiment.followers.get().saturating_sub(quorum);

        let [median, p99] = latencies.map(|ms| ms.map(|ms| fixed(ms, 5)).unwrap_or_default());
        let may_die = survivable.as_deref().unwrap_or_default();
        let limits = verdict.unwrap_or_default();
        self.csv += &format!("{quorum},{median},{p99},{may_die},{tolerated},{limits}\n");

        let [median, p99] = latencies.map(|ms| maybe(ms, latency_cell));
        let cells =
            [quorum.to_string(), median, p99, survivable.unwrap_or_else(|| NONE.to_owned()), tolerated.to_string()];
        self.rows.push(cells.into_iter().chain(verdict.map(str::to_owned)).collect());
    }
}

fn latency_cell(ms: f64) -> String {
    if ms.is_finite() { in_three_digits(ms) } else { "lost".to_owned() }
}

fn prediction_notes(rows: &[PredictedQuorum], network: &AskedNetwork) -> Vec<String> {
    let reasons =
        rows.iter().filter_map(|row| Some((row.quorum, row.median_ms.as_ref().and(row.p99_ms.as_ref()).err()?)));
    let mut notes = Vec::new();
    for (reason, quorums) in group_quorums(reasons) {
        notes.push(format!("Latency cannot be predicted at W = {}: {reason}.", listed(quorums)));
    }
    if !network.keeps_order {
        notes.push("Durability is not guaranteed, because the links can deliver writes out of order.".to_owned());
    }
    notes
}
