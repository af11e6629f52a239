//! Errors, grouped by what the user has to do about them.

use std::fmt::Display;

/// Why a measurement could not start or finish. Each message names the cause and the next step, and contains no password.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The URL, an option, the credentials or the privileges must change.
    #[error("{0}")]
    Invalid(String),
    /// A server is unreachable or has failed, so the same command may succeed later.
    #[error("{0}")]
    Unavailable(String),
    #[error("interrupted")]
    Interrupted,
}

impl Error {
    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::Invalid(message.into())
    }

    pub(crate) fn disconnected(cause: impl Display) -> Self {
        Self::Unavailable(format!(
            "the connection to the primary was lost ({cause}); check the server's log for a restart or failover"
        ))
    }
}
