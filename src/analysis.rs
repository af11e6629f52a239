//! The way from saved runs to a report, which the commands and other programs share.

use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::data::{DataError, RunData, SavedExperiment};
use labctl_metrics::{AnalyzedRuns, BeforeAfter, ExperimentAnalysis, RunAnalysis, lab_sample, sample_of};
use labctl_report::{Presentation, Rendered, ReportError};
use labctl_run::systems::documented_guarantee;

/// Analyzes an experiment, one run at a time, and compares it with the `others` whose first round is complete. The
/// limits of `configured` are checked.
///
/// # Errors
/// If a run cannot be read, or if no run is usable.
pub fn analyze(
    saved: &mut SavedExperiment<'_>,
    others: &mut [SavedExperiment<'_>],
    configured: Option<&Experiment>,
) -> Result<ExperimentAnalysis, ReportError> {
    let earlier = saved.earlier_lab()?;
    let mut samples = Vec::new();
    let runs = saved.read(|run| {
        if earlier.is_some() {
            samples.push(sample_of(&run));
        }
        RunAnalysis::for_report(&run)
    })?;
    let Some(first) = runs.first().filter(|run| run.round == 1) else {
        saved.check_sound()?;
        return Err(ReportError::NoRuns);
    };
    let mut compared = Vec::new();
    for other in others {
        match other.read(|run| RunAnalysis::for_comparison(&run, &first.manifest)) {
            Err(DataError::Missing { path, .. }) if other.first_round.iter().any(|run| path.starts_with(&run.path)) => {
            }
            runs => compared.push(runs?),
        }
        saved.changed_elsewhere.extend(other.changed_files());
    }
    let grade = saved.grade()?;
    let input = AnalyzedRuns {
        none_lost_from: documented_guarantee(&first.manifest.config),
        before: earlier.and_then(|earlier| BeforeAfter::new(&earlier, &lab_sample(&runs, samples, grade.as_ref())?)),
        runs,
        others: compared,
        left_out: saved.left_out.iter().cloned().chain(saved.changes()).collect(),
        one_key: saved.one_key,
        grade,
        configured: configured.cloned(),
    };
    ExperimentAnalysis::new(input).ok_or(ReportError::NoRuns)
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
