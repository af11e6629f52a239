//! Startup and shutdown code shared by the node and the proxy.

use std::fmt::Display;
use std::future::Future;
use std::io::{self, IsTerminal, Write};
use std::net::SocketAddr;
use std::process::ExitCode;

use rustix::process::{Resource, getrlimit, setrlimit};
use tokio::net::{TcpListener, TcpSocket};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::oneshot;
use tracing::{info, warn};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

use crate::config::{self, VariableError};

/// The exit status for invalid arguments or environment variables.
pub(super) const USAGE: u8 = 2;

/// Runs `serve` with `settings`, or reports a configuration error.
pub(super) fn run<S, F: Future<Output = io::Result<()>>>(
    settings: Result<S, VariableError>,
    serve: impl FnOnce(S, Shutdown) -> F,
) -> ExitCode {
    let from_env = || Ok::<_, VariableError>((settings?, config::switch("EXIT_WITH_PARENT", env_var)?, log_targets()?));
    let (settings, exit_with_parent, targets) = match from_env() {
        Ok(found) => found,
        Err(error) => return failed(error, ExitCode::from(USAGE)),
    };
    start_log(targets);
    let run = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let served = runtime.block_on(async { serve(settings, Shutdown::catch(exit_with_parent)?).await });
        // Do not wait for threads that are still blocked in a DNS lookup.
        runtime.shutdown_background();
        served
    };
    run().map_or_else(|error: io::Error| failed(error, ExitCode::FAILURE), |()| ExitCode::SUCCESS)
}

/// Prints `error` to standard error and returns `status`.
pub(super) fn failed(error: impl Display, status: ExitCode) -> ExitCode {
    eprintln!("labnode: {error}");
    status
}

/// The shutdown triggers. Signal handlers are installed before the program announces its address.
pub(super) struct Shutdown {
    terminate: Signal,
    interrupt: Signal,
    exit_with_parent: bool,
}

impl Shutdown {
    fn catch(exit_with_parent: bool) -> io::Result<Self> {
        let terminate = signal(SignalKind::terminate())?;
        Ok(Self { terminate, interrupt: signal(SignalKind::interrupt())?, exit_with_parent })
    }

    /// Waits for a shutdown request and logs the reason under `name`.
    pub(super) async fn requested(mut self, name: &str) {
        let reason = tokio::select! {
            biased;
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
            () = parent_exited(self.exit_with_parent) => "end of standard input",
        };
        info!("{name} is stopping: {reason}");
    }
}

/// Completes when standard input is closed, or never if `watched` is false.
///
/// The parent holds the other end of the pipe, so its children stop even if it is killed.
async fn parent_exited(watched: bool) {
    if watched {
        let (sender, ended) = oneshot::channel();
        // Use a detached thread, so that the blocking read cannot delay shutdown.
        std::thread::spawn(move || {
            // A read error is treated as end of input.
            let _ = io::copy(&mut io::stdin().lock(), &mut io::sink());
            // Sending fails only if the node is already stopping.
            let _ = sender.send(());
        });
        if ended.await.is_ok() {
            return;
        }
    }
    std::future::pending().await
}

/// Parses the log filter in `RUST_LOG`.
fn log_targets() -> Result<Targets, VariableError> {
    let filter = env_var("RUST_LOG").filter(|text| !text.trim().is_empty());
    let filter = filter.unwrap_or_else(|| "info".to_owned());
    let expected = "a level (error, warn, info, debug, trace) or target=level,...";
    let targets = filter.trim_matches([',', ' ']).parse();
    targets.map_err(|_| VariableError::unexpected("RUST_LOG", &filter, expected))
}

fn start_log(targets: Targets) {
    let started = tracing_subscriber::fmt()
        .with_max_level(LevelFilter::TRACE)
        .with_writer(io::stderr)
        .with_ansi(io::stderr().is_terminal())
        // On a full disk, the subscriber would report its failed write to stderr, which would panic during a request.
        .log_internal_errors(false)
        .finish()
        .with(targets)
        .try_init();
    if started.is_err() {
        // This happens only if an embedding program has installed its own subscriber.
        eprintln!("labnode: logging is already initialized");
    }
}

/// Reads an environment variable. Invalid UTF-8 is replaced with U+FFFD, which is valid only in a name.
pub(super) fn env_var(name: &str) -> Option<String> {
    std::env::var_os(name).map(|value| value.to_string_lossy().into_owned())
}

/// The limit on open files, and hence on connections. It is enough for normal use and bounds the memory held by
/// half-open connections, which use about 20 kB each.
const MAX_OPEN_FILES: u64 = 32_768;

/// Sets the open file limit to [`MAX_OPEN_FILES`] or the hard limit, whichever is lower. With the usual limit of 1024,
/// idle connections could easily lock other clients out.
pub(super) fn raise_file_limit() {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = Some(limit.maximum.unwrap_or(MAX_OPEN_FILES).min(MAX_OPEN_FILES));
    if let Err(error) = setrlimit(Resource::Nofile, limit) {
        warn!("cannot raise the limit of open files: {error}");
    }
}

/// The listen backlog, which the kernel may cap. Tokio's default is 128. When the backlog overflows, a client has to
/// retransmit its SYN, which adds a second of latency.
const BACKLOG: u32 = 4_096;

/// Binds a listener. Must be called within a Tokio runtime.
pub(super) fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    listen(address).map_err(|error| io::Error::other(format!("cannot listen on {address}: {error}")))
}

fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // Let a restarted node bind its port while old connections are still in TIME_WAIT.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

/// Prints a line to standard output.
pub(super) fn announce(line: &str) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    writeln!(stdout, "{line}")?;
    stdout.flush()
}
