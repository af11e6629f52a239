//! The user's lab: the configuration file, the cover and notes of its report, and the state of its saved runs.
//!
//! [`Results::read`] collects the facts about the runs. [`State::of`] is a pure function of them, the file and the command
//! line, which decides whether the lab is complete and which run would complete it.

mod advice;
mod closing;
pub(crate) mod cover;
pub(crate) mod experiments;
mod file;
mod flags;
mod inheritance;
pub(crate) mod own_nodes;
pub(crate) mod own_text;
mod results;
mod state;

pub(crate) use self::advice::{compare, end_run, results, with};
pub(crate) use self::file::Lab;
pub(crate) use self::flags::Planned;
pub(crate) use self::inheritance::with_inherited_flags;
pub(crate) use self::results::{Definition, Results, remember_flags};
pub(crate) use self::state::{Gaps, Invocation, Remedy, Situation, State};
