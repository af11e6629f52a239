//! Reserves ports for `labctl up`, which does not choose its own.

use std::net::{TcpStream, UdpSocket};

const COUNT: u16 = 10;

/// Ten free TCP ports, which no other test gets until this value is dropped.
pub struct ConsecutivePorts {
    pub first: u16,
    _lock: UdpSocket,
}

impl ConsecutivePorts {
    pub fn reserve() -> Self {
        // Neither labctl nor the kernel assigns ports from this range.
        (28_000..32_000).step_by(COUNT.into()).find_map(Self::starting_at).unwrap()
    }

    fn starting_at(first: u16) -> Option<Self> {
        let lock = UdpSocket::bind(("127.0.0.1", first)).ok()?;
        // A connection attempt, unlike a listener, cannot be inherited by a child that another test is spawning.
        let is_free = (first..first + COUNT).all(|port| TcpStream::connect(("127.0.0.1", port)).is_err());
        if is_free { Some(Self { first, _lock: lock }) } else { None }
    }
}
