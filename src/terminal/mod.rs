//! Printing to the terminal: messages, tables, wrapping and progress bars.

mod bar_target;
pub(crate) mod heartbeat;
pub(crate) mod output;
pub(crate) mod wrapping;
