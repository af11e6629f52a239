//! The node and the proxy as programs: environment in, exit status out.

mod health;
mod startup;

use std::io;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::Arc;

use tracing::{info, warn};

use crate::api;
use crate::clock::Clock;
use crate::config::{self, NodeConfig, Role, VariableError};
use crate::node::Node;
use crate::proxy::mesh::{self, MeshConfig};
use crate::proxy::{self, ProxyConfig};
use crate::server;
use crate::transport::{HttpTransport, Transport};
use startup::{Shutdown, env_var};

const HELP: &str = "usage: labnode          serve as the environment says (ROLE, FOLLOWERS, ...)
       labnode health   exit with 0 if the node on the port of LISTEN_ADDR is healthy
       labnode proxy    pass connections on to PROXY_TO with delays; `pass`, `slow 20`, `cut`, `epoch` or `drop` sent
                        to CONTROL_ADDR changes how";

/// Runs the program with these arguments, the program's own name not among them.
pub fn main(args: impl IntoIterator<Item = String>) -> ExitCode {
    let args: Vec<String> = args.into_iter().collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    match args.as_slice() {
        // labctl calls it so, which is the same program in most of its images.
        [] | ["node"] => run(),
        ["health"] => health::run(),
        ["proxy"] => run_proxy(),
        ["-h" | "--help"] => print(HELP),
        ["-V" | "--version"] => print(concat!("labnode ", env!("CARGO_PKG_VERSION"))),
        _ => {
            eprintln!("labnode: unexpected arguments: {}\n{HELP}", args.join(" "));
            ExitCode::from(startup::USAGE)
        }
    }
}

/// Serves as the environment says, until SIGTERM or SIGINT, or, with `EXIT_WITH_PARENT=1`,
/// until the end of standard input.
///
/// Once it listens it prints one line to standard output, `listening on ADDRESS:PORT`, and
/// nothing else ever; its log goes to standard error (filtered by `RUST_LOG`, `info` by default).
pub fn run() -> ExitCode {
    run_altered(|_, _, transport| transport)
}

/// Makes a leader that breaks the rules, for tests: changes its settings, and returns the transport that it is to take instead of
/// the right one.
pub type AlterLeader = fn(&mut NodeConfig, Clock, Arc<dyn Transport>) -> Arc<dyn Transport>;

/// As [`run`], with a leader that is altered.
pub fn run_altered(alter: AlterLeader) -> ExitCode {
    startup::run(NodeConfig::from_vars(env_var), move |config, shutdown| {
        if let Some(warning) = config.warning() {
            warn!("{warning}");
        }
        startup::raise_file_limit();
        serve(config, alter, shutdown)
    })
}

async fn serve(mut config: NodeConfig, alter: AlterLeader, shutdown: Shutdown) -> io::Result<()> {
    let listener = startup::bind(config.listen)?;
    let address = listener.local_addr()?;
    let name = config.name.clone();
    let (clock, http) = (Clock::monotonic(), Arc::new(HttpTransport::new(config.followers.clone())));
    let transport = if config.role == Role::Leader { alter(&mut config, clock, http) } else { http };
    let node = Node::new(config, clock, transport);
    startup::announce(&format!("listening on {address}"))?;
    info!("{name} listens on {address}");
    server::run(listener, api::router(Arc::new(node)), shutdown.requested(&name)).await;
    Ok(())
}

/// Passes connections on as the environment says ([`ProxyConfig`], `LISTEN_ADDR`, `EXIT_WITH_PARENT`) and as orders
/// to `CONTROL_ADDR` say from then on ([`proxy::Order`]), until SIGTERM or SIGINT. Like a node it prints where it
/// listens, after where it takes orders (`control on ADDRESS:PORT`), and logs to standard error.
pub fn run_proxy() -> ExitCode {
    startup::run(proxy_settings(), serve_proxy)
}

/// The link, the mesh that the proxy belongs to (if any), the listen address and the control address.
type ProxySettings = (ProxyConfig, Option<MeshConfig>, SocketAddr, SocketAddr);

fn proxy_settings() -> Result<ProxySettings, VariableError> {
    Ok((
        ProxyConfig::from_vars(env_var)?,
        MeshConfig::from_vars(env_var)?,
        config::listen_addr(env_var)?,
        config::control_addr(env_var)?,
    ))
}

async fn serve_proxy((link, mesh, listen, control): ProxySettings, shutdown: Shutdown) -> io::Result<()> {
    startup::raise_file_limit();
    let control = startup::bind(control)?;
    let listener = startup::bind(listen)?;
    startup::announce(&format!("control on {}", control.local_addr()?))?;
    let address = listener.local_addr()?;
    startup::announce(&format!("listening on {address}"))?;
    let name = link.name.clone();
    // The target by which `RUST_LOG` has always known this line.
    info!(target: "labnode::program::proxy", "{name} listens on {address} and leads to {}", link.to);
    match mesh {
        Some(mesh) => mesh::run(listener, control, mesh, shutdown.requested(&name)).await,
        None => proxy::run(listener, control, link, shutdown.requested(&name)).await,
    }
    Ok(())
}

fn print(text: &str) -> ExitCode {
    startup::announce(text).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}
