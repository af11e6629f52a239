//! Chooses ports that stay free while a node is down or starting.
//!
//! labctl cannot keep a node's port bound, because the node must bind it. The kernel may assign an unbound ephemeral
//! port to any program, so the ports come from below the ephemeral ranges of Linux and macOS.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::atomic::{AtomicU32, Ordering};

use tokio::net::TcpSocket;

const FIRST: u16 = 12_000;
const COUNT: u16 = 8_000;

/// Returns a free loopback address, and a socket that keeps every labctl process from choosing it again.
pub(super) fn reserve() -> io::Result<(SocketAddr, UdpSocket)> {
    static TRIED: AtomicU32 = AtomicU32::new(0);
    // Processes start far apart and keep moving on, so that a client of an old cluster does not reach a new one.
    let start = std::process::id().wrapping_mul(997);
    for _ in 0..COUNT {
        let offset = start.wrapping_add(TRIED.fetch_add(1, Ordering::Relaxed)) % u32::from(COUNT);
        match try_reserve(FIRST + offset as u16) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
            result => return result,
        }
    }
    Err(io::ErrorKind::AddrInUse.into())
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
