//! A direct connection to one node. A driver is not used because it would also route requests to other nodes.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::frame::{CqlRefusal, CqlReply, HEADER_BYTES, MAX_BODY_BYTES, Row, Statement, answer, header, startup};

/// A connection that carries one request at a time.
#[derive(Debug)]
pub(super) struct CqlConnection {
    stream: TcpStream,
}

/// A failed connection attempt or request.
#[derive(Debug, thiserror::Error)]
pub(super) enum CqlError {
    /// The connection failed, so the request was not sent.
    #[error(transparent)]
    Unreachable(io::Error),
    #[error(transparent)]
    Broken(#[from] io::Error),
    #[error("no response within {} s", .0.as_secs_f64())]
    TimedOut(Duration),
    #[error(transparent)]
    Refused(#[from] CqlRefusal),
    #[error("the server requires a password, but labctl connects without one; use an image or program that sets none")]
    WantsPassword,
    #[error("the response is not valid in native protocol version 4; is this Cassandra?")]
    Unreadable,
}

impl CqlError {
    /// Whether the error is a reply from the server, in which case the connection remains usable.
    pub(super) const fn is_server_error(&self) -> bool {
        matches!(self, Self::Refused(_))
    }
}

impl CqlConnection {
    /// Connects to the server at `HOST:PORT` and completes the handshake within `limit`.
    pub(super) async fn open(address: &str, limit: Duration) -> Result<Self, CqlError> {
        let connect = async {
            let stream = TcpStream::connect(address).await.map_err(CqlError::Unreachable)?;
            stream.set_nodelay(true)?;
            let mut connection = Self { stream };
            match connection.exchange(&startup()).await? {
                CqlReply::Ready => Ok(connection),
                CqlReply::Authenticate => Err(CqlError::WantsPassword),
                CqlReply::Refused(refusal) => Err(refusal.into()),
                CqlReply::Rows(_) => Err(CqlError::Unreadable),
            }
        };
        timeout(limit, connect).await.map_err(|_| CqlError::TimedOut(limit))?
    }

    /// Executes a statement. The connection must be discarded after any error other than a server error.
    pub(super) async fn execute(&mut self, statement: &Statement<'_>, limit: Duration) -> Result<Vec<Row>, CqlError> {
        let request = statement.request();
        match timeout(limit, self.exchange(&request)).await.map_err(|_| CqlError::TimedOut(limit))?? {
            CqlReply::Rows(rows) => Ok(rows),
            CqlReply::Refused(refusal) => Err(refusal.into()),
            CqlReply::Ready | CqlReply::Authenticate => Err(CqlError::Unreadable),
        }
    }

    async fn exchange(&mut self, request: &[u8]) -> Result<CqlReply, CqlError> {
        self.stream.write_all(request).await?;
        let mut head = [0; HEADER_BYTES];
        self.stream.read_exact(&mut head).await?;
        let (opcode, length) = header(head);
        if length > MAX_BODY_BYTES {
            return Err(CqlError::Unreadable);
        }
        let mut body = vec![0; length];
        self.stream.read_exact(&mut body).await?;
        answer(opcode, &body).ok_or(CqlError::Unreadable)
    }
}
