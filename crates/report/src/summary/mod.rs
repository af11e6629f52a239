//! Formats the summary, which has one row per W, as a table, for a terminal and as CSV.

pub(crate) mod answer;
mod csv;
pub(crate) mod loss;
mod quotable;
mod reads;
mod table;
mod terminal;

pub(crate) use csv::answer_csv;
pub(crate) use quotable::{Quotable, quotable_values};
pub(crate) use reads::{GUARANTEE_HEADINGS, observation, read_table, terminal_reads};
pub(crate) use table::SummaryTable;
pub(crate) use terminal::TerminalSummary;
