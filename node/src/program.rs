//! Command-line entry points for the node and the proxy.

mod health;
mod startup;

use std::io;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::Arc;

use tracing::{info, warn};

use crate::api;
use crate::config::{self, NodeConfig, Role, VariableError};
use crate::node::Node;
use crate::server;
use crate::transport::{HttpTransport, Transport};
use labctl_network::clock::Clock;
use labctl_network::proxy::mesh::{self, MeshConfig};
use labctl_network::proxy::{self, ProxyConfig};
use startup::{Shutdown, env_var};

const HELP: &str = "usage: labnode          Run a node configured by environment variables (ROLE, FOLLOWERS, ...)
       labnode health   Exit with status 0 if the node at LISTEN_ADDR is healthy
       labnode proxy    Forward TCP connections to PROXY_TO with injected delays

Proxy commands (send one line per connection to CONTROL_ADDR):
  pass      Forward traffic with the configured delays
  slow MS   Delay writes by an additional MS milliseconds
  cut       Hold traffic in both directions
  mute      Forward writes, but hold traffic in the opposite direction
  epoch     Restart the link's sequence of delays
  drop      Discard queued data and reset all connections";

/// Runs the program. `args` must not include the program name.
pub fn main(args: impl IntoIterator<Item = String>) -> ExitCode {
    let args: Vec<String> = args.into_iter().collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    match args.as_slice() {
        // labctl passes `node`, because most of its images run the node as the `labctl node` subcommand.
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

/// Runs a node configured by environment variables until SIGTERM or SIGINT. With `EXIT_WITH_PARENT=1`, the node also
/// stops when standard input is closed.
///
/// The only line on standard output is `listening on ADDRESS:PORT`, printed once the port is bound. The log goes to
/// standard error and is filtered by `RUST_LOG` (default `info`).
pub fn run() -> ExitCode {
    run_altered(|_, _, transport| transport)
}

/// A test hook that makes a leader deliberately faulty. It may change the settings, and it returns the transport to
/// use.
pub type AlterLeader = fn(&mut NodeConfig, Clock, Arc<dyn Transport>) -> Arc<dyn Transport>;

/// Like [`run`], but applies `alter` if the node is a leader.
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

/// Runs a proxy until SIGTERM or SIGINT. It reads [`ProxyConfig`], `LISTEN_ADDR` and `EXIT_WITH_PARENT` from the
/// environment and accepts [commands](proxy::Order) on `CONTROL_ADDR`.
///
/// The proxy prints `control on ADDRESS:PORT` and then `listening on ADDRESS:PORT`. It logs to standard error.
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
    // The explicit target keeps existing `RUST_LOG` filters working.
    info!(target: "labnode::program::proxy", "{name} listens on {address} and forwards to {}", link.to);
    match mesh {
        Some(mesh) => mesh::run(listener, control, mesh, shutdown.requested(&name)).await,
        None => proxy::run(listener, control, link, shutdown.requested(&name)).await,
    }
    Ok(())
}

fn print(text: &str) -> ExitCode {
    startup::announce(text).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}
