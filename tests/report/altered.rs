//! Renders runs that a test has altered, without the loader's selection of runs.

use labctl_core::config::ExperimentName;
use labctl_core::data::{OneKey, RunData};
use labctl_metrics::{AnalyzedRuns, ExperimentAnalysis, RunAnalysis};
use labctl_report::{Presentation, Rendered, ReportError};

pub(crate) fn render(runs: &[RunData], others: &[(ExperimentName, Vec<RunData>)]) -> Result<Rendered, ReportError> {
    let mut input = analyzed(runs);
    for (_, other) in others {
        input.others.push(other.iter().map(|run| RunAnalysis::for_comparison(run, &runs[0].manifest)).collect());
    }
    format(input, &Presentation::default())
}

pub(crate) fn with_presentation(runs: &[RunData], presentation: &Presentation) -> Result<Rendered, ReportError> {
    format(analyzed(runs), presentation)
}

pub(crate) fn with_one_key(runs: &[RunData], one_key: Option<OneKey>) -> Rendered {
    format(AnalyzedRuns { one_key, ..analyzed(runs) }, &Presentation::default()).unwrap()
}

/// The system is documented to lose nothing from W = 1.
pub(crate) fn with_guarantee(runs: &[RunData]) -> Rendered {
    format(AnalyzedRuns { none_lost_from: Some(1), ..analyzed(runs) }, &Presentation::default()).unwrap()
}

pub(crate) fn analyzed(runs: &[RunData]) -> AnalyzedRuns {
    AnalyzedRuns { runs: runs.iter().map(RunAnalysis::for_report).collect(), ..AnalyzedRuns::default() }
}

pub(crate) fn format(input: AnalyzedRuns, presentation: &Presentation) -> Result<Rendered, ReportError> {
    Rendered::new(ExperimentAnalysis::new(input).ok_or(ReportError::NoRuns)?, presentation)
}
