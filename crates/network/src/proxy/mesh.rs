//! A proxy for clusters whose members all share one address list, such as a MongoDB replica set.
//!
//! A shared list rules out one proxy per link, so each member has one proxy in front of it. The proxy identifies the
//! connecting member from its handshake and applies the delays and state of the link between the two.
//!
//! Member 0 is the leader, and link `i` joins it to member `i`. Every proxy receives the commands for all links. Traffic
//! between two followers is not delayed, but it stops while exactly one of them is cut off from the leader. The
//! followers that are cut off therefore form the other side of a network partition.

use std::fmt;
use std::io::{self, Read, Write};
use std::str::FromStr;
use std::sync::Arc;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tracing::debug;

use super::connection::Link;
use super::control::{self, Order};
use super::handshake;
use super::link::{LinkState, ProxyConfig, WriteSource};
use crate::clock::Clock;
use crate::variables::{VariableError, Variables};

const LEADER: usize = 0;

/// A command for one link of a mesh, written as `2 cut`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct MeshCommand {
    /// The follower's position in the member list, in which the leader is 0.
    member: usize,
    /// The change to that follower's link.
    command: Order,
}

impl Order {
    /// Like [`Self::send`], for a mesh proxy. The command applies to the link of follower `member`, counted from 1.
    ///
    /// # Errors
    /// Fails if the connection breaks or the proxy rejects the command.
    pub fn send_to_mesh(self, member: usize, connection: impl Read + Write) -> io::Result<()> {
        control::send_line(&MeshCommand { member, command: self }.to_string(), connection)
    }
}

impl fmt::Display for MeshCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.member, self.command)
    }
}

impl FromStr for MeshCommand {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.split_once(' ').and_then(|(member, command)| Some((member.parse().ok()?, command)));
        let (member, command) = parts.ok_or_else(|| format!("expected a member number and a command, not {text:?}"))?;
        Ok(Self { member, command: command.parse()? })
    }
}

/// The settings of the proxy in front of one member.
#[derive(Debug)]
pub struct MeshConfig {
    /// `MESH_MEMBERS`: the real address of each member, leader first.
    members: Vec<String>,
    /// The position of `PROXY_TO` in `members`.
    target: usize,
    /// The settings for connections from each member. Link `i` has the delays `DELAY_i` and `ACK_DELAY_i`.
    routes: Vec<ProxyConfig>,
}

impl MeshConfig {
    /// Returns `None` if `MESH_MEMBERS` is not set, which selects the single-link proxy.
    pub fn from_vars(var: impl Fn(&str) -> Option<String>) -> Result<Option<Self>, VariableError> {
        let vars = Variables(&var);
        let Some(list) = vars.text("MESH_MEMBERS") else { return Ok(None) };
        let direct = ProxyConfig { write_delay: None, ack_delay: None, ..ProxyConfig::from_vars(&var)? };
        let members: Vec<String> = list.split(',').map(str::to_owned).collect();
        let target = members.iter().position(|member| *member == direct.to).ok_or_else(|| {
            VariableError::unexpected("MESH_MEMBERS", &list, "comma-separated addresses that include PROXY_TO")
        })?;
        let route = |dialer| match link_between(dialer, target) {
            None => Ok(ProxyConfig { writes_from: WriteSource::Target, ..direct.clone() }),
            Some(link) => Ok(ProxyConfig {
                // The name selects the random stream, so both ends of a link draw the same delays.
                name: format!("link-f{link}"),
                writes_from: if dialer == LEADER { WriteSource::Dialer } else { WriteSource::Target },
                write_delay: vars.distribution(&format!("DELAY_{link}"))?,
                ack_delay: vars.distribution(&format!("ACK_DELAY_{link}"))?,
                ..direct.clone()
            }),
        };
        let routes = (0..members.len()).map(route).collect::<Result<_, VariableError>>()?;
        Ok(Some(Self { members, target, routes }))
    }
}

/// The link that joins two members, if exactly one of them is the leader.
fn link_between(a: usize, b: usize) -> Option<usize> {
    ((a == LEADER) != (b == LEADER)).then_some(a.max(b))
}

/// The state of the path between two members, given the state of every link.
fn path_state(links: &[LinkState], a: usize, b: usize) -> LinkState {
    if let Some(link) = link_between(a, b) {
        return links[link];
    }
    let mut state = LinkState::default();
    if links[a].is_open() != links[b].is_open() {
        state.apply(Order::Cut, 0);
    }
    state
}

