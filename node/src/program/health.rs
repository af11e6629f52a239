//! `labnode health`: a health check for images that have no shell.

use std::io::{self, Read, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpStream};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use super::startup::{env_var, failed};
use crate::config;

const TIMEOUT: Duration = Duration::from_secs(2);

/// Queries the node at `LISTEN_ADDR` and returns exit status 0 if it is healthy.
pub(super) fn run() -> ExitCode {
    match config::listen_addr(env_var).map_err(|error| error.to_string()).and_then(check) {
        Ok(()) => ExitCode::SUCCESS,
        Err(reason) => failed(reason, ExitCode::FAILURE),
    }
}

fn check(listen: SocketAddr) -> Result<(), String> {
    let address = connect_address(listen);
    let response = first_line(address).map_err(|error| format!("no response from {address}: {error}"))?;
    if response.starts_with("HTTP/1.1 200 ") { Ok(()) } else { Err(format!("{address} responded with {response:?}")) }
}

/// Replaces a wildcard listen address with the loopback address.
fn connect_address(listen: SocketAddr) -> SocketAddr {
    let ip = match listen.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => IpAddr::V4(Ipv4Addr::LOCALHOST),
        IpAddr::V6(ip) if ip.is_unspecified() => IpAddr::V6(Ipv6Addr::LOCALHOST),
        ip => ip,
    };
    SocketAddr::new(ip, listen.port())
}

fn first_line(address: SocketAddr) -> io::Result<String> {
    let start = Instant::now();
    let mut stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
    stream.set_write_timeout(Some(TIMEOUT))?;
    stream.write_all(b"GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")?;
    let mut line = Vec::new();
    let mut buffer = [0; 256];
    while !line.contains(&b'\n') && line.len() < 1_024 {
        let remaining = TIMEOUT.saturating_sub(start.elapsed());
        if remaining.is_zero() {
            return Err(io::ErrorKind::TimedOut.into());
        }
        stream.set_read_timeout(Some(remaining))?;
        match stream.read(&mut buffer)? {
            0 => break,
            read => line.extend_from_slice(&buffer[..read]),
        }
    }
    let text = String::from_utf8_lossy(&line);
    Ok(text.lines().next().unwrap_or_default().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    fn serve_once(response: &'static [u8]) -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let mut request = [0; 16];
            stream.read_exact(&mut request).unwrap();
            stream.write_all(response).unwrap();
        });
        address
    }

    #[test]
    fn only_200_is_healthy() {
        assert!(check(serve_once(b"HTTP/1.1 200 OK\r\n\r\n")).is_ok());
        let error = check(serve_once(b"HTTP/1.1 404 Not Found\r\n")).unwrap_err();
        assert!(error.ends_with("responded with \"HTTP/1.1 404 Not Found\""));
        assert!(check(serve_once(b"")).is_err());
    }

    #[test]
    fn an_unspecified_address_is_reached_over_loopback() {
        let resolve = |text: &str| connect_address(text.parse().unwrap()).to_string();
        assert_eq!(resolve("0.0.0.0:8000"), "127.0.0.1:8000");
        assert_eq!(resolve("[::]:8000"), "[::1]:8000");
        assert_eq!(resolve("10.0.0.1:8000"), "10.0.0.1:8000");
    }
}
