//! The `labctl` binary.

fn main() -> std::process::ExitCode {
    labctl::commands::main()
}