/// Forwards connections to the target member until `shutdown` completes.
pub async fn run(listener: TcpListener, control: TcpListener, config: MeshConfig, shutdown: impl Future<Output = ()>) {
    // Each sender waits for its confirmation, so commands need no queue.
    let (commands, received) = mpsc::channel(1);
    tokio::select! {
        biased;
        () = shutdown => {}
        () = serve(listener, config, received) => {}
        () = control::serve(control, commands) => {}
    }
}

async fn serve(listener: TcpListener, config: MeshConfig, mut commands: mpsc::Receiver<control::Request<MeshCommand>>) {
    let MeshConfig { members, target, routes } = config;
    let clock = Clock::monotonic();
    let (paths, routes): (Vec<_>, Vec<_>) = routes.into_iter().map(Link::open).unzip();
    let mut links = vec![LinkState::default(); members.len()];
    let router = Arc::new(Router { members, target, routes });
    loop {
        tokio::select! {
            biased;
            Some((MeshCommand { member, command }, confirm)) = commands.recv() => {
                // Dropping `confirm` rejects a command for an unknown member.
                let Some(link) = links.get_mut(member) else { continue };
                link.apply(command, clock.now_us());
                for (dialer, path) in paths.iter().enumerate() {
                    path.send_replace(path_state(&links, dialer, target));
                }
                // The sender may have disconnected.
                let _ = confirm.send(());
            }
            dialer = control::accept(&listener) => {
                let router = Arc::clone(&router);
                tokio::spawn(async move {
                    if let Err(error) = router.forward(dialer).await {
                        debug!("cannot read a handshake: {error}");
                    }
                });
            }
        }
    }
}

struct Router {
    members: Vec<String>,
    target: usize,
    routes: Vec<Link>,
}

impl Router {
    async fn forward(&self, dialer: TcpStream) -> io::Result<()> {
        dialer.set_nodelay(true)?;
        // Two kinds of connection do not identify a member: those from clients, and those that a member opens to find
        // its own address in the member list. Both are treated as connections from the target to itself, which are
        // never delayed or cut.
        let member = handshake::identify(&dialer, &self.members).await?.unwrap_or(self.target);
        self.routes[member].clone().serve(dialer).await;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(target: &str) -> Result<Option<MeshConfig>, VariableError> {
        MeshConfig::from_vars(|name| match name {
            "PROXY_TO" => Some(target.to_owned()),
            "MESH_MEMBERS" => Some("leader:1,f1:1,f2:1".to_owned()),
            "DELAY_2" => Some("constant(40)".to_owned()),
            _ => None,
        })
    }

    #[test]
    fn a_link_delays_the_leaders_messages_whichever_side_connects() {
        let route = |dialer: usize, target| {
            let route = config(target).unwrap().unwrap().routes.remove(dialer);
            route.write_delay.map(|delay| (delay.to_string(), route.writes_from))
        };
        assert_eq!(route(2, "leader:1"), Some(("constant(40)".to_owned(), WriteSource::Target)));
        assert_eq!(route(0, "f2:1"), Some(("constant(40)".to_owned(), WriteSource::Dialer)));
        assert_eq!([route(1, "f2:1"), route(2, "f2:1"), route(1, "leader:1")], [None, None, None]);
        assert!(config("f3:1").unwrap_err().to_string().starts_with("MESH_MEMBERS"));
    }

    #[test]
    fn followers_that_are_cut_off_reach_only_each_other() {
        let mut links = [LinkState::default(); 5];
        links[2..].iter_mut().for_each(|link| link.apply(Order::Cut, 0));
        for (a, b) in (0..5).flat_map(|a| (0..5).map(move |b| (a, b))) {
            assert_eq!(path_state(&links, a, b).is_open(), (a < 2) == (b < 2), "{a} to {b}");
        }
    }

    #[test]
    fn commands_round_trip_and_require_a_member() {
        let command = MeshCommand { member: 2, command: Order::Slow { added_ms: 5 } };
        assert_eq!(command.to_string().parse(), Ok(command));
        assert!(["cut", "slow 5", "2 open"].iter().all(|text| text.parse::<MeshCommand>().is_err()));
    }
}
