//! The `labctl` binary.

use std::io::Write as _;
use std::process::ExitCode;

use clap::Parser;
use labctl::commands::cli::Cli;
use labctl::commands::{self, exit};

fn main() -> ExitCode {
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) => return commands::usage(&error).into(),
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
