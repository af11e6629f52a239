//! MongoDB errors and the write outcomes that they imply.

use std::io;
use std::time::Duration;

use serde::Deserialize;

use crate::session::SessionError;
use labctl_core::model::{NodeId, WriteOutcome};

const UNAUTHORIZED: i64 = 13;
pub(super) const ALREADY_INITIALIZED: i64 = 23;
const WRITE_CONCERN_TIMEOUT: i64 = 64;
const UNSATISFIABLE_WRITE_CONCERN: i64 = 100;
const PRIMARY_STEPPED_DOWN: i64 = 189;
const NOT_WRITABLE_PRIMARY: i64 = 10107;
const INTERRUPTED_BY_STATE_CHANGE: i64 = 11602;

/// An error in a reply, from the top level, `writeErrors` or `writeConcernError`.
#[derive(Debug, Deserialize, thiserror::Error)]
#[error("{errmsg} (code {code})")]
pub(super) struct ServerError {
    #[serde(default)]
    code: i64,
    errmsg: String,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum MongoError {
    /// The connection failed, so the command was not sent.
    #[error("cannot connect: {0}")]
    Unreachable(io::Error),
    #[error("the connection closed before the reply was complete: {0}")]
    Disconnected(#[from] io::Error),
    #[error("no response within {} s", .0.as_secs_f64())]
    TimedOut(Duration),
    #[error("invalid reply: {0}; is this a MongoDB server?")]
    Malformed(String),
    #[error(transparent)]
    Command(ServerError),
    /// The primary applied the write, but did not get the required acknowledgements.
    #[error("write concern not met: {0}")]
    WriteConcern(ServerError),
}

impl MongoError {
    pub(super) const fn code(&self) -> Option<i64> {
        match self {
            Self::Command(error) | Self::WriteConcern(error) => Some(error.code),
            _ => None,
        }
    }

    /// A write counts as failed if it was rejected or missed its quorum. After a step-down it may still reach its
    /// quorum or be rolled back, so its outcome is unknown.
    pub(super) const fn outcome(&self) -> WriteOutcome {
        match self {
            Self::Command(ServerError { code: NOT_WRITABLE_PRIMARY | UNAUTHORIZED, .. })
            | Self::WriteConcern(ServerError { code: WRITE_CONCERN_TIMEOUT | UNSATISFIABLE_WRITE_CONCERN, .. }) => {
                WriteOutcome::Failed
            }
            _ => WriteOutcome::Unknown,
        }
    }

    /// Whether the member reported that it is not, or no longer, the primary.
    pub(super) const fn is_not_primary(&self) -> bool {
        matches!(self.code(), Some(NOT_WRITABLE_PRIMARY | PRIMARY_STEPPED_DOWN | INTERRUPTED_BY_STATE_CHANGE))
    }

    /// Whether the member applied the write as the primary, and gave up waiting for the acknowledgements.
    pub(super) const fn is_write_concern_timeout(&self) -> bool {
        matches!(self, Self::WriteConcern(ServerError { code: WRITE_CONCERN_TIMEOUT, .. }))
    }

    pub(super) fn for_request(&self, node: NodeId, request: &str) -> SessionError {
        let is_lasting = matches!(self, Self::Malformed(_)) || self.code() == Some(UNAUTHORIZED);
        SessionError { is_lasting, ..SessionError::new(node, request, self.to_string()) }
    }
}
