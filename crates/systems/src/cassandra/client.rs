//! A minimal CQL client that sends each statement to the node that the caller specifies. labctl does not use a
//! Cassandra client library, because the few messages that it needs do not justify the library's build time.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::frame::{CqlRefusal, CqlReply, HEADER_BYTES, Header, Row, Statement, startup};
use crate::connections::CONNECT_TIMEOUT;
use crate::exclusive_pool::ExclusivePool;
use labctl_core::model::{Endpoints, NodeId};

/// A failure to connect to a node or to execute a statement on it.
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
    #[error(
        "the server requires a password, but labctl connects without one; use an image or program that does not \
         require a password"
    )]
    WantsPassword,
    #[error("the response is not valid in native protocol version 4; is this Cassandra?")]
    Unreadable,
}

#[derive(Debug)]
pub(super) struct CqlClient {
    pool: ExclusivePool,
}

impl CqlClient {
    pub(super) fn new(endpoints: &Endpoints) -> Self {
        Self { pool: ExclusivePool::new(endpoints) }
    }

    /// Executes a statement and returns the rows of all pages. `limit` applies to each page.
    pub(super) async fn execute(
        &self,
        node: NodeId,
        statement: &Statement<'_>,
        limit: Duration,
    ) -> Result<Vec<Row>, CqlError> {
        let mut stream = match self.pool.take(node) {
            Some(stream) => stream,
            None => self.connect(node).await?,
        };
        let (mut all, mut position) = (Vec::new(), None);
        let result = loop {
            match exchange(&mut stream, &statement.request(position.as_deref()), limit).await? {
                CqlReply::Page { rows, paging_state } => {
                    all.extend(rows);
                    position = paging_state;
                }
                CqlReply::Refused(refusal) => break Err(refusal.into()),
                CqlReply::Ready | CqlReply::Authenticate => return Err(CqlError::Unreadable),
            }
            if position.is_none() {
                break Ok(all);
            }
        };
        self.pool.put(node, stream);
        result
    }

    /// Opens a connection in advance.
    pub(super) async fn open(&self, node: NodeId) -> Result<(), CqlError> {
        self.pool.put(node, self.connect(node).await?);
        Ok(())
    }

    pub(super) fn redirect(&self, endpoints: &Endpoints) {
        self.pool.redirect(endpoints);
    }

    async fn connect(&self, node: NodeId) -> Result<TcpStream, CqlError> {
        let mut stream = self.pool.connect(node).await.map_err(CqlError::Unreachable)?;
        match exchange(&mut stream, &startup(), CONNECT_TIMEOUT).await? {
            CqlReply::Ready => Ok(stream),
            CqlReply::Authenticate => Err(CqlError::WantsPassword),
            CqlReply::Refused(refusal) => Err(refusal.into()),
            CqlReply::Page { .. } => Err(CqlError::Unreadable),
        }
    }
}

async fn exchange(stream: &mut TcpStream, request: &[u8], limit: Duration) -> Result<CqlReply, CqlError> {
    let reply = async {
        stream.write_all(request).await?;
        let mut header = [0; HEADER_BYTES];
        stream.read_exact(&mut header).await?;
        let header = Header::parse(header).ok_or(CqlError::Unreadable)?;
        let mut body = vec![0; header.length];
        stream.read_exact(&mut body).await?;
        header.parse_body(&body).ok_or(CqlError::Unreadable)
    };
    timeout(limit, reply).await.map_err(|_| CqlError::TimedOut(limit))?
}
