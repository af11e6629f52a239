//! A formatted headline and table, with one row per W.

use labctl_metrics::QuorumChoice;

/// A summary formatted for display. For typed results, use [`SummaryRow`](labctl_metrics::SummaryRow).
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
