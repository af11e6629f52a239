//! Error responses.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};

use crate::leader::{QuorumError, QuorumFailure};
use crate::wire::ErrorBody;

/// An HTTP error status with its JSON body.
#[derive(Debug)]
pub(super) struct ApiError {
    pub(super) status: StatusCode,
    pub(super) body: ErrorBody,
}

impl ApiError {
    pub(super) fn new(status: StatusCode, code: &str, message: impl Into<String>) -> Self {
        let body = ErrorBody { error: code.to_owned(), message: message.into(), ..ErrorBody::default() };
        Self { status, body }
    }

    pub(super) fn bad_request(code: &str, message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, code, message)
    }

    pub(super) fn wrong_role(message: &str) -> Self {
        Self::new(StatusCode::FORBIDDEN, "wrong_role", message)
    }
}

impl From<QuorumError> for ApiError {
    fn from(error: QuorumError) -> Self {
        let (status, code) = match error.failure {
            QuorumFailure::Unreachable => (StatusCode::SERVICE_UNAVAILABLE, "quorum_unreachable"),
            QuorumFailure::Timeout => (StatusCode::GATEWAY_TIMEOUT, "quorum_timeout"),
        };
        let body = ErrorBody {
            error: code.to_owned(),
            message: error.to_string(),
            acks: Some(error.acks),
            required: Some(error.required),
            version: Some(error.version),
        };
        Self { status, body }
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        (self.status, Json(self.body)).into_response()
    }
}
