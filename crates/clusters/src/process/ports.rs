//! Chooses ports that stay free while a node is down or starting.
//!
//! labctl cannot keep a node's port bound, because the node must bind it. The kernel may assign an unbound ephemeral
//! port to any program, so the ports come from below the ephemeral ranges of Linux and macOS.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::net::TcpSocket;

const FIRST: u16 = 12_000;
const COUNT: u16 = 8_000;
/// Keeps the ports of one cluster far apart. It is coprime to [`COUNT`], so every port is tried.
const STRIDE: u64 = 997;

/// Returns a free loopback address, and a socket that keeps every labctl process from choosing it again.
pub(super) fn reserve() -> io::Result<(SocketAddr, UdpSocket)> {
    static TRIED: AtomicU64 = AtomicU64::new(0);
    // Processes start far apart and keep moving on, so that a client of an old cluster does not reach a new one.
    let start = u64::from(std::process::id()) * 2_731;
    for _ in 0..COUNT {
        let port = FIRST + ((start + TRIED.fetch_add(STRIDE, Ordering::Relaxed)) % u64::from(COUNT)) as u16;
        if has_neighbour(port) {
            continue;
        }
        match try_reserve(port) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
            result => return result,
        }
    }
    Err(io::ErrorKind::AddrInUse.into())
}

/// Whether an adjacent port is in use or reserved. A node may need it for metrics or for its peers.
fn has_neighbour(port: u16) -> bool {
    [port - 1, port + 1].into_iter().any(|next| {
        UdpSocket::bind((Ipv4Addr::LOCALHOST, next + COUNT)).is_err() || is_taken(&(Ipv4Addr::LOCALHOST, next).into())
    })
}

fn try_reserve(port: u16) -> io::Result<(SocketAddr, UdpSocket)> {
    // The lock has another number, because a node may use its port for UDP too.
    let lock = UdpSocket::bind((Ipv4Addr::LOCALHOST, port + COUNT))?;
    let address = (Ipv4Addr::LOCALHOST, port).into();
    let probe = TcpSocket::new_v4()?;
    // Without SO_REUSEADDR, this also rejects a port in TIME_WAIT, which some nodes cannot bind.
    probe.bind(address)?;
    // A child that another thread is spawning keeps a copy of the socket until `exec`.
    probe.set_reuseaddr(true)?;
    Ok((address, lock))
}

/// Whether a program has bound this address.
pub(super) fn is_taken(address: &SocketAddr) -> bool {
    let bound = TcpSocket::new_v4().and_then(|socket| socket.set_reuseaddr(true).and_then(|()| socket.bind(*address)));
    bound.is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse)
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn the_ports_next_to_a_reserved_one_are_not_reserved() {
        let reserved: Vec<_> = (0..6).map(|_| reserve().unwrap()).collect();
        let mut ports: Vec<u16> = reserved.iter().map(|(address, _)| address.port()).collect();
        ports.sort_unstable();
        assert!(ports.windows(2).all(|pair| pair[1] - pair[0] > 1), "{ports:?}");
        assert!(ports.iter().all(|port| has_neighbour(port - 1) && has_neighbour(port + 1)), "{ports:?}");
    }

    #[test]
    fn a_reserved_port_is_available_only_to_its_node() {
        let (address, lock) = reserve().unwrap();
        assert!(address.port() < 32_768, "{address} is ephemeral");
        assert_eq!(try_reserve(address.port()).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        assert!(!is_taken(&address));

        let _node = TcpListener::bind(address).unwrap();
        drop(lock);
        assert!(is_taken(&address));
        assert_eq!(try_reserve(address.port()).unwrap_err().kind(), io::ErrorKind::AddrInUse);
    }
}
