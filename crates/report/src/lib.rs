//! The report: `report.html`, `report.md`, `summary.csv`, `summary.json` and figures, all
//! functions of the data alone. The same runs give the same bytes on any machine.
//!
//! `rendered` is the whole way. `model` holds the numbers, `topics` the sections with their findings, figures and tables,
//! `charts` the forms of figures. `opening` is the first screen, `headline` gathers all that stands on the page, and `page`
//! sets it in HTML and in Markdown.

mod answer;
pub mod charts;
mod digest;
pub mod document;
mod escape;
mod exhibits;
mod facts;
pub mod figures;
pub mod files;
pub mod labels;
mod method;
mod metric_files;
mod metrics;
mod model;
pub mod number;
mod options;
mod outline;
pub mod page;
mod recipe;
mod rendered;
#[cfg(test)]
mod schema;
mod several_runs;
pub mod side_by_side;
mod summary;
mod summary_json;
mod templates;
mod topic;
mod topics;
mod verdicts;
mod warnings;

use std::io;
use std::path::PathBuf;

use labctl_core::data::DataError;

pub use answer::Answer;
pub use model::{
    AnalysedRun, ComparedExperiment, ComparedRun, ConsistencyReport, Course, DistributionCurves, DistributionPoint,
    FaultReport, MomentReport, OverheadReport, PlottedWrite, Report, ReportedRuns, RunReport,
};
pub use options::Presentation;
pub use rendered::{Extras, Rendered, ReportFiles, render, render_analysed, render_with, write};
pub use summary::{Divergence, LatencySummary, LossScope, LostWrites, Sourced, SummaryRow};
pub use summary_json::SCHEMA;
pub use templates::Templates;
pub use topics::visible_after;
pub use warnings::warnings;

/// Why a report could not be written.
#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    /// There is nothing to report on.
    #[error("no run to report on")]
    NoRuns,
    /// A file or the folder could not be written.
    #[error("{}: cannot {action}: {source}", path.display())]
    Io {
        /// Which one.
        path: PathBuf,
        /// What was tried.
        action: &'static str,
        /// Why it did not work.
        source: io::Error,
    },
    /// An earlier report could not be set aside.
    #[error(transparent)]
    SetAside(#[from] DataError),
    /// A figure could not be drawn.
    #[error("cannot draw a figure: {0}")]
    Draw(String),
    /// A template did not render.
    #[error("cannot render the report: {0}")]
    Render(#[from] tera::Error),
    /// The summary could not be serialized.
    #[error("cannot write the summary as JSON: {0}")]
    Json(#[from] serde_json::Error),
}

impl From<charts::DrawError> for ReportError {
    fn from(error: charts::DrawError) -> Self {
        Self::Draw(error.to_string())
    }
}
