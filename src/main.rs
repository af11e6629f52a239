//! The `labctl` binary.

use std::process::ExitCode;

use clap::error::ContextValue;
use labctl::commands::cli::Cli;
use labctl::commands::{self, exit};
use labctl_core::input::without_passwords;

fn main() -> ExitCode {
    let (cli, additions) = match Cli::from_env_with_additions() {
        Ok(arguments) => arguments,
        Err(error) => return commands::usage(&mask_passwords(error)).into(),
    };
    match commands::run_with(cli, &additions) {
        Ok(code) => code,
        Err(error) => {
            commands::print_error(&exit::message(&error));
            exit::code(&error).into()
        }
    }
}

/// clap and the value parsers quote the argument that they reject, which may be a misplaced database URL.
fn mask_passwords(error: clap::Error) -> clap::Error {
    let original = error.to_string();
    let masked = error.context().fold(original.clone(), |message, (_, value)| match value {
        ContextValue::String(argument) => message.replace(argument, &without_passwords(argument)),
        _ => message,
    });
    if masked == original { error } else { clap::Error::raw(error.kind(), masked.trim_start_matches("error: ")) }
}
