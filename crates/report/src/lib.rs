//! Formats an [`ExperimentAnalysis`](labctl_metrics::ExperimentAnalysis) as a lab report: HTML, Markdown, CSV, JSON and PNG
//! files. The same inputs produce the same bytes on any machine.
//!
//! Start reading at [`Rendered::new`]. The analysis has the findings over all rounds, which decide every verdict.
//! `summary.csv` and the plots and tables of the appendices cover only the first round.
//!
//! The prose comes from [`Templates`], whose variables are defined in `facts`. `topics` generates the tables and
//! figures, using the plot types in [`charts`]. `layout::outline` merges both into a [`document::Document`], which [`page`]
//! lays out as two pages: the report and its details. `notes` adds the author's own text.
//!
//! This crate is internal to labctl, and its interface may change in any release.

pub mod charts;
mod divergent_keys;
mod exports;
mod facts;
mod hypotheses;
mod layout;
mod notes;
mod options;
mod prose;
mod recipe;
mod rendered;
mod summary;
mod topics;

use std::io;
use std::path::PathBuf;

use labctl_core::data::DataError;

pub use divergent_keys::DivergentKeys;
pub use exports::files;
pub use exports::summary_json::SCHEMA;
pub use layout::templates::Templates;
pub use layout::{document, figures, number, page};
pub use notes::{Notes, NotesError};
pub use options::Presentation;
pub use prose::labels;
pub use prose::several_runs::group_quorums;
pub use prose::warnings::warnings;
pub use rendered::{Rendered, ReportFiles};
pub use summary::answer::Answer;
pub use topics::side_by_side;
pub use topics::visible_after;

/// An error in rendering or writing a report.
#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    /// There is no usable run.
    #[error("no run to report on")]
    NoRuns,
    /// A file or directory could not be read or written.
    #[error("{}: cannot {action}: {source}", path.display())]
    Io {
        path: PathBuf,
        /// The operation that failed, such as `write`.
        action: &'static str,
        source: io::Error,
    },
    /// A run could not be read, or the previous report could not be archived.
    #[error(transparent)]
    Data(#[from] DataError),
    /// A figure could not be drawn.
    #[error("cannot draw a figure: {0}")]
    Draw(String),
    /// A template is invalid.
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
