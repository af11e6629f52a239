//! Verifies a server's certificate.
//!
//! rustls validates ordinary chains. The `openssl` recipes in the PostgreSQL manual also produce three kinds of
//! certificate that psql accepts and rustls does not, and each has a narrow rule here:
//!
//! - A self-signed CA certificate that the server uses as its own must itself be in the CA file.
//! - A version 1 certificate must be signed directly by a certificate in the CA file.
//! - A certificate without subject alternative names is matched by its common name.
//!
//! The last two rules cannot enforce name constraints, so they do not apply to an issuer that has any.

use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use tokio_rustls::rustls::pki_types::{
    CertificateDer, ServerName, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer, UnixTime,
};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use webpki::RawPublicKeyEntity;

use super::certificate::{Certificate, NAME_CONSTRAINTS, SUBJECT_ALT_NAME};

#[derive(Debug)]
pub(super) struct Verifier {
    /// `None` if the user asked for encryption without authentication.
    trusted: Option<Vec<CertificateDer<'static>>>,
    checks_name: bool,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    pub(super) fn new(
        trusted: Option<Vec<CertificateDer<'static>>>,
        checks_name: bool,
        algorithms: WebPkiSupportedAlgorithms,
    ) -> Self {
        Self { trusted, checks_name, algorithms }
    }

    fn verify_chain(
        &self,
        der: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        trusted: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let certificate = parse(der)?;
        let time = jiff::Timestamp::from_second(now.as_secs() as i64).map_err(|_| Error::FailedToGetCurrentTime)?;
        require(certificate.is_valid_at(time), CertificateError::Expired)?;
        if trusted.iter().any(|root| root.as_ref() == der.as_ref()) {
            return Ok(());
        }
        // rustls ignores the dates of a trust anchor, whereas libpq rejects an expired one.
        let valid_roots = trusted.iter().filter(|root| parse(root).is_ok_and(|root| root.is_valid_at(time)));
        if certificate.is_version_1 {
            let is_trusted = valid_roots.flat_map(|root| parse(root)).any(|root| self.is_issuer(&root, &certificate));
            return require(is_trusted, CertificateError::UnknownIssuer);
        }
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(valid_roots.cloned());
        let parsed = ParsedCertificate::try_from(der)?;
        verify_server_cert_signed_by_trust_anchor(&parsed, &roots, intermediates, now, self.algorithms.all)
    }

    fn is_issuer(&self, root: &Certificate<'_>, certificate: &Certificate<'_>) -> bool {
        let Certificate { signature_algorithm, signed_data, signature, .. } = *certificate;
        root.subject == certificate.issuer
            && !root.has_extension(NAME_CONSTRAINTS)
            && self.algorithms.all.iter().any(|algorithm| {
                algorithm.signature_alg_id().as_ref() == signature_algorithm
                    && has_signed(root, *algorithm, signed_data, signature)
            })
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        der: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Some(trusted) = &self.trusted {
            self.verify_chain(der, intermediates, trusted, now)?;
            if self.checks_name {
                verify_name(der, &[intermediates, trusted].concat(), host)?;
            }
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let certificate = parse(der)?;
        let schemes = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        let is_valid = schemes
            .flat_map(|(_, algorithms)| *algorithms)
            .any(|algorithm| has_signed(&certificate, *algorithm, message, signed.signature()));
        require(is_valid, CertificateError::BadSignature).map(|()| HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature_with_raw_key(message, &parse(der)?.public_key.into(), signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn verify_name(der: &CertificateDer<'_>, issuers: &[CertificateDer<'_>], host: &ServerName<'_>) -> Result<(), Error> {
    let certificate = parse(der)?;
    if certificate.has_extension(SUBJECT_ALT_NAME) {
        return verify_server_name(&ParsedCertificate::try_from(der)?, host);
    }
    let is_unconstrained =
        issuers.iter().all(|issuer| parse(issuer).is_ok_and(|issuer| !issuer.has_extension(NAME_CONSTRAINTS)));
    let matches = certificate.common_name().is_some_and(|name| match (name.strip_prefix("*."), host) {
        (Some(domain), ServerName::DnsName(host)) => {
            host.as_ref().split_once('.').is_some_and(|(_, parent)| parent.eq_ignore_ascii_case(domain))
        }
        _ => name.eq_ignore_ascii_case(&host.to_str()),
    });
    require(is_unconstrained && matches, CertificateError::NotValidForName)
}

fn has_signed(
    signer: &Certificate<'_>,
    algorithm: &dyn SignatureVerificationAlgorithm,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let key = SubjectPublicKeyInfoDer::from(signer.public_key);
    RawPublicKeyEntity::try_from(&key).and_then(|key| key.verify_signature(algorithm, message, signature)).is_ok()
}

fn parse(der: &[u8]) -> Result<Certificate<'_>, Error> {
    Certificate::parse(der).ok_or_else(|| CertificateError::BadEncoding.into())
}

fn require(condition: bool, problem: CertificateError) -> Result<(), Error> {
    if condition { Ok(()) } else { Err(problem.into()) }
}
