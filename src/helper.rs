//! Lets another program's executable act as labctl's nodes, proxies and supervisors.

use std::env;
use std::process::ExitCode;

use crate::cli::definition;
use crate::commands;

/// Runs an internal command, such as `node`, if this process was started with one, and returns its exit code.
///
/// [`run_experiment`](crate::run_experiment) starts its helper processes from the running executable. A program that
/// calls it must therefore call this function first, and exit if the result is not `None`.
pub fn run_if_helper() -> Option<ExitCode> {
    let name = env::args_os().nth(1)?;
    definition().find_subcommand(name).filter(|command| command.is_hide_set())?;
    Some(commands::main())
}
