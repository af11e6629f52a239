//! Renders reports with the inputs that are not part of the runs.

use labctl::report::{Presentation, Rendered, ReportError};
use labctl_core::data::{OneKey, RunData, SavedExperiment};
use labctl_metrics::ExperimentAnalysis;

pub(crate) fn with_presentation(runs: &[RunData], presentation: &Presentation) -> Result<Rendered, ReportError> {
    Rendered::new(labctl::analyze(&mut runs.into(), &mut [], None)?, presentation)
}

pub(crate) fn with_one_key(runs: &[RunData], one_key: Option<OneKey>) -> Rendered {
    let mut saved = SavedExperiment::from(runs);
    saved.one_key = one_key;
    labctl::report::render(saved, &[]).unwrap()
}

/// The system is documented to lose nothing from W = 1.
pub(crate) fn with_guarantee(runs: &[RunData]) -> Rendered {
    let analysis = ExperimentAnalysis::new(&mut runs.into(), &mut [], Some(1), None).unwrap().unwrap();
    Rendered::new(analysis, &Presentation::default()).unwrap()
}
