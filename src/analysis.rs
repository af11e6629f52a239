//! The way from saved runs to a report, which the commands and other programs share.

use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::data::{RunData, SavedExperiment};
use labctl_metrics::ExperimentAnalysis;
use labctl_report::{Presentation, Rendered, ReportError};
use labctl_run::systems::documented_guarantee;

/// Analyzes an experiment, one run at a time, and compares it with the `others`. The limits of `configured` are checked.
///
/// # Errors
/// If a run cannot be read, or if no run is usable.
pub fn analyze(
    saved: &mut SavedExperiment<'_>,
    others: &mut [SavedExperiment<'_>],
    configured: Option<&Experiment>,
) -> Result<ExperimentAnalysis, ReportError> {
    let none_lost_from = saved.first_round.first().and_then(|run| documented_guarantee(&run.manifest.config));
    let analysis = ExperimentAnalysis::new(saved, others, none_lost_from, configured)?;
    if analysis.is_none() {
        saved.check_sound()?;
    }
    analysis.ok_or(ReportError::NoRuns)
}

/// Renders the report on one experiment, and compares it with the experiments in `others`. For limits or a title, call
/// [`analyze`] and then [`Rendered::new`].
///
/// # Errors
/// As [`analyze`].
pub fn render<'a>(
    runs: impl Into<SavedExperiment<'a>>,
    others: &[(ExperimentName, Vec<RunData>)],
) -> Result<Rendered, ReportError> {
    let mut others: Vec<SavedExperiment<'_>> = others.iter().map(|(_, runs)| runs.into()).collect();
    Rendered::new(analyze(&mut runs.into(), &mut others, None)?, &Presentation::default())
}
