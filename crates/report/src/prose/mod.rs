//! The labels and the sentences that the terminal, the pages and `summary.json` share. The other prose is in the templates.

pub mod labels;
pub(crate) mod method;
pub(crate) mod node_warnings;
pub(crate) mod several_runs;
pub(crate) mod verdicts;
pub(crate) mod warnings;
