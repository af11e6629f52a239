//! The `labctl` binary.

use std::io::Write as _;
use std::process::ExitCode;

use clap::Parser;
use clap::error::{ContextKind, ContextValue};
use labctl::commands::cli::Cli;
use labctl::commands::{self, exit};
use labctl_core::input::without_passwords;

fn main() -> ExitCode {
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) => return commands::usage(&mask_passwords(error)).into(),
    };
    match commands::run(cli) {
        Ok(code) => code,
        Err(error) => {
            // If stderr is closed, the exit code still reports the failure.
            let _ = writeln!(std::io::stderr(), "labctl: {}", exit::message(&error));
            exit::code(&error).into()
        }
    }
}

/// clap quotes the argument that it rejects, which may be a misplaced database URL.
fn mask_passwords(mut error: clap::Error) -> clap::Error {
    for kind in [ContextKind::InvalidArg, ContextKind::InvalidValue, ContextKind::InvalidSubcommand] {
        if let Some(ContextValue::String(argument)) = error.get(kind) {
            error.insert(kind, ContextValue::String(without_passwords(argument)));
        }
    }
    error
}
