//! The summary: one row of typed results per W, covering all rounds.
//!
//! `row` and `loss` compute the results and record the source of each. `table`, `terminal` and `csv` only format them.

pub(crate) mod answer;
mod csv;
mod limits;
mod loss;
mod match_cause;
mod reads;
mod row;
mod sourced;
mod table;
mod terminal;

pub(crate) use csv::answer_csv;
pub use limits::MeasuredFacts;
pub(crate) use limits::check_limits;
pub use loss::{LossScope, LostWrites};
pub(crate) use match_cause::MatchCause;
pub(crate) use reads::{GUARANTEE_HEADINGS, observation, read_table, terminal_reads};
pub(crate) use row::summarize;
pub use row::{Divergence, LatencySummary, SummaryRow};
pub use sourced::Sourced;
pub(crate) use table::SummaryTable;
pub(crate) use terminal::TerminalSummary;
