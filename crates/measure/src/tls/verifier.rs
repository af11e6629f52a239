//! Verifies a server's certificate.
//!
//! webpki validates ordinary chains, but trusts everything in the CA file without limits, so `Anchors` checks those
//! certificates. The `openssl` recipes in the PostgreSQL manual also produce certificates that psql accepts and webpki
//! does not, and each kind has a narrow rule here:
//!
//! - A self-signed CA certificate that the server uses as its own must itself be in the CA file.
//! - A version 1 certificate must be signed directly by a certificate in the CA file.
//! - Host names are matched as in libpq.
//!
//! The last two rules cannot enforce name constraints, so they do not apply to an issuer that has any.

use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use tokio_rustls::rustls::pki_types::{
    CertificateDer, ServerName, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer, TrustAnchor, UnixTime,
};
use tokio_rustls::rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};
use webpki::{EndEntityCert, KeyUsage, RawPublicKeyEntity, VerifiedPath, anchor_from_trusted_cert};

use super::certificate::Certificate;
use super::names::matches_host;
use super::refusal::Refusal;

#[derive(Debug)]
pub(super) struct Verifier {
    /// `None` if the user asked for encryption without authentication.
    pub(super) trusted: Option<Vec<CertificateDer<'static>>>,
    pub(super) checks_name: bool,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    /// Returns whether any issuer has name constraints.
    fn verify_chain(
        &self,
        der: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        trusted: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<bool, Refusal> {
        let certificate = parse(der)?;
        if !certificate.is_valid_at(now) {
            return Err(Refusal::Expired);
        }
        if trusted.iter().any(|root| root.as_ref() == der.as_ref()) {
            return Ok(false);
        }
        let anchors = Anchors { certificates: trusted.iter().flat_map(|root| parse(root)).collect(), time: now };
        if certificate.is_version_1() {
            return self.verify_version_1(&certificate, &anchors).map(|()| false);
        }
        let roots: Vec<_> = trusted.iter().flat_map(anchor_from_trusted_cert).collect();
        let (leaf, usage) = (EndEntityCert::try_from(der)?, KeyUsage::server_auth());
        let path = leaf.verify_for_usage(
            self.algorithms.all,
            &roots,
            intermediates,
            now,
            usage,
            None,
            Some(&|path| anchors.check_path(path)),
        );
        match path {
            Ok(path) => {
                let is_constrained = path
                    .intermediate_certificates()
                    .any(|issuer| parse(&issuer.der()).is_ok_and(|issuer| issuer.has_name_constraints()));
                Ok(is_constrained || path.anchor().name_constraints.is_some())
            }
            Err(webpki::Error::CaUsedAsEndEntity) if certificate.is_self_issued() => Err(Refusal::UnknownIssuer),
            Err(error) => Err(error.into()),
        }
    }

    fn verify_version_1(&self, certificate: &Certificate<'_>, anchors: &Anchors<'_>) -> Result<(), Refusal> {
        let (signed_data, signature) = (&certificate.signed_data, certificate.signature());
        let algorithms =
            self.algorithms.all.iter().filter(|known| certificate.is_signed_with(&known.signature_alg_id()));
        if algorithms.clone().next().is_none() {
            return Err(Refusal::UnsupportedSignature);
        }
        let mut result = Err(Refusal::UnknownIssuer);
        for root in anchors.certificates.iter().filter(|root| certificate.names_as_issuer(root)) {
            if result.is_err()
                && algorithms.clone().any(|algorithm| has_signed(root, *algorithm, signed_data, signature))
            {
                result = if root.has_name_constraints() {
                    Err(Refusal::NameConstraints)
                } else {
                    anchors.check(root, 0).map_err(Refusal::from)
                };
            }
        }
        result
    }
}

/// The certificates in the CA file.
struct Anchors<'a> {
    certificates: Vec<Certificate<'a>>,
    time: UnixTime,
}

impl Anchors<'_> {
    fn check_path(&self, path: &VerifiedPath<'_>) -> Result<(), webpki::Error> {
        let mut depth = 0;
        for issuer in path.intermediate_certificates() {
            // webpki ignores the key usage.
            if !parse(&issuer.der()).is_ok_and(|issuer| issuer.is_ca()) {
                return Err(webpki::Error::EndEntityUsedAsCa);
            }
            depth += usize::from(issuer.subject() != issuer.issuer());
        }
        let versions = self.certificates.iter().filter(|root| is_version_of(root, path.anchor()));
        versions.map(|root| self.check(root, depth)).reduce(Result::or).unwrap_or(Err(webpki::Error::UnknownIssuer))
    }

    /// Checks that a certificate, and its own issuers in the file, may head a chain of `depth` intermediate CAs.
    fn check(&self, anchor: &Certificate<'_>, depth: usize) -> Result<(), webpki::Error> {
        /// Ends a cycle of CAs that have signed each other.
        const MAX_DEPTH: usize = 8;
        if !anchor.is_valid_at(self.time) {
            return Err(webpki::Error::InvalidCertValidity);
        }
        if !anchor.is_ca() {
            return Err(webpki::Error::EndEntityUsedAsCa);
        }
        if anchor.path_length().is_some_and(|limit| depth > limit) {
            return Err(webpki::Error::PathLenConstraintViolated);
        }
        if anchor.is_self_issued() || depth >= MAX_DEPTH {
            return Ok(());
        }
        let issuers = self.certificates.iter().filter(|issuer| anchor.names_as_issuer(issuer));
        issuers.map(|issuer| self.check(issuer, depth + 1)).reduce(Result::or).unwrap_or(Ok(()))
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
            let is_constrained = self.verify_chain(der, intermediates, trusted, now)?;
            if self.checks_name {
                verify_name(der, is_constrained, host)?;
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
        if is_valid { Ok(HandshakeSignatureValid::assertion()) } else { Err(CertificateError::BadSignature.into()) }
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

/// Whether a certificate has the subject and the key of `anchor`.
fn is_version_of(certificate: &Certificate<'_>, anchor: &TrustAnchor<'_>) -> bool {
    anchor_from_trusted_cert(&certificate.der.into())
        .is_ok_and(|own| own.subject == anchor.subject && own.subject_public_key_info == anchor.subject_public_key_info)
}

fn verify_name(der: &CertificateDer<'_>, is_constrained: bool, host: &ServerName<'_>) -> Result<(), Refusal> {
    if is_constrained {
        return Ok(EndEntityCert::try_from(der)?.verify_is_valid_for_subject_name(host)?);
    }
    if matches_host(&parse(der)?, host) { Ok(()) } else { Err(Refusal::WrongName) }
}

fn has_signed(
    signer: &Certificate<'_>,
    algorithm: &dyn SignatureVerificationAlgorithm,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let key = SubjectPublicKeyInfoDer::from(signer.public_key.as_slice());
    RawPublicKeyEntity::try_from(&key).and_then(|key| key.verify_signature(algorithm, message, signature)).is_ok()
}

fn parse(der: &[u8]) -> Result<Certificate<'_>, Refusal> {
    Certificate::parse(der).ok_or(Refusal::Malformed(webpki::Error::BadDer))
}
