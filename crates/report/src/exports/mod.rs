//! Writes the files of a report, and formats those that are meant for programs.

pub mod files;
pub(crate) mod metric_files;
mod run_json;
#[cfg(all(test, feature = "schema"))]
mod schema;
pub(crate) mod summary_csv;
pub(crate) mod summary_json;
