//! One connection to one node: no driver, which would ask others as well.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::frame::{CqlAnswer, CqlRefusal, HEADER_BYTES, MAX_BODY_BYTES, Row, Statement, answer, header, startup};

/// A connection that carries one request at a time.
#[derive(Debug)]
pub(super) struct CqlConnection {
    stream: TcpStream,
}

/// Why there is no connection, or no answer.
#[derive(Debug, thiserror::Error)]
pub(super) enum CqlError {
    /// It takes no connections, so it was not asked.
    #[error(transparent)]
    Unreachable(io::Error),
    #[error(transparent)]
    Broken(#[from] io::Error),
    #[error("no answer within {} s", .0.as_secs_f64())]
    Silent(Duration),
    #[error(transparent)]
    Refused(#[from] CqlRefusal),
    #[error(
        "the server wants a password; labctl starts its servers without one: use an image or a program that sets none"
    )]
    WantsPassword,
    #[error("an answer that is none of the protocol's version 4; is this Cassandra?")]
    Unreadable,
}

impl CqlError {
    /// Whether the server itself has answered, so that the connection is still of use.
    pub(super) const fn is_an_answer(&self) -> bool {
        matches!(self, Self::Refused(_))
    }
}

impl CqlConnection {
    /// Connects to the server at `HOST:PORT`.
    ///
    /// # Errors
    /// When it does not answer within `limit`, or does not let labctl in.
    pub(super) async fn to(address: &str, limit: Duration) -> Result<Self, CqlError> {
        let connect = async {
            let stream = TcpStream::connect(address).await.map_err(CqlError::Unreachable)?;
            stream.set_nodelay(true)?;
            let mut connection = Self { stream };
            match connection.exchange(&startup()).await? {
                CqlAnswer::Ready => Ok(connection),
                CqlAnswer::Authenticate => Err(CqlError::WantsPassword),
                CqlAnswer::Refused(refusal) => Err(refusal.into()),
                CqlAnswer::Rows(_) => Err(CqlError::Unreadable),
            }
        };
        timeout(limit, connect).await.map_err(|_| CqlError::Silent(limit))?
    }

    /// The rows with which the server answers a statement within `limit`. After any error that is no answer the connection is of no
    /// more use.
    pub(super) async fn ask(&mut self, statement: &Statement<'_>, limit: Duration) -> Result<Vec<Row>, CqlError> {
        let request = statement.request();
        match timeout(limit, self.exchange(&request)).await.map_err(|_| CqlError::Silent(limit))?? {
            CqlAnswer::Rows(rows) => Ok(rows),
            CqlAnswer::Refused(refusal) => Err(refusal.into()),
            CqlAnswer::Ready | CqlAnswer::Authenticate => Err(CqlError::Unreadable),
        }
    }

    async fn exchange(&mut self, request: &[u8]) -> Result<CqlAnswer, CqlError> {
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
