//! Nodes as child processes, over real sockets.

mod http;
mod ordered;
mod program;
#[cfg(target_os = "linux")] // Reads memory usage from `/proc`.
mod soak;
mod support;
