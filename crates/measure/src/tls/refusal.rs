//! The reasons why a TLS handshake fails, each with its remedy.

use std::io;
use std::sync::Arc;

use tokio_rustls::rustls::{self, AlertDescription, CertificateError, OtherError};

use crate::error::Error;

const AS_CA_FILE: &str = "as sslrootcert=FILE in this server's URL, or with --cacert FILE";
const KEY_TYPES: &str = "labctl supports RSA, P-256, P-384 and Ed25519 keys, but not P-521 or RSA-PSS keys";

/// Each message continues the words "the server's certificate".
#[derive(Debug, Clone, thiserror::Error)]
pub(super) enum Refusal {
    #[error("does not match the host name; connect with a name that the certificate lists")]
    WrongName,
    #[error("has expired or is not yet valid; renew it, or correct this machine's clock")]
    Expired,
    #[error("has an issuer that has expired or is not yet valid; renew the CA, or correct this machine's clock")]
    IssuerExpired,
    #[error("is not trusted, because no known CA signed it; pass the certificate of its issuer {AS_CA_FILE}")]
    UnknownIssuer,
    #[error("is not trusted, because its issuer is not a CA certificate; have a CA issue it")]
    IssuerIsNoCa,
    #[error("is not trusted, because its chain is longer than a CA's path length allows; have another CA issue it")]
    PathTooLong,
    #[error("is not trusted, because a CA's name constraints do not allow its names; have another CA issue it")]
    NameConstraints,
    #[error("is marked as a CA; reissue it with CA:FALSE, or pass the certificate itself {AS_CA_FILE}")]
    MarkedAsCa,
    #[error("or an issuer is not valid for servers; reissue it with the extended key usage serverAuth")]
    WrongPurpose,
    #[error(
        "or an issuer has a signature that labctl cannot check, such as SHA-1, P-521 or ECDSA with SHA-512; reissue \
         it, or pass the server's own certificate {AS_CA_FILE}"
    )]
    UnsupportedSignature,
    #[error(
        "or an issuer has a critical extension that labctl does not support, such as a policy; reissue it, or pass \
         the server's own certificate {AS_CA_FILE}"
    )]
    UnsupportedExtension,
    #[error("or an issuer is malformed or unsupported ({0}); reissue it")]
    Malformed(webpki::Error),
}

impl From<webpki::Error> for Refusal {
    fn from(error: webpki::Error) -> Self {
        use webpki::Error as Cause;
        match error {
            Cause::UnknownIssuer | Cause::InvalidSignatureForPublicKey => Self::UnknownIssuer,
            // The dates of the server's own certificate are checked first.
            Cause::CertExpired { .. } | Cause::CertNotValidYet { .. } | Cause::InvalidCertValidity => {
                Self::IssuerExpired
            }
            Cause::CertNotValidForName(_) => Self::WrongName,
            Cause::EndEntityUsedAsCa => Self::IssuerIsNoCa,
            Cause::PathLenConstraintViolated => Self::PathTooLong,
            Cause::NameConstraintViolation => Self::NameConstraints,
            Cause::CaUsedAsEndEntity => Self::MarkedAsCa,
            Cause::RequiredEkuNotFoundContext(_) => Self::WrongPurpose,
            Cause::UnsupportedSignatureAlgorithmContext(_)
            | Cause::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => Self::UnsupportedSignature,
            Cause::UnsupportedCriticalExtension => Self::UnsupportedExtension,
            other => Self::Malformed(other),
        }
    }
}

impl From<Refusal> for rustls::Error {
    fn from(refusal: Refusal) -> Self {
        CertificateError::Other(OtherError(Arc::new(refusal))).into()
    }
}

pub(super) fn explain(error: &io::Error) -> Error {
    let next_step = match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(problem)) => {
            let refusal =
                if let CertificateError::Other(other) = problem { other.0.downcast_ref::<Refusal>() } else { None };
            let reason = refusal.map_or_else(
                || format!("has a key that does not verify the handshake; {KEY_TYPES}"),
                Refusal::to_string,
            );
            return Error::Invalid(format!("the server's certificate {reason}"));
        }
        Some(rustls::Error::AlertReceived(AlertDescription::HandshakeFailure)) => {
            format!(
                "check the server's key type and ciphers, and whether it requires a client certificate; {KEY_TYPES}"
            )
        }
        Some(rustls::Error::AlertReceived(
            AlertDescription::UnknownCA | AlertDescription::BadCertificate | AlertDescription::CertificateExpired,
        )) => "the server refused the client certificate, so check sslcert".to_owned(),
        _ => "check that the server offers TLS 1.2 or later on this port".to_owned(),
    };
    Error::Unavailable(format!("the TLS handshake failed ({error}); {next_step}"))
}
