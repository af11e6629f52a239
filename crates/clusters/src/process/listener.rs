//! Finds the process that owns a listening port. A successful connection alone does not identify the listener.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::net::{IpAddr, SocketAddr};

use rustix::process::Pid;

use super::family;
use labctl_core::collections::CollectBTree as _;
use labctl_core::platform;

/// Whether a process outside the tree of `root` listens on `port`. Returns false if that cannot be determined, because
/// `/proc` is missing or a descendant belongs to another user.
pub(super) fn belongs_to_other_process(port: u16, root: Pid) -> bool {
    let sockets = listening(port);
    if sockets.is_empty() {
        return false;
    }
    for pid in family::descendants(root).into_iter().chain([root]) {
        match open_sockets(pid) {
            Ok(open) if open.is_disjoint(&sockets) => {}
            Ok(_) => return false,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(_) => return false,
        }
    }
    true
}

/// The addresses on which `root` and its descendants listen. Empty if they cannot be determined.
pub(super) fn addresses_of(root: Pid) -> BTreeSet<SocketAddr> {
    let own = family::descendants(root).into_iter().chain([root]).filter_map(|pid| open_sockets(pid).ok());
    let own: BTreeSet<u64> = own.flatten().collect_btree();
    listeners().into_iter().filter(|(_, inode)| own.contains(inode)).map(|(address, _)| address).collect_btree()
}

/// The inodes of the sockets that listen on this port, whatever their address.
fn listening(port: u16) -> BTreeSet<u64> {
    listeners().into_iter().filter(|(own, _)| own.port() == port).map(|(_, inode)| inode).collect_btree()
}

/// The address and inode of every listening socket.
fn listeners() -> Vec<(SocketAddr, u64)> {
    let tables = ["net/tcp", "net/tcp6"].map(|table| platform::read_proc(table).unwrap_or_default());
    tables.iter().flat_map(|table| table.lines()).filter_map(listener).collect()
}

/// Parses a row of `/proc/net/tcp` if it describes a listening socket: `0: 0100007F:1F90 00000000:0000 0A ... INODE
/// ...`.
pub(crate) fn listener(row: &str) -> Option<(SocketAddr, u64)> {
    let fields: Vec<&str> = row.split_whitespace().collect();
    let (host, port) = fields.get(1)?.rsplit_once(':')?;
    let address = SocketAddr::new(host_of(host)?, u16::from_str_radix(port, 16).ok()?);
    (*fields.get(3)? == "0A").then_some((address, fields.get(9)?.parse().ok()?))
}

/// Parses an address written as hexadecimal 32-bit words in native byte order.
fn host_of(text: &str) -> Option<IpAddr> {
    let word = |index: usize| u32::from_str_radix(text.get(8 * index..8 * (index + 1))?, 16).ok().map(u32::to_ne_bytes);
    match text.len() {
        8 => Some(IpAddr::from(word(0)?)),
        32 => {
            let words = [word(0)?, word(1)?, word(2)?, word(3)?];
            Some(IpAddr::from(<[u8; 16]>::try_from(words.concat()).ok()?))
        }
        _ => None,
    }
}

/// The inodes of a process's sockets.
fn open_sockets(pid: Pid) -> io::Result<BTreeSet<u64>> {
    let descriptors = fs::read_dir(platform::proc_dir()?.join(format!("{}/fd", pid.as_raw_nonzero())))?;
    let targets = descriptors.flatten().filter_map(|descriptor| fs::read_link(descriptor.path()).ok());
    let inode = |target: String| target.strip_circumfix("socket:[", ']')?.parse().ok();
    Ok(targets.filter_map(|target| inode(target.to_str()?.to_owned())).collect_btree())
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use rustix::process::getpid;

    use super::*;

    #[test]
    fn a_row_of_the_table_is_read() {
        let row = "   1: 0100007F:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000  1000 0 5501 1 0 100 0";
        assert_eq!(listener(row), Some(("127.0.0.1:8080".parse().unwrap(), 5501)));
        let row_6 = row.replace("0100007F", "00000000000000000000000001000000");
        assert_eq!(listener(&row_6), Some(("[::1]:8080".parse().unwrap(), 5501)));
        assert_eq!(listener(&row.replace(" 0A ", " 01 ")), None);
        assert_eq!(listener("  sl  local_address rem_address   st tx_queue"), None);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn the_owner_of_a_port_is_identified() {
        let own = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = own.local_addr().unwrap();
        let port = address.port();
        assert!(!belongs_to_other_process(port, getpid()));
        assert!(addresses_of(getpid()).contains(&address));
        // A process without the socket.
        let mut other = std::process::Command::new("sleep").arg("1000").spawn().unwrap();
        assert!(belongs_to_other_process(port, Pid::from_child(&other)));
        assert!(addresses_of(Pid::from_child(&other)).is_empty());
        // Closing `own` would not free its port while a child that another test is spawning has a copy of the socket.
        let idle = tokio::net::TcpSocket::new_v4().unwrap();
        idle.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let idle_port = idle.local_addr().unwrap().port();
        assert!(!belongs_to_other_process(idle_port, Pid::from_child(&other)), "nobody listens there");
        other.kill().unwrap();
        other.wait().unwrap();
    }
}
