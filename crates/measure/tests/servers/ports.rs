//! The other tests assume that only their own server accepts connections on a port from `free_port`.

use std::net::TcpStream;
use std::process::Command;
use std::thread;

use labctl_test_support::servers::free_port;

#[test]
fn a_free_port_refuses_connections_while_other_threads_spawn_processes() {
    let check = thread::spawn(|| (0..500).filter(|_| TcpStream::connect(("127.0.0.1", free_port())).is_ok()).count());
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                while !check.is_finished() {
                    Command::new("true").status().unwrap();
                }
            });
        }
    });
    assert_eq!(check.join().unwrap(), 0);
}
