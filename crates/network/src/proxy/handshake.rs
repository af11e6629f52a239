//! Identifies the MongoDB member that opened a connection.
//!
//! The source address cannot do this, because local processes all connect from the loopback address. A `mongod`
//! started with `enableTestCommands` includes `hostInfo: "HOSTNAME:PORT"` in the first message of each connection.

use std::io;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

/// Handshakes between members are shorter than 1 KiB.
const MAX_BYTES: usize = 4096;
const TIMEOUT: Duration = Duration::from_secs(10);
/// The BSON type (string) and name of the field.
const FIELD: &[u8] = b"\x02hostInfo\0";

/// Returns the dialer's position in `members`, or `None` if it is not a member. Consumes no input.
pub(super) async fn identify(dialer: &TcpStream, members: &[String]) -> io::Result<Option<usize>> {
    let message = timeout(TIMEOUT, peek_message(dialer)).await??;
    Ok(host_info(&message).and_then(|address| find_member(address, members)))
}

async fn peek_message(stream: &TcpStream) -> io::Result<Vec<u8>> {
    let mut buffer = vec![0; MAX_BYTES];
    loop {
        let received = stream.peek(&mut buffer).await?;
        let length = buffer[..received].first_chunk().map(|length| u32::from_le_bytes(*length) as usize);
        if received == 0 || length.is_some_and(|length| received >= length.min(MAX_BYTES)) {
            buffer.truncate(received);
            return Ok(buffer);
        }
        // `peek` returns immediately while any input is buffered, so it cannot wait for the rest.
        sleep(Duration::from_millis(1)).await;
    }
}

fn host_info(message: &[u8]) -> Option<&str> {
    let start = message.windows(FIELD.len()).position(|window| window == FIELD)? + FIELD.len();
    let value = message.get(start + size_of::<i32>()..)?;
    std::ffi::CStr::from_bytes_until_nul(value).ok()?.to_str().ok()
}

/// Containers differ by host name and share a port. Local processes share a host and differ by port.
fn find_member(address: &str, members: &[String]) -> Option<usize> {
    let split = |address| str::rsplit_once(address, ':').unwrap_or((address, ""));
    let (host, port) = split(address);
    let unique = |matches: &dyn Fn((&str, &str)) -> bool| {
        let mut found = (0..members.len()).filter(|index| matches(split(&members[*index])));
        found.next().filter(|_| found.next().is_none())
    };
    unique(&|member| member.0 == host).or_else(|| unique(&|member| member.1 == port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_found_by_host_or_by_port() {
        let containers = ["leader:27017", "f1:27017"].map(str::to_owned);
        let found = ["f1:27017", "f1", "other:27017"].map(|address| find_member(address, &containers));
        assert_eq!(found, [Some(1), Some(1), None]);
        let processes = ["127.0.0.1:4000", "127.0.0.1:4001"].map(str::to_owned);
        assert_eq!(["laptop:4001", "laptop:1"].map(|address| find_member(address, &processes)), [Some(1), None]);
    }

    #[test]
    fn a_truncated_field_identifies_no_member() {
        let message = b"\x10hello\0\x01\0\0\0\x02hostInfo\0\x05\0\0\0f1:1\0";
        assert_eq!(host_info(message), Some("f1:1"));
        assert!((0..message.len()).all(|end| host_info(&message[..end]).is_none()));
    }
}
