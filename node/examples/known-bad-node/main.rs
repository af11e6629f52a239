//! labnode with a deliberate fault. `MISTAKE` selects the fault from `mistakes.rs`; if the variable is unset, the node
//! is correct.

mod mistakes;
mod parts;

use std::process::ExitCode;

use labnode::program;

use self::mistakes::MISTAKES;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let requested = std::env::var("MISTAKE").unwrap_or_default();
    match MISTAKES.iter().find(|mistake| mistake.name == requested) {
        // Health checks and proxies are never modified.
        Some(mistake) if arguments.first().is_none_or(|first| first == "node") => program::run_altered(mistake.alter),
        None if !requested.is_empty() => {
            let names: Vec<&str> = MISTAKES.iter().map(|mistake| mistake.name).collect();
            eprintln!("MISTAKE={requested} is not accepted: expected one of {}", names.join(", "));
            ExitCode::from(2)
        }
        _ => program::main(arguments),
    }
}
