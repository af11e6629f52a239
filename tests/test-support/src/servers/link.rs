//! A TCP relay that delays or withholds a replica's acknowledgements, or withholds its data.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::Duration;

pub struct Link {
    pub port: u16,
    gate: Arc<Mutex<()>>,
    data_gate: Arc<Mutex<()>>,
}

impl Link {
    /// Relays connections to the `primary` port, and delays the data sent to it by at least `delay_ms`.
    pub fn new(primary: u16, delay_ms: u64) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let link =
            Self { port: listener.local_addr().unwrap().port(), gate: Arc::default(), data_gate: Arc::default() };
        let (gate, data_gate) = (Arc::clone(&link.gate), Arc::clone(&link.data_gate));
        thread::spawn(move || {
            for replica in listener.incoming().flatten() {
                let Ok(server) = TcpStream::connect(("127.0.0.1", primary)) else { continue };
                relay(&replica, &server, Duration::from_millis(delay_ms), Arc::clone(&gate));
                relay(&server, &replica, Duration::ZERO, Arc::clone(&data_gate));
            }
        });
        link
    }

    /// Withholds acknowledgements until the guard is dropped.
    pub fn stall(&self) -> MutexGuard<'_, ()> {
        self.gate.lock().unwrap()
    }

    /// Withholds the primary's data until the guard is dropped.
    pub fn withhold_data(&self) -> MutexGuard<'_, ()> {
        self.data_gate.lock().unwrap()
    }
}

fn relay(from: &TcpStream, to: &TcpStream, delay: Duration, gate: Arc<Mutex<()>>) {
    let (mut from, mut to) = (from.try_clone().unwrap(), to.try_clone().unwrap());
    thread::spawn(move || {
        let _ = to.set_nodelay(true);
        let mut buffer = vec![0; 1 << 16];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            thread::sleep(delay);
            drop(gate.lock());
            if to.write_all(&buffer[..length]).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Both);
    });
}
