//! Decides whether saved runs are a complete lab that agrees with the configuration file, and which run would make them one.
//!
//! [`Results::read`] collects the facts, and [`State::of`] is a pure function of them, the file and the command line.

mod flags;
mod results;
mod state;

pub(crate) use self::flags::Planned;
pub(crate) use self::results::{Definition, Results, remember_flags};
pub(crate) use self::state::{Gaps, Invocation, Remedy, Situation, State};
