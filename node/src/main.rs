//! The labnode executable, a wrapper around [`labnode::program`].

use std::process::ExitCode;

fn main() -> ExitCode {
    // Lossy conversion is harmless, because every valid argument is UTF-8.
    labnode::program::main(std::env::args_os().skip(1).map(|arg| arg.to_string_lossy().into_owned()))
}
